"""Shows a run's progress on standard error: live on a terminal, as plain lines elsewhere.

Planned stages are announced before they start, so that the time left can be estimated.

Printed text is `redacted`, which hides secrets, and made `visible`, which escapes control
characters.
"""

import os
import threading
import time
from collections.abc import Iterable, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager, nullcontext

from rich.console import Console

from haloforge.console.display import Display, Failure
from haloforge.console.logger import LOGGER, Throttle
from haloforge.console.sanitize import first_line, visible
from haloforge.console.secrets import redacted
from haloforge.console.stages import Node, Stage, Tree, duration, run_left_text

__all__ = ["Report", "Stage"]
_MIN_REPORTED_SECONDS = 1.0  # A shorter stage prints no final line, unless it has a result.
_STANDARD_ERROR = Console(stderr=True, highlight=False)
"""All reports share this console, so that no report prints over another's live display."""


class Report:
    """Shows the progress and the messages of a run.

    On a terminal, a live display is shown while a stage is running or a `with report.open()` block
    is active. Elsewhere, each stage prints a plain line periodically and another when it ends.
    """

    def __init__(self, console: Console | None = None, live: bool | None = None) -> None:
        self._console = console or _STANDARD_ERROR
        self._live = live
        self._tree = Tree()
        self._display: Display | None = None
        self._is_kept_open = False
        self._brief = False
        self._aside_thread: int | None = None
        self._failures = 0
        # The throttle limits how often infrastructure errors are printed as plain lines.
        self._throttle = Throttle(kinds=1)
        self._paused_at: float | None = None

    def say(self, line: str) -> None:
        """Prints and logs one line."""
        LOGGER.info("%s", line)
        self.print_unlogged(line)

    def detail(self, line: str) -> None:
        """Logs a routine line, such as one for every cycle, and prints it unless in `briefly`."""
        LOGGER.info("%s", line)
        if not self._brief:
            self.print_unlogged(line)

    @contextmanager
    def briefly(self, brief: bool = True) -> Iterator[None]:
        """If `brief` is true, hides `detail` lines and end-of-stage lines inside the block."""
        before = self._brief
        self._brief = brief
        try:
            yield
        finally:
            self._brief = before

    def warn(self, line: str) -> None:
        """Prints one line and logs it as a warning."""
        LOGGER.warning("%s", line)
        self.print_unlogged(line)

    def print_unlogged(self, line: str) -> None:
        """Prints one line without logging it."""
        self._console.print(visible(redacted(line)), soft_wrap=True, markup=False, emoji=False)

    @contextmanager
    def open(self) -> Iterator[None]:
        """Keeps the live display open between stages until the block ends.

        The display then disappears, unless a stage failed.
        """
        self._is_kept_open = True
        try:
            yield
        finally:
            self._is_kept_open = False
            self._close()

    def start_over(self) -> None:
        """Closes the live display, and forgets all stages. The next stage opens a new one."""
        self._close()
        self._tree = Tree()
        self._failures = 0

    @contextmanager
    def aside(self) -> Iterator[None]:
        """Inside the block, shows this thread's stages separately from the run's main stages. It is
        for background work, such as sampling ahead during training."""
        self._aside_thread = threading.get_ident()
        try:
            yield
        finally:
            self._aside_thread = None

    def plan(self, stages: Sequence[str]) -> None:
        """Announces the substages of the running stage, in the order in which they will run."""
        self._tree.plan(stages)

    def running(self, name: str) -> AbstractContextManager[Node]:
        """Marks the stage `name` as running until the block ends. It need not have been planned.

        Stages that start inside the block become its substages. If the block only calls `stage`,
        that progress bar is shown on this stage's line instead.
        """
        return self._node(name.replace("_", " "))

    def each(self, name: str, numbers: Sequence[int], parts: Sequence[str] = ()) -> Iterable[int]:
        """Iterates over `numbers`, and runs each iteration as a planned stage such as `cycle 3`.

        `parts` names the planned substages of every iteration.
        """
        self.plan([f"{name} {number}" for number in numbers])
        return self._each(name, numbers, parts)

    def _each(self, name: str, numbers: Sequence[int], parts: Sequence[str]) -> Iterator[int]:
        for number in numbers:
            with self._node(f"{name} {number}"):
                self.plan([part.replace("_", " ") for part in parts])
                yield number

    @contextmanager
    def stage(self, name: str, total: int | None, unit: str) -> Iterator[Stage]:
        """Yields a progress counter, and shows its count, rate and time left until the block ends.

        `total` is the expected number of units, or None if that is unknown.
        """
        print_line = None if self._is_live else self._print
        stage = Stage(name, total, unit, print_line, self._brief, run_left=self._tree.left)
        current = self._tree.current
        can_attach = self._can_attach_counter(current)
        entered: AbstractContextManager[Node]
        if self._aside_thread == threading.get_ident():
            entered = self._tree.enter_aside(name)
        elif can_attach:
            entered = nullcontext(current)
        else:
            entered = self._node(name, stage)
        with entered as node:
            node.progress = stage
            try:
                yield stage
                stage.tell_end()
            finally:
                stage.ended = True
                if stage.resumed:
                    self.reused()

    def _can_attach_counter(self, node: Node) -> bool:
        """Returns whether a new counter can be shown on the line of `node`, instead of becoming a
        substage. `takes_progress` is false for a node that was itself created for a counter."""
        has_active_counter = node.progress is not None and not node.progress.ended
        return (
            node.takes_progress
            and not has_active_counter
            and not node.children
            and node is not self._tree.root
        )

    def result(self, text: str) -> None:
        """Sets the short result text of the running stage, or of the last stage if none is running.

        It does nothing in a thread that is inside `aside`.
        """
        if self._aside_thread == threading.get_ident():
            return
        node = self._tree.current
        if node is not self._tree.root:
            node.result = text
            return
        ended = [child for child in node.children if child.ended is not None]
        if ended:
            ended[-1].result = text
        if ended and not (self._is_live or self._brief):
            self._print(f"{ended[-1].path}: {text}")

    def reused(self) -> None:
        """Notes that the running stage reused work from before the run was resumed.

        The stage's duration is then not used to estimate the time left.
        """
        if self._aside_thread != threading.get_ident():
            self._tree.reused()

    def pause(self) -> None:
        """Notes that a cluster outage has begun.

        The outage is counted from the last progress, because Ray takes up to a minute to notice a
        lost node.
        """
        if self._paused_at is None:
            stage = self._tree.current.progress
            self._paused_at = stage.advanced_at if stage and not stage.ended else time.monotonic()

    def restart_rate(self) -> None:
        """Restarts the measurement of the running stage's rate, from its next unit."""
        # Discounting an outage restarts the rates, even if the outage has no length.
        self._tree.discount(seconds=0.0)

    def resume(self, detail: str = "") -> None:
        """Reports the end of an outage, if `pause` was called. Time estimates then exclude it."""
        paused_at = self._paused_at
        if paused_at is None:
            return
        self._paused_at = None
        seconds = time.monotonic() - paused_at
        self._tree.discount(seconds)
        line = f"cluster: the run continues after a pause of {duration(seconds)}"
        self.say(f"{line}; {detail}" if detail else line)

    def failed(self, line: str, sample_id: str | None = None) -> None:
        """Reports an infrastructure error.

        The live display shows it until the next error. Plain output prints errors at a limited
        rate.
        """
        text = first_line(redacted(line))
        if sample_id is not None:
            text += f" (sample {visible(sample_id)})"
        self._failures += 1
        if self._is_live and (self._is_kept_open or self._tree.current is not self._tree.root):
            self._start().failure = Failure(self._failures, time.strftime("%H:%M:%S"), text)
        elif shown := self._throttle.take(text):
            self._print(f"infrastructure error: {shown}")

    @property
    def _is_live(self) -> bool:
        if self._live is None:
            # Rich's check is not enough, because colours can be forced without a terminal, and CI
            # systems may capture their logs through a terminal.
            file = self._console.file
            on_terminal = file.isatty() and os.environ.get("CI", "") in ("", "0", "false")
            self._live = on_terminal and self._console.is_interactive
        return self._live

    @contextmanager
    def _node(self, name: str, stage: Stage | None = None) -> Iterator[Node]:
        """Runs the block as the stage `name`, and closes the display after the outermost stage."""
        tree = self._tree
        node = tree.enter(name, takes_progress=stage is None)
        node.progress = stage
        if self._is_live:
            self._start()
        failed = False
        try:
            yield node
        except BaseException as error:
            # GeneratorExit is not a failure. It means that a loop over `each` ended with `break`.
            failed = not isinstance(error, GeneratorExit)
            raise
        finally:
            tree.leave(node, failed)
            if stage is None and not node.failed:
                self._print_end(node)
            was_outermost = tree is self._tree and tree.current is tree.root
            if was_outermost and not self._is_kept_open:
                self._close()

    def _print_end(self, node: Node) -> None:
        """In plain output, prints a stage's duration and result, unless its counter already did."""
        now = time.monotonic()
        seconds = node.seconds(now)
        counter_has_printed = node.progress is not None and not node.result
        if self._is_live or self._brief or counter_has_printed:
            return
        if node.result or seconds >= _MIN_REPORTED_SECONDS:
            line = f"{node.path}: took {duration(seconds)}"
            if summary := node.summary():
                line += f", {summary}"
            self._print(line + run_left_text(self._tree.left(now)))

    def _start(self) -> Display:
        """Returns the live display, and starts it if it is not running."""
        if self._display is None:
            self._display = Display(self._console, self._tree)
            self._display.start(refresh=True)
        return self._display

    def _close(self) -> None:
        """Ends the display and forgets all stages."""
        for node in self._tree.root.children:
            # A stage can still be open in a generator that an error's traceback keeps alive.
            if node.under_way:
                self._tree.leave(node)
        if self._display is not None:
            self._display.stop(keep=any(node.failed for node in self._tree.root.children))
            self._display = None
        if more := self._throttle.take_num_skipped():
            self._print(f"{more} more infrastructure errors")
        self._tree = Tree()
        self._failures = 0

    def _print(self, line: str) -> None:
        print(visible(redacted(line)), file=self._console.file, flush=True)
