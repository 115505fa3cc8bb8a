"""The training objectives. Each published objective is a small class, listed in `OBJECTIVES`.

The methods take tensors with one entry per sampled token. `p` is the token's current
log-probability, and `o` is its old log-probability from before the cycle's first step, both at the
objective's temperature. `completion` is the index of the token's completion, and `advantage` is
that completion's advantage.

The ratio is exp(p - o). An objective overrides up to four methods: `advantages` weights a problem's
completions, `log_ratio` chooses a ratio per token or per completion, `loss` gives each token's
loss, and `share` weights these losses in the batch's mean.
"""

import math
from dataclasses import replace
from difflib import get_close_matches
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

from haloforge.errors import InputError
from haloforge.files.classes import ClassSource
from haloforge.schema import digest

if TYPE_CHECKING:
    import numpy as np
    from torch import Tensor

    from haloforge.model.policy import Policy

    Array = np.ndarray[Any, Any]

_STD_EPSILON = 1e-4  # This is TRL's. It keeps rounding errors from becoming full advantages.


class BatchSize(NamedTuple):
    """The size of a batch, as its number of completions and its number of trained tokens."""

    rows: float = 0
    tokens: float = 0


class Objective:
    """The base class of objectives, which implements PPO's clipped ratio (Schulman et al. 2017).

    The loss is averaged over each completion's tokens, and then over completions. The logits are
    divided by `temperature`, which is the sampling temperature, or 1 for plain cross-entropy.
    `max_tokens` is the token limit that was used for sampling.
    """

    best_only = False
    """Whether to train only on the selected samples, each with an advantage of 1. Otherwise all
    samples with a non-zero advantage are trained on."""
    pass_fail = False
    """Whether the reward is 1 for a solved problem and 0 otherwise, even for a problem without
    tests. Other objectives get graduated rewards for problems without tests."""
    has_ratio = True
    """Whether the loss uses old log-probabilities. If so, samples need their token ids and
    log-probabilities."""
    has_teacher = False
    """Whether the loss adds the divergence from `teacher`. If so, every sample is trained on."""
    teacher: "Policy | None" = None
    clip = (0.8, 1.2)
    """The lower and upper bounds at which the ratio is clipped."""
    max_ratio = 2.0
    """The cap on the ratio, above which a token has no gradient. Clipping alone does not bound the
    ratio if the advantage is negative."""
    pools_correction = True
    """Whether the importance weights that correct for differences between vLLM's and the trainer's
    probabilities are combined over tokens in the same way as the ratio. If not, each token keeps
    its own weight."""
    kl_coef = 0.0
    """The coefficient of the KL penalty."""
    start: "Policy | None" = None
    """The policy that the KL penalty pulls towards."""
    sampling_temperature: float | None = None
    """The temperature of the samples' log-probabilities, if they have any. An objective without a
    ratio recomputes some of them in the trainer at this temperature, to detect that vLLM sampled
    with the wrong weights."""
    counts_skipped = True
    """Whether samples without a gradient count in the mean of the loss, as in TRL and verl."""
    skipped = BatchSize()
    """The numbers of completions and tokens in this cycle that give no gradient, such as those
    with an advantage of 0. The trainer never gets them."""

    def __init__(self, temperature: float = 1.0, max_tokens: int = 1024) -> None:
        self.temperature = temperature
        self.max_tokens = max_tokens

    @property
    def by_token(self) -> bool:
        """Whether each token has its own ratio, with the default loss and clipping. Only then are
        small errors in the old log-probabilities harmless. They add up in a ratio for a whole
        completion, and they matter more with narrower clipping."""
        kind = type(self)
        has_default_loss = kind.log_ratio is Objective.log_ratio and kind.loss is Objective.loss
        return has_default_loss and self.clip == Objective.clip

    def divisor(self, trained: BatchSize, num_steps: int) -> BatchSize:
        """Returns the size over which a step's loss is averaged: its rows plus its share of the
        skipped rows. Without them, a cycle in which few rows have a gradient would have a small
        divisor, and those few rows would move the weights as far as a full batch does."""
        return BatchSize(
            rows=trained.rows + self.skipped.rows / num_steps,
            tokens=trained.tokens + self.skipped.tokens / num_steps,
        )

    def advantages(self, rewards: "Array") -> "Array":
        """Returns the advantages of one problem's completions, [completions]. It is never called if
        all their rewards are equal."""
        return rewards - rewards.mean()

    def set_clipping(self, epsilon_low: float | None, epsilon_high: float | None) -> None:
        """Replaces the clipping bounds that are not None. A subclass raises InputError for a bound
        that it cannot apply."""
        low = self.clip[0] if epsilon_low is None else 1 - epsilon_low
        high = self.clip[1] if epsilon_high is None else 1 + epsilon_high
        self.clip = low, high
        if epsilon_high is not None and self.clip[1] >= self.max_ratio:
            self.max_ratio = math.inf  # Otherwise no ratio would reach the upper clipping bound.

    def is_clipped(self, ratio: "Tensor", advantage: "Tensor") -> "Tensor":
        """Returns whether clipping changes the loss of each token."""
        low, high = self.clip
        is_too_high = ratio > high
        is_too_low = ratio < low
        # The upper bound applies if the advantage is positive, and the lower bound otherwise.
        return is_too_high.where(advantage > 0, is_too_low)

    def log_ratio(self, change: "Tensor", completion: "Tensor") -> "Tensor":
        """Returns the log of each token's ratio, [tokens]. `change` is the current log-probability
        minus the old log-probability."""
        return change

    def loss(self, p: "Tensor", o: "Tensor", advantage: "Tensor", completion: "Tensor") -> "Tensor":
        """Returns the loss of each token, [tokens]."""
        ratio = self.log_ratio(p - o, completion).exp()
        return -(ratio * advantage).minimum(ratio.clamp(*self.clip) * advantage)

    def share(self, length: "Tensor", mean_length: float) -> "Tensor | float":
        """Returns the weight of each token's loss. A weight of 1 gives the mean over all tokens.

        `length` is the length of each token's completion, [tokens]. `mean_length` is the mean
        length of the batch's completions.
        """
        return mean_length / length


class Raft(Objective):
    """Cross-entropy on the best completions, with equal weight for all tokens (Dong et al., arXiv
    2304.06767)."""

    best_only = True
    has_ratio = False

    def loss(self, p: "Tensor", o: "Tensor", advantage: "Tensor", completion: "Tensor") -> "Tensor":
        return -p * advantage

    def share(self, length: "Tensor", mean_length: float) -> float:
        return 1.0


class RaftPlusPlus(Objective):
    """RAFT with the clipped ratio (Xiong et al., arXiv 2504.11343)."""

    best_only = True


class ReinforceRej(Objective):
    """Gives correct completions an advantage of 1 and wrong completions -1. It skips problems whose
    completions are all correct or all wrong (Xiong et al., arXiv 2504.11343)."""

    pass_fail = True
    counts_skipped = False

    def advantages(self, rewards: "Array") -> "Array":
        return 2 * rewards - 1


class Grpo(Objective):
    """GRPO from DeepSeekMath (Shao et al., arXiv 2402.03300). Its KL term applies only if `kl_coef`
    is set."""

    def advantages(self, rewards: "Array") -> "Array":
        return (rewards - rewards.mean()) / (rewards.std(ddof=1) + _STD_EPSILON)


class Dapo(Grpo):
    """GRPO with a higher upper clipping bound, averaged over all tokens (Yu et al., arXiv
    2503.14476)."""

    clip = (0.8, 1.28)
    max_ratio = math.inf

    def share(self, length: "Tensor", mean_length: float) -> float:
        return 1.0


class Cispo(Dapo):
    """REINFORCE weighted by the capped ratio, so that every token keeps a gradient (MiniMax-M1,
    arXiv 2506.13585). The value of the cap comes from ScaleRL (arXiv 2510.13786)."""

    clip = (0.0, 5.0)

    def set_clipping(self, epsilon_low: float | None, epsilon_high: float | None) -> None:
        if epsilon_low is not None:
            raise InputError(
                "raft.objective=cispo has no lower clipping bound; leave raft.epsilon_low unset"
            )
        if epsilon_high is not None and epsilon_high <= 1:
            raise InputError(
                f"raft.epsilon_high={epsilon_high:g} is too low: with raft.objective=cispo it is "
                "the maximum probability ratio itself, not an amount added to 1; set it above 1"
            )
        self.clip = 0.0, epsilon_high or self.clip[1]

    def is_clipped(self, ratio: "Tensor", advantage: "Tensor") -> "Tensor":
        return ratio > self.clip[1]

    def loss(self, p: "Tensor", o: "Tensor", advantage: "Tensor", completion: "Tensor") -> "Tensor":
        return -(p.detach() - o).exp().clamp(max=self.clip[1]) * advantage * p


class Gspo(Grpo):
    """GRPO with one ratio per completion, the geometric mean of its tokens' ratios (Zheng et al.,
    arXiv 2507.18071)."""

    clip = (1 - 3e-4, 1 + 4e-4)
    max_ratio = math.inf
    pools_correction = False

    def log_ratio(self, change: "Tensor", completion: "Tensor") -> "Tensor":
        lengths = _sum_over_completion(change.new_ones(len(change)), completion)
        return _sum_over_completion(change, completion) / lengths


class DrGrpo(Objective):
    """GRPO without its biases towards short correct completions, long wrong completions, and
    problems whose rewards are nearly equal (Liu et al., arXiv 2503.20783)."""

    def share(self, length: "Tensor", mean_length: float) -> float:
        return mean_length / self.max_tokens


class Rloo(Objective):
    """REINFORCE with the mean reward of the other completions as the baseline (Ahmadian et al.,
    arXiv 2402.14740). There is one ratio per completion, as in TRL."""

    def advantages(self, rewards: "Array") -> "Array":
        return (rewards - rewards.mean()) * len(rewards) / (len(rewards) - 1)

    def log_ratio(self, change: "Tensor", completion: "Tensor") -> "Tensor":
        return _sum_over_completion(change, completion)


class MaxRl(Objective):
    """An objective closer to maximum likelihood: the rarer a correct completion is, the more it
    counts (Tajwar et al., arXiv 2602.02710)."""

    pass_fail = True

    def advantages(self, rewards: "Array") -> "Array":
        return (rewards - rewards.mean()) / rewards.mean()

    def share(self, length: "Tensor", mean_length: float) -> float:
        return 1.0


class Distill(Grpo):
    """On-policy distillation (Agarwal et al., arXiv 2306.13649): the reverse KL divergence over the
    whole vocabulary at each sampled token, as in TRL, plus GRPO's loss times `reward_weight`."""

    has_teacher = True
    reward_weight = 0.0

    def advantages(self, rewards: "Array") -> "Array":
        return self.reward_weight * super().advantages(rewards)

    def share(self, length: "Tensor", mean_length: float) -> float:
        return 1.0


def _sum_over_completion(values: "Tensor", completion: "Tensor") -> "Tensor":
    """Returns, for each token, the sum of `values` over all tokens of its completion, [tokens]."""
    sums = values.new_zeros(len(values)).index_add(0, completion, values)
    return sums[completion]


OBJECTIVES: dict[str, type[Objective]] = {
    "raft": Raft,
    "raft++": RaftPlusPlus,
    "reinforce-rej": ReinforceRej,
    "grpo": Grpo,
    "dr-grpo": DrGrpo,
    "rloo": Rloo,
    "maxrl": MaxRl,
    "distill": Distill,
    "dapo": Dapo,
    "cispo": Cispo,
    "gspo": Gspo,
}
RAFT = Raft()


@cache
def _custom_objective(source: ClassSource, place: str) -> type[Objective]:
    """Loads a custom objective's class. The result is cached, because settings are read often."""
    found = source.load(place, pickle_by_value=True)
    if not issubclass(found, Objective):
        raise InputError(
            f"{place}: expected a class that extends Objective (from haloforge.train.objectives)"
        )
    return found


def find_objective(name: str) -> type[Objective]:
    """Returns the objective class for `name`, which is a key of `OBJECTIVES` or `file.py:Class`. A
    custom class is sent to other machines by value. Raises InputError if there is no such class."""
    if name in OBJECTIVES:
        return OBJECTIVES[name]
    place = f"raft.objective={name}"
    source = ClassSource.find(name, place)
    if source:
        # The path is absolute, because a custom objective may read files next to its `__file__`.
        path = Path(name.rpartition(":")[0]).absolute()
        return _custom_objective(replace(source, file_name=str(path)), place)
    near = get_close_matches(name, OBJECTIVES, 1, cutoff=0)[0]
    known = ", ".join(OBJECTIVES)
    raise InputError(
        f"unknown raft.objective '{name}'; did you mean '{near}'? Known: {known}, file.py:Class"
    )


def contents_of(name: str) -> str:
    """Returns a text that identifies the objective `name`, so that a run cannot resume with another
    one. A custom objective is identified by its class name and the contents of its file."""
    path, _, class_name = name.rpartition(":")
    return f"{class_name} {digest(Path(path).read_text())}" if path else name
