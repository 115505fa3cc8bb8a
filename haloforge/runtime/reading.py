"""Starts Ray for a command whose data files need it."""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager

from haloforge.config import Settings
from haloforge.console.progress import Report
from haloforge.runtime.small_jobs import reads_locally


@contextmanager
def reading_report(settings: Settings, files: Sequence[str]) -> Iterator[Report]:
    """Provides the progress report for reading `files`, and starts Ray if they need it."""
    if reads_locally(settings, files):
        yield Report()
        return
    from haloforge.runtime.shared_session import open_session  # This imports Ray.

    with open_session(settings) as session:
        yield session.report
