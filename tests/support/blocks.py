"""Reads Ray datasets of sample blocks row by row."""

from haloforge.schema.sample_blocks import blocks_in, rows_in, samples_of, tables_in


def samples_in(dataset):
    for block in blocks_in(dataset):
        yield from samples_of(block).to_pylist()


def judged_in(dataset, on_metrics=None):
    return rows_in(tables_in(dataset, on_metrics))
