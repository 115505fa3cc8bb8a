"""The estimate of a trainer's memory agrees with real passes of models at their full size."""

import pytest
from transformers import AutoConfig

from haloforge.plan.shape import shipped
from haloforge.train.activations import pass_memory
from haloforge.train.model import model_size
from haloforge.train.settings import TrainSettings
from tests.support.peak_memory import peak_bytes

SMALL, DEFAULT, LARGE = (shipped()[f"Qwen/Qwen2.5-Coder-{size}B"] for size in (0.5, 7, 32))
QWEN3 = shipped()["Qwen/Qwen3-4B-Instruct-2507"]
GEMMA = {"model_type": "gemma3_text", "final_logit_softcapping": 30.0}
KEEP, RECOMPUTE = ({"gradient_checkpointing": each} for each in (False, True))
RECIPE = {"lora": {"rank": 32}}
CASES = {
    "0.5B": (SMALL, KEEP, [[1024, 1024]] * 2, None),
    "0.5B, dropout": (SMALL, KEEP | {"lora": {"dropout": 0.05}}, [[1024, 1024]] * 2, None),
    "0.5B, checkpointed": (SMALL, RECOMPUTE, [[2048, 2048]], None),
    "0.5B, fp32": (SMALL, KEEP | {"dtype": "fp32"}, [[1024, 1024]], None),
    "0.5B, all weights": (SMALL, RECOMPUTE | {"use_lora": False}, [[2048, 2048]] * 2, None),
    "0.5B, distilled": (SMALL, RECOMPUTE | RECIPE, [[2048, 2048]], DEFAULT),
    "0.5B, distilled, long": (SMALL, RECOMPUTE | RECIPE, [[32768]], DEFAULT),
    "7B on 24 GB": (DEFAULT, RECOMPUTE, [[2048, 2048]], None),
    "7B on 80 GB": (DEFAULT, KEEP, [[1280, 1280]] * 2, None),
    "32B": (LARGE, RECOMPUTE, [[4096, 4096]] * 2, None),
    "recipe, longest row": (QWEN3, RECOMPUTE | RECIPE, [[32768]], None),
    "recipe, packed": (QWEN3, RECOMPUTE | RECIPE, [[8192, 8192]], None),
    "Qwen3": (QWEN3, KEEP | RECIPE, [[2048, 2048]] * 2, None),
    "Llama, one row": ({"model_type": "llama"}, KEEP, [[2048]], None),
    "eager attention": ({"model_type": "gemma2"}, RECOMPUTE, [[8192]], None),
    "eager attention, kept": ({"model_type": "gemma2"}, KEEP, [[2048, 2048]], None),
    "Gemma with a soft cap": (GEMMA, RECOMPUTE, [[2048, 2048]], None),
}


@pytest.mark.parametrize("case", CASES)
def test_the_estimate_is_near_the_peak_and_hardly_below_it(case):
    values, given, sequences, teacher = CASES[case]
    config, settings = AutoConfig.for_model(**values), TrainSettings(**given)
    teacher = teacher and AutoConfig.for_model(**teacher)
    peak, tokens = peak_bytes(config, settings, sequences, teacher), sum(map(sum, sequences))
    items = pass_memory(
        model_size(config, None, settings)._replace(attends_in_blocks=False),  # as in this pass
        settings,
        tokens,
        predicted=tokens,
        mask_length=sum(sequences[0]) if len(sequences[0]) > 1 else 0,
        teacher=teacher and model_size(teacher, None, settings),
    )
    ratio = sum(items.values()) / peak
    print(f"{case}: the peak is {peak / 2**30:.2f} GiB, and the estimate {ratio:.3f} times that")
    assert 0.95 <= ratio <= 1.15


@pytest.mark.parametrize(
    "given, prompt, completions",
    [
        (KEEP, 200, [800] * 5),
        (KEEP, 200, [200] * 20),
        (KEEP, 1500, [500] * 8),
        (RECOMPUTE, 8000, [1000] * 8),
    ],
)
def test_attention_in_blocks_stays_within_the_estimate(given, prompt, completions):
    config = AutoConfig.for_model(**QWEN3)
    settings, tokens = TrainSettings(**given | RECIPE), prompt + sum(completions)
    rows = [prompt + each for each in completions]
    peak = peak_bytes(config, settings, [rows], prompt=prompt)
    size, mask = model_size(config, None, settings), min(tokens, 2 * max(rows))
    assert sum(pass_memory(size, settings, tokens, tokens, mask).values()) / peak >= 0.95
