"""`halo-forge sft`."""

from typing import Any

import click

from haloforge.cli.options import confirm_start, setting, settings_of, share_or_file, train_options
from haloforge.cli.starting import say_starting
from haloforge.console.output import json_option, show


@click.group("sft")
def sft_group() -> None:
    """Supervised fine-tuning on given answers."""


@sft_group.command("train")
@setting("sft.data", "JSONL of conversations, or 'starter'.")
@setting("sft.output", "Folder of the run.  [default: models/sft]")
@setting("sft.epochs", "Passes over the data.  [default: 3]", float)
@setting("sft.learning_rate", "[default: 2e-4]", float)
@setting("train.batch_size", "Examples a step.  [default: 8, or more on several GPUs]", int)
@setting(
    "sft.validation",
    "Held-out share (0.1) or a JSONL of its own.  [default: none]",
    callback=share_or_file,
)
@setting("train.eval_steps", "[default: each epoch]", int)
@setting("train.patience", "Stop after so many without improvement.", int)
@setting("train.save_steps", "[default: 100]", int)
@setting("train.save_total_limit", "[default: 2]", int)
@setting("train.deepspeed", "A DeepSpeed JSON of your own.")
@click.option("--show-batch", is_flag=True, help="Print one batch, trained tokens marked, and end.")
@click.option("--dry-run", is_flag=True, help="Print steps, tokens and memory, and end.")
@json_option
@train_options
def train(fresh: bool, show_batch: bool, dry_run: bool, as_json: bool, **options: Any) -> None:
    """Trains a LoRA adapter; OUTPUT/final_model is what later stages take.

    However it was stopped, the same command resumes from the last checkpoint.
    """
    settings = settings_of(**options)
    from haloforge.stages.preflight import check_sft

    check_sft(settings)
    plan = {"data": settings.sft.data, "output": settings.sft.output}
    if not (show_batch or dry_run or confirm_start(options, "sft__data", plan)):
        return
    say_starting(settings)
    from haloforge.cli.render.runs import training_table
    from haloforge.cli.render.training import preview_text, preview_tree
    from haloforge.cli.render.trees import trained_tree
    from haloforge.runtime.session import Session
    from haloforge.stages.sft import preview, sft
    from haloforge.store.layout import FINAL
    from haloforge.store.remote import run_folder, shown

    with Session(settings) as session:
        if show_batch or dry_run:
            seen = preview(session, session.policy(None), show_batch, dry_run)
            show(as_json, lambda: preview_tree(seen), lambda: preview_text(seen))
            return
        output = run_folder(settings.sft.output)
        session.resumes = None if fresh else output
        trained = sft(session, session.policy(None), output, fresh)
    show(
        as_json,
        lambda: trained_tree(trained),
        lambda: f"{training_table(output / FINAL)}\n{shown(trained.name)}",
    )
