"""Copies a Python project for its build, and keeps the files that the build adds to the sources.

The sources stay out of an environment, because the tests must import them as the model
has edited them. Its subfolder `PYTHON` holds installed libraries, and `GENERATED` holds
built files that belong among the sources.
"""

import re
import shutil
import subprocess
from collections import defaultdict
from dataclasses import dataclass, field
from importlib.metadata import Distribution
from pathlib import Path

from haloforge.environments.installers.package import Package, name_of
from haloforge.verify.project.folders import VERSION_FILE, ignored_by_git, is_installed
from haloforge.verify.project.runner import JUDGE_FOLDER
from haloforge.verify.toolchains.environment import GENERATED, PYTHON

# Matches the marker `extra == "test"` in a requirement, and captures the extra's name.
_EXTRA = re.compile(r"""extra\s*==\s*['"]([^'"]+)['"]""")
# If a package's import name differs from the name of its source folder, a link with the import name
# is placed in this folder. `JUDGE_FOLDER` is where haloforge keeps its own files in a project.
_LINKS_FOLDER = f"{JUDGE_FOLDER}/packages"


def copy_checkout(folder: Path, copy: Path) -> None:
    """Copies a project without the files that a fresh clone would lack. The copy keeps the Git
    tags, because builds read their version from them."""
    # Lock files are copied even if Git ignores them, because they pin the libraries' versions.
    ignored = {folder / name for name in ignored_by_git(folder) if not name.endswith(".lock")}

    def is_left_out(path: Path) -> bool:
        is_special = not (path.is_file() or path.is_dir() or path.is_symlink())
        is_ignored = path in ignored and not VERSION_FILE.fullmatch(path.name)
        is_tool = path.name in (".git", "__pycache__") or is_installed(path)
        return is_special or is_ignored or is_tool or copy.is_relative_to(path)

    if (folder / ".git").exists():
        # The clone brings only the history and the tags, and `copytree` adds the files. `read-tree`
        # fills the empty index, without which Git would report every file as deleted.
        clone = ["git", "clone", "--shared", "--no-checkout", str(folder), str(copy)]
        if not subprocess.run(clone, capture_output=True).returncode:
            subprocess.run(["git", "read-tree", "HEAD"], cwd=copy, capture_output=True)
    shutil.copytree(
        folder,
        copy,
        symlinks=True,
        ignore=lambda parent, names: [name for name in names if is_left_out(Path(parent, name))],
        dirs_exist_ok=True,
    )


def read_metadata(package: Package, installed: Path) -> None:
    """Updates the package's name and dependencies from the metadata in the folder `installed`."""
    [dist_info] = installed.glob("*.dist-info")
    # The installer's bookkeeping files are deleted, because they differ in each build.
    for name in ("direct_url.json", "uv_cache.json", "RECORD"):
        (dist_info / name).unlink(missing_ok=True)
    built = Distribution.at(dist_info)
    package.name = name_of(built.name)
    package.requires = []
    package.extras = {name_of(name): [] for name in built.metadata.get_all("Provides-Extra", [])}
    for line in built.requires or ():
        for extra in _EXTRA.findall(line):
            # The requirement is listed under its extra, so `extra == ...` is replaced by a
            # condition that is always true. Its other conditions stay.
            unconditional = _EXTRA.sub("python_version >= '3'", line)
            package.extras.setdefault(name_of(extra), []).append(unconditional)
        if not _EXTRA.search(line):
            package.requires.append(line)


@dataclass
class Additions:
    """Collects the files that installing a project adds, such as metadata and compiled extensions,
    and copies them into an environment.

    The project's sources are not copied. This object must be created before any build, because it
    records which files are sources.
    """

    project: Path
    environment: Path
    roots: list[str] = field(default_factory=list)
    """The project's folders from which its packages are imported."""
    links: dict[str, str] = field(default_factory=dict)
    """The links to create for packages that are installed under another name than their source
    folder. It maps each link's path to that folder."""

    def __post_init__(self) -> None:
        # This maps each file name to the project's files with that name, shallowest first. Files in
        # `build/lib` are left out, because they are copies from an earlier build by setuptools.
        self._sources = defaultdict(list)
        for path in sorted(self.project.rglob("*"), key=lambda path: (len(path.parts), path)):
            if path.is_file() and "build/lib" not in str(path.relative_to(self.project)):
                self._sources[path.name].append(path)

    def add_unbuilt(self, package: Package) -> None:
        """Records the import root of a package that was not built: its `src` folder, or itself."""
        source = package.folder / "src"
        is_root = source.is_dir() and not (source / "__init__.py").exists()
        self.roots.append(self._relative_name(source if is_root else package.folder))

    def add(self, package: Package, installed: Path) -> None:
        """Adds the files of a package that was installed, without its dependencies, into the folder
        `installed`."""
        for entry in sorted(installed.glob("[!.]*")):
            if entry.name == "bin" or entry.suffix == ".dist-info":
                shutil.copytree(entry, self.environment / PYTHON / entry.name, dirs_exist_ok=True)
            else:
                self._add_entry(entry, package, installed)

    def _add_entry(self, entry: Path, package: Package, installed: Path) -> None:
        """Adds one file or folder, such as an importable package, from the top of `installed`."""
        files = [entry] if entry.is_file() else sorted(filter(Path.is_file, entry.rglob("*")))
        origin = self._origin_of(entry, files, package.folder)
        if origin and origin.name == entry.name:
            self.roots.append(self._relative_name(origin.parent))
        elif origin:
            self.roots.append(_LINKS_FOLDER)
            self.links[f"{_LINKS_FOLDER}/{entry.name}"] = self._relative_name(origin)
        for file in filter(_is_safe_to_keep, files):
            if origin:
                path_in_project = origin / file.relative_to(entry)
                # Skip the project's sources, except a version file, which a build may rewrite.
                is_source = path_in_project in self._sources[file.name]
                if is_source and not VERSION_FILE.fullmatch(file.name):
                    continue
                target = self.environment / GENERATED / self._relative_name(path_in_project)
            else:
                target = self.environment / PYTHON / file.relative_to(installed)
            target.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(file, target)

    def _origin_of(self, entry: Path, files: list[Path], package_folder: Path) -> Path | None:
        """Returns the folder or file in the project from which most of the installed `entry` was
        copied, or None if there is none."""
        votes = defaultdict[Path, int](int)
        for file in (each for each in files if each.suffix == ".py"):
            relative = file.relative_to(entry)
            for source in self._sources[file.name]:
                # For the installed `pkg/a/b.py`, the source `src/pkg/a/b.py` suggests `src/pkg`.
                candidate_depth = len(source.parts) - len(relative.parts)
                candidate = Path(*source.parts[:candidate_depth])
                has_same_layout = candidate / relative == source
                if has_same_layout and candidate.is_relative_to(package_folder) and source.exists():
                    is_same = source.read_bytes() == file.read_bytes()
                    size = file.stat().st_size
                    # A candidate gets one vote for each byte of an identical file, and one more per
                    # file if it has the name of the installed entry.
                    votes[candidate] += size if is_same else 0
                    votes[candidate] += 1 if candidate.name == entry.name else 0
        with_votes = (candidate for candidate in votes if votes[candidate])
        return max(with_votes, key=lambda candidate: votes[candidate], default=None)

    def _relative_name(self, path: Path) -> str:
        return str(path.relative_to(self.project))


def _is_safe_to_keep(file: Path) -> bool:
    """Returns whether an installed file is safe to keep. Byte code is not, and neither is the
    output of Cython or mypyc for a Python module. Such output contains the module's original code,
    and would be imported instead of the edited source."""
    module = file.name.partition(".")[0]
    is_translated = file.with_name(f"{module}.py").exists() or module.endswith("__mypyc")
    return file.suffix != ".pyc" and not (is_translated and file.suffix in (".so", ".c", ".cpp"))
