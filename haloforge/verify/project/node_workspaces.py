"""The test runner for a JavaScript workspace whose members have their own test scripts.

`npm test --workspaces` stands for all members, and `npm test --workspace=FOLDER` for
one. npm itself is not started, so these commands also serve the workspaces of pnpm and
Yarn. Each member's runner is started in the member's folder, one after the other.
"""

import os
import re
import shlex
from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from itertools import takewhile

from haloforge.errors import (
    ResourceError,
    UnrunnableTestsError,
)
from haloforge.sandbox.process import RunResult
from haloforge.verify.project.node import NODE_RUNNERS, RUNNER_NAMES, Jest, NodeTest
from haloforge.verify.project.node_members import Files, members_of, package_in
from haloforge.verify.project.node_scripts import RunnerCommand, first_test_command, scripts_in
from haloforge.verify.project.runner import TestResult, split_options
from haloforge.verify.storage.trees import Tree
from haloforge.verify.workplaces import Workplace

ALL_MEMBERS = "--workspaces"
ONE_MEMBER = "--workspace"
_ALL_OPTIONS = (ALL_MEMBERS, "-ws", "--ws")
_ONE_OPTIONS = (ONE_MEMBER, "-w")
# Matches the commands with which npm, pnpm and Yarn run the script `test` of a workspace's members.
_COMMAND = re.compile(
    r"npm (?:run )?test(?=.* (?:--workspaces?|--?ws|-w)\b)"
    r"|pnpm (?:run )?(?:-r|--recursive) (?:run )?test$"
    r"|yarn workspaces run test$"
)
# This line is printed before each member's report. It names the runner and the member.
_HEADING = "haloforge runs %s in %s"
_HEADING_LINE = re.compile(f"(?m)^{_HEADING % ('(.+?)', '(.+)')}$".encode())
_FAILED = "haloforge saw the runner fail"  # This line follows the report of a failed runner.
_RUN_MEMBER = f"""
printf '\\n%%s\\n' %(heading)s
(cd %(member)s && env %(command)s) || {{ status=1; printf '\\n{_FAILED}\\n'; }}
"""


def tested_members(files: Files) -> dict[str, RunnerCommand]:
    """Returns the test command of each member whose scripts start a known runner."""
    commands = {each: first_test_command(scripts_in(files, each)) for each in members_of(files)}
    return {member: command for member, command in commands.items() if command}


class Workspaces(NodeTest):
    name = "npm test"
    least_threads = 128  # In an agent's workspace, npm or pnpm runs besides the members' runners.
    build_failure = re.compile("|".join(each.build_failure.pattern for each in NODE_RUNNERS))

    def arguments_in(self, words: Sequence[str]) -> list[str] | None:
        npm_words = takewhile(lambda word: word != "--", words)
        start = _COMMAND.match(" ".join(npm_words))
        if not start:
            return None
        arguments = [*words[len(start[0].split()) :]]
        return arguments if words[0] == "npm" else [ALL_MEMBERS, *arguments]

    def command(
        self, arguments: Sequence[str], tree: Tree, place: Workplace, folder: str = ""
    ) -> list[str]:
        """Returns a shell command that runs the chosen members' tests, even after a failure."""
        options, others = split_options(arguments, (*_ALL_OPTIONS, "--if-present"), _ONE_OPTIONS)
        for_runners = [word for word in others if word != "--"]
        lines = ["status=0"]
        for member, (variables, runner, own) in _chosen_members(options, tree).items():
            try:
                command = runner.command([*own, *for_runners], tree, place, member)
            except ResourceError as error:  # Only this tree's scripts may need the missing runner.
                raise UnrunnableTestsError(f"in {member}, {error}") from None
            fields = {
                "heading": shlex.quote(_HEADING % (runner.name, member)),
                "member": shlex.quote(f"./{member}"),
                "command": shlex.join([*variables, *command]),
            }
            lines.append(_RUN_MEMBER % fields)
        return ["/bin/sh", "-c", "\n".join([*lines, "exit $status"])]

    def named_by_scripts(self, tree: Tree) -> list[str]:
        return [
            os.path.normpath(f"{member}/{word.rpartition('=')[2]}")
            for member, command in tested_members(tree).items()
            for word in command.arguments
        ]

    def is_test(self, name: str) -> bool:
        return Jest().is_test(name.partition(": ")[2])

    def read(self, result: RunResult) -> Iterator[TestResult]:
        """Yields the results of each member's runner, with the member before each test's name."""
        runners = {runner.name.encode(): runner for runner in NODE_RUNNERS}
        _, *parts = _HEADING_LINE.split(result.stdout)
        for name, folder, report in zip(parts[::3], parts[1::3], parts[2::3], strict=True):
            member = folder.decode(errors="replace")
            if name not in runners:  # A test has printed this heading.
                continue
            tests = [*runners[name].read(replace(result, stdout=report))]
            for test in tests:
                yield test._replace(name=f"{member}: {test.name}", suite=member)
            if not tests and _FAILED.encode() in report:  # The runner did not even start the tests.
                yield TestResult(member, "failed", suite=member)

    def only(self, arguments: Sequence[str], suites: Collection[str]) -> list[str]:
        _, others = split_options(arguments, _ALL_OPTIONS, _ONE_OPTIONS)
        return [*(f"{ONE_MEMBER}={member}" for member in sorted(suites)), *others]


def _chosen_members(options: Sequence[str], tree: Tree) -> dict[str, RunnerCommand]:
    """Returns the test commands of the members that npm's options choose, by their folders or by
    their packages' names. Raises ProblemFaultError if such a member has no tests to run."""
    tested = tested_members(tree)
    words = (word.rpartition("=")[2] for word in options)
    wanted = [word.removeprefix("./").rstrip("/") for word in words if not word.startswith("-")]
    by_name = {package_in(tree, member).get("name"): member for member in tested}
    members = [by_name.get(word, word) for word in wanted] or [*tested]
    unknown = [member for member in members if member not in tested]
    if unknown or not members:
        which = f"'{unknown[0]}' is not a member" if unknown else "there is no member"
        raise UnrunnableTestsError(
            f"{which} of the workspace whose script 'test' starts {RUNNER_NAMES}; "
            "correct the test command"
        )
    return {member: tested[member] for member in members}
