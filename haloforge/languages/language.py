"""A language's definition: how it is compiled and run, and the patterns that parse its code.

The patterns run on long, malicious texts: none may take quadratic time, as one does that can start
at many places and scans from each to the end.
"""

import re
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from haloforge.errors import ProblemFaultError, unrunnable

Find = Callable[[str], Path | None]
"""Gives the path of an installed program."""
LITERALS = r""""(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'"""
TRIPLE = r'"""(?:\\.|[^\\])*?"""'
COMMENTS = r"//(?:\\\n|[^\n])*|/\*(?:.*?\*/|.*)"
_QUOTED = r'"(?:\\.|[^"\\\n])*+"?'
QUOTES = rf"{_QUOTED}|'(?:\\.|[^'\\\n])*+'?"
CHARACTERS = rf"{_QUOTED}|'(?:\\.[^'\n]{{0,8}}|[^'\\\n])'"
_RAW = r'R"(\w*)\(.*?\)\1"'
CODE_LINE = re.compile(
    r"^\s*(?:#\s*(?:include|define|undef|pragma|ifn?def|if|else|endif|line)\b|"
    r"//|/\*|\*/|using\b|template\s*<|package\s+\w+\s*$|import\s+[\"(]|func\s+\w+\s*\()|"
    r"[;{}]\s*(?://.*|\*/\s*)?$"
)


def hides(
    first: str = _RAW, quotes: str = CHARACTERS, comments: str = r"//[^\n]*|/\*.*?(?:\*/|\Z)"
) -> re.Pattern[str]:
    """Matches strings and comments, unclosed ones too, since a program may be incomplete."""
    return re.compile(f"{first}|{quotes}|{comments}", re.S)


def lexer(literals: str, comments: str = COMMENTS, directives: str = "(?!)") -> re.Pattern[str]:
    """Matches a `literal`, a `directive`, or a `gap` of white space and comments."""
    kinds = rf"(?P<literal>{literals})|(?P<directive>{directives})|(?P<gap>(?:\s+|{comments})+)"
    return re.compile(kinds, re.S)


_BRACE = re.compile(r"[{}]")
_HIDDEN = hides()
_TOKENS = lexer(LITERALS)


def built(command: str, program: str = "program") -> tuple[str, ...]:
    """Run a build whose result is the file `program`, and print that file on standard output."""
    return ("/bin/sh", "-c", f"{{ {command}\n}} >&2 && cat {program}")


@dataclass(frozen=True, kw_only=True, eq=False)
class Compiler:
    """A compiler or interpreter of a language.

    Commands run in the source's folder. In them PYTHON is replaced by the interpreter, MOLD by the
    options for that linker if it is installed, and, in `run`, MEMORY_MB by the memory limit.
    """

    name: str
    """Its name for `--verifier`; several languages may share one."""
    package: str
    """The Debian package that installs it."""
    version: tuple[str, ...]
    compile: tuple[str, ...]
    """Prints the program on standard output and diagnostics on standard error."""
    run: tuple[str, ...] = ("./program",)
    """Empty if its programs cannot run here."""
    warning: bytes = b"warning: "
    """Marks a warning in the diagnostics."""
    without_main: tuple[str, str] = (" -o program", " -c -o program")
    """A part of the command and its replacement, to compile functions without a `main`."""
    assertions: tuple[str, ...] = ()
    """Options of `run` that enable assertions."""
    reserve_mb: int = 0
    """Memory for the language's runtime, on top of the program's limit."""
    executable: str = ""
    """The command that /proc/self/exe links to. Sandboxes have no other /proc, and some tools find
    their files by it."""
    harness: tuple[str, str] = ("", "")
    """An option of `compile` and one of `run`, for tests that need the language's test harness."""
    flags_after: str = ""
    """The part of the `compile` script after which more options go; empty if it takes none."""
    tools: tuple[str, ...] = ()
    """The programs that it needs besides the one that prints the version."""
    check: tuple[str, ...] = ()
    """A further check of the source, such as a linter, which must succeed too."""
    files: tuple[tuple[str, str], ...] = ()
    """The name and text of each file that `compile` and `check` find beside the source."""
    processes: int = 0
    """If not 0, programs may start others, with at most this many processes and threads."""
    from_file: bool = False
    """A language file describes it: `compile` may be empty, and prints its folder as tar."""
    installed: "Callable[[Compiler, Find], Compiler] | None" = None
    """Adapts the commands to what a machine has installed."""
    lacks: str = ""
    """What is not installed although ordinary programs need it, for `doctor` to warn of."""
    no_main: bytes = b""
    """Marks the error that there is no `main`, after which `without_main` is tried."""


@dataclass(frozen=True, kw_only=True, eq=False)
class Language:
    """A language that answers may be written in."""

    name: str
    """Its name in prompts."""
    fence: str
    """Its tag on a code fence, and its name in data and settings."""
    tags: frozenset[str]
    """All spellings of the tag, without a trailing version number."""
    near_tags: frozenset[str] = frozenset()
    """Tags of languages whose programs may also be valid in this one."""
    source: str
    """The source's file name in the sandbox."""
    interpreted: bool = False
    """The source itself is run: compiling only checks its syntax."""
    compilers: tuple[Compiler, ...]
    """`auto` takes the first."""
    prints_42: str
    # To recognise its code.
    program: tuple[re.Pattern[str], ...]
    """A whole program matches all of these, in this order."""
    part: re.Pattern[str]
    """Matches in a part of a program."""
    code_line: re.Pattern[str] = CODE_LINE
    """Matches a line of code, to remove the prose around an answer without a fence."""
    # These match in code that prints, reads its input, and disables warnings.
    prints: re.Pattern[str] = re.compile("")
    reads: re.Pattern[str] = re.compile("")
    silences: re.Pattern[str] | None = None
    # To split and join its code.
    braces: bool = True
    """Blocks have braces; otherwise they are indented."""
    line_ends: bool = False
    """A newline may end a statement."""
    in_class: bool = False
    """All functions are in a class."""
    hidden: re.Pattern[str] = _HIDDEN
    """Strings and comments, in an incomplete program too (see `hides`)."""
    tokens: re.Pattern[str] = _TOKENS
    """Literals, directives and gaps, to compare programs apart from formatting (see `lexer`)."""
    defines: re.Pattern[str] = re.compile(r"(?!)")
    """Definitions; the groups are the names defined."""
    heads: re.Pattern[str] | None = None
    """Lines that must come first."""
    main: re.Pattern[str] | None = None
    """The signature of `main`, up to its opening brace."""

    with_tests: Callable[[str, str, str], str] | None = None
    """For judge `program`: joins an answer and its tests into a program that prints the given
    number once the tests have passed. The answer may be a completion, whose last function the tests
    close, or a whole program, whose `main` is replaced by that of the tests. Raises
    ProblemFaultError for tests that cannot be run."""
    officially: Callable[[str, str, str], str] | None = None
    """The same as MultiPL-E's own harness has it, where that differs."""
    test_form: str = ""
    """Describes such tests in prompts that ask a model to write them."""
    empty: str = ""
    """An empty solution, with only the imports that such tests need."""
    multipl_e: tuple[str, ...] = ()
    """Its names in MultiPL-E's data; the first one is in file names."""
    for_harness: re.Pattern[str] | None = None
    """Matches in tests that are run by the compiler's own test harness."""
    one_file: Callable[[str], str] | None = None
    """Makes a source valid that was joined from several files."""
    recognised: bool = True
    """Its patterns tell its code from prose and from other languages."""
    by_tag: bool = True
    """A block with its tag can answer a problem that names no language."""

    def masked(self, code: str) -> str:
        """`code` with strings and comments blanked out; all positions stay the same."""
        return self.hidden.sub(lambda match: re.sub(r"[^\n]", " ", match[0]), code)

    def open_braces(self, code: str) -> int:
        """The number of braces still open at the end of `code`."""
        bare = self.masked(code)
        return bare.count("{") - bare.count("}")

    def blocks(self, code: str, head: re.Pattern[str]) -> list[tuple[re.Match[str], int]]:
        """Each outermost match of `head`, which ends in an opening brace, and where its block
        ends."""
        bare, end, found = self.masked(code), 0, []
        while match := head.search(bare, end):
            end, depth = len(bare), 0
            for brace in _BRACE.finditer(bare, match.end() - 1):
                depth += 1 if brace[0] == "{" else -1
                if depth == 0:
                    end = brace.end()
                    break
            found.append((match, end))
        return found

    def without(self, code: str, head: re.Pattern[str]) -> str:
        """`code` without the blocks that begin with `head`."""
        for match, end in reversed(self.blocks(code, head)):
            code = code[: match.start()] + code[end:]
        return code

    def without_main(self, code: str) -> str:
        """`code` without its `main`."""
        return self.without(code, self.main) if self.main else code

    def replaced(self, code: str, pattern: str, text: str) -> str:
        """`code` with `text` in place of each match of `pattern` outside strings and comments."""
        for match in reversed([*re.finditer(pattern, self.masked(code))]):
            code = code[: match.start()] + text + code[match.end() :]
        return code

    def apart(self, code: str, tests: str) -> tuple[str, str]:
        """The answer without its `main`, and the tests without their first brace if that would
        close a function that the answer has closed already."""
        code = self.without_main(code)
        if self.open_braces(code) <= self.in_class and tests.lstrip().startswith("}"):
            tests = tests.lstrip()[1:]
        return code, tests

    def in_main(self, code: str, tests: str, statement: str) -> str:
        """Join the answer and its tests, with `statement` at the end of the tests' `main`. It is
        kept for languages of users; the statement is not reached if that `main` returns early."""
        code, tests = self.apart(code, tests)
        head, brace, rest = tests.rstrip().rpartition("}")
        return f"{code}\n{head}\n{statement}\n{brace}{rest}\n"

    def main_of(self, tests: str) -> re.Match[str]:
        """The head of the tests' `main`. Raises ProblemFaultError if they have none."""
        if self.main is None or (match := self.main.search(self.masked(tests))) is None:
            raise ProblemFaultError(
                unrunnable(
                    f"they have no `main`, and no test framework of {self.name} is supported"
                )
            )
        return match
