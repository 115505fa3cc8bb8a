"""Each objective does as its paper and TRL have it, on the same tokens and log-probabilities."""

import math
from collections import defaultdict
from math import log
from types import SimpleNamespace

import numpy as np
import pytest
import torch
from peft import PeftModel
from ray import cloudpickle
from torch.nn.functional import cross_entropy

from haloforge.config import load_settings
from haloforge.config.raft import RaftSettings
from haloforge.errors import InfraError, InputError
from haloforge.raft.select import select
from haloforge.raft.stage_settings import raft_objective, raft_sampling
from haloforge.train.batching import Batcher
from haloforge.train.examples import encode_rows
from haloforge.train.kl import KlPenalty
from haloforge.train.loss import IGNORED, LossContext, micro_batch_loss, pack, token_logprobs
from haloforge.train.model import turn_off_dropout
from haloforge.train.objectives import OBJECTIVES, BatchSize, find_objective
from haloforge.train.record import SampledRow
from haloforge.train.references import (
    OldLogprobsFromEngines,
    OldLogprobsFromOnlyStep,
    StoredOldLogprobs,
    sampled_ratio,
)
from haloforge.train.row_reader import RowReader
from haloforge.train.settings import TrainSettings
from haloforge.verify.settings import VerifySettings
from tests.support.builders.adapters import random_adapter
from tests.support.builders.raft_runs import Row, problem, write_cycle

SEQUENCES = [[2, 0], [1], [3]]
ROWS = [2, 0, 1, 3]  # in their order
TEMPERATURE, MAX_TOKENS = 0.7, 40


class Samples:
    """Four answers of random tokens behind prompts of random length, with their advantages."""

    num_stale = None

    def __init__(self):
        torch.manual_seed(0)  # for the noise that tests add
        random = np.random.default_rng(0)
        self.num_trained, prompts = np.array([5, 17, 9, 30]), np.array([6, 3, 11, 4])
        self.length = self.num_trained + prompts
        self.weight = np.array([1.5, -0.5, 0.7, -1.2], np.float32)
        self._ids = [random.integers(5, 300, size) for size in self.length]
        self.engines = []

    def row(self, index):
        ids = self._ids[index]
        return ids, np.arange(len(ids)) >= len(ids) - self.num_trained[index]

    def logprobs(self, index):
        return self.engines[index]


@pytest.fixture
def one_worker(monkeypatch):
    monkeypatch.setattr(torch.distributed, "all_reduce", lambda tensor: None)


@pytest.fixture
def model(tiny_model):
    from transformers import AutoModelForCausalLM

    return AutoModelForCausalLM.from_pretrained(tiny_model, dtype=torch.float32)


def alone(model, samples, temperature):
    """Of each row alone, the log-probabilities of its answer's tokens."""
    found = []
    for row in range(4):
        ids, trained = map(torch.tensor, samples.row(row))
        logprobs = (model(ids[None]).logits[0] / temperature).log_softmax(-1)
        found.append(logprobs[:-1].gather(-1, ids[1:, None])[:, 0][trained[1:]])
    return found


def by_trl(name, p, o, mask, advantages, correction, start=None, **config):
    """The loss by the code of TRL's trainers, in a stand-in that has their default settings and the
    log-probabilities `p`. All are [answers, tokens], but the advantages."""
    from trl import GRPOConfig, GRPOTrainer, RLOOTrainer

    trainer = SimpleNamespace(**vars(GRPOConfig))
    vars(trainer).update(
        loss_type=name.replace("-", "_"),
        epsilon_low=GRPOConfig.epsilon,
        epsilon_high=GRPOConfig.epsilon,
        max_completion_length=MAX_TOKENS,
        use_vllm=True,
        args=GRPOConfig,
        aux_loss_enabled=False,
        model=SimpleNamespace(training=False),
        accelerator=SimpleNamespace(
            gather=lambda x: x, reduce=lambda x, reduction: x, num_processes=1
        ),
        _entropy_bonus_enabled=False,
        _metrics={"eval": defaultdict(list)},
        _get_per_token_logps_and_entropies=lambda *_, **__: (p, torch.zeros_like(p), None),
    )
    vars(trainer).update(config)
    inputs = dict.fromkeys(["prompt_ids", "prompt_mask", "completion_ids", "completion_mask"], mask)
    inputs |= {"advantages": advantages, "importance_sampling_ratio": correction}
    inputs |= {"old_per_token_logps": o, "old_logps": o.sum(1)}
    inputs |= {"ref_per_token_logps": start, "num_items_in_batch": mask.sum()}
    return (RLOOTrainer if name == "rloo" else GRPOTrainer)._compute_loss(trainer, None, inputs)


@pytest.mark.parametrize("name", ["grpo", "dr-grpo", "rloo"])
def test_loss_and_gradients_are_those_of_trl(name, model, one_worker):
    samples = Samples()
    drift = 0.0 if name == "rloo" else 0.05  # TRL corrects that of the engines in GRPO alone
    with torch.no_grad():
        before = alone(model, samples, TEMPERATURE)
        samples.engines = [(o + drift * torch.randn(len(o))).numpy() for o in before]
        read = token_logprobs(model, samples, SEQUENCES, TEMPERATURE)
        reference = StoredOldLogprobs(samples, [(ROWS, read), ([], read[:0])], torch.device("cpu"))
        for weight in model.parameters():  # a step, so that some ratios are clipped
            weight += 0.02 * weight.std() * torch.randn_like(weight)
    objective = OBJECTIVES[name](TEMPERATURE, MAX_TOKENS)
    num_trained = int(samples.num_trained.sum())
    parts = [[SEQUENCES[0]], SEQUENCES[1:], []]  # micro-batches, the last an idle worker's
    given = objective, reference, num_trained / 4
    ours = (
        sum(micro_batch_loss(model, samples, part, LossContext(*given)) for part in parts)
        / num_trained
    )
    ours.backward()
    gradients = {name: weight.grad for name, weight in model.named_parameters()}
    model.zero_grad()

    pad = torch.nn.utils.rnn.pad_sequence
    p, o = (pad(rows, batch_first=True) for rows in (alone(model, samples, TEMPERATURE), before))
    q = pad([torch.from_numpy(row) for row in samples.engines], batch_first=True)
    mask = torch.arange(p.shape[1]) < torch.tensor(samples.num_trained)[:, None]
    clipped = ((p - o).exp() - 1).abs()[mask] > 0.2
    assert 0.05 < clipped.float().mean() < 0.95
    correction = (o - q).exp().clamp(max=2)
    theirs = by_trl(name, p, o, mask, torch.tensor(samples.weight), correction)
    theirs.backward()
    assert ours.item() == pytest.approx(theirs.item(), abs=1e-4)
    largest = max(float(weight.grad.abs().max()) for weight in model.parameters())
    for name, weight in model.named_parameters():
        assert (weight.grad - gradients[name]).abs().max() < 1e-4 * largest, name


SEQUENCE = {"loss_type": "grpo", "importance_sampling_level": "sequence"}


@pytest.mark.parametrize("beta", [0.0, 0.3])
@pytest.mark.parametrize(
    "name, given, config",
    [
        ("dapo", {}, {"epsilon_high": 0.28}),
        ("cispo", {}, {"epsilon_high": 5.0}),
        ("cispo", {"epsilon_high": 1.5}, {}),
        ("gspo", {}, SEQUENCE | {"epsilon_low": 3e-4, "epsilon_high": 4e-4}),
        ("grpo", {"epsilon_low": 0.1, "epsilon_high": 1.5}, {}),
    ],
)
def test_recipes_equal_trl_far_from_the_old_policy(name, given, config, beta, model, one_worker):
    samples, cpu, clipped = Samples(), torch.device("cpu"), torch.zeros(())
    now = alone(model, samples, TEMPERATURE)
    shifts = (-0.9, -0.9, 0.9, 0.9)  # each sign of the advantage gets a high ratio and a low one
    old = [p.detach() + torch.randn(len(p)) + shift for p, shift in zip(now, shifts, strict=True)]
    start, engines = ([o + 0.3 * torch.randn(len(o)) for o in old] for _ in range(2))
    samples.engines = [each.numpy() for each in engines]
    objective = OBJECTIVES[name](TEMPERATURE, MAX_TOKENS)
    objective.set_clipping(given.get("epsilon_low"), given.get("epsilon_high"))
    reference = StoredOldLogprobs(samples, [(range(4), torch.cat(old))], cpu, older=True)
    kl = KlPenalty(beta, samples, [(range(4), torch.cat(start))], cpu) if beta else None
    tokens = int(samples.num_trained.sum())
    ours = sum(
        micro_batch_loss(
            model, samples, part, LossContext(objective, reference, tokens / 4, clipped, kl=kl)
        )
        for part in (SEQUENCES[:1], SEQUENCES[1:])
    )
    pad = torch.nn.utils.rnn.pad_sequence
    p, o, q, start = (pad(rows, batch_first=True) for rows in (now, old, engines, start))
    mask = torch.arange(p.shape[1]) < torch.tensor(samples.num_trained)[:, None]
    weights = torch.tensor(samples.weight), (o - q).exp().clamp(max=2)
    theirs = by_trl(name, p, o, mask, *weights, start, beta=beta, **given, **config)
    assert 0 < clipped < tokens
    assert ours.item() / tokens == pytest.approx(theirs.item(), abs=1e-4)
    found, expected = (
        torch.cat([each.flatten() for each in torch.autograd.grad(loss, model.parameters())])
        for loss in (ours / tokens, theirs)
    )
    assert (found - expected).abs().max() < 1e-4 * expected.abs().max()


@pytest.mark.parametrize("truncated", [False, True])
@pytest.mark.parametrize(
    ("name", "config"),
    [
        *((name, {}) for name in ("grpo", "dr-grpo", "rloo", "dapo")),
        ("cispo", {"epsilon_high": 5.0}),
        ("gspo", SEQUENCE),
        ("maxrl", {"loss_type": "dapo"}),
    ],
)
def test_groups_with_equal_rewards_count_as_in_trl(name, config, truncated, model, tmp_path):
    """TRL gets the whole batch. Here only its one group with unequal rewards is computed."""
    samples = Samples()
    rows = [Row("a", n, n % 2, tokens=int(size)) for n, size in enumerate(samples.num_trained)]
    rows += [Row(group, n, float(group == "b"), tokens=7 + n) for group in "bc" for n in range(4)]
    rows.append(Row("c", 4, 0.0, finish="length", tokens=MAX_TOKENS))
    write_cycle(tmp_path, 1, rows)
    objective = OBJECTIVES[name](TEMPERATURE, MAX_TOKENS)
    settings = RaftSettings(objective=name, problems_per_cycle=3, train_on_truncated=truncated)
    chosen = select(tmp_path, 1, [*map(problem, "abc")], settings, VerifySettings(), 0, objective)
    objective.skipped = BatchSize(chosen.skipped_rows, chosen.skipped_tokens)
    size = objective.divisor(BatchSize(chosen.kept, int(samples.num_trained.sum())), num_steps=1)
    ours = micro_batch_loss(
        model, samples, SEQUENCES, LossContext(objective, None, size.tokens / size.rows)
    )

    lengths = torch.tensor([row.tokens * (truncated or row.finish != "length") for row in rows])
    others = [-torch.ones(row.tokens) for row in rows[4:]]
    p = torch.nn.utils.rnn.pad_sequence(alone(model, samples, TEMPERATURE) + others, True)
    mask = torch.arange(p.shape[1]) < lengths[:, None]
    advantages = torch.tensor([*samples.weight, *[0.0] * len(others)])
    theirs = by_trl(name, p, p.detach() * mask, mask, advantages, 1.0, **config)
    found, expected = (
        torch.autograd.grad(loss, model.lm_head.weight)[0] for loss in (ours / size.tokens, theirs)
    )
    assert (found - expected).abs().max() < 1e-4 * expected.abs().max()


def test_engines_that_nearly_agree_spare_the_trainer_s_own_pass(model, one_worker):
    samples = Samples()
    with torch.no_grad():
        before = alone(model, samples, TEMPERATURE)
        samples.engines = [(o + 1e-3 * torch.randn(len(o))).numpy() for o in before]
        read = token_logprobs(model, samples, SEQUENCES, TEMPERATURE)
        device = torch.device("cpu")
        reference = StoredOldLogprobs(samples, [(ROWS, read)], device)
        objective = OBJECTIVES["grpo"](TEMPERATURE, MAX_TOKENS)
        both = reference, OldLogprobsFromEngines(samples, device, reference.ratio)
        theirs, ours = (
            micro_batch_loss(model, samples, SEQUENCES, LossContext(objective, each, 15.25))
            for each in both
        )
    assert ours.item() == pytest.approx(theirs.item(), abs=1e-3)
    assert objective.by_token and not OBJECTIVES["rloo"]().by_token


@pytest.mark.parametrize(("as_sampled", "temperature"), [(False, 1.0), (True, TEMPERATURE)])
def test_raft_has_the_gradients_of_cross_entropy_to_the_bit(as_sampled, temperature, model):
    samples = Samples()
    samples.weight = np.ones(4, np.float32)
    flags = {"raft.temperature_in_loss": as_sampled, "rollout.temperature": TEMPERATURE}
    settings = load_settings(None, flags)
    objective = raft_objective(settings.raft, raft_sampling(settings))
    ours = micro_batch_loss(model, samples, SEQUENCES, LossContext(objective, None, 15.25))
    (ours * 0.1).backward()
    gradients = {name: weight.grad for name, weight in model.named_parameters()}
    model.zero_grad()
    tokens, positions, targets = map(torch.from_numpy, pack(samples, SEQUENCES))
    predicting = targets != IGNORED
    with model.lm_head.register_forward_pre_hook(lambda _, states: states[0][predicting][None]):
        logits = model(input_ids=tokens, position_ids=positions, use_cache=False).logits
    plain = cross_entropy(logits[0] / temperature, targets[predicting], reduction="sum")
    (plain * 0.1).backward()
    assert ours.item() == pytest.approx(plain.item(), rel=1e-6)
    assert all(torch.equal(each.grad, gradients[name]) for name, each in model.named_parameters())


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("reinforce-rej", [1, -1, -1, -1]),
        ("grpo", [0.75 / 0.5001, *[-0.25 / 0.5001] * 3]),
        ("dr-grpo", [0.75, -0.25, -0.25, -0.25]),
        ("rloo", [1, -1 / 3, -1 / 3, -1 / 3]),
        ("maxrl", [3, -1, -1, -1]),
    ],
)
def test_the_advantages_of_one_right_answer_in_four(name, expected):
    found = OBJECTIVES[name]().advantages(np.array([1.0, 0, 0, 0]))
    assert found.tolist() == pytest.approx(expected)


def test_another_policy_in_the_engines_stops_the_run(model, one_worker, tiny_model, tmp_path):
    samples = Samples()
    with torch.no_grad():
        before = alone(model, samples, 1.0)
        read = token_logprobs(model, samples, SEQUENCES)
        samples.engines = [row.numpy() for row in before]
        ratio = StoredOldLogprobs(samples, [(ROWS, read)], torch.device("cpu")).ratio
        assert ratio == {"mean": pytest.approx(1, abs=1e-4), "std": pytest.approx(0, abs=1e-4)}
        other = PeftModel.from_pretrained(model, random_adapter(tiny_model, tmp_path / "a", 1))
        for drawn in (alone(other, samples, 1.0), alone(other.unload(), samples, TEMPERATURE)):
            samples.engines = [row.numpy() for row in drawn]
            for compare in (StoredOldLogprobs, sampled_ratio):
                with pytest.raises(InfraError, match=r"vLLM disagree .* nothing was trained"):
                    compare(samples, [(ROWS, read)], torch.device("cpu"))
            older = StoredOldLogprobs(samples, [(ROWS, read)], torch.device("cpu"), older=True)
            assert older.ratio["std"] > 0.3, "on purpose"


def gradient_scale(model, name, drift=0.0, moved=0.0):
    """The norm of the gradient for one wrong answer, if the engines' log-probability of its first
    token was lower by `drift`, and the policy has since raised it by `moved`."""
    samples = Samples()
    with torch.no_grad():
        samples.engines = [each.numpy().copy() for each in alone(model, samples, 1.0)]
        read = token_logprobs(model, samples, [[1]])
    read[0] -= moved
    samples.engines[1][0] -= moved + drift
    reference = StoredOldLogprobs(samples, [([1], read)], torch.device("cpu"), older=True)
    model.zero_grad()
    micro_batch_loss(
        model, samples, [[1]], LossContext(OBJECTIVES[name](), reference, 17)
    ).backward()
    return float(model.lm_head.weight.grad.norm())


def test_rloo_weighs_an_older_answer_by_its_whole_ratio(model, one_worker):
    scales = [gradient_scale(model, "rloo", drift) for drift in (0.0, log(0.1), log(1.5), log(50))]
    assert [each / scales[0] for each in scales] == pytest.approx([1, 0.1, 1.5, 2], rel=1e-3)


@pytest.mark.parametrize("name", ["grpo", "rloo"])
def test_a_wrong_answer_has_no_gradient_above_a_ratio_of_two(name, model, one_worker):
    scales = [gradient_scale(model, name, moved=log(n)) for n in (1, 1.9, 2.1, 100)]
    assert scales[0] < scales[1] and scales[1] > scales[2] == pytest.approx(scales[3], rel=1e-3)
    assert (scales[2] == 0) == (name == "rloo"), "only its ratio covers the other tokens"


def test_a_rounding_error_in_the_rewards_is_no_advantage():
    assert abs(OBJECTIVES["grpo"]().advantages(np.array([1, 1, 1, 1.0000001]))).max() < 0.01


@pytest.mark.parametrize("compare", [StoredOldLogprobs, sampled_ratio])
def test_one_token_that_is_far_off_does_not_stop_the_run(compare, one_worker):
    own = torch.full((1000,), -1.0)
    engines = own.numpy().copy()
    engines[7] -= 9
    examples = SimpleNamespace(
        num_trained=np.array([1000]), logprobs=lambda row: engines, num_stale=None
    )
    found = compare(examples, [([0], own)], torch.device("cpu"))
    assert getattr(found, "ratio", found)["std"] < 0.1


def test_stale_tokens_are_weighted_and_current_ones_are_still_checked(tiny_model, one_worker):
    def references(num_stale):
        # The first token was forced, so it has no loss.
        logprobs = [math.nan] + [-1 + log(2)] * 50 + [-1.0] * 50
        row = SampledRow([9] * 101, [5], logprobs, num_stale=num_stale)
        examples, _ = encode_rows([row], tiny_model, 512)
        own = torch.full((100,), -1.0)
        one_step = OldLogprobsFromOnlyStep(examples, own.device)
        one_step.add([0], own)
        assert one_step.compare() == {"mean": 1, "std": 0}
        return one_step, StoredOldLogprobs(examples, [([0], own)], own.device)

    for reference in references(num_stale=51):
        assert reference.of([0])[1].tolist() == pytest.approx([0.5] * 50 + [1] * 50)
    with pytest.raises(InfraError, match="probably used other weights"):
        references(num_stale=20)


def test_dropout_that_is_no_module_is_turned_off_too():
    from transformers import Starcoder2Config, Starcoder2ForCausalLM

    rates = dict.fromkeys(("attention_dropout", "residual_dropout", "embedding_dropout"), 0.1)
    sizes = {"hidden_size": 32, "intermediate_size": 32, "num_hidden_layers": 1, "vocab_size": 64}
    heads = {"num_attention_heads": 2, "num_key_value_heads": 2}
    model = Starcoder2ForCausalLM(Starcoder2Config(**rates, **sizes, **heads)).train()
    tokens = torch.arange(20)[None]
    assert not torch.equal(model(tokens).logits, model(tokens).logits)
    turn_off_dropout(model)
    assert torch.equal(model(tokens).logits, model(tokens).logits)


@pytest.mark.parametrize("name", ["grpo", "rloo"])
def test_one_step_needs_no_pass_of_its_own_for_the_reference(name, model, one_worker):
    samples, cpu = Samples(), torch.device("cpu")
    with torch.no_grad():
        before = alone(model, samples, TEMPERATURE)
        samples.engines = [(o + 0.05 * torch.randn(len(o))).numpy() for o in before]
        read = token_logprobs(model, samples, SEQUENCES, TEMPERATURE)
    objective, gradients = OBJECTIVES[name](TEMPERATURE, MAX_TOKENS), []
    references = (
        StoredOldLogprobs(samples, [(ROWS, read)], cpu),
        OldLogprobsFromOnlyStep(samples, cpu),
    )
    for reference in references:
        model.zero_grad()
        for part in ([SEQUENCES[0]], SEQUENCES[1:]):
            micro_batch_loss(
                model, samples, part, LossContext(objective, reference, 15.0)
            ).backward()
        gradients.append(torch.cat([weight.grad.flatten() for weight in model.parameters()]))
    assert (gradients[0] - gradients[1]).norm() < 1e-4 * gradients[0].norm()
    assert references[1].compare() == pytest.approx(references[0].ratio, abs=1e-3)
    samples.engines = [each + 1 for each in samples.engines]
    with pytest.raises(InfraError, match="probably used other weights"):
        references[1].compare()


def test_tokens_count_as_clipped_if_they_have_no_gradient(model, one_worker):
    """Rows 0 and 2 have a positive advantage, rows 1 and 3 a negative one."""
    samples, clipped = Samples(), torch.zeros(())
    with torch.no_grad():
        own = alone(model, samples, TEMPERATURE)
    ratios = (1.3, 1.3, 0.7, 0.7)
    samples.engines = [(o - log(ratio)).numpy() for o, ratio in zip(own, ratios, strict=True)]
    objective, drawn = (
        OBJECTIVES["grpo"](TEMPERATURE),
        OldLogprobsFromEngines(samples, torch.device("cpu"), {}),
    )
    micro_batch_loss(model, samples, SEQUENCES, LossContext(objective, drawn, 15.0, clipped))
    assert clipped == samples.num_trained[[0, 3]].sum()


def test_raft_compares_what_its_samples_tell(model, one_worker, tiny_model):
    """The end of turn, which no engine drew, is trained on and left out of the comparison."""
    row = {"prefix": "def twice(n):\n", "token_ids": list(range(5, 25)), "end_of_turn": True}
    untold, _ = encode_rows([row], tiny_model, 100)
    with torch.no_grad():
        drawn = token_logprobs(model, untold, [[0]], TEMPERATURE)[:-1]
    told, _ = encode_rows([{**row, "logprobs": drawn.tolist()}], tiny_model, 100)
    assert told.digest == untold.digest, "it learns the same"
    resident = SimpleNamespace(engine=model, batching=Batcher(model.config))
    close = {"mean": pytest.approx(1, abs=1e-4), "std": pytest.approx(0, abs=1e-3)}
    for examples, ratio in ((told, close), (untold, None)):
        assert (
            RowReader(resident, examples, TrainSettings(), 0, 1).engine_ratio(TEMPERATURE) == ratio
        )


OWN = """
from haloforge.train.objectives import Objective
STEP = 2
class Double(Objective):
    def advantages(self, rewards):
        return STEP * rewards
class Other: ...
"""


def test_an_objective_of_ones_own_travels_by_its_contents(tmp_path):
    path = tmp_path / "mine.py"
    path.write_text(OWN)
    sent = cloudpickle.dumps(find_objective(f"{path}:Double")(0.5, 9))
    path.unlink()
    found = cloudpickle.loads(sent)
    assert (found.advantages(np.ones(2)).tolist(), found.temperature) == ([2, 2], 0.5)


def test_a_file_that_was_edited_counts_as_it_is_now(tmp_path):
    path = tmp_path / "mine.py"
    for step in (2, 3):
        path.write_text(OWN.replace("STEP = 2", f"STEP = {step}"))
        assert find_objective(f"{path}:Double")().advantages(np.ones(1)).tolist() == [step]


@pytest.mark.parametrize(
    ("name", "told"),
    [
        ("grop", "unknown raft.objective 'grop'; did you mean 'grpo'?"),
        ("{}:Other", "expected a class that extends Objective"),
        ("{}:None", "no class 'None' in that file"),
        ("gone.py:Mine", "gone.py: No such file"),
    ],
)
def test_what_is_no_objective_is_refused(name, told, tmp_path):
    path = tmp_path / "mine.py"
    path.write_text(OWN)
    with pytest.raises(InputError, match=told.replace("?", r"\?")):
        find_objective(name.format(path))
