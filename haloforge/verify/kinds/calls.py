"""The judge for functions whose tests are given as data: arguments and expected results.

For each supported language, a harness generates the code that calls the model's
function.
"""

from haloforge.languages.calls import HARNESSES, harness_for
from haloforge.languages.calls.harness import Harness
from haloforge.languages.calls.signature import parse_signature
from haloforge.schema import Outcome, Problem
from haloforge.verify.extraction.extract import PROGRAM, Extracted, Wanted, extract
from haloforge.verify.judges import Judgement
from haloforge.verify.judges.calls import judge_calls
from haloforge.verify.judges.given_code import given_by
from haloforge.verify.kinds.programs import ToolchainJudge
from haloforge.verify.sandbox import Sandbox
from haloforge.verify.settings import VerifySettings
from haloforge.verify.toolchains import Toolchain


class CallsJudge(ToolchainJudge):
    """Calls a function with each test's arguments, and compares the result with the expected
    one."""

    has_call_tests = True

    @staticmethod
    def _test(
        answer: Extracted,
        toolchain: Toolchain,
        problem: Problem,
        sandbox: Sandbox,
        settings: VerifySettings,
    ) -> Judgement:
        """Builds the extracted code together with its harness, and runs the calls."""
        # If the problem names no language, the completion has chosen it. A language that cannot run
        # the tests is then the completion's mistake.
        if not problem.language and (fault := _fault(problem, toolchain.language)):
            return Judgement(Outcome.NO_CODE, diagnostics=fault)
        return judge_calls(answer, toolchain, problem, sandbox, settings)

    def language_fault(self, problem: Problem, language: str) -> str:
        return _fault(problem, language)

    def wanted(self, problem: Problem, language: str | None) -> Wanted:
        """Returns the hints for choosing among a completion's code blocks: the names that the
        function may have, and the starter code in the prompt. `PROGRAM` gives no hints."""
        if language not in HARNESSES:
            return PROGRAM
        names = HARNESSES[language].accepted_names(parse_signature(problem.signature or ""))
        shown = extract(problem.turns()[-1]["content"], language)
        return Wanted(frozenset(names), shown.code if shown else "")

    def _test_inputs(self, problem: Problem) -> list[object]:
        """Returns everything about the tests that belongs in the key of a cached judgement."""
        # A `prefix` is code that a base model continues. With one, the judge adds missing closing
        # braces, which affects the result. What the model was given decides which function is
        # called, and which imports are supplied.
        languages = [problem.language] if problem.language else HARNESSES
        given = [given_by(problem, language) for language in languages]
        return [*super()._test_inputs(problem), problem.prefix is None, *dict.fromkeys(given)]


def _fault(problem: Problem, language: str) -> str:
    """Returns why the problem's test calls cannot be made in `language`, such as a number that
    is too large for it, or an empty string if they can."""
    try:
        harness = harness_for(language)
    except ValueError as error:
        return str(error)
    # Parsing the calls is slow, and most languages can hold every integer that a problem allows.
    calls = problem.calls() if harness.max_integer < Harness.max_integer else ()
    return harness.unsupported_reason(parse_signature(problem.signature or ""), calls)
