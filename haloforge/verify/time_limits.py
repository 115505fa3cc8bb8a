"""Ends the endless loops of training samples early, by a limit that follows from the reference.

Benchmarks keep the full limits, so that their scores do not depend on the speed of a reference.
"""

import math
import re
import sys
from collections.abc import Callable
from contextlib import suppress

from haloforge.errors import ProblemFaultError
from haloforge.schema import Outcome, Problem
from haloforge.verify import toolchains
from haloforge.verify.extraction.extract import Extracted
from haloforge.verify.judges import Judgement
from haloforge.verify.kinds import JUDGES
from haloforge.verify.settings import VerifySettings

MARGIN = 20
"""A program may take this many times as long as the reference."""
MIN_CPU_S = {
    **dict.fromkeys(("python", "c", "cpp", "rust", "go", "lua"), 0.25),
    **dict.fromkeys(("java", "csharp", "javascript", "typescript"), 1.0),
}
"""The CPU time that every program gets. It is far above the start of the language's runtime."""
_PYTHON_IMPORT = re.compile(r"\b(?:from[ \t]+(\w+)[\w. \t]*import|import[ \t]+([\w., \t]+))")

Judged = tuple[str, Judgement]
Run = Callable[[Extracted, Problem], Judged]


class ReferenceLimits:
    """A reference is timed only once a program has needed more than the minimum."""

    def __init__(self, settings: VerifySettings) -> None:
        self._settings = settings
        self._cpu_s: dict[tuple[str, Extracted], float] = {}

    def judge(self, run: Run, program: Extracted, problem: Problem) -> Judged:
        language = toolchains.default_language(self._settings.verifier, problem.language)
        minimum = MIN_CPU_S.get(language or "")
        reference = _reference(problem, language or "")
        if not (minimum and reference and self._may_limit(program, problem, language)):
            return run(program, problem)
        key = problem.problem_id, reference
        limit = max(minimum, self._cpu_s.get(key, 0))
        judged = self._within(run, limit, program, problem)
        if key not in self._cpu_s and (not judged or judged[1].outcome is Outcome.TIMEOUT):
            self._cpu_s[key] = MARGIN * _seconds_of(run, reference, problem)
            if self._cpu_s[key] > limit:
                judged = self._within(run, self._cpu_s[key], program, problem)
        return judged or run(program, problem)

    def _may_limit(self, program: Extracted, problem: Problem, language: str | None) -> bool:
        settings = self._settings
        has_own_limit = problem.limits.wall_s or problem.limits.cpu_s or settings.run_cpu_s
        # A library may take longer to load than the reference takes to run.
        has_libraries = problem.environment or settings.environment
        code = f"{problem.prelude or ''}\n{program.code}"
        if has_own_limit or has_libraries or (language == "python" and _imports_packages(code)):
            return False
        return problem.has_tests and not JUDGES[problem.judge].has_files

    def _within(
        self, run: Run, cpu_s: float, program: Extracted, problem: Problem
    ) -> Judged | None:
        """Returns None if the limit is no tighter than the usual one, or may have stopped the
        tests instead of the program."""
        if cpu_s < self._settings.run_wall_s:
            limits = problem.limits.model_copy(update={"cpu_s": cpu_s})
            with suppress(ProblemFaultError):
                judged = run(program, problem.model_copy(update={"limits": limits}))
                return None if judged[1].outcome is Outcome.PROBLEM_ERROR else judged
        return None


def _seconds_of(run: Run, reference: Extracted, problem: Problem) -> float:
    """Returns the time of the reference's tests, which is infinite unless it passes."""
    with suppress(ProblemFaultError):
        _, judgement = run(reference, problem.model_copy(update={"language": reference.language}))
        if judgement.outcome is Outcome.PASSED:
            return judgement.run_ms / 1000
    return math.inf


def _reference(problem: Problem, language: str) -> Extracted | None:
    """Returns the reference in `language`, or else in Python, which is slower than the others."""
    known = [each for each in (language, "python") if each in problem.reference]
    return Extracted(problem.reference[known[0]], known[0]) if known else None


def _imports_packages(code: str) -> bool:
    """Returns whether Python code seems to import more than the standard library."""
    lists = (package or names for package, names in _PYTHON_IMPORT.findall(code))
    modules = (re.split(r"\W", name.strip())[0] for names in lists for name in names.split(","))
    return any(module not in sys.stdlib_module_names for module in modules)
