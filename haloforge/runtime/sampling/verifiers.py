"""Chooses the verifiers, the workers that judge samples, for a stage. No other module makes this
choice.

There are three kinds: threads of this process, plain Ray actors, and an actor pool of Ray Data. A
run with many short training cycles keeps its plain actors alive throughout, and they are then
called persistent.

`session.fleet` gives the number and resources of the verifiers, and `session.observer` collects
their metrics.
"""

import os
import time
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import closing, contextmanager
from dataclasses import dataclass, replace
from functools import partial
from itertools import islice
from threading import Event
from typing import Any, TypeAlias, TypeVar

import ray
from ray.actor import ActorHandle
from ray.exceptions import RayError
from ray.util.scheduling_strategies import NodeAffinitySchedulingStrategy

from haloforge.rollout.pool import call
from haloforge.runtime.each_node import alive_nodes
from haloforge.runtime.local_session import LocalSession
from haloforge.runtime.sampling import judging
from haloforge.runtime.sampling.judging import (
    DatasetVerifiers,
    JudgedRows,
    ProcessDiedError,
    StoredRows,
    cause_of,
    in_passes,
)
from haloforge.runtime.session import Session
from haloforge.schema import SAMPLE_SCHEMA, Problem
from haloforge.schema.sample_blocks import Rows, rows_in, sample_block, tables_of
from haloforge.system.placement import Fleet
from haloforge.verify.settings import VerifySettings
from haloforge.verify.verifier import Verifier
from haloforge.verify.workers.local import LocalPool, Row
from haloforge.verify.workers.pool import NoVerifierError, VerifierPool, Verifiers
from haloforge.verify.workers.problems import SharedProblems
from haloforge.verify.workers.stored import STORED_SCHEMA, StoredSamples

Problems: TypeAlias = "Mapping[str, Problem] | ray.ObjectRef[Any]"
"""Problems by id, or a reference to them in Ray's object store."""
SampleBatches: TypeAlias = Iterable[Rows]
"""Lists of samples in the order in which they arrive. While a source waits for samples, it
regularly yields an empty list."""
_T = TypeVar("_T")


@dataclass(frozen=True)
class VerifierProvider(ABC):
    """A way to judge samples in a session, with the given settings."""

    session: Session
    settings: VerifySettings
    stop: Event | None = None
    """Setting this event makes `judge_arriving` stop waiting for the verdicts of Ray actors."""

    @abstractmethod
    def judge(self, rows: StoredRows, problems: Problems, title: str) -> JudgedRows:
        """Judges stored samples in one pass, and yields each with its verdict, in any order."""

    @abstractmethod
    def judge_arriving(
        self, batches: SampleBatches, problems: Mapping[str, Problem], num_samples: int, title: str
    ) -> JudgedRows:
        """Judges the samples that this process gets in `batches`, and yields each with its verdict
        as soon as it is judged. `batches` holds at most `num_samples` samples."""

    @abstractmethod
    def check_nodes(self, check_for: Callable[[int, int], Callable[[], _T]]) -> list[_T]:
        """Runs a check on each node that may verify, and returns the results. `check_for` is called
        with a node's index and the number of nodes, and returns the check for that node."""


class LocalVerifiers(VerifierProvider):
    """Verifiers that run in threads of this process."""

    def judge(self, rows: StoredRows, problems: Problems, title: str) -> JudgedRows:
        samples = ({name: row.get(name) for name in STORED_SCHEMA.names} for row in rows())
        return self._judge_in_threads(samples, problems)

    def judge_arriving(
        self, batches: SampleBatches, problems: Mapping[str, Problem], num_samples: int, title: str
    ) -> JudgedRows:
        def rows() -> Iterator[Row | None]:
            for batch in batches:
                yield from batch
                yield None  # This lets the pool return verdicts while it waits for more samples.

        return self._judge_in_threads(rows(), problems)

    def _judge_in_threads(self, samples: Iterable[Row | None], problems: Problems) -> JudgedRows:
        observer = self.session.observer
        verifier = Verifier(self.settings, problems)
        began = time.monotonic()
        observer.verifiers(1)
        with closing(LocalPool(verifier, self.session.fleet.max_actors)) as pool:
            for sample, verdict in pool.judge(samples):
                metrics = {
                    "actor": "local",
                    "process": os.getpid(),
                    "busy_s": time.monotonic() - began,
                    "cache_hits": 0 if verifier.cache is None else verifier.cache.hits,
                }
                observer.record_verifier_totals(metrics)
                yield sample, verdict

    def check_nodes(self, check_for: Callable[[int, int], Callable[[], _T]]) -> list[_T]:
        check = check_for(0, 1)  # This machine is node 0 of 1.
        return [check()]


class RayVerifiers(VerifierProvider):
    """Verifiers that run as Ray actors. Persistent verifiers are used if there are any, because
    they hold the CPUs that new verifiers would need."""

    def judge(self, rows: StoredRows, problems: Problems, title: str) -> JudgedRows:
        settings = self.settings
        fleet = self.session.fleet
        shared = ray.put(SharedProblems(problems)) if isinstance(problems, Mapping) else problems
        stored = StoredSamples(rows, fleet.max_actors)
        samples = stored.dataset()
        persistent = self.persistent(fleet)
        if persistent:
            verifiers = DatasetVerifiers(settings, fleet, persistent=persistent)
            judged = rows_in(verifiers.judge(samples, shared, title))
        else:
            judged = judging.judged_rows(
                settings, fleet, samples, shared, title, session=self.session
            )
        for sample, verdict in judged:
            # The task that reads the samples waits for verdicts, so that it does not run far ahead.
            stored.judged()
            yield sample, verdict

    def judge_arriving(
        self, batches: SampleBatches, problems: Mapping[str, Problem], num_samples: int, title: str
    ) -> JudgedRows:
        shared = ray.put(SharedProblems(problems))
        blocks = (sample_block(batch, SAMPLE_SCHEMA) for batch in batches)
        with self.actors(num_samples, title) as actors:
            fleet = replace(self.session.fleet, min_actors=len(actors))
            on_metrics = judging.verifier_metrics_callback(self.session, fleet)
            yield from rows_in(
                tables_of(Verifiers(actors).judged(blocks, shared, self.stop), on_metrics)
            )

    def check_nodes(self, check_for: Callable[[int, int], Callable[[], _T]]) -> list[_T]:
        resource = self.settings.resource or "CPU"
        nodes = [node["NodeID"] for node in alive_nodes() if node["Resources"].get(resource)]
        task = ray.remote(num_cpus=0, name="check the verifier")(lambda check: check())
        checks = []
        for index, node in enumerate(nodes):
            on_node = task.options(
                scheduling_strategy=NodeAffinitySchedulingStrategy(node, soft=True)
            )
            checks.append(on_node.remote(check_for(index, len(nodes))))
        return call(checks, "the check of the verifiers stopped")

    def persistent(self, fleet: Fleet) -> Verifiers | None:
        """Returns the run's persistent verifiers, or None if Ray Data should start a pool for the
        pass."""
        pool = self._persistent_pool()
        return pool.verifiers(fleet, self.settings.custom_source()) if pool else None

    @contextmanager
    def actors(self, num_samples: int, title: str) -> Iterator[list[ActorHandle]]:
        """Provides verifier actors for a `with` block: the persistent verifiers if there are any,
        or else new verifiers that end with the block.

        An error in the block ends the verifiers of either kind, and with them their workspaces.
        Raises ProcessDiedError if no verifier is left.
        """
        # The number of samples sets the size of a new pool. Each verifier may run several episodes.
        per_verifier = self.session.settings.rollout.episodes_per_verifier
        pool = self._persistent_pool() or VerifierPool(self.settings, num_samples, per_verifier)
        try:
            yield pool.verifiers(self.session.fleet, self.settings.custom_source()).actors
        except BaseException as error:
            pool.stop()
            if isinstance(error, NoVerifierError):
                raise ProcessDiedError(
                    f"{title} stopped: no verifier is left running, probably because a node was "
                    "lost; check the nodes with `ray status`, and repeat the command to resume"
                ) from None
            if isinstance(error, RayError):
                raise cause_of(error, title) from error
            raise
        if pool is not self.session.verifier_pool:
            pool.stop()

    def _persistent_pool(self) -> VerifierPool | None:
        """Returns the session's pool of persistent verifiers, if it has one with these settings."""
        pool = self.session.verifier_pool
        return pool if pool and pool.settings == self.settings else None


def verifiers_of(
    session: Session, settings: VerifySettings, stop: Event | None = None
) -> VerifierProvider:
    """Returns local threads as the verifiers of a `LocalSession`, and Ray actors otherwise."""
    kind = LocalVerifiers if isinstance(session, LocalSession) else RayVerifiers
    return kind(session, settings, stop)


def judge_stored(
    session: Session,
    title: str,
    settings: VerifySettings,
    problems: Problems,
    left: Callable[[], int],
    rows: Callable[[], StoredRows],
) -> JudgedRows:
    """Judges stored samples in passes until `left` returns 0, and yields each with its verdict.

    `rows` is called before each pass, and returns the function that reads the samples of that pass.
    A sample may be yielded twice if a process died. Raises ResourceError if no node may verify, and
    the errors of `in_passes` and `judged_rows`.
    """
    verifiers = verifiers_of(session, settings)
    return in_passes(session, title, left, lambda: verifiers.judge(rows(), problems, title))


def judge_each(
    session: Session,
    title: str,
    settings: VerifySettings,
    problems: Problems,
    rows: StoredRows,
    total: int,
    done: Iterable[str] = (),
) -> JudgedRows:
    """Judges the samples that `rows` reads, and yields each of them once with its verdict.

    Samples whose ids are in `done` are skipped. `total` is the number of all samples, including the
    skipped ones. Raises the same errors as `judge_stored`.
    """
    judged = set(done)
    for sample, verdict in judge_stored(
        session,
        title,
        settings,
        problems,
        left=lambda: total - len(judged),
        rows=lambda: partial(_unjudged_rows, frozenset(judged), rows),
    ):
        if sample["sample_id"] not in judged:
            judged.add(sample["sample_id"])
            yield sample, verdict


def _unjudged_rows(done: frozenset[str], rows: StoredRows) -> Iterator[dict[str, Any]]:
    """Reads at most `PASS_ROWS` stored samples, and skips those whose ids are in `done`."""
    return islice((row for row in rows() if row["sample_id"] not in done), judging.PASS_ROWS)
