"""Later attempts at answers that failed: folders `attempt_2` and so on, in that of the first ones.

`repairs.parquet` in each says what is repaired, and is written before the attempt begins: whatever
becomes of the verdicts before, the same command resumes it.
"""

from collections.abc import Sequence
from itertools import count, takewhile
from pathlib import Path

import pyarrow as pa
import pyarrow.parquet as pq

from haloforge.schema import REPAIR_SCHEMA, Repair
from haloforge.store.layout import attempt_folder
from haloforge.store.reader import read_table
from haloforge.store.run import appearing

REPAIRS = "repairs.parquet"


def later_attempts(folder: Path) -> list[Path]:
    """The folders of all attempts after the first that have begun."""
    folders = (attempt_folder(folder, attempt) for attempt in count(2))
    return list(takewhile(lambda path: (path / REPAIRS).is_file(), folders))


def write_repairs(folder: Path, repairs: Sequence[Repair]) -> None:
    """Writes the repairs of the attempt in `folder`."""
    folder.mkdir(parents=True, exist_ok=True)
    table = pa.Table.from_pylist([repair.model_dump() for repair in repairs], schema=REPAIR_SCHEMA)
    with appearing(folder / REPAIRS) as file:
        pq.write_table(table, file, compression="zstd", write_page_checksum=True)


def repairs_table(folder: Path) -> pa.Table:
    """The repairs of the attempt in `folder`, as rows of REPAIR_SCHEMA. Raises InfraError where
    they cannot be read."""
    return read_table(folder / REPAIRS, REPAIR_SCHEMA.names)


def read_repairs(folder: Path) -> list[Repair]:
    """As `repairs_table`."""
    return [Repair(**row) for row in repairs_table(folder).to_pylist()]


def turns_told(folder: Path) -> dict[str, str]:
    """By the id of each failed answer, what followed the question when it was repaired, as readable
    text: the answer, and what was said of it."""
    return {
        repair.parent: f"\n\nassistant:\n{repair.answer}\n\nuser:\n{repair.feedback}"
        for repair in read_repairs(folder)
    }
