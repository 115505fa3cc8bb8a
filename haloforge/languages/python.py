"""Defines how Python is checked and run, and the patterns that recognise it in a completion."""

import re

from haloforge.languages.language import (
    LITERALS,
    QUOTES,
    TRIPLE,
    Compiler,
    Language,
    lexer,
    strings_and_comments,
)

PYTHON_COMMAND_LINE = ("PYTHON", "-I", "-B", "-X", "utf8")
"""The command that starts a Python program. `PYTHON` is replaced by the interpreter's path."""
# This script takes the place of compiling. It reports syntax errors and warnings, but runs nothing.
_CHECK_SYNTAX = """
import warnings
warnings.simplefilter("always")
with open("main.py", "rb") as file:
    compile(file.read(), "main.py", "exec")
"""
# Matches the left side of an assignment, such as `x` or `first, *rest`.
_TARGETS = r"[*(]*\w+\)?(?:\s*,\s*\*?\w+\)?)*"
# These match a string in triple quotes, even one that is never closed.
_TRIPLE_DOUBLE = r'"""(?:\\.|(?!""").)*+(?:""")?'
_TRIPLE_SINGLE = r"'''(?:\\.|(?!''').)*+(?:''')?"

PYTHON = Language(
    name="Python",
    fence="python",
    tags=frozenset({"python", "py", "pypy", "cpython", "ipython"}),
    source="main.py",
    interpreted=True,
    compilers=(
        Compiler(
            name="python",
            package="python3",
            version=("PYTHON", "-c", "import platform; print(platform.python_version())"),
            compile=(*PYTHON_COMMAND_LINE, "-c", _CHECK_SYNTAX),
            run=(*PYTHON_COMMAND_LINE, "main.py"),
            # This text in the output of the syntax check marks a warning.
            warning=b"Warning: ",
        ),
    ),
    # This program is run to check that the interpreter works.
    prints_42="print(42)\n",
    # Code counts as a complete program if it reads standard input.
    program=(
        re.compile(
            r"\binput\s*\(|\bsys\.stdin\b|\bopen\s*\(\s*0|^from sys import .*\bstdin\b|/dev/stdin",
            re.M,
        ),
    ),
    # This finds Python code even in a fragment of a program.
    part=re.compile(
        r"^\s*(?:async\s+)?def \w+\s*\(|^\s*class \w+.*:|^\s*import \w|^\s*from [\w.]+ import |"
        r"^\s*print\s*\(",
        re.M,
    ),
    # This matches a line that looks like code.
    code_line=re.compile(
        r"^(?:\s+\S.*|"  # An indented line
        r"#.*|@\w.*|"  # A comment or a decorator
        r"[\])}'\"].*|"  # A continuation, which begins with a closing bracket or a quote
        r"import \w[\w., ]*|from [\w.]+ import .*|"  # An import
        r"(?:async )?def \w+\s*\(.*|class \w+.*:|"  # A definition
        r"(?:if|elif|for|while|with|match)\b.*:(?:.*;)?|"  # The head of a block
        r"(?:else|try|finally)\s*:|except\b.*:|"
        r"[A-Za-z_]\w*(?:\s*,\s*[A-Za-z_]\w*)*\s*(?:[-+*/%]|//)?=[^=].*|"  # An assignment
        r"[A-Za-z_][\w.]*+(?:\[.*\][\w.]*)?\(.*)$"  # A call
    ),
    # These two patterns find code that prints output and code that reads input.
    writes_output=re.compile(r"\b(?:print|write|writelines)\b"),
    reads_input=re.compile(r"\b(?:input|stdin|open|fileinput|argv)\b"),
    # Blocks are delimited by indentation, and a newline ends a statement.
    braces=False,
    newline_ends_statement=True,
    # This matches strings and comments, even unclosed ones, so that searches can skip them.
    strings_and_comments=strings_and_comments(
        f"{_TRIPLE_DOUBLE}|{_TRIPLE_SINGLE}", QUOTES, r"\#[^\n]*"
    ),
    # This finds literals, comments and white space, so that programs can be compared regardless of
    # their formatting.
    tokens=lexer(rf"{TRIPLE}|'''(?:\\.|[^\\])*?'''|{LITERALS}", r"#[^\n]*|\\\n"),
    # This captures the names of functions, classes, imports and assigned variables.
    defines=re.compile(
        r"^\s*(?:async\s+)?(?:def|class)\s+(\w+)"  # A definition.
        # An import, whose names may be in parentheses:
        r"|^\s*(?:from\s+[\w.]+\s+)?import\s+(?:\(([^)]*)\)|([^\n;(]+))"
        rf"|^\s*({_TARGETS})\s*(?::[^=\n]+)?=(?!=)",  # An assignment, perhaps with an annotation.
        re.M,
    ),
    # These lines must stay at the top of the file when pieces of code are joined.
    top_lines=re.compile(r"^from __future__ import [^\n]*\n?", re.M),
)
