"""Endless loops are cheap in training, and right answers keep their time."""

from contextlib import closing

import pytest

from haloforge.schema import Outcome, Problem
from haloforge.verify.extraction.extract import Extracted
from haloforge.verify.judges import Judgement
from haloforge.verify.sandbox import Sandbox
from haloforge.verify.settings import VerifySettings
from haloforge.verify.time_limits import ReferenceLimits
from haloforge.verify.verifier import Verifier
from tests.support.call_programs import calls_problem

RIGHT = "def same(n):\n    return n"
LOOP = "def same(n):\n    while True: pass"
PORT = calls_problem(
    "def same(n: int) -> int", [([1], 1), ([2], 2)], "python", reference={"python": RIGHT}
)


def limits_tried(needs_s, reference_s, code="", problem=PORT, **settings):
    """The outcome and the CPU limits of a program that needs so many seconds, judged twice."""
    tried = []

    def run(program, limited):
        if program.code == RIGHT:
            outcome = Outcome.PASSED if reference_s else Outcome.WRONG_ANSWER
            return "", Judgement(outcome, run_ms=1000 * reference_s)
        tried.append(limited.limits.cpu_s)
        return "", Judgement(Outcome.PASSED if needs_s < (tried[-1] or 5) else Outcome.TIMEOUT)

    limits = ReferenceLimits(VerifySettings(**settings))
    [outcome] = {limits.judge(run, Extracted(code, "python"), problem)[1].outcome for _ in "12"}
    return outcome, tried


@pytest.mark.parametrize(
    ("needs_s", "reference_s", "expected"),
    [
        (0.1, 0.01, ("passed", [0.25, 0.25])),
        (99, 0.01, ("timeout", [0.25, 0.25])),
        (1.5, 0.1, ("passed", [0.25, 2.0, 2.0])),
        (99, 0.1, ("timeout", [0.25, 2.0, 2.0])),
        (4, 1, ("passed", [0.25, None, None])),
        (4, 0, ("passed", [0.25, None, None])),
    ],
)
def test_the_limit_follows_from_a_passing_reference(needs_s, reference_s, expected):
    assert limits_tried(needs_s, reference_s) == expected


@pytest.mark.parametrize(
    "case",
    [
        {"code": "import math, numpy as np"},
        {"code": "def f():\n    from scipy.special import comb"},
        {"problem": PORT.model_copy(update={"reference": {}})},
        {"problem": Problem(**PORT.model_dump() | {"limits": {"wall_s": 3}})},
        {"run_cpu_s": 5},
    ],
)
def test_libraries_and_the_users_limits_keep_the_full_time(case):
    assert limits_tried(1, 0.01, **case) == ("passed", [None, None])


def test_the_standard_library_does_not():
    code = "from typing import List\nimport os.path, re"
    assert limits_tried(1, 0.01, code)[0] == "timeout"


def test_a_loop_runs_briefly_and_once_in_a_cycle_but_in_full_in_a_benchmark(tmp_path, monkeypatch):
    monkeypatch.setenv("HALOFORGE_CACHE", str(tmp_path))
    stopped_under, run = [], Sandbox.run

    def noted(sandbox, command, files, stdin, limits, *rest, **options):
        result = run(sandbox, command, files, stdin, limits, *rest, **options)
        stopped_under.extend([limits.cpu_s] * result.timed_out)
        return result

    def limits_of(cycle, stage):
        stopped_under.clear()
        sample = {"sample_id": "s", "problem_id": "p", "code": LOOP, "cycle": cycle}
        with closing(Verifier(VerifySettings(run_wall_s=1), {"p": PORT})) as verifier:
            assert verifier.verify(sample, stage)["outcome"] == "timeout"
        return [*stopped_under]

    monkeypatch.setattr(Sandbox, "run", noted)
    assert limits_of(1, "a")[0] == 0.25
    assert limits_of(1, "a") == []
    assert limits_of(2, "a") and limits_of(1, "b")
    assert limits_of(0, "a") == limits_of(0, "a") == [float("inf")]


BURN = "import time\nend = time.process_time() + 0.6\nwhile time.process_time() < end: pass\n"


@pytest.mark.parametrize(
    ("judge", "tests"),
    [
        ("function", f"{BURN}assert same(1) == 1"),
        ("function", f"assert same(1) == 1\n{BURN}assert same(2) == 2"),
        ("pytest", f"from solution import same\n{BURN}def test_it(): assert same(1) == 1"),
    ],
    ids=["before", "between", "pytest"],
)
def test_slow_tests_fail_no_right_answer(judge, tests):
    fields = {"language": "python", "judge": judge, "reference": {"python": RIGHT}}
    problem = Problem(problem_id="p", prompt="?", test_code=tests, **fields)
    sample = {"sample_id": "s", "problem_id": "p", "code": f"{RIGHT} + 0", "cycle": 1}
    with closing(Verifier(VerifySettings(cache=False), {"p": problem})) as verifier:
        assert verifier.verify(sample)["outcome"] == "passed"
