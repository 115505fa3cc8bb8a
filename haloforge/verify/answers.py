"""What selection needs to know of a sample's program: its hash, and whether it is trivial."""

from hashlib import blake2b
from typing import NamedTuple

from haloforge.languages import LANGUAGES
from haloforge.schema import Outcome, Problem
from haloforge.store.judged import RIGHT
from haloforge.verify.extract import Extracted
from haloforge.verify.normalise import normalise
from haloforge.verify.toolchains import select
from haloforge.verify.trivial import does_nothing, is_trivial

_SCRIPTS = ("compile", "stdio")


class Answer(NamedTuple):
    """`form` is a digest of 64 bits, the same for the same program under the same problem."""

    form: int
    trivial: bool


def describe(
    program: Extracted | str, problem: Problem, outcome: str, verifier: str, own: bool
) -> Answer:
    """The Answer for an extracted program, or for a completion that holds none. `verifier` and
    `own` are as for `answer_of`."""
    if isinstance(program, str):
        return Answer(_form(problem, program.strip()), False)
    toolchain = select(verifier, problem.language, program.language)
    language = toolchain.language if toolchain else None
    form = _form(problem, normalise(program.code, language))
    # Answers for a judge of functions, or a user's own verifier, need not read or print.
    if language is None or own or outcome == Outcome.PASSED or problem.judge not in _SCRIPTS:
        return Answer(form, False)
    if not LANGUAGES[language].recognised:
        return Answer(form, False)
    if problem.judge == "compile":
        return Answer(form, outcome in RIGHT and does_nothing(program.code, language))
    reads_input = any(test.stdin and not test.stdin.isspace() for test in problem.tests)
    return Answer(form, is_trivial(program.code, language, reads_input))


def _form(problem: Problem, text: str) -> int:
    content = f"{problem.problem_id}\0{text}".encode(errors="replace")
    return int.from_bytes(blake2b(content, digest_size=8).digest(), "big")
