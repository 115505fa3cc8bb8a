"""Rows a second of SFT on Spider with grouped rows, against TRL's `SFTTrainer`.

`python -m tests.perf.grouped_vs_trl train_spider.json`. Ours runs random steps of an epoch over the
whole file, with 16 rows in one group. TRL shares nothing between rows, so it runs the first row of
each of those steps, in several configurations. Both train SmolLM2-135M with LoRA and no dropout.
"""

import json
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

from haloforge.config import Settings
from haloforge.runtime.session import Session
from haloforge.tasks.sft import read_sft
from haloforge.train.examples import encode_rows
from haloforge.train.plan import plan_steps
from haloforge.train.settings import TrainSettings
from tests.perf.measuring import number_format
from tests.perf.training import base_path, threads
from tests.support.training import train

STEPS, BATCH, MAX_LENGTH = 12, 16, 2048
TRL = {
    "one row at a time": {"per_device_train_batch_size": 1, "gradient_accumulation_steps": STEPS},
    "pairs of similar length": {
        "per_device_train_batch_size": 2,
        "train_sampling_strategy": "group_by_length",
    },
    "packing": {"per_device_train_batch_size": 1, "packing": True},
}


def ours(source, output):
    """Rows a second, and the first row of each step."""
    rows, steps = [{"messages": row} for row in read_sft(source)], []
    with Session(Settings()):
        examples, _ = encode_rows(rows, base_path(), MAX_LENGTH)
        settings = TrainSettings(
            epochs=STEPS * BATCH / len(examples),
            batch_size=BATCH,
            prefix_group_size=BATCH,
            max_length=MAX_LENGTH,
            lora={"dropout": 0},
        )
        train(rows, base_path(), None, Path(output), settings, 1, threads(), steps.append)
        plan = plan_steps(examples.lengths(), settings, None, examples.prefixes)
        firsts = (examples.row(plan.rows(step)[0]) for step in range(STEPS))
        data = [
            {"input_ids": ids.tolist(), "completion_mask": [*map(int, on)]} for ids, on in firsts
        ]
    return STEPS * BATCH / sum(step.seconds for step in steps), data


def peer(data, output, options):
    import torch
    from datasets import Dataset
    from peft import LoraConfig
    from trl import SFTConfig, SFTTrainer

    torch.set_num_threads(threads())
    config = SFTConfig(
        output_dir=output,
        num_train_epochs=1,
        max_length=MAX_LENGTH,
        completion_only_loss=True,
        gradient_checkpointing=False,
        use_cpu=True,
        bf16=False,  # no automatic casts on top of the weights' type
        model_init_kwargs={"dtype": number_format()},
        report_to="none",
        save_strategy="no",
        **options,
    )
    lora = LoraConfig(r=16, lora_alpha=32, target_modules="all-linear")
    trainer = SFTTrainer(
        str(base_path()), config, train_dataset=Dataset.from_list(data), peft_config=lora
    )
    trainer.model.to(getattr(torch, number_format()))
    return len(data) / trainer.train().metrics["train_runtime"]


def main(source):
    with TemporaryDirectory() as output:
        own, data = ours(source, output)
        print(f"  ours: {own:.2f} rows/s", file=sys.stderr, flush=True)
        others = {name: peer(data, output, options) for name, options in TRL.items()}
    best, note = max(others.values()), ", ".join(f"{k}: {v:.3f}" for k, v in others.items())
    entry = {"ours": own, "reference": best, "ratio": own / best, "unit": "rows/s"}
    print(json.dumps({**entry, "note": f"{number_format()}; {note}"}))


if __name__ == "__main__":
    main(*sys.argv[1:])
