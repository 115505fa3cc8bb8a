"""Decides which of a cycle's judged samples are trained on. docs/raft.md explains each rule.

`candidates` is a table of the samples that may be trained on, with one array for each column:

- `problem` is the problem's index, and `index` is the sample's number within that problem.
- `attempt` is 1 for a first completion, and higher for a repair (a retry with feedback).
- `form` is a digest of the program, so duplicates have the same one.
- `draw` is a seeded random number that breaks ties.
- `weight` is the advantage, `tokens` is the length, and `cut_off` is 1 for a truncated completion.

An objective with `best_only`, such as RAFT, trains only on the best samples. Others,
such as GRPO, train on every sample with a non-zero advantage.
"""

import numpy as np

from haloforge.config.raft import RaftSettings
from haloforge.raft.health import Array
from haloforge.raft.scan import Scan
from haloforge.train.objectives import BatchSize, Objective


def apply_rules(
    candidates: dict[str, Array],
    scan: Scan,
    solved: Array,
    config: RaftSettings,
    objective: Objective,
) -> Array:
    """Returns the indices of the candidates to train on, in order of rank.

    `scan` holds the cycle's statistics, and records which samples each rule drops. Its counts cover
    only first attempts, including `scan.judged` and `scan.solved`, which count each problem's
    samples. The argument `solved` counts each problem's solving samples including repairs.
    """
    problem = candidates["problem"]
    reward = candidates["reward"] + candidates["added"]
    tiebreak = candidates["draw"]
    is_first = candidates["attempt"] == 1
    # `np.lexsort` sorts by its last key first, so duplicates become neighbours, the best first.
    kept = np.lexsort((candidates["index"], -reward, candidates["form"]))

    def drop(rule: str, mask: Array) -> None:
        """Removes the entries of `kept` for which `mask` is true, and records them under `rule`."""
        nonlocal kept
        dropped = kept[mask]
        scan.dropped[rule] += int(is_first[dropped].sum())
        scan.candidates.dropped.add(rule, problem[dropped], candidates["index"][dropped])
        kept = kept[~mask]

    if objective.best_only:
        is_duplicate = _place_in_group(candidates["form"][kept]) > 0
        drop("duplicate", is_duplicate)
        if config.drop_solved_by_all:
            is_solved_by_all = scan.solved == scan.judged
            drop("solved_by_all", is_solved_by_all[problem[kept]])
        if config.drop_solved_by_none:
            is_solved_by_none = solved == 0
            drop("solved_by_none", is_solved_by_none[problem[kept]])
        # Rank each problem's samples by reward, and keep the top fraction, rounded up. The 1e-9
        # keeps a floating-point error from rounding a whole number up.
        kept = kept[np.lexsort((tiebreak[kept], -reward[kept], problem[kept]))]
        samples_per_problem = np.bincount(problem[kept], minlength=len(scan.judged))
        quota_per_problem = np.ceil(config.keep_top_percent * samples_per_problem - 1e-9)
        rank_in_problem = _place_in_group(problem[kept])
        drop("not_in_top", rank_in_problem >= quota_per_problem[problem[kept]])
        if config.max_per_problem is not None:
            drop("over_cap", _place_in_group(problem[kept]) >= config.max_per_problem)
    if not objective.has_teacher:  # With distillation, every token has a training signal.
        if not config.keeps_truncated:
            drop("cut_off", candidates["cut_off"][kept] == 1)
        if not _kl_covers_all(candidates["weight"][kept], config):
            drop("no_advantage", candidates["weight"][kept] == 0)
    if objective.best_only:
        kept = kept[np.lexsort((tiebreak[kept], -reward[kept]))]
    else:
        # The order is random, because `max_train_samples` must not favour high rewards here.
        kept = kept[np.argsort(tiebreak[kept], kind="stable")]
    if config.max_train_samples is not None:
        drop("over_max_train_samples", np.arange(len(kept)) >= config.max_train_samples)
    return kept


def skipped_size(
    candidates: dict[str, Array], kept: Array, config: RaftSettings, objective: Objective
) -> BatchSize:
    """Counts the samples and tokens that belong to a short cycle's batch, but need no forward pass.

    A short cycle samples only one batch of `problems_per_cycle` problems. Its masked samples and
    those without an advantage have no gradient, but they count in the mean of the loss. As in TRL,
    a masked (truncated) sample counts as a completion without tokens. With refilling, nothing is
    counted, because groups without an advantage are replaced instead.
    """
    is_batch = config.problems_per_cycle and not config.max_refills
    if not is_batch or objective.best_only or not objective.counts_skipped:
        return BatchSize()
    is_masked = (candidates["cut_off"] == 1) & (not config.keeps_truncated)
    is_skipped = is_masked | (candidates["weight"] == 0)
    is_skipped[kept] = False
    return BatchSize(is_skipped.sum(), candidates["tokens"][is_skipped & ~is_masked].sum())


def _kl_covers_all(weights: Array, config: RaftSettings) -> bool:
    """Returns whether samples without an advantage are kept for the KL penalty.

    As in TRL, the penalty covers all groups, unless refilling replaces some of them. If no sample
    has an advantage, none is kept. Near the starting policy, the penalty's gradient is only
    rounding error, and AdamW, which normalizes gradients, would turn that into a full-sized step.
    """
    return bool(config.kl_coef and not config.max_refills and weights.any())


def _place_in_group(values: Array) -> Array:
    """Returns each value's position, from 0, within its run of consecutive equal values.

    For example, `[7, 7, 7, 2, 5, 5]` gives `[0, 1, 2, 0, 0, 1]`.
    """
    is_run_start = np.ones(len(values), bool)
    is_run_start[1:] = values[1:] != values[:-1]
    run_starts = np.flatnonzero(is_run_start)
    run_lengths = np.diff(np.r_[run_starts, len(values)])
    return np.arange(len(values)) - np.repeat(run_starts, run_lengths)
