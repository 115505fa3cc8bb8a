"""Runs a study: one pipeline per seed, with each result saved to a small file and then pooled.

A pipeline trains a model and benchmarks it at each stage, such as `base`, `sft` and `raft`.
Repeating the pipeline with several seeds shows whether a gain is more than luck. Each result file
holds a digest of its settings and data, so that results of different experiments are never pooled.
"""

import json
import os
from collections.abc import Iterable, Mapping, Sequence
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
from haloforge.schema import digest
from haloforge.stages.dropout import began_with_first_dropout, with_first_dropout
from haloforge.stages.pipeline import SUMMARY, extra_results, pipeline
from haloforge.stages.pipeline_data import stages_without_data, with_pipeline_data
from haloforge.store.outputs import Outputs, archive, is_free, never_replaceable
from haloforge.store.remote import run_folder
from haloforge.store.run import identity_of, peek_record
from haloforge.tasks.benchmark_problems import extra_settings, problems_to_measure
from haloforge.tasks.problems import choose_problems, prompts_digest, training_problems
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
    # All seeds read their data as the first one did.
    runs = [settings.resuming(runs[0].output, settings.output) for settings in runs]
    records = dict[int, dict[str, Any]]()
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
            record = _seed_record(settings, pipeline(_with_model_of(runs[0], settings)))
            with outputs[settings.seed].temporary_paths() as [temporary]:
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
        return bool(made_with == _settings_digest(with_first_dropout(settings)))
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


def _settings_digest(settings: Settings) -> str:
    """Returns a digest of the settings and data that determine the result, except the seed."""
    # Neither the number of engines nor their automatic batch size changes a completion.
    # Seeding does not change the distribution of the samples.
    ignored_rollout = {"engines", "seeded"}
    if settings.rollout.max_num_seqs is None:
        ignored_rollout.add("max_num_seqs")
    ignored_train = {"seed"}
    if settings.train.gradient_checkpointing is None:
        ignored_train.add("gradient_checkpointing")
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
    if suite_of(settings.benchmark.prompts):
        measured = problems_to_measure(settings).problems
    else:
        language = settings.language
        measured, _ = choose_problems(
            settings.benchmark, language, None, settings.sql, settings.resumes
        )
    problems = [training_problems(settings).problems, measured]
    problems += [problems_to_measure(extra).problems for extra in extra_settings(settings).values()]
    sft_settings = settings.sft
    rows = read_sft(
        sft_settings.data,
        settings.language,
        settings.system,
        sft_settings.difficulty,
        sft_settings.limit,
        settings.sql,
        settings.resumes,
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
    if made_with != _settings_digest(settings):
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


def _base_digest(settings: Settings) -> str | None:
    """Returns the digest of this seed's base model, or None if that needs the Hub or the cluster.

    Because the digest may be unknown here, `pool` also compares the seeds with each other.
    """
    name = settings.model
    if name is None or not (is_pinned(name) or Path(name).is_dir()):
        return None
    return policy_of_run(name, run_folder(settings.output)).base.digest


def _as_text(record: Mapping[str, Any]) -> str:
    """Returns the record as JSON with one line per problem, for small files and readable diffs."""
    rows = [f"    {json.dumps(p)}: {json.dumps(row)}" for p, row in record["problems"].items()]
    values = {name: json.dumps(value) for name, value in record.items()}
    values["problems"] = "{\n" + ",\n".join(rows) + "\n  }"
    lines = [f"  {json.dumps(name)}: {value}" for name, value in values.items()]
    return "{\n" + ",\n".join(lines) + "\n}"
