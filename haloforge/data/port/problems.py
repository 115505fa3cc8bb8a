"""Ports a Python problem to another language: builds its prompt, its starter code and its tests.

The tests arrive as `PortedTests`, which are a function's signature and pairs of arguments and
results. The first pairs were recorded from the problem's original tests, and the rest were added by
running its reference solution on new inputs. A language's harness writes the code that declares and
calls such a function.
"""

from typing import Literal

from haloforge.data.port.ported_tests import PortedTests
from haloforge.data.port.recording import NotPortableError
from haloforge.languages.calls import HARNESSES
from haloforge.languages.calls.signature import parse_signature
from haloforge.languages.calls.values import Call
from haloforge.schema import Problem, Test
from haloforge.tasks.language_request import with_question, without_signature_shown
from haloforge.verify.extraction.answer_files import fenced
from haloforge.verify.kinds.base import with_prelude

# A prompt either shows the Python source code to translate, or the problem's original statement.
PromptKind = Literal["source", "statement"]
# A ported problem copies these fields from the original problem.
_KEPT_FIELDS = {"source", "license", "difficulty", "date", "tags", "system", "metadata"}


def ported_problem(
    problem: Problem, ported: PortedTests, language: str, prompt: PromptKind
) -> Problem:
    """Returns `problem` ported to `language`. Raises NotPortableError if the language cannot
    represent the values in the tests."""
    harness = HARNESSES[language]
    signature = parse_signature(ported.signature)
    calls = [Call.parse(*test, signature) for test in ported.tests]
    if reason := harness.unsupported_reason(signature, calls) or harness.lost_value(calls):
        raise NotPortableError(reason)
    code = problem.reference["python"].replace("\r\n", "\n").strip()
    # If the prompt shows the Python source, the recorded tests are public and the added tests are
    # hidden. Otherwise only the first test is public.
    num_public = ported.num_recorded if prompt == "source" else 1
    port = Problem(
        **problem.model_dump(include=_KEPT_FIELDS),
        problem_id=f"{problem.problem_id}/{language}",
        # All ports of a problem share a group, which keeps them in one split of the data.
        group=problem.group or problem.problem_id,
        prompt="",
        language=language,
        starter_code={language: harness.starter_code(signature)},
        judge="calls",
        signature=ported.signature,
        float_tolerance=problem.float_tolerance,
        # The judge `calls` stores a call's arguments in `stdin`, and its result in `stdout`.
        tests=[Test(stdin=arguments, stdout=result) for arguments, result in ported.tests],
        # At least one test stays hidden from the model.
        num_public_tests=min(num_public, len(ported.tests) - 1),
        # The prelude is code that every solution may rely on, such as imports.
        reference={"python": with_prelude(code, problem, "python")},
    )
    name = harness.language.name
    if prompt == "source":
        asked = f"Translate this Python code to {name}.\n\n{fenced(code, 'python')}"
        return port.model_copy(update={"prompt": asked})
    # A problem for a base model has no statement, but a `prefix` of Python code to continue.
    problem = without_signature_shown(problem)
    task = fenced(problem.prefix, "python") if problem.prefix else problem.prompt
    port = port.model_copy(update={"prompt": task, "messages": problem.messages})
    if language == "python":
        return port
    return with_question(
        port, lambda task: f"{task.rstrip()}\n\nWrite it in {name}, not in Python."
    )
