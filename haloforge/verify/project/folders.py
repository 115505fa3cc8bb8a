"""Takes a snapshot of a project's folder, without build outputs, ignored files and secrets.

A snapshot is an immutable copy in haloforge's cache, named by the hash of its content, so that
later edits cannot change a run's tests. In memory, a project is a `Tree`, which maps each path to a
file's bytes, or to a string that is the target of a symbolic link.
"""

import functools
import os
import re
import subprocess
import tempfile
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from fnmatch import fnmatchcase
from hashlib import sha256
from pathlib import Path

from haloforge.errors import InputError
from haloforge.sandbox.mirrors import is_personal
from haloforge.schema import digest_of
from haloforge.verify.project.archives import is_archive, unpacked
from haloforge.verify.storage.snapshots import (
    PROJECTS,
    is_snapshot,
    snapshot,
)
from haloforge.verify.storage.trees import Tree

# A project's size is limited because every test run gets a separate copy of it in memory.
MAX_FILES = 10_000
MAX_MB = 100
KEEP_FILE = ".haloforge-keep"
"""The name of an optional file in a project. Each of its lines is a pattern of paths to keep in the
snapshot, even if they would normally be left out."""
# These are the reasons why a path may be left out of a snapshot.
SECRET = "may be secret"
IGNORED = "ignored by Git"
BUILT = "built or installed"
OUTSIDE = "link out of the project"
UNWANTED = "may hold solutions"
_ALWAYS_SKIPPED = re.compile(r"\.(?:git|hg|svn|\w+_cache)|__pycache__|.*\.py[co]")
"""Matches the names of version control folders, caches and byte code. No pattern can keep these."""
_INSTALLED_FOLDER = re.compile(r"\.(?:tox|nox|venv|gradle|idea)|node_modules")
_SECRET_NAME = re.compile(
    r".*\.env|\.env(?:rc|[.-].*)"  # Environment files, such as `prod.env` and `.env.local`.
    r"|\.(?:ssh|aws|netrc|npmrc|pypirc|git-credentials)"  # The logins of tools.
    r"|id_(?:rsa|dsa|ecdsa|ed25519)"  # SSH keys.
    r"|.*\.(?:pem|key|p12|pfx|jks|keystore)"  # Other keys and certificates.
    r"|\.?(?:secrets?|credentials)\.(?:json|ya?ml|toml|ini|txt)"
)
"""Matches names that usually hold credentials, such as `.env`, `id_rsa` and `secrets.json`."""
_PRIVATE_KEY = re.compile(rb"-----BEGIN [A-Z ]*PRIVATE KEY[A-Z ]*-----(?:\s|\\n)+\w")
"""Matches the start of a private key in PEM format, even inside a JSON string."""
_MAX_KEY_FILE_BYTES = 2**14
_OUTPUT_FOLDERS: dict[str, tuple[str, ...]] = {
    **dict.fromkeys(("Cargo.toml", "pom.xml"), ("target",)),
    **dict.fromkeys(("setup.py", "pyproject.toml"), ("build", "dist", "htmlcov")),
    "build.gradle": ("build",),
}
"""Maps each build file to the output folders that a build creates next to it. These folders are
left out of snapshots, because they may contain the solution."""
VERSION_FILE = re.compile(r"_*version_*\.py")
"""Matches a generated version file. Git usually ignores such a file, but it is kept because the
package cannot be imported without it."""


def project_snapshot(location: str) -> Path:
    """Returns the snapshot of the project folder or archive at `location`. Raises InputError if the
    project is missing, is too large, or has a link to a file outside of it."""
    if is_snapshot(location):
        return Path(location)
    with project_folder(location) as folder:
        return snapshot_of(checked_listing(folder).tree())


def checked_listing(folder: Path) -> "Listing":
    """Returns the listing of a problem's project. Raises InputError if the project is too large, or
    has a link to a file outside of it."""
    listing = Listing(folder)
    for name, reason in listing.left_out.items():
        if reason == OUTSIDE and (folder / name).is_file():
            raise InputError(
                f"{folder / name}: a link to a file outside of the project is not allowed; "
                "replace the link with a copy of the file"
            )
    return listing


def archive_snapshot(archive: str) -> Path:
    """Returns the snapshot folder of a project's archive. The result is cached in this process, and
    a local archive is read again only if it has changed."""
    path = Path(archive)
    is_local = is_archive(archive) and path.is_file()
    return _cached_snapshot(archive, path.stat().st_mtime_ns if is_local else 0)


@functools.lru_cache(maxsize=64)
def _cached_snapshot(archive: str, mtime_ns: int) -> Path:
    """Returns an archive's snapshot. `mtime_ns` serves only as a key for `lru_cache`, so that a
    changed archive is read again."""
    return project_snapshot(archive)


@contextmanager
def project_folder(location: str) -> Iterator[Path]:
    """Yields the project folder at `location`. An archive is first unpacked into a temporary
    folder. Raises InputError if the location is not a usable folder or archive."""
    if is_archive(location) and not Path(location).is_dir():
        with unpacked(location, MAX_FILES, MAX_MB) as folder:
            yield folder
        return
    folder = Path(location).resolve()
    if not folder.is_dir() or is_personal(folder):
        # The home folder and the folders above it count as personal.
        personal = "is refused because it is your home folder, a folder above it, or ~/.local"
        reason = personal if folder.is_dir() else "is not an existing folder"
        raise InputError(
            f"expected a project's folder or its .tar.gz archive, not {location}, which {reason}"
        )
    yield folder


def snapshot_of(files: Mapping[str, bytes | str]) -> Path:
    """Returns the snapshot folder of a project that consists of these files and links."""

    def write(folder: Path) -> None:
        for name, content in files.items():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            if isinstance(content, str):
                (folder / name).symlink_to(content)
            else:
                (folder / name).write_bytes(content)

    def summary(content: bytes | str) -> str:
        return f"-> {content}" if isinstance(content, str) else sha256(content).hexdigest()

    parts = (part for name in sorted(files) for part in (name, summary(files[name])))
    return snapshot(PROJECTS, digest_of(parts), write)


def project_files(folder: Path, unwanted: Callable[[Path], bool] = lambda _: False) -> list[str]:
    """Returns the files that belong in a snapshot of `folder`, skipping the files and folders for
    which `unwanted` is true. Raises InputError if the files are too many or too large."""
    return Listing(folder, unwanted).files


class Listing:
    """Lists what a snapshot of a project's folder includes and what it leaves out.

    A path that matches a pattern in `keep` is included, unless `unwanted` is true for it. Raises
    InputError if the files are too many or too large.
    """

    def __init__(
        self,
        folder: Path,
        unwanted: Callable[[Path], bool] = lambda _: False,
        keep: Sequence[str] = (),
    ) -> None:
        self._folder = folder.resolve()
        self._unwanted = unwanted
        self._ignored = ignored_by_git(folder)
        self._size = 0
        if (folder / KEEP_FILE).is_file():
            keep = [*keep, *(folder / KEEP_FILE).read_text("utf-8-sig", "replace").splitlines()]
        self._keep = [pattern.strip().removeprefix("./").rstrip("/") for pattern in keep]
        self.files: list[str] = []
        self.links: dict[str, str] = {}
        """The target of each symbolic link that is not copied as a file."""
        self.left_out: dict[str, str] = {}
        """The reason for each file or folder that is left out."""
        self._add_folder(self._folder)

    def tree(self) -> Tree:
        """Reads the listed files, and returns their contents and the links' targets by path."""
        return {**{name: (self._folder / name).read_bytes() for name in self.files}, **self.links}

    def _add_folder(self, folder: Path, parent_reason: str = "") -> None:
        """Lists a folder recursively. A folder that is left out is still entered if a `keep`
        pattern points into it, and `parent_reason` is then the reason for its other entries."""
        entries = sorted(
            path for path in folder.iterdir() if not _ALWAYS_SKIPPED.fullmatch(path.name)
        )
        output_folders = {each for path in entries for each in _OUTPUT_FOLDERS.get(path.name, ())}
        for path in entries:
            name = str(path.relative_to(self._folder))
            real = Path(os.path.realpath(path))
            reason = ""
            if not self._is_kept(name):
                reason = parent_reason or self._reason_to_leave_out(path, name, output_folders)
            is_folder = path.is_dir() and not path.is_symlink()
            holds_kept_paths = is_folder and any(
                pattern.startswith(f"{name}/") for pattern in self._keep
            )
            if reason and not holds_kept_paths:
                self.left_out[name] = reason
            elif not real.is_relative_to(self._folder):
                self.left_out[name] = OUTSIDE
            elif self._unwanted(path):
                self.left_out[name] = UNWANTED
            elif is_folder:
                self._add_folder(path, reason)
            elif path.is_file():
                self.files.append(name)
                self._size += path.stat().st_size
            # A link to a file was copied above, so this one leads to a folder or to nothing.
            elif path.is_symlink():
                self.links[name] = os.path.relpath(real, folder)
            if len(self.files) + len(self.links) > MAX_FILES or self._size > MAX_MB * 2**20:
                raise InputError(
                    f"{self._folder}: a project may have at most {MAX_FILES:,} files and {MAX_MB} "
                    "MB; add the files that its tests do not need to .gitignore"
                )

    def _is_kept(self, name: str) -> bool:
        """Returns whether a `keep` pattern matches this path, or a folder above it."""
        return any(
            fnmatchcase(name, pattern) or fnmatchcase(name, f"{pattern}/*")
            for pattern in self._keep
        )

    def _reason_to_leave_out(self, path: Path, name: str, output_folders: set[str]) -> str:
        """Returns why a path does not belong in the snapshot, or "" if it does."""
        is_ignored = name in self._ignored or f"{name}/" in self._ignored
        if is_ignored and not VERSION_FILE.fullmatch(path.name):
            return IGNORED
        # A CMake build folder may have any name, so it is recognised by its cache file.
        is_built = path.name in output_folders or os.access(path / "CMakeCache.txt", os.F_OK)
        if is_installed(path) or (is_built and path.is_dir()):
            return BUILT
        return SECRET if is_secret(path) else ""


def is_secret(path: Path) -> bool:
    """Returns whether a file or folder is named like one with credentials, or is a private key."""
    return bool(_SECRET_NAME.fullmatch(path.name)) or (path.is_file() and _is_private_key(path))


def is_installed(path: Path) -> bool:
    """Returns whether a folder holds installed packages or a tool's data, as a virtual environment
    does."""
    return bool(_INSTALLED_FOLDER.fullmatch(path.name)) or os.access(path / "pyvenv.cfg", os.F_OK)


def _is_private_key(path: Path) -> bool:
    if path.stat().st_size > _MAX_KEY_FILE_BYTES:
        return False
    return _PRIVATE_KEY.search(path.read_bytes()) is not None


def ignored_by_git(folder: Path) -> set[str]:
    """Returns the paths in `folder` that Git ignores. The paths of folders end with a slash. If
    there is no repository, the folder's .gitignore files are still applied."""
    if (folder / ".git").exists():
        return _git_ignores(folder)
    if any((each / ".git").exists() for each in folder.parents):
        # Git fails in a folder that the enclosing repository ignores entirely.
        with suppress(InputError):
            ignored = _git_ignores(folder)
            if "./" not in ignored:  # This entry would mean that the whole folder is ignored.
                return ignored
    if not (folder / ".gitignore").exists():
        return set()
    # Git applies .gitignore only in a repository, so give it a minimal empty one.
    with tempfile.TemporaryDirectory() as empty:
        for name in ("objects", "refs"):
            Path(empty, name).mkdir()
        Path(empty, "HEAD").write_text("ref: refs/heads/main\n")
        return _git_ignores(folder, f"--git-dir={empty}", "--work-tree=.")


def _git_ignores(folder: Path, *git_options: str) -> set[str]:
    """Runs `git ls-files` for the ignored paths. `core.fsmonitor` is off, because a repository's
    configuration could use it to run any command."""
    options = ["-z", "--others", "--ignored", "--exclude-standard", "--directory"]
    try:
        command = ["git", *git_options, "-c", "core.fsmonitor=false", "ls-files", *options]
        listed = subprocess.run(command, cwd=folder, capture_output=True, check=True).stdout
    except (OSError, subprocess.CalledProcessError) as error:
        reason = os.fsdecode(getattr(error, "stderr", b"")).partition("\n")[0] or error
        raise InputError(
            f"{folder}: git failed to list the ignored files ({reason}); check that Git is "
            "installed, and that `git status` reports no such error there"
        ) from None
    return set(os.fsdecode(listed).split("\0"))
