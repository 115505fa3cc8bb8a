"""Samples partial rollouts, which continue across training cycles instead of ending with one.

The vLLM engines sample groups ahead into a queue, and each cycle takes a fixed number of complete
groups from it. Groups are numbered from 0, in the order in which a synchronous run would sample
them.

`QueueFolder` stores its samples, and a record of the groups that each cycle took, so
that a killed run can resume.
"""

import threading
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from functools import lru_cache, partial
from typing import Any

import pyarrow as pa

from haloforge.console.progress import Stage
from haloforge.errors import InfraError
from haloforge.model.policy import Policy
from haloforge.raft import curriculum
from haloforge.raft.curriculum import CyclePlan
from haloforge.raft.partial.queue import GroupQueue, JudgedRow, QueuedGroup
from haloforge.raft.partial.storage import QueueFolder, copy_groups, sampled_versions, staleness_of
from haloforge.raft.partial.stream import PartialRollouts
from haloforge.raft.policies import Policies
from haloforge.raft.rollouts import Rollouts, in_background_thread
from haloforge.raft.sampler import CycleSampler
from haloforge.rollout.pool import EnginePool
from haloforge.rollout.requests import Requests
from haloforge.runtime.prompts import encode_prompts
from haloforge.runtime.recovery import require_nodes, surviving_node_loss
from haloforge.runtime.sampling.committing import SampleStore
from haloforge.runtime.sampling.engine_load import measuring_load
from haloforge.runtime.sampling.engine_source import checked_engines
from haloforge.runtime.sampling.engine_watch import EngineWatch
from haloforge.schema import SAMPLE_SCHEMA, VERDICT_SCHEMA, Outcome, Problem
from haloforge.schema.sample import EndReason
from haloforge.store.layout import CycleFolder
from haloforge.store.shards import Judged, ShardWriter

_CHECK_S = 2.0  # The interval at which the engines are checked for restarts and lost nodes.


class PartialSampler(CycleSampler):
    """Gives each cycle the oldest complete groups. A cycle waits for a particular group only if
    that group would otherwise miss its deadline."""

    def __init__(self, run: Rollouts, policies: Policies) -> None:
        super().__init__(run, policies)
        self._session = run.session
        self._folder = QueueFolder(run.output)
        self._groups_per_cycle = run.config.problems_in_cycle(len(run.problems))
        # A batch is the problems of one cycle of a synchronous run. The queue can hold groups from
        # about `max_staleness` batches before and after the current one.
        num_cached_batches = 2 * run.config.max_staleness + 2
        self._cached_problems_by_id = lru_cache(num_cached_batches)(self._problems_by_id)
        self._queue = self._empty_queue(cycle=0)  # The first cycle restores the real queue.
        self._stream: PartialRollouts | None = None
        self._version = 0
        self._known_restarts = 0

    def policy(self, cycle: int) -> Policy:
        """Returns the policy that the engines use while `cycle` waits for its groups."""
        return self.policies.of(cycle - 1)

    def problems(self, cycle: int) -> Sequence[Problem]:
        """Returns the distinct problems of the groups that `cycle` took."""
        taken = map(self._problem, self._folder.groups_of(cycle).taken)
        return [*{problem.problem_id: problem for problem in taken}.values()]

    def staleness(self, cycle: int) -> dict[str, float]:
        """Returns statistics on how many cycles old the tokens of `cycle` are."""
        return staleness_of(CycleFolder(self.run.output, cycle))

    def sample(self, policy: Policy, cycle: int) -> CyclePlan:
        """Waits for enough complete groups, and moves them from the queue to the cycle's folder.
        Returns the cycle's plan, which lists the problems that were sampled."""
        folder = CycleFolder(self.run.output, cycle)
        if self._queue.cycle != cycle:
            self._restore(cycle)
        # Keep the previous cycle's samples, because that cycle repeats if its adapter is corrupt.
        # They may have arrived up to `max_staleness` cycles before it.
        self._folder.delete_before(cycle - 1 - self._queue.max_staleness)
        # The writer is opened before the wait, so that its commit records the time of sampling.
        with ShardWriter(folder.samples) as shards:
            taken = surviving_node_loss(self._session, partial(self._wait_for_groups, policy))
            self._folder.record(self._queue, taken)
            copy_groups([self._queue.groups[number] for number in taken], folder, shards)
        self._queue.remove(taken)
        # The plan is made from the problems' pass rates in the earlier cycles.
        rates = self.run.rates.before(self.run.output, cycle)
        return curriculum.plan(self.problems(cycle), rates, cycle, self.run.config)

    @contextmanager
    def ahead(self, policy: Policy, cycle: int) -> Iterator[None]:
        """Keeps filling the queue in a thread while the `with` block trains, if the engines can run
        during training."""
        if not (self._stream and self._samples_during_training):
            yield
            return
        stream = self._stream
        stop = threading.Event()

        def collect() -> None:
            try:
                self._collect(stream, until=stop.is_set)
            except InfraError as error:  # The next cycle recovers, or raises the error again.
                self._session.report.say(f"raft: sampling stopped during training: {error}")

        self._session.verifiers.start(self.run.samples_in_cycle)
        with in_background_thread(collect, stop):
            yield
            stop.set()

    def close(self) -> None:
        """Deletes the queue's stored samples if no group is waiting. Otherwise it keeps them, and
        closes the stream."""
        if not self._queue.groups:
            self._folder.delete_before(self._queue.cycle + 1)
        elif self._stream:
            self._stream.close()

    @property
    def _title(self) -> str:
        return f"raft cycle {self._queue.cycle}"

    @property
    def _samples_during_training(self) -> bool:
        placement = self._session.placement
        has_dedicated_gpus = placement.gpus_per_engine > 0 and not placement.colocated
        return has_dedicated_gpus or self.run.config.overlap

    def _wait_for_groups(self, policy: Policy) -> list[int]:
        """Samples until the current cycle can take its groups, and returns their numbers."""
        session = self._session
        queue = self._queue
        folder = self.run.samples(queue.cycle)
        # A resumed cycle that has already recorded its groups must take the same groups again.
        recorded = None
        if self._folder.has_record(queue.cycle):
            recorded = self._folder.groups_of(queue.cycle).taken

        stream = self._resumed_stream(checked_engines(session, policy, folder, self._title))
        with (
            EngineWatch(session, stream.pool, folder, self._title),
            measuring_load(session, stream.pool, folder, self._title),
            session.report.stage(self._title, self._groups_per_cycle, "groups") as stage,
        ):
            self._collect(stream, until=lambda: self._poll_queue(queue, stage, recorded))
            if not self._samples_during_training:
                stream.pool.pause()
        return recorded or queue.choose() or []

    def _poll_queue(self, queue: GroupQueue, stage: Stage, recorded: list[int] | None) -> bool:
        """Updates the progress bar `stage`, and returns whether the cycle can take its groups. If
        it has `recorded` groups, exactly those must be complete."""
        num_complete = min(self._groups_per_cycle, sum(map(queue.is_complete, queue.groups)))
        stage.advance(num_complete - stage.done, f"{len(queue.groups)} in the queue")
        self._session.trainers.begin_saving()
        if recorded:
            return all(map(queue.is_complete, recorded))
        return bool(queue.choose())

    def _resumed_stream(self, pool: EnginePool) -> PartialRollouts:
        """Returns a stream that samples from the pool's policy. If the engines are new, all
        unfinished samples start again from the beginning."""
        run = self.run
        self._version = self._queue.cycle - 1
        self._known_restarts = pool.restarts()
        pool.resume(self._version)
        if self._stream and self._stream.pool is pool:
            self._session.verifiers.start(run.samples_in_cycle)
            return self._stream
        self._stream = PartialRollouts(
            self._session, pool, run.sampling, run.problems, run.samples_in_cycle
        )
        for number in self._queue.groups:
            self._submit(self._stream, number)
        return self._stream

    def _collect(self, stream: PartialRollouts, until: Callable[[], bool]) -> None:
        """Begins groups and commits their samples until `until()` is true. Raises InfraError if the
        stream's workers are lost."""
        queue = self._queue
        checked_at = time.monotonic()
        with ShardWriter(self._folder.arrivals(queue.cycle)) as shards:
            while not until():
                self._begin_groups(stream, queue)
                self._advance(stream, shards)
                if time.monotonic() - checked_at > _CHECK_S:
                    self._check_engines(stream)
                    checked_at = time.monotonic()

    def _begin_groups(self, stream: PartialRollouts, queue: GroupQueue) -> None:
        """Begins enough groups for one cycle, and more while the engines have spare capacity."""
        while queue.may_begin(self._version):
            has_enough_for_cycle = len(queue.groups) >= self._groups_per_cycle
            if has_enough_for_cycle and not stream.has_room:
                return
            self._submit(stream, queue.begin(self._version))

    def _advance(self, stream: PartialRollouts, shards: ShardWriter) -> None:
        """Adds the newly judged samples to the queue."""
        try:
            for judged in stream.advance():
                self._add(judged, shards)
                self._session.outages.progressed()
        except InfraError:
            self._stream = None  # The stream may have lost track of a sample.
            raise

    def _check_engines(self, stream: PartialRollouts) -> None:
        """Sends the policy again if an engine has restarted, because that engine holds its requests
        until it has the policy."""
        require_nodes(self._session.placement.engine_nodes, self._title)
        restarts = stream.pool.restarts()
        if restarts != self._known_restarts:
            self._known_restarts = restarts
            stream.pool.resume(self._version)

    def _submit(self, stream: PartialRollouts, number: int) -> None:
        """Requests the unfinished samples of the group with this number."""
        settings = self._session.settings
        problem = self._problem(number)
        requests = Requests(
            run=self.run.run_id,
            cycle=number // self._groups_per_cycle + 1,
            problem_ids=[problem.problem_id],
            samples=self._queue.group_size,
            prompts=[*encode_prompts(self._session, stream.pool.policy, [problem])],
            seed=settings.seed if settings.rollout.seeded else None,
        )
        stream.submit(problem, requests, self._queue.missing(number))

    def _add(self, judged: Judged, shards: ShardWriter) -> None:
        """Adds a judged sample to its group, stores it, and reports it."""
        sample = judged.sample
        row = JudgedRow(
            sample=pa.Table.from_pylist([sample], SAMPLE_SCHEMA),
            verdict=pa.Table.from_pylist([judged.verdict], VERDICT_SCHEMA),
        )
        group = self._queue.groups[self._group_number(sample)]
        group.rows[sample["index"]] = row
        # An episode that an infrastructure error ended is not stored, so a resumed run replays it.
        if sample.get("end_reason") != EndReason.INFRA_ERROR:
            shards.add_tables(row.sample, row.verdict)
        if judged.verdict["outcome"] == Outcome.INFRA_ERROR:
            self._session.report.failed(judged.verdict["diagnostics"], sample["sample_id"])
        self._session.observer.judged(sample, judged.verdict)

    def _restore(self, cycle: int) -> None:
        """Restores the queue from disk, as it was before `cycle` took its groups."""
        queue = self._empty_queue(cycle)
        self._queue = queue
        self._stream = None
        if cycle == self.run.first_cycle:  # No group of other settings is taken over.
            queue.num_begun = (cycle - 1) * self._groups_per_cycle
        else:
            previous = self._folder.groups_of(cycle - 1)
            queue.num_begun = previous.num_begun
            deadline = queue.deadline(cycle - 1)
            queue.groups = {number: QueuedGroup(deadline) for number in previous.waiting}
        for manifest in self._folder.archive_corrupt():
            self._session.report.say(
                f"raft: {manifest} or one of its shards is damaged; they are regenerated"
            )
        for row in self._folder.rows():
            [sample] = row.sample.select(["cycle", "problem_id", "index"]).to_pylist()
            number = self._group_number(sample)
            oldest_version = sampled_versions(row.sample).min(initial=cycle - 1)
            # A stored sample shows that its group and all earlier groups had begun.
            queue.reopen(number + 1)
            if number in queue.groups:
                group = queue.groups[number]
                group.rows[sample["index"]] = row
                group.deadline = min(group.deadline, queue.deadline(int(oldest_version)))
        # If the cycle had already taken its groups, the samples in its folder are repaired: corrupt
        # files are set aside, and samples with infrastructure errors are judged again.
        if self._folder.has_record(cycle):
            queue.reopen(self._folder.groups_of(cycle).num_begun)
            problems = {problem.problem_id: problem for problem in self.problems(cycle)}
            verify = self._session.settings.verify
            SampleStore(
                self._session, self.run.samples(cycle), self._title, problems, verify
            ).resume()

    def _empty_queue(self, cycle: int) -> GroupQueue:
        config = self.run.config
        return GroupQueue(
            groups_per_cycle=self._groups_per_cycle,
            group_size=config.samples_per_prompt,
            max_staleness=config.max_staleness,
            last_cycle=config.cycles,
            cycle=cycle,
        )

    def _problems_by_id(self, batch: int) -> dict[str, Problem]:
        """Returns the problems that a synchronous run would sample in cycle number `batch`."""
        return {problem.problem_id: problem for problem in self.run.epochs.problems_of(batch)}

    def _problem(self, number: int) -> Problem:
        """Returns the problem of the group with this number."""
        earlier_cycles, position = divmod(number, self._groups_per_cycle)
        problems = list(self._cached_problems_by_id(earlier_cycles + 1).values())
        return problems[position]

    def _group_number(self, sample: dict[str, Any]) -> int:
        """Returns the number of a sample's group. While a sample is in the queue, its `cycle` is
        the cycle in which a synchronous run would have sampled it."""
        problem_ids = list(self._cached_problems_by_id(sample["cycle"]))
        position = problem_ids.index(sample["problem_id"])
        return int((sample["cycle"] - 1) * self._groups_per_cycle + position)
