"""Encodes training rows into examples, which stay in Ray's object store until workers read them.

Rows are encoded in chunks, and each chunk becomes one Arrow table, which is called a
block.
"""

import hashlib
import json
from array import array
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import lru_cache
from itertools import chain, islice
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
import numpy.typing as npt
import pyarrow as pa

from haloforge.errors import InfraError, InputError
from haloforge.model.places import HERE, Places
from haloforge.tasks import chat
from haloforge.train.grouping import Keys, prefix_key, stacked
from haloforge.train.record import (
    Encoding,
    SampledRow,
    TokenRecord,
    TrainingRow,
    typed_row,
)

_CHUNK_ROWS = 1000  # Each Ray task encodes this many rows.
_Chunk = list[tuple[int, TrainingRow | dict[str, Any]]]
# These columns describe a row without its tokens. `number` is the row's position in the input, and
# `fault` is the error message of an invalid row. The others become the fields of `Examples`.
_ROW_FIELDS = [
    ("number", pa.int64()),
    ("length", pa.int32()),
    ("num_trained", pa.int32()),
    ("weight", pa.float32()),
    ("batch", pa.int32()),
    ("digest", pa.int64()),
    ("fault", pa.string()),
    ("prefix", pa.binary()),
    ("num_stale", pa.int32()),
]
_ENCODED_SCHEMA = pa.schema(
    [
        *_ROW_FIELDS,
        ("tokens", pa.list_(pa.int32())),
        ("trained", pa.list_(pa.bool_())),
        ("logprobs", pa.list_(pa.float32())),
    ]
)
_INDEX_SCHEMA = pa.schema([*_ROW_FIELDS, ("block", pa.int32()), ("offset", pa.int32())])


@dataclass(frozen=True)
class Examples:
    """Encoded rows, stored in blocks. Each array has one entry per row.

    Workers hold only these arrays in memory, and read a row's tokens from its block when needed.
    """

    blocks: tuple[Any, ...]
    """The tables of tokens. Each is a ref into Ray's object store, which spills to disk, or a table
    in this process."""
    block: npt.NDArray[np.int32]
    """The index of the block that holds each row."""
    offset: npt.NDArray[np.int32]
    """The index of each row within its block."""
    length: npt.NDArray[np.int32]
    """The number of tokens in each row."""
    num_trained: npt.NDArray[np.int32]
    """The number of tokens with a loss in each row."""
    weight: npt.NDArray[np.float32]
    """The factor on each row's loss."""
    digest: str
    """A digest of all rows, in order."""
    batch: npt.NDArray[np.int32] | None = None
    """Each row's batch number, if all rows have one. Rows with the same number make one step."""
    prefixes: Keys | None = None
    """Checksums of each row's first tokens, by which rows with a common prefix can be grouped."""
    num_stale: npt.NDArray[np.int32] | None = None
    """The number of leading trained tokens in each row that earlier policies sampled, because a
    completion may continue after an update. It is None if no row has such tokens."""

    def __len__(self) -> int:
        return len(self.length)

    def row(self, index: int) -> tuple[npt.NDArray[np.int32], npt.NDArray[np.bool_]]:
        """Returns the token ids of one row, and a mask of the tokens that have a loss."""
        table = _table(self.blocks[self.block[index]])
        offset = int(self.offset[index])
        ids, trained = (table[name][offset].values for name in ("tokens", "trained"))
        return ids.to_numpy(), trained.to_numpy(zero_copy_only=False)

    def logprobs(self, index: int) -> npt.NDArray[np.float32]:
        """Returns the engine's log-probabilities of one row's trained tokens, with NaN if
        unknown."""
        table = _table(self.blocks[self.block[index]])
        logprobs = table["logprobs"][int(self.offset[index])].values
        if logprobs is None:
            return np.full(self.num_trained[index], np.nan, np.float32)
        return np.asarray(logprobs.to_numpy(zero_copy_only=False))

    def lengths(self) -> Sequence[int]:
        """Returns the number of tokens in each row."""
        return array("i", self.length.tobytes())

    def trained_tokens(self, rows: Sequence[int]) -> int:
        """Returns the total number of tokens with a loss in `rows`."""
        return int(self.num_trained[np.asarray(rows, np.int64)].sum())


def encode_rows(
    rows: Iterable[TrainingRow | dict[str, Any]],
    base_path: Path,
    max_length: int,
    cpus_per_task: float = 1,
    purpose: str = "train",
    places: Places = HERE,
    thoughts: bool = True,
    template: str | None = None,
) -> tuple[Examples, int]:
    """Encodes `rows`, and returns the examples and the number of dropped rows.

    A row is dropped if no token of its completion fits in `max_length`. If `thoughts` is false, the
    reasoning in completions is not trained on. `template` replaces the base model's chat template.
    `purpose` is a verb for error messages, and `places` finds the model's folder on this node.

    `rows` may be a stream, which Ray tasks encode in chunks. A single chunk is encoded in this
    process, because that is faster, and so are all if Ray is not running. Raises InputError if a
    conversation is invalid or no row is left, and InfraError if Ray fails.
    """
    stream = _chunks(rows)
    # Reading two chunks shows whether there is more than one.
    first_chunks = list(islice(stream, 2))
    if not first_chunks:
        raise InputError(f"nothing to {purpose} on: there are no rows; check the data file")
    folder = places.here(base_path)
    tokenizer = chat.tokenizer_in(str(folder), template)
    encoding = Encoding(tokenizer, max_length, thoughts, chat.trained_end_id(tokenizer, folder))
    import ray

    if len(first_chunks) == 1 or not ray.is_initialized():
        encoded = [_encode(chunk, encoding) for chunk in chain(first_chunks, stream)]
    else:
        encoded = _encode_in_tasks(chain(first_chunks, stream), encoding, cpus_per_task, purpose)
    examples = _examples_of(encoded)
    total = sum(summary.total for summary, _ in encoded)
    dropped = total - len(examples)
    if not len(examples):
        raise InputError(
            f"nothing to {purpose} on: all {total} rows were dropped, because no completion token "
            f"fits in train.max_length={max_length}; raise train.max_length"
        )
    return examples, dropped


class _ChunkSummary(NamedTuple):
    """What the driver keeps of an encoded chunk: everything except its tokens."""

    total: int
    """The number of rows in the chunk before any were dropped."""
    rows: pa.Table
    """The length, weight and other small columns of each encoded row."""


def _encode(chunk: _Chunk, encoding: Encoding) -> tuple[_ChunkSummary, pa.Table]:
    """Encodes a chunk, and returns its summary and its full table."""
    table = _encoded_table(chunk, encoding)
    return _ChunkSummary(len(chunk), table.select([name for name, _ in _ROW_FIELDS])), table


def _encode_in_tasks(
    chunks: Iterable[_Chunk], encoding: Encoding, cpus_per_task: float, purpose: str
) -> list[tuple[_ChunkSummary, Any]]:
    """Encodes each chunk in a Ray task. Returns each chunk's summary and a ref to its table."""
    import ray
    from ray.exceptions import RayError

    # The object ref is wrapped in a list, or Ray would load the encoding again for each task.
    wrapped_ref = [ray.put(encoding)]
    remote = ray.remote(num_returns=2, num_cpus=cpus_per_task, scheduling_strategy="SPREAD")
    task = remote(_encode_in_task)
    refs = [task.remote(chunk, wrapped_ref) for chunk in chunks]
    try:
        summaries = ray.get([summary for summary, _ in refs])
    except RayError as error:
        lines = str(error).strip().splitlines()
        reason = lines[-1] if lines else type(error).__name__
        raise InfraError(
            f"the rows to {purpose} on could not be tokenized ({reason}); check that no node has "
            "run out of memory, and repeat the command"
        ) from error
    return [*zip(summaries, (table for _, table in refs), strict=True)]


def _encode_in_task(chunk: _Chunk, wrapped_ref: Sequence[Any]) -> tuple[_ChunkSummary, pa.Table]:
    """Encodes a chunk in a Ray task. `wrapped_ref` holds an object ref to the `Encoding`, because
    the task's node may not have the model's tokenizer."""
    return _encode(chunk, _fetch_once(wrapped_ref[0]))


@lru_cache(maxsize=1)
def _fetch_once(reference: Any) -> Any:
    """Returns the object behind a Ray reference. It is cached for this process's later tasks."""
    import ray

    return ray.get(reference)


def _chunks(rows: Iterable[TrainingRow | dict[str, Any]]) -> Iterator[_Chunk]:
    numbered = enumerate(rows)
    while chunk := list(islice(numbered, _CHUNK_ROWS)):
        yield chunk


def _encoded_table(chunk: _Chunk, encoding: Encoding) -> pa.Table:
    """Returns a table with the schema `_ENCODED_SCHEMA`. Rows without a loss are left out, and
    invalid rows get an error message in the column `fault`."""
    encoded_rows: list[dict[str, Any]] = []
    for number, raw_row in chunk:
        try:
            row = typed_row(raw_row)
            record = row.record(encoding)
        except (ValueError, KeyError) as error:
            name = raw_row.get("row_id", number + 1) if isinstance(raw_row, dict) else number + 1
            field = "" if isinstance(raw_row, TokenRecord) else "field 'messages': "
            encoded_rows.append({"number": number, "fault": f"training row {name}: {field}{error}"})
            continue
        if record is None:
            continue
        encoded_rows.append({"number": number, **_columns(row, record)})
    return pa.Table.from_pylist(encoded_rows, schema=_ENCODED_SCHEMA)


def _columns(row: TrainingRow, record: TokenRecord) -> dict[str, Any]:
    """Returns the table columns of a valid row, including a digest of what the row teaches."""
    ids = np.asarray(record.tokens, np.int32)
    sha = hashlib.sha256(ids.tobytes() + bytes(record.mask))
    # These columns go both into the table and, as JSON, into the digest.
    hashed_columns: dict[str, Any] = {"weight": record.weight}
    if record.batch is not None:
        hashed_columns["batch"] = record.batch
    # A row with `end_of_turn` is trained as in SFT, and its log-probabilities are only compared
    # with the trainer's. They do not change what is learned, so the digest leaves them out.
    is_trained_as_sft = isinstance(row, SampledRow) and row.end_of_turn
    if record.logprobs and not is_trained_as_sft:
        if record.batch is None:
            # Stored checkpoints identify their data by this digest, and have the log-probabilities
            # of rows without a batch hashed as JSON. Another form would no longer match them.
            hashed_columns["logprobs"] = record.logprobs
        else:
            sha.update(np.asarray(record.logprobs, np.float32).tobytes())
    # A row with only default values is identified by its tokens and its mask alone.
    if hashed_columns != {"weight": 1.0}:
        sha.update(json.dumps(hashed_columns).encode())
    return {
        "length": len(ids),
        "num_trained": sum(record.mask),
        "digest": int.from_bytes(sha.digest()[:8], "little", signed=True),
        "prefix": prefix_key(ids.tobytes()),
        "num_stale": record.num_stale,
        "tokens": ids,
        "trained": record.mask,
        "logprobs": record.logprobs,
        **hashed_columns,
    }


def _table(block: Any) -> pa.Table:
    return block if isinstance(block, pa.Table) else _fetched_block(block)


# Fetching takes far longer than reading a row. Few blocks are kept, so that Ray can spill the rest.
@lru_cache(maxsize=8)
def _fetched_block(reference: Any) -> pa.Table:
    import ray

    return ray.get(reference)


def _examples_of(encoded: Sequence[tuple[_ChunkSummary, Any]]) -> Examples:
    """Returns the `Examples` for these encoded chunks, with the rows in their original order."""
    tables = []
    for block_index, (summary, _) in enumerate(encoded):
        table = summary.rows
        location = {"block": np.full(len(table), block_index), "offset": np.arange(len(table))}
        columns = {name: table[name] for name, _ in _ROW_FIELDS}
        tables.append(pa.table(columns | location, _INDEX_SCHEMA))
    rows = pa.concat_tables(tables)
    faults = rows["fault"].drop_null()
    if faults:
        raise InputError(faults[0].as_py())
    array_columns = ("block", "offset", "length", "num_trained", "weight")
    num_stale = rows["num_stale"].to_numpy()
    return Examples(
        blocks=tuple(block for _, block in encoded),
        digest=hashlib.sha256(rows["digest"].to_numpy().tobytes()).hexdigest(),
        batch=None if rows["batch"].null_count else rows["batch"].to_numpy(),
        prefixes=stacked(each.as_py() for each in rows["prefix"]),
        num_stale=num_stale if num_stale.any() else None,
        **{name: rows[name].to_numpy() for name in array_columns},
    )
