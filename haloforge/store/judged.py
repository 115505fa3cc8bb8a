"""Reads samples together with their verdicts, and says which of them solve their problem.

A shard's verdicts are in a file of the same name in a sibling folder, in the same order.
"""

from collections.abc import Collection, Sequence
from pathlib import Path

import pyarrow as pa

from haloforge.errors import InfraError
from haloforge.schema import SAMPLE_SCHEMA, Outcome
from haloforge.store.layout import VERDICTS
from haloforge.store.reader import read_table

FAULTLESS_OUTCOMES = (Outcome.PASSED, Outcome.COMPILED, Outcome.COMPILED_WITH_WARNINGS)
"""The outcomes of a program in which no check found a fault."""


def is_solved(outcome: str, trivial: bool | None = False, tested: bool = False) -> bool:
    """Returns whether a program solves its problem.

    It does if it passed its tests. If the problem is not `tested`, it is enough that the program
    compiled and is not `trivial`. A trivial program, such as `int main(){}`, does nothing.
    """
    if outcome == Outcome.PASSED:
        return True
    return outcome in FAULTLESS_OUTCOMES and not tested and not trivial


def verdicts_of(shard: Path) -> Path:
    """Returns the path of the file that holds the verdicts for a shard of samples."""
    return shard.parents[1] / VERDICTS / shard.name


def read_joined(shard: Path, columns: Sequence[str], coded: Collection[str] = ()) -> pa.Table:
    """Returns the given columns of a shard's samples and their verdicts, as one table.

    The text columns in `coded` stay dictionary-encoded. Raises InfraError if either file cannot be
    read, or if the two files differ in length.
    """
    sample_columns = [name for name in columns if name in SAMPLE_SCHEMA.names]
    verdict_columns = [name for name in columns if name not in sample_columns]
    table = read_table(
        verdicts_of(shard), verdict_columns, [name for name in coded if name in verdict_columns]
    )
    samples = read_table(shard, sample_columns, [name for name in coded if name in sample_columns])
    if samples.num_rows != table.num_rows:
        raise InfraError(
            f"{shard}: has {samples.num_rows} samples, but {verdicts_of(shard)} has "
            f"{table.num_rows} verdicts; expected one verdict for each sample, so one of the "
            "files is corrupt or was replaced; restore both from a backup, or start the run again "
            "with --fresh"
        )
    for name in sample_columns:
        table = table.append_column(name, samples[name])
    return table
