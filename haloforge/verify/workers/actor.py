"""The Ray actor that plays episodes and judges samples."""

import contextlib
import os
import threading
import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from typing import NamedTuple

import ray

from haloforge.schema import Problem, digest
from haloforge.verify.custom_sources import VerifierSource
from haloforge.verify.sandbox import PROJECT_SLOTS
from haloforge.verify.settings import VerifySettings
from haloforge.verify.verifier import ATTEMPTS, Verifier
from haloforge.verify.workers.queue import Job, Result, Row, Work
from haloforge.verify.workers.turns import Turns

IN_FLIGHT = 8
"""The number of batches of samples that an actor holds at once, so that it never waits for more."""


class Assignment(NamedTuple):
    """How a stage's samples are judged. Every call names it, because an actor serves many stages,
    and a restarted actor knows of none."""

    settings: VerifySettings
    custom_source: VerifierSource | None
    """The code of the settings' custom verifier, for nodes that lack its file."""
    stage: str
    """A unique id."""


class Batch(NamedTuple):
    """The results of one call."""

    results: list[Result]
    seconds: float
    """The time that judging took, without the wait for other samples."""
    work: Work


class VerifierActor:
    """Judges samples in turns.

    The samples of a dead actor are sent again, so a sample that kills its verifier would block the
    run. A marker file therefore exists while a sample is judged. Once `ATTEMPTS` actors have died
    with a sample, it gets the verdict `infra_error`.
    """

    def __init__(self) -> None:
        context = ray.get_runtime_context()
        self._actor = context.get_actor_id() or ""
        # This folder of the node's Ray session outlives the actor.
        self._marks = Path(context.get_temp_dir(), context.get_session_name(), "haloforge")
        self._marks.mkdir(exist_ok=True)
        self._verifiers: dict[str, Verifier] = {}
        self._starting = threading.Lock()
        self._turns = Turns()
        self._threads = ThreadPoolExecutor(IN_FLIGHT)

    def __repr__(self) -> str:
        return "Verifier(judging samples and episodes)"

    def prepare(self, assignment: Assignment, problems: Sequence[Problem]) -> None:
        """Raises ResourceError or InputError if this node cannot judge such `problems`."""
        self._verifier(assignment).use({problem.problem_id: problem for problem in problems})

    def verify(self, assignment: Assignment, jobs: Sequence[Job]) -> Batch:
        seconds: list[float] = []
        run = partial(self._run, self._verifier(assignment), assignment.stage, seconds)
        # An episode comes alone, and must not wait for the threads that samples share.
        results = [*(map if len(jobs) == 1 else self._threads.map)(run, jobs)]
        caches = [verifier.cache for verifier in [*self._verifiers.values()]]
        hits = sum(cache.hits for cache in caches if cache is not None)
        return Batch(
            results, sum(seconds), Work(self._actor, os.getpid(), self._turns.busy_s, hits)
        )

    def _verifier(self, assignment: Assignment) -> Verifier:
        settings, custom_source, _ = assignment
        key = repr((settings, custom_source, [each.source for each in settings.rewards]))
        with self._starting:
            if key not in self._verifiers:
                self._verifiers[key] = Verifier(settings, {}, custom_source)
            return self._verifiers[key]

    def _run(self, verifier: Verifier, stage: str, seconds: list[float], job: Job) -> Result:
        if job.play is None:
            return Result(self._judge(verifier, stage, seconds, job.row))
        played = job.play(verifier, verifier.problem_of(job.row), job.attempts)
        if played is None:
            return Result(None)
        row = job.row | played.fields
        if played.failure:
            return Result(verifier.give_up(row, played.failure), played)
        return Result(self._judge(verifier, stage, seconds, row), played)

    def _judge(self, verifier: Verifier, stage: str, seconds: list[float], row: Row) -> Row:
        """Returns the verdict of one sample, and appends the time that it took to `seconds`."""
        mark = self._marks / digest(stage, row["sample_id"])
        # The marker file has one byte for each attempt that did not finish.
        num_deaths = mark.stat().st_size if mark.exists() else 0
        if num_deaths >= ATTEMPTS:
            return verifier.give_up(row, f"{num_deaths} verifiers died while they judged it")
        # Running a whole project's tests may need gigabytes, so only a few such runs may overlap.
        slot = PROJECT_SLOTS if verifier.problem_of(row).project else contextlib.nullcontext()
        with slot, self._turns.take(is_suspect=num_deaths > 0):
            began = time.monotonic()
            with mark.open("a") as file:
                file.write("x")
            verdict = verifier.verify(row, stage)
            # Remove the marker before the next sample starts, because that may kill this actor.
            mark.unlink()
            seconds.append(time.monotonic() - began)
        return verdict
