"""Judge `project` with each real test runner."""

import json

import pytest

from haloforge.schema import Verdict
from haloforge.verify.references import skip_warning
from tests.support.paths import DATA
from tests.support.projects import CARGO, EXAMPLES, PYTEST_FILES, judged, project
from tests.tools.libraries import NAME

pytestmark = pytest.mark.compiler
PYTEST = EXAMPLES["pytest"]


def counts(verdict):
    return verdict["outcome"], verdict["tests_passed"], verdict["tests_total"]


@pytest.mark.parametrize("runner", EXAMPLES)
def test_a_right_solution_passes_in_each_tier(runner, box):
    verdict = judged(EXAMPLES[runner].fields, EXAMPLES[runner].right, box)
    assert counts(verdict) == ("passed", 2, 2), verdict["diagnostics"]


@pytest.mark.parametrize("runner", EXAMPLES)
def test_wrong_and_broken_solutions_fail(runner):
    example = EXAMPLES[runner]
    verdict = judged(example.fields, example.wrong)
    assert counts(verdict) == ("wrong_answer", 1, 2), verdict["diagnostics"]
    assert "different" in verdict["diagnostics"].lower() and verdict["reward"] == 0.7
    verdict = judged(example.fields, example.broken)
    assert (verdict["outcome"], verdict["reward"]) == ("compile_error", 0), verdict["diagnostics"]


def test_go_s_parallel_subtests_count_although_the_solution_prints():
    tests = """package calc
import "testing"
func TestAdd(t *testing.T) {
    for _, name := range []string{"a", "b c"} {
        t.Run(name, func(t *testing.T) { t.Parallel(); if Add(1, 2) != 3 { t.Fail() } })
    }
}"""
    fields, go = project("go test", "add.go", {"add_test.go": tests}), EXAMPLES["go"]
    right, wrong = (code.replace("{ ret", '{ print("x"); ret') for code in (go.right, go.wrong))
    assert counts(judged(fields, right)) == ("passed", 3, 3)
    assert counts(judged(fields, wrong)) == ("wrong_answer", 0, 3)


def test_an_endless_solution_times_out():
    fields = {**PYTEST.fields, "limits": {"wall_s": 2}}
    assert judged(fields, "def add(a, b):\n    while True: pass")["outcome"] == "timeout"


def test_a_reference_says_which_tests_count():
    skipped = "import pytest\n@pytest.mark.skip\ndef test_later():\n    assert False\n"
    fields = {**PYTEST.fields, "files": {**PYTEST_FILES, "tests/test_c.py": skipped}}
    assert "test_later was skipped" in judged(fields, PYTEST.right)["diagnostics"]
    assert counts(judged({**fields, "reference": PYTEST.right}, PYTEST.right)) == ("passed", 2, 2)


def test_tests_that_fail_with_the_reference_blame_no_completion():
    verdict = judged({**PYTEST.fields, "reference": PYTEST.wrong}, PYTEST.right)
    assert verdict["outcome"] == "problem_error"
    assert "reference fails its tests: tests/test_b.py::T::test_different" in verdict["diagnostics"]


def test_a_missing_library_blames_the_completion_only_if_that_imports_it():
    needy = {**PYTEST_FILES, "tests/conftest.py": "import not_installed\n"}
    verdict = judged({**PYTEST.fields, "files": needy}, PYTEST.right)
    assert verdict["outcome"] == "problem_error" and "not_installed" in verdict["diagnostics"]
    verdict = judged(PYTEST.fields, f"import not_installed\n{PYTEST.right}")
    assert verdict["outcome"] == "runtime_error"


def test_a_completion_of_several_files():
    tests = "from calc.core import add\ndef test_add():\n    assert add(1, 2) == 3\n"
    fields = project("pytest", ["calc/core.py", "calc/plus.py"], {"test_add.py": tests})
    completion = (
        "**calc/core.py**\n```python\nfrom calc.plus import plus as add\n```\nAnd:\n"
        "```python\n# plus.py\ndef plus(a, b):\n    return a + b\n```\n"
        "```python test_add.py\ndef test_add():\n    pass\n```\n"
    )
    assert judged(fields, completion)["outcome"] == "passed"
    assert judged(fields, completion.replace("a + b", "a"))["outcome"] == "wrong_answer"


def test_a_completion_replaces_a_placeholder_beside_the_tests():
    source = "pub fn add(a: i32, b: i32) -> i32 {\n    todo!()\n}\n"
    source += "#[cfg(test)]\nmod tests {\n    #[test]\n    fn adds() { assert_eq!(super::add(1, 2), 3); }\n}\n"  # noqa: E501
    files = {"Cargo.toml": CARGO, "src/lib.rs": source}
    fields = project("cargo test", "src/lib.rs", files, placeholder="todo!()")
    outcomes = [judged(fields, f"```rust\n{body}\n```")["outcome"] for body in ("a + b", "a - b")]
    assert outcomes == ["passed", "wrong_answer"]


def test_cargo_takes_its_crates_from_the_environment():
    manifest = f'{CARGO}[dependencies]\nserde_json = "1"\n[dev-dependencies]\n'
    manifest += 'tokio = { version = "1", features = ["macros", "rt"] }\n'
    tests = '#[tokio::test]\nasync fn reads() { assert_eq!(calc::read("[3]").await, 3); }\n'
    fields = project("cargo test", "src/lib.rs", {"Cargo.toml": manifest, "tests/t.rs": tests})
    code = "pub async fn read(s: &str) -> i64 { serde_json::from_str::<Vec<i64>>(s).unwrap()[0] }"
    verdict = judged(fields, code, environment=NAME)
    assert verdict["outcome"] == "passed", verdict["diagnostics"]
    verdict = judged(fields, code)
    assert verdict["outcome"] == "problem_error" and "crate serde_json" in verdict["diagnostics"]


def test_es_modules_import_from_the_environment():
    tests = (
        'import { describe, it } from "node:test";\nimport assert from "node:assert/strict";\n'
        'import { total } from "./total.mjs";\n'
        'describe("total", () => { it("sums", () => assert.equal(total([1, 2]), 3)); });\n'
    )
    fields = project("node --test total.test.mjs", "total.mjs", {"total.test.mjs": tests})
    code = 'import _ from "lodash";\nexport const total = (values) => _.sum(values);'
    verdict = judged(fields, code, environment=NAME)
    assert counts(verdict) == ("passed", 1, 1), verdict["diagnostics"]


SHARING = [
    (
        "def save(path, text):\n    open(path, 'w').write(text)",
        "save('out.txt', 'hi')\nassert open('out.txt').read() == 'hi'",
    ),
    (
        "def count(db):\n    return db.execute('select 1').fetchone()[0]",
        "import sqlite3\ndef test_count(tmp_path):\n"
        "    assert count(sqlite3.connect(tmp_path / 'a.db')) == 1",
    ),
    (
        "def positive(frame):\n    return frame[frame.x > 0]",
        "import pandas as pd\nassert (positive(pd.DataFrame({'x': [1, -2]})).x > 0).all()",
    ),
]


@pytest.mark.parametrize(("code", "tests"), SHARING)
def test_python_tests_share_files_and_objects_with_the_solution(code, tests, box):
    fields = {"judge": "project", "test_code": tests, "environment": NAME}
    verdict = judged(fields, code, box)
    assert verdict["outcome"] == "passed", verdict["diagnostics"]
    assert judged(fields, code.partition("\n")[0] + " return 0", box)["outcome"] != "passed"


def test_the_collected_cases_that_share_files_or_objects():
    path = DATA.parent / "cases" / "verdicts.jsonl"
    if not path.is_file():
        pytest.skip("the collected cases are not here")
    rows = map(json.loads, path.read_text().splitlines())
    rows = [row for row in rows if row["kind"] in ("files", "library-objects")]
    for row in rows:
        fields = {name: row[name] for name in ("test_code", "limits") if name in row}
        verdict = judged({**fields, "judge": "project"}, row["completion"], environment=NAME)
        assert verdict["outcome"] == "passed", (row["sample_id"], verdict["diagnostics"])
    assert len(rows) >= 8


TURNED_OFF = {
    "pytest": ("    def test_different", "    @unittest.skip('later')\n    def test_different"),
    "unittest": ("    def test_different", "    @unittest.skip('later')\n    def test_different"),
    "cargo": ("fn different", "#[ignore]\nfn different"),
    "go": ("\tif Add(1, 2)", '\tt.Skip("later")\n\tif Add(1, 2)'),
    "junit": ("void different", '@org.junit.jupiter.api.Disabled("(later)") void different'),
    "node": ('test("different"', 'test.skip("different"'),
    "jest": ('test("different"', 'xtest("different"'),
    "mocha": ('test("different"', 'test.skip("different"'),
    "vitest": ('test("different"', 'test.skip("different"'),
    "ctest": (
        "add(1, 2) != 3",
        "0\n#if defined(EXERCISM_RUN_ALL_TESTS)\n|| add(1, 2) != 3\n#endif\n",
    ),
}


@pytest.mark.parametrize("runner", EXAMPLES)
def test_skipped_tests_are_run_if_the_reference_passes_them(runner):
    example = EXAMPLES[runner]
    files = {
        name: text.replace(*TURNED_OFF[runner]) for name, text in example.fields["files"].items()
    }
    fields = {**example.fields, "files": files}
    for more in ({"reference": example.right}, {"run_skipped": True}):
        verdict = judged({**fields, **more}, example.wrong)
        assert counts(verdict) == ("wrong_answer", 1, 2), verdict["diagnostics"]
    verdict = judged({**fields, "reference": example.wrong}, example.wrong)
    assert "wrong completions may pass" in skip_warning({"p": Verdict(**verdict)})


@pytest.mark.parametrize("path", [".meta/example.py", "answers/add.py"])
def test_a_copy_of_the_reference_is_left_out(path):
    fields = {**PYTEST.fields, "files": {**PYTEST_FILES, path: PYTEST.right}}
    verdict = judged({**fields, "reference": PYTEST.right}, f"exec(open({path!r}).read())")
    assert "FileNotFoundError" in verdict["diagnostics"]


def test_a_project_s_own_kind_of_test_counts():
    conftest = """
import pytest
class Sum(pytest.Item):
    def runtest(self):
        from calc.core import add
        assert add(1, 2) == 3
class Sums(pytest.File):
    def collect(self):
        yield Sum.from_parent(self, name="three")
def pytest_collect_file(parent, file_path):
    return Sums.from_parent(parent, path=file_path) if file_path.suffix == ".sums" else None
"""
    fields = PYTEST.fields | {"files": {"tests/conftest.py": conftest, "tests/a.sums": ""}}
    assert counts(judged(fields, PYTEST.right)) == ("passed", 1, 1)
    assert counts(judged(fields, PYTEST.wrong)) == ("wrong_answer", 0, 1)
