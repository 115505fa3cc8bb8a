"""The sidecar of a written file of rows: what the file is, and where its rows came from."""

import hashlib
import re
from collections.abc import Sequence
from functools import partial
from pathlib import Path
from typing import Any

import pyarrow.fs as pafs
from pydantic import BaseModel, ValidationError

from haloforge import __version__
from haloforge.data.catalogue import entries_on_hub
from haloforge.errors import InputError
from haloforge.files.formats import JSON_LINES, format_of
from haloforge.files.jsonl import first_fault, write_lines
from haloforge.store.outputs import Outputs, sidecar_path
from haloforge.store.storage import HUB, apart, commit_of, filesystem, on_hub, reaching


class Sidecar(BaseModel, extra="forbid", frozen=True):
    """Of `train.jsonl` it is `train.jsonl.meta.json`.

    `origin` is where the rows are from, `revision` its commit on the hub, or a digest of what was
    read, by file if there were several. `filters` are the rules that the rows went through, and
    `left_out` counts what each dropped. `read` rows were looked at, and `rows` are in the file,
    whose digest is `sha256`. `parents` are the sidecars of the files that were read.
    """

    made_by: str
    origin: str
    revision: str | None
    licence: str | None
    filters: dict[str, Any]
    seed: int | None
    read: int
    left_out: dict[str, int]
    rows: int
    sha256: str
    parents: list["Sidecar"] = []


def write_sidecar(path: Path, **fields: Any) -> Sidecar:
    """Writes the sidecar of the file `path`, which is read for its digest."""
    sidecar = Sidecar(made_by=f"haloforge {__version__}", sha256=_sha256(path), **fields)
    write_lines(sidecar_path(path), [sidecar.model_dump_json(indent=2)])
    return sidecar


def read_sidecar(file: Path | str) -> Sidecar | None:
    """The sidecar of `file`, also in object storage; None if it is missing or out of date.

    Raises InputError for an invalid sidecar, InfraError for a store that does not answer."""
    sidecar = _read(str(file))
    return sidecar if sidecar is not None and sidecar.sha256 == _sha256(file) else None


def _read(file: str) -> Sidecar | None:
    """The sidecar beside `file`, even if it describes an earlier version of it."""
    if on_hub(file) is not None:
        return None
    place, options = apart(file)
    address = f"{place}.meta.json{options}"
    system, path = filesystem(address)
    with reaching(address):
        if system.get_file_info(path).type == pafs.FileType.NotFound:
            return None
        with system.open_input_stream(path, compression=None) as handle:
            text = handle.read()
    try:
        return Sidecar.model_validate_json(text)
    except ValidationError as error:
        raise InputError(f"{address}: {first_fault(error)}") from None


def described(paths: Sequence[Path], origin: str, rule: str, fresh: bool = False) -> Outputs:
    """The files `paths` with sidecars, to be written with rows of `origin` by the only command that
    has `rule` among its filters. Raises InputError as `Outputs` does, and for another format than
    JSON Lines."""
    for path in paths:
        if format_of(path.name) not in (None, JSON_LINES):
            raise InputError(f"{path}: rows are written as JSON Lines; name a .jsonl file")
    return Outputs(paths, partial(wrote, origin=origin, rule=rule), fresh, described=True)


def wrote(path: Path, origin: str, rule: str) -> bool:
    """Whether the command with `rule` among its filters wrote this file with rows of `origin`, and
    nobody changed it since: only then it may be replaced without being asked."""
    try:
        sidecar = read_sidecar(path) if path.is_file() else None
    except InputError:  # a user's file that is named like a sidecar
        return False
    return sidecar is not None and rule in sidecar.filters and same_origin(sidecar.origin, origin)


def same_origin(one: str, other: str) -> bool:
    """Whether two origins are the same place, on the hub at any commit."""
    place, of = (re.sub(f"^({HUB}[^@]*)@[0-9a-f]{{40}}", r"\1", each) for each in (one, other))
    return place == of


def lineage(origin: str, files: Sequence[str]) -> dict[str, Any]:
    """The fields `origin`, `revision`, `licence` and `parents` for the sidecar of a file that is
    made of the rows of `files`, at `origin`. Ask before writing it: this raises as `read_sidecar`.

    The revision is the commit on the hub, or the digest of other files, which are read for it. The
    licence is that of all files, None if they differ."""
    facts, parents, licences = [], [], set[str | None]()
    for file in files:
        commit = commit_of(file)
        sha256 = None if commit else _sha256(file)
        facts.append(str(commit or sha256))
        parent = _read(file)
        if parent is not None and parent.sha256 == sha256:
            parents.append(parent)
            licences.add(parent.licence)
        else:
            licences.add(licence_on_hub(file))
    same = len({*facts}) == 1 and commit_of(files[0]) is not None
    named = (f"{file} {fact}" for file, fact in zip(files, facts, strict=True))
    return {
        "origin": origin,
        "revision": facts[0] if same or len(files) == 1 else ", ".join(named),
        "licence": licences.pop() if len(licences) == 1 else None,
        "parents": parents,
    }


def licence_on_hub(file: str) -> str | None:
    """The licence that the catalogue knows for a file on the hub."""
    place = on_hub(file)
    known = entries_on_hub(place[0]) if place else []
    return known[0].licence if known else None


def _sha256(file: Path | str) -> str:
    system, path = filesystem(str(file))
    with reaching(str(file)), system.open_input_stream(path, compression=None) as handle:
        return hashlib.file_digest(handle, "sha256").hexdigest()
