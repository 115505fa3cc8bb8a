"""Renames the columns of popular data sets to names that haloforge reads.

A `Layout` recognizes a data set's rows by their columns. To read another data set without `--map`,
add a line to `_LAYOUTS`. The forms of the tests themselves are in `forms/cases.py`.
"""

from collections.abc import Callable, Mapping
from typing import Any, NamedTuple

from haloforge.tasks.literals import unpacked

Columns = dict[str, Any]
_TEST_RENAMES = {
    "public_test_cases": "public_tests",
    "private_test_cases": "private_tests",
    "import_prefix": "prelude",
}
"""The columns of LiveCodeBench and Skywork-OR1 that belong to the tests, with their new names."""


class Layout(NamedTuple):
    """The columns of one data set."""

    marks: set[str]
    """The columns by which its rows are recognized."""
    renames: Mapping[str, str]
    """Maps a column to its new name. It is not renamed if the row already has that name."""
    adjust: Callable[[Columns], Columns] = dict
    """Makes the changes that are more than a renaming."""


def with_known_columns(row: Columns) -> Columns:
    """Returns a row of a data set in `_LAYOUTS` with columns that haloforge reads. Other rows are
    returned unchanged, and so is a row that has been converted already."""
    for marks, renames, adjust in _LAYOUTS:
        if marks <= row.keys():
            new_names = {old: new for old, new in renames.items() if new not in row}
            row = adjust({new_names.get(name, name): value for name, value in row.items()})
    return row


def known_name(column: str) -> str:
    """Returns the name under which haloforge reads a column that belongs to a data set's tests."""
    return _TEST_RENAMES.get(column, column)


def _without(row: Columns, *names: str) -> Columns:
    return {name: value for name, value in row.items() if name not in names}


def _nemo_gym(row: Columns) -> Columns:
    """Takes the question out of a request in the format of OpenAI's Responses API."""
    request = unpacked(row["responses_create_params"])
    if not (isinstance(request, dict) and request.get("input")) or "messages" in row:
        return row
    turns = request["input"]
    if isinstance(turns, str):
        turns = [{"role": "user", "content": turns}]
    system = {"system": request["instructions"]} if request.get("instructions") else {}
    # A `prompt` beside the request only repeats the question.
    return {**system, **_without(row, "responses_create_params", "prompt"), "messages": turns}


def _roll(row: Columns) -> Columns:
    """Adjusts a row in the format of the ROLL trainer. It drops `prompt`, which `messages` repeats,
    and `fn_name` if that is empty or "None", because the tests then call no function."""
    row = _without(row, "case_type")
    if row.get("messages"):
        row = _without(row, "prompt")
    if str(row.get("fn_name")).strip() in ("", "None"):
        row = _without(row, "fn_name")
    return {**row, "tags": [row["tags"]]} if isinstance(row.get("tags"), str) else row


def _open_r1(row: Columns) -> Columns:
    """Reads the language from beside the tests, and the solution from its code block."""
    info = unpacked(row.get("tests"))
    language = info.get("language") if isinstance(info, dict) else None
    if not isinstance(language, str):
        return row
    row = {"language": language, **row, "tests": info}
    solution = row.pop("gold_standard_solution", None)
    if isinstance(solution, str) and solution.strip():
        lines = solution.strip().splitlines()
        is_fenced = lines[0].startswith("```") and lines[-1] == "```"
        row.setdefault("reference", {language: "\n".join(lines[1:-1] if is_fenced else lines)})
    return row


def _rstar_sft(row: Columns) -> Columns:
    """Shows the starter code in the question, because the answer uses its names."""
    starter = row["starter_code"]
    question = row["question"]
    is_bare_code = isinstance(starter, str) and not starter.lstrip().startswith("{")
    if not (is_bare_code and isinstance(question, str)):
        return row
    if starter.strip() not in question:
        request = "Begin your answer with this code:"
        question = f"{question.rstrip()}\n\n{request}\n\n```\n{starter.rstrip()}\n```"
    return {**_without(row, "starter_code"), "question": question}


_LAYOUTS = (
    Layout({"responses_create_params"}, {"verifier_metadata": "test_cases"}, _nemo_gym),
    Layout({"case_type", "test_cases"}, {"test_case_function": "fn_name", "tag": "tags"}, _roll),
    # These are open-r1's verifiable-coding-problems, and the original by Prime Intellect.
    Layout(
        {"verification_info", "gold_standard_solution"},
        {"verification_info": "tests", "problem_statement": "prompt"},
        _open_r1,
    ),
    Layout({"question", "starter_code", "response"}, {}, _rstar_sft),
    # SandboxFusion:
    Layout({"content", "labels", "test"}, {"content": "prompt", "test": "tests"}),
    Layout({"content", "labels", "test_list"}, {"content": "prompt", "test_list": "tests"}),
    # LiveCodeBench:
    Layout({"question_content"}, {"question_content": "prompt"}),
    Layout({"public_test_cases"}, _TEST_RENAMES),
    Layout({"private_test_cases"}, _TEST_RENAMES),
    # Skywork-OR1:
    Layout({"import_prefix", "test_code"}, _TEST_RENAMES),
    Layout({"import_prefix", "tests"}, _TEST_RENAMES),
)
