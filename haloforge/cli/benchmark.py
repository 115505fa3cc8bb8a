"""The `halo-forge benchmark` commands, which evaluate models and compare their results.

Imports are deferred so that `--help` starts quickly.
"""

from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple, TypeVar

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
from haloforge.console.names import plural
from haloforge.console.output import json_option, show

if TYPE_CHECKING:
    from haloforge.benchmark.results import Result
    from haloforge.config import Settings

_Command = TypeVar("_Command", bound=Callable[..., Any])
# `benchmark compare` may overwrite only a file that it wrote. These patterns recognise such a file
# in each format. The first column of its tables is headed `metric`, or `measure` in older files.
_JSON_COMPARISON = (
    r'\{\n  "reference": [^\n]*\n'  # The first key of the object.
    r'  "models": \{\n'  # The second key.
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
_COMPARISON_FILE = f"{_JSON_COMPARISON}|{_MARKDOWN_COMPARISON}|{_TEXT_COMPARISON}"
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


class _SuiteResults(NamedTuple):
    """The results on one suite, and their folders. Both are keyed by the model's name."""

    suite: str | None
    """The suite's name, or None for the problems of `benchmark run`."""
    results: "dict[str, Result]"
    folders: dict[str, Path]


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


def _suite_text(measured: _SuiteResults) -> str:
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
) -> list[_SuiteResults]:
    """Evaluates every model on every suite in one session, so that the engines are shared.

    `by_suite` maps each suite's name to its settings, and has the single key None for `benchmark
    run`. `fresh` starts over instead of resuming.
    """
    from haloforge.runtime.small_jobs import benchmarks_locally

    # Models behind an HTTP server need no engines, so a small benchmark of them runs without Ray.
    local = benchmarks_locally(settings, models)
    if not local:
        say_starting(settings)
    from haloforge.benchmark.measure import begun_in, benchmark_all, output_folders
    from haloforge.benchmark.served import policies_to_measure
    from haloforge.runtime.local_session import session_without_training
    from haloforge.store.remote import run_folder
    from haloforge.store.storage import require_persistent_output
    from haloforge.tasks.benchmark_problems import with_long_context

    measured = []
    has_subfolders = len(models) > 1 or None not in by_suite
    output_root = run_folder(output, of_benchmarks=has_subfolders) if output else None
    # The shared engines need a context that is long enough for every suite.
    with session_without_training(with_long_context(settings, by_suite.values()), local) as session:
        begun = None if fresh else begun_in(output_root, next(iter(by_suite)))
        policies = policies_to_measure(session, models or [None], begun)
        folders_by_suite = {
            suite: output_folders(policies, output_root, suite) for suite in by_suite
        }
        every_folder = [
            folder for folders in folders_by_suite.values() for folder in folders.values()
        ]
        for folder in every_folder:
            require_persistent_output(folder)
        if not local:  # A served model needs no token limits, because its server sets them.
            from haloforge.stages.data_lengths import Work  # This import loads torch.
            from haloforge.stages.lengths import choose_lengths

            # Fit the token limits to the problems. A resumed benchmark keeps its earlier limits.
            resumed_folders = [] if fresh else every_folder
            work = Work(policies, benchmarks=[*by_suite.values()], resumes=resumed_folders)
            choose_lengths(session, work)
        for suite, folders in folders_by_suite.items():
            suite_settings = session.settings
            if suite:
                # Each suite has its own settings, but the engines' settings come from the session.
                suite_settings = by_suite[suite].model_copy(
                    update={"rollout": suite_settings.rollout}
                )
            session.report.say(_plan_line(suite_settings, folders, fresh))
            results = benchmark_all(session, policies, folders, fresh, suite_settings)
            measured.append(_SuiteResults(suite, results, folders))
    return measured


def _plan_line(settings: "Settings", folders: Mapping[str, Path], fresh: bool) -> str:
    """Returns a line that says what will be evaluated, how, and where the results go."""
    from haloforge.benchmark.measure import with_original_defaults
    from haloforge.benchmark.scoring import benchmark_sampling
    from haloforge.store.remote import displayed_location
    from haloforge.tasks.benchmark_problems import with_protocol

    # A resumed benchmark keeps the defaults that applied when it began.
    if not fresh:
        settings = with_original_defaults(settings, next(iter(folders.values())))
    # A suite's official protocol may supply defaults, such as the number of samples.
    config = with_protocol(settings).benchmark
    sampling = benchmark_sampling(settings)
    return (
        f"benchmark: {config.prompts}, {plural(config.samples, 'sample')} per problem, "
        f"k {','.join(map(str, config.k))}, temperature {sampling.temperature:g}, "
        f"at most {sampling.max_tokens} tokens, "
        f"into {', '.join(map(displayed_location, folders.values()))}"
    )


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
    """Compares finished benchmarks, problem by problem.

    Each of RESULTS is a benchmark's output folder, with a results.json. The others are compared
    with the first, as paired differences with 95% confidence intervals.

    \b
    Example:
        halo-forge benchmark compare scores/base scores/raft --format markdown
    """
    from haloforge.benchmark.compare import compare, read_results
    from haloforge.cli.render.comparison import comparison_json, comparison_markdown
    from haloforge.cli.render.tables import comparison_table
    from haloforge.files.jsonl import write_lines
    from haloforge.store.outputs import Outputs, written_as

    # An existing file may be overwritten only if it looks like an earlier comparison.
    outputs = Outputs([output], written_as(_COMPARISON_FILE), fresh) if output is not None else None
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
        with outputs.temporary_paths() as [file]:
            write_lines(file, [text])
        show(as_json, lambda: {"output": output}, lambda: f"Comparison: {output}")


def _results_text(results: "dict[str, Result]", folders: dict[str, Path]) -> str:
    """Returns one model's results table or a comparison of several, and the output folders."""
    from haloforge.benchmark.compare import compare
    from haloforge.cli.render.tables import comparison_table, results_table
    from haloforge.store.remote import displayed_location

    several = len(results) > 1
    table = comparison_table(compare(results)) if several else results_table(results)
    where = (
        f"Samples, verdicts and results.json: {displayed_location(folder)}"
        for folder in folders.values()
    )
    return "\n".join([table, *where])
