"""Takes a snapshot of one commit of a Git repository, with its tracked files and without
history.

A snapshot is a folder in haloforge's cache with a fixed copy of a project's files, on which
completions are tested. It is named by a digest, so it is written once and then reused.
"""

import functools
import io
import os
import re
import subprocess
from pathlib import Path

from haloforge.errors import InputError, ResourceError
from haloforge.schema import digest, is_inside
from haloforge.verify.project.archives import add_links, is_archive
from haloforge.verify.project.folders import MAX_FILES, MAX_MB, archive_snapshot
from haloforge.verify.storage.shared_files import link, shared_folder, store
from haloforge.verify.storage.snapshots import PROJECTS, is_snapshot, snapshot

_LINK_MODE = "120000"
"""Git's file mode for a symbolic link."""


def commit_snapshot(repository: str, commit: str) -> Path:
    """Returns the snapshot folder of a commit. `repository` is a folder, or an archive of a bare
    repository. Raises InputError if the commit does not exist or its files exceed the limits."""
    if is_snapshot(repository):
        return Path(repository)
    if is_archive(repository) and not Path(repository).is_dir():
        repository = str(archive_snapshot(repository))
    commit = commit_id(repository, commit)
    return snapshot(PROJECTS, digest(commit), functools.partial(_write_commit, repository, commit))


def is_repository(folder: Path) -> bool:
    """Returns whether `folder` is the top folder of a Git repository, which may be bare."""
    return (folder / ".git").exists() or all((folder / n).exists() for n in ("HEAD", "objects"))


def commit_id(repository: str, name: str) -> str:
    """Resolves a commit, tag or branch name to a full commit id. Raises InputError if it is
    unknown."""
    is_hash = re.fullmatch("[0-9a-f]{8,}", name)
    if is_hash:
        return _resolve(repository, name)
    # A branch or a tag can move, so it is resolved without the cache.
    return _resolve.__wrapped__(repository, name)


@functools.lru_cache(maxsize=4096)
def _resolve(repository: str, name: str) -> str:
    """Asks Git for the full id of the commit `name`."""
    if not is_repository(Path(repository)):
        raise InputError(f"{repository}: expected the top folder of a Git repository")
    request = f"{name}^{{commit}}\n".encode(errors="replace")
    answer = run_git(repository, "cat-file", "--batch-check", given=request).split()
    # For a commit that exists, Git answers "ID commit SIZE".
    if len(answer) != 3 or answer[1] != b"commit":
        raise InputError(
            f"{repository} has no commit {name!r}; run `git fetch` there, with `--unshallow` if "
            "the clone is shallow"
        )
    return answer[0].decode()


def _write_commit(repository: str, commit: str, folder: Path) -> None:
    """Writes a commit's files into `folder`. Each content is stored once in a shared folder under
    its blob id, so that the snapshots of different commits can link to the same file."""
    blobs = {}
    total_bytes = 0
    shared = shared_folder()
    for entry in os.fsdecode(run_git(repository, "ls-tree", "-rlz", commit)).split("\0")[:-1]:
        # An entry has the form "MODE KIND ID SIZE<tab>PATH".
        metadata, _, path = entry.partition("\t")
        mode, kind, blob, length = metadata.split()
        # Submodules are not blobs, so they are left out. So are paths that escape from the folder.
        if kind == "blob" and is_inside(path):
            if not length.isdigit():
                raise InputError(
                    f"{repository} lacks the content of {path} at commit {commit:.12}; use a full "
                    "clone, made without --filter"
                )
            blobs[folder.resolve() / path] = mode, blob
            total_bytes += int(length)
    if len(blobs) > MAX_FILES or total_bytes > MAX_MB * 2**20:
        raise InputError(
            f"{repository}: commit {commit:.12} is too large; a project may have at most "
            f"{MAX_FILES:,} files and {MAX_MB} MB; leave this commit's problems out"
        )
    missing = sorted({blob for _, blob in blobs.values() if not (shared / blob).exists()})
    stream = io.BytesIO(
        run_git(repository, "cat-file", "--batch", given="\n".join(missing).encode())
    )
    for blob in missing:
        # Git prints the line "ID blob SIZE", and then the content and a newline.
        blob_size = int(stream.readline().split()[2])
        content = stream.read(blob_size + 1)[:-1]
        store(shared / blob, content)
    links = {}
    for file, (mode, blob) in blobs.items():
        if mode == _LINK_MODE:
            links[file] = os.fsdecode((shared / blob).read_bytes())
        else:
            file.parent.mkdir(parents=True, exist_ok=True)
            link(shared / blob, file)
    # Symbolic links are created last, and only those whose targets are inside the folder.
    add_links(folder.resolve(), links)


def run_git(repository: str, *words: str, given: bytes = b"") -> bytes:
    """Runs Git with `given` as its standard input, and returns its output. Raises InputError if it
    fails."""
    try:
        process = subprocess.run(
            ["git", "-C", repository, *words], input=given, capture_output=True
        )
    except FileNotFoundError:
        raise ResourceError(
            "Git is needed for problems that have the field 'commit'; run `apt-get install git`"
        ) from None
    if process.returncode:
        reason = os.fsdecode(process.stderr).partition("\n")[0]
        raise InputError(f"{repository}: git {words[0]} failed ({reason})")
    return process.stdout
