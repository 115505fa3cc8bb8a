"""The table of attacks matches the suites, and docs/sandbox.md has each kind."""

from tests.support.attacking import Row
from tests.support.attacks import (
    compiling,
    functions,
    grading,
    host,
    objects,
    patches,
    permissions,
    projects,
    resources,
    warnings,
    workspaces,
)
from tests.support.paths import ROOT

SUITES = (
    host,
    resources,
    compiling,
    warnings,
    grading,
    functions,
    objects,
    projects,
    patches,
    permissions,
    workspaces,
)
"""Each has its rows as `TABLE`."""
HEADER = Row("Kind", "Attack", "First defence", "Second defence")


def rows(text):
    """The rows of the table that begins with HEADER."""
    lines = [
        Row(*(cell.strip() for cell in line.strip("|").split("|")))
        for line in text.splitlines()
        if line.count("|") == len(HEADER) + 1
    ]
    return lines[lines.index(HEADER) + 2 :]


def test_the_table_names_every_attack():
    attacks = [row for suite in SUITES for row in suite.TABLE]
    page = (ROOT / "tests/support/attacks/README.md").read_text()
    assert rows(page) == attacks
    assert len({row.name for row in attacks}) == len(attacks)
    assert all(row.first and row.second for row in attacks)


def test_the_sandbox_page_has_a_row_for_each_kind():
    page = (ROOT / "docs" / "sandbox.md").read_text()
    kinds = {row.kind for suite in SUITES for row in suite.TABLE}
    assert [kind for kind in kinds if f"\n| {kind} |" not in page] == []
