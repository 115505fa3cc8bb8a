"""Checks what every run with partial rollouts promises."""

import json

import pyarrow.parquet as pq

from haloforge.store.layout import GROUPS, STATISTICS, CycleFolder
from haloforge.store.shards import sample_shards


def samples_in(folder):
    return [row for shard in sample_shards(folder) for row in pq.read_table(shard).to_pylist()]


def checked_samples(run, *, cycles, groups, group_size, max_staleness):
    """The samples of all cycles by their ids. Each group must be in one cycle, whole and in
    time."""
    records = json.loads((run / STATISTICS).read_text())
    samples = {}
    taken = []
    for number, record in enumerate(records, 1):
        folder = CycleFolder(run, number).samples
        taken += json.loads((folder / GROUPS).read_text())["taken"]
        rows = samples_in(folder)
        assert len({(row["problem_id"], row["index"]) for row in rows}) == groups * group_size
        ages = set()
        for row in rows:
            assert samples.setdefault(row["sample_id"], row) is row and row["cycle"] == number
            assert len(row["policy_versions"]) == len(row["token_ids"]) == len(row["logprobs"])
            versions = [each for each in row["policy_versions"] if each >= 0]
            assert versions == sorted(versions) and len(versions) == row["num_tokens"]
            assert row["policy"] == records[versions[-1]]["policy"]
            ages.update(number - 1 - version for version in versions)
        assert 0 <= min(ages) <= max(ages) == record["rollouts"]["max_age"] <= max_staleness
    assert sorted(taken) == [*range(cycles * groups)]
    return samples
