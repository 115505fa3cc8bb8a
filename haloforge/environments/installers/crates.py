"""Fetches a manifest's crates with Cargo. They are kept as sources for projects, and as compiled
libraries for single-file programs.

To get the compiled libraries, an empty crate with the same dependencies is built.
"""

import json
import shutil
import tomllib
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from haloforge.environments.installers.tools import copy_project, read_toml, run_tool
from haloforge.errors import InputError
from haloforge.verify.project.cargo import LOCK, SOURCES
from haloforge.verify.project.cargo_manifests import is_local, toml_text
from haloforge.verify.toolchains import environment

_DEBIAN_CRATES = Path("/usr/share/cargo/registry")
_CHECKSUMS = ".cargo-checksum.json"
_PACKAGE = {"name": "haloforge-environment", "version": "0.0.0", "edition": "2021"}


@dataclass(frozen=True)
class Crates:
    """Installs the crates of one Cargo manifest into an environment."""

    manifest: Path
    scratch: Path
    """A temporary folder for the copies and builds."""
    cargo: Path
    registry: Path | None
    """A folder of unpacked crates to use instead of crates.io."""
    say: Callable[[str], None]

    def prepare(self, folder: Path) -> dict[str, str]:
        """Installs the crates into the environment `folder`. Returns the name of the library file
        of each crate that programs can import."""
        # Cargo reads the config in every folder above a project, so this one applies to all
        # projects in the scratch folder.
        if self.registry:
            local = {"directory": str(self.registry.absolute())}
            sources = {"crates-io": {"replace-with": "given"}, "given": local}
            (self.scratch / ".cargo").mkdir()
            (self.scratch / ".cargo" / "config.toml").write_text(toml_text({"source": sources}))
        declared = read_toml(self.manifest)
        direct = _dependencies(declared, ("dependencies", "dev-dependencies"))
        for_builds = _dependencies(declared, ("build-dependencies",))
        crate = self._empty_crate(direct, for_builds)
        is_project = self.manifest.name == "Cargo.toml" and any(self.manifest.parent.rglob("*.rs"))
        if not is_project and not direct:
            raise InputError(
                f"{self.manifest}: lists no crate under [dependencies], so there is nothing to "
                "install"
            )
        self._vendor(self._workspace() if is_project else crate, folder / environment.CRATES)
        # A project needs only the sources, so a failed compilation is not an error for it.
        try:
            return self._compile(crate, folder / environment.RUST) if direct else {}
        except InputError:
            if not is_project:
                raise
        self.say(
            "warning: the crates do not all compile together, so the project's tests can use them "
            "but single-file programs cannot"
        )
        return {}

    def _empty_crate(self, direct: dict[str, Any], for_builds: dict[str, Any]) -> Path:
        """Creates a crate without code that has these dependencies, and returns its folder."""
        crate = self.scratch / "crate"
        (crate / "src").mkdir(parents=True)
        (crate / "src" / "lib.rs").touch()
        tables = {"dependencies": direct, "build-dependencies": for_builds, "workspace": {}}
        (crate / "Cargo.toml").write_text(toml_text({"package": _PACKAGE, **tables}))
        if not self.registry and (lock := self.manifest.with_name(LOCK)).is_file():
            shutil.copyfile(lock, crate / LOCK)
        return crate

    def _workspace(self) -> Path:
        """Copies the manifest's workspace and returns the copy, because Cargo writes a lock file
        into the workspace."""
        words = ("locate-project", "--workspace", "--message-format=plain")
        root = Path(self._run(self.manifest.parent, *words).strip()).parent
        copy = copy_project(root, self.scratch / "workspace", keep=[LOCK])
        # The lock file would not match a local registry, which has only one version of each crate
        # and different checksums.
        if self.registry:
            (copy / LOCK).unlink(missing_ok=True)
        return copy

    def _vendor(self, project: Path, target: Path) -> None:
        """Copies the sources of all crates that `project` needs to `target`, for offline builds."""
        described = self._run(project, "metadata", "--format-version=1", "--all-features")
        # Local crates have no `source`, and need no copy.
        packages = [each for each in json.loads(described)["packages"] if each["source"]]
        if not packages:
            self.say("The project uses no other crates, so it needs no environment.")
            return
        folders = [Path(each["manifest_path"]).parent for each in packages]
        if any((folder / _CHECKSUMS).is_file() for folder in folders):
            # The crates are already vendored. They are copied here, because `cargo vendor` would
            # delete the user's copies.
            vendor_config = {"crates-io": {"replace-with": "vendored-sources"}}
            for package, folder in zip(packages, folders, strict=True):
                if not (folder / _CHECKSUMS).is_file():
                    raise InputError(
                        f"{self.manifest}: {package['name']} comes from {package['source']}, but "
                        "the other crates come from a vendor folder, and haloforge cannot mix the "
                        "two; run `cargo vendor`, and put the settings that it prints in "
                        ".cargo/config.toml"
                    )
                shutil.copytree(
                    folder, target / "vendor" / f"{package['name']}-{package['version']}"
                )
        else:
            words = ("vendor", "--respect-source-config", str(target / "vendor"))
            vendor_config = tomllib.loads(self._run(project, *words))["source"]
            # The entry with the vendor folder's path is dropped, because it differs by machine.
            del vendor_config["vendored-sources"]
        (target / SOURCES).write_text(json.dumps(vendor_config))
        shutil.copyfile(project / LOCK, target / LOCK)

    def _compile(self, crate: Path, target: Path) -> dict[str, str]:
        """Builds the dependencies of an empty crate, and copies their libraries to `target`.
        Returns the library file of each direct dependency."""
        built = self._run(crate, "build", "--release", "--message-format=json-render-diagnostics")
        resolved = json.loads(self._run(crate, "metadata", "--format-version=1"))["resolve"]
        [root] = [node for node in resolved["nodes"] if node["id"] == resolved["root"]]
        direct_names = {each["pkg"]: each["name"] for each in root["deps"]}
        target.mkdir()
        files = {}
        for artifact in map(json.loads, built.splitlines()):
            if artifact["reason"] != "compiler-artifact" or artifact["package_id"] == root["id"]:
                continue
            for file in map(Path, artifact["filenames"]):
                if file.suffix in (".rlib", ".so"):
                    shutil.copyfile(file, target / file.name)
                    # A crate that macros also use is built twice. The build for macros is not
                    # optimised, and programs must get the other one.
                    for_programs = file.suffix == ".so" or artifact["profile"]["opt_level"] != "0"
                    if for_programs and artifact["package_id"] in direct_names:
                        files[direct_names[artifact["package_id"]]] = file.name
        return files

    def _run(self, folder: Path, *words: str) -> str:
        advice = ""
        if not self.registry:
            advice = f"; if crates.io cannot be reached, try --crates {_DEBIAN_CRATES}"
        variables = {
            "RUSTC": str(self.cargo.with_name("rustc")),
            "CARGO_TARGET_DIR": str(self.scratch / "crate" / "out"),
        }
        return run_tool([str(self.cargo), *words], self.manifest, folder, variables, advice)


def _dependencies(manifest: dict[str, Any], kinds: tuple[str, ...]) -> dict[str, Any]:
    """Returns the dependencies in the tables `kinds` of a Cargo.toml, apart from local crates.

    A dependency with `workspace = true` takes its version from the workspace's table, and the
    features of both are combined. Optional dependencies are made required, so that they are built.
    """
    merged: dict[str, Any] = {}
    features: dict[str, list[str]] = {}
    for table in (manifest.get("workspace", {}), manifest):
        for kind in kinds:
            for name, spec in table.get(kind, {}).items():
                spec = {"version": spec} if isinstance(spec, str) else spec
                features.setdefault(name, []).extend(spec.get("features", ()))
                if not is_local(spec) and not spec.get("workspace"):
                    merged[name] = {**spec, "optional": False, "features": features[name]}
    return merged
