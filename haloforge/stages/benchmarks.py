"""The benchmark commands, which evaluate one or more models on a set of problems or on suites."""

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, NamedTuple

from haloforge.benchmark.measure import (
    begun_in,
    benchmark_all,
    output_folders,
    with_original_defaults,
)
from haloforge.benchmark.results import Result
from haloforge.benchmark.scoring import benchmark_sampling
from haloforge.benchmark.served import policies_to_measure
from haloforge.config import Settings
from haloforge.console.names import plural
from haloforge.runtime.shared_session import open_session
from haloforge.runtime.small_jobs import benchmarks_locally
from haloforge.store.remote import displayed_location, run_folder
from haloforge.store.storage import require_persistent_output
from haloforge.tasks.benchmark_problems import with_long_context, with_protocol


class SuiteResults(NamedTuple):
    """The results on one suite, and their folders. Both are keyed by the model's name."""

    suite: str | None
    """The suite's name, or None for the problems of `benchmark run`."""
    results: dict[str, Result]
    folders: dict[str, Path]


def run_benchmarks(
    settings: Settings,
    by_suite: Mapping[Any, Settings],
    models: Sequence[str | None],
    output: str | None,
    fresh: bool,
) -> list[SuiteResults]:
    """Evaluates every model on every suite in one session, so that the engines are shared.

    `by_suite` maps each suite's name to its settings, and has the single key None for `benchmark
    run`. `fresh` starts over instead of resuming.
    """
    # Models behind an HTTP server need no engines, so a small benchmark of them runs without Ray.
    local = benchmarks_locally(settings, models)

    measured = []
    has_subfolders = len(models) > 1 or None not in by_suite
    output_root = run_folder(output, of_benchmarks=has_subfolders) if output else None
    # The shared engines need a context that is long enough for every suite.
    with open_session(
        with_long_context(settings, by_suite.values()), trains=False, local=local
    ) as session:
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
            measured.append(SuiteResults(suite, results, folders))
    return measured


def _plan_line(settings: Settings, folders: Mapping[str, Path], fresh: bool) -> str:
    """Returns a line that says what will be evaluated, how, and where the results go."""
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
