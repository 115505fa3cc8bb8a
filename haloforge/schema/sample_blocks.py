"""Packs samples into the blocks in which they move through Ray Data, and unpacks them.

Each block costs Ray Data's driver about ten milliseconds. With one sample in each block, a cluster
would be limited to a hundred samples a second. Samples that finish at about the same time therefore
share a block. A block is an Arrow table with a single row, which holds the list of samples.

A verifier tests the samples of a block, and returns a judged block, which also holds a verdict for
each sample, and the verifier's metrics.
"""

import json
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any

import pyarrow as pa
import ray

from haloforge.schema import VERDICT_SCHEMA

# The names of a block's columns. `WORK` holds the verifier's metrics as JSON.
SAMPLES = "samples"
VERDICTS = "verdicts"
WORK = "work"
MIN_BLOCK_INTERVAL_S = 0.1
"""The minimum number of seconds between two blocks of samples from one Ray Data task."""

Rows = list[dict[str, Any]]
JudgedTables = Iterator[tuple[pa.Table, pa.Table]]
"""An iterator over pairs of a table of samples and the table of their verdicts."""
MetricsCallback = Callable[[dict[str, Any]], None]
"""A function that is called with a verifier's metrics."""

# Floats are widened to 64 bits, so that a reward of 0.3 is read back as exactly 0.3.
_VERDICT = pa.struct(
    [
        field.with_type(pa.float64()) if field.type == pa.float32() else field
        for field in VERDICT_SCHEMA
    ]
)


def sample_block(samples: Sequence[dict[str, Any]], schema: pa.Schema) -> pa.Table:
    """Packs `samples`, which are rows of `schema`, into a block."""
    return pa.table({SAMPLES: _single_list(samples, pa.struct(list(schema)))})


def judged_block(
    samples: pa.Array, verdicts: Sequence[dict[str, Any]], work: dict[str, Any] | None = None
) -> pa.Table:
    """Packs samples, their verdicts and the verifier's metrics (`work`) into a block."""
    return pa.table(
        {
            SAMPLES: _single_list(samples, samples.type),
            VERDICTS: _single_list(verdicts, _VERDICT),
            WORK: pa.array([json.dumps(work)]),
        }
    )


def samples_of(block: pa.Table) -> pa.Array:
    """Returns the samples in `block` as an array of structs."""
    return block[SAMPLES].combine_chunks().flatten()


def split_block(block: pa.Table, parts: int) -> list[pa.Table]:
    """Splits a block into at most `parts` blocks of about the same size."""
    samples = samples_of(block)
    blocks = []
    for first in range(min(parts, len(samples))):
        # `take` makes a copy. A slice would be sent to an actor together with its whole array.
        chosen = samples.take(list(range(first, len(samples), parts)))
        blocks.append(pa.table({SAMPLES: _single_list(chosen, samples.type)}))
    return blocks


def tables_in(
    dataset: "ray.data.Dataset", on_metrics: MetricsCallback | None = None
) -> JudgedTables:
    """Executes a Ray dataset of judged blocks, and yields a table of samples and a table of
    verdicts for each block. `on_metrics` is called with the verifier's metrics in each block."""
    return tables_of(blocks_in(dataset), on_metrics)


def tables_of(
    blocks: Iterable[pa.Table], on_metrics: MetricsCallback | None = None
) -> JudgedTables:
    """Unpacks judged blocks that were already fetched, each into a table of samples and a table of
    verdicts. `on_metrics` is called with the verifier's metrics in each block."""
    for block in blocks:
        if on_metrics is not None:
            metrics = json.loads(block[WORK][0].as_py())
            if metrics:
                on_metrics(metrics)
        verdicts = pa.Table.from_struct_array(block[VERDICTS].combine_chunks().flatten())
        yield pa.Table.from_struct_array(samples_of(block)), verdicts


def rows_in(tables: JudgedTables) -> Iterator[tuple[dict[str, Any], dict[str, Any]]]:
    """Yields each sample in `tables` with its verdict."""
    for samples, verdicts in tables:
        yield from zip(samples.to_pylist(), verdicts.to_pylist(), strict=True)


def _single_list(items: Any, kind: pa.DataType) -> pa.Array:
    """Returns an Arrow list array whose only element is the list of `items`."""
    values = items if isinstance(items, pa.Array) else pa.array(items, type=kind)
    return pa.ListArray.from_arrays(pa.array([0, len(values)], type=pa.int32()), values)


def blocks_in(dataset: "ray.data.Dataset") -> Iterator[pa.Table]:
    """Yields the blocks of a dataset. It skips the empty block that Ray Data makes for a task
    without output, which has no columns."""
    for bundle in dataset.iter_internal_ref_bundles():
        for entry in bundle.blocks:
            block = ray.get(entry.ref)
            if block.num_rows:
                yield block
