"""The small columns of samples and verdicts as arrays. Texts are read only when they are shown."""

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
_CODED = pa.dictionary(pa.int32(), pa.string())
_NAMES = ("problem_id", "finish_reason", "outcome")
COLUMNS = (*_NAMES, "index", "num_tokens", "reward", "tests_passed", "tests_total", "trivial")
NOT_KEPT, NOT_CHOSEN_FROM = -1, -2
"""Stand for the rank of a sample that its cycle did not train on, and of one whose folder was not
used for training (yet)."""


class Names:
    """Repeated texts, each with a code: its index in `all`."""

    def __init__(self, *first: str) -> None:
        self.all: list[str] = list(first)
        self._codes = {name: code for code, name in enumerate(first)}

    def code(self, name: str) -> int:
        """The code of `name`, which is added if it is new."""
        code = self._codes.setdefault(name, len(self.all))
        if code == len(self.all):
            self.all.append(name)
        return code

    def known(self, name: str) -> int:
        """The code of `name`, or -1."""
        return self._codes.get(name, -1)


class Dictionary(dict[str, Names]):
    """The names of problems, outcomes and finish reasons, over all shards."""

    def __init__(self) -> None:
        super().__init__(problem_id=Names(), finish_reason=Names(), outcome=Names(*Outcome))


@dataclass(frozen=True)
class Shard:
    """The columns of one commit; `stamp` identifies the version of its files."""

    source: Source
    commit: Commit
    stamp: tuple[int, ...]
    columns: dict[str, Array] = field(compare=False)

    def path(self, what: str) -> Path:
        """The shard's file of `samples` or `verdicts`."""
        return self.commit.file(what)


def files_of(source: Source, commit: Commit) -> list[Path]:
    """The files of a commit. That of the verdicts may be replaced."""
    return [commit.file(SAMPLES), commit.file(VERDICTS)]


def read_columns(path: Path, names: tuple[str, ...]) -> dict[str, pa.ChunkedArray]:
    """Columns of a Parquet file, texts encoded by a dictionary, with 0 or an empty text for null.
    Raises as `read_table` does."""
    return _filled(read_table(path, names, [name for name in names if name in _NAMES]))


def _filled(table: pa.Table) -> dict[str, pa.ChunkedArray]:
    return {
        name: _coded(column) if name in _NAMES else column.fill_null(pa.scalar(0).cast(column.type))
        for name, column in zip(table.column_names, table.columns, strict=True)
    }


def _coded(column: pa.ChunkedArray) -> pa.ChunkedArray:
    if column.type == _CODED and not column.null_count:
        return column
    return column.cast(pa.string()).fill_null("").dictionary_encode()


def read_shard(source: Source, commit: Commit) -> dict[str, pa.ChunkedArray]:
    """The columns of a commit. Raises InfraError if its shards cannot be read, or have other rows
    than its manifest names."""
    table = read_joined(commit.file(), COLUMNS, _NAMES)
    if table.num_rows != commit.rows:
        raise InfraError(f"{commit.file()}: holds other rows than its manifest names")
    return _filled(table)


def as_arrays(tables: Sequence[dict[str, Any]], dictionary: Dictionary) -> list[dict[str, Array]]:
    """The columns of each table as numbers: texts become their codes in `dictionary`. The tables
    have the same columns, and are converted at once because they repeat the same names."""
    arrays = {}
    for name in tables[0] if tables else ():
        columns = [table[name] for table in tables]
        if name in _NAMES:
            arrays[name] = _codes(columns, dictionary[name])
        else:
            arrays[name] = [column.to_numpy() for column in columns]
    return [{name: each[n] for name, each in arrays.items()} for n in range(len(tables))]


def _codes(columns: Sequence[pa.ChunkedArray], names: Names) -> list[Array]:
    chunks = [chunk for column in columns for chunk in column.chunks]
    whole = pa.chunked_array(chunks, columns[0].type).unify_dictionaries()
    if not len(whole):
        return [np.zeros(0, np.int32) for _ in columns]
    texts = whole.chunk(0).dictionary.cast(pa.binary()).to_pylist()  # maybe no valid UTF-8
    codes = np.asarray([names.code(decoded(text)) for text in texts], np.int32)
    indices = np.concatenate([chunk.indices.to_numpy() for chunk in whole.chunks])
    return np.split(codes[indices], np.cumsum([len(column) for column in columns])[:-1])
