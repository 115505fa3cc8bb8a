"""A prepared environment: libraries that programs may use, and how each toolchain finds them."""

import functools
import os
import platform
import shutil
from collections.abc import Iterator
from dataclasses import dataclass, replace
from pathlib import Path

from pydantic import BaseModel

from haloforge.errors import ResourceError
from haloforge.sandbox.mirrors import reachable
from haloforge.sandbox.places import Places
from haloforge.verify.storage.snapshots import is_snapshot, local_snapshot
from haloforge.verify.storage.trees import Tree, file_text
from haloforge.verify.toolchains import AUTO, Toolchain, select, version
from haloforge.verify.toolchains.cmake_outline import Outline

RECORD = "environment.json"  # This file says how an environment was made (see `Record`).
# The subfolders in which an environment keeps the libraries of each language.
PYTHON = "python"
MODULES = "node_modules"
NODE = f"node/{MODULES}"
RUST = "rust"
JAVA = "java"
INCLUDE = "include"
# The subfolders with the sources of a project's dependencies, as `cargo vendor` and `go mod
# download` write them.
CRATES = "crates"
GO_MODULES = "go"
NODE_MANAGER = f"node/.package-manager/{MODULES}"
"""The subfolder with pnpm or Yarn, if the project's libraries were installed by one of them."""
CMAKE_SOURCES = "cmake/sources.cmake"
"""The script that makes CMake's FetchContent use the libraries' sources beside it."""
CMAKE_COPIES = "cmake/include"
"""The subfolder with a numbered copy of each CMake project, which programs may use as headers."""
GENERATED = "generated"
"""The subfolder with the files that building a Python project generated, under their paths in the
project."""
CLASS_PATH = "haloforge-class-path.jar"
"""An empty jar whose manifest lists all other jars of the environment."""
# These javac warnings are turned off, because jars often have annotation processors or list missing
# jars in their manifests.
_JAVAC_FLAGS = ("-Xlint:-path,-processing",)


class Record(BaseModel, frozen=True):
    """The record of what an environment was made from, and which toolchains it was built for."""

    manifests: tuple[str, ...] = ()
    """The files that listed the libraries, such as `requirements.txt`."""
    built_for: dict[str, str] = {}
    """For each language, the toolchain version and processor architecture that the libraries were
    built for, such as `python 3.11 on x86_64`."""
    crates: dict[str, str] = {}
    """The library file of each Rust crate that programs can import."""
    python: str = ""
    """The Python interpreter that the project needs. It is empty for the system's Python."""
    roots: tuple[str, ...] = ()
    """The folders of a project from which its packages are imported."""
    links: dict[str, str] = {}
    """The folder of each package that a project installs under another name."""
    is_complete: bool = False
    """Whether the environment has everything that the project's tests need. If so, the tests do not
    see the system's packages."""
    left_out: tuple[str, ...] = ()
    """The requirements in a task's installation recipe that could not be installed."""

    def with_python(self, places: Places) -> Places:
        """Returns `places` with the project's Python interpreter, which may be in a different
        folder on each node."""
        if places.python or not self.python:
            return places
        home, _, program = self.python.rpartition("/bin/")
        if is_snapshot(home):  # haloforge installed this interpreter, so use this node's copy.
            return replace(places, python=str(local_snapshot(home) / "bin" / program))
        # "python 3.11 on x86_64" gives the command "python3.11".
        command = "".join(self.built_for["python"].split()[:2])
        return replace(places, python=shutil.which(self.python) or shutil.which(command) or "")


def platform_of(language: str, places: Places) -> str:
    """Returns the platform that a language's compiled libraries depend on. It consists of the
    processor architecture and rustc's exact version, Python's minor version or Node's major
    version. Raises ResourceError if the toolchain is missing."""
    toolchain = select(AUTO, language, None)
    assert toolchain
    # For example, two parts of "python 3.11.2" give "python 3.11".
    num_parts = {"python": 2, "javascript": 1}.get(language)  # None keeps the whole version.
    relevant_version = ".".join(version(toolchain, places).split(".")[:num_parts])
    return f"{relevant_version} on {platform.machine()}"


@dataclass(frozen=True)
class Environment:
    """A prepared environment on this machine."""

    folder: Path
    """The path at which sandboxes read the environment."""
    record: Record

    def has(self, part: str) -> bool:
        return (self.folder / part).exists()

    def places(self, places: Places) -> Places:
        """Returns `places` with the folder and variables that programs need to use this
        environment."""
        paths = {
            "PYTHONPATH": PYTHON,
            "NODE_PATH": NODE,
            "CLASSPATH": f"{JAVA}/{CLASS_PATH}",
            # CMake reads this file in every project, even in the commands of an agent.
            "CMAKE_TOOLCHAIN_FILE": CMAKE_SOURCES,
        }
        variables = [
            (name, str(self.folder / part)) for name, part in paths.items() if self.has(part)
        ]
        # Headers in these folders count as system headers, so their warnings do not lower the
        # reward.
        headers = [str(self.folder / INCLUDE)] if self.has(INCLUDE) else []
        headers += self._copies
        if headers:
            variables += [(f"{each}_INCLUDE_PATH", ":".join(headers)) for each in ("C", "CPLUS")]
        # By default, Tokio and Rayon start a thread for each core, which can exceed the sandbox's
        # limit.
        variables += [("TOKIO_WORKER_THREADS", "2"), ("RAYON_NUM_THREADS", "2")]
        places = self.record.with_python(places)
        return replace(places, shown=(str(self.folder),), variables=tuple(variables))

    def copies_of(self, project: Tree) -> tuple[str, ...]:
        """Returns the folders that are copies of this CMake `project`, in any of its versions. Its
        tests must not see them, because they have the solutions."""
        outline = Outline.of(file_text(project, "CMakeLists.txt"), project)
        return tuple(folder for folder, copy in self._copies.items() if outline.is_version_of(copy))

    @functools.cached_property
    def _copies(self) -> dict[str, Outline]:
        """The outline of each copied CMake project, by its folder."""
        outlines = {}
        for folder in sorted(self.folder.glob(f"{CMAKE_COPIES}/*")):
            manifest = (folder / "CMakeLists.txt").read_text(errors="replace")
            outlines[str(folder)] = Outline.of(manifest, map(str, folder.rglob("*")))
        return outlines

    @functools.cached_property
    def generated(self) -> Tree:
        """The files that a build adds to the project. Compiled extension modules are symbolic
        links, because they can be large."""
        top = self.folder / GENERATED
        files: Tree = {
            str(path.relative_to(top)): str(path) if ".so" in path.suffixes else path.read_bytes()
            for path in sorted(top.rglob("*"))
            if path.is_file()
        }
        # In a tree, a string is the target of a symbolic link.
        links = self.record.links.items()
        return files | {name: os.path.relpath(target, Path(name).parent) for name, target in links}

    @functools.cached_property
    def node_modules(self) -> Tree:
        """The links that make up a project's `node_modules` folders, by their paths in the project.
        A library's link leads into the environment. The link of a workspace's member leads to its
        folder in the project, so that the tests import the member with a completion's changes."""
        root = (self.folder / NODE).parent
        links: Tree = {}
        for package in _installed_packages(root):
            real = package.resolve()
            is_member = real.is_relative_to(root) and MODULES not in real.relative_to(root).parts
            target = os.path.relpath(real, package.parent) if is_member else str(package)
            links[str(package.relative_to(root))] = target
        return links

    @property
    def rust_flags(self) -> list[str]:
        """The rustc flags that let a program import the environment's crates."""
        folder = self.folder / RUST
        crates = [f"--extern={name}={folder / file}" for name, file in self.record.crates.items()]
        return [f"-Ldependency={folder}", *crates] if crates else []

    def toolchain(self, toolchain: Toolchain) -> Toolchain:
        """Returns `toolchain` with the flags that it needs to use this environment's libraries."""
        if toolchain.language == "java" and self.has(JAVA):
            return toolchain.with_flags(_JAVAC_FLAGS)
        return toolchain.with_flags(self.rust_flags if toolchain.language == "rust" else ())


def _installed_packages(folder: Path) -> Iterator[Path]:
    """Yields the entries of the `node_modules` of `folder` and of its subfolders. A scope such as
    `@types` is replaced by its packages."""
    for path in sorted(folder.glob("[!.]*")):
        if path.name == MODULES:
            for entry in sorted(path.iterdir()):
                if entry.name.startswith("@"):
                    yield from sorted(entry.iterdir())
                elif entry.name != ".cache":  # Tools expect to be able to write to this folder.
                    yield entry
        elif path.is_dir():
            yield from _installed_packages(path)


def record_of(snapshot: str) -> Record:
    return Record.model_validate_json((local_snapshot(snapshot) / RECORD).read_bytes())


@functools.cache
def load_environment(snapshot: str, places: Places) -> Environment:
    """Loads the environment with this snapshot, and fetches it from another node if necessary.
    Raises ResourceError if it was built for other toolchains than this machine has."""
    record = record_of(snapshot)
    for language, built_for in record.built_for.items():
        if (found := platform_of(language, record.with_python(places))) != built_for:
            raise ResourceError(
                f"the selected environment (built from {', '.join(record.manifests)}) was prepared "
                f"for {built_for}, but {platform.node()} has {found}: install the same toolchain "
                "on every node, and run `halo-forge env prepare` again"
            )
    # `reachable` gives a mirror of the folder if the sandboxes' user may not enter the original.
    return Environment(reachable(local_snapshot(snapshot)), record)
