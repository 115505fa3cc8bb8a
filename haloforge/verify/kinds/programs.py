"""The judges that run one source file with the toolchain of its language.

Before sampling, `check` and `toolchain` make sure that a problem can be judged. For
each completion, `trial` gets the extracted code as `answer`, and returns a `Trial`.

Class attributes such as `has_stdio_tests` tell other modules what kind of tests a judge
has. In this file, "the solution" is the model's code, and not the problem's reference.
"""

import re
from abc import abstractmethod
from collections.abc import Iterable
from functools import cache, lru_cache, partial
from importlib import metadata

from haloforge.errors import InputError
from haloforge.languages import LANGUAGES
from haloforge.languages.file import LanguageFile
from haloforge.sandbox.places import Places
from haloforge.schema import Outcome, Problem
from haloforge.store.judged import FAULTLESS_OUTCOMES
from haloforge.verify import toolchains
from haloforge.verify.extraction.choosing import definitions
from haloforge.verify.extraction.extract import (
    MULTIPL_E_TAG,
    PROGRAM,
    Extracted,
    Wanted,
    extract,
    names_called,
)
from haloforge.verify.extraction.given import given_helpers
from haloforge.verify.extraction.statements import names_of, undefined_names_in
from haloforge.verify.extraction.trivial import does_nothing, is_trivial
from haloforge.verify.go_library import with_standard_library
from haloforge.verify.judges import Judgement
from haloforge.verify.judges.comparison import run_checker
from haloforge.verify.judges.compilation import judge_compile
from haloforge.verify.judges.program import judge_program
from haloforge.verify.judges.stdio import judge_stdio
from haloforge.verify.judges.tests import judge_tests
from haloforge.verify.kinds.base import JUDGED_BY, Judge, JudgeContext, Run, Trial
from haloforge.verify.sandbox import Sandbox
from haloforge.verify.settings import VerifySettings
from haloforge.verify.sql.judge import judge_sql
from haloforge.verify.toolchain_check import require_working_toolchain, with_working_shortcut
from haloforge.verify.toolchains import AUTO, Toolchain
from haloforge.verify.workplaces import Workplace

PYTHON_STUB = """\
def stub(*arguments, **keywords):
    raise NotImplementedError

def __getattr__(name):
    if name.startswith("__"):
        raise AttributeError(name)
    return stub
"""
"""A module that has every function, so that tests run until they first call the solution."""


class ToolchainJudge(Judge):
    """The base class of judges for a single source file. It finds the toolchain, and subclasses run
    the tests in `_test`."""

    def trial(self, answer: Extracted, problem: Problem, context: JudgeContext) -> Trial:
        place = context.place
        settings = context.place.settings
        toolchain = toolchains.select(settings.verifier, problem.language, answer.language)
        if toolchain is None:
            unknown = Judgement(Outcome.NO_CODE, diagnostics="code in no known language")
            return Trial("", [], lambda: unknown)
        if toolchain.name == "gcc" and toolchain.language == "cpp":
            context.precompile_headers()
        # This raises an error if the toolchain cannot run an example program in the sandbox.
        require_working_toolchain(
            toolchain, place.sandbox, settings, context.cache, self.appends_tests
        )
        # Apply the user's language files, and then the libraries of the problem's environment.
        toolchain = toolchains.configured(toolchain, settings.languages, place.sandbox.places)
        if place.environment:
            toolchain = place.environment.toolchain(toolchain)
        version = toolchains.version(toolchain, place.sandbox.places)
        toolchain = with_standard_library(toolchain, place.sandbox, settings)
        toolchain = with_working_shortcut(toolchain, place.sandbox, settings)
        uses_multipl_e_flags = answer.tag == MULTIPL_E_TAG
        build_inputs = [version, toolchain.compile, toolchain.run, uses_multipl_e_flags]
        return Trial(
            toolchain=version,
            depends_on=[*build_inputs, *self._test_inputs(problem)],
            run=partial(self.run, answer, toolchain, problem, place.sandbox, settings),
        )

    def run(
        self,
        answer: Extracted,
        toolchain: Toolchain,
        problem: Problem,
        sandbox: Sandbox,
        settings: VerifySettings,
    ) -> Judgement:
        """Judges the code without using the cache. Raises InfraError if the sandbox fails."""
        if not toolchain.run:  # The toolchain cross-compiles, so its programs cannot run here.
            may_lack_main = not problem.has_tests
            return judge_compile(answer, toolchain, sandbox, settings, function_alone=may_lack_main)
        return self._test(answer, toolchain, problem, sandbox, settings)

    @staticmethod
    @abstractmethod
    def _test(
        answer: Extracted,
        toolchain: Toolchain,
        problem: Problem,
        sandbox: Sandbox,
        settings: VerifySettings,
    ) -> Judgement:
        """Builds the code, runs the problem's tests on it, and returns the judgement."""

    def _test_inputs(self, problem: Problem) -> list[object]:
        """Returns everything about the tests that belongs in the cache key."""
        return [problem.model_dump(include=JUDGED_BY)]

    def check(self, problem: Problem, place: Workplace) -> None:
        """Raises ResourceError if the sandbox cannot run the toolchain of the problem's
        language."""
        if toolchain := toolchains.select(AUTO, problem.language, None):
            toolchain = toolchains.configured(
                toolchain, place.settings.languages, place.sandbox.places
            )
            place.sandbox.require(toolchain.executable)

    def toolchain(
        self, problem: Problem, verifier: str, places: Places, files: tuple[LanguageFile, ...]
    ) -> Toolchain | None:
        """Returns the toolchain that the problem needs, or None if that is not known in advance.

        `places` has the folders in which to find tools, and `files` has the languages that YAML
        files define. Raises InputError if the toolchain does not suit the problem, and
        ResourceError if it is not installed.
        """
        subject = f"problem {problem.problem_id}"
        if verifier == AUTO and problem.language and not toolchains.language_of(problem.language):
            raise InputError(
                f"{subject}: no toolchain for language '{problem.language}'; "
                f"known: {', '.join(toolchains.languages())}; add others with verify.languages"
            )
        if (toolchain := toolchains.select(verifier, problem.language, None)) is None:
            return None
        language = toolchain.language
        toolchain = toolchains.configured(toolchain, files, places)
        if self.language == "sql" and language != "sql":
            raise InputError(
                f"{subject}: this is an SQL problem, but --verifier {verifier} checks only "
                f"{language}; use --verifier auto"
            )
        if language == "sql" and self.language != "sql":
            raise InputError(
                f"{subject}: an SQL problem needs a 'database', and its field 'judge' must be "
                f"'sql', not '{problem.judge}'; set these two fields"
            )
        if not (problem.has_tests or toolchain.compile or toolchain.check):
            raise InputError(
                f"{subject}: it has no tests, and {language} has no 'compile' command, so nothing "
                "can be checked; add tests to the problem"
            )
        if fault := self.language_fault(problem, language):
            if self.has_call_tests:
                raise InputError(f"{subject}: {fault}")
            # A judge for one language gives a message such as "is for Python, not go". Other judges
            # give "its tests are in rust, but --verifier go judges go".
            conjunction = "not" if self.language else f"but --verifier {verifier} judges"
            raise InputError(f"{subject}: {fault}, {conjunction} {language}")
        toolchains.require(toolchain, places)
        return toolchain


class CompileJudge(ToolchainJudge):
    """Only checks that the program compiles. It is used for problems without tests."""

    @staticmethod
    def _test(
        answer: Extracted,
        toolchain: Toolchain,
        problem: Problem,
        sandbox: Sandbox,
        settings: VerifySettings,
    ) -> Judgement:
        return judge_compile(answer, toolchain, sandbox, settings, function_alone=True)

    def is_trivial(self, code: str, language: str, problem: Problem, outcome: str) -> bool:
        """Returns whether the code compiled but does nothing, such as `int main(){}`. Such code is
        not trained on."""
        return outcome in FAULTLESS_OUTCOMES and does_nothing(code, language)


class StdioJudge(ToolchainJudge):
    """Runs the program on each test's input, and compares its output with the expected output."""

    has_stdio_tests = True
    _test = staticmethod(judge_stdio)

    def control(self, problem: Problem, run: Run, place: Workplace) -> Judgement:
        """Gives the problem's checker the expected outputs, on which it must not fail."""
        if problem.checker is not None and problem.tests:
            expected = [(test, test.stdout.encode()) for test in problem.tests]
            run_checker(problem.checker, expected, place.sandbox, place.settings)
        return Judgement(Outcome.PASSED)

    def is_trivial(self, code: str, language: str, problem: Problem, outcome: str) -> bool:
        """Returns whether the code cannot be a real attempt, because it prints nothing or ignores
        the tests' input."""
        reads_input = any(test.stdin and not test.stdin.isspace() for test in problem.tests)
        return is_trivial(code, language, reads_input)


class SqlJudge(ToolchainJudge):
    """Compares the rows that an SQL query returns with the rows of the reference query."""

    language = "sql"
    has_files = True  # Each problem comes with a database, which every verifier node needs.

    @staticmethod
    def _test(
        answer: Extracted,
        toolchain: Toolchain,
        problem: Problem,
        sandbox: Sandbox,
        settings: VerifySettings,
    ) -> Judgement:
        return judge_sql(answer.code, problem, sandbox, settings)

    def control(self, problem: Problem, run: Run, place: Workplace) -> Judgement:
        return run(problem.test_code or "SELECT 1")  # `test_code` is the reference query.


class CallingJudge(ToolchainJudge):
    """The base class of judges whose tests are code that calls the solution by name."""

    @lru_cache(maxsize=256)  # noqa: B019 (judges live as long as the process)
    def wanted_by(
        self, prompt: str, language: str | None, test_code: str, entry_point: str
    ) -> Wanted:
        """Returns the names that a solution must define, and the code that the prompt shows. They
        guide the choice among a completion's code blocks.

        The names come from the tests, or without tests from the prompt's code. The result `PROGRAM`
        stands for a whole program, which needs no particular names.
        """
        if language is None:
            return PROGRAM
        shown = extract(prompt, language)
        prompt_code = shown.code if shown else ""
        if not test_code:
            names = undefined_names_in(prompt_code, language) | names_of(prompt_code, language)
            return Wanted(frozenset(names), prompt_code)
        return Wanted(frozenset(self._names_called(test_code, entry_point, language)), prompt_code)

    @abstractmethod
    def _names_called(self, test_code: str, entry_point: str, language: str) -> Iterable[str]:
        """Returns the names that the tests use, and that the solution must therefore define."""


class ProgramJudge(CallingJudge):
    """Runs the solution and its tests as one program, as MultiPL-E does."""

    appends_tests = True
    compiles_tests = True  # The compiler's messages may quote tests, so the model never sees them.
    _test = staticmethod(judge_program)

    def control(self, problem: Problem, run: Run, place: Workplace) -> Judgement:
        """Runs the reference, or else builds the tests with no solution, which shows a missing
        library."""
        return run(problem.reference.get(problem.language or "", ""))

    def language_fault(self, problem: Problem, language: str) -> str:
        return "" if language == problem.language else f"its tests are in {problem.language}"

    def _names_called(self, test_code: str, entry_point: str, language: str) -> Iterable[str]:
        # If haloforge has no syntax patterns for the language, any word of the tests may be a name.
        if not LANGUAGES[language].has_code_patterns:
            return {*re.findall(r"\w+", test_code)} - definitions(test_code)
        return undefined_names_in(test_code, language)


class FunctionJudge(CallingJudge):
    """Runs Python asserts or test functions, which call the solution in another process."""

    language = "python"
    has_python_tests = True
    calls_entry_point = True  # The problem's `entry_point` names the function under test.
    _test = staticmethod(judge_tests)

    def control(self, problem: Problem, run: Run, place: Workplace) -> Judgement:
        return run(problem.reference.get("python") or PYTHON_STUB)

    def language_fault(self, problem: Problem, language: str) -> str:
        return "" if language == self.language else f"judge '{problem.judge}' is for Python"

    def _names_called(self, test_code: str, entry_point: str, language: str) -> Iterable[str]:
        # For an entry point such as `Solution().solve`, the tests use the name `Solution`.
        return names_called(test_code, entry_point.partition("()")[0] or None)

    def _test_inputs(self, problem: Problem) -> list[object]:
        # The tests may use helper functions that the prompt defines, so those count too.
        return [*super()._test_inputs(problem), _pytest_version(), given_helpers(problem)]


class PytestJudge(FunctionJudge):
    """Runs a pytest file that imports the solution as a module."""

    calls_entry_point = False  # The problem's `entry_point` names a module, not a function.

    def _names_called(self, test_code: str, entry_point: str, language: str) -> Iterable[str]:
        return names_called(test_code, entry_point or None, "pytest")


@cache
def _pytest_version() -> str:
    try:
        return metadata.version("pytest")
    except metadata.PackageNotFoundError:  # A missing pytest is reported once a test needs it.
        return ""
