"""`halo-forge raft`."""

from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from haloforge.cli.options import confirm_start, plan_text, setting, settings_of, train_options
from haloforge.cli.starting import say_starting
from haloforge.console.output import json_option, show, standard_output

if TYPE_CHECKING:
    from haloforge.config import Settings
    from haloforge.schema import Problem


@click.group("raft")
def raft_group() -> None:
    """Training on the model's own answers that the compiler and the tests accept."""


@raft_group.command("train")
@setting("raft.checkpoint", "Adapter to start from.  [default: none]")
@setting("raft.prompts", "JSONL of problems, or 'starter'.")
@setting("verify.verifier", "Toolchain that judges.  [default: auto]")
@setting("raft.objective", "What it trains for.  [default: raft]")
@setting(
    "raft.teacher",
    "A stronger model to learn from: a Hugging Face id, a folder, or a server's address.",
)
@setting("raft.cycles", "[default: 5]", int)
@setting(
    "raft.problems_per_cycle",
    "Problems in each cycle, which then makes one optimizer step.  [default: all, many steps]",
    int,
)
@setting("raft.samples_per_prompt", "[default: 8]", int)
@setting(
    "raft.reward_threshold",
    "Least reward.  [default: passes the tests, or compiles where there are none]",
    float,
)
@setting(
    "raft.keep_top_percent",
    "Of a problem's samples that pass, the part to keep: 50% or 0.5.  [default: 50%]",
)
@setting("raft.temperature", "Of sampling.  [default: 0.7]", float)
@setting("raft.epochs", "Passes over a cycle's answers.", float)
@setting("raft.learning_rate", "Of the first cycle.  [default: 5e-5]", float)
@setting(
    "raft.curriculum",
    "'historical': problems that are solved always or never rest.  [default: none]",
)
@setting("raft.eval_prompts", "Problems to score each cycle on, never trained on.  [default: none]")
@setting("raft.patience", "Stop after so many cycles without a sure gain.  [default: off]", int)
@setting("raft.output", "Folder of the run.  [default: models/raft]")
@click.option("--dry-run", is_flag=True, help="Print the plan and the first prompt, and end.")
@json_option
@train_options
def train(fresh: bool, dry_run: bool, as_json: bool, **options: Any) -> None:
    """Samples, judges, selects, trains, and again; OUTPUT/cycle_N_final is the last adapter."""
    settings = settings_of(**options)
    from haloforge.stages.preflight import check_raft

    problems, chosen = check_raft(settings), settings.raft
    plan = {
        "model": chosen.checkpoint or settings.model or "the default",
        "prompts": chosen.prompts,
        "problems": problems,
        "cycles": chosen.cycles,
        "samples": chosen.problems_in_cycle(problems) * chosen.samples_per_prompt * chosen.cycles,
        "output": chosen.output,
    }
    if dry_run:
        from haloforge.cli.render.rows import print_row
        from haloforge.tasks.problems import choose_problems, untested_warning
        from haloforge.tasks.visible import visible_warning

        there = choose_problems(chosen, settings.language).problems
        untested = sum(not settings.verify.tests(problem) for problem in there)
        first = _as_asked(there[0], settings)

        def text() -> str:
            print_row(standard_output(), "the first problem, as the model is asked", first)
            warnings = [untested_warning(untested, problems), visible_warning(there)]
            return "\n".join(filter(None, [plan_text(plan), *warnings]))

        show(as_json, lambda: {**plan, "untested": untested, "first": first}, text)
        return
    if not confirm_start(options, "raft__prompts", plan):
        return
    say_starting(settings)
    from haloforge.cli.render.runs import raft_table
    from haloforge.cli.render.trees import raft_tree
    from haloforge.raft.cycle import raft
    from haloforge.runtime.session import Session
    from haloforge.store.layout import STATISTICS
    from haloforge.store.remote import run_folder, shown

    with Session(settings) as session:
        output = run_folder(chosen.output)
        session.resumes = None if fresh else output
        policy = raft(session, session.policy(chosen.checkpoint), output, fresh)
    show(
        as_json,
        lambda: raft_tree(policy),
        lambda: f"{raft_table(output / STATISTICS)}\n{shown(policy.name)}",
    )


def _as_asked(problem: "Problem", settings: "Settings") -> dict[str, Any]:
    """The fields of `problem`, with all turns in `messages`: the system prompt of the checkpoint's
    training or of the settings, and the given beginning of the answer."""
    from haloforge.model.adapter import INFO_FILE, read_info
    from haloforge.model.names import model_in
    from haloforge.tasks.problems import answer_start

    folder = Path(
        model_in(name) if (name := settings.raft.checkpoint or settings.model) else ""
    ).expanduser()
    trained = (folder / INFO_FILE).is_file()
    turns = problem.turns(read_info(folder).system if trained else settings.system)
    if start := answer_start(problem):
        turns = [*turns, {"role": "assistant", "content": start}]
    given = {"prompt", "system", "answer_start", "starter_code", "reference"}
    return {**problem.model_dump(exclude_defaults=True, exclude=given), "messages": turns}
