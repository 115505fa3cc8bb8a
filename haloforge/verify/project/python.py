"""The test runners for Python: pytest, and programs that use unittest's text runner.

This module only builds their commands and files. An environment without pytest gets the
"bundle", a zip archive with haloforge's copy of pytest.

The `token` is a secret that a test reports when it reaches its end, so that a solution
cannot forge a pass.
"""

import ast
import builtins
import functools
import io
import json
import re
import zipfile
from collections.abc import Iterator, Sequence
from importlib import metadata

from haloforge.errors import ResourceError
from haloforge.languages import LANGUAGES
from haloforge.languages.python_parser import parse_module
from haloforge.sandbox.process import RunResult
from haloforge.schema import Problem
from haloforge.verify.judges.tests import PACKAGES as BUNDLED
from haloforge.verify.judges.tests import pytest_bundle
from haloforge.verify.project import pytest_main, pytest_setup, python_checks, unittest_main
from haloforge.verify.project.byte_code import byte_code
from haloforge.verify.project.parser import Parser
from haloforge.verify.project.python_scripts import python_command, script_calling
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

SOLUTION = "solution.py"
TESTS = "test_solution.py"
PYTEST_CONFIG_FILES = (
    *("pytest.ini", ".pytest.ini", "pytest.toml", ".pytest.toml"),
    *("pyproject.toml", "tox.ini", "setup.cfg"),
)
_BUNDLE_MIN_PYTHON = (3, 10)
# Both runners send these modules to the sandbox, to set up imports and to detect forged passes.
_SHARED_MODULES = (pytest_setup, python_checks)
_SKIP_DECORATOR = r"(?m)^[ \t]*@(?:pytest\.mark\.|unittest\.)?skip\b(?:\([^()]*\))?[ \t\r]*$"
"""Matches a line with an unconditional skip, such as `@pytest.mark.skip(reason="later")`."""
# This code imports the solution's names into a test file. It skips names that would replace a test,
# or a built-in function that the tests rely on.
_IMPORT_SOLUTION = """\
import solution as _solution
globals().update({
    name: value for name, value in vars(_solution).items()
    if not name.lower().startswith(("__", "test", "pytest")) and name not in %r
})
"""


class PythonRunner(Runner):
    """The base class of Python's test runners. The runner shares one process with the tests, and
    reports the anti-forgery token for each test that passes."""

    language = "python"
    least_output_kb = 0  # The output limit in the settings is not raised for these runners.
    starts_processes = False
    runs_once = True  # The first run reports the token, so no second run has to confirm a pass.
    skips_unlisted = True  # If a problem lists the tests that must pass, only those are run.
    # These patterns recognize code that does not compile, and a failed assertion (not a crash).
    build_failure = re.compile(r"\b(?:Syntax|Indentation|Tab)Error: ")
    assertion = re.compile(r"\A(?:assert |AssertionError|Failed: )|\nExpected\b")

    def read(self, result: RunResult) -> Iterator[TestResult]:
        """Yields the test results that the program in the sandbox has printed."""
        return announced_results(result.stdout)

    def unskipped(self, path: str, text: str) -> str:
        """Returns a file's text without the decorators that always skip a test."""
        return (
            LANGUAGES["python"].replaced(text, _SKIP_DECORATOR, "")
            if path.endswith(".py")
            else text
        )

    def precompiled(self, tree: Tree, place: Workplace) -> Tree:
        """Returns byte code for the project's files, so that its tests start faster."""
        return byte_code(tree, place)

    def shell(self, tree: Tree, place: Workplace) -> Launch:
        """Returns the command that sets up `python` and `pytest` for an agent's shell."""
        call = f"activate_shell({python_checks.REQUEST!r}, {pytest_main.BUNDLE!r}, {PROJECT!r})"
        command = python_command(script_calling(call, pytest_setup), place.sandbox.places)
        tests = self.launch(arguments=(), tree=tree, solution_files=(), place=place, token="")
        return Launch(command, tree, files=tests.files)


class Pytest(PythonRunner):
    name = "pytest"

    def require(self, place: Workplace) -> str:
        """Returns the versions of Python and of the pytest that will run the tests."""
        version = metadata.version("pytest")
        if place.environment:
            for dist_info in place.environment.folder.glob(f"{PACKAGES}/pytest-[0-9]*.dist-info"):
                version = dist_info.stem.partition("-")[2]
        return f"{place.version(LANGUAGES['python'])} pytest {version}"

    def launch(
        self,
        arguments: Sequence[str],
        tree: Tree,
        solution_files: Sequence[str],
        place: Workplace,
        token: str,
    ) -> Launch:
        """Returns the command and the files that run pytest. haloforge's copy of pytest is added,
        unless there is an environment and either it or the project provides pytest."""
        environment = place.environment
        places = place.sandbox.places
        files = _request(arguments, tree, solution_files, place, token)
        provided_by_project = _parts_of_pytest(tree)
        has_own_pytest = environment and (
            environment.has(f"{PACKAGES}/_pytest") or "_pytest" in provided_by_project
        )
        if not has_own_pytest:
            if places.python_version() < _BUNDLE_MIN_PYTHON:
                raise ResourceError(
                    "the project's Python is older than 3.10, so it cannot run haloforge's copy of "
                    "pytest; add pytest to the environment with `halo-forge env prepare`"
                )
            files[pytest_main.BUNDLE] = _bundle_without(
                pytest_bundle(place.sandbox, place.settings), provided_by_project
            )
        command = python_command(script_calling("main()", *_SHARED_MODULES, pytest_main), places)
        return Launch(command, tree, files=files)

    def is_test(self, name: str) -> bool:
        """Returns whether `name` is a single test, such as `a.py::test_x`, and not a file."""
        return "::" in name

    def with_tests_of(
        self, path: str, text: str, original: Tree, arguments: Sequence[str], place: Workplace
    ) -> str:
        """Returns an edited file with its doctests restored from the `original` project, if pytest
        runs doctests. Otherwise a solution could pass by changing them."""
        options = " ".join(
            [*arguments, *(file_text(original, name) for name in PYTEST_CONFIG_FILES)]
        )
        if not (path.endswith(".py") and "--doctest-modules" in options):
            return text
        return Parser(place)(with_doctests_of, file_text(original, path), text)


class Unittest(PythonRunner):
    """The runner for `python -m unittest`, Django's `runtests.py` and `manage.py test`. Its
    arguments are the whole command line after `python`."""

    name = "unittest"

    def arguments_in(self, words: Sequence[str]) -> list[str] | None:
        """Returns the arguments for `python` if a test command starts with `unittest` or runs one
        of Django's test scripts, and None otherwise."""
        if words[:1] == [self.name]:
            return ["-m", *words]
        if words and re.fullmatch(r"python[\d.]*", words[0]):
            words = words[1:]
        script = words[0].rpartition("/")[2] if words else ""
        is_known = script == "runtests.py" or (script == "manage.py" and "test" in words[1:2])
        return [*words] if is_known else None

    def require(self, place: Workplace) -> str:
        return f"{place.version(LANGUAGES['python'])} unittest"

    def launch(
        self,
        arguments: Sequence[str],
        tree: Tree,
        solution_files: Sequence[str],
        place: Workplace,
        token: str,
    ) -> Launch:
        command = python_command(
            script_calling("main()", *_SHARED_MODULES, unittest_main), place.sandbox.places
        )
        return Launch(command, tree, files=_request(arguments, tree, solution_files, place, token))

    def test_files(self, arguments: Sequence[str], tree: Tree) -> list[str]:
        """Returns the files of the modules and packages that the arguments name. A name may be
        relative to the project's root or to the test script's folder."""
        roots = ("", arguments[0].removeprefix("./").rpartition("/")[0] + "/")
        module_paths = {
            root + word.removesuffix(".py").replace(".", "/")
            for root in roots
            for word in arguments
        }
        prefixes = tuple(name + end for name in module_paths for end in (".py", "/"))
        return [path for path in tree if path.startswith(prefixes) and path.endswith(".py")]


def _request(
    arguments: Sequence[str],
    tree: Tree,
    solution_files: Sequence[str],
    place: Workplace,
    token: str,
) -> dict[str, bytes]:
    """Returns the request file, which tells the code in the sandbox what to run."""
    places = place.sandbox.places
    # The roots are the project's folders from which its packages are imported. `src` is added to
    # them, unless the environment has recorded roots and `src` is itself a package.
    roots = place.environment.record.roots if place.environment else ()
    src_is_package = bool(roots) and "src/__init__.py" in tree
    request = {
        "arguments": arguments,
        "solution_files": solution_files,
        "token": token,
        "roots": [*roots] if src_is_package else [*roots, "src"],
        "libraries": dict(places.variables).get("PYTHONPATH", ""),
        # The interpreter's command may have the form `env NAME=value ... python`.
        "variables": dict(word.split("=", 1) for word in places.interpreter().command[1:-1]),
        "provides_pytest": _parts_of_pytest(tree),
    }
    return {python_checks.REQUEST: json.dumps(request).encode()}


def _parts_of_pytest(tree: Tree) -> tuple[str, ...]:
    """Returns the packages in haloforge's pytest bundle that the project itself provides, for
    example if the project is pytest or pluggy."""
    return tuple(
        package
        for package in BUNDLED
        if f"{package}/__init__.py" in tree or f"src/{package}/__init__.py" in tree
    )


@functools.lru_cache(maxsize=4)
def _bundle_without(bundle: bytes, packages: tuple[str, ...]) -> bytes:
    """Returns the zip archive `bundle` without the given packages."""
    if not packages:
        return bundle
    file = io.BytesIO()
    with zipfile.ZipFile(io.BytesIO(bundle)) as original, zipfile.ZipFile(file, "w") as reduced:
        for name in original.namelist():
            # The name has a form such as `pluggy/a.py` or `pluggy-1.5.dist-info/METADATA`.
            package = re.split("[/-]", name)[0]
            if package not in packages:
                reduced.writestr(name, original.read(name))
    return file.getvalue()


def as_project(problem: Problem) -> Problem:
    """Converts a problem with `test_code` into a pytest project. Other problems are returned
    unchanged.

    The test code becomes a test file that can use the solution's names. If it defines no test
    function or class, all of it is run as a single test.
    """
    if not problem.test_code:
        return problem
    body = parse_module(problem.test_code).body
    functions = {node.name for node in body if isinstance(node, ast.FunctionDef)}
    # The solution may replace a built-in only if the problem asks for a function of that name.
    reserved_names = {*dir(builtins)} - {(problem.entry_point or "").partition("(")[0]}
    preamble = _IMPORT_SOLUTION % sorted(reserved_names)
    text = problem.test_code
    # HumanEval's tests define `check(candidate)` without calling it.
    if "check" in functions and problem.entry_point:
        text += f"\ncheck({problem.entry_point})\n"
    if any(map(_is_test, body)):
        # Imports from `__future__` must stay first in the file, before the preamble.
        future_imports = [
            ast.unparse(node) for node in body if getattr(node, "module", "") == "__future__"
        ]
        text = re.sub(r"(?m)^from __future__ import .*", "", text)
        text = "\n".join([*future_imports, preamble, text])
    else:
        text = f"{preamble}\ndef test_solution():\n    exec({text!r}, globals())\n"
    changed = {"test_code": None, "test_command": ["pytest", TESTS], "solution_files": [SOLUTION]}
    return problem.model_copy(update={**changed, "files": {**problem.files, TESTS: text}})


def _is_test(node: ast.stmt) -> bool:
    if isinstance(node, ast.ClassDef):
        return node.name.startswith("Test") or "TestCase" in "".join(map(ast.unparse, node.bases))
    return isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef) and node.name.startswith("test")
