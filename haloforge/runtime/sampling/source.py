"""The base class of all sources of samples, such as vLLM engines or a server, and their job."""

import os
import threading
from abc import ABC, abstractmethod
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path

from haloforge.episodes.kinds import is_episode
from haloforge.errors import InfraError, ProcessDiedError, raise_if_stopped
from haloforge.model.bases import Base
from haloforge.model.policy import Policy
from haloforge.rollout.requests import CompletedRequests, RepairRequests, Requests
from haloforge.rollout.settings import RolloutSettings, Sampling
from haloforge.runtime.recovery import surviving_node_loss
from haloforge.runtime.sampling.committing import Committer, SampleStore
from haloforge.runtime.sampling.stream import Generator, Request, SampleStream
from haloforge.runtime.session import Session
from haloforge.schema import Problem, Repair
from haloforge.schema.sample import EndReason
from haloforge.store.shards import committed_keys, compact
from haloforge.system.ray_errors import HOW_TO_RESUME
from haloforge.tasks.problems import UNTESTED
from haloforge.verify.settings import VerifySettings
from haloforge.verify.workers.actor_queue import ActorQueue
from haloforge.verify.workers.queue import Row, VerifierQueue

_MAX_EMPTY_PASSES = 3
_MAX_FAILED_EPISODES = 8
"""If a job's first episodes all end with an infrastructure error, its environment is broken."""


@dataclass(frozen=True)
class SamplingJob:
    """A description of the judged samples that a folder should hold."""

    policy: Policy
    """The policy that generates the completions."""
    problems: Sequence[Problem]
    samples: int
    """The number of completions for each problem."""
    sampling: Sampling
    run: str
    """The id of the run. Each sample's id is derived from the run, cycle, problem and index."""
    cycle: int
    folder: Path
    """The folder to which samples and verdicts are committed."""
    title: str
    """The name of the stage in progress bars and messages."""
    raw: bool = False
    """Whether each completion's whole text is also judged, besides the code extracted from it."""
    budget: str | None = None
    """A limit on tokens or time, in the form that `read_budget` parses. No more requests are sent
    once the samples in `folder` have used it up."""
    first: int = 0
    """The index of each problem's first sample. It is above 0 if the job adds samples to those
    that the cycle already has."""
    only: Collection[str] | None = None
    """The ids of the problems to sample. None means all problems."""
    repairs: Sequence[Repair] = ()
    """Failed completions to repair. If there are any, the job generates one completion for each
    repair, instead of `samples` completions for each problem."""
    stop: threading.Event | None = None
    """If another thread sets this event, the source commits the samples that are already judged and
    raises StoppedError."""


def external_policy(name: str, digest: str) -> Policy:
    """Returns a placeholder policy without model files, for completions that haloforge's engines
    did not generate."""
    return Policy(name, Base(name, name, Path(os.devnull), digest), None, digest)


def written(text: str, writer: str, tokens: int = 0, finish: str = "stop") -> Row:
    """Returns the fields of a sample whose completion did not come from an engine. `writer` is
    recorded as its policy."""
    return {
        # A server may send lone surrogates, which Parquet cannot store.
        "completion": text.encode(errors="replace").decode(),
        "finish_reason": finish,
        "num_tokens": tokens,
        "logprob_sum": None,
        "policy": writer,
        "sampling": "",
    }


@dataclass
class Shortfall:
    """How many samples of a job a source failed to produce, and why."""

    num_samples: int = 0
    problem_id: str = ""
    """The problem of one of the missing samples, as an example."""
    out_of_budget: bool = False
    failure: str = ""
    """Why the last failed request failed. It is empty if none did."""


@dataclass
class PendingSamples:
    """The samples that a job requests, and a record of which of them are already on disk."""

    job: SamplingJob
    store: SampleStore
    requests: Requests
    done: CompletedRequests = field(init=False)
    """The requests whose samples are in the store."""

    def __post_init__(self) -> None:
        self.reorder(self.requests)

    def reorder(self, requests: Requests) -> None:
        """Replaces the requests with the same requests in another order."""
        self.requests = requests
        self.done = CompletedRequests(requests)
        for problem_id, index in committed_keys(self.job.folder):
            self.done.add(problem_id, index)

    @property
    def num_missing(self) -> int:
        return len(self.requests) - self.done.count

    def missing(self, generator: Generator | None = None) -> Iterator[Request]:
        """Yields a request to `generator` for each missing sample."""
        for number in map(int, self.done.left(len(self.requests))):
            sample = self.requests.sample(number)
            prompt = self.requests.seeded_prompt(number) if self.requests.prompts else None
            problem = self.store.problems[sample["problem_id"]]
            yield Request(sample, problem, prompt=prompt, generator=generator)

    def commit(
        self,
        one_pass: Callable[[Committer], Iterator[None]],
        is_exhausted: Callable[[], bool] = lambda: False,
    ) -> None:
        """Runs passes until no sample is missing, or until `is_exhausted` returns true.

        `one_pass` adds samples to the committer, and yields regularly so that the job can be
        stopped. Several passes are needed if there are very many samples, or if a process dies.
        Raises InfraError after several passes in a row without a result.
        """
        session = self.store.session
        empty_passes = 0
        with self.store.committing(len(self.requests), self.done.count) as committer:
            while self.num_missing and not is_exhausted():
                done_before = self.done.count
                if empty_passes == _MAX_EMPTY_PASSES:
                    raise InfraError(
                        f"{self.job.title} stopped: {self.num_missing} samples still need to be "
                        f"generated or verified, and {_MAX_EMPTY_PASSES} retries in a row made no "
                        "progress",
                        advice=f"look in Ray's logs for workers or nodes that died, then "
                        f"{HOW_TO_RESUME}",
                    )
                try:
                    with session.verifiers.releasing_on_error():
                        for _ in one_pass(committer):
                            raise_if_stopped(self.job.stop)
                except ProcessDiedError:
                    session.outages.task_failed()
                empty_passes = empty_passes + 1 if self.done.count == done_before else 0

    def completion_queue(self) -> AbstractContextManager[VerifierQueue[Request]]:
        verifiers = self.store.session.verifiers
        return verifiers.queue(self.store.verify, self._problems(), self.num_missing)

    def episode_queue(self) -> ActorQueue[Request]:
        session = self.store.session
        episodes = session.settings.rollout.episodes_per_verifier
        return session.verifiers.open_queue(
            self.store.verify, self._problems(), self.num_missing, episodes
        )

    def _problems(self) -> list[Problem]:
        names = self.requests.problems(self.done.left(len(self.requests)))
        return [problem for name, problem in self.store.problems.items() if name in names]

    def stream(
        self, requests: Iterable[Request], verifiers: VerifierQueue[Request], committer: Committer
    ) -> Iterator[None]:
        """Runs a pass over `requests` in this process."""
        max_failures = min(_MAX_FAILED_EPISODES, self.num_missing)
        failures = 0
        for judged in SampleStream(verifiers, self.job.title).run(requests):
            for each in judged:
                self.done.add(each.sample["problem_id"], each.sample["index"])
                committer.add(each.sample, each.verdict)
                failures += each.sample.get("end_reason") == EndReason.INFRA_ERROR
                if failures == self.done.count == max_failures:
                    raise InfraError(
                        f"every episode so far has failed ({each.verdict['diagnostics']})",
                        place=self.job.title,
                        advice="fix that error, and repeat the command. If you set "
                        "rollout.environment, check that class first",
                    )
            yield


@dataclass
class SampleSource(ABC):
    """A producer of samples. Each sample is judged and committed as soon as it is finished."""

    session: Session
    verify: VerifySettings | None = field(default=None, kw_only=True)
    """The settings for judging. If this is None, the session's settings are used."""

    def fill(self, job: SamplingJob) -> Shortfall:
        """Adds the samples of `job` that its folder lacks, and returns what is still missing.

        Committed samples are judged again only after an infrastructure error. Corrupt commits are
        archived and sampled again. Even if this method raises an error, all samples that were
        judged are committed.
        """
        shortfall = Shortfall()
        for part in _split_by_turns(job, self.session.settings.rollout):
            surviving_node_loss(self.session, partial(self._fill_part, part, shortfall))
        return shortfall

    @abstractmethod
    def _generate(self, pending: PendingSamples, shortfall: Shortfall) -> None:
        """Generates and commits the missing samples, or records in `shortfall` why it cannot. The
        samples are episodes if `sampling.episodes` is set in the job, and single completions
        otherwise."""

    def _fill_part(self, job: SamplingJob, shortfall: Shortfall) -> None:
        """Adds the missing samples of a job that has only episodes or only single completions."""
        raise_if_stopped(job.stop)
        report = self.session.report
        verify = self.verify or self.session.settings.verify
        store = SampleStore(
            self.session,
            folder=job.folder,
            title=job.title,
            problems={problem.problem_id: problem for problem in job.problems},
            verify=verify.model_copy(update={"raw": True} if job.raw else {}),
        )
        if not store.has_tests:
            report.detail(f"{job.title}: {UNTESTED}")
        store.resume()
        pending = PendingSamples(job, store, _requests(job))
        if pending.num_missing:
            self._generate(pending, shortfall)
        else:
            report.detail(f"{job.title}: all {len(pending.requests)} samples already exist")
            report.reused()
        compact(job.folder)  # This merges many small files of samples into larger ones.
        if pending.num_missing:
            shortfall.num_samples += pending.num_missing
            shortfall.problem_id = pending.requests.sample(int(pending.done.left(1)[0]))[
                "problem_id"
            ]


def _requests(job: SamplingJob) -> Requests:
    """Returns the job's requests: one for each repair, or else `job.samples` for each problem."""
    if job.repairs:
        keys = [(repair.problem_id, repair.index, repair.parent) for repair in job.repairs]
        return RepairRequests(job.run, job.cycle, problem_ids=(), samples=1, repairs=keys)
    problem_ids = dict.fromkeys(problem.problem_id for problem in job.problems)
    chosen = [name for name in problem_ids if job.only is None or name in job.only]
    return Requests(job.run, job.cycle, chosen, job.samples, first=job.first)


def _split_by_turns(job: SamplingJob, rollout: RolloutSettings) -> list[SamplingJob]:
    """Splits a job into one job for its multi-turn episodes, and one for its problems without a
    tool, which take a single turn."""
    if job.sampling.episodes is None:
        return [job]
    chosen = [
        problem for problem in job.problems if job.only is None or problem.problem_id in job.only
    ]
    episode_ids = {problem.problem_id for problem in chosen if is_episode(problem, rollout)}
    other_ids = {problem.problem_id for problem in chosen} - episode_ids
    one_turn = job.sampling.model_copy(update={"episodes": None})
    parts = [replace(job, only=episode_ids), replace(job, only=other_ids, sampling=one_turn)]
    return [part for part in parts if part.only]
