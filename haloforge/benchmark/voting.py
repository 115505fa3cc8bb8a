"""Majority voting by execution: among a problem's SQL queries, the most common result wins.

A `Judged` row pairs a sample, which is one generated query, with its verdict. Samples
with an UNSCORED outcome could not be judged, and get no vote.
"""

from collections import Counter, defaultdict
from collections.abc import Iterable, Sequence

from haloforge.schema import UNSCORED, Problem
from haloforge.store.shards import Judged


def winners(problems: Iterable[Problem], judged: Iterable[Judged]) -> dict[str, Judged]:
    """Returns the winning sample of each problem that has a database.

    Returns no winners at all if any query ran without its result being recorded, which happens in
    older runs and with a custom verifier.
    """
    names = {problem.problem_id for problem in problems if problem.database}
    groups: defaultdict[str, list[Judged]] = defaultdict(list)
    for row in judged:
        if row.sample["problem_id"] in names and row.verdict["outcome"] not in UNSCORED:
            if row.verdict["ran"] and row.verdict.get("result_hash") is None:
                return {}
            groups[row.sample["problem_id"]].append(row)
    return {name: _winner(group) for name, group in groups.items()}


def _winner(group: Sequence[Judged]) -> Judged:
    """Returns a sample with the most common result. Ties go to the query with the highest
    log-probability, and then to the lowest index. Whether a query passed plays no part."""
    votes = Counter(filter(None, (row.verdict.get("result_hash") for row in group)))
    return max(
        group,
        key=lambda row: (
            votes[row.verdict.get("result_hash")],
            row.sample["logprob_sum"] or 0.0,
            -row.sample["index"],
        ),
    )
