"""Finds the test runner that a problem's `test_command` starts.

Each `Runner` knows how to start one test framework and how to read its report.
"""

import json
import re
import shlex
from collections.abc import Sequence

from haloforge.errors import InputError
from haloforge.verify.project.cargo import Cargo
from haloforge.verify.project.ctest import CTest
from haloforge.verify.project.go import GoTest
from haloforge.verify.project.junit import JUnit
from haloforge.verify.project.node import NODE_RUNNERS
from haloforge.verify.project.node_workspaces import Workspaces
from haloforge.verify.project.python import Pytest, Unittest
from haloforge.verify.project.runner import Runner, split_variables
from haloforge.verify.storage.trees import Tree

_WORKSPACES = Workspaces()
RUNNERS = (Pytest(), Unittest(), Cargo(), GoTest(), JUnit(), *NODE_RUNNERS, _WORKSPACES, CTest())
_LAUNCHERS = re.compile(r"(?:python[\d.]* -m|npx|uv run) ")
"""Matches a prefix that only starts the runner, such as `python3 -m ` in `python3 -m pytest`."""


def runner_of(command: Sequence[str], tree: Tree) -> tuple[Runner, list[str]]:
    """Returns the test runner that a command starts, and the runner's arguments.

    `tree` maps the project's paths to their contents. `npm test` is replaced by the test script in
    its package.json. Raises InputError if the command starts no known runner, because the verdict
    needs a report on each test.
    """
    _, words = split_variables(command)
    if words[:2] == ["npm", "test"] and _WORKSPACES.arguments_in(words) is None:
        words = [*_npm_script(tree), *(word for word in words[2:] if word != "--")]
    if launcher := _LAUNCHERS.match(" ".join(words)):
        num_launcher_words = launcher[0].count(" ")
        words = words[num_launcher_words:]
    for runner in RUNNERS:
        # `arguments_in` returns None if the words do not start this runner.
        arguments = runner.arguments_in(words)
        if arguments is None:
            continue
        operators = {"&&", "||", "|", ";", ">"}.intersection(words)
        if operators:
            raise InputError(
                f"field 'test_command': '{min(operators)}' does not work, because the command is "
                "not run in a shell; give a single command"
            )
        return runner, arguments
    known = ", ".join(f"'{runner.name}'" for runner in RUNNERS)
    raise InputError(
        f"field 'test_command': '{shlex.join(words)}' does not start a supported test runner; use "
        f"one of {known}, or Django's runtests.py or `manage.py test` (for Maven and Gradle "
        "projects, use 'junit')"
    )


def _npm_script(tree: Tree) -> list[str]:
    try:
        return shlex.split(json.loads(tree["package.json"])["scripts"]["test"])
    except (LookupError, TypeError, ValueError, AttributeError):
        raise InputError(
            "field 'test_command': package.json has no script 'test', which `npm test` needs; add "
            "that script, or name the test runner in the command"
        ) from None
