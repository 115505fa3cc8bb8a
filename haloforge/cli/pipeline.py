"""The commands `halo-forge pipeline` and `halo-forge demo`.

Imports are inside the functions, so that `--help` starts quickly.
"""

from typing import TYPE_CHECKING, Any

import click

from haloforge.cli.options import (
    control_option,
    model_option,
    run_options,
    setting,
    settings_of,
    shared_options,
    with_changes_option,
)
from haloforge.cli.starting import say_starting
from haloforge.console.output import json_option, show, to_stderr
from haloforge.system.process import less_garbage_collection

if TYPE_CHECKING:
    from haloforge.config import Settings

_DEMO_COMPLETION_TOKENS = 64


@click.command("pipeline")
@model_option
@setting("output", "The folder of the run: a local path, s3:// or gs://.  [default: runs/pipeline]")
@click.option(
    "--full",
    is_flag=True,
    help="Use all problems for RAFT and the benchmark: ignore their limit and difficulty settings.",
)
@control_option
@with_changes_option
@json_option
@shared_options
def pipeline_command(
    fresh: bool, full: bool, as_json: bool, assignments: tuple[str, ...], **options: Any
) -> None:
    """Runs SFT and RAFT as one job, with benchmarks before and after.

    It evaluates the base model and the models from SFT and RAFT, and starts the engines only once.
    Choose the data and all other settings with --config or --set. Without them it uses the bundled
    starter problems. With your own data it needs raft.prompts and benchmark.prompts, and runs SFT
    only if sft.data is set. If it is stopped, repeat the command to resume.

    \b
    Example:
        halo-forge pipeline --config my.yaml --output runs/mine
    """
    if full:
        for section in ("raft", "benchmark"):
            assignments += (f"{section}.limit=null", f"{section}.difficulty=[]")
    _run(settings_of(assignments=assignments, **options), fresh, as_json)


@click.command("demo")
@setting("output", "The folder of the run.  [default: runs/first]")
@setting(
    "model",
    "The model to train: a local copy of the default, or another model's folder or Hugging "
    "Face id.  [default: smollm2-135m]",
)
@json_option
@run_options
def demo_command(fresh: bool, as_json: bool, **options: Any) -> None:
    """Trains a small model end to end, in about ten minutes on two CPU cores.

    A 135M model learns to write short Python programs for the bundled `formulas` problems. It is
    trained on a few reference solutions (SFT), then on its own correct completions (RAFT). It is
    evaluated before training and after each stage.

    \b
    Example:
        halo-forge demo --output runs/first
    """
    from haloforge.config import RECIPES

    # The option `rollout__kv_cache_gb` overrides the setting `rollout.kv_cache_gb`.
    # Without a fixed KV cache size, vLLM would take nearly all of a GPU's memory.
    options["rollout__kv_cache_gb"] = 1
    # The demo's completions are short, so all completions of a stage fit in one batch.
    options["rollout__max_num_seqs"] = 192
    settings = settings_of(RECIPES / "demo.yaml", **options)
    with less_garbage_collection():
        _introduce_demo(settings)
    _run(settings, fresh, as_json)


def _run(settings: "Settings", fresh: bool, as_json: bool) -> None:
    """Runs the pipeline, and prints its benchmark results with an example of what was learned."""
    from haloforge.stages.preflight import check_pipeline

    check_pipeline(settings, fresh)
    say_starting(settings)
    with less_garbage_collection():
        from haloforge.benchmark.summary import losses_line
        from haloforge.cli.render.before_after import before_and_after
        from haloforge.cli.render.runs import best_checkpoint_line
        from haloforge.cli.render.tables import results_table
        from haloforge.cli.render.trees import pipeline_tree
        from haloforge.console.sanitize import visible
        from haloforge.stages.pipeline import SUMMARY, extra_results, pipeline
        from haloforge.store.remote import run_folder
        from haloforge.tasks.benchmark_problems import problems_to_measure

    results = pipeline(settings, fresh)
    folder = run_folder(settings.output)

    def text() -> str:
        problems = problems_to_measure(settings.resuming(folder)).problems
        benchmarks = folder / "benchmark"
        example = before_and_after(
            problems, benchmarks / "base", benchmarks / "raft", settings.verify
        )
        # Each set of problems in `benchmark.extra_prompts` gets a table of its own.
        extras = extra_results(settings, results)
        losses = losses_line({settings.benchmark.prompts: results, **extras})
        lines = [visible(losses), ""] if losses else []
        lines += [f"{settings.benchmark.prompts}:"] if extras else []
        lines.append(results_table(results))
        for source, extra in extras.items():
            lines += ["", f"{source}:", results_table(extra)]
        if example:
            lines += ["", example, ""]
        if advice := best_checkpoint_line(folder / "raft"):
            lines.append(advice)
        lines.append(f"Models, samples, summary.json and report.html: {settings.output}")
        return "\n".join(lines)

    show(as_json, lambda: pipeline_tree(settings.output, folder / SUMMARY), text)


def _introduce_demo(settings: "Settings") -> None:
    """Describes the demo and, on the first run, prints a completion of the untrained model."""
    from haloforge.model.bases import resolve_base
    from haloforge.rollout.single_completion import complete_once
    from haloforge.store.remote import run_folder
    from haloforge.tasks.benchmark_problems import problems_to_measure

    problems = problems_to_measure(settings).problems
    to_stderr(
        f"{settings.model} learns to write short programs. It is trained on a few reference "
        "solutions (SFT), then on its own correct completions (RAFT). It is evaluated on "
        f"{len(problems)} problems before training and after each stage. This takes about ten "
        "minutes on two cores."
    )
    if (run_folder(settings.output) / "benchmark" / "base").exists():
        return
    base = resolve_base(str(settings.model))
    to_stderr(f"\nPrompt: {problems[0].turns()[0]['content']}")
    answer = complete_once(base, problems[0], settings.system, _DEMO_COMPLETION_TOKENS)
    to_stderr(f"\n{settings.model} writes:\n{answer}\n")
