"""Exports a policy as one merged model, and checks that the adapter's update has survived.

The update is the change that an adapter makes to the weights. It can be so small that rounding the
merged weights to bf16 erases part of it. `MIN_KEPT` is the fraction that must survive.
"""

from dataclasses import dataclass
from pathlib import Path
from typing import Literal

from haloforge.model.lora import MIN_KEPT, Update
from haloforge.model.policy import Policy
from haloforge.model.precision import cpu_has_bf16
from haloforge.model.probe import PolicyCheck, Probe
from haloforge.model.scoring import score_tokens
from haloforge.store.layout import POLICY_CHECK


@dataclass(frozen=True)
class Merged:
    """The result of exporting a merged model."""

    dtype: Literal["bf16", "fp32"]
    kept_in_bf16: float
    """The fraction of the adapter's update that survives rounding to bf16."""
    check: PolicyCheck | None
    """The comparison of the merged model's log-probabilities with those that the trainer stored. It
    is None if the adapter has none stored, or if the check was turned off."""

    @property
    def warning(self) -> str | None:
        """A warning for the user if rounding to bf16 loses too much of the update, or else None."""
        if self.kept_in_bf16 >= MIN_KEPT:
            return None
        lost = f"{1 - self.kept_in_bf16:.0%} of this adapter's update"
        if self.dtype == "bf16":
            return f"rounding to bf16 lost {lost}; use --dtype fp32, or use the adapter unmerged"
        return (
            f"the model is in fp32, because rounding to bf16 would lose {lost}: load it in float32 "
            "too, or use the adapter unmerged"
        )


def export_merged(
    policy: Policy, folder: Path, dtype: Literal["auto", "bf16", "fp32"], check: bool
) -> Merged:
    """Writes `policy` as one merged model, and compares that model with the adapter's probe.

    The probe holds the trainer's log-probabilities on a fixed text. With the dtype `auto`, the
    model is in bf16, unless that would lose more than a tenth of the update.

    Raises InputError if the policy cannot be merged, and InfraError if the check fails.
    """
    kept_in_bf16 = Update.of(policy.base.path, policy.require_mergeable()).kept("bfloat16")
    if dtype == "auto":
        dtype = "bf16" if kept_in_bf16 >= MIN_KEPT else "fp32"
    probe = policy.probe if check else None
    policy.merge_into(folder, dtype)
    if probe is None:
        return Merged(dtype, kept_in_bf16, None)
    result = _check(folder, probe, in_bf16=dtype == "bf16")
    # A user who chose bf16 although it loses part of the update gets a warning instead of an error.
    if dtype == "fp32" or kept_in_bf16 >= MIN_KEPT:
        # This raises InfraError if the check failed. The arguments are for its message.
        result.require(f"merged into its base, the adapter {policy.name}", "--no-check")
    (folder / POLICY_CHECK).write_text(result.model_dump_json(indent=2) + "\n")
    return Merged(dtype, kept_in_bf16, result)


def _check(folder: Path, probe: Probe, in_bf16: bool) -> PolicyCheck:
    """Loads the merged model on the CPU, and compares its log-probabilities with the probe's."""
    import torch
    from transformers import AutoModelForCausalLM

    compute_dtype = torch.bfloat16 if in_bf16 and cpu_has_bf16() else torch.float32
    model = AutoModelForCausalLM.from_pretrained(folder, dtype=compute_dtype).eval()
    return probe.check(score_tokens(model, probe.token_ids), "bfloat16" if in_bf16 else "float32")
