"""Defines how Go programs are recognised in a completion, joined with tests, compiled and run.

The methods of `GO` that are used here ignore strings and comments: `masked` blanks them
out, and `replaced` substitutes a pattern outside them.
"""

import re
import shlex
from dataclasses import replace
from functools import partial

from haloforge.errors import UnrunnableTestsError
from haloforge.languages import go_imports
from haloforge.languages.go_imports import Import
from haloforge.languages.language import (
    LITERALS,
    UNDECIDED,
    Compiler,
    Find,
    Language,
    Shortcut,
    build_and_print,
    lexer,
)

# Go builds without modules or downloaded toolchains, and keeps its cache in the current folder. The
# last two variables keep it from starting a thread for each core, and its telemetry process.
_ENVIRONMENT = (
    "GOCACHE=$PWD/cache GO111MODULE=off GOFLAGS= GOTOOLCHAIN=local GOMAXPROCS=2 "
    "GO_TELEMETRY_CHILD=2"
)
# This Go `main` runs the tests, and then one more that prints a secret number as proof that all of
# them ran. Tests that call `os.Exit` print the number through `haloforgeExit` instead.
_MAIN = """
func main() {
    all := func(_, _ string) (bool, error) { return true, nil }
    end := func(*haloforgeTesting.T) { haloforgeFmt.Println("%(number)s") }
    haloforgeTesting.Main(all, []haloforgeTesting.InternalTest{%(tests)s, {"end", end}}, nil, nil)
}

func haloforgeExit(exit func(int)) func(int) {
    haloforgeFmt.Println("%(number)s")
    return exit
}
"""
# These have aliases, so that they neither clash with the solution's names nor hide its mistakes.
_MAIN_IMPORTS = (Import("fmt", "haloforgeFmt"), Import("testing", "haloforgeTesting"))
_PACKAGES = """
    bufio bytes errors fmt math math/big math/bits os reflect regexp sort strconv strings testing
    time unicode unicode/utf8 container/heap container/list
"""
COMMON_PACKAGES = _PACKAGES.split()
"""The standard packages that are compiled in advance for a project's solutions."""
_TEST_FUNCTION = re.compile(r"^func (Test\w*)\(", re.M)
# Only `go test` can run a TestMain, an example or a fuzz test. A function with such a name that
# takes `t *testing.T` does not match.
_NEEDS_GO_TEST = re.compile(r"^func (TestMain|Example\w*|Fuzz\w*)\((?!t \*)", re.M)


def _with_tests(code: str, tests: str, number: str, official: bool = False) -> str:
    """Joins a solution and a test file for `go test` into an ordinary program, because only the
    compiler is available.

    A solution could exit with status 0 before the tests finish, so the judge accepts a program only
    if it prints the secret `number`.

    With `official`, the solution and the tests share their imports, as in MultiPL-E's harness.
    Otherwise the solution must import what it uses.
    """
    code, tests = GO.without_clashes(code if official else with_main_renamed(code), tests)
    masked = GO.masked(tests)
    unsupported = _NEEDS_GO_TEST.search(masked)
    if unsupported:
        raise UnrunnableTestsError(
            f"{unsupported[1]} is not supported, because these tests run without `go test`; "
            "use plain test functions instead"
        )
    # Each entry is a Go literal such as `{"TestAdd", TestAdd}`.
    test_entries = [f'{{"{name}", {name}}}' for name in _TEST_FUNCTION.findall(masked)]
    if not test_entries:
        GO.main_of(tests)  # This raises ProblemFaultError if there is no `main` either.
    tests = GO.replaced(tests, r"\bos\.Exit(?=\()", "haloforgeExit(os.Exit)")
    # If the tests have their own `main`, it is renamed and run as one more test.
    renamed = GO.replaced(tests, r"\bfunc\s+main\b", "func haloforgeMain")
    if renamed != tests:
        test_entries.append('{"main", func(*haloforgeTesting.T) { haloforgeMain() }}')
    ending = _MAIN % {"number": number, "tests": ", ".join(test_entries)}
    body = go_imports.without_imports(renamed)
    imports, uses = _shared_imports(code, renamed) if official else _imports_of_tests(code, renamed)
    program = f"{code}\n{body}\n{ending}{uses}"
    return go_imports.as_main_package(program, [*imports, *_MAIN_IMPORTS])


def with_main_renamed(code: str) -> str:
    """Returns `code` with another name for its `main`, which is then compiled but does not run."""
    return GO.replaced(code, r"\bfunc\s+main(?=\s*\()", "func haloforgeOwnMain")


def _shared_imports(code: str, tests: str) -> tuple[list[Import], str]:
    """Returns the imports that the tests add in MultiPL-E's harness, and declarations that use
    them."""
    own = go_imports.imports_of(code)
    usual = [Import("fmt"), Import("testing")]
    added = [each for each in (*go_imports.imports_of(tests), *usual) if each not in own]
    return added, go_imports.uses_of(usual)


def _imports_of_tests(code: str, tests: str) -> tuple[list[Import], str]:
    """Returns the imports that the tests add to the solution's, and declarations that use them.

    Both are in one file, where the tests' imports could hide the solution's mistakes. So a package
    that the solution forgot is not imported, and one that it does not use is imported twice.
    """
    own = {each.name for each in go_imports.imports_of(code)}
    forgotten = go_imports.undefined_qualifiers(code)
    written = [
        each
        for each in go_imports.imports_of(tests)
        if not (each.name in own and go_imports.refers_to(code, each))
    ]
    implied = go_imports.standard_imports(f"{code}\n{tests}")
    imports = [each for each in (*written, *implied) if each.name not in forgotten]
    return imports, go_imports.uses_of(imports)


# `go build` interprets directives, checks imports, and gives some packages their older behaviour.
_NEEDS_GO_BUILD = re.compile(r"//go:|\+build|\bpanic\(\s*nil\b")
_PLAIN_PACKAGES = {*COMMON_PACKAGES, "cmp", "io", "maps", "slices", "sync", "crypto/md5"}


def _is_plain(code: str) -> bool:
    paths = {each.path for each in go_imports.imports_of(code)}
    return paths <= _PLAIN_PACKAGES and not _NEEDS_GO_BUILD.search(code)


def _with_shortcut(compiler: Compiler, find: Find) -> Compiler:
    """Adds a build that calls the compiler and the linker directly, without debugging data."""
    go = find("go")
    tool = go and next(go.parent.parent.glob("pkg/tool/*/compile"), None)
    if not tool:
        return compiler
    tools = shlex.quote(str(tool.parent))
    # Since Go 1.20, the folder `imports` says where the compiled standard packages are. Collecting
    # garbage would take a third of the time.
    script = f"""export GOGC=1000 GOMAXPROCS=1 GO_TELEMETRY_CHILD=2
[ -d imports ] && cat imports/* > importcfg && packages='-importcfg importcfg'
{tools}/compile $packages -p main -complete -dwarf=false -pack -o main.a ./main.go || exit
{tools}/link $packages -s -w -o program main.a || exit {UNDECIDED}"""
    shortcut = Shortcut(
        instead_of=compiler.compile, compile=build_and_print(script), suits=_is_plain
    )
    return replace(compiler, shortcut=shortcut)


GO = Language(
    name="Go",
    fence="go",
    tags=frozenset({"go", "golang"}),
    source="main.go",
    compilers=(
        Compiler(
            name="go",
            package="golang-go",
            version=("go", "version"),
            # The command builds the program, and then writes the binary to standard output.
            compile=build_and_print(f"{_ENVIRONMENT} go build -p 2 -o program main.go"),
            # By default, Go starts a thread per core, which can exceed the sandbox's limit, and
            # lets its heap grow to twice the size of the live data. MEMORY_MB is a placeholder for
            # the memory limit.
            run=("/usr/bin/env", "GOMAXPROCS=2", "GOMEMLIMIT=MEMORY_MBMiB", "./program"),
            # To compile code without a `main`, the first text is replaced by the second in the
            # build command.
            without_main=(
                "go build",
                "sed -i 's/^package main/package answer/' main.go && go build",
            ),
            executable="go",  # Since version 1.21, Go finds its folder through its own path.
            reserve_mb=16,  # Go's runtime gets these MiB on top of the program's memory limit.
            flags_after="go build",  # The user's compiler flags are inserted after this text.
            installed=_with_shortcut,
        ),
    ),
    # This program is run to check that the toolchain works.
    prints_42='package main\n\nimport "fmt"\n\nfunc main() { fmt.Println(42) }\n',
    # A whole program matches all patterns of `program`, in order. A fragment matches `part`.
    program=(re.compile(r"^package\s+main\b", re.M), re.compile(r"^func\s+main\s*\(", re.M)),
    part=re.compile(r"^package\s+\w+\s*$|^func\s+(?:\(\w[^)\n]*\)\s*)?\w+\s*[(\[]", re.M),
    # These two patterns find code that writes output, and code that reads input.
    writes_output=re.compile(r"\b(?:F?print(?:f|ln)?|Write\w*)\b", re.I),
    reads_input=re.compile(r"\b(?:[FS]?scan\w*|Stdin|Read\w*|Args)\b", re.I),
    newline_ends_statement=True,
    strings_and_comments=go_imports.HIDDEN,
    tokens=lexer(rf"`[^`]*`|{LITERALS}"),
    # This captures the name of a top-level function, method, type, variable or constant.
    defines=re.compile(r"^(?:func\s+(?:\([^)\n]*\)\s*)?|type\s+|var\s+|const\s+)(\w+)", re.M),
    # This matches the lines that must be at the top of a file: the package clause and imports.
    top_lines=re.compile(
        r"^(?:package\s+\w+[^\n]*|import\s+(?:\((?://[^\n]*|[^)])*+\)|[^\n]*))\n?", re.M
    ),
    main=re.compile(r"^func\s+main\s*\([^{;]*\{", re.M),
    with_tests=_with_tests,
    # This variant joins a solution and its tests as MultiPL-E's own harness does.
    with_tests_official=partial(_with_tests, official=True),
    # This text describes the tests in prompts that ask a model to write them.
    test_form="holds functions `func TestX(t *testing.T)`, where the solution begins with "
    "`package main` and imports only what it uses",
    empty_solution="package main\n\nvar nothing int\n",  # This solution implements nothing.
    multipl_e_names=("go", "go_test.go"),  # These are the names of Go in MultiPL-E's data.
)
