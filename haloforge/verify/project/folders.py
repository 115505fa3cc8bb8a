"""Takes a snapshot of a project's folder, without what is built, ignored or secret."""

import os
import re
import subprocess
import tempfile
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, suppress
from hashlib import sha256
from pathlib import Path

from haloforge.errors import InputError
from haloforge.schema import digest_of
from haloforge.verify.mirrors import is_personal
from haloforge.verify.project.archives import is_archive, unpacked
from haloforge.verify.snapshots import (
    PROJECTS,
    is_snapshot,
    snapshot,
)

MAX_FILES, MAX_MB = 10_000, 100
"""Every run of the tests gets its own copy of the project, in memory."""
_LEFT_OUT = re.compile(
    r"\.(?:git|hg|svn|tox|nox|venv|gradle|idea|ssh|aws|\w+_cache)|__pycache__|node_modules"
    r"|.*\.py[co]|.*\.env|\.env(?:rc|[.-].*)|\.(?:netrc|npmrc|pypirc|git-credentials)"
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
_VERSION_FILE = re.compile(r"_*version_*\.py")
"""Build tools write it, so Git ignores it, but the package does not import without it."""


def project_snapshot(location: str) -> Path:
    """The snapshot of the folder at `location`. Raises InputError for one that is missing, too
    large, or has a link to a file outside of it."""
    if is_snapshot(location):
        return Path(location)
    with project_folder(location) as folder:
        names = project_files(folder)
        for path in (folder / name for name in names):
            if not path.resolve().is_relative_to(folder):
                raise InputError(
                    f"{path}: a link to a file outside of the project; copy that instead"
                )
        return snapshot_of({name: (folder / name).read_bytes() for name in names})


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


def snapshot_of(files: Mapping[str, bytes]) -> Path:
    """The snapshot of a project with these files."""

    def write(folder: Path) -> None:
        for name, content in files.items():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_bytes(content)

    parts = (part for name in sorted(files) for part in (name, sha256(files[name]).hexdigest()))
    return snapshot(PROJECTS, digest_of(parts), write)


def project_files(folder: Path, unwanted: Callable[[Path], bool] = lambda _: False) -> list[str]:
    """The files that belong into a snapshot of `folder`, without `unwanted` files and folders.
    Raises InputError if they are too many or too large."""
    names, size = [], 0
    for name in _listed(folder, unwanted):
        if (path := folder / name).is_file() and not (unwanted(path) or _is_private_key(path)):
            names.append(name)
            size += path.stat().st_size
        if len(names) > MAX_FILES or size > MAX_MB * 2**20:
            raise InputError(
                f"{folder}: a project may have {MAX_FILES:,} files and {MAX_MB} MB; add what its "
                "tests do not need to .gitignore"
            )
    return names


def _listed(folder: Path, unwanted: Callable[[Path], bool]) -> Iterator[str]:
    ignored = _ignored_by_git(folder)
    for inner, folders, files in os.walk(folder):
        built = {each for name in files for each in _BUILT.get(name, ())}
        above = Path(inner).relative_to(folder)
        folders[:] = [
            name
            for name in folders
            if not (_LEFT_OUT.fullmatch(name) or name in built or f"{above / name}/" in ignored)
            and not (Path(inner, name, "pyvenv.cfg").exists() or unwanted(Path(inner, name)))
        ]
        names = (str(above / name) for name in files if not _LEFT_OUT.fullmatch(name))
        yield from (n for n in names if n not in ignored or _VERSION_FILE.fullmatch(Path(n).name))


def _is_private_key(path: Path) -> bool:
    if path.stat().st_size > _KEY_BYTES:
        return False
    return _PRIVATE_KEY.search(path.read_bytes()) is not None


def _ignored_by_git(folder: Path) -> set[str]:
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
