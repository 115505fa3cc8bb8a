"""Reads a cycle's samples in one pass, to count them and to find the candidates for training.

Only a few numbers are kept for each candidate. Its text stays on disk until it has been selected.

In the code, `place` is a problem's position in the list of problems, and `index` is a
sample's number within its problem.
"""

import math
from array import array
from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

import numpy as np

from haloforge.benchmark.scoring import AnswerReader
from haloforge.errors import InfraError
from haloforge.raft.health import Array, Health, HealthMeter
from haloforge.schema import UNSCORED, Outcome, Problem, digest
from haloforge.schema.sample import scores_in
from haloforge.store.dropped import Dropped
from haloforge.store.judged import FAULTLESS_OUTCOMES, is_solved, read_joined
from haloforge.verify.answers import ProgramTraits
from haloforge.verify.settings import VerifySettings

OUTCOMES = [outcome.value for outcome in Outcome]
# These are the columns that are read from the stored samples and their verdicts.
_READ = ["sample_id", "problem_id", "index", "finish_reason", "num_tokens", "logprob_sum"]
_READ += ["outcome", "reward", "sandbox_tier", "program_hash", "trivial", "custom_reward", "scores"]
# Shards store rewards as 32-bit floats, in which 0.7 becomes 0.69999999.
_REWARD_ROUNDING = 1e-6
# This maps each column of the table of training candidates to its `array` type code.
_COLUMNS = {
    "problem": "i",
    "index": "i",
    "reward": "f",
    "added": "f",
    "outcome": "b",
    "solved": "b",
    "draw": "Q",
    "form": "Q",
    "shard": "i",
    "row": "i",
    "attempt": "b",
    "cut_off": "b",
    "custom": "b",
    "tokens": "i",
    "trivial": "b",
}


class Candidates:
    """A table of the samples that may be trained on, which takes 49 bytes per sample.

    These columns need an explanation:

    - `problem` is an index into the problems, and `outcome` is an index into `OUTCOMES`.
    - `added` is the weighted sum of the scores of `verify.rewards` that count for the sample.
    - `draw` is a seeded random number that breaks ties.
    - `form` is a digest of the program, which is used to find duplicates.
    - `shard` and `row` locate the sample's text.
    - `attempt` is 1 for a first completion, and higher for repairs.
    - `cut_off` marks a completion that reached the length limit.
    - `custom` marks a reward that a custom verifier chose.
    """

    def __init__(self) -> None:
        self._columns = {name: array(code) for name, code in _COLUMNS.items()}
        self.dropped = Dropped()
        """The samples that a selection rule drops although their reward is high enough."""

    def add(self, **values: Any) -> None:
        """Adds a sample, with a value for each column."""
        for name, column in self._columns.items():
            column.append(values[name])

    def arrays(self) -> dict[str, Array]:
        """Returns the columns by name, as NumPy arrays that share their memory."""
        return {
            name: np.frombuffer(column, column.typecode) for name, column in self._columns.items()
        }


class Scan:
    """Counts a cycle's samples, and collects the candidates for training.

    `best_only` is set for objectives such as RAFT, which learn only from good samples. Samples
    whose reward is below `threshold` are then dropped. If `threshold` is None, it is 1 for problems
    whose tests are run and 0.5 for other problems, and a sample that fails a custom verifier never
    reaches it.

    Adaptive sampling works in rounds. `first_round` is the number of samples per problem in the
    first round, or None if all samples count. `first_round_counts`, `mean_reward` and `health`
    cover only that round, because later rounds sample a biased subset of the problems.

    Each later `attempt` (the repairs) has a separate scan, which adds to the `candidates` of the
    first.
    """

    def __init__(
        self,
        problems: Sequence[Problem],
        verify: VerifySettings,
        threshold: float | None,
        seed: int,
        best_only: bool = True,
        first_round: int | None = None,
        attempt: int = 1,
        candidates: Candidates | None = None,
    ) -> None:
        self._first_round = first_round
        self._places = {problem.problem_id: place for place, problem in enumerate(problems)}
        self.has_tests = np.array([verify.is_tested(problem) for problem in problems], bool)
        """For each problem, whether its programs are tested rather than only compiled."""
        self._reader = AnswerReader(problems, verify)
        # By default, a program that is run must pass its tests, and any other only has to compile.
        self._thresholds = [
            threshold or (1.0 if verify.is_executed(problem) else 0.5) for problem in problems
        ]
        # If the user has set a threshold, any outcome is good enough whose reward reaches it.
        self._good_outcomes = set(FAULTLESS_OUTCOMES if threshold is None else Outcome)
        self._has_threshold = threshold is not None
        self._seed = seed
        self._best_only = best_only
        self._meter = HealthMeter()
        self._rewards: Counter[float] = Counter()
        self._added_rewards = verify.rewards
        self._scores: defaultdict[str, array[float]] = defaultdict(lambda: array("d"))
        self._attempt = attempt
        self.candidates = candidates or Candidates()
        self.judged = np.zeros(len(problems), np.int64)
        """The number of scored samples of each problem."""
        self.solved = np.zeros(len(problems), np.int64)
        """The number of samples that solve each problem."""
        self.first_round_counts = np.zeros((2, len(problems)), np.int64)
        """The counts of judged (row 0) and solved (row 1) samples in the first round."""
        self.above_threshold = 0
        self.tokens = 0
        self.dropped = Counter[str]()
        """The number of dropped samples, by the name of the rule that dropped them."""
        self.outcomes = Counter[str]()
        self.tiers = Counter[str]()
        """The number of samples that were judged at each tier (isolation level) of sandbox."""
        self.at_fault = set[str]()
        """The ids of the problems with faulty tests."""
        self.has_custom_rewards = False

    def add(
        self,
        shard: int,
        row: int,
        sample: Mapping[str, Any],
        verdict: Mapping[str, Any],
        program: ProgramTraits | None = None,
    ) -> None:
        """Adds the sample in `row` of `shard`. Pass `program` if the sample's program has already
        been read. Raises InfraError if the sample's problem is unknown."""
        outcome = verdict["outcome"]
        reward = verdict["reward"]
        place = self._count_outcome(sample, verdict)
        if outcome in UNSCORED:
            self.dropped[outcome] += 1
            return
        program = program or self._reader.read(sample, outcome, place, verdict)
        solved = is_solved(outcome, program.trivial, self.has_tests[place])
        cut_off = sample["finish_reason"] == "length"
        scores = scores_in(verdict)
        self._count_scored(place, sample, program, reward, scores, solved, cut_off)
        custom = bool(verdict.get("custom_reward"))
        self.has_custom_rewards |= custom
        is_good = self._reaches_threshold(place, outcome, reward, custom)
        self.above_threshold += is_good and not program.trivial
        if self._best_only and not is_good:
            self.dropped["below_threshold"] += 1
            return
        rule = self._dropping_rule(place, program.trivial, cut_off)
        if rule:
            self.dropped[rule] += 1
            self.candidates.dropped.add(rule, [place], [sample["index"]])
            return
        self.candidates.add(
            problem=place,
            index=sample["index"],
            reward=reward,
            added=sum(
                each.weight * scores.get(each.column, 0)
                for each in self._added_rewards
                if solved or not each.only_if_passed
            ),
            solved=solved,
            outcome=OUTCOMES.index(outcome),
            draw=int(digest(self._seed, sample["sample_id"]), 16),
            # The same program in another attempt is not a duplicate, because its prompt differs.
            # The XOR gives it another digest, and leaves those of the first attempt unchanged.
            form=program.program_hash ^ (self._attempt - 1),
            shard=shard,
            row=row,
            attempt=self._attempt,
            cut_off=cut_off,
            custom=custom,
            trivial=program.trivial,
            tokens=sample["num_tokens"],
        )

    def _count_outcome(self, sample: Mapping[str, Any], verdict: Mapping[str, Any]) -> int:
        """Counts a sample's outcome and sandbox tier, and returns the index of its problem."""
        self.outcomes[verdict["outcome"]] += 1
        self.tiers[verdict["sandbox_tier"]] += 1
        place = self._places.get(sample["problem_id"])
        if place is None:
            raise InfraError(
                f"the stored sample {sample['sample_id']} is for problem "
                f"'{sample['problem_id']}', which is not among this run's problems; the folder "
                "holds another run, so use another --output"
            )
        if verdict["outcome"] == Outcome.PROBLEM_ERROR:
            self.at_fault.add(sample["problem_id"])
        return place

    def _count_scored(
        self,
        place: int,
        sample: Mapping[str, Any],
        program: ProgramTraits,
        reward: float,
        scores: Mapping[str, float],
        solved: bool,
        cut_off: bool,
    ) -> None:
        """Adds a scored sample to the totals, and to the first round's statistics if it is in that
        round."""
        if self._first_round is None or sample["index"] < self._first_round:
            self._meter.add(place, program, sample["num_tokens"], sample["logprob_sum"], cut_off)
            self._rewards[reward] += 1
            for name, score in scores.items():
                self._scores[name].append(score)
            judged_counts, solved_counts = self.first_round_counts
            judged_counts[place] += 1
            solved_counts[place] += solved
        self.tokens += sample["num_tokens"]
        self.judged[place] += 1
        self.solved[place] += solved

    def _reaches_threshold(self, place: int, outcome: str, reward: float, custom: bool) -> bool:
        if outcome not in self._good_outcomes:
            return False
        if custom and not self._has_threshold:
            # The scale of a custom reward is unknown, so it is only used to rank the samples.
            return True
        return reward > 0 and reward >= self._thresholds[place] - _REWARD_ROUNDING

    def _dropping_rule(self, place: int, trivial: bool, cut_off: bool) -> str | None:
        """Returns the name of the rule that drops a scored sample, or None if it is a candidate."""
        # An objective that learns from wrong completions needs trivial programs that fail tests.
        if trivial and (self._best_only or not self.has_tests[place]):
            return "trivial"
        if cut_off and self._best_only:
            return "cut_off"
        return None

    def read(self, shards: Sequence[Path], first: int = 0) -> None:
        """Adds the samples and verdicts in the Parquet files `shards`, and numbers the files from
        `first`. Raises InfraError if a shard cannot be read."""
        for number, shard in enumerate(shards, first):
            table = read_joined(shard, _READ)
            # Older shards have no program hashes, so their completions are read to compute them.
            if table["program_hash"].null_count:
                table = read_joined(shard, [*_READ, "completion"])
            for row, judged in enumerate(table.to_pylist()):
                # A joined row has the columns of both the sample and its verdict.
                self.add(number, row, judged, judged)

    @property
    def mean_reward(self) -> float:
        """The mean reward. It is summed in sorted order, so the samples' order has no effect."""
        total = sum(reward * number for reward, number in sorted(self._rewards.items()))
        return total / max(1, self._rewards.total())

    @property
    def mean_scores(self) -> dict[str, float]:
        """The mean of each reward in `verify.rewards`, over the samples that have its score."""
        return {name: math.fsum(each) / len(each) for name, each in sorted(self._scores.items())}

    @property
    def health(self) -> Health:
        """Statistics that reveal a collapsing policy, such as the variety of its programs."""
        return self._meter.health()
