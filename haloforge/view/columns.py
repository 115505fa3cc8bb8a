"""Reads the small columns of samples and verdicts into NumPy arrays.

Repeated strings, such as problem ids and outcomes, become integer codes. Long texts are not read
here: `rows.py` reads them when they are shown.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import numpy as np
import numpy.typing as npt
import pyarrow as pa

from haloforge.console.sanitize import decoded
from haloforge.errors import InfraError
from haloforge.schema import Outcome
from haloforge.store.commits import Commit
from haloforge.store.judged import read_joined
from haloforge.store.layout import SAMPLES, VERDICTS
from haloforge.store.reader import read_table
from haloforge.view.sources import Source

Array = npt.NDArray[Any]
_DICTIONARY_TYPE = pa.dictionary(pa.int32(), pa.string())
_STRING_COLUMNS = ("problem_id", "finish_reason", "outcome")
COLUMNS = (
    *_STRING_COLUMNS,
    "index",  # This is the sample's number among the samples of its problem.
    "num_tokens",
    "reward",
    "tests_passed",
    "tests_total",
    "trivial",  # A trivial program could not solve any problem, such as `int main(){}`.
)
# A sample's rank is its position among the samples that its cycle selected for training.
NOT_KEPT = -1
"""The placeholder rank of a sample that its cycle did not train on."""
NOT_YET_SELECTED = -2
"""The placeholder rank of a sample from a folder that has not been used for training so far."""


class Names:
    """A set of strings, each of which has an integer code: its index in the list `all`."""

    def __init__(self, *first: str) -> None:
        self.all: list[str] = list(first)
        self._codes = {name: code for code, name in enumerate(first)}

    def code(self, name: str) -> int:
        """Returns the code of `name`, and adds the name if it is new."""
        code = self._codes.setdefault(name, len(self.all))
        if code == len(self.all):
            self.all.append(name)
        return code

    def known(self, name: str) -> int:
        """Returns the code of `name`, or -1 if the name is unknown."""
        return self._codes.get(name, -1)


class Dictionary(dict[str, Names]):
    """The integer codes of problem ids, outcomes and finish reasons, shared by all shards."""

    def __init__(self) -> None:
        super().__init__(problem_id=Names(), finish_reason=Names(), outcome=Names(*Outcome))


@dataclass(frozen=True)
class Shard:
    """One stored batch of samples and verdicts, with all columns but its long texts in memory."""

    source: Source
    commit: Commit
    stamp: tuple[int, ...]
    """Identifies the version of the shard's files. It changes when one of them is replaced."""
    columns: dict[str, Array] = field(compare=False)

    def path(self, what: str) -> Path:
        """Returns the path of one of the shard's files. `what` is "samples" or "verdicts"."""
        return self.commit.file(what)


def files_of(source: Source, commit: Commit) -> list[Path]:
    """Returns a commit's samples file and verdicts file. The verdicts file may be replaced
    later."""
    return [commit.file(SAMPLES), commit.file(VERDICTS)]


def read_columns(path: Path, names: tuple[str, ...]) -> dict[str, pa.ChunkedArray]:
    """Reads columns of a Parquet file, with strings dictionary-encoded.

    Nulls become 0 or the empty string. Raises InfraError if the file cannot be read.
    """
    return _without_nulls(
        read_table(path, names, [name for name in names if name in _STRING_COLUMNS])
    )


def _without_nulls(table: pa.Table) -> dict[str, pa.ChunkedArray]:
    """Returns the columns by name, with nulls replaced by 0 or the empty string."""
    columns = {}
    for name, column in zip(table.column_names, table.columns, strict=True):
        if name in _STRING_COLUMNS:
            columns[name] = _dictionary_encoded(column)
        else:
            columns[name] = column.fill_null(pa.scalar(0).cast(column.type))
    return columns


def _dictionary_encoded(column: pa.ChunkedArray) -> pa.ChunkedArray:
    if column.type == _DICTIONARY_TYPE and not column.null_count:
        return column
    return column.cast(pa.string()).fill_null("").dictionary_encode()


def read_shard(source: Source, commit: Commit) -> dict[str, pa.ChunkedArray]:
    """Reads a shard's samples and verdicts, without long texts. Raises InfraError if the files
    cannot be read, or if their number of rows differs from the number in their manifest."""
    table = read_joined(commit.file(), COLUMNS, _STRING_COLUMNS)
    if table.num_rows != commit.rows:
        raise InfraError(
            f"{commit.file()}: has {table.num_rows} rows, but its manifest records {commit.rows}, "
            "so the file is corrupt or was replaced; restore the original file"
        )
    return _without_nulls(table)


def as_arrays(tables: Sequence[dict[str, Any]], dictionary: Dictionary) -> list[dict[str, Array]]:
    """Converts each table to NumPy arrays, and replaces strings by their codes in `dictionary`.

    All tables must have the same columns. They are converted together because they repeat the same
    strings.
    """
    if not tables:
        return []
    converted: list[dict[str, Array]] = [{} for _ in tables]
    for name in tables[0]:
        columns = [table[name] for table in tables]
        if name in _STRING_COLUMNS:
            arrays = _codes(columns, dictionary[name])
        else:
            arrays = [column.to_numpy() for column in columns]
        for converted_table, array in zip(converted, arrays, strict=True):
            converted_table[name] = array
    return converted


def _codes(columns: Sequence[pa.ChunkedArray], names: Names) -> list[Array]:
    """Returns each dictionary-encoded column as an array of its strings' codes in `names`.

    Arrow numbers the strings of each chunk separately. The chunks are first given one common
    numbering, so that each distinct string is looked up in `names` only once.
    """
    chunks = [chunk for column in columns for chunk in column.chunks]
    unified = pa.chunked_array(chunks, columns[0].type).unify_dictionaries()
    if not len(unified):
        return [np.zeros(0, np.int32) for _ in columns]
    # Read the strings as bytes, because they may not be valid UTF-8.
    texts = unified.chunk(0).dictionary.cast(pa.binary()).to_pylist()
    codes = np.asarray([names.code(decoded(text)) for text in texts], np.int32)
    indices = np.concatenate([chunk.indices.to_numpy() for chunk in unified.chunks])
    # Translate Arrow's indices to our codes, and split the result into the original columns.
    column_ends = np.cumsum([len(column) for column in columns])
    return np.split(codes[indices], column_ends[:-1])
