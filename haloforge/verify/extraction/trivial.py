"""Detects trivial programs, with which a model can exploit a judge that only compiles.

A trivial program, such as `int main(){}`, compiles but cannot solve any problem, so it is not
trained on. Reports show the fraction of trivial programs: if the compile rate rises together with
this fraction, training has failed. There are three checks:

- `is_trivial` is for problems whose tests compare a program's output.
- `does_nothing` is for problems without tests, whose solutions need not print anything.
- `defines_nothing` finds code blocks that are so empty that they count as no code at all.

They search a language's `masked` code, in which strings and comments are blanked out. The
language's patterns `writes_output` and `reads_input` match its statements for output and input.
"""

import re

from haloforge.languages import LANGUAGES
from haloforge.verify.extraction.likeness import C_FAMILY, WHOLE_PROGRAM, program_likeness

# Matches a conditional of C's preprocessor.
_CONDITIONAL = re.compile(
    r"[ \t]*\#[ \t]*(?:"
    r"(?P<if_false>if[ \t]+(?:0|false)\b)|(?P<other_if>if)|(?P<next_branch>else|elif)|(endif)"
    r")"
)
# Matches code that defines nothing.
_INERT = re.compile(
    # A line with a directive other than `#define`, with `package`, or with `from a import b`.
    r"^[ \t]*(?:\#(?![ \t]*define)|package\b|from[ \t]+[\w.]+[ \t]+import\b(?![ \t]*\())[^\n;]*"
    # Any other import. Its names may be in parentheses, over several lines.
    r"|^[ \t]*(?:from[ \t]+[\w.]+[ \t]+)?import\b[ \t]*(?:\([^()]*\)|[^\n;]*)"
    # `using namespace std;`, and Rust's `use std::io;` and `extern crate rand;`.
    r"|\b(?:using[ \t]+(?:namespace[ \t]+)?[\w:]+"
    r"|use[ \t]+[\w:{}, *]{1,300}"
    r"|extern[ \t]+crate[ \t]+\w+)[ \t]*;"
    # Python's `pass` and `...`.
    r"|\bpass\b|\.\.\.",
    re.M,
)
# Matches code that does no work.
_PLACEHOLDER = re.compile(
    # A statement such as `todo!()` or `throw new Error()`.
    r"\b(?:raise\s+NotImplementedError|todo!|unimplemented!|panic!?|require"
    r"|throw\s+(?:new\s+)?[\w:.]*(?:Error|Exception|_error))(?:\s*\(\s*\))?"
    # A `return` of a constant or of nothing, if the statement ends there.
    r"|\breturn\b[ \t]*(?:-?[\d.]+|[Tt]rue|[Ff]alse|None|nil|null(?:ptr)?|EXIT_SUCCESS|\{\}|\[\]|)"
    r"[ \t]*(?=[;}\n]|\Z)"
    # Python's `if __name__ ==` and Rust's `Ok(())`.
    r"|\bif\s+__name__\s*==|\bOk\(\(\)\)"
)
_KEYWORD = r"if|for|while|switch|match|catch|loop|with|return|yield|throw|raise|assert|lambda"
# Matches the head of a function up to its brace, such as `solve(int n) {`, and captures its name.
_HEAD = re.compile(
    rf"(?:\b(?!(?:{_KEYWORD})\b)(\w+)|=)"  # A name that is no keyword, or the `=` of a lambda.
    r"\s{0,9}\([^(){};]{0,500}\)"  # The parameters.
    r"(?:(?!=[^>])[^(){};]){0,200}"  # Text such as a return type or `=>`, but no assignment.
    r"\{"
)
# Matches the head of a Python function or class, and captures its name.
_PYTHON_HEAD = re.compile(r"\b(?:def|class)\s+(\w+)\s*(?:\([^()]{0,2000}\))?[^:\n]{0,200}:")
# Captures the name in a call, such as `f(` or `println!(`.
_CALL = re.compile(r"\b(\w+)[!>]?\s{0,9}\(")
# Matches a sign of computation.
_COMPUTES = re.compile(
    rf"\b(?:{_KEYWORD})\b"  # Control flow.
    r"|[-+/%|^?]|<<|[<>=!]=|=>"  # An operator.
    r"|\w[*&.]\w"  # `a*b`, `a&b` or `a.b`.
    r"|\w\[[^\]\n]"  # An index.
    r"|\s[*&<>]+\s"  # An operator between spaces, as opposed to `char *s` or `vector<int>`.
    r"|=\s{0,9}[*A-Za-z_]"  # An assignment from a variable.
)


def is_trivial(code: str, language: str, reads_input: bool) -> bool:
    """Returns whether `code` prints nothing, or reads no input although the tests have input.

    `int main(){}` is trivial, and so is a program that prints the same output for any input. This
    check is not meant for programs that passed their tests.
    """
    syntax = LANGUAGES[language]
    text = syntax.masked(code)
    return not syntax.writes_output.search(text) or (
        reads_input and not syntax.reads_input.search(text)
    )


def defines_nothing(code: str, language: str) -> bool:
    """Returns whether `code` has only comments, imports, empty statements and disabled lines."""
    return not _active_code(code, language).strip(";{} \t\r\n\f\v\ufeff")


def does_nothing(code: str, language: str) -> bool:
    """Returns whether `code` is a trivial solution to a problem without tests.

    Trivial code calls nothing and prints nothing. It also computes nothing, unless it is a whole
    program with only a `main`. Empty functions, constant results and placeholders such as `todo!()`
    are trivial. A function that computes something is not trivial even without a `main`, and
    neither is a program that acts through a library.
    """
    syntax = LANGUAGES[language]
    # Remove placeholders and the heads of definitions, which would look like calls or computation.
    head_pattern = _HEAD if syntax.braces else _PYTHON_HEAD
    text = _PLACEHOLDER.sub(" ", _active_code(code, language))
    defined_names = set(head_pattern.findall(text))
    text = head_pattern.sub("{", text)
    if syntax.writes_output.search(text):
        return False
    library_calls = set(_CALL.findall(text)) - defined_names - set(_KEYWORD.split("|"))
    if library_calls:
        return False
    is_whole_program = not syntax.interpreted and program_likeness(code, language) == WHOLE_PROGRAM
    return (is_whole_program and defined_names <= {"main"}) or not _COMPUTES.search(text)


def _active_code(code: str, language: str) -> str:
    """Returns `code` without strings, comments, imports and the lines that `#if 0` disables."""
    text = LANGUAGES[language].masked(code)
    if language in C_FAMILY:
        text = _without_disabled_lines(text)
    return _INERT.sub(" ", text)


def _without_disabled_lines(text: str) -> str:
    """Removes the preprocessor's conditionals, and the lines that `#if 0` disables."""
    lines = []
    disabled: list[bool] = []  # For each open `#if`, whether its current branch is disabled.
    for line in text.split("\n"):
        conditional = _CONDITIONAL.match(line)
        is_disabled = bool(disabled) and disabled[-1]
        if conditional and (conditional["if_false"] or conditional["other_if"]):
            disabled.append(bool(conditional["if_false"]) or is_disabled)
        elif conditional and disabled:  # `#else`, `#elif` or `#endif` ends the current branch.
            disabled.pop()
            if conditional["next_branch"]:
                is_enclosing_disabled = bool(disabled) and disabled[-1]
                disabled.append(is_enclosing_disabled)
        elif not is_disabled:
            lines.append(line)
    return "\n".join(lines)
