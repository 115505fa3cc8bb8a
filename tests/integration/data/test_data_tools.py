"""`halo-forge data split`, `data show` and `data prompts` as a user runs them; rows, file names and
programs full of control sequences, through the commands that read them."""

import json
from functools import partial

import pyarrow as pa
import pyarrow.parquet as pq
import pytest

from haloforge.config import load_settings
from haloforge.console.sanitize import visible
from haloforge.data.sidecar import read_sidecar
from haloforge.model.policy import resolve_policy
from haloforge.raft.stage_settings import raft_sampling
from haloforge.runtime.sampling.engine_source import generate_and_judge
from haloforge.runtime.sampling.source import SamplingJob
from haloforge.runtime.session import Session
from haloforge.tasks.problems import UNTESTED, fixed_subset, read_problems
from tests.support.runs import jsonl

pytestmark = pytest.mark.ray
PARTS = ("train", "validation", "test")
LEVELS = ("easy", "hard", None)


@pytest.fixture
def data(local_ray, here):
    """`halo-forge data`, on the Ray of this file."""
    return partial(here, "data")


def sft_rows():
    """120 answers to 60 prompts of 30 groups; every third prompt has tests."""
    rows = []
    for number in range(120):
        asked, level = number % 60, LEVELS[number % 3]
        turns = [("user", f"Print {asked} é."), ("assistant", f"```python\nprint({number})\n```")]
        text = "\n".join(f"<|im_start|>{role}\n{said}<|im_end|>" for role, said in turns)
        tested = {"tests": [{"stdin": "", "stdout": f"{asked}\n"}], "language": "python"}
        rows.append(
            {"text": text, "group": f"g{asked // 2}", "stars": number}
            | ({"difficulty": level} if level else {})
            | (tested if asked % 3 == 0 else {})
        )
    return rows


def test_split_show_and_prompts(data, tmp_path):
    source = jsonl(tmp_path / "sft.jsonl", sft_rows(), ensure_ascii=False)
    lines = source.read_text().splitlines(keepends=True)
    done = data("split", source, "--output", tmp_path / "a", "--seed", "4")
    assert done.returncode == 0, done.stderr
    written = {name: (tmp_path / "a" / f"{name}.jsonl").read_text() for name in PARTS}
    found = [line for text in written.values() for line in text.splitlines(keepends=True)]
    assert sorted(found) == sorted(lines)
    groups = [{json.loads(line)["group"] for line in t.splitlines()} for t in written.values()]
    assert len(set.union(*groups)) == sum(map(len, groups)) == 30
    assert "part        rows  problems" in done.stdout
    sidecar = read_sidecar(tmp_path / "a" / "test.jsonl")
    assert sidecar is not None and (sidecar.read, sidecar.seed) == (120, 4)
    assert sidecar.origin == str(source)
    assert sorted(path.name for path in (tmp_path / "a").iterdir()) == sorted(
        name for part in PARTS for name in (f"{part}.jsonl", f"{part}.jsonl.meta.json")
    )

    (tmp_path / "turned.jsonl").write_text("".join(reversed(lines)))
    turned = (tmp_path / "turned.jsonl", "--output", tmp_path / "b", "--seed", "4", "--json")
    done = data("split", *turned)
    assert done.returncode == 0, done.stderr
    told = {part["name"]: part["rows"] for part in json.loads(done.stdout)["parts"]}
    assert told == {name: len(text.splitlines()) for name, text in written.items()}
    for name, text in written.items():
        again = (tmp_path / "b" / f"{name}.jsonl").read_text().splitlines(keepends=True)
        assert again[::-1] == text.splitlines(keepends=True)

    train = tmp_path / "a" / "train.jsonl"
    done = data("prompts", train, "--output", tmp_path / "prompts.jsonl")
    assert done.returncode == 0, done.stderr
    problems = read_problems(str(tmp_path / "prompts.jsonl"))
    asked = read_problems(str(train))
    assert [p.turns() for p in problems] == [p.turns() for p in asked]
    assert [(p.tests, p.group, p.difficulty) for p in problems] == [
        (p.tests, p.group, p.difficulty) for p in asked
    ]
    tested = sum(problem.judge == "stdio" for problem in problems)
    assert 0 < tested < len(problems)
    rows = len(written["train"].splitlines())
    assert f"{len(problems)} prompts of {rows} rows, {tested} with" in done.stdout
    assert f"{len(problems) - tested} of {len(problems)} problems have no tests" in done.stdout
    assert read_sidecar(tmp_path / "prompts.jsonl").parents[0] == read_sidecar(train)

    few = data("prompts", train, "--output", tmp_path / "few.jsonl", "--limit", "5", "--json")
    assert few.returncode == 0, few.stderr
    assert json.loads(few.stdout)["written"] == 5
    wanted = fixed_subset(problems, 5, lambda problem: problem.problem_id)
    assert read_problems(str(tmp_path / "few.jsonl")) == list(wanted)

    shown = data("show", tmp_path / "prompts.jsonl", "--rows", "2")
    assert shown.returncode == 0, shown.stderr
    assert shown.stdout.count("-- user") == 2
    for expected in ("Distributions: all rows", "tokens  min", "language", "judge", "easy "):
        assert expected in shown.stdout
    assert "\x1b" not in shown.stdout


def sidecar_rows(path):
    found = read_sidecar(path)
    assert found is not None
    return found.rows


def test_tables_and_faults(data, tmp_path):
    table = tmp_path / "rows.parquet"
    rows = [{"prompt": f"p{n}", "difficulty": None, "tags": ["x"]} for n in range(20)]
    pq.write_table(pa.Table.from_pylist([*rows, {**rows[0], "difficulty": "hard"}]), table)
    done = data("prompts", table, "--output", tmp_path / "prompts.jsonl")
    assert done.returncode == 0, done.stderr
    assert UNTESTED in done.stdout
    assert len(read_problems(str(tmp_path / "prompts.jsonl"))) == 20

    twice = [{"prompt": "a", "problem_id": "1"}, {"prompt": "b", "problem_id": "1"}]
    jsonl(tmp_path / "twice.jsonl", twice)
    for arguments, expected in (
        (
            ("prompts", "twice.jsonl"),
            "line 1: field 'problem_id': two different prompts have the id '1'",
        ),
        (("split", "twice.jsonl"), "because the rows form only 1 group"),
        (("split", "none.jsonl"), "none.jsonl: no such file"),
    ):
        name, file = arguments
        done = data(name, tmp_path / file, "--output", tmp_path / "out")
        assert done.returncode == 2, done.stderr
        assert expected in done.stderr.strip().splitlines()[-1]
        assert not (tmp_path / "out").exists()


def test_that_nothing_is_tested_is_said_before_engines_start(
    local_ray, tmp_path, tiny_model, monkeypatch
):
    class ReachedError(Exception):
        pass

    def no_engines(*_):
        raise ReachedError

    settings = load_settings(None, {"ray.address": local_ray}, ())
    session, said = Session(settings), list[str]()
    monkeypatch.setattr(session.engines, "load", no_engines)
    monkeypatch.setattr(session.report, "print_unlogged", said.append)
    path = jsonl(tmp_path / "p.jsonl", [{"prompt": "x"}])
    tested = {"prompt": "x", "language": "python", "tests": [{"stdin": "", "stdout": "1"}]}
    for problems in (read_problems(str(path)), read_problems(str(jsonl(path, [tested])))):
        with pytest.raises(ReachedError):
            job = SamplingJob(
                *(resolve_policy(str(tiny_model)), problems, 1, raft_sampling(settings)),
                *("run", 1, tmp_path / "samples", "raft cycle 1"),
            )
            generate_and_judge(session, job)
    assert [line for line in said if "tests" in line] == [f"raft cycle 1: {UNTESTED}"]


ODD = "x\x1b]0;owned\x07\x1b[2J\u202e\x9b31m\r"


@pytest.fixture(scope="module")
def odd_rows(tmp_path_factory):
    """A problem whose solution is wrong, and prints what it should not."""
    row = dict.fromkeys(("problem_id", "prompt", "difficulty", "group", "license"), ODD)
    row |= {"language": "python", "tests": [{"stdin": "", "stdout": ODD}], "tags": [ODD]}
    path = tmp_path_factory.mktemp("rows") / f"{ODD}.jsonl"
    path.write_text(json.dumps(row | {"reference": {"python": f"raise ValueError({ODD!r})"}}))
    return path


@pytest.mark.parametrize(
    "command",
    [["data", "show"], ["data", "validate", "--no-contamination"], ["verify", "--references"]],
    ids=" ".join,
)
def test_nothing_of_them_reaches_the_terminal_but_as_text(local_ray, odd_rows, command, here):
    done = here(*command, odd_rows)
    text = done.stdout + done.stderr
    assert text == visible(text) and "\r" not in text
    assert "␛]0;owned␇" in text
