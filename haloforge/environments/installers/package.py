"""Reads the packages of a Python project, and the dependencies that their manifests declare."""

import ast
import re
from collections.abc import Iterable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any

from packaging.utils import canonicalize_name

from haloforge.environments.installers import poetry
from haloforge.environments.installers.tools import read_ini, read_toml, table
from haloforge.errors import UNPARSED
from haloforge.languages.python_parser import parse_module
from haloforge.verify.project.folders import is_installed

MANIFESTS = ("pyproject.toml", "setup.py", "setup.cfg")
# Matches the names of folders that are not searched for packages, including hidden folders.
_NOT_A_PACKAGE = re.compile(r"\..*|tests?|docs?|examples?|bench\w*|build|vendor|third_party")
# Captures `a,b` in `name[a,b]>=1`.
_EXTRAS = re.compile(
    r"[^\[;@]*"  # The name. Brackets after a marker (`;`) or in a URL (`@`) do not count.
    r"\[([^\]]*)\]"  # The brackets, whose content is the group.
)
_GROUP_OF_HATCH_ENVIRONMENT = {"hatch-test": "test", "default": "dev"}


def name_of(requirement: str) -> str:
    """Returns the normalised package name with which a requirement begins."""
    return canonicalize_name(re.split(r"[^\w.-]", requirement.strip(), maxsplit=1)[0])


def extras_of(requirement: str) -> list[str]:
    """Returns the extras that a requirement asks for, such as `a` and `b` in `name[a,b]>=1`."""
    brackets = _EXTRAS.match(requirement)
    return [*map(name_of, brackets[1].split(","))] if brackets else []


def lines_of(text: str) -> list[str]:
    return [*filter(None, map(str.strip, text.splitlines()))]


class Package:
    """The metadata of a Python package, as far as it can be read without running the package's
    code. A build later corrects `name`, `requires` and `extras`.

    `python` is the required Python version, and `requires` lists the normal dependencies. `extras`
    and `groups` map names to optional dependencies and to development dependencies. `uv_groups` has
    only the groups that uv knows, with their includes not yet expanded.
    """

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.pyproject = read_toml(folder / "pyproject.toml")
        project = table(self.pyproject, "project")
        tool = table(self.pyproject, "tool")
        setup_cfg = read_ini(folder / "setup.cfg")
        setup_py = _setup_arguments(folder / "setup.py")
        cfg_options = table(setup_cfg, "options")
        uv = table(tool, "uv")
        # Each value comes from the first kind of manifest that declares it.
        name_tables = (project, table(tool, "poetry"), table(setup_cfg, "metadata"))
        names = (each["name"] for each in name_tables if "name" in each)
        setup_py_name = "".join(setup_py.get("name", []))
        self.name = name_of(next(names, setup_py_name))
        self.python = str(
            project.get("requires-python")
            or cfg_options.get("python_requires")
            or ",".join(setup_py.get("python_requires", []))
            or poetry.python_of(tool)
        )
        self.requires: list[str] = project.get("dependencies") or [
            *poetry.requirements(table(tool, "poetry", "dependencies")),
            *lines_of(cfg_options.get("install_requires", "")),
            *setup_py.get("install_requires", []),
        ]
        cfg_extras = table(setup_cfg, "options.extras_require")
        extras = {name: lines_of(text) for name, text in cfg_extras.items()}
        extras |= poetry.extras(tool) | table(project, "optional-dependencies")
        self.extras = {name_of(name): lines for name, lines in extras.items()}
        dependency_groups = table(self.pyproject, "dependency-groups")
        self.uv_groups = {name_of(name): entries for name, entries in dependency_groups.items()}
        if "dev-dependencies" in uv:
            self.uv_groups["dev"] = [*self.uv_groups.get("dev", []), *uv["dev-dependencies"]]
        test_requirements = lines_of(cfg_options.get("tests_require", ""))
        test_requirements += setup_py.get("tests_require", [])
        self.groups = self._merged_groups(tool, test_requirements)
        self._add_pipfile()
        sources = [*table(uv, "sources").values(), *poetry.sources(tool)]
        self.paths = [folder / each["path"] for each in sources if table(each, "path")]
        """The folders of the other local packages that this package refers to."""
        self.paths += members_of(folder)
        has_build = "build-system" in self.pyproject or (folder / "setup.py").is_file()
        # A project can tell uv or Poetry that it is not to be built and installed itself.
        is_package_for_uv = uv.get("package", has_build)
        self.is_buildable = bool(
            is_package_for_uv and table(tool, "poetry").get("package-mode", True)
        )

    def _merged_groups(self, tool: Any, setuptools_tests: list[str]) -> dict[str, list[str]]:
        """Merges the dependency groups of uv, Poetry, PDM, Hatch, Rye and setuptools by name.
        `tool` is the table `[tool]` of pyproject.toml."""
        uv_groups = [(name, [*self._expand_groups([name])]) for name in self.uv_groups]
        declared_groups = [
            *uv_groups,
            *poetry.groups(tool).items(),
            *table(tool, "pdm", "dev-dependencies").items(),
            *self._hatch_groups(),
            ("dev", table(tool, "rye", "dev-dependencies")),
            ("test", setuptools_tests),
        ]
        merged: dict[str, list[str]] = {}
        for name, lines in declared_groups:
            if lines:
                merged.setdefault(name_of(name), []).extend(lines)
        return merged

    def _expand_groups(self, names: list[str]) -> Iterator[str]:
        """Yields the requirements of the named dependency groups, and of the groups that they
        include with an entry `{include-group = NAME}`."""
        for name in names:  # Included groups are appended to this list during the loop.
            for entry in self.uv_groups.get(name, ()):
                if isinstance(entry, dict):
                    included = {*map(name_of, entry.values())}
                    names.extend(included - {*names})
                else:
                    yield entry

    def _hatch_groups(self) -> Iterator[tuple[str, list[str]]]:
        """Yields the name and the requirements of each Hatch environment, as a dependency group.
        Hatch's `features` are extras of the package itself."""
        for name, settings in table(self.pyproject, "tool", "hatch", "envs").items():
            listed = [*settings.get("dependencies", ()), *settings.get("extra-dependencies", ())]
            listed += [f"{self.name}[{extra}]" for extra in settings.get("features", ())]
            yield _GROUP_OF_HATCH_ENVIRONMENT.get(name, name), listed

    def _add_pipfile(self) -> None:
        if pipfile := read_toml(self.folder / "Pipfile"):
            self.requires += poetry.requirements(table(pipfile, "packages"))
            self.groups.setdefault("dev", poetry.requirements(table(pipfile, "dev-packages")))


def members_of(folder: Path) -> list[Path]:
    """Returns the folders of the members of the uv workspace in `folder`."""
    workspace = table(read_toml(folder / "pyproject.toml"), "tool", "uv", "workspace")

    def matching(key: str) -> set[Path]:
        return {
            path for glob in workspace.get(key, ()) if glob != "." for path in folder.glob(glob)
        }

    return sorted(filter(has_manifest, matching("members") - matching("exclude")))


def has_manifest(folder: Path) -> bool:
    return any((folder / name).is_file() for name in MANIFESTS)


def packages_in(folder: Path, more: Iterable[Path] = ()) -> list[Package]:
    """Returns the package in `folder`, followed by all local packages that belong to it. `more` has
    further folders to include."""
    root = Package(folder)
    packages = {folder: root}
    waiting = [*root.paths, *more]
    # If the folder is not a package itself, its subfolders are searched for packages.
    if not (root.name or root.is_buildable or root.paths):
        waiting += _packages_below(folder, depth=2)
    for path in map(Path.resolve, waiting):  # More paths are appended during the loop.
        if path not in packages and has_manifest(path):
            packages[path] = Package(path)
            waiting += packages[path].paths
    return [*packages.values()]


def _packages_below(folder: Path, depth: int) -> Iterator[Path]:
    if not depth:
        return
    for path in sorted(folder.iterdir()):
        if path.is_dir() and not (_NOT_A_PACKAGE.fullmatch(path.name) or is_installed(path)):
            yield from [path] if has_manifest(path) else _packages_below(path, depth - 1)


def _setup_arguments(path: Path) -> dict[str, list[str]]:
    """Returns the literal keyword arguments of the `setup` call in a setup.py, each as a list of
    strings."""
    arguments = {}
    source = path.read_bytes() if path.is_file() else b""
    with suppress(*UNPARSED):
        for node in ast.walk(parse_module(source)):
            if isinstance(node, ast.Call) and ast.unparse(node.func).endswith("setup"):
                for keyword in node.keywords:
                    with suppress(ValueError, TypeError):
                        value = ast.literal_eval(keyword.value)
                        texts = lines_of(value) if isinstance(value, str) else [*value]
                        arguments[str(keyword.arg)] = texts
    return arguments
