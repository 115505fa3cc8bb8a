"""A prepared environment: libraries that programs may use, and how each toolchain finds them."""

import functools
import os
import platform
import shutil
from dataclasses import dataclass, replace
from pathlib import Path

from pydantic import BaseModel

from haloforge.errors import ResourceError
from haloforge.sandbox.mirrors import reachable
from haloforge.sandbox.places import Places
from haloforge.verify.storage.snapshots import here, is_snapshot
from haloforge.verify.storage.trees import Tree
from haloforge.verify.toolchains import AUTO, Toolchain, select, version

RECORD = "environment.json"
PYTHON, NODE, RUST, JAVA, INCLUDE = "python", "node/node_modules", "rust", "java", "include"
"""The folder of each ecosystem."""
CRATES, GO_MODULES = "crates", "go"
"""The sources of a project's dependencies, as `cargo vendor` and `go mod download` write them."""
GENERATED = "generated"
"""The files that building a Python project made, by their paths in the project."""
CLASS_PATH = "haloforge-class-path.jar"
"""An empty jar that names all others."""
# Jars often name missing ones in their manifests, or have annotation processors.
_JAVAC = ("-Xlint:-path,-processing",)


class Record(BaseModel, frozen=True):
    """What an environment was made from, and what its compiled files need."""

    manifests: tuple[str, ...] = ()
    built_for: dict[str, str] = {}
    """By language, the result of `platform_of` on the machine that prepared it."""
    crates: dict[str, str] = {}
    """The library file of each crate that programs can name."""
    python: str = ""
    """The interpreter that a project needs, if that is not the system's."""
    roots: tuple[str, ...] = ()
    """The folders of a project from which its packages are imported."""
    links: dict[str, str] = {}
    """The folder of each package that a project installs under another name."""
    is_complete: bool = False
    """It has all that a project's tests need, so they do not get the system's packages."""
    left_out: tuple[str, ...] = ()
    """What a task's recipe asks for, but could not be installed."""

    def with_python(self, places: Places) -> Places:
        """`places` with the project's Python, which another node may have in another folder."""
        if places.python or not self.python:
            return places
        home, _, program = self.python.rpartition("/bin/")
        if is_snapshot(home):
            return replace(places, python=str(here(home) / "bin" / program))
        command = "".join(self.built_for["python"].split()[:2])
        return replace(places, python=shutil.which(self.python) or shutil.which(command) or "")


def platform_of(language: str, places: Places) -> str:
    """What compiled libraries of a language depend on: the processor, and rustc's exact version,
    Python's minor version or Node's major version. Raises ResourceError for a missing toolchain."""
    toolchain = select(AUTO, language, None)
    assert toolchain
    parts = {"python": 2, "javascript": 1}.get(language)
    return f"{'.'.join(version(toolchain, places).split('.')[:parts])} on {platform.machine()}"


@dataclass(frozen=True)
class Environment:
    """`folder` is the path by which sandboxes read it."""

    folder: Path
    record: Record

    def has(self, part: str) -> bool:
        return (self.folder / part).exists()

    def places(self, places: Places) -> Places:
        """`places` with this environment."""
        paths = {
            "PYTHONPATH": PYTHON,
            "NODE_PATH": NODE,
            "CLASSPATH": f"{JAVA}/{CLASS_PATH}",
            # Headers in these folders count as the system's, so their warnings cost no reward.
            "C_INCLUDE_PATH": INCLUDE,
            "CPLUS_INCLUDE_PATH": INCLUDE,
        }
        variables = [(name, str(self.folder / p)) for name, p in paths.items() if self.has(p)]
        # These would start a thread for each core, over the limit.
        variables += [("TOKIO_WORKER_THREADS", "2"), ("RAYON_NUM_THREADS", "2")]
        places = self.record.with_python(places)
        return replace(places, shown=(str(self.folder),), variables=tuple(variables))

    @functools.cached_property
    def generated(self) -> Tree:
        """What a build adds to the project. Extensions are linked, since they can be large."""
        top = self.folder / GENERATED
        files: Tree = {
            str(path.relative_to(top)): str(path) if ".so" in path.suffixes else path.read_bytes()
            for path in sorted(top.rglob("*"))
            if path.is_file()
        }
        links = self.record.links.items()
        return files | {name: os.path.relpath(to, Path(name).parent) for name, to in links}

    @property
    def rust_flags(self) -> list[str]:
        folder = self.folder / RUST
        crates = [f"--extern={name}={folder / file}" for name, file in self.record.crates.items()]
        return [f"-Ldependency={folder}", *crates] if crates else []

    def toolchain(self, toolchain: Toolchain) -> Toolchain:
        """`toolchain` with the options by which it finds these libraries."""
        if toolchain.language == "java" and self.has(JAVA):
            return toolchain.with_flags(_JAVAC)
        return toolchain.with_flags(self.rust_flags if toolchain.language == "rust" else ())


def record_of(snapshot: str) -> Record:
    return Record.model_validate_json((here(snapshot) / RECORD).read_bytes())


@functools.cache
def load_environment(snapshot: str, places: Places) -> Environment:
    """The environment with this snapshot, fetched if necessary. Raises ResourceError if it was
    built for other toolchains than this machine has."""
    record = record_of(snapshot)
    for language, built_for in record.built_for.items():
        if (found := platform_of(language, record.with_python(places))) != built_for:
            raise ResourceError(
                f"the environment of {', '.join(record.manifests)} was prepared for {built_for}, "
                f"but {platform.node()} has {found}: install the same toolchain on every node, "
                "and run `halo-forge env prepare` again"
            )
    return Environment(reachable(here(snapshot)), record)
