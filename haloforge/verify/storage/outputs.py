"""The files that a sandbox gets from a build cache."""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from pathlib import Path

from haloforge.sandbox.box_files import ARCHIVE, TREE
from haloforge.sandbox.limits import MIB, BoxLimits
from haloforge.verify.storage.trees import Entry, packed

_PAGE = 4096  # a file's last page is partly empty


@dataclass(frozen=True)
class CachedOutputs:
    """What one run gets from a cache. `times` also has the sources that have not changed."""

    archive: Path | None = None
    entries: Mapping[str, Entry] = field(default_factory=dict)
    times: Mapping[str, int] = field(default_factory=dict)

    def with_room(self, limits: BoxLimits) -> BoxLimits:
        """`limits` with room for these outputs."""
        size = sum(each[1] + _PAGE for each in self.entries.values() if isinstance(each, tuple))
        files = limits.files + len(self.entries)
        return replace(limits, file_mb=limits.file_mb + size // MIB, files=files)

    def below(self, folder: str) -> "CachedOutputs":
        """The same outputs for a project in this folder."""
        entries = {f"{folder}/{path}": entry for path, entry in self.entries.items()}
        times = {f"{folder}/{path}": time for path, time in self.times.items()}
        return replace(self, entries=entries, times=times)

    @contextmanager
    def with_files(self, tree: Mapping[str, bytes | str]) -> Iterator[dict[str, bytes | int]]:
        """The files of a sandbox in which the outputs and this tree are writable."""
        files: dict[str, bytes | int] = {TREE: packed({**self.entries, **tree}, self.times)}
        if self.archive is None:
            yield files
        else:
            with self.archive.open("rb") as archive:
                yield {**files, ARCHIVE: archive.fileno()}


NO_OUTPUTS = CachedOutputs()
