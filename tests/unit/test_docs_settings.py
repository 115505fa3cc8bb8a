"""The settings, configurations, recipes and data sets that the pages name are the real ones."""

import re

import pytest

from haloforge.config import RECIPES, Settings, by_dotted_name, load_settings
from haloforge.raft.derived import raft_sampling
from haloforge.train.objectives import Grpo, find_objective
from tests.support.paths import ROOT

DOCS = ROOT / "docs"
KNOWN = set(by_dotted_name(Settings().model_dump()))


def blocks(page, language):
    return re.findall(rf"```{language}\n(.*?)```", (DOCS / page).read_text(), re.S)


def translations():
    """The code spans in the column `haloforge` of the three tables of settings."""
    text = (DOCS / "trl-verl.md").read_text()
    tables = re.findall(r"^\|.*\| haloforge \| note \|\n\|[-|]+\n((?:\|.*\n)+)", text, re.M)
    assert len(tables) == 3
    cells = [row.split("|")[3] for table in tables for row in table.splitlines()]
    assert all("`" in cell for cell in cells)
    return [span for cell in cells for span in re.findall(r"`([^`]+)`", cell)]


def test_the_settings_in_the_tables_for_trl_and_verl_exist():
    assert {span.partition("=")[0] for span in translations()} - KNOWN == set()


def test_the_values_in_those_tables_are_accepted():
    assignments = [span for span in translations() if "=" in span]
    assert assignments
    for assignment in assignments:
        teacher = ["raft.teacher=owner/name"] if assignment.endswith("=distill") else []
        load_settings(assignments=[assignment, *teacher])


@pytest.mark.parametrize("page", ["pipeline.md", "trl-verl.md"])
def test_the_configurations_load(page, tmp_path):
    configurations = blocks(page, "yaml")
    assert configurations
    for text in configurations:
        (tmp_path / "my.yaml").write_text(text)
        raft_sampling(load_settings(tmp_path / "my.yaml"))  # refuses what the objective cannot use


def test_the_custom_objective_loads_and_overrides_only_what_exists(tmp_path):
    [source] = [block for block in blocks("trl-verl.md", "python") if "class Dapo" in block]
    (tmp_path / "dapo.py").write_text(source)
    objective = find_objective(f"{tmp_path / 'dapo.py'}:Dapo")
    overridden = {name for name in vars(objective) if not name.startswith("_")}
    assert overridden == {"clip", "share"} and overridden <= set(dir(Grpo))


def test_every_recipe_is_listed():
    listed = re.findall(r"^\| \[`recipe/([\w-]+)`\]", (DOCS / "pipeline.md").read_text(), re.M)
    assert sorted(listed) == sorted(path.stem for path in RECIPES.glob("*.yaml"))


def test_every_data_set_is_listed():
    text = (DOCS / "data.md").read_text()
    names = [path.stem for path in (ROOT / "haloforge" / "data" / "catalogue").glob("*.yaml")]
    assert names and [name for name in names if f"\n| `{name}` |" not in text] == []
