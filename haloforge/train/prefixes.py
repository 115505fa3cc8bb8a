"""Computes a prefix that several rows share, such as a group's prompt, only once.

The rows are sorted, and each row adds to a sequence only the tokens after its common prefix with
the previous row. The sequence is then a prefix tree in depth-first order. A token attends to its
ancestors, and keeps the position that it has in its rows. Losses and gradients are the same as for
separate rows.

For example, the rows `A B C` and `A B D` become the sequence `A B C D` with the positions 0, 1, 2
and 2. `D` attends to `A` and `B`, but not to `C`.
"""

from collections.abc import Sequence
from typing import Any, NamedTuple

import numpy as np
import numpy.typing as npt
import torch

from haloforge.model.architecture import layer_configs
from haloforge.train.examples import Examples
from haloforge.train.grouping import common_length
from haloforge.train.plan import StepPlan, pairs_per_token
from haloforge.train.settings import MICRO_BATCH_TOKENS, TrainSettings
from haloforge.train.transfer import to_device

Indices = npt.NDArray[np.int64]
MicroBatches = list[list[list[list[int]]]]
"""The indices of the training examples of one step, as `[worker][micro-batch][sequence][row]`."""
Row = tuple[npt.NDArray[np.int32], npt.NDArray[np.bool_]]
"""The token ids of a row, and a mask of its trained tokens, which are those with a loss."""

_MAX_TOKEN_FRACTION = 0.8  # Trees are used only if they save at least a fifth of the tokens.
_NUM_SIZE_LIMITS = 8  # This many limits on the size of a tree are tried.
_UNLIMITED_WINDOW = 2**31  # This stands for the window of a model whose config sets no limit.
# Model configs use these keys to limit how far back a token may attend.
_WINDOW_CONFIG_KEYS = (
    "sliding_window",
    "attention_chunk_size",
    "window_size",
    "max_position_embeddings",
)


class PrefixTree(list[int]):
    """A list of the indices of the rows that form one prefix tree, sorted by their tokens.

    A plain list of row indices stands for rows that are concatenated in full. This subclass adds no
    behaviour. Its type tells the loss that these rows share the tokens of their common prefixes.
    """


class SortedRows(NamedTuple):
    """Rows that are sorted by their tokens, so that rows with a common prefix are adjacent."""

    rows: list[int]
    lengths: npt.NDArray[np.int32]
    """The number of tokens in each row."""
    shared: Indices
    """The number of leading tokens that each row has in common with the previous row."""

    @classmethod
    def of(cls, examples: Examples, rows: Sequence[int]) -> "SortedRows":
        ids = {row: examples.row(row)[0] for row in rows}
        rows = sorted(rows, key=lambda row: (ids[row].tobytes(), row))
        return cls(rows, examples.length[rows], _shared_lengths([ids[row] for row in rows]))

    def spans(self, limit: int, start: int, end: int) -> list[tuple[int, int]]:
        """Divides the rows from `start` to `end` into trees of at most `limit` tokens."""
        spans = _spans(self.lengths[start:end], self.shared[start:end], limit)
        return [(start + first, start + after_last) for first, after_last in spans]


class Forest(NamedTuple):
    """A micro-batch of prefix trees, each padded to the size of the largest tree."""

    tokens: Indices
    """The token ids in depth-first order, [trees, tokens]."""
    positions: Indices
    """The position of each token within its rows, [trees, tokens]."""
    ends: Indices
    """For each token, the index after its last descendant, [trees, tokens]. A token's descendants
    follow it directly."""
    sources: Indices
    """For each trained token of each row, the flat index of the token before it, whose logits
    predict it."""
    targets: Indices
    """The ids of the trained tokens of all rows."""

    @classmethod
    def of(cls, trees: Sequence[Sequence[Row]]) -> "Forest":
        shared = [_shared_lengths([ids for ids, _ in tree]) for tree in trees]
        tree_sizes = []
        for tree, shared_in_tree in zip(trees, shared, strict=True):
            tokens_in_rows = sum(len(ids) for ids, _ in tree)
            tree_sizes.append(tokens_in_rows - int(shared_in_tree.sum()))
        width = max(tree_sizes)
        tokens, positions = np.zeros((2, len(trees), width), np.int64)
        # With these initial ends, a padding token attends only to itself.
        ends = np.tile(np.arange(1, width + 1), (len(trees), 1))
        sources = []
        targets = []
        for number, tree in enumerate(trees):
            # `token_indices` holds the indices of the current row's tokens within the tree.
            token_indices = np.zeros(0, np.int64)
            size = 0
            for (ids, trained), common in zip(tree, shared[number], strict=True):
                new_indices = np.arange(size, size + len(ids) - common)
                token_indices = np.concatenate([token_indices[:common], new_indices])
                size += len(new_indices)
                tokens[number, token_indices] = ids
                positions[number, token_indices] = np.arange(len(ids))
                ends[number, token_indices] = size
                next_is_trained = trained[1:]
                source_indices = token_indices[:-1][next_is_trained]
                sources.append(number * width + source_indices)
                targets.append(ids[1:][next_is_trained].astype(np.int64))
        return cls(tokens, positions, ends, np.concatenate(sources), np.concatenate(targets))

    def attention_mask(self, device: torch.device, dtype: torch.dtype) -> torch.Tensor:
        """Returns the mask that is added to the attention scores, [trees, 1, queries, keys]."""
        ends = to_device(self.ends, device)
        keys = torch.arange(ends.shape[1], device=device)
        queries = keys[:, None]
        key_ends = ends[:, None, None, :]
        # A key is masked if it comes after the query, or if the query is not among its descendants.
        is_masked = (keys > queries) | (key_ends <= queries)
        mask = torch.zeros_like(is_masked, dtype=dtype)
        return mask.masked_fill_(is_masked, torch.finfo(dtype).min)


def attention_window(config: Any) -> int:
    """Returns the smallest attention window of any layer of the model, in tokens."""
    windows = (
        getattr(layer, name, None)
        for layer in layer_configs(config)
        for name in _WINDOW_CONFIG_KEYS
    )
    sizes = (each for each in windows if isinstance(each, int) and each > 0)
    return min(sizes, default=_UNLIMITED_WINDOW)


def _limits(config: Any, settings: TrainSettings) -> tuple[int, int]:
    """Returns the usual and the maximum number of tokens in a tree.

    The usual size has room for at most two rows of the maximum length, because attention costs more
    in a larger tree. A tree must fit into a micro-batch. It must also fit into the model's
    attention window, because the tree's mask replaces the mask that would enforce that window.
    """
    usual = MICRO_BATCH_TOKENS["gpu"]
    maximum = min(settings.micro_batch_tokens or usual, attention_window(config))
    return min(usual, 2 * settings.max_length), maximum


def as_trees(
    examples: Examples, packed: MicroBatches, settings: TrainSettings, config: Any
) -> MicroBatches:
    """Returns the rows of `packed` as micro-batches of trees with a dense mask, or `packed` itself
    if that is cheaper. `packed` is the ordinary layout of a step, in which rows are concatenated in
    full. `config` is the model's transformers config."""
    rows = [row for worker in packed for batch in worker for sequence in batch for row in sequence]
    rows, lengths, shared = SortedRows.of(examples, rows)
    longest = int(lengths.max())
    distinct_tokens = int(lengths.sum() - shared.sum())
    usual, maximum = _limits(config, settings)
    if longest > maximum or distinct_tokens > _MAX_TOKEN_FRACTION * lengths.sum():
        return packed
    # This many attention scores cost as much as the matrix products of one token.
    scores_per_token = pairs_per_token(config)
    best = packed
    best_cost = _cost_of_slowest_worker(packed, examples.lengths(), scores_per_token, masked=False)
    largest_limit = min(max(usual, 2 * longest), maximum, distinct_tokens)
    num_workers = len(packed)
    # Smaller trees repeat more prompts, but are divided more evenly among the workers.
    num_limits = _NUM_SIZE_LIMITS if num_workers > 1 else 1
    for limit in np.linspace(largest_limit, longest, num_limits, endpoint=False):
        spans = _spans(lengths, shared, int(limit))
        # The first row of a tree shares nothing.
        tree_sizes = [
            int(lengths[start:end].sum() - shared[start + 1 : end].sum()) for start, end in spans
        ]
        assigned = _assign_to_workers(tree_sizes, num_workers, settings, scores_per_token)
        cost = _cost_of_slowest_worker(assigned, tree_sizes, scores_per_token, masked=True)
        if cost < best_cost:
            trees: list[list[int]] = [PrefixTree(rows[start:end]) for start, end in spans]
            best = _with_trees(assigned, trees)
            best_cost = cost
    return best


def _with_trees(assigned: MicroBatches, trees: list[list[int]]) -> MicroBatches:
    """Replaces each sequence of `assigned`, which holds the index of one tree, with that tree."""
    result = []
    for batches_of_worker in assigned:
        result.append([[trees[sequence[0]] for sequence in batch] for batch in batches_of_worker])
    return result


def _assign_to_workers(
    tree_sizes: list[int], num_workers: int, settings: TrainSettings, scores_per_token: float
) -> MicroBatches:
    """Divides trees into each worker's micro-batches, by planning one step in which every tree
    counts as a row. Each sequence of the result therefore holds the index of one tree."""
    plan = StepPlan(tree_sizes, len(tree_sizes), epochs=1, seed=0)
    # A tree's dense mask computes twice as many attention scores as causal attention does.
    return plan.micro_batches(
        step=0, num_workers=num_workers, settings=settings, packed=False, pairs=scores_per_token / 2
    )


def _cost_of_slowest_worker(
    batches: MicroBatches, lengths: Sequence[int], scores_per_token: float, masked: bool
) -> float:
    """Returns the cost of the slowest worker in tokens, including padding and attention. `masked`
    says that every micro-batch has a dense mask."""

    def cost(batch: list[list[int]]) -> float:
        width = max((sum(lengths[row] for row in sequence) for sequence in batch), default=0)
        has_dense_mask = masked or any(len(sequence) > 1 for sequence in batch)
        # Without a mask, causal attention computes only half the scores.
        keys_per_query = width if has_dense_mask else width / 2
        return len(batch) * width * (1 + keys_per_query / scores_per_token)

    return max(sum(map(cost, worker)) for worker in batches)


def _shared_lengths(rows: Sequence[npt.NDArray[np.int32]]) -> Indices:
    """Returns the number of leading tokens that each row has in common with the previous row."""
    shared = np.zeros(len(rows), np.int64)
    for number in range(1, len(rows)):
        shared[number] = common_length(rows[number - 1], rows[number])
    return shared


def _spans(lengths: npt.NDArray[np.int32], shared: Indices, limit: int) -> list[tuple[int, int]]:
    """Divides the rows into trees of at most `limit` tokens, and returns each tree's start and end.

    The first row of a tree must repeat the tokens that it shares with the previous row. The
    division minimizes these repeated tokens by dynamic programming: the best division of the first
    `end` rows is the best division of some earlier rows, plus one tree with the rest.
    """
    new_tokens_before = np.concatenate([[0], np.cumsum(lengths - shared)])
    # `repeated[end]` is the fewest repeated tokens in any division of the rows before `end`, and
    # `starts[end]` is the first row of the last tree in that division.
    repeated = np.zeros(len(new_tokens_before), np.int64)
    starts = [0]
    first = 0
    for end in range(1, len(new_tokens_before)):
        # `first` is the earliest row at which a tree that ends at `end` may start within the limit.
        while new_tokens_before[end] - new_tokens_before[first] + shared[first] > limit:
            first += 1
        costs = repeated[first:end] + shared[first:end]
        starts.append(first + int(costs.argmin()))
        repeated[end] = costs.min()
    # Read the best division of all rows, from its last tree back to its first.
    spans = []
    end = len(lengths)
    while end:
        spans.append((starts[end], end))
        end = starts[end]
    return spans[::-1]
