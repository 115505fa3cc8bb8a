"""What a training has left: its losses and its adapter."""

import ray

from tests.support.observing import lines_of
from tests.support.processes import wait_until

ROUNDING = 0.05
"""Of a step: how far weights may be apart that were trained in another order. Adam's first steps
have the size of the rate, whatever the gradient's; where that is next to nothing, rounding decides
its sign."""


def losses(folder):
    """The loss of every step; steps are told once each, in order."""
    lines = lines_of(folder / "metrics.jsonl")
    assert [line["step"] for line in lines] == list(range(1, len(lines) + 1))
    return [line["loss"] for line in lines]


def weights(adapter):
    from safetensors.torch import load_file

    return load_file(adapter / "adapter_model.safetensors")


def assert_same(found, expected, most):
    """The same weights, but for differences below `most`."""
    assert found.keys() == expected.keys()
    for name, tensor in expected.items():
        assert found[name].shape == tensor.shape
        assert (found[name] - tensor).abs().max() < most, name


def wait_for_free_cpus():
    """A run that failed must leave nothing booked of the two CPUs."""
    free = wait_until(lambda: ray.available_resources().get("CPU") == 2, 30)
    assert free, ray.available_resources()
