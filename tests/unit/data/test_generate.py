"""`data generate` as a whole, but for the verifier, which a stand-in takes the place of: killed and
gone on with, what is kept, and the command."""

import json
import os
import random
import signal
import time
from contextlib import contextmanager
from pathlib import Path

import pytest
import yaml
from aiohttp import web
from click.testing import CliRunner

from haloforge.cli.data import data_group
from haloforge.client.answer_log import Answer, Answers
from haloforge.config import load_settings
from haloforge.console.progress import Report
from haloforge.data.generate import generate as command
from haloforge.data.generate.filtering import keep
from haloforge.data.generate.generate import Plan, generate, open_answers, plan
from haloforge.data.generate.slots import messages
from haloforge.data.sidecar import read_sidecar
from haloforge.data.validate.rows import Kind, check_row
from haloforge.errors import InputError, ResourceError
from haloforge.store.lock import release
from haloforge.tasks.problems import read_problems
from haloforge.tasks.sft import read_sft
from tests.support.builders.generating import OWN, unsteady
from tests.support.fakes.scripted_llm import ScriptedLLM, exercise
from tests.support.processes import wait_until

WRONG = Kind.REFERENCE, "wrong_answer"


def only_probes(row):
    return WRONG if "/probe" in row["problem_id"] else None


@contextmanager
def stand_in(faults=only_probes):
    """Judges by the candidate's row alone; by default only probes fail."""

    def judge(files, counts, told):
        rows = [json.loads(line) for line in Path(files[0]).read_text().splitlines()]
        assert len(rows) == len(counts) == counts.sum()
        for number, fault in enumerate(map(faults, rows)):
            if fault is not None:
                told(fault[0], number, fault[1])
        return len(rows)

    yield judge


def planned(folder, url, count, **options):
    topic = folder.parent / "sums.yaml"
    topic.write_text(yaml.safe_dump(OWN))
    settings = load_settings(None, {"generate.in_flight": 8, "generate.retries": 8})
    return plan(str(topic), url, folder / "out.jsonl", settings, "m", count, **options)


def run(made):
    with open_answers(made) as answers:
        asked, kept = generate(made, answers, Report(), stand_in)
    release(made.folder)
    assert not asked.given_up
    return kept


@pytest.mark.slow
def test_killed_ten_times_it_ends_as_undisturbed(tmp_path, monkeypatch):
    monkeypatch.setattr("haloforge.client.requests._FIRST_WAIT_S", 0.01)
    count = 240
    with ScriptedLLM(unsteady).serving() as llm:
        whole = planned(tmp_path / "whole", llm.url, count)
        undisturbed = run(whole)
    assert 0 < undisturbed.rows < undisturbed.read == count
    draw = random.Random(7)
    with ScriptedLLM(unsteady, seconds=0.06).serving() as llm:
        made = planned(tmp_path / "killed", llm.url, count)
        words = {
            slot.request: "\n".join(turn["content"] for turn in messages(made.topic, slot))
            for slot in made.wanted.slots()
        }
        sent_then = {}
        counts = []
        for _ in range(10):
            # The child cannot finish before the kill, however late that comes.
            enough = llm.answered.total() + draw.randint(1, 15)
            llm.may_answer = lambda _, most=enough + 5: llm.answered.total() < most
            child = os.fork()
            if not child:
                try:
                    run(made)
                finally:
                    os._exit(0)
            progressed = wait_until(lambda least=enough: llm.answered.total() >= least, 60, 0.01)
            time.sleep(draw.uniform(0, 0.1))
            os.kill(child, signal.SIGKILL)
            os.waitpid(child, 0)
            assert progressed
            llm.may_answer = lambda _: True
            assert wait_until(lambda: not llm.at_once, 60, 0.01)
            if not made.folder.exists():
                continue
            with Answers(made.folder) as answers:
                counts.append(len(answers))
                for request in words:
                    if request in answers:
                        sent_then.setdefault(words[request], llm.sent[words[request]])
        assert counts == sorted(counts) and 0 < counts[-1] < count
        killed = run(made)
        assert {each: llm.sent[each] for each in sent_then} == sent_then
        before = sum(llm.sent.values())
        again = run(made)  # nothing is left to ask
        assert sum(llm.sent.values()) == before
    assert killed == again == undisturbed
    assert (tmp_path / "killed" / "out.jsonl").read_bytes() == whole.output.read_bytes()


def test_more_can_be_asked_for_later(tmp_path):
    with ScriptedLLM().serving() as llm:
        assert run(planned(tmp_path / "a", llm.url, 5)).rows == 5
        assert run(planned(tmp_path / "a", llm.url, 9)).rows == 9
        assert set(llm.sent.values()) == {1}
        assert run(planned(tmp_path / "a", llm.url, 3)).rows == 3


def test_what_was_paid_for_is_written_where_the_money_runs_out(tmp_path):
    class Emptied(ScriptedLLM):
        async def answer(self, request):
            if sum(self.sent.values()) >= 5:
                return web.json_response({"error": {"message": "empty"}}, status=402)
            return await super().answer(request)

    with Emptied().serving() as llm:
        made = planned(tmp_path / "a", llm.url, 9)
        with open_answers(made) as answers, pytest.raises(ResourceError, match="no credit left"):
            generate(made, answers, Report(), stand_in)
        release(made.folder)
        assert len(made.output.read_text().splitlines()) == 5
    with ScriptedLLM().serving() as llm:
        assert run(planned(tmp_path / "a", llm.url, 9)).rows == 9
        assert sum(llm.sent.values()) == 4


def test_more_room_for_an_answer_is_no_other_run(tmp_path):
    """Also where an earlier version took it for one."""
    with ScriptedLLM().serving() as llm:
        made = planned(tmp_path / "a", llm.url, 2)
        run(made)
        path = made.folder / "run.json"
        told = json.loads(path.read_text())
        path.write_text(json.dumps({**told, "generate": {"answer_tokens": 64}}))
        assert run(planned(tmp_path / "a", llm.url, 2)).rows == 2
        assert set(llm.sent.values()) == {1}


def test_a_backend_s_newer_default_leaves_a_run_its_model(tmp_path):
    def model(**options):
        settings = load_settings(None, {})
        made = plan("python_testing", "deepseek", tmp_path / "out.jsonl", settings, **options)
        return made.backend.model

    newest = model()
    (tmp_path / "out.jsonl.answers").mkdir()
    (tmp_path / "out.jsonl.answers" / "run.json").write_text('{"model": "deepseek-v4-flash"}')
    assert model() == "deepseek-v4-flash" != newest == model(fresh=True)


def test_a_run_of_other_choices_is_refused(tmp_path):
    with ScriptedLLM().serving() as llm:
        made = planned(tmp_path / "a", llm.url, 2)
        run(made)
        other = made.backend.model_copy(update={"model": "n"})
        changed = Plan(made.topic, other, made.settings, made.output, 2, "sft")
        with pytest.raises(InputError, match="model: was m, is now n"):
            open_answers(changed)
        release(made.folder)


def test_rows_are_what_the_stages_after_read(tmp_path):
    with ScriptedLLM().serving() as llm:
        run(planned(tmp_path / "a", llm.url, 4))
        run(planned(tmp_path / "b", llm.url, 4, purpose="problems"))
    rows = tmp_path / "a" / "out.jsonl"
    turns = list(read_sft(str(rows)))
    assert len(turns) == 4 and turns[0][-1]["content"].startswith("```python\n# ")
    of_sft, problems = read_problems(str(rows)), read_problems(str(tmp_path / "b" / "out.jsonl"))
    assert [p.problem_id for p in of_sft] == [p.problem_id for p in problems]
    assert all(len(p.tests) == 5 and p.language == "python" for p in [*of_sft, *problems])
    assert all(p.reference and p.difficulty in OWN["levels"] for p in problems)
    for file in ("a", "b"):
        for line in (tmp_path / file / "out.jsonl").read_text().splitlines():
            assert not check_row(line, "row, line 1", None).faults
    beside = read_sidecar(rows)
    assert beside is not None and (beside.rows, beside.read, beside.licence) == (4, 4, None)
    assert beside.filters["topic"] == "sums" and beside.origin == "sums, written by m"


def kept_of(made, texts, judging=stand_in):
    """What is kept of these answers."""
    with open_answers(made) as answers:
        for slot, text in zip(made.wanted.slots(), texts, strict=True):
            answers.commit(Answer(slot.request, text, "stop", 1, 2))
        kept = keep(made.wanted, answers, made.outputs(), judging)
    release(made.folder)
    return kept


def test_what_is_not_kept_stands_beside_with_its_reason(tmp_path):
    texts = [exercise(f"words {n}") for n in range(6)]
    texts[1] = '{"problem": "Add'
    texts[3] = texts[0].replace("Read two", "Take two")  # but for a word the first, which fails
    texts[5] = texts[4].replace("Read two", "Take two")
    made = planned(tmp_path / "a", "http://localhost:1/v1", 6)
    ids = [slot.request for slot in made.wanted.slots()]
    faults = {ids[0]: WRONG, ids[2]: (Kind.UNJUDGED, "no compiler")}

    def fault_of(row):
        return faults.get(row["problem_id"], only_probes(row))

    kept = kept_of(made, texts, lambda: stand_in(fault_of))
    assert (kept.read, kept.rows) == (6, 2)
    assert kept.left_out == {"json": 1, "reference": 1, "unjudged": 1, "near_duplicate": 1}
    rows = [json.loads(line) for line in made.output.read_text().splitlines()]
    assert [row["problem_id"] for row in rows] == [ids[3], ids[4]]
    rejected = made.output.with_name("out.rejected.jsonl")
    bad = [json.loads(line) for line in rejected.read_text().splitlines()]
    assert [(row["request"], row["reasons"][0]["fault"]) for row in bad] == [
        (ids[0], "reference"),
        (ids[1], "json"),
        (ids[2], "unjudged"),
        (ids[5], "near_duplicate"),
    ]
    assert [row["answer"] for row in bad] == [texts[0], texts[1], texts[2], texts[5]]
    assert bad[3]["reasons"][0]["why"] == f"very similar to problem {ids[4]}"
    beside = read_sidecar(rejected)
    assert beside is not None and (beside.rows, beside.left_out) == (4, {"kept": 2})
    assert sorted(path.name for path in made.folder.iterdir() if path.name[0] != ".") == [
        "answers.jsonl",
        "run.json",
    ]


def test_tests_that_a_probe_passes_are_worthless(tmp_path):
    made = planned(tmp_path / "a", "http://localhost:1/v1", 4)
    ids = [slot.request for slot in made.wanted.slots()]

    def faults(row):
        of, _, probe = row["problem_id"].partition("/")
        if probe and of == ids[2]:
            return Kind.UNJUDGED, "infra_error (no sandbox)"
        return WRONG if of == ids[0] or (probe and of == ids[3]) else None

    kept = kept_of(made, [exercise(f"words {n}") for n in range(4)], lambda: stand_in(faults))
    assert kept.left_out == {"reference": 1, "trivial": 1, "unjudged": 1} and kept.rows == 1
    [row] = [json.loads(line) for line in made.output.read_text().splitlines()]
    assert row["problem_id"] == ids[3]
    rejected = made.output.with_name("out.rejected.jsonl").read_text().splitlines()
    reasons = [json.loads(line)["reasons"][0] for line in rejected]
    assert reasons[1] == {
        "fault": "trivial",
        "why": "its tests accept a program that prints what the first test expects",
    }
    assert reasons[2]["why"] == "infra_error (no sandbox)"


def test_nothing_is_judged_where_nothing_can_be(tmp_path):
    made = planned(tmp_path / "a", "http://localhost:1/v1", 2)

    def never():
        raise AssertionError("nothing is to be judged")

    kept = kept_of(made, ["", "no"], never)
    assert (kept.rows, kept.left_out) == (0, {"empty": 1, "incomplete": 1})
    assert made.output.read_text() == ""


def test_only_what_it_wrote_is_replaced(tmp_path):
    url = "http://localhost:1/v1"
    made = planned(tmp_path / "a", url, 1)
    made.output.parent.mkdir()
    made.output.write_text("mine\n")
    with pytest.raises(InputError, match="already exists, and was made from other"):
        planned(tmp_path / "a", url, 1)
    made.output.unlink()
    kept_of(made, [exercise("a")])
    planned(tmp_path / "a", url, 1)
    made.output.write_text(made.output.read_text() + "mine\n")
    with pytest.raises(InputError, match="already exists, and was made from other"):
        planned(tmp_path / "a", url, 1)
    planned(tmp_path / "a", url, 1, fresh=True)
    assert made.output.read_text().endswith("mine\n"), "looking sets nothing aside"
    with open_answers(made, fresh=True):
        pass
    release(made.folder)
    assert made.output.with_name("out.jsonl.old-1").read_text().endswith("mine\n")
    assert not made.output.exists()


def invoked(*words):
    done = CliRunner().invoke(data_group, ["generate", *words], catch_exceptions=True)
    return f"{done.output}{done.exception or ''}"


def test_the_command_lists_and_says_what_it_costs(tmp_path, monkeypatch):
    monkeypatch.delenv("DEEPSEEK_API_KEY", raising=False)
    listed = invoked("--list")
    for name in ("topic: rust_async", "backend: deepseek", "key: DEEPSEEK_API_KEY", "model: gpt-"):
        assert name in listed
    output = tmp_path / "a" / "out.jsonl"
    words = ("--topic", "rust_async", "--backend", "deepseek", "--output", str(output))
    told = invoked(*words, "--dry-run", "--count", "1000")
    assert told.startswith("1000 requests to deepseek-") and "2,000,000 to write: about 2." in told
    assert "--model to choose another model; model names and prices are from DeepSeek's" in told
    assert not output.parent.exists()
    assert "set DEEPSEEK_API_KEY in the environment" in invoked(*words)
    assert not output.parent.exists()
    expected = "give --topic, --output, and either --model or --backend"
    assert expected in invoked("--topic", "rust_async")
    assert "no topic 'rust'" in invoked("--topic", "rust", *words[2:])
    assert "generate.in_flight" in invoked(*words, "--in-flight", "0")


def test_a_known_model_needs_no_backend(tmp_path):
    words = ("--topic", "rust_async", "--output", str(tmp_path / "out.jsonl"), "--dry-run")
    told = invoked(*words, "--model", "claude-haiku-4-5")
    assert told.startswith("50 requests to claude-haiku-4-5") and "USD" in told
    advice = "add --backend with its URL or a name from --list, or start `halo-forge serve"
    assert advice in invoked(*words, "--model", "mine")


def test_a_dry_run_counts_what_is_answered(tmp_path):
    with ScriptedLLM().serving() as llm:
        made = planned(tmp_path / "a", llm.url, 4)
        run(made)
        cost = command.dry_run(planned(tmp_path / "a", llm.url, 10), fresh=False)
        release(made.folder)
        assert (cost.requests, cost.input_tokens, cost.output_tokens) == (6, 60, 120)
        assert command.dry_run(planned(tmp_path / "a", llm.url, 10), fresh=True).requests == 10
        assert sum(llm.sent.values()) == 4
