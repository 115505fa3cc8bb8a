"""Extracts the program from a sample, hashes it, and decides whether it is trivial.

The hash reveals duplicate programs. A trivial program, such as `int main(){}`, compiles but could
not solve any problem. `JUDGES` has the rules for each way of testing a program, such as which names
the code must define.
"""

from collections.abc import Mapping
from hashlib import blake2b
from typing import Any, NamedTuple

from haloforge.languages import LANGUAGES
from haloforge.schema import Outcome, Problem
from haloforge.verify.extraction.extract import (
    MULTIPL_E_TAG,
    Extracted,
    is_oversized,
    last_block,
    whole_text_as_code,
)
from haloforge.verify.extraction.normalise import normalise
from haloforge.verify.extraction.official import extracted_by
from haloforge.verify.formats import format_of
from haloforge.verify.kinds import JUDGES
from haloforge.verify.toolchains import default_language, language_of, select


class ProgramTraits(NamedTuple):
    """The hash of a sample's program, and whether that program is trivial."""

    program_hash: int
    """A 64-bit digest of the problem's id and the program. It ignores comments and formatting."""
    trivial: bool
    """Whether the program could not solve any problem, such as `int main(){}`."""


def program_of(
    sample: Mapping[str, Any], problem: Problem, verifier: str, is_custom: bool
) -> Extracted | None:
    """Returns the sample's `code`, or else the code in its `completion`, or None if it has no code.

    `verifier` is the name of a toolchain, or `auto`. `is_custom` is true if the user's custom
    verifier judges the code. Such a verifier gets the last code block if the problem's language is
    unknown, or if no block looks like a program.
    """
    language = default_language(verifier, problem.language)
    if is_oversized(sample):
        return None
    if sample.get("code") is not None:
        return whole_text_as_code(sample["code"], language)
    completion = sample["completion"]
    if problem.prefix is not None:
        return _continuation(completion, problem, language)
    # A benchmark may ask for the extraction of its official harness, such as EvalPlus. That gets
    # only the generated text, without the `answer_start` that the model was given.
    if problem.extraction is not None:
        generated = completion.removeprefix(problem.answer_start or "")
        code = extracted_by(problem.extraction, generated, problem.entry_point)
        return whole_text_as_code(code, language)
    # The format says whether the code is one block, several files, or edits.
    completion_format = format_of(problem)
    problem_language = LANGUAGES.get(language_of(problem.language or "") or "")
    has_patterns = problem_language and problem_language.has_code_patterns
    if is_custom and problem.language and not has_patterns and completion_format.is_one_block:
        return last_block(completion)
    requirements = JUDGES[problem.judge].wanted(problem, language)
    answer = completion_format.extract(completion, language, requirements)
    if is_custom and not problem.solution_files:
        return answer or last_block(completion)
    return answer


def _continuation(completion: str, problem: Problem, language: str | None) -> Extracted | None:
    """Returns the code of a base model that continues the problem's prefix. The prefix is added if
    it is missing, because other harnesses store completions without it."""
    # The program begins with the whole prefix, or with only its end if `answer_start` gives that.
    start = problem.prefix if problem.answer_start is None else problem.answer_start
    if start and not completion.lstrip().startswith(start.strip()):
        completion = start + completion
    if problem.extraction == MULTIPL_E_TAG:  # MultiPL-E builds the completion without changing it.
        return Extracted(completion, language, MULTIPL_E_TAG)
    if problem.extraction is not None:
        completion = extracted_by(problem.extraction, completion, problem.entry_point)
    return whole_text_as_code(completion, language)


def traits_of(
    program: Extracted | str, problem: Problem, outcome: str, verifier: str, is_custom: bool
) -> ProgramTraits:
    """Returns the hash of a program and whether it is trivial. `program` is the extracted code, or
    the completion's text if it has no code. `verifier` is a toolchain's name or `auto`, and
    `is_custom` is true if the user's custom verifier judged the program."""
    if isinstance(program, str):
        return ProgramTraits(_program_hash(problem, program.strip()), trivial=False)
    toolchain = select(verifier, problem.language, program.language)
    language = toolchain.language if toolchain else None
    program_hash = _program_hash(problem, normalise(program.code, language))
    # A program that passed is never trivial. Other programs are checked only if a built-in judge
    # ran them, in a language for which haloforge has patterns.
    if (
        language is None
        or is_custom
        or outcome == Outcome.PASSED
        or not LANGUAGES[language].has_code_patterns
    ):
        return ProgramTraits(program_hash, trivial=False)
    trivial = JUDGES[problem.judge].is_trivial(program.code, language, problem, outcome)
    return ProgramTraits(program_hash, trivial)


def _program_hash(problem: Problem, text: str) -> int:
    content = f"{problem.problem_id}\0{text}".encode(errors="replace")
    return int.from_bytes(blake2b(content, digest_size=8).digest(), "big")
