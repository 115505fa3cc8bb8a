"""Handles the fields of a row that attach a project or a database to its problem.

These fields decide the judge if the row names none. Their paths are relative to the file of rows,
and are made absolute here. The prompt is extended with a database's schema, or with the list of
files to write.

The judge `project` runs a project's tests on the files that the model writes, and
`patch` runs them after its edits.
"""

import json
import os
import re
import shlex
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

from haloforge.errors import InputError
from haloforge.schema import PATCH_FIELDS, PROJECT_FIELDS
from haloforge.store.storage import split_address_options, within
from haloforge.tasks.literals import unpacked
from haloforge.verify.extraction.answer_files import as_completion
from haloforge.verify.kinds import judge_named
from haloforge.verify.project.archives import is_archive
from haloforge.verify.project.commands import runner_of
from haloforge.verify.sql.databases import is_script, schema_of
from haloforge.verify.storage.snapshots import is_snapshot
from haloforge.verify.toolchains import language_of

_AMBIGUOUS_FIELDS = {
    "project": {"project", "files", "placeholder", "function", "permissions"},
    "sql": {"database", "expected_rows"},
    "patch": {"project", "files", "function", "permissions", *PATCH_FIELDS},
    "calls": {"signature"},
}
"""Maps a judge to the fields that it reads and that data sets also use as names of unrelated
columns."""
AMBIGUOUS_COLUMNS = frozenset({"environment", "metadata"}.union(*_AMBIGUOUS_FIELDS.values()))
"""The fields of a problem whose names data sets also use for unrelated columns."""
_TEST_COLUMNS = ("tests", "test_cases", "input_output", "public_tests")
_PLACE = re.compile(r"(.*), (?:line|row) \d+")
"""Matches the place of a row, such as `data.jsonl, line 7`. The group is the file."""
_LANGUAGE_BY_SUFFIX = {
    ".py": "python",
    ".rs": "rust",
    ".go": "go",
    ".java": "java",
    ".ts": "typescript",
}
_LANGUAGE_BY_SUFFIX |= dict.fromkeys((".js", ".mjs", ".cjs"), "javascript")
_LANGUAGE_BY_SUFFIX |= dict.fromkeys((".cpp", ".cc", ".cxx", ".h", ".hpp"), "cpp") | {".c": "c"}
SHOWN_SCHEMA = re.compile(
    r"\AThe SQLite database has this schema:\n\n```sql\n(?P<schema>.*?)\n```\n\n", re.S
)
"""Matches the schema that `_with_database` puts at the start of a prompt."""
DATABASE_FOLDERS = (
    "database",
    "test_database",
    "databases",
    "dev_databases",
    "train_databases",
    ".",
)
"""The folders in which the archives of Spider and BIRD keep their databases."""
QUERY_COLUMNS = ("query", "sql", "SQL", "gold_sql")
"""The columns in which text-to-SQL data sets keep the correct query."""
_DATABASE_FILE = re.compile(r"(?i)\.(?:sqlite3?|db3?|sql)\Z")
"""Matches the ending of a database's file name, such as `.sqlite` or `.db`."""
_ASK_FOR_FILES = "Answer with these files, each in a code block after a line with its path: "


def has_foreign_tests(row: Mapping[str, Any]) -> bool:
    """Returns whether a row has test code, and a language in which that cannot be Python."""
    language = language_of(str(row.get("language") or "")) or "python"
    return bool(row.get("test_code")) and language not in ("python", "sql")


def implied_judge(row: Mapping[str, Any]) -> str | None:
    """Returns the judge that a row names. If it names none, returns `calls`, `patch`, `project`,
    `program` or `sql` if the row has that judge's fields, and otherwise None."""
    if row.get("judge"):
        return str(row["judge"])
    if row.get("signature") and not row.get("test_code") and _has_typed_calls(row):
        return "calls"
    # A `commit` alone is not enough to tell judge `patch` from judge `project`.
    if row.get("test_command") and any(row.get(name) for name in {*PATCH_FIELDS} - {"commit"}):
        return "patch"
    has_files = row.get("test_code") and isinstance(row.get("files"), dict) and row["files"]
    if row.get("test_command") or row.get("solution_files") or has_files:
        return "project"
    if has_foreign_tests(row):
        return "program"
    has_tests = row.get("tests") or row.get("test_code")
    is_sql = str(row.get("language") or "sql").lower() in ("sql", "sqlite")
    if not is_sql or has_tests:
        return None
    database = str(row.get("database") or "")
    if not database:
        return None
    is_database = is_script(database) or _DATABASE_FILE.search(database)
    # A `database` that is neither a script nor a database file may be an unrelated column, unless
    # the row has a reference.
    return "sql" if row.get("reference") or is_database else None


def _has_typed_calls(row: Mapping[str, Any]) -> bool:
    """Returns whether the tests of a row with a `signature` are calls of that function."""
    signature = str(row["signature"])
    is_python = language_of(str(row.get("language") or "python")) == "python"
    if not is_python and signature.startswith("def "):
        return True
    # Data sets have unrelated columns of this name too, so here the tests must look like calls.
    if "(" not in signature:
        return False
    tests = next((row[name] for name in _TEST_COLUMNS if row.get(name) is not None), row)
    tests = unpacked(tests)
    first = tests[0] if isinstance(tests, list) and tests else tests
    if not isinstance(first, Mapping):
        return False
    # Python tests that name their function are judged without a signature.
    names = ("fn_name", "func_name", "function_name", "method_name")
    if is_python and any(row.get(name) or first.get(name) for name in names):
        return False
    inputs = unpacked(first.get("inputs"))
    if first is tests and isinstance(inputs, list) and inputs:  # These are the inputs of all tests.
        inputs = inputs[0]
    arguments = first.get("input", first.get("in", inputs))
    return isinstance(arguments, list | tuple | Mapping)


def given_code_fields(row: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the fields with the code that the model had to continue, if the row's judge reads
    them. They decide whether imports are supplied."""
    judge = judge_named(implied_judge(row))
    names = ("starter_code", "answer_start") if judge.has_call_tests or judge.appends_tests else ()
    return {name: row[name] for name in names if row.get(name) and row.get("language")}


def typed_signature(row: Mapping[str, Any]) -> str | None:
    """Returns the signature in a row of judge `calls`, or an empty string if it is missing. Returns
    None for the rows of other judges."""
    return str(row.get("signature") or "") if implied_judge(row) == "calls" else None


def with_query_as_reference(row: dict[str, Any]) -> dict[str, Any]:
    """Returns a row of judge `sql` with its query moved to `reference` from a column such as `sql`,
    and its `question` moved to `prompt`. Other rows are returned unchanged."""
    if row.get("reference") or implied_judge(row) != "sql":
        return row
    query_column = next((name for name in QUERY_COLUMNS if isinstance(row.get(name), str)), None)
    if not query_column and "expected_rows" not in row:
        return row
    renames = {} if "prompt" in row else {"question": "prompt"}
    if query_column:
        renames[query_column] = "reference"
    return {renames.get(key, key): value for key, value in row.items() if key != "reference"}


def foreign_columns(row: Mapping[str, Any]) -> set[str]:
    """Returns the row's columns that are named like a field of `Problem`, but are to be ignored
    because the row's judge does not read that field."""
    read_by_judge = _AMBIGUOUS_FIELDS.get(implied_judge(row) or "", set())
    names = (AMBIGUOUS_COLUMNS - {"metadata"} - read_by_judge) & row.keys()
    # A reference query is more informative than its result, so `expected_rows` is then ignored.
    if row.get("reference") or row.get("test_code"):
        names |= row.keys() & {"expected_rows"}
    # An `environment` that is a string is the problem's own field, so it is not ignored.
    return {name for name in names if name != "environment" or not isinstance(row[name], str)}


def relative_field(row: Mapping[str, Any]) -> str | None:
    """Returns the name of the field in which a row gives its project or database as a relative
    path, or None if there is no such field."""
    path_field_by_judge = {"project": "project", "patch": "project", "sql": "database"}
    name = path_field_by_judge.get(implied_judge(row) or "")
    path = row.get(name or "")
    if not isinstance(path, str) or is_script(path) or is_snapshot(path) or "://" in path:
        return None
    return None if Path(path).expanduser().is_absolute() else name


def database_by_id(row: Mapping[str, Any], folder: Path) -> Path | None:
    """Returns the database file that a row of Spider or BIRD names in `db_id`, or None if it is not
    found. `folder` is the folder of the file that contains the row."""
    name = row.get("db_id")
    named_folder = row.get("databases")
    subfolders = [str(named_folder)] if named_folder else DATABASE_FOLDERS
    paths = (folder / subfolder / f"{name}/{name}.sqlite" for subfolder in subfolders)
    return next(filter(Path.is_file, paths), None) if name else None


def moved_line(line: str, source: Path, target: Path) -> str:
    """Rewrites the relative path in a JSON line that moves from a file in the folder `source` to a
    file in the folder `target`, so that it still names the same project or database."""
    if source == target or not any(f'"{key}"' in line for key in ("project", "database", "db_id")):
        return line
    row = json.loads(line)
    name = relative_field(row)
    # A row that names its database by `db_id` gets the field `databases`, the folder to search.
    if name is None and (database := database_by_id(row, source)):
        name = "databases"
        row["databases"] = database.parents[1].absolute()
    if name is None:
        return line
    path = os.path.relpath((source / row[name]).resolve(), target.resolve())
    return json.dumps({**row, name: path}, ensure_ascii=False)


def folder_of(place: str) -> Path:
    """Returns the folder of the file that `place` names, or the current folder if `place` names no
    local file."""
    place_match = _PLACE.fullmatch(place)
    if place_match and "://" not in place:
        return Path(place_match[1]).absolute().parent
    return Path.cwd()


def with_attachments(row: dict[str, Any], place: str) -> dict[str, Any]:
    """Returns `row` with absolute paths, and with a prompt that shows the database's schema or asks
    for the project's files. Raises an InputError that names `place`."""
    try:
        if row.get("judge") == "sql" and isinstance(row.get("database"), str):
            return _with_database(row, place)
        return _with_project(row, place) if row.keys() & {*PROJECT_FIELDS} else row
    except InputError as error:
        raise InputError(f"{error}", place=place) from None


def _with_database(row: dict[str, Any], place: str) -> dict[str, Any]:
    """Makes the path of a row's database absolute, and puts its schema before the question."""
    database = (
        row["database"] if is_script(row["database"]) else _absolute_path(row["database"], place)
    )
    schema = schema_of(database)
    shown = f"The SQLite database has this schema:\n\n```sql\n{schema}\n```\n\n"
    if "expected_rows" in row:
        row = {**row, "expected_rows": _as_rows(row["expected_rows"])}
    row = {**row, "database": database}
    return _with_question_extended(row, unless_present=schema, before=shown)


def _as_rows(value: Any) -> list[list[Any]] | None:
    """Converts the value of `expected_rows` to a list of rows. The value may be a list of rows, a
    single column or a single value, and a list may be given as text."""
    if value is None or (isinstance(value, str) and not value):
        return None
    if isinstance(value, str) and value.lstrip().startswith("["):
        value = unpacked(value)
        if not isinstance(value, list):
            raise InputError(
                f"field 'expected_rows': the text {value!r:.40} starts like a list, but is not "
                "valid JSON; correct it, or wrap it in a list if it is meant as a single string"
            )
    rows = value if isinstance(value, list | tuple) else [value]
    return [_as_cells(row) for row in rows]


def _as_cells(result_row: Any) -> list[Any]:
    """Returns the cells in a row of a query's result, given as a dict, a list or a single value."""
    if isinstance(result_row, dict):
        return [*result_row.values()]
    if isinstance(result_row, Iterable) and not isinstance(result_row, str):
        return [*result_row]
    return [result_row]


def _with_project(row: dict[str, Any], place: str) -> dict[str, Any]:
    """Normalizes the fields of a row that has a project, and makes the project's path absolute. If
    a completion must write several files, the prompt is extended to list them."""
    row = dict(row)
    if isinstance(row.get("project"), str):
        project = row["project"]
        row["project"] = _archive_address(project, place) or _absolute_path(project, place)
        _require_rows_outside_project(row, place)
    if isinstance(row.get("test_command"), str):
        try:
            row["test_command"] = shlex.split(row["test_command"])
        except ValueError as error:
            raise InputError(f"field 'test_command': {error}") from None
    if isinstance(row.get("solution_files"), str):
        row["solution_files"] = [row["solution_files"]]
    # The completions of judge `patch` are edits, so the prompt needs no list of files to write.
    if judge_named(row.get("judge")).applies_edits:
        return _with_language(row)
    return _with_solution_files(row)


def _require_rows_outside_project(row: dict[str, Any], place: str) -> None:
    """Raises InputError if the file of rows is in the project's folder, unless the row names a
    commit of the project."""
    place_match = _PLACE.fullmatch(place)
    project_folder = Path(row["project"]).resolve()
    if not place_match or row.get("commit"):
        return
    file_of_rows = Path(place_match[1]).resolve()
    if file_of_rows.is_relative_to(project_folder):
        raise InputError(
            "field 'project': the project's folder contains this file of problems, so generated "
            "code could read the reference solutions; move the file out of that folder"
        )


def _with_solution_files(row: dict[str, Any]) -> dict[str, Any]:
    """Sets the `language` and `reference` of a row that lists the files to write, in place. Returns
    the row, with a prompt that names these files if there are several."""
    paths = row.get("solution_files")
    if not (paths and isinstance(paths, list) and all(isinstance(path, str) for path in paths)):
        return row
    language = row.get("language") or _LANGUAGE_BY_SUFFIX.get(Path(paths[0]).suffix)
    row["language"] = language
    # A reference that maps the solution files to their code becomes the text of one completion.
    reference = row.get("reference")
    if isinstance(reference, dict) and reference.keys() == set(paths):
        reference = reference[paths[0]] if len(paths) == 1 else as_completion(reference, language)
    if isinstance(reference, str) and language:
        row["reference"] = {language: reference}
    if len(paths) == 1:
        return row
    return _with_question_extended(
        row, unless_present=_ASK_FOR_FILES, after=f"\n\n{_ASK_FOR_FILES}{', '.join(paths)}"
    )


def _with_language(row: dict[str, Any]) -> dict[str, Any]:
    """Fills in the language of a row of judge `patch`, from its reference or else from its test
    runner. A reference that is plain text is stored under that language."""
    command = row.get("test_command")
    reference = row.get("reference")
    language = row.get("language")
    if not language and isinstance(reference, dict):
        language = next(iter(reference), None)  # The keys of a reference are languages.
    if not language and command and isinstance(command, list):
        words = [*map(str, command)]
        # Only the project's package.json, which is not read here, names the runner behind npm.
        language = "javascript" if "npm" in words else runner_of(words, tree={})[0].language
    completed = {**row, "language": language or None}
    if isinstance(reference, str):
        completed["reference"] = {language or "": reference}
    return completed


def _archive_address(path: str, place: str) -> str | None:
    """Returns the address of a project's archive in object storage, or None if the archive is not
    there. `path` is either such an address, or is relative to a file of rows in object storage."""
    place_match = _PLACE.fullmatch(place)
    if not is_archive(path) or Path(path).expanduser().is_absolute():
        return None
    if "://" in path:
        return path
    if not (place_match and "://" in place_match[1]):
        return None
    # An address may end with options after a `?`, which the archive's address needs too.
    address, options = split_address_options(place_match[1])
    return within(address.rpartition("/")[0] + options, [path])[0]


def _absolute_path(path: str, place: str) -> str:
    """Resolves `path` against the folder of the file that `place` names. The path of a stored
    snapshot is returned unchanged."""
    if "://" in path:
        raise InputError(
            f"{path}: expected a path on this machine, not an address; download the project or "
            "database, and give its path"
        )
    return path if is_snapshot(path) else str(folder_of(place) / Path(path).expanduser())


def _with_question_extended(
    row: dict[str, Any], unless_present: str, before: str = "", after: str = ""
) -> dict[str, Any]:
    """Returns `row` with `before` and `after` added around its question, unless the prompt already
    contains the text `unless_present`, apart from white space."""
    turns: Any = [{"content": row["prompt"]}] if "prompt" in row else row.get("messages")
    try:
        text = " ".join(turn["content"] for turn in turns)
        last = turns[-1]
    except (LookupError, TypeError):
        # The row has a `prefix` instead of turns, or its turns are invalid and the caller reports
        # that.
        return row
    if not text.strip() or " ".join(unless_present.split()) in " ".join(text.split()):
        return row
    question = f"{before}{last['content'].strip()}{after}"
    if "prompt" in row:
        return {**row, "prompt": question}
    return {**row, "messages": [*row["messages"][:-1], {**last, "content": question}]}
