"""Switches the readers of rows back to the rules of release 0.5.0, so that its runs can resume.

A run resumes only if its problems and conversations are unchanged, and today's readers convert some
rows differently. "Format 5" is the version number of the run folders that this release wrote. Each
step of reading that is newer asks `is_active` first, so

    with format_5.reading():
        problems = read_problems(source)

gives the problems that the run began with.

A stage that has begun has stored a digest of its data, so it tries each set of rules until the
digest matches. The checks before a run, and the stages of a pipeline that have not begun, have no
such digest. They run within `resuming`, where a file that today's rules refuse is read by the old
ones.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from functools import wraps
from typing import ParamSpec, TypeVar

from haloforge.errors import InputError
from haloforge.tasks import format_6
from haloforge.tasks.reading_report import say_once

_P = ParamSpec("_P")
_T = TypeVar("_T")
_is_resuming = ContextVar("falls_back_to_format_5", default=False)
_is_active = ContextVar("reads_as_format_5", default=False)


def is_active() -> bool:
    """Returns whether rows are to be read as release 0.5.0 read them."""
    return _is_active.get()


@contextmanager
def reading(active: bool = True) -> Iterator[None]:
    """Reads rows as release 0.5.0 did, within this block and this thread. If `active` is false,
    the block reads them by today's rules."""
    token = _is_active.set(active)
    try:
        with format_6.reading(active):
            yield
    finally:
        _is_active.reset(token)


@contextmanager
def resuming(has_begun: bool) -> Iterator[None]:
    """Lets the readers that are marked `with_fallback` fall back within this block, if the run
    `has_begun`. A block inside such a block falls back too."""
    token = _is_resuming.set(has_begun or _is_resuming.get())
    try:
        yield
    finally:
        _is_resuming.reset(token)


def with_fallback(read: Callable[_P, _T]) -> Callable[_P, _T]:
    """Makes a reader try the old rules, with a warning, if it refuses the file of a resumed run."""

    @wraps(read)
    def read_either_way(*args: _P.args, **kwargs: _P.kwargs) -> _T:
        try:
            return read(*args, **kwargs)
        except InputError as error:
            may_fall_back = _is_resuming.get() and not is_active()
            for rules in (format_6.reading, reading) if may_fall_back else ():
                with suppress(InputError), rules():
                    result = read(*args, **kwargs)
                    say_once(
                        f"warning: the run resumes, but a new run would refuse this data: {error}"
                    )
                    return result
            raise

    return read_either_way
