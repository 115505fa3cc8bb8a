"""Copies arrays to the trainer's device without making the host wait."""

from typing import Any

import numpy.typing as npt
import torch


def to_device(array: npt.NDArray[Any], device: torch.device) -> torch.Tensor:
    """Returns `array` as a tensor on `device`.

    An ordinary copy to a GPU first waits for all queued kernels, and the GPU then idles until the
    host has queued more. A copy from pinned memory is only queued.
    """
    tensor = torch.from_numpy(array)
    if device.type == "cuda":
        tensor = tensor.pin_memory()
    return tensor.to(device, non_blocking=True)
