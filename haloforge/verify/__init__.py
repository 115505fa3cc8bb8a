"""Judges completions: extracts the program, runs its tests in a sandbox, and gives a reward.

Read `verifier.py` first, which turns a sample into a verdict, and then `kinds/base.py`.

- `answers.py`, `formats.py`, `extraction/`, `edits/` and `splicing/` find the code in a completion.
- `kinds/` has a class for each judge, which is a way to test a program, such as by its output or
  by calling its functions. `judges/`, `function/`, `project/`, `patch/` and `sql/` run the tests
  for them, and `custom_verifier.py` runs a user's verifier.
- `toolchains/`, `storage/`, `workplaces.py` and `limits.py` provide the compilers, files and limits
  of a sandbox. `workspace/` keeps the files of an episode between its commands.
- `rewards.py` turns an outcome into a reward, and `cache.py` caches judgements.
- `converted_calls.py` adjusts the tests that were generated from a data set's list of calls.
- `go_library.py` compiles Go's standard library once, and `compile_server.py` keeps javac running.
- `time_limits.py` ends the endless loops of training samples early.
- `compiler_fixes.py` lets the compiler repair a program, so that RAFT can learn from it.
- `workers/` runs many verifiers at once, and `settings.py` configures them.
"""
