"""Converts the rows of another trainer's data set to problems, and judges completions for them.

The reward functions for trainers such as TRL and verl use this module.

A trivial program compiles, but prints nothing or ignores its input. It gets no reward, because it
would exploit problems that only check compilation.
"""

import warnings
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from haloforge.api import JudgeSettings, problem_of, score
from haloforge.errors import InputError
from haloforge.schema import UNSCORED, Problem, Verdict
from haloforge.store.judged import FAULTLESS_OUTCOMES, is_solved
from haloforge.tasks.attachments import given_code_fields, implied_judge, typed_signature
from haloforge.tasks.forms import native
from haloforge.tasks.forms.cases import COLUMNS, PARTS, SHOWN, judge_fields
from haloforge.tasks.forms.code_tests import code_fields
from haloforge.tasks.forms.row_tests import (
    MAY_BE_SOLUTIONS,
    called_names,
    default_function,
    is_test_code,
    joined_preludes,
    unread_tests_column,
)
from haloforge.tasks.forms.swe_bench import is_swe_task
from haloforge.tasks.forms.verl import function_named_in, shared_code
from haloforge.tasks.layouts import with_known_columns
from haloforge.tasks.literals import unpacked
from haloforge.tasks.samples import JUDGED
from haloforge.tasks.task import Task
from haloforge.verify.converted_calls import matching_entry_point
from haloforge.verify.extraction.extract import Wanted, extract
from haloforge.verify.kinds import judge_named

# Data sets name their tests in many ways. These columns always hold tests.
_UNAMBIGUOUS_COLUMNS = ("test_list", "testcases", "unit_tests", "asserts")
TEST_COLUMNS = (
    *_UNAMBIGUOUS_COLUMNS,
    *("verification_info", "verifier_metadata", "reward_model", "reward_spec", "test"),
    *MAY_BE_SOLUTIONS,
)
"""The columns in which tests are looked for, in this order, if a row has no `tests` column."""
# Columns such as `answer` need not hold tests, so it is no error if they cannot be read as tests.
_AMBIGUOUS_COLUMNS = {*TEST_COLUMNS, "inputs", "outputs", "fn_name"}.difference(
    _UNAMBIGUOUS_COLUMNS
)
# These columns hold code that must run before the tests, as in MBPP.
_SETUP_COLUMNS = ("test_imports", "test_setup_code")
# These columns hold further tests, such as `private_tests` beside `tests`.
_GROUP_COLUMNS = {f"{part}_tests" for part in PARTS}
_warned: set[str] = set()


class Judged(NamedTuple):
    """The result of judging one completion."""

    verdict: Verdict
    trivial: bool
    """Whether the program passed all checks but is too trivial to solve anything or be rewarded."""

    @property
    def reward(self) -> float:
        """The graded reward, from 0 to 1."""
        return 0.0 if self.trivial else self.verdict.reward

    @property
    def solved(self) -> bool:
        """Whether the program passed its tests or, without tests, compiled and is not trivial."""
        return is_solved(self.verdict.outcome, self.trivial)

    @property
    def is_scored(self) -> bool:
        """Whether the verdict counts. It does not after an infrastructure error, for example."""
        return self.verdict.outcome not in UNSCORED


def problem_in(row: Mapping[str, Any]) -> Problem:
    """Converts a data set row to a problem, ignoring the columns that cannot affect a verdict.

    Raises InputError if the tests cannot be read, and warns once if the row has no tests.
    """
    filled = {name: value for name, value in row.items() if _is_filled(value)}
    if is_swe_task(filled):  # A row of SWE-bench or a similar data set has its own conversion.
        return native.problem_in(filled, f"task {filled['instance_id']}")
    filled = with_known_columns(function_named_in(unpacked(filled.get("extra_info"))) | filled)
    # Keep only the fields of a `Problem` that can affect a verdict.
    fields = {name: filled[name] for name in filled.keys() & JUDGED - {"date"}}
    fields |= given_code_fields(filled)
    # A judge that applies edits to a project also reads the reference solution.
    if "reference" in filled and judge_named(implied_judge(filled)).applies_edits:
        fields["reference"] = filled["reference"]
    if "prefix" in fields:  # A prefix is code for the model to continue, and replaces the prompt.
        fields.pop("prompt", None)
    if not fields.keys() & {"tests", "test_code"}:
        fields |= _tests_in(filled)
    elif "tests" in fields and (groups := filled.keys() & _GROUP_COLUMNS):
        fields["tests"] = _joined_tests(fields["tests"], {name: filled[name] for name in groups})
    if "tests" in fields:
        fields |= called_names(filled)
    if prefix := shared_code(unpacked(filled.get("extra_info"))):
        fields["prelude"] = joined_preludes(fields.get("prelude"), prefix)
    entry_point = fields.pop("entry_point", None)
    problem = problem_of(fields, entry_point)
    prompt = problem.prompt or ""
    is_asked_for = entry_point and entry_point != "main" and f"{entry_point}(" in prompt
    if is_asked_for and Task(problem).judge.has_stdio_tests and "judge" not in fields:
        raise InputError(
            f"a row asks for the function '{entry_point}', but its tests would be read as standard "
            "input and output; if they call the function, rename 'entry_point' to 'fn_name', and "
            "otherwise add a column 'judge' with the value 'stdio'"
        )
    if not problem.has_tests and "judge" not in fields:
        if column := unread_tests_column(filled):
            raise InputError(
                f"column '{column}' seems to hold tests, but it would be ignored; rename the "
                "column to 'tests'"
            )
        warn_once(
            "a row has no tests, so its reward says only whether the program compiles, or is None "
            "if TRL's data set has tests; tests are read from 'tests', 'test_code', 'test_cases', "
            f"{', '.join(map(repr, TEST_COLUMNS))}"
        )
    return problem


def warn_once(message: str) -> None:
    """Issues a warning only the first time that `message` is seen.

    The `warnings` module alone would repeat it at every step, because trainers reset its filters.
    """
    if message not in _warned:
        _warned.add(message)
        warnings.warn(f"haloforge: {message}", stacklevel=3)


def judge(
    completions: Sequence[str], problems: Sequence[Problem], settings: JudgeSettings | None
) -> list[Judged]:
    """Judges each completion against its problem, and returns the results in order."""
    problems = [
        _with_matching_entry_point(*pair) for pair in zip(problems, completions, strict=True)
    ]
    verdicts = score(completions, problems, settings=settings)
    # Being trivial matters only for a program in which no check found a fault.
    return [
        Judged(each, bool(each.trivial) and each.outcome in FAULTLESS_OUTCOMES) for each in verdicts
    ]


def _is_filled(value: Any) -> bool:
    """Returns whether a cell has content. A missing cell holds None, NaN or an empty value."""
    if hasattr(value, "__len__"):
        return len(value) > 0
    return value is not None and value == value  # Only NaN differs from itself.


def _tests_in(row: Mapping[str, Any]) -> dict[str, Any]:
    """Returns a problem's test fields from the first alternative column that holds tests.

    A column with an ambiguous name, such as `answer`, is skipped if it holds something else.
    """
    # `COLUMNS` are the usual columns of tests, and `assert_case` holds tests as assert statements.
    standard_columns = {name: row[name] for name in row if name in (*COLUMNS, "assert_case")}
    candidates = [(name, row[name]) for name in TEST_COLUMNS if name in row]
    if standard_columns:
        # Columns such as `inputs` and `outputs` describe the tests jointly, and are tried first.
        first_name = next(iter(standard_columns))
        standard_columns |= called_names(row)
        candidates.insert(0, (first_name, standard_columns))
    for name, tests in candidates:
        tests = tests.tolist() if hasattr(tests, "tolist") else tests
        # `judge_fields` converts tests of any known form to a problem's fields. Its second
        # argument, the problem's statement, is not needed here.
        try:
            fields = judge_fields(tests, "", default_function(row), typed_signature(row))
        except ValueError as error:
            # With `assert_case` or `outputs`, even ambiguous columns such as `inputs` mean tests.
            are_tests = "assert_case" in row or ("outputs" in row and tests is standard_columns)
            may_hold_other_data = name in _AMBIGUOUS_COLUMNS and not are_tests
            if may_hold_other_data:
                continue
            raise InputError(f"column '{name}': {error}") from None
        code = fields.get("test_code")
        if code is None and fields:  # The tests are inputs and outputs, and not code.
            return {"tests": tests}
        if code and is_test_code(name, code):
            # The tests are returned unconverted, unless setup code has to be put before them.
            if setup_code := _setup_code(row):
                return {**fields, "test_code": "\n".join([*setup_code, code])}
            return {"tests": tests}
    return {}


def _joined_tests(tests: Any, groups: Mapping[str, Any]) -> Any:
    """Returns a row's `tests` together with the further tests in its columns `groups`."""
    parts = {"test_cases": tests} | {name: groups[name] for name in sorted(groups)}
    try:
        is_code = all(code_fields(part) for part in parts.values())
    except ValueError:  # The caller reports this when it reads the tests.
        return parts
    if not is_code:
        return parts
    # Public code repeats some of the other tests, often under the same names, which would clash.
    kept = [part for name, part in parts.items() if not name.startswith(SHOWN)]
    if len(kept) == 1:
        return tests
    return [piece for part in kept for piece in (part if isinstance(part, list) else [part])]


def _setup_code(row: Mapping[str, Any]) -> list[str]:
    """Returns the code of each setup column. Such a cell holds a string or a list of lines."""
    cells = [row[column] for column in _SETUP_COLUMNS if column in row]
    return [cell if isinstance(cell, str) else "\n".join(cell) for cell in cells]


def _with_matching_entry_point(problem: Problem, completion: str) -> Problem:
    """Returns `problem` with its entry point adjusted to the form that the completion defines.

    The entry point may be a plain function or a method of `class Solution`, because the data sets'
    original judges accept both.
    """
    name = (problem.entry_point or "").removeprefix("Solution().")
    if not Task(problem).judge.calls_entry_point or not name.isidentifier():
        return problem
    answer = extract(completion, "python", Wanted(frozenset({"Solution", name})))
    entry_point = matching_entry_point(problem.entry_point or "", answer.code if answer else "")
    return problem.model_copy(update={"entry_point": entry_point})
