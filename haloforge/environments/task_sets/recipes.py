"""Finds the recipe that says what to install for a SWE-bench-style task.

The recipe comes from the task's row, or else from the Python package that the dataset's authors
publish (`SWE_BENCH` or `SWE_SMITH`). Such a package's `worked_on` is a date on which its tasks are
known to have worked. The last resort is the project's manifests, such as `pyproject.toml`.
"""

import re
import shlex
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

import yaml

from haloforge.environments.installers.package import lines_of, name_of
from haloforge.environments.task_sets.published import (
    SWE_BENCH,
    SWE_SMITH,
    swe_bench_spec,
    swe_smith_spec,
)
from haloforge.errors import InputError
from haloforge.files.rows import Row
from haloforge.tasks.forms.fields import text
from haloforge.tasks.forms.swe_bench import install_config
from haloforge.tasks.forms.swe_repositories import Repository

_REQUIREMENTS_FILE = "requirements.txt"
_CONDA_FILE = "environment.yml"
# Matches a conda package, such as `conda-forge::numpy=1.21=py39_0` or `dask-core>=2`.
_CONDA_PACKAGE = re.compile(
    r"(?:[\w-]+::)?"  # The channel.
    r"([\w.-]+?)(?:-base|-core)?"  # Group 1 is the name, without conda's suffix.
    r"(?:\s*(=+|\s)\s*([\d.]*\d).*"  # Groups 2 and 3 are a separator and an exact version.
    r"|\s*([<>!~].*))?"  # Otherwise, group 4 may hold bounds on the version.
)


@dataclass(frozen=True)
class Recipe:
    """The instructions for building a task's environment.

    The installation has three steps. It starts with the listed packages and dependency files, then
    builds the project, and ends with the libraries that the project and the commands require.
    """

    source: str
    """Where the recipe came from, for messages."""
    python: str = ""
    """The Python version. If it is empty, a version that was current at the commit's date is
    used."""
    as_of: str | None = None
    """The date after which releases of libraries are ignored. None means the commit's date, and an
    empty string means no limit."""
    packages: tuple[str, ...] = ()
    """The requirements to install before the project is built."""
    requirement_files: tuple[str, ...] = ()
    """Possible paths of the project's requirements file. The first that exists is used."""
    conda_files: tuple[str, ...] = ()
    """Possible paths of the project's conda environment file. The first that exists is used."""
    commands: tuple[str, ...] = ()
    """The recipe's shell commands, which are parsed but not run by a shell (see `shell.py`)."""
    is_frozen: bool = False
    """Whether `packages` lists every library with its version, so that no dependencies are
    resolved."""
    names_test_libraries: bool = True
    """Whether the recipe names the libraries that the tests need. If not, they are chosen from the
    project's manifests."""

    def with_libraries(self, requirements: Sequence[str]) -> "Recipe":
        """Returns a copy of the recipe with `requirements` added. They replace any packages of the
        same names."""
        names = {*map(name_of, requirements)}
        others = (line for line in self.packages if name_of(line) not in names)
        install_command = (shlex.join(["pip", "install", *requirements]),) if requirements else ()
        return replace(
            self, packages=(*others, *requirements), commands=(*self.commands, *install_command)
        )


OF_THE_PROJECT = Recipe("the project's manifests", names_test_libraries=False)
"""The fallback recipe, which installs only what the project's manifests ask for."""


def recipe_for(row: Row) -> Recipe:
    """Returns the recipe for a task's row. Raises InputError if the row has a recipe that cannot be
    read."""
    repository = Repository.of(row)
    if config := install_config(row):
        fields = "'install_config'"
        try:
            recipe = _from_spec(config, "the row", as_of=None)
            fields = "'requirements' or 'environment'"
            frozen = (*_frozen(text(row, "requirements"), text(row, "environment")),)
        except (TypeError, ValueError, yaml.YAMLError) as error:
            raise InputError(
                f"{row.place}: field {fields} does not parse ({' '.join(str(error).split())}); "
                "correct it, or remove the row"
            ) from None
        if frozen:  # The row has the output of `pip freeze`, which fixes every library's version.
            return Recipe(
                source="the row",
                python=recipe.python,
                as_of="",
                packages=frozen,
                commands=recipe.commands,
                is_frozen=True,
            )
        return recipe
    # SWE-smith's repositories are copies of other repositories at a certain commit.
    if repository.copied_at:
        spec = swe_smith_spec(repository.copied_at)
        recipe = _from_spec(spec, str(SWE_SMITH), SWE_SMITH.worked_on)
        return replace(recipe, names_test_libraries=False)
    if published := swe_bench_spec(str(repository), str(row.get("version"))):
        return _from_spec(published, str(SWE_BENCH), SWE_BENCH.worked_on)
    return OF_THE_PROJECT


def _from_spec(spec: Mapping[str, Any], source: str, as_of: str | None) -> Recipe:
    """Converts a recipe in SWE-bench's format. `source` says where it came from, and `as_of` is the
    date after which releases of libraries are ignored."""

    def listed(key: str) -> tuple[str, ...]:
        value = spec.get(key) or ()
        return (value,) if isinstance(value, str) else (*map(str, value),)

    # `packages` either lists conda packages, or names the kind of file that lists them.
    packages = " ".join(listed("packages"))
    from_conda = [] if packages in (_REQUIREMENTS_FILE, _CONDA_FILE) else shlex.split(packages)
    from_pip = [word for each in listed("pip_packages") for word in shlex.split(each)]
    pip_names = {*map(name_of, from_pip)}
    conda_only = [
        requirement
        for requirement in map(as_requirement, from_conda)
        if name_of(requirement) not in pip_names
    ]
    python_version = str(spec.get("python") or "")
    return Recipe(
        source=source,
        python=".".join(python_version.split(".")[:2]),
        as_of=as_of,
        packages=(*conda_only, *(word for word in from_pip if not word.startswith("-"))),
        requirement_files=listed("reqs_path") if packages == _REQUIREMENTS_FILE else (),
        conda_files=listed("env_yml_path") if packages == _CONDA_FILE else (),
        commands=(*listed("pre_install"), *listed("install")),
    )


def as_requirement(conda_package: str) -> str:
    """Converts a conda package to a pip requirement. For example, `numpy=1.21=py39_0` becomes
    `numpy==1.21.*`, and `dask-core` becomes `dask`."""
    if not (match := _CONDA_PACKAGE.fullmatch(conda_package.strip())):
        return conda_package
    name, _, version, bounds = match.groups()
    return f"{name}=={version}.*" if version else f"{name}{bounds or ''}"


def conda_packages(environment_file: str) -> list[str]:
    """Returns the conda and pip packages in the text of an `environment.yml`, as pip
    requirements."""
    document = yaml.safe_load(environment_file)
    if not isinstance(document, dict):
        return []
    # A dependency is a conda package, or a mapping such as `pip: [requests]`.
    dependencies = document.get("dependencies") or ()
    requirements = [as_requirement(entry) for entry in dependencies if isinstance(entry, str)]
    for entry in dependencies:
        if isinstance(entry, dict):
            requirements.extend(map(str, entry.get("pip") or ()))
    return requirements


def _frozen(requirements: str, environment_file: str) -> Iterator[str]:
    """Yields the requirements in the output of `pip freeze`, without the project itself. pip lists
    conda's packages by their build paths, so their versions are taken from the conda environment
    file."""
    conda_by_name = {name_of(line): line for line in conda_packages(environment_file)}
    for line in lines_of(requirements):
        if " @ file:" in line:
            yield conda_by_name.get(name_of(line), name_of(line))
        elif not line.startswith(("-", "#")):
            yield line
    if requirements.strip():  # `pip freeze` omits setuptools and wheel, so they are added here.
        yield from (
            conda_by_name[name] for name in ("setuptools", "wheel") if name in conda_by_name
        )
