"""What the model is told of an answer that failed, and which answers it repairs."""

import pytest

from haloforge.schema import Outcome, Problem
from haloforge.store.shards import Judged
from haloforge.tasks.repair import asked_again, feedback, find_repairs
from haloforge.verify.settings import VerifySettings
from tests.support.builders.raft_runs import Row, problem, stored
from tests.support.judging import verify_answer, verify_as

SECRET = "pomegranate"
CALLS = f'assert f("{SECRET}") == "{SECRET}!"'
TESTED = {
    "stdio": {
        "tests": [{"stdin": "1\n", "stdout": "1!\n"}, {"stdin": SECRET, "stdout": f"{SECRET}!"}],
        "num_public_tests": 1,
    },
    "function": {"test_code": CALLS},
    "pytest": {"test_code": f"from solution import f\ndef test_it():\n    {CALLS}"},
    "program": {
        "test_code": f'int main() {{ assert(f("{SECRET}") == "{SECRET}!"); }}',
        "language": "cpp",
    },
}
CALLED = {
    "open": "def f(x): return (x",
    "crashes": "def f(x): raise ValueError(x)",
    "wrong": "def f(x): return x",
}
WHOLE = {
    "open": "print((input()",
    "crashes": 'x = input()\nprint(f"{int(x)}!")',
    "wrong": 'x = input()\nprint("1!" if x == "1" else x)',
}


IN_CPP = {
    "open": "std::string f(std::string x) { return x; ",
    "crashes": "std::string f(std::string x) { throw std::runtime_error(x); }",
    "wrong": "std::string f(std::string x) { return x; }",
}
ANSWERS = {"stdio": WHOLE, "function": CALLED, "pytest": CALLED, "program": IN_CPP}


def verdict_on(judge, fault):
    """The problem with these tests, and the verdict on an answer with this fault."""
    fields = {"judge": judge, **TESTED[judge]}
    language = "cpp" if judge == "program" else "python"
    verdict = verify_answer(fields, f"```{language}\n{ANSWERS[judge][fault]}\n```")
    return Problem(problem_id="p", prompt="?", **fields), verdict


@pytest.mark.parametrize("judge", TESTED)
@pytest.mark.compiler
def test_no_feedback_holds_a_hidden_test(judge):
    said = ""
    for fault in CALLED:
        asked, verdict = verdict_on(judge, fault)
        said += verdict["diagnostics"]
        assert SECRET not in feedback(asked, verdict, is_custom=False, max_chars=8000), fault
    assert SECRET in said, "the verdicts themselves hold it"


@pytest.mark.compiler
def test_a_compiler_is_quoted_where_it_saw_the_answer_alone():
    for judge in TESTED:
        asked, verdict = verdict_on(judge, "open")
        told = feedback(asked, verdict, is_custom=False, max_chars=8000)
        assert told.startswith("Your program does not compile.")
        assert ("```" in told) == (judge != "program"), told
        assert "```" not in feedback(asked, verdict, is_custom=True, max_chars=8000)


@pytest.mark.compiler
def test_a_compiler_quotes_the_line_that_it_is_about():
    code = "#include <iostream>\nint main() {\n\treturn c;\n}"
    verdict = verify_answer({"language": "cpp"}, f"```cpp\n{code}\n```")
    assert "main.cpp:3:9: error:" in verdict["diagnostics"]
    assert "\n    3 |  return c;\n      |         ^\n" in verdict["diagnostics"]


@pytest.mark.compiler
def test_the_first_failing_test_is_shown_if_it_is_public():
    fields = {"judge": "stdio", **TESTED["stdio"]}
    asked = Problem(problem_id="p", prompt="?", **fields)
    told = feedback(
        asked, verify_as(fields, "print(input() + '?')"), is_custom=False, max_chars=8000
    )
    assert told == (
        "Your program gives a wrong answer in a test.\n\n"
        "For this input\n\n```\n1\n```\n\na right output is\n\n```\n1!\n```\n\n"
        "but your program printed '1?\\n'\n\n"
        "Correct it, and answer with the whole program."
    )
    told = feedback(*verdict_on("stdio", "wrong"), is_custom=False, max_chars=8000)
    assert told.startswith("Your program gives a wrong answer in a test.\n\nCorrect it")
    all_public = asked.model_copy(update={"num_public_tests": 2})
    again = feedback(
        all_public, verify_as(fields, "print(input() + '?')"), is_custom=False, max_chars=8000
    )
    assert again == told, "it could print what it was told"


def judged(*rows):
    return [Judged(*stored(row, 1)) for row in rows]


def test_each_failed_answer_is_repaired_once_in_a_fixed_order():
    rows = judged(
        Row("b", 1, 0.7),
        Row("a", 2, 0.0),
        Row("a", 0, 1.0),
        Row("a", 1, 0.7, outcome=Outcome.INFRA_ERROR),
        Row("a", 3, 0.7, finish="length"),
        Row("a", 4, 0.7, outcome=Outcome.PROBLEM_ERROR),
        Row("a", 5, 0.7, code="int main() { return 5; }"),
        Row("prefix", 0, 0.7),
    )
    continued = Problem(problem_id="prefix", prefix="int main() {", language="cpp")
    problems = [problem("a"), problem("b"), continued]
    found = find_repairs(problems, rows, VerifySettings(), lambda asked: True)
    assert found == find_repairs(problems, rows[::-1], VerifySettings(), lambda asked: True)
    names = [
        each.problem_id for each in find_repairs(problems[::-1], rows, VerifySettings(), bool)[0]
    ]
    assert names == ["b", "a", "a"], "a budget ends them where it ends the first answers"
    by_id = {row.sample["sample_id"]: row.sample["index"] for row in rows}
    placed = [(each.problem_id, by_id[each.parent], each.index) for each in found.repairs]
    assert placed == [("a", 2, 6), ("a", 5, 7), ("b", 1, 2)], "numbered after the first ones"
    last = found.repairs[1]
    turns = asked_again(problems[0], last.answer, last.feedback).turns("Be brief.")
    assert [turn["role"] for turn in turns] == ["system", "user", "assistant", "user"]
    assert turns[1]["content"] == "Do a."
    assert turns[2]["content"] == "```cpp\nint main() { return 5; }\n```"


def test_texts_are_clipped_until_a_prompt_fits():
    rows = judged(Row("a", 0, 0.0, code="int main() { return 0; } //" + "x" * 9000), Row("b", 0, 0))

    def fits(asked):
        return asked.problem_id == "a" and len(str(asked.turns())) < 3000

    repairs, too_long = find_repairs([problem("a"), problem("b")], rows, VerifySettings(), fits)
    assert [each.problem_id for each in repairs] == ["a"] and too_long == 1
    assert repairs[0].answer.endswith("x ...\n```") and len(repairs[0].answer) > 2000
