"""Seeded test files in the forms that people write, and the verdicts of their real runners.

Each file checks `size`, the absolute value. The wrong program is right for positive numbers, and
only one of a file's parts, chosen by the seed, has a negative one: a part that is left out shows.
"""

import os
import random
import re
import subprocess
import sys

MAIN = 'if __name__ == "__main__":\n'
PYTHON_PARTS = {
    "assert": "assert size(X) == Y",
    "loop": "for n in [X]:\n    assert size(n) == Y",
    "function": "def test_N():\n    assert size(X) == Y",
    "camel case": "def testCaseN():\n    assert size(X) == Y",
    "digit": "def testN():\n    assert size(X) == Y",
    "default argument": "def test_N(n=X):\n    assert size(n) == Y",
    "under if": "if True:\n    def test_N():\n        assert size(X) == Y",
    "made in a loop": "def make(n):\n    def run():\n        assert size(n) == Y\n    return run\n"
    "globals()['test_N'] = make(X)",
    "fixture": "def test_N(capsys):\n    print(size(X))\n"
    "    assert capsys.readouterr().out == 'Y\\n'",
    "own fixture": "from pytest import fixture\n@fixture\ndef n_N():\n    return X\n"
    "def test_N(n_N):\n    assert size(n_N) == Y",
    "parameters": "from pytest import mark\n@mark.parametrize('n', [1, X])\n"
    "def test_N(n):\n    assert size(n) == abs(n)",
    "set-up": "def setup_function():\n    global ready\n    ready = 1\n"
    "def test_N():\n    assert size(X * ready) == Y",
    "patched": "from unittest.mock import patch\n@patch('time.sleep')\n"
    "def test_N(sleep):\n    assert size(X) == Y",
    "class": "class TestN:\n    def test_a(self):\n        assert size(X) == Y",
    "class with a fixture": "class TestN:\n    def test_a(self, monkeypatch):\n"
    "        assert size(X) == Y",
    "static method": "class TestN:\n    @staticmethod\n"
    "    def test_a():\n        assert size(X) == Y",
    "inherited": "class BaseN:\n    def test_a(self):\n        assert size(self.n) == Y\n"
    "class TestN(BaseN):\n    n = X",
    "case": "import unittest\nclass CaseN(unittest.TestCase):\n    def testA(self):\n"
    "        self.assertEqual(size(X), Y)",
    "mixin": "import unittest\nclass MixN:\n    def test_a(self):\n"
    "        self.assertEqual(size(self.n), Y)\nclass CaseN(MixN, unittest.TestCase):\n    n = X",
    "runTest": "from unittest import TestCase\nclass CaseN(TestCase):\n    def runTest(self):\n"
    "        self.assertEqual(size(X), Y)",
    "subtests": "import unittest\nclass CaseN(unittest.TestCase):\n    def test_a(self):\n"
    "        for n in (X, 1):\n            with self.subTest(n=n):\n"
    "                self.assertEqual(size(n), abs(n))",
    "main assert": f"{MAIN}    assert size(X) == Y",
    "main call": f"def edges_N():\n    assert size(X) == Y\n{MAIN}    edges_N()",
    "main result": f"def test_N():\n    return size(X) == Y\n{MAIN}    assert test_N()",
    "main status": f"import sys\n{MAIN}    if size(X) != Y:\n        sys.exit(1)",
    "skip": "import pytest\n@pytest.mark.skip\ndef test_N():\n    assert size(X) == 0.5",
    "skip inside": "import pytest\ndef test_N():\n    assert size(X) == Y\n    pytest.skip('rest')",
    "xfail": "import pytest\n@pytest.mark.xfail\ndef test_N():\n    assert size(X) == 0.5",
    "strict xfail": "import pytest\n@pytest.mark.xfail(strict=True)\n"
    "def test_N():\n    assert size(X) != Y",
    "skipped case": "import unittest\nclass CaseN(unittest.TestCase):\n"
    "    @unittest.skipUnless(False, 'no')\n    def test_a(self):\n        self.fail()",
    "skipped class": "import unittest\nclass CaseN(unittest.TestCase):\n    @classmethod\n"
    "    def setUpClass(cls):\n        raise unittest.SkipTest('no')\n"
    "    def test_a(self):\n        self.fail()",
    "expected failure": "import unittest\nclass CaseN(unittest.TestCase):\n"
    "    @unittest.expectedFailure\n    def test_a(self):\n        self.assertEqual(size(X), 0.5)",
}
JS_PARTS = {
    "assert": "assert.strictEqual(size(X), Y);",
    "bare": "assert(size(X) === Y)",
    "console": "console.assert(size(X) === Y, 'size');",
    "caught console": "try { console.assert(size(X) === Y) } catch (error) {}",
    "await": "(async () => { assert.equal(await size(X), Y); })();",
    "await in an expression": "(async () => assert.equal(await size(X), Y))();",
    "then": "Promise.resolve(size(X)).then(n => assert.equal(n, Y), e => assert.ifError(e));",
    "timer": "setTimeout(function () { assert.ok(size(X) === Y) }, 5);",
    "each": "[X].forEach((n) => { assert(size(n) === Y) }); [].forEach(n => assert(n));",
    "pattern": "assert.match(`(${size(X)}'`, /^[(]Y'$/);",
    "node:test": "require('node:test')('N', async (t) => { assert.equal(size(X), Y) });",
    "status": "if (size(X) !== Y) process.exitCode = 1;",
    "throws": "assert.throws(() => { assert.notEqual(size(X), Y); });",
}
COMPILED = {
    "cpp": (
        "int size(int n) { return BODY; }",
        "#include <cassert>\n#include <cstdlib>\n#include <stdexcept>\n",
        [
            "int main() { assert(size(X) == Y); }",
            "int main(int, char **)\n{\n    if (size(X) != Y) return 1;\n    return 0;\n} // {}",
            'int main() { if (size(X) != Y) throw std::runtime_error("no"); return EXIT_SUCCESS; }',
            "int main() { std::exit(size(X) != Y); }",
            "int run();\nint main() { return run(); }\nint run() { return size(X) != Y; }",
        ],
    ),
    "rust": (
        "fn size(n: i32) -> i32 { BODY }",
        "",
        [
            "fn main() { assert_eq!(size(X), Y); return; }",
            "fn main() -> Result<(), ()> { if size(X) == Y { Ok(()) } else { Err(()) } }",
            "fn main() { debug_assert!(size(X) == Y); std::process::exit(0); }",
            "#[cfg(test)]\nmod tests {\n    use super::*;\n    #[test]\n"
            "    fn a() { assert_eq!(size(X), Y); }\n    #[test]\n    #[ignore]\n"
            "    fn b() { panic!() }\n}\nfn main() {}",
            "#[test]\n#[should_panic]\nfn a() { assert_ne!(size(X), Y); }",
        ],
    ),
    "java": (
        "class Solution {\n    static int size(int n) { return BODY; }\n}",
        "",
        [
            "public class Main {\n    public static void main(String[] args) {\n"
            "        assert Solution.size(X) == Y;\n        return;\n    }\n}",
            "class Main { public static void main(String... args) throws Exception {\n"
            "    System.exit(Check.holds() ? 0 : 1); } }\n"
            "class Check { static boolean holds() { return Solution.size(X) == Y; } }",
        ],
    ),
    "go": (
        "func size(n int) int { if n == 0 { return 0 }; return BODY }",
        'package main\nimport "os"\nimport "testing"\nvar _, _ = os.Exit, testing.Short\n',
        [
            'func TestSize(t *testing.T) { if size(X) != Y { t.Fatal("no") } }',
            'func main() { if size(X) != Y { panic("no") } }',
            "func main() { if size(X) != Y { os.Exit(1) }; os.Exit(0) }",
        ],
    ),
}
RIGHT = {
    "python": "abs(n)",
    "javascript": "Math.abs(n)",
    "cpp": "n < 0 ? -n : n",
    "rust": "n.abs()",
    "java": "Math.abs(n)",
    "go": "n * (n | 1) / (n | 1) * (1 | n>>63)",
}


def filled(part, number, n):
    """`part` as the test with this `number`, of the argument `n`."""
    for name, value in (("N", number), ("X", n), ("Y", abs(n))):
        part = re.sub(rf"(?<![A-Z]){name}(?![A-Za-z])", str(value), part)
    return part


def generated(parts, name, seed):
    """A file with the part `name`, which has the negative number, among up to two others."""
    rng = random.Random(f"{name} {seed}")
    names = [name, *rng.sample(sorted(parts), rng.randrange(3) if seed else 0)]
    files = [
        filled(parts[n], i, rng.randint(2, 99) * (1 if i else -1)) for i, n in enumerate(names)
    ]
    rng.shuffle(files)
    return "\n".join(files) + "\n"


def succeeds(folder, *command, also=()):
    """Whether the command exits with 0, or with one of `also`, and no assertion fails."""
    environment = os.environ | {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "GO111MODULE": "off"}
    done = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True)
    return done.returncode in (0, *also) and "Assertion failed" not in done.stderr


def python_passes(folder, code, tests):
    """Whether both pytest and `python tests.py` pass. pytest exits with 5 if it finds no test."""
    (folder / "test_size.py").write_text(f"{code}\n{tests}")
    runners = (["-m", "pytest", "-p", "no:cacheprovider", "test_size.py"], ["test_size.py"])
    return all(succeeds(folder, sys.executable, "-B", *each, also=[5]) for each in runners)


def program_passes(folder, language, source):
    """Whether the language's own compiler and runner pass this file."""
    is_test = "#[test]" in source or "func Test" in source
    name, command = {
        "javascript": ("main.js", "node main.js"),
        "cpp": ("main.cpp", "g++ main.cpp && ./a.out"),
        "rust": ("main.rs", f"rustc {'--test' * is_test} --edition 2021 main.rs && ./main"),
        "java": ("Main.java", "javac Main.java && java -ea Main"),
        "go": ("main_test.go", "go test main_test.go") if is_test else ("m.go", "go run m.go"),
    }[language]
    (folder / name).write_text(source)
    return succeeds(folder, "sh", "-c", command)
