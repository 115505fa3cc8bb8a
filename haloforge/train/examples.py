"""Training examples: encoded by Ray tasks, kept in Ray's objects, read by row on the workers."""

import hashlib
import json
import math
from array import array
from bisect import bisect_left
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import lru_cache
from itertools import chain, compress, islice
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

import numpy as np
import numpy.typing as npt
import pyarrow as pa

from haloforge.errors import InfraError, InputError
from haloforge.model.places import HERE, Places
from haloforge.tasks import chat

if TYPE_CHECKING:
    from transformers import PreTrainedTokenizerBase

_CHUNK_ROWS = 1000  # per task
_ROW_FIELDS = [
    ("number", pa.int64()),
    ("length", pa.int32()),
    ("num_trained", pa.int32()),
    ("weight", pa.float32()),
    ("batch", pa.int32()),
    ("digest", pa.int64()),
    ("fault", pa.string()),
]
_ENCODED = pa.schema(
    [
        *_ROW_FIELDS,
        ("tokens", pa.list_(pa.int32())),
        ("trained", pa.list_(pa.bool_())),
        ("logprobs", pa.list_(pa.float32())),
    ]
)
_INDEX = pa.schema([*_ROW_FIELDS, ("block", pa.int32()), ("offset", pa.int32())])


@dataclass(frozen=True)
class Examples:
    """Rows in blocks of Ray's object store, which spills to disk, or in tables of this process.

    Row i is row `offset[i]` of block `block[i]`, with `length[i]` tokens, of which `num_trained[i]`
    have loss with the weight `weight[i]`. Workers hold only these numbers in memory.
    """

    blocks: tuple[Any, ...]  # object refs or tables
    block: npt.NDArray[np.int32]
    offset: npt.NDArray[np.int32]
    length: npt.NDArray[np.int32]
    num_trained: npt.NDArray[np.int32]
    weight: npt.NDArray[np.float32]
    digest: str
    batch: npt.NDArray[np.int32] | None = None
    """If the rows name their batches: those with the same number are in one step."""

    def __len__(self) -> int:
        return len(self.length)

    def row(self, index: int) -> tuple[npt.NDArray[np.int32], npt.NDArray[np.bool_]]:
        """Token ids of one row, and a mask of those with loss."""
        table, offset = _table(self.blocks[self.block[index]]), int(self.offset[index])
        ids, trained = (table[name][offset].values for name in ("tokens", "trained"))
        return ids.to_numpy(), trained.to_numpy(zero_copy_only=False)

    def logprobs(self, index: int) -> npt.NDArray[np.float32]:
        """The engine's log-probabilities of the trained tokens of one row; NaN for unknown ones."""
        found = _table(self.blocks[self.block[index]])["logprobs"][int(self.offset[index])].values
        if found is None:
            return np.full(self.num_trained[index], np.nan, np.float32)
        return np.asarray(found.to_numpy(zero_copy_only=False))

    def lengths(self) -> Sequence[int]:
        """Number of tokens of each row."""
        return array("i", self.length.tobytes())

    def trained_tokens(self, rows: Sequence[int]) -> int:
        """Number of tokens with loss in `rows`."""
        return int(self.num_trained[np.asarray(rows, np.int64)].sum())


def encode_rows(
    rows: Iterable[dict[str, Any]],
    base_path: Path,
    max_length: int,
    cpus_per_task: float = 1,
    purpose: str = "train",
    places: Places = HERE,
    thoughts: bool = True,
    template: str | None = None,
) -> tuple[Examples, int]:
    """The rows' examples, and how many rows were dropped as no answer token fits `max_length`.
    Without `thoughts` the reasoning in answers is not trained on. `template` replaces the base's
    chat template.

    `rows` may be a stream, which Ray tasks encode in chunks; a single chunk is encoded here,
    without Ray, as that is faster. Raises InputError for an invalid conversation, and when no row
    is left; InfraError where Ray fails.
    """
    stream = _chunks(rows)
    first = list(islice(stream, 2))
    if not first:
        raise InputError(f"nothing to {purpose} on: there are no rows")
    folder = places.here(base_path)
    end_id = chat.trained_end_id(chat.tokenizer_in(str(folder), template), folder)
    options = _Options(base_path, max_length, places, thoughts, end_id, template)
    if len(first) == 1:
        encoded = [_encode(first[0], options)]
    else:
        import ray
        from ray.exceptions import RayError

        # In a list, or Ray would load it anew for each task.
        tokenizer = [ray.put(chat.tokenizer_in(str(folder), template))]
        steering = {"num_cpus": cpus_per_task, "scheduling_strategy": "SPREAD"}
        task = ray.remote(num_returns=2, **steering)(_encode)
        refs = [task.remote(chunk, options, tokenizer) for chunk in chain(first, stream)]
        try:
            indices = ray.get([index for index, _ in refs])
        except RayError as error:
            last = str(error).strip().splitlines()[-1:] or [type(error).__name__]
            raise InfraError(f"the rows to {purpose} on could not be encoded: {last[0]}") from error
        encoded = [*zip(indices, (table for _, table in refs), strict=True)]
    examples, total = _index(encoded), sum(index.total for index, _ in encoded)
    dropped = total - len(examples)
    if not len(examples):
        raise InputError(
            f"nothing to {purpose} on: {total} rows, {dropped} of them dropped, as no answer "
            f"token fits train.max_length={max_length}"
        )
    return examples, dropped


class _Index(NamedTuple):
    """The columns of _ROW_FIELDS of an encoded chunk, which had `total` rows."""

    total: int
    rows: pa.Table


class _Options(NamedTuple):
    """Arguments of `encode_chunk`."""

    base_path: Path
    max_length: int
    places: Places
    thoughts: bool
    end_id: int
    template: str | None


def _encode(
    chunk: pa.Table, options: _Options, tokenizer: Sequence[Any] = ()
) -> tuple[_Index, pa.Table]:
    """What `encode_chunk` returns, and before it a part for the driver. `tokenizer` has a reference
    to one, for nodes without the model."""
    shared = _shared(tokenizer[0]) if tokenizer else None
    table = encode_chunk(chunk, tokenizer=shared, **options._asdict())
    return _Index(chunk.num_rows, table.select([name for name, _ in _ROW_FIELDS])), table


@lru_cache(maxsize=1)
def _shared(tokenizer: Any) -> Any:
    import ray

    return ray.get(tokenizer)


def _chunks(rows: Iterable[dict[str, Any]]) -> Iterator[pa.Table]:
    """Tables of `number` and `row`, as JSON, since the rows' columns may differ."""
    numbered = enumerate(rows)
    while chunk := list(islice(numbered, _CHUNK_ROWS)):
        numbers, texts = zip(*((number, json.dumps(row)) for number, row in chunk), strict=True)
        yield pa.table({"number": numbers, "row": texts})


def encode_chunk(
    chunk: pa.Table,
    base_path: Path,
    max_length: int,
    places: Places = HERE,
    thoughts: bool = True,
    tokenizer: "PreTrainedTokenizerBase | None" = None,
    end_id: int | None = None,
    template: str | None = None,
) -> pa.Table:
    """A table of `_ENCODED`, without rows whose answer does not fit; invalid ones have a
    `fault`. Answers end with `end_id`, by default the template's end of turn."""
    tokenizer = tokenizer or chat.tokenizer_in(str(places.here(base_path)), template)
    encoded_rows: list[dict[str, Any]] = []
    for number, text in zip(*(chunk[name].to_pylist() for name in ("number", "row")), strict=True):
        row = json.loads(text)
        learned: list[bool] = []
        try:
            if "token_ids" in row:
                learned = learned_tokens(tokenizer, row, thoughts)
                encoded = encode_sample(tokenizer, row, max_length, learned, end_id)
            else:
                how = row.get("answer_start", ""), row.get("last_only", False), thoughts
                turns = row["messages"]
                encoded = chat.encode_example(tokenizer, turns, max_length, *how, end_id=end_id)
        except (ValueError, KeyError) as error:
            name = row.get("row_id", number + 1)
            fault = f"training row {name}: field 'messages': {error}"
            encoded_rows.append({"number": number, "fault": fault})
            continue
        if encoded is None:
            continue
        ids, num_trained = np.asarray(encoded.input_ids, np.int32), sum(encoded.trained)
        sha = hashlib.sha256(ids.tobytes() + bytes(encoded.trained))
        extra = {"weight": row.get("weight", 1.0)} | {n: row[n] for n in row.keys() & {"batch"}}
        drawn = [*compress(row.get("logprobs") or [], learned)]
        if drawn and not row.get("end_of_turn"):  # else they change nothing that is learned
            extra["logprobs"] = drawn[:num_trained]
        if extra != {"weight": 1.0}:
            sha.update(json.dumps(extra).encode())
        if drawn:
            extra["logprobs"] = [*drawn, math.nan][:num_trained]
        encoded_rows.append(
            {
                "number": number,
                "length": len(ids),
                "num_trained": num_trained,
                "digest": int.from_bytes(sha.digest()[:8], "little", signed=True),
                "tokens": ids,
                "trained": encoded.trained,
                **extra,
            }
        )
    return pa.Table.from_pylist(encoded_rows, schema=_ENCODED)


def encode_sample(
    tokenizer: "PreTrainedTokenizerBase",
    row: dict[str, Any],
    max_length: int,
    learned: Sequence[bool],
    end_id: int | None = None,
) -> chat.Encoded | None:
    """The prompt (`prefix`, or `messages` and `answer_start`) and the `token_ids`, of which those
    that are `learned` are trained on.

    Without `logprobs`, and with `end_of_turn`, the end of turn is trained on too, also where a stop
    string left it out. None where nothing is trained on: for an empty answer, or a prompt that
    fills `max_length`.
    """
    if row["prefix"] is None:
        prompt = chat.render_prompt(tokenizer, row["messages"], row["answer_start"])
    else:
        prompt = chat.encode_prefix(tokenizer, row["prefix"])
    answer, ends = row["token_ids"], chat.end_of_turn_ids(tokenizer)
    if not answer or len(prompt) >= max_length:
        return None
    whole = row.get("end_of_turn") or not row.get("logprobs")
    if whole and answer[-1] not in ends:
        answer, learned = [*answer, ends[0] if end_id is None else end_id], [*learned, True]
    trained = ([False] * len(prompt) + [*learned])[:max_length]
    return chat.Encoded((prompt + answer)[:max_length], trained) if any(trained) else None


def learned_tokens(
    tokenizer: "PreTrainedTokenizerBase", row: dict[str, Any], thoughts: bool
) -> list[bool]:
    """Which of the `token_ids` are trained on: without `end_of_turn` not those that the policy did
    not draw, whose log-probability is NaN, and only with `thoughts` those of its reasoning."""
    ids, logprobs = row["token_ids"], row.get("logprobs") or []
    if row.get("end_of_turn"):
        logprobs = []
    learned = [not math.isnan(each) for each in logprobs] or [True] * len(ids)
    if thoughts or row["prefix"] is not None or row["answer_start"].strip():
        return learned
    reasoning = chat.thoughts_in(tokenizer.decode(ids), chat.opened_reasoning(tokenizer))
    first = bisect_left(
        range(len(ids)), len(reasoning), key=lambda number: len(tokenizer.decode(ids[:number]))
    )
    return [False] * first + learned[first:]


def _table(block: Any) -> pa.Table:
    if isinstance(block, pa.Table):
        return block
    import ray  # here, so that `doctor` trains without it

    return ray.get(block)


def _index(encoded: Sequence[tuple[_Index, Any]]) -> Examples:
    """The examples in these blocks, in the order of their rows."""
    tables = []
    for number, ((_, table), _) in enumerate(encoded):
        place = {"block": np.full(len(table), number), "offset": np.arange(len(table))}
        tables.append(pa.table({name: table[name] for name, _ in _ROW_FIELDS} | place, _INDEX))
    rows = pa.concat_tables(tables)
    if faults := rows["fault"].drop_null():
        raise InputError(faults[0].as_py())
    numbers = ("block", "offset", "length", "num_trained", "weight")
    return Examples(
        blocks=tuple(block for _, block in encoded),
        digest=hashlib.sha256(rows["digest"].to_numpy().tobytes()).hexdigest(),
        batch=None if rows["batch"].null_count else rows["batch"].to_numpy(),
        **{name: rows[name].to_numpy() for name in numbers},
    )
