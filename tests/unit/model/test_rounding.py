"""Stochastic rounding keeps changes that are far smaller than a step of bfloat16."""

import pytest
import torch

from haloforge.model.rounding import round_stochastically


@pytest.fixture
def weights():
    return (0.1 * torch.randn(1500, 1500, generator=torch.Generator().manual_seed(1))).bfloat16()


def test_a_small_change_is_kept_on_average(weights):
    change = 1e-5 * torch.randn(weights.shape, generator=torch.Generator().manual_seed(2))

    def kept(rounded):
        return float(((rounded.float() - weights) * change).sum() / change.square().sum())

    assert kept((weights + change).bfloat16()) < 0.1
    assert kept(round_stochastically(weights + change)) == pytest.approx(1, abs=0.02)


def test_each_value_goes_to_a_neighbour_and_always_the_same(weights):
    exact = weights.float() * 1.003
    rounded = round_stochastically(exact.clone())
    assert ((rounded.float() - exact).abs() <= exact.abs() * 2**-7).all()
    assert torch.equal(rounded, round_stochastically(exact.clone()))
    assert torch.equal(round_stochastically(weights.float()), weights)
