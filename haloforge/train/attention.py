"""Computes attention over packed rows and prefix trees, skipping what is masked anyway.

In a prefix tree, rows also share the tokens of a common prefix (see `prefixes.py`). A
token may attend only to the earlier tokens of its own row, which are called its
ancestors.

A mask for a whole sequence makes PyTorch compute the score of every pair of tokens, and rules out
FlashAttention. There are two ways around that:

- On a GPU, one call of `varlen_attn` computes a whole layer.
- Otherwise attention is computed in blocks, by the SDPA function of transformers. A long row gets
  one causal call without a mask, and short rows share a small masked call.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from functools import partial
from itertools import pairwise
from typing import Any, NamedTuple

import numpy as np
import numpy.typing as npt
import torch
from torch import Tensor
from torch.nn.attention.varlen import varlen_attn
from torch.nn.functional import pad
from torch.utils.checkpoint import checkpoint
from transformers import AttentionInterface, AttentionMaskInterface, masking_utils
from transformers.integrations.sdpa_attention import (
    repeat_kv,
    sdpa_attention_forward,
    use_gqa_in_sdpa,
)
from transformers.masking_utils import find_packed_sequence_indices, sdpa_mask

from haloforge.train.transfer import to_device

Indices = npt.NDArray[np.int64]

BLOCK_TOKENS = {"gpu": 1024, "cpu": 256}
"""The maximum number of queries in a masked block. A GPU needs larger blocks to stay busy."""
# This window is longer than any sequence, so it stands for a layer without a sliding window.
_NO_WINDOW = 2**31
_TOKEN_AXIS = 2  # Queries, keys and values have the shape [1, heads, tokens, size].
_MAX_KEYS_PER_TOKEN = 8
"""`varlen_attn` needs a copy of a shared prompt's keys for each completion. If that makes more keys
than this for each token, blocks need far less memory, and are used instead."""


class AttentionBlock(NamedTuple):
    """The tokens from `start` to `end`, whose attention is computed in one call."""

    start: int
    end: int
    context: Indices
    """The indices of the earlier tokens that the block also attends to."""
    is_causal: bool
    """Whether the block is part of a single row and needs no mask."""

    @property
    def pairs(self) -> float:
        """The number of attention scores that are computed for the block. A causal call computes a
        triangle over all keys, and a masked call computes a rectangle."""
        queries = self.end - self.start
        keys = queries + len(self.context)
        return keys**2 / 2 if self.is_causal else queries * keys


class Layout(NamedTuple):
    """The structure of one sequence of packed rows or prefix trees."""

    positions: Indices
    """The position of each token within its row."""
    ends: Indices
    """For each token, the index after the last token that attends to it. Trees are stored in
    depth-first order, so every token between the two attends to it."""
    block_tokens: int
    """The maximum number of queries in a masked block."""
    varlen: bool = False
    """Whether to use `varlen_attn` instead of blocks."""

    def branches(self) -> list[tuple[int, int]]:
        """Returns the start and end of each run of tokens with consecutive positions.

        The positions 0 1 2 2 3 0 1 have three branches: a row, the end of a row that shares two
        tokens with it, and a new row.
        """
        later_starts = np.flatnonzero(np.diff(self.positions) != 1) + 1
        return list(pairwise([0, *map(int, later_starts), len(self.positions)]))

    def keys_per_token(self, window: int) -> float:
        """Returns the number of keys for each token, if every branch has a copy of its context."""
        starts = [start for start, _ in self.branches()]
        copies = np.minimum(self.positions[starts], window - 1).sum()
        return 1 + float(copies) / len(self.positions)

    def blocks(self, window: int = _NO_WINDOW) -> list[AttentionBlock]:
        """Returns the blocks for a layer in which a token sees at most `window` tokens, including
        itself."""
        positions = self.positions
        size = self.block_tokens
        blocks: list[AttentionBlock] = []
        for start, end in self.branches():
            # A causal call also computes the attention within its context, so it is used only if
            # the context is shorter than the branch.
            context_length = positions[start]
            is_long = end - start > max(size // 2, context_length)
            row_fits_window = positions[end - 1] < window
            if is_long and row_fits_window:
                blocks.append(
                    AttentionBlock(start, end, self.context(start, window), is_causal=True)
                )
            elif self._fits_last_block(blocks, start, end, window):
                blocks[-1] = blocks[-1]._replace(end=end)
            else:
                for first in range(start, end, size):
                    context = self.context(first, window)
                    blocks.append(
                        AttentionBlock(first, min(first + size, end), context, is_causal=False)
                    )
        return blocks

    def mask(self, block: AttentionBlock, window: int, device: torch.device) -> Tensor:
        """Returns which keys each query of the block sees, [1, 1, queries, keys]."""
        indices = np.concatenate([block.context, np.arange(block.start, block.end)])
        columns = np.stack([indices, self.ends[indices], self.positions[indices]])
        key_indices, key_ends, key_positions = to_device(columns, device)
        # The queries are the keys after the context. They form a column, so each comparison below
        # gives a matrix of [queries, keys].
        query_indices = key_indices[len(block.context) :, None]
        query_positions = key_positions[len(block.context) :, None]
        is_ancestor = (key_indices <= query_indices) & (query_indices < key_ends)
        is_in_window = key_positions > query_positions - window
        return (is_ancestor & is_in_window)[None, None]

    def context(self, token: int, window: int) -> Indices:
        """Returns the indices of the token's ancestors that lie within the window."""
        ancestors = np.flatnonzero(self.ends[:token] > token)
        num_visible = window - 1  # The token itself takes one place in the window.
        return ancestors[max(0, len(ancestors) - num_visible) :]

    def _fits_last_block(
        self, blocks: list[AttentionBlock], start: int, end: int, window: int
    ) -> bool:
        """Returns whether the last block has room for the branch from `start` to `end`, and already
        has all the context that the branch needs."""
        if not blocks or blocks[-1].is_causal or end - blocks[-1].start > self.block_tokens:
            return False
        # A branch that starts a row needs no context. Any other branch has its ancestors in the
        # block or in the block's context, unless the window has cut that context short.
        starts_row = self.positions[start] == 0
        has_whole_context = self.positions[blocks[-1].start] < window
        return bool(starts_row or has_whole_context)


class _BlockMask:
    """An object that a layer gets in place of its attention mask, and that computes attention block
    by block. As the layer's argument, it is still there when gradient checkpointing runs the layer
    again."""

    def __init__(self, layout: Layout, window: int, device: torch.device) -> None:
        blocks = layout.blocks(window)
        self._sizes = [block.end - block.start for block in blocks]
        self._contexts = [to_device(block.context, device) for block in blocks]
        self._masks = [None if b.is_causal else layout.mask(b, window, device) for b in blocks]

    def attend(
        self, module: Any, query: Tensor, key: Tensor, value: Tensor, **options: Any
    ) -> Tensor:
        """Computes attention by calling SDPA once for each block. It takes tensors of
        [1, heads, tokens, size], and returns [1, tokens, heads, size]."""
        sdpa = partial(_sdpa, module, **options)
        outputs = []
        # Each tensor is split once, because every slice would get a gradient of the full size.
        queries = query.split(self._sizes, _TOKEN_AXIS)
        keys = key.split(self._sizes, _TOKEN_AXIS)
        values = value.split(self._sizes, _TOKEN_AXIS)
        for number, block_tensors in enumerate(zip(queries, keys, values, strict=True)):
            arguments = (sdpa, number, *block_tensors, key, value)
            # Without checkpointing, autograd would keep a long prompt's keys once for every block.
            # Those copies are accepted only if the context is at most a quarter of the block.
            has_long_context = 4 * len(self._contexts[number]) > self._sizes[number]
            if has_long_context:
                output = checkpoint(self._attend_block, *arguments, use_reentrant=False)
            else:
                output = self._attend_block(*arguments)
            outputs.append(output)
        return torch.cat(outputs, 1) if len(outputs) > 1 else outputs[0]

    def _attend_block(
        self,
        sdpa: Any,
        number: int,
        query: Tensor,
        key: Tensor,
        value: Tensor,
        all_keys: Tensor,
        all_values: Tensor,
    ) -> Tensor:
        """Computes the attention of one block. `query`, `key` and `value` hold only the block's
        tokens. Its context is taken from `all_keys` and `all_values`, which hold all tokens."""
        context = self._contexts[number]
        mask = self._masks[number]
        context_length = len(context)
        if context_length:
            key = torch.cat([all_keys.index_select(_TOKEN_AXIS, context), key], _TOKEN_AXIS)
            value = torch.cat([all_values.index_select(_TOKEN_AXIS, context), value], _TOKEN_AXIS)
        is_causal = mask is None
        if is_causal and context_length:
            # A causal call needs as many queries as keys, so the context gets dummy queries, whose
            # outputs are dropped.
            padded_query = pad(query, (0, 0, context_length, 0))
            output = sdpa(padded_query, key, value, None)[0]
            return output[:, context_length:]
        return sdpa(query, key, value, mask)[0]


class _VarlenMask:
    """Like `_BlockMask`, but it computes attention in one call of `varlen_attn`.

    Each branch is one sequence of that call. Its queries are its own tokens, and its keys are its
    ancestors followed by its own tokens. The kernel aligns the last query with the last key.
    """

    def __init__(self, layout: Layout, window: int, device: torch.device) -> None:
        self._earlier_keys = -1 if window == _NO_WINDOW else window - 1
        branches = layout.branches()
        keys = [
            np.append(layout.context(start, window), np.r_[start:end]) for start, end in branches
        ]
        query_counts = [end - start for start, end in branches]
        key_counts = [len(each) for each in keys]
        self._bounds = [
            to_device(np.cumsum([0, *counts], dtype=np.int32), device)
            for counts in (query_counts, key_counts)
        ]
        self._longest = [max(query_counts), max(key_counts)]
        # Packed rows share nothing, so their keys are already in place.
        self._keys = None if key_counts == query_counts else to_device(np.concatenate(keys), device)
        self._keys_per_token = layout.keys_per_token(window)

    def attend(
        self, module: Any, query: Tensor, key: Tensor, value: Tensor, **options: Any
    ) -> Tensor:
        """Takes tensors of [1, heads, tokens, size], and returns [1, tokens, heads, size]."""
        attend = partial(self._attend, options.get("scaling"))
        # The copied keys are kept for the backward pass only if they are no larger than the
        # queries, which the estimate of memory allows for.
        if self._keys_per_token * key.shape[1] > query.shape[1] + key.shape[1]:
            return checkpoint(attend, query, key, value, use_reentrant=False)
        return attend(query, key, value)

    def _attend(self, scale: float | None, query: Tensor, key: Tensor, value: Tensor) -> Tensor:
        size = value.shape[-1]
        if size < key.shape[-1]:  # The values of latent attention are too narrow for the kernel.
            value = pad(value, (0, key.shape[-1] - size))
        query, key, value = (each.squeeze(0).transpose(0, 1) for each in (query, key, value))
        if self._keys is not None:
            key = key.index_select(0, self._keys)
            value = value.index_select(0, self._keys)
        output = varlen_attn(
            query,
            key,
            value,
            *self._bounds,
            *self._longest,
            scale=scale,
            window_size=(self._earlier_keys, 0),
            enable_gqa=True,
        )
        return output[None, ..., :size]


_layout: ContextVar[Layout | None] = ContextVar("layout", default=None)


@contextmanager
def attending(layout: Layout | None) -> Iterator[None]:
    """Makes forward passes in this context compute attention as `layout` says, unless it is
    None. Check first with `supports_prefix_trees` that the model supports this."""
    AttentionMaskInterface.register("sdpa", _make_mask)
    AttentionInterface.register("sdpa", _attend)
    masking_utils.find_packed_sequence_indices = _find_packed_rows
    token = _layout.set(layout)
    try:
        yield
    finally:
        _layout.reset(token)


def may_attend_in_blocks(config: Any) -> bool:
    """Returns whether a loaded model's config allows attention in blocks. Chunked attention does
    not, because transformers describes its chunks in the same way as a sliding window."""
    text = config.get_text_config()
    return text._attn_implementation == "sdpa" and not getattr(text, "attention_chunk_size", None)


def may_use_varlen(config: Any, dtype: torch.dtype) -> bool:
    """Returns whether `varlen_attn` may suit a model. Its kernel has no dropout and no fp32."""
    text = config.get_text_config()
    has_dropout = any(getattr(text, name, 0) for name in ("attention_dropout", "attn_pdrop"))
    return dtype != torch.float32 and not has_dropout


def _find_packed_rows(position_ids: Tensor) -> Tensor | None:
    """Replaces the search of transformers for packed rows, which waits for the GPU. A layout
    already knows its rows."""
    return find_packed_sequence_indices(position_ids) if _layout.get() is None else None


def _make_mask(*arguments: Any, **options: Any) -> Any:
    """Replaces the function of transformers that builds SDPA's mask. While a layout is set, it
    returns an object that computes attention for that layout instead."""
    layout = _layout.get()
    if layout is None:
        return sdpa_mask(*arguments, **options)
    window = options.get("local_size") or _NO_WINDOW
    use_varlen = layout.varlen and layout.keys_per_token(window) <= _MAX_KEYS_PER_TOKEN
    return (_VarlenMask if use_varlen else _BlockMask)(layout, window, options["device"])


def _attend(
    module: Any,
    query: Tensor,
    key: Tensor,
    value: Tensor,
    attention_mask: Any,
    *arguments: Any,
    **options: Any,
) -> Any:
    """Replaces the SDPA function of transformers. A layout's mask computes attention itself."""
    if isinstance(attention_mask, _BlockMask | _VarlenMask) and not arguments:
        return attention_mask.attend(module, query, key, value, **options), None
    return _sdpa(module, query, key, value, attention_mask, *arguments, **options)


def _sdpa(
    module: Any,
    query: Tensor,
    key: Tensor,
    value: Tensor,
    mask: Any,
    *arguments: Any,
    **options: Any,
) -> Any:
    """Calls the SDPA function of transformers, avoiding the cases in which PyTorch would fall back
    to a kernel that keeps all scores in memory."""
    size = value.shape[-1]
    if size < key.shape[-1]:
        # Latent attention has narrow values, but FlashAttention needs them as wide as the keys.
        value = pad(value, (0, key.shape[-1] - size))
        output, weights = _sdpa(module, query, key, value, mask, *arguments, **options)
        return output[..., :size], weights
    # On a GPU, only FlashAttention shares keys between heads, and it does not support fp32.
    if query.dtype == torch.float32 and not query.is_cpu and use_gqa_in_sdpa(mask, key, value):
        groups = query.shape[1] // key.shape[1]
        key = repeat_kv(key, groups)
        value = repeat_kv(value, groups)
    return sdpa_attention_forward(module, query, key, value, mask, *arguments, **options)
