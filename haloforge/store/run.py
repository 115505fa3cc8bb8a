"""A run folder and its identity, which decides whether a run may resume there."""

import json
import os
import shutil
from collections.abc import Collection, Iterator
from contextlib import contextmanager, suppress
from errno import EINVAL, ENOTSUP
from pathlib import Path
from typing import Any, BinaryIO

from pydantic import BaseModel

from haloforge.errors import InfraError, InputError
from haloforge.schema import digest, sample_id
from haloforge.store.atomic import replacing
from haloforge.store.layout import CORRUPT, IDENTITY, LOGS, SAMPLES, TENSORBOARD, RunFolder
from haloforge.store.lock import check_there
from haloforge.store.outputs import claim
from haloforge.store.reader import read_batches
from haloforge.store.remote import folder_saved, removed, renamed, saved

Identity = dict[str, Any]
FIRST_DEFAULTS: dict[str, Any] = {
    "GenerateSettings.timeout_s": 300,
    "RaftSettings.learning_rate_decay": 1.0,
    "RaftSettings.reward_threshold": 0.5,
    "RolloutSettings.engines": 1,
    "RolloutSettings.max_num_seqs": 64,
    "TrainSettings.batch_size": 8,
    "TrainSettings.gradient_checkpointing": False,
}
"""The first default of each setting, as `Class.field`, whose default was changed since. An identity
leaves out these values, so that runs made with them still differ from runs with the new default."""
_FITTED = {"TrainSettings.batch_size"}
"""Where these are None the hardware decides, which is no part of an identity."""
_FROM_BACKEND = {"GenerateSettings.timeout_s"}
"""If these are not set, the backend decides, so their listed default is no part of an identity."""


def identity_of(settings: BaseModel, exclude: Collection[str] = ()) -> Identity:
    """The `settings` that are not at their defaults, without the fields in `exclude`. So a new
    setting changes no identity while it is at its default, which has to change nothing."""
    identity: Identity = {}
    for name, field in type(settings).model_fields.items():
        value = getattr(settings, name)
        usual = field.get_default(call_default_factory=True, validated_data={})
        key = f"{type(settings).__name__}.{name}"
        if key in _FROM_BACKEND and name not in settings.model_fields_set:
            continue
        default = None if value is None and key in _FITTED else FIRST_DEFAULTS.get(key, usual)
        if isinstance(value, BaseModel):
            value, default = identity_of(value), {}
        if name not in exclude and value != default:
            identity[name] = value
    return identity


def open_run(
    folder: Path, identity: Identity, fresh: bool = False, noted: Identity | None = None
) -> str:
    """Creates or reopens the run in `folder` and returns its id, a digest of `identity`.

    `identity` maps names to what decides the samples (prompts, base, seed, settings as from
    `identity_of`), never a path, a time or a number of nodes. The values of `noted` may not change
    either, but are no part of the id. `fresh` first archives an old run; none is deleted. The
    folder is locked until this process ends.

    A corrupt identity is written anew where a sample in the folder proves that it was this one, or
    where nothing was made yet.

    Raises InputError where another process is at work in the folder, where it holds something else
    than a run, or a run of another identity, naming the differences, or of an unknown one.
    """
    claim(folder, (IDENTITY, IDENTITY + CORRUPT), fresh)
    path = folder / IDENTITY
    text = json.dumps(identity, indent=2, sort_keys=True)
    identity = json.loads(text)  # as it will be read back
    noted = noted or {}
    before = _read_identity(path, digest(text)) if path.is_file() else None
    if before is None:
        stored = json.dumps({**identity, **noted}, indent=2, sort_keys=True)
        write_atomic(path, stored + "\n")
    elif changed := differences({**noted, **before}, {**identity, **noted}):
        raise InputError(
            f"{folder} holds a run of other inputs or settings ({'; '.join(changed)}); undo "
            "the change, name another --output, or archive the old run with --fresh"
        )
    return digest(text)


def _read_identity(path: Path, run: str) -> Identity | None:
    """None for a corrupt one, which was that of `run`."""
    try:
        return dict(json.loads(path.read_text()))
    except (OSError, ValueError, TypeError) as error:
        if _is_of(run, path.parent):
            _archive_corrupt(path)
            return None
        raise InputError(
            f"{path} cannot be read ({error}), so which run this is cannot be told: put a copy of "
            "it back, name another --output, or archive the old run with --fresh"
        ) from None


def _is_of(run: str, folder: Path) -> bool:
    """Whether the samples in `folder` are of `run`, whose id theirs derive from. Without samples,
    whether nothing was made: there is no file but logs and those directly in the folder."""
    places = [folder, *(cycle.samples for cycle in RunFolder(folder).cycles())]
    for shard in sorted(path for each in places for path in (each / SAMPLES).glob("*.parquet")):
        with suppress(InfraError):
            for batch in read_batches(shard, ["sample_id", "cycle", "problem_id", "index"], 1):
                row = batch.to_pylist()[0]
                expected = sample_id(run, row["cycle"], row["problem_id"], row["index"])
                return bool(row["sample_id"] == expected)
    return not any(
        path.is_file()
        for path in folder.glob("*/**/*")
        if path.relative_to(folder).parts[0] not in (LOGS, TENSORBOARD)
    )


def differences(before: Any, now: Any, name: str = "") -> list[str]:
    """One line for each leaf in which two identities differ."""
    if isinstance(before, dict) and isinstance(now, dict):
        return [
            line
            for key in sorted(before.keys() | now.keys())
            for line in differences(
                before.get(key, "not set"), now.get(key, "not set"), f"{name}.{key}".lstrip(".")
            )
        ]
    return [] if before == now else [f"{name}: was {before}, is now {now}"]


def read_record(path: Path) -> dict[str, Any]:
    """The JSON object in `path`, of figures that are not essential: empty where there is no file,
    or a corrupt one, which is archived."""
    try:
        return dict(json.loads(path.read_text()))
    except FileNotFoundError:
        return {}
    except (ValueError, TypeError):
        _archive_corrupt(path)
        return {}


def peek_record(path: Path) -> dict[str, Any]:
    """The JSON object in `path`, or an empty one if it cannot be read. Nothing is archived."""
    with suppress(OSError, ValueError, TypeError):
        return dict(json.loads(path.read_bytes()))
    return {}


def stored_identity(folder: Path) -> Identity:
    """The identity of the run in `folder`; empty if none has begun there."""
    return peek_record(folder / IDENTITY)


def _archive_corrupt(path: Path) -> None:
    renamed(path, path.replace(path.with_name(f"{path.name}{CORRUPT}")))


def write_atomic(path: Path, text: str) -> None:
    """Writes `text` to `path`, of which readers see the old or the new content, never a part."""
    check_there(path)  # before a folder is made
    path.parent.mkdir(parents=True, exist_ok=True)
    with appearing(path) as file:
        file.write(text.encode())


@contextmanager
def appearing(path: Path) -> Iterator[BinaryIO]:
    """As `replacing`, in the folder of a run, which may be in object storage. Raises
    ResourceError where that folder is gone; an OSError names `path`."""
    check_there(path)
    try:
        with replacing(path) as file:
            yield file
    except OSError as error:
        error.filename = str(path)
        raise
    saved(path)


def move_durably(folder: Path, target: Path) -> None:
    """Renames `folder` to `target`, on the same file system, when all its files are on the disk:
    even after a power failure `target` is there whole or not at all."""
    check_there(target)
    for path in [*folder.rglob("*"), folder]:
        _sync(path)
    folder.rename(target)
    _sync(target.parent)
    folder_saved(target)


def delete_folder(folder: Path) -> None:
    """Deletes `folder`, which is never seen half deleted under its name. It also clears what a
    killed call left beside it."""
    doomed = folder.with_name(".deleted.tmp")
    shutil.rmtree(doomed, ignore_errors=True)
    if folder.is_dir():
        folder.rename(doomed)
        removed(folder)
        shutil.rmtree(doomed)


def _sync(path: Path) -> None:
    descriptor = os.open(path, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    except OSError as error:
        if not (path.is_dir() and error.errno in (EINVAL, ENOTSUP)):  # not on all file systems
            raise
    finally:
        os.close(descriptor)
