"""`verify.rewards`: scores of the model's own code, which rank the completions that pass."""

import pickle

import pyarrow.parquet as pq
import pytest

import haloforge
from haloforge.benchmark.scoring import score
from haloforge.config import load_settings
from haloforge.config.raft import RaftSettings
from haloforge.errors import InputError
from haloforge.raft.select import select
from haloforge.store.shards import ShardWriter, read_judged
from haloforge.train.objectives import OBJECTIVES
from haloforge.verify.settings import VerifySettings
from tests.support.builders.raft_runs import Row, problem, stored
from tests.support.builders.results import POLICY, judged, problems

FUNCTIONS = """
def short(code):
    return len(code) < 12

def budget(problem, code):
    return problem.metadata["score"] if problem.metadata else None

def broken(code):
    return 1 / 0

def batch(completions):
    return []
"""
GOFMT = "cmd:gofmt -l {file}"
GO = {
    "language": "go",
    "signature": "def Twice(x: int) -> int",
    "tests": [{"input": [2], "output": 4}],
}
TIDY = "package main\n\nfunc Twice(x int) int {\n\treturn 2 * x\n}"


@pytest.fixture
def file(tmp_path):
    (tmp_path / "style.py").write_text(FUNCTIONS)
    return tmp_path / "style.py"


def verdict(code, *rewards, **fields):
    fields = fields or {"tests": [("", "1")], "language": "python"}
    return haloforge.verify(code, settings={"rewards": rewards}, **fields)


@pytest.mark.compiler
def test_gofmt_sees_the_code_without_the_driver_and_changes_no_outcome():
    codes = (TIDY, TIDY.replace("\t", " "), TIDY.replace("2 * x", "x"))
    found = [verdict(f"```go\n{code}\n```", GOFMT, **GO) for code in codes]
    assert [(each.outcome, each.scores) for each in found] == [
        ("passed", {"gofmt": 1}),
        ("passed", {"gofmt": 0}),
        ("wrong_answer", {"gofmt": 1}),
    ]
    assert (found[1].reward, found[1].diagnostics) == (1, "gofmt: main.go")


@pytest.mark.compiler
def test_functions_take_what_they_name_and_a_reward_may_not_apply(file):
    rewards = (f"{file}:short", f"{file}:budget", {"score": GOFMT, "language": "go"})
    assert verdict("print(1)", *rewards).scores == {"short": 1}
    fields = {"tests": [("", "1")], "language": "python", "metadata": {"score": 0.25}}
    assert verdict("print(3 - 1 - 1)", *rewards, **fields).scores == {"short": 0, "budget": 0.25}
    assert verdict("I do not know.", *rewards).scores is None


@pytest.mark.compiler
def test_a_broken_reward_is_never_a_wrong_answer(file):
    found = verdict("print(1)", f"{file}:broken")
    assert found.outcome == "infra_error" and "raised ZeroDivisionError" in found.diagnostics
    found = verdict("print(1)", f"{file}:budget", language="python", metadata={"score": 7})
    assert found.outcome == "infra_error" and "from 0 to 1" in found.diagnostics


@pytest.mark.parametrize(
    ("rewards", "message"),
    [
        (["{file}"], "expected file.py:function"),
        (["{file}:long"], "no function 'long'"),
        (["{file}:batch"], "unknown parameter 'completions'"),
        (["{file}:short", "{file}:short"], "two are called 'short'"),
        (["cmd:true"], "the command has no {file}"),
    ],
)
def test_mistakes_are_named_before_a_run(file, rewards, message):
    with pytest.raises(InputError, match=message):
        load_settings(None, {"verify.rewards": [r.replace("{file}", str(file)) for r in rewards]})


def test_the_code_travels_with_the_settings_and_is_part_of_the_identity(file):
    settings = VerifySettings(rewards=[f"{file}:short"])
    file.write_text(FUNCTIONS.replace("12", "13"))
    assert (
        VerifySettings(rewards=[f"{file}:short"]).verdict_identity() != settings.verdict_identity()
    )
    assert str(file.parent) not in str(settings.verdict_identity())
    file.unlink()
    assert pickle.loads(pickle.dumps(settings)).rewards[0].function()("x") is True


def chosen(tmp_path, file, objective, **reward):
    """Samples 0 and 1 pass, 2 and 3 fail, and the odd ones have the style."""
    with ShardWriter(tmp_path / "cycle_1") as shards:
        for index in range(4):
            sample, found = stored(Row("a", index, 1.0 if index < 2 else 0.7), 1)
            shards.add(sample, found | {"scores": {"short": float(index % 2)}})
    verify = VerifySettings(rewards=[{"score": f"{file}:short", "weight": 5, **reward}])
    options = RaftSettings(), verify, 0, OBJECTIVES[objective]()
    selection = select(tmp_path, 1, [problem("a")], *options)
    assert selection.summary()["scores"] == {"short": 0.5}
    return {row["index"]: row["weight"] for row in pq.read_table(selection.path).to_pylist()}


def test_raft_keeps_the_passing_sample_with_the_style(tmp_path, file):
    assert chosen(tmp_path, file, "raft").keys() == {1}


@pytest.mark.parametrize("objective", ["grpo", "dr-grpo", "rloo", "maxrl", "reinforce-rej"])
def test_style_never_buys_a_wrong_answer(tmp_path, file, objective):
    weights = chosen(tmp_path, file, objective)
    assert weights[1] > weights[0] > weights[2] == weights[3]


def test_it_may_count_for_failures_too(tmp_path, file):
    weights = chosen(tmp_path, file, "grpo", only_if_passed=False)
    assert weights[3] > weights[2]


def test_a_benchmark_has_the_mean_over_the_samples_with_code(tmp_path):
    with ShardWriter(tmp_path) as shards:
        for index, value in enumerate([1.0, 0.0, 1.0, None]):
            row = judged(index // 2, index % 2, "no_code" if value is None else "passed")
            shards.add(
                row.sample, row.verdict | {"scores": None if value is None else {"s": value}}
            )
    settings = load_settings(None, {"benchmark.samples": 2, "benchmark.k": [1]})
    result = score(POLICY, problems(2), [*read_judged(tmp_path)], settings)
    assert result.measures["s_score"].mean == 0.75
