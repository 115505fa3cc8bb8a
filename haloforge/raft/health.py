"""Detects collapse, in which a policy that trains on its own completions stops varying them.

Rising rewards can hide a collapse. For example, a policy that writes the same valid program for
every problem has a high compile rate.
"""

from array import array
from collections.abc import Sequence
from dataclasses import dataclass, fields
from statistics import fmean
from typing import Any

import numpy as np

from haloforge.verify.answers import ProgramTraits

Array = np.ndarray[Any, Any]
FEW_STEPS = 10
"""A run of few cycles gets a warning if a cycle has fewer optimizer steps than this."""
OFF_POLICY_STEPS = 16
"""With an objective such as GRPO, more optimizer steps than this in the first cycle cause a
warning, because the weights move far from those that generated the samples."""
WINDOW = 10
"""If each cycle samples only a small batch of problems, its statistics are noisy. They are then
averaged over this many cycles before they are compared."""
MIN_SAMPLES = 128
"""A cycle with at least this many samples measures the policy's entropy well enough on its own."""

# The entropy of the programs, and that of the tokens, cause a warning if they fall below these
# fractions of their values in the first cycle.
MIN_PROGRAM_ENTROPY_RATIO = 0.5
MIN_TOKEN_ENTROPY_RATIO = 0.25
# The shares of duplicate and of trivial programs cause a warning if they exceed these values, and
# have also grown by more than the factor MAX_GROWTH since the first cycle.
DUPLICATES = 0.5
TRIVIAL = 0.2
MAX_GROWTH = 2.0
# The entropy of the tokens causes a warning if it grows by more than MAX_GROWTH, and by more than
# this many nats. SFT can leave it so close to 0 that it doubles without harm.
MAX_TOKEN_ENTROPY_RISE = 0.2
# The mean length of completions should stay between these multiples of its first value.
LENGTH_RATIO_BOUNDS = 0.5, 2.0
_DIVERSITY_ADVICE = "halve raft.learning_rate, or raise raft.temperature to 1 if it is lower"


@dataclass(frozen=True)
class Health:
    """Statistics that show how varied the completions of one training cycle are."""

    duplicates: float
    """The fraction of completions that repeat another completion of the same problem, apart from
    comments and white space."""
    trivial: float
    """The fraction of programs that could not solve any problem, such as `int main(){}`."""
    mean_tokens: float
    answer_entropy: float | None
    """The entropy of a problem's distinct programs, divided by its maximum: 1 if all differ, and 0
    if all are the same. It is averaged over the problems with several samples, and is None if there
    is no such problem."""
    nats_per_token: float | None
    """The mean negative log-probability of a token, which estimates the policy's entropy. It is
    None if no sample has log-probabilities."""
    truncated: float | None = None
    """The fraction of completions that reached the length limit."""


class HealthMeter:
    """Collects judged samples one by one to compute their `Health`. Keeps 12 bytes per sample."""

    def __init__(self) -> None:
        self._problems = array("i")
        self._hashes = array("Q")  # A digest of each sample's problem and program.
        self._trivial = 0
        self._tokens = 0
        self._truncated = 0
        self._logprob_tokens = 0
        self._logprobs = 0.0

    def add(
        self,
        problem: int,
        program: ProgramTraits,
        tokens: int,
        logprob_sum: float | None,
        truncated: bool = False,
    ) -> None:
        """Adds a sample. `problem` is the index of its problem. `program.program_hash` is a digest
        of the problem and the program that ignores comments and formatting."""
        self._problems.append(problem)
        self._hashes.append(program.program_hash)
        self._trivial += program.trivial
        self._tokens += tokens
        self._truncated += truncated
        if logprob_sum is not None:
            self._logprob_tokens += tokens
            self._logprobs += logprob_sum

    def health(self) -> Health:
        """Returns the statistics of the samples that were added so far."""
        number = len(self._hashes)
        if not number:
            return Health(
                duplicates=0.0,
                trivial=0.0,
                mean_tokens=0.0,
                answer_entropy=None,
                nats_per_token=None,
            )
        problems = np.frombuffer(self._problems, np.int32)
        hashes = np.frombuffer(self._hashes, np.uint64)
        # A hash covers both a program and its problem, so equal hashes share a problem. `first` has
        # the index of the first sample with each distinct hash.
        _, first, counts = np.unique(hashes, return_index=True, return_counts=True)
        return Health(
            duplicates=1 - len(first) / number,
            trivial=self._trivial / number,
            mean_tokens=self._tokens / number,
            answer_entropy=_answer_entropy(problems, problems[first], counts),
            nats_per_token=-self._logprobs / self._logprob_tokens if self._logprob_tokens else None,
            truncated=self._truncated / number,
        )


def _answer_entropy(problems: Array, distinct: Array, counts: Array) -> float | None:
    """Returns the mean entropy of each problem's distinct programs, scaled to lie in [0, 1].

    `problems` holds the problem index of each sample. For each distinct program, `distinct` holds
    its problem index and `counts` holds how often it occurs.
    """
    samples = np.bincount(problems)
    shares = counts / samples[distinct]
    entropies = np.bincount(distinct, weights=-shares * np.log(shares), minlength=len(samples))
    several = samples > 1
    if not several.any():
        return None
    return float((entropies[several] / np.log(samples[several])).mean())


def mean_health(cycles: Sequence[Health]) -> Health:
    """Returns the mean of each statistic over the cycles in which it is not None."""
    means: dict[str, Any] = {}
    for statistic in fields(Health):
        values = [getattr(cycle, statistic.name) for cycle in cycles]
        known = [value for value in values if value is not None]
        means[statistic.name] = fmean(known) if known else None
    return Health(**means)


def warnings(cycles: Sequence[Health]) -> list[str]:
    """Returns a line for each sign of a collapse in the last of `cycles`, compared to the first.

    The signs are:

    - The entropy of the programs has fallen below half of its first value.
    - The nats per token have fallen below a quarter of their first value, or more than doubled.
    - More than 50% of the completions are duplicates, and that share has more than doubled.
    - More than 20% of the completions are trivial, and that share has more than doubled.
    - Completions are less than half as long, or more than twice as long.
    """
    if len(cycles) < 2:
        return []
    first = cycles[0]
    last = cycles[-1]
    lines = []
    then = first.answer_entropy
    now = last.answer_entropy
    if then is not None and now is not None and now < MIN_PROGRAM_ENTROPY_RATIO * then:
        lines.append(
            f"completions are losing diversity: their entropy per problem is {now:.2f}, down from "
            f"{then:.2f} in the first cycle; {_DIVERSITY_ADVICE}"
        )
    then = first.nats_per_token
    now = last.nats_per_token
    if then is not None and now is not None and now < MIN_TOKEN_ENTROPY_RATIO * then:
        lines.append(
            f"the policy's entropy is falling: {now:.3f} nats per token, down from {then:.3f} in "
            f"the first cycle; {_DIVERSITY_ADVICE}"
        )
    lines += rising_entropy(first, last)
    if last.duplicates > max(DUPLICATES, MAX_GROWTH * first.duplicates):
        lines.append(
            f"{last.duplicates:.0%} of the completions are duplicates, up from "
            f"{first.duplicates:.0%} in the first cycle; {_DIVERSITY_ADVICE}"
        )
    if last.trivial > max(TRIVIAL, MAX_GROWTH * first.trivial):
        lines.append(
            f"{last.trivial:.0%} of the completions are trivial programs that solve nothing, up "
            f"from {first.trivial:.0%} in the first cycle; raise raft.reward_threshold, or give "
            "the problems tests"
        )
    shortest, longest = (factor * first.mean_tokens for factor in LENGTH_RATIO_BOUNDS)
    if longest and not shortest <= last.mean_tokens <= longest:
        lines.append(
            f"completions average {last.mean_tokens:.0f} tokens, compared with "
            f"{first.mean_tokens:.0f} in the first cycle; inspect them with `halo-forge samples`"
        )
    return lines


def rising_entropy(first: Health, last: Health) -> list[str]:
    """Returns a warning if the policy has become much more random since the first cycle.

    This shows several cycles before the pass rate falls on problems that the policy has trained on.
    """
    then = first.nats_per_token
    now = last.nats_per_token
    if then is None or now is None or now <= max(MAX_GROWTH * then, then + MAX_TOKEN_ENTROPY_RISE):
        return []
    return [
        f"the policy's entropy is rising: {now:.3f} nats per token, up from {then:.3f} in the "
        "first cycle; if the pass rate does not rise too, halve raft.learning_rate, and lower "
        "raft.temperature to 1 if it is higher"
    ]


def truncation_advice(truncated: float | None) -> str:
    """Returns what to do if most completions reached the token limit, and otherwise ''."""
    if (truncated or 0) <= 0.5:
        return ""
    return (
        f"{truncated:.0%} of the completions were truncated at the token limit; add "
        "--with-changes and a higher --max-tokens"
    )
