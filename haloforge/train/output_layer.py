"""Computes log-probabilities from a model's output layer, for one chunk of tokens at a time.

The logits of 32,768 tokens take 56 GB with their gradients if the vocabulary has 152,000 entries.
Here only one chunk of logits exists at a time, and the backward pass computes each chunk again.

The model's own code after the output layer is bypassed, so `LogitTransform` reproduces
what that code does to the logits.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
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
from haloforge.train.transfer import to_device

CHUNK_LOGITS = 2**26
"""The number of logits in a chunk on a CPU or a full GPU. That is 441 tokens for Qwen, and 1,365
for SmolLM2."""
MAX_CHUNK_LOGITS = 2**29
"""The number of logits in a chunk on a GPU with much free memory."""
_FREE_BYTES_PER_LOGIT = 64
"""A chunk grows only as far as the GPU has this much free memory for each logit. A logit takes 12
bytes at the peak, or up to 32 with a teacher and a soft cap."""
# A soft cap leaves a tiny logit unchanged, and turns a huge logit into the value of the cap.
_TINY_LOGIT = 2.0**-20
_HUGE_LOGIT = 2.0**40


class MicroBatch(NamedTuple):
    """The inputs of one forward pass, and the N trained tokens that it predicts."""

    inputs: Mapping[str, Tensor]
    """The keyword arguments for the model."""
    sources: npt.NDArray[np.int64]
    """For each trained token, the flat index of the position that predicts it, [N]."""
    targets: npt.NDArray[np.int64]
    """The ids of the trained tokens, [N]."""
    layout: Layout | None = None
    """Which tokens attend to which, if several rows share one sequence whose attention is computed
    in blocks. It is None if the model's usual attention is used."""


class LogitTransform(NamedTuple):
    """The changes that a model makes to its logits after the output layer."""

    vocabulary: int
    """The number of leading logits that the model keeps."""
    scale: float = 1.0
    """The factor by which the logits are multiplied."""
    cap: float | None = None
    """The soft cap, if any. It bounds the scaled logits as `cap * tanh(logits / cap)`."""

    def __call__(self, logits: Tensor) -> Tensor:
        """Returns the model's final logits in fp32, given the logits of its output layer."""
        if logits.shape[-1] > self.vocabulary:
            logits = logits[..., : self.vocabulary]
        logits = logits.float()
        if self.cap is not None:
            return (logits * (self.scale / self.cap)).tanh() * self.cap
        return logits if self.scale == 1 else logits * self.scale


_transforms: WeakKeyDictionary[torch.nn.Module, LogitTransform] = WeakKeyDictionary()


def logit_transform(model: Any) -> LogitTransform:
    """Returns the `LogitTransform` of `model`. The first call runs the model, so all ranks must
    make that call together. Raises InputError if the model changes its logits in any other way."""
    layer = _output_layer(model)
    if layer not in _transforms:
        _transforms[layer] = _measure_transform(model)
    return _transforms[layer]


@torch.no_grad()
def _measure_transform(model: Any) -> LogitTransform:
    """Measures the transform by replacing the output layer's result with known values. The model's
    config cannot be trusted for this, because some families multiply by `logits_scaling` and others
    divide by it."""

    def known_logits(size: int) -> Tensor:
        values = torch.linspace(-100, 100, size, dtype=torch.float64)
        values[0] = _TINY_LOGIT
        values[1] = _HUGE_LOGIT
        return values

    output_sizes: list[int] = []  # This stays empty if the model never calls its output layer.

    def replace_output(_layer: Any, _inputs: Any, output: Tensor) -> Tensor:
        output_sizes.append(output.shape[-1])
        return known_logits(output_sizes[0]).to(output.device).view(output.shape)

    was_training = model.training
    model.eval()  # Dropout would consume random numbers.
    with _output_layer(model).register_forward_hook(replace_output):
        token = torch.zeros((1, 1), dtype=torch.long, device=model.device)
        logits = model(input_ids=token, use_cache=False).logits.flatten().cpu()
    model.train(was_training)
    # The tiny logit reveals the scale. The huge logit reveals the cap, if it came out far smaller.
    scale = float(logits[0]) / _TINY_LOGIT
    largest = float(logits[1])
    is_capped = largest < scale * _HUGE_LOGIT / 2
    cap = largest if is_capped else None
    transform = LogitTransform(len(logits), scale, cap)
    is_reproduced = bool(output_sizes) and torch.allclose(
        transform(known_logits(output_sizes[0])), logits.float(), rtol=1e-4
    )
    if not is_reproduced:
        raise InputError(
            f"models of type {getattr(model, 'module', model).config.model_type} cannot be "
            "trained, because they transform their logits in a way that haloforge does not "
            "support (it supports only scaling and soft capping); choose another model"
        )
    return transform


def chunk_tokens(vocabulary: int, free_bytes: float = 0) -> int:
    """Returns the number of tokens in a chunk of logits, on a GPU with this much free memory."""
    fitting = min(MAX_CHUNK_LOGITS, free_bytes / _FREE_BYTES_PER_LOGIT)
    return max(1, int(max(CHUNK_LOGITS, fitting)) // vocabulary)


def _free_bytes(device: torch.device) -> float:
    """Returns the memory that this process can still allocate on a GPU, or 0 for a CPU."""
    if device.type != "cuda":
        return 0
    unused, total = torch.cuda.mem_get_info(device)
    allowed = torch.cuda.get_per_process_memory_fraction(device) * total
    usable = min(allowed, unused + torch.cuda.memory_reserved(device))
    return float(usable - torch.cuda.memory_allocated(device))


class _Teacher(NamedTuple):
    """The model that is being distilled, after its forward pass."""

    model: Any
    transform: LogitTransform
    states: Tensor
    """The last hidden states at the sources."""

    def logits(self, chunk: slice) -> Tensor:
        with torch.no_grad():
            return self.transform(_output_layer(self.model)(self.states[chunk]))


@dataclass(frozen=True)
class _ChunkScorer:
    """Scores the targets of one micro-batch from the model's last hidden states, chunk by chunk."""

    project: Callable[[Tensor], Tensor]
    """The output layer's original `forward`."""
    transform: LogitTransform
    temperature: float
    rows: npt.NDArray[np.int64]
    """The index of each target's hidden state, in ascending order."""
    targets: npt.NDArray[np.int64]
    """Each target's token id."""
    teacher: _Teacher | None

    def score(self, states: Tensor) -> Tensor:
        """Returns each target's log-probability and divergence, [N, 2]."""
        # All activations exist by now, so the chunks can be sized by what they have left.
        size = chunk_tokens(self.transform.vocabulary, _free_bytes(states.device))
        targets_per_chunk = np.bincount(self.rows // size).tolist()
        *earlier_chunks, last_chunk = zip(
            [slice(start, start + size) for start in range(0, len(states), size)],
            states.split(size),
            to_device(self.rows % size, states.device).split(targets_per_chunk),
            to_device(self.targets, states.device).split(targets_per_chunk),
            strict=True,
        )
        scores = [
            checkpoint(self._score_chunk, *each, use_reentrant=False) for each in earlier_chunks
        ]
        # The backward pass begins with the last chunk, so that chunk is kept and not recomputed.
        return torch.cat([*scores, self._score_chunk(*last_chunk)])

    def _score_chunk(self, chunk: slice, states: Tensor, rows: Tensor, targets: Tensor) -> Tensor:
        logits = self.transform(self.project(states))
        divergence = logits.new_zeros(len(rows))
        if self.teacher is not None:
            divergence = reverse_kl(logits, self.teacher.logits(chunk), self.temperature)[rows]
        if self.temperature != 1:
            logits = logits / self.temperature
        return torch.stack([logits.log_softmax(-1)[rows, targets], divergence], -1)


def score_targets(
    model: Any, batch: MicroBatch, temperature: float = 1.0, teacher: Any = None
) -> tuple[Tensor, Tensor]:
    """Returns each target's log-probability, and the reverse KL divergence from `teacher` at its
    position. Both are [N], in nats and fp32. The divergence is 0 without a teacher.

    `teacher` is the model that is being distilled, if any. The logits are divided by `temperature`.
    """
    transform = logit_transform(model)
    project = _output_layer(model).forward
    # If rows share the tokens of a common prefix, one position may predict several targets. Its
    # logits are computed once, and `logit_rows` gives each target's index in `unique_sources`.
    unique_sources, logit_rows = np.unique(batch.sources, return_inverse=True)
    order = np.argsort(logit_rows, kind="stable")  # This sorts the targets by chunk.
    positions = to_device(unique_sources, model.device)
    teacher_pass = None
    if teacher is not None:
        teacher_transform = logit_transform(teacher)
        with torch.no_grad():
            teacher_states = _forward(teacher, batch, positions, lambda states: states)
        teacher_pass = _Teacher(teacher, teacher_transform, teacher_states)
    scorer = _ChunkScorer(
        project, transform, temperature, logit_rows[order], batch.targets[order], teacher_pass
    )
    original_order = to_device(np.argsort(order), model.device)
    scores = _forward(model, batch, positions, scorer.score)[original_order]
    return scores[:, 0], scores[:, 1]


def _forward(
    model: Any, batch: MicroBatch, positions: Tensor, function: Callable[[Tensor], Tensor]
) -> Tensor:
    """Runs the model, and returns `function` applied to its last hidden states at `positions`.

    The positions are flat indices. The function replaces the output layer's `forward`. ZeRO 3 then
    gathers that layer's weights once for all chunks, so the collectives match even if the ranks
    have different numbers of chunks.
    """
    layer = _output_layer(model)
    results = []

    def keep(_layer: Any, _inputs: Any, result: Tensor) -> Tensor:
        results.append(result)
        return result[None, :1].clone()  # The rest of the model treats this stub as its logits.

    # Another library may already have replaced this layer's `forward`. If so, its replacement is
    # restored afterwards.
    instance_forward = vars(layer).get("forward")
    layer.forward = lambda states: function(states.flatten(0, 1)[positions])
    try:
        with layer.register_forward_hook(keep), attending(batch.layout):
            # With a cache, transformers would treat a packed sequence as a single row.
            output = model(**batch.inputs, use_cache=False)
    finally:
        del layer.forward
        if instance_forward is not None:
            layer.forward = instance_forward
    # DeepSpeed prepares its backward pass in a hook on the model's output, so the result must
    # depend on that output. The empty sum adds zero.
    return results.pop() + output.logits.flatten()[:0].sum()


def _output_layer(model: Any) -> Any:
    """Returns the output layer of a model, which may be wrapped in a DeepSpeed engine."""
    return getattr(model, "module", model).get_output_embeddings()
