"""C++ answers of a chat model judged a second, over a script with no sandbox; two compilers at a
time on both sides, on two cores.

The answers are functions with tests that are appended to them, as models write them: with the
library's headers in any order and a `main` of their own. Where such a set is not beside the
checkout, they are the bundled references. `python -m tests.perf.verify_answers_vs_naive [ANSWERS]`.
"""

import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple

from haloforge.languages.cpp import CPP
from haloforge.schema import Problem, Test
from haloforge.tasks.samples import read_samples
from haloforge.verify.answers import program_of
from haloforge.verify.settings import VerifySettings
from haloforge.verify.verifier import Verifier
from tests.perf.measuring import DATA, in_turn, spread, tell
from tests.perf.verify_cpp_vs_naive import naive, references

ANSWERS = 48
AT_ONCE = 2
SETTINGS = VerifySettings(cache=False)
REAL = DATA.parent / "real" / "llama3-cpp.jsonl"


class Answer(NamedTuple):
    """A right answer, and the program that this makes with its tests, for the script."""

    sample: dict[str, str]
    program: Problem


def main(count=ANSWERS):
    """All answers on both sides, in turn; prints the entry."""
    verifiers = [Verifier(SETTINGS, {}) for _ in range(AT_ONCE)]
    found = spread(real(verifiers[0], count) if REAL.is_file() else bundled(), count)
    pairs = [found[i : i + AT_ONCE] for i in range(0, len(found), AT_ONCE)]
    with tempfile.TemporaryDirectory() as name, ThreadPoolExecutor(AT_ONCE) as threads:
        folders = [Path(name) / str(number) for number in range(AT_ONCE)]
        for folder in folders:
            folder.mkdir()

        def ours(pair):
            verdicts = threads.map(lambda v, a: v.verify(a.sample), verifiers, pair)
            assert all(verdict["outcome"] == "passed" for verdict in verdicts)

        def script(pair):
            list(threads.map(lambda a, folder: naive(a.program, folder), pair, folders))

        ours(pairs[0])  # Start-up is not timed: the first verdict precompiles the headers.
        pace = in_turn(pairs, 4, ours, script)
    what = "answers of Llama-3-8B to HumanEval in C++" if REAL.is_file() else "bundled references"
    note = f"{len(found)} {what}, -O2 on both sides, {AT_ONCE} at a time, no cache"
    tell(pace, "answers/s", note, per_item=AT_ONCE)


def real(verifier, count):
    """Answers that pass, which each has then run in a box before the script runs it in none."""
    found = []
    for sample in read_samples(REAL, None):
        problem = Problem.model_validate_json(sample["problem"])
        answer = program_of(sample, problem, SETTINGS.verifier, is_custom=False)
        if answer is None or verifier.verify(sample)["outcome"] != "passed":
            continue
        source = CPP.with_tests(answer.code, problem.test_code or "", "the end")
        tests = [Test(stdin="", stdout="the end")]
        form = {"judge": "stdio", "test_code": None, "tests": tests, "reference": {"cpp": source}}
        found.append(Answer(sample, problem.model_copy(update=form)))
        if len(found) == count:
            break
    return found


def bundled():
    """The bundled references with one test each."""
    problems = [each.model_copy(update={"tests": each.tests[:1]}) for each in references()]
    return [
        Answer(
            {
                "sample_id": each.problem_id,
                "problem_id": each.problem_id,
                "completion": f"```cpp\n{each.reference['cpp']}\n```",
                "problem": each.model_dump_json(),
            },
            each,
        )
        for each in problems
    ]


if __name__ == "__main__":
    main(*map(int, sys.argv[1:]))
