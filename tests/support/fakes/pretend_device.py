"""A device that computes on the CPU, but has CUDA's rules about where tensors must be.

torch accepts the device `cpu:1` and ignores its index. Here the storages that were sent to it are
remembered, and so are the results of operations on them.
"""

from contextlib import ExitStack, contextmanager
from unittest.mock import patch
from weakref import WeakSet

import torch
from torch import Tensor
from torch.overrides import TorchFunctionMode
from torch.utils._python_dispatch import TorchDispatchMode
from torch.utils._pytree import tree_leaves

GPU, HOST = torch.device("cpu", 1), torch.device("cpu")
_on_gpu = WeakSet()


class WrongDevice(BaseException):
    """It is no `Exception`, so that the code under test cannot catch it."""


def device_of(tensor):
    return GPU if tensor.untyped_storage() in _on_gpu else HOST


def tensors_in(*values):
    return [each for each in tree_leaves(values) if isinstance(each, Tensor)]


class Kernels(TorchDispatchMode):
    """Checks the operands of each kernel, and places its results. `requested` is the device that
    the Python call named, and `implied` that of its arguments."""

    requested, implied = None, HOST

    def __torch_dispatch__(self, kernel, types, args=(), kwargs=None):
        name, operands = kernel.overloadpacket.__name__.strip("_"), tensors_in(args, kwargs)
        if name in ("copy", "foreach_copy", "set", "barrier"):  # these may cross devices
            return kernel(*args, **(kwargs or {}))
        if name in ("index", "index_put", "index_put_impl") and device_of(args[0]) == GPU:
            operands = tensors_in(args[0], args[2:])  # CUDA takes indices from the host
        devices = {device_of(each) for each in operands}
        if kernel.namespace == "c10d" and HOST in devices:
            raise WrongDevice(f"{kernel}: NCCL needs all tensors on the GPU")
        if GPU in devices and any(each.dim() and device_of(each) == HOST for each in operands):
            raise WrongDevice(f"{kernel}: some operands are on the GPU and others on the host")
        result = kernel(*args, **(kwargs or {}))
        if GPU in ({self.requested} if self.requested else devices or {self.implied}):
            _on_gpu.update(each.untyped_storage() for each in tensors_in(result))
        return result


class Calls(TorchFunctionMode):
    """Reads the devices that Python code names, which no kernel gets to see."""

    def __init__(self, kernels):
        super().__init__()
        self._kernels = kernels

    def __torch_function__(self, function, types, args=(), kwargs=None):
        kwargs, kernels = dict(kwargs or {}), self._kernels
        implied = GPU if GPU in map(device_of, tensors_in(args, kwargs)) else HOST
        if implied == GPU and function == Tensor.device.__get__:
            return GPU
        if implied == GPU and function in (Tensor.numpy, Tensor.__array__):
            raise WrongDevice("NumPy cannot read a tensor on the GPU")
        requested = kwargs.get("device") and torch.device(kwargs["device"])
        if function in (Tensor.to, Tensor.cpu):
            tensor, *target = args if function is Tensor.to else (args[0], HOST)
            copy = kwargs.pop("copy", False)
            requested, dtype, *_ = torch._C._nn._parse_to(*target, **kwargs)
            requested = next(map(device_of, tensors_in(target)), requested)
            function, args = Tensor.to, (tensor, requested and requested.type, dtype)
            kwargs = {"copy": copy or requested not in (None, device_of(tensor))}
        elif requested == GPU:
            kwargs["device"] = HOST
        outer = kernels.requested, kernels.implied
        kernels.requested, kernels.implied = requested, implied
        try:
            return function(*args, **kwargs)
        finally:
            kernels.requested, kernels.implied = outer


@contextmanager
def pretend_device():
    """In this block DeepSpeed trains on `GPU`, and a misplaced tensor raises `WrongDevice`."""
    from deepspeed.accelerator import get_accelerator

    with ExitStack() as stack:
        for owner, name, function in (
            (get_accelerator(), "device_name", lambda n=None: str(HOST if n is None else GPU)),
            (get_accelerator(), "current_device_name", lambda: str(GPU)),
            (torch.distributed.distributed_c10d, "_get_object_coll_device", lambda *_: str(GPU)),
        ):
            stack.enter_context(patch.object(owner, name, function))
        # Checkpointing compares devices in the backward pass too, in which `Calls` is not active.
        checks = torch.utils.checkpoint._allowed_determinism_checks_to_fns
        stack.enter_context(patch.dict(checks, default=lambda x: (x.shape, x.dtype, device_of(x))))
        stack.enter_context(Calls(stack.enter_context(Kernels())))
        yield
