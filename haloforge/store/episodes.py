"""Counts the turns of stored episodes, and why they ended.

Samples that are not episodes have nulls in the columns that are read here.
"""

from collections import Counter
from collections.abc import Iterable
from pathlib import Path

from haloforge.schema import Row
from haloforge.store.reader import read_table


class EpisodeCounts(Row):
    mean_turns: float
    max_turns: int
    end_reasons: dict[str, int]

    def __str__(self) -> str:
        reasons = ", ".join(f"{name} {count:,}" for name, count in self.end_reasons.items())
        return f"{self.mean_turns:.1f} turns on average; ends of episodes: {reasons}"


def episode_counts(shards: Iterable[Path]) -> EpisodeCounts | None:
    """Returns the turn counts and end reasons of the episodes in these shards of samples.

    Returns None if the shards hold no episode. Raises InfraError if a shard cannot be read.
    """
    turns = list[int]()
    reasons = Counter[str]()
    for shard in shards:
        table = read_table(shard, ["num_turns", "end_reason"]).drop_null()
        turns += filter(None, table["num_turns"].to_pylist())
        reasons.update(table["end_reason"].to_pylist())
    if not reasons:
        return None
    return EpisodeCounts(
        mean_turns=sum(turns) / max(1, len(turns)),
        max_turns=max(turns, default=0),
        end_reasons=dict(reasons.most_common()),
    )
