"""What the judge needs from a test runner: how it starts, and what it says about each test."""

import json
import re
from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from itertools import takewhile
from typing import Any, Literal, NamedTuple

from haloforge.sandbox.limits import SPARE_ADDRESSES_MIB
from haloforge.sandbox.places import PYTHON
from haloforge.sandbox.process import RunResult
from haloforge.verify.storage.trees import Tree
from haloforge.verify.workplaces import Workplace
from haloforge.verify.workspace.collect import PROJECT

Status = Literal["passed", "failed", "skipped"]
OWN = ".haloforge"
"""The folder of the judge's own files in a project."""
UNFINISHED = "the process ended before this test did"
# Go ignores a go.mod in the folder for temporary files, which is usually the sandbox's own.
_WITH_TEMPORARY = 'mkdir .tmp && TMPDIR="$PWD/.tmp" exec /usr/bin/env "$@"'
# Paths become absolute, since a command in a workspace may change its folder.
_PRINT_VARIABLES = f"""
import json, os, sys
root = os.path.abspath({PROJECT!r})
print(json.dumps(dict(word.replace("=./", f"={{root}}/").split("=", 1) for word in sys.argv[1:])))
"""


class TestResult(NamedTuple):
    name: str
    status: Status
    message: str = ""

    @classmethod
    def of(cls, name: Any, status: Any, message: Any) -> "TestResult":
        """The result with these values from a report. An unknown status is a failure."""
        known = status in ("passed", "skipped")
        return cls(str(name), status if known else "failed", str(message))


@dataclass(frozen=True)
class Launch:
    """A command, the `tree` that it cannot change, and `files` that it can. `executable` is as for
    `Sandbox.start`."""

    argv: Sequence[str]
    tree: Tree
    executable: str = ""
    files: Mapping[str, bytes] = field(default_factory=dict)


class Runner(ABC):
    """A test runner. Its report may be forged, so `read` must accept any bytes."""

    name: str
    language: str
    starts_processes = True
    compilations = 1
    """A build may take the time limit of this many compilations."""
    least_threads = 0
    """The processes and threads that the runner needs, whatever `verify.processes` is."""
    spare_addresses_mb = SPARE_ADDRESSES_MIB
    runs_once = False
    """Every test that passes reports the token, so no second run is needed."""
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
    """A command, which may begin with `NAME=value`, that has a folder for temporary files."""
    return ["/bin/sh", "-c", _WITH_TEMPORARY, "tests", *argv]


def announced_results(output: bytes) -> Iterator[TestResult]:
    """The results in lines of JSON with name, status and message. A test that was announced with
    the status `queued` and has no result failed, since its process ended early."""
    waiting = Counter[str]()
    for name, status, message in (row for row in json_lines(output, list) if len(row) == 3):
        waiting[str(name)] += 1 if status == "queued" else -1
        if status not in ("queued", "group"):
            yield TestResult.of(name, status, message)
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
