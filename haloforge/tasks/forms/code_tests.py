"""Converts tests that are Python code, in the wrappers that data sets put around it.

Each function in `_FORMS` reads one form. It returns the fields of a problem, such as `judge` and
`test_code`, or None if the tests have another form.
"""

import ast
import re
from collections.abc import Callable
from typing import Any

from haloforge.languages.python_parser import parse_module
from haloforge.schema import UNPARSED
from haloforge.tasks.packed_tests import is_packed

Fields = dict[str, Any]
_CODE_R1_JUDGES = {"functional": "function", "pytest": "pytest"}
"""Maps Code-R1's names for tests that are Python code to the judges that run them."""
_CODE_KEYS = ("test_code", "assert_code", "test")
"""The keys under which Skywork-OR1, ROLL and NeMo Gym keep test code."""
_IMPORTS_SOLUTION = re.compile(r"^\s*(from|import)\s+(solution|main)\b", re.M)
"""Matches an import of the program under test, such as `from solution import add`."""
_PYTHON_START = re.compile(r"\s*((assert|def|class|import|from)\b|@|# |[A-Za-z_]\w*\s*=)")
"""Matches the start of Python code: a keyword, a decorator, a comment or an assignment."""
_LATER_ASSERT = re.compile(r"\n[ \t]*assert\b")
"""Matches a line that begins with `assert`, which JSON cannot have."""


def is_python(tests: Any) -> bool:
    """Returns whether `tests` is a text of Python code, as opposed to JSON."""
    # Packed tests are compressed and encoded in base 64, as in LiveCodeBench. Their padding `=`
    # could be mistaken for an assignment.
    if not isinstance(tests, str) or is_packed(tests):
        return False
    return bool(_PYTHON_START.match(tests) or _LATER_ASSERT.search(tests))


def code_fields(tests: Any) -> Fields | None:
    """Returns the fields of a problem with these tests, or None if they are not code. Raises
    ValueError for code that cannot be run as tests."""
    return next(filter(None, (form(tests) for form in _FORMS)), None)


def _plain_code(tests: Any) -> Fields | None:
    if not is_python(tests):
        return None
    judge = "pytest" if _IMPORTS_SOLUTION.search(tests) else "function"
    return {"judge": judge, "test_code": tests}


def _code_r1(tests: Any) -> Fields | None:
    """Reads `{"functional": code}` or `{"pytest": code}`."""
    for key, judge_name in _CODE_R1_JUDGES.items():
        if isinstance(tests, dict) and tests.get(key):
            return {"judge": judge_name, "test_code": tests[key]}
    return None


def _assert_case(tests: Any) -> Fields | None:
    """Reads verl's `{"assert_case": [code, ...]}`, which verl's sandbox runs after the program."""
    if not (isinstance(tests, dict) and any(tests.get("assert_case") or ())):
        return None
    cases = tests["assert_case"]
    cases = [cases] if isinstance(cases, str) else cases
    inputs_and_outputs = [each for name in ("inputs", "outputs") for each in tests.get(name) or ()]
    is_code = all(isinstance(case, str) for case in cases)
    if not is_code:
        raise ValueError("expected 'assert_case' to be Python code, as a string or a list of them")
    if any(str(each or "").strip() for each in inputs_and_outputs):
        raise ValueError(
            "the row has two kinds of tests ('assert_case', and 'inputs' with 'outputs'); keep one"
        )
    return {"judge": "function", "test_code": "\n".join(cases)}


def _code_with_imports(tests: Any) -> Fields | None:
    """Reads `{"test_code": code}`, as in Skywork-OR1. It may have an `entry_point`, and code in
    `import_prefix` that runs before the solution."""
    if not isinstance(tests, dict):
        return None
    code = next((tests[key] for key in _CODE_KEYS if tests.get(key)), None)
    if not isinstance(code, str) or tests.get("inputs") or tests.get("input"):
        return None
    if other := next((key for key in tests if str(key).startswith(("private", "hidden"))), None):
        raise ValueError(
            f"this field holds test code, and the row also has tests in '{other}'; merge them, or "
            "remove one"
        )
    if "assert_code" in tests and "{response}" in code:
        raise ValueError(
            "'assert_code' uses {response}, so it tests the text of the model's reply, but only "
            "tests that run a program are supported; remove this row"
        )
    optional = {"entry_point": tests.get("entry_point"), "prelude": tests.get("import_prefix")}
    given = {name: value for name, value in optional.items() if value}
    return {"judge": "function", "test_code": code, **given}


def _list_of_code(tests: Any) -> Fields | None:
    """Reads a list of asserts, as in MBPP, or of objects with `assert_code`, as in ROLL."""
    if not (tests and isinstance(tests, list)):
        return None
    # Lines without an assert, such as imports, may prepare for the others.
    has_assert = any(isinstance(test, str) and "assert" in test for test in tests)
    parts = []
    for test in tests:
        is_test_code = has_assert and is_python(test)
        is_assert = isinstance(test, str) and test.lstrip().startswith("assert")
        part = {"test_code": test} if is_test_code or is_assert else _code_with_imports(test)
        if part is None:
            return None
        parts.append(part)
    if len({(str(part.get("entry_point")), str(part.get("prelude"))) for part in parts}) > 1:
        raise ValueError("expected all tests to have the same 'entry_point' and 'import_prefix'")
    code = _as_one_file([part["test_code"] for part in parts])
    return {**parts[0], "judge": "function", "test_code": code}


def _as_one_file(pieces: list[str]) -> str:
    """Joins pieces of test code that a data set runs separately. A test function whose name is
    taken is renamed, because it would replace the earlier one. Raises ValueError if two pieces
    define any other function or class differently."""
    earlier: dict[str, str] = {}
    renamed = []
    for number, piece in enumerate(pieces, 1):
        for name, definition in _definitions_in(piece).items():
            if earlier.setdefault(name, definition) == definition:
                continue
            if not name.lower().startswith("test"):
                raise ValueError(f"two tests define '{name}' differently; rename one of them")
            piece = re.sub(rf"\b{name}\b", f"{name}_in_test_{number}", piece)
        renamed.append(piece)
    return "\n".join(renamed)


def _definitions_in(code: str) -> dict[str, str]:
    """Returns the source of each top-level function and class in `code`. Code that does not parse
    has none, and is reported when the problem is validated."""
    try:
        statements = parse_module(code).body
    except UNPARSED:
        return {}
    kinds = (ast.FunctionDef, ast.AsyncFunctionDef, ast.ClassDef)
    return {each.name: ast.unparse(each) for each in statements if isinstance(each, kinds)}


_FORMS: tuple[Callable[[Any], Fields | None], ...] = (
    _plain_code,
    _code_r1,
    _assert_case,
    _code_with_imports,
    _list_of_code,
)
