"""The `halo-forge data` group, and its commands `prepare` and `validate`."""

import os
from dataclasses import asdict
from pathlib import Path
from shlex import quote
from typing import TYPE_CHECKING, Any

import click

from haloforge.cli.data_generate import generate_command
from haloforge.cli.data_mine import mine_command
from haloforge.cli.data_port import port_command
from haloforge.cli.data_tools import (
    prompts_command,
    show_command,
    split_command,
    sql_prompt_command,
)
from haloforge.cli.options import (
    FILE,
    FORMATS,
    PATH_OR_URI,
    allow_test_data_option,
    copy_option,
    map_option,
    purpose_option,
    settings_of,
    shared_options,
)
from haloforge.cli.starting import data_processing_report, say_starting
from haloforge.console.names import plural
from haloforge.console.output import json_option, show, standard_output, to_stderr

if TYPE_CHECKING:
    from haloforge.data.prepare import Prepared

_NO_OUTPUT = Path(os.devnull, "train.jsonl")
"""A placeholder for --output in a dry run.

No file can exist at this path or beside it, so the check for existing outputs finds no conflict.
"""


@click.group("data")
def data_group() -> None:
    """Prepares and checks datasets: conversations for SFT, problems for RAFT and benchmarks."""


for tool in (
    generate_command,
    mine_command,
    port_command,
    split_command,
    show_command,
    prompts_command,
    sql_prompt_command,
):
    data_group.add_command(tool)


@data_group.command("prepare")
@click.option(
    "--list",
    "listing",
    is_flag=True,
    help="List the known datasets. With --dataset, show the details of that one.",
)
@click.option(
    "--dataset",
    type=PATH_OR_URI,
    help=f"A name from --list, a file or folder of your rows ({FORMATS}), or a YAML file that "
    "describes a dataset.",
)
@copy_option
@click.option(
    "--output", type=FILE, help="The JSONL file to write. Not needed with --list or --dry-run."
)
@purpose_option(
    "What to write: sft for conversations, problems for RAFT and benchmarks.  [default: "
    "inferred from the dataset]"
)
@map_option
@click.option(
    "--language",
    help="The language of problems that name none: c, cpp, python, rust, go, java, javascript, "
    "typescript, csharp, lua, bash or sql.",
)
@click.option(
    "--model",
    help="Render the `text` field of conversations with this model's chat template.  [default: "
    "ChatML]",
)
@click.option(
    "--test-fraction",
    default=0.1,
    show_default=True,
    type=click.FloatRange(0, 1, max_open=True),
    help="The fraction of problems to hold out, unless the dataset has its own test split.",
)
@click.option(
    "--seed",
    default=0,
    show_default=True,
    help="The random seed that chooses the held-out problems.",
)
@click.option(
    "--no-test", "keep_all", is_flag=True, help="Hold out nothing, and write no test.jsonl."
)
@allow_test_data_option
@click.option("--dry-run", is_flag=True, help="Show the first converted rows, and write nothing.")
@json_option
@shared_options
def prepare_command(
    listing: bool,
    dataset: str | None,
    copy: str | None,
    output: Path | None,
    fields: dict[str, str],
    allow_test_data: bool,
    model: str | None,
    dry_run: bool,
    as_json: bool,
    config: Path | None,
    assignments: tuple[str, ...],
    address: str | None,
    fresh: bool,
    **choices: Any,
) -> None:
    """Converts a dataset to conversations or problems.

    Training rows go to the --output file, and held-out problems to test.jsonl beside it.
    OUTPUT.meta.json records what was read, and what was left out and why. The command overwrites
    only files that it wrote from the same dataset.

    \b
    Example:
        halo-forge data prepare --list
        halo-forge data prepare --dataset starter --output data/train.jsonl
    """
    from haloforge.data.plan import catalogue, plan
    from haloforge.data.prepare import prepare, preview
    from haloforge.data.sources import find_source

    if listing:
        from haloforge.cli.render.data_trees import catalogue_tree

        show(as_json, catalogue_tree, lambda: _listing(catalogue(), dataset))
        return
    if dataset is None or (output is None and not dry_run):
        needed = "--dataset" if dry_run else "--dataset and --output"
        raise click.UsageError(f"{needed} must be given, unless you use --list")
    settings = settings_of(config, assignments, address)
    source = find_source(dataset, copy, fields, allow_test_data)
    # `choices` holds the remaining options, such as the purpose, the language and the seed.
    planned = plan(source, output or _NO_OUTPUT, template=_template(model), **choices)
    # Existing files that are in the way raise an error now, before any row is read.
    outputs = planned.outputs(fresh) if output is not None else None
    if dry_run:
        from haloforge.cli.render.rows import print_preview

        first_rows = preview(planned, shown=3)
        show(
            as_json,
            lambda: asdict(first_rows),
            lambda: print_preview(standard_output(), first_rows),
        )
        return
    to_stderr(f"Reading {source.origin} ...")
    # Ray is started only if the files need it.
    with data_processing_report(settings, (*source.files, *source.test_files)) as report:
        prepared = prepare(planned, report, outputs)
    from haloforge.cli.render.data_trees import prepared_tree

    show(as_json, lambda: prepared_tree(prepared), lambda: _summary(prepared))


def _listing(rows: list[dict[str, str]], name: str | None) -> str:
    """Returns a table of the known data sets, or all details of the data set called `name`."""
    from haloforge.cli.render.tables import columns

    if name is None:
        head = ["name", "languages", "uses", "tests", "licence"]
        lines = columns([head, *([row[key] for key in head] for row in rows)])
        return "\n".join([*lines, "", "For details: halo-forge data prepare --list --dataset NAME"])
    for row in rows:
        if row["name"] == name:
            return "\n".join(f"{key}: {value}" for key, value in row.items())
    raise click.UsageError(f"{name}: unknown dataset; --list without --dataset shows all names")


def _template(model: str | None) -> str | None:
    """Returns the folder of the tokenizer whose chat template renders the conversations.

    Returns None if no model is given. Also returns None, with a warning, if the model has no chat
    template.
    """
    if model is None:
        return None
    from haloforge.model.policy import resolve_policy
    from haloforge.tasks.chat import tokenizer_in

    folder = str(resolve_policy(model).base.path)
    if tokenizer_in(folder).has_own_template:
        return folder
    to_stderr(f"{model}: its tokenizer has no chat template, so the `text` field uses ChatML")
    return None


def _summary(prepared: "Prepared") -> str:
    """Describes what `data prepare` wrote, left out and held out."""
    from haloforge.data.plan import TEST_FILE
    from haloforge.tasks.problems import untested_warning

    row_kind = "conversations" if prepared.purpose == "sft" else "problems"
    left_out = dict(prepared.left_out)
    held_out = left_out.pop(f"held out, for {TEST_FILE}", 0)
    lines = [f"{prepared.output}: {prepared.rows} {row_kind} of {prepared.read} rows"]
    lines += [f"  {count} left out: {reason}" for reason, count in left_out.items()]
    if prepared.test_output:
        amount = plural(prepared.test_rows, "problem")
        # Several held-out rows may share a prompt, which the test file has only once.
        if held_out > prepared.test_rows:
            amount = f"{held_out} rows ({plural(prepared.test_rows, 'distinct problem')})"
        lines.append(f"{amount} held out in {prepared.test_output}")
    elif (stale_test_file := prepared.output.with_name(TEST_FILE)).exists():
        lines.append(f"{stale_test_file} is from another run; nothing was held out")
    if untested := untested_warning(prepared.untested, prepared.rows + prepared.test_rows):
        lines.append(untested)
    if prepared.purpose == "problems":
        command = f"halo-forge data validate {quote(str(prepared.output))}"
        lines.append(f"To run the reference solutions against their tests: {command}")
    return "\n".join(lines)


@data_group.command("validate")
@click.argument("files", nargs=-1, required=True, type=PATH_OR_URI)
@click.option("--report", type=FILE, help="Write the findings to this JSON file.")
@click.option(
    "--fix",
    type=FILE,
    help="Write the valid rows to this JSONL file, and the others to NAME.rejected.jsonl beside "
    "it.",
)
@purpose_option(
    "What every row must be: sft for a conversation, problems for a problem.  [default: "
    "inferred for each row]"
)
@click.option(
    "--model", help="The model whose tokenizer counts the tokens.  [default: smollm2-135m]"
)
@click.option(
    "--max-tokens",
    type=click.IntRange(1),
    help="Treat rows of more than N tokens as invalid.  [default: 32768]",
    metavar="N",
)
@click.option(
    "--max-length",
    type=click.IntRange(1),
    help="Report the fraction of rows that exceed a training length of N tokens.  [default: 2048]",
    metavar="N",
)
@click.option(
    "--similar",
    type=click.FloatRange(0, 1, min_open=True),
    help="The Jaccard similarity at which two rows count as near duplicates.  [default: 0.8]",
)
@click.option(
    "--against",
    multiple=True,
    type=PATH_OR_URI,
    help="Also check for contamination with this benchmark, such as your test.jsonl. May be "
    "repeated.",
)
@click.option(
    "--overlap",
    type=click.FloatRange(0, 1, min_open=True),
    help="A row is contaminated if it contains this fraction of a benchmark prompt's 8-grams.  "
    "[default: 0.7]",
)
@click.option(
    "--no-contamination", is_flag=True, help="Skip the check for contamination with benchmarks."
)
@click.option(
    "--no-references",
    is_flag=True,
    help="Run no code: skip the reference solutions, and the wrong programs that reveal weak "
    "tests.",
)
@click.option(
    "--strength",
    is_flag=True,
    help="Also check that the tests reject small mutations of each reference solution.",
)
@click.option(
    "--weak",
    type=FILE,
    help="Write the ids of problems with weak tests to this file, for the setting raft.exclude.",
)
@click.option(
    "--listed",
    type=click.IntRange(0),
    help="List at most N rows for each kind of finding.  [default: 20]",
    metavar="N",
)
@json_option
@shared_options
def validate_command(
    files: tuple[str, ...],
    report: Path | None,
    fix: Path | None,
    model: str | None,
    against: tuple[str, ...],
    no_contamination: bool,
    no_references: bool,
    as_json: bool,
    config: Path | None,
    assignments: tuple[str, ...],
    address: str | None,
    fresh: bool,
    weak: Path | None = None,
    **limits: Any,
) -> None:
    """Checks conversations or problems before you train on them.

    FILES are files (JSONL, JSON, CSV, TSV, XLSX, Parquet or Arrow) or folders of them. The exit
    code is 1 if any row is invalid. Near duplicates, weak tests and reference solutions that could
    not be run are only warnings. The command overwrites only files that it wrote from the same
    FILES.

    \b
    Example:
        halo-forge data validate data/train.jsonl --fix data/clean.jsonl
    """
    from haloforge.data.validate.fix import ids_output, outputs_of, write_ids
    from haloforge.data.validate.report import print_findings, write_report
    from haloforge.data.validate.results import Rules
    from haloforge.data.validate.validate import files_of
    from haloforge.errors import HaloforgeError
    from haloforge.runtime.small_jobs import reads_locally
    from haloforge.stages.validation import run_validate

    settings = settings_of(config, assignments, address, model=model)
    if against and no_contamination:
        raise click.UsageError(
            "--against needs the contamination check, which --no-contamination turns off; remove "
            "one of the two options"
        )
    if limits["strength"] and no_references:
        raise click.UsageError(
            "--strength needs to run code, which --no-references turns off; remove one of them"
        )
    # `limits` holds the remaining options. Those that were not given keep the defaults of `Rules`.
    set_limits = {name: value for name, value in limits.items() if value is not None}
    rules = Rules(contamination=not no_contamination, references=not no_references, **set_limits)
    inputs = files_of(files)
    fix_outputs, report_output = outputs_of(inputs, against, fix, report, fresh)
    weak_output = ids_output(weak, [*inputs, *against, fix, report], fresh) if weak else None
    if reads_locally(settings, inputs):
        to_stderr(f"Validating {', '.join(files)} ...")
    else:
        say_starting(settings)
    findings = run_validate(settings, inputs, rules, against, fix_outputs)
    show(as_json, lambda: findings, lambda: print_findings(findings))
    if report_output is not None:
        write_report(report_output, findings)
    if weak_output is not None:
        write_ids(weak_output, findings["weak"]["problem_ids"])
    if findings["wrong"]:
        advice = f"the valid rows are in {fix}" if fix else "--fix FILE writes only the valid rows"
        raise HaloforgeError(
            f"{findings['wrong']} of {findings['rows']} rows are invalid; {advice}"
        )
