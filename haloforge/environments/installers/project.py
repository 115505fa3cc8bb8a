"""Builds a Python project, and installs the libraries that its tests need.

The result is an environment: a folder of libraries that sandboxes use to run the
project's tests without a network. Python's libraries go into its subfolder `PYTHON`.
The project's sources stay out of it, because the tests must import the version that a
model has edited.
"""

import os
import shutil
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import IO

from haloforge.console.names import abbreviated_list
from haloforge.environments.installers import requirements
from haloforge.environments.installers.building import Additions, copy_checkout, read_metadata
from haloforge.environments.installers.interpreters import with_python
from haloforge.environments.installers.package import Package, members_of, name_of, packages_in
from haloforge.environments.installers.requirements import Chosen
from haloforge.environments.installers.tools import find_uv, run_tool, table
from haloforge.errors import InputError, ResourceError
from haloforge.sandbox.places import Places, box_python
from haloforge.verify.toolchains.environment import PYTHON


@dataclass(frozen=True)
class ProjectOptions:
    """The options of `env prepare` for a Python project."""

    extras: Sequence[str] = ()
    """Additional extras or dependency groups to install."""
    requirements: Sequence[str] = ()
    """Additional requirements, which override those that the project declares."""
    build: bool = True
    """Whether to build the project's packages."""
    lock: bool = True
    """Whether to use the versions in the project's lock file."""
    without: Sequence[str] = ()
    """Libraries to leave out, even if the project or another library requires them."""


class PythonProject:
    """Builds the Python project in `folder` and installs its libraries.

    It works on a copy, because builds and uv write into the project's folder. `others` are the
    folders of further local projects that it needs. `scratch` is a temporary folder, `places` names
    the tools of sandboxes, including their Python, and `say` prints a message for the user.
    """

    _log: IO[str] | None = None  # A subclass may set this to a file for uv's output.

    def __init__(
        self,
        folder: Path,
        scratch: Path,
        places: Places,
        say: Callable[[str], None],
        others: Sequence[Path] = (),
    ) -> None:
        self._original = folder.resolve()
        self._scratch = scratch.resolve()
        self._say = say
        if not (uv := find_uv()):
            raise ResourceError(
                f"{folder}: installing its libraries needs uv, which was not found; run "
                "`pip install uv`"
            )
        folder = self._original
        # This is the root of the uv workspace that the project belongs to, or else its own folder.
        workspace = next(
            (parent for parent in folder.parents if folder in members_of(parent)), folder
        )
        # Requirements files may name local folders, whose packages are needed too.
        required_folders = requirements.local_folders(
            requirements.requirement_files(folder), folder
        )
        originals = packages_in(folder, [workspace, *required_folders, *others])
        self._uv = uv
        self.places = with_python(originals, places, uv, say)
        self._python = self.places.python or box_python()
        copies = _copy_folders([each.folder for each in originals], self._scratch / "copy")
        self._packages = [*map(Package, copies.values())]
        self._folder = copies[folder]
        self._workspace = Package(copies[workspace])
        # Test dependencies are chosen for the packages inside the project's folder, and also for
        # the workspace's root and for `others`.
        self._also_tested = [copies.get(each.resolve()) for each in (workspace, *others)]
        self._in_project = [
            each for each in self._packages if each.folder.is_relative_to(self._folder)
        ]
        self.left_out: list[str] = []
        """The requirements that could not be installed. Only subclasses that tolerate such a
        failure add to this list."""

    def build(self, environment: Path, wanted: bool = True, must_succeed: bool = True) -> Additions:
        """Builds the project's packages, and adds their metadata, scripts, extensions and generated
        files to `environment`. Local packages outside the project's folder are installed in full,
        like libraries.

        If `wanted` is false, only those outside packages are built. The returned `Additions` name
        the folders from which the project's packages are imported.
        """
        additions = Additions(self._folder, environment)
        for number, package in enumerate(self._packages):
            installed = self._scratch / f"installed-{number}"
            is_in_project = package in self._in_project
            is_built = False
            if package.is_buildable and (wanted or not is_in_project):
                is_built = self._build_into(package, installed, must_succeed)
            if is_in_project and is_built:
                additions.add(package, installed)
            elif is_in_project:
                additions.add_unbuilt(package)
            elif is_built:
                shutil.copytree(installed, environment / PYTHON, dirs_exist_ok=True)
        return additions

    def _build_into(self, package: Package, target: Path, must_succeed: bool) -> bool:
        """Builds and installs a package without its dependencies, and returns whether it worked."""
        # Some builds read their version from Git. Without Git, they need a made-up version.
        has_version = any((package.folder / name).exists() for name in (".git", "PKG-INFO"))
        version_variables = () if has_version else ("SETUPTOOLS_SCM_PRETEND_VERSION", "PBR_VERSION")
        try:
            self._run(
                ["pip", "install", "--no-deps", "--target", str(target), str(package.folder)],
                "; if its tests need no build, add --no-build",
                **{name: os.environ.get(name, "0.0.0") for name in version_variables},
            )
        except InputError:
            if must_succeed:
                raise
            self._say("warning: the project does not build, so only its libraries are installed")
            return False
        read_metadata(package, target)
        return True

    def install(self, environment: Path, options: ProjectOptions, files: Sequence[Path]) -> None:
        """Installs the project's libraries into `environment`, along with those in the extra
        requirements `files`. It must be called after `build`."""
        test_dependencies = self._chosen(options.extras)
        venv = self._enter_venv()
        if not options.lock:
            (self._workspace.folder / "uv.lock").unlink(missing_ok=True)
        lines = self._requirement_lines(test_dependencies, files)
        if self._sync(test_dependencies, venv, options):
            # Only `uv sync` knows where to get these libraries, and it has installed them.
            custom_sourced = self._names_with_custom_source()
            lines = [line for line in lines if name_of(line) not in custom_sourced]
        # The pytest that haloforge provides needs Python 3.11 or later, so an older Python gets a
        # separate installation.
        test_runner = ["pytest"] if self.places.python_version() < (3, 11) else []
        pins = self._pins_among(lines, test_dependencies)
        added = [*test_runner, *options.requirements]
        try:
            self._add_libraries([*lines, *added], options)
        except InputError:
            # A pinned release may be too old for this Python, so pins get a second try with the
            # project's version ranges.
            if not pins:
                raise
            self._say(
                "warning: the installation failed; trying again with the project's version ranges "
                f"instead of the pins {abbreviated_list(pins)}"
            )
            unpinned = [*lines]
            # Remove only one occurrence, because the project itself may declare the same line.
            for line in pins:
                unpinned.remove(line)
            self._add_libraries([*unpinned, *added], options)
        self._keep_libraries(environment)

    def _names_with_custom_source(self) -> set[str]:
        """Returns the libraries that a package lists in `[tool.uv.sources]`."""
        tables = (table(each.pyproject, "tool", "uv", "sources") for each in self._packages)
        return {name_of(name) for sources in tables for name in sources}

    def _requirement_lines(
        self, test_dependencies: dict[Package, Chosen], files: Sequence[Path]
    ) -> list[str]:
        """Returns the requirements of the packages, of their tests and of `files`, without any that
        name a local package."""
        lines = [line for package in self._packages for line in package.requires]
        for package, chosen in test_dependencies.items():
            lines += chosen.requirements(package)
        required_names = {*map(name_of, requirements.without_local(lines, self._packages))}
        # Add the optional dependencies that the tests import.
        optional = (
            line for each in self._in_project for line in requirements.imported_by_tests(each)
        )
        lines += [line for line in optional if name_of(line) not in required_names]
        for file in files:
            # Paths in the project's own files must lead into the copy.
            is_inside = file.resolve().parent == self._original
            lines += requirements.with_includes_expanded(
                [f"-r {file}"], self._folder if is_inside else file.parent
            )
        return requirements.without_local(lines, self._packages)

    def _pins_among(self, lines: list[str], test_dependencies: dict[Package, Chosen]) -> list[str]:
        """Returns the `lines` in which a requirements file pins one of the project's dependencies
        to an exact version."""
        project_requirements = (line for each in self._packages for line in each.requires)
        declared = {*map(name_of, project_requirements)}
        from_files = {line for chosen in test_dependencies.values() for line in chosen.lines}
        repeated = [line for line in lines if line in from_files and name_of(line) in declared]
        # A `==` after the semicolon belongs to an environment marker, and not to a version.
        return [line for line in repeated if "==" in line.partition(";")[0]]

    def _enter_venv(self) -> Path:
        """Returns the virtual environment into which all further commands install, and creates it
        if necessary."""
        venv = self._scratch / "venv"
        if not venv.exists():
            self._run(["venv", "--quiet", "--no-project", str(venv)])
            self._python = str(venv / "bin/python")
        return venv

    def _keep_libraries(self, environment: Path) -> None:
        """Moves the installed libraries and scripts from the virtual environment to
        `environment`."""
        venv = self._enter_venv()
        [libraries] = venv.glob("lib/*/site-packages")
        for path in libraries.iterdir():
            if not path.name.startswith(("_virtualenv", "__pycache__")):
                _move(path, environment / PYTHON / path.name)
        for path in (venv / "bin").iterdir():
            if not (path.is_symlink() or "activate" in path.name):
                _move(path, environment / PYTHON / "bin" / path.name)

    def _chosen(self, requested: Sequence[str]) -> dict[Package, Chosen]:
        """Chooses each tested package's test dependencies, and adds the `requested` extras and
        groups. Raises InputError if no package has one of those."""
        tested = [
            p for p in self._packages if p in self._in_project or p.folder in self._also_tested
        ]
        known = sorted({name for each in tested for name in (*each.extras, *each.groups)})
        if unknown := [name for name in requested if name_of(name) not in known]:
            raise InputError(
                f"{self._original} has no extra or group '{unknown[0]}'; it has: "
                f"{', '.join(known) or 'none'}"
            )
        test_dependencies = {
            each: requirements.for_tests(each, self.places.python_version()) for each in tested
        }
        for package, chosen in test_dependencies.items():
            chosen.extras += [name for name in map(name_of, requested) if name in package.extras]
            chosen.groups += [name for name in map(name_of, requested) if name in package.groups]
            self._say(f"Test dependencies of {package.folder.name}: {str(chosen) or 'none'}")
        return test_dependencies

    def _sync(
        self, test_dependencies: dict[Package, Chosen], venv: Path, options: ProjectOptions
    ) -> bool:
        """Runs `uv sync` if the project is managed by uv, so that its lock file, indexes and
        sources apply. Returns whether it did."""
        has_lock = (self._workspace.folder / "uv.lock").is_file()
        settings = table(self._workspace.pyproject, "tool", "uv")
        if not (has_lock or {"sources", "index", "workspace"} & settings.keys()):
            return False
        words = ["sync", "--all-packages", "--no-default-groups", "--no-editable"]
        words += ["--frozen"] if has_lock else []
        words += [f"--no-install-package={name}" for name in self._excluded(options)]
        members = [self._workspace.folder, *members_of(self._workspace.folder)]
        for package, chosen in test_dependencies.items():
            if package.folder in members:
                words += [f"--extra={name}" for name in chosen.extras]
                words += [f"--group={name}" for name in chosen.groups if name in package.uv_groups]
        advice = "; to ignore the lock file, add --no-lock" if has_lock else ""
        self._run(words, advice, UV_PROJECT_ENVIRONMENT=str(venv))
        return True

    def _excluded(self, options: ProjectOptions) -> list[str]:
        """Returns the packages that must not be installed from a registry. These include the
        project's packages: a library may depend on one of them, and a stranger may own that name in
        the registry."""
        return [*(each.name for each in self._packages if each.name), *options.without]

    def _add_libraries(self, lines: Sequence[str], options: ProjectOptions) -> None:
        """Installs the requirement `lines` with `uv pip install`, at the lock file's versions
        unless the `options` override them."""
        if not lines:
            return
        overridden = {*map(name_of, options.requirements)}
        locked = requirements.locked(self._workspace.folder) if options.lock else []
        files = {
            "requirements": lines,
            "constraints": [line for line in locked if name_of(line) not in overridden],
            "overrides": options.requirements,
            "excludes": self._excluded(options),
        }
        words = ["pip", "install", *self._as_options(files)]
        for package in self._packages:
            # The package indexes that are configured for Poetry or PDM are passed on to uv.
            for tool in ("poetry", "pdm"):
                sources = table(package.pyproject, "tool", tool, "source")
                words += [f"--index={each['url']}" for each in sources if "url" in each]
        advice = (
            "; to replace a requirement, add --with 'NAME==VERSION'; to leave one out, add "
            "--without NAME; to use another Python, add --set verify.python=PATH"
        )
        if locked:
            advice += "; to ignore the lock file, add --no-lock"
        self._run(words, advice)

    def _as_options(self, files: Mapping[str, Sequence[str]]) -> list[str]:
        """Writes each non-empty list of lines to a requirements file, and returns the uv options
        that pass these files. The keys of `files` are the options' names."""
        words = []
        for name, lines in files.items():
            if not lines:
                continue
            path = self._scratch / f"{name}.txt"
            path.write_text("\n".join(lines))
            words.append(f"--{name}={path.as_uri()}")
        return words

    def _run(self, words: Sequence[str], advice: str = "", **variables: str) -> None:
        """Runs uv with the arguments `words` and these environment variables. If it fails, `advice`
        is appended to the message of the InputError."""
        # uv must copy files, because hard links would let a later change in its cache alter the
        # finished environment.
        variables |= {"UV_LINK_MODE": "copy", "UV_PYTHON_DOWNLOADS": "never", "VIRTUAL_ENV": ""}
        command = [self._uv, *words, "--python", self._python]
        run_tool(command, self._original, self._folder, variables, advice, self._log)


def _copy_folders(folders: Sequence[Path], target: Path) -> dict[Path, Path]:
    """Copies `folders` into `target`, and maps each folder to its copy. The copies keep their
    relative positions, so that paths such as `../library` still work."""
    common_parent = Path(os.path.commonpath(folders)).parent
    copies = {folder: target / folder.relative_to(common_parent) for folder in folders}
    for folder, copy in copies.items():
        # A folder inside another one is copied along with it.
        if copies.keys().isdisjoint(folder.parents):
            copy_checkout(folder, copy)
    return copies


def _move(source: Path, target: Path) -> None:
    """Moves a file or folder. An existing folder is merged with it, because namespace packages
    share their folder."""
    target.parent.mkdir(exist_ok=True)
    if target.is_dir():
        shutil.copytree(source, target, dirs_exist_ok=True)
    else:
        source.replace(target)
