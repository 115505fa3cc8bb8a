"""Checks that a loaded policy is the one that was trained.

Training stores the log-probabilities that the trainer computes on a short fixed text, called the
probe. Any code that loads the policy computes them again, and `Probe.check` compares the two.

The "update" is the change in log-probabilities that training has caused. The check has one of five
statuses:

- `ok`: the loaded policy reproduces the update.
- `too_small`: the update cannot be told from rounding, which is not a failure.
- `no_effect`: the loaded policy behaves like the base model.
- `stale`: it behaves as it did before its most recent training.
- `wrong`: it matches none of these models.
"""

from collections.abc import Sequence
from pathlib import Path
from typing import Literal

import numpy as np
import numpy.typing as npt
from pydantic import BaseModel, ConfigDict, ValidationError, model_validator

from haloforge.errors import InfraError, InputError
from haloforge.files.jsonl import first_fault
from haloforge.schema import Row
from haloforge.store.layout import POLICY_CHECK, PROBE
from haloforge.store.run import write_atomic

# The next two limits apply to the root mean square of differences between log-probabilities, in
# multiples of the rounding error. A difference above `_VISIBLE` can be told from rounding, and an
# error up to `_TOLERATED` is accepted. tests/perf/policy_check.py measures the margins.
_VISIBLE = 3.0
_TOLERATED = 5.0
# An error up to this fraction of the update is accepted too, because merging an adapter into the
# base weights may round away a tenth of the update.
_TOLERATED_OF_UPDATE = 0.35
# The check fails if the loaded policy reproduces less than this fraction of the update.
_MIN_FRACTION = 0.25
# Reproducing less than this fraction of the update is reported, but is not an error. An adapter
# that was trained in fp32 loses part of a small update in bf16 even if it is not merged, because
# its output is added to rounded activations.
_FULL_FRACTION = 0.8
# The ratio of bf16's rounding error to fp16's, as fp16 has three more mantissa bits.
# The same holds for TF32, which GPU kernels use for fp32.
_FINER_THAN_BF16 = 8
# This is the smallest rounding error that is assumed in fp32, in nats. For SmolLM2 on a CPU, vLLM
# and the trainer differ by 1e-5.
_FP32_ROUNDING = 5e-4

Vector = npt.NDArray[np.float64]


class PolicyCheck(Row):
    """The result of comparing a loaded policy with its probe.

    `fraction` is the part of the trained update that the loaded policy reproduces, or None if the
    update is too small to tell from rounding. The other numbers are root mean squares over the
    probe's tokens, in nats: `update` is the distance between the trained policy and its base,
    `error` the distance between the loaded and the trained policy, and `rounding` the distance that
    rounding alone causes.
    """

    status: Literal["ok", "too_small", "no_effect", "stale", "wrong"]
    fraction: float | None
    update: float
    error: float
    rounding: float

    @property
    def failed(self) -> bool:
        return self.status not in ("ok", "too_small")

    def __str__(self) -> str:
        if self.status == "too_small":
            return (
                f"the update is too small to tell from rounding ({self.update:.2g} nats per token; "
                f"rounding causes {self.rounding:.2g})"
            )
        if self.status == "stale":
            return "the weights are still those from before the last training"
        if self.status == "wrong":
            return (
                f"the log-probabilities differ from the trainer's by {self.error:.2g} nats per "
                f"token (training changed them by {self.update:.2g}; rounding causes "
                f"{self.rounding:.2g})"
            )
        reproduced = f"{self.fraction:.1%} of the trained update is reproduced"
        if self.status == "no_effect":
            return (
                f"only {self.fraction:.1%} of the change that training made to the "
                "log-probabilities remains after loading"
            )
        if self.fraction is not None and self.fraction < _FULL_FRACTION:
            return f"only {reproduced}; compute in float32 to avoid losing the rest to rounding"
        return reproduced

    def require(self, subject: str, switch: str) -> None:
        """Raises InfraError if the check failed. In the message, `subject` names what was loaded,
        and `switch` is the option that turns the check off."""
        if self.failed:
            effect = "no effect" if self.status == "no_effect" else "the wrong effect"
            raise InfraError(
                f"{subject} has {effect}: {self}. The loaded weights behave differently than in "
                "training, so check that their files are complete and belong to this base model, "
                f"or use {switch} to skip this check"
            )


class Probe(BaseModel):
    """A short fixed text, with the trainer's log-probabilities of its tokens. Each list of
    log-probabilities is in nats, and covers all tokens except the first."""

    model_config = ConfigDict(extra="ignore", frozen=True, allow_inf_nan=False)

    token_ids: list[int]
    base: list[float]
    """The log-probabilities of the base model without the adapter. If all weights were trained,
    they are those from before the most recent training."""
    start: list[float]
    """The log-probabilities before the most recent training."""
    trained: list[float]
    """The log-probabilities after the most recent training."""
    perturbed: list[float]
    """The trained policy's log-probabilities with errors the size of bf16 rounding added in every
    layer. They show how sensitive this model is to rounding."""
    in_fp32: bool
    """Whether the trainer computed in fp32, so that its results have no bf16 rounding errors."""

    @model_validator(mode="after")
    def _aligned(self) -> "Probe":
        lengths = {len(each) for each in (self.base, self.start, self.trained, self.perturbed)}
        if lengths != {len(self.token_ids) - 1} or not self.base:
            raise ValueError("expected one log-probability for each token except the first")
        return self

    def check(self, logprobs: Sequence[float], dtype: str, merged: bool = True) -> PolicyCheck:
        """Compares a loaded policy's `logprobs` with the trainer's. They were computed in `dtype`,
        for the whole probe or for its first tokens.

        The check asks two questions. Are the `logprobs` close to `trained`, allowing for rounding?
        And how far have they moved from `base` towards `trained`, as a fraction of that distance?

        If the adapter is not `merged` and both sides compute in bf16, they must agree up to
        rounding, however large the update has grown.
        """
        stored = (self.base, self.start, self.trained, self.perturbed)
        base, start, trained, perturbed = (np.array(each[: len(logprobs)]) for each in stored)
        # Broken weights give NaN, which would pass every comparison below.
        loaded = np.nan_to_num(np.array(logprobs), nan=-1e4, neginf=-1e4, posinf=1e4)
        rounding = self._estimated_rounding(_rms(perturbed - trained), dtype)
        update = _rms(trained - base)
        error = _rms(loaded - trained)
        # `tolerance` is the largest distance at which two sets of log-probabilities still match.
        tolerance = _TOLERATED * rounding
        rounds_like_trainer = not merged and not self.in_fp32 and dtype == "bfloat16"
        if not rounds_like_trainer:
            tolerance = max(tolerance, _TOLERATED_OF_UPDATE * update)
        if self.in_fp32 and dtype == "float32":
            # The estimate assumes that a GPU computes fp32 in the coarser TF32. True fp32 rounds
            # far less, and the estimate would then hide a small update. The loaded policy should be
            # `base`, `start` or `trained`, so its distance to the nearest shows the real rounding.
            nearest = min(_rms(loaded - each) for each in (base, start, trained))
            rounding = min(rounding, max(_VISIBLE * nearest, _FP32_ROUNDING))
        fraction = _reproduced_fraction(loaded, base, trained, rounding)
        fraction_of_last_training = _reproduced_fraction(loaded, start, trained, rounding)

        status: Literal["ok", "too_small", "no_effect", "stale", "wrong"]
        # The loaded policy may match the base model, the policy before its last training, or
        # neither of them.
        if _lacks_update(fraction) and _rms(loaded - base) <= tolerance:
            status = "no_effect"
        elif _lacks_update(fraction_of_last_training) and _rms(loaded - start) <= tolerance:
            status = "stale"
        elif _lacks_update(fraction) or error > tolerance:
            status = "wrong"
        else:
            status = "too_small" if fraction is None else "ok"
        return PolicyCheck(
            status=status,
            fraction=None if fraction is None else round(fraction, 4),
            update=round(update, 5),
            error=round(error, 5),
            rounding=round(rounding, 5),
        )

    def _estimated_rounding(self, perturbation: float, dtype: str) -> float:
        """Returns the rounding error to expect from a policy that is loaded in `dtype`.
        `perturbation` is the distance between `perturbed` and `trained`."""
        if not self.in_fp32:
            # `perturbed` and `trained` both contain the trainer's rounding errors besides the added
            # errors. Independent errors add in squares, hence the square root of 2.
            return float(perturbation / 2**0.5)
        if dtype != "bfloat16":
            return perturbation / _FINER_THAN_BF16
        return perturbation


def _rms(values: Vector) -> float:
    return float(np.sqrt(np.mean(values**2)))


def _reproduced_fraction(
    loaded: Vector, before: Vector, after: Vector, rounding: float
) -> float | None:
    """Returns the least-squares position of `loaded` on the line from `before` (0) to `after` (1).
    Returns None if rounding could explain the difference between `before` and `after`."""
    change = after - before
    if _rms(change) <= _VISIBLE * rounding:
        return None
    return float((loaded - before) @ change / (change @ change))


def _lacks_update(fraction: float | None) -> bool:
    """Returns whether the update is large enough to see, but too little of it is reproduced."""
    return fraction is not None and fraction < _MIN_FRACTION


def read_probe(folder: Path) -> Probe | None:
    """Returns the probe in the folder of an adapter or model, or None if there is none. Raises
    InputError if the file is invalid."""
    path = folder / PROBE
    try:
        return Probe.model_validate_json(path.read_bytes())
    except FileNotFoundError:
        return None
    except ValidationError as error:
        raise InputError(
            f"{path}: this file is used to check that the weights load correctly, but it is "
            f"damaged ({first_fault(error)}); delete it to load the model without that check"
        ) from None


def store_check(folder: Path, check: PolicyCheck) -> None:
    """Records the result of a policy check in a folder of samples."""
    write_atomic(folder / POLICY_CHECK, check.model_dump_json(indent=2) + "\n")


def stored_check(folder: Path) -> PolicyCheck | None:
    """Returns the policy check that is recorded in `folder`, or None if it is missing or
    invalid."""
    try:
        return PolicyCheck.model_validate_json((folder / POLICY_CHECK).read_bytes())
    except (FileNotFoundError, ValidationError):
        return None
