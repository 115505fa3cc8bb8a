"""A pytest plugin that reports which functions and branches each test runs.

It runs in the sandbox, so it can import only the standard library and pytest. In each test, only
the first few thousand steps of a function are traced line by line, which keeps long loops cheap.

A step is a call or a line that runs, so the number of steps measures a test's cost. A branch is a
jump from one line of a function to the next, with both line numbers packed into one integer.
"""

import functools
import gc
import inspect
import json
import os
import random
import signal
import sys
import threading
from collections.abc import Iterator
from pathlib import Path
from time import CLOCK_MONOTONIC, clock_gettime  # freezegun does not patch this clock.
from types import FrameType
from typing import Any

import pytest

# This JSON file tells the plugin what to do. Its keys are `tests` (the tests to run), `seconds`
# (their time limit), `calls` (whether to trace), `fd` (where to report), `cases` (the name of
# another plugin, which names tests) and `children` (the source of a tracer for child processes).
REQUEST = "haloforge_trace.json"
# The prefix of each line of this plugin's report.
MARK = "haloforge-trace "
TIMED_OUT = "the test took too long"
_GENERATOR_FLAGS = inspect.CO_GENERATOR | inspect.CO_COROUTINE | inspect.CO_ASYNC_GENERATOR
_CONTAINERS = (list, tuple, set, dict)
_SCALARS = (bool, int, float, str, bytes, type(None))
# In each test, a function's arguments and results are recorded for this many calls, and its
# branches for this many lines.
_WATCHED_CALLS = 5
_WATCHED_LINES = 5000
_MAX_VALUE_CHARACTERS = 200
_MAX_CALL_CHARACTERS = 100
# A recorded list, tuple, set or dict may have this many items, and this many levels of nesting.
_MAX_ITEMS = 29
_MAX_NESTING = 3
# A branch has the line that it leaves in its upper bits, and the line that it reaches in this many
# lower bits.
_LINE_BITS = 20
# In a branch, these take the place of a line number.
_ENTRY_OR_RETURN = 0
_EXCEPTION = 1
# The time limit for the setup of a shared fixture, as a multiple of the limit for one test.
_SHARED_SETUP_FACTOR = 12
# The steps that are charged for starting child processes, which is about Python's startup time.
_CHILD_STEPS = 2**19
# The alarm for a time limit repeats at this interval, in case the test catches the first failure.
_ALARM_INTERVAL_S = 1


def _is_plain(value: Any, depth: int = 0) -> bool:
    """Returns whether `value` is small, and `repr` gives its source code without running any of the
    project's code."""
    if type(value) in _CONTAINERS:
        if len(value) > _MAX_ITEMS:
            return False
        parts = (*value, *value.values()) if type(value) is dict else value
        return depth < _MAX_NESTING and all(_is_plain(v, depth + 1) for v in parts)
    if type(value) is int:
        return abs(value) < 10**_MAX_VALUE_CHARACTERS
    return type(value) in _SCALARS and len(repr(value)) <= _MAX_VALUE_CHARACTERS


class Use:
    """Records how one test used one function."""

    def __init__(self) -> None:
        self.num_calls = 0
        self.num_lines = 0
        self.branches: set[int] = set()
        self.returned = ""  # This is the `repr` of the first plain value that it returned.
        self.examples: list[str] = []  # These are calls such as `add(a=1, b=2) == 3`.


class _RunningCall:
    """The tracer's state for a call that has not returned yet."""

    __slots__ = ("last_line", "records_result", "text", "use")

    def __init__(self, use: Use, text: str, records_result: bool) -> None:
        self.use = use
        self.text = text  # This is the call as source code, such as `add(a=1, b=2)`, or empty.
        self.records_result = records_result
        self.last_line = _ENTRY_OR_RETURN


class Tracer:
    """The plugin's hooks, and the trace functions that they install with `sys.settrace`."""

    def __init__(self) -> None:
        self.request = json.loads(Path(REQUEST).read_bytes())
        self._is_tracing = self.request["calls"]
        self.root = f"{Path.cwd()}/"
        # This maps the absolute path of each Python file to its path in the project. It is built in
        # advance because tests may mock functions of `os`, so the tracer must not call them.
        self.paths = {
            path: os.path.realpath(path).removeprefix(self.root) for path in _python_files()
        }
        # This holds the functions that ran while the test files were imported. A function is
        # identified by its path and its first line.
        self.imported: dict[tuple[str, int], Use] = {}
        # The tracer records into whichever dict `uses` points to: first `imported`, and later a new
        # dict for each test or shared fixture.
        self.uses = self.imported
        # This holds the functions that ran in the setup of each shared fixture, by its name.
        self.of_fixtures: dict[str, dict[tuple[str, int], Use]] = {}
        self.frames: dict[int, _RunningCall] = {}  # The key is the id of the call's frame.
        self.steps = 0
        self.began = 0.0
        self.caches: list[Any] = []
        sandbox_venv = Path(sys.executable).parents[1]
        # Child processes append their branches to this file. A `.pth` file starts their tracer
        # whenever Python starts, and a fork hook does so in forked processes.
        self._child_branches_file = (sandbox_venv / "branches").open("a+b", buffering=0)
        if self._is_tracing:
            child_tracer_source = self.request["children"]
            branches_path = str(self._child_branches_file.name)
            code = f"{child_tracer_source}\ntrace({self.root!r}, {branches_path!r})"
            [packages] = sandbox_venv.glob("lib/*/site-packages")
            (packages / "trace.pth").write_text(f"import sys; exec({code!a}, {{}})\n")
            os.register_at_fork(after_in_child=lambda: exec(code, {}))

    def add_children(self) -> None:
        """Records the branches that child processes have run since the last call."""
        lines = self._child_branches_file.read().decode().splitlines()
        if lines:
            self.steps += _CHILD_STEPS
        for line in lines:
            first_line, branch, filename = line.split(" ", 2)
            if path := self.paths.get(_normalised(filename)):
                self.uses.setdefault((path, int(first_line)), Use()).branches.add(int(branch))

    def start(self) -> None:
        if self._is_tracing:
            threading.settrace(self.on_call)
            sys.settrace(self.on_call)

    def on_call(self, frame: FrameType, event: str, argument: Any) -> Any:
        """Handles the start of a call. For a function of the project, it returns the method
        `on_step`, which Python then calls whenever that function moves on from a line."""
        self.steps += 1
        code = frame.f_code
        name = code.co_filename
        path = self.paths.get(_normalised(name) if "./" in name else name)
        # Only functions have the flag CO_OPTIMIZED, so modules and class bodies are not traced.
        if path is None or not code.co_flags & inspect.CO_OPTIMIZED:
            return None
        # The key is not the code object, because code objects from different files can be equal,
        # and hashing them is slow.
        key = path, code.co_firstlineno
        use = self.uses.get(key)
        if use is None:
            use = self.uses.setdefault(key, Use())
        use.num_calls += 1
        if use.num_lines > _WATCHED_LINES:
            return None
        records_result = use.num_calls <= _WATCHED_CALLS and not code.co_flags & _GENERATOR_FLAGS
        text = _call_text(frame) if records_result else ""
        self.frames[id(frame)] = _RunningCall(use, text, records_result)
        return self.on_step

    def on_step(self, frame: FrameType, event: str, value: Any) -> Any:
        """Records the branch by which a traced call has left the line that it was on.

        `event` says where the call went: to another "line", into an "exception", or to its "return"
        with the result `value`.
        """
        self.steps += 1
        if (call := self.frames.get(id(frame))) is None:
            return None
        if event == "line":
            line = frame.f_lineno or _ENTRY_OR_RETURN
        elif event == "exception":
            line = _EXCEPTION
        else:
            line = _ENTRY_OR_RETURN
        branch = (call.last_line << _LINE_BITS) | line
        call.last_line = line
        use = call.use
        use.branches.add(branch)
        use.num_lines += 1
        frame.f_trace_lines = use.num_lines <= _WATCHED_LINES
        if event == "return":
            del self.frames[id(frame)]
            if call.records_result and value is not None and _is_plain(value):
                use.returned = use.returned or repr(value)
                if call.text:
                    example = f"{call.text} == {value!r}"
                    if len(example) <= _MAX_CALL_CHARACTERS:
                        use.examples.append(example)
        return self.on_step

    @pytest.hookimpl(trylast=True)
    def pytest_collection_modifyitems(self, items: list[Any]) -> None:
        """Keeps only the requested tests, and finds the project's `lru_cache`s."""
        sys.settrace(None)
        wanted = set(self.request["tests"])
        items[:] = [item for item in items if self._test_name(item) in wanted]
        for each in gc.get_objects() if self._is_tracing else ():
            if type(each) is functools._lru_cache_wrapper:
                code = getattr(each.__wrapped__, "__code__", None)
                # The caches of functions without arguments are never cleared, because they usually
                # hold singletons that tests rely on.
                if code and code.co_argcount and code.co_filename in self.paths:
                    self.caches.append(each)

    def _test_name(self, item: Any) -> Any:
        """Returns the name by which the request and the report refer to a pytest item."""
        return item.config.pluginmanager.get_plugin(self.request["cases"]).name_of(item.nodeid)

    @pytest.hookimpl(hookwrapper=True)
    def pytest_fixture_setup(self, fixturedef: Any) -> Iterator[None]:
        """Traces the setup of a shared fixture separately. Its calls count for every test that uses
        the fixture, but its time counts for no test."""
        if fixturedef.scope == "function":
            yield
            return
        test_uses = self.uses
        test_steps = self.steps
        test_seconds = _now() - self.began
        self.uses = {}
        self.of_fixtures[fixturedef.argname] = self.uses
        test_timer = signal.setitimer(
            signal.ITIMER_REAL, _SHARED_SETUP_FACTOR * self.request["seconds"], _ALARM_INTERVAL_S
        )
        yield
        signal.setitimer(signal.ITIMER_REAL, *test_timer)
        self.uses = test_uses
        self.steps = test_steps
        self.began = _now() - test_seconds

    @pytest.hookimpl(hookwrapper=True)
    def pytest_runtest_protocol(self, item: Any) -> Iterator[None]:
        """Collects what one test runs, and reports it as a line of JSON."""
        self.uses = {}
        self.steps = 0
        self.began = _now()
        random.seed(0)
        # Caches are cleared because a cache hit would hide that the test depends on the function.
        for cache in self.caches:
            cache.cache_clear()
        yield
        self.add_children()
        fixture_names = getattr(item, "fixturenames", ())
        fixture_uses = [self.of_fixtures.get(name, {}) for name in fixture_names]
        # The dicts are copied, because a thread of the test may still add to them.
        uses = [pair for each in (self.uses, *fixture_uses) for pair in each.copy().items()]
        trace = {
            "seconds": _now() - self.began,
            "reached": [
                (path, first_line, use.returned or None) for (path, first_line), use in uses
            ],
            "branches": [sorted(use.branches) for _, use in uses],
            "calls": [use.examples for _, use in uses],
            "steps": self.steps,
            "imported": [*self.imported],
        }
        with open(self.request["fd"], "wb", closefd=False) as report:
            report.write(f"{MARK}{json.dumps([self._test_name(item), trace])}\n".encode())

    @pytest.hookimpl(hookwrapper=True, trylast=True)
    def pytest_runtest_call(self) -> Iterator[None]:
        """Traces one phase of a test (setup, call or teardown) within the time limit."""
        signal.signal(signal.SIGALRM, lambda *_: pytest.fail(TIMED_OUT))
        signal.setitimer(signal.ITIMER_REAL, self.request["seconds"], _ALARM_INTERVAL_S)
        self.start()
        yield
        sys.settrace(None)
        signal.setitimer(signal.ITIMER_REAL, 0)

    pytest_runtest_setup = pytest_runtest_teardown = pytest_runtest_call


# The function is bound at import, so that a test which mocks `os.path` does not affect it.
_normalised = os.path.normpath


def _python_files() -> Iterator[str]:
    """Yields the absolute paths of the project's Python files, without this plugin."""
    # A package that is imported under another name than its folder's has a link in
    # `.haloforge/packages`. `os.walk` does not follow links, so each is walked separately.
    for top in (Path.cwd(), *Path.cwd().glob(".haloforge/packages/*")):
        for folder, _, names in os.walk(top):
            for name in names:
                path = f"{folder}/{name}"
                if name.endswith(".py") and path != __file__:
                    yield path


def _now() -> float:
    return clock_gettime(CLOCK_MONOTONIC)


def _call_text(frame: FrameType) -> str:
    """Returns the source text of the call that created `frame`. Returns an empty string unless all
    arguments are named parameters with plain values."""
    code = frame.f_code
    names = code.co_varnames[: code.co_argcount + code.co_kwonlyargcount]
    if code.co_flags & (inspect.CO_VARARGS | inspect.CO_VARKEYWORDS) or names[:1] == ("self",):
        return ""
    arguments = frame.f_locals
    # The frame serves as a default that is not plain, for a parameter that has no value.
    if not all(_is_plain(arguments.get(name, frame)) for name in names):
        return ""
    return f"{code.co_name}({', '.join(f'{name}={arguments[name]!r}' for name in names)})"


@pytest.hookimpl(tryfirst=True)
def pytest_load_initial_conftests(early_config: Any) -> None:
    """Starts the tracer early, because `conftest.py` may already import the project."""
    pytest_configure(early_config)


def pytest_configure(config: Any) -> None:
    if not config.pluginmanager.has_plugin(MARK):
        tracer = Tracer()
        config.pluginmanager.register(tracer, MARK)
        tracer.start()
