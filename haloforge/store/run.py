"""Opens run folders, and writes their files so that a crash cannot leave partial ones.

A run's identity is the record of all inputs and settings that determine its samples. It is stored
in the folder, and a run may resume only if its identity is unchanged.

A run in object storage works in a local folder. The functions named `*_if_remote` repeat a change
in the storage, and do nothing for a local run.
"""

import json
import os
import shutil
from collections.abc import Collection, Iterator
from contextlib import contextmanager, suppress
from errno import EINVAL, ENOTSUP
from pathlib import Path
from typing import Any, BinaryIO

import yaml
from pydantic import BaseModel

from haloforge.errors import ChangedDataError, InfraError, InputError
from haloforge.schema import digest, sample_id
from haloforge.store.atomic import replacing
from haloforge.store.layout import (
    CONFIG,
    CORRUPT,
    IDENTITY,
    INPUTS,
    LOGS,
    SAMPLES,
    TENSORBOARD,
    RunFolder,
)
from haloforge.store.lock import require_run_folder_present
from haloforge.store.outputs import claim
from haloforge.store.reader import read_batches
from haloforge.store.remote import (
    delete_if_remote,
    rename_if_remote,
    upload_folder_if_remote,
    upload_if_remote,
)

Identity = dict[str, Any]
FIRST_DEFAULTS: dict[str, Any] = {
    "GenerateSettings.timeout_s": 300,
    "LoraSettings.dropout": 0.05,
    "RaftSettings.learning_rate_decay": 1.0,
    "RaftSettings.reward_threshold": 0.5,
    "RaftSettings.train_on_truncated": False,
    "RolloutSettings.engines": 1,
    "RolloutSettings.max_num_seqs": 64,
    "TrainSettings.batch_size": 8,
    "TrainSettings.gradient_checkpointing": False,
}
"""The original default of each setting whose default has since changed, keyed by `Class.field`.

An identity omits a setting that has its original default. Old runs thus keep their identity, and
still differ from runs that use the new default.
"""
_DATA = ("problems", "data", "validation")
_FITTED_TO_HARDWARE = {"TrainSettings.batch_size"}
"""Settings that are fitted to the hardware if they are None. An identity omits them in that
case."""
_FROM_BACKEND = {"GenerateSettings.timeout_s"}
"""Settings whose default depends on the kind of LLM server. A run's identity omits them unless the
user sets them."""


def identity_of(settings: BaseModel, exclude: Collection[str] = ()) -> Identity:
    """Returns the settings that differ from their defaults, without the fields in `exclude`.

    Adding a new setting therefore changes no existing identity. For this to be safe, the default of
    a new setting must preserve the earlier behaviour.
    """
    identity: Identity = {}
    for name, field in type(settings).model_fields.items():
        value = getattr(settings, name)
        current_default = field.get_default(call_default_factory=True, validated_data={})
        key = f"{type(settings).__name__}.{name}"
        if key in _FROM_BACKEND and name not in settings.model_fields_set:
            continue
        if value is None and key in _FITTED_TO_HARDWARE:
            continue
        default = FIRST_DEFAULTS.get(key, current_default)
        if isinstance(value, BaseModel):
            value = identity_of(value)
            default = {}
        if name not in exclude and value != default:
            identity[name] = value
    return identity


def claim_run(folder: Path, fresh: bool = False) -> None:
    """Locks the folder, which must be empty or hold an identity file, even a corrupt one."""
    claim(folder, (IDENTITY, IDENTITY + CORRUPT), fresh)


def store_identity(folder: Path, identity: Identity) -> None:
    write_atomic(folder / IDENTITY, json.dumps(identity, indent=2, sort_keys=True) + "\n")


def open_run(
    folder: Path, identity: Identity, fresh: bool = False, noted: Identity | None = None
) -> str:
    """Creates or reopens the run in `folder`, and returns its id, which is a digest of `identity`.

    `identity` holds what determines the samples: the prompts, base model, seed, and settings from
    `identity_of`. It must never hold a path, a time or a number of nodes. The values in `noted`
    must also stay the same when a run resumes, but are not part of the id. `fresh` first archives
    an old run, and never deletes it. The folder stays locked until this process ends.

    A corrupt identity file is rewritten if a sample in the folder proves that the run had this
    identity, or if the run has produced nothing yet.

    Raises InputError if another process is using the folder, if the folder holds something other
    than a run, or if the stored identity is unknown or different. The message lists the
    differences.
    """
    claim_run(folder, fresh)
    path = folder / IDENTITY
    text = json.dumps(identity, indent=2, sort_keys=True)
    identity = json.loads(text)  # Normalise the values to the form that the file will have.
    noted = noted or {}
    before = _read_identity(path, digest(text)) if path.is_file() else None
    if before is None:
        store_identity(folder, {**identity, **noted})
        return digest(text)
    # A noted value that the stored identity lacks is filled in, so it does not count as a change.
    changed = differences({**noted, **before}, {**identity, **noted})
    if changed:
        has_other_data = any(before.get(name) != identity.get(name) for name in _DATA)
        raise (ChangedDataError if has_other_data else InputError)(
            f"{folder} holds a run with different inputs or settings ({'; '.join(changed)})",
            advice="undo the change, use another --output, or archive the old run with --fresh",
        )
    return digest(text)


def _read_identity(path: Path, run_id: str) -> Identity | None:
    """Returns the identity that is stored in `path`.

    If the file is corrupt but the folder belongs to `run_id`, archives the file and returns None.
    Raises InputError for any other unreadable file.
    """
    try:
        return dict(json.loads(path.read_text()))
    except (OSError, ValueError, TypeError) as error:
        if _belongs_to_run(run_id, path.parent):
            _archive_corrupt(path)
            return None
        raise InputError(
            f"{path} cannot be read ({error}), so the run cannot be resumed; restore the file from "
            "a backup, use another --output, or archive the old run with --fresh"
        ) from None


def _belongs_to_run(run_id: str, folder: Path) -> bool:
    """Returns whether the samples in `folder` belong to the run `run_id`.

    This can be checked because sample ids are derived from the run id. If there are no samples,
    returns whether the run has produced nothing: its subfolders hold only inputs and logs.
    """
    sample_folders = [folder, *(cycle.samples for cycle in RunFolder(folder).cycles())]
    shards = (path for each in sample_folders for path in (each / SAMPLES).glob("*.parquet"))
    for shard in sorted(shards):
        with suppress(InfraError):
            columns = ["sample_id", "cycle", "problem_id", "index"]
            for batch in read_batches(shard, columns, rows=1):  # One sample is enough to decide.
                row = batch.to_pylist()[0]
                expected = sample_id(run_id, row["cycle"], row["problem_id"], row["index"])
                return bool(row["sample_id"] == expected)
    return not any(
        path.is_file()
        for path in folder.glob("*/**/*")
        if path.relative_to(folder).parts[0] not in (INPUTS, LOGS, TENSORBOARD)
    )


def differences(before: Any, now: Any, name: str = "") -> list[str]:
    """Returns one line of text for each nested value that differs between two identities."""
    if isinstance(before, dict) and isinstance(now, dict):
        lines = []
        for key in sorted(before.keys() | now.keys()):
            dotted_name = f"{name}.{key}".lstrip(".")
            lines += differences(before.get(key, "not set"), now.get(key, "not set"), dotted_name)
        return lines
    return [] if before == now else [f"{name}: was {before}, is now {now}"]


def read_record(path: Path) -> dict[str, Any]:
    """Returns the JSON object in `path`, a file of statistics that a run can do without.

    Returns an empty dictionary if the file is missing or corrupt. A corrupt file is archived.
    """
    try:
        return dict(json.loads(path.read_text()))
    except FileNotFoundError:
        return {}
    except (ValueError, TypeError):
        _archive_corrupt(path)
        return {}


def peek_record(path: Path) -> dict[str, Any]:
    """Returns the JSON object in `path`, or `{}` if it is unreadable. Unlike `read_record`, it
    never renames a corrupt file."""
    with suppress(OSError, ValueError, TypeError):
        return dict(json.loads(path.read_bytes()))
    return {}


def stored_identity(folder: Path) -> Identity:
    """Returns the identity of the run in `folder`, or `{}` if no run has started there."""
    return peek_record(folder / IDENTITY)


def stored_settings(folder: Path) -> dict[str, Any]:
    """Returns the settings of the run in `folder` by their dotted names, such as `raft.cycles`, or
    `{}` if they cannot be read. They are not validated, since another version may have stored
    them."""
    flat: dict[str, Any] = {}
    with suppress(OSError, ValueError, AttributeError, yaml.YAMLError):
        for name, value in yaml.safe_load((folder / CONFIG).read_text("utf-8")).items():
            flat[name] = value
            if isinstance(value, dict):
                flat |= {f"{name}.{field}": value[field] for field in value}
    return flat


def _archive_corrupt(path: Path) -> None:
    """Sets a corrupt file aside by adding a suffix to its name."""
    rename_if_remote(path, path.replace(path.with_name(f"{path.name}{CORRUPT}")))


def write_atomic(path: Path, text: str) -> None:
    """Writes `text` to `path` atomically, so that readers never see a partial file."""
    # Check this first, or `mkdir` would recreate a run folder that was moved or unmounted.
    require_run_folder_present(path)
    path.parent.mkdir(parents=True, exist_ok=True)
    with atomic_run_file(path) as file:
        file.write(text.encode())


@contextmanager
def atomic_run_file(path: Path) -> Iterator[BinaryIO]:
    """Yields a file that atomically replaces `path` in a run folder if the block succeeds.

    The file is then uploaded if the run is in object storage. Raises ResourceError if the run
    folder is gone. Any OSError names `path`, and not the temporary file.
    """
    require_run_folder_present(path)
    try:
        with replacing(path) as file:
            yield file
    except OSError as error:
        error.filename = str(path)
        raise
    upload_if_remote(path)


def move_durably(folder: Path, target: Path) -> None:
    """Syncs all files of `folder` to disk, and then renames it to `target` on the same file system.

    Even after a power failure, `target` is either complete or absent.
    """
    require_run_folder_present(target)
    for path in [*folder.rglob("*"), folder]:
        _sync(path)
    folder.rename(target)
    _sync(target.parent)
    upload_folder_if_remote(target)


def delete_folder(folder: Path) -> None:
    """Deletes `folder`, after renaming it so that it is never seen half deleted.

    Also removes the leftovers of an earlier deletion that was interrupted.
    """
    doomed = folder.with_name(".deleted.tmp")
    shutil.rmtree(doomed, ignore_errors=True)
    if folder.is_dir():
        folder.rename(doomed)
        delete_if_remote(folder)
        shutil.rmtree(doomed)


def _sync(path: Path) -> None:
    descriptor = os.open(path, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    except OSError as error:
        # Some file systems cannot sync a folder.
        if not (path.is_dir() and error.errno in (EINVAL, ENOTSUP)):
            raise
    finally:
        os.close(descriptor)
