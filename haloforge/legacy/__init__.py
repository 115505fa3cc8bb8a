"""Released functions and classes that no command uses. `moved.py` keeps their old paths."""
