"""A Python program without a code block keeps all of its statements, and loses its prose."""

import pytest

from haloforge.verify.extraction.extract import extract

PROGRAMS = [
    "import math  # for roots\nprint(math.isqrt(4))",
    "import math; import sys\nprint(math.isqrt(4))",
    "N: int = 2\nprint(N)",
    "N: list[int] = [\n    2,\n]\nprint(N[0])",
    "(a, b) = 1, 1\nprint(a + b)",
    "def f():\n    print(2)\nraise SystemExit(f())",
    "def f():\n    return 2\nf.calls = 0",
]


@pytest.mark.parametrize("program", [*PROGRAMS, "N: int = 2; print(N)"])
def test_a_text_that_parses_whole_is_the_program(program):
    assert extract(program, "python").code == f"{program}\n"


@pytest.mark.parametrize("program", PROGRAMS)
@pytest.mark.parametrize(
    ("before", "after"),
    [
        ("Here is the program:", "It prints the result."),
        ("python", "Output: YES"),
        ("Solution (Python)", "Input: n = 5"),
        ("Complexity: O(n)", "Done"),
    ],
)
def test_prose_around_it_is_cut_even_if_it_parses(program, before, after):
    for language in ("python", None):
        assert extract(f"{before}\n\n{program}\n\n{after}", language).code == f"{program}\n"


@pytest.mark.parametrize("text", ["Sorry", "Answer: 42", "print", "YES\nNO", "2 + 2"])
def test_prose_that_parses_is_no_program(text):
    assert extract(text, "python") is None
