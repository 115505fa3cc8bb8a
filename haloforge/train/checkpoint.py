"""Stores a training's checkpoints on a disk or in object storage, and ignores incomplete ones.

Ray Train lists its checkpoints in one file that it rewrites in place, so a process that is killed
during that write loses the run. Here each checkpoint has its own manifest, which is written last.
"""

import hashlib
import json
import re
import shutil
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import asdict, dataclass
from io import BytesIO
from typing import Any, NamedTuple

from pyarrow.fs import FileSystem, FileType, LocalFileSystem
from safetensors import SafetensorError
from safetensors.torch import load, save
from torch import Tensor

from haloforge.errors import InputError, ResourceError
from haloforge.store.bucket import Bucket
from haloforge.store.storage import check_address

_MANIFEST = "manifest.json"
_STATE = "state.safetensors"
_MIN_FREE_BYTES = 2**26  # A checkpoint must leave this many bytes of disk space free.


@dataclass(frozen=True)
class Position:
    """The progress of a training."""

    step: int = 0
    """The number of finished optimizer steps."""
    best_step: int | None = None
    """The step with the lowest validation loss so far."""
    best_loss: float | None = None
    """The lowest validation loss so far."""
    worse: int = 0
    """The number of validations since the best step."""

    def after(self, step: int, loss: float) -> "Position":
        """Returns the position after a validation at `step` that gave this loss."""
        if self.best_loss is None or loss < self.best_loss:
            return Position(step, best_step=step, best_loss=loss)
        return Position(step, self.best_step, self.best_loss, self.worse + 1)


class Checkpoint(NamedTuple):
    """The saved state of a training."""

    position: Position
    tensors: dict[str, Tensor]
    """The trained weights and the optimizer's moments, by name."""
    history: list[dict[str, Any]]
    """The metrics of all steps so far."""


class Checkpoints:
    """The checkpoints of one training.

    `place` is an absolute path or a URI. `run` is a digest that identifies the training, and names
    its subfolder there. `keep` is the number of recent checkpoints to keep. Raises InputError if
    the place is invalid.

    Only rank 0 writes. Corrupt checkpoints are skipped. A failed read that may succeed later raises
    OSError on a disk, and InfraError in object storage.
    """

    def __init__(self, place: str, run: str, keep: int) -> None:
        check_address(place)
        try:
            self._bucket = Bucket(place, *FileSystem.from_uri(place))
        except Exception as error:  # pyarrow raises many kinds of error here.
            raise InputError(f"train.checkpoints={place}: {error}") from None
        # A `Bucket` wraps the pyarrow file system `store`, and retries requests to object storage.
        self._fs = self._bucket.store
        self._root = f"{self._bucket.root}/{run}"
        self._keep = keep

    def save(
        self, position: Position, tensors: Mapping[str, Tensor], history: list[dict[str, Any]]
    ) -> None:
        """Writes a checkpoint, then deletes all except the newest `keep` checkpoints and the best.

        Raises ResourceError, before anything is written, if the disk has too little space.
        """
        data = save(dict(tensors))
        folder = self._folder(position.step)
        self._delete(folder)
        if isinstance(self._fs, LocalFileSystem):
            self._fs.create_dir(folder, recursive=True)
            size = len(data) + _MIN_FREE_BYTES
            free = shutil.disk_usage(folder).free
            if free < size:
                raise ResourceError(
                    f"a checkpoint needs {size / 2**20:.0f} MiB at {self._root}, but only "
                    f"{free / 2**20:.0f} MiB are free; free some space, or set train.checkpoints "
                    "to another folder"
                )
        self._write(f"{folder}/{_STATE}", data)
        manifest = {
            "position": asdict(position),
            "bytes": len(data),
            "sha256": hashlib.sha256(data).hexdigest(),
            "history": history,
        }
        self._write(f"{folder}/{_MANIFEST}", json.dumps(manifest).encode())
        # Checkpoints of later steps are ignored. They are corrupt, or they belong to a driver that
        # took this run over while this process was suspended.
        steps = [step for step in self.steps() if step <= position.step]
        old_steps = steps[: -self._keep]
        for step in old_steps:
            if step != position.best_step:
                self._delete(self._folder(step))

    def latest(self) -> Checkpoint | None:
        """Returns the newest checkpoint from which training can resume, or None. Both it and the
        checkpoint of its `best_step` must be intact. Newer, corrupt checkpoints are deleted."""
        for step in reversed(self.steps()):
            checkpoint = self.read(step)
            if checkpoint is None:
                self._delete(self._folder(step))
                continue
            best = checkpoint.position.best_step
            if best is None or best == step or self.read(best):
                return checkpoint
        return None

    def read(self, step: int) -> Checkpoint | None:
        """Returns the checkpoint of `step`, or None if it is missing or corrupt."""
        folder = self._folder(step)
        try:
            manifest = json.loads(self._read(f"{folder}/{_MANIFEST}"))
            data = self._read(f"{folder}/{_STATE}")
            if hashlib.sha256(data).hexdigest() != manifest["sha256"]:
                return None
            return Checkpoint(Position(**manifest["position"]), load(data), manifest["history"])
        except (FileNotFoundError, ValueError, KeyError, TypeError, SafetensorError):
            return None

    def steps(self) -> list[int]:
        """Returns the steps of all checkpoints in order, including corrupt checkpoints."""
        # The files are listed, because Google Cloud Storage has no folders to list.
        files = self._bucket.files(self._root)
        matches = (re.match(r"step_(\d+)/", name) for name in files)
        return sorted({int(match[1]) for match in matches if match})

    def clear(self) -> None:
        """Deletes all checkpoints and their folder."""
        self._delete(self._root)

    def _folder(self, step: int) -> str:
        return f"{self._root}/step_{step:08d}"

    def _delete(self, folder: str) -> None:
        def delete() -> None:
            with suppress(FileNotFoundError):
                # The manifest goes first, so that files left by a killed process are never read.
                self._fs.delete_file(f"{folder}/{_MANIFEST}")
            if self._fs.get_file_info(folder).type == FileType.Directory:
                # Google Cloud Storage removes empty folders by itself.
                with suppress(FileNotFoundError):
                    self._fs.delete_dir(folder)

        self._bucket.ask(delete, "written")

    def _write(self, path: str, data: bytes) -> None:
        self._bucket.ask(lambda: self._bucket.upload(BytesIO(data), path), "written", len(data))

    def _read(self, path: str) -> bytes:
        """Returns a file's content. Raises FileNotFoundError if there is no such file."""
        info = self._bucket.ask(lambda: self._fs.get_file_info(path))
        if info.type != FileType.File:
            raise FileNotFoundError(path)

        def read() -> bytes:
            with self._fs.open_input_stream(path) as file:
                return bytes(file.read())

        return self._bucket.ask(read, num_bytes=info.size)
