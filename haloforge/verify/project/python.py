"""pytest, which also runs the tests of unittest."""

import ast
import builtins
import functools
import inspect
import io
import json
import re
import zipfile
from collections.abc import Iterator, Sequence
from importlib import metadata

from haloforge.errors import ResourceError
from haloforge.languages import LANGUAGES
from haloforge.sandbox.process import RunResult
from haloforge.schema import Problem
from haloforge.syntax import parse_module
from haloforge.verify import toolchains
from haloforge.verify.judges.tests import PACKAGES as BUNDLED
from haloforge.verify.judges.tests import pytest_bundle
from haloforge.verify.project import pytest_main, pytest_setup
from haloforge.verify.project.byte_code import byte_code
from haloforge.verify.project.parser import Parser
from haloforge.verify.project.runner import (
    Launch,
    Runner,
    TestResult,
    announced_results,
)
from haloforge.verify.splicing.doctests import with_doctests_of
from haloforge.verify.storage.trees import Tree, file_text
from haloforge.verify.toolchains.environment import PYTHON as PACKAGES
from haloforge.verify.workplaces import Workplace
from haloforge.verify.workspace.collect import PROJECT

SOLUTION, TESTS = "solution.py", "test_solution.py"
CONFIGURATION = (
    *("pytest.ini", ".pytest.ini", "pytest.toml", ".pytest.toml"),
    *("pyproject.toml", "tox.ini", "setup.cfg"),
)
_BUNDLE_NEEDS = (3, 10)
_MAIN, _SETUP = inspect.getsource(pytest_main), inspect.getsource(pytest_setup)
_SKIP = r"(?m)^[ \t]*@(?:pytest\.mark\.|unittest\.)?skip\b(?:\([^()]*\))?[ \t\r]*$"
# The solution must replace neither a test nor a built-in function that the tests rely on.
_NAMES = """\
import solution as _solution
globals().update({
    name: value for name, value in vars(_solution).items()
    if not name.lower().startswith(("__", "test", "pytest")) and name not in %r
})
"""


class Pytest(Runner):
    name, language = "pytest", "python"
    starts_processes, runs_once = False, True
    build_failure = re.compile(r"\b(?:Syntax|Indentation|Tab)Error: ")
    assertion = re.compile(r"\A(?:assert |AssertionError|Failed: )|\nExpected\b")

    def require(self, place: Workplace) -> str:
        version = metadata.version("pytest")
        if place.environment:
            for about in place.environment.folder.glob(f"{PACKAGES}/pytest-[0-9]*.dist-info"):
                version = about.stem.partition("-")[2]
        return f"{place.version(LANGUAGES['python'])} pytest {version}"

    def launch(
        self,
        arguments: Sequence[str],
        tree: Tree,
        solution_files: Sequence[str],
        place: Workplace,
        token: str,
    ) -> Launch:
        environment, places = place.environment, place.sandbox.places
        roots = environment.record.roots if environment else ()
        request = {
            "arguments": arguments,
            "solution_files": solution_files,
            "token": token,
            "setup": _SETUP,
            "roots": [*roots, *([] if roots and "src/__init__.py" in tree else ["src"])],
            "libraries": dict(places.variables).get("PYTHONPATH", ""),
            "variables": dict(word.split("=", 1) for word in places.interpreter().command[1:-1]),
        }
        own = tuple(
            name
            for name in BUNDLED
            if any(f"{top}{name}/__init__.py" in tree for top in ("", "src/"))
        )
        files = {pytest_main.REQUEST: json.dumps({**request, "provides_pytest": own}).encode()}
        if not (environment and (environment.has(f"{PACKAGES}/pytest") or "_pytest" in own)):
            if places.python_version() < _BUNDLE_NEEDS:
                raise ResourceError(
                    "this Python is too old for haloforge's pytest: add pytest to the environment"
                )
            files[pytest_main.BUNDLE] = _without(pytest_bundle(place.sandbox, place.settings), own)
        return Launch((*toolchains.PYTHON, "-c", _MAIN), tree, files=files)

    def is_test(self, name: str) -> bool:
        return "::" in name

    def read(self, result: RunResult) -> Iterator[TestResult]:
        return announced_results(result.stdout)

    def unskipped(self, path: str, text: str) -> str:
        return LANGUAGES["python"].replaced(text, _SKIP, "") if path.endswith(".py") else text

    def with_tests_of(
        self, path: str, text: str, original: Tree, arguments: Sequence[str], place: Workplace
    ) -> str:
        options = " ".join([*arguments, *(file_text(original, name) for name in CONFIGURATION)])
        if not (path.endswith(".py") and "--doctest-modules" in options):
            return text
        return Parser(place)(with_doctests_of, file_text(original, path), text)

    def precompiled(self, tree: Tree, place: Workplace) -> Tree:
        return byte_code(tree, place)

    def shell(self, tree: Tree, place: Workplace) -> Launch:
        call = f"activate_shell({pytest_main.REQUEST!r}, {pytest_main.BUNDLE!r}, {PROJECT!r})"
        files = self.launch((), tree, (), place, "").files
        return Launch((*toolchains.PYTHON, "-c", f"{_SETUP}\n{call}"), tree, files=files)


@functools.lru_cache(maxsize=4)
def _without(bundle: bytes, packages: tuple[str, ...]) -> bytes:
    """pytest's bundle without the packages that the project itself is the source of."""
    if not packages:
        return bundle
    file = io.BytesIO()
    with zipfile.ZipFile(io.BytesIO(bundle)) as whole, zipfile.ZipFile(file, "w") as rest:
        for name in whole.namelist():
            if re.split("[/-]", name)[0] not in packages:
                rest.writestr(name, whole.read(name))
    return file.getvalue()


def as_project(problem: Problem) -> Problem:
    """A problem with `test_code` as one with a file of tests, which can use the solution's names.
    Statements outside of test functions are one more test."""
    if not problem.test_code:
        return problem
    body = parse_module(problem.test_code).body
    functions = {node.name for node in body if isinstance(node, ast.FunctionDef)}
    kept = {*dir(builtins)} - {(problem.entry_point or "").partition("(")[0]}
    text = problem.test_code
    if "check" in functions and problem.entry_point:
        text += f"\ncheck({problem.entry_point})\n"
    if any(map(_is_test, body)):
        futures = [
            ast.unparse(node) for node in body if getattr(node, "module", "") == "__future__"
        ]
        text = re.sub(r"(?m)^from __future__ import .*", "", text)
        text = "\n".join([*futures, _NAMES % sorted(kept), text])
    else:
        text = f"{_NAMES % sorted(kept)}\ndef test_solution():\n    exec({text!r}, globals())\n"
    changed = {"test_code": None, "test_command": ["pytest", TESTS], "solution_files": [SOLUTION]}
    return problem.model_copy(update={**changed, "files": {**problem.files, TESTS: text}})


def _is_test(node: ast.stmt) -> bool:
    if isinstance(node, ast.ClassDef):
        return node.name.startswith("Test") or "TestCase" in "".join(map(ast.unparse, node.bases))
    return isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef) and node.name.startswith("test")
