"""Numbers the requests of a sampling job, and records which of them are completed."""

from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import Any

import numpy as np
import numpy.typing as npt

from haloforge.rollout.engine import Prompt
from haloforge.schema import digest, sample_id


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

    def add(self, problem_id: str, index: int) -> None:
        """Marks a sample as completed, if it was requested."""
        number = self.requests.number(problem_id, index)
        if number is not None and not self._is_completed[number]:
            self._is_completed[number] = True
            self.count += 1

    def left(self, count: int) -> npt.NDArray[np.int64]:
        """Returns the numbers of the first `count` requests that are not completed, in order."""
        # The slice is copied, because a view would keep the whole array in memory.
        return np.flatnonzero(~self._is_completed)[:count].copy()
