"""Long prompts are found at the start, and the advice of an error works if it is followed."""

import json
import re

import pytest
import torch

from haloforge.config import load_settings
from haloforge.errors import HaloforgeError, InputError, ResourceError, TrainerMemoryError
from haloforge.model.policy import resolve_policy
from haloforge.raft import context
from haloforge.stages import pipeline, sft
from haloforge.train.failures import check_finite, explaining_out_of_memory
from tests.support.builders.families import make_family
from tests.support.fakes.raft_stand_in import beginning
from tests.support.fakes.session import FakeSession
from tests.support.runs import jsonl

SHORT = "raft.problems_per_cycle=2", "raft.cycles=10"
SMALL = "rollout.max_model_len=512", "rollout.max_tokens=256"


def advice_of(call, *arguments, kind=InputError):
    """The message of the error, and the assignments in its advice."""
    with pytest.raises(kind) as raised:
        call(*arguments)
    message = str(raised.value)
    return message, re.findall(r"(?:set|with|and) (\w+\.\w+=\w+)", message)


@pytest.fixture
def problems(tmp_path):
    rows = [{"problem_id": f"p{n}", "prompt": f"Do {n}." + "~" * 400 * (n == 7)} for n in range(20)]
    return jsonl(tmp_path / "long.jsonl", rows)


@pytest.fixture
def begin(tiny_model, problems, tmp_path):
    def run(*assignments, fresh=False, model=tiny_model, **replaced):
        settings = load_settings(None, {"raft.prompts": str(problems)}, assignments)
        session, policy = FakeSession(settings, **replaced), resolve_policy(str(model))
        return context.RunContext.open(session, policy, tmp_path / "run", fresh)

    return run


@pytest.mark.parametrize("limits", [SMALL, ("train.max_length=300",)])
@pytest.mark.parametrize(("choice", "kept"), [(0, 20), (1, 19)])
def test_one_long_prompt_is_refused_at_the_start(begin, limits, choice, kept, capsys):
    message, advice = advice_of(begin, *SHORT, *limits)
    assert "'p7'" in message and "1 of 20 prompts" in message and len(advice) == 2
    started, resumed = (begin(*SHORT, *limits, advice[choice]) for _ in range(2))
    assert len(started.problems) == kept and started.run_id == resumed.run_id
    assert ("1 of 20 problems left out" in capsys.readouterr().err) == (kept == 19)


def test_a_run_that_began_without_the_check_resumes_as_advised(begin, monkeypatch):
    with monkeypatch.context() as unchecked:
        unchecked.setattr(context, "fitting_problems", lambda _, __, problems, **___: problems)
        run_id = begin(*SHORT, *SMALL).run_id
    message, (longer, filtered) = advice_of(begin, *SHORT, *SMALL)
    assert begin(*SHORT, *SMALL, longer).run_id == run_id
    assert message.endswith(f"{filtered} and start again with --fresh")
    assert len(begin(*SHORT, *SMALL, filtered, fresh=True).problems) == 19


def test_no_context_is_advised_that_the_model_lacks(begin):
    assert advice_of(begin, "rollout.max_tokens=1800")[1] == ["raft.filter_overlong_prompts=true"]


def test_validation_prompts_are_checked_and_never_left_out(begin, problems):
    given = *SMALL, "raft.filter_overlong_prompts=true", f"raft.eval_prompts={problems}"
    [longer] = advice_of(begin, *given)[1]
    assert begin(*given, longer).problems


def test_a_pipeline_checks_the_prompts_of_raft_before_its_first_stage(tiny_model, problems):
    flags = {"raft.prompts": str(problems)}
    session = FakeSession(load_settings(None, flags, [*SMALL, "sft.data=null"]))
    assert "'p7'" in advice_of(pipeline._check_lengths, session, resolve_policy(str(tiny_model)))[0]


def test_sft_counts_long_conversations_or_refuses_them(tiny_model, tmp_path, monkeypatch, capsys):
    # A prompt without a letter or a digit would be left out as a placeholder.
    pairs = [("a", "b"), ("a" + "~" * 99, "b"), ("c", "~" * 99)]
    data = jsonl(tmp_path / "sft.jsonl", [{"prompt": p, "completion": c} for p, c in pairs])
    monkeypatch.setattr(sft, "train_policy", lambda *_, **__: "trained")

    def run(*assignments):
        settings = load_settings(None, {"sft.data": str(data), "train.max_length": 64}, assignments)
        return sft.sft(FakeSession(settings), resolve_policy(str(tiny_model)), tmp_path / "run")

    message, advice = advice_of(run, "sft.filter_overlong_prompts=false")
    assert "1 of 3 conversations to train on have a prompt that fills" in message
    assert not (tmp_path / "run").exists() and run(*advice) == "trained"
    assert "truncates 1 and leaves out 1 of 3" in " ".join(capsys.readouterr().err.split())


def test_a_run_that_does_not_fit_can_begin_with_other_settings(begin):
    def too_small(*_):
        raise ResourceError("lower train.max_length")

    with pytest.raises(ResourceError):
        begin(check_memory=too_small)
    assert begin("train.max_length=1024").training.max_length == 1024


def test_a_run_resumes_as_advised_after_it_ran_out_of_memory(begin):
    first = begin("train.micro_batch_size=4")

    def train():
        with explaining_out_of_memory(first.training.on(gpu=False)):
            raise torch.OutOfMemoryError

    resumed = begin(*advice_of(train, kind=TrainerMemoryError)[1])
    used = resumed.training
    assert resumed.run_id == first.run_id and used.gradient_checkpointing
    assert (used.micro_batch_size, used.micro_batch_tokens) == (1, 512)


@pytest.mark.parametrize(
    "assignment",
    [
        *("train.workers=1", "train.zero_stage=3", "rollout.engines=1", "rollout.max_restarts=9"),
        *("rollout.check_policy=false", "rollout.policy_swap=merge", "rollout.kv_cache_gb=2"),
        *("rollout.start_timeout_s=900", "ray.wait_s=3600", "ray.check_memory=false"),
    ],
)
def test_the_settings_that_errors_of_workers_name_allow_a_resume(begin, assignment):
    assert begin().run_id == begin(assignment).run_id


def test_a_run_that_diverged_starts_again_at_a_lower_rate(begin):
    begin("raft.learning_rate=1")
    message, _ = advice_of(check_finite, "loss", float("nan"), 0, 1.0)
    assert "--fresh" in message and "raft.learning_rate" in message
    assert begin("raft.learning_rate=0.001", fresh=True).training.learning_rate == 0.001


def test_a_run_with_too_few_samples_resumes_with_a_lower_minimum(tmp_path, monkeypatch):
    run = beginning(tmp_path, monkeypatch)()
    with pytest.raises(HaloforgeError, match=r"fewer than raft.min_samples=99; lower raft.min"):
        run.go(cycles=1, min_samples=99)
    run.go(cycles=1, min_samples=1)
    assert run.drawn == [1] and run.adapters == ["cycle_1_final"]


def test_a_run_that_left_out_truncated_completions_still_does(begin):
    run_id = begin("raft.objective=grpo", "raft.train_on_truncated=false").run_id
    resumed = begin("raft.objective=grpo")
    assert resumed.run_id == run_id and not resumed.config.keeps_truncated
    with pytest.raises(InputError, match="train_on_truncated"):
        begin("raft.objective=grpo", "raft.train_on_truncated=true")
    begin("raft.objective=grpo", fresh=True)
    assert begin("raft.objective=grpo").config.keeps_truncated


@pytest.mark.parametrize("end", ["<|im_end|>", "<|endoftext|>"])
def test_a_teacher_with_another_end_token_gets_a_warning(begin, end, tmp_path, capsys):
    base, teacher = (make_family("qwen2.5-base", tmp_path / name) for name in ("base", "teacher"))
    config = teacher / "tokenizer_config.json"
    config.write_text(json.dumps(json.loads(config.read_text()) | {"eos_token": end}))
    given = "raft.objective=distill", f"raft.teacher={teacher}"
    begin(*given, model=base, tokenizer=lambda base: base.tokenizer())
    assert ("but the teacher uses <|im_end|>" in capsys.readouterr().err) == (end == "<|im_end|>")
