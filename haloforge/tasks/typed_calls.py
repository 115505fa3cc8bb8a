"""Makes sure that a problem of judge `calls` can be solved: the model is shown its function, and
the tests can call what it is shown."""

import re

from haloforge.languages.calls import HARNESSES
from haloforge.languages.calls.harness import Harness
from haloforge.languages.calls.signature import Signature, parse_signature
from haloforge.languages.calls.starters import starter_fault
from haloforge.schema import Problem
from haloforge.verify.judges.given_code import given_by

# Matches the end of a result type that cannot be a word of prose, as in `long now()`.
_RESULT_TYPE = re.compile(r"(?:\b(?:int|long|float|double|bool|boolean|[Ss]tring)|[>\]])\Z")


def calls_fault(problem: Problem) -> str:
    """Returns why no answer could pass the problem's calls, or an empty string."""
    language = problem.language or ""
    if not problem.signature or language not in HARNESSES:
        return ""
    harness = HARNESSES[language]
    signature = parse_signature(problem.signature)
    calls = problem.calls()
    if reason := harness.lost_value(calls):
        return f"field 'tests': {reason}; remove those tests, or use another language"
    start = given_by(problem, language).start
    reason = starter_fault(harness, start, signature, calls) if start else ""
    return reason and f"the tests cannot call the starter code: {reason}; change one of the two"


def signature_to_show(problem: Problem) -> str:
    """Returns the beginning of the function that the problem asks for, in its language. Returns an
    empty string if the model is given that already."""
    language = problem.language or ""
    if problem.prefix or not problem.signature or language not in HARNESSES:
        return ""
    harness = HARNESSES[language]
    signature = parse_signature(problem.signature)
    given = given_by(problem, language)
    is_started = harness.declaration_in(harness.language.masked(given.start), signature)
    if is_started or _declares(given.prompt, harness, signature):
        return ""
    return harness.starter_code(signature, harness.name_asked(signature, given))


def _declares(prompt: str, harness: Harness, signature: Signature) -> bool:
    """Returns whether a prompt declares the function, in its text or in a code block. An example
    of a call does not, nor does a signature in another language."""
    language = harness.language

    def if_in_language(block: re.Match[str]) -> str:
        return block[2] if block[1].lower() in ("", "text", *language.tags) else ""

    text = re.sub(r"(?s)```([\w+#.]*)[^\n`]*\n(.*?)```", if_in_language, prompt)
    head = harness.declaration_in(text, signature)
    if head is None or len(harness.parameters_of(head)) < len(signature.parameters):
        return False
    if harness.types_first:
        return bool(head.parameters or _RESULT_TYPE.search(head.before))
    # Prose such as "a function add(a, b)" has no types.
    return language.fence != "typescript" or ":" in "".join((*head.parameters, head.after[:1]))
