"""Defines the interface of a test runner: how to start it, and how to read its result for each
test.

The token that this module mentions is a random secret which a test reports when it reaches its end.
It proves that a pass is not forged (see `judge.py`). Some runners report it in the normal run.
Others need a second run, in which each test fails with the token as its message.
"""

import json
import re
from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from itertools import islice, takewhile
from types import ModuleType
from typing import Any, Literal, NamedTuple

from haloforge.sandbox.limits import SPARE_ADDRESSES_MIB
from haloforge.sandbox.places import PYTHON
from haloforge.sandbox.process import RunResult
from haloforge.store.cgroups import usable_cores
from haloforge.verify.storage.trees import Tree
from haloforge.verify.workplaces import Workplace
from haloforge.verify.workspace.collect import PROJECT

Status = Literal["passed", "failed", "skipped"]
JUDGE_FOLDER = ".haloforge"
"""The folder inside a project in which the judge keeps its files."""
HOW_TO_INSTALL = (
    "install the project's dependencies with `halo-forge env prepare NAME PROJECT_FOLDER`, and "
    "set verify.environment=NAME"
)
"""The advice for a project whose tests lack a library."""
UNFINISHED = "the process ended before this test did"
_MAX_BUILD_JOBS = 4
# This script sets TMPDIR to a subfolder and then runs the command. TMPDIR is usually the sandbox's
# root, which holds the project, and Go ignores a go.mod that is directly in TMPDIR.
# The loop turns each argument `NAME=./path` into `NAME=$PWD/path`. In the shell, `${word%%=*}` is
# the NAME and `${word#*=}` is the value. The `shift; set` line moves each word from the front of
# the arguments to their end, so that after the loop they are in their original order.
_SET_TMPDIR = """
for word do
  case $word in [A-Z]*=*) case ${word#*=} in ./*) word="${word%%=*}=$PWD/${word#*=./}"; esac; esac
  shift; set -- "$@" "$word"
done
mkdir .tmp && TMPDIR="$PWD/.tmp" exec /usr/bin/env "$@"
"""
# This script prints environment variables as JSON. It makes their relative paths absolute, because
# a command in a workspace may change its working folder. In the value of NAME, `$NAME` stands for
# its earlier value.
_PRINT_VARIABLES = f"""
import json, os, sys
root = os.path.abspath({PROJECT!r})
pairs = [word.replace("=./", f"={{root}}/").split("=", 1) for word in sys.argv[1:]]
print(json.dumps({{name: to.replace("$" + name, os.getenv(name, "")) for name, to in pairs}}))
"""


class TestResult(NamedTuple):
    """The result of one test."""

    name: str
    status: Status
    message: str = ""
    suite: str = ""
    """The group of tests that this test belongs to, such as a file or a test program. `Runner.only`
    can select such groups."""

    @classmethod
    def of(cls, name: Any, status: Any, message: Any, suite: Any = "") -> "TestResult":
        """Builds a result from the untrusted values in a report. An unknown status counts as a
        failure."""
        known = status in ("passed", "skipped")
        return cls(str(name), status if known else "failed", str(message), str(suite))


@dataclass(frozen=True)
class Launch:
    """A command to run in a sandbox, and the files that it needs."""

    argv: Sequence[str]
    tree: Tree
    """The project's files, which the command cannot change."""
    executable: str = ""
    """The program that /proc/self/exe links to in the sandbox. Some tools find their own files
    through this link."""
    files: Mapping[str, bytes] = field(default_factory=dict)
    """Additional files, which the command may change or delete."""


@dataclass(frozen=True)
class CacheBuild:
    """Describes the build that fills ("warms") a build cache."""

    key: Sequence[Any]
    """Projects with equal keys share the cache."""
    module: ModuleType
    """The module whose `warm` function runs the build in the sandbox."""
    arguments: Mapping[str, Any]
    """The keyword arguments of the `warm` function."""
    launch: Launch
    """The files for the cache's build. Its `argv` holds only `NAME=value` environment variables."""


class Runner(ABC):
    """A test runner, such as pytest or `cargo test`. A completion may forge the runner's report, so
    `read` must accept any bytes."""

    name: str
    """The words that start the runner in a test command, such as `cargo test`."""
    language: str
    starts_processes = True
    """Whether the runner starts other processes, such as compilers or test programs."""
    compilations = 1
    """The build's time limit, as a multiple of the time limit for one compilation."""
    build_mb = 0
    """The disk space for a build's outputs in MB, in addition to `verify.file_mb`."""
    least_output_kb = 2**14
    """The minimum output limit, regardless of `verify.output_kb`. It must fit a report on thousands
    of tests."""
    least_threads = 0
    """The minimum limit on processes and threads that the runner needs, regardless of
    `verify.processes`."""
    spare_addresses_mb = SPARE_ADDRESSES_MIB
    """The virtual address space in MB that a process may reserve beyond its memory limit."""
    runs_once = False
    """Whether passing tests report the anti-forgery token in the first run, so that no second run
    is needed."""
    marks_every_test = True
    """Whether every kind of test reports the anti-forgery token when it passes. This matters only
    if `runs_once` is true."""
    marks_suites = False
    """Whether the anti-forgery token is reported once for a whole suite, and only if none of the
    suite's tests fails."""
    naming_suites: tuple[str, ...] = ()
    """The extra arguments that make the runner report which suite each test belongs to."""
    skips_unlisted = False
    """Whether the runner runs only the tests in a problem's `fail_to_pass` and `pass_to_pass`
    lists, which name the tests that a solution must fix and must not break."""
    shares_cache = True
    """Whether a workspace can use the build cache, although it has the project in a different
    folder."""
    build_failure: re.Pattern[str]
    """A pattern that is found in the runner's output if the project does not compile."""
    assertion = re.compile(r"(?i)assert|expect")
    """A pattern that is found in a failed test's message if an assertion failed, as opposed to a
    crash."""

    def arguments_in(self, words: Sequence[str]) -> list[str] | None:
        """Returns the runner's arguments in a command, or None if the command does not start this
        runner."""
        name = self.name.split()
        return [*words[len(name) :]] if words[: len(name)] == name else None

    def test_files(self, arguments: Sequence[str], tree: Tree) -> list[str]:
        """Returns the test files that the arguments name."""
        return [*filter(tree.get, arguments)]

    def named_by_scripts(self, tree: Tree) -> list[str]:
        """Returns the paths that the project's scripts give to the runner, if it follows any."""
        return []

    def is_test(self, name: str) -> bool:
        """Returns whether a name in the report is a single test, as opposed to a file or a whole
        suite."""
        return bool(name)

    @abstractmethod
    def require(self, place: Workplace) -> str:
        """Returns the version of the runner's tools. Raises ResourceError if a tool is missing."""

    @abstractmethod
    def launch(
        self,
        arguments: Sequence[str],
        tree: Tree,
        solution_files: Sequence[str],
        place: Workplace,
        token: str,
    ) -> Launch:
        """Returns the command and files that run the tests in `tree`.

        If there is a `token` and the runner needs a second run, the files have already been
        instrumented by `marked`. A runner with `runs_once` must pass the token to the tests here.
        """

    @abstractmethod
    def read(self, result: RunResult) -> Iterator[TestResult]:
        """Yields the result of each test from the runner's output."""

    def errors(self, result: RunResult) -> str:
        """Returns the error output of the runner's tools, without the test report."""
        return result.stderr.decode(errors="replace").strip()

    def only(self, arguments: Sequence[str], suites: Collection[str]) -> list[str]:
        """Returns the arguments that run only these suites. They may run more tests if the runner
        cannot select suites."""
        return [*arguments]

    def warming(
        self, arguments: Sequence[str], tree: Tree, solution_files: Sequence[str], place: Workplace
    ) -> CacheBuild | None:
        """Returns the build that fills the project's shared build cache, or None if a cache would
        save no time. `tree` contains no completion."""
        return None

    def incremental(
        self, arguments: Sequence[str], tree: Tree, place: Workplace
    ) -> CacheBuild | None:
        """Returns the build that fills a second cache for one problem's `tree`, or None if
        incremental builds are not available.

        An incremental compiler reuses the old outputs of a changed file. The shared cache cannot
        supply these outputs, because they contain the solution.
        """
        return None

    def marked(self, path: str, text: str, token: str) -> str:
        """Returns a file's text with its tests instrumented to detect forged passes.

        Each test reports `token` once it has run to its end, unless an assertion function has been
        disabled. For a runner that needs a second run, the test reports it by failing with the
        token as its message.
        """
        return text

    def unskipped(self, path: str, text: str) -> str:
        """Returns a file's text without the markers that skip tests unconditionally."""
        return text

    def hides_tests(self, arguments: Sequence[str], tree: Tree) -> bool:
        """Returns whether the project turns off tests in a way that the report does not show."""
        return False

    def without_tests(self, code: str) -> str:
        """Returns a solution's code without any tests that it contains, because these prove
        nothing."""
        return code

    def with_tests_of(
        self, path: str, text: str, original: Tree, arguments: Sequence[str], place: Workplace
    ) -> str:
        """Returns an edited source file with its inline tests, such as doctests, restored from the
        `original` tree."""
        return text

    def precompiled(self, tree: Tree, place: Workplace) -> Tree:
        """Returns extra files, such as byte code, that make the tests of `tree` start faster. They
        stay safe to use if some source files change."""
        return {}

    def shell(self, tree: Tree, place: Workplace) -> Launch:
        """Returns the files with which an agent can run the project in its workspace. The result's
        `argv` prints the environment variables that the agent's commands need, as JSON."""
        tests = self.launch(arguments=(), tree=tree, solution_files=(), place=place, token="")
        # Take the `NAME=value` words that follow the wrapper of `with_tmpdir` in the test command.
        variables = takewhile(lambda word: "=" in word, tests.argv[len(with_tmpdir()) :])
        return Launch(printing_variables([*variables]), tests.tree, tests.executable)


def printing_variables(variables: Sequence[str]) -> list[str]:
    """Returns the command that prints these `NAME=value` variables for a workspace, as JSON."""
    return [*PYTHON, "-c", _PRINT_VARIABLES, *variables]


def split_variables(command: Sequence[str]) -> tuple[dict[str, str], list[str]]:
    """Splits a command into its leading `NAME=value` environment variables and the remaining
    words."""
    assignments = [*takewhile(re.compile(r"[A-Za-z_]\w*=").match, command)]
    return dict(word.split("=", 1) for word in assignments), list(command[len(assignments) :])


def with_tmpdir(*argv: str) -> list[str]:
    """Wraps a command so that it gets a separate folder for temporary files. The command may begin
    with `NAME=value` variables, and a value that begins with `./` is made an absolute path."""
    # The first word after the script becomes its name, `$0`, and is not part of the command.
    return ["/bin/sh", "-c", _SET_TMPDIR, "tests", *argv]


def build_jobs() -> int:
    """Returns the number of compilers to run in parallel when filling a build cache. It is capped
    because each compiler may need 2 GB of memory."""
    return min(usable_cores(), _MAX_BUILD_JOBS)


def announced_results(output: bytes) -> Iterator[TestResult]:
    """Yields test results from JSON lines of the form [name, status, message, optional suite].

    A test that was announced with the status `queued` but has no result counts as failed, because
    its process ended early. The status `group` ends a group of tests, which has no result itself.
    """
    # For each name, this counts the announcements that have no result yet.
    waiting = Counter[str]()
    for row in json_lines(output, list):
        if len(row) not in (3, 4):
            continue
        name, status, *message_and_suite = row
        if status == "queued":
            waiting[str(name)] += 1
            continue
        waiting[str(name)] -= 1
        if status != "group":
            yield TestResult.of(name, status, *message_and_suite)
    yield from (TestResult(name, "failed", UNFINISHED) for name in waiting.elements())


def json_lines(output: bytes, kind: type) -> Iterator[Any]:
    """Yields the value of each line of `output` that is valid JSON of the type `kind`."""
    for line in output.splitlines():
        with suppress(ValueError, RecursionError):
            if isinstance(value := json.loads(line), kind):
                yield value


def with_insertions(text: str, additions: Sequence[tuple[int, str]]) -> str:
    """Returns `text` with each (position, string) pair of `additions` inserted."""
    for position, addition in sorted(additions, reverse=True):
        text = text[:position] + addition + text[position:]
    return text


def split_options(
    arguments: Sequence[str], flags: Collection[str], with_value: Collection[str] = ()
) -> tuple[list[str], list[str]]:
    """Splits `arguments` into two lists: the given options with their values, and all other
    arguments. `flags` are options without a value, and `with_value` are options that take one."""
    found: list[str] = []
    others: list[str] = []
    words = iter(arguments)
    for word in words:
        if word in with_value:
            found += [word, *islice(words, 1)]
        elif word in flags or word.partition("=")[0] in with_value:
            found.append(word)
        else:
            others.append(word)
    return found, others
