"""The parts of `data mine` that are specific to Python and pytest.

Mining turns a project's tested functions into problems, in which a model writes a function's body
or fixes a planted bug. Tracing runs the tests to learn which functions each of them calls.

Read `source.py` first, which finds the functions. `context.py` and `hints.py` supply material for
prompts, and `mutating.py` makes bugs. `configuration.py` builds the test command, and `testing.py`
runs it with the tracers in `plugin.py` and `children.py`. `causes.py` explains failed tests.
"""

from haloforge.data.mine.python.causes import Cause, Diagnosis, missing_dependency
from haloforge.data.mine.python.configuration import commands, default_paths, support_files
from haloforge.data.mine.python.hints import is_doctest, source_of, without_last_example
from haloforge.data.mine.python.mutating import mutations_of, without_docstring
from haloforge.data.mine.python.source import candidate_of, candidate_rows, candidates, wrong_bodies
from haloforge.data.mine.python.testing import (
    collect,
    command_for,
    file_of,
    function_of,
    trace,
    without_parameters,
)

__all__ = [
    "LANGUAGE",
    "STOP_AT_FAILURE",
    "SUFFIX",
    "Cause",
    "Diagnosis",
    "candidate_of",
    "candidate_rows",
    "candidates",
    "collect",
    "command_for",
    "commands",
    "default_paths",
    "file_of",
    "function_of",
    "is_doctest",
    "missing_dependency",
    "mutations_of",
    "source_of",
    "support_files",
    "trace",
    "without_docstring",
    "without_last_example",
    "without_parameters",
    "wrong_bodies",
]
LANGUAGE = "python"
SUFFIX = ".py"
STOP_AT_FAILURE = "-x"  # This option makes pytest stop at the first failed test.
