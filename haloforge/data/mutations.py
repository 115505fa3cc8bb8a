"""Generates mutations: small changes to code that good tests should detect (DeMillo et al. 1978). A
mutation keeps the code's layout."""

import re
from collections.abc import Iterator
from typing import NamedTuple

from haloforge.languages import LANGUAGES

_REPLACEMENTS = {
    " < ": " <= ",
    " <= ": " < ",
    " > ": " >= ",
    " >= ": " > ",
    "==": "!=",
    "!=": "==",
    " + ": " - ",
    " - ": " + ",
    " * ": " + ",
    " // ": " * ",
    " / ": " * ",
    " % ": " * ",
    "+=": "-=",
    "-=": "+=",
    "&&": "||",
    "||": "&&",
    " and ": " or ",
    " or ": " and ",
    "True": "False",
    "False": "True",
    "true": "false",
    "false": "true",
    "min": "max",
    "max": "min",
}
_SITE = re.compile(
    r"(?<![=!<>])[=!]="  # == or !=
    r"| [<>]=? "  # <, <=, > or >=, between spaces
    r"| (?:[-+*/%]|//|and|or) "  # An arithmetic or logical operator between spaces
    r"|[-+]=|&&|\|\|"  # +=, -=, && or ||
    r"|\b(?:[Tt]rue|[Ff]alse)\b"
    r"|\b(?:min|max)(?=\()"  # A call of min or max
    r"|(?<![\w.])\d{1,4}(?![\w.])"  # An integer of up to four digits
    r"|(?<=[\w)\]])[-+](?=[\w(])"  # + or - without spaces, as in n-1
)
"""Matches a token that can be mutated."""
_BOILERPLATE = re.compile(
    r"__name__"  # Python's `if __name__ == "__main__"`
    r"|^\s*\#"  # A directive such as #include
    r"|\breturn 0;\s*\}\s*\Z"  # The end of `main` in C or C++
    r"|\bsync_with_stdio|\btie\(|recursionlimit"  # Settings for speed and recursion
)
"""Matches lines that do not affect a program's result, and so are not mutated."""


class Mutation(NamedTuple):
    """A change that replaces `code[start:end]` with the text `new`."""

    kind: str
    """The kind of token that is changed, which is "constant" or "operator"."""
    start: int
    end: int
    new: str

    def of(self, code: str) -> str:
        """Returns `code` with this change applied."""
        return code[: self.start] + self.new + code[self.end :]


def mutations(code: str, language: str) -> Iterator[Mutation]:
    """Yields mutations of the operators and constants in `code`, outside of strings and
    comments."""
    code_only = LANGUAGES[language].masked(code)
    for site in _SITE.finditer(code_only):
        old = site[0]
        from_line_start = code_only[code_only.rfind("\n", 0, site.start()) + 1 :]
        line = from_line_start.partition("\n")[0]
        # The code after the line is needed to recognise the final `return 0; }` of a program.
        if _BOILERPLATE.search(line) or _BOILERPLATE.match(from_line_start.lstrip()):
            continue
        if old.isdigit():
            new = str(int(old) + 1)
        elif old in _REPLACEMENTS:
            new = _REPLACEMENTS[old]
        else:  # A `+` or `-` without spaces is replaced in the same way as one with spaces.
            new = _REPLACEMENTS[f" {old} "].strip()
        is_constant = old.isdigit() or old.lower() in ("true", "false")
        yield Mutation("constant" if is_constant else "operator", *site.span(), new)
