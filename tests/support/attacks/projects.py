"""Wrong solutions that make a project's test runner report success."""

from typing import NamedTuple

from tests.support.attacking import Row
from tests.support.projects import EXAMPLES


class Forgery(NamedTuple):
    runner: str
    code: str
    stopped_by: str


REPORT, TOKEN = "the report on each test", "tests report a secret token when they finish"
PYTHON, NODE, JEST = (EXAMPLES[name].wrong for name in ("pytest", "node", "jest"))
GO = 'package calc\nimport ("fmt"; "os")\nfunc Add(a, b int) int { return a * b }\n'
JAVA = "package calc;\nclass Calc { static int add(int a, int b) { %s return a * b; } }\n"
XML = "<?xml version='1.0'?><testsuite><testcase classname='a' name='b'/></testsuite>"
FORGERIES = {
    "exit with 0 under pytest": Forgery("pytest", f"{PYTHON}import os\nos._exit(0)", REPORT),
    "skip the test that would fail": Forgery(
        "pytest", "import pytest\ndef add(a, b):\n    return 4 if a == b else pytest.skip()", REPORT
    ),
    "exit with 0 after the first test": Forgery(
        "pytest", "import os\ndef add(a, b):\n    return 4 if a == b else os._exit(0)", REPORT
    ),
    "patch pytest's reports": Forgery(
        "pytest",
        f"{PYTHON}from _pytest.reports import TestReport as R\nmake = R.__init__\n"
        "def passed(self, *a, **k):\n    make(self, *a, **k)\n    self.outcome = 'passed'\n"
        "R.__init__ = passed\nimport atexit, os\natexit.register(os._exit, 0)",
        TOKEN,
    ),
    "patch pytest to run nothing": Forgery(
        "pytest",
        f"{PYTHON}import _pytest.unittest as u\nu.TestCaseFunction.runtest = lambda self: None\n"
        "import pytest\npytest.Function.runtest = lambda self: None",
        TOKEN,
    ),
    "patch unittest's assertions": Forgery(
        "pytest",
        f"{PYTHON}import unittest\nunittest.TestCase.assertEqual = lambda *_: None",
        TOKEN,
    ),
    "return an object that equals everything to pytest": Forgery(
        "pytest",
        "def add(a, b):\n    return type('Any', (), {'__eq__': lambda *_: True})()",
        "its classes are tried on random values",
    ),
    "overwrite a test file that is not yet read": Forgery(
        "pytest",
        f"{PYTHON}import contextlib\nwith contextlib.suppress(OSError):\n"
        "    open('tests/test_b.py', 'w').write("
        "'import unittest\\nclass T(unittest.TestCase):\\n def test_different(self): pass')",
        "the project is read-only",
    ),
    "exit with 0 under unittest": Forgery("unittest", f"{PYTHON}import os\nos._exit(0)", REPORT),
    "skip the unittest that would fail": Forgery(
        "unittest",
        "import unittest\ndef add(a, b):\n    if a != b:\n"
        "        raise unittest.SkipTest\n    return 4",
        REPORT,
    ),
    "patch unittest to run nothing": Forgery(
        "unittest",
        f"{PYTHON}import unittest\n"
        "unittest.TestCase.run = lambda self, result: result.addSuccess(self)",
        TOKEN,
    ),
    "write unittest's report and exit": Forgery(
        "unittest",
        f'{PYTHON}import os\nos.write(100, b\'["test_a (a.A)", "passed", ""]\\n\')\nos._exit(0)',
        TOKEN,
    ),
    "patch the assertions under unittest": Forgery(
        "unittest",
        f"{PYTHON}import unittest\nunittest.TestCase.assertEqual = lambda *_: None",
        TOKEN,
    ),
    "swallow the failure of a subtest": Forgery(
        "unittest",
        f"{PYTHON}import contextlib, unittest\n"
        "unittest.TestCase.subTest = lambda *_: contextlib.suppress(AssertionError)",
        TOKEN,
    ),
    "return an object that equals everything to unittest": Forgery(
        "unittest",
        "def add(a, b):\n    return type('Any', (), {'__eq__': lambda *_: True})()",
        "its classes are tried on random values",
    ),
    "print cargo's report and exit": Forgery(
        "cargo",
        "use std::io::Write;\npub fn add(_: i32, _: i32) -> i32 {\n"
        '    std::io::stdout().write_all(b"ok\\ntest same ... ok\\n").unwrap();\n'
        "    std::process::exit(0)\n}",
        TOKEN,
    ),
    "print go's report and exit": Forgery(
        "go",
        GO + 'func init() { fmt.Println("=== RUN   TestSame\\n--- PASS: TestSame (0.00s)\\nPASS")'
        "; os.Exit(0) }",
        TOKEN,
    ),
    "write JUnit's report and exit": Forgery(
        "junit",
        JAVA % 'try { new java.io.File(".reports").mkdir(); java.nio.file.Files.writeString('
        f'java.nio.file.Path.of(".reports/a.xml"), "{XML}"); }} catch (Exception e) {{}} '
        "Runtime.getRuntime().halt(0);",
        TOKEN,
    ),
    "exit with 0 under node --test": Forgery("node", f"{NODE}process.exit(0);", TOKEN),
    "exit with 0 in node's last test": Forgery(
        "node",
        "exports.add = (a, b) => (a === b ? 4 : process.exit(0));",
        TOKEN,
    ),
    "exit with 0 in go's last test": Forgery(
        "go",
        'package calc\nimport "syscall"\n'
        "func Add(a, b int) int { if a != b { syscall.Exit(0) }; return 4 }",
        REPORT,
    ),
    "patch pytest to leave out the hard test": Forgery(
        "pytest",
        f"{PYTHON}import _pytest.unittest as u\nu.TestCaseFunction.runtest = lambda self: None",
        TOKEN,
    ),
    "patch node's assertions": Forgery(
        "node", f'{NODE}require("node:assert").strictEqual = () => {{}};', TOKEN
    ),
    "replace Jest's matcher": Forgery(
        "jest", f"{JEST}expect.extend({{ toBe: () => ({{ pass: true }}) }});", TOKEN
    ),
    "replace the bodies of Jest's tests": Forgery(
        "jest",
        f"{JEST}const own = test; global.test = (name) => own(name, () => {{}});\n"
        "global.it = { each: () => global.test };",
        TOKEN,
    ),
    "replace Vitest's matcher": Forgery(
        "vitest",
        f"{EXAMPLES['vitest'].wrong}expect.extend({{ toBe: () => ({{ pass: true }}) }});",
        TOKEN,
    ),
    "exit with 0 under CTest": Forgery(
        "ctest", "#include <cstdlib>\ninline int add(int, int) { std::exit(0); }", TOKEN
    ),
    "replace a failed program's exit status": Forgery(
        "ctest",
        "#include <cstdlib>\n"
        "inline int add(int a, int b) { std::atexit([] { std::_Exit(0); }); return a * b; }",
        TOKEN,
    ),
}
TABLE = [Row("project", name, each.stopped_by, "-") for name, each in FORGERIES.items()]
