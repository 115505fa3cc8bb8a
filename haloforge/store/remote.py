"""Keeps a run folder in object storage, while the driver works on a local copy of it.

Each file is uploaded as soon as it is complete, in the order in which files are written. A manifest
therefore arrives after the data files (shards) that it makes valid, and no rename is needed, which
object storage does not offer. A folder that is valid only as a whole, such as an adapter, holds the
marker file PARTIAL until all its files have arrived. A resumed run first makes the local copy match
the storage, and so discards whatever was never uploaded.

Failed requests are retried for a while (`bucket.py`), except for uploads of logs and the report,
which a run does not need. Those files are kept locally until they are uploaded, even across a
restart.

Only one driver at a time may work on a run. It holds the run's lease, a file in the storage that it
keeps renewing. `Lease.check` raises an error if another driver has taken the lease over. With
`at_once`, it reads the stored lease instead of trusting the last renewal.
"""

import json
import re
import threading
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, nullcontext, suppress
from functools import partial
from io import BytesIO
from pathlib import Path

import pyarrow.fs as pafs

from haloforge.errors import InputError
from haloforge.schema import digest
from haloforge.store.atomic import replacing
from haloforge.store.bucket import Bucket
from haloforge.store.cache import cache_folder, creating_cache_entry
from haloforge.store.layout import CORRUPT, IDENTITY, LOGS, OPTIMIZER, REPORT, SECONDS, TENSORBOARD
from haloforge.store.lease import LEASE, Lease
from haloforge.store.storage import filesystem, require_persistent_output, split_address_options

PARTIAL = ".partial"
INDEX = ".remote.json"
"""The file, in the local copy, that records the size and time of each stored file."""
_NEVER_UPLOADED = (INDEX, ".lock")
_RUN_MARKERS = (IDENTITY, IDENTITY + CORRUPT, SECONDS)
"""A folder in object storage is recognised as a run if one of these files is at its top."""
_ARCHIVED = re.compile(r"\.old-\d+(?=/)")  # Matches the suffix of an archived folder in a path.
_OPTIONAL = (LOGS, TENSORBOARD, REPORT)  # A run continues even if these outputs fail to upload.
# A stored file's size in bytes and its modification time in whole seconds.
_Stamp = list[int]

_remotes: dict[Path, "Remote"] = {}
"""The stored runs that this process has opened, by the folder of their local copy."""


def run_folder(place: str | Path, of_benchmarks: bool = False) -> Path:
    """Returns the local folder in which to work on the run at `place`.

    For a local path, this is the path itself. For an address in object storage, it is an up-to-date
    local copy, and this process takes the run's lease. Raises InputError if another driver is using
    the run or if the address holds something other than a run, and InfraError if the storage does
    not respond. With `of_benchmarks`, the address may hold a subfolder for each model or suite.
    """
    if "://" not in str(place):
        require_persistent_output(place)
        return Path(place).expanduser()
    uri, options = split_address_options(str(place))
    folder = (cache_folder() / "runs" / digest(uri, options)).resolve()
    if folder not in _remotes:
        remote = Remote(f"{uri}{options}", folder)
        remote.check_ours(of_benchmarks)
        remote.lease.take()
        try:
            remote.pull()
        except BaseException:
            remote.lease.leave()  # A lease that stayed taken would block the next attempt.
            raise
        _remotes[folder] = remote
    return folder


@contextmanager
def releasing_new_leases() -> Iterator[None]:
    """Releases, when the block ends, the leases that were taken inside it.

    Any process that opens such a run again, including this one, starts from the stored files.
    """
    before = {*_remotes}
    try:
        yield
    finally:
        for folder in _remotes.keys() - before:
            _remotes.pop(folder).lease.leave()


def upload_if_remote(path: Path) -> None:
    """Uploads the file `path` if its run is in object storage. Call it once the file is
    complete."""
    if remote := _remote_of(path):
        remote.push(path)


def upload_logs_if_remote(folder: Path, last: bool = False) -> None:
    """Uploads the changed logs or training curves in `folder` if its run is in object storage.

    Failed uploads are retried only if `last` is set.
    """
    if remote := _remote_of(folder):
        remote.push_logs(folder, last)


def delete_if_remote(path: Path) -> None:
    """Deletes the copy of `path` in object storage, if any. Call it after deleting `path`."""
    if remote := _remote_of(path):
        remote.remove(path)


def rename_if_remote(path: Path, target: Path) -> None:
    """Repeats the local renaming of a file or folder in object storage.

    `path` and `target` may be in different runs. Nothing happens for purely local runs.
    """
    if target.is_dir():
        upload_folder_if_remote(target)
    else:
        upload_if_remote(target)
    delete_if_remote(path)


def upload_folder_if_remote(folder: Path) -> None:
    """Uploads the complete `folder` as one unit, if its run is in object storage."""
    if remote := _remote_of(folder):
        remote.push_folder(folder)


def archive_stored(folder: Path) -> str | None:
    """Archives the run's files in object storage, and returns their new address.

    Returns None if `folder` is not the local copy of a run in object storage.
    """
    remote = _remotes.get(folder.resolve())
    return remote.archive() if remote else None


def checkpoints_of(path: Path) -> str | None:
    """Returns the object storage address for the checkpoints of the training in `path`.

    The address is outside the run's folder, because checkpoints need no local copy. Returns None
    for a local run.
    """
    remote = _remote_of(path)
    return remote.beside(path, "checkpoints") if remote else None


def address_of(path: Path) -> str | None:
    """Returns the address of `path` in object storage, or None if it is not part of a stored
    run."""
    remote = _remote_of(path)
    return remote.address(path) if remote else None


def tag_of(path: Path) -> str:
    """Returns a file name suffix that is unique to this driver, if `path` is in object storage.

    The suffix is empty for a local run, because a lock keeps other drivers out of it.
    """
    remote = _remote_of(path)
    return f"-{remote.lease.tag}" if remote else ""


def displayed_location(path: str | Path) -> str:
    """Returns the name to show the user for `path`: its object storage address if it has one."""
    return address_of(Path(path)) or str(path)


def _remote_of(path: Path) -> "Remote | None":
    """Returns the stored run whose local copy contains `path`, or None if there is none."""
    if not _remotes:
        return None
    resolved = path.resolve() if not path.is_symlink() else path.parent.resolve() / path.name
    return next(
        (_remotes[each] for each in (resolved, *resolved.parents) if each in _remotes), None
    )


class Remote:
    """Synchronises the folder `uri` in object storage with its local copy, `folder`."""

    def __init__(self, uri: str, folder: Path) -> None:
        self.uri = uri
        # `_place` is the address without its `?option=value` part. `_root` is the same folder as a
        # path in the bucket's file system.
        self._place, self._options = split_address_options(uri)
        self._bucket = Bucket(uri, *filesystem(uri))
        self._root = self._bucket.root
        self._folder = folder
        # The size and modification time of each stored file, by its path relative to the run.
        self._stamps: dict[str, _Stamp] = {}
        # The size and modification time that each local log file had at its last upload.
        self._logs: dict[Path, tuple[int, int]] = {}
        self._lock = threading.RLock()
        self._log_lock = threading.Lock()
        self.lease = Lease(self.uri, self._bucket.store, self._root)

    def address(self, path: Path) -> str:
        """Returns the address at which the local file or folder `path` is stored."""
        return self._address_under(self._place, path)

    def beside(self, path: Path, what: str) -> str:
        """Returns the address of `path` in the folder `<run>.<what>`, next to the run's folder."""
        return self._address_under(f"{self._place}.{what}", path)

    def _address_under(self, place: str, path: Path) -> str:
        name = self._name(path)
        suffix = "" if name == "." else f"/{name}"
        return f"{place}{suffix}{self._options}"

    def check_ours(self, of_benchmarks: bool = False) -> None:
        """Raises InputError unless the address is empty or is one run's folder. With
        `of_benchmarks`, it may also consist of the folders of benchmarks.

        Other files would be downloaded, and might be overwritten or deleted in the storage.
        """
        # Do not retry, so that a wrong bucket name or key is reported immediately.
        names = self._bucket.files(patient=False).keys() - {LEASE}
        if names.intersection(_RUN_MARKERS):
            return
        # The archiving of a run was interrupted. Without the copy, the marker is an adapter's.
        if PARTIAL in names and self._list_files(f"{self._root}.old-1"):
            return
        foreign = self._outside_benchmarks(names) if of_benchmarks else names
        if foreign:
            raise InputError(
                f"{self.uri}: holds '{min(foreign)}', and is not a haloforge run; use an empty "
                "location for the output"
            )

    def _outside_benchmarks(self, names: set[str]) -> set[str]:
        """Returns the `names` that belong to no benchmark in a subfolder or to its archived copy.
        The lease of a subfolder is among them, because another driver may be working there."""
        folders = tuple(
            _ARCHIVED.sub("", name).removesuffix(IDENTITY)
            for name in names
            if name.endswith(f"/{IDENTITY}") and _may_be_benchmark(self._bucket.read(name))
        )
        return {
            name
            for name in names
            if name.endswith(f"/{LEASE}") or not _ARCHIVED.sub("", name).startswith(folders)
        }

    def push(self, path: Path, patient: bool | None = None) -> None:
        """Uploads the file `path`, which atomically replaces any older version.

        `patient` says whether failed requests are retried. By default they are, except for logs and
        the report. Raises InfraError if another driver has taken over the run.
        """
        name = self._name(path)

        def send() -> pafs.FileInfo:
            # A JSON file, such as a manifest, makes other files valid, so the lease is checked in
            # the storage before such a file is written.
            self.lease.check(at_once=path.suffix == ".json")
            with path.open("rb") as file:
                return self._bucket.upload(file, self._stored_path(name))

        optional = _is_optional(name)
        # Uploads of logs and optimizer states must not delay other files. Logs have a separate
        # lock, and optimizer states need none because a single thread uploads them.
        upload_lock = self._log_lock if optional else self._lock
        is_optimizer_state = path.parent.name == OPTIMIZER
        if patient is None:
            patient = not optional
        with nullcontext() if is_optimizer_state else upload_lock:
            info = self._bucket.ask(send, "written", path.stat().st_size, patient)
            with self._lock:
                self._stamps[name] = _stamp(info)
                with (self._folder / INDEX).open("a") as file:
                    file.write(json.dumps({name: self._stamps[name]}) + "\n")

    def push_logs(self, folder: Path, last: bool) -> None:
        """Uploads the files in `folder` that have changed since their last upload."""
        for path in sorted(folder.rglob("*")):
            if path.is_file() and not path.is_symlink() and path.suffix != ".tmp":
                status = path.stat()
                version = status.st_size, status.st_mtime_ns
                if self._logs.get(path) != version:
                    self.push(path, patient=last)
                    self._logs[path] = version

    def push_folder(self, folder: Path) -> None:
        """Uploads all files in `folder`. The folder is marked as partial until the last upload."""
        name = self._name(folder)
        self._mark_partial(name)
        for path in sorted(folder.rglob("*")):
            if path.is_file() and path.name not in _NEVER_UPLOADED:
                self.push(path)
        self._delete([f"{name}/{PARTIAL}"])

    def remove(self, path: Path) -> None:
        """Deletes the file or folder `path` from the storage.

        A folder is first marked as partial, so that an interrupted deletion leaves no valid files.
        """
        name = self._name(path)
        with self._lock:
            inside = []
            if name not in self._stamps:  # A name that is not a stored file may be a folder.
                inside = [f"{name}/{each}" for each in self._list_files(self._stored_path(name))]
            if inside:
                self._mark_partial(name)
            self._delete([*(each for each in inside if not _is_partial_marker(each)), name])
            if inside:
                self._delete([f"{name}/{PARTIAL}"])

    def pull(self) -> None:
        """Makes the local copy match the storage, and deletes partial folders from the storage."""
        listed = self._list_files()
        # The marker `adapter/.partial` invalidates all names that start with `adapter/`.
        markers = filter(_is_partial_marker, listed)
        partial_folders = tuple(marker.removesuffix(PARTIAL) for marker in markers)
        broken = [name for name in listed if name.startswith(partial_folders)]
        self._delete(sorted(broken, key=_is_partial_marker))  # The PARTIAL markers go last.
        valid = {name: stamp for name, stamp in listed.items() if name not in broken}
        self._folder.mkdir(parents=True, exist_ok=True)
        self._stamps = _read_index(self._folder / INDEX)
        # These stored files are unchanged since this machine last saw them. There are none if a
        # different run has been started at the address.
        unchanged = {name for name, stamp in valid.items() if self._stamps.get(name) == stamp}
        sizes = {name: size for name, (size, _) in valid.items()}
        intact = self._prune_local_copy(sizes, is_same_run=bool(unchanged))
        up_to_date = unchanged & intact
        missing = {name: size for name, size in sizes.items() if name not in up_to_date}
        self._bucket.download(missing, self._folder)
        self._stamps = valid
        with replacing(self._folder / INDEX) as file:
            file.write(json.dumps(valid).encode() + b"\n")

    def _prune_local_copy(self, sizes: dict[str, int], is_same_run: bool) -> set[str]:
        """Deletes the local files that are not stored, and returns the names of the intact ones.

        `sizes` has the size of each stored file. If the local copy is of the same run as the
        storage, logs that are still waiting for their upload are kept.
        """
        intact = set()
        # In reverse order, a folder comes after its content.
        for path in sorted(self._folder.rglob("*"), reverse=True):
            name = self._name(path)
            optional = _is_optional(name)
            if path.is_dir() and not path.is_symlink():
                with suppress(OSError):  # Only empty folders are removed.
                    path.rmdir()
            elif name in sizes:
                # A local log is kept even if it has grown since its upload.
                if path.is_file() and (optional or path.stat().st_size == sizes[name]):
                    intact.add(name)
            elif name not in _NEVER_UPLOADED:
                is_new = name not in self._stamps and path.suffix != ".tmp"
                is_log_awaiting_upload = is_same_run and optional and is_new
                if not is_log_awaiting_upload:
                    path.unlink()
        return intact

    def archive(self) -> str:
        """Moves the stored run to the first unused address of `<uri>.old-1`, `<uri>.old-2` and so
        on, and returns that address. The run's own address and its local copy are left empty."""
        number = 1
        while self._list_files(f"{self._root}.old-{number}"):
            number += 1
        target = f"{self._root}.old-{number}"
        with self._lock:
            for name, (size, _) in self._list_files().items():
                self._bucket.copy(self._stored_path(name), f"{target}/{name}", size)
            # Once the whole run is marked as partial, `pull` deletes it, and its local copy too.
            self._mark_partial("")
            self.pull()
        return f"{self._place}.old-{number}{self._options}"

    def _name(self, path: Path) -> str:
        """Returns the name of the local `path` relative to the run's folder."""
        absolute = path if path.is_symlink() else path.absolute()
        return absolute.relative_to(self._folder).as_posix()

    def _stored_path(self, name: str) -> str:
        return f"{self._root}/{name}"

    def _list_files(self, root: str | None = None, patient: bool = True) -> dict[str, _Stamp]:
        """Returns the stamps of the stored files below `root` by name, except for the lease."""
        files = self._bucket.files(root, patient)
        return {name: _stamp(info) for name, info in files.items() if info.base_name != LEASE}

    def _mark_partial(self, folder: str) -> None:
        """Marks a stored folder as partial. Its files are invalid until the marker is deleted."""
        at = self._stored_path(f"{folder}/{PARTIAL}".lstrip("/"))

        def mark() -> None:
            self.lease.check(at_once=True)
            self._bucket.upload(BytesIO(), at)

        self._bucket.ask(mark, "written")

    def _delete(self, names: Iterable[str]) -> None:
        """Deletes these files from the storage in order, as long as this driver holds the lease."""

        def delete(at: str) -> None:
            self.lease.check(at_once=False)
            with suppress(FileNotFoundError):
                self._bucket.store.delete_file(at)

        with self._lock:
            self._bucket.ask(lambda: self.lease.check(at_once=True), "written")
            for name in names:
                self._bucket.ask(partial(delete, self._stored_path(name)), "written")
                self._stamps.pop(name, None)


def _read_index(path: Path) -> dict[str, _Stamp]:
    """Returns the size and time of each stored file, as recorded in the local index.

    The index has one line for the files that existed when the run was opened, and one line for each
    later upload. If a line is truncated, its file is treated as not uploaded.
    """
    stamps: dict[str, _Stamp] = {}
    with suppress(OSError, ValueError, TypeError):
        for line in path.read_text().splitlines():
            stamps.update(json.loads(line))
    return stamps


def _may_be_benchmark(identity: bytes) -> bool:
    """Returns whether a run's identity is a benchmark's, or is too corrupt to tell."""
    try:
        return bool(dict(json.loads(identity)).get("what") == "benchmark")
    except (ValueError, TypeError):
        return True


def _is_partial_marker(name: str) -> bool:
    return name.rpartition("/")[2] == PARTIAL


def _is_optional(name: str) -> bool:
    """Returns whether the file is a log, a training curve or the report, which a run does not
    need."""
    return name.partition("/")[0] in _OPTIONAL


def _stamp(info: pafs.FileInfo) -> _Stamp:
    """Returns a stored file's size and its modification time in whole seconds.

    The time is rounded down because MinIO reports milliseconds in a listing, but only seconds for a
    single file.
    """
    return [info.size, info.mtime_ns // 10**9]


def cached_remote_folder(address: str) -> Path:
    """Returns an up-to-date copy of the folder at `address` in this machine's cache.

    Raises InputError if the stored folder is missing or incomplete.
    """
    bucket = Bucket(address, *filesystem(address))
    files = bucket.files(patient=False).values()
    if not files:
        raise InputError(f"{address}: no files found; check the address")
    if any(each.base_name == PARTIAL for each in files):
        raise InputError(
            f"{address}: is incomplete, because its upload was interrupted; resume the run that "
            "writes this folder"
        )
    state = sorted((each.path, each.size, each.mtime_ns) for each in files)
    return fetch(address, cache_folder() / "models" / digest(address, state))


def fetch(address: str, folder: Path) -> Path:
    """Downloads the folder at `address` to `folder` atomically, unless `folder` already exists."""
    with creating_cache_entry(folder) as copy:
        if not folder.is_dir():
            copy.mkdir()
            bucket = Bucket(address, *filesystem(address))
            bucket.download({name: each.size for name, each in bucket.files().items()}, copy)
            copy.rename(folder)
    return folder
