"""What the judge needs from a test runner: how it starts, and what it says about each test."""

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
OWN = ".haloforge"
"""The folder of the judge's own files in a project."""
UNFINISHED = "the process ended before this test did"
# Go ignores a go.mod in the folder for temporary files, which is usually the sandbox's own.
_WITH_TEMPORARY = """
for word do
  case $word in [A-Z]*=*) case ${word#*=} in ./*) word="${word%%=*}=$PWD/${word#*=./}"; esac; esac
  shift; set -- "$@" "$word"
done
mkdir .tmp && TMPDIR="$PWD/.tmp" exec /usr/bin/env "$@"
"""
# Paths become absolute, since a command in a workspace may change its folder.
_PRINT_VARIABLES = f"""
import json, os, sys
root = os.path.abspath({PROJECT!r})
print(json.dumps(dict(word.replace("=./", f"={{root}}/").split("=", 1) for word in sys.argv[1:])))
"""


class TestResult(NamedTuple):
    """A `suite` is a set of tests that `Runner.only` can select, such as a file or a program."""

    name: str
    status: Status
    message: str = ""
    suite: str = ""

    @classmethod
    def of(cls, name: Any, status: Any, message: Any, suite: Any = "") -> "TestResult":
        """The result with these values from a report. An unknown status is a failure."""
        known = status in ("passed", "skipped")
        return cls(str(name), status if known else "failed", str(message), str(suite))


@dataclass(frozen=True)
class Launch:
    """A command, the `tree` that it cannot change, and `files` that it can. `executable` is as for
    `Sandbox.start`."""

    argv: Sequence[str]
    tree: Tree
    executable: str = ""
    files: Mapping[str, bytes] = field(default_factory=dict)


@dataclass(frozen=True)
class Warming:
    """How to fill a build cache. The function `warm` of `module` gets the `arguments`, and runs
    with the variables in `launch.argv`. Projects with an equal `key` share the cache."""

    key: Sequence[Any]
    module: ModuleType
    arguments: Mapping[str, Any]
    launch: Launch


class Runner(ABC):
    """A test runner. Its report may be forged, so `read` must accept any bytes."""

    name: str
    language: str
    starts_processes = True
    compilations = 1
    """A build may take the time limit of this many compilations."""
    build_mb = 0
    """The space for a build's outputs, besides `verify.file_mb`."""
    least_output_kb = 2**14
    """The room for the report on thousands of tests, whatever `verify.output_kb` is."""
    least_threads = 0
    """The processes and threads that the runner needs, whatever `verify.processes` is."""
    spare_addresses_mb = SPARE_ADDRESSES_MIB
    runs_once = False
    """Every test that passes reports the token, so no second run is needed."""
    marks_every_test = True
    """With `runs_once`, a test of any form reports the token if it passes."""
    marks_suites = False
    """The token is reported by a whole suite, and only if none of its tests fails."""
    naming_suites: tuple[str, ...] = ()
    """The arguments with which each result names its suite."""
    skips_unlisted = False
    """Whether it runs only the tests in a problem's lists."""
    shares_cache = True
    """Whether a workspace, whose project is in another folder, can use the build cache."""
    build_failure: re.Pattern[str]
    """Matches in the output if the project does not compile."""
    assertion = re.compile(r"(?i)assert|expect")
    """Matches in the message of a test that failed by a wrong result, not by a crash."""

    def arguments_in(self, words: Sequence[str]) -> list[str] | None:
        """The runner's arguments in a command, or None if the command starts another runner."""
        name = self.name.split()
        return [*words[len(name) :]] if words[: len(name)] == name else None

    def test_files(self, arguments: Sequence[str], tree: Tree) -> list[str]:
        """The files with tests that the arguments name."""
        return [*filter(tree.get, arguments)]

    def is_test(self, name: str) -> bool:
        """Whether a name in the report belongs to a test, and not to a file or a whole suite."""
        return bool(name)

    @abstractmethod
    def require(self, place: Workplace) -> str:
        """The version of its tools. Raises ResourceError if one is missing."""

    @abstractmethod
    def launch(
        self,
        arguments: Sequence[str],
        tree: Tree,
        solution_files: Sequence[str],
        place: Workplace,
        token: str,
    ) -> Launch:
        """How to run the tests in `tree`, which were given to `marked` if there is a `token`."""

    @abstractmethod
    def read(self, result: RunResult) -> Iterator[TestResult]:
        """The result of each test."""

    def errors(self, result: RunResult) -> str:
        """What the tools have printed besides their report."""
        return result.stderr.decode(errors="replace").strip()

    def only(self, arguments: Sequence[str], suites: Collection[str]) -> list[str]:
        """The arguments that run just these suites, or more if the runner cannot select them."""
        return [*arguments]

    def warming(
        self, arguments: Sequence[str], tree: Tree, solution_files: Sequence[str], place: Workplace
    ) -> Warming | None:
        """How to fill the build cache of a project without a completion, if that saves time."""
        return None

    def incremental(self, arguments: Sequence[str], tree: Tree, place: Workplace) -> Warming | None:
        """How to fill a second cache for one problem's `tree`, if the compiler can use the outputs
        of a file that has changed. The first cache cannot give those, as they hold the solution."""
        return None

    def marked(self, path: str, text: str, token: str) -> str:
        """A file in which each test fails with `token` as its message once it has run to its end,
        unless an assertion function no longer works."""
        return text

    def unskipped(self, path: str, text: str) -> str:
        """A file without the marks that turn tests off unconditionally."""
        return text

    def hides_tests(self, arguments: Sequence[str], tree: Tree) -> bool:
        """Whether the project turns off tests that the report does not mention."""
        return False

    def without_tests(self, code: str) -> str:
        """A solution without the tests that it brings, which prove nothing."""
        return code

    def with_tests_of(
        self, path: str, text: str, original: Tree, arguments: Sequence[str], place: Workplace
    ) -> str:
        """A changed source file with the tests that it holds in the `original` tree."""
        return text

    def precompiled(self, tree: Tree, place: Workplace) -> Tree:
        """More files that let the tests of `tree` start sooner, even if some files change."""
        return {}

    def shell(self, tree: Tree, place: Workplace) -> Launch:
        """What a workspace needs to run the project. `argv` is for `Workspace.set_up`."""
        tests = self.launch((), tree, (), place, "")
        variables = takewhile(lambda word: "=" in word, tests.argv[len(in_shell()) :])
        argv = (*PYTHON, "-c", _PRINT_VARIABLES, *variables)
        return Launch(argv, tests.tree, tests.executable)


def in_shell(*argv: str) -> list[str]:
    """A command that has a folder for temporary files. It may begin with `NAME=value`, and a value
    that begins with `./` becomes an absolute path."""
    return ["/bin/sh", "-c", _WITH_TEMPORARY, "tests", *argv]


def build_jobs() -> int:
    """The compilers that fill a build cache at a time. Each may need two gigabytes."""
    return min(usable_cores(), 4)


def announced_results(output: bytes) -> Iterator[TestResult]:
    """The results in lines of JSON with name, status, message and perhaps suite. A test that was
    announced with the status `queued` and has no result failed, since its process ended early."""
    waiting = Counter[str]()
    for name, status, *more in (row for row in json_lines(output, list) if len(row) in (3, 4)):
        waiting[str(name)] += 1 if status == "queued" else -1
        if status not in ("queued", "group"):
            yield TestResult.of(name, status, *more)
    yield from (TestResult(name, "failed", UNFINISHED) for name in waiting.elements())


def json_lines(output: bytes, kind: type) -> Iterator[Any]:
    """The lines of `output` that are JSON of this `kind`."""
    for line in output.splitlines():
        with suppress(ValueError, RecursionError):
            if isinstance(value := json.loads(line), kind):
                yield value


def inserted(text: str, additions: Sequence[tuple[int, str]]) -> str:
    """`text` with each addition at its position."""
    for position, addition in sorted(additions, reverse=True):
        text = text[:position] + addition + text[position:]
    return text


def split_options(
    arguments: Sequence[str], flags: Collection[str], with_value: Collection[str] = ()
) -> tuple[list[str], list[str]]:
    """These options with their values, and all other arguments."""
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
