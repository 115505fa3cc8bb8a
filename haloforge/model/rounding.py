"""Stochastic rounding to bfloat16 (Gupta et al., arXiv 1502.02551)."""

from functools import cache
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from torch import Tensor

_NOISE_SIZE = 1_000_003  # a prime, so that no two rows of a matrix get the same noise
_DROPPED = 2**16  # bfloat16 is the upper half of a float32


def round_stochastically(exact: "Tensor") -> "Tensor":
    """`exact`, in float32, rounded up or down with probabilities that make it right on average.
    Overwrites `exact`.

    Rounding to the nearest value would undo each change to a bfloat16 weight that is smaller than
    half a step. The noise is always the same, so all engines get the same weights.
    """
    import torch

    for bits in exact.view(torch.int32).view(-1).split(_NOISE_SIZE):
        bits.add_(_noise()[: len(bits)]).bitwise_and_(-_DROPPED)
    return exact.bfloat16()


@cache
def _noise() -> "Tensor":
    import torch

    generator = torch.Generator().manual_seed(0)
    return torch.randint(_DROPPED, (_NOISE_SIZE,), generator=generator, dtype=torch.int32)
