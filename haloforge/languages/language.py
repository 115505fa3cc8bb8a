"""Defines a language: how it is compiled and run, and the patterns that parse its code.

A `Language` has one or more `Compiler`s. Its patterns find a program in a model's completion, and
join a solution with tests that are appended to it, as in MultiPL-E (a benchmark that translates
HumanEval and MBPP to other languages). The pattern `(?!)`, a common default, never matches.

The regular expressions run on long and possibly malicious texts, so none may take quadratic time. A
pattern takes quadratic time if it can start at many positions and scans from each of them to the
end of the text.
"""

import re
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from haloforge.errors import UnrunnableTestsError

Find = Callable[[str], Path | None]
"""A function that returns the path of an installed program, or None if it is not installed."""
# These match a complete string on one line. Each of its characters is either an escape, such as
# `\"`, or anything but the quote, a backslash or a line break.
_IN_DOUBLE_QUOTES = r'"(?:\\.|[^"\\\n])*"'
_IN_SINGLE_QUOTES = r"'(?:\\.|[^'\\\n])*'"
LITERALS = f"{_IN_DOUBLE_QUOTES}|{_IN_SINGLE_QUOTES}"
# Matches a string in triple quotes.
TRIPLE = r'"""(?:\\.|[^\\])*?"""'
# Matches a `//` comment or a `/* */` comment, even an unclosed one.
COMMENTS = r"//(?:\\\n|[^\n])*|/\*(?:.*?\*/|.*)"
# These also match a string that lacks its closing quote. `*+` repeats without backtracking.
_DOUBLE_QUOTED = r'"(?:\\.|[^"\\\n])*+"?'
_SINGLE_QUOTED = r"'(?:\\.|[^'\\\n])*+'?"
# Matches one character in single quotes, such as 'a', or one escape, such as '\u0041'.
_CHARACTER = r"'(?:\\.[^'\n]{0,8}|[^'\\\n])'"
# QUOTES is for languages with strings in single quotes, and CHARACTERS for the others.
QUOTES = f"{_DOUBLE_QUOTED}|{_SINGLE_QUOTED}"
CHARACTERS = f"{_DOUBLE_QUOTED}|{_CHARACTER}"
# Matches a raw string of C++, such as `R"x(text)x"`.
_RAW_STRING = r'R"(\w*)\(.*?\)\1"'
# Matches a line that looks like code in a language with braces.
CODE_LINE = re.compile(
    r"^\s*(?:"  # The line starts with:
    r"#\s*(?:include|define|undef|pragma|ifn?def|if|else|endif|line)\b"  # a directive,
    r"|//|/\*|\*/"  # a comment,
    r"|using\b|template\s*<"  # a declaration of C++,
    r"|package\s+\w+\s*$|import\s+[\"(]|func\s+\w+\s*\("  # or a declaration of Go.
    r")"
    r"|[;{}]\s*(?://.*|\*/\s*)?$"  # Or it ends with a semicolon or a brace, and perhaps a comment.
)


def strings_and_comments(
    first: str = _RAW_STRING, quotes: str = CHARACTERS, comments: str = r"//[^\n]*|/\*.*?(?:\*/|\Z)"
) -> re.Pattern[str]:
    """Returns a pattern that matches strings and comments. It also matches unclosed ones, because a
    program may be incomplete. `first` is tried first, and matches special forms such as raw
    strings."""
    return re.compile(f"{first}|{quotes}|{comments}", re.S)


def lexer(literals: str, comments: str = COMMENTS, directives: str = "(?!)") -> re.Pattern[str]:
    """Returns a pattern with three named groups: `literal`, `directive` (for the preprocessor) and
    `gap` (white space and comments)."""
    kinds = rf"(?P<literal>{literals})|(?P<directive>{directives})|(?P<gap>(?:\s+|{comments})+)"
    return re.compile(kinds, re.S)


_BRACE = re.compile(r"[{}]")
_HIDDEN = strings_and_comments()
_TOKENS = lexer(LITERALS)


def build_and_print(command: str, program: str = "program") -> tuple[str, ...]:
    """Returns a shell command that runs the build `command`, and then prints the resulting file
    `program` on standard output."""
    return ("/bin/sh", "-c", f"{{ {command}\n}} >&2 && cat {program}")


UNDECIDED = 99
"""The exit status with which a shortcut leaves a program to the usual build command."""


@dataclass(frozen=True, kw_only=True, eq=False)
class Shortcut:
    """A faster way to build most programs, which accepts and rejects the same ones as the usual
    command. Only the exit statuses 0, 1 and 2 decide whether a program compiles."""

    instead_of: tuple[str, ...]
    """The usual command. The shortcut is not taken if that has changed, as by a user's flag."""
    compile: tuple[str, ...]
    suits: Callable[[str], bool] = lambda code: True
    is_optimised: bool = True
    """If false, a program that is slow or crashes is built again by the usual command."""
    server: tuple[str, str] | None = None
    """The name and the text of a source file, if `compile` runs it as a compiler that stays alive.
    `verify/compile_server.py` has the protocol."""


@dataclass(frozen=True, kw_only=True, eq=False)
class Compiler:
    """A compiler or interpreter of a language.

    Its commands run in the folder of the source file, and may contain placeholders. PYTHON is
    replaced by the Python interpreter, and MOLD by the options for the mold linker if that is
    installed. In `run`, MEMORY_MB is replaced by the memory limit.
    """

    name: str
    """The name that selects this compiler in `--verifier`. Several languages may share a name."""
    package: str
    """The Debian package that installs the compiler."""
    version: tuple[str, ...]
    """The command that prints the compiler's version."""
    compile: tuple[str, ...]
    """The build command. It prints the built program on standard output, and diagnostics on
    standard error."""
    shortcut: Shortcut | None = None
    run: tuple[str, ...] = ("./program",)
    """The command that runs a built program. It is empty if such programs cannot run on this
    platform."""
    warning: bytes = b"warning: "
    """The text that marks a warning in the compiler's diagnostics."""
    without_main: tuple[str, str] = (" -o program", " -c -o program")
    """A part of the build command and its replacement, which lets the command compile code that has
    no `main`."""
    assertions: tuple[str, ...] = ()
    """The options for the run command that enable assertions."""
    reserve_mb: int = 0
    """Memory for the language's runtime in MiB, which is added to the program's memory limit."""
    executable: str = ""
    """The program that /proc/self/exe links to in the sandbox. Sandboxes have no real /proc, but
    some tools use this link to find their own files."""
    harness: tuple[str, str] = ("", "")
    """An option for the build command and one for the run command, which are added for tests that
    need the language's built-in test harness."""
    flags_after: str = ""
    """The text in the build script after which extra compiler options are inserted. It is empty if
    the script takes no extra options."""
    tools: tuple[str, ...] = ()
    """The programs that must be installed, besides the one that prints the version."""
    check: tuple[str, ...] = ()
    """A command that also checks the source, such as a linter. The build fails if it fails."""
    files: tuple[tuple[str, str], ...] = ()
    """The name and text of each file that is placed beside the source for `compile` and `check`."""
    processes: int = 0
    """The maximum number of processes and threads of a program. With 0, a program may not start
    other processes."""
    is_from_yaml: bool = False
    """Whether the compiler is defined in a YAML file rather than in Python. If so, `compile` either
    is empty or prints its whole folder as a tar archive."""
    installed: "Callable[[Compiler, Find], Compiler] | None" = None
    """A function that returns this compiler with its commands adapted to the tools that are
    installed on the machine."""
    missing_component: str = ""
    """Names a component that ordinary programs need but that is not installed. The command `doctor`
    warns about it."""
    no_main: bytes = b""
    """The text that marks the compiler's error about a missing `main`. After this error, the build
    is retried with `without_main`."""
    maybe_broken: bytes = b""
    """The text that marks an error which a damaged installation may cause. After such an error, the
    language's example is built too, to find out whether the program is at fault."""


@dataclass(frozen=True, kw_only=True, eq=False)
class Language:
    """A programming language that solutions may be written in."""

    name: str
    """The language's name in prompts."""
    fence: str
    """The language's tag on a Markdown code fence, which is also its name in data and settings."""
    tags: frozenset[str]
    """All accepted spellings of the code fence's tag, without a trailing version number."""
    near_tags: frozenset[str] = frozenset()
    """The fence tags of other languages whose programs may also be valid in this language."""
    source: str
    """The name of the source file in the sandbox."""
    interpreted: bool = False
    """Whether the source file itself is run. If so, compiling only checks its syntax."""
    compilers: tuple[Compiler, ...]
    """The language's compilers. The verifier `auto` uses the first one."""
    prints_42: str
    """A program that prints 42, which is used to check that the toolchain works."""
    # The next fields are used to recognise the language's code in a completion.
    program: tuple[re.Pattern[str], ...]
    """The patterns that a complete program matches. It must match all of them, in this order."""
    part: re.Pattern[str]
    """A pattern that finds code of this language, even in a fragment of a program."""
    code_line: re.Pattern[str] = CODE_LINE
    """A pattern for one line of code. It is used to remove the prose around a program that has no
    code fence."""
    # These three patterns find code that prints output, reads input and disables warnings. They
    # expose programs that earn the reward for compiling by doing nothing or by hiding warnings.
    writes_output: re.Pattern[str] = re.compile("")
    reads_input: re.Pattern[str] = re.compile("")
    silences: re.Pattern[str] | None = None
    # The next fields are used to split the language's code into parts, and to join parts.
    braces: bool = True
    """Whether blocks are delimited by braces, rather than by indentation."""
    newline_ends_statement: bool = False
    """Whether a newline can end a statement."""
    in_class: bool = False
    """Whether every function must be inside a class."""
    strings_and_comments: re.Pattern[str] = _HIDDEN
    """A pattern for strings and comments, which also works on incomplete programs."""
    tokens: re.Pattern[str] = _TOKENS
    """A pattern for literals, directives, white space and comments (see `lexer`). It is used to
    compare programs while ignoring their formatting."""
    defines: re.Pattern[str] = re.compile(r"(?!)")
    """A pattern for definitions. Its groups capture the names that are defined."""
    top_lines: re.Pattern[str] | None = None
    """A pattern for lines that must be at the top of a source file, such as imports."""
    main: re.Pattern[str] | None = None
    """A pattern for the signature of `main`, up to its opening brace."""

    with_tests: Callable[[str, str, str], str] | None = None
    """A function that joins a solution and its tests into one program, for the judge `program`.

    It takes the solution, the tests and a secret number, which the program prints once the tests
    have passed. Without that proof, a solution could pass by exiting early with status 0.

    The solution may end inside its last function, which the tests then close. It may also be a
    complete program, whose `main` is replaced by the tests' `main`. The function raises
    ProblemFaultError for tests that cannot be run.
    """
    with_tests_official: Callable[[str, str, str], str] | None = None
    """A function that joins a solution and its tests as MultiPL-E's official harness does. It is
    set only if that differs from `with_tests`."""
    test_form: str = ""
    """A description of the form that appended tests must have, for prompts that ask a model to
    write tests."""
    empty_solution: str = ""
    """An empty solution, which has only the imports that appended tests need."""
    multipl_e_names: tuple[str, ...] = ()
    """The language's names in MultiPL-E's data. The first name is the one in file names."""
    for_harness: re.Pattern[str] | None = None
    """A pattern that identifies tests that need the compiler's built-in test harness."""
    merge_files: Callable[[str], str] | None = None
    """A function that turns the concatenation of several source files into one valid file."""
    has_code_patterns: bool = True
    """Whether the language's regular expressions can tell its code from prose and from other
    languages."""
    by_tag: bool = True
    """Whether a code block with this language's tag is accepted for a problem that names no
    language."""

    def masked(self, code: str) -> str:
        """Returns `code` with its strings and comments replaced by spaces, so that all positions
        stay the same."""
        return self.strings_and_comments.sub(lambda match: re.sub(r"[^\n]", " ", match[0]), code)

    def open_braces(self, code: str) -> int:
        """Returns the number of braces that are still open at the end of `code`."""
        masked = self.masked(code)
        return masked.count("{") - masked.count("}")

    def blocks(self, code: str, head: re.Pattern[str]) -> list[tuple[re.Match[str], int]]:
        """Returns each outermost match of `head` with the position at which its block ends. The
        pattern `head` must end with the block's opening brace."""
        masked = self.masked(code)
        end = 0
        found = []
        while match := head.search(masked, end):
            end = len(masked)
            depth = 0
            for brace in _BRACE.finditer(masked, match.end() - 1):
                depth += 1 if brace[0] == "{" else -1
                if depth == 0:
                    end = brace.end()
                    break
            found.append((match, end))
        return found

    def without(self, code: str, head: re.Pattern[str]) -> str:
        """Returns `code` without the blocks that begin with a match of `head`."""
        for match, end in reversed(self.blocks(code, head)):
            code = code[: match.start()] + code[end:]
        return code

    def without_main(self, code: str) -> str:
        """Returns `code` without its `main` function."""
        return self.without(code, self.main) if self.main else code

    def replaced(self, code: str, pattern: str, text: str) -> str:
        """Returns `code` with each match of `pattern` replaced by `text`, except inside strings and
        comments."""
        for match in reversed([*re.finditer(pattern, self.masked(code))]):
            code = code[: match.start()] + text + code[match.end() :]
        return code

    def without_clashes(self, code: str, tests: str) -> tuple[str, str]:
        """Returns the solution without its `main`, and the tests. If the tests begin by closing a
        function that the solution has already closed, their first brace is removed."""
        code = self.without_main(code)
        # If functions are inside a class, the class's brace is still open after the last function.
        class_braces = 1 if self.in_class else 0
        if self.open_braces(code) <= class_braces and tests.lstrip().startswith("}"):
            tests = tests.lstrip().removeprefix("}")
        return code, tests

    def main_of(self, tests: str) -> re.Match[str]:
        """Returns the match for the signature of the tests' `main`. Raises ProblemFaultError if the
        tests have no `main`."""
        match = self.main.search(self.masked(tests)) if self.main else None
        if match is None:
            raise UnrunnableTestsError(
                f"they have no `main`, and {self.name} test frameworks are not supported; add "
                "a `main` that runs the tests"
            )
        return match
