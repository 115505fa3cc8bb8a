"""The adapter for CodeContests (Li et al. 2022), which is `deepmind/code_contests` on the Hub.

The columns follow `contest_problem.proto` in google-deepmind/code_contests, with two differences. A
list of messages is stored as one struct of lists. `source`, `difficulty` and `language` are
numbered differently: ATCODER is 5 in the dataset card and 6 in the proto. Language 1 is Python 2,
which haloforge cannot run.

An adapter converts each row to both a problem with tests and a conversation for SFT. If the row
does not give one of these, a `LeftOut` with the reason takes its place.
"""

from string import ascii_uppercase
from typing import Any

from haloforge.data.adapters.contest import distinct, limits, stdio
from haloforge.files.rows import Row
from haloforge.tasks.forms.adapter import (
    Adapted,
    Adapter,
    LanguageOptions,
    LeftOut,
    fenced,
    no_problem,
    shape,
    turns,
    with_unix_line_ends,
)
from haloforge.tasks.forms.fields import cases, number, text, texts, unpacked, wrong

# The first string names the columns that a row must have, and the second the optional columns.
CONTEST = shape(
    "name description public_tests private_tests generated_tests solutions",
    "source difficulty incorrect_solutions cf_contest_id cf_index cf_points cf_rating cf_tags "
    "is_description_translated untranslated_description time_limit memory_limit_bytes input_file "
    "output_file",
)
# The data set stores languages and contest sites as numbers.
LANGUAGES = {2: "cpp", 3: "python", 4: "java"}
SOURCES = {1: "codechef", 2: "codeforces", 3: "hackerearth", 4: "codejam", 5: "atcoder", 6: "aizu"}
DIFFICULTIES = ["", "easy", "medium", "hard", "harder", "hardest", "external"]
"""The names of the difficulties, indexed by their numbers on the Hub. Higher numbers stand for
Codeforces' problem letters, starting with A."""
MEBIBYTE = 2**20
OUTPUT_COMPARISON_SETTINGS = {"float_tolerance": 1e-5, "ignore_case": True}
"""The settings that compare outputs like CodeContests' judge does (`OutputsMatch` in its
`execution/tester_sandboxer.cc`)."""


def adapt(row: Row, options: LanguageOptions) -> Adapted:
    """Converts a row to a problem with all its tests. The first solution in each language is a
    reference, and the solution in `options.language` is the conversation's answer."""
    site = SOURCES.get(int(number(row, "source") or 0), "unknown")
    if text(row, "input_file") or text(row, "output_file"):
        return no_problem("it uses files instead of standard input and output")
    columns = ("public_tests", "private_tests", "generated_tests")
    tests = distinct([test for name in columns for test in cases(row, name)])
    public = cases(row, "public_tests")
    # These fields hold the prompt, and tests that compare the program's output for given input.
    judge_fields = stdio(text(row, "description"), tests, options.language, public)
    solutions = _solutions(row)
    code = solutions.get(options.language or "")
    identity = {
        "problem_id": f"code_contests/{site}/{text(row, 'name')}",
        "group": _group(row, site),
    }
    problem: dict[str, Any] = {
        **identity,
        **judge_fields,
        **OUTPUT_COMPARISON_SETTINGS,
        "limits": limits(_time_limit_s(row), (number(row, "memory_limit_bytes") or 0) / MEBIBYTE),
        "reference": solutions,
        "difficulty": _difficulty(row),
        "tags": [site, *(tag for tag in texts(row, "cf_tags") if tag)],
    }
    return Adapted(
        problem if tests else LeftOut("it has no tests"),
        turns(judge_fields["prompt"], fenced(code, options.language))
        if code
        else LeftOut(f"it has no solution in {options.language or 'the requested language'}"),
        names=identity,  # The conversation keeps the id and group even if there is no problem.
    )


def _group(row: Row, site: str) -> str:
    """Returns the name that keeps all copies of a problem in one split. A Codeforces problem is
    named by its contest and index, as in other data sets."""
    contest = int(number(row, "cf_contest_id") or 0)
    if site == "codeforces" and contest:
        return f"codeforces/{contest}/{text(row, 'cf_index')}"
    return f"{site}/{text(row, 'name')}"


def _solutions(row: Row) -> dict[str, str]:
    """Returns the first solution in each supported language, keyed by the language."""
    columns = unpacked(row, "solutions") or {}
    try:
        pairs = list(zip(columns["language"], columns["solution"], strict=True))
    except (KeyError, TypeError, ValueError):
        raise wrong(
            row,
            "solutions",
            "an object whose keys 'language' and 'solution' hold lists of the same length",
        ) from None
    first: dict[str, str] = {}
    for language, solution in pairs:
        if language in LANGUAGES and isinstance(solution, str):
            first.setdefault(LANGUAGES[language], with_unix_line_ends(solution))
    return first


def _time_limit_s(row: Row) -> float:
    limit = unpacked(row, "time_limit") or {"seconds": None}
    if not isinstance(limit, dict) or "seconds" not in limit:
        raise wrong(row, "time_limit", "an object with the keys 'seconds' and 'nanos'")
    parts = Row(limit, row.place)
    return (number(parts, "seconds") or 0) + (number(parts, "nanos") or 0) / 1e9


def _difficulty(row: Row) -> str | None:
    """Returns the problem's Codeforces rating, or else the name of its difficulty, or else None."""
    rating = number(row, "cf_rating")
    if rating:
        return f"{rating:.0f}"
    level = int(number(row, "difficulty") or 0)
    names = [*DIFFICULTIES, *ascii_uppercase]
    if not 0 <= level < len(names):
        raise wrong(
            row, "difficulty", f"a difficulty code of CodeContests, from 0 to {len(names) - 1}"
        )
    return names[level] or None


CODE_CONTESTS = Adapter(LanguageOptions, (CONTEST,), adapt)
