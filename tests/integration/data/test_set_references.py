"""What an adapter makes of a row, judged for real: the row's own solution passes, another fails."""

import pyarrow as pa
import pyarrow.parquet as pq
import pytest

from haloforge.config import load_settings
from haloforge.data.plan import plan
from haloforge.data.prepare import prepare
from haloforge.data.sources import find_source
from haloforge.runtime.session import Session
from haloforge.schema import Problem
from haloforge.tasks.problems import read_problems
from tests.support.builders import set_rows as rows
from tests.support.judging import verify_as

pytestmark = pytest.mark.compiler
PRINTING = "print(3 * int(input()))"
CALLED = "def twice(n):\n    return 3 * n"
LIST = "class Solution:\n    def drop(self, head):\n        return head"
METHOD = "class Solution:\n    def twice(self, n: int) -> int:\n        return {} * n"


@pytest.mark.parametrize(
    ("name", "row", "wrong"),
    [
        ("taco", rows.TACO, PRINTING),
        ("deepcoder", rows.DEEPCODER, PRINTING),
        ("deepcoder", rows.DEEPCODER_TACO, CALLED),
        ("synthetic_1", rows.SYNTHETIC_1, PRINTING),
        ("kodcode", rows.KODCODE, CALLED),
        ("kodcode", rows.KODCODE_JUDGE, PRINTING),
        ("leetcode", rows.LEETCODE, LIST),
    ],
)
def test_the_reference_of_a_row_passes(name, row, wrong):
    problem = problem_of(name, row)
    assert judge(problem, problem["reference"]["python"]) == "passed"
    assert judge(problem, wrong) == "wrong_answer"


def test_sets_without_solutions_are_judged_as_well():
    for name, row, right, wrong in (
        ("eurus_2_rl", rows.VERL, rows.TWICE, PRINTING),
        ("deepcoder", rows.DEEPCODER_LCB, METHOD.format(2), METHOD.format(3)),
    ):
        problem = problem_of(name, row)
        assert "reference" not in problem
        assert judge(problem, right) == "passed"
        assert judge(problem, wrong) == "wrong_answer"


def problem_of(name, row):
    found = rows.entry(name).adapt(row, "rows.jsonl, line 1").problem
    assert isinstance(found, dict), found
    return Problem.model_validate(found).model_dump(exclude_defaults=True)


def judge(problem, code):
    verdict = verify_as(problem, code)
    print(verdict["diagnostics"])
    return str(verdict["outcome"])


def test_parquet_of_verl_is_read_as_it_is(tmp_path):
    sums = {"ability": "math", "reward_model": {"style": "rule", "ground_truth": "4"}}
    for name, held in (("own", [rows.VERL]), ("train", [rows.VERL, {**rows.VERL, **sums}])):
        pq.write_table(pa.Table.from_pylist(held), tmp_path / f"{name}.parquet")
    sources = (
        find_source(str(tmp_path / "own.parquet")),
        find_source("eurus_2_rl", str(tmp_path / "train.parquet")),
    )
    with Session(load_settings(None, {}, ())) as session:
        for number, source in enumerate(sources):
            output = tmp_path / f"{number}.jsonl"
            done = prepare(plan(source, output, "problems", keep_all=True), session.report)
            [problem] = read_problems(str(done.output))
            assert [test.stdout for test in problem.tests] == ["2\n"]
            assert (problem.system, problem.language) == ("Think first.", "python")
