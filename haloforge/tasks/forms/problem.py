"""Converts rows that use haloforge's field names to problems, in whatever form the data set stores
the values.

A row yields a problem, which is a prompt with tests, and if possible a conversation for
SFT. Rows in the format of the RL library verl are converted here too.
"""

from contextlib import suppress
from typing import Any

from haloforge.errors import InputError
from haloforge.files.rows import Row, without_nulls
from haloforge.schema import Message, Problem, digest
from haloforge.tasks import literals
from haloforge.tasks.attachments import implied_judge
from haloforge.tasks.columns import VERL_REWARD_COLUMNS
from haloforge.tasks.conversations import turns_in
from haloforge.tasks.forms.adapter import (
    Adapted,
    Adapter,
    LanguageOptions,
    LeftOut,
    Shape,
    fenced,
    unfenced,
)
from haloforge.tasks.forms.answers import conversation_of
from haloforge.tasks.forms.cases import COLUMNS, NAME_COLUMNS, has_native_test_format
from haloforge.tasks.forms.fields import judge_in, text, unpacked, wrong
from haloforge.tasks.forms.row_tests import (
    READ_IF_TESTS,
    default_function,
    joined_preludes,
    with_test_fields,
    with_tests_found,
    with_tests_gathered,
)
from haloforge.tasks.forms.verl import PRELUDE, SHAPES, without_verl
from haloforge.tasks.parsing import is_answered, judge_advice, language_of_code, parse_problem
from haloforge.tasks.task import Task
from haloforge.tasks.tested_names import with_names_shown
from haloforge.tasks.turns import read_turns
from haloforge.verify.kinds import judge_named
from haloforge.verify.toolchains import language_of


def adapt_problem(row: Row, options: LanguageOptions) -> Adapted:
    """Converts a row to a problem and a conversation. The conversation's answer comes from the
    row's `messages`, or else from its reference.

    Fields such as `reference` and `tags` may be JSON text. A reference may also be bare code, or a
    list of solutions.
    """
    row = Row(_with_mapped_columns_read(without_empty(row)), row.place)
    json_fields = {*row} & {"messages", "limits", "tags", "stop"}
    fields = without_empty({**row, **{name: unpacked(row, name) for name in json_fields}})
    conversation = _split_off_answer(fields, row.place) if "messages" in fields else None
    if options.language:
        fields.setdefault("language", options.language)
    elif language := _language_beside_tests(fields):
        fields.setdefault("language", language)
    # If the problem comes with a project or a database (`has_files`), its reference stays as it is.
    if "reference" in fields and not judge_named(implied_judge(fields)).has_files:
        fields["reference"] = _reference(row, fields)
        is_bare_code = not isinstance(literals.unpacked(row["reference"]), dict)
        if is_bare_code and fields["reference"]:  # The problem gets the language of the code.
            fields.setdefault("language", next(iter(fields["reference"])))
    if "problem_id" not in fields and isinstance(prompt := fields.get("prompt"), str):
        # Rows of one `group` stay on the same side of a train/test split. By default, the group is
        # the prompt's digest, as it is when the same row is read for SFT.
        fields.setdefault("group", digest(prompt.strip(), None))
    problem = problem_with_tested_names(fields, row.place)
    code = problem.reference.get(problem.language or "")
    task = Task(problem)
    if conversation is None and code and task.prompt.is_chat:
        solution = {"role": "assistant", "content": _as_completion(code, task, problem.language)}
        conversation = [*problem.turns(), solution]
    if conversation is None:
        conversation = LeftOut("it has no reference solution in its language")
    return Adapted(problem.model_dump(exclude_defaults=True), conversation)


def _with_mapped_columns_read(row: dict[str, Any]) -> dict[str, Any]:
    """Reads the tests in a column such as `ground_truth`, or drops the column if it has something
    else. A `prompt` that is a list of turns becomes `messages`."""
    is_verl_row = not row.keys().isdisjoint(VERL_REWARD_COLUMNS)
    unread = READ_IF_TESTS if is_verl_row else (*READ_IF_TESTS, "extra_info")
    row = {name: value for name, value in with_tests_found(row).items() if name not in unread}
    turns = turns_in(row.get("prompt"))
    if isinstance(turns, list) and "messages" not in row and not is_verl_row:
        del row["prompt"]
        row["messages"] = turns
    return row


def _language_beside_tests(fields: dict[str, Any]) -> str | None:
    """Returns the language in tests of the form `{"test_cases": ..., "language": "python"}`, which
    SYNTHETIC-1 and open-r1's sets have."""
    tests = fields.get("tests") or fields.get("test_cases")
    if isinstance(tests, str) and "language" in tests:
        tests = literals.unpacked(tests)
    language = tests.get("language") if isinstance(tests, dict) else None
    return language_of(language) if isinstance(language, str) else None


def _split_off_answer(fields: dict[str, Any], place: str) -> list[Message] | LeftOut | None:
    """Returns the conversation for SFT in `fields["messages"]`, or None if it has no answer. A
    final answer is removed from `fields` in place, so that only the problem's prompt remains."""
    turns = read_turns(fields["messages"], place)
    fields["messages"] = turns
    if is_answered(turns):
        conversation = conversation_of(Row(fields, place))
        del fields["messages"]
        fields.update(prompt_fields(turns[:-1]))
        return conversation
    if "reference" not in fields and any(turn["role"] == "assistant" for turn in turns):
        # The conversation does not end with an answer, but an earlier turn may be one. If the
        # assistant only greets before the question, `conversation_of` raises InputError.
        with suppress(InputError):
            return conversation_of(Row(fields, place))
    return None


def _as_completion(reference: str, task: Task, language: str | None) -> str:
    """Returns a reference as a model would write it: as one code block, as edits to a project, or
    unchanged if it already has its file labels and fences."""
    completion = fenced(reference, language) if task.format.is_one_block else reference
    if task.judge.applies_edits:
        completion = task.format.completion_of(reference, language or "")
    return completion


def prompt_fields(turns: list[Message]) -> dict[str, Any]:
    """Returns the fields of a problem whose prompt is `turns`."""
    if len(turns) == 1 and turns[0]["role"] == "user":
        return {"prompt": turns[0]["content"]}
    return {"messages": turns}


def problem_with_tested_names(fields: dict[str, Any], place: str) -> Problem:
    """Returns the problem with these fields, with a prompt that shows the names that its Python
    tests call.

    A model could otherwise only guess these names. `tests` may be in the format of another data
    set, such as APPS, and the row may be in verl's format. Raises InputError for invalid fields.
    """
    is_verl_row = any(name in fields for name in VERL_REWARD_COLUMNS)
    row = without_verl(Row(fields, place))
    fields = _with_tests_converted(_with_columns_renamed(row))
    # To score as verl does, the problem compares numbers with a tolerance, and gets verl's imports
    # as its `prelude`, the code that is put before each solution.
    if is_verl_row:
        fields = {**fields, "prelude": joined_preludes(PRELUDE, fields.get("prelude"))}
        if fields.get("tests"):
            fields["comparison"] = "float"
    try:
        fields = with_names_shown(fields)
    except ValueError as error:
        raise InputError(f"field 'test_code': {error}{judge_advice(fields)}", place=place) from None
    return parse_problem(fields, place)


def _with_columns_renamed(row: Row) -> Row:
    """Moves a row's tests to `tests` and its question to `prompt`, if they are in columns with
    other unambiguous names."""
    fields = with_tests_gathered(row)
    question = next((name for name in ("question", "problem") if name in row), None)
    if (
        question
        and fields.keys() & {"tests", "test_code"}
        and not row.keys() & {"prompt", "messages", "prefix"}
    ):
        fields["prompt"] = fields.pop(question)
    return Row(fields, row.place)


def _with_tests_converted(row: Row) -> dict[str, Any]:
    """Returns the fields of `row`, with tests in a foreign format converted to the fields that a
    judge reads."""
    if not row.get("tests") or has_native_test_format(row["tests"]):
        return row
    text_fields = ("prompt", "messages", "prefix", "starter_code", "reference")
    # `judge_in` converts the column `tests` to the problem's fields, such as `test_code`. If the
    # `statement` has a class `Solution`, the tests call the function `entry_point` as its method.
    statement = "\n".join(str(row[name]) for name in text_fields if name in row)
    judge_fields = judge_in(row, "tests", statement, default_function(row))
    if not judge_fields:
        raise wrong(row, "tests", "at least one test")
    # The tests were converted to Python code, which cannot call a solution in another language.
    if "test_code" in judge_fields and language_of(text(row, "language") or "python") != "python":
        raise InputError(
            f"field 'language': expected python for these tests, found "
            f"{row['language']!r:.40}; tests that are function calls work in other languages only "
            "if the row has a 'signature' with the function's types",
            place=row.place,
        )
    return with_test_fields({name: row[name] for name in row if name != "tests"}, judge_fields)


_OPTIONAL_TEXT_FIELDS = (
    "problem_id",
    "group",
    "language",
    "license",
    "difficulty",
    "starter_code",
    "reference",
)


def without_empty(row: dict[str, Any]) -> dict[str, Any]:
    """Returns `row` without null fields, and without optional text fields that are empty. Null
    entries in `reference` and `starter_code` are dropped too."""
    return {
        name: without_nulls(value) if name in ("reference", "starter_code") else value
        for name, value in row.items()
        if value is not None and not (name in _OPTIONAL_TEXT_FIELDS and value == "")
    }


def _reference(row: Row, fields: dict[str, Any]) -> dict[str, str]:
    """Returns a row's reference as a mapping from language to code. Bare code, or the first entry
    in a list of solutions, is taken to be in the problem's language."""
    value = row["reference"]
    # A reference that does not parse as JSON is bare code.
    with suppress(InputError):
        value = unpacked(row, "reference")
    if isinstance(value, dict):
        return {name: code for name, code in value.items() if code is not None}
    if isinstance(value, list):
        value = value[0] if value else None
    if value is None:
        return {}
    if not isinstance(value, str):
        raise wrong(row, "reference", "code, or a mapping from language to code")
    language = fields.get("language", "python" if "test_code" in fields else None)
    language = language or language_of_code(value)
    if not language:
        raise InputError(
            "field 'reference': cannot tell the language of this code; use "
            "--language, or add a 'language' column",
            place=row.place,
        )
    return {language: unfenced(value)}


# An `Adapter` has a class of options, the accepted sets of columns, and a conversion function. Each
# `Shape` here requires one of the three forms of prompt, and allows all fields of a problem
# and the other columns that may hold its tests.
_OPTIONAL = frozenset(
    (
        *Problem.model_fields,
        *COLUMNS,
        *NAME_COLUMNS,
        *READ_IF_TESTS,
        *VERL_REWARD_COLUMNS,
        "extra_info",
    )
)
PROBLEMS = Adapter(
    LanguageOptions,
    tuple(Shape(frozenset({name}), _OPTIONAL) for name in ("prompt", "messages", "prefix")),
    adapt_problem,
)
VERL = Adapter(LanguageOptions, SHAPES, adapt_problem)
