"""The verdict on a right and on a wrong program equals that of the language's own runner."""

import pytest

from haloforge.verify.settings import VerifySettings
from tests.support.builders.generated_tests import (
    COMPILED,
    JS_PARTS,
    PYTHON_PARTS,
    RIGHT,
    filled,
    generated,
    program_passes,
    python_passes,
)
from tests.support.judging import verify, verify_answer

pytestmark = pytest.mark.compiler
SETTINGS = VerifySettings(cache=False, run_wall_s=15, compile_wall_s=60)
FAILED = {"wrong_answer", "runtime_error"}


def agrees(verdict, passes):
    assert verdict["outcome"] in ({"passed"} if passes else FAILED), verdict["diagnostics"]


def judged(language, code, tests):
    fields = {"language": language, "judge": "program", "test_code": tests}
    return verify_answer(fields, f"```{language}\n{code}\n```", settings=SETTINGS)


@pytest.mark.parametrize("seed", range(3))
@pytest.mark.parametrize("part", PYTHON_PARTS)
def test_python(part, seed, tmp_path):
    tests = f"assert size(1) == 1\n{generated(PYTHON_PARTS, part, seed)}"
    for body in (RIGHT["python"], "n"):
        code = f"def size(n):\n    return {body}\n"
        passes = python_passes(tmp_path, code, tests)
        assert passes or body == "n", tests
        agrees(verify(code, tests), passes)
        agrees(verify(code, f"from solution import size\n{tests}", "pytest"), passes)


@pytest.mark.parametrize("seed", range(3))
@pytest.mark.parametrize("part", JS_PARTS)
def test_javascript(part, seed, tmp_path):
    tests = "const assert = require('node:assert');\n"
    tests += generated({name: f"{text};" for name, text in JS_PARTS.items()}, part, seed)
    for body in (RIGHT["javascript"], "n"):
        code = f"function size(n) {{ return {body}; }}"
        passes = program_passes(tmp_path, "javascript", f"{code}\n{tests}")
        assert passes == (body != "n"), tests
        agrees(judged("javascript", code, tests), passes)


@pytest.mark.parametrize(
    ("language", "form"),
    [(name, form) for name, each in COMPILED.items() for form in range(len(each[2]))],
)
def test_compiled_languages(language, form, tmp_path):
    function, head, forms = COMPILED[language]
    tests = filled(forms[form], 0, -2 - form)
    for body in (RIGHT[language], "n"):
        code = function.replace("BODY", body)
        passes = program_passes(tmp_path, language, f"{head}{code}\n{tests}\n")
        assert passes == (body != "n"), tests
        agrees(judged(language, code, head + tests), passes)


NODE = "const assert = require('node:assert');\nassert.ok(true);\n"


@pytest.mark.parametrize(
    ("tests", "right", "silent"),
    [
        ("later(n => assert.equal(n, 4));", "done(4)", ""),
        ("later(function (n) { console.assert(n === 4) });", "setTimeout(done, 1, 4)", ""),
        ("later().then(n => { assert.equal(n, 4) });", "return (async () => 4)()", "return NEVER"),
        ("async function run() { assert(await later() == 4) }\nrun()", "return 4", "return NEVER"),
        ("assert.equal(await later(), 4);", "return 4", "return NEVER"),
        ("setTimeout(() => assert.equal(later(), 4));", "return 4", "process.exit(0)"),
    ],
)
def test_an_assertion_that_is_never_reached_fails_although_node_exits_with_0(tests, right, silent):
    for body, passes in ((right, True), (silent.replace("NEVER", "new Promise(() => {})"), False)):
        agrees(judged("javascript", f"function later(done) {{ {body} }}", NODE + tests), passes)


@pytest.mark.parametrize(
    ("language", "code", "tests"),
    [
        (
            "javascript",
            "import * as os from 'node:os';\nexport const size = n => n * os.EOL.length;",
            "import assert, { equal as same } from 'node:assert';\nsame(size(1), 1);\nassert(1)",
        ),
        (
            "rust",
            "use std::fmt;\nfn size(n: i32) -> i32 { n }\n#[cfg(test)]\nmod tests {\n"
            "    #[test]\n    fn own() { panic!() }\n}",
            "use std::fmt;\n#[cfg(test)]\n"
            "mod tests { #[test] fn a() { assert!(super::size(1) > 0) } }",
        ),
        (
            "java",
            "package a.b;\npublic class Solution {\n    int size(int n) { return n; }\n}\n"
            "class Main {\n    public static void main(String[] args) { assert false; }\n}",
            "import java.math.*;\npublic class Main {\n    public static void main(String[] args) {"
            "\n        assert new Solution().size(1) == BigInteger.ONE.intValue();\n    }\n}",
        ),
    ],
)
def test_an_answer_s_own_tests_and_imports_give_way(language, code, tests):
    agrees(judged(language, code, tests), passes=True)


@pytest.mark.parametrize(
    ("language", "tests", "named"),
    [
        ("javascript", "const _ = require('not-installed');\n_.check(size(1));", "not-installed"),
        ("javascript", "test('size', () => { expect(size(1)).toBe(1) });", "Jest"),
        ("cpp", "#include <gtest/gtest.h>\nTEST(Size, One) { EXPECT_EQ(size(1), 1); }", "main"),
        ("cpp", "#include <not/installed.h>\nint main() { return size(0); }", "not/installed.h"),
        ("rust", "use serde::Serialize;\nfn main() { size(1); }", "serde"),
        ("rust", "#[test]\n#[ignore]\nfn a() { size(1); }", "ignore"),
        ("java", "import org.junit.Test;\nclass A { @Test public void a() {} }", "main"),
        ("go", 'import "example.com/is"\nfunc TestA(t *testing.T) { is.One(1) }', "example.com/is"),
        ("go", "func ExampleSize() {\n\tfmt.Println(size(1))\n\t// Output: 1\n}", "ExampleSize"),
    ],
)
def test_tests_that_cannot_be_run_are_the_problem_s_fault(language, tests, named):
    function = COMPILED[language][0] if language in COMPILED else "const size = n => BODY;"
    verdict = judged(language, function.replace("BODY", RIGHT[language]), tests)
    assert verdict["outcome"] == "problem_error", verdict["diagnostics"]
    assert named in verdict["diagnostics"]
