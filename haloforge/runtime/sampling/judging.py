"""Sends datasets of samples through the verifiers, and retries if a process or a node dies.

A `Fleet` gives the number and resources of the verifiers. A later pass judges only the samples that
are not committed yet. `title` names the stage in messages.
"""

import re
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from threading import Event
from typing import Any, TypeVar

import ray
from ray.exceptions import (
    NodeDiedError,
    ObjectLostError,
    OutOfMemoryError,
    RayError,
    RayTaskError,
    WorkerCrashedError,
)

from haloforge.console.progress import Stage
from haloforge.errors import HaloforgeError, InfraError, InputError, ResourceError, raise_if_stopped
from haloforge.observe.observer import Observer
from haloforge.runtime.sampling.node_watch import NodeWatch
from haloforge.runtime.session import Session
from haloforge.schema import Outcome
from haloforge.schema.sample_blocks import (
    JudgedTables,
    MetricsCallback,
    blocks_in,
    rows_in,
    tables_in,
    tables_of,
)
from haloforge.system.placement import Fleet
from haloforge.verify.custom_sources import VerifierSource
from haloforge.verify.settings import VerifySettings
from haloforge.verify.workers.pool import NoVerifierError, Verifiers
from haloforge.verify.workers.stage import PoolActors, verify_stage

PASS_ROWS = 100_000
"""The maximum number of rows in one execution of a dataset. It is a trade-off: Ray Data keeps a few
kilobytes for each block until the execution ends, but starting another execution takes seconds."""
_MAX_EMPTY_PASSES = 3
_MAX_DATASET_NAME_LENGTH = 100
# This matches a path such as "runs/a/cycle_1/adapter". Group 1 is its last two parts.
_PATH_PART = r"[^\s/]+"
_LONG_PATH = re.compile(rf"\S*/({_PATH_PART}/{_PATH_PART})")
_UNSAFE_IN_FILE_NAME = re.compile(r"[^\w .,-]", re.ASCII)
_DEATH_ERRORS = (WorkerCrashedError, ObjectLostError, NodeDiedError, OutOfMemoryError)
_HOW_TO_RESUME = "repeat the command to resume from the saved samples"

JudgedRows = Iterator[tuple[dict[str, Any], dict[str, Any]]]
"""An iterator over pairs of a sample and its verdict."""
_T = TypeVar("_T")
StoredRows = Callable[[], Iterable[dict[str, Any]]]
"""A function that reads the stored samples to judge. It may be called in another process."""


class ProcessDiedError(InfraError):
    """A stage ended because a node or one of Ray Data's processes died. Committed samples are not
    lost."""


def in_passes(
    session: Session, title: str, left: Callable[[], int], judged: Callable[[], Iterator[_T]]
) -> Iterator[_T]:
    """Calls `judged` repeatedly and yields its results, until all samples are committed.

    `left` returns the number of samples that are not committed yet. Each call of `judged` is one
    pass. Several passes are needed if there are many rows, or if a node or one of Ray Data's
    processes dies. Because the nodes may have changed, `judged` must read `session.fleet` anew in
    each call. Raises InfraError after several passes in a row without a result.
    """
    empty_passes = 0
    while num_left := left():
        try:
            yield from judged()
        except ProcessDiedError:
            session.outages.task_failed()
        empty_passes = empty_passes + 1 if left() == num_left else 0
        if empty_passes == _MAX_EMPTY_PASSES:
            raise InfraError(
                f"{title} stopped: {num_left} samples still need to be generated or verified, and "
                f"{_MAX_EMPTY_PASSES} retries in a row made no progress; look in Ray's logs for "
                f"workers or nodes that died, then {_HOW_TO_RESUME}"
            )


@dataclass(frozen=True)
class DatasetVerifiers:
    """The verifiers that judge a Ray dataset of samples."""

    settings: VerifySettings
    fleet: Fleet
    """The size and resources of the actor pool that Ray Data starts."""
    custom_source: VerifierSource | None = None
    """The code of the settings' custom verifier, for nodes that lack its file."""
    persistent: Verifiers | None = None
    """Verifiers that are already running. If they are given, Ray Data starts no pool."""

    def judge(
        self,
        samples: "ray.data.Dataset",
        problems: "ray.ObjectRef[Any]",
        title: str,
        on_metrics: MetricsCallback | None = None,
        stop: Event | None = None,
    ) -> JudgedTables:
        """Yields each block of `samples` as a table of samples and a table of their verdicts, in
        the order in which the blocks are judged.

        `problems` is a Ray reference to the problems by id. `on_metrics` is called with the
        verifiers' metrics.

        If the stage fails, this raises the HaloforgeError that caused the failure, or else an
        InfraError that names the stage by its `title`. That InfraError is a ProcessDiedError if a
        process or a node died. Raises StoppedError soon after `stop` is set.
        """
        samples.set_name(dataset_name(title))
        # The actors that Ray Data starts get names, so that they can be killed after an error.
        actors = PoolActors(title)
        # Either way, each judged block is split into a table of samples and a table of verdicts.
        if self.persistent is None:
            judged = tables_in(
                verify_stage(
                    samples, problems, self.settings, self.fleet, self.custom_source, actors
                ),
                on_metrics,
            )
        else:
            judged = tables_of(
                self.persistent.judged(blocks_in(samples), problems, stop), on_metrics
            )
        # The watch shuts Ray Data down and sets `ended` if `stop` is set, or if results cease after
        # the cluster has lost CPUs.
        with NodeWatch(stop) as watch:
            try:
                for tables in judged:
                    watch.note_result()
                    yield tables
            except NoVerifierError:
                raise ProcessDiedError(
                    f"{title} stopped: all verifier workers have died; {_HOW_TO_RESUME}"
                ) from None
            except Exception as error:
                actors.kill()
                # After a forced shutdown, Ray Data may raise any error, and that is ignored.
                if not watch.ended:
                    if isinstance(error, RayError):
                        raise cause_of(error, title) from error
                    raise
        raise_if_stopped(stop)
        if watch.ended:
            raise ProcessDiedError(
                f"{title} stopped: a node was lost, and no more results arrived; {_HOW_TO_RESUME}"
            )


def judged_rows(
    settings: VerifySettings,
    fleet: Fleet,
    samples: "ray.data.Dataset",
    problems: "ray.ObjectRef[Any]",
    title: str,
    observer: Observer | None = None,
    session: Session | None = None,
) -> JudgedRows:
    """Yields each row of `samples` with its verdict, in the order in which they are judged.

    `problems` is a Ray reference to the problems by id. The verifiers' metrics go to the observer
    of `session` if a session is given, and otherwise to `observer`. If the pool of verifiers grows,
    the session also records its new size. Raises the same errors as `DatasetVerifiers.judge`.
    """
    on_metrics: MetricsCallback | None = (
        observer.record_verifier_totals if observer is not None else None
    )
    if session is not None:
        on_metrics = verifier_metrics_callback(session, fleet)
    return rows_in(DatasetVerifiers(settings, fleet).judge(samples, problems, title, on_metrics))


def verifier_metrics_callback(session: Session, fleet: Fleet) -> MetricsCallback:
    """Returns a callback that passes the metrics of a new `fleet` of verifiers to the session's
    observer. If the fleet grows, the callback also records its size in `session.verifiers`."""
    verifiers: set[str] = set()
    session.observer.verifiers(fleet.min_actors)

    def on_metrics(metrics: dict[str, Any]) -> None:
        verifiers.add(metrics["actor"])
        if len(verifiers) > fleet.min_actors:
            session.verifiers = len(verifiers)
        session.observer.record_verifier_totals(metrics)

    return on_metrics


def dataset_name(title: str) -> str:
    """Returns the name of a stage's dataset in the Ray dashboard. Ray also uses this name in a file
    name, so a model's path in the title is cut to its last two parts."""
    short = _LONG_PATH.sub(r"\1", title)
    return _UNSAFE_IN_FILE_NAME.sub("-", short)[:_MAX_DATASET_NAME_LENGTH]


class VerdictCounter:
    """A counter of good verdicts for the progress bar of `stage`. A verdict is good if the program
    passed its tests or, if `tested` is false, if it compiled."""

    def __init__(self, session: Session, stage: Stage, tested: bool) -> None:
        self._report = session.report
        self._stage = stage
        self._tested = tested
        self._num_good = 0
        self._outages = session.outages

    def add(self, sample: dict[str, Any], verdict: dict[str, Any]) -> None:
        """Counts one judged sample, and reports it if its verdict is an infrastructure error."""
        if verdict["outcome"] == Outcome.INFRA_ERROR:
            self._report.failed(verdict["diagnostics"], sample["sample_id"])
        is_good = verdict["outcome"] == Outcome.PASSED if self._tested else verdict["compiled"]
        if is_good:
            self._num_good += 1
        since = " since it resumed" if self._stage.resumed else ""
        # A verdict shows that the run works again, if it was waiting after the loss of a node.
        self._outages.progressed()
        self._stage.advance(1, f"{self._num_good} {'passed' if self._tested else 'compile'}{since}")


def _chain_of_causes(error: BaseException | None) -> Iterator[BaseException]:
    """Yields `error`, then its cause, and so on. A RayTaskError is skipped, because it is an
    instance of its cause's class but has a whole traceback as its text."""
    while error is not None:
        if isinstance(error, RayTaskError) and error.cause is not None:
            error = error.cause
        else:
            yield error
            error = error.__cause__


def cause_of(error: BaseException, title: str) -> HaloforgeError:
    """Returns the HaloforgeError inside a Ray error, or else an InfraError that says what
    failed."""
    for cause in _chain_of_causes(error):
        if isinstance(cause, HaloforgeError):
            return cause
        if isinstance(cause, _DEATH_ERRORS):
            died = f"a process died ({type(cause).__name__})"
            return ProcessDiedError(f"{title} stopped: {died}; {_HOW_TO_RESUME}")
    # Ray Data keeps only the text of an error that a mapped function raised, so search that text.
    for kind in (InputError, ResourceError):
        # This finds traceback lines such as "haloforge.errors.InputError: the message".
        messages = re.findall(rf"(?m)^{kind.__module__}\.{kind.__name__}: (.*)", str(error))
        if messages:
            return kind(messages[-1])
    return InfraError(f"{title} stopped: {str(error).strip().splitlines()[-1]}; {_HOW_TO_RESUME}")
