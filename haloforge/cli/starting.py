"""Starts Ray for a command that needs it, and prints a message before the slow imports."""

from collections.abc import Sequence
from contextlib import AbstractContextManager
from typing import TYPE_CHECKING

from haloforge.console.output import to_stderr
from haloforge.runtime.small_jobs import judges_locally, names_cluster, reads_locally

if TYPE_CHECKING:
    from haloforge.config import Settings
    from haloforge.console.progress import Report
    from haloforge.runtime.session import Session


def say_starting(settings: "Settings") -> None:
    """Prints the first line of a command that uses Ray."""
    to_stderr("Connecting to Ray ..." if names_cluster(settings) else "Starting Ray ...")


def judging_session(
    settings: "Settings", num_samples: int = 0
) -> AbstractContextManager["Session"]:
    """Returns a session for compiling and testing `num_samples` completions. A small job runs on
    this machine without starting Ray."""
    local = judges_locally(settings, num_samples)
    if not local:
        say_starting(settings)
    from haloforge.runtime.shared_session import open_session

    return open_session(settings, trains=False, local=local)


def data_processing_report(
    settings: "Settings", files: Sequence[str]
) -> AbstractContextManager["Report"]:
    """Provides the progress report for a command that reads `files`, and starts Ray if needed."""
    if not reads_locally(settings, files):
        say_starting(settings)
    from haloforge.runtime.reading import reading_report

    return reading_report(settings, files)
