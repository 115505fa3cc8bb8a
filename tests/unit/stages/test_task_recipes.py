"""Recipes of tasks are read without running their shell commands."""

import random
import shlex
from datetime import date

import pytest

from haloforge.environments.task_sets.pythons import current_python
from haloforge.environments.task_sets.recipes import as_requirement, recipe_for
from haloforge.environments.task_sets.shell import Installs, edit_files, simple_commands
from haloforge.errors import InputError
from haloforge.files.rows import Row


def test_what_the_commands_install():
    found = Installs.of(
        [
            "apt-get update && DEBIAN_FRONTEND=noninteractive apt-get install -y graphviz gcc",
            "python -m pip install -v --no-build-isolation -e .[test,dev]; hash -r",
            "pip install -i https://example.org 'a>=1' -r more.txt || pip install instead",
            "echo 'pip install unmatched",
        ]
    )
    assert found == Installs(["a>=1", "-r more.txt"], ["test", "dev"], False, ["graphviz", "gcc"])


@pytest.mark.parametrize("seed", range(20))
def test_quoted_words_and_operators_are_read_back(seed):
    chance = random.Random(seed)

    def word():
        return "a" + "".join(chance.choices(" '\"\\#$&|;<>=[]*é", k=chance.randrange(6)))

    commands = [
        (chance.choice([";", "&&", "||"]) if at else ";", [word() for _ in range(1 + at % 3)])
        for at in range(5)
    ]
    line = " ".join(f"{operator} {shlex.join(words)}" for operator, words in commands)
    assert [*simple_commands(line[1:])] == commands


def test_only_edits_of_the_project_s_own_files_are_run(tmp_path):
    (project := tmp_path / "project").mkdir()
    (project / "setup.py").write_text("a>=2 b c\n")
    (outside := tmp_path / "outside").write_text("a\n")
    (project / "link").symlink_to(outside)
    commands = [
        "grep -q 'a>=2' setup.py && sed -i 's/a>=2/a==2/' setup.py || sed -i 's/a/x/' setup.py",
        "grep -q 'b>=2' setup.py && sed -i 's/b/x/' setup.py || sed -i 's/b/b<3/' setup.py",
        f"sed -i s/a/x/ {outside}; sed -i s/a/x/ link; sed -i s/a/x/ ../outside; rm setup.py",
        f"sed -i 'w {outside}' setup.py; sed -i '1e touch made' setup.py",
    ]
    edit_files(commands, project)
    assert (project / "setup.py").read_text() == "a==2 b<3 c\n"
    assert outside.read_text() == "a\n" and not (project / "made").exists()


@pytest.mark.parametrize(
    ("given", "wanted"),
    [
        ("numpy=1.21=py39_0", "numpy==1.21.*"),
        ("conda-forge::dask-core", "dask"),
        ("matplotlib-base >=3.1", "matplotlib>=3.1"),
        ("fsspec!=2021.7.0", "fsspec!=2021.7.0"),
        ("nc-time-axis", "nc-time-axis"),
    ],
)
def test_conda_s_packages_as_requirements(given, wanted):
    assert as_requirement(given) == wanted


def test_a_row_s_frozen_libraries_replace_its_other_packages():
    row = {
        "repo": "owner/calc",
        "base_commit": "a",
        "install_config": {"python": "3.7", "pip_packages": ["pytest mock"], "install": None},
    }
    recipe = recipe_for(Row(row, "row"))
    assert (recipe.python, recipe.packages, recipe.as_of) == ("3.7", ("pytest", "mock"), None)
    row["requirements"] = "attrs @ file:///work\n-e git+https://example.org/calc\nsix==1.17.0\n"
    row["environment"] = "dependencies:\n- attrs=22.1.0=py37_0\n- setuptools=65.6.3=py37_0\n"
    recipe = recipe_for(Row(row, "row"))
    assert recipe.packages == ("attrs==22.1.0.*", "six==1.17.0", "setuptools==65.6.3.*")
    assert recipe.is_frozen
    with pytest.raises(
        InputError, match="row: field 'requirements' or 'environment' does not parse"
    ):
        recipe_for(Row(row | {"environment": "a: [\n"}, "row"))


@pytest.mark.parametrize(
    ("day", "allowed", "wanted"),
    [
        ("2022-04-04", ">=3", "3.9"),
        ("2022-08-12", ">=3.8", "3.10"),
        ("2015-01-01", ">=3", "3.6"),
        ("2024-08-01", "<3.11", "3.10"),
        ("2022-01-01", ">=3.10", "3.10"),
    ],
)
def test_the_python_of_a_date(day, allowed, wanted):
    assert current_python(date.fromisoformat(day), allowed) == wanted
