"""Finds the members of a JavaScript workspace, which is a project that has several packages.

npm and Yarn list the members' folders under `workspaces` in the root's package.json,
and pnpm lists them in pnpm-workspace.yaml.
"""

import json
import os
import re
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import yaml

from haloforge.errors import InputError
from haloforge.sandbox.mirrors import is_personal

PACKAGE = "package.json"
PNPM_WORKSPACE = "pnpm-workspace.yaml"
_WILDCARDS = {"**/": "(?:.*/)?", "**": ".*", "*": "[^/]*", "?": "[^/]"}
_WILDCARD = re.compile(r"(\*\*/?|[*?])")
Files = Mapping[str, bytes | str]
"""Maps a project's paths to their contents, or to a string for the target of a symbolic link."""


def package_in(files: Files, folder: str = "") -> dict[str, Any]:
    """Returns the parsed package.json of a folder, which is empty if there is none. Raises
    InputError if the file is invalid."""
    path = str(Path(folder, PACKAGE))
    try:
        package = json.loads(files.get(path, "{}"))
    except ValueError as error:
        raise InputError(f"{path}: expected a JSON object ({error})") from None
    if not isinstance(package, dict):
        raise InputError(f"{path}: expected a JSON object")
    return package


def matches_glob(path: str, pattern: str) -> bool:
    """Returns whether a relative path matches a pattern such as `packages/*` or `test/**/*.js`."""
    parts = _WILDCARD.split(pattern.removeprefix("./").rstrip("/"))
    expression = "".join(_WILDCARDS.get(part, re.escape(part)) for part in parts)
    return re.fullmatch(expression, path) is not None


def members_of(files: Files) -> list[str]:
    """Returns the members of the workspace whose root has these files, or none if it is not one."""
    patterns = _patterns(files)
    folders = (path.removesuffix(f"/{PACKAGE}") for path in files if path.endswith(f"/{PACKAGE}"))
    return sorted(folder for folder in folders if _is_member(folder, patterns))


def members_below(root: Path) -> list[str]:
    """Returns the members of the workspace in the folder `root`, or none if it is not one."""
    patterns = _patterns(_root_files(root))
    if not patterns:
        return []
    members = []
    for parent, folders, names in os.walk(root):
        folders[:] = [name for name in folders if name not in ("node_modules", ".git")]
        folder = str(Path(parent).relative_to(root))
        if PACKAGE in names and folder != "." and _is_member(folder, patterns):
            members.append(folder)
    return sorted(members)


def workspace_around(folder: Path) -> tuple[Path, str] | None:
    """Returns the root of the workspace that `folder` is a member of, and the member's name.
    Returns None if it is not a member of any."""
    folder = folder.resolve()
    if not (folder / PACKAGE).is_file():
        return None
    for root in folder.parents:
        member = str(folder.relative_to(root))
        is_above_repository = (root / member.partition("/")[0] / ".git").exists()
        if is_personal(root) or is_above_repository:
            break
        if _is_member(member, _patterns(_root_files(root))):
            return root, member
    return None


def _root_files(root: Path) -> Files:
    paths = (root / PACKAGE, root / PNPM_WORKSPACE)
    return {path.name: path.read_bytes() for path in paths if path.is_file()}


def _patterns(files: Files) -> list[str]:
    """Returns the patterns of the members' folders. A pattern that begins with `!` excludes."""
    declared = package_in(files).get("workspaces")
    if PNPM_WORKSPACE in files:
        try:
            declared = yaml.safe_load(files[PNPM_WORKSPACE])
        except yaml.YAMLError as error:
            reason = " ".join(str(error).split())
            raise InputError(f"{PNPM_WORKSPACE}: not valid YAML ({reason})") from None
    if isinstance(declared, dict):
        declared = declared.get("packages")
    return [*map(str, declared)] if isinstance(declared, list) else []


def _is_member(folder: str, patterns: list[str]) -> bool:
    # With a slash at its end, the folder `a/test` also matches the pattern `**/test/**`.
    is_excluded = any(
        matches_glob(path, pattern[1:])
        for pattern in patterns
        if pattern.startswith("!")
        for path in (folder, f"{folder}/")
    )
    return not is_excluded and any(matches_glob(folder, pattern) for pattern in patterns)
