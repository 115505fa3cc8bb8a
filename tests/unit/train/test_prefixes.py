"""Prefix trees give the log-probabilities and gradients of separate rows, from fewer tokens."""

from itertools import chain, pairwise, product

import numpy as np
import pytest
import torch
from transformers import AutoModelForCausalLM

from haloforge.model.bases import CPU_DEFAULT_MODEL, resolve_base
from haloforge.train.examples import encode_rows
from haloforge.train.loss import supports_prefix_trees
from haloforge.train.plan import StepPlan
from haloforge.train.prefixes import Forest, PrefixTree, _spans, as_trees
from haloforge.train.probe import probe_tokens
from haloforge.train.record import TokenRecord
from haloforge.train.settings import TrainSettings
from tests.support.builders.rows import groups, learned, model_of

SETTINGS = TrainSettings(micro_batch_tokens=128, max_length=256)


def laid_out(examples, config, workers=1, settings=SETTINGS):
    plan = StepPlan(examples.lengths(), len(examples), epochs=1, seed=0)
    return as_trees(examples, plan.micro_batches(0, workers, settings), settings, config)


def tokens_of(examples, batch):
    return Forest.of([[examples.row(row) for row in tree] for tree in batch]).tokens.size


@pytest.mark.parametrize(
    "kind, given",
    [
        ("llama", {}),
        ("llama", {"attn_implementation": "eager"}),
        ("qwen3", {}),
        ("gemma2", {"sliding_window": 64}),
        ("mistral", {"sliding_window": 64}),
        ("qwen3_moe", {"num_experts": 4, "num_experts_per_tok": 2, "moe_intermediate_size": 8}),
    ],
)
@pytest.mark.parametrize("seed", range(3))
def test_gradients_are_those_of_separate_rows(tiny_model, kind, given, seed):
    model = model_of(kind, **given)
    assert supports_prefix_trees(model)
    if seed == 2:
        model.gradient_checkpointing_enable({"use_reentrant": False})
    examples, _ = encode_rows(groups(np.random.default_rng(seed)), tiny_model, 256)
    batches = [*chain(*laid_out(examples, model.config, workers=seed + 1))]
    assert all(isinstance(tree, PrefixTree) for batch in batches for tree in batch)
    assert sorted(chain(*chain(*batches))) == [*range(len(examples))]
    shared = learned(model, examples, batches)
    alone = learned(model, examples, [[[row]] for row in range(len(examples))])
    for found, expected in zip(shared, alone, strict=True):
        assert (found - expected).norm() < 1e-5 * expected.norm()


def test_a_long_prompt_is_computed_once(tiny_model):
    random = np.random.default_rng(0)
    prompts = random.integers(1, 64, (4, 1000)).tolist()
    records = [
        TokenRecord(prompt + random.integers(1, 64, 100).tolist(), [False] * 1000 + [True] * 100)
        for prompt in prompts
        for _ in range(8)
    ]
    examples, _ = encode_rows(records, tiny_model, 2048)
    config = model_of("llama", max_position_embeddings=4096).config
    settings = TrainSettings().on(gpu=False, longest=1100)
    for workers, most in ((1, 4 * 1800), (4, 1800), (8, 1500)):
        for batches in laid_out(examples, config, workers, settings):
            assert 0 < sum(tokens_of(examples, batch) for batch in batches) <= most


def test_rows_stay_separate_if_they_share_little_or_exceed_the_window(tiny_model):
    random = np.random.default_rng(0)
    for records, window in ((groups(random, 12, 1), 4096), (groups(random), 16)):
        examples, _ = encode_rows(records, tiny_model, 256)
        [batches] = laid_out(examples, model_of("mistral", sliding_window=window).config)
        assert not any(isinstance(sequence, PrefixTree) for sequence in chain(*batches))


@pytest.mark.parametrize(
    "kind, given",
    [
        ("lfm2", {"layer_types": ["conv", "full_attention"]}),
        ("mamba", {}),
        ("bloom", {}),
    ],
)
def test_the_probe_refuses_models_that_a_mask_does_not_control(kind, given):
    model = model_of(kind, **given)
    assert not supports_prefix_trees(model) and model.training
    assert not supports_prefix_trees(model, in_blocks=True)


@pytest.mark.slow
def test_the_probe_accepts_a_trained_model_in_bf16():
    base = resolve_base(CPU_DEFAULT_MODEL)
    model = AutoModelForCausalLM.from_pretrained(base.path, dtype=torch.bfloat16)
    assert supports_prefix_trees(model, probe_tokens(base.tokenizer()))
    assert supports_prefix_trees(model, probe_tokens(base.tokenizer()), in_blocks=True)


@pytest.mark.parametrize("seed", range(20))
def test_no_division_has_fewer_tokens(seed):
    random = np.random.default_rng(seed)
    lengths = random.integers(5, 20, 8)
    shared = np.array([0, *(random.integers(0, min(pair) + 1) for pair in pairwise(lengths))])
    limit = int(random.integers(20, 50))

    def sizes(starts):
        spans = zip(starts, [*starts[1:], len(lengths)], strict=True)
        return [lengths[a:b].sum() - shared[a + 1 : b].sum() for a, b in spans]

    every = (sizes([0, *np.flatnonzero(cuts) + 1]) for cuts in product([0, 1], repeat=7))
    found = sizes([start for start, _ in _spans(lengths, shared, limit)])
    assert max(found) <= limit
    assert sum(found) == min(sum(each) for each in every if max(each) <= limit)


def test_trees_keep_to_the_limit_of_a_micro_batch(tiny_model):
    examples, _ = encode_rows(groups(np.random.default_rng(0)), tiny_model, 256)
    limit = int(examples.length.max()) + 10
    settings = TrainSettings(micro_batch_tokens=limit)
    for batch in laid_out(examples, model_of("llama").config, settings=settings)[0]:
        assert isinstance(batch[0], PrefixTree) and tokens_of(examples, batch) <= limit
