"""Answers whose program stands in several places, or where it is not expected."""

import pytest

from tests.support.judging import verify_answer

pytestmark = pytest.mark.compiler
TOTAL = "def total_even(nums):\n    return sum(n for n in nums if n % 2 == 0)\n"
WRONG = "def total_even(nums):\n    return 0\n"
HEAD = 'def total_even(nums: List[int]) -> int:\n    """Sum."""\n'
SUM = "sum(map(int, input().split()))"
STDIO = f"n = int(input())\nprint({SUM})\n"


def block(code, tag="python"):
    return f"```{tag}\n{code}```\n"


def indented(code):
    return "".join(f"    {line}\n" for line in code.splitlines())


FUNCTION = {
    "a mark after the fence": f"{block(TOTAL).rstrip()}<|im_end|>",
    "a mark after code that is cut off": f"```python\n{TOTAL.rstrip()}<|eot_id|>",
    "code by indentation alone": f"Here it is:\n\n{indented(TOTAL)}\nIt sums.",
    "imports first": block("from functools import reduce\nfrom operator import add\n")
    + block("def total_even(nums):\n    return reduce(add, [n for n in nums if n % 2 == 0], 0)\n"),
    "a helper after it": block("def total_even(nums):\n    return sum(filter(is_even, nums))\n")
    + block("def is_even(n):\n    return n % 2 == 0\n"),
    "an import for an f-string": block("from functools import reduce\nfrom operator import add\n")
    + block(
        "def total_even(nums):\n"
        "    return int(f'{reduce(add, [n for n in nums if n % 2 == 0], 0):d}')\n"
    ),
    "a constant before it": block("TWO = 2\n") + block(TOTAL.replace("% 2", "% TWO")),
    "tests after it": block(TOTAL)
    + block("import unittest\n\nclass Tests(unittest.TestCase):\n    pass\n\nunittest.main()\n"),
    "pseudo-code after it": f"{block(TOTAL)}```\nfunction total(nums)\n  for n in nums\n```\n",
    "a fence in its docstring": block(f'"""Example:\n```\ntotal_even([1])\n```\n"""\n{TOTAL}'),
    "thoughts with an open fence": f"<think>\nUse\n```python\nx\n</think>\n{block(TOTAL)}",
    "channels": f"<|channel|>analysis<|message|>Hm.\n{block(WRONG)}<|end|><|start|>assistant"
    f"<|channel|>final<|message|>{block(TOTAL)}",
    "its body alone": block("return sum(n for n in nums if n % 2 == 0)\n"),
    "its body with no fence": "    return sum(n for n in nums if n % 2 == 0)",
    "without the prompt's import": block(f"{HEAD}{TOTAL.splitlines()[1]}\n"),
    "in a list, with its use": f"- Solution:\n{indented(block(TOTAL))}- Usage:\n"
    f"{indented(block('print(total_even([2]))' + chr(10)))}",
}
PROGRAM = {
    "a function and what prints": block(
        "def solve():\n    input()\n    return sum(map(int, input().split()))\n"
    )
    + block("print(solve())\n"),
    "a function and its call": block(f"def solve():\n{indented(STDIO)}") + block("solve()\n"),
    "step by step": block("n = int(input())\n")
    + block("total = 0\n")
    + block("for x in input().split():\n    total += int(x)\n")
    + block('print(f"{total}")\n'),
    "a length that is read and not used": block("n = int(input())\n") + block(f"print({SUM})\n"),
    "another last line after it": block(f"input()\ntotal = {SUM}\nprint(total)\n")
    + block('print(f"{total}")\n'),
    "the command that runs it": block(f"def main():\n{indented(STDIO)}\nmain()\n")
    + block("python main.py < input.txt\n", ""),
    "a shorter fence at its end": f"`{block(STDIO)}It prints the sum.",
    "an excerpt after it": f"{block(STDIO)}`n` is read by\n{block('n = int(input())' + chr(10))}",
    "another way to read after it": block(STDIO)
    + block("import sys\ndata = sys.stdin.read().split()\n"),
    "input and output after it": f"{block(STDIO)}Input:\n```\n3\n1 2 3\n```\nOutput:\n```\n6\n```",
}
DOUBLE = "#include <iostream>\nint main() {\n    int x;\n    std::cin >> x;\n"
CPP = {
    "a function and main": block("int twice(int x) { return 2 * x; }\n", "cpp")
    + block(f"{DOUBLE}    std::cout << twice(x);\n}}\n", "cpp"),
    "includes and main": block("#include <iostream>\nusing namespace std;\n", "cpp")
    + block("int main() {\n    int x;\n    cin >> x;\n    cout << 2 * x;\n}\n", "cpp"),
    "the command that builds it": block(f"{DOUBLE}    std::cout << 2 * x;\n}}\n", "cpp")
    + block("g++ main.cpp && ./a.out\n", "cpp"),
    "a header and main": block("#pragma once\nstruct P { int x; };\n", "cpp")
    + block(f'#include "p.h"\n{DOUBLE}    P p{{2 * x}};\n    std::cout << p.x;\n}}\n', "cpp"),
}


@pytest.mark.parametrize("name", FUNCTION)
def test_a_function(name):
    prompt = f"Complete this:\n```python\nfrom typing import List\n{HEAD}```"
    tests = "assert total_even([1, 2, 4]) == 6\nassert total_even([]) == 0"
    passes(FUNCTION[name], prompt=prompt, judge="function", test_code=tests)


@pytest.mark.parametrize("name", PROGRAM)
def test_a_program(name):
    tests = [{"stdin": "3\n1 2 3\n", "stdout": "6\n"}]
    passes(PROGRAM[name], prompt="Sum them.", language="python", judge="stdio", tests=tests)


@pytest.mark.parametrize("name", CPP)
def test_a_program_in_cpp(name):
    tests = [{"stdin": "2\n", "stdout": "4\n"}]
    passes(CPP[name], prompt="Double it.", language="cpp", judge="stdio", tests=tests)


def passes(completion, **fields):
    verdict = verify_answer(fields, completion)
    assert verdict["outcome"] == "passed", verdict["diagnostics"]


def test_the_last_of_two_versions_counts():
    fields = {"judge": "function", "test_code": "assert total_even([2]) == 2", "prompt": "Sum."}
    assert verify_answer(fields, block(TOTAL) + block(WRONG))["outcome"] == "wrong_answer"
