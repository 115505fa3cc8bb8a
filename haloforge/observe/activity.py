"""The activity of engines, verifiers and trainers: a row an interval in `RUN/logs/activity.jsonl`.

docs/files.md explains the fields. The driver measures all of it: it polls engines, while
verifiers report along with their verdicts, and trainers with their steps.
"""

import threading
import time
from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from haloforge.schema import UNSCORED

_MOST_ENGINES = 16
ENGINE, VERIFIER, TRAINER = "engine", "verifier", "trainer"


@dataclass
class _Totals:
    """What a process of an engine or a verifier had done when it last reported."""

    busy_s: float = 0.0
    done: int = 0
    process: int = 0
    at: float = 0.0


@dataclass
class Interval:
    """What was judged and trained since the interval began."""

    began: float
    samples: int = 0
    tokens: int = 0
    cached: int = 0
    verifying_s: float = 0.0
    training_s: float = 0.0
    outcomes: Counter[str] = field(default_factory=Counter)
    rewards: Counter[float] = field(default_factory=Counter)
    restarts: Counter[str] = field(default_factory=Counter)
    engines: dict[str, dict[str, float]] = field(default_factory=dict)


class Activity:
    """Adds up what happens between two calls of `take`; safe for use by several threads.

    A restarted actor counts from 0 again, which its process id shows. A group of samples or an
    optimizer step is reported when it ends, so an interval may hold more work than fits it.
    """

    def __init__(self) -> None:
        self._turn = threading.Lock()
        self._now = Interval(time.monotonic())
        self._engines: dict[str, _Totals] = {}
        self.begin()

    def begin(self) -> None:
        """Begins a phase, which has its own verifiers and trainers and an empty queue."""
        with self._turn:
            self._verifiers: dict[str, dict[int, _Totals]] = {}  # by actor and process
            self._waiting = self._fleet = self._workers = 0
            self._step_s = self._presumed_s = 0.0
            self._step_ended = time.monotonic()

    def judged(self, outcome: str, reward: float, tokens: int) -> None:
        """Adds a sample with its verdict."""
        with self._turn:
            now = self._now
            now.outcomes[outcome] += 1
            if outcome not in UNSCORED:
                now.samples += 1
                now.tokens += tokens
                now.rewards[round(reward, 3)] += 1
            self._waiting -= 1

    def verified(self, told: Mapping[str, Any]) -> None:
        """Takes the totals of a verifier's process (see `verify/workers/stage.py`)."""
        with self._turn:
            processes = self._verifiers.setdefault(told["actor"], {})
            self._now.restarts[VERIFIER] += bool(processes) and told["process"] not in processes
            # Reports come in any order, even from an earlier process: lower totals are outdated.
            totals = processes.setdefault(told["process"], _Totals())
            busy_s, done = max(totals.busy_s, told["busy_s"]), max(totals.done, told["cache_hits"])
            self._now.verifying_s += busy_s - totals.busy_s
            self._now.cached += done - totals.done
            totals.busy_s, totals.done = busy_s, done

    def generated(self, facts: Mapping[str, Mapping[str, Any]]) -> None:
        """Takes the totals of engines (`EngineActor.facts`) by name."""
        with self._turn:
            at = time.monotonic()
            for name, engine in facts.items():
                if "request_s" not in engine:
                    continue
                totals = _Totals(engine["request_s"], engine["finished"], engine["pid"], at)
                last = self._engines.get(name, totals)
                if last.process != totals.process:
                    last = _Totals(at=last.at)
                passed = at - last.at
                mean = (totals.busy_s - last.busy_s) / passed if passed else 0.0
                self._waiting += totals.done - last.done
                self._now.engines[name] = {
                    "in_flight": round(mean, 2),
                    "capacity": engine["capacity"],
                    "requests": engine["in_flight"],
                }
                self._engines[name] = totals

    def trained(self, seconds: float, workers: int) -> None:
        """Adds an optimizer step of so many workers. Steps from before a resume are reported again
        at once, and took none of this time."""
        with self._turn:
            at = time.monotonic()
            took = min(seconds, at - self._step_ended)
            self._now.training_s += max(0.0, took - self._presumed_s)
            self._workers, self._step_ended = workers, at
            self._step_s, self._presumed_s = took, 0.0

    def fleet(self, number: int) -> None:
        """Replaces all verifiers by `number` new ones or more, with an empty queue."""
        with self._turn:
            self._verifiers, self._waiting, self._fleet = {}, 0, number

    def trainers(self, number: int) -> None:
        """Sets the number of training workers."""
        with self._turn:
            self._workers = number

    def restarted(self, part: str, number: int) -> None:
        """Adds restarts of engines, verifiers or trainers."""
        with self._turn:
            self._now.restarts[part] += number

    def take(self) -> tuple[Interval, dict[str, Any]]:
        """The interval since the last call, and its row of `activity.jsonl`."""
        with self._turn:
            now, at = self._now, time.monotonic()
            self._now = Interval(at)
            seconds = max(at - now.began, 1e-3)
            verifiers = trainers = None
            if self._verifiers or self._fleet:
                verifiers = {
                    "actors": max(self._fleet, len(self._verifiers)),
                    # May exceed `actors` after a long group: the report spreads it backwards.
                    "busy": round(now.verifying_s / seconds, 3),
                    "queued": max(0, self._waiting),
                }
            if self._workers:
                # A running step is presumed to take as long as the last one.
                so_far = at - max(now.began, self._step_ended)
                presumed = min(so_far, max(0.0, self._step_s - self._presumed_s))
                self._presumed_s += presumed
                now.training_s += presumed
                busy = round(now.training_s / seconds, 3)
                trainers = {"workers": self._workers, "busy": busy}
        engines = now.engines
        if len(engines) > _MOST_ENGINES:  # a row comes every few seconds: only their sums
            names, each = ("in_flight", "capacity", "requests"), engines.values()
            sums = {name: round(sum(engine[name] for engine in each), 2) for name in names}
            engines = {f"{len(engines)} engines": sums}
        return now, {
            "at": round(time.time(), 2),
            "seconds": round(seconds, 3),
            "engines": engines,
            "verifiers": verifiers,
            "trainers": trainers,
            **{name: getattr(now, name) for name in ("samples", "tokens", "cached")},
            "outcomes": dict(now.outcomes),
            "restarts": dict(+now.restarts),
        }
