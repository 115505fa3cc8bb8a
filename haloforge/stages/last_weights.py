"""Tells the user how to go on from a run that cannot resume because its data has changed."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from shlex import quote

from haloforge.errors import ChangedDataError
from haloforge.store.layout import FINAL, RunFolder
from haloforge.store.remote import displayed_location


@contextmanager
def offering_last_weights(command: str, *runs: Path) -> Iterator[None]:
    """Adds advice to a ChangedDataError, if one of `runs` has trained a model. The first such run
    counts. `command` ends with the option that takes that model."""
    try:
        yield
    except ChangedDataError as error:
        for run in runs:
            models = [run / FINAL, *(cycle.adapter for cycle in reversed(RunFolder(run).trained()))]
            if last := next(filter(Path.is_dir, models), None):
                error.advice += (
                    f". To train on from its last weights, run `halo-forge {command} "
                    f"{quote(displayed_location(last))} --output NEW_FOLDER` with your other "
                    "options"
                )
                break
        raise
