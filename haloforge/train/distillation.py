"""The teacher of on-policy distillation, and the policy's divergence from it."""

from pathlib import Path
from typing import Any

import torch
from peft import PeftModel
from transformers import AutoModelForCausalLM

from haloforge.train.settings import TrainSettings


def load_teacher(
    base: Path, adapter: Path | None, settings: TrainSettings, device: torch.device
) -> Any:
    """The frozen teacher on `device`, in the trainer's dtype. Every worker holds all of it."""
    dtype = torch.bfloat16 if settings.dtype == "bf16" else torch.float32
    model = AutoModelForCausalLM.from_pretrained(base, dtype=dtype).to(device)
    if adapter is not None:  # not merged, since that would round part of it away
        model = PeftModel.from_pretrained(model, adapter, torch_device=str(device))
    return model.requires_grad_(False).eval()


def reverse_kl(student: torch.Tensor, teacher: torch.Tensor, temperature: float) -> torch.Tensor:
    """KL(student || teacher) in nats, [N], from logits [N, vocabulary].

    Models of one family pad their vocabulary to different sizes, so only the common part counts.
    """
    size = min(student.shape[-1], teacher.shape[-1])
    s, t = ((each[:, :size].float() / temperature).log_softmax(-1) for each in (student, teacher))
    return (s.exp() * (s - t)).sum(-1)
