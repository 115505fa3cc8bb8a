"""A real training step on rows of 200 to 6,000 tokens, against the same step of 1e24dd42.

The rows are four groups of four completions. The model has a sixth of SmolLM2-135M's layers and
vocabulary, in fp32, since the release needs over 20 GB for all of them. The gradients are compared
through AdamW's first moment, which is a multiple of them after one step.

Both versions run this file, so it imports the names that the release has.
"""

import json
import os
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

import numpy as np
import torch
from safetensors.torch import load_file

from haloforge.config import Settings
from haloforge.model.bases import CPU_DEFAULT_MODEL, resolve_base
from haloforge.runtime.session import Session
from haloforge.train.optimizer_moments import Moments
from haloforge.train.record import TokenRecord
from haloforge.train.settings import TrainSettings
from tests.support.training import train

LENGTHS = np.geomspace(200, 6000, 16).round().astype(int).reshape(4, 4)
PROMPTS = (150, 300, 600, 600)
VOCABULARY = 8192


def write_model(folder):
    from transformers import AutoModelForCausalLM

    from tests.support.builders.tiny import make_tiny_model

    model = AutoModelForCausalLM.from_pretrained(
        resolve_base(CPU_DEFAULT_MODEL).path, num_hidden_layers=5
    )
    model.resize_token_embeddings(VOCABULARY)
    model.save_pretrained(make_tiny_model(folder))  # for a tokenizer that fits
    return folder


def records():
    random = np.random.default_rng(0)

    def piece(size):
        return random.integers(VOCABULARY, size=size).tolist()

    for lengths, prompt in zip(LENGTHS, map(piece, PROMPTS), strict=True):
        for completion in map(piece, lengths - len(prompt)):
            mask = [False] * len(prompt) + [True] * len(completion)
            yield TokenRecord(prompt + completion, mask, weight=random.normal(), batch=0)


def step(model, output):
    steps = []
    settings = TrainSettings(epochs=1, max_length=8192, dtype="fp32", lora={"dropout": 0})
    with Session(Settings()):
        arguments = [*records()], Path(model), None, Path(output), settings
        train(*arguments, 1, os.cpu_count(), on_step=steps.append, moments=Moments())
    print(json.dumps([steps[0].seconds, steps[0].memory_mb]))


def measured(tree, model):
    from tests.perf.measuring import with_package_of

    with TemporaryDirectory() as output:
        seconds, memory = with_package_of(tree, __file__, model, output)
        files = Path(output).glob("trained/optimizer/*.safetensors")
        state = {name: each for path in files for name, each in load_file(path).items()}
        gradient = [state[name].flatten() for name in sorted(state) if name.startswith("exp_avg/")]
        return int(LENGTHS.sum()) / seconds, memory, torch.cat(gradient)


def main():
    from tests.perf.measuring import ROOT, checked_out

    with checked_out("1e24dd42") as released, TemporaryDirectory() as folder:
        model = write_model(Path(folder) / "model")
        ours, memory, found = measured(ROOT, model)
        reference, before, expected = measured(released, model)
    error = float((found - expected).norm() / expected.norm())
    note = f"gradients differ by {error:.1e}; peak {memory:,.0f} MiB against {before:,.0f}"
    entry = {"ours": ours, "reference": reference, "ratio": ours / reference}
    print(json.dumps({**entry, "unit": "tokens/s", "note": note}))
    assert error < 1e-4


if __name__ == "__main__":
    step(*sys.argv[1:]) if sys.argv[1:] else main()
