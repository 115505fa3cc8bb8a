"""`data port`: translates Python function problems to other languages, with tests that are lists of
calls and their expected results.

Read `port.py` first. For each problem, `ported_tests.py` records the calls of the reference
(`recording.py` and `recorder.py`), checks what the tests demand of them (`demands.py`), infers
their types (`inference.py`) and generates more inputs (`mutation.py`). `problems.py` then builds
the problem for each language.
"""
