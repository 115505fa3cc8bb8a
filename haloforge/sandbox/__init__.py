"""Runs hostile commands under limits. It knows nothing of problems or verdicts.

`base.py` starts a sandbox, and `box.py` watches it. `spawner.py`, `box_files.py`, `guards.py` and
`interpreter.py` run on its inner side.
"""
