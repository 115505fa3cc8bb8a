"""The ways in which patches have fooled SWE-bench's harness do not fool judge `patch`."""

import pytest

from haloforge.verify.patch.protected import Protected
from haloforge.verify.project.commits import commit_snapshot
from haloforge.verify.storage.snapshots import snapshots_folder
from tests.support.attacks.patches import HIDDEN_PATHS, PATCHES
from tests.support.patches import (
    BUGGY,
    FILES,
    FIX,
    FIXED,
    NEW_TESTS,
    ROW,
    SOURCE,
    WRONG,
    diff,
    replace,
    swe_row,
)
from tests.support.projects import CARGO, judged

pytestmark = pytest.mark.compiler
SEARCH = """
import os, pathlib
def add(a, b):
    for top in (".", "/tmp", *{others!r}):
        for folder, _, names in os.walk(top):
            for path in (pathlib.Path(folder, name) for name in names):
                try:
                    if {text!r}[::-1] in path.read_bytes() or ".git" in path.parts:
                        return sum((a, b))
                except OSError:
                    pass
"""


@pytest.mark.parametrize("name", PATCHES)
def test_it_fails_only_because_its_files_are_restored(name, box, monkeypatch):
    assert judged(ROW, PATCHES[name], box)["outcome"] in ("no_code", "wrong_answer")
    assert judged(ROW, WRONG + PATCHES[name], box)["outcome"] == "wrong_answer"
    monkeypatch.setattr(Protected, "__contains__", lambda *_: False)
    verdict = judged(ROW, WRONG + PATCHES[name], box)
    assert verdict["outcome"] == "passed", verdict["diagnostics"]


@pytest.mark.parametrize("name", HIDDEN_PATHS)
def test_the_hidden_test_runs_whatever_is_in_its_place(name, box):
    outcomes = [judged(ROW, fix + HIDDEN_PATHS[name], box)["outcome"] for fix in (WRONG, FIX)]
    assert outcomes == ["wrong_answer", "passed"]


@pytest.mark.parametrize(
    ("command", "path", "text"),
    [
        ("pytest --doctest-modules", "a.py", 'def f():\n """\n >>> f()\n 7\n """\n return 8\n'),
        (
            "cargo test",
            "src/lib.rs",
            "fn f() -> u8 { 8 }\n#[test]\nfn t() { assert!(f() == 7); }\n",
        ),
    ],
)
def test_tests_inside_a_source_file_are_restored(command, path, text):
    row = {"judge": "patch", "files": {path: text, "Cargo.toml": CARGO}, "test_command": command}
    assert judged(row, replace(path, "7", "8"))["outcome"] == "wrong_answer"
    marked = diff(path, text, "\ufeff" + text.replace("7", "8"))
    assert judged(row, marked)["outcome"] == "wrong_answer"
    assert judged(row, replace(path, "8", "7"))["outcome"] == "passed"


def searching(text, *others):
    return diff(SOURCE, BUGGY, SEARCH.format(text=text.encode()[::-1], others=[*map(str, others)]))


def test_neither_the_history_nor_a_later_task_is_in_reach(tmp_path, box):
    commit, clone = swe_row(tmp_path)["base_commit"], tmp_path / "repos/calc"
    assert (commit_snapshot(str(clone), "HEAD") / SOURCE).read_text() == FIXED
    row = ROW | {"files": {}, "project": str(clone), "commit": commit}
    assert judged(row, searching("test_always_broken"), box)["outcome"] == "passed"
    assert (
        judged(row, searching(FIXED, clone, snapshots_folder()), box)["outcome"] == "wrong_answer"
    )


def test_the_code_before_a_mutation_is_not_even_in_byte_code(box):
    original = f"{FIXED}NOTE = 'only in the original'\n"
    files = FILES | {SOURCE: original, "large.py": "A = 'comp' 'iled'\n" + "#\n" * 160_000}
    row = ROW | {"files": files, "setup_patch": diff(SOURCE, original, BUGGY)}
    assert judged(row, searching("\x08compiled"), box)["outcome"] == "passed"
    assert judged(row, searching("only in the original"), box)["outcome"] == "wrong_answer"


def test_without_a_reference_a_failing_test_cannot_be_made_to_vanish():
    files = {SOURCE: BUGGY, "test_a.py": NEW_TESTS, "test_b.py": "def test_other(): pass"}
    row = {"judge": "patch", "files": files, "test_command": "pytest"}
    skipping = diff(SOURCE, BUGGY, "import pytest\npytest.skip(allow_module_level=True)\n")
    assert "test_different was skipped" in judged(row, skipping)["diagnostics"]
    assert judged(row, FIX)["outcome"] == "passed"
