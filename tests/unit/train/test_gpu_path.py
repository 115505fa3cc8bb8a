"""The trainer's path on a GPU gives plain PEFT's gradients, with few operations and no waits."""

from collections import Counter
from copy import deepcopy
from itertools import chain
from types import SimpleNamespace
from unittest.mock import patch

import numpy as np
import pytest
import torch
from peft import LoraConfig, get_peft_model
from torch.utils._python_dispatch import TorchDispatchMode

from haloforge.train import attention, output_layer
from haloforge.train.attention import Layout, may_use_varlen
from haloforge.train.batching import Batcher, FlatBatch
from haloforge.train.examples import encode_rows
from haloforge.train.fused_layers import fuse_layers
from haloforge.train.lora_targets import lora_config
from haloforge.train.loss import LossContext, micro_batch_loss, supports_prefix_trees
from haloforge.train.objectives import OBJECTIVES
from haloforge.train.plan import StepPlan
from haloforge.train.prefixes import Forest
from haloforge.train.record import TokenRecord
from haloforge.train.references import OldLogprobsFromOnlyStep
from haloforge.train.settings import LoraSettings, TrainSettings
from tests.support.builders.rows import groups, learned, model_of
from tests.support.fakes.varlen import gpu_path

CPU = torch.device("cpu")
MIXED = {"sliding_window": 12, "layer_types": ["sliding_attention", "full_attention"]}
GRANITE = {"layer_types": ["attention"] * 2, "num_local_experts": 0, "logits_scaling": 4}
GRANITE |= {"position_embedding_type": "rope", "shared_intermediate_size": 48, "mamba_n_heads": 2}
LATENT = {"kv_lora_rank": 8, "q_lora_rank": 8, "qk_rope_head_dim": 8, "qk_nope_head_dim": 8}
LATENT |= {"v_head_dim": 8, "num_key_value_heads": 4, "first_k_dense_replace": 2}


def with_lora(model):
    """A PEFT model whose adapter is not zero, and whose norms are not 1."""
    for name, weight in model.named_parameters():
        if "norm" in name:
            weight.data.uniform_(0.5, 1.5)
    config = lora_config(model, LoraSettings(rank=4, alpha=8))
    config.init_lora_weights = False
    return get_peft_model(model, config)


def flat_batches(model, examples, tokens):
    plan = StepPlan(examples.lengths(), len(examples), epochs=1, seed=0)
    batching = Batcher(model.config, shares=True, block_tokens=1024, varlen=True)
    return batching.micro_batches(examples, plan, 0, 1, TrainSettings(micro_batch_tokens=tokens))[0]


def plainly_learned(model, examples):
    """What `learned` returns, by PEFT and transformers alone, one row at a time."""
    found = []
    for row in range(len(examples)):
        ids, trained = (torch.tensor(each) for each in examples.row(row))
        logprobs = (model(input_ids=ids[None].long()).logits[0, :-1] / 0.7).log_softmax(-1)
        found.append(logprobs[range(len(ids) - 1), ids[1:]][trained[1:]])
        (float(examples.weight[row]) * found[-1].sum()).backward()
    gradient = [each.grad.flatten() for each in model.parameters() if each.grad is not None]
    return torch.cat(found).detach(), torch.cat(gradient)


def assert_learns_as_peft(plain, examples, tokens, checkpointing=False):
    ours = deepcopy(plain)
    fuse_layers(ours)
    if checkpointing:
        ours.gradient_checkpointing_enable({"use_reentrant": False})
    batches = flat_batches(ours, examples, tokens)
    assert all(isinstance(batch, FlatBatch) and batch.varlen for batch in batches)
    with gpu_path() as calls:
        results = learned(ours, examples, batches)
    for found, expected in zip(results, plainly_learned(plain, examples), strict=True):
        assert (found - expected).norm() < 1e-5 * expected.norm()
    return calls


@pytest.mark.parametrize(
    "kind, given",
    [
        ("qwen2", {}),
        ("qwen3", {}),
        ("granitemoehybrid", GRANITE),
        ("mistral", {"sliding_window": 20}),
        ("gemma3_text", MIXED),
        ("deepseek_v3", LATENT),
    ],
)
@pytest.mark.parametrize("tokens, checkpointing", [(4096, False), (100, True)])
def test_gradients_are_those_of_plain_peft(tiny_model, kind, given, tokens, checkpointing):
    records = groups(np.random.default_rng(tokens), samples=4, completion=30)
    examples, _ = encode_rows(records, tiny_model, 256)
    assert assert_learns_as_peft(
        with_lora(model_of(kind, **given)), examples, tokens, checkpointing
    )


@pytest.mark.parametrize(
    "prompt, samples, calls", [(1, 1, 2), (10, 4, 2), (60, 5, 4), (200, 12, 0)], ids=str
)
def test_copies_of_a_long_prompt_are_not_kept_or_not_made(tiny_model, prompt, samples, calls):
    """Each of two layers calls the kernel once, again in the backward pass, or uses blocks."""
    mask = [False] * prompt + [True] * 5
    records = [TokenRecord([9] * prompt + [n + 1] * 5, mask, weight=n + 1) for n in range(samples)]
    examples, _ = encode_rows(records, tiny_model, 256)
    assert len(assert_learns_as_peft(with_lora(model_of("llama")), examples, 4096)) == calls


def test_each_token_attends_to_exactly_its_ancestors_within_the_window():
    """With equal scores and one-hot values, a token's output shows which keys it saw."""
    for seed in range(200):
        random = np.random.default_rng(seed)
        records = sorted(groups(random, samples=3, completion=random.choice([4, 50])))
        forest = Forest.of([[(np.array(each.tokens), np.array(each.mask)) for each in records]])
        layout = Layout(forest.positions[0], forest.ends[0], 1024, varlen=True)
        window = int(random.choice([1, 7, 30, 2**31]))
        expected = forest.attention_mask(CPU, torch.float32)[0, 0].numpy() == 0
        expected &= layout.positions[:, None] - layout.positions < window
        values = torch.eye(len(expected))[None, None]
        with gpu_path():
            mask = attention._VarlenMask(layout, window, CPU)
            seen = mask.attend(None, values * 0, values * 0, values)[0, :, 0]
        assert ((seen > 0).numpy() == expected).all(), seed


def test_the_test_at_load_time_refuses_a_missing_or_a_wrong_kernel():
    model = model_of("llama")
    assert not supports_prefix_trees(model, varlen=True)  # torch has none for CPUs
    with gpu_path():
        assert supports_prefix_trees(model, varlen=True)
        with patch.object(Layout, "context", lambda *_: np.zeros(0, np.int64)):
            assert not supports_prefix_trees(model, varlen=True)


def test_the_kernel_is_not_tried_with_dropout_or_fp32():
    assert may_use_varlen(model_of("llama").config, torch.bfloat16)
    assert not may_use_varlen(model_of("llama").config, torch.float32)
    assert not may_use_varlen(model_of("llama", attention_dropout=0.1).config, torch.bfloat16)


def test_other_norms_and_variants_of_lora_keep_their_code():
    config = LoraConfig(r=4, target_modules="all-linear", use_dora=True)
    model = get_peft_model(model_of("gemma3_text"), config)
    fuse_layers(model)
    assert not any("forward" in vars(module) for module in model.modules())


def test_a_fused_adapter_can_be_disabled():
    model, ids = with_lora(model_of("qwen2")), torch.arange(1, 9)[None]
    with model.disable_adapter():
        expected = model(input_ids=ids).logits
    fuse_layers(model)
    with model.disable_adapter():
        assert torch.allclose(model(input_ids=ids).logits, expected, atol=1e-5)
    assert not torch.allclose(model(input_ids=ids).logits, expected, atol=1e-2)


class Operations(TorchDispatchMode):
    def __init__(self):
        super().__init__()
        self.counts = Counter()

    def __torch_dispatch__(self, operation, types, args=(), kwargs=None):
        if not operation.is_view:
            self.counts[operation.overloadpacket.__name__] += 1
        return operation(*args, **(kwargs or {}))


def two_groups(base, prompt, completion):
    random, mask = np.random.default_rng(0), [False] * prompt + [True] * completion
    records = [
        TokenRecord(head + random.integers(1, 64, completion).tolist(), mask, [-4.0] * completion)
        for head in random.integers(1, 64, (2, prompt)).tolist()
        for _ in range(8)
    ]
    return encode_rows(records, base, 2048)[0]


def operations_of(model, examples, objective):
    fuse_layers(model)
    [batch] = flat_batches(model, examples, 16384)
    assert len([*chain(*batch)]) == 16
    output_layer.logit_transform(model)
    reference = OldLogprobsFromOnlyStep(examples, CPU)
    context = LossContext(OBJECTIVES[objective](), reference, 10, clipped=torch.zeros(()))
    with gpu_path() as calls, Operations() as seen:
        micro_batch_loss(model, examples, batch, context).backward()
    return seen.counts, calls


@pytest.mark.slow
def test_a_micro_batch_of_two_groups_takes_few_operations(tiny_model, monkeypatch):
    """The chunks of logits have the smallest size that Qwen's vocabulary can get."""
    monkeypatch.setattr(output_layer, "CHUNK_LOGITS", 441 * 64)
    model = with_lora(
        model_of("qwen2", num_hidden_layers=28, num_attention_heads=2, num_key_value_heads=1)
    )
    counts, calls = operations_of(model, two_groups(tiny_model, 300, 470), "grpo")
    print(counts.total(), "operations:", counts.most_common(8))
    assert len(calls) == 28 and counts.total() <= 6500


@pytest.mark.parametrize("objective", ["grpo", "gspo", "rloo", "cispo"])
@pytest.mark.parametrize("kind, given", [("qwen2", {}), ("granitemoehybrid", GRANITE)])
def test_no_operation_of_a_micro_batch_waits_for_the_gpu(tiny_model, kind, given, objective):
    model = with_lora(model_of(kind, **given))
    counts, _ = operations_of(model, two_groups(tiny_model, 10, 20), objective)
    waiting = {"_local_scalar_dense", "nonzero", "bincount", "masked_select", "equal", "_unique2"}
    assert counts["addmm_"] and not waiting & counts.keys()


@pytest.mark.parametrize(
    "unused_gb, fraction, tokens", [(0.5, 1, 441), (60, 1, 3530), (60, 0.35, 882), (6, 1, 882)]
)
def test_chunks_of_logits_grow_with_the_memory_that_the_trainer_may_use(
    unused_gb, fraction, tokens
):
    cuda = SimpleNamespace(
        mem_get_info=lambda _: (unused_gb * 2**30, 80 * 2**30),
        get_per_process_memory_fraction=lambda _: fraction,
        memory_reserved=lambda _: 22 * 2**30,
        memory_allocated=lambda _: 20 * 2**30,
    )
    with patch.object(torch, "cuda", cuda):
        free = output_layer._free_bytes(torch.device("cuda"))
    assert output_layer.chunk_tokens(152064, free) == tokens
