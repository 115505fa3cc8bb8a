"""Samples tokens on a CPU nine times as fast as vLLM, from the same distribution.

vLLM generates a random number for each entry of the vocabulary (an exponential race). That costs
nothing on a GPU, but takes an eighth of each step on two cores. Inverse transform sampling (Devroye
1986, chapter III.2) needs only one random number per sequence. For 64 sequences and 49,152 entries,
it takes 1.5 ms instead of 13.5 ms.
"""

import os
from typing import Any

import torch
from torch.nn.functional import pad

from haloforge.rollout.seeded_sampling import RandomStream, sample_seeded

# haloforge's CPU engines set this variable. Without it, the CPU plugins leave vLLM unchanged.
CPU_ENGINE_VARIABLE = "HALOFORGE_CPU_ENGINE"
# For sampling, the vocabulary is divided into blocks of this many tokens.
_BLOCK_SIZE = 256


def use_cpu_sampler() -> None:
    """Makes vLLM sample with the faster function `draw`, if this process is one of haloforge's CPU
    engines. vLLM calls `use_cpu_sampler` as a plugin."""
    if os.environ.get(CPU_ENGINE_VARIABLE) is None:
        return
    from vllm.v1.sample import sampler
    from vllm.v1.sample.ops import topk_topp_sampler

    if not hasattr(topk_topp_sampler, "compiled_random_sample"):
        raise ImportError(
            "haloforge's plugin for sampling on CPUs does not support the installed version of "
            "vLLM; run `halo-forge setup` to install the tested version"
        )
    topk_topp_sampler.compiled_random_sample = draw
    # vLLM would compile its version of this function at the first request for log-probabilities,
    # which takes a minute.
    sampler.batched_count_greater_than = lambda rows, values: (rows >= values).sum(-1)
    _use_random_streams(topk_topp_sampler)


def _use_random_streams(sampler_module: Any) -> None:
    """Gives each seeded request a `RandomStream` instead of a torch generator.

    A `RandomStream` derives each token's random numbers from the seed and the token's position.
    With a torch generator on a CPU, vLLM would crash when it rewinds the generator, and would
    generate a random number for each vocabulary entry.
    """
    from vllm.v1.worker.gpu_input_batch import CachedRequestState

    original_post_init = CachedRequestState.__post_init__
    original_forward = sampler_module.TopKTopPSampler.forward_cpu

    def with_stream(request: Any) -> None:
        original_post_init(request)
        if request.generator is not None:
            request.generator = RandomStream(request.sampling_params.seed)

    def forward(sampler: Any, logits: torch.Tensor, generators: Any, k: Any, p: Any) -> Any:
        if not any(isinstance(generator, RandomStream) for generator in generators.values()):
            return original_forward(sampler, logits, generators, k, p)
        logits = sampler_module.apply_top_k_top_p(logits, k, p)
        # In its "processed" modes, vLLM also expects the values after top-k and top-p filtering.
        processed = logits if sampler.logprobs_mode == "processed_logits" else None
        if sampler.logprobs_mode == "processed_logprobs":
            processed = logits.log_softmax(-1, dtype=torch.float32)
        return sample_seeded(logits, generators), processed

    CachedRequestState.__post_init__ = with_stream
    sampler_module.TopKTopPSampler.forward_cpu = forward


def draw(logits: torch.Tensor) -> torch.Tensor:
    """Samples one token per row from the softmax of `logits`, which are in fp32 and have the shape
    [rows, vocabulary]. The result has the shape [rows].

    A block of the vocabulary is sampled first, and then a token in that block. Cumulative sums are
    in double precision, so that rare tokens keep their probability. A masked token (-inf) is never
    sampled. `logits` is overwritten, which vLLM allows, because allocating new memory would take as
    long as the sampling.
    """
    rows, vocabulary = logits.shape
    # The weights are the softmax without its division, so they need not add up to 1.
    weights = logits.sub_(logits.amax(dim=-1, keepdim=True)).exp_()
    # The last block is filled up with tokens of weight 0.
    if vocabulary % _BLOCK_SIZE:
        weights = pad(weights, (0, -vocabulary % _BLOCK_SIZE))
    # `blocks` has the shape [rows, blocks, entries], and `cumulative` has [rows, blocks].
    blocks = weights.view(rows, -1, _BLOCK_SIZE)
    cumulative = blocks.sum(dim=-1).double().cumsum(dim=-1)
    target = torch.rand(rows, 1, dtype=torch.float64) * cumulative[:, -1:]
    block = _first_above(cumulative, target)
    # The part of the random target that lies inside the chosen block selects the token.
    block_starts = pad(cumulative, (1, 0))  # The first block starts at 0.
    weight_before_block = block_starts.gather(1, block)
    # `entries` has the weights in each row's chosen block, [rows, entries].
    entries = blocks.gather(1, block.unsqueeze(-1).expand(-1, -1, _BLOCK_SIZE)).squeeze(1)
    entry = _first_above(entries.double().cumsum(dim=-1), target - weight_before_block)
    return (block * _BLOCK_SIZE + entry).view(-1)


def _first_above(cumulative: torch.Tensor, target: torch.Tensor) -> torch.Tensor:
    """Returns the first index in each row at which the cumulative sum exceeds the target."""
    # The target is capped just below the total, because rounding may have pushed it to or past it.
    max_target = cumulative[:, -1:] * (1 - 1e-12)
    return torch.searchsorted(cumulative, torch.minimum(target, max_target), right=True)
