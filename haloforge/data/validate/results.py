"""The settings of `data validate`, and its results for all rows. Most of the data for each row is
kept on disk instead of in memory.

A fault makes a row invalid ("bad"), and a warning does not.
"""

import json
from collections import Counter
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import numpy as np
import numpy.typing as npt
import pyarrow as pa
import pyarrow.compute as pc

from haloforge.data.validate.contamination import OVERLAP
from haloforge.data.validate.duplicates import SIMILAR, near_repeats, repeats
from haloforge.data.validate.rows import TEST_WARNING_KINDS, Fault, Kind, Purpose
from haloforge.data.validate.stage import FACTS
from haloforge.data.validate.words import I64

# At most this many languages or licences are counted separately. The rest count as "others".
_MAX_NAMES = 1000


@dataclass(frozen=True)
class Rules:
    """The settings that decide what `data validate` checks."""

    purpose: Purpose | None = None
    """Whether all rows must be SFT rows or problems. With None, each row's fields decide."""
    max_tokens: int = 32_768
    """A row with more tokens than this has a fault."""
    max_length: int = 2048
    """The trainer's length limit in tokens. Longer rows are only counted."""
    similar: float = SIMILAR
    """The minimum Jaccard similarity of near duplicates."""
    overlap: float = OVERLAP
    """The share of a benchmark prompt's 8-grams that makes a row contaminated."""
    contamination: bool = True
    """Whether to look for rows that contain a problem of a benchmark."""
    references: bool = True
    """Whether to run programs: the references, and wrong programs that the tests must reject."""
    listed: int = 20
    """The maximum number of rows that the report lists for each kind of fault."""
    strength: bool = False
    """Whether to check that the tests also reject references with small mutations."""


class Results:
    """The validation results for the rows of all files, in order.

    `bad` marks the rows that have a fault. For each row, `repeated` and `near` give the earlier row
    that it duplicates exactly or nearly, or -1. `facts` has a NumPy record for each row, with its
    location, its number of tokens, and the digests by which rows are compared. `languages` and
    `licences` count the rows with each value.
    """

    def __init__(self, files: tuple[str, ...], folder: Path) -> None:
        """Creates empty results, whose data will be stored in `folder`."""
        self._files = files
        self._folder = folder
        self._faults_file = folder / "faults"
        self.languages = Counter[str]()
        self.licences = Counter[str]()
        self.facts: npt.NDArray[Any] = np.zeros(0, FACTS)
        self.bad = np.zeros(0, np.bool_)
        self._has_stored_faults = np.zeros(0, np.bool_)
        self.repeated: dict[Kind, I64] = {}
        self.near = np.zeros(0, np.int64)
        # For each kind of fault or warning that running programs revealed, the message by row.
        self._messages: dict[Kind, dict[int, str]] = {kind: {} for kind in Kind}
        self.references_failed = 0

    def __len__(self) -> int:
        return len(self.facts)

    def read(self, blocks: Iterable[pa.Table]) -> Iterator[pa.Table]:
        """Stores the results of the checks of single rows, and yields each table of them again.

        The column `faults` holds a row's faults as JSON, and is null for a good row.
        """
        bad_by_block = [self.bad]
        path = self._folder / "facts"
        with path.open("wb") as facts, self._faults_file.open("w") as faults:
            for block in blocks:
                # The column holds FACTS records as raw bytes. They are copied from Arrow's data
                # buffer to a file, which is later mapped into memory as one array.
                for chunk in block["facts"].chunks:
                    begin = chunk.offset * FACTS.itemsize
                    size = len(chunk) * FACTS.itemsize
                    data_buffer = chunk.buffers()[1]  # Buffer 0 is Arrow's mask of nulls.
                    facts.write(data_buffer[begin : begin + size])
                bad_by_block.append(pc.is_valid(block["faults"]).to_numpy(zero_copy_only=False))
                faults.writelines(f"{text}\n" for text in block["faults"].drop_null().to_pylist())
                _count(block["language"], self.languages)
                _count(block["licence"], self.licences)
                yield block
        self._has_stored_faults = np.concatenate(bad_by_block)
        self.bad = self._has_stored_faults.copy()
        if len(self.bad):
            self.facts = np.memmap(path, FACTS, "r")

    def compare(self, similar: float) -> None:
        """Finds duplicates, and near duplicates with a similarity of at least `similar`. Bad rows
        are not compared, because a good row that repeats a bad row should be kept."""
        # A digest is 0 if the row has no turns, or no problem id.
        turn_digests = self.facts["turns_digest"]
        id_digests = self.facts["id_digest"]
        with_turns = np.flatnonzero((turn_digests != 0) & ~self.bad)
        # For each row, `repeats` gives the earlier row that has the same digest, or -1.
        originals = repeats(turn_digests, with_turns)
        is_duplicate = originals >= 0
        # A duplicate has the same id as the row that it repeats, which is not a conflict of ids.
        with_id = np.flatnonzero((id_digests != 0) & ~self.bad & ~is_duplicate)
        self.repeated = {
            Kind.DUPLICATE: originals,
            Kind.PROBLEM_ID: repeats(id_digests, with_id),
        }
        for earlier_rows in self.repeated.values():
            self.bad |= earlier_rows >= 0
        # Only rows with enough words have a MinHash signature, which is in `bands` and `minhashes`.
        with_signature = np.flatnonzero(self.facts["has_signature"] & ~self.bad)
        self.near = near_repeats(
            self.facts["bands"], self.facts["minhashes"], with_signature, similar
        )

    def record_reference_failure(self, kind: Kind, row: int, why: str) -> None:
        """Records that a row's reference failed (`Kind.REFERENCE`), which is a fault, or that it
        could not be judged, which is only a warning."""
        self._messages[kind].setdefault(row, why)
        self.references_failed += 1
        if kind is Kind.REFERENCE:
            self.bad[row] = True

    def warn(self, kind: Kind, row: int, why: str) -> None:
        """Records a warning about a row's tests. Among several warnings of one kind, the
        alphabetically first is kept, so that the result does not depend on their order."""
        self._messages[kind][row] = min(why, self._messages[kind].get(row, why))

    def place(self, row: int) -> tuple[str, int]:
        """Returns a row's file and its line number, or its row number if the file is a table."""
        facts = self.facts[row]
        return self._files[facts["file"]], int(facts["line"])

    def faults(self) -> Iterator[tuple[int, list[Fault]]]:
        """Yields the number of each bad row, in order, with all its faults."""
        with self._faults_file.open() as stored:
            for row in map(int, np.flatnonzero(self.bad)):
                # The file has one line for each row that failed the checks of single rows, in
                # order.
                checked = json.loads(next(stored)) if self._has_stored_faults[row] else []
                faults: list[Fault] = [(Kind(kind), why) for kind, why in checked]
                for kind, earlier_rows in self.repeated.items():
                    if earlier_rows[row] >= 0:
                        same = "the same id" if kind is Kind.PROBLEM_ID else "the same"
                        faults.append((kind, f"{same} as {self._location(earlier_rows[row])}"))
                if row in self._messages[Kind.REFERENCE]:
                    faults.append((Kind.REFERENCE, self._messages[Kind.REFERENCE][row]))
                yield row, faults

    def warnings(self) -> Iterator[tuple[int, Fault]]:
        """Yields each warning with its row's number: first the near duplicates, and then the other
        warnings by kind."""
        for row in map(int, np.flatnonzero(self.near >= 0)):
            yield row, (Kind.NEAR_DUPLICATE, f"very similar to {self._location(self.near[row])}")
        for kind in (Kind.UNJUDGED, *TEST_WARNING_KINDS):
            for row, why in sorted(self._messages[kind].items()):
                yield row, (kind, why)

    def _location(self, row: int) -> str:
        return "{}, line {}".format(*self.place(row))


def _count(column: pa.ChunkedArray, counts: Counter[str]) -> None:
    """Adds the number of rows with each value in `column` to `counts`."""
    for each in pc.value_counts(column).to_pylist():
        has_own_count = each["values"] in counts or len(counts) < _MAX_NAMES
        counts[each["values"] if has_own_count else "others"] += each["counts"]
