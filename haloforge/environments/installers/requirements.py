"""Chooses which of a project's declared dependencies its tests need."""

import json
import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from packaging.version import Version

from haloforge.environments.installers.package import Package, extras_of, lines_of, name_of
from haloforge.environments.installers.tools import read_toml, table, text_of
from haloforge.environments.installers.tox import tox_settings
from haloforge.errors import InputError

# The next five patterns match the names of extras, groups and requirements files by their purpose.
# The name of `requirements-dev.txt` is `dev`, and that of `requirements.txt` is empty.
_TESTS = re.compile(r"(?:unit-?|py)?test(?:s|ing)?")
_DEVELOPMENT = re.compile(r"dev(?:elop(?:ment)?)?|local|ci")
_CI = re.compile("ci")
_BASE = re.compile(r"|base|common|main")
_CHECKERS = re.compile(r"lint\w*|check|typ(?:e|es|ing)|docs?|cover|enabler")
# A list of dependencies that has only these tools counts as empty.
_NOT_LIBRARIES = {"poetry", "pdm", "uv", "coverage"}
_REQUIREMENT_GLOBS = ("*requirements*.txt", "requirements/*.txt", "test*/requirements*.txt")
# Matches a line that names another file, such as `-r base.txt`, and captures the option and the
# file.
_INCLUDE_OPTION = re.compile(r"(-[rc]|--requirement|--constraint)[\s=]*(.*)")
# Matches a local package, such as `-e ./lib[test]`, and captures its path and its extras.
_LOCAL_PATH = re.compile(
    r"(?:-e|--editable)?[\s=]*(?:file:)?"
    r"(\.[^\[#;]*|[\w.-]*/[^\[#;:]*)"  # The path begins with a dot or contains a slash.
    r"(\[.*\])?"  # The extras.
    r"(?:#.*)?"  # A comment.
)
# Captures the module in an import statement or in pytest's `importorskip("name")`.
_IMPORT = re.compile(rb"(?m)(?:^\s*(?:import|from) |importorskip\(.)(\w+)")
# Matches the text that is removed from a requirements file before it is split into lines.
_COMMENT_OR_CONTINUATION = re.compile(
    r"(?m)(?:^|[ \t])#.*"  # A comment.
    r"|\\\r?\n"  # A backslash at the end of a line, which joins it with the next line.
)


@dataclass
class Chosen:
    """The dependencies that were chosen for a package's tests."""

    extras: list[str] = field(default_factory=list)
    """The names of the chosen extras."""
    groups: list[str] = field(default_factory=list)
    """The names of the chosen dependency groups."""
    lines: list[str] = field(default_factory=list)
    """Further requirements, as lines of a requirements file."""
    sources: list[str] = field(default_factory=list)
    """The names of the files or tools from which `lines` came, for messages."""

    def add_named(self, package: Package, names: re.Pattern[str]) -> None:
        """Adds the package's extras and dependency groups whose names match `names`."""
        self.extras += filter(names.fullmatch, package.extras)
        self.groups += filter(names.fullmatch, package.groups)

    def add_files(self, package: Package, names: re.Pattern[str]) -> None:
        """Adds the lines of the requirements files whose names match `names`. The name of
        `requirements-dev.txt` is `dev`."""
        for path in requirement_files(package.folder):
            name = str(path.relative_to(package.folder))
            if names.fullmatch(re.sub(r"requirements|\.txt", "", name).strip("-_./")):
                self.lines += with_includes_expanded([f"-r {name}"], package.folder)
                self.sources.append(name)

    def requirements(self, package: Package) -> list[str]:
        extras = (line for name in self.extras for line in package.extras[name])
        groups = (line for name in self.groups for line in package.groups[name])
        return [*extras, *groups, *self.lines]

    def __str__(self) -> str:
        named = [*(f"extra {n}" for n in self.extras), *(f"group {n}" for n in self.groups)]
        return ", ".join(dict.fromkeys([*named, *self.sources]))


def for_tests(package: Package, python: tuple[int, ...]) -> Chosen:
    """Chooses a package's test dependencies for the Python version `python`, such as (3, 12).

    It takes the first of these sources that lists any library: (1) tox's settings, together with
    the extras and groups for tests, (2) the requirements files for tests, (3) the extras and groups
    for development, (4) the requirements file for CI if that lists pytest, and otherwise the
    requirements files for development.
    """
    tox = tox_settings(package, python)
    # Extras for linters, type checkers and documentation are not needed to run tests.
    extras = (name for name in map(name_of, tox["extras"]) if not _CHECKERS.fullmatch(name))
    chosen = Chosen(
        extras=[name for name in extras if name in package.extras],
        groups=[name for name in map(name_of, tox["dependency_groups"]) if name in package.groups],
        lines=[*with_includes_expanded(tox["deps"], package.folder)],
        sources=["tox"] if tox["deps"] else [],
    )
    chosen.add_named(package, _TESTS)
    for_ci = Chosen()
    for_ci.add_files(package, _CI)
    ci_installs_pytest = "pytest" in map(name_of, for_ci.lines)
    if not _has_libraries(chosen, package):
        chosen.add_files(package, _TESTS)
    if not _has_libraries(chosen, package):
        chosen.add_named(package, _DEVELOPMENT)
    if not _has_libraries(chosen, package):
        chosen.add_files(package, _CI if ci_installs_pytest else _DEVELOPMENT)
    # A plain `requirements.txt` is the fallback, both for a project that declares no dependencies
    # of its own and for one in which nothing was found for the tests.
    declares_dependencies = package.is_buildable or package.requires
    has_chosen_any = bool(str(chosen))
    if not declares_dependencies or not has_chosen_any:
        chosen.add_files(package, _BASE)
    return chosen


def _has_libraries(chosen: Chosen, package: Package) -> bool:
    return bool({*map(name_of, chosen.requirements(package))} - _NOT_LIBRARIES)


def imported_by_tests(package: Package) -> list[str]:
    """Returns the package's optional dependencies that its tests import. Only declared requirements
    are returned, so no package name is ever guessed from an import."""
    files = (p for glob in ("**/test*/**/*.py", "**/*test*.py") for p in package.folder.glob(glob))
    texts = (path.read_bytes() for path in {*files} if path.is_file())
    modules = {name_of(name.decode()) for text in texts for name in _IMPORT.findall(text)}
    # The package of the module `yaml` may be called `yaml`, `pyyaml` or `python-yaml`.
    names = {f"{prefix}{name}" for name in modules for prefix in ("", "py", "python-")}
    declared = [
        line for each in (*package.groups.values(), *package.extras.values()) for line in each
    ]
    one_line_per_package = {name_of(line): line for line in declared if name_of(line) in names}
    return [*one_line_per_package.values()]


def requirement_files(folder: Path) -> list[Path]:
    return sorted(path for glob in _REQUIREMENT_GLOBS for path in folder.glob(glob))


def with_includes_expanded(
    lines: Iterable[str], folder: Path, above: Sequence[Path] = ()
) -> Iterator[str]:
    """Yields the lines of a requirements file, with included files expanded and with local paths
    made absolute. `above` holds the files that are being expanded, which prevents a cycle."""
    for line in lines:
        if include := _INCLUDE_OPTION.fullmatch(line):
            option, location = include.groups()
            including_folder = above[-1].parent if above else folder
            path = (including_folder / location).resolve()
            is_constraint_file = "-c" in option
            if "://" in location:
                yield line
            # Constraint files are passed on to uv. So are missing files, which uv then reports.
            elif is_constraint_file or not path.is_file():
                yield f"{option} {path}"
            elif path not in above:
                text = _COMMENT_OR_CONTINUATION.sub("", text_of(path))
                yield from with_includes_expanded(lines_of(text), folder, [*above, path])
        elif local := _LOCAL_PATH.fullmatch(line):
            local_path, extras = local.groups(default="")
            yield f"{(folder / local_path.strip()).resolve()}{extras}"
        else:
            yield line


def local_folders(files: Iterable[Path], folder: Path) -> list[Path]:
    """Returns the local folders that these requirements files install."""
    lines = with_includes_expanded((f"-r {path}" for path in files), folder)
    paths = (Path(line.partition("[")[0]) for line in lines if line.startswith("/"))
    return [*filter(Path.is_dir, paths)]


def without_local(lines: Iterable[str], packages: Sequence[Package]) -> list[str]:
    """Returns `lines` without the local `packages`. If a line asks for extras of a local package,
    the requirements of those extras replace it."""
    # A line gives a local package either by its name or by its path.
    local = {key: each for each in packages for key in (each.name, str(each.folder)) if key}
    waiting = [*dict.fromkeys(lines)]
    others = []
    for line in waiting:  # The requirements of extras are appended during the loop.
        path_without_extras = line.partition("[")[0]
        package = local.get(name_of(line) or path_without_extras)
        if package:
            added = (each for extra in extras_of(line) for each in package.extras.get(extra, ()))
            waiting += [each for each in added if each not in waiting]
        else:
            others.append(line)
    return others


def locked(folder: Path) -> list[str]:
    """Returns the versions in a project's lock file as constraints."""
    versions = defaultdict[str, set[str]](set)
    for name in ("uv.lock", "poetry.lock", "pdm.lock", "pylock.toml"):
        lock = {} if versions else read_toml(folder / name)  # Only the first lock file counts.
        for each in lock.get("package") or lock.get("packages", ()):
            if "version" in each:
                versions[each["name"]].add(Version(each["version"]).public)
    # A lock file may list a different version of a package for each Python, so each constraint is a
    # range.
    if versions:
        return [
            f"{name}>={min(listed, key=Version)},<={max(listed, key=Version)}"
            for name, listed in versions.items()
        ]
    try:
        lock = json.loads(text_of(folder / "Pipfile.lock") or "{}")
    except ValueError as error:
        raise InputError(f"Pipfile.lock: expected JSON ({error})") from None
    pinned = table(lock, "develop") | table(lock, "default")
    return [name + each.get("version", "") for name, each in pinned.items()]
