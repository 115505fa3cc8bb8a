"""The sources of judged samples: engines, servers and references. `base.py` has their interface."""
