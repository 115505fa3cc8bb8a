"""The estimate of memory against real passes of a few layers. Full models are integration tests."""

import pytest
from transformers import AutoConfig

from haloforge.plan.shape import shipped
from haloforge.train.estimate import trainer_memory
from haloforge.train.model import model_size
from haloforge.train.settings import TrainSettings
from tests.support.peak_memory import peak_bytes


def qwen3(**changes):
    values = shipped()["Qwen/Qwen3-4B-Instruct-2507"] | {"num_hidden_layers": 2}
    return AutoConfig.for_model(**values | changes)


@pytest.mark.parametrize(
    "given", [{}, {"lora": {"dropout": 0}, "dtype": "fp32"}, {"gradient_checkpointing": True}]
)
def test_activations_and_logits_are_the_peak_of_a_pass(given):
    settings = TrainSettings(**given)
    size = model_size(qwen3(), None, settings)._replace(attends_in_blocks=False)  # as in this pass
    items = trainer_memory(size, settings, 1, 4096, 4096, 4096)
    peak = peak_bytes(qwen3(), settings, [[2048, 2048]])
    assert items["activations"] + items["logits"] == pytest.approx(peak, rel=0.05)


def test_memory_does_not_grow_with_the_vocabulary():
    small, large = (
        peak_bytes(config, TrainSettings(), [[4096]], teacher_config=config)
        for config in (qwen3(vocab_size=32_000), qwen3(vocab_size=256_000))
    )
    assert large == pytest.approx(small, rel=0.02)
