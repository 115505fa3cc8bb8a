"""Under ZeRO 3, ranks with unequally many chunks of logits train as a single worker does."""

import json
import shutil

import pytest
import torch
from transformers import AutoConfig, AutoModelForCausalLM

from haloforge.train.output_layer import chunk_tokens
from haloforge.train.record import TokenRecord
from haloforge.train.settings import TrainSettings
from tests.support.training import train

pytestmark = [pytest.mark.ray, pytest.mark.usefixtures("shared_ray")]
VOCABULARY = 2**18
LONG = 2 * chunk_tokens(VOCABULARY) + 9
# In the first step one rank has three chunks and the other one. In the second, that one is idle.
RECORDS = [
    TokenRecord([*range(length)], [False] + [True] * (length - 1), batch=step)
    for step, length in ((0, LONG), (0, 20), (1, LONG), (2, 20))
]


@pytest.mark.parametrize(
    "given",
    [{"lora": {"target_modules": ["v_proj", "lm_head"], "dropout": 0}}, {"use_lora": False}],
    ids=["adapted output layer", "all weights, tied"],
)
def test_losses_and_gradient_norms_agree(given, tiny_model, tmp_path):
    base = shutil.copytree(tiny_model, tmp_path / "base")
    changes = {"vocab_size": VOCABULARY, "tie_word_embeddings": "use_lora" in given}
    torch.manual_seed(0)
    AutoModelForCausalLM.from_config(AutoConfig.from_pretrained(base, **changes)).save_pretrained(
        base
    )
    found = []
    for workers, stage in ((1, 0), (2, 3)):
        settings = TrainSettings(epochs=1, dtype="fp32", workers=workers, zero_stage=stage, **given)
        train(RECORDS, base, None, tmp_path / str(stage), settings, 0.5, 1)
        steps = map(json.loads, (tmp_path / str(stage) / "metrics.jsonl").read_text().splitlines())
        found.append([step[name] for step in steps for name in ("loss", "grad_norm")])
    assert len(found[0]) == 6 and found[1] == pytest.approx(found[0], rel=1e-4)
