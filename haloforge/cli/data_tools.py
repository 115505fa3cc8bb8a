"""The `halo-forge data` commands `split`, `show`, `prompts` and `sql-prompt`.

The shared decorators add flags such as `--config` and `--set`, which `settings_of`
turns into settings. Slow modules are imported inside the commands, so that `--help`
appears at once.
"""

from pathlib import Path
from typing import Any

import click

from haloforge.cli.options import (
    FILE,
    FOLDER,
    PATH_OR_URI,
    config_and_set_options,
    settings_of,
    settings_options,
    shared_options,
)
from haloforge.cli.starting import data_processing_report
from haloforge.console.output import json_option, show, standard_output, to_stderr


@click.command("split")
@click.argument("file", type=PATH_OR_URI)
@click.option(
    "--output",
    required=True,
    type=FOLDER,
    help="The folder to write to. Each part becomes NAME.jsonl.",
)
@click.option(
    "--parts",
    default="train=0.8,validation=0.1,test=0.1",
    show_default=True,
    help="The name and fraction of each part. The fractions must add up to 1.",
)
@click.option("--seed", type=int, help="The random seed that assigns rows to parts.  [default: 0]")
@json_option
@shared_options
def split_command(
    file: str, output: Path, parts: str, as_json: bool, fresh: bool, **options: Any
) -> None:
    """Splits a dataset into training, validation and test parts.

    FILE is a file (JSONL, JSON, CSV, TSV, XLSX, Parquet or Arrow) or a folder of them. Rows with
    the same prompt, problem or group stay together, and each difficulty is split by the same
    fractions. Rows are copied unchanged and in order, and the same seed gives the same split. The
    command overwrites only files that it wrote from the same FILE.

    \b
    Example:
        halo-forge data split rows.jsonl --output data --parts train=0.9,test=0.1
    """
    from haloforge.data.split import into_parts, parse_parts, split

    shares = parse_parts(parts)
    settings = settings_of(**options)
    # Check that the outputs may be written before any slow work. `--fresh` archives old ones.
    outputs = into_parts(file, output, shares, fresh)
    from haloforge.cli.render.data_trees import parts_tree
    from haloforge.cli.render.rows import print_parts

    with data_processing_report(settings, outputs.files) as report:
        done = split(file, output, shares, settings.seed, report, outputs)

    def text() -> str:
        print_parts(standard_output(), done)
        return "\n".join(f"{part.path}: {part.rows} rows" for part in done)

    show(as_json, lambda: parts_tree(done), text)


@click.command("show")
@click.argument("file", type=PATH_OR_URI)
@click.option(
    "--rows",
    default=3,
    show_default=True,
    type=click.IntRange(1, 1000),
    help="The number of rows to print.",
)
@click.option("--seed", type=int, help="The random seed that chooses the rows.  [default: 0]")
@click.option(
    "--model", help="The model whose tokenizer counts the tokens.  [default: smollm2-135m]"
)
@json_option
@settings_options
def show_command(file: str, rows: int, as_json: bool, **options: Any) -> None:
    """Prints a few rows of a dataset, and its statistics.

    FILE is a file (JSONL, JSON, CSV, TSV, XLSX, Parquet or Arrow) or a folder of them. The
    statistics cover all rows, or a random sample of a large dataset. No code from the rows is run.

    \b
    Example:
        halo-forge data show data/train.jsonl --rows 5
    """
    settings = settings_of(**options)
    from haloforge.cli.render.data_trees import shown_tree
    from haloforge.cli.render.rows import print_shown
    from haloforge.data.show import show as look_at
    from haloforge.errors import ResourceError
    from haloforge.files.streams import list_files
    from haloforge.model.bases import CPU_DEFAULT_MODEL, Base
    from haloforge.model.policy import resolve_policy

    files = list_files(file)
    to_stderr(f"Reading {file} ...")
    with data_processing_report(settings, files) as report:
        # The model is needed only for its tokenizer. If the default model cannot be
        # fetched, lengths are counted in characters.
        base: Base | None = None
        try:
            base = resolve_policy(settings.model or CPU_DEFAULT_MODEL).base
        except ResourceError as error:
            if settings.model is not None:
                raise
            report.say(f"characters are counted, not tokens, as no tokenizer is available: {error}")
        shown = look_at(file, rows, settings.seed, base, report)
    show(as_json, lambda: shown_tree(shown), lambda: print_shown(standard_output(), shown))


@click.command("prompts")
@click.argument("file", type=PATH_OR_URI)
@click.option("--output", required=True, type=FILE, help="The JSONL file to write.")
@click.option(
    "--limit",
    type=click.IntRange(min=1),
    help="Write at most N problems.  [default: all]",
    metavar="N",
)
@json_option
@shared_options
def prompts_command(
    file: str, output: Path, limit: int | None, as_json: bool, fresh: bool, **options: Any
) -> None:
    """Extracts the distinct prompts of a dataset as problems.

    FILE is a file (JSONL, JSON, CSV, TSV, XLSX, Parquet or Arrow) or a folder of them. Use the
    output for RAFT and benchmarks. Fields such as tests, language, difficulty and group are kept.
    The command overwrites only files that it wrote from the same FILE.

    \b
    Example:
        halo-forge data prompts data/train.jsonl --output data/problems.jsonl
    """
    settings = settings_of(**options)
    from haloforge.cli.render.data_trees import prompts_tree
    from haloforge.data.prompts import RULE, write_prompts
    from haloforge.data.row_streams import rewriting
    from haloforge.tasks.problems import untested_warning

    # Check that the output may be written. RULE identifies this command's earlier outputs.
    outputs = rewriting(file, [output], RULE, fresh)
    with data_processing_report(settings, outputs.files) as report:
        done = write_prompts(file, output, limit, report, outputs)
    text = f"{output}: {done.written} prompts of {done.read} rows, {done.tested} with tests"
    if untested := untested_warning(done.written - done.tested, done.written):
        text += f"\n{untested}"
    show(as_json, lambda: prompts_tree(output, done), lambda: text)


@click.command("sql-prompt")
@click.argument("database", type=FILE)
@click.argument("question")
@config_and_set_options
def sql_prompt_command(database: Path, question: str, **options: Any) -> None:
    """Prints the prompt for a question about a SQLite database.

    Give it the settings of the training, so that the model sees the prompt that it has learned.

    \b
    Example:
        halo-forge data sql-prompt shop.sqlite "How many orders are open?" --config run.yaml
    """
    settings = settings_of(**options)
    from haloforge.tasks.sql.formatting import prompt_for

    click.echo(prompt_for(str(database), question, settings.sql))
