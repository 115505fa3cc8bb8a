"""The `function` and `pytest` judges, whose tests are Python code.

In this module, "the solution" is the program that is being judged, usually a model's.

The tests run in one sandbox and the solution in another, connected by two pipes. Expected values
never enter the solution's sandbox: the tests send calls to it, and compare the results that come
back. The solution's sandbox runs the module `candidate`. The tests' sandbox runs `forms`, which
writes its report through `tester`.

With the judge `function`, tests use the solution's names directly. With `pytest`, they import the
solution as a module. ProblemFaultError and the outcome PROBLEM_ERROR blame the problem's tests,
which the verifier then checks without this solution (`verify/faults.py`).
"""

import importlib.util
import io
import json
import math
import os
import re
import signal
import zipfile
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from dataclasses import dataclass, field, replace
from fcntl import F_SETPIPE_SZ, fcntl
from importlib import metadata
from pathlib import Path

from haloforge.errors import (
    InfraError,
    ProblemFaultError,
    UnrunnableTestsError,
)
from haloforge.languages.python_parser import PARSER_LOCK
from haloforge.sandbox.box import BUSY_FACTOR
from haloforge.sandbox.launcher import script
from haloforge.sandbox.limits import BoxLimits
from haloforge.sandbox.places import PYTHON
from haloforge.sandbox.process import RunResult
from haloforge.schema import Outcome, Problem
from haloforge.verify.extraction.extract import Extracted
from haloforge.verify.extraction.given import given_helpers
from haloforge.verify.function import candidate, forms, tester
from haloforge.verify.function.client import REPLY_BYTES
from haloforge.verify.function.encoding import PIPE_BYTES
from haloforge.verify.function.reading import GIVEN, PYTEST, TESTS, records_in
from haloforge.verify.judges.judgement import Judgement, describe_ending, failure, is_repeatable_run
from haloforge.verify.judges.needs import shares_files
from haloforge.verify.limits import compile_limits, run_limits
from haloforge.verify.sandbox import Sandbox
from haloforge.verify.settings import VerifySettings
from haloforge.verify.toolchains import Toolchain

# The source of the module that runs pytest. It is copied into the tests' sandbox when needed.
PYTEST_TESTS = (Path(tester.__file__).parent / "pytest_tests.py").read_bytes()
# Matches an import or a use of pytest.
USES_PYTEST = re.compile(r"\b(?:import|from)\b[^\n#]*\bpytest\b|(?<![\w.])pytest\.\w")
# These seconds are added to the solution's time limit, because it waits for the tests to start.
TESTS_START_S = 1.0
# The CPU time and memory that the tests may use in addition to the solution's limits.
TESTS_CPU_S = 5
TESTS_MEMORY_MB = 512
REPORT_KB = 4096  # The size limit of the tests' report.
EXIT_GRACE_S = 1.0  # The solution is killed this many seconds after the tests end.
# Sandboxes may lack pytest, so it is bundled into a zip file from these packages and the metadata
# of these distributions.
PACKAGES = ("pytest", "_pytest", "py", "pluggy", "iniconfig", "packaging", "pygments")
DISTRIBUTIONS = ("pytest", "pluggy", "iniconfig", "packaging", "pygments")
# pytest imports only two of the hundreds of lexers in Pygments, so only these files are bundled.
LEXERS = ("__init__", "_mapping", "diff", "python")
# This script compiles pytest's zipped sources to byte code with the sandbox's Python, so that
# pytest imports quickly. The 12 zero bytes in a `.pyc` header stand for its flags, and for its
# source's time and size.
BUNDLE_SCRIPT = """
import importlib.util, marshal, sys, zipfile
header = importlib.util.MAGIC_NUMBER + bytes(12)
with zipfile.ZipFile("sources.zip") as sources, zipfile.ZipFile("pytest.zip", "w") as bundle:
    for name in sources.namelist():
        if not name.endswith(".py"):
            bundle.writestr(name, sources.read(name))
            continue
        code = compile(sources.read(name), name, "exec", dont_inherit=True)
        bundle.writestr(name + "c", header + marshal.dumps(code))
sys.stdout.buffer.write(open("pytest.zip", "rb").read())
"""
BUNDLE_S = 60.0  # The time limit for compiling pytest, in seconds.
_pytest_bundles: dict[str, bytes] = {}  # The pytest bundle for each Python interpreter.


@dataclass
class Report:
    """The parsed report of a test run. `function/tester.py` writes it and describes its format."""

    total: int = 0
    compiled: bool = False
    diagnostics: list[str] = field(default_factory=list)
    compile_ms: float = 0.0
    used: bool = False
    """Whether the solution may have influenced the tests."""
    answered: bool = False
    """Whether a test called the solution or read plain data from it."""
    alive: bool = False
    """Whether the solution's process still responded after the last test."""
    end: bool = False
    """Whether the tests ran to their end."""
    broken: str | None = None
    """The reason why the tests are at fault, or None if they are not."""
    passed: int = 0
    failures: dict[Outcome, str] = field(default_factory=dict)
    """The reason for the first failed test with each outcome."""
    needs_pytest: bool = False
    script: bool = False
    """Whether the test file must also be run as a script."""
    skipped: int = 0

    def read(self, printed: bytes) -> "Report":
        """Fills this report from the JSON lines that the tests' sandbox printed, and returns it."""
        # A process that was killed may leave an incomplete last line.
        for line in printed.split(b"\n")[:-1]:
            fields = json.loads(line)
            if fields.pop("skipped", None) is not None:
                self.skipped += 1
            elif "test" in fields:
                outcome = Outcome(fields["outcome"])
                if outcome is Outcome.PASSED:
                    self.passed += 1
                else:
                    self.failures.setdefault(outcome, f"{fields['test']}: {fields['reason']}")
            # The line's other keys are stored in the report's fields of the same names.
            for name in fields.keys() - {"test", "outcome", "reason"}:
                setattr(self, name, fields[name])
        return self

    @property
    def counted(self) -> int:
        """The number of tests that the file does not skip."""
        return self.total - self.skipped

    def then(self, script: "Report") -> "Report":
        """Merges this report with the report from running the test file as a script. The script
        counts as one more test if it fails, or if there are no other tests."""
        is_only_test = not self.total
        script_counts = is_only_test or bool(script.failures)
        script_passed = is_only_test and not script.failures
        return replace(
            script,
            total=self.total + int(script_counts),
            passed=self.passed + int(script_passed),
            skipped=self.skipped,
            used=self.used or script.used,
            answered=self.answered or script.answered,
        )


def judge_tests(
    answer: Extracted,
    toolchain: Toolchain,
    problem: Problem,
    sandbox: Sandbox,
    settings: VerifySettings,
) -> Judgement:
    """Runs the problem's `test_code` against the solution, which is compiled and imported once.

    The solution gets `limits.wall_s` for all tests together. The judgement's `ran` is true if the
    solution returned something, no call crashed, and its process lived to the end. Raises
    ProblemFaultError if the tests are broken.
    """
    return run_tests(answer, problem, sandbox, settings)[0]


def run_tests(
    answer: Extracted, problem: Problem, sandbox: Sandbox, settings: VerifySettings
) -> tuple[Judgement, bytes]:
    """Runs the problem's Python tests against the solution in `answer`. Returns the judgement, and
    everything that the solution printed."""
    printed = bytearray()
    program = answer.code.encode(errors="replace")
    limits = run_limits(settings, problem.limits)
    test_code = problem.test_code or ""
    # The file GIVEN holds the helper functions from the prompt that the tests use.
    files = {TESTS: test_code.encode(), GIVEN: given_helpers(problem).encode()}

    def run_once(*mode: str) -> tuple[Report, RunResult, RunResult]:
        """Runs both sandboxes once, and adds the solution's output to `printed`."""
        solution_run, tests_run = _run(program, files, problem, sandbox, limits, mode)
        printed.extend(solution_run.stdout)
        return Report().read(tests_run.stdout), solution_run, tests_run

    # pytest starts slowly, so tests that do not mention it are first run without it. Their report
    # says if they need it after all.
    needs_pytest = bool(USES_PYTEST.search(test_code))
    if not needs_pytest:
        report, solution_run, tests_run = run_once()
        needs_pytest = report.needs_pytest
    if needs_pytest:
        files |= {PYTEST: pytest_bundle(sandbox, settings), "pytest_tests.py": PYTEST_TESTS}
        report, solution_run, tests_run = run_once()
    if report.script and report.alive and not report.failures:
        script_report, solution_run, tests_run = run_once("script")
        report = report.then(script_report)
    failures = _failures(report, solution_run, tests_run)
    has_crash = bool(failures.keys() - {Outcome.WRONG_ANSWER, Outcome.PROBLEM_ERROR})
    judgement = Judgement(
        next(iter(failures), Outcome.PASSED),
        compiled=report.compiled,
        warnings=report.compiled and bool(report.diagnostics),
        ran=report.alive and report.answered and not has_crash,
        tests_passed=report.passed,
        tests_total=report.counted,
        diagnostics="\n".join([*filter(None, failures.values()), *report.diagnostics]),
        compile_ms=report.compile_ms,
        run_ms=solution_run.wall_ms,
        is_repeatable=is_repeatable_run(solution_run, limits.wall_s)
        and is_repeatable_run(tests_run)
        and Outcome.TIMEOUT not in failures,
    )
    if reason := _reason_not_judged(failures, test_code, answer.code):
        judgement = judgement.blaming(UnrunnableTestsError(reason))
    return judgement, bytes(printed)


def _reason_not_judged(failures: dict[Outcome, str], test_code: str, code: str) -> str:
    """Returns the failed test and its cause if the failure may be due to running the tests and the
    solution in separate sandboxes. Otherwise it returns an empty string."""
    outcome, reason = next(iter(failures.items()), (Outcome.PASSED, ""))
    if outcome in (Outcome.WRONG_ANSWER, Outcome.RUNTIME_ERROR) and shares_files(test_code, code):
        return f"the tests and the solution do not see each other's files; {reason}"
    return reason if outcome is Outcome.PROBLEM_ERROR else ""


def _failures(report: Report, solution_run: RunResult, tests_run: RunResult) -> dict[Outcome, str]:
    """Returns a reason for each kind of failure, with the most informative first. The result is
    empty if the solution passed."""
    if report.broken is not None:
        raise ProblemFaultError(f"tests are at fault: {report.broken}")
    # Tests that die before they have used the solution are themselves at fault.
    if not report.end and not report.used:
        raise ProblemFaultError(f"tests {describe_ending(tests_run)}")
    if not report.compiled:
        reason = "" if report.diagnostics else f"compiling {describe_ending(solution_run)}"
        return {Outcome.COMPILE_ERROR: reason}
    # Crashes and exceeded limits come first, then wrong answers, then problem errors.
    rank = {Outcome.WRONG_ANSWER: 1, Outcome.PROBLEM_ERROR: 2}
    failures = dict(sorted(report.failures.items(), key=lambda item: rank.get(item[0], 0)))
    solution_failure = failure(solution_run)
    if solution_failure and solution_run.killed:
        outcome, reason = solution_failure
        return {outcome: f"the solution {reason}", **failures}
    if not report.end:  # The values that the solution returned overloaded the tests' process.
        slow = tests_run.timed_out or tests_run.signal in (signal.SIGXCPU, signal.SIGKILL)
        if tests_run.memory_exceeded:
            outcome = Outcome.WRONG_ANSWER
        else:
            outcome = Outcome.TIMEOUT if slow else Outcome.RUNTIME_ERROR
        return {outcome: f"the tests, with its answers, {describe_ending(tests_run)}", **failures}
    # If the solution's process died during a test, the way it died gives the more exact outcome.
    if solution_failure and Outcome.RUNTIME_ERROR in failures and not report.alive:
        outcome, reason = solution_failure
        crashed_test = failures.pop(Outcome.RUNTIME_ERROR)
        failures = {outcome: f"{crashed_test}; it {reason}", **failures}
    return failures or _failures_without_failed_test(report)


def _failures_without_failed_test(report: Report) -> dict[Outcome, str]:
    """Returns a failure if the report lacks proof that all tests really exercised the solution.
    Raises ProblemFaultError if no test uses the solution."""
    if not report.used:
        raise ProblemFaultError(
            "tests are at fault: none of them calls the solution",
            advice="make them call the function that the prompt asks for",
        )
    if not report.answered:
        return {Outcome.WRONG_ANSWER: "no test got an answer from it"}
    has_passed_all = report.counted > 0 and report.passed == report.counted
    if not (report.alive and has_passed_all):
        return {Outcome.RUNTIME_ERROR: f"{report.passed} of {report.total} tests ran to their end"}
    return {}


def _run(
    program: bytes,
    files: dict[str, bytes],
    problem: Problem,
    sandbox: Sandbox,
    limits: BoxLimits,
    mode: tuple[str, ...],
) -> tuple[RunResult, RunResult]:
    """Runs the solution and the tests side by side, and returns their results in that order. When
    one process ends, its pipes close, which ends the other process."""
    tests_cpu_s = math.ceil(limits.wall_s) + TESTS_CPU_S
    reply_bytes = max(REPLY_BYTES, limits.output_kb * 1024)
    solution_limits, tests_limits = _limits_of_both(limits)
    with PARSER_LOCK:
        # Of the tests, the solution's sandbox gets only simple data classes, such as `ListNode`.
        solution_command = script(candidate, records_in(problem.test_code or ""))
    arguments = problem.judge, problem.entry_point or "", str(tests_cpu_s), str(reply_bytes)
    tests_command = script(forms, *arguments, *mode)
    with ExitStack() as sandboxes, ExitStack() as pipes:
        read_request, write_request = _open_pipe(pipes)
        read_reply, write_reply = _open_pipe(pipes)
        solution_files = {candidate.SOURCE: program}
        solution_ends = {candidate.REQUESTS: read_request, candidate.REPLIES: write_reply}
        solution = sandboxes.enter_context(
            sandbox.start(
                solution_command, solution_files, b"", solution_limits, streams=solution_ends
            )
        )
        tests_ends = {tester.REQUESTS: write_request, tester.REPLIES: read_reply}
        tests = sandboxes.enter_context(
            sandbox.start(tests_command, files, b"", tests_limits, streams=tests_ends)
        )
        # Time in which the tests wait for a CPU does not count against the solution's deadline.
        solution.waits_for = tests
        pipes.close()  # From here on, only the sandboxes hold the pipes open.

        def finish_tests() -> RunResult:
            result = tests.wait()
            solution.end_within(EXIT_GRACE_S)
            return result

        with ThreadPoolExecutor(1) as pool:
            finished = pool.submit(finish_tests)
            return solution.wait(), finished.result()


def _limits_of_both(limits: BoxLimits) -> tuple[BoxLimits, BoxLimits]:
    """Derives the limits of the solution's sandbox and of the tests' sandbox from a problem's."""
    solution_limits = replace(
        limits,
        wall_s=limits.wall_s + TESTS_START_S,
        output_kb=min(limits.output_kb, REPLY_BYTES // 1024),
    )
    tests_limits = replace(
        solution_limits,
        # On a busy machine, the solution's deadline may be extended by up to BUSY_FACTOR, and the
        # tests must outlast it.
        wall_s=solution_limits.wall_s * BUSY_FACTOR + TESTS_CPU_S,
        memory_mb=solution_limits.memory_mb + TESTS_MEMORY_MB,
        output_kb=REPORT_KB,
    )
    return solution_limits, tests_limits


def _open_pipe(cleanup: ExitStack) -> tuple[int, int]:
    """Returns the read end and the write end of a new pipe. Closing `cleanup` closes both."""
    read_end, write_end = os.pipe()
    # Enlarging a pipe may fail, because the kernel limits each user's pipe buffers.
    with suppress(OSError):
        fcntl(read_end, F_SETPIPE_SZ, PIPE_BYTES)
    cleanup.callback(os.close, read_end)
    cleanup.callback(os.close, write_end)
    return read_end, write_end


def pytest_bundle(sandbox: Sandbox, settings: VerifySettings) -> bytes:
    """Returns a zip file with the compiled pytest, to be put on `sys.path` in a sandbox. It is
    built once per process, which takes a few seconds. Raises InfraError if that fails."""
    if sandbox.places.python not in _pytest_bundles:
        limits = replace(compile_limits(settings), wall_s=BUNDLE_S, cpu_s=BUNDLE_S)
        command = (*PYTHON, "-c", BUNDLE_SCRIPT)
        result = sandbox.run(command, {"sources.zip": _pytest_sources()}, b"", limits)
        if not result.clean:
            raise InfraError(
                "could not precompile pytest to .pyc files for the sandbox, because Python "
                f"{describe_ending(result)}; run `halo-forge doctor`"
            )
        _pytest_bundles[sandbox.places.python] = result.stdout
    return _pytest_bundles[sandbox.places.python]


def _pytest_sources() -> bytes:
    """Returns a zip file with the source code of pytest and its dependencies."""
    file = io.BytesIO()
    with zipfile.ZipFile(file, "w") as bundle:
        for package in PACKAGES:
            spec = importlib.util.find_spec(package)
            if spec is None or spec.origin is None:
                raise InfraError(
                    f"the judge 'pytest' needs the package {package}; run `pip install {package}`"
                )
            origin = Path(spec.origin)
            is_package = origin.stem == "__init__"
            site = origin.parents[1] if is_package else origin.parent
            for path in sorted(origin.parent.rglob("*.py")) if is_package else [origin]:
                if path.parent.name != "lexers" or path.stem in LEXERS:
                    bundle.write(path, path.relative_to(site))
        # pytest reads the versions of these packages for its report header.
        for name in DISTRIBUTIONS:
            version = metadata.version(name)
            about = f"Metadata-Version: 2.1\nName: {name}\nVersion: {version}\n"
            bundle.writestr(f"{name}-{version}.dist-info/METADATA", about)
    return file.getvalue()
