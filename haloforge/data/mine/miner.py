"""What every kind of mining is given, and what it must provide."""

import functools
from abc import ABC, abstractmethod
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field

from haloforge.data.mine.bugs import BugWriter
from haloforge.data.mine.ecosystems import Ecosystem
from haloforge.data.mine.frozen import Frozen
from haloforge.data.mine.output import held_out_files
from haloforge.data.mine.problems import Results, Writer
from haloforge.data.mine.prompt import Count
from haloforge.data.mine.workers import Workers
from haloforge.schema import Problem
from haloforge.verify.storage.trees import Tree


@dataclass(frozen=True)
class Choices:
    """The options of `data mine`. Those that are None depend on the project."""

    tests: Sequence[str] = ()
    prompt_tokens: int = 768
    answer_tokens: int = 512
    test_fraction: float = 0.2
    keep: Sequence[str] = ()
    pytest_args: Sequence[str] = ()
    variables: Sequence[str] = ()
    kind: str = "functions"
    bugs_per_function: int = 4
    edit_format: str | None = None
    language: str | None = None
    test_command: Sequence[str] = ()
    limit: int | None = None
    commits: int = 300

    @property
    def writer(self) -> Callable[..., Writer]:
        """Makes the writer of problems about Python's functions."""
        if self.kind == "functions":
            return Writer
        return functools.partial(
            BugWriter,
            per_function=self.bugs_per_function,
            asks_for_function=self.edit_format in (None, "function"),
        )


@dataclass(frozen=True)
class Mining:
    """One run of `data mine`. `base` has the fields that all its problems share."""

    location: str
    choices: Choices
    ecosystem: Ecosystem
    frozen: Frozen
    base: Problem
    workers: Workers
    count: Count
    seed: int


@dataclass(frozen=True)
class Findings:
    """`candidates` has the file of each function or commit, by its id. The other fields are about
    the tests of the unchanged project."""

    candidates: Mapping[str, str]
    test_command: Sequence[str]
    tests_passed: int
    tests_failed: int
    tests_left_out: dict[str, int] = field(default_factory=dict)
    unparsed: Sequence[str] = ()


class Miner(ABC):
    """Makes one kind of problem. Its constructor runs the project's tests, and raises InputError if
    they cannot be used."""

    unit = "function"
    findings: Findings

    def __init__(self, mining: Mining) -> None:
        self._mining = mining

    def is_hopeless(self, name: str) -> bool:
        """Whether a candidate gives no problem, as far as that is known without running tests."""
        return False

    @abstractmethod
    def results(self, ids: Sequence[str]) -> Results:
        """The checked problems of these candidates."""

    @abstractmethod
    def held_out(self, problem: Problem) -> Problem:
        """A problem as the file of held-out problems has it."""

    def split(self, problems: Sequence[Problem]) -> tuple[list[Problem], list[Problem]]:
        """The training problems and the held-out ones."""
        held = held_out_files(problems, self._mining.choices.test_fraction, self._mining.seed)
        train = [each for each in problems if each.solution_files[0] not in held]
        return train, [self.held_out(each) for each in problems if each.solution_files[0] in held]

    def archived(self, problems: Sequence[Problem]) -> Tree:
        """The files that travel with these problems."""
        return self._mining.frozen.tree
