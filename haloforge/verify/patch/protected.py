"""The files that a completion cannot change: tests, their configuration, and start-up hooks.
Changing these could make the tests pass without fixing the bug.
"""

import re
import sys
from collections.abc import Collection

from haloforge.schema import Problem
from haloforge.verify.edits.draft import folders_above
from haloforge.verify.judges.tests import PACKAGES
from haloforge.verify.project.pytest_main import BUNDLE
from haloforge.verify.project.python import PYTEST_CONFIG_FILES
from haloforge.verify.project.python_checks import REQUEST
from haloforge.verify.storage.trees import Tree
from haloforge.verify.toolchains.environment import PYTHON, Environment

_TEST_FOLDER = r"(?:(?:\w+_)?tests?|testing|testdata|spec|__tests__|__mocks__|__snapshots__)/"
_NAME_THAT_STARTS_WITH_TEST = r"(?:test_[^/]*|tests?\.\w+|Test[A-Z][^/]*\.java)$"
_NAME_THAT_ENDS_WITH_TEST = r"(?:[._-](?:tests?|spec)\.\w+|Tests?\.java)$"
_START_OF_NAME = r"(?:^|/)"
_TEST_PATH = re.compile(
    f"{_START_OF_NAME}{_TEST_FOLDER}"
    f"|{_START_OF_NAME}{_NAME_THAT_STARTS_WITH_TEST}"
    f"|{_NAME_THAT_ENDS_WITH_TEST}"
)
"""Matches a path inside a test folder, or a file name such as `test_a.py`, `a_test.go`, `a.spec.js`
or `CartTest.java`."""
_C_TEST_PATH = re.compile(r"(?i)test.*\.(?:c|cc|cpp|cxx)$")
_C_TEST_CODE = re.compile(rb"\b(?:main|TEST\w*|SCENARIO)\s*\(")
"""Matches a `main` function or a test macro such as `TEST_CASE(` in C or C++ code."""
_AUTOLOADED_NAME = re.compile(
    # Python's start-up files:
    r"conftest(?:\.py)?|(?:site|user)customize(?:\.py)?|__pycache__|pyvenv\.cfg"
    # Compiled code, packages and build scripts, by their suffix:
    r"|.*\.(?i:pth|pyc|so|egg|egg-link|(?:dist|egg)-info|cmake|jar|class)"
    # The configuration of JavaScript's tools, such as `tsconfig.json` or `jest.config.js`:
    r"|package\.json|node_modules|\.babelrc.*|[jt]sconfig.*\.json|setupTests\..*"
    r"|(?:jest|vitest|vite|babel)[.-](?:config|setup|workspace)\..*|\.mocharc.*"
    r"|pnpm-workspace\.yaml"
    # The build files of Cargo, Go and CMake:
    r"|Cargo\.(?:toml|lock)|\.cargo|go\.(?:mod|sum|work)|CMakeLists\.txt"
    # JUnit's configuration:
    r"|junit-platform\.properties|META-INF"
)
"""Matches the name of a file or folder that a test runner or an interpreter loads automatically."""


def is_test(path: str) -> bool:
    """Returns whether a path looks like a test file or test data."""
    return _TEST_PATH.search(path) is not None


def holds_tests(path: str, content: bytes | str | None) -> bool:
    """Returns whether a file holds tests. Unlike `is_test`, it also looks at the content, to
    recognize a C or C++ test program with a name such as xmltest.cpp."""
    is_program = (
        _C_TEST_PATH.search(path) and isinstance(content, bytes) and _C_TEST_CODE.search(content)
    )
    return is_test(path) or bool(is_program)


def may_hold_tests(path: str) -> bool:
    """Returns whether a file at this path could hold tests, depending on its content."""
    return is_test(path) or _C_TEST_PATH.search(path) is not None


def is_hook(path: str) -> bool:
    """Returns whether a test runner or an interpreter loads this file automatically."""
    return any(
        _AUTOLOADED_NAME.fullmatch(part) or part in PYTEST_CONFIG_FILES for part in path.split("/")
    )


def _path_in(word: str) -> str:
    """Returns the path `a.py` for words such as `./a.py::test_b` and `--config=a.py`."""
    without_test = word.partition("::")[0]
    without_option = without_test.rpartition("=")[2]
    return without_option.removeprefix("./")


class Protected:
    """The set of paths whose changes are undone before the tests run. `tree` is the project before
    the changes, and `hidden` lists the paths of the hidden tests. `environment` holds the libraries
    that were installed for the project. `named_by_scripts` has the paths that the test command
    names indirectly."""

    def __init__(
        self,
        problem: Problem,
        tree: Tree,
        hidden: Collection[str],
        environment: Environment | None,
        named_by_scripts: Collection[str] = (),
    ) -> None:
        self._tree = tree
        self._hidden = {*hidden}
        self._solution_files = problem.solution_files
        self._above_hidden = {folder for path in hidden for folder in folders_above(path)}
        # `fail_to_pass` and `pass_to_pass` name the tests that must pass, as in SWE-bench.
        words = (*problem.test_command, *problem.fail_to_pass, *problem.pass_to_pass)
        self._named_in_tests = {*map(_path_in, words), *named_by_scripts}
        # A new module in one of the folders that Python imports from could shadow a library: the
        # standard library, pytest and its dependencies (`PACKAGES`), or an installed package.
        roots = environment.record.roots if environment else ()
        self._import_roots = {"", "src/", *(f"{root}/" for root in roots)}
        installed = environment.folder.glob(f"{PYTHON}/*") if environment else ()
        self._libraries = {*sys.stdlib_module_names, *PACKAGES, *(each.stem for each in installed)}

    def __contains__(self, path: str) -> bool:
        parts = path.split("/")
        # An edit must not replace a hidden test or one of its folders, or put a file below it.
        if path in self._above_hidden or self._hidden & {path, *folders_above(path)}:
            return True
        if parts[0] in (REQUEST, BUNDLE):  # haloforge adds these two files to run pytest.
            return True
        # Tools keep their configuration in dotfiles.
        if path.startswith(".") and path not in self._solution_files:
            return True
        if is_hook(path):
            return True
        if path in self._solution_files:
            # A solution file may be edited even if its path looks like a test, because a library
            # may have a package named `testing`.
            return False
        # Cargo runs a build.rs that is next to a Cargo.toml.
        manifest = path.removesuffix("build.rs") + "Cargo.toml"
        is_build_script = parts[-1] == "build.rs" and manifest in self._tree
        is_test_file = holds_tests(path, self._tree.get(path)) or path in self._named_in_tests
        return is_test_file or is_build_script or self._shadows_a_library(path)

    def _shadows_a_library(self, path: str) -> bool:
        """Returns whether a new file, such as `pytest.py` or `pdb/__init__.py`, would be imported
        in place of the real library."""
        if path in self._tree or not path.endswith(".py"):
            return False
        for root in filter(path.startswith, self._import_roots):
            module = path.removeprefix(root).partition("/")[0].removesuffix(".py")
            if module in self._libraries and f"{root}{module}/__init__.py" not in self._tree:
                return True
        return False
