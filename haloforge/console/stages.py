"""Tracks a run's finished, running and planned stages, and estimates the time left.

A terminal shows a live display that is redrawn in place. Elsewhere, such as in a log,
progress is printed as plain lines.
"""

import time
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager

_PLAIN_SECONDS = 15.0  # The interval between progress lines in plain output.
_BRIEF_SECONDS = 300.0  # The interval between progress lines in brief output.
_RATE_SECONDS = 120.0  # The window over which a stage's rate is measured.
_UPDATE_SECONDS = 0.5  # The minimum interval between two recorded progress updates.
_NEGLIGIBLE_SECONDS = 0.1  # An unplanned stage without results is dropped if it is this short.


class Stage:
    """The progress counter of one stage, which counts units such as samples or steps.

    If there is no live display, `tell` is called periodically to print a progress line. If `brief`
    is true, these lines are rarer and no final line is printed.
    `run_left` returns the seconds left in the whole run, or None if they are unknown.
    """

    def __init__(
        self,
        name: str,
        total: int | None,
        unit: str,
        tell: Callable[[str], None] | None = None,
        brief: bool = False,
        run_left: Callable[[float], float | None] = lambda now: None,
    ) -> None:
        self._run_left = run_left
        self.name = name
        self.total = total
        self.unit = unit
        self.done = 0
        self.fact = ""
        """A few words about the state of the work, which each call of `advance` replaces."""
        self.note = ""
        """Extra text for the progress line, which stays when units are counted."""
        self.ended = self.resumed = False
        self._print = tell
        self._brief = brief
        self._began = self._printed_at = self._rate_since = time.monotonic()
        # These are (time, units done) pairs from the last two minutes, so that a slow start does
        # not distort the rate. Only some updates are recorded, because thousands may arrive each
        # second.
        self._recent: deque[tuple[float, int]] = deque()

    def advance(self, count: int = 1, fact: str = "", total: int | None = None) -> None:
        """Adds `count` finished units.

        `fact` describes the state in a few words, and `total` replaces the expected total if it is
        given. This does not redraw the display, so it may be called thousands of times per second.
        """
        self.done += count
        self.total = total or self.total
        self.fact = fact
        now = time.monotonic()
        if not self._recent:
            self._rate_since = now
            self._recent.append((now, self.done))
        elif now - self._rate_since < _UPDATE_SECONDS:
            # Leave an initial burst of units out of the rate, because a resumed training reports
            # its earlier work all at once.
            self._recent[0] = (now, self.done)
        elif now - self._recent[-1][0] >= _UPDATE_SECONDS:
            self._recent.append((now, self.done))
            while now - self._recent[0][0] > _RATE_SECONDS and len(self._recent) > 2:
                self._recent.popleft()
        interval = _BRIEF_SECONDS if self._brief else _PLAIN_SECONDS
        if self._print and now - self._printed_at >= interval:
            self._printed_at = now
            text = f"{duration(now - self._began)} so far"
            if rate := self.rate(now):
                left = self.left(now)
                text = f"{rate_text(rate)} {self.unit}/s"
                text += "" if left is None else f", {duration(left)} left"
            self._print(self._line(text) + run_left_text(self._run_left(now)))

    def restart_rate(self) -> None:
        """Restarts the rate's measurement from the next unit, so that it excludes an outage."""
        self._recent = deque()

    @property
    def advanced_at(self) -> float:
        """The time at which the last unit was counted, or the stage's start if there was none."""
        recent = self._recent
        return recent[-1][0] if recent else self._began

    def already(self, count: int, fact: str = "resumed") -> None:
        """Adds `count` units that were finished before the run was resumed.

        The rate is measured only from the next unit, so that it excludes the wait for that unit.
        """
        self.resumed = True
        self.done += count
        self.fact = fact

    def rate(self, now: float) -> float:
        """Returns the units per second over the last two minutes, or 0 if that is unknown.

        `now` is a value of `time.monotonic()`.
        """
        # Read the attribute only once, because the display's thread also calls this method.
        recent = self._recent
        if not recent:
            return 0.0
        start_time, start_count = recent[0]
        elapsed = now - start_time
        return (self.done - start_count) / elapsed if elapsed >= _UPDATE_SECONDS else 0.0

    def left(self, now: float) -> float | None:
        """Returns the seconds left at the current rate, or None if that is unknown."""
        rate = self.rate(now)
        return None if self.total is None or not rate else max(0, self.total - self.done) / rate

    def tell_end(self) -> None:
        """Prints the stage's final line, unless the display is live or the output is brief."""
        if self._print and not self._brief:
            self._print(self._line(f"took {duration(time.monotonic() - self._began)}"))

    def _line(self, text: str) -> str:
        facts = ", ".join(filter(None, (self.fact, self.note)))
        fact = f" ({facts})" if facts else ""
        of = f"/{self.total}" if self.total is not None else ""
        return f"{self.name}: {self.done}{of} {self.unit}{fact}, {text}"


class Node:
    """A planned, running or finished stage in the tree.

    If `takes_progress` is true, a progress counter that starts inside this stage may be attached to
    it instead of becoming a child.
    """

    def __init__(
        self, name: str, parent: "Node | None" = None, takes_progress: bool = True
    ) -> None:
        self.name = name
        self.parent = parent
        self.takes_progress = takes_progress
        self.children: list[Node] = []
        self.began: float | None = None
        """The `time.monotonic()` at which the stage started, or None while it is only planned."""
        self.ended: float | None = None
        self.progress: Stage | None = None
        """The stage's progress counter, if it counts units."""
        self.result = ""
        self.failed = False
        self.measured = True
        """False if the stage reused earlier work, so that its duration predicts nothing."""
        self.outage_s = 0.0
        """The seconds that the stage spent waiting for lost nodes or workers."""
        self.planned = False
        """Whether this stage's children, not the stage itself, were announced in advance."""
        self.extra = False
        """Whether this stage started without having been announced."""

    @property
    def under_way(self) -> bool:
        return self.began is not None and self.ended is None

    @property
    def kind(self) -> tuple[str, str]:
        """A key shared by stages that take about equally long, such as all cycles or benchmarks.

        It is the first word of the parent's name and the first word of this stage's name.
        """
        parent = self.parent.name if self.parent else ""
        return parent.partition(" ")[0], self.name.partition(" ")[0]

    @property
    def path(self) -> str:
        """The stage's name, prefixed with the names of the stages that contain it."""
        above = self.parent.path if self.parent else ""
        return f"{above}: {self.name}" if above else self.name

    def seconds(self, now: float) -> float:
        """Returns how long the stage ran, or how long it has been running at the time `now`."""
        until = now if self.ended is None else self.ended
        return 0.0 if self.began is None else until - self.began

    def working_seconds(self, now: float) -> float:
        """Returns the stage's duration without the time spent waiting for lost nodes or workers."""
        return max(0.0, self.seconds(now) - self.outage_s)

    def summary(self) -> str:
        """Returns the stage's result in a few words.

        A stage without a result joins the results of its finished children, latest first. If any of
        these children has children too, only the last child's result is used.
        """
        if self.result:
            return self.result
        ended = [child for child in self.children if child.ended is not None]
        if not ended:
            return self.progress.fact if self.progress else ""
        if any(child.children for child in ended):
            return ended[-1].summary()
        return ", ".join(filter(None, (child.summary() for child in reversed(ended))))


class Tree:
    """The tree of all stages of a run."""

    def __init__(self) -> None:
        self.root = Node("")
        self.current = self.root
        """The innermost running stage, or `root` if no stage is running."""
        self.aside: list[Node] = []
        """The stages that run in another thread. They are not part of the tree."""

    @contextmanager
    def enter_aside(self, name: str) -> Iterator[Node]:
        """Lists `name` as a stage of another thread until the block ends, and then drops it."""
        node = Node(name)
        node.began = time.monotonic()
        self.aside.append(node)
        try:
            yield node
        finally:
            self.aside.remove(node)

    def plan(self, names: Sequence[str]) -> None:
        """Adds `names`, in order, as planned children of the running stage, unless they exist."""
        known = {child.name for child in self.current.children}
        self.current.planned = True
        self.current.children += [Node(name, self.current) for name in names if name not in known]

    def enter(self, name: str, takes_progress: bool = True) -> Node:
        """Starts the child `name` of the running stage, and returns it.

        If no such child is planned, a new one is inserted before the planned children.
        """
        now = time.monotonic()
        siblings = self.current.children
        planned = [child for child in siblings if child.began is None]
        node = next((child for child in planned if child.name == name), None)
        if node is None:
            node = Node(name, self.current, takes_progress)
            node.extra = True
            siblings.insert(siblings.index(planned[0]) if planned else len(siblings), node)
        if self.root.began is None:
            self.root.began = now
        node.began = now
        self.current = node
        return node

    def leave(self, node: Node, failed: bool = False) -> None:
        """Ends `node` and all stages that are running inside it, unless it has already ended."""
        if node.ended is not None:
            return
        while self.current is not node:
            self._end(self.current, failed)
        self._end(node, failed)

    def _end(self, node: Node, failed: bool) -> None:
        node.ended = time.monotonic()
        finished = [child for child in node.children if child.ended is not None]
        last_child_failed = finished[-1].failed if finished else False
        node.failed = failed or last_child_failed
        if node.parent is None:
            raise ValueError("the root of the tree is not a stage, so it cannot be ended")
        self.current = parent = node.parent
        empty = not (node.progress or node.result or node.failed or node.children)
        if empty and node.extra and node.seconds(node.ended) < _NEGLIGIBLE_SECONDS:
            parent.children.remove(node)

    def reused(self) -> None:
        """Excludes the running stages from time estimates, because they reused earlier work."""
        node: Node | None = self.current
        while node is not None:
            node.measured = False
            node = node.parent

    def discount(self, seconds: float) -> None:
        """Excludes an outage of `seconds` in the running stages from estimates of the time left."""
        node: Node | None = self.current
        while node is not None:
            node.outage_s += seconds
            if node.progress:
                node.progress.restart_rate()
            node = node.parent

    def left(self, now: float) -> float | None:
        """Returns the estimated seconds until all planned stages have ended.

        A stage's estimate comes from the rate of its progress counter, or else from the mean
        duration of finished stages of the same kind. Returns None if any stage cannot be estimated,
        or if a stage has failed.
        """
        if not self.root.planned or any(child.failed for child in self.root.children):
            return None
        durations: dict[tuple[str, str], list[float]] = {}
        for node in _descendants(self.root):
            if node.ended is not None and node.measured and not node.failed:
                durations.setdefault(node.kind, []).append(node.working_seconds(now))
        means = {kind: sum(seconds) / len(seconds) for kind, seconds in durations.items()}
        return _seconds_left(self.root, now, means)


def _seconds_left(node: Node, now: float, expected: dict[tuple[str, str], float]) -> float | None:
    """Estimates a stage's time left, or returns None. `expected` has mean durations by kind."""
    if node.ended is not None:
        return 0.0
    if node.planned:
        parts = [_seconds_left(child, now, expected) for child in node.children]
        known = [part for part in parts if part is not None]
        return sum(known) if len(known) == len(parts) else None
    if node.progress and not node.progress.ended:
        counted = node.progress.left(now)
        if counted is not None:
            return counted
    usual = expected.get(node.kind)
    spent = node.working_seconds(now)
    # A stage that has already taken longer than others of its kind cannot be estimated.
    return None if usual is None or spent > usual else usual - spent


def _descendants(node: Node) -> Iterator[Node]:
    for child in node.children:
        yield child
        yield from _descendants(child)


def run_left_text(seconds: float | None) -> str:
    """Returns a progress line's suffix about the run's time left, or "" if it is unknown or 0."""
    return f"; about {duration(seconds)} left in the run" if seconds else ""


def rate_text(rate: float) -> str:
    """Formats a rate with two significant digits if it is below 10, otherwise as an integer."""
    return f"{rate:.2g}" if rate < 10 else f"{rate:,.0f}"


def duration(seconds: float) -> str:
    """Formats a duration with units, such as `9.5 s`, `3 min 20 s` or `2 h 5 min`."""
    rounded = round(seconds)
    if rounded < 60:
        return f"{seconds:.1f} s" if seconds < 10 else f"{rounded} s"
    if rounded < 3600:
        return f"{rounded // 60} min {rounded % 60} s"
    if rounded < 48 * 3600:
        return f"{rounded // 3600} h {rounded % 3600 // 60} min"
    return f"{rounded // 86400} days {rounded % 86400 // 3600} h"


def clock(seconds: float) -> str:
    """Formats a duration like a stopwatch, such as `0:09`, `3:20` or `2:05:00`."""
    minutes, rest = divmod(int(seconds), 60)
    hours, minutes = divmod(minutes, 60)
    return f"{hours}:{minutes:02}:{rest:02}" if hours else f"{minutes}:{rest:02}"
