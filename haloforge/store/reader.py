"""Reads chosen columns from the Parquet files in which a run stores its samples and verdicts.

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
_WHOLE_FILE_BATCH_ROWS = 2**16
PER_TOKEN = ("token_ids", "logprobs", "prompt_ids", "loss_mask", "policy_versions")
"""The columns of a sample that hold long lists, such as its tokens. Most reads skip them."""
SAMPLE = [name for name in SAMPLE_SCHEMA.names if name not in PER_TOKEN]
"""The columns of a sample that hold a single value, rather than one value per token."""
_COLUMN_TYPES = {
    field.name: field.type for schema in (SAMPLE_SCHEMA, VERDICT_SCHEMA) for field in schema
}
# Older files may lack the columns whose fields have a default.
_OPTIONAL_COLUMNS = {
    name
    for row in (Sample, Verdict)
    for name, field in row.model_fields.items()
    if not field.is_required()
}


class GoneError(InfraError):
    """A file is missing, for example because it was merged into a larger one. The caller should
    list the run's files again."""


def is_permanent_read_error(error: InfraError) -> bool:
    """Returns whether an error in reading a file is permanent: the file is missing or corrupt.

    Other errors may be temporary, such as too many open files or an unreachable file server.
    """
    cause = error.__cause__
    if isinstance(cause, OSError):
        # pyarrow reports corrupt data as an OSError without an error number.
        return cause.errno in (None, ENOENT, EIO)
    return not isinstance(cause, MemoryError)


@contextmanager
def reading(path: Path) -> Iterator[None]:
    """Converts errors in the block into an InfraError that names `path`, or into GoneError if the
    file is missing."""
    try:
        yield
    except FileNotFoundError as error:
        raise GoneError(f"{path}: does not exist") from error
    except (OSError, ValueError, TypeError, KeyError, pa.ArrowException) as error:
        raise InfraError(f"{path}: cannot be read ({first_line(error)})") from error


def read_batches(
    path: Path,
    columns: Sequence[str],
    rows: int = BATCH_ROWS,
    optional: Collection[str] = _OPTIONAL_COLUMNS,
    coded: Collection[str] = (),
) -> Iterator[pa.RecordBatch]:
    """Yields the given columns in batches of `rows` rows, cast to the current schema's types.

    An `optional` column that the file lacks is filled with nulls. The text columns in `coded` stay
    dictionary-encoded, which is faster. Raises InfraError if the file cannot be read, and GoneError
    if it is missing.
    """
    with (
        reading(path),
        pq.ParquetFile(path, read_dictionary=coded, page_checksum_verification=True) as file,
    ):
        in_file = file.schema_arrow.names
        to_read = [name for name in columns if name in in_file or name not in optional]
        check_names(file, to_read)
        for batch in file.iter_batches(rows, columns=to_read, use_threads=False):
            arrays = []
            for name in columns:
                if name not in in_file:
                    arrays.append(pa.nulls(batch.num_rows, _COLUMN_TYPES.get(name, pa.string())))
                elif name in coded or name not in _COLUMN_TYPES:
                    arrays.append(batch[name])
                else:
                    arrays.append(batch[name].cast(_COLUMN_TYPES[name]))
            yield pa.record_batch(arrays, names=list(columns))


def check_names(file: pq.ParquetFile, names: Sequence[str]) -> None:
    """Raises ValueError unless the file has exactly one column of each of these names."""
    in_file = file.schema_arrow.names
    if wrong := [name for name in names if in_file.count(name) != 1]:
        name = wrong[0]
        raise ValueError(
            f"the file is corrupt or was replaced: it has {in_file.count(name) or 'no'} columns "
            f"called '{name}'; restore the original file"
        )


def read_table(path: Path, columns: Sequence[str], coded: Collection[str] = ()) -> pa.Table:
    """Returns the given columns of a whole file as one table. The text columns in `coded` stay
    dictionary-encoded."""
    batches = list(read_batches(path, columns, _WHOLE_FILE_BATCH_ROWS, coded=coded))
    if not batches:
        fields = [(name, _COLUMN_TYPES.get(name, pa.int64())) for name in columns]
        return pa.schema(fields).empty_table()
    return pa.Table.from_batches(batches)


def read_rows(path: Path, places: Sequence[int], columns: Sequence[str]) -> list[dict[str, Any]]:
    """Returns the rows at the positions `places`, which must be in ascending order.

    Text is returned as bytes, because it may be invalid UTF-8. Raises InfraError if the file cannot
    be read or has too few rows.
    """
    rows: list[dict[str, Any]] = []
    begin = 0
    for batch in read_batches(path, columns):
        end = begin + batch.num_rows
        # `places[len(rows)]` is the next position to read.
        while len(rows) < len(places) and places[len(rows)] < end:
            rows += as_rows(batch.slice(places[len(rows)] - begin, 1))
        if len(rows) == len(places):
            return rows
        begin = end
    raise InfraError(
        f"{path}: holds fewer rows than the run wrote to it, so it is corrupt; restore it from a "
        "backup"
    )


def as_rows(batch: pa.RecordBatch) -> list[dict[str, Any]]:
    """Returns the rows of a batch as dictionaries, with text values as bytes."""
    columns = [
        (column.cast(pa.binary()) if pa.types.is_string(column.type) else column).to_pylist()
        for column in batch.columns
    ]
    return [dict(zip(batch.schema.names, row, strict=True)) for row in zip(*columns, strict=True)]
