"""The rules, and the results of all rows. What grows with their number is on disk."""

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
from haloforge.data.validate.rows import OF_TESTS, Fault, Kind, Purpose
from haloforge.data.validate.stage import FACTS
from haloforge.data.validate.words import I64

_MOST_NAMES = 1000  # languages or licences that are counted apart


@dataclass(frozen=True)
class Rules:
    """What is checked.

    `purpose` is what all rows must be; None takes each for what it looks like. Rows of more than
    `max_tokens` are wrong; those longer than `max_length`, the trainer's limit, are counted.
    `similar` is the Jaccard similarity of near duplicates, `overlap` the share of a benchmark
    prompt's 8-grams that makes a row contaminated. The report lists `listed` rows of each kind.
    With `references` programs are run: references, and wrong programs that tests must reject, among
    which `strength` adds mutants of the references.
    """

    purpose: Purpose | None = None
    max_tokens: int = 32_768
    max_length: int = 2048
    similar: float = SIMILAR
    overlap: float = OVERLAP
    contamination: bool = True
    references: bool = True
    listed: int = 20
    strength: bool = False


class Results:
    """The CHECKED rows of all files, in order.

    `bad` says which rows have a fault; `repeated` and `near` hold the earlier row that each one
    repeats; `languages` and `licences` count rows.
    """

    def __init__(self, files: tuple[str, ...], folder: Path) -> None:
        """Writes its data to `folder`."""
        self._files, self._folder, self._faults = files, folder, folder / "faults"
        self.languages, self.licences = Counter[str](), Counter[str]()
        self.facts: npt.NDArray[Any] = np.zeros(0, FACTS)
        self.bad = self._checked_bad = np.zeros(0, np.bool_)
        self.repeated: dict[Kind, I64] = {}
        self.near = np.zeros(0, np.int64)
        self._judged: dict[Kind, dict[int, str]] = {kind: {} for kind in Kind}
        self.references_failed = 0

    def __len__(self) -> int:
        return len(self.facts)

    def read(self, blocks: Iterable[pa.Table]) -> Iterator[pa.Table]:
        """Stores all blocks, and passes each on."""
        bad = [self.bad]
        path = self._folder / "facts"
        with path.open("wb") as facts, self._faults.open("w") as faults:
            for block in blocks:
                for chunk in block["facts"].chunks:
                    begin, size = chunk.offset * FACTS.itemsize, len(chunk) * FACTS.itemsize
                    facts.write(chunk.buffers()[1][begin : begin + size])
                bad.append(pc.is_valid(block["faults"]).to_numpy(zero_copy_only=False))
                faults.writelines(f"{text}\n" for text in block["faults"].drop_null().to_pylist())
                _count(block["language"], self.languages)
                _count(block["licence"], self.licences)
                yield block
        self._checked_bad = np.concatenate(bad)
        self.bad = self._checked_bad.copy()
        if len(self.bad):
            self.facts = np.memmap(path, FACTS, "r")

    def compare(self, similar: float) -> None:
        """Finds duplicates, and near duplicates with a similarity of at least `similar`. Bad rows
        are left out: a good row that repeats one is still needed."""
        copies = repeats(self.facts["key"], np.flatnonzero((self.facts["key"] != 0) & ~self.bad))
        # Copies have the id of their first row, which is no conflict.
        named = np.flatnonzero((self.facts["name"] != 0) & ~self.bad & (copies < 0))
        self.repeated = {
            Kind.DUPLICATE: copies,
            Kind.PROBLEM_ID: repeats(self.facts["name"], named),
        }
        for first in self.repeated.values():
            self.bad |= first >= 0
        signed = np.flatnonzero(self.facts["shingled"] & ~self.bad)
        self.near = near_repeats(self.facts["bands"], self.facts["kept"], signed, similar)

    def judge(self, kind: Kind, row: int, why: str) -> None:
        """Stores that a row's reference failed, or could not be judged."""
        self._judged[kind].setdefault(row, why)
        self.references_failed += 1
        if kind is Kind.REFERENCE:
            self.bad[row] = True

    def warn(self, kind: Kind, row: int, why: str) -> None:
        """Stores a warning about a row's tests; of several, the same one in any order."""
        self._judged[kind][row] = min(why, self._judged[kind].get(row, why))

    def place(self, row: int) -> tuple[str, int]:
        """The file of a row, and its line there, or its number in a table."""
        facts = self.facts[row]
        return self._files[facts["file"]], int(facts["line"])

    def faults(self) -> Iterator[tuple[int, list[Fault]]]:
        """Each bad row, in order, with all its faults."""
        with self._faults.open() as stored:
            for row in map(int, np.flatnonzero(self.bad)):
                checked = json.loads(next(stored)) if self._checked_bad[row] else []
                faults: list[Fault] = [(Kind(kind), why) for kind, why in checked]
                for kind, first in self.repeated.items():
                    if first[row] >= 0:
                        faults.append((kind, f"as {self._line(first[row])}"))
                if row in self._judged[Kind.REFERENCE]:
                    faults.append((Kind.REFERENCE, self._judged[Kind.REFERENCE][row]))
                yield row, faults

    def warnings(self) -> Iterator[tuple[int, Fault]]:
        """Each near duplicate, in order, then the other warnings by kind."""
        for row in map(int, np.flatnonzero(self.near >= 0)):
            yield row, (Kind.NEAR_DUPLICATE, f"like {self._line(self.near[row])}")
        for kind in (Kind.UNJUDGED, *OF_TESTS):
            for row, why in sorted(self._judged[kind].items()):
                yield row, (kind, why)

    def _line(self, row: int) -> str:
        return "{}, line {}".format(*self.place(row))


def _count(column: pa.ChunkedArray, counts: Counter[str]) -> None:
    for each in pc.value_counts(column).to_pylist():
        known = each["values"] in counts or len(counts) < _MOST_NAMES
        counts[each["values"] if known else "others"] += each["counts"]
