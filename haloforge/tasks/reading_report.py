"""Reports on the reading of a file: its progress, ignored columns, and rows that are left out."""

from collections import Counter
from collections.abc import Iterable, Iterator
from functools import lru_cache
from typing import TypeVar

from haloforge.console.names import plural
from haloforge.console.progress import Report, Stage
from haloforge.errors import InputError

_MAX_LISTED = 12
"""The maximum number of columns or reasons that a message lists."""
_MAX_NAME_CHARS = 40
_T = TypeVar("_T")


class Notes:
    """Collects the ignored columns and the left-out rows of the file `source`."""

    def __init__(self, source: str) -> None:
        self.ignored: set[str] = set()
        self._source = source
        self._counts = Counter[str]()
        self._first_places: dict[str, str] = {}

    def leave_out(self, place: str, reason: str) -> None:
        """Counts a row that is left out, and remembers where each reason first occurred. `place` is
        the row's location, such as "a.jsonl, line 3"."""
        self._counts[reason] += 1
        self._first_places.setdefault(reason, place.rpartition(", ")[2])

    def tell(self, kept: int) -> None:
        for line in self.lines(kept):
            say_once(line)

    def lines(self, kept: int) -> list[str]:
        """Returns one line about ignored columns and one about left-out rows, if there are any.
        `kept` is the number of usable rows. Raises InputError if it is 0."""
        phrases = []
        for reason, count in self._counts.most_common(_MAX_LISTED):
            prefix = "first in " if count > 1 else ""
            rows = f"{count} rows, each" if count > 1 else "1 row"
            phrases.append(f"{rows} because {reason} ({prefix}{self._first_places[reason]})")
        reasons = "; ".join(phrases)
        if not kept:
            raise InputError(f"{self._source}: no row can be used: {reasons}")
        lines = [ignored_line(self._source, self.ignored)] if self.ignored else []
        if lost := self._counts.total():
            total = plural(kept + lost, "row")
            lines.append(f"{self._source}: left out {lost} of {total}: {reasons}")
        return lines


def with_progress(rows: Iterable[_T], name: str, total: int | None = None) -> Iterator[_T]:
    """Yields `rows`, and prints their count at intervals. Nothing is printed if the iteration ends
    quickly."""
    # A `Stage` is a progress counter. `print_unlogged` prints its lines without logging them.
    stage = Stage(name, total, "rows", tell=Report().print_unlogged)
    for row in rows:
        yield row
        stage.advance()


def ignored_line(source: str, columns: Iterable[str]) -> str:
    """Returns the message that lists the ignored columns of the file `source`."""
    names = sorted(columns)
    more = f" and {len(names) - _MAX_LISTED} more" if len(names) > _MAX_LISTED else ""
    listed = ", ".join(name[:_MAX_NAME_CHARS] for name in names[:_MAX_LISTED])
    return f"{source}: ignored columns: {listed}{more}"


# The cache prevents repeated lines, because the checks before a run read the same file as the run's
# stages.
@lru_cache(maxsize=32)
def say_once(line: str) -> None:
    """Prints `line`, unless this process has just printed it."""
    Report().say(line)
