"""Detects a project's language, its source files, and the command that runs its tests."""

import re
from abc import ABC, abstractmethod
from collections.abc import Mapping

from haloforge.console.names import abbreviated_list
from haloforge.errors import InputError
from haloforge.verify.patch.protected import holds_tests, is_hook
from haloforge.verify.project.cmake_options import options_for_tests
from haloforge.verify.project.node import RUNNER_NAMES
from haloforge.verify.project.node_members import members_of
from haloforge.verify.project.node_scripts import command_in, first_test_command, scripts_in
from haloforge.verify.project.node_workspaces import ALL_MEMBERS, ONE_MEMBER, tested_members

Files = Mapping[str, bytes]
# Matches the paths that are not a project's own source code.
_NO_SOURCE = re.compile(
    # Top-level folders of documentation, scripts and build output.
    r"^(?:docs?|scripts?|tools|contrib|dist|build|coverage)/"
    # Hidden files and folders.
    r"|(?:^|/)\."
    # Folders of examples, benchmarks and vendored code, at any depth.
    r"|(?:^|/)(?:_?examples?|samples?|demos?|bench(?:es|marks?)?|fuzz\w*|vendor|third[-_]?party"
    r"|extern(?:al)?|deps)/"
    # Single files of examples and benchmarks.
    r"|(?:^|/)(?:example|demo|benchmark)s?\d*\.(?:c|cc|cpp|[cm]?[jt]s)$"
    # Build scripts.
    r"|(?:^|/)(?:build\.rs|setup\.py|noxfile\.py)$"
    # Files such as `index.d.ts`, `app.min.js` and `vite.config.ts`.
    r"|\.(?:d|min|config)\.\w+$"
)
# Matches the notices at the top of generated files.
_GENERATED = re.compile(rb"(?i)do not edit|@generated")
_NOTICE_BYTES = 500  # Such a notice is searched for in this many bytes at the start of a file.


class Ecosystem(ABC):
    """A programming language together with its build tool."""

    language: str
    title: str
    manifests: tuple[str, ...]
    """The names of the files that mark a project of this ecosystem, such as `Cargo.toml`."""
    suffixes: tuple[str, ...]
    lent_files: tuple[str, ...] = ()
    """The files that an old commit gets from today's project if it has none of them."""
    usually_needs_environment = True
    """Whether a project's libraries usually come from `halo-forge env prepare`."""

    @abstractmethod
    def test_command(self, files: Files) -> list[str]:
        """Returns the command that runs all tests. Raises InputError if there is none."""

    def warnings(self, files: Files) -> list[str]:
        """Returns a warning for each part of the project that `test_command` does not test."""
        return []

    def is_source(self, path: str, content: bytes) -> bool:
        """Returns whether a file is the project's own source code, which a completion may
        change."""
        # Hooks are files that a test runner or an interpreter loads by itself, such as conftest.py.
        is_other = _NO_SOURCE.search(path) or is_hook(path) or holds_tests(path, content)
        is_generated = _GENERATED.search(content[:_NOTICE_BYTES])
        return path.endswith(self.suffixes) and not (is_other or is_generated)

    def sources(self, files: Files) -> list[str]:
        return sorted(path for path in files if self.is_source(path, files[path]))


class Python(Ecosystem):
    language = "python"
    title = "Python"
    suffixes = (".py",)
    manifests = ("pyproject.toml", "setup.py", "setup.cfg", "requirements.txt", "manage.py")

    def test_command(self, files: Files) -> list[str]:
        return ["pytest"]


class Rust(Ecosystem):
    language = "rust"
    title = "Rust"
    manifests = ("Cargo.toml",)
    suffixes = (".rs",)

    def test_command(self, files: Files) -> list[str]:
        """Returns a command that skips doctests, because a completion could change them."""
        return ["cargo", "test", "--workspace", "--tests"]


class Go(Ecosystem):
    language = "go"
    title = "Go"
    manifests = ("go.mod",)
    suffixes = (".go",)
    lent_files = ("go.mod", "go.sum")  # Many projects are older than Go's modules.

    def test_command(self, files: Files) -> list[str]:
        return ["go", "test", "./..."]


class CMake(Ecosystem):
    language = "cpp"
    title = "C or C++"
    manifests = ("CMakeLists.txt",)
    suffixes = (".c", ".cc", ".cpp", ".cxx", ".h", ".hh", ".hpp", ".hxx")
    usually_needs_environment = False

    def test_command(self, files: Files) -> list[str]:
        """Returns a `ctest` command that turns on the project's CMake options for tests. Many
        projects build their tests only if such an option is set."""
        return ["ctest", *options_for_tests(files)]


class Node(Ecosystem):
    language = "javascript"
    title = "TypeScript or JavaScript"
    manifests = ("package.json",)
    suffixes = (".js", ".jsx", ".mjs", ".cjs", ".ts", ".tsx", ".mts", ".cts")

    def __init__(self, member: str = "") -> None:
        self._member = member
        """The folder of the only member of a workspace to mine, or empty for the whole project."""

    def test_command(self, files: Files) -> list[str]:
        """Returns the part of the `test` script in package.json that starts a test runner, without
        linters and coverage options. In a workspace, it may run the members' scripts instead."""
        scripts = scripts_in(files)
        members = tested_members(files)
        if self._member in members:
            return ["npm", "test", f"{ONE_MEMBER}={self._member}"]
        if members and not command_in(scripts, "test"):
            return ["npm", "test", ALL_MEMBERS]
        if command := first_test_command(scripts):
            return command.words
        found = "it has no script 'test'"
        if "test" in scripts:
            found = f"its script 'test' is '{scripts['test']}'"
        raise InputError(
            f"package.json: expected a script that runs {RUNNER_NAMES}, but {found}; if a "
            "supported runner can run the tests, give its command with --test-command"
        )

    def warnings(self, files: Files) -> list[str]:
        if ALL_MEMBERS not in self.test_command(files):
            return []
        with_script = (each for each in members_of(files) if "test" in scripts_in(files, each))
        untested = sorted({*with_script} - tested_members(files).keys())
        text = (
            f"warning: the tests of {abbreviated_list(untested)} are not run, because their script "
            f"'test' does not start {RUNNER_NAMES}"
        )
        return [text] if untested else []

    def is_source(self, path: str, content: bytes) -> bool:
        if not self._member:
            return super().is_source(path, content)
        in_member = path.removeprefix(f"{self._member}/")
        return in_member != path and super().is_source(in_member, content)


PYTHON = Python()
ECOSYSTEMS: dict[str, Ecosystem] = {
    each.language: each for each in (PYTHON, Rust(), Go(), CMake(), Node())
}
ECOSYSTEMS |= {"c": ECOSYSTEMS["cpp"], "typescript": ECOSYSTEMS["javascript"]}


def ecosystem_of(files: Files) -> Ecosystem:
    """Detects a project's ecosystem. Python is chosen if the project has a Python manifest and
    Python tests. Otherwise, among the ecosystems with a manifest, the one with the most source code
    is chosen. Python is a candidate even without a manifest if there are Python tests, and it is
    the default."""
    candidates = [each for each in ECOSYSTEMS.values() if files.keys() & each.manifests]
    if has_python_tests(files):
        candidates = [PYTHON] if PYTHON in candidates else [PYTHON, *candidates]
    sizes = {each: sum(len(files[path]) for path in each.sources(files)) for each in candidates}
    return max(sizes, key=sizes.__getitem__, default=PYTHON)


def has_python_tests(files: Files) -> bool:
    return any(path.endswith(".py") and holds_tests(path, files[path]) for path in files)
