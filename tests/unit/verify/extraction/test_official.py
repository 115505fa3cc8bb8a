"""What other harnesses take for the answer."""

import time

import pytest

from haloforge.languages.go import GO
from haloforge.schema import Problem
from haloforge.verify.answers import program_of
from haloforge.verify.converted_calls import adjusted_for
from haloforge.verify.extraction.official import last_fenced, longest_parsed, sanitized

GO_ANSWER = 'package f\n\nimport (\n\t"fmt"\n\t"testing"\n)\n\nfunc f(s string) []string { '
GO_ANSWER += 'return strings.Split(s, "") }\n'
RIGHT = "def f(x):\n    return g(x)"
HELPER = "def g(x):\n    return x"


@pytest.mark.parametrize(
    ("text", "found"),
    [
        (f"{RIGHT}\n\n{HELPER}\nassert f(1) == 2", f"{RIGHT}\n{HELPER}"),
        (f"Here it is:\n\n{RIGHT}\n{HELPER}\nIt calls g.", f"{RIGHT}\n{HELPER}"),
        (
            f"import os\n{RIGHT}\n{HELPER}\ndef h(x):\n    return (x",
            f"import os\n{RIGHT}\n{HELPER}",
        ),
        # Of two the first counts, and none with a decorator or without a return.
        (f"{RIGHT}\n{HELPER}\ndef f(x):\n    return 2", f"{RIGHT}\n{HELPER}"),
        (f"@cache\n{HELPER}\n{RIGHT}", RIGHT),
        (f"def g(x):\n    yield x\n{RIGHT}", RIGHT),
        (f"from __future__ import annotations\nn: int = 1\n{HELPER}\ndef f():\n\treturn n", None),
        ("def other(x):\n    return x", "def other(x):\n    return x"),
        ("I cannot.", "I cannot."),
        ("", ""),
    ],
)
def test_evalplus(text, found):
    expected = "n: int = 1\ndef f():\n    return n" if found is None else found
    assert sanitized(text, "f") == expected


def test_livecodebench_takes_the_last_block():
    first, last = "```python\nprint(1)\n```", "```\nprint(2)\n```"
    assert last_fenced(f"{first}\nNo:\n{last}\nDone.") == "print(2)"
    assert last_fenced("```python\nprint(1)") == ""


def test_the_problem_says_which(tmp_path):
    fields = {"problem_id": "p", "prompt": "?", "language": "python", "answer_start": "So:\n"}
    judged = {"judge": "function", "test_code": "assert f(1) == 1", "entry_point": "f"}
    problem = Problem(**fields, **judged, extraction="evalplus")
    sample = {"completion": "So:\ndef f(x): return x"}
    found = program_of(sample, problem, "auto", is_custom=False)
    assert found is not None and found.code == "def f(x): return x"
    blocks = Problem(**fields, extraction="livecodebench")
    assert program_of(sample, blocks, "auto", is_custom=False) is None


@pytest.mark.parametrize(
    "text",
    [
        "x = (\n" * 1000,
        "x = 1\ny = )\n" * 2000,
        "x = '''\n" * 2001,
        "if x:\n" * 500,
        "x" + "+x" * 100_000,
        "(" * 100_000,
        "x = " + "-" * 100_000 + "1",
        "a\0b\n" * 100,
        "\x1b[31m\n" * 100,
        f"def f():\n    return {'[' * 150}{']' * 150}\n" * 300,
    ],
    ids=lambda text: repr(text[:8]),
)
@pytest.mark.slow
def test_hostile_text_takes_no_time(text):
    start = time.process_time()
    longest_parsed(text)
    sanitized(text, "f")
    assert time.process_time() - start < 10


def test_an_official_go_answer_has_its_own_imports():
    tests = "func TestF(t *testing.T) { f(fmt.Sprint(1)) }"
    prefix = GO_ANSWER.partition("return")[0]
    own = Problem(problem_id="p", prefix=prefix, language="go", judge="program", test_code=tests)
    official = own.model_copy(update={"extraction": "multipl-e"})
    assert 'import "strings"' in adjusted_for(own, GO_ANSWER).prelude  # it had no place for that
    assert adjusted_for(official, GO_ANSWER).prelude is None
    assert 'import "strings"' not in GO.with_tests_official(GO_ANSWER, tests, "1")


@pytest.mark.parametrize("stored", ["    return 1\n", "def f():\n    return 1\n"])
def test_a_continuation_follows_its_prompt(stored):
    """Other harnesses store it alone."""
    problem = Problem(problem_id="p", prefix="\ndef f():\n", language="python")
    found = program_of({"completion": stored}, problem, "auto", is_custom=False)
    assert found and found.code.strip() == "def f():\n    return 1"
