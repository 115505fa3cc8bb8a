"""`halo-forge data`."""

from dataclasses import asdict
from pathlib import Path
from shlex import quote
from typing import TYPE_CHECKING, Any

import click

from haloforge.cli.data_generate import generate_command
from haloforge.cli.data_mine import mine_command
from haloforge.cli.data_tools import prompts_command, show_command, split_command
from haloforge.cli.options import FILE, PLACE, purpose_option, settings_of, shared_options
from haloforge.cli.starting import needs_ray, processing, say_starting
from haloforge.console.names import plural
from haloforge.console.output import json_option, show, standard_output, to_stderr

if TYPE_CHECKING:
    from haloforge.data.prepare import Prepared


@click.group("data")
def data_group() -> None:
    """Data sets: rows to train on, and problems to solve."""


for tool in (generate_command, mine_command, split_command, show_command, prompts_command):
    data_group.add_command(tool)


def field_map(
    context: click.Context, parameter: click.Parameter, values: tuple[str, ...]
) -> dict[str, str]:
    """`field=column`, repeated, as a mapping."""
    columns = {}
    for value in values:
        name, _, column = value.partition("=")
        if not name or not column:
            raise click.BadParameter(f"expected field=column, found {value!r}")
        columns[name] = column
    return columns


@data_group.command("prepare")
@click.option("--list", "listing", is_flag=True, help="Show the known data sets, or one in full.")
@click.option(
    "--dataset", type=PLACE, help="A name from --list, rows of your own, or an entry in YAML."
)
@click.option(
    "--from", "copy", type=PLACE, help="A copy of the named set: file, folder, s3:// or gs://."
)
@click.option("--output", type=FILE, help="JSONL to write.")
@purpose_option("Rows that train, or problems.  [default: what the data set is]")
@click.option(
    "--map",
    "fields",
    multiple=True,
    metavar="FIELD=COLUMN",
    callback=field_map,
    help="A column of your own rows, such as prompt=question.",
)
@click.option("--language", help="c, cpp or python, for problems that name none.")
@click.option("--model", help="Render 'text' by this model's chat template, not ChatML.")
@click.option(
    "--test-fraction", default=0.1, show_default=True, type=click.FloatRange(0, 1, max_open=True)
)
@click.option("--seed", default=0, show_default=True)
@click.option("--no-test", "keep_all", is_flag=True, help="Hold nothing out.")
@click.option("--allow-test-data", is_flag=True, help="Take rows of a test set.")
@click.option("--dry-run", is_flag=True, help="Show what the first rows become, and end.")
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
    """Writes a data set to OUTPUT and held-out problems to test.jsonl beside it.

    OUTPUT.meta.json says what was read, and what was left out and why. Only files that this command
    wrote from the same data set are replaced.
    """
    from haloforge.data.plan import catalogue, plan
    from haloforge.data.prepare import prepare, preview
    from haloforge.data.sources import find_source

    if listing:
        from haloforge.cli.render.data_trees import catalogue_tree

        show(as_json, catalogue_tree, lambda: _listing(catalogue(), dataset))
        return
    if dataset is None or output is None:
        raise click.UsageError("give --dataset and --output (or --list)")
    settings = settings_of(config, assignments, address)
    source = find_source(dataset, copy, fields, allow_test_data)
    planned = plan(source, output, template=_template(model), **choices)
    outputs = planned.outputs(fresh)
    if dry_run:
        from haloforge.cli.render.rows import print_preview

        first = preview(planned, shown=3)
        show(as_json, lambda: asdict(first), lambda: print_preview(standard_output(), first))
        return
    to_stderr(f"Reading {source.origin} ...")
    with processing(settings, (*source.files, *source.test_files)) as report:
        done = prepare(planned, report, outputs)
    from haloforge.cli.render.data_trees import prepared_tree

    show(as_json, lambda: prepared_tree(done), lambda: _summary(done))


def _listing(rows: list[dict[str, str]], name: str | None) -> str:
    """One line for each data set, or all fields of the one called `name`."""
    from haloforge.cli.render.tables import columns

    if name is None:
        head = ["name", "languages", "uses", "tests", "licence"]
        lines = columns([head, *([row[key] for key in head] for row in rows)])
        return "\n".join([*lines, "", "More of one: halo-forge data prepare --list --dataset NAME"])
    for row in rows:
        if row["name"] == name:
            return "\n".join(f"{key}: {value}" for key, value in row.items())
    raise click.UsageError(f"{name}: not in the list")


def _template(model: str | None) -> str | None:
    """The folder of the model's tokenizer, or None with a warning if it has no chat template."""
    if model is None:
        return None
    from haloforge.model.policy import resolve_policy
    from haloforge.tasks.chat import tokenizer_in

    folder = str(resolve_policy(model).base.path)
    if tokenizer_in(folder).has_own_template:
        return folder
    to_stderr(f"{model}: its tokenizer has no chat template, so text is ChatML")
    return None


def _summary(done: "Prepared") -> str:
    from haloforge.data.plan import TEST_FILE
    from haloforge.tasks.problems import untested_warning

    what = "conversations" if done.purpose == "sft" else "problems"
    lines = [f"{done.output}: {done.rows} {what} of {done.read} rows"]
    lines += [f"  {count} not there: {reason}" for reason, count in done.left_out.items()]
    if done.test_output:
        lines.append(f"{done.test_output}: {plural(done.test_rows, 'problem')} held out")
    elif (other := done.output.with_name(TEST_FILE)).exists():
        lines.append(f"{other}: of another run; this one holds nothing out")
    if untested := untested_warning(done.untested, done.rows + done.test_rows):
        lines.append(untested)
    if done.purpose == "problems":
        command = f"halo-forge data validate {quote(str(done.output))}"
        lines.append(f"To judge its reference solutions by their tests: {command}")
    return "\n".join(lines)


@data_group.command("validate")
@click.argument("files", nargs=-1, required=True, type=PLACE)
@click.option("--report", type=FILE, help="Write the findings as JSON.")
@click.option(
    "--fix",
    type=FILE,
    help="Write the good rows there, the others to NAME.rejected.jsonl beside it.",
)
@purpose_option("What all rows should be.  [default: what each looks like]")
@click.option("--model", help="Whose tokens are counted.  [default: smollm2-135m]")
@click.option("--max-tokens", type=click.IntRange(1), help="A longer row is wrong.")
@click.option("--max-length", type=click.IntRange(1), help="Report the share of longer rows.")
@click.option(
    "--similar",
    type=click.FloatRange(0, 1, min_open=True),
    help="Jaccard similarity of near duplicates.",
)
@click.option(
    "--against", multiple=True, type=PLACE, help="A benchmark of your own; may be repeated."
)
@click.option(
    "--overlap",
    type=click.FloatRange(0, 1, min_open=True),
    help="Share of a benchmark prompt's 8-grams that makes a row contaminated.",
)
@click.option("--no-contamination", is_flag=True, help="Compare with no benchmark.")
@click.option("--no-references", is_flag=True, help="Run no reference and no wrong program.")
@click.option("--strength", is_flag=True, help="Also judge small mutations of each reference.")
@click.option(
    "--weak", type=FILE, help="Write the ids of problems with weak tests, for raft.exclude."
)
@click.option("--listed", type=click.IntRange(0), help="Rows of each kind named in the report.")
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
    """Checks rows that train, or problems. Exits with 1 where rows are wrong.

    Near duplicates, weak tests and references that could not be judged are warnings, not errors.
    Only files that this command wrote from the same FILES are replaced.
    """
    from haloforge.data.validate.fix import ids_output, outputs_of, write_ids
    from haloforge.data.validate.here import Here
    from haloforge.data.validate.report import print_findings, write_report
    from haloforge.data.validate.results import Rules
    from haloforge.data.validate.validate import files_of, validate
    from haloforge.errors import HaloforgeError

    settings = settings_of(config, assignments, address, model=model)
    if against and no_contamination:
        raise click.UsageError("--against needs the comparison that --no-contamination leaves out")
    if limits["strength"] and no_references:
        raise click.UsageError("--strength needs the references that --no-references leaves out")
    set_limits = {name: value for name, value in limits.items() if value is not None}
    rules = Rules(contamination=not no_contamination, references=not no_references, **set_limits)
    inputs = files_of(files)
    fixed, report_output = outputs_of(inputs, against, fix, report, fresh)
    weak_output = ids_output(weak, [*inputs, *against, fix, report], fresh) if weak else None
    if needs_ray(settings, inputs):
        say_starting(settings)
        from haloforge.runtime.session import Session

        with Session(settings) as session:
            findings = validate(session, inputs, rules, settings.model, against, fixed)
    else:
        to_stderr(f"Validating {', '.join(files)} ...")
        findings = validate(Here(settings), inputs, rules, settings.model, against, fixed)
    show(as_json, lambda: findings, lambda: print_findings(findings))
    if report_output is not None:
        write_report(report_output, findings)
    if weak_output is not None:
        write_ids(weak_output, findings["weak"]["problem_ids"])
    if findings["wrong"]:
        raise HaloforgeError(f"{findings['wrong']} of {findings['rows']} rows are wrong")
