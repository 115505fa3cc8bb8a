"""Defines how TypeScript programs are compiled and tested.

This module adapts its commands to the installed compiler, and adds the code that joins
a solution with its tests.
"""

import re
from dataclasses import replace
from pathlib import Path

from haloforge.languages.file import BUILD, load_builtin_language
from haloforge.languages.javascript import JAVASCRIPT
from haloforge.languages.javascript_tests import watched
from haloforge.languages.language import Compiler, Find

# This script runs the compiler command "$@", and prints the built folder as a tar archive. The four
# error codes mean that top-level `await` or `import.meta` needs an ES module, so the source is then
# compiled again as a module. The program can still call `require` there.
_BUILD = """
if ! errors=$("$@" main.ts); then
  case $errors in *TS1309*|*TS1378*|*TS1432*|*TS1470*) ;; *) echo "$errors" >&2; exit 1;; esac
  mv main.ts main.mts && "$@" main.mts >&2 || exit 1
  echo 'globalThis.require = require; import("./main.mjs");' > main.js
fi
tar -cf - .
"""
_GLOBAL_MODULE_FOLDERS = (
    "/usr/local/lib/haloforge/node_modules",
    "/usr/local/lib/node_modules",
    "/usr/share/nodejs",
)
# Matches a line such as `declare var require: any;`, which is not allowed inside a function.
_DECLARATION = re.compile(r"(?m)^declare (?:var|const|let|function) [^\n{]*$")


def _installed(compiler: Compiler, find: Find) -> Compiler:
    """Returns the compiler with the commands for the installed `tsc`, and with Node's type
    definitions if they are installed. `find` returns the path of an installed program, or None."""
    tsc = find("tsc")
    node = find("node") if tsc else None
    if not (tsc and node):
        return compiler
    package = tsc.parents[1]  # The real path of `tsc` is PACKAGE/bin/tsc.
    program = _native_compiler(package) or "tsc"
    types = _node_types(package, node)
    # Keep only the options, without the shell wrapper and the name of the compiler.
    options = compiler.compile[len(BUILD) + 1 :]
    if types:
        # The last option is `node.d.ts`, a minimal stand-in that Node's real definitions replace.
        options = (*options[:-1], "--typeRoots", str(types.parents[1]), "--types", "node")
    return replace(
        compiler,
        compile=("/bin/sh", "-c", _BUILD, "compile", program, *options),
        tools=(program, "node"),
        # `halo-forge doctor` shows this text as a warning.
        missing_component=""
        if types
        else "@types/node, so some programs that read input fail to compile",
    )


def _native_compiler(package: Path) -> str | None:
    """Returns the native program that `tsc` starts from TypeScript 7 on, or None. That program
    finds its files through /proc/self/exe, so it must be called directly."""
    for folder in (package / "node_modules", package.parent):
        for path in folder.glob("@typescript/typescript-linux-*/lib/tsc"):
            return str(path)
    return None


def _node_types(package: Path, node: Path) -> Path | None:
    """Returns the main file of Node's type definitions, or None if they are not installed."""
    beside_node = node.parents[1] / "lib/node_modules"
    for folder in (package.parent, *map(Path, _GLOBAL_MODULE_FOLDERS), beside_node):
        types = folder / "@types/node/index.d.ts"
        if types.is_file():
            return types
    return None


def _with_tests(code: str, tests: str, number: str) -> str:
    """Joins a solution and its tests into one program.

    The tests are rewritten to report to a watcher object, which prints the secret `number` only if
    no assertion failed or was skipped. The watcher is plain JavaScript, so it is passed to `eval`
    to keep the compiler from checking its types.
    """
    watcher, tests = watched(_DECLARATION.sub("", tests), number, JAVASCRIPT.tokens)
    # `eval` returns the value of its last expression, which here is the watcher.
    string_literal = repr(f"{watcher}$watch")
    return f"{code}\n;const $watch: any = eval({string_literal});\n{tests}"


_FILE = load_builtin_language("typescript")
TYPESCRIPT = replace(
    _FILE,
    compilers=(
        # `assertions` are extra options for running tests. Source maps make a failed assertion name
        # its line in the TypeScript source.
        replace(_FILE.compilers[0], installed=_installed, assertions=("--enable-source-maps",)),
    ),
    strings_and_comments=JAVASCRIPT.strings_and_comments,
    with_tests=_with_tests,
    empty_solution="let nothing;\n",  # This is a solution that compiles but does nothing.
    multipl_e_names=("ts",),  # The benchmark MultiPL-E uses this name for TypeScript.
)
