"""Reads and writes Cargo.toml manifests, and checks that their dependencies are available.

Tests run without a network, so a Rust project's external crates must come from its
environment, a stored folder of libraries.
"""

import json
import re
import tomllib
from collections.abc import Iterator, Mapping
from pathlib import PurePosixPath
from typing import Any

from haloforge.errors import ProblemFaultError, UnrunnableTestsError
from haloforge.verify.project.runner import HOW_TO_INSTALL
from haloforge.verify.storage.trees import Tree

_DEPENDENCY_TABLES = ("dependencies", "dev-dependencies", "build-dependencies")


def manifests_in(tree: Tree) -> list[str]:
    return [path for path in tree if PurePosixPath(path).name == "Cargo.toml"]


def is_local(dependency: Any) -> bool:
    """Returns whether a dependency in a Cargo.toml is a crate inside the project."""
    return isinstance(dependency, dict) and "path" in dependency


def toml_text(tables: Mapping[str, Any]) -> str:
    """Serializes `tables` as TOML, with one line for each top-level key."""
    return "".join(f"{_toml_pair(key, value)}\n" for key, value in tables.items())


def _toml_pair(key: Any, value: Any) -> str:
    return f"{_inline_toml(key)} = {_inline_toml(value)}"


def _inline_toml(item: Any) -> str:
    """Serializes a key or a value as TOML on one line."""
    if isinstance(item, dict):
        return "{" + ", ".join(_toml_pair(key, value) for key, value in item.items()) + "}"
    if isinstance(item, list):
        return "[" + ", ".join(map(_inline_toml, item)) + "]"
    return json.dumps(item, ensure_ascii=False, default=str)


def foreign_crates(manifest: Mapping[str, Any]) -> Iterator[tuple[dict[str, Any], str]]:
    """Yields each external dependency of a manifest, as the TOML table that lists it and its
    name. A dependency that is inherited from the workspace is yielded only for the manifest that
    defines it."""
    workspace = manifest.get("workspace", {})
    for section in (manifest, workspace, *manifest.get("target", {}).values()):
        for table in _dependency_tables(section):
            for name, spec in [*table.items()]:
                is_inherited = isinstance(spec, dict) and spec.get("workspace")
                if not is_local(spec) and not is_inherited:
                    yield table, name


def _dependency_tables(section: Mapping[str, Any]) -> list[dict[str, Any]]:
    """Returns the tables such as `[dependencies]` that are directly in a manifest's section."""
    return [section[kind] for kind in _DEPENDENCY_TABLES if kind in section]


def require_crates(tree: Tree, lock: bytes = b"") -> None:
    """Raises ProblemFaultError if the project needs a crate that is not in `lock`, the lock file of
    its environment. Cargo would report that too, but its error would be blamed on the
    completion."""
    if any(path.endswith("/.cargo-checksum.json") for path in tree):
        # The project includes copies of its crates (`cargo vendor`), so it needs no others.
        return
    # Only the manifests of the root package and of the workspace's members are checked.
    members = parsed("Cargo.toml", tree).get("workspace", {}).get("members", ())
    patterns = ["Cargo.toml", *(f"{member}/Cargo.toml" for member in members)]
    for path in manifests_in(tree):
        if not any(PurePosixPath("/", path).match(f"/{pattern}") for pattern in patterns):
            continue
        for table, key in foreign_crates(parsed(path, tree)):
            # A renamed dependency has the crate's real name under `package`.
            name = table[key].get("package", key) if isinstance(table[key], dict) else key
            is_locked = f'name = "{name}"'.encode() in lock
            if not is_locked and not _is_patched(name, tree):
                raise _missing_crate(name)


def _missing_crate(name: str) -> ProblemFaultError:
    reason = f"they need the crate {name}, which the environment lacks; {HOW_TO_INSTALL}"
    return UnrunnableTestsError(reason)


def _is_patched(name: str, tree: Tree) -> bool:
    """Returns whether the root manifest's `[patch]` table replaces the crate with a local one."""
    patches = parsed("Cargo.toml", tree).get("patch", {}).values()
    return any(is_local(table.get(name)) for table in patches)


def with_compiled_crates(tree: Tree, crates: Mapping[str, str]) -> Tree:
    """Returns the project without its external dependencies, for an older kind of environment that
    has only precompiled `crates`.

    rustc receives these crates directly, so Cargo must not look for them. Raises ProblemFaultError
    if a needed crate is not among them, or if one of the project's features refers to a removed
    crate.
    """
    tree = {**tree}
    # The members of a workspace may inherit the crates that the root manifest lists.
    inherited = {name for _, name in foreign_crates(parsed("Cargo.toml", tree))}
    for path in manifests_in(tree):
        manifest = parsed(path, tree)
        in_features = _crates_in_features(manifest)
        # Only a crate in these tables must be available. Crates that are listed for a target
        # platform or for the whole workspace may never be used.
        direct_tables = _dependency_tables(manifest)
        inherited_entries = [
            (table, name) for table in direct_tables for name in inherited & table.keys()
        ]
        for table, name in [*inherited_entries, *foreign_crates(manifest)]:
            is_missing = table in direct_tables and name.replace("-", "_") not in crates
            if is_missing or name in in_features:
                raise _missing_crate(name)
            table.pop(name, None)
        tree[path] = toml_text(manifest).encode()
    return {path: tree[path] for path in tree if PurePosixPath(path).name != "Cargo.lock"}


def _crates_in_features(manifest: Mapping[str, Any]) -> set[str]:
    """Returns each name that the manifest's features refer to, as `name`, `dep:name`,
    `name/feature` or `name?/feature`."""
    features = manifest.get("features", {}).values()
    return {re.sub(r"^dep:|\??/.*", "", entry) for feature in features for entry in feature}


def parsed(path: str, tree: Tree) -> dict[str, Any]:
    """Returns the TOML file at `path` as a dict. Raises ProblemFaultError if it is invalid."""
    content = tree.get(path, b"")
    try:
        return tomllib.loads(content.decode("utf-8-sig") if isinstance(content, bytes) else "")
    except ValueError as error:
        raise UnrunnableTestsError(f"{path} is not valid TOML ({error})") from None
