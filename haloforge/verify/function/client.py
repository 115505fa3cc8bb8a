"""The client with which the tests send requests to the solution's process.

The tests and the solution (the model's code) run in separate sandboxes, so that the solution cannot
read the expected values or tamper with the tests. They exchange lines of JSON through two pipes.

This module runs in the tests' sandbox. Results arrive as plain data if possible, so
that comparing them runs no code of the solution. Other results arrive as handles (see
`handles.py`). An operator such as `==` sends the tests' values to an object only if the
tests use its maker as a class. Otherwise a solution could pass by returning an object
that equals everything.
"""

from __future__ import annotations

import signal
import sys
import time
from _thread import RLock
from collections.abc import Callable, Collection
from types import FrameType, ModuleType
from typing import Any

from haloforge.verify.function.encoding import Codec, Lines
from haloforge.verify.function.handles import CLIENT, MAKER, NUMBER, Handle, Remote, proxy_state
from haloforge.verify.function.patches import Patches
from haloforge.verify.function.reading import Reading
from haloforge.verify.function.references import (
    ORIGINAL,
    ClosedObjectError,
    References,
    UnsupportedError,
    is_assertion,
    is_remote,
)

# The solution's replies may have this many bytes in total, unless the problem allows more.
REPLY_BYTES = 64 << 20
# After a test's SIGALRM, a call times out once a CPU has been free for FREE_S seconds, or at the
# latest after MAX_LATE_S seconds.
FREE_S = 3
MAX_LATE_S = 15
SHORT_REPLY_BYTES = 200  # A reply of more than this many bytes contains more than a handle.
MISSING = object()
# For each kind of message from the solution, these are the types of the fields after the kind.
MESSAGES = {
    # The result of compiling: the error or None, the warnings, and the milliseconds it took.
    "compiled": ((str, type(None)), tuple, float),
    # The two replies to a request: its result or its exception, and the text that was printed.
    "value": (object, str),
    "error": (BaseException, str),
    # A request to use an object of the tests, such as a callback: the operation, the object's
    # number, the positional and the keyword arguments, and the text that was printed.
    "ask": (str, int, tuple, type({}.items()), str),
}
# `Solution` keeps its state under keys that begin with a space, so that they cannot clash with the
# solution's names.
_IMPORTABLE_NAMES = " names"
_VALUES_BEFORE_PATCHING = " replaced"


class SolutionLost(BaseException):
    """The solution's process is gone or broke the protocol, so that no test can continue.
    `outcome` is the result to report for the solution, such as `timeout`."""

    def __init__(self, reason: str, outcome: str) -> None:
        super().__init__(reason)
        self.outcome = outcome


class Client:
    """Sends requests to the solution's process. `source` is the source code of the tests.

    `first_use` is called once, when the solution may first have influenced the tests. `answered`
    becomes true when a test calls the solution or reads plain data from it.
    """

    def __init__(
        self,
        read_fd: int,
        write_fd: int,
        source: str,
        first_use: Callable[[], object],
        reply_bytes: int = REPLY_BYTES,
    ) -> None:
        self.reply_bytes = reply_bytes
        self.lines = Lines(read_fd, write_fd, reply_bytes)
        # Objects that cannot be copied between the processes are sent as numbered references.
        self.references = References(self)
        # The codec encodes messages, and keeps both sides' copies of lists and dicts in step.
        self.codec = Codec(self.references.refer, self.references.resolve)
        self.reading = Reading(source)  # This analyses what the tests expect from the solution.
        self.first_use = first_use
        self.used = False
        self.answered = False
        self.turn = RLock()  # A thread holds this lock while it waits for the solution's reply.
        self.depth = 0  # The number of nested requests that await a reply.
        self.free_s = 0  # The seconds for which a CPU has been free since a test's alarm.
        self.late_s = 0  # The seconds since a test's alarm.
        # The names of the handles that the tests have read from the solution's module, by handle
        # number.
        self.named: dict[int, str] = {}
        # An assertion that failed in a callback of the tests while the solution called it.
        self.failed: BaseException | None = None
        self.returned: Any = MISSING  # The value that the last call in the current test returned.
        self.lost: SolutionLost | None = None
        # Describes what the current test tried that is impossible across two sandboxes.
        self.unsupported = ""
        # This repeats the tests' mocks, such as `patch("time.sleep")`, in the solution's process.
        self.patches: Patches | None = None
        # Handle 0 is the solution's module.
        self.solution = self.references.handle(0, name="module", trait="")

    def call(self, target: Handle, args: tuple[Any, ...], kwargs: dict[str, Any]) -> Any:
        """Calls an object of the solution and returns the result. If the call changes its arguments
        in place, the tests' copies are changed too."""
        self.answered = True
        self.free_s = 0
        self.late_s = 0
        self.mark_used()
        self.returned = MISSING
        operands: list[Any] = [args, kwargs.items()] if kwargs else [args]
        result = self.ask("call", target, *operands)
        self.returned = MISSING if isinstance(result, Handle) else result
        called_name = self.named.get(proxy_state(target, NUMBER), "")
        self.record_maker(result, maker=called_name)
        return result

    def operate(self, special: str, handle: Handle, operands: tuple[Any, ...]) -> Any:
        """Applies the operator method `special`, such as `__add__`, in the solution's process and
        returns the result. The result counts as created by the tests if one of the operands was."""
        makers = [
            proxy_state(each, MAKER) for each in (handle, *operands) if isinstance(each, Handle)
        ]
        result = self.ask(special, handle, *operands, read_only=True)
        # An operator such as `+=` returns its operand. Receiving a known object clears its maker,
        # so the handle is marked as new, which lets `record_maker` set the maker again.
        if result is handle:
            self.references.new.add(proxy_state(handle, NUMBER))
        self.record_maker(result, maker=max(makers))  # `max` prefers any name to the empty string.
        return result

    def record_maker(self, result: Any, maker: str) -> None:
        """Records the name that the tests called to create the object `result`. Nothing is recorded
        if the solution has returned the same object before."""
        # `references.new` has the numbers of the handles that first appeared in the last message.
        if isinstance(result, Handle) and proxy_state(result, NUMBER) in self.references.new:
            object.__setattr__(result, MAKER, maker)

    def ask(self, operation: str, target: Remote, *operands: Any, read_only: bool = False) -> Any:
        """Performs an operation in the solution's process and returns the result.

        Raises the exception that the operation raises, or SolutionLost. With `read_only`, the
        operation cannot change the tests' copies of the operands.
        """
        reads_attribute = operation == "getattr"  # The only operand is then the attribute's name.
        with self.turn:
            self.depth += 1
            try:
                self.request([operation, target, *operands], read_only)
                value = self.wait_for_reply()
            except Exception:
                # pytest probes attributes with a leading underscore, which does not count as using
                # the solution.
                is_probe = reads_attribute and operands[0].startswith("_")
                if not is_probe:
                    self.mark_used()
                raise
            finally:
                self.depth -= 1
        if reads_attribute and not isinstance(value, Handle):
            self.answered = True
            self.mark_used()
        elif reads_attribute and target is self.solution:
            self.named[proxy_state(value, NUMBER)] = operands[0]
        return value

    def request(self, message: list[Any], read_only: bool) -> None:
        """Sends a request. Before an outermost request, it also sends the tests' new patches, and
        stops sharing containers if they are too large to check for changes."""
        is_outermost = self.depth == 1
        if is_outermost and self.patches:
            self.patches.send()
        if is_outermost and not self.codec.is_small():
            self.codec.forget()
            # An empty line tells the solution's side to forget the shared containers too.
            self.write(b"\n")
        try:
            line = self.codec.to_line(message, read_only=read_only)
        except UnsupportedError as error:
            operation, target = message[:2]
            is_call = operation == "call"
            # An operand cannot be sent. If the tests called one of the solution's top-level names
            # with it, they cannot run across two sandboxes, whatever the solution does.
            calls_top_level_name = is_call and proxy_state(target, NUMBER) in self.named
            if calls_top_level_name:
                raise
            # The target may be a method of a wrong result, such as an object where a list was
            # expected. The tests are certain to be at fault only if they pass an object from a
            # third-party library.
            standard_libraries = (*getattr(sys, "stdlib_module_names", ()), "_pytest", "")
            if is_call and error.library not in standard_libraries:
                self.unsupported = str(error)
            # A correct solution might have accepted the operand, so this is an ordinary test
            # failure.
            raise TypeError(str(error)) from None
        self.write(line)

    def mark_used(self) -> None:
        """Notes that the solution may have influenced the tests. From then on, most errors in the
        tests count against the solution, and not against the problem."""
        if not self.used:
            self.used = True
            self.first_use()

    def wait_for_reply(self) -> Any:
        """Waits for the solution's reply and returns its value. Meanwhile it performs the
        operations that the solution requests on objects of the tests."""
        while True:
            kind, *fields, printed = self.receive("value", "error", "ask")
            sys.stdout.write(printed)
            if kind == "ask":
                self.serve(*fields)
                continue
            if self.failed is not None:
                failed = self.failed
                self.failed = None
                raise failed
            if kind == "error":
                error = fields[0]
                vars(error).setdefault(ORIGINAL)  # This marks it as raised by the solution.
                raise error
            return fields[0]

    def serve(self, *request: Any) -> None:
        """Performs an operation that the solution requested on an object of the tests, and sends
        the result or the exception."""
        try:
            line = self.codec.to_line(["return", self.references.lending.perform(*request)])
        except SolutionLost:
            raise
        except BaseException as error:
            if is_assertion(error) and not is_remote(error):
                # The failed assertion is raised again after the call, so that the solution cannot
                # suppress it.
                self.failed = self.failed or error
            elif isinstance(error, ClosedObjectError):
                self.unsupported = str(error)
            line = self.codec.to_line(["raise", error])
        self.write(line)

    def write(self, line: bytes) -> None:
        if self.lost:
            raise self.lost
        try:
            self.lines.write(line)
        except BrokenPipeError:
            raise self.mark_lost("the solution's process ended") from None

    def receive(self, *expected: str) -> list[Any]:
        """Returns the solution's next message. Raises SolutionLost if the process has ended, or if
        the message is invalid or not of an `expected` kind."""
        try:
            line = self.lines.read()
            # A long reply counts as using the solution, because decoding it may exhaust the limits
            # of this process.
            if len(line) > SHORT_REPLY_BYTES:
                self.mark_used()
            self.references.new.clear()
            message = self.codec.from_line(line)
            kind = message[0]
            field_types = MESSAGES[kind]
            has_all_fields = len(message) == 1 + len(field_types)
            is_well_formed = has_all_fields and all(map(isinstance, message[1:], field_types))
            if kind not in expected or not is_well_formed:
                raise TypeError(f"an unexpected message of kind {kind:.50}")
            return message
        except EOFError:
            raise self.mark_lost("the solution's process ended") from None
        except OverflowError:
            limit = f"the solution's answers are larger than {self.reply_bytes >> 20} MiB"
            raise self.mark_lost(limit, "output_limit") from None
        except Exception as error:  # Decoding a forged message may raise any exception.
            reason = (
                "the solution fails because its process sent the tests an invalid reply; it "
                "probably wrote to a file descriptor that it did not open, as print() cannot "
                f"cause this (internal detail: {error!s:.200})"
            )
            raise self.mark_lost(reason) from None

    def on_alarm(self, number: int, frame: FrameType | None) -> None:
        """Handles SIGALRM, with which tests limit the time of a call. Because the machine may be
        busy, the solution times out only after a CPU has been free for three more seconds, or at
        the latest after fifteen more seconds."""
        self.free_s = self.free_s + 1 if cpu_is_free() else 0
        self.late_s += 1
        if self.free_s < FREE_S and self.late_s < MAX_LATE_S:
            signal.setitimer(signal.ITIMER_REAL, 1.0)
            return
        raise self.mark_lost("a call of the solution took longer than the tests allow", "timeout")

    def mark_lost(self, reason: str, outcome: str = "runtime_error") -> SolutionLost:
        """Records that the solution cannot be used any more, and returns the exception to raise."""
        self.lost = SolutionLost(reason, outcome)
        return self.lost


def cpu_is_free() -> bool:
    """Returns whether this process currently gets at least a third of a CPU. A third is enough,
    because the solution may be using the rest."""
    start = time.monotonic()
    cpu_start = time.process_time()
    # Use 20 ms of CPU time, and see how long that takes.
    while time.process_time() - cpu_start < 0.02:
        pass
    return time.monotonic() - start < 0.06


class Solution(ModuleType):
    """A proxy module that the tests import in place of the solution. `import *` imports those of
    the given `names` that the solution defines."""

    def __init__(self, name: str, client: Client, names: Collection[str]) -> None:
        super().__init__(name)
        vars(self).update({CLIENT: client, _IMPORTABLE_NAMES: names, _VALUES_BEFORE_PATCHING: {}})

    def __getattr__(self, name: str) -> Any:
        if name == "__all__":
            return [name for name in vars(self)[_IMPORTABLE_NAMES] if hasattr(self, name)]
        return getattr(vars(self)[CLIENT].solution, name)

    def __setattr__(self, name: str, value: Any) -> None:
        vars(self)[_VALUES_BEFORE_PATCHING].setdefault(name, getattr(self, name, MISSING))
        setattr(vars(self)[CLIENT].solution, name, value)

    def __delattr__(self, name: str) -> None:
        """Restores the value that the name had before the tests set it. monkeypatch and mock.patch
        delete an attribute in order to undo a patch."""
        before = vars(self)[_VALUES_BEFORE_PATCHING].pop(name)
        if before is MISSING:
            delattr(vars(self)[CLIENT].solution, name)
        else:
            setattr(vars(self)[CLIENT].solution, name, before)
