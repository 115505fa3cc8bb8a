"""Checks that a loaded policy is the one that was trained.

Training stores the log-probabilities that the trainer computes on a short fixed text, the probe.
Whatever loads the policy computes them again, and `Probe.check` compares the two.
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

# Limits on the root mean square of differences between log-probabilities, in multiples of the
# rounding error. tests/perf/policy_check.py measures the margins.
_VISIBLE = 3.0
_TOLERATED = 5.0
_TOLERATED_OF_UPDATE = 0.35  # a merge may round away a tenth of the update
# An adapter that was trained in fp32 loses part of a small update in bf16 even if it is not merged,
# as its output is added to rounded activations. That is reported, but is no error.
_MIN_FRACTION, _FULL_FRACTION = 0.25, 0.8
_FINER_THAN_BF16 = 8  # fp16 has three more bits, and so has TF32, which GPU kernels use for fp32
_FP32_ROUNDING = 5e-4  # nats; vLLM and the trainer differ by 1e-5 for SmolLM2 on a CPU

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
            return "the weights are still those from before its last training"
        if self.status == "wrong":
            return (
                f"the log-probabilities are {self.error:.2g} nats per token from the trainer's "
                f"(the update is {self.update:.2g}; rounding causes {self.rounding:.2g})"
            )
        found = f"{self.fraction:.1%} of the trained update is reproduced"
        if self.status == "no_effect":
            return f"only {found}"
        if self.fraction is not None and self.fraction < _FULL_FRACTION:
            return f"only {found}; computing in float32 loses none of it to rounding"
        return found

    def require(self, subject: str, switch: str) -> None:
        """Raises InfraError if the check failed. `subject` says what was loaded, and `switch` how
        to turn the check off."""
        if self.failed:
            effect = "no effect" if self.status == "no_effect" else "the wrong effect"
            raise InfraError(f"{subject} has {effect}: {self}; {switch} skips this check")


class Probe(BaseModel):
    """The trainer's log-probabilities of all `token_ids` but the first, in nats.

    `base` is without the adapter, `start` before the last training and `trained` after it. If all
    weights were trained, `base` equals `start`. `perturbed` is `trained` with errors of the size of
    bf16's rounding in every layer, which shows how sensitive this model is to rounding. `in_fp32`
    says that the trainer's own results had no such errors.
    """

    model_config = ConfigDict(extra="ignore", frozen=True, allow_inf_nan=False)

    token_ids: list[int]
    base: list[float]
    start: list[float]
    trained: list[float]
    perturbed: list[float]
    in_fp32: bool

    @model_validator(mode="after")
    def _aligned(self) -> "Probe":
        lengths = {len(each) for each in (self.base, self.start, self.trained, self.perturbed)}
        if lengths != {len(self.token_ids) - 1} or not self.base:
            raise ValueError("expected one log-probability for each token but the first")
        return self

    def check(self, logprobs: Sequence[float], dtype: str, merged: bool = True) -> PolicyCheck:
        """Compares `logprobs`, which a loaded policy computed in `dtype` for the probe or for its
        first tokens, with those of the trainer. An adapter that is not `merged` must match a
        trainer in bf16 up to rounding, however large its update has grown."""
        stored = (self.base, self.start, self.trained, self.perturbed)
        base, start, trained, perturbed = (np.array(each[: len(logprobs)]) for each in stored)
        # Broken weights give NaN, which would pass every comparison below.
        loaded = np.nan_to_num(np.array(logprobs), nan=-1e4, neginf=-1e4, posinf=1e4)
        rounding = _rms(perturbed - trained)
        if not self.in_fp32:
            rounding /= 2**0.5  # the trainer's own errors are in both, besides the added ones
        elif dtype != "bfloat16":
            rounding /= _FINER_THAN_BF16
        update, error = _rms(trained - base), _rms(loaded - trained)
        tolerance = _TOLERATED * rounding
        if merged or self.in_fp32 or dtype != "bfloat16":
            tolerance = max(tolerance, _TOLERATED_OF_UPDATE * update)
        if self.in_fp32 and dtype == "float32":
            # Without TF32 one of the three matches far better, which shows the real rounding error.
            nearest = min(_rms(loaded - each) for each in (base, start, trained))
            rounding = min(rounding, max(_VISIBLE * nearest, _FP32_ROUNDING))
        fraction = _fraction(loaded, base, trained, rounding)
        of_last_training = _fraction(loaded, start, trained, rounding)

        status: Literal["ok", "too_small", "no_effect", "stale", "wrong"]
        if _lacks(fraction) and _rms(loaded - base) <= tolerance:
            status = "no_effect"
        elif _lacks(of_last_training) and _rms(loaded - start) <= tolerance:
            status = "stale"
        elif _lacks(fraction) or error > tolerance:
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


def _rms(values: Vector) -> float:
    return float(np.sqrt(np.mean(values**2)))


def _fraction(loaded: Vector, before: Vector, after: Vector, rounding: float) -> float | None:
    """How far `loaded` is on the way from `before` (0) to `after` (1), by least squares. Returns
    None if rounding could explain the difference between those two."""
    change = after - before
    if _rms(change) <= _VISIBLE * rounding:
        return None
    return float((loaded - before) @ change / (change @ change))


def _lacks(fraction: float | None) -> bool:
    return fraction is not None and fraction < _MIN_FRACTION


def read_probe(folder: Path) -> Probe | None:
    """The probe in the folder of an adapter or a model, or None if it has none. Raises InputError
    if the file is invalid."""
    path = folder / PROBE
    try:
        return Probe.model_validate_json(path.read_bytes())
    except FileNotFoundError:
        return None
    except ValidationError as error:
        raise InputError(f"{path}: {first_fault(error)}; delete it to skip the check") from None


def store_check(folder: Path, check: PolicyCheck) -> None:
    """Records `check` in a folder of samples."""
    write_atomic(folder / POLICY_CHECK, check.model_dump_json(indent=2) + "\n")


def stored_check(folder: Path) -> PolicyCheck | None:
    """The check that is recorded in `folder`, or None if there is no readable one."""
    try:
        return PolicyCheck.model_validate_json((folder / POLICY_CHECK).read_bytes())
    except (FileNotFoundError, ValidationError):
        return None
