"""The `halo-forge sft` command, which runs supervised fine-tuning."""

from typing import Any

import click

from haloforge.cli.options import (
    FORMATS,
    confirm_start,
    setting,
    settings_of,
    share_or_file,
    train_options,
)
from haloforge.cli.starting import say_starting
from haloforge.console.output import json_option, show
from haloforge.runtime.small_jobs import names_cluster
from haloforge.system.process import less_garbage_collection


@click.group("sft")
def sft_group() -> None:
    """Runs supervised fine-tuning (SFT) on conversations."""


@sft_group.command("train")
@setting(
    "sft.data",
    f"The conversations to train on: a file ({FORMATS}), or the bundled set starter or "
    "formulas.  [default: starter]",
)
@setting(
    "sft.output", "The folder of the run: a local path, s3:// or gs://.  [default: models/sft]"
)
@setting("sft.epochs", "Training passes over the data.  [default: 3]", float)
@setting("sft.learning_rate", "The peak learning rate.  [default: 2e-4]", float)
@setting(
    "train.batch_size",
    "Examples per optimizer step, over all GPUs.  [default: 8, or up to 8 per GPU for large "
    "datasets]",
    int,
)
@setting(
    "sft.validation",
    "The validation set: a fraction of --data to hold out, such as 0.1, or a separate "
    "file.  [default: none]",
    callback=share_or_file,
    metavar="FRACTION|FILE",
)
@setting(
    "train.eval_steps",
    "Compute the validation loss every N steps.  [default: once per epoch]",
    int,
    metavar="N",
)
@setting(
    "train.patience",
    "Stop after N validations without improvement, and keep the best weights. Needs "
    "--validation.  [default: off]",
    int,
    metavar="N",
)
@setting("train.save_steps", "Save a checkpoint every N steps.  [default: 100]", int, metavar="N")
@setting(
    "train.save_total_limit",
    "Keep at most N checkpoints besides the best one.  [default: 2]",
    int,
    metavar="N",
)
@setting("train.deepspeed", "A custom DeepSpeed configuration, as a JSON file.")
@click.option(
    "--show-batch",
    is_flag=True,
    help="Print the first batch with the trained tokens marked, and exit.",
)
@click.option(
    "--dry-run",
    is_flag=True,
    help="Print the number of steps and tokens and the estimated memory, and exit.",
)
@json_option
@train_options
def train(fresh: bool, show_batch: bool, dry_run: bool, as_json: bool, **options: Any) -> None:
    """Fine-tunes a model on conversations, with LoRA by default.

    The result is OUTPUT/final_model, which you can pass to `raft train --checkpoint` or `benchmark
    run --model`. If training is stopped, repeat the command to resume from the last checkpoint.

    \b
    Example:
        halo-forge sft train --data data/train.jsonl --validation 0.1
    """
    # Each `@setting` above adds an option named after its key's last part, such as `--data`.
    settings = settings_of(**options)
    from haloforge.stages.preflight import check_sft
    from haloforge.store.storage import require_persistent_output

    check_sft(settings)
    only_previews = show_batch or dry_run
    if not only_previews:
        # If no data was chosen, a user on a terminal must confirm training on the bundled data.
        plan = {"data": settings.sft.data, "output": settings.sft.output}
        if not confirm_start(options, "sft__data", plan):
            return
        # Refuse an output folder that would be deleted when a Ray job ends.
        require_persistent_output(settings.sft.output)
    # A preview for this machine needs no Ray.
    local = only_previews and not names_cluster(settings)
    if not local:
        say_starting(settings)
    # These imports load torch and Ray, so they come after the checks that can fail quickly.
    with less_garbage_collection():
        from haloforge.cli.render.runs import training_table
        from haloforge.cli.render.training import preview_text, preview_tree
        from haloforge.cli.render.trees import trained_tree
        from haloforge.runtime.shared_session import open_session
        from haloforge.stages.commands import run_sft
        from haloforge.stages.data_lengths import Work
        from haloforge.stages.lengths import choose_lengths
        from haloforge.stages.sft import preview
        from haloforge.store.layout import FINAL
        from haloforge.store.remote import displayed_location, run_folder

    with open_session(settings, local=local) as session:
        if only_previews:
            policy = session.policy(None)
            # Fit the token limits to the data, as a real run would.
            choose_lengths(session, Work([policy], sft=True))
            previewed = preview(session, policy, show_batch, dry_run)
            show(as_json, lambda: preview_tree(previewed), lambda: preview_text(previewed))
            return
        trained = run_sft(session, fresh)
    output = run_folder(settings.sft.output)
    show(
        as_json,
        lambda: trained_tree(trained),
        lambda: f"{training_table(output / FINAL)}\n{displayed_location(trained.name)}",
    )
