"""Finds the warnings that appear at the top of the report, with the most serious first.

Each finder in `_FINDERS` yields the texts of one kind of warning, from these parts of a
`Run`:

- `results` has the metrics of each finished benchmark, by name.
- `scores` has the metrics on held-out problems after each training cycle. Cycle 0 is the start.
- `counted` has the `Counts` of the judged samples in each benchmark and cycle, by name.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from typing import NamedTuple

from haloforge.benchmark.results import faults_of
from haloforge.benchmark.summary import paired_differences, worse_sentence
from haloforge.console.names import at_fault, plural
from haloforge.console.sanitize import visible
from haloforge.errors import InputError
from haloforge.raft.health import FEW_STEPS, warnings
from haloforge.report.page.activity import restarts
from haloforge.report.page.columns import Counts
from haloforge.report.page.files import mapping, number
from haloforge.report.page.run import Run
from haloforge.report.page.words import listed, percent
from haloforge.schema import Outcome

# These outcomes show that a program was run, and not only compiled.
_OUTCOMES_OF_RUNNING = (
    *(Outcome.RUNTIME_ERROR, Outcome.TIMEOUT, Outcome.MEMORY_LIMIT, Outcome.OUTPUT_LIMIT),
    *(Outcome.WRONG_ANSWER, Outcome.PASSED),
)
# A tier is a level of sandbox isolation. A machine uses the strongest tier that works on it.
_STRONG_TIER = "bubblewrap"
_WEAK_TIERS = {
    "landlock": "this weaker sandbox has no namespaces, so programs see the machine's processes",
    "unsafe": "only resource limits apply, so programs can read and write all of your files",
}
_MAX_WARNINGS = 30
_MAX_MISSING_TOOLS = 3
# A warning lists at most this many stages. The one about lost samples also quotes an error.
_MAX_STAGES = 8
_MAX_STAGES_WITH_LOSSES = 6
_TIER_CHARS = 40  # A tier's name comes from the run's files, so it may have any length.


class Caution(NamedTuple):
    """A warning in the report."""

    kind: str
    """The category of the warning, which selects its style on the page."""
    text: str


def find_warnings(run: Run) -> list[Caution]:
    """Returns the warnings about a run, up to a limit of 30."""
    others = [Caution(kind, text) for kind, find in _FINDERS.items() for text in find(run)]
    return [*_status(run), *others][:_MAX_WARNINGS]


def _status(run: Run) -> Iterator[Caution]:
    status = run.status
    if status.state == "running":
        yield Caution("running", f"running: {status.where}. The results below are partial.")
    elif status.state == "stopped":
        how = f"it failed ({status.message})" if status.message else "it was stopped"
        text = f"not finished: {how} at {status.where}, and no process is running it."
        yield Caution("stopped", f"{text} Repeat the command to resume.")
    elif status.state == "empty":
        yield Caution("empty", "this folder does not contain a run yet")


def _regressions(run: Run) -> Iterator[str]:
    """Warns if a cycle, or a stage of a pipeline, has made the model worse on the same problems."""
    for cycle in run.cycles:
        if warning := cycle.record.get("regression"):
            yield f"cycle {cycle.number}: {visible(str(warning))}"
    by_set = {"the benchmark": run.results, **run.extra_results} if run.kind == "pipeline" else {}
    for source, results in by_set.items():
        with suppress(InputError):  # The results may have no problem in common.
            if sentence := worse_sentence(paired_differences(results)):
                yield f"{visible(source)}: {sentence}"


def _collapse(run: Run) -> Iterator[str]:
    """Warns of a collapse, in which the policy stops varying its completions. It compares
    the latest cycle's health metrics with the first cycle's."""
    measured = {cycle.number: cycle.health for cycle in run.cycles if cycle.health}
    for line in warnings([*measured.values()]):
        yield f"sign of a collapse in cycle {max(measured)}: {line}"


def _missing_tools(run: Run) -> Iterator[str]:
    reasons = reasons_of(run.counted.values()).most_common()
    missing = {line for counts in run.counted.values() for line in counts.missing_tools}
    about_tools = [(line, lost) for line, lost in reasons if line in missing]
    for line, lost in about_tools[:_MAX_MISSING_TOOLS]:
        text = f"a compiler or another tool is missing on a verifier's node: {line}"
        yield f"{text} ({plural(lost, 'sample')} lost)"


def _infrastructure_errors(run: Run) -> Iterator[str]:
    counted = run.counted
    lost = sum(counts.outcomes[Outcome.INFRA_ERROR] for counts in counted.values())
    if not lost:
        return
    share = percent(lost / sum(counts.samples for counts in counted.values()))
    stages = [name for name, counts in counted.items() if counts.outcomes[Outcome.INFRA_ERROR]]
    where = listed(stages[:_MAX_STAGES_WITH_LOSSES])
    text = f"{plural(lost, 'sample')} lost to infrastructure errors ({share}), in {where}"
    for line, count in reasons_of(counted.values()).most_common(1):
        text += f"; the most frequent ({count:,}): {line}"
    yield (
        f"{text}. They are excluded. Repeat the command to verify them again, except in cycles "
        "that are already trained."
    )


def _broken_tests(run: Run) -> Iterator[str]:
    counted = run.counted.values()
    results = [*run.scores.values(), *run.results.values()]
    problems = dict.fromkeys(problem for counts in counted for problem in counts.at_fault)
    problems |= dict.fromkeys(faults_of(results))
    if problems:
        samples = sum(counts.outcomes[Outcome.PROBLEM_ERROR] for counts in counted)
        yield (
            f"{visible(at_fault(problems, samples))}. They are neither scored nor trained on. Fix "
            "the problems, or exclude them with raft.exclude and benchmark.exclude."
        )


def reasons_of(counts: Iterable[Counts]) -> Counter[str]:
    """Counts infrastructure errors by the first line of their diagnostics."""
    return sum((each.lost for each in counts), Counter())


def _incomplete(run: Run) -> Iterator[str]:
    named = {}
    for cycle, result in run.scores.items():
        named[f"score of cycle {cycle}" if cycle else "score of the start"] = result
    named |= {f"benchmark {name}".strip(): result for name, result in run.results.items()}
    for name, result in named.items():
        if not result.complete:
            lost = f"{plural(result.infra_errors, 'sample')} lost to infrastructure errors"
            yield f"{name}: INCOMPLETE, {lost}; its metrics exclude them"


def _compile_only(run: Run) -> Iterator[str]:
    """Warns about benchmarks and cycles in which no problem has tests."""
    results = [*run.results.values(), *run.scores.values()]
    untested = [
        f"benchmark {name}".strip()
        for name, result in run.results.items()
        if not any(counts.tested for counts in result.per_problem.values())
    ]
    for name, counts in run.counted.items():
        ran = any(counts.outcomes[outcome] for outcome in _OUTCOMES_OF_RUNNING)
        if name.startswith("cycle") and counts.judged and not ran and not counts.tested:
            untested.append(name)
    if untested:
        where = listed(untested[:_MAX_STAGES])
        any_tested = any(c.tested for r in results for c in r.per_problem.values())
        pass_at_k_note = "" if any_tested else "; pass@k cannot be computed"
        yield (
            f"only compilation is checked in {where}: no problem there has runnable tests, so "
            f"a wrong program scores as well as a right one{pass_at_k_note}"
        )


def _weak_sandbox(run: Run) -> Iterator[str]:
    tiers = sum((counts.tiers for counts in run.counted.values()), Counter[str]())
    for tier, samples in sorted(tiers.items()):
        if tier != _STRONG_TIER:
            text = _WEAK_TIERS.get(tier, "this is not the strongest kind of sandbox")
            name = visible(tier)[:_TIER_CHARS]
            yield f"{plural(samples, 'sample')} judged in sandbox tier {name}: {text}"


def _restarts(run: Run) -> Iterator[str]:
    """Warns about crashed workers. Both the activity log and the records of the stages count
    restarts, so the higher count is used."""
    in_activity = restarts(run.activity)
    in_records = {
        "engine": sum(cycle.engine_restarts for cycle in run.cycles)
        + sum(each.engine_restarts for each in run.benchmarks),
        "trainer": sum(int(number(each.facts.get("restarts")) or 0) for each in run.trainings),
    }
    for kind in dict.fromkeys(("engine", "verifier", "trainer", *in_activity)):
        times = max(in_activity.get(kind, 0), in_records.get(kind, 0))
        if times:
            yield f"{visible(kind)}s crashed and were restarted {plural(times, 'time')}"


def _few_steps(run: Run) -> Iterator[str]:
    """Warns about trainings with very few optimizer steps, unless the model clearly improved."""
    steps = {
        training.name: int(number(training.facts.get("steps")) or len(training.steps))
        for training in run.trainings
        if training.done
    }
    # If each cycle samples only a batch of problems, all cycles form one training, so their steps
    # are added up.
    if mapping(run.settings.get("raft")).get("problems_per_cycle"):
        raft_steps = sum(count for name, count in steps.items() if name != "SFT")
        steps = {"SFT": steps.get("SFT", 0), "RAFT": raft_steps}
    few = [f"{n} in {name}" for name, n in steps.items() if 0 < n < FEW_STEPS]
    if few and not _has_gained(run):
        yield (
            f"too few optimizer steps to learn much: {listed(few[:_MAX_STAGES])}. Use more data, "
            "more samples per problem, more epochs or a smaller train.batch_size."
        )


def _has_gained(run: Run) -> bool:
    """Returns whether the last evaluated model is clearly better than the first, which means that
    their confidence intervals for pass@1 do not overlap."""
    for results in (run.results, run.scores):
        rates = [each.measures["pass@1"] for each in results.values() if "pass@1" in each.measures]
        if rates and rates[-1].low > rates[0].high:
            return True
    return False


# Maps each kind of warning to the function that yields its texts, most serious first.
_FINDERS: dict[str, Callable[[Run], Iterable[str]]] = {
    "worse": _regressions,
    "collapse": _collapse,
    "missing": _missing_tools,
    "lost": _infrastructure_errors,
    "at-fault": _broken_tests,
    "incomplete": _incomplete,
    "compile-only": _compile_only,
    "tier": _weak_sandbox,
    "restart": _restarts,
    "few-steps": _few_steps,
    "unreadable": lambda run: map(visible, run.unreadable),
}
