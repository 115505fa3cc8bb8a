"""A pytest plugin that prints, for each test, which of the project's functions it calls.

It runs in the sandbox, so it can import only the standard library and pytest. Only calls are
traced, not lines, which is all that mining needs and costs far less.
"""

import inspect
import json
import signal
import sys
import threading
import time
from collections.abc import Iterator
from pathlib import Path
from types import FrameType
from typing import Any

import pytest

REQUEST, MARK = "haloforge_trace.json", "haloforge-trace "
TIMED_OUT = "the test took too long"
_LAZY = inspect.CO_GENERATOR | inspect.CO_COROUTINE | inspect.CO_ASYNC_GENERATOR
_CONTAINERS, _SCALARS = (list, tuple, set, dict), (bool, int, float, str, bytes, type(None))
_WATCHED_CALLS, _LONGEST = 5, 200


def _is_plain(value: Any, depth: int = 0) -> bool:
    """Whether `repr` gives its source code, without running any of the project's."""
    if type(value) in _CONTAINERS:
        parts = (*value, *value.values()) if type(value) is dict else value
        return depth < 3 and len(value) < 30 and all(_is_plain(v, depth + 1) for v in parts)
    if type(value) is int:
        return abs(value) < 10**_LONGEST
    return type(value) in _SCALARS and len(repr(value)) <= _LONGEST


class Tracer:
    def __init__(self) -> None:
        self.request = json.loads(Path(REQUEST).read_text())
        self.root = f"{Path.cwd()}/"
        self.calls: dict[tuple[str, int], int] = {}
        self.returned: dict[tuple[str, int], str] = {}

    def called(self, frame: FrameType, event: str, argument: Any) -> Any:
        code = frame.f_code
        if not code.co_filename.startswith(self.root):
            return None
        # Code objects of different files can be equal, and hashing them is slow.
        key = code.co_filename, code.co_firstlineno
        count = self.calls[key] = self.calls.get(key, 0) + 1
        if count > _WATCHED_CALLS or code.co_flags & _LAZY:
            return None
        frame.f_trace_lines = False
        return self.left

    def left(self, frame: FrameType, event: str, value: Any) -> Any:
        if event == "return" and value is not None and _is_plain(value):
            self.returned.setdefault(
                (frame.f_code.co_filename, frame.f_code.co_firstlineno), repr(value)
            )
        return self.left

    def pytest_collection_modifyitems(self, items: list[Any]) -> None:
        wanted = set(self.request["tests"])
        items[:] = [item for item in items if item.nodeid in wanted]

    @pytest.hookimpl(hookwrapper=True)
    def pytest_runtest_protocol(self, item: Any) -> Iterator[None]:
        self.calls, self.returned, began = {}, {}, time.monotonic()
        yield
        reached = [
            (path.removeprefix(self.root), line, self.returned.get((path, line)))
            for path, line in [*self.calls]
        ]
        line = json.dumps([item.nodeid, time.monotonic() - began, reached])
        print(f"\n{MARK}{line}", file=sys.__stderr__, flush=True)

    @pytest.hookimpl(hookwrapper=True)
    def pytest_runtest_call(self) -> Iterator[None]:
        signal.signal(signal.SIGALRM, lambda *_: pytest.fail(TIMED_OUT))
        signal.setitimer(signal.ITIMER_REAL, self.request["seconds"], 1)
        threading.settrace(self.called)
        sys.settrace(self.called)
        yield
        sys.settrace(None)
        signal.setitimer(signal.ITIMER_REAL, 0)

    pytest_runtest_setup = pytest_runtest_call


def pytest_configure(config: Any) -> None:
    config.pluginmanager.register(Tracer())
