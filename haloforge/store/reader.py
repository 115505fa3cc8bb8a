"""Reads committed samples and verdicts by columns.

Parquet's checksums are verified, so that a corrupt file is noticed. Columns that were added after
the first release are null in older files.
"""

from collections.abc import Collection, Iterator, Sequence
from contextlib import contextmanager
from errno import EIO, ENOENT
from pathlib import Path
from typing import Any

import pyarrow as pa
import pyarrow.parquet as pq

from haloforge.errors import InfraError, first_line
from haloforge.schema import SAMPLE_SCHEMA, VERDICT_SCHEMA, Sample, Verdict

BATCH_ROWS = 1024
PER_TOKEN = ("token_ids", "logprobs", "prompt_ids", "loss_mask", "policy_versions")
"""Columns with many values per sample, which are read only where they are needed."""
SAMPLE = [name for name in SAMPLE_SCHEMA.names if name not in PER_TOKEN]
_TYPES = {field.name: field.type for schema in (SAMPLE_SCHEMA, VERDICT_SCHEMA) for field in schema}
_OPTIONAL = {
    name
    for row in (Sample, Verdict)
    for name, field in row.model_fields.items()
    if not field.is_required()
}


class GoneError(InfraError):
    """A file is missing, as after `compact`: list the commits again."""


def is_spoilt(error: InfraError) -> bool:
    """Whether an error of `reading` is permanent: the file is missing or corrupt. Others may not
    come again: too many open files, a file server that is away."""
    cause = error.__cause__
    if isinstance(cause, OSError):
        return cause.errno in (None, ENOENT, EIO)
    return not isinstance(cause, MemoryError)


@contextmanager
def reading(path: Path) -> Iterator[None]:
    """Turns errors of the block into InfraError, naming `path`; GoneError if it is missing."""
    try:
        yield
    except FileNotFoundError as error:
        raise GoneError(f"{path}: is not there") from error
    except (OSError, ValueError, TypeError, KeyError, pa.ArrowException) as error:
        raise InfraError(f"{path}: cannot be read ({first_line(error)})") from error


def read_batches(
    path: Path,
    columns: Sequence[str],
    rows: int = BATCH_ROWS,
    optional: Collection[str] = _OPTIONAL,
    coded: Collection[str] = (),
) -> Iterator[pa.RecordBatch]:
    """These columns in their current types, `rows` rows at a time; null where the file lacks an
    `optional` one. The texts in `coded` stay dictionary-encoded if they are in the file, which is
    fast. Raises as `reading` does."""
    with (
        reading(path),
        pq.ParquetFile(path, read_dictionary=coded, page_checksum_verification=True) as file,
    ):
        there = file.schema_arrow.names
        known = [name for name in columns if name in there or name not in optional]
        check_names(file, known)
        for batch in file.iter_batches(rows, columns=known, use_threads=False):
            arrays = [
                pa.nulls(batch.num_rows, _TYPES.get(name, pa.string()))
                if name not in there
                else batch[name]
                if name in coded or name not in _TYPES
                else batch[name].cast(_TYPES[name])
                for name in columns
            ]
            yield pa.record_batch(arrays, names=list(columns))


def check_names(file: pq.ParquetFile, names: Sequence[str]) -> None:
    """Raises ValueError unless the file has exactly one column of each of these names."""
    there = file.schema_arrow.names
    if wrong := [name for name in names if there.count(name) != 1]:
        raise ValueError(f"it has not one column '{wrong[0]}'")


def read_table(path: Path, columns: Sequence[str], coded: Collection[str] = ()) -> pa.Table:
    """These columns of all rows, as from `read_batches`."""
    batches = list(read_batches(path, columns, 1 << 16, coded=coded))
    if not batches:
        return pa.schema([(name, _TYPES.get(name, pa.int64())) for name in columns]).empty_table()
    return pa.Table.from_batches(batches)


def read_rows(path: Path, places: Sequence[int], columns: Sequence[str]) -> list[dict[str, Any]]:
    """The rows at `places`, which are in ascending order; texts are bytes, as they may be invalid
    UTF-8. Raises as `reading` does, also where the file has fewer rows."""
    rows: list[dict[str, Any]] = []
    begin = 0
    for batch in read_batches(path, columns):
        end = begin + batch.num_rows
        while len(rows) < len(places) and places[len(rows)] < end:
            rows += as_rows(batch.slice(places[len(rows)] - begin, 1))
        if len(rows) == len(places):
            return rows
        begin = end
    raise InfraError(f"{path}: holds fewer rows than its manifest names")


def as_rows(batch: pa.RecordBatch) -> list[dict[str, Any]]:
    """The rows, with bytes for texts."""
    columns = [
        (column.cast(pa.binary()) if pa.types.is_string(column.type) else column).to_pylist()
        for column in batch.columns
    ]
    return [dict(zip(batch.schema.names, row, strict=True)) for row in zip(*columns, strict=True)]
