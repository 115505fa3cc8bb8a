"""All that mining knows about Python: its functions, and how pytest runs a project's tests."""

from haloforge.data.mine.python.source import candidates, wrong_bodies
from haloforge.data.mine.python.testing import (
    collect,
    commands,
    missing_dependency,
    support_files,
    trace,
)

__all__ = [
    "LANGUAGE",
    "SUFFIX",
    "candidates",
    "collect",
    "commands",
    "missing_dependency",
    "support_files",
    "trace",
    "wrong_bodies",
]
LANGUAGE, SUFFIX = "python", ".py"
