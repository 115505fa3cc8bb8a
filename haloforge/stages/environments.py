"""Prepares an environment: each ecosystem's own tool fetches and builds a manifest's libraries.

This runs outside the sandbox and may use the network, since manifests are the user's own.
"""

import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import tomllib
import zipfile
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from haloforge.errors import InputError, ResourceError
from haloforge.files.specs import read_text
from haloforge.store.cache import cache_folder
from haloforge.verify import environment
from haloforge.verify.environment import Record, platform_of
from haloforge.verify.places import Places, box_python
from haloforge.verify.project.cargo import cargo_of, is_local, toml_text
from haloforge.verify.snapshots import (
    ENVIRONMENTS,
    NAME,
    content_digest,
    name_environment,
    snapshot,
)

KINDS = (
    "requirements.txt, pyproject.toml, Cargo.toml, package.json, a jar file, or a folder of jars "
    "or of headers"
)
_BY_SUFFIX = {".txt": "python", ".toml": "rust", ".json": "node", ".jar": "java"}
_PYPROJECT = "pyproject.toml"
_FOR_TESTS = ("test", "tests", "testing")
_HEADERS = {".h", ".hh", ".hpp", ".hxx"}
_DEBIAN_CRATES = Path("/usr/share/cargo/registry")


def prepare_environment(
    name: str,
    manifests: Sequence[Path],
    places: Places,
    say: Callable[[str], None],
    crates: Path | None = None,
) -> Path:
    """Builds the libraries of `manifests` for the toolchains in `places`, and returns the snapshot
    that `name` now stands for. `crates` is a folder of unpacked crates to use instead of crates.io.
    Raises InputError or ResourceError, and `name` then keeps its meaning."""
    if not NAME.fullmatch(name):
        raise InputError(f"'{name}' is no name for an environment: use letters, digits, _ . and -")
    by_kind: dict[str, list[Path]] = {}
    for manifest in manifests:
        by_kind.setdefault(_kind_of(manifest), []).append(manifest.absolute())
    for kind in ("rust", "node"):
        if len(by_kind.get(kind, ())) > 1:
            raise InputError(f"{by_kind[kind][1]}: an environment can have only one such manifest")
    cache_folder().mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(prefix="preparing-", dir=cache_folder()) as scratch:
        build = _Build(Path(scratch).absolute(), places, crates)
        build.folder.mkdir()
        for kind, paths in by_kind.items():
            say(f"Preparing {', '.join(path.name for path in paths)} ...")
            getattr(build, kind)(paths)
        names = tuple(manifest.absolute().name for manifest in manifests)
        record = Record(manifests=names, built_for=build.built_for, crates=build.crate_files)
        (build.folder / environment.RECORD).write_text(record.model_dump_json(indent=2))
        files = (p.relative_to(build.folder) for p in build.folder.rglob("*") if p.is_file())
        digest = content_digest(build.folder, map(str, files))
        folder = snapshot(ENVIRONMENTS, digest, build.folder.replace)
    name_environment(name, folder)
    return folder


def _kind_of(path: Path) -> str:
    """The name of the method of `_Build` that takes this manifest."""
    if not path.exists():
        raise InputError(f"{path}: no such file or folder; expected {KINDS}")
    if path.is_dir():
        if any(path.glob("*.jar")):
            return "java"
        if any(each.suffix in _HEADERS for each in path.rglob("*")):
            return "headers"
    elif path.suffix in _BY_SUFFIX:
        return "python" if path.name == _PYPROJECT else _BY_SUFFIX[path.suffix]
    raise InputError(f"{path}: expected {KINDS}")


@dataclass
class _Build:
    scratch: Path
    places: Places
    crates: Path | None
    built_for: dict[str, str] = field(default_factory=dict)
    crate_files: dict[str, str] = field(default_factory=dict)

    @property
    def folder(self) -> Path:
        return self.scratch / "environment"

    def python(self, manifests: list[Path]) -> None:
        self.built_for["python"] = platform_of("python", self.places)
        python, target = self.places.python or box_python(), self.folder / environment.PYTHON
        target.mkdir()
        if uv := shutil.which("uv", path=f"{Path(sys.executable).parent}:{os.environ['PATH']}"):
            # Hard links into uv's cache would let a later change of that reach the snapshot.
            install = [uv, "pip", "install", "--python", python, "--link-mode", "copy"]
        else:
            install = [sys.executable, "-m", "pip", "--python", python, "install", "--no-compile"]
        given = []
        for path in manifests:
            given += (
                _requirements(path) if path.name == _PYPROJECT else ["--requirement", str(path)]
            )
        _run([*install, "--target", str(target), *given], manifests[0], manifests[0].parent)
        # Sandboxes cannot write byte code. Packages may ship files that do not compile, on purpose.
        timeless = ["--invalidation-mode", "unchecked-hash", "-s", str(target)]
        subprocess.run([python, "-I", "-m", "compileall", "-qq", "-j0", *timeless, target])

    def node(self, manifests: list[Path]) -> None:
        self.built_for["javascript"] = platform_of("javascript", self.places)
        [manifest], folder = manifests, (self.folder / environment.NODE).parent
        try:
            package = json.loads(read_text(manifest))
            # Its own scripts, such as `prepare`, would look for the project's sources.
            package.pop("scripts", None)
        except (ValueError, AttributeError, TypeError) as error:
            raise InputError(f"{manifest}: expected a JSON object ({error})") from None
        (self.folder / environment.NODE).mkdir(parents=True)
        (folder / "package.json").write_text(json.dumps(package))
        if (lock := manifest.with_name("package-lock.json")).is_file():
            shutil.copyfile(lock, folder / lock.name)
        _run(["npm", "install", "--no-audit", "--no-fund", "--include=dev"], manifest, folder)

    def java(self, manifests: list[Path]) -> None:
        folder = self.folder / environment.JAVA
        folder.mkdir()
        jars = [j for p in manifests for j in (sorted(p.glob("*.jar")) if p.is_dir() else [p])]
        names = [re.sub(r"[^\w.-]", "_", jar.name, flags=re.ASCII) for jar in jars]
        for jar, name in zip(jars, names, strict=True):
            if not zipfile.is_zipfile(jar):
                raise InputError(f"{jar}: expected a jar file")
            shutil.copyfile(jar, folder / name)
        line = f"Class-Path: {' '.join(dict.fromkeys(names))}"
        lines = "\n ".join(line[at : at + 70] for at in range(0, len(line), 70))  # as jars have it
        with zipfile.ZipFile(folder / environment.CLASS_PATH, "w") as listing:
            listing.writestr(zipfile.ZipInfo("META-INF/MANIFEST.MF"), f"{lines}\n")

    def headers(self, manifests: list[Path]) -> None:
        hidden = shutil.ignore_patterns(".*")
        for path in manifests:
            shutil.copytree(
                path, self.folder / environment.INCLUDE, False, hidden, dirs_exist_ok=True
            )

    def rust(self, manifests: list[Path]) -> None:
        """Builds the dependencies of an empty crate, and keeps only their libraries."""
        self.built_for["rust"] = platform_of("rust", self.places)
        [manifest], crate, cargo = manifests, self.scratch / "crate", cargo_of(self.places)
        (crate / "src").mkdir(parents=True)
        (crate / "src" / "lib.rs").touch()
        package = {"name": "haloforge-environment", "version": "0.0.0", "edition": "2021"}
        own = {"package": package, "dependencies": _dependencies(manifest), "workspace": {}}
        (crate / "Cargo.toml").write_text(toml_text(own))
        advice = f"; without crates.io, try --crates {_DEBIAN_CRATES}"
        if self.crates:
            local = {"directory": str(self.crates.absolute())}
            sources = {"crates-io": {"replace-with": "given"}, "given": local}
            (crate / ".cargo").mkdir()
            (crate / ".cargo" / "config.toml").write_text(toml_text({"source": sources}))
            advice = ""
        elif (lock := manifest.with_name("Cargo.lock")).is_file():
            shutil.copyfile(lock, crate / lock.name)
        variables = {"RUSTC": str(cargo.with_name("rustc")), "CARGO_TARGET_DIR": str(crate / "out")}

        def cargo_says(*words: str) -> str:
            return _run([str(cargo), *words], manifest, crate, variables, advice)

        built = cargo_says("build", "--release", "--message-format=json-render-diagnostics")
        resolved = json.loads(cargo_says("metadata", "--format-version=1"))["resolve"]
        [root] = [node for node in resolved["nodes"] if node["id"] == resolved["root"]]
        names = {each["pkg"]: each["name"] for each in root["deps"]}
        (folder := self.folder / environment.RUST).mkdir()
        for artifact in map(json.loads, built.splitlines()):
            if artifact["reason"] != "compiler-artifact" or artifact["package_id"] == root["id"]:
                continue
            for file in map(Path, artifact["filenames"]):
                if file.suffix in (".rlib", ".so"):
                    shutil.copyfile(file, folder / file.name)
                    # A crate that macros use too is built twice, for them without optimisation.
                    for_programs = file.suffix == ".so" or artifact["profile"]["opt_level"] != "0"
                    if for_programs and artifact["package_id"] in names:
                        self.crate_files[names[artifact["package_id"]]] = file.name


def _toml(manifest: Path) -> dict[str, Any]:
    try:
        return tomllib.loads(read_text(manifest))
    except tomllib.TOMLDecodeError as error:
        raise InputError(f"{manifest}: not valid TOML ({error})") from None


def _requirements(manifest: Path) -> list[str]:
    """The dependencies in a pyproject.toml, with its extra or group for tests, or else `dev`."""
    given = _toml(manifest)
    project = given.get("project", {})
    tables = project.get("optional-dependencies", {}), given.get("dependency-groups", {})
    wanted = [name for name in _FOR_TESTS if any(name in table for table in tables)] or ["dev"]
    found = [*project.get("dependencies", ())]
    itself = re.compile(rf"(?i){re.escape(project.get('name', ''))}\s*\[(.*)\]")
    for name in wanted:  # it grows by the groups and extras that these include
        for each in (each for table in tables for each in table.get(name, ())):
            if isinstance(each, dict):
                wanted += {*each.values()} - {*wanted}
            elif extras := itself.fullmatch(each):
                wanted += {*re.findall(r"[\w.-]+", extras[1])} - {*wanted}
            else:
                found.append(each)
    if not found:
        raise InputError(
            f"{manifest}: expected dependencies under [project] or [dependency-groups]"
        )
    return found


def _dependencies(manifest: Path) -> dict[str, object]:
    """The crates from registries that a Cargo.toml needs to build and to test."""
    given = _toml(manifest)
    merged: dict[str, object] = {}
    features: dict[str, list[str]] = {}
    for table in (given.get("workspace", {}), given):
        for kind in ("dependencies", "dev-dependencies"):
            for name, spec in table.get(kind, {}).items():
                spec = {"version": spec} if isinstance(spec, str) else spec
                features.setdefault(name, []).extend(spec.get("features", ()))
                if not is_local(spec) and not spec.get("workspace"):
                    merged[name] = {**spec, "optional": False, "features": features[name]}
    if not merged:
        raise InputError(f"{manifest}: expected crates under [dependencies]")
    return merged


def _run(
    argv: Sequence[str],
    manifest: Path,
    folder: Path,
    variables: Mapping[str, str] | None = None,
    advice: str = "",
) -> str:
    """The output of a tool, whose progress and errors go to the terminal."""
    tool, given = Path(argv[0]).name, {**os.environ, **(variables or {})}
    try:
        done = subprocess.run(argv, cwd=folder, env=given, stdout=subprocess.PIPE, text=True)
    except FileNotFoundError:
        raise ResourceError(f"{manifest} needs {tool}: apt-get install {tool}") from None
    if done.returncode:
        raise InputError(f"{manifest}: {tool} could not install it, as it says above{advice}")
    return done.stdout
