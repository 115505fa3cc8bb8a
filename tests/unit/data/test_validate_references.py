"""`data validate`: which references are judged, in what language, and what verdicts say of them."""

import json
from contextlib import nullcontext

import numpy as np
import pytest

from haloforge.data.validate import references
from haloforge.data.validate.references import _fault, _samples, variant_in
from haloforge.data.validate.report import _where
from haloforge.data.validate.results import Results
from haloforge.data.validate.rows import Kind, check_row
from haloforge.data.validate.stage import FACTS
from haloforge.schema import Problem
from haloforge.tasks.parsing import parse_problem
from haloforge.tasks.tested_names import asserts_of, names_called
from tests.support.fakes.instant_verifiers import InstantQueue
from tests.support.fakes.session import FakeSession

TESTS = [{"stdin": "1", "stdout": "2"}]


def problem(**fields):
    return parse_problem({"prompt": "x", "problem_id": "p", **fields}, "rows.jsonl, line 1")


def test_a_reference_is_judged_in_its_own_language():
    variant = variant_in(
        problem(tests=TESTS, language="python"), "C++17", has_custom_verifier=False
    )
    assert isinstance(variant, Problem) and variant.language == "cpp"
    code = problem(test_code="assert f()", judge="function")
    variant = variant_in(code, "python3", has_custom_verifier=False)
    assert isinstance(variant, Problem) and variant.language == "python"


@pytest.mark.parametrize(
    ("fields", "language", "why"),
    [
        ({"tests": TESTS}, "cobol", "no toolchain for language 'cobol'"),
        ({"test_code": "assert f()"}, "cpp", "judge 'function' is for Python"),
        ({"test_code": "x", "judge": "program", "language": "go"}, "rust", "its tests are in go"),
    ],
)
def test_a_reference_that_cannot_be_judged_says_why(fields, language, why):
    assert variant_in(problem(**fields), language, has_custom_verifier=False) == why


def test_a_verifier_of_the_user_s_own_judges_any_language():
    variant = variant_in(problem(tests=TESTS), "cobol", has_custom_verifier=True)
    assert isinstance(variant, Problem) and variant.language == "cobol"
    program = problem(test_code="x", judge="program", language="go")
    assert "needs a 'language'" in str(variant_in(program, "python", has_custom_verifier=True))


def test_a_refused_reference_travels_without_code(tmp_path):
    path = tmp_path / "rows.jsonl"
    one = {"prompt": "x", "tests": TESTS, "reference": {"cobol": "STOP RUN.", "c/c": "x"}}
    rows = [one, {"prompt": "y"}, {**one, "prompt": "z", "reference": {"python": "print(2)"}}]
    path.write_text("".join(json.dumps(row) + "\n" for row in rows))
    found = list(_samples([str(path)], False, np.array([True, False, True])))
    assert [each["sample_id"] for each in found] == ["0/cobol", "0/c/c", "2/python"]
    assert [each["code"] for each in found] == ["", "", "print(2)"]
    assert _fault(found[0], {}) == (Kind.UNJUDGED, "no toolchain for language 'cobol'")
    assert [Problem.model_validate_json(each["problem"]).language for each in found] == [
        None,
        None,
        "python",
    ]
    assert len(list(_samples([str(path)], False, np.array([True])))) == 2


@pytest.mark.parametrize(
    ("outcome", "diagnostics", "expected"),
    [
        ("passed", "", None),
        ("wrong_answer", "test 1: no\nmore", (Kind.REFERENCE, "wrong_answer (test 1: no)")),
        ("infra_error", "no g++", (Kind.UNJUDGED, "infra_error (no g++)")),
        ("problem_error", "the checker failed\nmore", (Kind.REFERENCE, "the checker failed")),
    ],
)
def test_a_fault_of_the_tests_is_the_row_s_and_one_of_ours_is_not(outcome, diagnostics, expected):
    verdict = {"outcome": outcome, "diagnostics": diagnostics, "cause": None}
    assert _fault({"completion": None}, verdict) == expected


@pytest.mark.parametrize(
    "code", ["(" * 5000 + ")" * 5000, "-" * 100_000 + "1", "f" + ".f" * 20_000]
)
def test_code_that_is_nested_too_deeply_is_a_fault_of_its_row(code):
    row = json.dumps({"prompt": "x", "test_code": code, "judge": "function"})
    [(kind, why)] = check_row(row, "r, line 1", None).faults
    assert kind is Kind.SCHEMA and "does not parse" in why
    with pytest.raises(ValueError, match="do not parse"):
        asserts_of(code)
    with pytest.raises(ValueError, match="do not parse"):
        names_called(code, None)


def test_each_reference_is_judged_once_by_the_verifiers_of_a_session(tmp_path):
    path = tmp_path / "rows.jsonl"
    row = {"prompt": "x", "tests": TESTS, "reference": {"python": "a", "cpp": "b"}}
    path.write_text("".join(json.dumps({**row, "prompt": n}) + "\n" for n in "abc"))
    found = Results((str(path),), tmp_path)
    found.facts, found.bad = np.zeros(3, FACTS), np.zeros(3, np.bool_)
    found.facts["references"] = 2
    judged = []

    def verdict_of(sample):
        judged.append(sample["sample_id"])
        outcome = "wrong_answer" if sample["sample_id"] == "2/cpp" else "passed"
        return {"outcome": outcome, "diagnostics": "", "problem_id": "p", "cause": None}

    session = FakeSession()
    session.verifiers.queue = lambda *_: nullcontext(InstantQueue(verdict_of))
    assert references.judge_references(session, [str(path)], found) == 6
    assert judged == [f"{row}/{language}" for row in range(3) for language in ("python", "cpp")]
    assert found.bad.tolist() == [False, False, True]


def test_what_a_row_says_is_printed_on_one_line():
    told = _where({"file": "f.jsonl", "line": 3, "why": "field 'a\nb\x1b[2J'"})
    assert told == "f.jsonl, line 3: field 'a b␛[2J'"
