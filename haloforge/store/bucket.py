"""Transfers files to and from object storage, which may be slow, throttled or briefly unavailable.

An upload is successful only if its last request has succeeded and the stored file has the right
size. pyarrow's `copy_files` checks neither: in Arrow 26, `CopyFiles` in `filesystem.cc` waits for
the stream to close, but ignores the result.
"""

import shutil
import time
from collections.abc import Callable, Mapping
from concurrent.futures import Future, ThreadPoolExecutor, wait
from pathlib import Path
from threading import Thread
from typing import BinaryIO, TypeVar

import pyarrow as pa
import pyarrow.fs as pafs

from haloforge.store.atomic import replacing
from haloforge.store.storage import translate_storage_errors, with_fast_failure

PATIENCE_S = 30.0
"""The number of seconds for which a failing request is retried. If it still fails, all requests
fail immediately for the same number of seconds."""
_FIRST_RETRY_DELAY_S = 0.2
_MAX_RETRY_DELAY_S = 5.0
# A request times out after _BASE_TIMEOUT_S seconds plus the time to transfer its data at this rate.
_BASE_TIMEOUT_S = 30.0
_MIN_BYTES_PER_S = 10**5
_UPLOAD_PART_BYTES = 64 * 2**20
_DOWNLOAD_PART_BYTES = _UPLOAD_PART_BYTES
"""The number of bytes that are uploaded or downloaded per request, and held in memory. The parts
are large because storage services limit the number of requests."""
_MULTIPART_TIMEOUT_S = 30.0
"""The S3 timeout for multipart files. The server needs time to join the parts, and MinIO sends only
a space every 10 seconds while it does."""
_PARALLEL_DOWNLOADS = 16

_T = TypeVar("_T")


class Bucket:
    """A folder in object storage, accessed with timeouts and retries.

    `location` is the folder's address, and `root` is its path in the file system `store`. Requests
    to a local disk are never retried.
    """

    def __init__(self, location: str, store: pafs.FileSystem, root: str) -> None:
        self._location = location
        # `with_fast_failure` reduces pyarrow's own retries, because the method `ask` retries.
        self.store = with_fast_failure(store)
        self.root = root.rstrip("/")
        self._multipart_store = with_fast_failure(store, _MULTIPART_TIMEOUT_S)
        self._is_disk = isinstance(store, pafs.LocalFileSystem)
        # The time at which a request last ran out of retries, and its error message.
        self._given_up: tuple[float, str] | None = None

    def ask(
        self,
        request: Callable[[], _T],
        verb: str = "read",
        num_bytes: int = 0,
        patient: bool = True,
    ) -> _T:
        """Calls the storage `request` and returns its result. Retries it if `patient` is set.

        `num_bytes` is the size of the transfer, which extends the timeout. If the storage fails,
        raises InfraError with the message "<location>: cannot be <verb>".
        """
        if self._is_disk:
            return request()
        timeout_s = _BASE_TIMEOUT_S + num_bytes / _MIN_BYTES_PER_S
        deadline = 0.0
        delay_s = _FIRST_RETRY_DELAY_S
        with translate_storage_errors(self._location, verb):
            if self._given_up:  # After a recent failure, fail at once instead of waiting again.
                gave_up_at, message = self._given_up
                if time.monotonic() - gave_up_at < PATIENCE_S:
                    raise OSError(message)
            while True:
                try:
                    result = _with_timeout(request, timeout_s)
                    self._given_up = None
                    return result
                except FileNotFoundError:
                    raise
                except (OSError, pa.ArrowException) as error:
                    if not patient:
                        raise
                    now = time.monotonic()
                    if not deadline:  # The retry period starts at the first failure.
                        deadline = now + PATIENCE_S
                    if now >= deadline:
                        self._given_up = now, str(error)
                        raise
                time.sleep(delay_s)
                delay_s = min(2 * delay_s, _MAX_RETRY_DELAY_S)

    def files(self, root: str | None = None, patient: bool = True) -> dict[str, pafs.FileInfo]:
        """Returns all files below `root` by their relative names. The default is this folder."""
        root = root or self.root
        selector = pafs.FileSelector(root, recursive=True, allow_not_found=True)
        infos = self.ask(lambda: self.store.get_file_info(selector), patient=patient)
        return {
            info.path.removeprefix(f"{root}/"): info
            for info in infos
            if info.type == pafs.FileType.File
        }

    def read(self, name: str) -> bytes:
        """Returns the content of the small file `name`, which is relative to `root`."""

        def read() -> bytes:
            with self.store.open_input_stream(f"{self.root}/{name}", compression=None) as stream:
                return bytes(stream.read())

        return self.ask(read)

    def upload(self, file: BinaryIO, at: str) -> pafs.FileInfo:
        """Uploads all of `file` in parts to the path `at`, and returns the stored file's metadata.

        An older file at that path stays until the upload is complete. Call this through `ask`,
        which adds the timeout and retries.
        """
        file.seek(0)
        num_bytes = 0
        piece = file.read(_UPLOAD_PART_BYTES)
        # By default, pyarrow compresses and decompresses files with names such as `*.gz`.
        with self._store_for(len(piece)).open_output_stream(at, compression=None) as stream:
            while piece:
                num_bytes += stream.write(piece)
                stream.flush()  # Without a flush, all parts would stay in memory.
                piece = file.read(_UPLOAD_PART_BYTES)
        return self._verify_size(at, num_bytes)

    def copy(self, source: str, target: str, num_bytes: int) -> None:
        """Copies the stored file `source` to `target`."""

        def copy() -> None:
            self._store_for(num_bytes).copy_file(source, target)
            self._verify_size(target, num_bytes)

        self.ask(copy, "written", num_bytes)

    def _store_for(self, num_bytes: int) -> pafs.FileSystem:
        """Returns the client for a file of this size. A multipart file needs the longer timeout."""
        return self._multipart_store if num_bytes >= _UPLOAD_PART_BYTES else self.store

    def _verify_size(self, at: str, num_bytes: int) -> pafs.FileInfo:
        """Returns the metadata of the stored file `at`. Raises OSError if its size is wrong."""
        info = self.store.get_file_info(at)
        if info.size != num_bytes:
            raise OSError(
                f"the uploaded file {at} has {info.size} bytes instead of {num_bytes}, so the "
                "upload is incomplete; repeat the command"
            )
        return info

    def download(self, sizes: Mapping[str, int], folder: Path) -> None:
        """Downloads files into `folder`, each atomically.

        `sizes` maps each file's name, relative to `root`, to its size in bytes.
        """

        def copy(name: str) -> None:
            path = folder / name
            path.parent.mkdir(parents=True, exist_ok=True)
            store = self._store_for(sizes[name])
            with (
                store.open_input_stream(f"{self.root}/{name}", compression=None) as stream,
                replacing(path) as file,
            ):
                shutil.copyfileobj(stream, file, _DOWNLOAD_PART_BYTES)
                if file.tell() != sizes[name]:
                    raise OSError(
                        f"{name} has {sizes[name]} bytes, but {file.tell()} were downloaded; "
                        "repeat the command"
                    )

        def copy_with_retries(name: str) -> None:
            self.ask(lambda: copy(name), "read", sizes[name])

        with ThreadPoolExecutor(_PARALLEL_DOWNLOADS) as pool:
            list(pool.map(copy_with_retries, sizes))  # Reading the results raises any error.


def _with_timeout(request: Callable[[], _T], limit_s: float) -> _T:
    """Runs `request` in another thread, and raises TimeoutError after `limit_s` seconds.

    The thread has two purposes. Google's client waits two minutes for a response, and pyarrow has
    no option to change that. Also, Ctrl-C during an upload would close the stream and so store half
    a file. With the thread, KeyboardInterrupt is raised only after the upload has ended.
    """
    future: Future[_T] = Future()
    try:
        Thread(target=_run_into_future, args=(request, future), name="storage", daemon=True).start()
        wait([future], limit_s)
        if not future.done():
            raise TimeoutError(f"the storage service gave no answer in {limit_s:.0f} s")
        return future.result()
    except KeyboardInterrupt:
        wait([future], limit_s)
        raise
    finally:
        # Otherwise the future's exception would keep all callers' frames and their data alive.
        del future


def _run_into_future(request: Callable[[], _T], future: Future[_T]) -> None:
    """Calls `request`, and stores its result or exception in `future`."""
    try:
        future.set_result(request())
    except BaseException as error:
        future.set_exception(error)
    finally:
        del future  # Break the reference cycle between the future, its exception and this frame.
