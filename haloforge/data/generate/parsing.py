"""Parses an LLM's response into a problem with tests and a solution, or says why it is rejected.

The prompt asks for three sections under headings instead of JSON, because models are bad at
escaping code in JSON. A JSON object with the three sections as fields is accepted too, because some
models write nothing else.

A `Topic` describes the problems that are wanted: their language, their kind of tests
(`judge`), the minimum number of tests, and patterns that a solution must or must not
contain.
"""

import ast
import json
import re
from typing import Any, NamedTuple

from haloforge.client.answer_log import CUT_OFF, Answer
from haloforge.data.generate.slots import Slot
from haloforge.data.generate.topic import Topic
from haloforge.errors import InputError
from haloforge.files.rows import Row
from haloforge.languages.python_parser import parse_module
from haloforge.schema import UNPARSED, Problem
from haloforge.tasks.chat import MARKS
from haloforge.tasks.demonstrations import reference_conversations
from haloforge.tasks.forms.fields import cases
from haloforge.tasks.forms.problem import problem_with_tested_names
from haloforge.tasks.language_request import append_language_request
from haloforge.verify.extraction.blocks import answer_text, blocks
from haloforge.verify.extraction.extract import extract
from haloforge.verify.extraction.normalise import normalise
from haloforge.verify.kinds import JUDGES

SECTIONS = ("problem", "tests", "solution")
# Matches a line that is only a section's heading, such as "# Problem" or "**Tests:**".
_HEADING = re.compile(
    r"^ {0,3}(?:#{1,6} *)?\**"  # Markdown's marks for a heading and for bold text may come first.
    r"(problem|tests?|solution)(?: statement)?"  # The group is the section's name.
    r"\**:?\**[ \t]*#*$",  # A colon and closing marks may follow.
    re.IGNORECASE | re.MULTILINE,
)


class Rejected(NamedTuple):
    """The reason why a response is rejected."""

    kind: str
    """The category under which the rejection is counted."""
    why: str
    """The explanation for the user."""


class _RejectionError(Exception):
    """Raised to reject a response. Its arguments are the fields of `Rejected`."""


def read_answer(answer: Answer, slot: Slot, topic: Topic, model: str) -> Problem | Rejected:
    """Parses a response into a problem, with the response's solution as its reference solution.
    Returns `Rejected` if the response is unusable. `model` names the LLM that wrote it."""
    try:
        return _read(answer, slot, topic, model)
    except _RejectionError as error:
        return Rejected(*error.args)


def _read(answer: Answer, slot: Slot, topic: Topic, model: str) -> Problem:
    # The model's reasoning, such as a `<think>` block, is removed first.
    text = answer_text(answer.text).strip()
    if answer.finish == CUT_OFF:
        raise _RejectionError("cut_off", f"it was cut off after {answer.output_tokens} tokens")
    if not text:
        raise _RejectionError("empty", "it is empty")
    sections = _json_sections(text) if text.startswith("{") else _sections(text)
    for name in SECTIONS:
        if not sections.get(name):
            raise _RejectionError("incomplete", f"it has no section '{name}'")
    statement = _section_text(sections["problem"], "problem").strip()
    code = _section_code(sections["solution"], topic.language, "solution")
    if (broken_rule := topic.broken_rule(code, slot.category)) is not None:
        raise _RejectionError("pattern", broken_rule)
    tests = _tests(sections["tests"], topic)
    _check_not_revealed(statement, code, tests, topic.language)
    fields = {
        "problem_id": slot.request,
        "group": slot.request,
        "prompt": append_language_request(statement, topic.language),
        "language": topic.language,
        "judge": topic.judge,
        **tests,
        "reference": {topic.language: code},
        "difficulty": slot.level,
        "tags": [topic.name, slot.category],
        "source": f"{topic.name}, written by {model}",
    }
    try:
        # This validates the fields, and makes the prompt show the names that the tests call.
        problem = problem_with_tested_names(fields, place="")
        # Encoding fails if the code has an unpaired surrogate, which no UTF-8 file could hold.
        json.dumps(problem.reference, ensure_ascii=False).encode()
    except InputError as error:
        raise _RejectionError("malformed", error.without_place) from None
    except UnicodeEncodeError:
        raise _RejectionError(
            "malformed", "its solution contains an invalid Unicode character (a lone surrogate)"
        ) from None
    # The problem becomes a training conversation, which special tokens like `<|im_end|>` would cut.
    turns = reference_conversations([problem], topic.language)[0]
    if any(mark in turn["content"] for mark in MARKS for turn in turns):
        raise _RejectionError("malformed", "it contains a ChatML special token, such as <|im_end|>")
    return problem


def _section_text(section: Any, name: str) -> str:
    if not isinstance(section, str):
        raise _RejectionError(
            "incomplete", f"it is a JSON object whose field '{name}' is not a string"
        )
    return section


def _json_sections(text: str) -> dict[str, Any]:
    """Parses `text`, which begins with `{`, as a JSON object, and converts its keys to lower
    case."""
    return {str(name).lower(): value for name, value in _parse_json(text, "it").items()}


def _parse_json(text: str, subject: str) -> Any:
    """Parses JSON text. `subject` names the text in the reason for a rejection."""
    try:
        return json.loads(text, strict=False)  # Models do not escape newlines in strings.
    except json.JSONDecodeError as error:
        is_truncated = error.pos >= len(text.rstrip()) or error.msg.startswith("Unterminated")
        fault = "incomplete JSON" if is_truncated else "not valid JSON"
        why = f"{subject} is {fault} ({error.msg} at line {error.lineno})"
        raise _RejectionError("json", why) from None
    except (ValueError, RecursionError):
        raise _RejectionError("json", f"{subject} is not valid JSON") from None


def _sections(text: str) -> dict[str, Any]:
    """Returns the text under each heading. Headings inside code blocks are ignored. If a heading
    appears twice, the last section counts, because models correct themselves further down."""
    code_blocks = blocks(text)
    headings = [
        heading
        for heading in _HEADING.finditer(text)
        if not any(block.start <= heading.start() < block.end for block in code_blocks)
    ]
    ends = [*(heading.start() for heading in headings[1:]), len(text)]
    parts: dict[str, Any] = {}
    for heading, end in zip(headings, ends, strict=False):
        name = heading[1].lower()
        parts["tests" if name.startswith("test") else name] = text[heading.end() : end].strip()
    # A response without headings may be a JSON object in a code block.
    if not parts and (block := _first_block(text)).startswith("{"):
        return _json_sections(block)
    return parts


def _first_block(text: str) -> str:
    """Returns the first code block in `text`, or all of `text` if it has none."""
    code = blocks(text)
    return (code[0].code if code else text).strip()


def _section_code(section: Any, language: str, name: str) -> str:
    """Returns the code in a section: its code block, or all its text if it has no fences."""
    text = _section_text(section, name)
    if "```" not in text and "~~~" not in text:
        return text.strip() + "\n"
    block = extract(text, language)
    if block is None or not block.code.strip():
        raise _RejectionError("no_code", f"its section '{name}' holds no code in {language}")
    return block.code


def _check_not_revealed(statement: str, code: str, tests: dict[str, Any], language: str) -> None:
    """Rejects a problem whose statement contains the solution or all tests, because a model could
    simply copy from the statement."""
    # The texts are compared without comments and insignificant white space.
    prompt = normalise(statement, language)
    for what, secret in (("solution", code), ("tests", tests.get("test_code", ""))):
        normalised = normalise(secret, language)
        if normalised and normalised in prompt:
            raise _RejectionError("told", f"its problem statement gives away the {what}")
    statement_lines = _delimited_lines(statement)
    inputs_and_outputs = [text for test in tests.get("tests", []) for text in test.values()]
    are_shown = [_delimited_lines(text) in statement_lines for text in inputs_and_outputs]
    if are_shown and all(are_shown):
        raise _RejectionError(
            "told",
            "its problem statement gives away every test, so a program could pass by hard-coding "
            "the results",
        )


def _delimited_lines(text: str) -> str:
    """Strips each line and wraps it in newlines, so that a substring search matches only whole
    lines."""
    return "".join(f"\n{line.strip()}\n" for line in text.strip().split("\n"))


def _tests(section: Any, topic: Topic) -> dict[str, Any]:
    """Parses the response's tests section into the problem's `tests` or `test_code` field."""
    if JUDGES[topic.judge].has_stdio_tests:
        return {"tests": _stdio_tests(section, topic.tests)}
    code = _section_code(section, topic.language, "tests")
    if JUDGES[topic.judge].has_python_tests and (count := _count_checks(code)) < topic.tests:
        raise _RejectionError(
            "few_tests",
            f"its tests have only {count} checks, but at least {topic.tests} are required",
        )
    return {"test_code": code}


def _stdio_tests(section: Any, min_tests: int) -> list[dict[str, str]]:
    """Returns the distinct input/output tests in a section. The response is rejected if two tests
    contradict each other, or if there are fewer than `min_tests`."""
    if isinstance(section, str):
        section = _parse_json(_first_block(section), "its list of tests")
    try:
        tests = cases(Row({"tests": section}, ""), "tests")
    except InputError as error:
        raise _RejectionError("malformed", error.without_place) from None
    outputs: dict[str, str] = {}
    for test in tests:
        if outputs.setdefault(test["stdin"], test["stdout"]) != test["stdout"]:
            raise _RejectionError(
                "malformed", "two of its tests have the same input but expect different outputs"
            )
    if len(outputs) < min_tests:
        raise _RejectionError(
            "few_tests",
            f"it needs at least {min_tests} tests with distinct inputs, but has {len(outputs)}",
        )
    return [{"stdin": stdin, "stdout": stdout} for stdin, stdout in outputs.items()]


def _count_checks(code: str) -> int:
    """Counts the asserts and the calls of `raises` in Python test code."""
    try:
        nodes = [*ast.walk(parse_module(code))]
    except UNPARSED as error:
        raise _RejectionError("malformed", f"its tests do not parse: {error}") from None
    return sum(map(_is_check, nodes))


def _is_check(node: ast.AST) -> bool:
    match node:
        case ast.Call(func=ast.Name(id="raises") | ast.Attribute(attr="raises")):
            return True
    return isinstance(node, ast.Assert)
