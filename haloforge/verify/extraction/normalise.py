"""Normalises code, so that programs that differ only in comments and white space compare as equal.

This uses regular expressions, which take a few microseconds per line. Pygments takes 1 ms for a C++
program of ten lines, and mistakes `"x // y"` in a `#define` for a comment.

Each language has a pattern `tokens`, which matches three things: a literal such as a string, a
preprocessor directive, and a gap, which is a run of white space and comments. Literals are kept,
gaps are shrunk, and the code between the matches is left as it is.
"""

import re
from functools import lru_cache

from haloforge.languages import LANGUAGES
from haloforge.languages.language import COMMENTS, LITERALS, Language

# Matches a literal, or a gap of white space and comments, inside a directive such as `#define`.
_IN_DIRECTIVE = re.compile(rf"(?P<literal>{LITERALS})|(?P<gap>(?:\s|\\\n|{COMMENTS})+)", re.S)
# Matches a character of a name or a number, or a quote.
_WORD = re.compile(r"[\w\"'`$]")
# Matches two characters that form a token, or part of a token, in some language, as `+=` does.
_TWO_CHARACTER_TOKEN = re.compile(
    r"([-+&|<>=:/.*#?])\1"  # A doubled character, such as `++` or `::`.
    r"|[-+*/%&|^<>=!:]="  # An assignment or a comparison, such as `+=` or `!=`.
    r"|[-=]>"  # The arrows `->` and `=>`.
    r"|/\*|\*/"  # The start and the end of a comment.
    r"|\.\*|\?\."  # `.*` in C++, and `?.` in JavaScript.
    r"|<[:%]|[:%]>|%:"  # C's digraphs, which are other spellings of brackets, braces and `#`.
    r"|&\^"  # Go's operator "and not".
)


def normalise(code: str, language: str | None) -> str:
    """Returns `code` without comments and without white space that is insignificant in `language`.

    Literals and docstrings are unchanged. Python keeps its indentation, and Go and JavaScript keep
    their line ends. Code in an unknown language is only stripped. Equal results mean equal
    programs, but equal programs may give different results, such as `vector<vector<int> >` and
    `vector<vector<int>>`.
    """
    syntax = LANGUAGES.get(language or "")
    if syntax is None:
        return code.strip()
    text = f"\n{code}\n"

    def replace(match: re.Match[str]) -> str:
        if match.lastgroup == "literal":
            return match[0]
        if match.lastgroup == "directive":
            # A directive keeps a line of its own, and each gap in it becomes one space.
            inner = _IN_DIRECTIVE.sub(lambda part: part["literal"] or " ", match[0])
            return f"\n#{inner[1:].strip()}\n"
        begin, end = match.span()
        character_before = text[max(0, begin - 1) : begin]
        character_after = text[end : end + 1]
        return _significant_space(syntax, match[0], character_before, character_after)

    return syntax.tokens.sub(replace, text).strip("\n")


def without_comments(code: str, language: str | None) -> str:
    """Returns `code` without comments, but with the same lines and indentation. Literals,
    docstrings and code in an unknown language are unchanged."""
    syntax = LANGUAGES.get(language or "")
    if syntax is None:
        return code

    def replace(match: re.Match[str]) -> str:
        if match.lastgroup == "directive":
            return _IN_DIRECTIVE.sub(replace, match[0])
        return match[0] if match.lastgroup == "literal" else _blank(match[0])

    return syntax.tokens.sub(replace, code)


def _blank(gap: str) -> str:
    """Returns the white space that replaces a run of white space and comments."""
    if gap.isspace():
        return gap
    num_newlines = gap.count("\n")
    last_line = gap.rpartition("\n")[2]
    if last_line.isspace():  # The next token keeps its indentation.
        return "\n" * num_newlines + last_line
    return "\n" * num_newlines if num_newlines else " "


@lru_cache(10_000)  # A few hundred pairs of characters cover most programs.
def _separator(before: str, after: str) -> str:
    """Returns a space if the characters `before` and `after` would otherwise merge into one token,
    and an empty string if not."""
    are_words = _WORD.match(before) and _WORD.match(after)
    return " " if are_words or _TWO_CHARACTER_TOKEN.fullmatch(before + after) else ""


def _significant_space(language: Language, gap: str, before: str, after: str) -> str:
    """Returns the significant white space in the `gap` between the characters `before` and
    `after`."""
    if not language.braces:  # Python keeps line ends and the next line's indentation.
        lines = re.sub(r"#[^\n]*", "", gap).replace("\\\n", " ").split("\n")
        if len(lines) > 1:
            return f"\n{lines[-1]}" if after else "\n"
    elif language.newline_ends_statement:  # A newline can end a statement, as in Go and JavaScript.
        if "\n" in gap:
            return "\n"
        if before + after == "<-":  # Without its space, `< -` would be Go's channel operator.
            return " "
    return _separator(before, after)
