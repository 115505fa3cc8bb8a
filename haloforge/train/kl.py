"""The KL penalty towards the policy from which training started.

Both policies have the same base model, so no second model is loaded.
"""

from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import numpy as np
import torch
from peft import load_peft_weights, set_peft_model_state_dict
from torch import Tensor

from haloforge.train.examples import Examples
from haloforge.train.transfer import to_device


class KlPenalty:
    """A penalty for the KL divergence from the starting policy, which is the "reference model" of
    other trainers.

    It is Schulman's k3 estimate, `exp(d) - 1 - d`, where `d` is a token's starting log-probability
    minus its current one. As in TRL, it is multiplied by the probability ratio. All workers create
    it together. Each worker passes the starting policy's `logprobs` for its share of the rows.
    """

    def __init__(
        self,
        coefficient: float,
        examples: Examples,
        logprobs: Iterable[tuple[Sequence[int], Tensor]],
        device: torch.device,
    ) -> None:
        self._coefficient = coefficient
        # The starting log-probabilities of all tokens with a loss are stored in one flat tensor.
        self._row_starts = np.concatenate([[0], np.cumsum(examples.num_trained, dtype=np.int64)])
        self._logprobs = torch.zeros(int(self._row_starts[-1]), device=device)
        for rows, values in logprobs:
            if rows:
                self._logprobs[self._tokens_of(rows)] = values
        # The rows of other workers are 0 here, so the sum gives each worker all rows.
        torch.distributed.all_reduce(self._logprobs)
        self._total = torch.zeros((), dtype=torch.float64, device=device)

    def loss(self, rows: Sequence[int], logprobs: Tensor, ratio: Tensor) -> Tensor:
        """Returns the penalty for each trained token of `rows`, given their current `logprobs`.
        `ratio` is each token's current probability divided by its probability before the update."""
        difference = self._logprobs[self._tokens_of(rows)] - logprobs
        estimate = (difference.expm1() - difference) * ratio
        self._total += estimate.detach().sum()
        return self._coefficient * estimate

    def take_total(self) -> float:
        """Returns the sum of this worker's KL estimates since the last call, in nats."""
        total = float(self._total)
        self._total.zero_()
        return total

    def _tokens_of(self, rows: Sequence[int]) -> Tensor:
        """Returns the indices of these rows' tokens in the flat tensor."""
        indices = [np.arange(self._row_starts[row], self._row_starts[row + 1]) for row in rows]
        return to_device(np.concatenate(indices), self._logprobs.device)


@contextmanager
def with_adapter(model: Any, adapter: Path | None) -> Iterator[None]:
    """Makes a PEFT model use the weights of `adapter` in this context, or no adapter if it is None.
    The optimizer is not changed. Every rank must enter the context."""
    if adapter is None:
        with model.disable_adapter():
            yield
        return
    from haloforge.train.deepspeed_import import deepspeed

    trained = [weight for weight in model.parameters() if weight.requires_grad]
    with torch.no_grad(), deepspeed.zero.GatheredParameters(trained, modifier_rank=0):
        current = [weight.to("cpu", copy=True) for weight in trained]
        set_peft_model_state_dict(model, load_peft_weights(str(adapter), device="cpu"))
    yield
    with torch.no_grad(), deepspeed.zero.GatheredParameters(trained, modifier_rank=0):
        for weight, values in zip(trained, current, strict=True):
            weight.copy_(values)
