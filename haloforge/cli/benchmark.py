"""`halo-forge benchmark`."""

from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any, TypeVar

import click

from haloforge.cli.options import (
    FILE,
    LOCAL,
    fresh_option,
    integers,
    setting,
    settings_of,
    shared_options,
)
from haloforge.cli.starting import say_starting
from haloforge.console.names import plural
from haloforge.console.output import json_option, show

if TYPE_CHECKING:
    from haloforge.benchmark.results import Result
    from haloforge.config import Settings

_Command = TypeVar("_Command", bound=Callable[..., Any])
_COMPARISON = "|".join(
    (
        r'\{\n  "reference": [^\n]*\n  "models": \{\n.*\n\}\n',
        r"\| measure \|[^\n]*\n((\|[^\n]*\||- warning: [^\n]*|)\n)*Means over problems [^\n]*\n",
        r"measure  .*\nby problem  .*; mean over problems \[95% interval by bootstrap\]\n"
        r"(([^\n]*(; sandbox |: INCOMPLETE, )|Left out of |No problem has tests: |protocol )"
        r"[^\n]*\n)*",
    )
)
"""Matches the files that `compare` writes: JSON, Markdown or text."""
_OPTIONS = (
    click.option(
        "--model",
        "models",
        multiple=True,
        help="An adapter, a model folder, a Hugging Face id, or a server such as http://HOST/v1. "
        "May be repeated.",
    ),
    setting(
        "benchmark.served_model",
        "The model's name on the server, whose key is read from HALOFORGE_API_KEY.  [default: the "
        "first that it lists]",
    ),
    setting("verify.verifier", "Toolchain that judges.  [default: auto]"),
    setting(
        "benchmark.protocol",
        "How suites are asked, sampled and judged.  [default: official]",
        click.Choice(["official", "own"]),
    ),
    setting("benchmark.samples", "Per problem.  [default: 10, or the suite's]", int),
    setting("benchmark.k", "[default: 1,5,10, or fewer, or the suite's]", callback=integers),
    setting("benchmark.temperature", "[default: 0.7, or the suite's]", float),
    setting("rollout.max_tokens", "[default: 1024, or the suite's]", int),
    click.option(
        "--output",
        help="Folder, here or s3://, gs://.  [default: beside the model, or models/benchmark]",
    ),
    setting("benchmark.limit", "Of the problems.  [default: all]", int),
    setting(
        "benchmark.prompt_style",
        "How suites ask.  [default: auto, by the model's chat template]",
        click.Choice(["auto", "instruct", "base"]),
    ),
    click.option(
        "--data",
        "benchmark__data_dir",
        help="Folder of the suites' data.  [default: ~/.cache/haloforge/suites]",
    ),
    setting("benchmark.from_date", "Of LiveCodeBench: as 2024-09-01."),
    setting("benchmark.to_date", "Of LiveCodeBench: the last day."),
    json_option,
    shared_options,
)


def measure_options(command: _Command) -> _Command:
    """The options that `run` and `eval` share."""
    for option in reversed(_OPTIONS):
        command = option(command)
    return command


@click.group("benchmark")
def benchmark_group() -> None:
    """Measuring how often a model's programs compile and pass."""


@benchmark_group.command("run")
@setting("benchmark.prompts", "Or suite/NAME.  [default: starter/test]")
@measure_options
def run(
    models: tuple[str, ...], output: str | None, as_json: bool, fresh: bool, **options: Any
) -> None:
    """compile@k and pass@k with 95% intervals; greedy where --samples is 1.

    Several models are each measured into a folder of their own (below --output where that is
    given) and compared to the first; those of one base share its running engines.
    """
    settings = settings_of(model=models[0] if models else None, **options)
    from haloforge.stages.preflight import check_benchmark

    check_benchmark(settings, models)
    [(_, results, folders)] = _measure(settings, {None: settings}, models, output, fresh)
    from haloforge.cli.render.trees import measured_tree

    show(as_json, lambda: measured_tree(results, folders), lambda: _text(results, folders))


@benchmark_group.command("eval")
@click.option("--suite", "suites", required=True, help="Names, such as humaneval,mbpp.")
@measure_options
def evaluate(
    suites: str,
    models: tuple[str, ...],
    output: str | None,
    as_json: bool,
    fresh: bool,
    **options: Any,
) -> None:
    """`run` on suites that others know, with one engine start for models of one base."""
    settings = settings_of(model=models[0] if models else None, **options)
    from haloforge.stages.preflight import check_suites

    by_suite = check_suites(settings, suites.split(","), models)
    measured = _measure(settings, by_suite, models, output, fresh)
    from haloforge.cli.render.trees import measured_tree

    def text(suite: str | None, results: "dict[str, Result]", folders: dict[str, Path]) -> str:
        first = next(iter(results.values())).settings.suite or {}
        return f"\n{suite}, prompt style {first.get('prompt_style')}\n{_text(results, folders)}"

    show(
        as_json,
        lambda: {"suites": {name: measured_tree(results, at) for name, results, at in measured}},
        lambda: "\n".join(text(*each) for each in measured),
    )


def _measure(
    settings: "Settings",
    by_suite: "Mapping[Any, Settings]",
    models: Sequence[str | None],
    output: str | None,
    fresh: bool,
) -> "list[tuple[str | None, dict[str, Result], dict[str, Path]]]":
    """Each suite with the models' results and folders; without a suite its name is None."""
    say_starting(settings)
    from haloforge.benchmark.measure import begun_in, benchmark_all, output_folders
    from haloforge.benchmark.served import policy_to_measure
    from haloforge.runtime.session import Session
    from haloforge.store.remote import run_folder
    from haloforge.tasks.measured import with_long_context

    measured = []
    place = run_folder(output) if output else None
    with Session(with_long_context(settings, by_suite.values()), trains=False) as session:
        session.resumes = None if fresh else begun_in(place, next(iter(by_suite)))
        policies = [policy_to_measure(session, name) for name in models or [None]]
        for suite, of_suite in by_suite.items():
            folders = output_folders(policies, place, suite)
            session.report.say(_plan(of_suite, folders, fresh))
            chosen = session.settings
            if suite:
                chosen = of_suite.model_copy(update={"rollout": chosen.rollout})
            results = benchmark_all(session, policies, folders, fresh, chosen)
            measured.append((suite, results, folders))
    return measured


def _plan(settings: "Settings", folders: Mapping[str, Path], fresh: bool) -> str:
    """What will be measured, how, and where the results go."""
    from haloforge.benchmark.measure import as_begun
    from haloforge.benchmark.scoring import benchmark_sampling
    from haloforge.store.remote import shown
    from haloforge.tasks.measured import with_protocol

    if not fresh:
        settings = as_begun(settings, next(iter(folders.values())))
    chosen, sampling = with_protocol(settings).benchmark, benchmark_sampling(settings)
    return (
        f"benchmark: {chosen.prompts}, {plural(chosen.samples, 'sample')} a problem, "
        f"k {','.join(map(str, chosen.k))}, temperature {sampling.temperature:g}, "
        f"at most {sampling.max_tokens} tokens, into {', '.join(map(shown, folders.values()))}"
    )


@benchmark_group.command("compare")
@click.argument("results", nargs=-1, required=True, type=LOCAL)
@click.option(
    "--format",
    "form",
    type=click.Choice(["terminal", "markdown", "json"]),
    default="terminal",
    show_default=True,
)
@click.option("--output", type=FILE, help="A new file, or an earlier comparison.")
@click.option("--json", "as_json", is_flag=True, help="The same as --format json.")
@fresh_option
def compare_command(
    results: tuple[Path, ...], form: str, output: Path | None, as_json: bool, fresh: bool
) -> None:
    """Paired differences of RESULTS, folders with a results.json, to the first of them."""
    from haloforge.benchmark.compare import compare, read_results
    from haloforge.cli.render.comparison import comparison_json, comparison_markdown
    from haloforge.cli.render.tables import comparison_table
    from haloforge.files.jsonl import write_lines
    from haloforge.store.outputs import Outputs, written_as

    outputs = Outputs([output], written_as(_COMPARISON), fresh) if output is not None else None
    comparison = compare(read_results(results))
    if as_json or form == "json":
        text = comparison_json(comparison)
    elif form == "markdown":
        text = comparison_markdown(comparison)
    else:
        text = comparison_table(comparison, whole=output is not None)
    if outputs is None:
        click.echo(text)
    else:
        with outputs.making() as [file]:
            write_lines(file, [text])
        show(as_json, lambda: {"output": output}, lambda: f"Comparison: {output}")


def _text(results: "dict[str, Result]", folders: dict[str, Path]) -> str:
    """One model's table, or the comparison of several, and where the results are."""
    from haloforge.benchmark.compare import compare
    from haloforge.cli.render.tables import comparison_table, results_table
    from haloforge.store.remote import shown

    several = len(results) > 1
    table = comparison_table(compare(results)) if several else results_table(results)
    where = (f"Samples, verdicts and results.json: {shown(folder)}" for folder in folders.values())
    return "\n".join([table, *where])
