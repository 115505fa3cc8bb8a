"""The interface between the verifier and its judges.

The verifier gives a `Judge` a program and a `JudgeContext`, and gets back a `Trial`. It
runs the trial only if the cache has no result for the same inputs.
"""

import json
from abc import ABC, abstractmethod
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, ClassVar

from haloforge.languages.file import LanguageFile
from haloforge.sandbox.places import Places
from haloforge.schema import PATCH_FIELDS, PROJECT_FIELDS, Outcome, Problem
from haloforge.verify.cache import JudgementCache, content_key
from haloforge.verify.extraction.extract import PROGRAM, Extracted, Wanted
from haloforge.verify.extraction.statements import joined
from haloforge.verify.judges import Judgement
from haloforge.verify.settings import FLEET
from haloforge.verify.toolchains import Toolchain
from haloforge.verify.workplaces import Workplace

JUDGED_BY = {
    *("judge", "tests", "limits", "comparison", "float_tolerance", "checker"),
    *("test_code", "entry_point", "ignore_case", "database", *PROJECT_FIELDS, *PATCH_FIELDS),
    *("expected_rows", "signature"),
}
"""The fields of a problem that affect a judgement."""
# The settings that are left out of cache keys. They do not affect a judgement, or the key covers
# them in another way. FLEET has the settings for the number and placement of actors.
_SETTINGS_NOT_IN_KEY = {*FLEET, "cache", "raw", "verifier", "environment", "rewards"}

Run = Callable[[str], Judgement]
"""A function that judges code as a solution to one problem."""


@dataclass(frozen=True)
class JudgeContext:
    """The resources that a verifier gives a judge for one problem."""

    place: Workplace
    """The sandbox, settings and libraries with which the problem's programs run."""
    cache: JudgementCache | None
    memory: dict[str, Any]
    """Values that judges keep between completions, for as long as the verifier lives."""
    precompile_headers: Callable[[], None]
    """Precompiles the C++ standard headers, which makes later compilations faster."""

    def key(self, code: str, depends_on: list[Any]) -> str:
        """Returns the cache key for a result of `code` in this workplace."""
        place = self.place
        return content_key(
            code.encode(errors="replace").decode(),
            depends_on,
            # The installed libraries and the sandbox's level of isolation can change a result too.
            place.environment.folder.name if place.environment else "",
            place.settings.model_dump(exclude=_SETTINGS_NOT_IN_KEY),
            place.sandbox.tier,
        )

    def remembered(self, key: str, compute: Callable[[], Any]) -> Any:
        """Returns the JSON value stored under `key`, and calls `compute` if it is missing. The
        value is cached as the diagnostics of a judgement, so that all verifiers on a machine share
        it."""
        if key not in self.memory:
            cached = self.cache.get(key) if self.cache else None
            if cached is None:
                cached = Judgement(Outcome.PASSED, diagnostics=json.dumps(compute()))
                if self.cache:
                    self.cache.put(key, cached)
            self.memory[key] = json.loads(cached.diagnostics)
        return self.memory[key]


@dataclass(frozen=True)
class Trial:
    """A prepared judgement. The verifier calls `run` unless the result is already cached."""

    toolchain: str
    """The toolchain's name and version, which the verdict records."""
    depends_on: list[Any]
    """Everything that can change the judgement, apart from the code and the workplace."""
    run: Callable[[], Judgement]
    patch: str | None = None
    """The diff of the completion's edits. Completions with the same diff share a judgement."""
    remark: str = ""
    """An extra line for the diagnostics of this completion only. It is not cached."""


class Judge(ABC):
    """Judges programs by one kind of tests. A judge has no state, so threads and verifiers can
    share it."""

    language: ClassVar[str | None] = None
    """The only language that this judge supports, or None if it supports several."""
    has_stdio_tests: ClassVar[bool] = False
    """Whether the tests are inputs with their expected outputs, in `Problem.tests`."""
    has_call_tests: ClassVar[bool] = False
    """Whether the tests are arguments with their expected results, in `Problem.tests`."""
    has_python_tests: ClassVar[bool] = False
    """Whether the tests are Python code that calls the solution, in `Problem.test_code`."""
    calls_entry_point: ClassVar[bool] = False
    """Whether `Problem.entry_point` names a function or a method, rather than a module."""
    appends_tests: ClassVar[bool] = False
    """Whether the tests are appended to the solution's source. The solution could then redefine
    their assertions."""
    compiles_tests: ClassVar[bool] = False
    """Whether the tests are compiled with the solution. The model must then not see the compiler's
    messages, because they may quote hidden tests."""
    has_files: ClassVar[bool] = False
    """Whether problems come with a project or a database, which every verifier node needs."""
    applies_edits: ClassVar[bool] = False
    """Whether completions and references are edits to a project. A problem of such a judge is never
    scored if its reference fails."""

    @abstractmethod
    def trial(self, answer: Extracted, problem: Problem, context: JudgeContext) -> Trial:
        """Prepares to judge extracted code. The code already includes the problem's prelude."""

    @abstractmethod
    def check(self, problem: Problem, place: Workplace) -> None:
        """Raises InputError or ResourceError if the problem cannot be judged in `place`."""

    def control(self, problem: Problem, run: Run, place: Workplace) -> Judgement:
        """Tries the problem's tests without a sample. The problem is at fault if this returns
        `problem_error` or raises ProblemFaultError. Any other outcome means nothing."""
        return Judgement(Outcome.PASSED)

    def toolchain(
        self, problem: Problem, verifier: str, places: Places, files: tuple[LanguageFile, ...]
    ) -> Toolchain | None:
        """Returns the toolchain that the problem needs, or None if that is not known in advance.
        Raises InputError if the problem's language has no toolchain, and ResourceError if the
        toolchain is not installed.

        `places` has the folders in which to find tools, and `files` has the languages that YAML
        files define.
        """
        return None

    def language_fault(self, problem: Problem, language: str) -> str:
        """Returns why the problem's tests cannot judge code in `language`, or an empty string if
        they can."""
        return ""

    def wanted(self, problem: Problem, language: str | None) -> Wanted:
        """Returns what the solution must define. Extraction uses this to choose among the code
        blocks of a completion."""
        prompt = problem.turns()[-1]["content"]
        return self.wanted_by(prompt, language, problem.test_code or "", problem.entry_point or "")

    def wanted_by(
        self, prompt: str, language: str | None, test_code: str, entry_point: str
    ) -> Wanted:
        """Returns the names that the tests call. If there is no `test_code`, it returns the names
        that the prompt's code uses or defines. Judges that call functions override this method."""
        return PROGRAM  # The solution is a whole program, so it needs no particular names.

    def is_trivial(self, code: str, language: str, problem: Problem, outcome: str) -> bool:
        """Returns whether a program that did not pass is too trivial to solve any problem, as
        `int main(){}` is."""
        return False


def with_prelude(code: str, problem: Problem, language: str | None) -> str:
    """Returns the code with the problem's prelude before it, if the problem has one."""
    return joined([problem.prelude, code], language or "") if problem.prelude else code
