"""Reads complete samples, including their long texts, when they are about to be shown.

The sample browser keeps only short columns in memory, in a `Table` whose rows are
numbered across the whole run. The rest stays on disk in shards. A running job may merge
shards at any time, and reading a replaced shard raises GoneError.

Texts are read as bytes, because they may not be valid UTF-8.
"""

from collections import defaultdict
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any, NamedTuple, TypeVar

import pyarrow as pa

from haloforge.console.sanitize import decoded
from haloforge.errors import InfraError, InputError
from haloforge.schema import SAMPLE_SCHEMA, VERDICT_SCHEMA
from haloforge.schema.sample import scores_in
from haloforge.store.layout import SAMPLES, VERDICTS
from haloforge.store.reader import SAMPLE, GoneError, read_rows, read_table
from haloforge.view.columns import NOT_KEPT
from haloforge.view.index import Index, Place, Table
from haloforge.view.sources import Source

# In these columns, None is a valid value. In the others, it is replaced before it is shown.
_NULLABLE = (
    *("logprob_sum", "raw_outcome", "parent", "messages", "num_turns", "end_reason", "code"),
    *("program_hash", "trivial", "custom_reward", "result_hash", "patch", "fixed_code"),
    *("failed_test", "test_result", "cause", "scores"),
)
_T = TypeVar("_T")


class FullSample(NamedTuple):
    """A sample with its verdict, as rows of SAMPLE_SCHEMA and VERDICT_SCHEMA."""

    row: int
    source: Source
    sample: dict[str, Any]
    verdict: dict[str, Any]
    raw: dict[str, bytes]
    """The stored bytes of the columns `completion` and `diagnostics`."""
    damaged: list[str]
    """The names of the columns that contain invalid UTF-8. Invalid bytes are shown as �."""
    faults: dict[str, str]
    """The error message for each column that cannot be read."""
    rank: int | None
    """The sample's rank among those that its cycle selected for training, or None if it is not
    among them."""
    trained_in: dict[int, int]
    """The sample's rank in each training set that contains it, by cycle."""
    selected_from: bool = False
    """Whether the sample's cycle has already selected the samples to train on."""


def read_places(
    places: Sequence[Place], what: str, names: Sequence[str]
) -> tuple[list[dict[str, Any]], dict[Path, dict[str, str]]]:
    """Reads the columns `names` at each place. `what` is either "samples" or "verdicts".

    Returns the rows, in which texts are bytes, and the errors of unreadable columns by shard. An
    unreadable column has None as its values. Raises GoneError if a shard has been replaced.
    """
    # Group the places by file, so that each file is read only once.
    positions_by_file: dict[Path, list[int]] = defaultdict(list)
    for position, place in enumerate(places):
        positions_by_file[place.shard.path(what)].append(position)
    values: list[dict[str, Any]] = [{} for _ in places]
    faults: dict[Path, dict[str, str]] = {}
    for path, positions in positions_by_file.items():
        positions.sort(key=lambda position: places[position].row)
        rows = [places[position].row for position in positions]
        file_values, faults[path] = _read(path, rows, names)
        for position, row in zip(positions, file_values, strict=True):
            values[position] = row
    return values, faults


def _read(
    path: Path, rows: Sequence[int], names: Sequence[str]
) -> tuple[list[dict[str, Any]], dict[str, str]]:
    """Returns the requested rows of a file, and the error of each column that cannot be read."""
    try:
        return read_rows(path, rows, names), {}
    except GoneError:
        raise
    except InfraError as error:
        if len(names) == 1:
            return [dict.fromkeys(names) for _ in rows], {names[0]: f"{names[0]}: {error}"}
    # Some column is unreadable. Read the columns one by one, to save the others.
    values: list[dict[str, Any]] = [{} for _ in rows]
    faults: dict[str, str] = {}
    for name in names:
        column, fault = _read(path, rows, [name])
        faults |= fault
        for row, value in zip(values, column, strict=True):
            row |= value
    return values, faults


def diagnostics_of(table: Table, rows: Sequence[int]) -> list[str]:
    """Returns each sample's diagnostics, or an error message if they cannot be read."""
    return _texts(table, rows, VERDICTS, "diagnostics")


def answers_of(table: Table, rows: Sequence[int]) -> list[str]:
    """Returns each sample's completion, or an error message if it cannot be read."""
    return _texts(table, rows, SAMPLES, "completion")


def scores_of(table: Table, rows: Sequence[int]) -> list[dict[str, float]]:
    """Returns each sample's scores from `verify.rewards`."""
    values, _ = read_places([table.place(row) for row in rows], VERDICTS, ["scores"])
    return [*map(scores_in, values)]


def _texts(table: Table, rows: Sequence[int], what: str, name: str) -> list[str]:
    places = [table.place(row) for row in rows]
    values, faults = read_places(places, what, [name])
    errors = [faults[place.shard.path(what)].get(name) for place in places]
    return [error or decoded(each[name]) for each, error in zip(values, errors, strict=True)]


def read_full_samples(table: Table, rows: Sequence[int]) -> list[FullSample]:
    """Returns everything that is stored about each sample.

    Raises GoneError if a shard has been replaced, and InfraError if a verdict does not belong to
    the sample in the same row.
    """
    places = [table.place(row) for row in rows]
    samples, sample_faults = read_places(places, SAMPLES, SAMPLE)
    verdicts, verdict_faults = read_places(places, VERDICTS, VERDICT_SCHEMA.names)
    results = []
    for row, place, sample, verdict in zip(rows, places, samples, verdicts, strict=True):
        readable_ids = {sample["sample_id"], verdict["sample_id"]} - {None}
        if len(readable_ids) > 1:
            raise InfraError(
                f"{place.shard.path(VERDICTS)}: its sample ids do not match those in the samples "
                "file, so one of the two files is corrupt or comes from another run; restore the "
                "run's folder from a backup"
            )
        fields = [*sample.items(), *verdict.items()]
        damaged = [name for name, value in fields if _is_invalid_utf8(value)]
        # A rank is 0 or more for a sample that was trained on, and NOT_KEPT for a dropped one. A
        # lower value means that no selection has been made.
        rank = int(table.columns["rank"][row])
        results.append(
            FullSample(
                row=row,
                source=table.source(row),
                sample=_decoded_without_nulls(sample, SAMPLE_SCHEMA, table, row),
                verdict=_decoded_without_nulls(verdict, VERDICT_SCHEMA, table, row),
                raw={
                    name: value or b""
                    for name, value in fields
                    if name in ("completion", "diagnostics")
                },
                damaged=list(dict.fromkeys(damaged)),
                faults=sample_faults[place.shard.path(SAMPLES)]
                | verdict_faults[place.shard.path(VERDICTS)],
                rank=rank if rank > NOT_KEPT else None,
                trained_in=table.trained_in(row),
                selected_from=rank >= NOT_KEPT,
            )
        )
    return results


def _is_invalid_utf8(value: object) -> bool:
    return isinstance(value, bytes) and decoded(value).encode() != value


def _decoded_without_nulls(
    values: dict[str, Any], schema: pa.Schema, table: Table, row: int
) -> dict[str, Any]:
    """Decodes bytes to strings, and replaces nulls in the columns that are not nullable.

    Such a null becomes the value in the index `table`, or else the empty value of its type.
    """
    filled = {}
    for name, value in values.items():
        kind = schema.field(name).type
        if value is None and name not in _NULLABLE:
            is_text = pa.types.is_string(kind)
            if name in table.columns:
                value = table.name(name, row) if is_text else table.columns[name][row].item()
            else:
                # Calling a NumPy type without arguments gives its zero: 0, 0.0 or False.
                value = "" if is_text else kind.to_pandas_dtype()().item()
        if name == "scores" and value is not None:
            value = dict(value)
        filled[name] = decoded(value) if isinstance(value, bytes) else value
    return filled


def row_of_id(
    table: Table, name: str, column: str = "sample_id", within: Path | None = None
) -> int | None:
    """Returns the row of the sample whose `column` equals `name`, or None if there is none.

    With the column `parent`, this finds the repair of the sample with that id, which is the model's
    next attempt after it failed. `within` limits the search to one folder of first attempts and its
    repairs, because runs with the same settings have the same sample ids.

    Raises GoneError if a shard has been replaced, and InfraError if the sample may be in a shard
    that cannot be read.
    """
    wanted = pa.scalar(name.encode(), pa.binary())
    fault: InfraError | None = None
    for number, shard in enumerate(table.shards):
        # `source.first` is the folder of the first attempts that a shard's folder belongs to.
        if within not in (None, shard.source.first):
            continue
        if column == "parent" and shard.source.first == shard.source.folder:
            continue  # A folder of first attempts contains no repairs.
        try:
            ids = read_table(shard.path(SAMPLES), [column])[column]
        except GoneError:
            raise
        except InfraError as error:
            fault = fault or error
            continue
        row_in_shard = ids.cast(pa.binary()).index(wanted).as_py()
        if row_in_shard >= 0:
            return int(table.shard_starts[number]) + row_in_shard
    if fault:
        raise fault
    return None


def with_current_table(index: Index, use: Callable[[Table], _T]) -> _T:
    """Calls `use` on the index's table, and returns the result.

    If shards are merged during the call, it is retried on a refreshed table. Raises InputError
    if shards keep disappearing.
    """
    last_error = ""
    for refresh in (False, True, True):  # There are three attempts, and each retry refreshes.
        try:
            return use(index.table(refresh))
        except GoneError as error:
            last_error = str(error)
    raise InputError(
        f"{last_error}, probably because the run has just merged it into a larger file; try again"
    )
