"""The loss of `distill` and its gradients are TRL's, however the rows are laid out."""

from itertools import chain

import numpy as np
import pytest
import torch
from transformers import AutoConfig, AutoModelForCausalLM

from haloforge.model.bases import Base
from haloforge.model.policy import Policy
from haloforge.train import distillation, output_layer, resident_policy
from haloforge.train.examples import encode_rows
from haloforge.train.loss import LossContext, micro_batch_loss
from haloforge.train.objectives import Distill
from haloforge.train.plan import StepPlan
from haloforge.train.prefixes import PrefixTree, as_trees
from haloforge.train.record import TokenRecord
from haloforge.train.settings import TrainSettings

SETTINGS = TrainSettings(micro_batch_tokens=128, max_length=256)


def model_of(kind, width, vocabulary=64, **given):
    torch.manual_seed(width)
    sizes = {"hidden_size": width, "intermediate_size": 48, "num_hidden_layers": 2, "head_dim": 8}
    sizes |= {"num_attention_heads": 4, "num_key_value_heads": 2, "initializer_range": 0.2}
    config = AutoConfig.for_model(kind, vocab_size=vocabulary, pad_token_id=0, **sizes, **given)
    return AutoModelForCausalLM.from_config(config)


def records(weight=0.0):
    random, made = np.random.default_rng(0), []
    for prompt in random.integers(1, 64, (3, 20)).tolist():
        for _ in range(4):
            answer = random.integers(1, 4, random.integers(1, 12)).tolist()
            mask = [False] * len(prompt) + [True] * len(answer)
            made.append(TokenRecord(prompt + answer, mask, weight=weight))
    return made


def gradient(model, loss):
    model.zero_grad()
    loss.backward()
    return torch.cat([each.grad.flatten() for each in model.parameters()])


def ours(student, teacher, examples, objective, trees=False):
    plan = StepPlan(examples.lengths(), len(examples), epochs=1, seed=0)
    batches = plan.micro_batches(0, 1, SETTINGS)
    if trees:
        batches = as_trees(examples, batches, SETTINGS, student.config)
    assert all(isinstance(each, PrefixTree) == trees for each in chain(*batches[0]))
    sums = (
        micro_batch_loss(student, examples, b, LossContext(objective, None, 1, None, teacher))
        for b in batches[0]
    )
    return sum(sums) / examples.trained_tokens(range(len(examples)))


def of_trl(student, teacher, rows, temperature):
    # TRL imports vLLM. At the top of the file, that would delay every worker of pytest.
    from trl.trainer.distillation_trainer import _chunked_divergence_loss

    pad = torch.nn.utils.rnn.pad_sequence
    ids, mask = (pad([torch.tensor(row[at]) for row in rows], batch_first=True) for at in (0, 1))
    own, other = (each.model(ids).last_hidden_state[:, :-1] for each in (student, teacher))
    heads = student.lm_head.weight, teacher.lm_head.weight
    return _chunked_divergence_loss(own, other, *heads, mask[:, 1:], 1.0, temperature=temperature)[
        0
    ]


@pytest.mark.parametrize("trees", [False, True])
@pytest.mark.parametrize("temperature", [1.0, 0.7])
def test_loss_and_gradients_are_those_of_trl(tiny_model, monkeypatch, trees, temperature):
    monkeypatch.setattr(output_layer, "CHUNK_LOGITS", 5 * 64)
    student, teacher = model_of("llama", 32), model_of("qwen2", 48).requires_grad_(False)
    examples, _ = encode_rows(records(), tiny_model, 256)
    found = ours(student, teacher, examples, Distill(temperature), trees)
    expected = of_trl(student, teacher, records(), temperature)
    assert expected > 0.5 and abs(found - expected) < 1e-5
    found, expected = gradient(student, found), gradient(student, expected)
    assert (found - expected).norm() < 1e-4 * expected.norm()


def test_the_reward_s_part_is_added_to_the_divergence(tiny_model):
    student, teacher = model_of("llama", 32), model_of("llama", 48).requires_grad_(False)
    plain, weighted = (encode_rows(records(weight), tiny_model, 256)[0] for weight in (0.0, 0.5))
    both, divergence, reward = (
        gradient(student, ours(student, model, examples, Distill()))
        for model, examples in ((teacher, weighted), (teacher, plain), (None, weighted))
    )
    assert reward.norm() > 0.1 and torch.allclose(both, divergence + reward, atol=1e-5)


def test_padding_of_the_vocabulary_does_not_count():
    own, other = torch.randn(2, 7, 64)
    padded = torch.cat([other, torch.full((7, 8), 9.0)], 1)
    assert torch.equal(*(distillation.reverse_kl(own, each, 1.0) for each in (other, padded)))


@pytest.mark.parametrize(("window", "shares"), [(4096, True), (64, False)])
def test_prefixes_are_not_shared_if_the_teacher_has_a_shorter_window(
    window, shares, tmp_path, monkeypatch
):
    """The trial of a tree is shorter than both windows, so only their comparison can tell."""
    student = model_of("mistral", 32, sliding_window=4096)
    vars(student)["module"] = student  # it stands for a DeepSpeed engine on the only rank
    monkeypatch.setattr("haloforge.train.engine.start_engine", lambda *_: student)
    monkeypatch.setattr(torch.distributed, "all_reduce", lambda _: None)
    monkeypatch.setattr(resident_policy, "on_this_node", lambda policy: policy)
    model_of("mistral", 16, sliding_window=window).save_pretrained(tmp_path)
    teacher = Policy("teacher", Base("teacher", "teacher", tmp_path, "base"), None, "digest")
    held = resident_policy.ResidentPolicy(
        tmp_path, None, TrainSettings(dtype="fp32"), {}, (), teacher
    )
    assert (held.packs, held.shares) == (True, shares)
