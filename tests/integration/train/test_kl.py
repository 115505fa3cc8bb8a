"""The KL penalty measures the distance from the starting adapter, and leaves the weights alone."""

import numpy as np
import pytest

from haloforge.model.policy import resolve_policy
from haloforge.model.scoring import score_tokens
from haloforge.train.model import load_policy
from haloforge.train.objectives import Dapo
from haloforge.train.record import TokenRecord
from haloforge.train.settings import TrainSettings
from tests.support.builders.adapters import random_adapter
from tests.support.trained import assert_same, weights
from tests.support.training import train

pytestmark = [pytest.mark.ray, pytest.mark.usefixtures("shared_ray")]
ROWS = [[*range(5, 25), *range(50 + n, 200 + 9 * n)] for n in range(3)]


@pytest.mark.parametrize("stage, from_adapter", [(0, False), (2, True), (3, True)])
def test_the_divergence_is_that_of_two_separate_models(tiny_model, tmp_path, stage, from_adapter):
    settings = TrainSettings(
        epochs=1, dtype="fp32", learning_rate=1e-7, zero_stage=stage, workers=2 if stage else 1
    )
    current, start = (random_adapter(tiny_model, tmp_path / str(n), n, std=0.05) for n in (1, 2))
    start = start if from_adapter else None
    models = [load_policy(tiny_model, each, settings).eval() for each in (current, start)]
    now, before = ([score_tokens(model, row)[19:] for row in ROWS] for model in models)
    records = [
        TokenRecord(row, [False] * 20 + [True] * len(logprobs), logprobs, weight=0.0)
        for row, logprobs in zip(ROWS, now, strict=True)
    ]
    objective = Dapo()
    objective.kl_coef, objective.start = 0.5, resolve_policy(str(start or tiny_model))
    result = train(
        records, tiny_model, current, tmp_path / "out", settings, 0.5, 1, objective=objective
    )
    difference = np.concatenate(before) - np.concatenate(now)
    assert result.kl == pytest.approx((np.expm1(difference) - difference).mean(), rel=1e-3)
    assert result.loss_first == pytest.approx(0.5 * result.kl, rel=1e-3) and result.grad_norm > 0
    assert_same(weights(result.path), weights(current), 1e-6)
