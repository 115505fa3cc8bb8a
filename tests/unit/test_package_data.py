"""What is installed has the files that a checkout has."""

import os
import subprocess
import sys
import tomllib

from tests.support.paths import ROOT


def test_every_file_that_is_no_module_is_part_of_the_package():
    tool = tomllib.loads((ROOT / "pyproject.toml").read_text())["tool"]["setuptools"]
    shipped = {
        path
        for package, patterns in tool["package-data"].items()
        for pattern in patterns
        for path in ROOT.joinpath(*package.split(".")).glob(pattern)
    }
    there = {path for path in (ROOT / "haloforge").rglob("*") if path.is_file()}
    data = {path for path in there if path.suffix not in {".py", ".pyc", ".md"}}
    assert len(data) > 50
    assert data - shipped == set()


def test_a_script_beside_a_folder_of_its_name_finds_the_package(tmp_path):
    """As beside a checkout, whose folder is called so."""
    (tmp_path / "haloforge").mkdir()
    (script := tmp_path / "mine.py").write_text("import haloforge; haloforge.verify")
    subprocess.run([sys.executable, script], check=True, env={"PATH": os.defpath})
