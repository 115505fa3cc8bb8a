"""Signs of a collapse, where a policy that trains on its own answers gives the same one everywhere.

Rising rewards can hide that: one accepted program for every problem compiles well.
"""

from array import array
from collections.abc import Sequence
from dataclasses import astuple, dataclass
from statistics import fmean
from typing import Any

import numpy as np

from haloforge.verify.answers import Answer

Array = np.ndarray[Any, Any]
FEW_STEPS = 10
"""A cycle with fewer optimizer steps gets a warning."""
OFF_POLICY_STEPS = 16
"""So does a first cycle with more, if it learns from advantages."""
WINDOW = 10
"""Short cycles are compared in means of this many, as each has few problems and other ones."""
ENTROPY_FALL = 0.5
CERTAIN = 0.25
DUPLICATES, TRIVIAL = 0.5, 0.2
RISE = 2.0
TOKENS = 0.5, 2.0


@dataclass(frozen=True)
class Health:
    """Statistics of a cycle's scored samples.

    `duplicates` is the share of answers that repeat another of their problem but for comments and
    white space, `trivial` the share that could pass no test (verify/extraction/trivial.py).
    `answer_entropy` is the entropy of a problem's distinct answers over its maximum (1: all differ,
    0: all are the same), averaged over problems with several samples. `nats_per_token`, the mean
    negative log-probability, estimates the policy's entropy. Both are None where no sample allows
    them.
    """

    duplicates: float
    trivial: float
    mean_tokens: float
    answer_entropy: float | None
    nats_per_token: float | None
    truncated: float | None = None
    """The fraction of completions that reached the length limit."""


class HealthMeter:
    """Collects judged samples one by one; keeps 12 bytes of each."""

    def __init__(self) -> None:
        self._problems, self._forms = array("i"), array("Q")
        self._trivial = self._tokens = self._logprob_tokens = self._truncated = 0
        self._logprobs = 0.0

    def add(
        self,
        problem: int,
        answer: Answer,
        tokens: int,
        logprob_sum: float | None,
        truncated: bool = False,
    ) -> None:
        """Adds a sample of problem number `problem`."""
        self._problems.append(problem)
        self._forms.append(answer.form)
        self._trivial += answer.trivial
        self._tokens += tokens
        self._truncated += truncated
        if logprob_sum is not None:
            self._logprob_tokens += tokens
            self._logprobs += logprob_sum

    def health(self) -> Health:
        """The statistics so far."""
        number = len(self._forms)
        if not number:
            return Health(0.0, 0.0, 0.0, None, None)
        problems = np.frombuffer(self._problems, np.int32)
        forms = np.frombuffer(self._forms, np.uint64)
        # Forms depend on the problem, so equal ones belong to the same problem.
        _, first, counts = np.unique(forms, return_index=True, return_counts=True)
        return Health(
            duplicates=1 - len(first) / number,
            trivial=self._trivial / number,
            mean_tokens=self._tokens / number,
            answer_entropy=_answer_entropy(problems, problems[first], counts),
            nats_per_token=-self._logprobs / self._logprob_tokens if self._logprob_tokens else None,
            truncated=self._truncated / number,
        )


def _answer_entropy(problems: Array, distinct: Array, counts: Array) -> float | None:
    """`problems` has the problem of each sample, `distinct` that of each distinct answer, which
    occurs `counts` times."""
    samples = np.bincount(problems)
    shares = counts / samples[distinct]
    entropies = np.bincount(distinct, weights=-shares * np.log(shares), minlength=len(samples))
    several = samples > 1
    if not several.any():
        return None
    return float((entropies[several] / np.log(samples[several])).mean())


def mean_health(cycles: Sequence[Health]) -> Health:
    """The mean of each statistic over the cycles that have it."""
    columns = zip(*map(astuple, cycles), strict=True)
    known = ([each for each in column if each is not None] for column in columns)
    means: list[Any] = [fmean(values) if values else None for values in known]
    return Health(*means)


def warnings(cycles: Sequence[Health]) -> list[str]:
    """One line for each sign of a collapse in the last of `cycles`, compared to the first.

    The signs: less than half the answer entropy, or a quarter of the nats a token; more than 50%
    duplicates or 20% trivial answers, and more than twice as many; answers less than half or more
    than twice as long.
    """
    if len(cycles) < 2:
        return []
    first, last = cycles[0], cycles[-1]
    lines = []
    then, now = first.answer_entropy, last.answer_entropy
    if then is not None and now is not None and now < ENTROPY_FALL * then:
        lines.append(
            f"completions are losing diversity: their entropy per problem is {now:.2f}, down from "
            f"{then:.2f} in the first cycle; raise raft.temperature, or train less"
        )
    nats, left = first.nats_per_token, last.nats_per_token
    if nats is not None and left is not None and left < CERTAIN * nats:
        lines.append(
            f"the policy's entropy is falling: {left:.3f} nats per token, down from {nats:.3f} in "
            "the first cycle; raise raft.temperature, or train less"
        )
    if last.duplicates > max(DUPLICATES, RISE * first.duplicates):
        lines.append(
            f"{last.duplicates:.0%} of the completions are duplicates, up from "
            f"{first.duplicates:.0%} in the first cycle; raise raft.temperature, or train less"
        )
    if last.trivial > max(TRIVIAL, RISE * first.trivial):
        lines.append(
            f"{last.trivial:.0%} of the completions are trivial, up from {first.trivial:.0%} in "
            "the first cycle; raise raft.reward_threshold, or give the problems tests"
        )
    shortest, longest = (factor * first.mean_tokens for factor in TOKENS)
    if longest and not shortest <= last.mean_tokens <= longest:
        lines.append(
            f"completions average {last.mean_tokens:.0f} tokens, compared with "
            f"{first.mean_tokens:.0f} in the first cycle; inspect them with `halo-forge samples`"
        )
    return lines
