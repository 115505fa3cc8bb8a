"""Judges a SQL query. The query runs in a sandbox, and its rows are compared to the expected rows
outside the sandbox.

The expected rows come from the problem's reference query, or else from its
`expected_rows`. A `Runner` executes queries in the sandbox. A `Rule` runs a query and
says what is wrong with its result. `RULES` has the rules of the benchmarks Spider and
BIRD, and `Reward` is the default rule, which also compares the queries on small random
copies of the database.
"""

import functools
import time
from dataclasses import replace
from pathlib import Path

from haloforge.sandbox.limits import MIB
from haloforge.sandbox.mirrors import reachable
from haloforge.sandbox.process import RunResult
from haloforge.schema import Outcome, Problem, digest
from haloforge.verify.judges.judgement import Judgement, failure, is_repeatable_run
from haloforge.verify.limits import run_limits
from haloforge.verify.sandbox import Sandbox
from haloforge.verify.settings import VerifySettings
from haloforge.verify.sql import query as in_sandbox
from haloforge.verify.sql.databases import FILE, address_of, is_script
from haloforge.verify.sql.rules import RULES, ExpectedRows, Reward, Rule
from haloforge.verify.sql.running import Runner, Source, tables_of
from haloforge.verify.sql.tables import Table
from haloforge.verify.storage.snapshots import local_snapshot


def database_folder(problem: Problem) -> Path | None:
    """Returns the folder in which sandboxes can read the snapshot of a problem's database, or None
    if the database is an inline script."""
    assert problem.database
    return None if is_script(problem.database) else reachable(local_snapshot(problem.database))


def runner_for(problem: Problem, sandbox: Sandbox, settings: VerifySettings) -> Runner:
    """Returns a runner for queries on the problem's database, with the problem's limits."""
    assert problem.database
    limits = run_limits(settings, problem.limits)
    folder = database_folder(problem)
    source = Source(address_of(folder / FILE)) if folder else Source(":memory:", problem.database)
    # Sorting and DISTINCT write temporary files, which can be larger than the table.
    temporary_mb = 2 * (folder / FILE).stat().st_size // MIB if folder else 0
    limits = replace(limits, writes=True, file_mb=limits.file_mb + temporary_mb)
    return Runner(source, sandbox, limits)


def judge_sql(
    query: str, problem: Problem, sandbox: Sandbox, settings: VerifySettings
) -> Judgement:
    """Runs `query`, and passes it if it returns the expected rows under the problem's comparison
    rule. The problem's `test_code` is its reference query.

    Raises ProblemFaultError if the reference fails, or if the reference returns the same result on
    every variation (a small random copy) of the database, so that a constant would pass.
    """
    runner = runner_for(problem, sandbox, settings)
    limits = runner.limits
    if problem.test_code:
        rule = _cached_rule(problem.comparison, problem.test_code, runner)
    else:
        rule = ExpectedRows(problem.expected_rows or (), runner)
    result = rule.run(query)
    # A run is clean if it exited successfully within its limits. The first table is the result on
    # the problem's own database.
    tables = tables_of(result) if result.clean else []
    outcome, reason = failure(result) or (Outcome.PASSED, "")
    if outcome is Outcome.RUNTIME_ERROR and result.stderr:
        reason = result.stderr.decode(errors="replace").strip()
        # A query that is invalid or not read-only counts like a program that does not compile.
        if result.exit_code == in_sandbox.INVALID:
            outcome = Outcome.COMPILE_ERROR
    elif result.clean:
        reason = rule.fault(query, tables)
        if reason:
            outcome = Outcome.WRONG_ANSWER
    return Judgement(
        outcome,
        compiled=outcome is not Outcome.COMPILE_ERROR,
        ran=result.clean,
        tests_passed=int(outcome is Outcome.PASSED),
        tests_total=1,
        diagnostics=rule.warning if outcome is Outcome.PASSED else reason,
        run_ms=result.wall_ms,
        # Only a judgement that would be the same next time may be cached.
        is_repeatable=is_repeatable_run(result, limits.wall_s),
        result_hash=_result_hash(tables[0], result, limits.output_kb) if tables else None,
    )


def _result_hash(table: Table, result: RunResult, output_kb: int) -> str:
    """Returns a hash of a query's rows for majority voting, or "" if they exceed the output limit.

    The problem's normal limit applies here. A large reference result raises the limit for the run,
    but voting must not depend on the reference.
    """
    # In the sandbox's output, the first result's rows end at the first line with a JSON object.
    first_result_bytes = result.stdout.find(b"\n{")
    if first_result_bytes > 1024 * output_kb:
        return ""
    # The hash ignores the order of the rows, and treats 1.0 as 1.
    rows = (
        [int(value) if type(value) is float and value.is_integer() else value for value in row]
        for row in table.rounded().rows
    )
    return digest(table.columns, sorted(map(ascii, rows)))


@functools.lru_cache(maxsize=128)
def _cached_rule(name: str, reference: str, runner: Runner) -> Rule:
    """Returns the comparison rule for a reference query. The rule and the reference's result are
    cached, so the clock is frozen to let later queries see the same time as the reference."""
    now = time.strftime("%Y-%m-%d %H:%M:%S", time.gmtime())
    return RULES.get(name, Reward)(reference, replace(runner, now=now))
