"""Stores repairs, which are further attempts at completions that failed.

Each attempt has a subfolder (`attempt_2` and so on) in the folder of the first samples. Its
`repairs.parquet` lists the completions to repair. That file is written before the attempt starts,
so a resumed attempt repairs the same completions even if their verdicts have changed.
"""

from collections.abc import Sequence
from itertools import count, takewhile
from pathlib import Path

import pyarrow as pa
import pyarrow.parquet as pq

from haloforge.schema import REPAIR_SCHEMA, Repair
from haloforge.store.layout import attempt_folder
from haloforge.store.reader import read_table
from haloforge.store.run import atomic_run_file

REPAIRS = "repairs.parquet"


def later_attempts(folder: Path) -> list[Path]:
    """Returns the folders of the repair attempts that have started, from attempt 2 on."""
    folders = (attempt_folder(folder, attempt) for attempt in count(2))
    return list(takewhile(lambda path: (path / REPAIRS).is_file(), folders))


def write_repairs(folder: Path, repairs: Sequence[Repair]) -> None:
    """Writes the repairs of the attempt in `folder`."""
    folder.mkdir(parents=True, exist_ok=True)
    table = pa.Table.from_pylist([repair.model_dump() for repair in repairs], schema=REPAIR_SCHEMA)
    with atomic_run_file(folder / REPAIRS) as file:
        pq.write_table(table, file, compression="zstd", write_page_checksum=True)


def repairs_table(folder: Path) -> pa.Table:
    """Returns the repairs of the attempt in `folder`, as rows of REPAIR_SCHEMA. Raises InfraError
    if they cannot be read."""
    return read_table(folder / REPAIRS, REPAIR_SCHEMA.names)


def read_repairs(folder: Path) -> list[Repair]:
    """Returns the repairs of the attempt in `folder`. Raises InfraError if they cannot be read."""
    return [Repair(**row) for row in repairs_table(folder).to_pylist()]


def repair_turns_text(folder: Path) -> dict[str, str]:
    """Returns the turns that each repair added to the prompt, by the id of the failed sample.

    The turns are the failed completion and the feedback on it, formatted as readable text.
    """
    return {
        repair.parent: f"\n\nassistant:\n{repair.answer}\n\nuser:\n{repair.feedback}"
        for repair in read_repairs(folder)
    }
