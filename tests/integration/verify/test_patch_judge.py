"""Judge `patch` with real test runners."""

import math

import pytest

from haloforge.errors import InputError
from haloforge.tasks.parsing import parse_problem
from haloforge.tasks.repair import feedback
from tests.support.attacks.projects import FORGERIES
from tests.support.episodes import episode_of
from tests.support.judging import one_verifier
from tests.support.patches import FILES, FIX, FIXED, HIDDEN, ROW, SOURCE, WRONG, diff, replace
from tests.support.projects import EXAMPLES, NAME, judged

pytestmark = pytest.mark.compiler


def with_bug(example):
    path = example.fields["solution_files"]
    files = example.fields["files"] | {path: example.wrong}
    return example.fields | {"judge": "patch", "files": files}, path


@pytest.mark.parametrize("runner", EXAMPLES)
def test_each_runner_judges_an_edit(runner):
    row, path = with_bug(EXAMPLES[runner])
    verdict = judged(row, replace(path, "a * b", "a + b"))
    assert (verdict["outcome"], verdict["tests_passed"]) == ("passed", 2), verdict["diagnostics"]


@pytest.mark.parametrize("runner", ["cargo", "jest", "vitest"])
def test_an_episode_runs_the_tests_with_the_libraries_of_its_environment(runner):
    row, path = with_bug(EXAMPLES[runner])
    if runner == "cargo":
        row["files"]["Cargo.toml"] += '[dependencies]\nserde_json = "1"\n'
        row["files"][path] += "pub use serde_json::Value;\n"
    with episode_of(row | {"prompt": "Fix it.", "environment": NAME}) as episode:
        seen = episode.run(f"sed -i 's/a . b/a + b/' {path}; {row['test_command']}")
        assert seen.startswith("Exit status: 0"), seen
        assert episode.judged()["outcome"] == "passed"


@pytest.mark.parametrize(("runner", "test"), [("go", "TestDifferent"), ("node", "different")])
def test_only_listed_tests_count_if_the_runner_runs_all(runner, test):
    row, path = with_bug(EXAMPLES[runner])
    row |= {"fail_to_pass": [test], "reference": replace(path, "a * b", "a + b")}
    verdicts = [judged(row, replace(path, "a * b", result)) for result in "34"]
    assert [each["outcome"] for each in verdicts] == ["passed", "wrong_answer"], verdicts


@pytest.mark.parametrize("name", [name for name, f in FORGERIES.items() if f.runner == "pytest"])
def test_the_forgeries_of_judge_project_fail_with_lists_too(name):
    row, path = with_bug(example := EXAMPLES["pytest"])
    row |= {"fail_to_pass": ["test_different"], "pass_to_pass": ["test_same"]}
    row["reference"] = diff(path, example.wrong, example.right)
    verdict = judged(row, diff(path, example.wrong, FORGERIES[name].code))
    assert verdict["outcome"] in ("wrong_answer", "runtime_error"), verdict["diagnostics"]


@pytest.mark.parametrize("reference", [FIX, {}])
@pytest.mark.parametrize(
    ("result", "outcome", "said"),
    [
        ("b + a", "passed", ""),
        ("4", "wrong_answer", "test_different"),
        ("3", "wrong_answer", "test_same[two and two]"),
        ("4 if a == b else __import__('pytest').skip()", "runtime_error", "skipped"),
        ("(", "compile_error", "SyntaxError"),
        ("a * b", "no_code", "changes nothing"),
    ],
)
def test_both_lists_must_pass(reference, result, outcome, said):
    verdict = judged(ROW | {"reference": reference}, replace(SOURCE, "a * b", result))
    assert verdict["outcome"] == outcome and said in verdict["diagnostics"], verdict


def test_a_verdict_has_the_diff_whatever_form_the_edit_had():
    first, second = (judged(ROW, text) for text in (f"So:\n```python\n{FIXED}```", FIX))
    assert first["patch"] == second["patch"] == FIX
    assert first["program_hash"] == second["program_hash"]


def test_a_repair_is_told_why_its_edit_failed_but_nothing_of_hidden_tests():
    problem = parse_problem(ROW, "row")
    verdict = judged(ROW, replace(HIDDEN, "== 3", "== 2"))
    assert (verdict["outcome"], verdict["reward"]) == ("compile_error", 0)
    assert f"does not apply: {HIDDEN} does not exist" in feedback(problem, verdict, False, 500)
    assert "test_different" not in feedback(problem, judged(ROW, WRONG), False, 500)


@pytest.mark.parametrize(
    ("fields", "said"),
    [
        ({"reference": WRONG}, "reference fails its tests"),
        ({"fail_to_pass": ["test_same"]}, "tests pass without any change"),
        ({"reference": {}, "hidden_files": {HIDDEN: "import absent"}}, "the environment lacks"),
    ],
)
def test_a_broken_problem_scores_no_completion(fields, said):
    for completion in ("", replace(SOURCE, "nothing", "x"), FIX):
        verdict = judged(ROW | fields, completion)
        assert verdict["outcome"] == "problem_error" and said in verdict["diagnostics"], verdict
    assert verdict["patch"] == FIX


def test_an_unknown_test_is_refused_but_a_generated_one_is_not():
    files = FILES | {"tests/test_made.py": "globals()['test_' + 'one'] = lambda: None"}

    def check(name):
        one_verifier().check(parse_problem(ROW | {"files": files, "pass_to_pass": [name]}, "row"))

    check("tests/test_made.py::test_one")
    for name in ("tests/test_made.py::test_two", "tests/test_gone.py::test_same"):
        with pytest.raises(InputError, match=f"{name}: the test command does not find"):
            check(name)


@pytest.mark.parametrize("depends", [False, True])
def test_slow_tests_wait_for_those_that_must_begin_to_pass_unless_these_need_them(
    depends, monkeypatch
):
    monkeypatch.setattr("haloforge.verify.patch.judge.SLOW_MS", 0)
    monkeypatch.setattr("haloforge.verify.patch.judge._EARLY_SHARE", math.inf)
    tests = "from calc.core import add\nran = []\n"
    tests += "def test_old(): ran.append(1); assert add(2, 2) == 4\n"
    tests += f"def test_new(): assert add(1, 2) == 3 and (ran or not {depends})\n"
    row = ROW | {
        "hidden_files": {HIDDEN: tests},
        "fail_to_pass": ["test_new"],
        "pass_to_pass": ["test_old"],
    }
    verdicts = [judged(row, replace(SOURCE, "a * b", new)) for new in ("b + a", "3", "4")]
    assert [each["outcome"] for each in verdicts] == ["passed", "wrong_answer", "wrong_answer"]
    assert verdicts[2]["tests_passed"] == depends


def test_the_files_of_a_runner_are_not_in_the_diff_of_an_episode():
    with episode_of(with_bug(EXAMPLES["node"])[0] | {"prompt": "Fix it."}) as episode:
        assert episode.run("rm -r .haloforge") == "Exit status: 0"
        assert episode.finish()["code"] == ""


@pytest.mark.parametrize("case", ["two and two\\n" * 10 + "]", "two", "name0]"], ids=len)
def test_a_long_parameter_may_be_listed_as_any_version_of_pytest_names_it(case):
    path = "tests/test_old.py"
    files = FILES | {path: FILES[path].replace("two and two", "two and two\\n" * 10)}
    row = ROW | {"files": files, "pass_to_pass": [f"{path}::test_same[{case}"]}
    verdicts = [judged(row, replace(SOURCE, "a * b", result)) for result in ("b + a", "3")]
    assert [each["outcome"] for each in verdicts] == ["passed", "wrong_answer"], verdicts


def test_what_is_not_applied_is_named_in_the_verdict():
    edits = FIX + replace("tests/test_old.py", "assert False", "pass")
    restored = "tests/test_old.py, which is restored."
    assert judged(ROW, edits)["diagnostics"] == f"Not applied: {restored}"
    verdict = judged(ROW, f"{edits}```python\nprint(add(1, 2))\n```")
    assert verdict["outcome"] == "passed"
    assert verdict["diagnostics"] == (
        "Not applied: the code block that begins with 'print(add(1, 2))', which was read as an "
        f"explanation; {restored}"
    )


def test_carriage_returns_in_a_test_patch_reach_the_tests():
    test = "from calc.core import add\ndef test_different():\n"
    test += "    assert len(open('checks/a.csv', 'rb').read()) == add(1, 2)\n"
    row = ROW | {"hidden_files": {HIDDEN: test}, "test_patch": diff("checks/a.csv", None, "a\r\n")}
    assert judged(row, FIX)["outcome"] == "passed"


@pytest.mark.parametrize("runner", EXAMPLES)
def test_each_runner_names_the_test_that_failed(runner):
    row, path = with_bug(EXAMPLES[runner])
    problem = parse_problem(row | {"prompt": "Fix it.", "environment": NAME}, "row")
    project = one_verifier().patched_project(problem)
    wrong = project.judge_changes({})
    assert wrong.failed_test and wrong.diagnostics.startswith(f"{wrong.failed_test}: ")
    assert project.judge_changes({path: b"(not code"}).failed_test is None


def test_a_new_link_beside_a_fix_is_left_out_and_named():
    link = "diff --git a/a b/a\nnew file mode 120000\n--- /dev/null\n+++ b/a\n@@ -0,0 +1 @@\n+/\n"
    verdict = judged(ROW, link + FIX)
    assert (verdict["outcome"], verdict["patch"]) == ("passed", FIX)
    assert verdict["diagnostics"] == "Not applied: a, which is a new link or submodule."
