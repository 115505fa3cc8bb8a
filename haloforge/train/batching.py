"""Lays out the rows of a step as the cheapest micro-batches that the model computes exactly.

There are three ways to avoid wasted computation:

- Packing concatenates rows into one sequence, which saves padding.
- A prefix tree also holds the tokens of a common prefix, such as a prompt, only once.
- Attention in blocks, or by `varlen_attn`, skips the pairs of tokens that belong to different rows.
  A whole micro-batch can then be one long sequence, which is called a `FlatBatch`.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from itertools import groupby
from typing import Any, NamedTuple

import numpy as np

from haloforge.train.examples import Examples
from haloforge.train.plan import StepPlan, balanced, pairs_per_token
from haloforge.train.prefixes import MicroBatches, PrefixTree, SortedRows, as_trees
from haloforge.train.settings import MICRO_BATCH_TOKENS, TrainSettings

_NUM_TREE_LIMITS = 12  # The number of size limits that are tried for prefix trees.


class FlatBatch(list[list[int]]):
    """A micro-batch whose prefix trees form one sequence without padding. Its attention is computed
    in blocks of `block_tokens`, or with `varlen` in one call for each layer."""

    def __init__(self, trees: Iterable[list[int]], block_tokens: int, varlen: bool = False) -> None:
        super().__init__(trees)
        self.block_tokens = block_tokens
        self.varlen = varlen


class _SizedTree(NamedTuple):
    """A prefix tree with its number of distinct tokens, and its cost, which also counts
    attention."""

    rows: PrefixTree
    tokens: int
    cost: float


@dataclass(frozen=True)
class Batcher:
    """Builds micro-batches with the layouts that a model supports."""

    config: Any
    """The model's transformers config."""
    packs: bool = True
    """Whether rows may be concatenated into one sequence."""
    shares: bool = False
    """Whether rows may share their common prefix in a prefix tree."""
    block_tokens: int | None = None
    """The block size for attention in blocks, or None if the model does not support it."""
    varlen: bool = False
    """Whether the model can also use `varlen_attn`, with which a `FlatBatch` is always cheapest."""

    @property
    def attention(self) -> str:
        """How the attention of long rows is computed: `varlen`, `blocks` or `masks`."""
        if self.varlen:
            return "varlen"
        return "blocks" if self.block_tokens else "masks"

    def micro_batches(
        self, examples: Examples, plan: StepPlan, step: int, workers: int, settings: TrainSettings
    ) -> MicroBatches:
        """Returns each worker's micro-batches for `step`. All workers get the same number of
        micro-batches, so some may be empty."""
        rows = plan.rows(step)
        # Short rows are packed into sequences that fit one block, so one batched call is enough.
        # A packed sequence is at most twice as long as the longest row.
        longest_sequence = 2 * examples.length[rows].max()
        are_short = longest_sequence <= (self.block_tokens or 0)
        packs_short_rows = self.packs and are_short and not self.varlen
        if self.block_tokens and not packs_short_rows:
            return self._flat_batches(examples, rows, workers, settings)
        # The cost of one token without attention, measured in attention scores.
        scores_per_token = pairs_per_token(self.config)
        packed = plan.micro_batches(step, workers, settings, self.packs, scores_per_token)
        trees = as_trees(examples, packed, settings, self.config) if self.shares else packed
        sharing_is_cheaper = trees is not packed  # Otherwise `as_trees` returns `packed` itself.
        if self.block_tokens and sharing_is_cheaper:
            return self._flat_batches(examples, rows, workers, settings)
        return trees

    def _flat_batches(
        self, examples: Examples, rows: list[int], workers: int, settings: TrainSettings
    ) -> MicroBatches:
        """Returns each worker's `FlatBatch` list. Several limits on the size of a tree are tried,
        and the one with which the slowest worker finishes first is chosen."""
        # The rows are sorted by their tokens. `ordered.shared` counts the leading tokens that each
        # row has in common with the previous row.
        ordered = SortedRows.of(examples, rows)
        batch_limit = settings.micro_batch_tokens or MICRO_BATCH_TOKENS["gpu"]
        if settings.micro_batch_size:
            # This setting counts packed sequences, which hold at most twice the longest row.
            sequence_limit = min(batch_limit, 2 * int(ordered.lengths.max()))
            batch_limit = settings.micro_batch_size * sequence_limit
        # Smaller trees repeat more prompts, but are divided more evenly among the workers.
        distinct_tokens = int(ordered.lengths.sum() - ordered.shared.sum())
        largest = min(batch_limit, distinct_tokens)
        smallest = min(largest, ordered.lengths.min())
        tree_limits = np.geomspace(largest, smallest, _NUM_TREE_LIMITS).round().astype(int)
        candidates = []
        for tree_limit in tree_limits if workers > 1 else [batch_limit]:
            trees = self._trees(ordered, tree_limit)
            candidates.append(_divide_among_workers(trees, workers))
        trees_by_worker = min(candidates, key=_slowest_worker)
        batches_by_worker = [self._fill_batches(load, batch_limit) for load in trees_by_worker]
        num_batches = max(map(len, batches_by_worker))
        # Workers with fewer micro-batches get empty ones.
        return [batches + [[]] * (num_batches - len(batches)) for batches in batches_by_worker]

    def _trees(self, ordered: SortedRows, limit: int) -> list[_SizedTree]:
        """Returns trees of at most `limit` tokens. A longer row becomes a tree by itself."""
        is_within_limit = ordered.lengths <= limit
        # Each span is a range of the sorted rows that becomes one tree.
        spans: list[tuple[int, int]] = []
        row_indices = range(len(is_within_limit))
        for rows_fit, group in groupby(row_indices, key=lambda index: is_within_limit[index]):
            indices = list(group)
            if rows_fit:
                spans += ordered.spans(limit, indices[0], indices[-1] + 1)
            else:
                spans += [(index, index + 1) for index in indices]
        scores_per_token = pairs_per_token(self.config)
        trees = []
        for start, end in spans:
            lengths = ordered.lengths[start:end].astype(np.int64)
            # The first row of a tree has no previous row with which to share tokens.
            shared = np.append(0, ordered.shared[start + 1 : end])
            tokens = int((lengths - shared).sum())
            # The first n tokens of a row need about n**2 / 2 attention scores. Those of its shared
            # prefix have already been counted.
            scores = float((lengths**2 - shared**2).sum()) / 2
            cost = tokens + scores / scores_per_token
            trees.append(_SizedTree(PrefixTree(ordered.rows[start:end]), tokens, cost))
        return trees

    def _fill_batches(self, trees: Sequence[_SizedTree], limit: int) -> list[list[list[int]]]:
        """Puts each tree into the first micro-batch that has room for it."""
        assert self.block_tokens
        batches: list[list[list[int]]] = []
        free_tokens: list[int] = []  # The room that is left in each micro-batch.
        for tree in trees:
            with_room = (index for index, free in enumerate(free_tokens) if tree.tokens <= free)
            number = next(with_room, None)
            if number is None:
                number = len(batches)
                batches.append(FlatBatch([], self.block_tokens, self.varlen))
                free_tokens.append(limit)
            batches[number].append(tree.rows)
            free_tokens[number] -= tree.tokens
        return batches


def _divide_among_workers(trees: list[_SizedTree], workers: int) -> list[list[_SizedTree]]:
    """Returns each worker's trees, chosen so that the workers' total costs are about equal."""
    costs = {index: tree.cost for index, tree in enumerate(trees)}
    return [[trees[index] for index in indices] for indices in balanced(costs, workers)]


def _slowest_worker(loads: list[list[_SizedTree]]) -> float:
    """Returns the total cost of the worker that has the most work."""
    return max(sum(tree.cost for tree in load) for load in loads)


def sequence_tokens(examples: Examples, rows: list[int]) -> int:
    """Returns the number of tokens that are computed for a sequence, without padding."""
    shared = SortedRows.of(examples, rows).shared.sum() if isinstance(rows, PrefixTree) else 0
    return int(examples.length[rows].sum() - shared)
