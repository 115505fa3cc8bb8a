"""Saves time in a CPU engine by skipping the duplicate rows of a batch.

The samples of a problem each recompute the end of its prompt, because vLLM's cache shares only
whole blocks. They also often begin with the same tokens. Each such row costs time on a CPU, whereas
a decoding GPU mostly waits for the weights. Rows are compared by value, so sharing cannot mix up
two sequences.
"""

from collections.abc import Callable, Iterator
from typing import Any

import numpy as np
import torch
from torch import Tensor, nn

# A gated MLP is recognized by the names of its submodules. Most model families use the first set of
# names, and IBM's Granite 4 models use the second.
_GATED_MLPS = (
    {"gate_up_proj", "act_fn", "down_proj"},
    {"input_linear", "act_fn", "output_linear"},
)
# Rows are compared as arrays of 64-bit words, each of which has this many bytes.
_WORD_BYTES = 8
# The hash that finds equal rows covers only this many of a row's leading 64-bit words.
_NUM_HASHED_WORDS = 8
_MIN_SAVING = 0.1
"""Sharing copies the batch, so it is skipped unless at least this fraction of rows repeats."""


def share_equal_rows(model: Any) -> None:
    """Patches a vLLM model so that its row-wise layers skip duplicate rows.

    The model must have no LoRA layers, because they choose the adapter by a row's position. It must
    not use tensor parallelism, because the shards could disagree on which rows are equal.
    """
    for layer in _row_wise_layers(model):
        layer.forward = once_per_row(layer.forward)
    model.compute_logits = once_per_row(model.compute_logits)


def _row_wise_layers(module: nn.Module) -> Iterator[nn.Module]:
    """Yields the outermost layers in which each output row depends only on the same input row."""
    from vllm.model_executor.layers.linear import LinearBase

    children = dict(module.named_children())
    if isinstance(module, LinearBase) or set(children) in _GATED_MLPS:
        yield module
    else:
        for child in children.values():
            yield from _row_wise_layers(child)


def once_per_row(function: Callable[..., Any]) -> Callable[..., Any]:
    """Wraps a row-wise `function` so that it computes each distinct row only once. The function
    must return a tensor, or a tensor and a bias."""

    def shared(*args: Any, **kwargs: Any) -> Any:
        deduplicated = _distinct_rows(args[0]) if len(args) == 1 and not kwargs else None
        if deduplicated is None:
            return function(*args, **kwargs)
        distinct, indices = deduplicated
        output = function(distinct)
        if isinstance(output, tuple):
            values, *bias = output
            return values.index_select(0, indices), *bias
        return None if output is None else output.index_select(0, indices)

    return shared


def _distinct_rows(rows: Tensor) -> tuple[Tensor, Tensor] | None:
    """Returns the distinct rows, and the index of each original row among them. Returns None if too
    few rows are repeated, or if the tensor's layout is not supported.

    For example, the rows `A B A` give `A B` and the indices 0, 1 and 0.
    """
    if rows.dim() != 2 or min(rows.shape) < 2 or not rows.is_contiguous():
        return None
    row_bytes = rows.shape[1] * rows.element_size()
    if row_bytes % _WORD_BYTES != 0:
        return None
    words = rows.view(torch.uint8).numpy().view(np.int64)
    # The sum of a row's first few 64-bit words is a hash that tells nearly all rows apart. The full
    # comparison below finds the collisions.
    hashes = words[:, :_NUM_HASHED_WORDS].sum(axis=1)
    if len(set(hashes.tolist())) > (1 - _MIN_SAVING) * len(rows):
        return None
    _, first_with_hash, indices = np.unique(hashes, return_index=True, return_inverse=True)
    # A row that differs from the first row with its hash becomes a distinct row of its own.
    representatives = words[first_with_hash[indices]]
    collisions = np.flatnonzero((representatives != words).any(axis=1))
    indices[collisions] = len(first_with_hash) + np.arange(len(collisions))
    distinct = torch.from_numpy(np.concatenate([first_with_hash, collisions]))
    return rows.index_select(0, distinct), torch.from_numpy(indices)
