"""Plans the rounds in which a cycle samples its completions.

By default a cycle samples in a single round.

With `raft.adaptive`, problems with mixed results get more completions, and problems whose results
all agree get no more. As in Reinforce-Ada (Xiong et al., arXiv 2510.04996), a problem that one
round leaves out is finished. If `raft.max_per_problem` is set and the objective learns only from
correct completions, the further completions go to the problems that have too few correct ones. The
rounds end when the cycle has as many completions as it would have without `raft.adaptive`.
"""

import json
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

from haloforge.config.raft import RaftSettings
from haloforge.schema import UNSCORED, Outcome, Problem
from haloforge.store.judged import is_solved, read_joined
from haloforge.store.run import read_record, write_atomic
from haloforge.store.shards import sample_shards
from haloforge.train.objectives import find_objective
from haloforge.verify.settings import VerifySettings

ROUNDS = "rounds.json"
# These columns of the judged samples are read. `trivial` marks programs such as `int main(){}`,
# which do not count as solutions of a problem that is only compiled.
_READ = ["problem_id", "index", "outcome", "compiled", "tests_passed", "trivial"]
MAX_SAMPLES_FACTOR = 4
"""With `raft.adaptive`, a problem gets at most this many times `raft.samples_per_prompt`
completions."""


@dataclass
class SampleCounts:
    """The numbers of a problem's samples that were scored, that solved it, and that compiled."""

    scored: int = 0
    solved: int = 0
    compiled: int = 0
    partly: int = 0
    """The number of samples that passed some of the tests, but not all."""

    @property
    def can_teach(self) -> bool:
        """Whether the problem has mixed results, or is close to its first success.

        It is close if a sample passes some of the tests, or if some samples compile and others do
        not.
        """
        if self.solved:
            return self.solved < self.scored
        return self.partly > 0 or 0 < self.compiled < self.scored

    def wants_more(self, enough: int | None) -> bool:
        """Returns whether the problem should get more completions.

        `enough` is given if training uses only correct completions, and a limited number of them.
        The problem then gets more completions if it has fewer than `enough` correct ones and at
        least one wrong one.
        """
        return self.can_teach if enough is None else self.solved < min(self.scored, enough)


def max_samples(config: RaftSettings) -> int:
    """Returns the maximum number of completions of one problem in a cycle."""
    return config.samples_per_prompt * (MAX_SAMPLES_FACTOR if config.adaptive else 1)


class Round(NamedTuple):
    """One round of sampling, which adds the same number of completions to each of its problems."""

    first: int
    """The index of the first new completion of each problem."""
    samples: int
    """The number of new completions per problem."""
    problems: Sequence[str]
    """The ids of the problems."""


def first_round(config: RaftSettings) -> int:
    """Returns the number of completions per problem in the first round. It is `samples_per_prompt`,
    or with `raft.adaptive` half of that and at least 2."""
    return max(2, config.samples_per_prompt // 2) if config.adaptive else config.samples_per_prompt


def next_round(
    before: Round,
    counts: Mapping[str, SampleCounts],
    left: int,
    max_per_problem: int,
    enough: int | None = None,
) -> Round:
    """Returns the round that follows `before`. A round without problems ends the sampling.

    `counts` holds the counts of each problem so far. The round doubles the completions of each
    problem that needs more, up to `max_per_problem`. If the cycle has too few completions `left`
    for that, they are divided evenly. Here `max_per_problem` limits the completions that are
    sampled, whereas the setting `raft.max_per_problem` limits those that are trained on.
    """
    num_sampled = before.first + before.samples
    problems = [name for name in before.problems if counts[name].wants_more(enough)]
    samples = min(num_sampled, max_per_problem - num_sampled, left // max(1, len(problems)))
    if samples <= 0:
        return Round(first=num_sampled, samples=0, problems=[])
    return Round(first=num_sampled, samples=samples, problems=problems)


def rounds(
    folder: Path, problems: Sequence[Problem], config: RaftSettings, verify: VerifySettings
) -> Iterator[Round]:
    """Yields the rounds of the cycle in `folder`. Sample each round before requesting the next.

    Each later round is recorded before it begins, and so is the end of the rounds, because verdicts
    may change when a cycle is resumed. If the budget cut a round short, do not request the next
    round.
    """
    # For each problem, this says whether its programs are tested, or only compiled.
    tested = {problem.problem_id: verify.is_tested(problem) for problem in problems}
    planned = [Round(first=0, samples=first_round(config), problems=list(tested))]
    samples_left = len(problems) * config.samples_per_prompt
    if config.adaptive:
        # A resumed cycle repeats its recorded rounds. A round with other problems is ignored: they
        # were chosen from pass rates that have since been lost.
        planned += [later for later in later_rounds(folder) if set(later.problems).issubset(tested)]
    for current in planned:  # The loop appends further rounds to this list.
        if not current.problems:
            return
        yield current
        samples_left -= current.samples * len(current.problems)
        if config.adaptive and current is planned[-1]:
            counts = _count_samples(folder, current, tested)
            enough = _enough_correct(config)
            planned.append(next_round(current, counts, samples_left, max_samples(config), enough))
            record_rounds(folder, planned[1:])


def _enough_correct(config: RaftSettings) -> int | None:
    """Returns how many correct completions a problem needs so that `raft.max_per_problem` of them
    are trained on. Returns None without that limit, or if training also uses wrong completions."""
    if config.max_per_problem and find_objective(config.objective).best_only:
        # Only the best `keep_top_percent` of the correct completions are kept, rounded up. To keep
        # 3 at 50%, for example, 5 are needed.
        return int((config.max_per_problem - 1) / config.keep_top_percent) + 1
    return None


def record_rounds(folder: Path, later: Sequence[Round]) -> None:
    """Records the rounds after the first in the cycle's folder."""
    record = {"later": [sampling_round._asdict() for sampling_round in later]}
    write_atomic(folder / ROUNDS, json.dumps(record) + "\n")


def later_rounds(folder: Path) -> list[Round]:
    """Returns the recorded rounds after the first, for the cycle in `folder`."""
    return [Round(**fields) for fields in read_record(folder / ROUNDS).get("later", [])]


def round_sizes(folder: Path, problems: int, config: RaftSettings) -> list[dict[str, int]]:
    """Returns, for each round of the cycle in `folder`, its number of problems and its samples per
    problem. `problems` is the number of problems in the first round."""
    pairs = [(problems, first_round(config))]
    pairs += [(len(later.problems), later.samples) for later in later_rounds(folder)]
    return [{"problems": number, "samples": samples} for number, samples in pairs if number]


def _count_samples(
    folder: Path, until: Round, tested: Mapping[str, bool]
) -> dict[str, SampleCounts]:
    """Counts the scored samples of each problem in the round `until`, up to that round's end."""
    counts = {name: SampleCounts() for name in until.problems}
    end = until.first + until.samples
    for path in sample_shards(folder):
        for row in read_joined(path, _READ).to_pylist():
            count = counts.get(row["problem_id"])
            outcome = row["outcome"]
            if count is None or row["index"] >= end or outcome in UNSCORED:
                continue
            count.scored += 1
            count.solved += is_solved(outcome, row["trivial"], tested[row["problem_id"]])
            count.compiled += row["compiled"]
            count.partly += outcome != Outcome.PASSED and row["tests_passed"] > 0
    return counts
