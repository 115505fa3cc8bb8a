"""The estimate of memory against what PyTorch keeps, on a small model of the usual form."""

from types import SimpleNamespace

import numpy as np
import pytest
import torch
from torch.multiprocessing.reductions import StorageWeakRef
from torch.utils._python_dispatch import TorchDispatchMode
from torch.utils._pytree import tree_leaves
from transformers import AutoConfig, AutoModelForCausalLM

from haloforge.train.estimate import trainer_memory
from haloforge.train.loss import token_loss_sum
from haloforge.train.model import _with_adapter, model_size
from haloforge.train.settings import TrainSettings

TOKENS, LAYERS, HIDDEN = 256, 3, 128


def form(inside, vocabulary):
    return AutoConfig.for_model(
        "qwen2",
        hidden_size=HIDDEN,
        intermediate_size=inside,
        num_hidden_layers=LAYERS,
        num_attention_heads=4,
        num_key_value_heads=1,
        vocab_size=vocabulary,
        tie_word_embeddings=False,
    )


def kept_bytes(model):
    """Bytes of the tensors that a forward pass keeps for the backward pass, each counted once."""
    weights = {weight.untyped_storage().data_ptr() for weight in model.parameters()}
    kept = {}

    def keep(tensor):
        storage = tensor.untyped_storage()
        if storage.data_ptr() not in weights:
            kept[storage.data_ptr()] = storage
        return tensor

    ids = torch.arange(TOKENS)[None] % 8
    with torch.autograd.graph.saved_tensors_hooks(keep, lambda tensor: tensor):
        output = model(input_ids=ids, use_cache=False)
    assert output.logits.requires_grad
    return sum(storage.nbytes() for storage in kept.values())


@pytest.mark.parametrize("inside", [350, 700])
@pytest.mark.parametrize("dropout", [0.0, 0.05])
def test_activations_are_what_autograd_keeps(inside, dropout):
    config = form(inside, vocabulary=8)
    settings = TrainSettings.model_validate({"lora": {"dropout": dropout, "rank": 2}})
    base = AutoModelForCausalLM.from_config(config).to(torch.bfloat16)
    model = _with_adapter(base, settings).train()
    size = model_size(config, None, settings)
    estimated = trainer_memory(size, settings, 1, TOKENS, TOKENS)["activations"]
    assert kept_bytes(model) == pytest.approx(estimated, rel=0.06)


class Computed(TorchDispatchMode):
    """Notes the `most` bytes at once of what is computed within the block, beside `weights`."""

    def __init__(self, weights):
        super().__init__()
        self.most = 0
        self._weights = {weight.untyped_storage()._cdata for weight in weights}
        self._living = {}

    def __torch_dispatch__(self, function, types, args=(), kwargs=None):
        output = function(*args, **(kwargs or {}))
        for tensor in filter(torch.is_tensor, tree_leaves(output)):
            storage = tensor.untyped_storage()
            if storage._cdata not in self._weights:
                self._living[storage._cdata] = StorageWeakRef(storage), storage.nbytes()
        self._living = {key: kept for key, kept in self._living.items() if not kept[0].expired()}
        self.most = max(self.most, sum(size for _, size in self._living.values()))
        return output


@pytest.mark.parametrize("dtype", ["bf16", "fp32"])
def test_logits_are_what_the_loss_takes_at_its_peak(dtype):
    config = form(inside=8, vocabulary=20_000)
    settings = TrainSettings.model_validate({"dtype": dtype, "lora": {"rank": 2}})
    base = AutoModelForCausalLM.from_config(config)
    model = _with_adapter(base.to(torch.bfloat16 if dtype == "bf16" else torch.float32), settings)
    row = np.arange(TOKENS + 1) % 8, np.ones(TOKENS + 1, bool)
    examples = SimpleNamespace(length=np.array([TOKENS + 1]), row=lambda _: row)
    with Computed(list(model.parameters())) as computed:
        token_loss_sum(model, examples, [[0]]).backward()
    size = model_size(config, None, settings)
    estimated = trainer_memory(size, settings, 1, TOKENS, TOKENS)
    assert computed.most == pytest.approx(estimated["logits"] + estimated["activations"], rel=0.06)
