"""The copy of a project that its problems keep, so that they outlive changes to it."""

import re
import tarfile
import zipfile
from pathlib import Path, PurePosixPath

from haloforge.data.mine import python
from haloforge.store.layout import IDENTITY, INFO_FILE
from haloforge.store.outputs import sidecar_path
from haloforge.verify.project.folders import project_files, project_folder

_ARCHIVE = re.compile(r".*\.(?:whl|egg|zip|pyz|tgz|tar(?:\.\w+)?)")


def frozen_files(location: str) -> dict[str, bytes]:
    """The files of the project in a folder or an archive, without those that could give a solution
    away: what haloforge wrote there, packed copies of its code, and links out of it."""
    with project_folder(location) as folder:

        def is_ours(path: Path) -> bool:
            if path.is_dir():
                return (path / INFO_FILE).exists() or (path / IDENTITY).exists()
            is_sidecar = path.name.endswith((".jsonl.meta.json", ".tar.gz.meta.json"))
            return is_sidecar or sidecar_path(path).exists()

        names = project_files(folder, is_ours)
        code = {PurePosixPath(name).name for name in names if name.endswith(python.SUFFIX)}
        files = {
            name: (folder / name).read_bytes()
            for name in names
            if (folder / name).resolve().is_relative_to(folder) and not _packs(folder / name, code)
        }
    return files | python.support_files(files)


def _packs(path: Path, names: set[str]) -> bool:
    """Whether `path` is an archive with a file of one of these names."""
    if not _ARCHIVE.fullmatch(path.name):
        return False
    try:
        if zipfile.is_zipfile(path):
            with zipfile.ZipFile(path) as zipped:
                members = zipped.namelist()
        else:
            with tarfile.open(path) as archive:
                members = archive.getnames()
    except (tarfile.TarError, zipfile.BadZipFile, EOFError, OSError):  # tests have broken ones
        return False
    return any(PurePosixPath(member).name in names for member in members)
