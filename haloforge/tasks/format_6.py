"""Switches the readers of rows back to the rules of stored format 6, so that its runs can resume.

Those rules differ from today's only for judge `calls`: in the signature that a prompt shows, in the
rows that get this judge, and in the rows that are refused. `format_5.py` explains how a run finds
its rules. Reading by that older format implies reading by this one.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar

_is_active = ContextVar("reads_as_format_6", default=False)


def is_active() -> bool:
    """Returns whether rows are to be read by the rules of stored format 6, or by older ones."""
    return _is_active.get()


@contextmanager
def reading(active: bool = True) -> Iterator[None]:
    """Reads rows by the rules of stored format 6, within this block and this thread. If `active` is
    false, the block reads them by today's rules."""
    token = _is_active.set(active)
    try:
        yield
    finally:
        _is_active.reset(token)
