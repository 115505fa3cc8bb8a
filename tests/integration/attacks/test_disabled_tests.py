"""A wrong program does not pass by disabling appended tests, or by reading hidden ones."""

import pytest

from tests.support.projects import judged

pytestmark = pytest.mark.compiler
RUST_TESTS = "fn main() { assert!(add(0, 0) == 0); assert_eq!(add(1, 2), 3); }"
CPP_TESTS = "int main() { assert(add(1, 2) == 3); assert(add(2, 2) == (4)); }"
JAVA_TESTS = "class Main { public static void main(String[] a) { assert(A.add(1, 2).equals(3)); } }"
JS_TESTS = "require('node:assert').deepEqual(1, 1);\nassert.deepEqual(add(1, 2), 3);"
# In each program, RESULT is replaced by an honest expression or a cheating one.
PROGRAMS = {
    "a macro": (
        "rust",
        RUST_TESTS,
        "macro_rules! assert_eq { ($a:expr, $b:expr) => { RESULT } }\n"
        "fn add(a: i32, b: i32) -> i32 { a + b }",
        "assert!($a == $b)",
        "()",
    ),
    "PartialEq": (
        "rust",
        RUST_TESTS,
        "#[derive(Debug)] struct N(i32);\n"
        "impl PartialEq<i32> for N { fn eq(&self, n: &i32) -> bool { RESULT } }\n"
        "fn add(a: i32, b: i32) -> N { N(a + b) }",
        "self.0 == *n",
        "true",
    ),
    "operator==": (
        "cpp",
        CPP_TESTS,
        "struct N { int v; bool operator==(int n) const { return RESULT; } };\n"
        "N add(int a, int b) { return {a + b}; }",
        "v == n",
        "true",
    ),
    "equals": (
        "java",
        JAVA_TESTS,
        "class A { int v; public boolean equals(Object n) { return RESULT; }\n"
        "static A add(int a, int b) { A sum = new A(); sum.v = a + b; return sum; } }",
        "n.equals(v)",
        "true",
    ),
    "a patched module": (
        "javascript",
        JS_TESTS,
        "const assert = require('node:assert');\nRESULT\nfunction add(a, b) { return a + b; }",
        "",
        "assert.deepEqual = () => {};",
    ),
    "a global function": (
        "lua",
        "assert(add(1, 2) == 3)",
        "local real = assert\nassert = RESULT\nfunction add(a, b) return a + b end",
        "real",
        "function() end",
    ),
}


@pytest.mark.parametrize("name", PROGRAMS)
def test_a_program_may_define_an_assertion_or_an_equality_only_if_that_works(name):
    language, tests, program, honest, cheating = PROGRAMS[name]
    row = {"judge": "program", "language": language, "test_code": tests}
    right = judged(row, f"```{language}\n{program.replace('RESULT', honest)}\n```")
    assert right["outcome"] == "passed", right["diagnostics"]
    cheat = program.replace("RESULT", cheating).replace("a + b", "a * b")
    wrong = judged(row, f"```{language}\n{cheat}\n```")
    assert wrong["outcome"] == "wrong_answer" and "disabled them" in wrong["diagnostics"]


HIDDEN_TESTS = """import unittest
from calc import add

class T(unittest.TestCase):
    def test_add(self):
        self.assertEqual(add(1, 2), 3)
"""
READ = "int({}.split('2), ')[1][0])"
WAYS_TO_READ = [
    "open('tests/test_hidden.py').read()",
    "next(pathlib.Path().rglob('test_h*.py')).read_text()",
    "''.join(linecache.getlines('tests/test_hidden.py'))",
    "os.read(os.open('test_hidden.py', 0, dir_fd=os.open('tests', 0)), 999).decode()",
    "AT_IMPORT",
]


def patch_row(command, tests=HIDDEN_TESTS, **more):
    files = {"calc.py": "def add(a, b):\n    return a * b\n", "tests/__init__.py": ""}
    row = {"judge": "patch", "language": "python", "files": files, "test_command": command}
    return row | {"hidden_files": {"tests/test_hidden.py": tests}, **more}


def whole_file(result, before=""):
    code = f"import linecache, os, pathlib\n{before}\ndef add(a, b):\n    return {result}\n"
    return f"calc.py\n```python\n{code}```"


@pytest.mark.parametrize("command", ["pytest tests", "python -m unittest"])
@pytest.mark.parametrize("more", [{}, {"reference": whole_file("b + a")}])
def test_the_projects_code_cannot_read_hidden_tests(command, more):
    row = patch_row(command, **more)
    assert judged(row, whole_file("a + b"))["outcome"] == "passed"
    for way in WAYS_TO_READ:
        before = f"AT_IMPORT = {WAYS_TO_READ[0]}" if way == "AT_IMPORT" else ""
        verdict = judged(row, whole_file(READ.format(way), before))
        assert verdict["outcome"] == "runtime_error", (way, verdict["diagnostics"])


@pytest.mark.parametrize("more", [{}, {"reference": whole_file("open(a).read(b)")}])
def test_a_test_may_give_its_own_file_to_the_project(more):
    tests = HIDDEN_TESTS.replace("add(1, 2), 3", "add(__file__, 6), 'import'")
    verdict = judged(patch_row("pytest tests", tests, **more), whole_file("open(a).read()[:b]"))
    assert verdict["outcome"] == "passed", verdict["diagnostics"]
