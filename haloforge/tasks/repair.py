"""Builds repairs: second attempts at failed completions, with feedback from the compiler or from a
public test (RLEF, Gehring et al., arXiv 2410.02089).

The feedback reveals nothing about hidden tests except the kind of failure. Compiler messages are
shown only if the program was compiled without any test code. Inputs and outputs are shown only for
public tests.
"""

import re
from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, NamedTuple

from haloforge.console.sanitize import clipped
from haloforge.schema import Outcome, Problem, Repair
from haloforge.store.shards import Judged
from haloforge.tasks.task import Task
from haloforge.verify.answers import program_of
from haloforge.verify.extraction.blocks import END_OF_TURN, answer_text
from haloforge.verify.settings import VerifySettings

FAILED = {
    Outcome.NO_CODE: "There is no program in your answer.",
    Outcome.COMPILE_ERROR: "Your program does not compile.",
    Outcome.COMPILED_WITH_WARNINGS: "Your program compiles with warnings.",
    Outcome.RUNTIME_ERROR: "Your program crashes in a test.",
    Outcome.TIMEOUT: "Your program takes too long in a test.",
    Outcome.MEMORY_LIMIT: "Your program takes too much memory in a test.",
    Outcome.OUTPUT_LIMIT: "Your program prints too much in a test.",
    Outcome.WRONG_ANSWER: "Your program gives a wrong answer in a test.",
}
"""The outcomes that are repaired, each with the sentence that describes it to the model."""
_COMPILER_OUTCOMES = (Outcome.COMPILE_ERROR, Outcome.COMPILED_WITH_WARNINGS)
_ASK_FOR_PROGRAM = "Correct it, and answer with the whole program."
_ASK_FOR_EDITS = "Correct it. The files are unchanged, so answer with all of your edits."
_MAX_CHARS_TO_TRY = (8_000, 2_000, 500)
"""The maximum number of characters of each text that a repair's prompt shows. If the prompt is too
long, the next smaller limit is tried."""
_FAILED_TEST = re.compile(r"test (\d+): (.*)")
"""Matches a line about a failed test. The diagnostics of the judges `stdio` and `calls` begin with
such a line for the first failed test of each outcome."""


class Repairs(NamedTuple):
    """The repairs that were found for a set of judged samples."""

    repairs: list[Repair]
    too_long: int
    """The number of failed completions that get no repair because no prompt that shows them
    fits."""


def asked_again(problem: Problem, answer: str, feedback: str) -> Problem:
    """Returns `problem` with the failed completion and the feedback appended to its turns."""
    turns = [{"role": "assistant", "content": answer}, {"role": "user", "content": feedback}]
    return problem.model_copy(update={"prompt": None, "messages": [*problem.turns(), *turns]})


def find_repairs(
    problems: Sequence[Problem],
    judged: Iterable[Judged],
    settings: VerifySettings,
    fits: Callable[[Problem], bool],
    first: int = 0,
) -> Repairs:
    """Returns a repair for each failed completion in `judged`. The repairs are in the order of
    `problems`, regardless of the order of `judged`.

    Truncated completions are skipped. So are problems whose prompt is plain text to continue,
    because they are not conversations. The shown texts are shortened until the function `fits`
    accepts the new problem. A problem's repairs get the indices after its highest sample index in
    `judged`, but no index below `first`.
    """
    by_id = {problem.problem_id: problem for problem in problems if Task(problem).prompt.is_chat}
    is_custom = settings.custom_source() is not None
    next_index: defaultdict[str, int] = defaultdict(lambda: first)
    repairs = []
    too_long = 0
    for sample, verdict in ((row.sample, row.verdict) for row in judged):
        problem_id = sample["problem_id"]
        next_index[problem_id] = max(next_index[problem_id], sample["index"] + 1)
        is_complete = sample["finish_reason"] != "length"
        if problem_id not in by_id or verdict["outcome"] not in FAILED or not is_complete:
            continue
        problem = by_id[problem_id]
        for max_chars in _MAX_CHARS_TO_TRY:
            answer = _program(sample, problem, settings.verifier, is_custom, max_chars)
            message = feedback(problem, verdict, is_custom, max_chars)
            # A text must not contain an end-of-turn token, because the model would read it as the
            # end of the turn.
            ends_turn = END_OF_TURN.search(answer + message)
            if not ends_turn and fits(asked_again(problem, answer, message)):
                fields = {"problem_id": problem_id, "index": sample["index"], "answer": answer}
                repairs.append(Repair(**fields, parent=sample["sample_id"], feedback=message))
                break
        else:
            too_long += 1
    # So far, each repair has the index of the sample that it retries. Give it an unused one.
    numbered = []
    problem_order = {problem_id: position for position, problem_id in enumerate(by_id)}
    for repair in sorted(repairs, key=lambda each: (problem_order[each.problem_id], each.index)):
        numbered.append(repair.model_copy(update={"index": next_index[repair.problem_id]}))
        next_index[repair.problem_id] += 1
    return Repairs(numbered, too_long)


def feedback(problem: Problem, verdict: Mapping[str, Any], is_custom: bool, max_chars: int) -> str:
    """Returns the message that tells the model how its completion failed. Each quoted text is cut
    to `max_chars` characters.

    A custom verifier's diagnostics may quote anything, so they are never shown.
    """
    outcome = verdict["outcome"]
    diagnostics = verdict["diagnostics"]
    judge = Task(problem).judge
    details = ""
    if judge.applies_edits and not is_custom:
        # If the edits gave no patch, no test has run, so the diagnostics cannot quote a test.
        reason = FAILED[outcome] if verdict.get("patch") else clipped(diagnostics, max_chars)[0]
        return f"{reason[:1].upper()}{reason[1:]}\n\n{_ASK_FOR_EDITS}"
    # If the tests are compiled with the program, the compiler's messages could quote them.
    if not is_custom and not judge.compiles_tests:
        if outcome in _COMPILER_OUTCOMES and diagnostics.strip():
            details = f"The compiler says:\n\n{_block(diagnostics, max_chars)}"
        elif outcome not in _COMPILER_OUTCOMES and (judge.has_stdio_tests or judge.has_call_tests):
            details = _public_failure(problem, diagnostics, max_chars)
    return "\n\n".join(filter(None, [FAILED[outcome], details, _ASK_FOR_PROGRAM]))


def _public_failure(problem: Problem, diagnostics: str, max_chars: int) -> str:
    """Describes the first failed test if it is public, and returns an empty string otherwise. It is
    described only if the problem also has hidden tests, so that a program cannot pass by printing
    what the feedback showed."""
    failures = []
    for line in diagnostics.splitlines():
        match = _FAILED_TEST.fullmatch(line)
        if match is None:
            break
        failures.append((int(match[1]), match[2]))
    number, reason = min(failures, default=(0, ""))
    # Tests are numbered from 1, and the public ones come first.
    is_public = 0 < number <= problem.num_public_tests
    has_hidden_tests = problem.num_public_tests < len(problem.tests)
    if not (is_public and has_hidden_tests):
        return ""
    # For call tests, the reason already names the call and the expected result.
    if Task(problem).judge.has_call_tests:
        return f"This call failed:\n\n{_block(reason, max_chars)}"
    test = problem.tests[number - 1]
    return (
        f"For this input\n\n{_block(test.stdin, max_chars)}\n\na right output is\n\n"
        f"{_block(test.stdout, max_chars)}\n\nbut your program {clipped(reason, max_chars)[0]}"
    )


def _program(
    sample: Mapping[str, Any], problem: Problem, verifier: str, is_custom: bool, max_chars: int
) -> str:
    """Returns the program that was judged, without the text around it. If the completion has no
    program, its whole answer is returned."""
    found = program_of(sample, problem, verifier, is_custom)
    if found is None:
        return clipped(answer_text(sample["completion"]).strip(), max_chars)[0]
    # Only a program that was given as a single code block needs a fence around it.
    if Task(problem).judge.applies_edits or not Task(problem).format.is_one_block:
        return clipped(found.code, max_chars)[0]
    return _block(found.code, max_chars, found.language or "")


def _block(text: str, max_chars: int, language: str = "") -> str:
    """Returns `text` as a code block, cut to `max_chars` characters."""
    shown, more = clipped(text.strip("\n"), max_chars)
    return f"```{language}\n{shown}{' ...' if more else ''}\n```"
