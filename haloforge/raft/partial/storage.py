"""Stores the queue of partial rollouts on disk.

With partial rollouts, sampling continues across training cycles, so a completion may
have tokens from several versions of the policy.

Samples are committed as they arrive to `queue/N`, where N is the next cycle to take groups. A cycle
first records which groups it takes, and then copies their samples to its folder. Killing the run at
any moment therefore loses no committed sample, and gives no sample to two cycles.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
from pydantic import ValidationError

from haloforge.errors import InputError
from haloforge.files.jsonl import first_fault
from haloforge.raft.partial.queue import GroupQueue, JudgedRow, QueuedGroup
from haloforge.schema import SAMPLE_SCHEMA, VERDICT_SCHEMA, Row
from haloforge.schema.sample import NOT_SAMPLED
from haloforge.store.commits import committed
from haloforge.store.layout import GROUPS, QUEUE, VERDICTS, CycleFolder
from haloforge.store.reader import read_table
from haloforge.store.run import delete_folder, write_atomic
from haloforge.store.shards import (
    ShardWriter,
    archive_corrupt,
    committed_ids,
    sample_shards,
    unplayed_ids,
)


class CycleGroups(Row):
    """The record of which groups a cycle took, and of the queue's state afterwards."""

    taken: list[int]
    """The numbers of the groups that the cycle took."""
    waiting: list[int]
    """The numbers of the groups that remained in the queue."""
    num_begun: int
    """The number of groups whose sampling has begun since the start of the run."""


@dataclass(frozen=True)
class QueueFolder:
    """Reads and writes the files that hold the samples which wait to be trained on. `run` is the
    run's folder."""

    run: Path

    def arrivals(self, cycle: int) -> Path:
        """Returns the folder for samples that finish while `cycle` is the next to take groups."""
        return self.run / QUEUE / str(cycle)

    def has_record(self, cycle: int) -> bool:
        """Returns whether the cycle has already recorded which groups it takes."""
        return self._record(cycle).is_file()

    def groups_of(self, cycle: int) -> CycleGroups:
        """Returns the record of which groups a cycle took. Cycle 0 stands for the start of the run.
        Raises InputError if the record is missing or invalid."""
        if cycle == 0:
            return CycleGroups(taken=[], waiting=[], num_begun=0)
        path = self._record(cycle)
        try:
            return CycleGroups.model_validate_json(path.read_bytes())
        except FileNotFoundError:
            raise InputError(
                f"{path} was deleted, but the run needs it to resume; restore the file, or start "
                "again with --fresh"
            ) from None
        except ValidationError as error:
            raise InputError(f"{path}: {first_fault(error)}") from None

    def record(self, queue: GroupQueue, taken: list[int]) -> None:
        """Records that the queue's next cycle takes the groups with the numbers in `taken`."""
        waiting = sorted(queue.groups.keys() - set(taken))
        groups = CycleGroups(taken=taken, waiting=waiting, num_begun=queue.num_begun)
        write_atomic(self._record(queue.cycle), groups.model_dump_json() + "\n")

    def archive_corrupt(self) -> list[Path]:
        """Sets corrupt files of samples aside, so that their samples count as never generated.
        Returns the paths of the manifests that listed those files."""
        return [manifest for folder in self._folders() for manifest in archive_corrupt(folder)]

    def rows(self) -> Iterator[JudgedRow]:
        """Yields all committed samples, including samples that a cycle has already taken."""
        for folder in self._folders():
            for commit in committed(folder):
                samples = read_table(commit.file(), SAMPLE_SCHEMA.names)
                verdicts = read_table(commit.file(VERDICTS), VERDICT_SCHEMA.names)
                for place in range(samples.num_rows):
                    yield JudgedRow(samples.slice(place, 1), verdicts.slice(place, 1))

    def delete_before(self, cycle: int) -> None:
        """Deletes the queue's folders of samples that arrived for cycles before `cycle`."""
        for folder in self._folders():
            if int(folder.name) < cycle:
                delete_folder(folder)

    def _record(self, cycle: int) -> Path:
        return CycleFolder(self.run, cycle).samples / GROUPS

    def _folders(self) -> list[Path]:
        return sorted(path for path in (self.run / QUEUE).glob("*") if path.name.isdecimal())


def copy_groups(groups: Sequence[QueuedGroup], cycle: CycleFolder, shards: ShardWriter) -> None:
    """Copies the groups' samples to the cycle's folder, unless they are already there. Two groups
    of the same problem, which come from different epochs, become one larger group."""
    present = committed_ids(cycle.samples)
    unplayed = unplayed_ids(cycle.samples)
    rows = [row for group in groups for _, row in sorted(group.rows.items())]
    samples = pa.concat_tables([row.sample for row in rows]).combine_chunks()
    verdicts = pa.concat_tables([row.verdict for row in rows]).combine_chunks()
    # Number each problem's samples again from 0, so that merged groups have no index twice.
    seen = Counter[str]()
    indices = []
    for problem_id in samples["problem_id"].to_pylist():
        indices.append(seen[problem_id])
        seen[problem_id] += 1
    for name, values in (("index", indices), ("cycle", [cycle.number] * len(rows))):
        samples = samples.set_column(SAMPLE_SCHEMA.get_field_index(name), name, pa.array(values))
    ids = samples["sample_id"].to_pylist()
    is_new = [name not in present for name in ids]
    shards.add_tables(samples.filter(is_new), verdicts.filter(is_new))
    # An unplayed sample is a multi-turn episode that ended in an infrastructure error. If the cycle
    # already has one, `add` replaces it with the queue's version.
    for place, name in enumerate(ids):
        if name in unplayed:
            [sample] = samples.slice(place, 1).to_pylist()
            [verdict] = verdicts.slice(place, 1).to_pylist()
            shards.add(sample, verdict)


def sampled_versions(samples: pa.Table) -> np.ndarray[Any, Any]:
    """Returns, for each sampled token, the version of the policy that generated it. Tokens that no
    policy sampled, such as a tool's output, are left out."""
    versions = np.asarray(pc.list_flatten(samples["policy_versions"]))
    return np.compress(versions != NOT_SAMPLED, versions)


def staleness_of(cycle: CycleFolder) -> dict[str, float]:
    """Returns the mean and maximum age, in cycles, of a cycle's sampled tokens, and the fraction of
    those tokens that came from an older policy."""
    tables = [read_table(shard, ["policy_versions"]) for shard in sample_shards(cycle.samples)]
    # Cycle N starts from version N - 1 of the policy, so tokens from that version have the age 0.
    ages = cycle.number - 1 - sampled_versions(pa.concat_tables(tables))
    if not len(ages):
        return {}
    return {
        "mean_age": float(ages.mean()),
        "max_age": int(ages.max()),
        "stale_fraction": float((ages > 0).mean()),
    }
