"""`--no-lora`: all weights are trained, and what is written is a model for everyone."""

import json
import shutil

import pytest

from haloforge.model.policy import resolve_policy
from haloforge.model.tokenizer import CHATML_TEMPLATE
from tests.support.runs import jsonl

pytestmark = pytest.mark.ray


@pytest.fixture
def sft(local_ray, here, tmp_path):
    """`halo-forge sft train` on 16 answers, into a folder of this name."""
    turns = [
        [{"role": "user", "content": f"{n}?"}, {"role": "assistant", "content": f"answer {n}"}]
        for n in range(16)
    ]
    data = jsonl(tmp_path / "data.jsonl", ({"messages": turn} for turn in turns))

    def run(model, name, *options):
        asked = ["--model", model, "--data", data, "--output", tmp_path / name, "--epochs", 2]
        asked += ["--learning-rate", "1e-3", "--set", "train.workers=1"]
        return here("sft", "train", *asked, *options)

    return run


@pytest.fixture(scope="module")
def bare(tiny_model, tmp_path_factory):
    """The tiny base without a chat template: what is trained is given one."""
    from transformers import AutoTokenizer

    folder = shutil.copytree(tiny_model, tmp_path_factory.mktemp("bases") / "bare")
    tokenizer = AutoTokenizer.from_pretrained(folder)
    tokenizer.chat_template = None
    (folder / "chat_template.jinja").unlink(missing_ok=True)
    tokenizer.save_pretrained(folder)
    assert AutoTokenizer.from_pretrained(folder).chat_template is None
    return folder


@pytest.mark.parametrize("zero_stage", [0, 3])
def test_every_weight_is_trained_and_transformers_loads_them(zero_stage, bare, sft, tmp_path):
    import torch
    from transformers import AutoModelForCausalLM, AutoTokenizer

    done = sft(bare, "out", "--no-lora", "--set", f"train.zero_stage={zero_stage}")
    assert done.returncode == 0, done.stderr
    final = tmp_path / "out" / "final_model"
    before = AutoModelForCausalLM.from_pretrained(bare)
    after = AutoModelForCausalLM.from_pretrained(final)
    same = [
        name
        for (name, old), new in zip(before.named_parameters(), after.parameters(), strict=True)
        if torch.equal(old, new)
    ]
    assert same == []
    assert AutoTokenizer.from_pretrained(final).chat_template == CHATML_TEMPLATE
    losses = [json.loads(line)["loss"] for line in (final / "metrics.jsonl").open()]
    assert losses[-1] < losses[0]
    policy = resolve_policy(str(final))
    assert (policy.adapter, policy.folder) == (None, final)
    assert "All weights of" in (final / "README.md").read_text()


def test_four_bits_without_their_package_are_refused_with_a_line(tiny_model, sft):
    done = sft(tiny_model, "four", "--set", "train.load_in_4bit=true")
    assert done.returncode == 3, done.stderr
    assert "train.load_in_4bit needs a GPU and the package bitsandbytes" in done.stderr
    both = sft(tiny_model, "both", "--no-lora", "--set", "train.load_in_4bit=true")
    assert both.returncode == 2
    assert "4-bit weights cannot be trained" in both.stderr
