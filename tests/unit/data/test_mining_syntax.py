"""How mining reads the languages other than Python, and finds their test commands."""

import json
import random
import shlex

import pytest

from haloforge.data.mine.bug_prompt import failure_report
from haloforge.data.mine.ecosystems import ECOSYSTEMS, ecosystem_of
from haloforge.data.mine.syntax.source import SourceFile
from haloforge.errors import InputError
from haloforge.verify.project.cases import cases_of

FILES = {
    "a.cpp": """namespace n {
class Box {
  // Über.
  bool fits(int size) const { return size <= limit_; }
};
const char *Box::name() {
  count();
  return "a < b";
}
}
TEST(Box, Fits) { EXPECT_TRUE(1 < 2); }
""",
    "a.rs": """impl<T> Box<T> {
    /// Über.
    #[inline]
    fn fits(&self, size: usize) -> bool { size <= self.limit }
}
fn name() -> &'static str {
    count();
    "a < b"
}
#[cfg(test)]
mod tests {
    fn helper() -> bool { 1 < 2 }
    #[test]
    fn box_fits() {}
}
""",
    "a.go": """package a
// Über.
func (b *Box[T]) fits(size int) bool { return size <= b.limit }
func name() string {
\tcount()
\treturn "a < b"
}
func TestBoxFits(t *testing.T) {}
""",
    "a.ts": """class Box<T> {
  /** Über. */
  fits(size: number): boolean { return size <= this.limit; }
}
export const name = (): string => {
  count();
  return "a < b";
};
it("box fits", () => { const inner = () => 1 < 2; });
""",
}


@pytest.mark.parametrize("path", FILES)
def test_functions_have_their_names_comments_and_mutations(path):
    file = SourceFile(path, FILES[path])
    fits, name = file.functions()
    assert fits.candidate.name == "Box.fits" and "Über" in fits.comment
    assert name.candidate.name.endswith("name") and not name.comment
    [changed] = [each.of(fits.candidate.body) for each in fits.mutations]
    assert changed == fits.candidate.body.replace("<=", "<")
    [removed] = [each.of(name.candidate.body) for each in name.mutations]
    assert "count" not in removed and '"a < b"' in removed
    [(title, code)] = file.tests()
    assert "fits" in title.lower() and title in code


@pytest.mark.parametrize("path", FILES)
def test_a_function_of_any_damaged_file_is_made_of_its_lines(path):
    chance = random.Random(path)
    for _ in range(200):
        pieces = FILES[path].split(" ")
        for _ in range(3):
            pieces[chance.randrange(len(pieces))] = chance.choice([*pieces, "", "é", "}", "\udcff"])
        lines = (text := " ".join(pieces).removesuffix("\n") + "\n").split("\n")
        for function in SourceFile(path, text).functions():
            own = function.candidate
            assert function.source == "\n".join([*lines[own.line - 1 : own.last_line], ""])
            assert all(each.of(own.body) != own.body for each in function.mutations)


@pytest.mark.parametrize(
    ("scripts", "command"),
    [
        ({"test": "pnpm lint && vitest run --typecheck", "lint": "eslint ."}, "vitest run"),
        ({"test": "npm run unit", "unit": "cross-env TZ=UTC jest --coverage"}, "TZ=UTC jest"),
        ({"test": "nyc --reporter=text mocha -r x test/"}, "mocha -r x test/"),
        ({"test": "npm test", "test:unit": "node --test"}, "node --test"),
        ({"test": "run-s lint unit", "unit": "c8 -r text node_modules/.bin/_mocha"}, "mocha"),
        ({"test": "yarn jest", "jest": "yarn jest"}, "jest"),
        ({"test": "tsx --test test/*.ts"}, "node --test --import tsx 'test/*.ts'"),
        ({"test": "node --frozen --test --test-coverage-lines 80 | cat"}, "node --test --frozen"),
        (
            {"test": "node --experimental-vm-modules node_modules/jest/bin/jest.js"},
            "NODE_OPTIONS=--experimental-vm-modules jest",
        ),
    ],
)
def test_the_test_runner_is_found_among_the_scripts(scripts, command):
    files = {"package.json": json.dumps({"scripts": scripts}).encode("utf-8-sig")}
    assert shlex.join(ECOSYSTEMS["javascript"].test_command(files)) == command


def test_an_unknown_test_runner_is_named():
    with pytest.raises(InputError, match="its script 'test' is 'ava'; if a supported runner"):
        ECOSYSTEMS["javascript"].test_command({"package.json": b'{"scripts": {"test": "ava"}}'})


def test_cmake_s_options_for_tests_are_turned_on():
    names = ("A_BUILD_TESTS", "BUILD_TESTING", "A_NO_TESTS", "A_LATEST", "A_FUZZ_TEST")
    text = "".join(f'option({name} "" OFF)\n' for name in names)
    command = ECOSYSTEMS["cpp"].test_command({"CMakeLists.txt": text.encode()})
    assert command == ["ctest", "-DA_BUILD_TESTS=ON", "-DBUILD_TESTING=ON"]


def test_variables_for_tests_need_no_option():
    text = b"if(UNIX AND ENABLE_TESTS)\nif(TEST a)\nif(NOT A_NO_TESTS)\nif(EXISTS ${A}/tests)\n"
    assert ECOSYSTEMS["cpp"].test_command({"CMakeLists.txt": text}) == [
        "ctest",
        "-DENABLE_TESTS=ON",
    ]


@pytest.mark.parametrize(
    ("paths", "language"),
    [
        (["setup.py", "test_a.py", "package.json", "long.js"], "python"),
        (["a.py", "test_a.py"], "python"),
        (["CMakeLists.txt", "long.c", "test/run.py"], "cpp"),
        (["Cargo.toml", "long.rs", "pyproject.toml", "package.json"], "rust"),
    ],
)
def test_the_language_is_found(paths, language):
    files = {path: b"x" * (100 if "long" in path else 1) for path in paths}
    assert ecosystem_of(files).language == language


def test_tests_and_foreign_code_are_not_mined():
    files = dict.fromkeys(["a.cpp", "latest.cpp", "third_party/b.c", "examples/c.c"], b"int a;")
    files |= {"xmltest.cpp": b"int main() {}", "table.h": b"// Generated. DO NOT EDIT."}
    assert ECOSYSTEMS["cpp"].sources(files) == ["a.cpp", "latest.cpp"]
    assert ECOSYSTEMS["go"].sources({"a.go": b"", "_examples/rest/main.go": b""}) == ["a.go"]


def test_a_long_output_is_shown_from_its_first_failure():
    output = "Failed: " + "[pass] no error\n" * 50 + "[fail] /box/a.c:3\n" + "[pass] b\n" * 50
    assert failure_report("all", output).startswith("FAILED all - [fail] a.c:3\n[pass] b")


def test_any_output_can_be_searched_for_cases():
    pieces = ["[ RUN      ] a.b\n", "[       OK ] a.b (0 ms)\n", "[  FAILED  ] a.b\n", "<Catch>"]
    pieces += ["</Catch>", '<TestCase name="a">', "</TestCase>", '<OverallResult success="true"/>']
    chance = random.Random(0)
    for _ in range(2000):
        output = "".join(chance.choices(pieces, k=chance.randrange(8)))
        for case in cases_of(output):
            assert case.status != "passed" or "OK" in output or "true" in output
