"""The base class of all sources of samples, such as vLLM engines or a server, and their job.

`SampleSource.fill` finds the samples that a folder lacks, and has a subclass generate them. The
subclass hands them to `PendingSamples`, which commits them and repeats passes until none is
missing.
"""

import os
import threading
from abc import ABC, abstractmethod
from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path
from typing import NamedTuple

from haloforge.episodes.kinds import is_episode
from haloforge.errors import raise_if_stopped
from haloforge.model.bases import Base
from haloforge.model.policy import Policy
from haloforge.rollout.settings import Sampling
from haloforge.rollout.stage import CompletedRequests, RepairRequests, Requests
from haloforge.runtime.recovery import surviving_node_loss
from haloforge.runtime.sampling.committing import Committer, SampleStore
from haloforge.runtime.sampling.judging import in_passes
from haloforge.runtime.sampling.verifiers import SampleBatches, verifiers_of
from haloforge.runtime.session import Session
from haloforge.schema import Problem, Repair, Sample, sample_id
from haloforge.store.shards import committed_keys, compact
from haloforge.tasks.problems import UNTESTED
from haloforge.verify.settings import VerifySettings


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


class MissingSample(NamedTuple):
    """A sample that has yet to be generated."""

    run: str
    cycle: int
    problem: Problem
    position: int
    """The sample's index among the samples of its problem."""

    @property
    def sample_id(self) -> str:
        return sample_id(self.run, self.cycle, self.problem.problem_id, self.position)

    def sample(self, text: str, writer: str, tokens: int = 0, finish: str = "stop") -> Sample:
        """Returns the sample with the completion `text`, and with `writer` recorded as its
        policy."""
        return Sample(
            sample_id=self.sample_id,
            problem_id=self.problem.problem_id,
            cycle=self.cycle,
            index=self.position,
            # A server may send lone surrogates, which Parquet cannot store.
            completion=text.encode(errors="replace").decode(),
            finish_reason=finish,
            num_tokens=tokens,
            logprob_sum=None,
            policy=writer,
            sampling="",
        )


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

    def missing(self) -> Iterator[MissingSample]:
        for number in self.done.left(len(self.requests)):
            sample = self.requests.sample(int(number))
            problem = self.store.problems[sample["problem_id"]]
            yield MissingSample(self.job.run, self.job.cycle, problem, sample["index"])

    def commit(
        self,
        one_pass: Callable[[Committer], Iterator[None]],
        is_exhausted: Callable[[], bool] = lambda: False,
    ) -> None:
        """Runs passes until no sample is missing, or until `is_exhausted` returns true.

        `one_pass` adds samples to the committer, and yields regularly so that the job can be
        stopped. A pass whose processes died is repeated.
        """

        def num_left() -> int:
            raise_if_stopped(self.job.stop)
            return 0 if is_exhausted() else self.num_missing

        with self.store.committing(len(self.requests), self.done.count) as committer:
            run_pass = partial(one_pass, committer)
            for _ in in_passes(self.store.session, self.job.title, num_left, run_pass):
                raise_if_stopped(self.job.stop)

    def judge_arriving(self, batches: SampleBatches, committer: Committer) -> Iterator[None]:
        """Judges and commits the samples in `batches` as they arrive in this process. Yields
        after each sample, so that it can serve as a pass for `commit`."""
        verifiers = verifiers_of(self.store.session, self.store.verify, self.job.stop)
        problems = self.store.needed({sample.problem.problem_id for sample in self.missing()})
        judged = verifiers.judge_arriving(batches, problems, self.num_missing, self.job.title)
        for sample, verdict in judged:
            self.done.add(sample["problem_id"], sample["index"])
            committer.add(sample, verdict)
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
        for part in _split_by_turns(self.session, job):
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
        store = store_of(self.session, job, self.verify or self.session.settings.verify)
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
            shortfall.problem_id = next(pending.missing()).problem.problem_id


def _requests(job: SamplingJob) -> Requests:
    """Returns the job's requests: one for each repair, or else `job.samples` for each problem."""
    if job.repairs:
        keys = [(repair.problem_id, repair.index, repair.parent) for repair in job.repairs]
        return RepairRequests(job.run, job.cycle, problem_ids=(), samples=1, repairs=keys)
    problem_ids = dict.fromkeys(problem.problem_id for problem in job.problems)
    chosen = [name for name in problem_ids if job.only is None or name in job.only]
    return Requests(job.run, job.cycle, chosen, job.samples, first=job.first)


def _split_by_turns(session: Session, job: SamplingJob) -> list[SamplingJob]:
    """Splits a job into one job for its multi-turn episodes, and one for its problems without a
    tool, which take a single turn."""
    if job.sampling.episodes is None:
        return [job]
    rollout = session.settings.rollout
    chosen = [
        problem for problem in job.problems if job.only is None or problem.problem_id in job.only
    ]
    episode_ids = {problem.problem_id for problem in chosen if is_episode(problem, rollout)}
    other_ids = {problem.problem_id for problem in chosen} - episode_ids
    one_turn = job.sampling.model_copy(update={"episodes": None})
    parts = [replace(job, only=episode_ids), replace(job, only=other_ids, sampling=one_turn)]
    return [part for part in parts if part.only]


def store_of(session: Session, job: SamplingJob, verify: VerifySettings) -> SampleStore:
    """Returns the object that reads and writes the judged samples in the job's folder."""
    return SampleStore(
        session,
        folder=job.folder,
        title=job.title,
        problems={problem.problem_id: problem for problem in job.problems},
        verify=verify.model_copy(update={"raw": True} if job.raw else {}),
    )
