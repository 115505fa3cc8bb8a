"""Samples further problems until a cycle has enough groups with right and wrong completions.

This is the dynamic sampling of DAPO (Yu et al., arXiv 2503.14476).

If a group's samples all pass or all fail, their advantages are 0 and the group teaches nothing.
Spare problems from outside the batch are then sampled in further rounds to replace such groups.
"""

import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

import numpy as np

from haloforge.config.raft import RaftSettings
from haloforge.raft.advantages import advantages
from haloforge.raft.rounds import Round, later_rounds, record_rounds
from haloforge.raft.scan import Scan
from haloforge.schema import Problem
from haloforge.store.shards import sample_shards
from haloforge.train.objectives import Objective
from haloforge.verify.settings import VerifySettings


@dataclass(frozen=True)
class Refiller:
    """Plans the sampling rounds that refill one cycle's batch."""

    folder: Path
    """The folder of the cycle's samples."""
    candidates: Sequence[Problem]
    """All problems that the cycle may sample, including the spare problems."""
    config: RaftSettings
    verify: VerifySettings
    objective: Objective
    """The training objective, such as GRPO, which determines the samples' advantages."""

    def rounds(self, spare: Sequence[Problem]) -> Iterator[Round]:
        """Yields rounds of `spare` problems. Sample each round before requesting the next.

        A round is recorded before it begins, so a resumed cycle completes the same groups.
        """
        recorded = later_rounds(self.folder)
        for number in range(self.config.max_refills):
            if number == len(recorded):
                used = {name for refill in recorded for name in refill.problems}
                unused = [problem.problem_id for problem in spare if problem.problem_id not in used]
                group_size = self.config.samples_per_prompt
                # These problems have no samples yet, so their samples are numbered from 0.
                recorded.append(
                    Round(first=0, samples=group_size, problems=unused[: self._needed()])
                )
                record_rounds(self.folder, recorded)
            # An empty round means that the batch is full, or that no spare problem is left.
            if not recorded[number].problems:
                return
            yield recorded[number]

    def _needed(self) -> int:
        """Estimates how many more problems will fill the batch, from the share of problems that
        gave a useful group so far. The result is at most one batch."""
        # The scan collects the stored samples whatever their rewards, as arrays with one entry per
        # sample. `scan.judged` counts the judged samples of each problem.
        scan = Scan(self.candidates, self.verify, threshold=None, seed=0, best_only=False)
        scan.read(sample_shards(self.folder))
        samples = scan.candidates.arrays()
        is_trained = advantages(samples, self.objective, scan.has_tests, self.config) != 0
        if not self.config.keeps_truncated:
            is_trained &= samples["cut_off"] == 0
        groups = len(np.unique(samples["problem"][is_trained]))
        batch_size = self.config.problems_in_cycle(len(self.candidates))
        if not groups:
            return batch_size
        missing = max(0, batch_size - groups)
        return min(batch_size, math.ceil(missing * np.count_nonzero(scan.judged) / groups))
