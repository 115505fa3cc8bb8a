"""Defines Bash as a language for solutions, and how a solution is joined with its tests.

The commands that check and run a script are in `bash.yaml`.
"""

import re
from dataclasses import replace

from haloforge.languages.file import load_builtin_language

# This script follows the solution. Its two `%s` are the secret number and the tests. It removes the
# solution's traps, and prints the number when the tests end or call `exit` outside a subshell.
# Bash expands an alias when it reads a line. The alias for `exit` is defined after the solution, so
# an `exit` in the solution does not print the number. `haloforge_end` exits with its
# argument, or else with the last command's status. The EXIT trap names the command that failed.
_TESTS = """
trap - EXIT ERR DEBUG RETURN
trap '(($?)) && echo "last command: $BASH_COMMAND"' EXIT
haloforge_end() { set -- "${1:-$?}"; ((BASH_SUBSHELL)) || echo %s; builtin exit "$1"; }
shopt -s expand_aliases
alias exit=haloforge_end
%s
haloforge_end
"""
_FUNCTION_IS_CLOSED = re.compile(
    r"(?m)^\}"  # A line starts with a closing brace,
    r"|\A\s*+\w++ ?\(\) ?\{.*; *\}$"  # or the first line is a function such as `f() { echo 1; }`.
)


def _with_tests(code: str, tests: str, number: str) -> str:
    """Joins a solution and its tests into one script.

    A solution could exit with status 0 before the tests finish, so the judge accepts a program only
    if it prints the secret `number`.
    """
    # In the MultiPL-E benchmark, tests begin with the brace that closes the solution's function.
    if tests.lstrip().startswith("}"):
        code = code if _FUNCTION_IS_CLOSED.search(code) else f"{code}\n}}"
        tests = tests.lstrip().removeprefix("}")
    return f"{code}\n{_TESTS % (number, tests)}"


BASH = replace(
    load_builtin_language("bash"),
    with_tests=_with_tests,
    empty_solution="true\n",
    multipl_e_names=("sh",),
)
