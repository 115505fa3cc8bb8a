"""Stands for torch's `varlen_attn`, which has a kernel only for GPUs."""

from contextlib import contextmanager
from itertools import pairwise
from unittest.mock import patch

import torch
from torch.utils._python_dispatch import _disable_current_modes

from haloforge.train import attention, resident_policy


def plain_varlen_attn(query, key, value, query_bounds, key_bounds, scale, window):
    """What FlashAttention documents: each sequence by itself, with its last query at its last key,
    and `window` earlier keys unless that is -1."""
    outputs, groups = [], query.shape[1] // key.shape[1]
    sequences = zip(pairwise(query_bounds), pairwise(key_bounds), strict=True)
    for (start, end), (key_start, key_end) in sequences:
        keys, values = (x[key_start:key_end].repeat_interleave(groups, 1) for x in (key, value))
        scores = torch.einsum("qhd,khd->hqk", query[start:end], keys) * scale
        distance = torch.arange(start - end, 0)[:, None] - torch.arange(key_start - key_end, 0)
        hidden = (distance < 0) | ((distance > window) & (window >= 0))
        weights = scores.masked_fill(hidden, -torch.inf).softmax(-1)
        outputs.append(torch.einsum("hqk,khd->qhd", weights, values))
    return torch.cat(outputs)


class OneKernel(torch.autograd.Function):
    """Hides the reference's operations from modes that count them or their memory, and saves only
    what the real kernel saves."""

    @staticmethod
    def forward(context, query, key, value, *rest):
        with _disable_current_modes():
            output = plain_varlen_attn(query, key, value, *rest)
        context.save_for_backward(query, key, value)
        context.rest = rest
        return output.clone()

    @staticmethod
    def backward(context, gradient):
        saved = context.saved_tensors
        with _disable_current_modes(), torch.enable_grad():
            inputs = [each.detach().requires_grad_() for each in saved]
            output = plain_varlen_attn(*inputs, *context.rest)
            gradients = torch.autograd.grad(output, inputs, gradient)
        return *(each.clone() for each in gradients), *(None for _ in context.rest)


@contextmanager
def gpu_path():
    """In this block a trainer on the CPU takes the path of a GPU, even in fp32. Yields a list that
    gets the number of keys of each call of the kernel."""
    calls = []

    def varlen_attn(query, key, value, cu_q, cu_k, max_q, max_k, *, scale, window_size, enable_gqa):
        with _disable_current_modes():
            assert cu_q.dtype == cu_k.dtype == torch.int32 and enable_gqa and window_size[1] == 0
            assert (max_q, max_k) == (cu_q.diff().max(), cu_k.diff().max())
            bounds = cu_q.tolist(), cu_k.tolist()
        assert (bounds[0][-1], bounds[1][-1]) == (len(query), len(key)) and key.shape == value.shape
        calls.append(len(key))
        scale = scale or query.shape[-1] ** -0.5
        return OneKernel.apply(query, key, value, *bounds, scale, window_size[0])

    def in_any_dtype(config, dtype):
        return attention.may_use_varlen(config, torch.bfloat16)

    with (
        patch.object(attention, "varlen_attn", varlen_attn),
        patch.object(resident_policy, "is_gpu", lambda device: True),
        patch.object(resident_policy, "may_use_varlen", in_any_dtype),
    ):
        yield calls
