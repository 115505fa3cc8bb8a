"""The definition of JavaScript, which runs on Node.js."""

import re
from functools import partial

from haloforge.languages.javascript_tests import with_tests
from haloforge.languages.language import (
    LITERALS,
    QUOTES,
    Compiler,
    Language,
    lexer,
    strings_and_comments,
)

# Matches `${...}`, whose code may contain one more level of backticks or braces.
_SUBSTITUTION = r"\$\{(?:[^`{}]|`[^`]*`|\{[^{}]*\})*+\}"
# Matches a string in backticks, which consists of escapes, substitutions and other characters.
_TEMPLATE_STRING = rf"`(?:\\.|{_SUBSTITUTION}|[^`\\])*+`"
# Matches the position after an operator, a bracket or `return`. A slash there starts a regular
# expression, whereas a slash after a value is a division.
_BEFORE_VALUE = r"(?:(?<=[(,=:\[!&|?{};\n])|(?<=[(,=:\[!&|?{};] )|(?<=\breturn ))"
# The repetitions below are bounded, because matching a malicious text would otherwise take seconds.
_CHARACTER_CLASS = r"\[(?:\\.|[^\]\\\n]){0,200}+\]"
# Matches a literal such as `/a[bc]+/`.
_REGEX_LITERAL = (
    _BEFORE_VALUE
    + r"/(?![*/])"  # The opening slash does not start a comment.
    + rf"(?:\\.|{_CHARACTER_CLASS}|[^/\\\[\n])"  # Each item is an escape, a class or a character.
    + r"{1,400}+/"
)
# Matches literals, white space and comments, so that programs can be compared without their layout.
_TOKENS = lexer(rf"{_TEMPLATE_STRING}|{LITERALS}|{_REGEX_LITERAL}")

JAVASCRIPT = Language(
    name="JavaScript",
    fence="javascript",
    tags=frozenset({"javascript", "js", "node", "nodejs", "node.js", "ecmascript", "mjs"}),
    near_tags=frozenset({"typescript", "ts", "jsx"}),
    source="main.js",
    interpreted=True,
    compilers=(
        Compiler(
            name="node",
            package="nodejs",  # This Debian package installs Node.js.
            version=("node", "--version"),
            compile=("node", "--check", "main.js"),
            # MEMORY_MB is replaced by the program's memory limit.
            run=("node", "--stack-size=400000", "--max-old-space-size=MEMORY_MB", "main.js"),
            warning=b"Warning: ",  # This text marks a warning in Node's diagnostics.
            reserve_mb=128,  # The memory limit is raised by this much for Node itself.
            # The sandbox links /proc/self/exe to this program, so that it can find its own files.
            executable="node",
        ),
    ),
    # This program is run to check that the toolchain works.
    prints_42="console.log(42)\n",
    # Code counts as a complete program if it reads standard input.
    program=(
        re.compile(
            r"\bprocess\.stdin\b|\breadFileSync\s*\(|\brequire\s*\(\s*['\"](?:node:)?readline"
        ),
    ),
    # This pattern recognizes JavaScript even in a fragment of a program.
    part=re.compile(
        r"\bconsole\.log\s*\(|\brequire\s*\(\s*['\"]"  # A call of `console.log` or `require`.
        r"|^\s*(?:async\s+)?function\b[^\n]*\{"  # A function.
        r"|^\s*(?:const|let)\s+[\w{\[]",  # A variable.
        re.M,
    ),
    # These patterns find output and input, to detect programs that do nothing useful.
    writes_output=re.compile(r"\b(?:console|write\w*)\b"),
    reads_input=re.compile(r"\b(?:stdin|read\w*|prompt|argv)\b"),
    newline_ends_statement=True,
    # This pattern finds strings and comments, which are blanked out before code is searched.
    strings_and_comments=strings_and_comments(r"`(?:\\.|[^`\\])*+`?", QUOTES),
    tokens=_TOKENS,
    # This captures the name of a top-level function, class or variable.
    defines=re.compile(
        r"^(?:export\s+)?(?:default\s+)?(?:async\s+)?(?:function\s*\*?|class|const|let|var)\s+(\w+)"
        r"|^(\w+)\s*=(?!=)",
        re.M,
    ),
    # This function joins the model's code and the problem's tests into one program.
    with_tests=partial(with_tests, tokens=_TOKENS),
    # Prompts that ask a model to write tests describe their form with this text.
    test_form="holds statements with `assert`, where the solution has `const assert = "
    "require('node:assert')`",
    # This code implements nothing, and has only the import that the tests need.
    empty_solution="const assert = require('node:assert');\n",
    multipl_e_names=("js",),  # This is the language's name in the MultiPL-E benchmark.
)
