"""The test runners for JavaScript and TypeScript: `node --test`, Jest, Vitest and Mocha.

A solution could forge the runner's report. A pass is therefore confirmed by a second run, in which
`marked` makes each test throw a secret token at its end. Only a test that really reached its end
can then show the token.

Each class implements `Runner`, whose methods have these purposes:

- `require` checks that the tools are installed, and returns their version.
- `command` returns the words that start the runner, in the project or in one of its packages.
- `launch` returns a `Launch`: that command, the project's files, and the name of its program.
- `read` parses the runner's output into one result for each test.
- `only` returns the arguments that run only some suites, which here are test files.
- `unskipped` turns on the tests that a file marks as skipped.
- `shell` returns what a sandbox needs in which the model runs its own commands on the project.
"""

import json
import re
from collections.abc import Collection, Iterator, Sequence
from pathlib import Path
from typing import Any

from haloforge.errors import ResourceError
from haloforge.languages.javascript import JAVASCRIPT
from haloforge.sandbox.box_files import TREE
from haloforge.sandbox.process import RunResult
from haloforge.verify.project.node_links import with_modules
from haloforge.verify.project.node_members import PACKAGE, matches_glob
from haloforge.verify.project.runner import (
    JUDGE_FOLDER,
    Launch,
    Runner,
    TestResult,
    announced_results,
    json_lines,
    printing_variables,
    split_options,
    with_insertions,
    with_tmpdir,
)
from haloforge.verify.storage.trees import Tree, packed
from haloforge.verify.toolchains.environment import MODULES, NODE, NODE_MANAGER
from haloforge.verify.workplaces import Workplace

_SOURCE_SUFFIX = re.compile(r"\.[cm]?[jt]sx?$")
_STACK_FRAME = re.compile(r"\n {4}at .*")
_TEST_FILE = re.compile(r"test|spec", re.I)
_TEST_CALL = re.compile(
    r"(?<![\w.$])(?<!function )(?:test|it)"  # The bare name `test` or `it`, followed by:
    r"(?=\s*\(\s*['\"`]"  # a call that begins with a string, as in `test("adds"`,
    r"|\.each\b"  # or `.each`,
    r"|\s*\((?![^()]{0,200}\)\s*[{:]))"  # or any other call, but not a method like `test(x) {`.
)
_ES_IMPORT = re.compile(r"^\s*import\b[^(]", re.M)
"""Matches an `import` statement, which makes a file an ES module, but not a call of `import()`."""
_SKIP_MARKER = (
    r"(?<![\w.$])x(?=(?:test|it|describe)(?:\s*\(|\.each\b))"  # The `x` of `xit(` or `xdescribe(`.
    r"|(?:(?<=\btest)|(?<=\bit)|(?<=\bdescribe))\.skip\b"  # The `.skip` of `test.skip`.
)
_MARK_FUNCTION = """
function haloforgeMark(define) {
  const rejects = (check) => { try { check(); } catch { return true; } };
  const end = () => {
    const assert = %(assert)s;
    const names = ["equal", "strictEqual", "deepEqual", "deepStrictEqual"];
    const checks = [assert, assert.strict].flatMap((each) =>
      [() => each.ok(false), ...names.map((name) => () => each[name](1, 2))]);
    if (typeof expect === "function" && expect.extend)
      checks.push(...["toBe", "toEqual", "toStrictEqual"].map((name) => () => expect(1)[name](2)));
    if (checks.every(rejects)) throw new Error("%(token)s");
  };
  const wrap = (test) => Object.defineProperties(function (...given) {
    const done = given[test.length - 1];
    if (typeof done === "function" && !done.task) { // Vitest's context is a function too
      given[test.length - 1] = (error) => {
        try { if (!error) end(); } catch (mark) { error = mark; }
        done(error);
      };
      return test.apply(this, given);
    }
    const result = test.apply(this, given);
    return result && result.then ? result.then(end) : end();
  }, { length: { value: test.length }, toString: { value: () => String(test) } });
  const marked = (...given) => define(...given.map((x) => typeof x === "function" ? wrap(x) : x));
  marked.each = (...table) => haloforgeMark(define.each(...table));
  return marked;
}
"""
"""JavaScript that is appended to each test file. `haloforgeMark(test)` defines tests as `test`
does, but each one throws the token at its end, provided that the assertion functions still reject
wrong values.

`rejects` says whether a check throws. `end` tries the assertions on wrong values, and then throws
the token. `wrap` makes a test call `end` when it finishes, whether it calls a `done` callback,
returns a promise or simply returns."""
_NODE_REPORTER = """
export default async function* report(events) {
  for await (const { type, data } of events) {
    if (type === "test:stderr") process.stderr.write(data.message);
    const isFile = data.name === data.file || data.file?.endsWith(`/${data.name}`);
    if (type === "test:enqueue" && !isFile) yield JSON.stringify([data.name, "queued", ""]) + "\\n";
    if (type !== "test:pass" && type !== "test:fail") continue;
    const error = data.details?.error;
    const isGroup = data.details?.type === "suite" || error?.failureType === "subtestsFailed";
    const outcome = data.skip || data.todo ? "skipped" : error ? "failed" : "passed";
    const status = isGroup ? "group" : outcome;
    const message = error ? String(error.cause ?? error) : "";
    yield JSON.stringify([data.name, status, message, data.file ?? ""]) + "\\n";
  }
}
"""
"""A reporter for `node --test` that prints a JSON line [name, status, message, file] for each test.
It first announces each test as `queued`, so that a test that never ends counts as failed."""
_MOCHA_REPORTER = b"""
module.exports = function (runner) {
  const write = process.stdout.write.bind(process.stdout);
  const print = (status) => (test, error) =>
    write(`\\n${JSON.stringify([test.fullTitle(), status, String(error ?? ""), test.file])}\\n`);
  runner.suite.eachTest(print("queued"));
  runner.on("pass", print("passed")).on("fail", print("failed")).on("pending", print("skipped"));
};
"""
"""A reporter for Mocha that prints a JSON line [name, status, message, file] for each test."""
_OPTIONS_WITH_VALUE = (
    *("-c", "--config", "--root", "--dir", "--project", "--env", "--environment", "--pool", "-t"),
    *("-r", "--require", "--import", "--loader", "--timeout", "--ui", "-u", "--grep", "-g"),
    *("--reporter", "-R", "--test-reporter", "--maxWorkers", "--testTimeout", "--extension"),
)
"""Common options of JavaScript test runners that take a value, which must not be mistaken for a
test file."""
# This script runs Vitest, and prints its report. Old versions spread the report over many lines.
# `$0` is the file with `_SANDBOX_SHIMS`.
_VITEST_SCRIPT = """
NODE_OPTIONS="$NODE_OPTIONS --require=$0" "$@" --outputFile="$TMPDIR/report.json" >&2
status=$?
tr -d '\\n' < "$TMPDIR/report.json" && rm "$TMPDIR/report.json" && exit $status
"""
# This script patches `dns.lookup` and `process.memoryUsage`. They throw in a sandbox without
# /etc/hosts and /proc, which makes Vitest hang or stop.
_SANDBOX_SHIMS = b"""
const dns = require("node:dns").promises, lookup = dns.lookup;
dns.lookup = (name, ...more) => lookup(name === "localhost" ? "127.0.0.1" : name, ...more);
process.memoryUsage = () => {
  const heap = require("node:v8").getHeapStatistics(), size = heap.total_heap_size;
  return { rss: size, heapTotal: size, heapUsed: heap.used_heap_size, external: 0 };
};
"""
_JUDGE_FILES = {
    f"{JUDGE_FOLDER}/report.mjs": _NODE_REPORTER.encode(),
    f"{JUDGE_FOLDER}/report.cjs": _MOCHA_REPORTER,
    f"{JUDGE_FOLDER}/start.cjs": _SANDBOX_SHIMS,
}
# By default, Vitest and its compiler start a worker for each core of the machine.
_VITEST_VARIABLES = (
    "GOMAXPROCS=2",
    "NO_COLOR=1",
    *(f"VITEST_{limit}_{pool}=1" for limit in ("MIN", "MAX") for pool in ("THREADS", "FORKS")),
)
# These keep pnpm and Yarn from downloading themselves or the project's libraries in a workspace.
_OFFLINE_MANAGERS = (
    "npm_config_manage_package_manager_versions=false",
    "npm_config_package_manager_strict=false",
    "npm_config_verify_deps_before_run=false",
    "YARN_IGNORE_PATH=1",
    "YARN_NODE_LINKER=node-modules",
)
# Versions of Vitest before 1.1 refuse the first of these options, and misread the second.
_NEW_VITEST_OPTIONS = ("--no-file-parallelism", "--coverage.enabled=false")
_NOT_FOR_VITEST = re.compile(r"run|watch|dev|--(?:run|watch|coverage.*|reporter=.*)")
"""Matches the arguments that are dropped because `Vitest.command` chooses the mode, the reporter
and the coverage itself."""


class NodeTest(Runner):
    """Node's built-in test runner, which is also the base class of the other JavaScript runners."""

    name = "node --test"
    language = "javascript"
    # A process needs this much spare address space, because each WebAssembly module reserves 10 GB.
    spare_addresses_mb = 2**17
    # If a failed run's output matches this pattern, the failure counts as a compile error.
    build_failure = re.compile(r"\bSyntaxError: ")

    def require(self, place: Workplace) -> str:
        return place.version(JAVASCRIPT)

    def launch(
        self,
        arguments: Sequence[str],
        tree: Tree,
        solution_files: Sequence[str],
        place: Workplace,
        token: str,
    ) -> Launch:
        command = self.command(arguments, tree, place)
        tree = with_modules({**tree, **_JUDGE_FILES}, place)
        # Tools such as Vite write into the top `node_modules`, so it is not part of the read-only
        # tree. The sandbox unpacks the file named TREE into its folder.
        modules = {path: tree.pop(path) for path in [*tree] if path.startswith(f"{MODULES}/")}
        return Launch(with_tmpdir(*command), tree, "node", files={TREE: packed(modules)})

    def command(
        self, arguments: Sequence[str], tree: Tree, place: Workplace, folder: str = ""
    ) -> list[str]:
        """Returns the command that runs the tests of the package in `folder`, and is started there.
        It may begin with `NAME=value` variables."""
        reporter = _judge_file("report.mjs", folder)
        options = ("--test", "--test-concurrency=1", f"--test-reporter={reporter}")
        _, others = split_options(arguments, (), ("--test-reporter", "--test-reporter-destination"))
        # A script relies on the shell to expand a pattern of files.
        prefix = f"{folder}/" if folder else ""
        paths = sorted(path.removeprefix(prefix) for path in tree if path.startswith(prefix))
        words = []
        for word in others:
            matching = [path for path in paths if "*" in word and matches_glob(path, word)]
            words += matching or [word]
        return ["node", *options, *words]

    def shell(self, tree: Tree, place: Workplace) -> Launch:
        """Returns a workspace in which any runner, and the project's package manager, can start."""
        shims = f"NODE_OPTIONS=$NODE_OPTIONS --require={_judge_file('start.cjs')}"
        variables = [*_VITEST_VARIABLES, shims]
        if place.environment and place.environment.has(NODE):
            programs = (f"{place.environment.folder / each}/.bin" for each in (NODE, NODE_MANAGER))
            variables += [f"PATH={':'.join(programs)}:$PATH", *_OFFLINE_MANAGERS]
        tree = with_modules({**tree, **_JUDGE_FILES}, place)
        return Launch(printing_variables(variables), tree, "node")

    def read(self, result: RunResult) -> Iterator[TestResult]:
        return announced_results(result.stdout)

    def errors(self, result: RunResult) -> str:
        """Returns the error output without stack traces, which would crowd out the message."""
        return _STACK_FRAME.sub("", super().errors(result))

    def only(self, arguments: Sequence[str], suites: Collection[str]) -> list[str]:
        options_with_values, others = split_options(arguments, (), _OPTIONS_WITH_VALUE)
        return [
            *options_with_values,
            *sorted(suites),
            *(word for word in others if word.startswith("-")),
        ]

    def unskipped(self, path: str, text: str) -> str:
        is_test = _SOURCE_SUFFIX.search(path) and _TEST_FILE.search(path)
        return JAVASCRIPT.replaced(text, _SKIP_MARKER, "") if is_test else text

    def marked(self, path: str, text: str, token: str) -> str:
        """Returns a test file's text, changed so that each test throws `token` at its end."""
        if not (_SOURCE_SUFFIX.search(path) and _TEST_FILE.search(path)):
            return text
        # `masked` replaces strings and comments with spaces, so matches in them are dropped.
        code_only = JAVASCRIPT.masked(text)
        tests = [test for test in _TEST_CALL.finditer(text) if code_only[test.start()] != " "]
        if not tests:
            return text
        # Turn each `test(...)` into `haloforgeMark(test)(...)`.
        wrappers = []
        for test in tests:
            wrappers += [(test.start(), "haloforgeMark("), (test.end(), ")")]
        import_line = ""
        assert_module = 'require("node:assert")'
        if _ES_IMPORT.search(code_only):
            import_line = 'import * as haloforgeAssert from "node:assert";'
            assert_module = "haloforgeAssert"
        mark = _MARK_FUNCTION % {
            "assert": f"{assert_module}.default ?? {assert_module}",
            "token": token,
        }
        no_type_check = "// @ts-nocheck\n" if ".ts" in path else ""
        return f"{no_type_check}{with_insertions(text, wrappers)}\n{import_line}{mark}"


class _InstalledRunner(NodeTest):
    """A JavaScript test runner that must be installed as a package in the problem's environment."""

    script: str
    """The path of the runner's main script inside the environment."""

    def require(self, place: Workplace) -> str:
        self._script_for("", place)
        return super().require(place)

    def _script_for(self, folder: str, place: Workplace) -> Path:
        """Returns the runner's main script for the package in `folder`, which may have its own
        version of the runner. Raises ResourceError if the runner is not installed."""
        own = self.script.replace(MODULES, f"./{folder}/{MODULES}")
        for script in (own, self.script):
            if place.environment and place.environment.has(script):
                return place.environment.folder / script
        raise ResourceError(
            f"{self.name.title()} needs an environment in which it is installed; run "
            "`halo-forge env prepare NAME package.json` and set verify.environment=NAME"
        )


class Mocha(_InstalledRunner):
    name = "mocha"
    script = f"{NODE}/mocha/bin/_mocha"

    def command(
        self, arguments: Sequence[str], tree: Tree, place: Workplace, folder: str = ""
    ) -> list[str]:
        # Drop the options that stop at the first failure, run in parallel, or choose a reporter.
        _, user_arguments = split_options(
            arguments, ("--bail", "-b", "--parallel"), ("--reporter", "-R")
        )
        options = (f"--reporter={_judge_file('report.cjs', folder)}", "--exit")
        # Unlike `_mocha`, these scripts pass the options in Mocha's configuration on to Node.
        script = self._script_for(folder, place)
        launchers = (script.with_name(name) for name in ("mocha.js", "mocha"))
        return [
            "node",
            str(next(filter(Path.is_file, launchers), script)),
            *user_arguments,
            *options,
        ]


class Jest(_InstalledRunner):
    name = "jest"
    script = f"{NODE}/jest/bin/jest.js"

    def launch(
        self,
        arguments: Sequence[str],
        tree: Tree,
        solution_files: Sequence[str],
        place: Workplace,
        token: str,
    ) -> Launch:
        # Jest does not start without a package.json.
        return super().launch(arguments, {PACKAGE: b"{}", **tree}, solution_files, place, token)

    def shell(self, tree: Tree, place: Workplace) -> Launch:
        return super().shell({PACKAGE: b"{}", **tree}, place)

    def command(
        self, arguments: Sequence[str], tree: Tree, place: Workplace, folder: str = ""
    ) -> list[str]:
        # Jest refuses a number of workers together with `--runInBand`.
        _, user_arguments = split_options(arguments, (), ("--maxWorkers", "-w"))
        options = ("--ci", "--json", "--runInBand", "--no-watchman", "--coverage=false")
        return ["node", str(self._script_for(folder, place)), *user_arguments, *options]

    def is_test(self, name: str) -> bool:
        """Returns whether a name in the report is a test. A file that fails to load is also in the
        report, under its absolute path."""
        return bool(name) and not (name.startswith("/") and _SOURCE_SUFFIX.search(name))

    def read(self, result: RunResult) -> Iterator[TestResult]:
        for report in json_lines(result.stdout, dict):
            try:
                for file in report["testResults"]:
                    if not file["assertionResults"] and file["status"] == "failed":
                        yield TestResult.of(file["name"], "failed", file["message"], file["name"])
                    for test in file["assertionResults"]:
                        yield _jest_result(test, file["name"])
            except (LookupError, TypeError, AttributeError):
                # This line of JSON is not a report, so a test must have printed it.
                continue


class Vitest(Jest):
    """The Vitest runner, whose report has the same format as Jest's."""

    name = "vitest"
    script = f"{NODE}/vitest/vitest.mjs"
    least_threads = 64  # The sandbox must allow Vitest at least this many processes and threads.
    build_failure = re.compile(r"Transform failed|Failed to parse source|Parse failure")

    def command(
        self, arguments: Sequence[str], tree: Tree, place: Workplace, folder: str = ""
    ) -> list[str]:
        script = self._script_for(folder, place)
        _, others = split_options(arguments, (), ("--reporter", "--outputFile"))
        words = [word for word in others if not _NOT_FOR_VITEST.fullmatch(word)]
        words.append("--reporter=json")
        if _version_of(script.parent) >= (1, 1):
            words += _NEW_VITEST_OPTIONS
        printing_report = ("/bin/sh", "-c", _VITEST_SCRIPT, _judge_file("start.cjs", folder))
        return [*_VITEST_VARIABLES, *printing_report, "node", str(script), "run", *words]


NODE_RUNNERS = (NodeTest(), Jest(), Vitest(), Mocha())
RUNNER_NAMES = "Vitest, Jest, Mocha or `node --test`"


def _version_of(package: Path) -> tuple[int, ...]:
    """Returns the major and minor version of the installed package in this folder."""
    version = json.loads((package / PACKAGE).read_bytes())["version"]
    return tuple(map(int, version.split(".")[:2]))


def _judge_file(name: str, folder: str = "") -> str:
    """Returns the path of one of `_JUDGE_FILES`, relative to the project's `folder`."""
    to_root = "../" * len(Path(folder).parts) or "./"
    return f"{to_root}{JUDGE_FOLDER}/{name}"


def _jest_result(test: dict[str, Any], file_name: str) -> TestResult:
    """Converts the entry of one test in Jest's report."""
    status = test["status"] if test["status"] in ("passed", "failed") else "skipped"
    first_failure = test["failureMessages"][0] if test["failureMessages"] else ""
    without_stack_trace = first_failure.partition("\n    at ")[0]
    return TestResult.of(test["fullName"], status, without_stack_trace, file_name)
