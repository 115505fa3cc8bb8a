"""Log-probabilities from a model's output layer, computed for a chunk of tokens at a time.

The logits of 32,768 tokens take 56 GB with their gradients if the vocabulary has 152,000 entries.
Here only one chunk of them exists at a time, and the backward pass computes each chunk again.
"""

from collections.abc import Callable, Mapping
from typing import Any, NamedTuple
from weakref import WeakKeyDictionary

import numpy as np
import numpy.typing as npt
import torch
from torch import Tensor
from torch.utils.checkpoint import checkpoint

from haloforge.errors import InputError
from haloforge.train.attention import Layout, attending
from haloforge.train.distillation import reverse_kl

CHUNK_LOGITS = 2**26
"""Maximum number of logits in a chunk: 441 tokens for Qwen, and 1,365 for SmolLM2."""
_TINY, _HUGE = 2.0**-20, 2.0**40  # a soft cap leaves the first as it is and saturates at the second


class MicroBatch(NamedTuple):
    """The model's keyword arguments, and the N trained tokens in `targets`. For each of those,
    `sources` has the flat index of the position that predicts it."""

    inputs: Mapping[str, Tensor]
    sources: npt.NDArray[np.int64]
    targets: npt.NDArray[np.int64]
    layout: Layout | None = None


class LogitTransform(NamedTuple):
    """What a model does after its output layer: it keeps the first `vocabulary` logits, multiplies
    them by `scale`, and bounds them with `cap * tanh(logits / cap)`."""

    vocabulary: int
    scale: float = 1.0
    cap: float | None = None

    def __call__(self, logits: Tensor) -> Tensor:
        """The model's logits in fp32, from those of its output layer."""
        if logits.shape[-1] > self.vocabulary:
            logits = logits[..., : self.vocabulary]
        logits = logits.float()
        if self.cap is not None:
            return (logits * (self.scale / self.cap)).tanh() * self.cap
        return logits if self.scale == 1 else logits * self.scale


_transforms: WeakKeyDictionary[torch.nn.Module, LogitTransform] = WeakKeyDictionary()


def logit_transform(model: Any) -> LogitTransform:
    """The transform of `model`. The first call runs the model, so all ranks must make it together.
    Raises InputError if the model changes its logits in any other way."""
    layer = _output_layer(model)
    if layer not in _transforms:
        _transforms[layer] = _measure_transform(model)
    return _transforms[layer]


@torch.no_grad()
def _measure_transform(model: Any) -> LogitTransform:
    """Replaces the layer's output with known values. A configuration cannot be trusted for this:
    some families multiply by `logits_scaling`, and others divide by it."""

    def known(size: int) -> Tensor:
        values = torch.linspace(-100, 100, size, dtype=torch.float64)
        values[0], values[1] = _TINY, _HUGE
        return values

    sizes: list[int] = []

    def replace(_layer: Any, _inputs: Any, output: Tensor) -> Tensor:
        sizes.append(output.shape[-1])
        return known(sizes[0]).to(output.device).view(output.shape)

    was_training = model.training
    model.eval()  # dropout would use up random numbers
    with _output_layer(model).register_forward_hook(replace):
        token = torch.zeros((1, 1), dtype=torch.long, device=model.device)
        logits = model(input_ids=token, use_cache=False).logits.flatten().cpu()
    model.train(was_training)
    scale, largest = float(logits[0]) / _TINY, float(logits[1])
    transform = LogitTransform(len(logits), scale, largest if largest < scale * _HUGE / 2 else None)
    if not sizes or not torch.allclose(transform(known(sizes[0])), logits.float(), rtol=1e-4):
        raise InputError(
            f"models of type {getattr(model, 'module', model).config.model_type} cannot be "
            "trained: expected logits from the output layer, with at most a scale and a soft cap"
        )
    return transform


def chunk_tokens(vocabulary: int) -> int:
    """The number of tokens in a chunk."""
    return max(1, CHUNK_LOGITS // vocabulary)


def score_targets(
    model: Any, batch: MicroBatch, temperature: float = 1.0, teacher: Any = None
) -> tuple[Tensor, Tensor]:
    """The log-probability of each target, and the reverse KL divergence from `teacher` at its
    position, which is 0 without a teacher. Both are [N], in nats and fp32."""

    def on_device(indices: npt.NDArray[np.int64]) -> Tensor:
        return torch.from_numpy(indices).to(model.device)

    transform, project = logit_transform(model), _output_layer(model).forward
    size = chunk_tokens(transform.vocabulary)
    # In a prefix tree one position may predict several targets. Its logits are computed once.
    unique, rows = np.unique(batch.sources, return_inverse=True)
    order, counts = np.argsort(rows, kind="stable"), np.bincount(rows // size).tolist()
    positions = on_device(unique)
    chunk_rows = on_device(rows[order] % size).split(counts)
    chunk_targets = on_device(batch.targets[order]).split(counts)
    if teacher is not None:
        teacher_transform = logit_transform(teacher)
        with torch.no_grad():
            teacher_states = _forward(teacher, batch, positions, lambda states: states).split(size)

    def score_chunk(number: int, states: Tensor) -> Tensor:
        logits, row = transform(project(states)), chunk_rows[number]
        divergence = logits.new_zeros(len(row))
        if teacher is not None:
            with torch.no_grad():
                taught = teacher_transform(_output_layer(teacher)(teacher_states[number]))
            divergence = reverse_kl(logits, taught, temperature)[row]
        if temperature != 1:
            logits = logits / temperature
        return torch.stack([logits.log_softmax(-1)[row, chunk_targets[number]], divergence], -1)

    def score_chunks(states: Tensor) -> Tensor:
        # The backward pass begins with the last chunk, so that one is kept and not recomputed.
        *others, last = enumerate(states.split(size))
        scores = [checkpoint(score_chunk, *chunk, use_reentrant=False) for chunk in others]
        return torch.cat([*scores, score_chunk(*last)])

    scores = _forward(model, batch, positions, score_chunks)[on_device(np.argsort(order))]
    return scores[:, 0], scores[:, 1]


def _forward(
    model: Any, batch: MicroBatch, positions: Tensor, function: Callable[[Tensor], Tensor]
) -> Tensor:
    """Runs the model, and returns `function` of its last hidden states at the flat `positions`.

    The function takes the place of the output layer's `forward`. ZeRO 3 then gathers that layer's
    weights once for all chunks, so the collectives of ranks with unequally many chunks pair up.
    """
    layer, results = _output_layer(model), []

    def keep(_layer: Any, _inputs: Any, result: Tensor) -> Tensor:
        results.append(result)
        return result[None, :1].clone()  # the model goes on to treat this as logits

    own_forward = vars(layer).get("forward")
    layer.forward = lambda states: function(states.flatten(0, 1)[positions])
    try:
        with layer.register_forward_hook(keep), attending(batch.layout):
            # With a cache, transformers would take a packed sequence for one row.
            output = model(**batch.inputs, use_cache=False)
    finally:
        del layer.forward
        if own_forward is not None:
            layer.forward = own_forward
    # DeepSpeed prepares its backward pass in a hook on the model's output, so that must be used.
    return results.pop() + output.logits.flatten()[:0].sum()


def _output_layer(model: Any) -> Any:
    return getattr(model, "module", model).get_output_embeddings()  # also of a DeepSpeed engine
