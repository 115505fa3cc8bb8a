"""What the releases had and stored, which `tests/released` holds in a folder for each commit."""

import shutil

from tests.support.paths import ROOT

RELEASES = ("445cfa7", "68552e3f")
FOLDER = ROOT / "tests" / "released"
PLACEHOLDER = "RELEASED"
"""Stands for the folder in which the runs were made."""


def recorded(release, name):
    """The lines of a file that `tests/tools/record_release.py` wrote."""
    return (FOLDER / release / name).read_text().splitlines()


def restore(release, folder):
    """Copies the runs of a release into `folder`, as if they had been made there."""
    shutil.copytree(FOLDER / release, folder, dirs_exist_ok=True, symlinks=True)
    for path in [*folder.rglob("haloforge.json"), *folder.rglob("*.yaml")]:
        path.write_text(path.read_text().replace(PLACEHOLDER, str(folder)))
    return folder
