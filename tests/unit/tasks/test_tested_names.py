"""What a prompt says about the names that its tests use, and completions of the wrong style."""

import json

import pytest
from click.testing import CliRunner

import haloforge
from haloforge.cli.main import cli
from haloforge.config import Settings
from haloforge.stages.rescore import plan
from haloforge.tasks.forms.verl import PRELUDE
from haloforge.tasks.samples import scan
from haloforge.tasks.tested_names import with_names_shown


def addition(test_code, **fields):
    shown = with_names_shown({"prompt": "Solve it.", "test_code": test_code, **fields})
    assert with_names_shown(shown) == shown
    return shown["prompt"].removeprefix("Solve it.").strip()


@pytest.mark.parametrize(
    ("test_code", "wanted"),
    [
        ("a = depth(None)\nb = depth([1, [2]])\nassert a < b", "`depth(list)`"),
        ("assert depth(None) == 0", "`depth`"),
        ("assert pad('a', width=3)", "`pad(str, width=int)`"),
        ("for n in (1, 2):\n    assert odd(n) != odd(n + 1)", "`odd`"),
        (
            "assert depth(None) == 0\ntree = Node(1, Node(2))\n"
            "assert depth(tree) == tree.left.value",
            "`Node(int, Node)` (with `.left`, `.left.value`), `depth(Node)`",
        ),
        (
            "s = Stack()\ns.push(4)\nassert s.pop() == 4",
            "`Stack()` (with `.push(int)`, `.pop()`)",
        ),
        ("def test_it():\n    found: List[int] = evens(4)\n    assert found", "`evens(int)`"),
        ("items = List()\nassert items.size == 0", "`List()` (with `.size`)"),
    ],
)
def test_what_must_be_defined(test_code, wanted):
    assert addition(test_code) == f"Your code must define {wanted}."


def test_the_shown_assert_has_real_arguments():
    assert addition("assert depth(None) == 0\nassert depth([1]) == 1").endswith(
        "tests:\n\nassert depth([1]) == 1"
    )


def test_what_the_prelude_provides_is_not_asked_for():
    prelude = f"{PRELUDE}\nclass Box: ...\n"
    only_size = "Your code must define `size(Box)`."
    assert addition("assert size(Box()) == Counter()", prelude=prelude) == only_size
    merging = "assert isinstance(merge([1], [2]), List)"
    assert addition(merging, prelude=prelude).endswith("define `merge(list, list)`.")
    assert addition("assert gcd(4, 6) == 2", prelude=prelude).endswith("`gcd(int, int)`.")


@pytest.mark.compiler
@pytest.mark.parametrize("start", ["", "from __future__ import annotations\n"])
def test_a_solution_need_not_import_the_types_of_the_tests(start):
    row = {"prompt": "Write evens(n).", "test_code": f"{start}assert isinstance(evens(3), List)"}
    fields = with_names_shown(row)
    assert fields["prompt"] == row["prompt"]
    assert haloforge.verify("def evens(n):\n    return [0, 2]", fields).outcome == "passed"


def test_chat_answers_to_code_that_is_to_be_continued_are_counted(tmp_path):
    problem = {"problem_id": "p", "prefix": "def one():\n", "test_code": "assert one() == 1"}
    completions = ["```\nx\n```", "Sure:\n```python\nx\n```", "    return 1\n```\n"]
    samples = tmp_path / "samples.jsonl"
    samples.write_text("\n".join(json.dumps({**problem, "completion": c}) for c in completions))
    assert scan(samples, None).chat_answers == 2
    words = ["verify", "--input", str(samples), "--output", str(tmp_path / "v.parquet")]
    assert "2 of 3 completions have a code fence" in str(CliRunner().invoke(cli, words).exception)
    rows = ({"problem_id": "p", "completion": completion} for completion in completions)
    samples.write_text("\n".join(map(json.dumps, rows)))
    assert scan(samples, {"p"}).chat_answers == 0
    problems = tmp_path / "problems.jsonl"
    problems.write_text(json.dumps(problem))
    assert plan(Settings(), samples, str(problems), tmp_path / "v.parquet").found.chat_answers == 2
