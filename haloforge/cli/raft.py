"""The `halo-forge raft` commands.

RAFT (reward-ranked fine-tuning) trains a model on the best of its own completions. Here
`@setting("raft.cycles", ...)` declares the flag `--cycles` for that key of the settings, and
`settings_of` merges such flags with --config and --set. Slow imports are inside the functions, so
that --help is fast.
"""

from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from haloforge.cli.options import (
    FORMATS,
    confirm_start,
    max_turns_option,
    plan_text,
    setting,
    settings_of,
    train_options,
    verifier_option,
    with_changes_option,
)
from haloforge.cli.starting import say_starting
from haloforge.console.output import json_option, show, standard_output
from haloforge.system.process import less_garbage_collection

if TYPE_CHECKING:
    from haloforge.config import Settings
    from haloforge.raft.weak_problems import Sifted
    from haloforge.schema import Problem


@click.group("raft")
def raft_group() -> None:
    """Trains a model on its own completions, with compilers and tests as the reward."""


@raft_group.command("train")
@setting(
    "raft.checkpoint",
    "The adapter or model to continue from, such as models/sft/final_model.  [default: --model]",
)
@setting(
    "raft.prompts",
    f"The problems to train on: a file ({FORMATS}), or the bundled set starter or formulas.  "
    "[default: starter]",
)
@setting("raft.limit", "Use only a fixed subset of N problems.  [default: all]", int, metavar="N")
@verifier_option
@setting(
    "raft.objective",
    "The training objective: raft, raft++, grpo, dr-grpo, dapo, cispo, gspo, rloo, "
    "reinforce-rej, maxrl, "
    "distill (needs --teacher), or FILE.py:Class for a custom one.  [default: raft]",
)
@setting(
    "raft.teacher",
    "A stronger model to learn from: a Hugging Face id, a folder, or the URL of an "
    "OpenAI-compatible server.",
)
@setting("raft.cycles", "The number of cycles of sampling and training.  [default: 5]", int)
@setting(
    "raft.problems_per_cycle",
    "Sample N problems in each cycle and make one optimizer step on them.  [default: all "
    "problems, with many steps per cycle]",
    int,
    metavar="N",
)
@setting(
    "raft.samples_per_prompt",
    "Completions to sample for each problem in a cycle.  [default: 8]",
    int,
)
@setting(
    "raft.reward_threshold",
    "The minimum reward of a completion that raft and raft++ train on.  [default: 1.0 "
    "(passes all tests), or 0.5 (compiles) for a problem without tests]",
    float,
)
@setting(
    "raft.keep_top_percent",
    "The fraction to keep of each problem's completions that reach --reward-threshold, as "
    "50% or 0.5.  [default: 50%]",
)
@setting("raft.temperature", "Sampling temperature.  [default: 0.7]", float)
@setting(
    "rollout.max_tokens",
    "Maximum tokens in a completion.  [default: 1024, or what the references need]",
    int,
)
@max_turns_option
@setting(
    "raft.epochs",
    "Training passes over each cycle's completions.  [default: 3 for raft, 1 for other "
    "objectives and with --problems-per-cycle]",
    float,
)
@setting(
    "raft.learning_rate",
    "The learning rate. It is multiplied by raft.learning_rate_decay after each cycle, or "
    "follows train.schedule with --problems-per-cycle.  [default: 5e-5]",
    float,
)
@setting(
    "raft.curriculum",
    "none samples every problem. historical skips problems for a while if their latest pass "
    "rate is below 10% or above 90%.  [default: none]",
)
@setting(
    "raft.eval_prompts",
    "Validation problems to score each cycle on, given like --prompts. They are never "
    "trained on.  [default: none]",
)
@setting(
    "raft.patience",
    "Stop after N cycles without a statistically significant gain on --eval-prompts.  "
    "[default: off]",
    int,
    metavar="N",
)
@setting(
    "raft.output", "The folder of the run: a local path, s3:// or gs://.  [default: models/raft]"
)
@with_changes_option
@click.option("--dry-run", is_flag=True, help="Print the plan and the first prompt, and exit.")
@json_option
@train_options
def train(fresh: bool, dry_run: bool, as_json: bool, **options: Any) -> None:
    """Trains with RAFT, GRPO or another objective.

    Each cycle samples completions, scores them by compiling and testing them, and trains on the
    result. The adapter after cycle N is OUTPUT/cycle_N_final. If training is stopped, repeat the
    command to resume.

    \b
    Example:
        halo-forge raft train --checkpoint models/sft --prompts problems.jsonl
        halo-forge raft train --prompts problems.jsonl --objective grpo --problems-per-cycle 64
        halo-forge raft train --checkpoint models/agent --prompts bugs.jsonl --max-turns 50
    """
    settings = settings_of(**options)
    from haloforge.stages.preflight import check_raft
    from haloforge.store.storage import require_persistent_output

    # This validates the inputs before Ray starts.
    sifted = check_raft(settings)
    problems = len(sifted.problems)
    config = settings.raft
    plan = {
        "model": config.checkpoint or settings.model or _describe_default_model(config.output),
        "prompts": config.prompts,
        "problems": problems,
        "cycles": config.cycles,
        "samples": config.problems_in_cycle(problems) * config.samples_per_prompt * config.cycles,
        "output": config.output,
    }
    if dry_run:
        _show_dry_run(settings, sifted, plan, as_json)
        return
    # A user on a terminal must confirm the plan if no --prompts, --config or --set was given.
    if not confirm_start(options, "raft__prompts", plan):
        return
    require_persistent_output(config.output)
    say_starting(settings)
    # Importing torch and transformers is faster with less garbage collection.
    with less_garbage_collection():
        from haloforge.cli.render.runs import best_checkpoint_line, raft_table
        from haloforge.cli.render.trees import raft_tree
        from haloforge.runtime.session import Session
        from haloforge.stages.commands import run_raft
        from haloforge.store.layout import STATISTICS
        from haloforge.store.remote import displayed_location, run_folder

    # The session owns Ray and the workers. `policy` is the model after the last cycle.
    with Session(settings) as session:
        policy = run_raft(session, fresh)
    output = run_folder(config.output)
    lines = [
        raft_table(output / STATISTICS),
        best_checkpoint_line(output),
        displayed_location(policy.name),
    ]
    show(as_json, lambda: raft_tree(policy), lambda: "\n".join(filter(None, lines)))


def _show_dry_run(
    settings: "Settings", sifted: "Sifted", plan: dict[str, Any], as_json: bool
) -> None:
    """Prints the plan, the first problem as the model sees it, and warnings about the problems."""
    from haloforge.cli.render.rows import print_row
    from haloforge.tasks.problems import untested_warning
    from haloforge.tasks.visible_tests import visible_warning

    problems = sifted.problems
    untested = sum(not settings.verify.is_tested(problem) for problem in problems)
    first = _as_prompted(problems[0], settings)

    def text() -> str:
        print_row(standard_output(), "the first problem, as the model sees it", first)
        warnings = [untested_warning(untested, plan["problems"]), visible_warning(problems)]
        return "\n".join(filter(None, [plan_text(plan), sifted.left_out, *warnings]))

    show(as_json, lambda: {**plan, "untested": untested, "first": first}, text)


def _describe_default_model(output: str) -> str:
    """Describes the default model of the run in `output`. It names both possibilities, because only
    Ray knows whether there is a GPU."""
    from haloforge.runtime.default_model import default_model

    on_gpu, _ = default_model(gpus=True, run=Path(output))
    on_cpu, _ = default_model(gpus=False, run=Path(output))
    return f"{on_gpu} if Ray sees a GPU, {on_cpu} otherwise"


def _as_prompted(problem: "Problem", settings: "Settings") -> dict[str, Any]:
    """Returns the fields of `problem`, with the whole prompt in `messages`.

    The messages include the system prompt, which comes from the checkpoint's training or else from
    the settings. They also include the given start of the completion, if there is one.
    """
    from haloforge.model.adapter import read_info
    from haloforge.model.run_model import model_in
    from haloforge.store.layout import INFO_FILE
    from haloforge.tasks.problems import answer_start

    name = settings.raft.checkpoint or settings.model
    folder = Path(model_in(name) if name else "").expanduser()
    # Only a model that haloforge has trained has this file, which records its system prompt.
    trained = (folder / INFO_FILE).is_file()
    turns = problem.turns(read_info(folder).system if trained else settings.system)
    if start := answer_start(problem):
        turns = [*turns, {"role": "assistant", "content": start}]
    omitted = {"prompt", "system", "answer_start", "starter_code", "reference"}
    return {**problem.model_dump(exclude_defaults=True, exclude=omitted), "messages": turns}
