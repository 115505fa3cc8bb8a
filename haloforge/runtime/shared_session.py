"""Lets several commands in one process use the same Ray and engines."""

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from contextvars import ContextVar

from haloforge.config import Settings
from haloforge.errors import InputError
from haloforge.runtime.local_session import LocalSession
from haloforge.runtime.session import Session


class _Shared:
    """A session that the first command opens, and that `closing` ends."""

    def __init__(self, closing: ExitStack) -> None:
        self._closing = closing
        self._session: Session | None = None

    def session_for(self, settings: Settings) -> Session:
        if self._session is None:
            self._session = self._closing.enter_context(Session(settings))
        elif settings.ray != self._session.settings.ray:
            raise InputError(
                "the calls in one `with haloforge.session()` block have different `ray` settings",
                advice="give them to `session` itself",
            )
        else:
            self._session.begin_command(settings)
        return self._session


_SHARED: ContextVar[_Shared | None] = ContextVar("shared session", default=None)


@contextmanager
def sharing() -> Iterator[None]:
    """Within this block, `open_session` provides the same session each time."""
    with ExitStack() as closing:
        closing.callback(_SHARED.reset, _SHARED.set(_SHARED.get() or _Shared(closing)))
        yield


@contextmanager
def open_session(settings: Settings, trains: bool = True, local: bool = False) -> Iterator[Session]:
    """Provides a command's session. If `local` is true, it needs no Ray."""
    shared = _SHARED.get()
    if shared is None:
        with (LocalSession if local else Session)(settings, trains) as session:
            yield session
        return
    session = shared.session_for(settings)
    try:
        yield session
    except BaseException as error:
        session.end_command(error)
        raise
    session.end_command(None)
