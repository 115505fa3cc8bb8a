"""Starts Ray for a command that needs it, and prints a message before the slow imports."""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import TYPE_CHECKING

from haloforge.console.output import to_stderr
from haloforge.runtime.small_jobs import judges_locally, names_cluster

if TYPE_CHECKING:
    from haloforge.config import Settings
    from haloforge.console.progress import Report
    from haloforge.runtime.session import Session


def say_starting(settings: "Settings") -> None:
    """Prints the first line of a command that uses Ray."""
    to_stderr("Connecting to Ray ..." if names_cluster(settings) else "Starting Ray ...")


def judging_session(settings: "Settings", num_samples: int = 0) -> "Session":
    """Returns a session for compiling and testing `num_samples` completions. A small job runs on
    this machine without starting Ray."""
    local = judges_locally(settings, num_samples)
    if not local:
        say_starting(settings)
    from haloforge.runtime.local_session import session_without_training

    return session_without_training(settings, local)


def needs_ray(settings: "Settings", files: Sequence[str]) -> bool:
    """Returns whether to process `files` on Ray: if they are large or a cluster is configured."""
    from haloforge.files.streams import is_small

    return names_cluster(settings) or not is_small(files)


@contextmanager
def data_processing_report(settings: "Settings", files: Sequence[str]) -> Iterator["Report"]:
    """Yields the progress report for a command that reads `files`, and starts Ray if needed."""
    if not files or not needs_ray(settings, files):
        from haloforge.console.progress import Report

        yield Report()
        return
    say_starting(settings)
    from haloforge.runtime.session import Session

    with Session(settings) as session:
        yield session.report
