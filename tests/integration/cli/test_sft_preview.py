"""What `sft train` prints of a run before it starts, and that it starts nothing."""

import re

import pytest
import ray

from tests.support.runs import jsonl

ANSWERS = [f"answer {number} " + "x" * number for number in range(12)]


@pytest.fixture
def printed(here, tiny_model, tmp_path):
    """What `halo-forge sft train` says of 12 rows, and one without an answer."""
    rows = [
        {"messages": [{"role": "user", "content": "Q"}, {"role": "assistant", "content": answer}]}
        for answer in [*ANSWERS, ""]
    ]
    path = jsonl(tmp_path / "data.jsonl", rows)

    def run(*options):
        asked = ["--model", tiny_model, "--data", path, "--output", tmp_path / "out", "--epochs", 2]
        return here("sft", "train", *asked, "--batch-size", 5, *options)

    return run


def test_one_batch_and_the_numbers(printed, tiny_model, tmp_path):
    from peft import LoraConfig, get_peft_model
    from transformers import AutoModelForCausalLM

    done = printed("--show-batch", "--dry-run")
    assert done.returncode == 0, done.stderr
    trained = re.findall("⟦(.*?)⟧", done.stdout.split("--- ", 1)[1])
    answers = [text for text in trained if text.strip()]
    assert len(answers) == 4
    assert all(answer.removesuffix("<|im_end|>") in ANSWERS for answer in answers)
    assert all(answer.endswith("<|im_end|>") for answer in answers)
    assert "user\nQ<|im_end|>\n<|im_start|>assistant\n⟦answer" in done.stdout

    model = AutoModelForCausalLM.from_pretrained(tiny_model)
    lora = LoraConfig(r=16, target_modules="all-linear", task_type="CAUSAL_LM")
    trainable, everything = get_peft_model(model, lora).get_nb_trainable_parameters()
    told = {line.split()[0]: line for line in done.stdout.splitlines() if line}
    assert "12 (0 more have no completion token" in told["rows"]
    assert "left out 1 of 13 rows" in done.stderr
    assert "steps          6 of up to 5 rows, 2 epochs" in done.stdout
    assert f"{everything:,}, of which {trainable:,} train" in told["parameters"]
    assert not (tmp_path / "out").exists()
    assert "Ray" not in done.stderr and not ray.is_initialized()


def test_a_warm_up_as_long_as_training_is_refused_with_the_numbers(printed):
    done = printed("--dry-run", "--set", "train.warmup_ratio=0.9")
    assert done.returncode == 2
    assert "train.warmup_ratio=0.9 warms up for 6 of 6 steps" in done.stderr


def test_what_needs_held_out_rows_is_refused_without_them(printed, tmp_path):
    done = printed("--patience", "2")
    assert done.returncode == 2
    assert "train.patience and train.eval_steps need held-out rows" in done.stderr
    assert not (tmp_path / "out").exists()
