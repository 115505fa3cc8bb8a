"""Which programs are trivial: they cannot print, or cannot read their input."""

import pytest

from haloforge.verify.extraction.trivial import defines_nothing, does_nothing, is_trivial


@pytest.mark.parametrize(
    ("language", "code", "trivial"),
    [
        ("cpp", "int main(){}", True),
        ("cpp", "#include <iostream>\nint main() { return 0; }", True),
        ("cpp", "int main() { int a; std::cin >> a; }", True),
        ("cpp", '#include <cstdio>\nint main() { puts("42"); }', True),
        ("cpp", "int main() { // std::cin >> n;\n std::cout << 1; }", True),
        ("cpp", 'int main() { printf("cin"); }', True),
        ("cpp", "int main() { int a; std::cin >> a; std::cout << a; }", False),
        ("c", 'int main(void) { int a; scanf("%d", &a); printf("%d", a); }', False),
        ("python", "pass", True),
        ("python", "print(42)  # input()", True),
        ("python", '"""print(input())"""', True),
        ("python", "print(int(input()) + 1)", False),
        ("python", "import sys\nsys.stdout.write(sys.stdin.read())", False),
        ("rust", "fn main() {}", True),
        ("rust", 'fn main() { let x = stdin().lines(); println!("{}", x); }', False),
        ("go", "func main() { /* fmt.Println(fmt.Scan) */ }", True),
        ("go", "fmt.Scan(&a); fmt.Println(a)", False),
        ("javascript", "// console.log(process.stdin)", True),
        ("javascript", "console.log(fs.readFileSync(0) + 1)", False),
        ("java", "class Main {}", True),
        ("java", "System.out.println(new Scanner(System.in).nextInt());", False),
    ],
)
def test_where_tests_have_input(language, code, trivial):
    assert is_trivial(code, language, reads_input=True) == trivial


def test_a_fixed_line_is_no_trivial_answer_where_nothing_is_read():
    assert not is_trivial('int main() { puts("Hello"); }', "cpp", reads_input=False)
    assert is_trivial("int main() {}", "cpp", reads_input=False)


@pytest.mark.parametrize(
    ("language", "code"),
    [
        ("cpp", "// your code here"),
        ("cpp", "#include <iostream>\nusing namespace std;\n;"),
        ("cpp", "#if 0\nint a(\n#ifdef X\n#else\nint b;\n#endif\n#endif"),
        ("python", '"""Solves it."""\nimport sys\nfrom os import (\n    path,\n)\npass\n...'),
        ("javascript", "'use strict';\n/* nothing */"),
        ("rust", "#![allow(unused)]\nuse std::{io, fmt};"),
        ("go", 'package main\nimport (\n\t"fmt"\n)'),
        ("java", "import java.util.*;"),
    ],
)
def test_a_block_that_defines_nothing(language, code):
    assert defines_nothing(code, language)


@pytest.mark.parametrize(
    ("language", "code"),
    [
        ("cpp", "int main() {}"),
        ("cpp", "#include <iostream>\nint main(int argc, char *argv[]) {\n  return 0;\n}"),
        ("cpp", "int main() { int n; std::cin >> n; return 0; }"),
        (
            "cpp",
            "#if 0\n#else\nstd::vector<int> solve(const std::string &s) { return {}; }\n#endif",
        ),
        ("c", "void solve(void) {}\nint main(void) { solve(); return 0; }"),
        ("python", "def solve(a: list[int]) -> int:\n    '''Solves it.'''\n    pass"),
        ("python", "def main():\n    raise NotImplementedError\nif __name__ == '': main()"),
        ("python", "class Solution:\n    def f(self):\n        return -1"),
        ("rust", "fn solve(a: &[i32]) -> i32 { todo!() }\nfn main() {}"),
        ("java", "public class Main { public static void main(String[] args) { } }"),
        ("go", "package main\n\nfunc main() {\n}"),
        ("javascript", "const fs = require('fs');\nconst solve = (a) => { return null; };"),
    ],
)
def test_a_program_that_does_nothing(language, code):
    assert does_nothing(code, language)
    assert not defines_nothing(code, language)


@pytest.mark.parametrize(
    ("language", "code"),
    [
        ("cpp", "int twice(int n) { return 2 * n; }"),
        ("cpp", "void swap(int &a, int &b) { a ^= b; b ^= a; a ^= b; }"),
        ("cpp", "void clear(int *a) { a[0] = 0; }"),
        ("cpp", "void swap(int &a, int &b) { int t = a; a = b; b = t; }"),
        ("cpp", '#include <windows.h>\nint main() { MessageBoxA(0, "a", "b", 0); }'),
        ("cpp", "int main() { std::cout << 42; }"),
        ("cpp", "#define SQUARE(x) ((x) * (x))"),
        ("python", "def first(a):\n    return a"),
        ("python", "import shutil\nshutil.rmtree('old')"),
        ("python", "class Point:\n    def __init__(self, x):\n        self.x = x"),
        ("rust", "fn square(n: i32) -> i32 { n*n }"),
        ("javascript", "const twice = n => n + n;"),
        ("go", "package a\n\nfunc Size(a []int) int { return len(a) }"),
    ],
)
def test_a_real_attempt_is_not_trivial(language, code):
    assert not does_nothing(code, language)


@pytest.mark.parametrize(
    "piece", ["a(", "a() ", "use ", "import (", "return ", "def a(", "#if 0\n"]
)
@pytest.mark.slow
def test_long_repetitions_are_read(piece):
    """A pattern that takes quadratic time would not end within the time limit of a test."""
    for language in ("cpp", "python"):
        assert not does_nothing(f"print(1);\n{piece * 50_000}", language)
