"""Provides the old log-probabilities for objectives that have a probability ratio, as PPO does.

The ratio divides a token's current probability by its old probability, from before the cycle's
first step. A "reference" here is a source of these old log-probabilities. It has nothing to do with
the reference model of a KL penalty, which is in `kl.py`. There are three sources:

- `OldLogprobsFromOnlyStep` reuses the forward pass of a training that has only one step.
- `OldLogprobsFromEngines` takes the values that the sampling engines reported.
- `StoredOldLogprobs` takes the values from an extra pass of the trainer over all rows.

Each source also gives an importance weight, which corrects for the small differences between the
trainer and the engines. A large difference means that the engines sampled from another policy, and
raises an error. The argument `older` always has one effect: it turns that error off. Callers set it
if a difference is expected, for example because an older policy sampled the rows on purpose.

The engines are the vLLM instances that sampled the rows. `Examples` holds the tokenized rows, and
`rows` are indices into it. Log-probabilities exist only for tokens with a loss, and those of
several rows are concatenated.
"""

from collections.abc import Callable, Iterable, Sequence

import numpy as np
import numpy.typing as npt
import torch

from haloforge.errors import InfraError
from haloforge.train.examples import Examples
from haloforge.train.transfer import to_device

_MAX_IMPORTANCE_WEIGHT = 2.0
"""The cap on importance weights (truncated importance sampling)."""
# The accepted mean and standard deviation of the trainer's probabilities divided by the engines'.
_MIN_MEAN = 0.95
_MAX_MEAN = 1.05
_MAX_STD = 0.3
_MAX_CHECKED_RATIO = 4.0
"""The check caps ratios at this value, so that a single token cannot make it fail."""
_MIN_CURRENT_TOKENS = 32
"""If some tokens come from earlier policies, the check needs at least this many tokens from the
current policy. With fewer tokens, rounding alone could make it fail."""
NEARLY_EQUAL = 0.03
"""The engines' log-probabilities can replace the trainer's if the mean of their ratio is within
this distance of 1 and its standard deviation is no larger. PPO allows a far greater change."""

Pool = Callable[[torch.Tensor], torch.Tensor]
"""A function that maps the log-ratios of tokens to the ones that an objective uses, one per token.
For example, it may give each token the mean of its sequence."""


def per_token(log_ratios: torch.Tensor) -> torch.Tensor:
    """Returns the log-ratios unchanged, for objectives that have a separate ratio per token."""
    return log_ratios


def sampled_ratio(
    examples: Examples,
    logprobs: Iterable[tuple[Sequence[int], torch.Tensor]],
    device: torch.device,
    older: bool = False,
) -> dict[str, float] | None:
    """Returns the `mean` and `std` over tokens of the trainer's probability divided by the
    engine's.

    `logprobs` has this worker's rows with the trainer's log-probabilities. Tokens are left out if
    an earlier policy sampled them or the engine reported no probability. Returns None if too few
    tokens remain on all workers together.

    Kernels and number formats cause only small differences, so a ratio far from 1 means that the
    engines had another policy or sampled differently. That raises InfraError, unless `older` is
    true.
    """
    # This holds the count of the ratios, their sum and their sum of squares, which can be added up
    # over the workers. Tokens that are left out have a ratio of NaN.
    sums = torch.zeros(3, dtype=torch.float64, device=device)
    for rows, trainer_logprobs in logprobs:
        if rows:
            engine_logprobs = np.concatenate([_current_logprobs(examples, row) for row in rows])
            log_ratio = trainer_logprobs - to_device(engine_logprobs, device)
            ratio = log_ratio.exp().clamp(max=_MAX_CHECKED_RATIO).double()
            sums += torch.stack([(~ratio.isnan()).sum(), ratio.nansum(), (ratio**2).nansum()])
    torch.distributed.all_reduce(sums)
    count, total, squares = sums.tolist()
    has_tokens_of_earlier_policies = examples.num_stale is not None
    if count < (_MIN_CURRENT_TOKENS if has_tokens_of_earlier_policies else 1):
        return None
    mean = total / count
    std = max(0.0, squares / count - mean**2) ** 0.5
    return {"mean": mean, "std": std} if older else _require_close(mean, std)


def _current_logprobs(examples: Examples, row: int) -> npt.NDArray[np.float32]:
    """Returns the engine's log-probabilities, with NaN for tokens that earlier policies sampled."""
    logprobs = examples.logprobs(row).copy()
    if examples.num_stale is not None:
        logprobs[: examples.num_stale[row]] = np.nan
    return logprobs


def _require_close(mean: float, std: float) -> dict[str, float]:
    """Returns `mean` and `std` as a dict. Raises InfraError if they are too far from 1 and 0."""
    if not (_MIN_MEAN <= mean <= _MAX_MEAN and std <= _MAX_STD):
        raise InfraError(
            "the trainer and vLLM disagree on the probabilities of the sampled tokens (their "
            f"ratio has a mean of {mean:.3f} and a standard deviation of {std:.3f}; expected "
            "about 1 and 0), so nothing was trained; vLLM probably used other weights or sampling "
            "settings, so run `halo-forge doctor --run` with this run's settings"
        )
    return {"mean": mean, "std": std}


class OldLogprobsFromEngines:
    """Takes the old log-probabilities from the engines. It is used if they nearly equal the
    trainer's, as the result of `sampled_ratio` in `ratio` has shown."""

    def __init__(self, examples: Examples, device: torch.device, ratio: dict[str, float]) -> None:
        self._examples = examples
        self._device = device
        self.ratio = ratio

    def of(self, rows: Sequence[int], pool: Pool = per_token) -> tuple[torch.Tensor, float]:
        """Returns the engines' log-probabilities for the tokens of `rows`, and an importance weight
        of 1. The objective's ratio then corrects for the engines too, and is itself truncated."""
        logprobs = np.concatenate([self._examples.logprobs(row) for row in rows])
        return to_device(logprobs, self._device), 1.0


class OldLogprobsFromOnlyStep:
    """Takes the old log-probabilities from the forward pass of a training's only step. The weights
    have not changed at that point, so the old values equal the current ones.

    The trainer can be compared with the engines only after that pass, by calling `compare`. The
    attribute `ratio` is therefore None.
    """

    ratio = None

    def __init__(self, examples: Examples, device: torch.device, older: bool = False) -> None:
        self._examples = examples
        self._device = device
        self._allows_mismatch = older
        self._micro_batches: list[tuple[Sequence[int], torch.Tensor]] = []

    def add(self, rows: Sequence[int], logprobs: torch.Tensor) -> None:
        """Records the trainer's log-probabilities for the rows of a micro-batch."""
        self._micro_batches.append((rows, logprobs))

    def of(self, rows: Sequence[int], pool: Pool = per_token) -> tuple[torch.Tensor, torch.Tensor]:
        """Returns the trainer's log-probabilities for the tokens of `rows`, and the importance
        weights that correct for the engines' values. `rows` must be the rows added last."""
        _, trainer_logprobs = self._micro_batches[-1]
        engine_logprobs = np.concatenate([self._examples.logprobs(row) for row in rows])
        log_ratio = trainer_logprobs - to_device(engine_logprobs, self._device)
        return trainer_logprobs, pool(log_ratio).exp().clamp(max=_MAX_IMPORTANCE_WEIGHT)

    def compare(self) -> dict[str, float] | None:
        """Returns the mean and standard deviation of the trainer's probabilities divided by the
        engines', over all rows that were added. Every rank must call it."""
        return sampled_ratio(
            self._examples, self._micro_batches, self._device, self._allows_mismatch
        )


class StoredOldLogprobs:
    """Stores the trainer's log-probabilities of all tokens with a loss before the first step, as
    the old log-probabilities.

    It takes 8 bytes per token. All workers create it together, each with its share of the rows in
    `logprobs`. The attribute `ratio` is the result of `sampled_ratio`. Raises InfraError if that
    ratio is far from 1, unless `older` is true.
    """

    def __init__(
        self,
        examples: Examples,
        logprobs: Iterable[tuple[Sequence[int], torch.Tensor]],
        device: torch.device,
        older: bool = False,
    ) -> None:
        self._device = device
        # The tokens of all rows are stored in one flat tensor, in which each row begins at this
        # index.
        self._starts = np.concatenate([[0], np.cumsum(examples.num_trained, dtype=np.int64)])
        # Index 0 holds the trainer's log-probabilities, and index 1 holds the engines'.
        both = torch.zeros((2, int(self._starts[-1])), device=device)
        local_rows = []
        for rows, trainer_logprobs in logprobs:
            if rows:
                local_rows.append(rows)
                tokens = self._tokens_of(rows)
                engine_logprobs = np.concatenate([examples.logprobs(row) for row in rows])
                both[0, tokens] = trainer_logprobs
                both[1, tokens] = to_device(engine_logprobs, device)
        # The rows of other workers are 0 here, so the sum gives each worker all rows.
        torch.distributed.all_reduce(both)
        self._logprobs = both[0].clone()  # A view would keep the whole tensor in memory.
        self._log_ratio = both[0] - both[1]
        local_logprobs = ((rows, self._logprobs[self._tokens_of(rows)]) for rows in local_rows)
        self.ratio = sampled_ratio(examples, local_logprobs, device, older)
        if self._log_ratio.isnan().any() and not older:
            raise InfraError(
                "the log-probabilities of some sampled tokens are missing or not finite, so "
                "nothing was trained; to find the cause, run `halo-forge doctor --run` with this "
                "run's settings"
            )

    def of(self, rows: Sequence[int], pool: Pool = per_token) -> tuple[torch.Tensor, torch.Tensor]:
        """Returns the old log-probabilities of the tokens of `rows`, and the importance weights
        that correct for the engines' probabilities. `pool` combines log-ratios as the objective
        does."""
        tokens = self._tokens_of(rows)
        weights = pool(self._log_ratio[tokens]).exp().clamp(max=_MAX_IMPORTANCE_WEIGHT)
        return self._logprobs[tokens], weights

    def _tokens_of(self, rows: Sequence[int]) -> torch.Tensor:
        """Returns the indices of these rows' tokens in the flat tensor."""
        indices = [np.arange(self._starts[row], self._starts[row + 1]) for row in rows]
        return to_device(np.concatenate(indices), self._device)
