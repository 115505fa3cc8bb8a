"""The rows of SWE-bench (Jimenez et al. 2024) and SWE-smith (Yang et al. 2025).

They name a repository and container images. In their place, a problem gets a local clone and a
prepared environment, which are both found by the repository's name.
"""

import re
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from haloforge.errors import InputError
from haloforge.files.rows import Row
from haloforge.schema import PERMISSIONS, Problem
from haloforge.tasks.attached import folder_of
from haloforge.tasks.forms.adapter import Adapted, LeftOut, no_problem, turns, unix
from haloforge.tasks.forms.fields import text, texts
from haloforge.tasks.parsing import parse_problem
from haloforge.tasks.patches import ProjectFiles
from haloforge.tasks.task import Task
from haloforge.verify.edits.diffs import diff_of
from haloforge.verify.project.commits import commit_id, is_repository
from haloforge.verify.storage.snapshots import environments

_CLONES = "repos"
_MIRROR = re.compile(r"[^/]+/([^/]+?)__([^/]+)\.([0-9a-f]{8})")
"""SWE-smith names its copy of a repository by the owner, the name and the commit."""
_OVERRIDES = ("environment", "test_command", "permissions", "limits", "language", "solution_files")
_LIMITS = {"wall_s": 1800, "cpu_s": 1800, "memory_mb": 4096, "file_mb": 512, "output_kb": 2**14}
_OWN_RUNNERS: dict[str, dict[str, Any]] = {
    # Without conftest.py, sympy's tests behave as under its `bin/test`. SWE-bench also turns off
    # sympy's cache, which makes some verdicts take many minutes.
    "sympy/sympy": {
        "command": "pytest --noconftest --assert=plain -p no:warnings",
        "permissions": ["processes"],
    }
}


def is_swe_task(row: Mapping[str, Any]) -> bool:
    return {"instance_id", "repo", "FAIL_TO_PASS"} <= row.keys()


def adapt(row: Row) -> Adapted:
    """The task as a problem of judge `patch`, with the gold patch as reference and as answer."""
    repo, mirror = text(row, "repo"), _MIRROR.fullmatch(text(row, "repo"))
    owner, _, name = (f"{mirror[1]}/{mirror[2]}" if mirror else repo).rpartition("/")
    copy = [repo.partition("/")[2]] if mirror else []
    if not (clone := _clone(row, [*copy, f"{owner}__{name}", f"{owner}/{name}", name])):
        return no_problem(
            f"there is no clone of {owner}/{name}; clone it to {_CLONES}/{name}, in the current "
            "folder or beside this file"
        )
    commit = text(row, "base_commit")
    if mirror:  # its `base_commit` has the bug already, and its copy has a history of its own
        commit = "HEAD" if clone.name in copy else mirror[3]
    lists = {key.lower(): texts(row, key) for key in ("FAIL_TO_PASS", "PASS_TO_PASS")}
    patch, test_patch = text(row, "patch"), text(row, "test_patch")
    try:
        fields: dict[str, Any] = {"project": str(clone), "commit": commit_id(str(clone), commit)}
        files = ProjectFiles(Problem.model_construct(**fields))
        hidden, changes = files.changes("test_patch", test_patch), files.changes("patch", patch)
    except InputError as error:
        raise InputError(f"{row.place}: {error}") from None
    if mirror:
        broken = {path: content for path, content in changes.items() if content is not None}
        fields["setup_patch"], patch = patch, diff_of(broken, {p: files.get(p) for p in changes})
    runner = _OWN_RUNNERS.get(repo, {"command": "pytest --rootdir=.", "permissions": PERMISSIONS})
    paths = [path for path in hidden if hidden[path] and re.search(r"/test_\w+\.py$", path)]
    if repo not in _OWN_RUNNERS and not row.get("test_command"):
        # The lists were read from logs, and also have words such as `[100%]`.
        named = {
            test.partition("::")[0] for tests in lists.values() for test in tests if "::" in test
        }
        paths = sorted(path for path in named if hidden.get(path) or path in files)
        lists["pass_to_pass"] = [t for t in lists["pass_to_pass"] if t.partition("::")[0] in paths]
        if not any(re.match(r"[^:]+\.\w+::", test) for test in lists["fail_to_pass"]):
            return no_problem("its tests are not named as pytest names them; add a 'test_command'")
    known = environments()
    names = (text(row, "instance_id"), f"{name}-{row.get('version')}", name)
    failing = "\n".join(["These tests fail:", *lists["fail_to_pass"][:5]])
    fields |= lists | {
        "problem_id": text(row, "instance_id"),
        "prompt": unix(text(row, "problem_statement")).strip() or failing,
        "judge": "patch",
        "test_patch": test_patch or None,
        "test_command": [*runner["command"].split(), *paths],
        "permissions": [*runner["permissions"]],
        "limits": _LIMITS,
        "environment": next(filter(known.get, names), None),
        "reference": patch or {},
        "difficulty": text(row, "difficulty") or None,
        "source": repo,
    }
    problem = parse_problem(
        fields | {key: row[key] for key in _OVERRIDES if row.get(key)}, row.place
    )
    answer = Task(problem).reference_completion()
    return Adapted(
        problem.model_dump(exclude_defaults=True),
        turns(problem.prompt or "", answer) if answer else LeftOut("it has no patch"),
    )


def _clone(row: Row, names: list[str]) -> Path | None:
    if given := text(row, "project"):
        return folder_of(row.place) / Path(given).expanduser()
    folders = (top / below for top in (folder_of(row.place), Path.cwd()) for below in (_CLONES, ""))
    return next(
        filter(is_repository, (folder / name for folder in folders for name in names)), None
    )
