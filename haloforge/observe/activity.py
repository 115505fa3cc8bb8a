"""Measures how busy engines, verifiers and trainers are, for `RUN/logs/activity.jsonl`.

Engines generate samples, and verifiers judge them, which gives each sample a verdict. The file has
one row per time interval, and docs/files.md explains its fields. The driver process collects all
measurements. It polls the engines, while verifiers send their totals with their verdicts and
trainers report each optimizer step.
"""

import threading
import time
from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from haloforge.schema import UNSCORED
from haloforge.verify.workers.queue import Work

_MAX_ENGINES = 16
ENGINE = "engine"
VERIFIER = "verifier"
TRAINER = "trainer"


@dataclass
class _EngineTotals:
    """The cumulative counters that an engine last reported."""

    request_s: float = 0.0
    """The seconds in flight, summed over all requests."""
    finished: int = 0
    """The number of finished requests."""
    process: int = 0
    """The id of the reporting process, which changes when its actor is restarted."""
    at: float = 0.0
    """The time at which the counters were received, on the monotonic clock."""


@dataclass
class Interval:
    """The judging and training work that was done since the start of an interval."""

    began: float
    samples: int = 0
    tokens: int = 0
    cached: int = 0
    """The number of verdicts that came from the verifiers' cache."""
    verifying_s: float = 0.0
    training_s: float = 0.0
    outcomes: Counter[str] = field(default_factory=Counter)
    rewards: Counter[float] = field(default_factory=Counter)
    restarts: Counter[str] = field(default_factory=Counter)
    engines: dict[str, dict[str, float]] = field(default_factory=dict)
    """The load of each engine, by name: the mean number of requests in the interval (`in_flight`),
    the number at its end (`requests`), and the number that can run at once (`capacity`)."""


class Activity:
    """A thread-safe accumulator for the work that is done between two calls of `take`.

    The counters of a restarted actor begin at 0 again, and its new process id reveals the restart.
    A group of samples or an optimizer step is reported only when it ends, so an interval may be
    credited with more work than fits into it.
    """

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._current = Interval(time.monotonic())
        self._engines: dict[str, _EngineTotals] = {}
        self._verifiers: dict[str, dict[int, Work]] = {}
        """The latest totals of each verifier, by actor and then by process."""
        self.verifying_s = 0.0
        """The seconds that all verifiers together have been busy."""
        self.begin()

    def begin(self) -> None:
        """Starts a new phase of the run, such as sampling or training. The phase has no verifiers
        or trainers yet, and no sample is waiting for a verdict."""
        with self._lock:
            self._working: set[str] = set()
            self._awaiting_verdict = 0
            self._pool_size = 0
            self._num_trainers = 0
            self._last_step_s = 0.0
            # This much of the optimizer step in progress has already been counted as busy time.
            self._credited_s = 0.0
            self._step_ended = time.monotonic()

    def judged(self, outcome: str, reward: float, tokens: int) -> None:
        """Counts a sample that has received its verdict. If the infrastructure or the problem's
        tests were at fault (UNSCORED), only its outcome is counted."""
        with self._lock:
            interval = self._current
            interval.outcomes[outcome] += 1
            if outcome not in UNSCORED:
                interval.samples += 1
                interval.tokens += tokens
                interval.rewards[round(reward, 3)] += 1
            self._awaiting_verdict -= 1

    def verifier_worked(self, work: Work) -> None:
        with self._lock:
            self._working.add(work.actor)
            processes = self._verifiers.setdefault(work.actor, {})
            was_restarted = bool(processes) and work.process not in processes
            self._current.restarts[VERIFIER] += int(was_restarted)
            # Reports arrive in any order, even from a process that has since been replaced. A total
            # that is lower than the recorded total is outdated, and is ignored.
            last = processes.get(work.process) or work._replace(busy_s=0, cache_hits=0)
            busy_s = max(last.busy_s, work.busy_s)
            cache_hits = max(last.cache_hits, work.cache_hits)
            self._current.verifying_s += busy_s - last.busy_s
            self.verifying_s += busy_s - last.busy_s
            self._current.cached += cache_hits - last.cache_hits
            processes[work.process] = work._replace(busy_s=busy_s, cache_hits=cache_hits)

    def generated(self, facts: Mapping[str, Mapping[str, Any]]) -> None:
        """Records the load of the engines. `facts` maps each engine's name to its counters."""
        with self._lock:
            at = time.monotonic()
            for name, engine in facts.items():
                if "request_s" not in engine:
                    continue
                totals = _EngineTotals(engine["request_s"], engine["finished"], engine["pid"], at)
                last = self._engines.get(name, totals)
                if last.process != totals.process:  # The engine has restarted, and counts from 0.
                    last = _EngineTotals(at=last.at)
                elapsed_s = at - last.at
                # `request_s` sums the time of all requests, so its growth per second is the mean
                # number of requests in flight.
                mean_in_flight = (
                    (totals.request_s - last.request_s) / elapsed_s if elapsed_s else 0.0
                )
                # Each finished request is a sample that now waits for a verifier.
                self._awaiting_verdict += totals.finished - last.finished
                self._current.engines[name] = {
                    "in_flight": round(mean_in_flight, 2),
                    "capacity": engine["capacity"],
                    "requests": engine["in_flight"],
                }
                self._engines[name] = totals

    def trained(self, seconds: float, workers: int) -> None:
        """Records an optimizer step that took `seconds` on `workers` workers.

        After a resume, the earlier steps are reported again all at once. They must not count as
        busy time, so a step counts for at most the time since the previous step was reported.
        """
        with self._lock:
            at = time.monotonic()
            took = min(seconds, at - self._step_ended)
            self._current.training_s += max(0.0, took - self._credited_s)
            self._num_trainers = workers
            self._step_ended = at
            self._last_step_s = took
            self._credited_s = 0.0

    def verifiers(self, number: int) -> None:
        """Records that `number` verifiers begin a stage, and that no sample is waiting yet."""
        with self._lock:
            self._working = set()
            self._awaiting_verdict = 0
            self._pool_size = number

    def trainers(self, number: int) -> None:
        """Sets the number of training workers."""
        with self._lock:
            self._num_trainers = number

    def restarted(self, part: str, number: int) -> None:
        """Counts `number` restarts of `part`, which is "engine", "verifier" or "trainer"."""
        with self._lock:
            self._current.restarts[part] += number

    def take(self) -> tuple[Interval, dict[str, Any]]:
        """Ends the current interval, and returns it with its row for `activity.jsonl`."""
        with self._lock:
            interval = self._current
            at = time.monotonic()
            self._current = Interval(at)
            seconds = max(at - interval.began, 1e-3)
            verifiers = None
            trainers = None
            if self._working or self._pool_size:
                verifiers = {
                    "actors": max(self._pool_size, len(self._working)),
                    # `busy` is the mean number of working verifiers. It may exceed `actors` when a
                    # slow group of samples ends. The HTML report moves the excess back in time.
                    "busy": round(interval.verifying_s / seconds, 3),
                    "queued": max(0, self._awaiting_verdict),
                }
            if self._num_trainers:
                self._credit_step_in_progress(interval, at)
                busy = round(interval.training_s / seconds, 3)
                trainers = {"workers": self._num_trainers, "busy": busy}
        engines = interval.engines
        # A row is written every few seconds, so with many engines it holds only their sums.
        if len(engines) > _MAX_ENGINES:
            names = ("in_flight", "capacity", "requests")
            loads = engines.values()
            sums = {name: round(sum(engine[name] for engine in loads), 2) for name in names}
            engines = {f"{len(engines)} engines": sums}
        return interval, {
            "at": round(time.time(), 2),
            "seconds": round(seconds, 3),
            "engines": engines,
            "verifiers": verifiers,
            "trainers": trainers,
            **{name: getattr(interval, name) for name in ("samples", "tokens", "cached")},
            "outcomes": dict(interval.outcomes),
            "restarts": dict(+interval.restarts),  # Unary plus drops the counts that are 0.
        }

    def _credit_step_in_progress(self, interval: Interval, now: float) -> None:
        """Adds the unfinished optimizer step's time to `interval`. The step is assumed to take at
        most as long as the previous one. The caller must hold the lock."""
        in_interval_s = now - max(interval.began, self._step_ended)
        expected_rest_s = max(0.0, self._last_step_s - self._credited_s)
        credit_s = min(in_interval_s, expected_rest_s)
        self._credited_s += credit_s
        interval.training_s += credit_s
