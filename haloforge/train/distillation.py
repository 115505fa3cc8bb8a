"""The teacher of on-policy distillation, and the policy's divergence from it."""

from pathlib import Path
from typing import Any

import torch
from peft import PeftModel
from torch.utils.checkpoint import checkpoint
from transformers import AutoModelForCausalLM

from haloforge.train.settings import TrainSettings

_CHUNK_LOGITS = 2**25  # in fp32 at a time, which takes some hundred MB with the gradients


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

    def of_chunk(own: torch.Tensor, other: torch.Tensor) -> torch.Tensor:
        s, t = ((each[:, :size].float() / temperature).log_softmax(-1) for each in (own, other))
        return (s.exp() * (s - t)).sum(-1)

    rows = max(1, _CHUNK_LOGITS // size)
    chunks = zip(student.split(rows), teacher.split(rows), strict=True)
    return torch.cat([checkpoint(of_chunk, *chunk, use_reentrant=False) for chunk in chunks])
