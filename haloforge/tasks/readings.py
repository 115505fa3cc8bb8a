"""Stores what a run read from its data files, so that a later version can resume the run.

A run resumes only if its problems and conversations are unchanged, but a later version may convert
the same file differently. That version therefore takes the stored rows, as long as the file has the
same bytes. The version that stored them reads the file again, and so also notices changes to the
projects and databases that the file names.
"""

import hashlib
from collections.abc import Iterable, Sequence
from functools import cache, lru_cache
from pathlib import Path

import pyarrow as pa

from haloforge.files.versions import FileVersion
from haloforge.store.layout import INPUTS
from haloforge.store.run import atomic_run_file
from haloforge.system.digests import digest, source_digest

_ENDING = ".jsonl.zst"


class Reading:
    """The rows of the file or bundled set `source`, as they are read with these `options`. `runs`
    are the folders in which they, or their stages, may have stored them."""

    def __init__(self, source: str, options: object, runs: Sequence[Path]) -> None:
        self._path = Path(source)
        self._options = options
        self._runs = runs

    def by_other_version(self) -> Path | None:
        """Returns the file in which another version has stored the rows, if there is one."""
        stored = self.stored()
        return stored if stored and f".{reader_digest()}." not in stored.name else None

    def store(self, run: Path, rows: Iterable[str], has_paths: bool = False) -> None:
        """Writes `rows` to the folder `run`, unless they are stored already. Rows that hold
        absolute paths are valid only while the file stays in its folder."""
        if Reading(str(self._path), self._options, [run, *self._runs]).stored():
            return
        (run / INPUTS).mkdir(exist_ok=True)
        name = f"{self._key(has_paths)}.{reader_digest()}{_ENDING}"
        with atomic_run_file(run / INPUTS / name) as file:
            # Each batch is a zstd frame of its own, because a stream would close the file.
            batch = bytearray()
            for row in rows:
                batch += f"{row}\n".encode()
                if len(batch) > 2**22:
                    file.write(pa.compress(batch, "zstd"))
                    batch.clear()
            file.write(pa.compress(batch, "zstd"))

    def stored(self) -> Path | None:
        """Returns the file in which any version has stored the rows, if there is one."""
        levels = ("", "*/", "*/*/")
        patterns = [f"{level}{INPUTS}/*{_ENDING}" for level in levels]
        files = [file for run in self._runs for pattern in patterns for file in run.glob(pattern)]
        keys = {self._key(True), self._key(False)} if files else ()
        return next((file for file in files if file.name.partition(".")[0] in keys), None)

    def _key(self, has_paths: bool) -> str:
        path = self._path
        content = _content_digest(FileVersion.of(path)) if path.is_file() else str(path)
        return digest(content, self._options, path.absolute().parent if has_paths else "")


@lru_cache(maxsize=8)
def _content_digest(version: FileVersion) -> str:
    with version.path.open("rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()


@cache
def reader_digest() -> str:
    """Returns a digest of the code that turns files into problems and conversations."""
    return source_digest("files", "languages", "schema", "tasks")
