"""A command measures its data, says which lengths it chose, and keeps them when it resumes."""

import json
import shutil

import pytest

from haloforge.config import load_settings, save_settings
from haloforge.errors import ResourceError
from haloforge.model.policy import resolve_policy
from haloforge.stages.data_lengths import Work
from haloforge.stages.lengths import choose_lengths
from haloforge.tasks.benchmark_problems import with_protocol
from tests.support.fakes.session import FakeSession
from tests.support.runs import GOOD, jsonl

LONG = "Q" * 3900  # a token each


def changed_model(tiny_model, folder, **values):
    config = shutil.copytree(tiny_model, folder) / "config.json"
    config.write_text(json.dumps(json.loads(config.read_text()) | values))
    return resolve_policy(str(folder))


@pytest.fixture
def policy(tiny_model, tmp_path):
    return changed_model(tiny_model, tmp_path / "model", max_position_embeddings=8192)


@pytest.fixture
def session(tmp_path):
    problems = jsonl(tmp_path / "problems.jsonl", [GOOD, GOOD | {"prompt": LONG}])
    conversations = jsonl(tmp_path / "sft.jsonl", [{"prompt": LONG, "completion": "Q" * 2000}])
    files = {"raft.prompts": problems, "benchmark.prompts": problems, "sft.data": conversations}
    flags = {name: str(path) for name, path in files.items()}
    return FakeSession(load_settings(None, flags | {"language": "python"}))


def lengths(session):
    rollout = session.settings.rollout
    return rollout.max_tokens, rollout.max_model_len, session.settings.train.max_length


def test_a_pipeline_chooses_once_for_all_stages(session, policy, capsys):
    choose_lengths(session, Work([policy], sft=True, raft=True, benchmarks=[session.settings]))
    assert lengths(session) == (1024, 5120, 6144)
    [line] = capsys.readouterr().err.splitlines()
    assert line.startswith("lengths: chose rollout.max_tokens=1024, rollout.max_model_len=5120, ")
    assert "the longest prompt has 3,9" in line and line.endswith(
        "model's context has 8,192 tokens"
    )


def test_long_references_raise_the_limit_of_completions(session, policy, tmp_path):
    reference = {"python": "print(1)  # " + "Q" * 1500}
    jsonl(tmp_path / "problems.jsonl", [GOOD | {"reference": reference}])
    choose_lengths(session, Work([policy], benchmarks=[session.settings]))
    assert lengths(session) == (2048, 2304, 2048)


def test_a_resumed_run_keeps_its_own(session, policy, tmp_path, capsys):
    identity = {"what": "raft", "sampling": {"max_tokens": 700}, "train": {}}
    (tmp_path / "run.json").write_text(json.dumps(identity))
    save_settings(load_settings(None, {"rollout.max_model_len": 1900}), tmp_path)
    choose_lengths(session, Work([policy], raft=True, resumes=[tmp_path]))
    assert lengths(session) == (700, 1900, 2048)
    assert capsys.readouterr().err.startswith("lengths: the resumed run keeps rollout.max_tokens=7")


def test_a_suite_keeps_its_own_limit_beside_a_resumed_raft(session, policy, tmp_path):
    session.use_settings(load_settings(None, {"benchmark.prompts": "suite/humaneval"}))
    official = with_protocol(session.settings).rollout.max_tokens
    identity = {"what": "raft", "sampling": {"max_tokens": 700}, "train": {}}
    (tmp_path / "run.json").write_text(json.dumps(identity))
    save_settings(session.settings, tmp_path)
    work = Work([policy], raft=True, benchmarks=[session.settings], resumes=[tmp_path])
    choose_lengths(session, work)
    assert lengths(session)[0] == 700 != official
    assert with_protocol(session.settings).rollout.max_tokens == official


def test_a_length_that_does_not_fit_the_memory_is_halved(session, policy, capsys):
    def check_memory(policy, *parts):
        if session.settings.train.max_length > 4000:
            raise ResourceError("too large")

    session.check_memory = check_memory
    choose_lengths(session, Work([policy], sft=True))
    assert lengths(session)[2] == 3072
    assert "6,144 tokens would not fit the nodes' memory" in capsys.readouterr().err


def test_trainers_on_cpus_recompute_activations_before_rows_are_shortened(session, policy):
    def check_memory(policy, *parts):
        if not session.settings.train.gradient_checkpointing:
            raise ResourceError("too large")

    session.check_memory = check_memory
    choose_lengths(session, Work([policy], sft=True))
    assert lengths(session)[2] == 6144 and session.settings.train.gradient_checkpointing


def test_the_cache_of_a_cpu_engine_holds_the_chosen_context(session, tiny_model, tmp_path):
    wide = {"num_hidden_layers": 24, "num_attention_heads": 32, "num_key_value_heads": 32}
    wide |= {"head_dim": 64, "hidden_size": 2048, "max_position_embeddings": 8192}
    policy = changed_model(tiny_model, tmp_path / "wide", **wide)
    choose_lengths(session, Work([policy], benchmarks=[session.settings]))
    assert session.settings.rollout.kv_cache_gb == 2


@pytest.mark.parametrize(
    ("given", "begun", "stops"),
    [
        (["rollout.max_tokens=1024"], None, True),
        (["rollout.max_tokens=4096"], None, False),
        (["rollout.max_tokens=4096"], True, True),
        (["rollout.max_tokens=4096"], False, False),
        (["rollout.max_tokens=4096", "rollout.stop_at_fence=true"], None, True),
    ],
)
def test_a_completion_with_room_for_drafts_goes_on_after_its_first(
    policy, tmp_path, given, begun, stops
):
    problems = jsonl(tmp_path / "short.jsonl", [GOOD])
    if begun is not None:
        (tmp_path / "run.json").write_text(json.dumps({"sampling": {"stop_at_fence": begun}}))
    session = FakeSession(load_settings(None, {"raft.prompts": str(problems)}, given))
    choose_lengths(session, Work([policy], raft=True, resumes=[tmp_path]))
    assert session.settings.rollout.stop_at_fence is stops
