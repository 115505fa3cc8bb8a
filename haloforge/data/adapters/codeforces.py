"""The adapters for open-r1's Codeforces problems, and for DeepSeek-R1's answers to them.

The columns of `open-r1/codeforces-cots` on the Hub follow its dataset card at revision 39ac85c. Its
decontaminated configs have tests too. Rows with only `prompt`, `response`, `title` and `difficulty`
are an excerpt of that data set.

The columns of `open-r1/codeforces` follow its dataset card at revision 8fd706e: the config
`default`, and the columns that `verifiable-prompts` adds. Checkers are called as in
`src/open_r1/utils/competitive_programming/cf_scoring.py` of huggingface/open-r1.
"""

from typing import Any, Literal

from haloforge.data.adapters.contest import checker_script, distinct, limits, stdio
from haloforge.files.rows import Row
from haloforge.schema import digest
from haloforge.tasks.forms.adapter import (
    Adapted,
    Adapter,
    LanguageOptions,
    LeftOut,
    Options,
    fenced,
    shape,
    turns,
)
from haloforge.tasks.forms.cases import Tests
from haloforge.tasks.forms.fields import cases, flag, number, text, texts
from haloforge.tasks.language_request import append_language_request
from haloforge.verify.extraction.extract import extract

# Both data sets require the columns in STATEMENT, and may have those in BESIDE.
STATEMENT = "id contest_id index title description input_format output_format examples"
BESIDE = (
    "aliases contest_name contest_type contest_start contest_start_year time_limit memory_limit "
    "note editorial interaction_format"
)
# Each shape is one form that rows can have: its required columns, and then its optional ones.
# ANSWERED is a problem with an answer, SAMPLE is a row of the excerpt, and PROBLEM has official
# tests.
ANSWERED = shape(
    f"{STATEMENT} generation",
    f"{BESIDE} problem prompt finish_reason api_metadata messages problem_type accepted_solutions "
    "failed_solutions public_tests public_tests_ms private_tests generated_tests",
)
SAMPLE = shape("prompt response title difficulty")
PROBLEM = shape(
    f"{STATEMENT} official_tests",
    f"{BESIDE} rating tags testset_size official_tests_complete input_mode generated_checker "
    "executable generated_tests language prompt",
)
_PUBLIC_TEST_COLUMNS = ("examples", "public_tests", "public_tests_ms")
_TEST_COLUMNS = (*_PUBLIC_TEST_COLUMNS, "private_tests", "generated_tests")


class AnswerOptions(Options):
    """The options for the data set of DeepSeek-R1's answers."""

    language: Literal["cpp", "python"] = "cpp"
    answer: Literal["code", "whole"] = "code"
    """Whether to keep only the `code` of each answer, or the `whole` answer with its reasoning."""


class TestOptions(LanguageOptions):
    """The options for the data set of problems with official tests."""

    __test__ = False  # This tells pytest not to collect the class.

    complete_tests: bool = True
    """Whether to leave out a problem if the data set has only some of its official tests."""


def adapt_answer(row: Row, options: AnswerOptions) -> Adapted:
    """Converts a row to a problem with all the row's tests, and to a conversation if the model's
    answer is complete and contains code. The answer is not used as the problem's reference, because
    nobody has checked it."""
    if "response" in row:
        return _adapt_excerpt(row, options)
    question = _statement(row)
    tests = distinct([test for name in _TEST_COLUMNS for test in cases(row, name)])
    return Adapted(
        _problem_fields(row, question, tests, options.language),
        _conversation(row, append_language_request(question, options.language), options),
        names=_id_and_group(row),
    )


def adapt_problem(row: Row, options: TestOptions) -> Adapted:
    """Converts a row to a problem with its official tests. If several outputs are correct, the
    problem also gets the row's checker."""
    no_answers = LeftOut("the data set has no solutions")
    if text(row, "input_mode") == "file":
        return Adapted(LeftOut("it uses files instead of standard input and output"), no_answers)
    if options.complete_tests and flag(row, "official_tests_complete") is False:
        return Adapted(LeftOut("its official tests are not complete"), no_answers)
    tests = distinct(cases(row, "official_tests"))
    problem = _problem_fields(row, _statement(row), tests, options.language)
    checker = text(row, "generated_checker")
    if checker and isinstance(problem, dict):
        # The checker replaces the comparison with one expected output.
        del problem["comparison"]
        problem.pop("ignore_case", None)
        problem["checker"] = checker_script(checker)
    return Adapted(problem, no_answers)


def _problem_fields(
    row: Row, question: str, tests: Tests, language: str | None
) -> dict[str, Any] | LeftOut:
    """Returns the fields of a problem that is judged by its output, or the reason why the row gives
    no problem."""
    if text(row, "interaction_format").strip():
        return LeftOut("it is interactive, so its tests have no fixed output")
    if not text(row, "description").strip():
        return LeftOut("it has no statement")
    if not tests:
        return LeftOut("it has no tests")
    rating = number(row, "rating")
    public = [test for name in _PUBLIC_TEST_COLUMNS for test in cases(row, name)]
    return {
        **_id_and_group(row),
        **stdio(question, tests, language, public),
        "limits": limits(number(row, "time_limit"), number(row, "memory_limit")),
        # Without a rating, the problem's letter in its contest indicates the difficulty.
        "difficulty": f"{rating:.0f}" if rating else text(row, "index"),
        "tags": texts(row, "tags"),
    }


def _id_and_group(row: Row) -> dict[str, str]:
    # A problem that appears in two contest divisions has two ids. The smaller id names its group.
    group = min([text(row, "id"), *texts(row, "aliases")])
    return {"problem_id": f"codeforces/{text(row, 'id')}", "group": f"codeforces/{group}"}


def _statement(row: Row) -> str:
    """Returns the problem's statement, laid out as on the Codeforces site."""
    parts = [
        ("", text(row, "title")),
        ("", text(row, "description")),
        ("Input\n\n", text(row, "input_format")),
        ("Output\n\n", text(row, "output_format")),
        ("Interaction\n\n", text(row, "interaction_format")),
        *(
            (f"Example {number}\n\n", f"Input:\n{test['stdin']}\n\nOutput:\n{test['stdout']}")
            for number, test in enumerate(cases(row, "examples"), 1)
        ),
        ("Note\n\n", text(row, "note")),
    ]
    return "\n\n".join(head + body.strip() for head, body in parts if body.strip())


def _conversation(row: Row, question: str, options: AnswerOptions) -> Any:
    """Returns the turns in which the model answers `question`, or LeftOut if its answer is
    unusable."""
    if text(row, "finish_reason") not in ("", "stop"):
        return LeftOut("its answer was cut off")
    generation = text(row, "generation")
    extracted = extract(generation, options.language)
    if extracted is None:
        return LeftOut(f"its answer holds no {options.language} code")
    code = fenced(extracted.code, options.language)
    return turns(question, generation if options.answer == "whole" else code)


def _adapt_excerpt(row: Row, options: AnswerOptions) -> Adapted:
    """Converts a row of the excerpt, which has a prompt and a response but no tests."""
    question = append_language_request(text(row, "prompt"), options.language)
    answer = text(row, "response")
    problem = {
        "problem_id": f"codeforces/{digest(question)}",
        "prompt": question,
        "language": options.language,
        "difficulty": text(row, "difficulty"),
    }
    if "```" not in answer:
        answer = fenced(answer, options.language)
    return Adapted(problem, turns(question, answer))


# With `fences`, the option `language` only labels the code blocks of the existing answers.
CODEFORCES_ANSWERS = Adapter(AnswerOptions, (ANSWERED, SAMPLE), adapt_answer, fences=True)
CODEFORCES_PROBLEMS = Adapter(TestOptions, (PROBLEM,), adapt_problem)
