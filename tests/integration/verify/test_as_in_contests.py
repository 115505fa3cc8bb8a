"""What a program may use is what contests let it use."""

import pytest

from tests.support.judging import verify_answer

pytestmark = pytest.mark.compiler
ARRAY = """#include <iostream>
static long long table[100000000];
int main() {
    int n;
    std::cin >> n;
    for (int i = 0; i < n; i++) table[i] = i;
    std::cout << table[n - 1];
}
"""
CASES = {  # language, program, what it prints, and what it reads if anything
    "output of a program that exits at once": (
        "javascript",
        "process.stdout.write('a'.repeat(200000)); process.exit(0)",
        "a" * 200_000,
    ),
    "deep recursion in Node": (
        "javascript",
        "const down = n => n ? 1 + down(n - 1) : 0; console.log(down(100000))",
        "100000",
    ),
    "a thread with a large stack": (
        "python",
        "import sys, threading\nsys.setrecursionlimit(10**7)\nthreading.stack_size(1 << 30)\n"
        "def down(n): return n and 1 + down(n - 1)\n"
        "one = threading.Thread(target=lambda: print(down(50000)))\none.start()\none.join()",
        "50000",
    ),
    "/dev/stdout": ("python", "with open('/dev/stdout', 'w') as f: f.write('1')", "1"),
    "/dev/stderr": ("python", "open('/dev/stderr', 'w').write('x')\nprint(1)", "1"),
    "numpy": ("python", "import numpy\nprint(numpy.zeros(10**9, 'int8')[5])", "0"),
    "sortedcontainers": (
        "python",
        "from sortedcontainers import SortedList\nprint(SortedList([2, 1])[0])",
        "1",
    ),
    "an array of which little is used": ("cpp", ARRAY, "999", "1000"),
    "ONLINE_JUDGE": (
        "c",
        '#include <stdio.h>\nint main(void) {\n#ifdef ONLINE_JUDGE\n    puts("1");\n#endif\n}\n',
        "1",
    ),
    "C++20 where the code has it": (
        "cpp",
        "#include <iostream>\n#include <set>\nint main() {\n"
        "    std::set<int> s{1};\n    std::cout << s.contains(1);\n}\n",
        "1",
    ),
    "input saved on Windows": ("python", "print(input()[::-1])", "cba", "abc\r\n"),
    "output of megabytes": ("python", "print('a' * 3000000)", "a" * 3_000_000),
}


def judged(language, code, **fields):
    return verify_answer({"language": language, **fields}, f"~~~{language}\n{code}\n~~~")


@pytest.mark.parametrize("name", CASES)
def test_it_passes(name):
    language, code, stdout, *stdin = CASES[name]
    tests = [{"stdin": "".join(stdin), "stdout": stdout}]
    verdict = judged(language, code, judge="stdio", tests=tests)
    assert verdict["outcome"] == "passed", verdict["diagnostics"]


@pytest.mark.parametrize(
    ("language", "code", "stdin"),
    [
        ("cpp", ARRAY, "100000000"),
        ("python", "kept = [0] * 10**9\nprint(99999999)", ""),
        ("javascript", "const a = []; for (;;) a.push(Buffer.alloc(1e7, 1))", ""),
    ],
)
def test_memory_that_is_used_is_limited(language, code, stdin):
    tests = [{"stdin": stdin, "stdout": "99999999"}]
    assert judged(language, code, judge="stdio", tests=tests)["outcome"] == "memory_limit"


@pytest.mark.parametrize(
    ("language", "code"),
    [
        ("c", "int twice(int x) { return 2 * x; }\n"),
        ("cpp", "template <class T> T twice(T x) { return 2 * x; }\n"),
        ("rust", "fn twice(x: i32) -> i32 { 2 * x }\n"),
        ("go", "package main\n\nfunc twice(x int) int {\n\treturn 2 * x\n}\n"),
        ("java", "class A { static int twice(int x) { return 2 * x; } }\n"),
    ],
)
def test_a_function_compiles_alone(language, code):
    """Where compiling is all that is judged; a program needs its `main`."""
    verdict = judged(language, code, judge="compile")
    assert verdict["outcome"] == "compiled", verdict["diagnostics"]
    tests = [{"stdin": "", "stdout": "4"}]
    assert judged(language, code, judge="stdio", tests=tests)["outcome"] != "passed"
