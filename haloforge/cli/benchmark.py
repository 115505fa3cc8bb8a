"""The `halo-forge benchmark` commands, which evaluate models and compare their results.

Imports are deferred so that `--help` starts quickly.
"""

import json
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any, TypeVar

import click

from haloforge.cli.options import (
    DEFAULT_MODEL,
    FILE,
    FORMATS,
    LOCAL,
    fresh_option,
    integers,
    max_turns_option,
    setting,
    settings_of,
    shared_options,
    verifier_option,
)
from haloforge.cli.starting import say_starting
from haloforge.console.output import json_option, show

if TYPE_CHECKING:
    from haloforge.benchmark.results import Result
    from haloforge.config import Settings
    from haloforge.stages.benchmarks import SuiteResults

_Command = TypeVar("_Command", bound=Callable[..., Any])
# `benchmark compare` may overwrite only a file that it wrote. These patterns recognise such a file
# in each format. The first column of its tables is headed `metric`, or `measure` in older files.
_JSON_COMPARISON = (
    r'\{\n  "reference": [^\n]*\n'  # The first key of the object.
    r'  "models": \{'  # The second key.
    r".*\n\}\n"  # Everything up to the closing brace.
)
_MARKDOWN_COMPARISON = (
    r"\| (metric|measure) \|[^\n]*\n"  # The first table's header.
    r"((\|[^\n]*\||- warning: [^\n]*|)\n)*"  # Table rows, warnings and empty lines.
    r"Means over problems [^\n]*\n"
)
_TEXT_COMPARISON = (
    r"(metric|measure)  .*\n"  # The tables.
    r"by problem  .*; mean over problems \[95% interval by bootstrap\]\n"
    # Any number of closing notes, each of which is recognised by one of these phrases.
    r"(([^\n]*(; sandbox |: INCOMPLETE, )|Left out of |No problem has tests: |protocol )"
    r"[^\n]*\n)*"
)
_ABOUT_RUNS = (
    # The tables of settings and curves, each with the empty line after it.
    r"((\| )?(setting that differs|[^\n]* by (cycle|step)) ([^\n]+\n)+\n?)*"
    r"((Not every run has |The scores are from |Examples of a group: )[^\n]*\n\n?)*"
)
_COMPARISON_FILE = (
    f"{_JSON_COMPARISON}|(({_MARKDOWN_COMPARISON}|{_TEXT_COMPARISON})\n?|(?=.)){_ABOUT_RUNS}"
)
_OPTIONS = (
    click.option(
        "--model",
        "models",
        multiple=True,
        help="The model to evaluate: an adapter, a run or a model folder, a Hugging Face id, or "
        "a server such as http://HOST/v1. Repeat it to compare models.  [default: "
        f"{DEFAULT_MODEL}]",
    ),
    setting(
        "benchmark.served_model",
        "The model's name on the server, if --model is a server. HALOFORGE_API_KEY is sent to a "
        "server on this machine, or to the one that HALOFORGE_API_URL names.  [default: the first "
        "model that the server lists]",
    ),
    verifier_option,
    setting(
        "benchmark.protocol",
        "How a suite is prompted, sampled and scored. official follows the harness behind "
        "its published scores. own treats it like any other problems.  [default: official]",
        click.Choice(["official", "own"]),
    ),
    setting(
        "benchmark.samples",
        "Completions to sample for each problem. With 1, decoding is greedy.  [default: 10, "
        "or the suite's]",
        int,
    ),
    setting(
        "benchmark.k",
        "The values of k for pass@k and compile@k. None may exceed --samples.  [default: "
        "1,5,10 as far as --samples allows, or the suite's]",
        callback=integers,
        metavar="K,K,...",
    ),
    setting(
        "benchmark.temperature", "Sampling temperature.  [default: 0.7, or the suite's]", float
    ),
    setting(
        "benchmark.max_tokens",
        "Maximum tokens in a completion.  [default: the suite's, or 1024, or what the "
        "references need]",
        int,
    ),
    click.option(
        "--output",
        help="The folder for the results: a local path, s3:// or gs://.  [default: beside a "
        "trained model, or in models/benchmark]",
    ),
    setting(
        "benchmark.limit",
        "Use only a fixed subset of N problems.  [default: all]",
        int,
        metavar="N",
    ),
    setting(
        "benchmark.prompt_style",
        "How a suite's problems are prompted: instruct as a chat turn, base as text to "
        "continue. auto decides by the model's chat template.  [default: auto]",
        click.Choice(["auto", "instruct", "base"]),
    ),
    click.option(
        "--data",
        "benchmark__data_dir",
        help="The folder with the suites' data files.  [default: ~/.cache/haloforge/suites]",
    ),
    setting(
        "benchmark.from_date",
        "Use only LiveCodeBench problems from this day on.",
        metavar="YYYY-MM-DD",
    ),
    setting(
        "benchmark.to_date",
        "Use only LiveCodeBench problems up to and including this day.",
        metavar="YYYY-MM-DD",
    ),
    json_option,
    shared_options,
)


def measure_options(command: _Command) -> _Command:
    """Adds the options that `benchmark run` and `benchmark eval` share."""
    for option in reversed(_OPTIONS):
        command = option(command)
    return command


@click.group("benchmark")
def benchmark_group() -> None:
    """Evaluates how often a model's programs compile and pass their tests."""


@benchmark_group.command("run")
@setting(
    "benchmark.prompts",
    f"The problems to evaluate on: a file ({FORMATS}), a bundled set such as starter/test, "
    "or suite/NAME.  [default: starter/test]",
)
@max_turns_option
@measure_options
def run(
    models: tuple[str, ...], output: str | None, as_json: bool, fresh: bool, **options: Any
) -> None:
    """Evaluates models on a set of problems.

    Reports compile@k and pass@k with 95% confidence intervals. If you give several models, each
    gets its own folder (inside --output, if given) and is compared with the first. Models with the
    same base model share the running engines.

    \b
    Example:
        halo-forge benchmark run --model models/raft --prompts data/test.jsonl
        halo-forge benchmark run --model models/agent --prompts bugs.test.jsonl --max-turns 50
    """
    settings = settings_of(model=models[0] if models else None, **options)
    from haloforge.stages.preflight import benchmark_outputs, check_benchmark

    check_benchmark(settings, models, benchmark_outputs(output, [*models, settings.model]))
    [measured] = _measure(settings, {None: settings}, models, output, fresh)
    from haloforge.cli.render.trees import measured_tree

    show(
        as_json,
        lambda: measured_tree(measured.results, measured.folders),
        lambda: _results_text(measured.results, measured.folders),
    )


@benchmark_group.command("eval")
@click.option(
    "--suite",
    "suites",
    required=True,
    help="The suites to evaluate on, separated by commas: humaneval, humaneval-plus, mbpp, "
    "mbpp-validation, mbpp-plus, livecodebench, multipl-e-cpp, multipl-e-rust, "
    "multipl-e-go, multipl-e-java, multipl-e-javascript, multipl-e-typescript, multipl-e-csharp, "
    "multipl-e-lua or multipl-e-bash.",
)
@measure_options
def evaluate(
    suites: str,
    models: tuple[str, ...],
    output: str | None,
    as_json: bool,
    fresh: bool,
    **options: Any,
) -> None:
    """Evaluates models on standard suites such as HumanEval and MBPP.

    It works like `benchmark run`, once for each suite. The engines start only once for all models
    with the same base model.

    \b
    Example:
        halo-forge benchmark eval --model models/raft --suite humaneval,mbpp
    """
    settings = settings_of(model=models[0] if models else None, **options)
    from haloforge.stages.preflight import check_suites

    by_suite = check_suites(settings, suites.split(","), models)
    measured = _measure(settings, by_suite, models, output, fresh)
    from haloforge.cli.render.trees import measured_tree

    def all_trees() -> dict[str, Any]:
        trees = {each.suite: measured_tree(each.results, each.folders) for each in measured}
        return {"suites": trees}

    show(as_json, all_trees, lambda: "\n".join(map(_suite_text, measured)))


def _suite_text(measured: "SuiteResults") -> str:
    first_result = next(iter(measured.results.values()))
    suite_details = first_result.settings.suite or {}
    heading = f"{measured.suite}, prompt style {suite_details.get('prompt_style')}"
    return f"\n{heading}\n{_results_text(measured.results, measured.folders)}"


def _measure(
    settings: "Settings",
    by_suite: "Mapping[Any, Settings]",
    models: Sequence[str | None],
    output: str | None,
    fresh: bool,
) -> "list[SuiteResults]":
    from haloforge.runtime.small_jobs import benchmarks_locally

    if not benchmarks_locally(settings, models):
        say_starting(settings)
    from haloforge.stages.benchmarks import run_benchmarks

    return run_benchmarks(settings, by_suite, models, output, fresh)


@benchmark_group.command("compare")
@click.argument("results", nargs=-1, required=True, type=LOCAL)
@click.option(
    "--format",
    "form",
    type=click.Choice(["terminal", "markdown", "json"]),
    default="terminal",
    show_default=True,
    help="The format of the comparison.",
)
@click.option(
    "--output",
    type=FILE,
    help="Write the comparison to this file instead of printing it. An existing file is replaced "
    "only if it is an earlier comparison.",
)
@click.option("--json", "as_json", is_flag=True, help="The same as --format json.")
@fresh_option
def compare_command(
    results: tuple[Path, ...], form: str, output: Path | None, as_json: bool, fresh: bool
) -> None:
    """Compares finished benchmarks or runs, problem by problem.

    Each of RESULTS is the output folder of a benchmark or of a run. The others are compared with
    the first, as paired differences with 95% confidence intervals, and by their errors. For runs,
    it also shows the settings that differ and the curves.

    \b
    Example:
        halo-forge benchmark compare scores/base scores/raft --format markdown
        halo-forge benchmark compare models/raft models/raft-faster
    """
    from haloforge.cli.render.comparison import runs_markdown, runs_text
    from haloforge.files.jsonl import write_lines
    from haloforge.report.runs import compare_runs
    from haloforge.store.outputs import Outputs, written_as

    # An existing file may be overwritten only if it looks like an earlier comparison.
    outputs = Outputs([output], written_as(_COMPARISON_FILE), fresh) if output is not None else None
    comparison = compare_runs(results)
    if as_json or form == "json":
        text = json.dumps(comparison.as_json(), indent=2)
    elif form == "markdown":
        text = runs_markdown(comparison)
    else:
        text = runs_text(comparison, whole=output is not None)
    if outputs is None:
        click.echo(text)
    else:
        with outputs.temporary_paths() as [file]:
            write_lines(file, [text])
        show(as_json, lambda: {"output": output}, lambda: f"Comparison: {output}")


def _results_text(results: "dict[str, Result]", folders: dict[str, Path]) -> str:
    """Returns one model's results table or a comparison of several, and the output folders."""
    from haloforge.benchmark.compare import compare
    from haloforge.cli.render.failures import examples_line
    from haloforge.cli.render.tables import comparison_table, results_table
    from haloforge.store.remote import displayed_location

    several = len(results) > 1
    table = comparison_table(compare(results)) if several else results_table(results)
    where = (
        f"Samples, verdicts and results.json: {displayed_location(folder)}"
        for folder in folders.values()
    )
    return "\n".join(filter(None, [table, *where, examples_line(results, folders)]))
