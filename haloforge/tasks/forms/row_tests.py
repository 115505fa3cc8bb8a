"""Finds the tests among the columns of a row, together with the names that they need.

A data set may spread its tests over several columns, such as `inputs`, `outputs` and `func_name`.
`cases.py` converts the tests that are found here to the fields of a problem.

A problem without tests rewards any program that compiles. A row's tests must therefore be read, or
the row must be refused, which `require_tests_read` ensures.
"""

import re
from collections.abc import Mapping
from typing import Any

from haloforge.errors import InputError
from haloforge.schema import Problem
from haloforge.tasks.attachments import implied_judge, typed_signature
from haloforge.tasks.columns import VERL_REWARD_COLUMNS
from haloforge.tasks.conversations import QUESTION_AND_ANSWER_COLUMNS
from haloforge.tasks.forms.adapter import unfenced
from haloforge.tasks.forms.cases import (
    COLUMNS,
    INPUTS,
    NAME_COLUMNS,
    OUTPUTS,
    function_in_metadata,
    has_native_test_format,
    judge_fields,
)
from haloforge.tasks.forms.verl import shared_code
from haloforge.tasks.literals import unpacked
from haloforge.verify.extraction.extract import names_called

MAY_BE_SOLUTIONS = ("ground_truth", "answer")
"""The columns that hold tests in some data sets, and a solution in others."""
READ_IF_TESTS = ("ground_truth", "verification_info", "verifier_metadata")
"""The columns that are read as tests if their content is tests."""
TEST_COLUMNS = frozenset({"tests", "test_code", *COLUMNS, *VERL_REWARD_COLUMNS} - {"fn_name"})
"""The columns that are always read as tests."""
_SIGN_OF_TESTS = re.compile(r"\bassert|\bdef test|\bdef check\(")
"""Code counts as a test only if it asserts something, or defines `test...` or `check`."""
_TOP_LEVEL_TEST = re.compile(
    r"^assert(?:[.(_]| .*[(=])"  # An assert, but not a sentence that begins with the word.
    r"|^(?:def (?:test|check\()|class \w*Test|class .*TestCase\b)"
    r"|^(?:for|with) .*\n\s+assert\b",
    re.M,
)
"""Matches a test, but not a solution that has an `assert` inside a function."""
_NAMES_OF_TESTS = re.compile(
    r"(unit_?)?tests|test_?(cases|code|list)|assert(s|_code|_case)|input_output", re.I
)
"""Matches the name of a column, or of a key inside one, that only tests have."""
_INSPECTED_ELEMENTS = 5


def is_test_code(column: str, code: str) -> bool:
    """Returns whether the code in a column consists of tests, and not of something else."""
    if not _SIGN_OF_TESTS.search(code):
        return False
    return column not in MAY_BE_SOLUTIONS or _tests_other_code(code)


def _tests_other_code(code: str) -> bool:
    """Returns whether code tests something that it does not define, unlike a solution that checks
    its input or ends with a few asserts."""
    if not _TOP_LEVEL_TEST.search(code):
        return False
    code = unfenced(code).lstrip()
    try:
        names = [*names_called(code, None, "function"), *names_called(code, None, "pytest")]
    except ValueError:  # This is broken tests, tests in another language, or prose with code.
        return code.startswith(("import ", "from ")) or bool(_TOP_LEVEL_TEST.match(code))
    return bool(names) or "def check(" in code


def column_with_tests(row: Mapping[str, Any]) -> str | None:
    """Returns a column such as `ground_truth` if its content can be read as tests."""
    for column in READ_IF_TESTS:
        try:
            fields = judge_fields(row.get(column), "", default_function(row), typed_signature(row))
        except ValueError:
            continue
        code = fields.get("test_code")
        if fields and (code is None or is_test_code(column, str(code))):
            return column
    return None


def with_tests_found(row: dict[str, Any]) -> dict[str, Any]:
    """Renames a column such as `ground_truth` to `test_cases`, if it has the row's only tests. The
    code that they share with solutions moves from `extra_info` to `prelude`."""
    has_tests = any(row.get(name) for name in TEST_COLUMNS)
    if has_tests or row.keys().isdisjoint(READ_IF_TESTS):
        return row
    column = column_with_tests(row)
    if column is None:
        return row
    others = {name: row[name] for name in row if name not in (column, "tests", "extra_info")}
    if prefix := shared_code(unpacked(row.get("extra_info"))):
        others["prelude"] = joined_preludes(row.get("prelude"), prefix)
    return {**others, "test_cases": row[column]}


def with_tests_gathered(row: dict[str, Any]) -> dict[str, Any]:
    """Moves a row's tests into the one column `tests`, with the names of what they call."""
    fields = {name: row[name] for name in row if name not in NAME_COLUMNS}
    if "tests" in row:
        return {**fields, "tests": with_function_named(row["tests"], row)}
    if row.keys().isdisjoint(COLUMNS):
        return fields
    tests = {name: row[name] for name in row if name in COLUMNS} | called_names(row)
    return {**{name: fields[name] for name in fields if name not in COLUMNS}, "tests": tests}


def called_names(row: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the names of the function that a row's tests call and of its class, under the keys of
    NAME_COLUMNS."""
    names = {name: row[name] for name in NAME_COLUMNS if row.get(name)}
    if names.keys() - {"class_name"}:
        return names
    function = function_in_metadata(row)
    return {**names, "fn_name": function} if function else {}


def unread_tests_column(row: Mapping[str, Any]) -> str | None:
    """Returns a column that seems to hold tests, of a row whose problem has turned out to have
    none. Returns None if there is no such column, or if the row names its judge."""
    if implied_judge(row):
        return None
    known = {*Problem.model_fields, *QUESTION_AND_ANSWER_COLUMNS} - {"metadata"}
    return _path_to_tests({name: row[name] for name in row if name not in known})


def _path_to_tests(fields: Mapping[str, Any]) -> str | None:
    """Returns the name of a field that seems to hold tests, whether or not they can be read. For a
    nested field, it is a path such as `info.tests`."""
    for name, cell in fields.items():
        may_be_json = isinstance(cell, str) and cell.lstrip().startswith(("[", "{"))
        value = unpacked(cell) if may_be_json else cell
        if not (isinstance(value, str | list | dict) and value):
            continue
        if _NAMES_OF_TESTS.fullmatch(str(name)) or _looks_like_tests(value):
            return name
        if isinstance(value, dict) and (path := _path_to_tests(value)):
            return f"{name}.{path}"
    return None


def _looks_like_tests(value: Any) -> bool:
    """Returns whether a value is test code, inputs with their outputs, or a list of either."""
    if isinstance(value, str):
        return _tests_other_code(value)
    if isinstance(value, dict):
        # An object such as `{"input": 3, "output": 5}` more likely counts tokens.
        return _has_input_and_output(value) and any(isinstance(x, list) for x in value.values())
    return any(
        _has_input_and_output(each) or _path_to_tests(each)
        if isinstance(each, dict)
        else isinstance(each, str) and _tests_other_code(each)
        for each in value[:_INSPECTED_ELEMENTS]
    )


def _has_input_and_output(test: dict[str, Any]) -> bool:
    has_output = not test.keys().isdisjoint((*OUTPUTS, "expected"))
    return has_output and not test.keys().isdisjoint((*INPUTS, "args"))


def require_tests_read(row: Mapping[str, Any], place: str) -> None:
    """Raises InputError if a row whose problem has no tests has a column that seems to hold
    some."""
    if column := unread_tests_column(row):
        raise unread_tests_error(column, place)


def unread_tests_error(column: str, place: str) -> InputError:
    return InputError(
        f"field '{column}' is not read, although it may hold the tests; rename it to "
        f"'tests', or convert the file with `halo-forge data prepare --map tests={column}`",
        place=place,
    )


def with_function_named(tests: Any, row: Mapping[str, Any]) -> Any:
    """Returns `tests` together with the row's columns that name the function under test, if the row
    has such columns."""
    names = called_names(row)
    if not names or has_native_test_format(tests):
        return tests
    return {**names, "test_cases": tests}


def default_function(row: Mapping[str, Any]) -> str:
    """Returns the function for tests that are marked as calls but name none. It is the row's
    `entry_point`, or as in LiveCodeBench the `func_name` in its `metadata`."""
    return str(row.get("entry_point") or function_in_metadata(row))


def with_test_fields(fields: Mapping[str, Any], test_fields: Mapping[str, Any]) -> dict[str, Any]:
    """Returns a problem's `fields` together with the fields that its tests were converted to. The
    problem's own limits take precedence, and both preludes are kept."""
    merged = {**fields, **test_fields}
    if "limits" in fields:
        merged["limits"] = fields["limits"]
    if fields.get("prelude") and test_fields.get("prelude"):
        merged["prelude"] = joined_preludes(fields["prelude"], test_fields["prelude"])
    return merged


def joined_preludes(*preludes: str | None) -> str:
    """Joins pieces of code that are all to run before a solution. Empty ones are skipped."""
    return "\n".join(str(prelude) for prelude in preludes if prelude)
