"""Decides which files of a folder are uploaded with a job.

Ray keeps an upload on the cluster, where other users and the model's programs may read it. So a
project's folder gives only the files of its snapshot, and no other folder gives its secrets.
"""

from collections.abc import Collection, Iterator, Sequence
from pathlib import Path

from haloforge.verify.project.folders import Listing, is_secret

_SKIPPED_FOLDERS = {"__pycache__", ".mypy_cache", ".ruff_cache", ".pytest_cache", ".git"}


def files_to_upload(
    path: Path, projects: Collection[Path] = (), keep: Sequence[str] = ()
) -> Iterator[Path]:
    """Yields the files at or below `path` that a job gets. A file that the user named is always
    among them.

    `projects` are the folders that hold projects, and `keep` has patterns of their paths to include
    although a snapshot would leave them out. Git's rules do not apply to other folders, because Git
    usually ignores the weights and data for which they were named.
    """
    if path.is_file():
        yield path
    elif path in projects:
        yield from _project_files(path, keep)
    elif path.is_dir():
        for entry in sorted(path.iterdir()):
            is_link_to_folder = entry.is_symlink() and entry.is_dir()
            if entry.name in _SKIPPED_FOLDERS or is_link_to_folder:
                continue
            if not (is_secret(entry) or is_secret(entry.resolve())):
                yield from files_to_upload(entry, projects, keep)


def _project_files(folder: Path, keep: Sequence[str]) -> Iterator[Path]:
    listing = Listing(folder, keep=keep)
    files = [folder / name for name in listing.files]
    yield from files
    # Ray unpacks no links, so a link to one of the project's folders becomes a copy of it.
    for name in listing.links:
        link = folder / name
        target = folder / link.resolve().relative_to(folder.resolve())
        yield from (link / file.relative_to(target) for file in files if target in file.parents)
