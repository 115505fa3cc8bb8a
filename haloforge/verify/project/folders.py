"""Takes a snapshot of a project's folder, without what is built, ignored or secret."""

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

MAX_FILES, MAX_MB = 10_000, 100
"""Every run of the tests gets its own copy of the project, in memory."""
KEEP_FILE = ".haloforge-keep"
"""A project's file with patterns of paths to keep in its snapshot, one in each line."""
SECRET, IGNORED, BUILT = "may be secret", "ignored by Git", "built or installed"
OUTSIDE, UNWANTED = "link out of the project", "may hold solutions"
_NEVER = re.compile(r"\.(?:git|hg|svn|\w+_cache)|__pycache__|.*\.py[co]")
_INSTALLED = re.compile(r"\.(?:tox|nox|venv|gradle|idea)|node_modules")
_SECRET = re.compile(
    r".*\.env|\.env(?:rc|[.-].*)|\.(?:ssh|aws|netrc|npmrc|pypirc|git-credentials)"
    r"|id_(?:rsa|dsa|ecdsa|ed25519)|.*\.(?:pem|key|p12|pfx|jks|keystore)"
    r"|\.?(?:secrets?|credentials)\.(?:json|ya?ml|toml|ini|txt)"
)
_PRIVATE_KEY = re.compile(rb"-----BEGIN [A-Z ]*PRIVATE KEY[A-Z ]*-----(?:\s|\\n)+\w")
_KEY_BYTES = 2**14
_BUILT: dict[str, tuple[str, ...]] = {
    **dict.fromkeys(("Cargo.toml", "pom.xml"), ("target",)),
    **dict.fromkeys(("setup.py", "pyproject.toml"), ("build", "dist", "htmlcov")),
    "build.gradle": ("build",),
}
"""The folders that a build leaves beside each of these files. They may hold the solution."""
VERSION_FILE = re.compile(r"_*version_*\.py")
"""Build tools write it, so Git ignores it, but the package does not import without it."""


def project_snapshot(location: str) -> Path:
    """The snapshot of the folder at `location`. Raises InputError for one that is missing, too
    large, or has a link to a file outside of it."""
    if is_snapshot(location):
        return Path(location)
    with project_folder(location) as folder:
        listing = Listing(folder)
        for name, reason in listing.left_out.items():
            if reason == OUTSIDE and (folder / name).is_file():
                raise InputError(
                    f"{folder / name}: a link to a file outside of the project; copy that instead"
                )
        return snapshot_of(listing.tree())


def archive_snapshot(archive: str) -> Path:
    """As `project_snapshot`, but a process reads an archive again only if it has changed."""
    path = Path(archive)
    is_local = is_archive(archive) and path.is_file()
    return _unpacked(archive, path.stat().st_mtime_ns if is_local else 0)


@functools.lru_cache(maxsize=64)
def _unpacked(archive: str, changed: int) -> Path:
    return project_snapshot(archive)


@contextmanager
def project_folder(location: str) -> Iterator[Path]:
    """The folder at `location`, or a temporary one with the content of the archive there. Raises
    InputError."""
    if is_archive(location) and not Path(location).is_dir():
        with unpacked(location, MAX_FILES, MAX_MB) as folder:
            yield folder
        return
    folder = Path(location).resolve()
    if not folder.is_dir() or is_personal(folder):
        raise InputError(f"expected a project's folder or its .tar.gz archive, not {location}")
    yield folder


def snapshot_of(files: Mapping[str, bytes | str]) -> Path:
    """The snapshot of a project with these files and links."""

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
    """The files that belong into a snapshot of `folder`, without `unwanted` files and folders.
    Raises InputError if they are too many or too large."""
    return Listing(folder, unwanted).files


class Listing:
    """The `files` and `links` of a project's snapshot, and the reason for each file or folder that
    is `left_out`. Paths that match a pattern in `keep` stay, unless they are `unwanted`. Raises
    InputError if the files are too many or too large."""

    def __init__(
        self,
        folder: Path,
        unwanted: Callable[[Path], bool] = lambda _: False,
        keep: Sequence[str] = (),
    ) -> None:
        self._folder, self._unwanted = folder.resolve(), unwanted
        self._ignored, self._size = ignored_by_git(folder), 0
        if (folder / KEEP_FILE).is_file():
            keep = [*keep, *(folder / KEEP_FILE).read_text("utf-8-sig", "replace").splitlines()]
        self._keep = [pattern.strip().removeprefix("./").rstrip("/") for pattern in keep]
        self.files: list[str] = []
        self.links: dict[str, str] = {}
        self.left_out: dict[str, str] = {}
        self._add(self._folder)

    def tree(self) -> Tree:
        return {**{name: (self._folder / name).read_bytes() for name in self.files}, **self.links}

    def _add(self, folder: Path, inherited: str = "") -> None:
        entries = sorted(path for path in folder.iterdir() if not _NEVER.fullmatch(path.name))
        built = {each for path in entries for each in _BUILT.get(path.name, ())}
        for path in entries:
            name, real = str(path.relative_to(self._folder)), Path(os.path.realpath(path))
            is_kept = any(fnmatchcase(name, k) or fnmatchcase(name, f"{k}/*") for k in self._keep)
            reason = "" if is_kept else inherited or self._reason(path, name, built)
            is_folder = path.is_dir() and not path.is_symlink()
            if reason and not (is_folder and any(k.startswith(f"{name}/") for k in self._keep)):
                self.left_out[name] = reason
            elif not real.is_relative_to(self._folder):
                self.left_out[name] = OUTSIDE
            elif self._unwanted(path):
                self.left_out[name] = UNWANTED
            elif is_folder:
                self._add(path, reason)
            elif path.is_file():
                self.files.append(name)
                self._size += path.stat().st_size
            elif path.is_symlink():
                self.links[name] = os.path.relpath(real, folder)
            if len(self.files) + len(self.links) > MAX_FILES or self._size > MAX_MB * 2**20:
                raise InputError(
                    f"{self._folder}: a project may have {MAX_FILES:,} files and {MAX_MB} MB; add "
                    "what its tests do not need to .gitignore"
                )

    def _reason(self, path: Path, name: str, built: set[str]) -> str:
        if {name, f"{name}/"} & self._ignored and not VERSION_FILE.fullmatch(path.name):
            return IGNORED
        is_built = path.name in built or os.access(path / "CMakeCache.txt", os.F_OK)
        if is_installed(path) or (is_built and path.is_dir()):
            return BUILT
        is_secret = _SECRET.fullmatch(path.name) or (path.is_file() and _is_private_key(path))
        return SECRET if is_secret else ""


def is_installed(path: Path) -> bool:
    """Whether a folder holds a tool's installations, such as a virtual environment."""
    return bool(_INSTALLED.fullmatch(path.name)) or os.access(path / "pyvenv.cfg", os.F_OK)


def _is_private_key(path: Path) -> bool:
    if path.stat().st_size > _KEY_BYTES:
        return False
    return _PRIVATE_KEY.search(path.read_bytes()) is not None


def ignored_by_git(folder: Path) -> set[str]:
    """Files, and folders with a slash at their end, that the project's repository ignores. Without
    a repository its .gitignore files decide."""
    if (folder / ".git").exists():
        return _git_ignores(folder)
    if any((each / ".git").exists() for each in folder.parents):
        with suppress(InputError):  # git fails in a folder that it ignores as a whole
            if "./" not in (ignored := _git_ignores(folder)):
                return ignored
    if not (folder / ".gitignore").exists():
        return set()
    with tempfile.TemporaryDirectory() as empty:
        for name in ("objects", "refs"):
            Path(empty, name).mkdir()
        Path(empty, "HEAD").write_text("ref: refs/heads/main\n")
        return _git_ignores(folder, f"--git-dir={empty}", "--work-tree=.")


def _git_ignores(folder: Path, *where: str) -> set[str]:
    options = ["-z", "--others", "--ignored", "--exclude-standard", "--directory"]
    try:
        command = ["git", *where, "-c", "core.fsmonitor=false", "ls-files", *options]
        listed = subprocess.run(command, cwd=folder, capture_output=True, check=True).stdout
    except (OSError, subprocess.CalledProcessError) as error:
        reason = os.fsdecode(getattr(error, "stderr", b"")).partition("\n")[0] or error
        raise InputError(f"{folder}: git cannot say which files are ignored ({reason})") from None
    return set(os.fsdecode(listed).split("\0"))
