"""pass@k and means over problems with confidence intervals."""

import functools
from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

_FEW_GROUPS = 10


@dataclass(frozen=True)
class Estimate:
    """A mean over problems with its 95% interval, as fractions; differences are in [-1, 1]."""

    mean: float
    low: float
    high: float
    problems: int

    def __str__(self) -> str:
        return f"{self.mean:.1%} [{self.low:.1%}, {self.high:.1%}]"


def pass_at_k(num_samples: int, num_right: int, k: int) -> float:
    """Probability that one of `k` samples is right: 1 - C(n-c, k) / C(n, k) (Chen et al. 2021).

    Sums logarithms, for a relative error of 1e-15. Raises ValueError where `k` exceeds
    `num_samples`, as there is no unbiased estimate.
    """
    if not 1 <= k <= num_samples:
        raise ValueError(f"k={k} needs at least {k} samples, there are {num_samples}")
    if not 0 <= num_right <= num_samples:
        raise ValueError(f"{num_right} right of {num_samples} samples")
    if num_samples - num_right < k:
        return 1.0
    if num_right == 0:  # the formula would give -0.0
        return 0.0
    below = np.arange(num_samples - num_right + 1, num_samples + 1)
    return float(-np.expm1(np.log1p(-k / below).sum()))


def estimate(
    values: Sequence[float],
    groups: Sequence[str],
    resamples: int,
    seed: int,
    bounds: tuple[float, float] = (0.0, 1.0),
) -> Estimate:
    """Mean of the problems' values, with a percentile bootstrap over groups of problems.

    Variants of a problem share a group and are drawn together (a cluster bootstrap, Efron and
    Tibshirani 1993). With one group the interval is `bounds`, the range of the values. Where all
    groups have the same value, it is that of a share of 0 or 1 (Clopper and Pearson 1934).
    A few groups can agree by chance, so their interval also covers that of independent problems.
    """
    _, group = np.unique(np.array(groups, object), return_inverse=True)
    sums, counts = np.bincount(group, values), np.bincount(group).astype(np.float64)
    mean = float(sums.sum() / counts.sum())
    if len(sums) == 1:
        low, high = bounds
    elif np.ptp(sums / counts) < 1e-12:
        margin = 1 - 0.025 ** (1 / len(sums))
        low, high = max(bounds[0], mean - margin), min(bounds[1], mean + margin)
    else:
        times = _draws(len(sums), resamples, seed)
        low, high = np.quantile((times @ sums) / (times @ counts), [0.025, 0.975]).tolist()
    if 1 < len(sums) < _FEW_GROUPS < len(values):
        margin = 1.96 * float(np.std(values)) / len(values) ** 0.5
        low, high = (
            min(low, max(bounds[0], mean - margin)),
            max(high, min(bounds[1], mean + margin)),
        )
    return Estimate(mean, low, high, len(values))


@functools.lru_cache(maxsize=2)  # all measures of a set of problems use the same draws
def _draws(groups: int, resamples: int, seed: int) -> NDArray[np.float64]:
    """How often each group is drawn, with replacement, in each resample; [resamples, groups]."""
    rng = np.random.default_rng(seed)
    return rng.multinomial(groups, np.full(groups, 1 / groups), size=resamples).astype(np.float64)
