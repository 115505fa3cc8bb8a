"""Plans which rows are trained at each step, on which worker, and at what learning rate."""

import heapq
import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Any

import numpy as np
import numpy.typing as npt

from haloforge.errors import InputError
from haloforge.train.grouping import Keys, grouped_order
from haloforge.train.settings import MICRO_BATCH_TOKENS, TrainSettings

_WAYS_TO_PACK = 16
"""The number of packings of a worker's rows that are compared to find the one with the least
padding. Rounding may raise the actual number to twice this."""
_LONGEST_PACKED = 1024
"""Only rows of at most this many tokens are packed with others. A longer row is cheaper alone,
because it then needs no attention mask."""
_MIN_LENGTH_RATIO = 0.8
"""A row joins a micro-batch of long rows only if it is longer than this fraction of the
longest one."""


@dataclass(frozen=True)
class StepPlan:
    """A seeded plan of the rows in each step, which is the same for any number of workers.

    An epoch is a permutation of all rows, cut into as few batches as `batch_size` allows. The batch
    sizes differ by at most one row, because a short batch would move the weights as far as a full
    batch. A fractional last epoch uses the first rows of its permutation. At least one row is
    trained on.
    """

    lengths: Sequence[int]
    """The number of tokens in each row."""
    batch_size: int
    epochs: float
    seed: int

    @classmethod
    def of(cls, lengths: Sequence[int], settings: TrainSettings) -> "StepPlan":
        """Returns the plan that `settings` give for rows of these lengths."""
        return cls(lengths, settings.batch_for(), settings.epochs, settings.seed)

    @cached_property
    def _num_rows(self) -> int:
        """The total number of rows in all epochs."""
        whole_epochs, fraction = divmod(self.epochs, 1)
        rows_per_epoch = len(self.lengths)
        total = int(whole_epochs) * rows_per_epoch + round(fraction * rows_per_epoch)
        return total or min(1, rows_per_epoch)

    @property
    def steps_per_epoch(self) -> int:
        return math.ceil(len(self.lengths) / self.batch_size)

    @property
    def num_steps(self) -> int:
        whole_epochs, remainder = divmod(self._num_rows, len(self.lengths) or 1)
        return whole_epochs * self.steps_per_epoch + math.ceil(remainder / self.batch_size)

    def rows(self, step: int) -> list[int]:
        """Returns the row ids in the global batch of `step`, which is counted from 0."""
        if not 0 <= step < self.num_steps:
            raise IndexError(f"step {step} is not in 0..{self.num_steps - 1}")
        epoch, step_in_epoch = divmod(step, self.steps_per_epoch)
        rows_in_epoch = min(len(self.lengths), self._num_rows - epoch * len(self.lengths))
        steps_in_epoch = math.ceil(rows_in_epoch / self.batch_size)

        def start_of(index: int) -> int:
            """Returns where a step begins in the epoch's order. Steps divide the rows evenly."""
            return rows_in_epoch * index // steps_in_epoch

        if epoch not in self._order_cache:
            bounds = [start_of(index) for index in range(steps_in_epoch + 1)]
            self._order_cache.clear()
            self._order_cache[epoch] = self._order_of(epoch, bounds)
        order = self._order_cache[epoch]
        return [int(row) for row in order[start_of(step_in_epoch) : start_of(step_in_epoch + 1)]]

    @cached_property
    def _order_cache(self) -> dict[int, npt.NDArray[np.int64]]:
        """A cache of the current epoch's row order, which every step needs."""
        return {}

    def _order_of(self, epoch: int, bounds: list[int]) -> npt.NDArray[np.int64]:
        """Returns the order of the rows in an epoch whose steps begin and end at `bounds`."""
        return np.random.default_rng([self.seed, epoch]).permutation(len(self.lengths))

    def micro_batches(
        self,
        step: int,
        num_workers: int,
        settings: TrainSettings,
        packed: bool = True,
        pairs: float = math.inf,
    ) -> list[list[list[list[int]]]]:
        """Returns the step's rows as `[worker][micro-batch][sequence][row]`.

        Workers get about equal work. `pairs` is the number of attention scores that cost as much as
        one token, and its default ignores attention. All workers get the same number of
        micro-batches so that their collectives match, so some may be empty. A micro-batch has at
        most `micro_batch_size` sequences, or as many as fit in `micro_batch_tokens`.

        With `packed`, rows of at most 1,024 tokens are concatenated into sequences about as long as
        the longest such row, or up to twice as long if that needs less padding. Longer sequences
        would cost more in attention than they save. Every other row is a sequence by itself. A
        sequence exceeds `micro_batch_tokens` only if it is a single row.
        """
        lengths = {row: self.lengths[row] for row in self.rows(step)}
        # A row costs its tokens, plus the length * length / 2 scores of causal attention.
        costs = {row: length * (1 + length / 2 / pairs) for row, length in lengths.items()}
        rows_by_worker = balanced(costs, num_workers)
        batches_by_worker = [self._pack(rows, settings, packed) for rows in rows_by_worker]
        num_batches = max(len(batches) for batches in batches_by_worker)
        return [batches + [[]] * (num_batches - len(batches)) for batches in batches_by_worker]

    def _balanced(self, rows: list[int], parts: int) -> list[list[int]]:
        """Divides `rows` into `parts` lists with about equal numbers of tokens."""
        return balanced({row: self.lengths[row] for row in rows}, parts)

    def _pack(
        self, rows: list[int], settings: TrainSettings, packed: bool
    ) -> list[list[list[int]]]:
        """Returns `rows` as micro-batches of sequences, with the longest sequences first."""
        max_tokens = settings.micro_batch_tokens or MICRO_BATCH_TOKENS["gpu"]
        longest_packed = min(max_tokens, _LONGEST_PACKED) if packed else 0
        alone = [[row] for row in rows if self.lengths[row] > longest_packed]
        short = [row for row in rows if self.lengths[row] <= longest_packed]
        sequences = alone + (self._sequences(short, max_tokens) if short else [])
        batches: list[list[list[int]]] = []
        for sequence in sorted(sequences, key=self._tokens, reverse=True):
            # All sequences of a micro-batch are padded to its first one, which is the longest.
            widest = batches[-1][0] if batches else sequence
            max_sequences = settings.micro_batch_size or max(1, max_tokens // self._tokens(widest))
            has_room = bool(batches) and len(batches[-1]) < max_sequences
            if has_room and self._may_join_batch(sequence, widest):
                batches[-1].append(sequence)
            else:
                batches.append([sequence])
        return batches

    def _may_join_batch(self, sequence: list[int], widest: list[int]) -> bool:
        """Returns whether `sequence` may join the micro-batch whose longest sequence is `widest`.
        It must not add an attention mask or much padding to a micro-batch of long rows."""
        has_long_rows = len(widest) == 1 and self._tokens(widest) > _LONGEST_PACKED
        if not has_long_rows:
            return True
        needs_little_padding = self._tokens(sequence) > _MIN_LENGTH_RATIO * self._tokens(widest)
        return len(sequence) == 1 and needs_little_padding

    def _sequences(self, rows: list[int], limit: int) -> list[list[int]]:
        """Packs `rows` into sequences of at most `limit` tokens, with little padding.

        Each number of sequences gives one packing, in which the rows are spread evenly. Several
        numbers are tried, and the packing with the fewest tokens, including padding, is returned.
        """
        longest = max(self.lengths[row] for row in rows)
        limit = min(limit, 2 * longest)
        # With this many sequences, each would be about as long as the longest row.
        num_sequences = self._tokens(rows) // longest
        # First try fewer and longer sequences, down to half as many, in `_WAYS_TO_PACK` strides.
        stride = max(1, num_sequences // (2 * _WAYS_TO_PACK))
        counts_to_try = range(num_sequences, num_sequences // 2, -stride)
        packings = [self._balanced(rows, count) for count in counts_to_try]
        fitting = [packing for packing in packings if self._width(packing) <= limit]
        if fitting:
            return min(fitting, key=self._padded_tokens)
        # None of them fits, so add sequences until they are short enough.
        while True:
            num_sequences = min(num_sequences + stride, len(rows))
            packing = self._balanced(rows, num_sequences)
            if self._width(packing) <= limit:
                return packing

    def _width(self, sequences: list[list[int]]) -> int:
        """Returns the length of the longest sequence, to which the others are padded."""
        return max(map(self._tokens, sequences))

    def _padded_tokens(self, sequences: list[list[int]]) -> int:
        return len(sequences) * self._width(sequences)

    def _tokens(self, rows: list[int]) -> int:
        return sum(self.lengths[row] for row in rows)


@dataclass(frozen=True)
class GivenBatches(StepPlan):
    """A plan whose batches are given instead of shuffled."""

    batches: Sequence[list[int]] = ()
    """The rows of each step. Every epoch takes them in this order."""

    @property
    def steps_per_epoch(self) -> int:
        return len(self.batches)

    @property
    def num_steps(self) -> int:
        return max(1, round(self.epochs * len(self.batches)))

    def rows(self, step: int) -> list[int]:
        return self.batches[step % len(self.batches)]


@dataclass(frozen=True, kw_only=True)
class GroupedRows(StepPlan):
    """A plan that shuffles groups of rows with a common prefix instead of single rows, so that a
    step computes the prefix once for the whole group."""

    prefixes: Keys
    """Checksums of increasingly long prefixes of each row, which show the rows that begin alike."""
    group_size: int
    """The maximum number of rows in a group."""

    def _order_of(self, epoch: int, bounds: list[int]) -> npt.NDArray[np.int64]:
        return grouped_order(self.prefixes, bounds, self.group_size, [self.seed, epoch])


def plan_steps(
    lengths: Sequence[int],
    settings: TrainSettings,
    batch: npt.NDArray[np.int32] | None,
    prefixes: Keys | None = None,
) -> StepPlan:
    """Returns the plan for rows of these lengths. `batch` has each row's batch number, if the rows
    have such numbers. `settings.prefix_group_size` takes effect only if `prefixes` are given."""
    if batch is None and prefixes is not None and settings.prefix_group_size > 1:
        return GroupedRows(
            lengths,
            batch_size=settings.batch_for(),
            epochs=settings.epochs,
            seed=settings.seed,
            prefixes=prefixes,
            group_size=settings.prefix_group_size,
        )
    if batch is None:
        return StepPlan.of(lengths, settings)
    batches = [np.flatnonzero(batch == number).tolist() for number in np.unique(batch)]
    return GivenBatches(lengths, max(map(len, batches)), settings.epochs, settings.seed, batches)


def balanced(costs: Mapping[int, float], parts: int) -> list[list[int]]:
    """Divides the keys of `costs` into `parts` lists of about equal cost. Starting with the
    costliest key, each key goes to the list with the lowest cost so far (LPT rule, Graham 1969)."""
    loads: list[list[int]] = [[] for _ in range(parts)]
    heap = [(0.0, part) for part in range(parts)]
    for key in sorted(costs, key=lambda key: (-costs[key], key)):
        cost, part = heap[0]
        loads[part].append(key)
        heapq.heapreplace(heap, (cost + costs[key], part))
    return loads


def pairs_per_token(config: Any) -> float:
    """Returns how many attention scores cost as much in training as one token's matrix products.

    Counted in operations, that number is about three times the hidden size for SmolLM2 and Qwen3.
    The hidden size has a floor here, because narrower models are not faster in proportion.
    """
    return 3.0 * max(512, int(config.get_text_config().hidden_size))


def learning_rate(step: int, num_steps: int, settings: TrainSettings, min_warmup: int = 0) -> float:
    """Returns the learning rate of `step`, counted from 0. A linear warm-up is followed by the
    schedule. The cosine and linear schedules reach 0 just after the last step."""
    warmup = max(warmup_steps(num_steps, settings), min_warmup)
    if step < warmup:
        return settings.learning_rate * (step + 1) / warmup
    if settings.schedule == "constant":
        return settings.learning_rate
    progress = (step - warmup) / max(1, num_steps - warmup)
    if settings.schedule == "linear":
        return settings.learning_rate * (1 - progress)
    return settings.learning_rate * 0.5 * (1 + math.cos(math.pi * progress))


def warmup_steps(num_steps: int, settings: TrainSettings) -> int:
    """Returns the number of warm-up steps. Raises InputError if no step is left at the full
    rate."""
    steps = math.ceil(settings.warmup_ratio * num_steps)
    if steps < num_steps:
        return steps
    if num_steps == 1 and settings.warmup_ratio < 1:
        return 0
    raise InputError(
        f"train.warmup_ratio={settings.warmup_ratio:g} warms up for {steps} of {num_steps} steps, "
        "which leaves no step at the full learning rate; lower train.warmup_ratio, or raise "
        "train.epochs"
    )
