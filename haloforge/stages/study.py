"""Runs a study: one pipeline per seed, with each result saved to a small file and then pooled.

A pipeline trains a model and benchmarks it at each stage, such as `base`, `sft` and `raft`.
Repeating the pipeline with several seeds shows whether a gain is more than luck. Each result file
holds a digest of its settings and data, so that results of different experiments are never pooled.
"""

import json
import os
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from haloforge.benchmark.compare import paired
from haloforge.benchmark.passk import Estimate, estimate
from haloforge.benchmark.results import Result
from haloforge.benchmark.summary import Estimates, paired_name, pairs
from haloforge.config import Settings
from haloforge.errors import HaloforgeError, InputError
from haloforge.files.jsonl import write_lines
from haloforge.model.bases import is_pinned
from haloforge.runtime.default_model import (
    FORMER_GPU_DEFAULT,
    began_with_former_default,
    policy_of_run,
)
from haloforge.schema import Problem, digest
from haloforge.stages.dropout import began_with_first_dropout, with_first_dropout
from haloforge.stages.pipeline import SUMMARY, extra_results, pipeline
from haloforge.stages.pipeline_data import stages_without_data, with_pipeline_data
from haloforge.stages.preflight import may_resume
from haloforge.store.outputs import Outputs, archive, is_free, never_replaceable
from haloforge.store.remote import run_folder
from haloforge.store.run import identity_of, peek_record
from haloforge.tasks import format_5, format_6
from haloforge.tasks.benchmark_problems import extra_settings, problems_to_measure
from haloforge.tasks.language_request import as_format_3
from haloforge.tasks.problems import Choice, as_released, choose_problems, prompts_digest
from haloforge.tasks.sft import read_sft
from haloforge.tasks.suites import suite_of

# Scores are nested by stage, then by measure, then by problem id.
_Scores = dict[str, dict[str, dict[str, float]]]


@dataclass(frozen=True)
class Study:
    """The results of a study, pooled over its seeds."""

    seeds: list[int]
    models: Estimates
    """The estimate of each measure, by stage."""
    differences: Estimates
    """The paired differences between stages, under keys of the form `later_minus_earlier`."""
    trivial_rate: dict[str, float]
    """The fraction of programs that cannot solve anything, such as `int main(){}`, by stage."""
    extra: "dict[str, Study]" = field(default_factory=dict)
    """The pooled results on each additional set of problems in `benchmark.extra_prompts`."""


def study(runs: Sequence[Settings], results: Path, fresh: bool = False) -> Study:
    """Runs the pipeline of each seed that has no result yet, and pools all results.

    `runs` holds the settings of each seed.

    `results/seed_N.json` is written when the run of seed N ends, so that a stopped study can
    resume. `fresh` first archives old results and runs. Raises InputError if a stored result was
    made with other settings. Raises HaloforgeError if samples were lost to infrastructure errors,
    which would bias the result.
    """
    if stages_without_data(runs[0]):  # All seeds use the data with which the first one began.
        first = None if fresh else run_folder(runs[0].output)
        runs = [with_pipeline_data(settings, first) for settings in runs]
    paths = {settings.seed: results / f"seed_{settings.seed}.json" for settings in runs}
    if fresh:
        # Archive all seeds now, so that a stopped study can resume without --fresh.
        Outputs([*paths.values()], never_replaceable, fresh=True).archive()
        for folder in (run_folder(settings.output) for settings in runs):
            if os.path.lexists(folder):
                archive(folder)
    if any(_has_first_dropout(settings, paths[settings.seed]) for settings in runs):
        runs = [with_first_dropout(settings) for settings in runs]
    records = dict[int, dict[str, Any]]()
    # An `Outputs` writes a file through a temporary one. `is_free` means that no result exists yet.
    outputs = dict[int, Outputs]()
    # Check every seed's result file first, because each run takes hours.
    for settings in runs:
        path = paths[settings.seed]
        if is_free(path):
            outputs[settings.seed] = Outputs([path], never_replaceable)
        else:
            records[settings.seed] = _read_record(path, settings)
    for settings in runs:
        if settings.seed not in records:
            # The study may have begun under release 0.5.0, which accepted some data files that are
            # now refused. `resuming` lets all its seeds read such files by the old rules.
            with format_5.resuming(bool(records) or may_resume(run_folder(settings.output))):
                record = _seed_record(settings, pipeline(_with_model_of(runs[0], settings)))
            with outputs[settings.seed].making() as [temporary]:
                write_lines(temporary, [_as_text(record)])
            records[settings.seed] = record
    return pool([records[settings.seed] for settings in runs], runs[0].benchmark.resamples)


def _has_first_dropout(settings: Settings, result: Path) -> bool:
    """Returns whether this seed began with the first default of the dropout. All seeds must then
    use it, or their results could not be pooled."""
    if "dropout" in settings.train.lora.model_fields_set:
        return False
    made_with = peek_record(result).get("settings_digest")
    if made_with:
        return _is_digest_of(made_with, with_first_dropout(settings))
    return began_with_first_dropout(run_folder(settings.output) / name for name in ("sft", "raft"))


def _with_model_of(first: Settings, settings: Settings) -> Settings:
    """Returns `settings` with an earlier release's default model, if the `first` seed began with
    that model. All seeds of a study must use the same model, even after an upgrade."""
    if settings.model is None and began_with_former_default(
        run_folder(first.output) / "benchmark" / "base"
    ):
        return settings.model_copy(update={"model": FORMER_GPU_DEFAULT})
    return settings


def pool(records: Sequence[Mapping[str, Any]], resamples: int) -> Study:
    """Averages each problem's scores over the seeds, and then estimates intervals over problems.

    Each of `records` is the content of one seed's result file (see `_seed_record`).

    The intervals cover the variation between problems, but not between seeds. A problem is left out
    if its tests were faulty for any seed. Raises InputError if the seeds have different problems or
    base models.
    """
    if len({frozenset(record["problems"]) for record in records}) > 1:
        raise InputError(
            "the benchmark's problems changed from one seed to the next, so the results cannot be "
            "pooled; run all seeds again with --fresh"
        )
    if len({record.get("base_digest") for record in records} - {None}) > 1:
        raise InputError(
            "the base model's weights changed from one seed to the next, so the results cannot be "
            "pooled; start again with --fresh"
        )
    faulty_problems = {problem for record in records for problem in record.get("at_fault", [])}
    # Related problems share a group, and the bootstrap resamples them together.
    groups: dict[str, str] = {
        name: row["group"]
        for name, row in records[0]["problems"].items()
        if name not in faulty_problems
    }
    scores = _mean_scores(records, groups)
    return Study(
        seeds=[record["seed"] for record in records],
        models={
            stage: _estimates(measures, groups, resamples) for stage, measures in scores.items()
        },
        differences={
            paired_name(later, earlier): paired(
                scores[later], scores[earlier], groups, resamples, seed=0
            )
            for later, earlier in pairs(scores)
        },
        trivial_rate={
            stage: sum(record["trivial_rate"][stage] for record in records) / len(records)
            for stage in scores
        },
        extra={
            source: pool(_records_of_extra_set(records, source), resamples)
            for source in records[0].get("extra", {})
        },
    )


def _records_of_extra_set(
    records: Sequence[Mapping[str, Any]], source: str
) -> list[dict[str, Any]]:
    """Returns each seed's results on the additional set `source`, in the form that `pool` takes."""
    return [{**record["extra"][source], "seed": record["seed"]} for record in records]


def _mean_scores(records: Sequence[Mapping[str, Any]], problems: Iterable[str]) -> _Scores:
    """Returns the scores of `problems`, each averaged over the seeds' `records`."""
    means: _Scores = {}
    for problem in problems:
        # This has the problem's scores for each seed, nested by stage and then by measure.
        seeds = [record["problems"][problem]["values"] for record in records]
        for stage, measures in seeds[0].items():
            for measure in measures:
                # Records of earlier releases have fewer measures.
                if all(measure in seed[stage] for seed in seeds):
                    mean = sum(seed[stage][measure] for seed in seeds) / len(records)
                    means.setdefault(stage, {}).setdefault(measure, {})[problem] = mean
    return means


def _estimates(
    measures: Mapping[str, Mapping[str, float]], groups: Mapping[str, str], resamples: int
) -> dict[str, Estimate]:
    """Returns the mean and the interval of each measure, from its score for each problem."""
    estimates = {}
    for measure, scores in measures.items():
        problem_groups = [groups[problem] for problem in scores]
        estimates[measure] = estimate(list(scores.values()), problem_groups, resamples, seed=0)
    return estimates


def _seed_record(settings: Settings, results: Mapping[str, Result]) -> dict[str, Any]:
    """Returns the record to store for one seed: its summary and each problem's scores."""
    _require_complete(results, settings.seed)
    extras = extra_results(settings, results)
    for extra in extras.values():
        _require_complete(extra, settings.seed)
    summary = json.loads((run_folder(settings.output) / SUMMARY).read_text())
    return {
        "seed": settings.seed,
        "settings_digest": _settings_digest(settings),
        "base_digest": next(iter(results.values())).base_digest,
        **_with_problems(summary, results),
        "extra": {
            source: _with_problems(summary["extra"][source], extra)
            for source, extra in extras.items()
        },
    }


def _require_complete(results: Mapping[str, Result], seed: int) -> None:
    incomplete = [name for name, result in results.items() if not result.complete]
    if incomplete:
        raise HaloforgeError(
            f"seed {seed}: infrastructure errors kept some benchmark samples from being judged "
            f"(models: {', '.join(incomplete)}); run the study again to judge those samples"
        )


def _with_problems(summary: Mapping[str, Any], results: Mapping[str, Result]) -> dict[str, Any]:
    """Returns the summary of one set of problems, with the scores of each problem."""
    groups = next(iter(results.values())).groups
    record = {name: summary[name] for name in summary if name not in ("seeds", "problems", "model")}
    record["problems"] = {
        problem: {
            "group": groups[problem],
            "values": {stage: _scores_of(problem, result) for stage, result in results.items()},
        }
        for problem in sorted(groups)
    }
    return record


def _scores_of(problem: str, result: Result) -> dict[str, float]:
    """Returns one problem's score for each measure that a study stores."""
    return {
        measure: round(scores[problem], 6)
        for measure, scores in result.values.items()
        if not measure.startswith(("compile@", "trivial")) and problem in scores
    }


def _settings_digest(
    settings: Settings, released: bool = False, format_3: bool = False, format_4: bool = False
) -> str:
    """Returns a digest of the settings and data that determine the result, except the seed.

    Three flags read the data files as an earlier version did, to reproduce that version's digest:
    `released` for the first two releases, and `format_3` and `format_4` for the releases that
    stored their runs in versions 3 and 4 of the file format.
    """
    # Neither the number of engines nor their automatic batch size changes a completion.
    # Seeding does not change the distribution of the samples.
    ignored_rollout = {"engines", "seeded"}
    if settings.rollout.max_num_seqs is None:
        ignored_rollout.add("max_num_seqs")
    ignored_train = {"seed"}
    if settings.train.gradient_checkpointing is None:
        ignored_train.add("gradient_checkpointing")
    # `identity_of` returns the settings that differ from their defaults, except the given names.
    rollout = identity_of(settings.rollout, ignored_rollout)
    raft = settings.raft.model_copy(update={"train_on_truncated": settings.raft.keeps_truncated})
    identity = {
        **identity_of(settings, {"seed", "output", "ray", "plan", "observe", "rollout"}),
        **({"rollout": rollout} if rollout else {}),
        "train": identity_of(settings.train, ignored_train),
        # Only the settings that can change a verdict count.
        "verify": settings.verify.verdict_identity(),
        # The digest covers the problems themselves, so it omits the settings that select them.
        "raft": identity_of(raft, {"exclude"}),
        "benchmark": identity_of(
            settings.benchmark, {"exclude", "data_dir", "from_date", "to_date"}
        ),
    }

    def problems_of(choice: Choice) -> list[Problem]:
        earlier = as_released(choice.prompts, settings.language) if released else None
        problems = choose_problems(choice, settings.language, earlier, sql=settings.sql).problems
        return [*map(as_format_3, problems)] if format_3 else problems

    # A suite is a public benchmark, such as HumanEval, which has its own way to load problems.
    is_suite = suite_of(settings.benchmark.prompts) is not None
    benchmark_problems = (
        problems_to_measure(settings).problems if is_suite else problems_of(settings.benchmark)
    )
    problems = [problems_of(settings.raft), benchmark_problems]
    problems += [problems_to_measure(extra).problems for extra in extra_settings(settings).values()]
    sft_settings = settings.sft
    rows = read_sft(
        sft_settings.data,
        settings.language,
        settings.system,
        sft_settings.difficulty,
        sft_settings.limit,
        keep_empty=released,
        format_3=format_3,
        format_4=format_4,
        sql=settings.sql,
    )
    return digest(json.dumps(identity, sort_keys=True), *map(prompts_digest, problems), *rows)


def _read_record(path: Path, settings: Settings) -> dict[str, Any]:
    """Returns a seed's stored result. Raises InputError if its settings or weights differ."""
    try:
        record: dict[str, Any] = json.loads(path.read_text())
        made_with = record["settings_digest"]
    except (ValueError, KeyError, TypeError):
        raise InputError(
            f"{path}: cannot be read as a seed's result, so it is damaged or comes from "
            "elsewhere; move the file away, and that seed runs again"
        ) from None
    if not _is_digest_of(made_with, settings):
        raise InputError(
            f"{path} was made with other settings or problems; move the file away to repeat this "
            "seed, or use another --results"
        )
    stored_weights = record.get("base_digest")
    if stored_weights and _base_digest(settings) not in (None, stored_weights):
        raise InputError(
            f"the weights of {settings.model} have changed since {path} was made; start again "
            "with --fresh, or give a new folder for the results with --results"
        )
    return record


def _is_digest_of(made_with: str, settings: Settings) -> bool:
    # A data file that is now refused is read by the rules of release 0.5.0, as in `study`.
    with format_5.resuming(has_begun=True):
        is_current = made_with == _settings_digest(settings)
    with suppress(InputError), format_6.reading():
        is_current = is_current or made_with == _settings_digest(settings)
    return is_current or _is_earlier_digest(made_with, settings)


def _base_digest(settings: Settings) -> str | None:
    """Returns the digest of this seed's base model, or None if that needs the Hub or the cluster.

    Because the digest may be unknown here, `pool` also compares the seeds with each other.
    """
    name = settings.model
    if name is None or not (is_pinned(name) or Path(name).is_dir()):
        return None
    return policy_of_run(name, run_folder(settings.output)).base.digest


@format_5.reading()
def _is_earlier_digest(made_with: str, settings: Settings) -> bool:
    """Returns whether an earlier release computed the digest `made_with` for these settings.
    The decorator makes it read the data files by the rules of release 0.5.0."""
    if made_with == _settings_digest(settings):  # This is the digest of release 0.5.0.
        return True
    if made_with == _settings_digest(settings, format_4=True):
        return True
    if made_with == _settings_digest(settings, format_3=True):
        return True
    try:
        return made_with == _settings_digest(settings, released=True)
    except InputError:  # Earlier releases could not read these files.
        return False


def _as_text(record: Mapping[str, Any]) -> str:
    """Returns the record as JSON with one line per problem, for small files and readable diffs."""
    rows = [f"    {json.dumps(p)}: {json.dumps(row)}" for p, row in record["problems"].items()]
    values = {name: json.dumps(value) for name, value in record.items()}
    values["problems"] = "{\n" + ",\n".join(rows) + "\n  }"
    lines = [f"  {json.dumps(name)}: {value}" for name, value in values.items()]
    return "{\n" + ",\n".join(lines) + "\n}"
