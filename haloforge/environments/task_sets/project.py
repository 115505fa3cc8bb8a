"""Builds the Python project of a SWE-bench-style task, and installs its libraries with uv.

Callers run `build` and then `install`. Both add to `environment`, the folder of
libraries with which the task's tests will run.
"""

from collections.abc import Sequence
from pathlib import Path
from threading import Event
from typing import IO, Any

from haloforge.environments.installers import requirements
from haloforge.environments.installers.building import Additions
from haloforge.environments.installers.package import Package, name_of
from haloforge.environments.installers.project import ProjectOptions, PythonProject
from haloforge.environments.installers.tools import text_of
from haloforge.environments.task_sets.recipes import Recipe, conda_packages
from haloforge.environments.task_sets.shell import Installs
from haloforge.errors import InputError, raise_if_stopped

BUILD = "the project's build"
"""The entry in `left_out` that records a failed build of the project itself."""
_ALWAYS_IN_CONDA = ("pip", "setuptools", "wheel")
"""The packages that every conda environment has. Recipes assume them without naming them."""


class RecipeProject(PythonProject):
    """A Python project that is installed according to a recipe.

    The base class copies the project to `_folder`, lists its local packages in `_packages` (the
    main one first), and runs uv in a temporary virtual environment.

    Anything that cannot be installed is recorded in `left_out` instead of raising an error. Recipes
    list many packages that no test needs, and each task's check later shows whether the installed
    ones are enough.

    Releases after the date `recipe.as_of` are ignored. It must be a date, or an empty string for no
    limit, but not None.
    """

    def __init__(self, *arguments: Any, recipe: Recipe, log: IO[str], stop: Event) -> None:
        super().__init__(*arguments)
        self._recipe = recipe
        self._log = log
        self._stop = stop
        # The recipe's commands are not run. Their packages and options are read from them instead.
        self._installs = Installs.of(recipe.commands)
        self._build_options: list[str] = []

    def build(self, environment: Path, wanted: bool = True, must_succeed: bool = True) -> Additions:
        """Installs the recipe's libraries and then builds the project. The libraries come first,
        because the build may import them.

        If `wanted` is false, the project's own packages are not built. `must_succeed` is ignored,
        because a failed build is only recorded. The result holds what the build added to
        `environment`, such as metadata and compiled extensions.
        """
        recipe = self._recipe
        folder = self._folder
        self._enter_venv()
        # A frozen recipe lists every library with its version, so nothing needs resolving.
        if recipe.is_frozen:
            self._install_lines(recipe.packages, "--no-deps")
        else:
            pins = [line for line in recipe.packages if "==" in line]
            file = self._first_existing(recipe.requirement_files)
            lines = requirements.with_includes_expanded([f"-r {file}"] if file else [], folder)
            self._install_lines([*_ALWAYS_IN_CONDA, *recipe.packages, *lines], pins=pins)
            if file := self._first_existing(recipe.conda_files):
                self._add_from_conda(file, pins)
        # If not even pip, setuptools and wheel could be installed, the package index is at fault.
        if {*_ALWAYS_IN_CONDA} <= {*self.left_out}:
            raise InputError(
                "uv could not install even pip; check that its package index is reachable and "
                "lists upload dates, as pypi.org does"
            )
        if not (self._installs.isolates_build and (folder / "pyproject.toml").exists()):
            # Build without isolation, as pip used to do for a project that has only a setup.py.
            self._build_options = ["--no-build-isolation"]
        return super().build(environment, wanted, must_succeed=False)

    def _add_from_conda(self, file: Path, pins: Sequence[str]) -> None:
        """Installs packages from a conda environment file, using PyPI. A conda package's name may
        belong to a stranger on PyPI, so a package is installed only if the project also declares it
        and its tests import it."""
        declared = {*map(name_of, requirements.imported_by_tests(self._packages[0]))}
        lines = conda_packages(text_of(file))
        self._install_lines([line for line in lines if name_of(line) in declared], pins=pins)

    def _build_into(self, package: Package, target: Path, must_succeed: bool) -> bool:
        if not (is_built := super()._build_into(package, target, must_succeed)):
            self.left_out.append(BUILD)
        return is_built

    def install(self, environment: Path, options: ProjectOptions, files: Sequence[Path]) -> None:
        """Installs the libraries that the project requires, and moves all installed libraries to
        `environment`. The recipe takes the place of `options` and `files`, which are ignored."""
        self._build_options = []
        if not self._recipe.is_frozen:
            self._install_lines(self._declared())
        self._keep_libraries(environment)

    def _declared(self) -> list[str]:
        """Returns the libraries that the project and the recipe's commands require."""
        lines = [line for package in self._packages for line in package.requires]
        extras = self._packages[0].extras
        lines += [line for name in self._installs.extras for line in extras.get(name_of(name), ())]
        lines += requirements.with_includes_expanded(self._installs.lines, self._folder)
        if not self._recipe.names_test_libraries:
            # The recipe names no test libraries, so take them from the project's test dependencies
            # and from the optional dependencies that its tests import.
            for package, chosen in self._chosen(()).items():
                lines += [*chosen.requirements(package), *requirements.imported_by_tests(package)]
        return [*lines, "pytest"]

    def _first_existing(self, names: Sequence[str]) -> Path | None:
        return next(filter(Path.is_file, (self._folder / name for name in names)), None)

    def _install_lines(self, lines: Sequence[str], *options: str, pins: Sequence[str] = ()) -> None:
        """Installs all requirement `lines` together, or one at a time if that fails. As with pip,
        an installed version is kept if it satisfies the requirement. `pins` are exact versions that
        override what any package asks for."""
        lines = requirements.without_local(lines, self._packages)
        # Option lines, such as an index URL, apply to every installation attempt.
        shared = [line for line in lines if line.startswith("--")]
        wanted = [line for line in lines if line not in shared]

        def succeeds(some: Sequence[str]) -> bool:
            # The project's own packages must never be installed from the package index.
            excluded = self._excluded(ProjectOptions())
            files = {"requirements": [*shared, *some], "overrides": pins, "excludes": excluded}
            try:
                self._run(["pip", "install", *options, *self._as_options(files)])
            except InputError:
                return False
            return True

        if wanted and not succeeds(wanted):
            self.left_out += [line for line in wanted if not succeeds([line])]

    def _run(self, words: Sequence[str], advice: str = "", **variables: str) -> None:
        """Runs uv with the arguments `words`, and hides releases after the recipe's date."""
        raise_if_stopped(self._stop)
        if self._recipe.as_of:
            variables["UV_EXCLUDE_NEWER"] = f"{self._recipe.as_of}T23:59:59Z"
        super()._run([*words, *self._build_options], advice, **variables)
