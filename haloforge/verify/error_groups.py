"""Sorts failed samples into groups, so that a benchmark can say why a model fails."""

import re

from haloforge.console.sanitize import most_informative_line
from haloforge.schema import UNSCORED, Outcome
from haloforge.store.judged import FAULTLESS_OUTCOMES

_MAX_LINE = 1000
_MAX_NAME = 70
# The codes of rustc, tsc and the C# compilers.
_CODE = re.compile(r"\berror[\[ ](E\d{4}|TS\d+|CS\d+)\b")
_LOCATION = re.compile(r"\A(?:.*?\berror: |\S+:\d+:(?:\d+:)? |.*?(?=undefined reference to ))")
_EXCEPTION = re.compile(r"\b[A-Z]\w*(?:Error|Exception)\b")
_PANIC = re.compile(r"panicked at (?:'|\S+ )|panic: (?:runtime error: )?|fatal error: ")
_SIGNAL = re.compile(r"died of signal \d+ \(([^)]+)\)")
_STATUS = re.compile(r"ended with status -?\d+")
# These remove what belongs to one program from a message, in this order.
_PARTICULARS = [
    (re.compile(pattern), replacement)
    for pattern, replacement in (
        # Quoted code, except for punctuation, which is the point of "expected ';'".
        (r"""`([^\w`]{1,3})`|[‘'"]([^\w'"’]{1,3})[’'"]|`[^`]*`|(?<!\w)[‘'"][^'"’]*[’'"]""", None),  # noqa: RUF001
        (r"\s(?:\([^()]*\)|\[[^][]*\]|\{[^{}]*\})", ""),
        (r"\A(?:syntax error|\w+Error): ", ""),
        (r"(?:[:;,](?: |\Z)|', ).*", ""),
        (r"-?\b\d+\b", "N"),
        # Go and Java do not quote names.
        (r"\A\S+ (undefined|declared (?:but|and) not used|redeclared)\b.*", r"\1"),
        (r"\A(cannot use|cannot convert|invalid operation|no suitable \w+ found)\b.*", r"\1"),
        (r"\A(too many arguments|not enough arguments)\b.*", r"\1"),
        (r"\A(variable|method|class|constructor|package) \S+", r"\1"),
        (r" in (?:class|method) \S+", ""),
    )
]


def error_group(outcome: str, diagnostics: str) -> str | None:
    """Returns the name of a sample's group, or None if the sample did not fail.

    A compile error is grouped by the first error's code, or else by its message without names and
    numbers. A crash is grouped by its exception, panic or signal. Any other failure is grouped by
    its outcome.
    """
    if outcome in FAULTLESS_OUTCOMES or outcome in UNSCORED:
        return None
    kind = ""
    if outcome == Outcome.COMPILE_ERROR:
        line = most_informative_line(diagnostics, _MAX_LINE)
        code = _CODE.search(line)
        kind = code[1] if code else _normalized(_LOCATION.sub("", line))
    elif outcome == Outcome.RUNTIME_ERROR:
        kind = _crash_kind(most_informative_line(diagnostics.partition("\n")[0], _MAX_LINE))
    return kind or str(outcome)


def _crash_kind(line: str) -> str:
    if panic := _PANIC.search(line):
        return f"panic: {_normalized(line[panic.end() :])}"
    if exception := _EXCEPTION.search(line):
        return exception[0]
    if signal := _SIGNAL.search(line):
        return signal[1]
    status = _STATUS.search(line)
    return status[0] if status else ""


def _normalized(message: str) -> str:
    for pattern, replacement in _PARTICULARS:
        message = pattern.sub(_unquoted if replacement is None else replacement, message)
    return message.strip()[:_MAX_NAME].rstrip()


def _unquoted(quote: re.Match[str]) -> str:
    punctuation = quote[1] or quote[2]
    return f"`{punctuation}`" if punctuation else "_"
