"""Every kind of problem goes from a model's completions to the trainer's records.

A local engine makes two short cycles of GRPO on all of them, including a mined project. A served
model writes the same completions.
"""

import json
import os
from collections import defaultdict
from contextlib import chdir
from itertools import compress
from typing import get_args
from unittest.mock import patch

import pyarrow.parquet as pq
import pytest
from click.testing import CliRunner

from haloforge.benchmark.measure import benchmark
from haloforge.benchmark.served import policy_to_measure
from haloforge.cli.main import cli
from haloforge.config import load_settings
from haloforge.raft.cycle import raft
from haloforge.raft.select import select
from haloforge.raft.training_set import TrainingSet
from haloforge.rollout.engine import Prompt, end_of_answer
from haloforge.runtime.session import Session
from haloforge.schema import JudgeName, Problem
from haloforge.store.judged import FAULTLESS_OUTCOMES
from haloforge.store.layout import STATISTICS, TRAINED
from haloforge.store.shards import read_judged
from haloforge.tasks.chat import tokenizer_in
from haloforge.tasks.problems import read_problems
from haloforge.tasks.prompt_styles import PromptStyle
from haloforge.tasks.task import Task
from haloforge.train.record import Encoding
from haloforge.verify.formats import CompletionFormat
from haloforge.verify.kinds import JUDGES
from haloforge.verify.settings import VerifySettings
from haloforge.verify.verifier import Verifier
from tests.support.builders.kinds import (
    AFTERTHOUGHT,
    CASES,
    MINED_PROJECT,
    case_in,
    make_model_of_cases,
    row_of,
)
from tests.support.fakes.scripted_llm import ScriptedLLM
from tests.support.runs import jsonl
from tests.support.shop import write_project

pytestmark = [pytest.mark.ray, pytest.mark.compiler]
SAMPLES = 28  # all are alike once in 10**8 times
SERVED = [name for name in CASES if name != "prefix"]  # a server is asked by chat


@pytest.fixture(scope="module")
def inputs(tmp_path_factory):
    folder = tmp_path_factory.mktemp("kinds")
    make_model_of_cases(folder / "model")
    write_project(folder / "week", MINED_PROJECT)
    with chdir(folder):
        done = CliRunner().invoke(cli, "data mine week --output=mined.jsonl --model=model")
    assert done.exit_code == 0, done
    mined = json.loads((folder / "mined.jsonl").read_text()) | {"problem_id": "mined"}
    rows = {name: row_of(name) for name in CASES} | {"mined": mined}
    jsonl(folder / "all.jsonl", rows.values())
    jsonl(folder / "served.jsonl", map(rows.get, SERVED))
    return folder


@pytest.fixture(scope="module")
def problems(inputs):
    return {each.problem_id: each for each in read_problems(str(inputs / "all.jsonl"), None)}


@pytest.fixture(scope="module")
def runs(inputs, problems, forks):
    flags = {
        "rollout": {"engine": "transformers", "dtype": "float32", "max_tokens": 8},
        "train": {"workers": 1, "dtype": "fp32", "schedule": "constant"},
        "raft": {"objective": "grpo", "cycles": 2, "problems_per_cycle": len(CASES)},
        "raft.prompts": str(inputs / "all.jsonl"),
        "raft.samples_per_prompt": SAMPLES,
        "raft.allow_weak_tests": True,  # These are among the kinds.
        "benchmark": {
            "prompts": str(inputs / "served.jsonl"),
            "samples": 2,
            "k": [1],
            "raw": False,
        },
    }
    settings = load_settings(None, flags)

    def write(prompt):
        return case_in(prompt).replies[server.answered[prompt]]

    with (
        patch.dict(os.environ, forks),
        Session(settings) as session,
        ScriptedLLM(write=write).serving() as server,
    ):
        benchmark(session, policy_to_measure(session, server.url), inputs / "served/cycle_1")
        raft(session, session.policy(str(inputs / "model")), inputs / "local")
    rules = load_settings().raft
    select(inputs / "served", 1, [*problems.values()], rules, settings.verify, seed=0)
    return inputs


def verdicts(cycle, name):
    """Each distinct completion for a problem, with whether it was judged to be right."""
    rows = (row for row in read_judged(cycle) if row.sample["problem_id"] == name)
    return {
        (row.sample["completion"], row.verdict["outcome"] in FAULTLESS_OUTCOMES) for row in rows
    }


def trained(cycle, name, problems):
    """The texts that have a loss, by whether their weight is positive."""
    tokenizer, texts = tokenizer_in(str(cycle.parents[1] / "model")), defaultdict(set)
    rows = TrainingSet(cycle / TRAINED, [*problems.values()], None, tokenizer).typed_rows()
    for index, problem_id in enumerate(pq.read_table(cycle / TRAINED)["problem_id"].to_pylist()):
        if problem_id == name:
            record = rows[index].record(Encoding(tokenizer, max_length=2048))
            tokens = [*compress(record.tokens, record.mask)]
            texts[record.weight > 0].add(tokenizer.decode(tokens, skip_special_tokens=True))
    return texts


def family(kind):
    return {kind}.union(*map(family, kind.__subclasses__()))


def test_no_kind_is_missing(problems):
    tasks = [*map(Task, problems.values())]
    assert {each.judge for each in problems.values()} == {*JUDGES} == {*get_args(JudgeName)}
    assert {type(task.format) for task in tasks} == family(CompletionFormat)
    assert {type(task.prompt) for task in tasks} == family(PromptStyle)
    harnesses = get_args(get_args(Problem.model_fields["extraction"].annotation)[0])
    assert {each.extraction for each in problems.values()} == {None, *harnesses}


@pytest.mark.slow
@pytest.mark.parametrize("name", CASES)
def test_from_a_local_engine(name, runs, problems):
    case = CASES[name]
    right, wrong = case.completions
    # A stop string is cut from the text, but its token was sampled.
    stop = AFTERTHOUGHT if problems[name].stop else ""
    good, bad = ({each.removeprefix(case.given) + stop} for each in case.completions)
    for cycle in (runs / "local/cycle_1", runs / "local/cycle_2"):
        assert verdicts(cycle, name) == {(right, True), (wrong, False)}
        assert trained(cycle, name, problems) == {True: good, False: bad}


@pytest.mark.slow
def test_the_second_short_cycle_continues_the_first(runs):
    first, second = json.loads((runs / "local" / STATISTICS).read_text())
    assert first["policy"] != second["policy"]
    for training in (first["training"], second["training"]):
        assert (training["rows"], training["dropped_rows"]) == (SAMPLES * len(CASES), 0)
        assert training["grad_norm"] > 0
    assert json.loads((runs / "local/cycle_2/optimizer/index.json").read_text())["steps"] == 2


@pytest.mark.slow
@pytest.mark.parametrize("name", SERVED)
def test_from_a_served_model(name, runs, problems):
    right, wrong = CASES[name].replies
    assert verdicts(runs / "served/cycle_1", name) == {(right, True), (wrong, False)}
    learned = right.removeprefix(CASES[name].given).rstrip()
    assert trained(runs / "served/cycle_1", name, problems) == {True: {learned}}


def test_each_reference_is_a_right_completion_that_no_stop_rule_cuts(problems):
    verifier = Verifier(VerifySettings(), problems)
    for name in SERVED:
        task = Task(problems[name])
        text = task.reference_completion() + "\n"
        prompt = Prompt([], awaited=task.awaited_block("auto"))
        assert task.stop == () or end_of_answer(text, prompt) == len(text), name
        verdict = verifier.verify({"sample_id": name, "problem_id": name, "completion": text})
        assert verdict["outcome"] in FAULTLESS_OUTCOMES, verdict
