"""The peak memory of a real forward and backward pass at full model size, on fake tensors."""

from contextlib import ExitStack
from types import SimpleNamespace
from unittest.mock import patch
from weakref import finalize

import numpy as np
import torch
from torch._subclasses import FakeTensorMode
from torch.utils._python_dispatch import TorchDispatchMode
from torch.utils._pytree import tree_leaves
from transformers import AutoModelForCausalLM, masking_utils

from haloforge.train import attention, output_layer
from haloforge.train.attention import BLOCK_TOKENS
from haloforge.train.batching import FlatBatch
from haloforge.train.loss import _micro_batch
from haloforge.train.model import _with_adapter
from tests.support.builders.rows import in_memory


class Allocations(TorchDispatchMode):
    """Counts the `peak` bytes of what is computed in the block, without the `existing` tensors."""

    def __init__(self, existing):
        super().__init__()
        self.used = self.peak = 0
        self._sizes = {id(each.untyped_storage()): 0 for each in existing}

    def _free(self, key):
        self.used -= self._sizes.pop(key)

    def __torch_dispatch__(self, function, types, args=(), kwargs=None):
        output = function(*args, **(kwargs or {}))
        for tensor in filter(torch.is_tensor, tree_leaves(output)):
            storage = tensor.untyped_storage()
            if id(storage) not in self._sizes:
                self._sizes[id(storage)] = storage.nbytes()
                self.used += storage.nbytes()
                finalize(storage, self._free, id(storage))
        self.peak = max(self.peak, self.used)
        return output


def _cuda_dropout(values, p, *_, **__):
    """CUDA keeps a mask of bytes, and the CPU one of floats."""
    return torch.native_dropout(values, p, True)[0] if p else values


def _make_fake(model):
    """Replaces the model's tensors with fake ones, which have gradients already. Returns all."""
    made = {}
    for module in model.modules():
        for tensors in (module._parameters, module._buffers):
            for name, meta in tensors.items():
                if meta is not None:
                    if meta not in made:
                        made[meta] = fake = torch.empty(meta.shape, dtype=meta.dtype)
                        if meta.requires_grad:
                            fake.requires_grad_().grad = torch.empty_like(fake)
                    tensors[name] = made[meta]
    return [*made.values(), *(each.grad for each in made.values() if each.requires_grad)]


def peak_bytes(config, settings, sequences, teacher_config=None, prompt=None):
    """The bytes that a micro-batch takes beside weights and their gradients. `sequences` lists the
    lengths of each sequence's rows. Every token is trained on. If the rows share a `prompt` of some
    length, they attend in blocks."""
    dtype = torch.bfloat16 if settings.dtype == "bf16" else torch.float32
    with torch.device("meta"):
        model = AutoModelForCausalLM.from_config(config)
        if settings.gradient_checkpointing:
            model.gradient_checkpointing_enable({"use_reentrant": False})
        model = (_with_adapter(model, settings) if settings.use_lora else model).to(dtype).train()
        teacher = teacher_config and AutoModelForCausalLM.from_config(teacher_config, dtype=dtype)
    lengths = np.concatenate(sequences)
    examples = SimpleNamespace(
        length=lengths, row=lambda row: (np.zeros(lengths[row], int), np.ones(lengths[row], bool))
    )
    numbers = iter(range(len(lengths)))
    rows = [[next(numbers) for _ in sequence] for sequence in sequences]

    if prompt is not None:
        ids = [np.where(np.arange(size) < prompt, 0, n + 1) for n, size in enumerate(lengths)]
        examples, rows = in_memory(ids), FlatBatch(rows, BLOCK_TOKENS["gpu"])

    def transform(model):
        text = model.config.get_text_config()
        cap = getattr(text, "final_logit_softcapping", None)
        return output_layer.LogitTransform(text.vocab_size, cap=cap)

    # Fake tensors have no values, so what the code would read from them is given here.
    with ExitStack() as stack:
        stack.enter_context(patch.object(output_layer, "_measure_transform", transform))
        stack.enter_context(patch("torch.nn.functional.dropout", _cuda_dropout))
        if all(len(sequence) == 1 for sequence in sequences):
            for owner, name in (
                (attention, "find_packed_sequence_indices"),
                (masking_utils, "is_tracing"),
            ):
                stack.enter_context(patch.object(owner, name, lambda *_: None))
        stack.enter_context(FakeTensorMode(allow_non_fake_inputs=True))
        weights = _make_fake(model) + (_make_fake(teacher.requires_grad_(False)) if teacher else [])
        with Allocations(weights) as memory:
            batch = _micro_batch(model, examples, rows)
            sum(output_layer.score_targets(model, batch, 0.8, teacher)).sum().backward()
    return memory.peak
