"""Builds a catalogue entry for files whose columns the user names with `--map`.

The catalogue describes known data sets, and an `Entry` says how to read one. Its
adapter converts each row to a problem for RAFT, to a conversation for SFT, or to both,
and gives `LeftOut` for what it cannot make.
"""

from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from typing import Any

from pydantic import ValidationError

from haloforge.console.progress import Report
from haloforge.data.adapters import ADAPTERS, LeftOut
from haloforge.data.catalogue.entry import Entry, Origin, Split, value_at
from haloforge.errors import InputError
from haloforge.files.jsonl import first_fault
from haloforge.schema import Problem
from haloforge.tasks.columns import FALLBACK_ID_COLUMN, VERL_REWARD_COLUMNS, may_hold_tests
from haloforge.tasks.conversations import ANSWER_COLUMNS, OPTIONAL_PAIR_COLUMNS, QUESTION_COLUMNS
from haloforge.tasks.forms.cases import NAME_COLUMNS
from haloforge.tasks.forms.row_tests import TEST_COLUMNS, column_with_tests
from haloforge.tasks.layouts import known_name
from haloforge.tasks.parsing import is_answered
from haloforge.tasks.tools import FUNCTIONS, TOOLS
from haloforge.tasks.turns import read_turns

# A problem states its question in one of these fields. `prefix` is plain text to continue.
_QUESTION_FIELDS = {"prompt", "messages", "prefix"}
_FIELD_BY_USUAL_COLUMN = {
    **dict.fromkeys(("messages", "conversations", "conversation"), "messages"),
    **dict.fromkeys(("prompt", "instruction", "question", "problem", "query"), "prompt"),
    **dict.fromkeys(("problem_statement", "question_content"), "prompt"),
    "prefix": "prefix",
}
"""Maps the usual columns of a question to their fields, in the order of preference."""
Rows = Sequence[dict[str, Any]]


def mapped_entry(location: str, fields: Mapping[str, str], rows: Rows) -> Entry:
    """Returns a catalogue entry that reads the columns mapped in `fields`, with an adapter that has
    those fields.

    If no question is mapped, it is read from a column with a usual name. Tests in known columns are
    always read. So are the other unmapped columns that have the name of a problem's field, unless
    that would make fewer of the sample `rows` convertible.
    """
    columns = dict.fromkeys(name for row in rows for name in row)
    fields = _with_question(fields, columns)
    mapped_columns = {
        path if path in columns else path.partition(".")[0] for path in fields.values()
    }
    unmapped_columns = [name for name in columns if name not in mapped_columns]
    if fields.get("prompt") == "instruction" and "input" in unmapped_columns:
        # The column `input` is read as part of the instruction.
        unmapped_columns.remove("input")
    test_columns = _test_columns(fields, unmapped_columns, rows)
    entry = _mapped_only_entry(location, fields, rows, has_tests=bool(test_columns))
    if entry.adapter == "problem":
        # An entry's `by_name` maps fields to the columns that it reads if a row has them.
        entry = entry.model_copy(update={"by_name": test_columns})
    extra_columns = _extra_columns(entry, fields, unmapped_columns)
    num_usable = _count_usable(entry, rows)
    # All extra columns are tried together before each is tried alone, because some need each other,
    # such as `signature` and `language`.
    single_columns = [{name: column} for name, column in extra_columns.items()]
    for added in (extra_columns, *single_columns):
        wider_entry = entry.model_copy(update={"by_name": {**entry.by_name, **added}})
        is_read_already = added.items() <= entry.by_name.items()
        if not is_read_already and _count_usable(wider_entry, rows) >= max(1, num_usable):
            entry = wider_entry
    if unread := [name for name in unmapped_columns if name not in entry.by_name.values()]:
        Report().say(f"{location}: ignored columns, which no --map names: {', '.join(unread)}")
    return entry


def _with_question(fields: Mapping[str, str], columns: Collection[str]) -> dict[str, str]:
    """Adds the column with the question to `fields`, if they have none. For a file of questions and
    answers without tests, the column with the answer is added too."""
    if not fields.keys().isdisjoint((*_QUESTION_FIELDS, "text")):
        return dict(fields)
    free_columns = [name for name in columns if name not in fields.values()]
    usual_columns = [name for name in _FIELD_BY_USUAL_COLUMN if name in free_columns]
    if "answer" in fields:
        usual_columns = [name for name in QUESTION_COLUMNS if name in free_columns]
    if not usual_columns:
        raise InputError(
            "--map: no column was recognized as the prompt; add --map prompt=COLUMN with one of "
            f"these columns: {', '.join(free_columns)}"
        )
    question_field = _FIELD_BY_USUAL_COLUMN.get(usual_columns[0], "prompt")
    completed = {question_field: usual_columns[0], **fields}
    answer_column = next((name for name in ANSWER_COLUMNS if name in free_columns), None)
    has_tests = any(name in TEST_COLUMNS or may_hold_tests(name) for name in free_columns)
    fits_pair = completed.keys() <= {"prompt", *OPTIONAL_PAIR_COLUMNS}
    if answer_column and fits_pair and not has_tests:
        completed["answer"] = answer_column
    return completed


def _test_columns(
    fields: Mapping[str, str], unmapped_columns: Collection[str], rows: Rows
) -> dict[str, str]:
    """Maps fields to the unmapped columns that have a problem's tests, or names that they need.

    verl's column `extra_info` is read together with its tests, because it may hold code that they
    depend on.
    """
    column_by_field = {known_name(name): name for name in unmapped_columns}
    wanted = {*NAME_COLUMNS, "prelude"}
    if fields.keys().isdisjoint(("tests", "test_code")):
        wanted |= {*TEST_COLUMNS, "entry_point"}
    filled = {
        name for name, column in column_by_field.items() if any(row.get(column) for row in rows)
    }
    if (filled | fields.keys()).isdisjoint(TEST_COLUMNS):
        # A column such as `ground_truth` counts only if it holds tests.
        found = next(filter(None, map(column_with_tests, rows)), None)
        if found not in column_by_field:
            return {}
        wanted |= {str(found), "extra_info"}
    if not filled.isdisjoint(VERL_REWARD_COLUMNS):
        wanted.add("extra_info")
    return {
        name: column for name, column in column_by_field.items() if name in wanted - fields.keys()
    }


def _extra_columns(
    entry: Entry, fields: Mapping[str, str], unmapped_columns: Collection[str]
) -> dict[str, str]:
    """Maps a problem's optional fields to the unmapped columns that could supply them. The question
    and the mapped `fields` are left out."""
    # An adapter's `shapes` are the layouts of rows that it accepts.
    optional = {name for shape in ADAPTERS[entry.adapter].shapes for name in shape.optional}
    missing_fields = [
        name
        for name in (*Problem.model_fields, TOOLS, FUNCTIONS)
        if name in optional and name not in _QUESTION_FIELDS and name not in fields
    ]
    columns = {name: name for name in missing_fields if name in unmapped_columns}
    # The column `task_id` may stand in for a missing `problem_id`.
    if "problem_id" in missing_fields and FALLBACK_ID_COLUMN in unmapped_columns:
        columns.setdefault("problem_id", FALLBACK_ID_COLUMN)
    return columns


def _count_usable(entry: Entry, rows: Rows) -> int:
    """Counts the `rows` that give a problem or a conversation. Returns 0 if the entry reads the
    ids from an unmapped column, and two different questions get the same id."""
    count = 0
    question_by_id = dict[tuple[Any, Any], Any]()
    for row in rows:
        with suppress(InputError):
            adapted = entry.adapt(row, "", strict=True)
            problem = adapted.problem
            if isinstance(problem, LeftOut):
                if not isinstance(adapted.conversation, LeftOut):
                    count += 1
                continue
            count += 1
            question = [problem.get(name) for name in sorted(_QUESTION_FIELDS)]
            key = problem["problem_id"], problem.get("language")
            has_unmapped_ids = "problem_id" in entry.by_name
            if has_unmapped_ids and question_by_id.setdefault(key, question) != question:
                return 0
    return count


def _mapped_only_entry(
    location: str, fields: Mapping[str, str], rows: Rows, has_tests: bool
) -> Entry:
    """Returns an entry that reads only the mapped `fields`. If one of `rows` has an answer, the
    entry's default purpose is SFT. `has_tests` says that unmapped columns hold tests."""
    has_answers = False
    if "messages" in fields:
        with suppress(InputError):  # The error is raised again when the rows are read.
            values = (value_at(row, fields["messages"], location) for row in rows)
            has_answers = any(is_answered(read_turns(value, location)) for value in values)
    is_tested_question = has_tests and fields.keys() == {"messages"} and not has_answers
    if fields.keys() & {"answer", "score"}:
        adapter = "instruction"
    elif fields.keys() <= {"messages", "text", TOOLS, FUNCTIONS} and not is_tested_question:
        adapter = "chat"
    else:
        adapter = "problem"
    # `uses` lists what the data can be prepared as. The first is the default.
    uses = ["sft"] if adapter != "problem" else ["problems", "sft"]
    if adapter == "problem" and has_answers:
        uses = ["sft", "problems"]
    try:
        return Entry(
            name="own",
            origin=Origin(path=location),
            splits={"rows": Split(used_for="train")},
            licence="",
            languages=[],
            uses=uses,
            adapter=adapter,
            fields=dict(fields),
        )
    except ValidationError as error:
        raise InputError(f"--map: {first_fault(error)}") from None
