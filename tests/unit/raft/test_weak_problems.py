"""Problems that reward wrong programs are not trained on."""

import pytest

from haloforge.config import load_settings
from haloforge.errors import InputError
from haloforge.model.policy import resolve_policy
from haloforge.raft.context import RunContext
from haloforge.stages.preflight import check_raft
from tests.support.fakes.session import FakeSession
from tests.support.runs import jsonl

pytestmark = pytest.mark.compiler
OPT_IN = "raft.allow_weak_tests=true"


def stdio(*pairs, **more):
    return {"tests": [{"stdin": given, "stdout": result} for given, result in pairs], **more}


SOUND = stdio(("1", "YES"), ("2", "NO"))
CONSTANT = stdio(("1", "YES"), ("3", "YES\n"))
APPENDED = {"judge": "program", "language": "cpp", "test_code": "int main() { assert(f() == 1); }"}


def settings_for(folder, rows, *assignments):
    rows = [
        {
            "problem_id": f"p{number}",
            "prompt": f"Do {'a' * number}b",
            "language": "python",
            **row,
        }
        for number, row in enumerate(rows)
    ]
    flags = {"raft.prompts": str(jsonl(folder / "p.jsonl", rows)), "raft.output": f"{folder}/run"}
    return load_settings(None, flags, assignments)


@pytest.mark.parametrize(
    ("row", "is_kept"),
    [
        (CONSTANT, False),
        ({}, False),
        (stdio(("7", "Yes")), False),
        (stdio(("1 2", "3"), prompt="Add. For 1 2, print 3."), False),
        ({"test_code": "assert f(1)\nassert f(3) == True"}, False),
        ({"test_code": "assert f([1]) == 0\nassert f([]) == 0"}, False),
        (
            {
                "signature": "def f(n: int) -> int",
                "tests": [{"input": [1], "output": 0}, {"input": [2], "output": 0}],
            },
            False,
        ),
        (stdio(("1 2", "3")), True),
        (stdio(("", "Hello"), prompt="Print Hello."), True),
        (
            CONSTANT | {"checker": "def check(stdin, stdout, expected): return stdin"},
            True,
        ),
        ({"test_code": "assert f(1)\nassert not f(2)"}, True),
        ({"test_code": "assert f(1) == 0\nassert f(2) == 0\nassert f(3) > 5"}, True),
        ({"test_code": "assert check(f(1))\nassert check(f(2))"}, True),
    ],
)
def test_what_is_left_out_beside_a_sound_problem(tmp_path, row, is_kept):
    problems, left_out = check_raft(settings_for(tmp_path, [SOUND, row]))
    assert [each.problem_id for each in problems] == ["p0", "p1"][: 1 + is_kept]
    assert ("(p1)" in left_out) != is_kept
    assert len(check_raft(settings_for(tmp_path, [SOUND, row], OPT_IN)).problems) == 2


@pytest.mark.parametrize("rows", [[SOUND, APPENDED], [CONSTANT]])
def test_a_run_is_refused_with_advice_that_works(tmp_path, rows):
    with pytest.raises(InputError, match=f"{OPT_IN}$"):
        check_raft(settings_for(tmp_path, rows))
    assert len(check_raft(settings_for(tmp_path, rows, OPT_IN)).problems) == len(rows)


def test_problems_that_all_lack_tests_are_trained_on(tmp_path):
    assert len(check_raft(settings_for(tmp_path, [{}, {}])).problems) == 2


@pytest.mark.parametrize(("began_with", "count"), [([], 1), ([OPT_IN], 2)])
def test_a_resumed_run_keeps_its_problems(tmp_path, tiny_model, began_with, count):
    def opened(*assignments):
        settings = settings_for(tmp_path, [SOUND, CONSTANT], *assignments)
        assert len(check_raft(settings).problems) == count
        policy = resolve_policy(str(tiny_model))
        return RunContext.open(FakeSession(settings), policy, tmp_path / "run", fresh=False)

    first, resumed = opened(*began_with), opened()
    assert first.run_id == resumed.run_id and len(resumed.problems) == count
