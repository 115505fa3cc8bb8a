"""The test runner for `go test`.

A solution could forge the test report. Each test is therefore instrumented ("marked") to log a
secret token when it reaches its end.
"""

import re
from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from pathlib import PurePosixPath

from haloforge.languages.go import COMMON_PACKAGES, GO
from haloforge.sandbox.process import RunResult
from haloforge.verify.project.runner import (
    UNFINISHED,
    CacheBuild,
    Launch,
    Runner,
    TestResult,
    json_lines,
    split_options,
    with_insertions,
    with_tmpdir,
)
from haloforge.verify.project.warming import go as warming
from haloforge.verify.storage.trees import Tree, edited, file_text
from haloforge.verify.toolchains.environment import GO_MODULES
from haloforge.verify.workplaces import Workplace

_TEST_FUNCTION = re.compile(r"^func Test\w*\(\s*([A-Za-z]\w*) \*testing\.T\s*\)\s*\{", re.M)
"""Matches `func TestAdd(t *testing.T) {`, and captures the parameter's name."""
# This matches only unconditional calls of Skip, because gofmt indents a conditional call further.
_SKIP_CALL = r"(?m)^\t\w+\.Skip(?:Now)?\([^()]*\)$"
# This code logs the anti-forgery token when a test passes. It is inserted as a single line, so that
# line numbers in error messages stay correct.
_LOG_TOKEN = (
    " defer func() { if !%(t)s.Failed() && !%(t)s.Skipped() {"
    ' %(t)s.Log("%(token)s at the end of", %(t)s.Name()) } }();'
)
_VARIABLES = (
    "GOPROXY=off",
    "GOTOOLCHAIN=local",
    "GOMAXPROCS=2",  # By default, each Go process would use all cores of the machine.
    "GOCACHE=./.build",
    # This stops Go from starting its telemetry process.
    "GO_TELEMETRY_CHILD=2",
)
# `-count=1` stops Go from reusing test results, and `-s -w` skips debug data to link faster.
_COMMAND = ("go", "test", "-count=1", "-ldflags=-s -w")
# These options of `go test` change what is compiled. Flags take no value, and options take one.
_BUILD_FLAGS = ("-race", "-trimpath")
_BUILD_OPTIONS = ("-tags", "-mod", "-gcflags")
# These options of `go test` take a value too, but do not affect the build cache.
_TEST_OPTIONS = ("-run", "-skip", "-timeout", "-count", "-parallel", "-cpu", "-vet", "-p")
_IMPORTS = re.compile(r"(?m)^import\s*(?:\([^)]*\)|[^\n]*)")
"""Matches a single import or an `import (...)` block."""
_QUOTED_PACKAGE = re.compile(r'"(\w[\w./~-]+)"')
"""Matches `"net/http"` in an import, and captures the package's path."""
_MODULE_LINE = re.compile(r'(?m)^module\s+"?([^\s"]+)')
"""Matches `module example.com/calc` in a go.mod, and captures the module's path."""
_MANIFESTS = ("go.mod", "go.sum", "go.work", "modules.txt")
_STATUSES = {"RUN": "", "PASS": "passed", "FAIL": "failed", "SKIP": "skipped"}
_STATUS_LINE = re.compile(r"(?:===|---) (RUN|PASS|FAIL|SKIP):? +(\S+)")
"""Matches `=== RUN TestAdd` or `--- PASS: TestAdd`, and captures the status and the test."""
_SANDBOX_FOLDER = re.compile(r"\A_/(?:box|.*/haloforge-boxes-[^/]+/[^/]+)")
"""Matches the sandbox's folder in a package name. Without a go.mod, Go names a package after its
folder, which may differ between runs."""
_TOKEN_LINE = re.compile(r" at the end of (\S+)$")
"""Matches the line that `_LOG_TOKEN` logs, and captures the test's name."""


class GoTest(Runner):
    name = "go test"
    language = "go"
    compilations = 3  # The build's time limit, as a multiple of the limit for one compilation.
    build_mb = 512  # The build's outputs get this much extra disk space.
    least_threads = 128  # The sandbox must allow at least this many processes and threads.
    runs_once = True  # Tests report the anti-forgery token in their first run, so one run suffices.
    marks_every_test = False  # Examples and fuzz tests report no anti-forgery token.
    build_failure = re.compile(r"\[(?:build|setup) failed\]")
    # Every failure without a panic counts as a failed assertion, so this matches a message in which
    # no line starts with `panic: `.
    assertion = re.compile(r"\A(?!.*^panic: )", re.S | re.M)

    def require(self, place: Workplace) -> str:
        """Returns the version of Go. Raises ResourceError if Go is not installed."""
        return place.version(GO)

    def launch(
        self,
        arguments: Sequence[str],
        tree: Tree,
        solution_files: Sequence[str],
        place: Workplace,
        token: str,
    ) -> Launch:
        """Returns the command and files that run the tests, which log `token` if one is given."""
        if token:
            tests = {path: tree[path] for path in tree if path.endswith("_test.go")}
            tree = tree | edited(tests, lambda path, text: self.marked(path, text, token))
        # `-p=2` builds and tests at most two packages at a time.
        command = (*_COMMAND, "-json", "-p=2", *arguments)
        return Launch(with_tmpdir(*_variables(tree, place), *command), tree, "go")

    def warming(
        self, arguments: Sequence[str], tree: Tree, solution_files: Sequence[str], place: Workplace
    ) -> CacheBuild:
        """Describes a build that compiles the project's imports in advance, to fill Go's build
        cache. It runs `warming.warm` with the `arguments` below. Equal keys share a cache."""
        options, _ = split_options(arguments, _BUILD_FLAGS, _BUILD_OPTIONS)
        sources = [path for path in tree if path.endswith(".go") and not path.startswith("vendor/")]
        libraries = sorted({*COMMON_PACKAGES, *_libraries(sources, tree)})
        has_several_packages = len({PurePosixPath(path).parent for path in sources}) > 1
        # Projects with one package and only the standard library can share their cache. The
        # import path of any other library has a dot, as in `github.com/...`.
        is_shareable = not has_several_packages and not any("." in name for name in libraries)
        manifests = {p: tree[p] for p in tree if PurePosixPath(p).name in _MANIFESTS}
        return CacheBuild(
            key=[options, libraries, () if is_shareable else repr(manifests)],
            module=warming,
            arguments={
                "test": [*_COMMAND, *options],
                "listing": ["go", "list", "-e", "-deps", "-json", *options],
                "libraries": libraries,
                "has_own": has_several_packages,
            },
            launch=Launch(_variables(tree, place), tree, "go"),
        )

    def only(self, arguments: Sequence[str], suites: Collection[str]) -> list[str]:
        """Returns the arguments with their packages replaced by the packages in `suites`."""
        options_with_values, others = split_options(
            arguments, (), (*_BUILD_OPTIONS, *_TEST_OPTIONS)
        )
        return [
            *options_with_values,
            *(word for word in others if word.startswith("-")),
            *sorted(suites),
        ]

    def errors(self, result: RunResult) -> str:
        """Returns the error output, including the compiler's messages, which Go 1.24 and later
        report as JSON events."""
        events = (e for e in json_lines(result.stdout, dict) if e.get("Action") == "build-output")
        return "".join([*(str(each.get("Output")) for each in events), super().errors(result)])

    def read(self, result: RunResult) -> Iterator[TestResult]:
        """Yields the result of each test from the output of `go test -json`."""
        statuses: dict[str, str] = {}
        packages: dict[str, object] = {}
        output = defaultdict[str, list[str]](list)
        for event in json_lines(result.stdout, dict):
            package = _SANDBOX_FOLDER.sub("_", str(event.get("Package")))
            line = str(event.get("Output", ""))
            # Read the status from the printed text instead of from Go's events. Go attributes
            # events to the wrong test if a solution prints no final newline, and older versions
            # report a pass for a test that exits the process.
            if status_line := _STATUS_LINE.search(line):
                status_word, test_name = status_line.groups()
                statuses[f"{package}.{test_name}"] = _STATUSES[status_word]
                packages[f"{package}.{test_name}"] = package
            elif not line.startswith("=== "):
                token_line = _TOKEN_LINE.search(line)
                test = token_line[1] if token_line else event.get("Test")
                output[f"{package}.{test}"].append(line)
        for name, status in statuses.items():
            # Drop the token's line from a failed test. A test reaches its end and logs the token
            # before its parallel subtests fail.
            lines = (
                line for line in output[name] if status == "passed" or not _TOKEN_LINE.search(line)
            )
            # An empty status means that the test started but never finished.
            message = "".join(lines) if status else f"panic: {UNFINISHED}"
            yield TestResult.of(name, status, message, packages[name])

    def unskipped(self, path: str, text: str) -> str:
        """Returns a file's text without the calls that skip a test unconditionally."""
        return GO.replaced(text, _SKIP_CALL, "") if path.endswith("_test.go") else text

    def marked(self, path: str, text: str, token: str) -> str:
        """Returns a file's text in which each test function logs `token` if it ends and passes."""
        if not path.endswith("_test.go"):
            return text
        # Search with strings and comments blanked out, so that only real functions match.
        tests = _TEST_FUNCTION.finditer(GO.masked(text))
        additions = [(test.end(), _LOG_TOKEN % {"t": test[1], "token": token}) for test in tests]
        return with_insertions(text, additions)


def _variables(tree: Tree, place: Workplace) -> list[str]:
    """Returns the `NAME=value` environment variables with which Go builds this project offline."""
    variables = [*_VARIABLES]
    if not {"go.mod", "go.work"} & tree.keys():
        variables.append("GO111MODULE=off")
    if place.environment and place.environment.has(GO_MODULES):
        variables.append(f"GOMODCACHE={place.environment.folder / GO_MODULES}")
    if not place.sandbox.guards.namespaces:
        # In a sandbox without Linux namespaces, the C linker cannot make its output executable.
        variables.append("CGO_ENABLED=0")
    return variables


def _libraries(sources: Sequence[str], tree: Tree) -> set[str]:
    """Returns the packages that these Go files import from outside the project."""
    own_modules: list[str] = []
    for path in tree:
        if PurePosixPath(path).name == "go.mod":
            own_modules += _MODULE_LINE.findall(file_text(tree, path))
    imported: set[str] = set()
    for path in sources:
        for block in _IMPORTS.findall(file_text(tree, path)):
            imported.update(_QUOTED_PACKAGE.findall(block))
    own_prefixes = tuple(f"{module}/" for module in own_modules)
    return {name for name in imported if not f"{name}/".startswith(own_prefixes)}
