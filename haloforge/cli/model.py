"""The `halo-forge model` commands, which merge, export and upload trained models.

Each command imports its implementation only when it runs, so that `--help` stays fast. `show`
prints a result as JSON with --json, and as text otherwise.
"""

from dataclasses import asdict
from pathlib import Path
from typing import Literal

import click

from haloforge.cli.options import FILE, FOLDER, fresh_option
from haloforge.console.output import json_option, show, to_stderr


@click.group("model")
def model_group() -> None:
    """Merges, exports and uploads trained models."""


@model_group.command("merge")
@click.option(
    "--model", required=True, help="The adapter to merge: its folder, or the folder of its run."
)
@click.option(
    "--output",
    required=True,
    type=FOLDER,
    help="The folder for the merged model. It must be new or empty.",
)
@click.option(
    "--dtype",
    type=click.Choice(["auto", "bf16", "fp32"]),
    default="auto",
    show_default=True,
    help="Type of the weights. auto is bf16, or fp32 (twice the size) if rounding to bf16 would "
    "lose more than a tenth of the adapter's update.",
)
@click.option(
    "--check/--no-check",
    default=True,
    show_default=True,
    help="Load the merged model and compare its log-probabilities with the trainer's.",
)
@json_option
@fresh_option
def merge(
    model: str,
    output: Path,
    dtype: Literal["auto", "bf16", "fp32"],
    as_json: bool,
    fresh: bool,
    check: bool = True,
) -> None:
    """Merges a LoRA adapter into its base model.

    The result is an ordinary model folder that loads without PEFT.

    \b
    Example:
        halo-forge model merge --model models/raft --output models/merged
    """
    from haloforge.model.names import check_model
    from haloforge.model.policy import resolve_policy
    from haloforge.store.outputs import Outputs, never_replaceable

    # An existing output is never overwritten: it is an error, or is renamed with --fresh.
    outputs = Outputs([output], never_replaceable, fresh)
    check_model(model)
    policy = resolve_policy(model)
    policy.require_mergeable()
    to_stderr(f"Merging {policy.name} into its base ...")
    from haloforge.export.card import describe_merged
    from haloforge.export.chat import Chat
    from haloforge.model.export import export_merged

    # The model is written to a temporary folder, which is moved into place on success.
    with outputs.temporary_paths() as [folder]:
        merged = export_merged(policy, folder, dtype, check)
        # The chat format is not known for an adapter from another trainer.
        if policy.folder is not None:
            Chat.of(policy).save(folder)
        describe_merged(policy, folder)
    if merged.warning:
        click.echo(f"warning: {merged.warning}", err=True)
    # The policy check compares the merged model's log-probabilities with the trainer's.
    if merged.check:
        click.echo(f"policy check: {merged.check}", err=True)
    tree = {
        "output": output,
        "dtype": merged.dtype,
        # This is the fraction of the adapter's update that survives rounding to bf16.
        "kept_in_bf16": round(merged.kept_in_bf16, 4),
        "policy_check": merged.check and merged.check.model_dump(),
    }
    show(as_json, lambda: tree, lambda: str(output))


@model_group.command("export")
@click.option(
    "--model",
    required=True,
    help="The model to export: an adapter, a run or a model folder, or a Hugging Face id.",
)
@click.option(
    "--format",
    "form",
    type=click.Choice(["gguf", "ollama"]),
    default="gguf",
    show_default=True,
    help="gguf is for llama.cpp; ollama also writes a Modelfile beside the GGUF file.",
)
@click.option("--output", required=True, type=FILE, help="The GGUF file to write.")
@click.option(
    "--quantization",
    help="The type of the weights: F32, F16, Q8_0 or, if llama-quantize is installed, any of its "
    "types, such as Q4_K_M. The default is F16, or F32 if F16 would lose much of the training.",
)
@json_option
@fresh_option
def export(
    model: str, form: str, output: Path, quantization: str | None, as_json: bool, fresh: bool
) -> None:
    """Exports a model as a GGUF file for llama.cpp or Ollama.

    The export includes the chat template, stop tokens and system prompt. The model card and the
    licence are written beside the file.

    \b
    Example:
        halo-forge model export --model models/raft --format ollama --output mine.gguf
    """
    from haloforge.stages.export import run_export

    done = run_export(model, output, form == "ollama", quantization, fresh)
    show(as_json, lambda: asdict(done), lambda: "\n".join(map(str, done.files)))


@model_group.command("push")
@click.option(
    "--model",
    required=True,
    help="What to upload: an adapter, a run or a model folder, or a GGUF file.",
)
@click.option("--repo", required=True, help="The repository on the hub, as OWNER/NAME.")
@click.option("--public", is_flag=True, help="Make the repository public. It is private otherwise.")
@click.option("--dry-run", is_flag=True, help="List the files, and upload nothing.")
@json_option
def push_command(model: str, repo: str, public: bool, dry_run: bool, as_json: bool) -> None:
    """Uploads a model to the Hugging Face Hub.

    Samples, local paths and secrets are left out. The token comes from HF_TOKEN or from `hf auth
    login`.

    \b
    Example:
        halo-forge model push --model models/raft --repo me/my-adapter
    """
    from haloforge.export.push import push, upload_of

    upload = upload_of(model)
    # Each file of the upload is given by its content or by its path.
    sizes = {
        name: len(source) if isinstance(source, bytes) else source.stat().st_size
        for name, source in upload.items()
    }
    to_stderr(f"For the {'public' if public else 'private'} repository {repo}:")
    for name, size in sizes.items():
        to_stderr(f"  {name} ({size:,} bytes)")
    address = None if dry_run else push(upload, repo, public, to_stderr)
    tree = {"repo": repo, "public": public, "files": sizes, "url": address}
    show(as_json, lambda: tree, lambda: address or "Nothing was sent.")
