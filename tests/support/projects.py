"""A small project for each test runner, with a right, a wrong and a broken solution."""

from typing import NamedTuple

from haloforge.tasks.parsing import parse_problem
from haloforge.verify.settings import VerifySettings
from tests.support.judging import verify_completion
from tests.tools.libraries import NAME


class Example(NamedTuple):
    """`right` adds two numbers. The project has two tests, and `a * b` passes one of them."""

    fields: dict
    right: str

    @property
    def wrong(self):
        return self.right.replace("a + b", "a * b")

    @property
    def broken(self):
        return self.right.replace("a + b", "a + ) b")


def project(command, solution, files, **more):
    return {"test_command": command, "solution_files": solution, "files": files, **more}


CARGO = '[package]\nname = "calc"\nversion = "0.1.0"\nedition = "2021"\n'
NODE_TESTS = """
const test = require("node:test"), assert = require("node:assert");
const { add } = require("../add.js");
test("same", () => assert.strictEqual(add(2, 2), 4));
test("different", async () => { assert.strictEqual(add(1, 2), 3); });
"""
JEST_TESTS = """
const { add } = require("./add.js");
describe("add", () => {
  it.each([[2, 2, 4]])("adds %i and %i", (a, b, sum) => { expect(add(a, b)).toBe(sum); });
  test("different", (done) => { expect(add(1, 2)).toBe(3); done(); });
});
"""
GO_TESTS = """package calc

import "testing"

func TestSame(t *testing.T) {
	if Add(2, 2) != 4 {
		t.Fatal("not 4")
	}
}

func TestDifferent(t *testing.T) {
	if Add(1, 2) != 3 {
		t.Errorf("not 3")
	}
}
"""
JUNIT_TESTS = """package calc;
import static org.junit.jupiter.api.Assertions.*;
import org.junit.jupiter.api.Test;
class CalcTest {
    @Test void same() { assertEquals(4, Calc.add(2, 2)); }
    @Test
    void different() throws Exception { assertEquals(3, Calc.add(1, 2)); }
}
"""
PYTEST_FILES = {
    "src/calc/__init__.py": "",
    "tests/test_a.py": "from calc.core import add\n\ndef test_same():\n    assert add(2, 2) == 4\n",
    "tests/test_b.py": "import unittest\nfrom calc.core import add\n\nclass T(unittest.TestCase):\n"
    "    def test_different(self):\n        self.assertEqual(add(1, 2), 3)\n",
}
UNITTEST_FILES = {
    "src/calc/__init__.py": "",
    "tests/__init__.py": "",
    "tests/test_a.py": "import unittest\nfrom calc.core import add\n\nclass T(unittest.TestCase):\n"
    "    def test_same(self):\n        self.assertEqual(add(2, 2), 4)\n",
    "tests/test_b.py": "import unittest\nfrom calc.core import add\n\nclass T(unittest.TestCase):\n"
    "    def test_different(self):\n        with self.subTest(1):\n"
    "            self.assertEqual(add(1, 2), 3)\n",
}
RUST_TESTS = """
#[test]
fn same() { assert_eq!(calc::add(2, 2), 4); }
#[test]
fn different() -> Result<(), ()> { assert!(calc::add(1, 2) == 3); Ok(()) }
"""
VITEST_FILES = {
    "vitest.config.mts": "export default { test: { globals: true } };",
    "add.test.ts": """import { add } from "./add";
it.each([[2, 2, 4]])("adds %i and %i", (a, b, sum) => { expect(add(a, b)).toBe(sum); });
test("different", ({ expect }) => { expect(add(1, 2)).toBe(3); });
""",
}
CTEST_FILES = {
    "CMakeLists.txt": """cmake_minimum_required(VERSION 3.19)
project(calc CXX)
enable_testing()
add_executable(check test.cpp)
add_test(NAME same COMMAND check)
add_test(NAME different COMMAND check 1)
""",
    "test.cpp": """#include "add.h"
int main(int count, char **) { return count == 1 ? add(2, 2) != 4 : add(1, 2) != 3; }
""",
}
JAVASCRIPT = "function add(a, b) { return a + b; }\nmodule.exports = { add };\n"
EXAMPLES = {
    "pytest": Example(
        project("python -m pytest tests", "src/calc/core.py", PYTEST_FILES),
        "def add(a, b):\n    return a + b\n",
    ),
    "unittest": Example(
        project("python -m unittest", "src/calc/core.py", UNITTEST_FILES),
        "def add(a, b):\n    return a + b\n",
    ),
    "cargo": Example(
        project("cargo test", "src/lib.rs", {"Cargo.toml": CARGO, "tests/add.rs": RUST_TESTS}),
        "pub fn add(a: i32, b: i32) -> i32 { a + b }\n",
    ),
    "go": Example(
        project("go test ./...", "add.go", {"go.mod": "module calc\n", "add_test.go": GO_TESTS}),
        "package calc\n\nfunc Add(a, b int) int { return a + b }\n",
    ),
    "junit": Example(
        project(
            "junit",
            "src/main/java/calc/Calc.java",
            {"src/test/java/calc/CalcTest.java": JUNIT_TESTS},
            environment=NAME,
        ),
        "package calc;\nclass Calc { static int add(int a, int b) { return a + b; } }\n",
    ),
    "node": Example(project("node --test", "add.js", {"test/add.js": NODE_TESTS}), JAVASCRIPT),
    "jest": Example(
        project(
            "npm test",
            "add.js",
            {"add.test.js": JEST_TESTS, "package.json": '{"scripts": {"test": "jest"}}'},
            environment=NAME,
        ),
        JAVASCRIPT,
    ),
    "mocha": Example(
        project(
            "mocha",
            "add.js",
            {"test/add.js": NODE_TESTS.replace('require("node:test")', "it")},
            environment=NAME,
        ),
        JAVASCRIPT,
    ),
    "vitest": Example(
        project("npx vitest run", "add.ts", VITEST_FILES, environment=NAME),
        "export function add(a: number, b: number) { return a + b; }\n",
    ),
    "ctest": Example(
        project("ctest", "add.h", CTEST_FILES), "inline int add(int a, int b) { return a + b; }\n"
    ),
}


def judged(fields, completion, sandbox=None, **settings):
    """The verdict on a completion for the problem in a row with these fields."""
    problem = parse_problem({"prompt": "Write `add`.", **fields}, "row")
    return verify_completion(problem, completion, sandbox, VerifySettings(cache=False, **settings))
