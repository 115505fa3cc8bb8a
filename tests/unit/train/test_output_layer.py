"""Chunked log-probabilities, losses and gradients equal those from a model's own logits."""

import json

import numpy as np
import pytest
import torch
import transformers

from haloforge.errors import InputError
from haloforge.train import output_layer
from haloforge.train.examples import encode_rows
from haloforge.train.loss import LossContext, micro_batch_loss
from haloforge.train.model import _with_adapter
from haloforge.train.objectives import OBJECTIVES
from haloforge.train.output_layer import MicroBatch, score_targets
from haloforge.train.prefixes import PrefixTree
from haloforge.train.record import TokenRecord
from haloforge.train.references import OldLogprobsFromEngines
from haloforge.train.settings import TrainSettings
from tests.support.builders.families import FAMILIES, SIZED, SMALL, VOCABULARY

MODELS = {name: family[:2] for name, family in FAMILIES.items() if not name.endswith("-base")}
MODELS["soft cap"] = "Gemma3ForCausalLM", SIZED | {"final_logit_softcapping": 0.5}
MODELS["logit scale"] = "CohereForCausalLM", SMALL | {"logit_scale": 3.0}


def model_of(name):
    architecture, values = MODELS[name]
    kind = getattr(transformers, architecture)
    torch.manual_seed(0)
    return kind(kind.config_class(**json.loads(json.dumps(values)))).eval()


def assert_same_with_gradients(model, found, expected):
    assert (found - expected).abs().max() < 1e-4
    trained = [each for each in model.parameters() if each.requires_grad]
    ours, theirs = (
        torch.cat([each.flatten() for each in gradients if each is not None])
        for loss in (found, expected)
        for gradients in [torch.autograd.grad(loss.sum(), trained, allow_unused=True)]
    )
    assert (ours - theirs).norm() < 1e-4 * theirs.norm()


@pytest.mark.parametrize("name", [*MODELS, "adapted output layer"])
def test_each_family_gives_the_scores_of_its_own_logits(name, monkeypatch):
    monkeypatch.setattr(output_layer, "CHUNK_LOGITS", 3 * VOCABULARY)
    model = model_of(name if name in MODELS else "llama3")
    if name not in MODELS:
        model = _with_adapter(model, TrainSettings(lora={"target_modules": ["lm_head"]})).eval()
    teacher, random = (
        model_of("granite" if name == "soft cap" else "soft cap"),
        np.random.default_rng(0),
    )
    inputs = {"input_ids": torch.from_numpy(random.integers(1, 200, (2, 9)))}
    sources, targets = random.integers(0, 18, 20), random.integers(0, VOCABULARY, 20)
    found = score_targets(model, MicroBatch(inputs, sources, targets), 0.7, teacher)
    own, other = (
        (each(**inputs, use_cache=False).logits.flatten(0, 1)[sources] / 0.7).log_softmax(-1)
        for each in (model, teacher)
    )
    expected = own[range(20), targets], (own.exp() * (own - other)).sum(-1)
    assert_same_with_gradients(model, torch.stack(found), torch.stack(expected))


@pytest.mark.parametrize("layout", [list, PrefixTree])
@pytest.mark.parametrize("name", OBJECTIVES)
def test_each_objective_has_the_same_loss_in_chunks(name, layout, tiny_model, monkeypatch):
    model, objective = model_of("soft cap"), OBJECTIVES[name](0.7, 8)
    if name == "gspo":  # its own bounds would clip all four rows
        objective.set_clipping(1, 9)
    teacher = model_of("granite") if objective.has_teacher else None
    records = [
        TokenRecord(
            [*range(1, 8), *[9 + n] * n], [False] * 5 + [True] * (2 + n), [-6] * (2 + n), n - 1.5
        )
        for n in range(4)
    ]
    examples, losses = encode_rows(records, tiny_model, 64)[0], []
    reference = OldLogprobsFromEngines(examples, model.device, {}) if objective.has_ratio else None
    for tokens in (2, 1000):
        monkeypatch.setattr(output_layer, "CHUNK_LOGITS", tokens * VOCABULARY)
        batch = [layout([0, 1, 2]), layout([3])]
        losses.append(
            micro_batch_loss(
                model, examples, batch, LossContext(objective, reference, 3, None, teacher)
            )
        )
    assert_same_with_gradients(model, *losses)


def test_a_model_that_changes_its_logits_in_another_way_is_refused():
    model = model_of("llama3")
    model.register_forward_hook(lambda _, __, output: type(output)(logits=output.logits.relu()))
    with pytest.raises(InputError, match="type llama cannot be trained"):
        output_layer.logit_transform(model)
