"""A suite is measured as the harness whose figures others publish, but for what the user sets."""

import json
from pathlib import Path

import pytest

import haloforge
from haloforge.benchmark.compare import compare
from haloforge.benchmark.measure import with_original_defaults
from haloforge.benchmark.results import MeasureSettings
from haloforge.benchmark.scoring import benchmark_sampling, describe_protocol
from haloforge.benchmark.served import as_requested
from haloforge.cli.render.tables import results_table
from haloforge.config import load_settings
from haloforge.config.generate import GenerateSettings
from haloforge.errors import InputError
from haloforge.tasks.benchmark_problems import (
    departures,
    eval_settings,
    official_suite,
    problems_to_measure,
    with_long_context,
    with_protocol,
)
from tests.support.builders import suite_rows as rows
from tests.support.builders.results import passing
from tests.support.builders.suite_rows import measured, one, settings_of


def drawn(name, **flags):
    """Samples, k, temperature, top-p and tokens for a suite, where `flags` are set."""
    settings = load_settings(None, {"benchmark.prompts": f"suite/{name}", **flags})
    chosen, sampling = with_protocol(settings).benchmark, benchmark_sampling(settings)
    assert with_protocol(with_protocol(settings)) == with_protocol(settings)
    return chosen.samples, chosen.k, sampling.temperature, sampling.top_p, sampling.max_tokens


@pytest.mark.parametrize(
    ("name", "flags", "expected"),
    [
        ("humaneval", {}, (1, (1,), 0, 1, 768)),
        ("mbpp-plus", {}, (1, (1,), 0, 1, 768)),
        ("mbpp", {}, (1, (1,), 0, 1, 256)),
        ("livecodebench", {}, (10, (1, 5), 0.2, 0.95, 2000)),
        ("multipl-e-cpp", {}, (50, (1,), 0.2, 0.95, 512)),
        # What is set wins; a greedy protocol then gives way as a whole.
        ("humaneval", {"benchmark.samples": 10}, (10, (1, 5, 10), 0.7, 0.95, 768)),
        ("humaneval", {"benchmark.temperature": 0.8}, (10, (1, 5, 10), 0.8, 0.95, 768)),
        ("humaneval", {"benchmark.k": [1, 5]}, (10, (1, 5), 0.7, 0.95, 768)),
        ("humaneval", {"benchmark.samples": 1}, (1, (1,), 0, 1, 768)),
        ("humaneval", {"rollout.max_tokens": 300}, (1, (1,), 0, 1, 300)),
        ("mbpp", {"rollout.max_tokens": 9, "benchmark.max_tokens": 300}, (1, (1,), 0, 1, 300)),
        ("livecodebench", {"benchmark.samples": 3}, (3, (1,), 0.2, 0.95, 2000)),
        ("livecodebench", {"rollout.top_p": 1.0}, (10, (1, 5), 0.2, 1, 2000)),
        ("humaneval", {"benchmark.protocol": "own"}, (10, (1, 5, 10), 0.7, 1, 1024)),
    ],
)
def test_what_is_drawn(name, flags, expected):
    assert drawn(name, **flags) == expected


def test_other_problems_are_measured_as_before():
    settings = load_settings(None)
    assert with_protocol(settings) is settings


def test_the_limit_of_the_benchmark_also_applies_to_other_problems():
    limits = {"rollout.max_tokens": 9, "benchmark.max_tokens": 1500}
    settings = load_settings(None, {**limits, "raft.eval_prompts": "x.jsonl"})
    assert benchmark_sampling(settings).max_tokens == 1500
    assert benchmark_sampling(eval_settings(settings)).max_tokens == 1500
    assert with_long_context(settings, [settings]).rollout.max_model_len == 8192


@pytest.mark.parametrize("recipe", ["mbpp", "mbpp-qwen"])
def test_recipes_are_measured_by_the_official_protocol(recipe):
    settings = with_protocol(load_settings(Path(f"recipe/{recipe}")))
    assert departures(settings, official_suite(settings).protocol) == []


def test_engines_have_room_for_long_answers():
    settings = load_settings(None)
    long, short = settings_of("livecodebench"), settings_of("humaneval")
    assert with_long_context(settings, [short]) is settings
    assert with_long_context(settings, [short, long]).rollout.max_model_len == 8192
    given = load_settings(None, {"rollout.max_model_len": 4096})
    assert with_long_context(given, [long]) is given


def test_engines_have_room_for_the_longest_prompt_of_mbpp():
    settings, test_split = load_settings(None), settings_of("mbpp")
    assert with_long_context(settings, [test_split]).rollout.max_model_len == 8192
    assert with_long_context(settings, [settings_of("mbpp-validation")]) is settings
    for recipe in ("mbpp", "mbpp-qwen"):
        given = load_settings(Path(f"recipe/{recipe}"))
        assert with_long_context(given, [given]).rollout.max_model_len == 8192


def test_the_function_starts_engines_with_that_room(tmp_path, monkeypatch):
    def session(settings, trains):
        raise InputError(f"room for {settings.rollout.max_model_len} tokens")

    rows.write(tmp_path / "test.jsonl", rows.livecodebench("2024-05-01"))
    monkeypatch.setattr("haloforge.runtime.shared_session.Session", session)
    with pytest.raises(InputError, match="room for 8192 tokens"):
        haloforge.benchmark(prompts="suite/livecodebench", data_dir=tmp_path)


def test_stored_settings_go_on_in_the_way_they_were_made():
    """Those of a run hold all fields; the ones stored first lack a protocol."""
    chosen = settings_of("humaneval").benchmark.model_dump(mode="json")
    again = load_settings(None, {f"benchmark.{name}": value for name, value in chosen.items()})
    assert again.benchmark.protocol == "official"
    del chosen["protocol"]
    before = load_settings(None, {"benchmark": chosen})
    assert before.benchmark.protocol == "own"


def test_a_benchmark_that_was_begun_before_goes_on(tmp_path):
    settings = settings_of("humaneval")
    assert with_original_defaults(settings, tmp_path) is settings
    (tmp_path / "run.json").write_text(json.dumps({"what": "benchmark", "samples": 10}))
    assert with_original_defaults(settings, tmp_path).benchmark.protocol == "own"
    asked = settings_of("humaneval", protocol="official")
    assert with_original_defaults(asked, tmp_path) is asked
    (tmp_path / "run.json").write_text(json.dumps({"protocol": "official", "samples": 10}))
    assert with_original_defaults(settings, tmp_path) is settings
    greedy = settings_of("humaneval", temperature=0)
    assert with_protocol(greedy).benchmark.samples == 1
    assert with_original_defaults(greedy, tmp_path).benchmark.samples == 10


def test_cycles_are_scored_in_our_own_way():
    settings = load_settings(None, {"raft.eval_prompts": "suite/humaneval"})
    found = with_protocol(eval_settings(settings))
    assert found.benchmark.samples == settings.raft.eval_samples
    assert found.benchmark.protocol == "own"


def test_evalplus_asks_ends_and_reads_answers_its_way(tmp_path):
    rows.write(tmp_path / "HumanEvalPlus.jsonl", rows.HUMANEVAL_PLUS)
    chat, base = (one("humaneval-plus", tmp_path, chat) for chat in (True, False))
    assert chat.stop[-2:] == ["\nprint(", "\n```\n"]
    assert base.stop[-1] == "\nassert "
    assert (chat.extraction, base.extraction) == ("evalplus", "evalplus")
    chosen = {"benchmark.prompts": "suite/humaneval", "benchmark.limit": 1}
    fenced = load_settings(None, {**chosen, "rollout.stop_at_fence": True})
    assert problems_to_measure(fenced).problems[0].stop == []


def test_the_largest_answers_of_mbpp_plus_are_not_asked_for(tmp_path):
    """Each has millions of parts."""
    given = {"base_input": [[["R"], 1]], "plus_input": [[["R"] * 5, 77], [[], 0], [["R"], -1]]}
    row = {**rows.MBPP_PLUS, **given, "task_id": "Mbpp/255"}
    rows.write(tmp_path / "MbppPlus.jsonl", row, {**row, "task_id": "Mbpp/256"})
    less, all_there = measured("mbpp-plus", tmp_path).problems
    assert "77" not in str(less.test_code) and '[[[], 0], [["R"], -1]]' in str(less.test_code)
    assert "77" in str(all_there.test_code)


def test_an_answer_of_evalplus_may_take_as_long_as_a_slow_solution(tmp_path, monkeypatch):
    """That of Mbpp/599 takes most of a minute, and more on a slow machine."""
    slow = "\n    import time\n    time.sleep(40)\n    return 2 * n\n"
    inputs = {"base_input": [[1]], "plus_input": [[1], [2], [3]]}
    row = {**rows.HUMANEVAL_PLUS, **inputs, "canonical_solution": slow}
    rows.write(tmp_path / "HumanEvalPlus.jsonl", row)
    [problem] = measured("humaneval-plus", tmp_path).problems
    tests = {}
    exec(problem.reference["python"] + "\n" + str(problem.test_code), tests)
    clock, given = [0.0], []
    with monkeypatch.context() as patched:
        patched.setattr("time.monotonic", lambda: clock[0])
        patched.setattr("time.sleep", lambda s: clock.append(clock.pop() + s))
        patched.setattr("signal.setitimer", lambda which, s: given.append(s))
        tests["test_base"]()
        tests["test_plus"]()
    assert min(limit for limit in given if limit) > 40


def test_livecodebench_has_the_prompt_of_its_day(tmp_path):
    rows.write(tmp_path / "test.jsonl", rows.livecodebench("2024-05-01"), rows.lcb_functional())
    program, method = measured("livecodebench", tmp_path).problems
    system, question = (turn["content"] for turn in program.messages)
    assert system.endswith("matches the specification and passes all tests.")
    assert "as follows. Ensure that when the python program runs, it reads the inputs, " in question
    assert (program.stop, program.extraction) == (["###"], "livecodebench")
    assert method.limits.wall_s == 2 * 7 + 5


@pytest.mark.parametrize(
    ("given", "shown", "limit", "named"),
    [
        ({}, "0", 768, []),
        ({"temperature": 0, "answer_tokens": 768}, "0", 768, []),
        ({"temperature": 1, "answer_tokens": 99}, "1", 99, ["temperature 1.0", "max_tokens 99"]),
        ({"temperature": None}, "chosen by the server", 768, ["temperature chosen by the server"]),
    ],
)
def test_a_result_records_what_the_server_was_asked_for(given, shown, limit, named):
    protocol = describe_protocol(
        with_protocol(settings_of("humaneval")), measured("humaneval").problems
    )
    official = {"temperature": 0, "max_tokens": 768, "protocol": protocol}
    own = passing([1], 1).settings.model_copy(update=official)
    found = as_requested(own, GenerateSettings(**given))
    assert (found.temperature_text, found.max_tokens) == (shown, limit)
    assert found.protocol.departures == named


def test_a_result_names_its_protocol_and_what_was_done_otherwise():
    settings = with_protocol(settings_of("humaneval", samples=10, limit=1))
    found = describe_protocol(settings, measured("humaneval", limit=1).problems)
    assert found.harness is not None and found.harness.startswith("EvalPlus 0.3.1")
    assert found.departures == [
        "samples 10, not 1",
        "temperature 0.7, not 0.0",
        "top_p 0.95, not 1.0",
        "limit 1",
    ]
    first = passing([1], 1)

    def of_suite(protocol):
        fields = {**first.settings.model_dump(), "suite": {"name": "humaneval"}}
        asked = MeasureSettings.model_validate({**fields, "protocol": protocol})
        return first.model_copy(update={"settings": asked})

    official, stored = of_suite(found.model_dump()), of_suite(None)
    assert "protocol official: EvalPlus 0.3.1" in results_table({"a": official})
    assert "overridden: samples 10, not 1, " in results_table({"a": official})
    assert "protocol own" in results_table({"a": stored})
    assert "protocol" not in results_table({"a": first})
    assert "b was measured with protocol official, but a with protocol own" in (
        compare({"a": stored, "b": official}).warnings
    )
