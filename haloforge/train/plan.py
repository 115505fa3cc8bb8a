"""Which rows train at each optimizer step, on which worker, and at what learning rate."""

import heapq
import math
from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property, lru_cache

import numpy as np
import numpy.typing as npt

from haloforge.errors import InputError
from haloforge.train.settings import MICRO_BATCH_TOKENS, TrainSettings

_WAYS_TO_PACK = 16  # to try, or up to twice as many


@dataclass(frozen=True)
class StepPlan:
    """Which rows train at each step: seeded, and the same for any number of workers.

    `lengths` holds the number of tokens of each row. An epoch is a permutation of all rows, cut
    into as few batches as `batch_size` allows, of equal size within one row: a short batch would
    move the weights as far as a full one. A fractional last epoch uses its first rows, at least
    one.
    """

    lengths: Sequence[int]
    batch_size: int
    epochs: float
    seed: int

    @classmethod
    def of(cls, lengths: Sequence[int], settings: TrainSettings) -> "StepPlan":
        """The plan of `settings` for rows of these lengths."""
        return cls(lengths, settings.batch_for(), settings.epochs, settings.seed)

    @cached_property
    def _num_rows(self) -> int:
        """Rows over all epochs."""
        whole, part = divmod(self.epochs, 1)
        each = len(self.lengths)
        return int(whole) * each + round(part * each) or min(1, each)

    @property
    def steps_per_epoch(self) -> int:
        return math.ceil(len(self.lengths) / self.batch_size)

    @property
    def num_steps(self) -> int:
        whole, rest = divmod(self._num_rows, len(self.lengths) or 1)
        return whole * self.steps_per_epoch + math.ceil(rest / self.batch_size)

    def rows(self, step: int) -> list[int]:
        """Row ids of the global batch of `step`, counted from 0."""
        if not 0 <= step < self.num_steps:
            raise IndexError(f"step {step} is not in 0..{self.num_steps - 1}")
        epoch, place = divmod(step, self.steps_per_epoch)
        used = min(len(self.lengths), self._num_rows - epoch * len(self.lengths))
        steps = math.ceil(used / self.batch_size)
        first, last = used * place // steps, used * (place + 1) // steps
        order = _order(self.seed, epoch, len(self.lengths))
        return [int(row) for row in order[first:last]]

    def micro_batches(
        self, step: int, num_workers: int, settings: TrainSettings, packed: bool = True
    ) -> list[list[list[list[int]]]]:
        """The step's rows as `[worker][micro-batch][sequence][row]`.

        Workers get about equally many tokens. If `packed`, sequences are about as long as the
        longest row, or up to twice that where it means less padding; longer ones cost more
        attention than they save. Else each row is a sequence. Only a single row can make a
        sequence longer than `micro_batch_tokens`. A micro-batch has at most `micro_batch_size`
        sequences, or as many as fit in `micro_batch_tokens`. Workers may get empty ones, as their
        collectives must pair up.
        """
        loads = self._balanced(self.rows(step), num_workers)
        batches = [self._pack(load, settings, packed) for load in loads]
        most = max(len(worker) for worker in batches)
        return [worker + [[]] * (most - len(worker)) for worker in batches]

    def _balanced(self, rows: list[int], parts: int) -> list[list[int]]:
        """`rows` in `parts` lists: each row, the longest first, goes to the list with the fewest
        tokens (LPT rule, Graham 1969)."""
        loads: list[list[int]] = [[] for _ in range(parts)]
        heap = [(0, part) for part in range(parts)]  # (tokens, part)
        for row in sorted(rows, key=lambda row: (-self.lengths[row], row)):
            tokens, part = heap[0]
            loads[part].append(row)
            heapq.heapreplace(heap, (tokens + self.lengths[row], part))
        return loads

    def _pack(
        self, rows: list[int], settings: TrainSettings, packed: bool
    ) -> list[list[list[int]]]:
        """`rows` as micro-batches of sequences, the longest first."""
        most_tokens = settings.micro_batch_tokens or MICRO_BATCH_TOKENS["gpu"]
        alone = [[row] for row in rows if not packed or self.lengths[row] > most_tokens]
        short = [row for row in rows if packed and self.lengths[row] <= most_tokens]
        sequences = alone + (self._sequences(short, most_tokens) if short else [])
        batches: list[list[list[int]]] = []
        for sequence in sorted(sequences, key=self._tokens, reverse=True):
            limit = settings.micro_batch_size or max(
                1, most_tokens // self._tokens(batches[-1][0] if batches else sequence)
            )
            if batches and len(batches[-1]) < limit:
                batches[-1].append(sequence)
            else:
                batches.append([sequence])
        return batches

    def _sequences(self, rows: list[int], limit: int) -> list[list[int]]:
        """`rows` packed into sequences of at most `limit` tokens, with little padding."""

        def width(sequences: list[list[int]]) -> int:
            return max(map(self._tokens, sequences))

        longest = max(self.lengths[row] for row in rows)
        limit, count = min(limit, 2 * longest), self._tokens(rows) // longest
        apart = max(1, count // (2 * _WAYS_TO_PACK))
        ways = [self._balanced(rows, fewer) for fewer in range(count, count // 2, -apart)]
        while not (fitting := [way for way in ways if width(way) <= limit]):
            count = min(count + apart, len(rows))
            ways = [self._balanced(rows, count)]
        return min(fitting, key=lambda way: len(way) * width(way))

    def _tokens(self, rows: list[int]) -> int:
        return sum(self.lengths[row] for row in rows)


@dataclass(frozen=True)
class GivenBatches(StepPlan):
    """A plan whose steps are these `batches` of rows, in this order in each epoch."""

    batches: Sequence[list[int]] = ()

    @property
    def steps_per_epoch(self) -> int:
        return len(self.batches)

    @property
    def num_steps(self) -> int:
        return max(1, round(self.epochs * len(self.batches)))

    def rows(self, step: int) -> list[int]:
        return self.batches[step % len(self.batches)]


def plan_steps(
    lengths: Sequence[int], settings: TrainSettings, batch: npt.NDArray[np.int32] | None
) -> StepPlan:
    """The plan for rows of these lengths. `batch` has the number of each row's batch, if the rows
    name theirs."""
    if batch is None:
        return StepPlan.of(lengths, settings)
    batches = [np.flatnonzero(batch == number).tolist() for number in np.unique(batch)]
    return GivenBatches(lengths, max(map(len, batches)), settings.epochs, settings.seed, batches)


@lru_cache(maxsize=2)
def _order(seed: int, epoch: int, num_rows: int) -> npt.NDArray[np.int64]:
    """The rows of an epoch in the order they train; cached, as every step needs it."""
    return np.random.default_rng([seed, epoch]).permutation(num_rows)


def learning_rate(step: int, num_steps: int, settings: TrainSettings) -> float:
    """The learning rate of `step`, counted from 0: linear warm-up, then the schedule. Cosine
    and linear reach 0 just after the last step."""
    warmup = warmup_steps(num_steps, settings)
    if step < warmup:
        return settings.learning_rate * (step + 1) / warmup
    if settings.schedule == "constant":
        return settings.learning_rate
    progress = (step - warmup) / max(1, num_steps - warmup)
    if settings.schedule == "linear":
        return settings.learning_rate * (1 - progress)
    return settings.learning_rate * 0.5 * (1 + math.cos(math.pi * progress))


def warmup_steps(num_steps: int, settings: TrainSettings) -> int:
    """Steps of warm-up. Raises InputError where no step is left at the full rate."""
    steps = math.ceil(settings.warmup_ratio * num_steps)
    if steps < num_steps:
        return steps
    if num_steps == 1 and settings.warmup_ratio < 1:
        return 0
    raise InputError(
        f"train.warmup_ratio={settings.warmup_ratio:g} warms up for {steps} of {num_steps} steps, "
        "which leaves none at the full rate: lower it, or train longer (train.epochs)"
    )
