"""Whole runs with episodes: from engines and from a served model, also if their workers die."""

import json
from itertools import compress

import pyarrow.parquet as pq
import pytest
from aiohttp import web
from yarl import URL

from haloforge.benchmark.measure import benchmark
from haloforge.benchmark.served import policy_to_measure
from haloforge.config import load_settings
from haloforge.errors import InfraError
from haloforge.model.policy import resolve_policy
from haloforge.raft.cycle import raft
from haloforge.raft.select import select
from haloforge.raft.training_set import TrainingSet
from haloforge.report.page import write_report
from haloforge.runtime.session import Session
from haloforge.store.layout import STATISTICS, TRAINED
from haloforge.store.shards import read_judged
from haloforge.tasks.encoding import encode_example
from haloforge.tasks.problems import read_problems
from haloforge.tasks.samples import read_samples
from haloforge.tasks.sft import read_sft
from haloforge.train.objectives import find_objective
from haloforge.train.record import Encoding
from haloforge.view.pages import Pages
from tests.support.episodes import (
    DONE,
    FIXES,
    LOOK,
    READ,
    RIGHT,
    SUBMITS,
    bash,
    is_fixed,
    make_agent_model,
    make_calling_model,
    replies_of,
    sabotage,
    tagged,
)
from tests.support.fakes.scripted_llm import ScriptedLLM, calling
from tests.support.patches import BUGGY, FIX, HIDDEN, NEW_TESTS, ROW, SOURCE
from tests.support.runs import GOOD, jsonl

pytestmark = [pytest.mark.ray, pytest.mark.compiler]


@pytest.fixture(scope="module")
def inputs(tmp_path_factory):
    folder = tmp_path_factory.mktemp("episodes")
    make_agent_model(folder / "model")
    jsonl(folder / "bug.jsonl", [ROW])
    return folder


def settings_for(inputs, *assignments):
    flags = {
        "model": str(inputs / "model"),
        "rollout": {"engine": "transformers", "dtype": "float32", "max_tokens": 4, "max_turns": 4},
        "rollout.seeded": True,
        "train": {"workers": 1, "dtype": "fp32", "schedule": "constant"},
        "raft": {"prompts": str(inputs / "bug.jsonl"), "cycles": 1, "problems_per_cycle": 1},
        "benchmark": {"prompts": str(inputs / "bug.jsonl"), "samples": 8, "k": [1]},
    }
    return load_settings(None, flags, assignments)


@pytest.fixture(scope="module")
def session(inputs):
    with Session(settings_for(inputs)) as session:
        yield session


def measured(session, inputs, output, *assignments):
    session.use_settings(settings_for(inputs, *assignments))
    return benchmark(session, policy_to_measure(session, None), output)


def trained_texts(session, cycle):
    tokenizer = session.tokenizer(session.policy(None).base)
    rows = TrainingSet(
        cycle / TRAINED, read_problems(session.settings.raft.prompts), None, tokenizer
    )
    records = (row.record(Encoding(tokenizer, 2048)) for row in rows.typed_rows())
    return [tokenizer.decode([*compress(*each[:2])], skip_special_tokens=True) for each in records]


def fixing(words, edit=RIGHT):
    return (LOOK, edit, DONE)[words.count("Exit status")]


def test_grpo_trains_on_the_replies_and_the_pages_show_them(session, inputs, tmp_path):
    session.use_settings(settings_for(inputs, "raft.objective=grpo", "raft.samples_per_prompt=32"))
    raft(session, session.policy(None), tmp_path)
    rows = [*read_judged(cycle := tmp_path / "cycle_1")]
    assert {row.sample["end_reason"] for row in rows} == {"finished", "max_turns", "format_error"}
    assert all((row.verdict["outcome"] == "passed") == is_fixed(row.sample) for row in rows)
    trained = pq.read_table(cycle / TRAINED).to_pylist()
    assert len(trained) == 32 and all((row["weight"] > 0) == is_fixed(row) for row in trained)
    assert trained_texts(session, cycle) == ["".join(replies_of(row)) for row in trained]
    assert json.loads((tmp_path / STATISTICS).read_text())[0]["training"]["grad_norm"] > 0
    assert "Why episodes ended" in write_report(tmp_path).read_text()
    pages, name = Pages(tmp_path), next(filter(is_fixed, trained))["sample_id"]
    page = pages.sample_page(URL(pages.address_of(name)).query)
    assert "Output 2" in page and "+    return a + b" in page
    assert FIX in [row["code"] for row in read_samples(cycle, {trained[0]["problem_id"]})]


def test_native_calls_are_sampled_and_trained_with_a_template_that_the_adapter_keeps(
    session, inputs, tmp_path
):
    model = make_calling_model(tmp_path / "model")
    given = f"model={model}", "rollout.tool_protocol=native", "raft.samples_per_prompt=16"
    session.use_settings(settings_for(inputs, *given, "raft.objective=grpo"))
    trained = raft(session, session.policy(None), tmp_path / "run")
    rows = [*read_judged(tmp_path / "run/cycle_1")]
    assert {row.sample["end_reason"] for row in rows} == {"finished", "max_turns"}
    assert all((row.verdict["outcome"] == "passed") == is_fixed(row.sample) for row in rows)
    assert all(
        text.startswith(tagged(READ)) for text in trained_texts(session, tmp_path / "run/cycle_1")
    )
    assert "<tool_response>" in (trained.adapter / "chat_template.jinja").read_text()
    pages = Pages(tmp_path / "run")
    page = pages.sample_page(URL(pages.address_of(rows[0].sample["sample_id"])).query)
    assert f"bash(command: {READ})" in page


def test_a_served_teacher_with_native_calls_gives_data_with_its_reasoning(
    session, inputs, tmp_path
):
    def write(words):
        commands = ((READ, FIXES), (), (SUBMITS,))[words.count("returncode")]
        return calling(*commands, reasoning_content="Hm.")

    with ScriptedLLM(write=write).serving() as server:
        given = f"model={server.url}", "rollout.tool_protocol=native", "benchmark.samples=1"
        assert measured(session, inputs, tmp_path, *given).outcomes == {"passed": 1}
    [turns] = read_sft(str(tmp_path / "episodes.jsonl"))
    tokenizer = session.tokenizer(resolve_policy("smollm2-135m").base)
    learned = tokenizer.decode([*compress(*encode_example(tokenizer, turns, 4096))])
    calls = f"{tagged(READ)}\n{tagged(FIXES)}", tagged(SUBMITS)
    assert learned == "".join(f"<think>\nHm.\n</think>\n{each}<|im_end|>" for each in calls)


def test_a_full_context_ends_an_episode_and_a_problem_without_a_tool_has_one_turn(
    session, inputs, tmp_path
):
    long = ROW | {"files": ROW["files"] | {SOURCE: BUGGY + "#§\n" * 2000}}
    file = jsonl(tmp_path / "mixed.jsonl", [long, GOOD | {"language": "python"}])
    result = measured(
        session, inputs, tmp_path / "run", f"benchmark.prompts={file}", "benchmark.samples=1"
    )
    assert result.episodes.end_reasons == {"context": 1} and sum(result.outcomes.values()) == 2


def test_a_failed_episode_counts_nowhere_and_is_played_again(session, inputs, tmp_path):
    session.verifiers.release()  # With a second verifier, two episodes would share the faults.
    given = sabotage(inputs, "a.error", "b.error", "c.error"), "rollout.episodes_per_verifier=1"
    result = measured(session, inputs, cycle := tmp_path / "cycle_1", *given)
    assert result.infra_errors == result.episodes.end_reasons["infra_error"] == 1
    settings, grpo = session.settings, find_objective("grpo")(1.0, 16)
    chosen = select(
        tmp_path, 1, read_problems(settings.raft.prompts), settings.raft, settings.verify, 0, grpo
    )
    assert chosen.dropped["infra_error"] == 1 and chosen.judged.sum() == 7
    assert sum(pq.read_table(chosen.path)["weight"].to_pylist()) == pytest.approx(0, abs=1e-5)
    assert measured(session, inputs, cycle, *given).complete
    assert [replies_of(row.sample)[0] for row in read_judged(cycle)] == [LOOK] * 8


def test_an_environment_that_always_fails_stops_the_run(session, inputs, tmp_path):
    given = sabotage(inputs, "a.error", "b.error", "c.error"), "benchmark.samples=1"
    with pytest.raises(
        InfraError, match=r"every episode so far has failed \(.*RuntimeError: out of order"
    ):
        measured(session, inputs, tmp_path, *given)


@pytest.mark.parametrize("victim", ["engine", "verifier"])
def test_a_killed_worker_changes_no_episode(session, inputs, tmp_path, victim):
    measured(session, inputs, tmp_path / "calm", sabotage(inputs))
    pid = session.engines.load(session.policy(None)).facts()[0]["pid"] if victim == "engine" else 0
    assert measured(session, inputs, tmp_path / "killed", sabotage(inputs, f"{pid}.kill")).complete
    calm, killed = (
        sorted(row.sample["messages"] for row in read_judged(tmp_path / run))
        for run in ("calm", "killed")
    )
    assert killed == calm and not any((inputs / "faults").iterdir())


def test_a_served_model_pays_once_for_each_turn_and_gives_data_for_sft(session, inputs, tmp_path):
    def script(words, time):
        return "500" if fixing(words) == DONE and not time else "ok"

    with ScriptedLLM(script, fixing).serving() as server:
        given = (
            f"model={server.url}",
            "benchmark.samples=1",
            "generate.retries=0",
            sabotage(inputs, "0.kill"),
        )
        with pytest.raises(InfraError, match="1 of 1 requests have no answer"):
            measured(session, inputs, tmp_path, *given)
        assert measured(session, inputs, tmp_path, *given).outcomes == {"passed": 1}
    assert [*server.answered.values()] == [1, 1, 1]
    [turns] = read_sft(str(tmp_path / "episodes.jsonl"))
    assert [turn["content"] for turn in turns[1::2]] == [LOOK, RIGHT, DONE]


class ShortContext(ScriptedLLM):
    async def answer(self, request):
        if len((await request.json())["messages"]) < 5:
            return await super().answer(request)
        return web.json_response({"error": {"code": "context_length_exceeded"}}, status=400)


def test_the_full_context_of_a_server_ends_an_episode(session, inputs, tmp_path):
    with ShortContext(write=fixing).serving() as server:
        result = measured(session, inputs, tmp_path, f"model={server.url}")
    assert (result.outcomes, result.episodes.end_reasons) == ({"passed": 8}, {"context": 8})


def test_all_replies_of_a_served_teacher_are_trained_on(session, inputs, tmp_path):
    edit = bash(f"sed -i 's/a . b/4/' {SOURCE}")
    row = ROW | {"hidden_files": {HIDDEN: NEW_TESTS.replace("3", "4")}, "reference": {}}
    with ScriptedLLM(write=lambda words: fixing(words, edit)).serving() as server:
        file = jsonl(tmp_path / "hard.jsonl", [row])
        session.use_settings(
            settings_for(inputs, f"raft.teacher={server.url}", f"raft.prompts={file}")
        )
        raft(session, session.policy(None), tmp_path / "run")
    assert trained_texts(session, tmp_path / "run/cycle_1") == [LOOK + edit + DONE]
