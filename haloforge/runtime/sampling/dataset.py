"""Streams the requests for single completions through Ray Data.

The dataset has one task for each engine, and each task runs a `SampleStream` over its share of the
requests. Engines and verifiers are long-lived actors that the tasks call, because an actor pool of
Ray Data would end with its dataset.
"""

import pickle
import re
import time
import warnings
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cache
from math import ceil
from typing import Any, NamedTuple

import numpy as np
import numpy.typing as npt
import pyarrow as pa
import ray
from ray.actor import ActorHandle
from ray.exceptions import RayError
from ray.util.annotations import RayDeprecationWarning

from haloforge.errors import HaloforgeError, ProcessDiedError
from haloforge.rollout.budget import Budget
from haloforge.rollout.pool import EnginePool
from haloforge.rollout.requests import Requests
from haloforge.rollout.settings import Sampling
from haloforge.runtime.sampling.completions import EngineCompletions
from haloforge.runtime.sampling.stream import POLL_S, Request, SampleStream
from haloforge.schema import SAMPLE_SCHEMA, Problem
from haloforge.store.shards import Judged
from haloforge.system.ray_errors import cause_of
from haloforge.system.ray_internals import blocks_of, buffer_blocks
from haloforge.verify.workers.actor import IN_FLIGHT, Assignment
from haloforge.verify.workers.actor_queue import ActorQueue
from haloforge.verify.workers.pool import examples
from haloforge.verify.workers.queue import Row, Work

# An engine gets this many times the requests that it runs at once, so that some are always waiting.
_OVERSUBSCRIPTION = 1.5
# Ray Data keeps a few kilobytes for each block until its dataset ends, so passes are limited. They
# are long, because engines are partly idle while the last requests of a pass finish.
_MIN_PASS_REQUESTS = 100_000
_WINDOWS_PER_PASS = 20
# Tasks share their engines and verifiers in teams of this size. That evens out their load, while
# the number of connections grows only with the cluster's size.
_TEAM_ENGINES = 8
# Each block costs the driver a few milliseconds, so this limits the blocks of all tasks together.
_BLOCKS_PER_S = 50
_BLOCKS_AHEAD = 16
# A task without new samples sends an empty block, so that the driver notices if it should stop.
_HEARTBEAT_S = 2.0
_MAX_NAME_LENGTH = 100
_LONG_PATH = re.compile(r"\S*/([^\s/]+/[^\s/]+)")  # Group 1 is the path's last two parts.
_UNSAFE_IN_FILE_NAME = re.compile(r"[^\w .,-]", re.ASCII)


class Block(NamedTuple):
    """What a task sends to the driver."""

    samples: pa.Table
    verdicts: list[Row]
    work: list[Work]
    error: HaloforgeError | None = None
    """The error that ended the task. It comes with the last samples, so that none is lost."""


@dataclass(frozen=True)
class SamplingPass:
    """Generates and judges the `requests` with these `numbers`, until the budget is used up."""

    title: str
    numbers: npt.NDArray[np.int64]
    requests: Requests
    problems: Mapping[str, Problem]
    pool: EnginePool
    sampling: Sampling
    budget: Budget
    verifiers: Sequence[ActorHandle]
    assignment: Assignment

    def blocks(self) -> Iterator[Block]:
        """Yields judged samples as they are finished. Raises the error that ended a task, or
        ProcessDiedError if a task or all of its verifiers were lost."""
        shares = [ray.put(share) for share in self._shares()]
        # `from_items` would start a task that needs a whole free CPU, and there may be none.
        dataset = ray.data.from_blocks([pa.table({"task": [n]}) for n in range(len(shares))])
        dataset.set_name(dataset_name(self.title))
        buffer_blocks(dataset, _BLOCKS_AHEAD)
        with warnings.catch_warnings():
            # Ray deprecates `max_retries`, but has no replacement for a single operator.
            warnings.simplefilter("ignore", RayDeprecationWarning)
            dataset = dataset.map_batches(
                sample_and_verify,
                fn_kwargs={"shares": shares},
                compute=ray.data.TaskPoolStrategy(size=len(shares)),
                batch_size=None,
                batch_format="pyarrow",
                num_cpus=0,
                max_retries=0,  # A retry would generate all of the task's samples again.
            )
        try:
            for table in blocks_of(dataset):
                block: Block = pickle.loads(table["block"][0].as_buffer())
                yield block
                if block.error:
                    raise block.error
        except RayError as error:
            raise cause_of(error, self.title) from error

    def _shares(self) -> Iterator["_Share"]:
        """Divides the requests, the budget and the workers evenly among the tasks."""
        num_tasks = min(len(self.numbers), len(self.pool.engines))
        num_teams = ceil(num_tasks / _TEAM_ENGINES)
        for task, chosen in enumerate(np.array_split(self.numbers, num_tasks)):
            rank, team = divmod(task, num_teams)
            engines = self.pool.engines[team::num_teams]
            # Each task prefers another engine, or all would begin with the same.
            engines = [*engines[rank:], *engines[:rank]]
            budget = replace(self.budget, tokens=self.budget.tokens / num_tasks)
            requests, numbers = self.requests.part(chosen)
            yield _Share(
                title=self.title,
                numbers=numbers,
                requests=requests,
                problems={name: self.problems[name] for name in requests.problems(numbers)},
                completions=EngineCompletions(
                    self.pool, engines, self.sampling, _window(self.pool), budget
                ),
                actors=[*self.verifiers[team % len(self.verifiers) :: num_teams]],
                assignment=self.assignment,
                calls_per_verifier=max(2, IN_FLIGHT * num_teams // num_tasks),
                block_interval_s=max(POLL_S, num_tasks / _BLOCKS_PER_S),
            )


def max_pass_requests(pool: EnginePool, has_own_prompts: bool) -> int:
    """Returns the number of requests in a pass. If each has its own prompt, it stays small."""
    busy = _WINDOWS_PER_PASS * len(pool.engines) * _window(pool)
    return busy if has_own_prompts else max(_MIN_PASS_REQUESTS, busy)


def _window(pool: EnginePool) -> int:
    return int(pool.max_num_seqs * _OVERSUBSCRIPTION)


def dataset_name(title: str) -> str:
    """Returns the name of a stage's dataset in the Ray dashboard. Ray also uses this name in a file
    name, so a model's path in the title is cut to its last two parts."""
    return _UNSAFE_IN_FILE_NAME.sub("-", _LONG_PATH.sub(r"\1", title))[:_MAX_NAME_LENGTH]


@dataclass
class _Share:
    """The part of a pass that one task runs."""

    title: str
    numbers: npt.NDArray[np.int64]
    requests: Requests
    problems: dict[str, Problem]
    completions: EngineCompletions
    actors: list[ActorHandle]
    assignment: Assignment
    calls_per_verifier: int
    block_interval_s: float
    _unsent: list[Judged] = field(default_factory=list)
    _work: dict[tuple[str, int], Work] = field(default_factory=dict)

    def blocks(self) -> Iterator[Block]:
        sent_at = time.monotonic()
        try:
            kinds = examples(self.problems.values())
            verifiers = ActorQueue[Request](
                self, self.assignment, kinds, self._record, self.calls_per_verifier
            )
            for judged in SampleStream(verifiers, self.title).run(map(self._request, self.numbers)):
                self._unsent += judged
                pause_s = self.block_interval_s + (0 if self._unsent else _HEARTBEAT_S)
                if time.monotonic() - sent_at >= pause_s:
                    yield self._block()
                    sent_at = time.monotonic()
        except HaloforgeError as error:
            yield self._block(error)
        else:
            yield self._block()

    def replace(self) -> None:
        """Only the driver can start verifiers, which it does for the next pass."""
        raise ProcessDiedError(f"{self.title} stopped: all verifiers have died")

    def _request(self, number: np.int64) -> Request:
        sample = self.requests.sample(int(number))
        prompt = self.requests.seeded_prompt(int(number))
        problem = self.problems[sample["problem_id"]]
        return Request(sample, problem, prompt=prompt, generator=self.completions)

    def _record(self, work: Work) -> None:
        self._work[work.actor, work.process] = work

    def _block(self, error: HaloforgeError | None = None) -> Block:
        samples = pa.Table.from_pylist([each.sample for each in self._unsent], SAMPLE_SCHEMA)
        block = Block(
            samples, [each.verdict for each in self._unsent], [*self._work.values()], error
        )
        self._unsent = []
        self._work = {}
        return block


def sample_and_verify(
    tasks: pa.Table, shares: Sequence["ray.ObjectRef[Any]"]
) -> Iterator[pa.Table]:
    """Runs one task. The Ray dashboard names the dataset's stage after this function."""
    _keep_process()
    share: _Share = ray.get(shares[tasks["task"][0].as_py()])
    for block in share.blocks():
        yield pa.table({"block": pa.array([pickle.dumps(block)], pa.large_binary())})


@cache
def _keep_process() -> "ray.ObjectRef[Any]":
    """Keeps this worker process alive until the job ends, by making it the owner of a Ray object.

    If no CPU is free, Ray otherwise ends a worker after one idle second, and a new worker takes
    three seconds to start.
    """
    return ray.put(None)
