"""Selects the judged samples that the next policy is trained on.

RAFT keeps the best completions of each problem, and objectives such as GRPO weight each
completion by its advantage.

With adaptive sampling, later rounds add samples for some of the problems.

A `Scan` reads them once, counts them, and collects the `candidates` for training as
NumPy columns. The columns `shard` and `row` locate a sample's text, `form` is a digest
of its program, and `weight` is its weight in the loss.
"""

import math
from collections.abc import Iterator, Sequence
from dataclasses import asdict, dataclass, field, replace
from functools import lru_cache, partial
from itertools import chain
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from haloforge.config.raft import RaftSettings
from haloforge.console.names import at_fault
from haloforge.errors import HaloforgeError, InfraError
from haloforge.raft import training_set
from haloforge.raft.advantages import advantages, training_rewards
from haloforge.raft.health import Health, truncation_advice
from haloforge.raft.rounds import first_round
from haloforge.raft.scan import OUTCOMES, Scan
from haloforge.raft.selection_rules import apply_rules, skipped_size
from haloforge.schema import Outcome, Problem
from haloforge.store.layout import TRAINED, CycleFolder
from haloforge.store.reader import read_table
from haloforge.store.repairs import later_attempts, repairs_table
from haloforge.store.shards import sample_shards
from haloforge.train.objectives import RAFT, BatchSize, Objective
from haloforge.verify.settings import VerifySettings

Array = np.ndarray[Any, Any]
Columns = dict[str, Array]
# These columns of a stored sample are copied to the training set.
_COPIED_COLUMNS = ["sample_id", "problem_id", "cycle", "index", "policy", "completion", "token_ids"]
_COPIED_COLUMNS += ["parent", "logprobs", "prompt_ids", "messages", "loss_mask", "policy_versions"]


@dataclass(frozen=True)
class Selection:
    """Statistics on which of a cycle's samples were kept for training. They leave out repairs,
    unless a field says otherwise."""

    path: Path
    """The file that holds the selected samples, in order of rank."""
    cycle: int
    samples: int
    above_threshold: int
    """The number of samples whose reward reaches `raft.reward_threshold`."""
    kept: int
    earlier: training_set.EarlierCounts
    """The counts of the samples that are reused from earlier cycles."""
    dropped: dict[str, int]
    """The number of samples that each rule dropped. Together with `kept`, they add up to
    `samples`."""
    outcomes: dict[str, int]
    kept_outcomes: dict[str, int]
    sandbox_tiers: dict[str, int]
    """The number of samples that were judged under each kind of sandbox isolation."""
    mean_reward: float
    """The mean graded reward of the scored samples. Like `health`, it covers only the first round,
    because later rounds sample a biased subset of the problems."""
    health: Health
    """Statistics on how varied the completions are."""
    at_fault: list[str]
    """The ids of the problems with faulty tests."""
    judged: Array
    """The number of scored samples of each problem in the first round. If only a later round solved
    a problem, all its rounds count."""
    solved: Array
    """For each problem, how many of the samples counted in `judged` solve it."""
    tokens: int
    """The number of tokens generated for the scored samples, including repairs."""
    repairs: int = 0
    """The number of attempts to repair a failed sample."""
    repaired: int = 0
    """The number of repairs that solve their problem."""
    kept_repairs: int = 0
    """The number of repairs that are trained on."""
    taught: int = 0
    """The number of teacher completions and reference solutions that are trained on."""
    training_reward: float | None = None
    """The mean of the reward that the objective learns from, which may differ from the graded
    `mean_reward`."""
    has_tests: bool = False
    """Whether any of the cycle's problems has tests."""
    skipped_rows: int = 0
    """The number of samples that have no gradient, but count in the mean of the loss."""
    skipped_tokens: int = 0
    """The number of tokens in the samples that `skipped_rows` counts."""
    scores: dict[str, float] = field(default_factory=dict)
    """The mean score of each reward in `verify.rewards`, in the first round."""

    @property
    def faults(self) -> str:
        """A description of the samples that faulty tests kept from being scored, or an empty string
        if there are none."""
        samples = self.outcomes.get(Outcome.PROBLEM_ERROR, 0)
        return at_fault(self.at_fault, samples) if samples else ""

    @property
    def rows(self) -> int:
        """Number of samples to train on."""
        return self.kept + self.kept_repairs + self.earlier.kept + self.taught

    def summary(self) -> dict[str, Any]:
        """Returns the counts as plain values for JSON. Shares are fractions of all samples."""
        counts = asdict(self)
        for name in ("path", "cycle", "above_threshold", "judged", "solved"):
            del counts[name]
        counts["share_above_threshold"] = self.above_threshold / max(1, self.samples)
        counts["share_kept"] = self.kept / max(1, self.samples)
        counts["pass_rate"] = int(self.solved.sum()) / max(1, int(self.judged.sum()))
        return counts

    def as_empty(self) -> "Selection":
        """Returns the counts for the case that all selected completions turn out to be empty."""
        dropped = {**self.dropped, "empty": self.kept}
        return replace(self, kept=0, kept_repairs=0, kept_outcomes={}, dropped=dropped)

    def require(self, min_samples: int, may_skip: bool = False) -> None:
        """Raises an error if there are fewer than `min_samples` samples to train on.

        It raises InfraError if infrastructure errors may be the cause. Otherwise it raises
        HaloforgeError, unless `may_skip` allows the run to skip the cycle.
        """
        if self.rows >= min_samples:
            return
        too_few = (
            f"raft cycle {self.cycle}: {self.rows} samples are good enough to learn from, fewer "
            f"than raft.min_samples={min_samples}"
        )
        lost = self.dropped.get("infra_error", 0)
        if lost and self.rows + lost >= min_samples:
            raise InfraError(
                f"{too_few}, and {lost} could not be judged because of infrastructure errors; "
                "repeat the command to judge them again"
            )
        if may_skip:
            return
        faults = f" ({self.faults})" if self.faults else ""
        if advice := truncation_advice(self.health.truncated):
            raise HaloforgeError(f"{too_few}{faults}, and {advice}")
        lower_minimum = "lower raft.min_samples, or " if self.rows else ""
        lower_threshold = (
            " or a lower --reward-threshold" if "below_threshold" in self.dropped else ""
        )
        raise HaloforgeError(
            f"{too_few}{faults}; {lower_minimum}add --with-changes and a higher "
            f"--samples-per-prompt{lower_threshold}, or start from a stronger model (from SFT) in "
            "a new --output"
        )


@dataclass(frozen=True)
class ChosenSamples:
    """The samples chosen for training, before they are written. Solutions from a teacher model
    can still be added for problems that have none."""

    selection: Selection
    run: Path
    shards: list[Path]
    kept: Columns
    earlier: training_set.EarlierRows
    problem_source: str

    def problem_ids(self, problems: Sequence[Problem]) -> set[str]:
        """Returns the ids of the problems that have a sample to train on."""
        kept_ids = {problems[index].problem_id for index in np.unique(self.kept["problem"])}
        return kept_ids.union(*(part["problem_id"].to_pylist() for part in self.earlier.parts()))

    def write(self, taught: Sequence[dict[str, Any]] = ()) -> Selection:
        """Writes `trained.parquet`, with the teacher's rows (`taught`) at its end."""
        shard_names = [str(shard.relative_to(self.run)) for shard in self.shards]
        parts = chain(
            _kept_tables(self.shards, shard_names, self.kept, self.problem_source),
            self.earlier.parts(),
            [pa.Table.from_pylist([*taught], training_set.TRAINED_SCHEMA)],
        )
        selection = replace(self.selection, taught=len(taught))
        training_set.write_training_set(selection.path, parts, selection.rows)
        return selection


def select(
    run: Path,
    cycle: int,
    problems: Sequence[Problem],
    config: RaftSettings,
    verify: VerifySettings,
    seed: int,
    objective: Objective = RAFT,
) -> Selection:
    """Selects the training data from the samples in `run/cycle_N`, and writes `trained.parquet` and
    `dropped.parquet` there. See `choose_samples` for the rules."""
    return choose_samples(run, cycle, problems, config, verify, seed, objective).write()


def choose_samples(
    run: Path,
    cycle: int,
    problems: Sequence[Problem],
    config: RaftSettings,
    verify: VerifySettings,
    seed: int,
    objective: Objective,
) -> ChosenSamples:
    """Chooses among the samples in `run/cycle_N`, and writes `dropped.parquet` there.

    These samples are dropped, in this order (docs/raft.md explains each rule):

    - infrastructure errors, and samples of problems with faulty tests
    - rewards below `reward_threshold`
    - trivial programs, and completions that were cut off at the length limit
    - duplicates, ignoring comments and white space
    - optionally, problems that all or none of their samples solve
    - all but the best `keep_top_percent` of each problem
    - samples beyond `max_per_problem` and `max_train_samples`

    Repairs compete with the first attempts at their problem, but never count as their duplicates.
    `seed` breaks ties, so the order of the shards does not matter. An `objective` that also learns
    from wrong completions instead keeps every scored sample that has a nonzero advantage.

    Takes about 50 bytes of memory per sample, and 100 while sorting. Raises InfraError if the
    samples cannot be read.
    """
    folder = CycleFolder(run, cycle).samples
    scan, repair_scans, shards = _scan_attempts(folder, problems, config, verify, seed, objective)
    candidates = scan.candidates.arrays()
    candidates["weight"] = advantages(candidates, objective, scan.has_tests, config)
    solved = sum((repairs.solved for repairs in repair_scans), scan.solved)
    indices = apply_rules(candidates, scan, solved, config, objective)
    kept = {name: column[indices] for name, column in candidates.items()}
    # With `train_on=all`, samples from earlier cycles fill any room that is left.
    room = None if config.max_train_samples is None else config.max_train_samples - len(indices)
    # Cycle 1 has no earlier cycles, so passing 1 adds no rows.
    before_cycle = cycle if config.train_on == "all" else 1
    earlier = training_set.EarlierRows(run, before_cycle, kept["form"], room)
    scan.candidates.dropped.write(folder, [problem.problem_id for problem in problems])
    selection = _count_selection(
        path=folder / TRAINED,
        cycle=cycle,
        scan=scan,
        repair_scans=repair_scans,
        kept=kept,
        earlier=earlier.counts,
        skipped=skipped_size(candidates, indices, config, objective),
        training_reward=_training_reward(candidates, scan, config, objective),
    )
    return ChosenSamples(
        selection, run=run, shards=shards, kept=kept, earlier=earlier, problem_source=config.prompts
    )


def _scan_attempts(
    folder: Path,
    problems: Sequence[Problem],
    config: RaftSettings,
    verify: VerifySettings,
    seed: int,
    objective: Objective,
) -> tuple[Scan, list[Scan], list[Path]]:
    """Returns the scan of the first attempt, the scans of the repairs, and the shards of them all.
    The scans share one table of candidates."""
    new_scan = partial(Scan, problems, verify, config.reward_threshold, seed, objective.best_only)
    shards = sample_shards(folder)
    scan = new_scan(first_round=first_round(config))
    scan.read(shards)
    repair_scans = []
    for attempt, repair_folder in enumerate(later_attempts(folder), start=2):
        repair_scan = new_scan(attempt=attempt, candidates=scan.candidates)
        repair_shards = sample_shards(repair_folder)
        # Shards are numbered across all attempts, so these follow the shards that were read so far.
        repair_scan.read(repair_shards, first=len(shards))
        repair_scans.append(repair_scan)
        shards += repair_shards
    return scan, repair_scans, shards


def _count_selection(
    path: Path,
    cycle: int,
    scan: Scan,
    repair_scans: Sequence[Scan],
    kept: Columns,
    earlier: training_set.EarlierCounts,
    skipped: BatchSize,
    training_reward: float,
) -> Selection:
    """Builds a cycle's statistics from the scans of its samples and from those that were `kept`."""
    is_first = kept["attempt"] == 1
    first_outcomes = np.array(OUTCOMES)[kept["outcome"][is_first]]
    outcomes, numbers = np.unique(first_outcomes, return_counts=True)
    first_round_judged, first_round_solved = scan.first_round_counts
    # If only a later round solves a problem, all its rounds count. The curriculum, which chooses
    # later cycles' problems, would otherwise skip it as too hard just when it is worth training on.
    is_solved_late = (first_round_solved == 0) & (scan.solved > 0)
    return Selection(
        path=path,
        cycle=cycle,
        samples=scan.outcomes.total(),
        above_threshold=scan.above_threshold,
        kept=int(is_first.sum()),
        earlier=earlier,
        dropped={rule: count for rule, count in sorted(scan.dropped.items()) if count},
        outcomes=dict(sorted(scan.outcomes.items())),
        kept_outcomes=dict(zip(outcomes.tolist(), numbers.tolist(), strict=True)),
        sandbox_tiers=dict(sorted(scan.tiers.items())),
        mean_reward=scan.mean_reward,
        health=scan.health,
        at_fault=sorted(scan.at_fault),
        judged=np.where(is_solved_late, scan.judged, first_round_judged),
        solved=np.where(is_solved_late, scan.solved, first_round_solved),
        tokens=scan.tokens + sum(repairs.tokens for repairs in repair_scans),
        repairs=sum(repairs.outcomes.total() for repairs in repair_scans),
        repaired=sum(int(repairs.solved.sum()) for repairs in repair_scans),
        kept_repairs=int((~is_first).sum()),
        training_reward=training_reward,
        has_tests=bool(scan.has_tests.any()),
        skipped_rows=int(skipped.rows),
        skipped_tokens=int(skipped.tokens),
        scores=scan.mean_scores,
    )


def _training_reward(
    candidates: Columns, scan: Scan, config: RaftSettings, objective: Objective
) -> float:
    """Returns the mean reward that the objective learns from, over the first attempts of the first
    round."""
    if objective.best_only:
        # An objective such as RAFT learns only from the samples that it keeps. If these must pass
        # all tests, its reward is the pass rate. If partial credit counts, it is the graded mean.
        first_round_judged, first_round_solved = scan.first_round_counts.sum(axis=1).tolist()
        keeps_partial_credit = config.reward_threshold is not None and config.reward_threshold < 1
        is_graded = keeps_partial_credit or scan.has_custom_rewards
        if is_graded or not scan.has_tests.all():
            return scan.mean_reward
        return first_round_solved / max(1, first_round_judged)
    # The column `index` numbers each problem's samples, beginning with those of the first round.
    is_first_round = candidates["index"] < first_round(config)
    counted = (candidates["attempt"] == 1) & is_first_round
    rewards = training_rewards(candidates, objective, scan.has_tests, config)[counted]
    return math.fsum(rewards) / max(1, len(rewards))


def _kept_tables(
    shards: Sequence[Path], shard_names: Sequence[str], kept: Columns, problem_source: str
) -> Iterator[pa.Table]:
    """Yields the kept rows, shard by shard, as tables of TRAINED_SCHEMA. The row of a repair also
    gets the failed program and the feedback on it."""
    # One cached table is enough, because the shards of an attempt are consecutive.
    repairs_of = lru_cache(maxsize=1)(repairs_table)
    for shard_number, (path, shard_name) in enumerate(zip(shards, shard_names, strict=True)):
        # `kept` is in order of rank, so a sample's index in it is its rank.
        ranks = np.flatnonzero(kept["shard"] == shard_number)
        if not len(ranks):
            continue
        rows = read_table(path, _COPIED_COLUMNS).take(kept["row"][ranks])
        added_columns = {
            "rank": ranks,
            **{name: kept[name][ranks] for name in ("reward", "weight", "form")},
            "outcome": [OUTCOMES[code] for code in kept["outcome"][ranks]],
            "shard": [shard_name] * len(ranks),
            "problem_source": [problem_source] * len(ranks),
        }
        table = pa.table(dict(zip(_COPIED_COLUMNS, rows.columns, strict=True)) | added_columns)
        holds_repairs = (kept["attempt"][ranks] > 1).any()  # A shard holds only repairs, or none.
        if holds_repairs:
            attempt_folder = path.parents[1]
            repairs = repairs_of(attempt_folder)
            # A repair's `parent` is the id of the failed sample that it tries to repair.
            failed_samples = repairs.take(pc.index_in(table["parent"], repairs["parent"]))
            for column in ("answer", "feedback"):
                table = table.append_column(column, failed_samples[column])
        yield training_set.with_all_columns(table)
