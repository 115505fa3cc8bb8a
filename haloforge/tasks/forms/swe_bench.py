"""Converts the rows of SWE-bench (Jimenez et al. 2024), SWE-Gym (Pan et al. 2024), SWE-smith (Yang
et al. 2025) and SWE-rebench (Badertdinov et al. 2025).

These rows name a repository and container images. A problem uses a local clone and a prepared
environment instead, which is a set of installed libraries that `halo-forge env prepare` builds.

In a row, `patch` is the gold patch that solves the task, and `test_patch` adds the tests. Only in
SWE-smith, `patch` adds the bug instead, and its reverse solves the task.
`FAIL_TO_PASS` lists the tests that a solution must fix, and `PASS_TO_PASS` those it must not break.
"""

from collections.abc import Mapping
from dataclasses import asdict
from typing import Any

from haloforge.errors import InputError
from haloforge.files.rows import Row
from haloforge.schema import Problem
from haloforge.tasks.forms.adapter import Adapted, LeftOut, no_problem, turns, with_unix_line_ends
from haloforge.tasks.forms.fields import text, texts, unpacked, wrong
from haloforge.tasks.forms.swe_commands import ListedTests, Tests
from haloforge.tasks.forms.swe_repositories import CLONES, Repository
from haloforge.tasks.parsing import parse_problem
from haloforge.tasks.patches import ProjectFiles
from haloforge.tasks.task import Task
from haloforge.verify.edits.diffs import diff_of
from haloforge.verify.project.commits import commit_id
from haloforge.verify.storage.snapshots import environments

_OVERRIDES = ("test_command", "permissions", "limits", "language", "solution_files")
"""The fields that a user may add to a row, to replace the values that are derived from it."""
_LIMITS = {"wall_s": 1800, "cpu_s": 1800, "memory_mb": 4096, "file_mb": 512, "output_kb": 2**14}
_MAX_TESTS_IN_PROMPT = 5  # A row without a statement gets a prompt that names its failing tests.
_PREPARE_COMMAND = "`halo-forge env prepare --tasks FILE`"
_NEED_IMAGES = {
    "R2E-Gym": {"docker_image", "expected_output_json"},
    "Multi-SWE-bench": {"org", "fix_patch", "f2p_tests"},
    "SWE-bench Pro": {"before_repo_set_cmd", "selected_test_files_to_run"},
    "SWE-bench Multimodal": {"image_assets", "FAIL_TO_PASS"},
}
"""The data sets whose tests can run only in their Docker images, each with the columns that
identify its rows."""


def is_swe_task(row: Mapping[str, Any]) -> bool:
    return {"instance_id", "repo", "FAIL_TO_PASS"} <= row.keys() or bool(_docker_only_data_set(row))


def refuse_images(row: Row) -> None:
    """Raises InputError if the row is from a data set that needs its Docker images."""
    if name := _docker_only_data_set(row):
        raise InputError(
            f"this is a row of {name}, whose tests need its Docker images, which "
            "haloforge cannot run; use SWE-bench, SWE-Gym, SWE-smith or SWE-rebench",
            place=row.place,
        )


def _docker_only_data_set(row: Mapping[str, Any]) -> str | None:
    """Returns the name of the row's data set if that needs Docker images, and otherwise None. A row
    with a `test_command` needs no image."""
    if row.get("test_command"):
        return None
    matching = (name for name, columns in _NEED_IMAGES.items() if all(map(row.get, columns)))
    return next(matching, None)


def install_config(row: Row) -> dict[str, Any]:
    """Returns the installation recipe in a row of SWE-rebench, or an empty dict for other rows."""
    config = unpacked(row, "install_config") or {}
    if not isinstance(config, dict) or not isinstance(config.get("env_vars") or {}, dict):
        raise wrong(row, "install_config", "an object whose 'env_vars' maps names to values")
    return config


def named_environment(row: Row) -> str:
    """Returns the name of the prepared environment in a row, or an empty string. SWE-rebench has a
    whole conda file in the column `environment`, which does not count as a name."""
    name = text(row, "environment")
    return "" if "\n" in name else name


def adapt(row: Row) -> Adapted:
    """Converts a row to a problem whose answer is a patch, and to a conversation for SFT.

    The gold patch is both the problem's reference solution and the conversation's answer. If the
    row gives no problem or no conversation, the result holds the reason instead.
    """
    refuse_images(row)
    repository = Repository.of(row)
    if not (clone := repository.clone_for(row)):
        return no_problem(
            f"there is no clone of {repository}; clone it to {CLONES}/{repository.name}, in the "
            f"current folder or beside this file, or run {_PREPARE_COMMAND}"
        )
    if not clone.exists():
        raise InputError(
            f"field 'project': this machine lacks the Git repository {clone}; run "
            f"{_PREPARE_COMMAND} here on the original tasks file and use its output (on a "
            "cluster, run `halo-forge submit env --tasks FILE`)",
            place=row.place,
        )
    patch = text(row, "patch")
    test_patch = text(row, "test_patch")
    commit = repository.commit_for(row, clone)
    try:
        fields: dict[str, Any] = {"project": str(clone), "commit": commit_id(str(clone), commit)}
        files = ProjectFiles(Problem.model_construct(**fields))
        # `changes` applies a patch in memory. It maps each changed path to its new content, or to
        # None if the file is deleted.
        test_changes = files.changes("test_patch", test_patch)
        changes = files.changes("patch", patch)
    except InputError as error:
        raise InputError(f"{error}", place=row.place) from None
    if repository.copied_at:
        # This is a row of SWE-smith, whose patch adds the bug. That patch sets the problem up, and
        # its reverse is the fix.
        buggy_files = {path: content for path, content in changes.items() if content is not None}
        fields["setup_patch"] = patch
        original_files = {path: files.get(path) for path in changes}
        fix = diff_of(buggy_files, original_files)
    else:
        fix = patch
    listed = ListedTests(
        texts(row, "FAIL_TO_PASS"), texts(row, "PASS_TO_PASS"), files, test_changes
    )
    if not (tests := _tests(row, listed)):
        return no_problem(
            "its test names are in neither pytest's nor unittest's format; add a 'test_command'"
        )
    default_environment = _default_environment(row, repository)
    fallback_prompt = "\n".join(["These tests fail:", *tests.fail_to_pass[:_MAX_TESTS_IN_PROMPT]])
    fields |= asdict(tests) | {
        "problem_id": text(row, "instance_id"),
        "prompt": with_unix_line_ends(text(row, "problem_statement")).strip() or fallback_prompt,
        "judge": "patch",
        "test_patch": test_patch or None,
        "permissions": [*tests.permissions],
        "limits": _LIMITS,
        "environment": named_environment(row) or default_environment,
        "reference": fix or {},
        "difficulty": text(row, "difficulty") or None,
        "source": text(row, "repo"),
    }
    overrides = {key: row[key] for key in _OVERRIDES if row.get(key)}
    problem = parse_problem(fields | overrides, row.place)
    answer = Task(problem).reference_completion()
    return Adapted(
        problem.model_dump(exclude_defaults=True),
        turns(problem.prompt or "", answer) if answer else LeftOut("it has no patch"),
    )


def _default_environment(row: Row, repository: Repository) -> str | None:
    """Returns the name of the environment that was prepared for the row's task, or else for its
    version of the repository, or else for the repository. Returns None if there is none."""
    prepared = environments()
    names = (text(row, "instance_id"), f"{repository.name}-{row.get('version')}", repository.name)
    return next(filter(prepared.get, names), None)


def _tests(row: Row, listed: ListedTests) -> Tests | None:
    """Returns how to run the listed tests, or None if their names fit no known test runner."""
    if text(row, "repo") == "sympy/sympy":
        # SymPy has a test runner of its own.
        return listed.of_sympy()
    if row.get("test_command"):
        # The command is left empty here, because `adapt` takes it from the row.
        return Tests([], listed.fail_to_pass, listed.pass_to_pass)
    return listed.of_pytest(install_config(row)) or listed.of_unittest()
