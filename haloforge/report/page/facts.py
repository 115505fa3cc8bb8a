"""Builds the report's tables that have no plot: the setup, scores, timings and failures.

The stored data may be incomplete or untrusted. `mapping` therefore turns anything but a dict into
an empty dict, and `visible` replaces control characters. In a `Table`, `words` is the number of
leading columns that hold text instead of numbers.
"""

from collections import Counter
from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import Any

from haloforge.benchmark.error_changes import error_counts
from haloforge.benchmark.passk import Estimate
from haloforge.benchmark.results import Result
from haloforge.benchmark.summary import control_sentence, paired_differences, signed
from haloforge.config import Settings, by_dotted_name
from haloforge.console.names import plural
from haloforge.console.sanitize import visible
from haloforge.console.secrets import redacted
from haloforge.errors import InputError
from haloforge.report.page.files import mapping, number
from haloforge.report.page.measures import by_measure, measures_of
from haloforge.report.page.run import Run
from haloforge.report.page.svg import Table, by_column
from haloforge.report.page.warnings import reasons_of
from haloforge.report.page.words import NONE, duration, percent
from haloforge.schema import Outcome

KINDS = {
    "pipeline": "pipeline: base, SFT, RAFT",
    "raft": "RAFT",
    "sft": "SFT",
    "benchmark": "benchmark",
    "nothing": "no run",
}
_MAX_FAULTS = 50
_NAME_CHARS = 200
_SETTING_CHARS = 300
_MAX_LISTED = 6  # A table's cell lists at most this many sandbox tiers, toolchains or stages.
_MAX_FAILURE_ROWS = 12
_SECTION_TITLES = {"sft": "SFT", "raft": "RAFT", "benchmark": "benchmark"}
# These are the labels of the fractions of completions that a benchmark reports in `Result.shares`.
_SHARE_LABELS = {
    "no_code": "no code in the completion",
    "cut_off": "truncated at the token limit",
    "timed_out": "timed out",
    "trivial": "trivial: does nothing, cannot print, or does not read its input",
}


def what_was_run(run: Run) -> list[tuple[str, str]]:
    """Returns the run's setup (model, data, hardware and so on) as pairs of a label and a value."""
    facts = [
        ("run type", KINDS[run.kind]),
        ("model", _model(run)),
        *_data(run),
        ("sampling", _sampling(run)),
        *((f"changed from cycle {each.cycle} on", "; ".join(each.lines)) for each in run.changes),
        ("sandbox tier", _most_common(run, "tiers")),
        ("toolchains", _most_common(run, "toolchains")),
        ("hardware", _hardware(run.hardware)),
        ("versions", ", ".join(f"{name} {text}" for name, text in run.versions.items())),
    ]
    # None means that a fact does not apply to this run, and an empty text that it is unknown.
    return [(name, visible(text) or "not recorded") for name, text in facts if text is not None]


def _model(run: Run) -> str:
    base = run.about.get("base_public_id")
    digest = run.about.get("base_digest")
    name = str(base or run.settings.get("model") or "")
    return f"{name} (digest {digest})" if digest else name


def _data(run: Run) -> Iterator[tuple[str, str]]:
    """Yields a label and a description for the data of each stage."""
    sections = list(_SECTION_TITLES) if run.kind == "pipeline" else [run.kind]
    for section in filter(_SECTION_TITLES.get, sections):
        settings = mapping(run.settings.get(section))
        source = settings.get("data" if section == "sft" else "prompts")
        if source is None:
            continue
        parts = [str(source)]
        if settings.get("difficulty"):
            parts.append(f"difficulty {', '.join(map(str, settings['difficulty']))}")
        if settings.get("limit"):
            parts.append(f"limit {settings['limit']}")
        yield f"{_SECTION_TITLES[section]} data", ", ".join([*parts, *_sizes(run, section)])
    if "raft" in sections:
        held_out = mapping(run.settings.get("raft")).get("eval_prompts")
        yield "RAFT validation set", str(held_out or "none, so cycles are not evaluated")


def _sizes(run: Run, section: str) -> list[str]:
    """Returns phrases that say how much data the stage `section` used."""
    if section == "benchmark" and run.results:
        first = next(iter(run.results.values()))
        return [plural(first.problems, "problem"), f"{plural(first.samples, 'sample')} each"]
    if section == "raft":
        plan = mapping(run.cycles[-1].record.get("plan")) if run.cycles else {}
        settings = mapping(run.settings.get("raft"))
        samples = settings.get("samples_per_prompt")
        samples_label = "samples each on average" if settings.get("adaptive") else "samples each"
        problems = [plural(plan["problems"], "problem")] if "problems" in plan else []
        return [*problems, *([f"{samples} {samples_label}"] if samples else [])]
    rows = [training.facts.get("rows") for training in run.trainings if training.name == "SFT"]
    return [f"{row:,} conversations" for row in rows if isinstance(row, int)]


def _sampling(run: Run) -> str | None:
    """Describes the temperature, token limit and seed of sampling, or returns None if the run has
    no such settings."""
    rollout = mapping(run.settings.get("rollout"))
    if run.kind == "sft" or not rollout:
        return None
    raft_temperature = mapping(run.settings.get("raft")).get("temperature") if run.cycles else None
    values = {
        "temperature": rollout.get("temperature") if raft_temperature is None else raft_temperature,
        "max tokens": rollout.get("max_tokens"),
        "seed": run.settings.get("seed"),
    }
    # A benchmark's settings, its protocol or a model server may override the rollout settings.
    if run.kind == "benchmark":
        if not run.results:
            return None
        used = next(iter(run.results.values())).settings
        values["temperature"] = used.temperature_text
        values["max tokens"] = None if "max_tokens" in used.by_server else used.max_tokens
    return ", ".join(f"{name} {value}" for name, value in values.items() if value is not None)


def _most_common(run: Run, name: str) -> str | None:
    """Lists the sandbox tiers (levels of isolation) or the toolchains that judged the most samples.
    `name` is "tiers" or "toolchains". Returns None for SFT, which judges nothing."""
    if run.kind == "sft":
        return None
    total = sum((getattr(counts, name) for counts in run.counted.values()), Counter[str]())
    most_common = total.most_common(_MAX_LISTED)
    return ", ".join(f"{each} ({number:,} samples)" for each, number in most_common)


def _hardware(hardware: Mapping[str, Any]) -> str:
    if not hardware:
        return ""
    machine = f"{hardware['cpu']}, {hardware['cores']} cores, {hardware['memory_gb']:g} GB"
    if not hardware["ray_nodes"]:
        return f"{machine}; without Ray"
    cluster = f"{plural(hardware['ray_nodes'], 'node')}, {hardware['ray_cpus']:g} CPUs"
    gpus = f"{hardware['ray_gpus']:g} GPUs {' '.join(hardware['accelerators'])}".strip()
    return f"{machine}; Ray: {cluster}, {gpus}"


def settings_tables(run: Run) -> tuple[Table, Table] | None:
    """Returns a table of the settings that differ from their defaults, and one of all settings."""
    if not run.settings:
        return None
    defaults = _flat_settings(Settings().model_dump(mode="json"))
    settings = _flat_settings(run.settings)
    rows = [[name, value] for name, value in settings.items()]
    changed = [
        [name, value, defaults.get(name, NONE)]
        for name, value in rows
        if defaults.get(name) != value
    ]
    head = ["setting", "value", "default"]
    return (
        Table("Settings that differ from their defaults", head, changed, words=3),
        Table("All settings", head[:2], rows, words=2),
    )


def _flat_settings(tree: Mapping[str, Any]) -> dict[str, str]:
    """Returns the settings as printable strings, by dotted name."""
    # Redact secrets again here, because earlier versions stored URLs without redacting them.
    return {
        visible(name): "none" if value is None else visible(redacted(str(value)))[:_SETTING_CHARS]
        for name, value in by_dotted_name(tree).items()
    }


def before_and_after(run: Run) -> list[Table]:
    """Returns a table of each model's metrics. If the models were measured on common problems, a
    second table shows the differences between each pair of models."""
    return comparison_tables(run.results)


def extra_benchmarks(run: Run) -> dict[str, list[Table]]:
    """Returns the tables of metrics and differences for each additional file of problems on which a
    pipeline's models were measured."""
    return {
        visible(source): comparison_tables(results) for source, results in run.extra_results.items()
    }


def comparison_tables(results: Mapping[str, Result]) -> list[Table]:
    """Returns a table of the metrics in `results`, which are keyed by model, and if possible
    tables of the differences between the models and of their errors."""
    if not results:
        return []
    named = {name or "model": result for name, result in results.items()}
    caption = "Means over problems with 95% confidence intervals (bootstrap over problems)."
    tables = [by_measure(caption, named)]
    with suppress(InputError):  # The results may have no problem in common.
        if pairs := paired_differences(results):
            columns: dict[str, list[str]] = {"metric": measures_of(results)}
            for name, pair in pairs.items():
                title = name.replace("_minus_", " − ")  # noqa: RUF001
                columns[title] = [_difference(pair.get(m)) for m in columns["metric"]]
            caption = "Differences, paired by problem, in percentage points. Bold with * "
            caption += "means statistically significant: the interval excludes 0."
            tables.append(by_column(caption, columns, marked=True))
    if errors := error_counts(named)[:_MAX_FAILURE_ROWS]:
        rows = [[visible(e.group), e.example, *map(str, e.samples.values())] for e in errors]
        order = "that changed most" if len(named) > 1 else "with the most samples"
        head = ["error group", "example", *named]
        tables.append(Table(f"Failed samples in the error groups {order}", head, rows, words=2))
    return tables


def against_control(run: Run) -> str:
    """Returns a sentence that says whether a pipeline's RAFT model beat its control model, which
    continued SFT in place of RAFT. The result is empty until both models have been measured."""
    both = {name: result for name, result in run.results.items() if name in ("control", "raft")}
    with suppress(InputError):  # The results may have no problem in common.
        return control_sentence(paired_differences(both)) if run.kind == "pipeline" else ""
    return ""


def _difference(estimate: Estimate | None) -> str:
    """Formats a difference, with an asterisk if its confidence interval excludes 0."""
    if estimate is None:
        return "not measured"
    return signed(estimate) + ("*" if estimate.low > 0 or estimate.high < 0 else "")


def completion_statistics(run: Run) -> Table | None:
    """Returns a table of each benchmark's completion statistics, such as the truncated fraction,
    with its sandbox tiers and its number of infrastructure errors."""
    results = run.results
    if not results:
        return None
    shares = dict.fromkeys(share for result in results.values() for share in result.shares)
    names = [_SHARE_LABELS.get(share, share) for share in shares]
    columns = {"fraction of completions": [*names, "sandbox tier", "infrastructure errors"]}
    for name, result in results.items():
        tiers = ", ".join(sorted(result.sandbox_tiers)) or NONE
        values = [percent(result.shares.get(share)) for share in shares]
        columns[name or "model"] = [*values, tiers, f"{result.infra_errors:,}"]
    return by_column("Completion statistics", columns)


def times(run: Run) -> list[Table]:
    """Returns tables of the wall time of each pipeline stage, and of each step of each cycle."""
    tables = []
    if run.seconds:
        rows = [[visible(name), duration(value)] for name, value in run.seconds.items()]
        rows.append(["total", duration(sum(run.seconds.values()))])
        tables.append(Table("Wall time by stage, including resumes", ["stage", "time"], rows))
    steps = dict.fromkeys(step for cycle in run.cycles for step in cycle.seconds)
    if steps:
        columns = {"cycle": [str(cycle.number) for cycle in run.cycles]}
        for step in steps:
            took = [duration(cycle.seconds.get(step)) for cycle in run.cycles]
            columns[visible(step).replace("_", " ")] = took
        figures = [mapping(cycle.record.get("rollouts")) for cycle in run.cycles]
        waited = [number(each.get("waited_for_verdicts")) for each in figures]
        if any(share is not None for share in waited):
            columns["engines waited for verdicts"] = [percent(share, 0) for share in waited]
        tables.append(by_column("Wall time by step of each cycle", columns))
    return tables


def failures(run: Run) -> Table | None:
    """Returns a table of infrastructure errors, grouped by the first line of their diagnostics."""
    # `counts.lost` maps the first line of the diagnostics to its number of errors.
    counted = run.counted
    rows = []
    for line, count in reasons_of(counted.values()).most_common(_MAX_FAILURE_ROWS):
        where = [name for name, counts in counted.items() if counts.lost[line]]
        rows.append([line, ", ".join(where[:_MAX_LISTED]), f"{count:,}"])
    num_errors = sum(counts.outcomes[Outcome.INFRA_ERROR] for counts in counted.values())
    # The report reads the diagnostics of only some samples, so the other errors share one row.
    if unread := num_errors - reasons_of(counted.values()).total():
        rows.append(["others (diagnostics not read)", "", f"{unread:,}"])
    caption = "Infrastructure errors by diagnostics"
    head = ["diagnostics", "stage", "samples"]
    return Table(caption, head, rows, words=2) if rows else None


def problems_at_fault(run: Run) -> Table | None:
    """Returns a table of the problems with broken tests, and the first line of each diagnostic."""
    faults: dict[str, str] = {}
    for counts in run.counted.values():
        faults |= counts.at_fault
    more = f", the first {_MAX_FAULTS} of {len(faults):,}" if len(faults) > _MAX_FAULTS else ""
    rows = [[visible(name)[:_NAME_CHARS], line] for name, line in faults.items()][:_MAX_FAULTS]
    caption = f"Problems with broken tests{more}"
    return Table(caption, ["problem", "diagnostics"], rows, words=2) if rows else None
