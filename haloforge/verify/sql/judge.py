"""Compares the rows of a query to those of the reference, outside the sandbox in which it ran."""

import functools
import inspect
import json
import re
from collections import Counter
from dataclasses import replace
from pathlib import Path
from typing import Any, NamedTuple

from haloforge.errors import AT_FAULT, InfraError, ProblemFaultError
from haloforge.schema import Outcome, Problem
from haloforge.verify.judges.judgement import Judgement, failure, is_lasting
from haloforge.verify.limits import BoxLimits, run_limits
from haloforge.verify.mirrors import reachable
from haloforge.verify.process import RunResult
from haloforge.verify.sandbox import Sandbox
from haloforge.verify.settings import VerifySettings
from haloforge.verify.snapshots import here
from haloforge.verify.sql import query as in_sandbox
from haloforge.verify.sql.databases import FILE, address_of, is_script
from haloforge.verify.toolchains import PYTHON

DIGITS = 9
"""Significant digits to which real numbers are compared: sums depend on the order of their rows."""
_COMMAND = (*PYTHON, "-c", inspect.getsource(in_sandbox))
_WORDS = re.compile(
    r"""'[^']*'|"[^"]*"|`[^`]*`|\[[^\]]*\]|--[^\n]*|/\*.*?\*/|(?P<word>[()]|\w+)""", re.S
)


class Table(NamedTuple):
    columns: int
    rows: list[tuple[Any, ...]]


def database_folder(problem: Problem) -> Path | None:
    """The folder in which sandboxes find a problem's snapshot of a database; None for a script."""
    assert problem.database
    return None if is_script(problem.database) else reachable(here(problem.database))


def is_ordered(query: str) -> bool:
    """Whether the query orders its result: ORDER BY in a subquery or a window does not."""
    depth = 0
    for word in (match["word"] or "" for match in _WORDS.finditer(query)):
        depth += (word == "(") - (word == ")")
        if depth == 0 and word.lower() == "order":
            return True
    return False


def judge_sql(
    query: str, problem: Problem, sandbox: Sandbox, settings: VerifySettings
) -> Judgement:
    """Passes `query` if it returns the same rows as the reference, each as often, and in the same
    order if the reference orders them. Raises ProblemFaultError if the reference fails."""
    assert problem.database and problem.test_code
    limits, folder = run_limits(settings, problem.limits), database_folder(problem)
    source = (address_of(folder / FILE), "") if folder else (":memory:", problem.database)
    expected, size = _reference(problem.test_code, source, sandbox, limits)
    limits = replace(limits, output_kb=max(limits.output_kb, 2 * size // 1024))
    result = _run(query, source, sandbox, limits)
    outcome, reason = failure(result) or (Outcome.PASSED, "")
    if outcome is Outcome.RUNTIME_ERROR and result.stderr:
        reason = result.stderr.decode(errors="replace").strip()
        outcome = Outcome.COMPILE_ERROR if result.exit_code == in_sandbox.INVALID else outcome
    elif result.clean and (reason := _difference(_table(result), expected, problem.test_code)):
        outcome = Outcome.WRONG_ANSWER
    return Judgement(
        outcome,
        compiled=outcome is not Outcome.COMPILE_ERROR,
        ran=result.clean,
        tests_passed=int(outcome is Outcome.PASSED),
        tests_total=1,
        diagnostics=reason,
        run_ms=result.wall_ms,
        lasting=is_lasting(result, limits.wall_s),
    )


@functools.lru_cache(maxsize=64)
def _reference(
    query: str, source: tuple[str, str], sandbox: Sandbox, limits: BoxLimits
) -> tuple[Table, int]:
    """The reference's rows, and the bytes that they took."""
    result = _run(query, source, sandbox, replace(limits, output_kb=limits.file_mb * 1024))
    if failed := failure(result):
        reason = result.stderr.decode(errors="replace").strip() or failed[1]
        raise ProblemFaultError(f"{AT_FAULT}reference query fails: {reason}")
    return _table(result), len(result.stdout)


def _run(query: str, source: tuple[str, str], sandbox: Sandbox, limits: BoxLimits) -> RunResult:
    request = json.dumps({"query": query, "address": source[0], "script": source[1]})
    result = sandbox.run(_COMMAND, {}, request.encode(), limits)
    if result.exit_code == in_sandbox.BROKEN_DATABASE:
        raise InfraError(f"the database cannot be opened: {result.stderr.decode(errors='replace')}")
    return result


def _table(result: RunResult) -> Table:
    def rounded(text: str) -> float | int:
        number = float(text)
        return int(number) if number.is_integer() else float(f"{number:.{DIGITS}g}")

    columns, *rows = json.loads(
        b"[%s]" % b",".join(result.stdout.splitlines()), parse_float=rounded
    )
    return Table(columns, [*map(tuple, rows)])


def _difference(found: Table, expected: Table, reference: str) -> str:
    """How the rows differ, without the expected values; empty if they do not."""
    if found.columns != expected.columns:
        return f"returned {found.columns} columns instead of {expected.columns}"
    if len(found.rows) != len(expected.rows):
        return f"returned {len(found.rows)} rows instead of {len(expected.rows)}"
    if extra := Counter(found.rows) - Counter(expected.rows):
        return f"returned the row {next(iter(extra))!r:.200}, which is not expected"
    if is_ordered(reference) and found.rows != expected.rows:
        return "returned the right rows in another order"
    return ""
