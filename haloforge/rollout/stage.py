"""The Ray Data stage that turns requests into samples.

The engines are long-lived actors, which outlive each Ray Data dataset. The stage's tasks therefore
hold no model. They are proxies, which send requests to the engines and yield the samples in blocks.

A request asks a vLLM engine for one completion. A block is an Arrow table of samples. A sampling
pass is one execution of the dataset, and a large job takes several. `rollout_stage` builds the
dataset, and `rollout` is the body of each proxy.
"""

import time
import warnings
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import cache, cached_property
from typing import Any

import numpy as np
import numpy.typing as npt
import pyarrow as pa
import ray
from ray.actor import ActorHandle
from ray.util.annotations import RayDeprecationWarning

from haloforge.model.policy import Policy
from haloforge.rollout.budget import Budget
from haloforge.rollout.dispatch import Dispatch
from haloforge.rollout.engine import Prompt
from haloforge.rollout.pool import EnginePool
from haloforge.rollout.settings import Sampling
from haloforge.schema import SAMPLE_SCHEMA, digest, sample_id
from haloforge.schema.sample_blocks import MIN_BLOCK_INTERVAL_S, sample_block
from haloforge.system.ray_internals import buffer_blocks

# A proxy's window is the number of requests that it keeps in flight. It is this many times the
# number that an engine runs at once, so that the engine always has work waiting.
_OVERSUBSCRIPTION = 1.5
# A proxy may produce this many blocks before Ray Data has fetched them.
_BLOCKS_TO_FETCH = 16
# The approximate limit on blocks per second, for all proxies together. Each block costs the driver
# a few milliseconds.
_BLOCKS_PER_S = 50
# A sampling pass has at least this many windows of requests for each engine. The number is large,
# because engines are partly idle while the last requests of a pass finish.
_WINDOWS_PER_PASS = 20
# A block has at most this many samples, because all of them are judged again if its verifier dies.
_MAX_BLOCK_SAMPLES = 64


@dataclass(frozen=True)
class Requests:
    """The requests for a fixed number of completions of each problem.

    Requests are numbered from 0, problem by problem. Each one is computed from its number, so that
    a million requests take no more memory than one.
    """

    run: str
    """The run's id, which is a part of each sample's id."""
    cycle: int
    problem_ids: Sequence[str]
    samples: int
    """The number of completions per problem."""
    prompts: Sequence[Prompt] = ()
    """The prompt of each problem, in the order of `problem_ids`."""
    first: int = 0
    """The index of each problem's first sample."""
    seed: int | None = field(default=None, kw_only=True)
    """The seed from which each request's own seed is derived, or None for unseeded sampling."""

    def __len__(self) -> int:
        return len(self.problem_ids) * self.samples

    def problems(self, numbers: "npt.NDArray[np.int64]") -> set[str]:
        """Returns the problem ids of the requests with these numbers."""
        return {self.problem_ids[position] for position in np.unique(numbers // self.samples)}

    def part(self, numbers: "npt.NDArray[np.int64]") -> "tuple[Requests, npt.NDArray[np.int64]]":
        """Returns a smaller `Requests` with only the problems that these request numbers refer to,
        and the numbers that the same requests have in it."""
        # A request's number is its problem's position times `samples`, plus its sample's offset.
        positions, new_positions = np.unique(numbers // self.samples, return_inverse=True)
        problem_ids = [self.problem_ids[position] for position in positions]
        prompts = [self.prompts[position] for position in positions]
        part = replace(self, problem_ids=problem_ids, prompts=prompts)
        return part, new_positions * self.samples + numbers % self.samples

    def prompt(self, number: int) -> Prompt:
        return self.prompts[number // self.samples]

    def seeded_prompt(self, number: int) -> Prompt:
        """Returns a request's prompt. If `seed` is set, the prompt gets a seed that is derived from
        it and from the sample's id."""
        if self.seed is None:
            return self.prompt(number)
        return self.prompt(number)._replace(
            seed=digest(self.seed, self.sample(number)["sample_id"])
        )

    def sample(self, number: int) -> dict[str, Any]:
        """Returns the fields of a request's sample that are known before it is generated."""
        position, offset = divmod(number, self.samples)
        return self._sample(self.problem_ids[position], self.first + offset)

    def _sample(self, problem_id: str, index: int) -> dict[str, Any]:
        return {
            "sample_id": sample_id(self.run, self.cycle, problem_id, index),
            "problem_id": problem_id,
            "cycle": self.cycle,
            "index": index,
        }

    @cached_property
    def _positions(self) -> dict[str, int]:
        return {problem_id: position for position, problem_id in enumerate(self.problem_ids)}

    def number(self, problem_id: str, index: int) -> int | None:
        """Returns the number of the request for this sample, or None if it was not requested."""
        position = self._positions.get(problem_id)
        offset = index - self.first
        if position is None or not 0 <= offset < self.samples:
            return None
        return position * self.samples + offset


@dataclass(frozen=True)
class RepairRequests(Requests):
    """The requests to repair failed samples. Each repair has its own prompt and one completion."""

    repairs: Sequence[tuple[str, int, str]] = ()
    """The problem id, the sample index and the id of the failed sample, for each repair."""

    def __len__(self) -> int:
        return len(self.repairs)

    def prompt(self, number: int) -> Prompt:
        return self.prompts[number]

    def sample(self, number: int) -> dict[str, Any]:
        problem_id, index, parent = self.repairs[number]
        return {**self._sample(problem_id, index), "parent": parent}

    def problems(self, numbers: "npt.NDArray[np.int64]") -> set[str]:
        chosen = (self.repairs[number] for number in numbers)
        return {problem_id for problem_id, _, _ in chosen}

    def part(self, numbers: "npt.NDArray[np.int64]") -> "tuple[Requests, npt.NDArray[np.int64]]":
        repairs = [self.repairs[number] for number in numbers]
        prompts = [self.prompts[number] for number in numbers]
        return replace(self, repairs=repairs, prompts=prompts), np.arange(len(numbers))

    @cached_property
    def _numbers(self) -> dict[tuple[str, int], int]:
        return {
            (problem_id, index): number
            for number, (problem_id, index, _) in enumerate(self.repairs)
        }

    def number(self, problem_id: str, index: int) -> int | None:
        return self._numbers.get((problem_id, index))


@dataclass
class CompletedRequests:
    """Records which requests have been completed, with one byte per request."""

    requests: Requests
    count: int = 0
    _is_completed: npt.NDArray[np.bool_] = field(init=False)

    def __post_init__(self) -> None:
        self._is_completed = np.zeros(len(self.requests), dtype=np.bool_)

    def add(self, problem_id: str, index: int) -> bool:
        """Marks a sample as completed. Returns False if it was not requested or already marked."""
        number = self.requests.number(problem_id, index)
        if number is None or self._is_completed[number]:
            return False
        self._is_completed[number] = True
        self.count += 1
        return True

    def left(self, count: int) -> npt.NDArray[np.int64]:
        """Returns the numbers of the first `count` requests that are not completed, in order."""
        # The slice is copied, because a view would keep the whole array in memory.
        return np.flatnonzero(~self._is_completed)[:count].copy()


def pass_requests(pool: EnginePool) -> int:
    """Returns how many requests a sampling pass needs to keep the engines busy nearly all the
    time."""
    return _WINDOWS_PER_PASS * len(pool.engines) * _window(pool)


def _window(pool: EnginePool) -> int:
    """Returns the number of requests that one proxy keeps in flight."""
    return int(pool.max_num_seqs * _OVERSUBSCRIPTION)


def rollout(
    numbers: pa.Table,
    engines: Sequence[ActorHandle],
    request_source: "Sequence[ray.ObjectRef[Any]]",
    sampling: Sampling,
    policy: Policy,
    window: int,
    restart_timeout_s: float,
    block_interval_s: float = MIN_BLOCK_INTERVAL_S,
    budget: Budget | None = None,
    keep_process: bool = False,
) -> Iterator[pa.Table]:
    """Runs one proxy task. It sends requests to the engines and yields blocks of samples as they
    finish, until all are done or the budget is used up.

    Args:
        numbers: A table with the request numbers in the column `number`. The column `part` has the
            index of this proxy's requests in `request_source`, and of the engine to start with.
        request_source: A Ray reference to the `Requests` of each proxy.
        window: The number of requests to keep in flight.
        restart_timeout_s: How long to wait for an engine that died to restart.
        block_interval_s: The minimum interval between yields, in seconds.
        budget: The allowance for sampling. No request is sent once it is used up.
        keep_process: Whether to keep this worker process alive for the next sampling pass.
    """
    if keep_process:
        _keep_process()
    if budget is not None:
        budget = replace(budget)  # Each call counts down its own copy of the budget.
    part = numbers["part"][0].as_py()
    requests: Requests = ray.get(request_source[part])
    # The dispatcher sends each request, named by its number, to an engine and collects the results.
    dispatch = Dispatch[int](
        engines, policy, sampling, restart_timeout_s, prompt_of=requests.seeded_prompt, first=part
    )
    # With an interval above the minimum, finished samples are held back for the next block. The
    # wait for results then needs a timeout, so that they are yielded even if no other request ends.
    patience_s = block_interval_s if block_interval_s > MIN_BLOCK_INTERVAL_S else None
    results = dispatch.results(numbers["number"].to_pylist(), window, budget, patience_s)
    yield from _paced_blocks(_as_samples(results, requests, sampling), block_interval_s)


def _as_samples(
    results: Iterable[list[tuple[int, dict[str, Any]]]], requests: Requests, sampling: Sampling
) -> Iterator[list[dict[str, Any]]]:
    """Turns each list of (request number, engine result) pairs into a list of samples."""
    sampling_json = sampling.model_dump_json()
    for finished in results:
        yield [
            {
                **requests.sample(number),
                **result,
                "sampling": sampling_json,
                "prompt_ids": requests.prompt(number).token_ids if sampling.logprobs else None,
            }
            for number, result in finished
        ]


def _paced_blocks(batches: Iterable[list[dict[str, Any]]], interval_s: float) -> Iterator[pa.Table]:
    """Collects samples, and yields them as blocks at most once every `interval_s` seconds."""
    samples: list[dict[str, Any]] = []
    polled_at = 0.0
    yield_at = 0.0
    for batch in batches:
        samples += batch
        if time.monotonic() >= yield_at:
            yield from _as_blocks(samples)
            samples = []
            yield_at = time.monotonic() + interval_s - MIN_BLOCK_INTERVAL_S
        # The engines are polled at most once in MIN_BLOCK_INTERVAL_S seconds. This pause is part of
        # the interval, which is why it is subtracted above.
        time.sleep(max(0.0, polled_at + MIN_BLOCK_INTERVAL_S - time.monotonic()))
        polled_at = time.monotonic()
    yield from _as_blocks(samples)


def _as_blocks(samples: Sequence[dict[str, Any]]) -> Iterator[pa.Table]:
    for start in range(0, len(samples), _MAX_BLOCK_SAMPLES):
        yield sample_block(samples[start : start + _MAX_BLOCK_SAMPLES], SAMPLE_SCHEMA)


def sample(numbers: pa.Table, **arguments: Any) -> Iterator[pa.Table]:
    """Generates blocks of samples by calling `rollout`. This wrapper exists because the Ray
    dashboard names a stage after its function."""
    yield from rollout(numbers, **arguments)


@cache
def _keep_process() -> "ray.ObjectRef[Any]":
    """Keeps this worker process alive until the job ends, by making it the owner of a Ray object.

    If no CPU is free, Ray otherwise ends a worker after one idle second, and a new worker takes
    three seconds to start.
    """
    return ray.put(None)


def rollout_stage(
    numbers: "npt.NDArray[np.int64]",
    pool: EnginePool,
    request_source: "Requests | ray.ObjectRef[Any]",
    sampling: Sampling,
    budget: Budget | None = None,
    keep_process: bool = False,
) -> "ray.data.Dataset":
    """Returns a dataset that streams blocks of samples (see `schema/sample_blocks.py`). It has one
    sample for each request that is listed in `numbers`, or fewer if the budget runs out.

    The requests and the budget are divided evenly among the proxies. Proxies are tasks, because a
    new actor takes three seconds to start on two cores. With `keep_process`, their processes are
    kept for later passes. The stage fails if a proxy dies, because a retry would generate all of
    that proxy's samples again.
    """
    requests: Requests = (
        request_source if isinstance(request_source, Requests) else ray.get(request_source)
    )
    num_proxies = min(len(numbers), len(pool.engines))
    parts = []
    tables = []
    for index, proxy_numbers in enumerate(np.array_split(numbers, num_proxies)):
        part, part_numbers = requests.part(proxy_numbers)
        parts.append(ray.put(part))
        # Each proxy starts with a different engine. Otherwise all would use the same few engines.
        tables.append(pa.table({"number": part_numbers, "part": np.full(len(part_numbers), index)}))
    # `from_arrow` would start a task that needs a whole free CPU, and persistent workers may leave
    # none free.
    dataset = ray.data.from_blocks(tables)
    buffer_blocks(dataset, _BLOCKS_TO_FETCH)
    proxy_budget = None if budget is None else replace(budget, tokens=budget.tokens / num_proxies)
    with warnings.catch_warnings():
        # Ray deprecates `max_retries`, but has no replacement for a single operator.
        warnings.simplefilter("ignore", RayDeprecationWarning)
        return dataset.map_batches(
            sample,
            fn_kwargs={
                "engines": pool.engines,
                "request_source": parts,
                "sampling": sampling,
                "policy": pool.policy,
                "window": _window(pool),
                "restart_timeout_s": pool.start_timeout_s,
                "block_interval_s": max(MIN_BLOCK_INTERVAL_S, num_proxies / _BLOCKS_PER_S),
                "budget": proxy_budget,
                "keep_process": keep_process,
            },
            compute=ray.data.TaskPoolStrategy(size=num_proxies),
            batch_size=None,
            batch_format="pyarrow",
            num_cpus=0,
            max_retries=0,
        )
