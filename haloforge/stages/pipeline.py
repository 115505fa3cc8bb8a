"""Runs the whole pipeline as one job: a benchmark, SFT, RAFT, and a benchmark after each of them.

RAFT trains the model on its own correct completions. The optional control stage instead continues
SFT for the same time, to show whether RAFT was worth it. All stages share one `Session`, and with
it the vLLM engines, which therefore start only once.
"""

import json
from collections.abc import Collection, Iterator
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from pathlib import Path

from haloforge.benchmark.compare import compare
from haloforge.benchmark.measure import benchmark
from haloforge.benchmark.results import Result, on_common_problems, read_result
from haloforge.benchmark.summary import paired_differences, summarize, worse_sentence
from haloforge.config import Settings
from haloforge.errors import AllSolvedError
from haloforge.model.policy import Policy, resolve_policy
from haloforge.raft.cycle import raft
from haloforge.raft.held_out import best_policy
from haloforge.raft.lengths import fitting_problems
from haloforge.runtime.session import Session
from haloforge.runtime.shared_session import open_session
from haloforge.stages.control import Control
from haloforge.stages.data_lengths import Work
from haloforge.stages.last_weights import offering_last_weights
from haloforge.stages.lengths import choose_lengths
from haloforge.stages.pipeline_data import with_pipeline_data
from haloforge.stages.preflight import check_pipeline, may_resume
from haloforge.stages.sft import check_lengths, read_inputs, sft
from haloforge.store.clock import StageTimer
from haloforge.store.layout import BEST_RECORD, EXTRA_BENCHMARK, SECONDS
from haloforge.store.outputs import archive, claim
from haloforge.store.remote import displayed_location, run_folder
from haloforge.store.run import peek_record, stored_identity, write_atomic
from haloforge.store.storage import is_served
from haloforge.tasks.benchmark_problems import extra_settings, with_long_context
from haloforge.tasks.problems import training_problems
from haloforge.tasks.sft import common_system

SUMMARY = "summary.json"
_STAGES = "benchmark base", "sft", "benchmark sft", "raft", "benchmark raft"
_CONTROL_STAGES = "control", "benchmark control"


def pipeline(settings: Settings, fresh: bool = False) -> dict[str, Result]:
    """Runs all stages in `settings.output`, and returns the benchmark result of each stage's model.

    Finished stages are not repeated. `summary.json` holds the scores and seconds, and `report.html`
    shows them. If `sft.data` is None, SFT is skipped. Raises InputError if a training problem is
    also used for evaluation, or if another process is using the output folder. Errors from the
    stages are passed on.
    """
    check_pipeline(settings, fresh)
    output = run_folder(settings.output)
    # Lock the folder. With `fresh`, an old run in it is archived first.
    claim(output, (SECONDS,), fresh)
    settings = with_pipeline_data(settings, output).resuming(output)
    if "://" in settings.output and not may_resume(output):
        # Only the local copy of the folder shows that this run is new.
        check_pipeline(settings, fresh=True)
    # Write the file of stage times immediately, because it marks the folder as a pipeline's.
    if not (output / SECONDS).exists():
        write_atomic(output / SECONDS, "{}\n")
    config = settings.model_dump(mode="json")
    benchmarks = [settings, *extra_settings(settings).values()]
    with (
        offering_last_weights("raft train --checkpoint", output / "raft", output / "sft"),
        open_session(with_long_context(settings, benchmarks)) as session,
        session.observer.run(output, "pipeline", config),
    ):
        session.require_shared(output)
        return _Pipeline(session, output).run(settings)


def extra_results(settings: Settings, stages: Collection[str]) -> dict[str, dict[str, Result]]:
    """Returns a finished pipeline's results on its additional benchmark sets
    (`benchmark.extra_prompts`), by set and then by stage."""
    output = run_folder(settings.output)
    return {
        extra.benchmark.prompts: on_common_problems(
            {stage: read_result(output / f"{EXTRA_BENCHMARK}{name}" / stage) for stage in stages}
        )
        for name, extra in extra_settings(settings).items()
    }


class _Pipeline:
    """The stages of one pipeline, in the folder `output`."""

    def __init__(self, session: Session, output: Path) -> None:
        self._session = session
        self._output = output
        self._clock = StageTimer(output / SECONDS, partial(_announce_stage, session))

    def run(self, settings: Settings) -> dict[str, Result]:
        session = self._session
        output = self._output
        base = self._prepare(settings)
        # Within this block, SFT and RAFT may reuse the same training processes.
        with session.trainers.warm(session.private):
            results = {"base": self._benchmark("base", base)}
            after_sft = base
            if settings.sft.data:
                after_sft = self._clock.time("sft", lambda: sft(session, base, output / "sft"))
                results["sft"] = self._benchmark("sft", after_sft)
            last = self._clock.time("raft", lambda: _run_raft(session, after_sft, output / "raft"))
        # This is the model that the pipeline's folder stands for (model/run_model.py).
        has_best = (output / "raft" / BEST_RECORD).is_file()
        best = best_policy(output / "raft", after_sft) if has_best else last
        raft_result = self._benchmark("raft", best)
        if settings.control:
            results["control"] = self._benchmark("control", self._control(after_sft, rival=last))
        # All results must cover the same problems, so that they can be compared.
        results = on_common_problems(results | {"raft": raft_result})
        for line in compare(results).warnings:
            session.report.warn(f"benchmark: warning: {line}")
        self._write_summary(results, best)
        return results

    def _prepare(self, settings: Settings) -> Policy:
        """Announces the stages, chooses and checks the lengths, and returns the starting policy."""
        session = self._session
        has_sft = bool(settings.sft.data)
        stages = [*_STAGES, *(_CONTROL_STAGES if settings.control else ())]
        session.report.plan([stage for stage in stages if has_sft or not stage.endswith("sft")])
        base_benchmark = self._output / "benchmark" / "base"
        base = session.policy(None if has_sft else settings.raft.checkpoint, base_benchmark)
        if _measured_another_policy(base_benchmark, base):
            # The run was started by an earlier version, which ignored `raft.checkpoint`.
            base = session.policy(None, base_benchmark)
        # `Work` lists the stages, so that the token limits can be fitted to the data of them all.
        work = Work(
            [base],
            sft=has_sft,
            raft=True,
            benchmarks=[settings, *extra_settings(settings).values()],
            resumes=[base_benchmark, self._output / "sft", self._output / "raft"],
        )
        choose_lengths(session, work)
        session.check_memory(base, "engines", "trainers")
        # Only a new run is checked. A run that has begun has stored its identity in the folder.
        if not stored_identity(base_benchmark):
            _check_lengths(session, base)
        start = f"SFT on {settings.sft.data}, then RAFT" if has_sft else "RAFT"
        sets = ", ".join([settings.benchmark.prompts, *settings.benchmark.extra_prompts])
        session.report.say(f"pipeline: {start} on {settings.raft.prompts}, measured on {sets}")
        return base

    def _benchmark(self, stage: str, policy: Policy) -> Result:
        """Evaluates a stage's policy on all sets, and returns the result of `benchmark.prompts`."""
        session = self._session

        def on_set(folder: str, settings: Settings | None) -> Result:
            output = self._output / folder / stage
            # The stored benchmark is stale if more cycles or rounds have run since, or if a
            # different checkpoint is now the best.
            if stage in ("raft", "control") and _measured_another_policy(output, policy):
                archive(output)
            base_benchmark = output.with_name("base")
            return benchmark(
                session, policy, output, settings=settings, compared_with=base_benchmark
            )

        def on_all_sets() -> Result:
            # The main set comes last, so that its result marks the whole stage as finished.
            for name, settings in extra_settings(session.settings).items():
                on_set(f"{EXTRA_BENCHMARK}{name}", settings)
            return on_set("benchmark", None)

        return self._clock.time(f"benchmark {stage}", on_all_sets)

    def _control(self, start: Policy, rival: Policy) -> Policy:
        """Continues SFT from `start` for as long as RAFT took, and returns the resulting policy.
        `rival` is RAFT's last policy."""
        output = self._output
        control = Control(self._session, start, output=output / "control", raft=output / "raft")
        seconds = self._clock.seconds
        run = partial(control.run, sft_s=seconds["sft"], raft_s=seconds["raft"], rival=rival)
        with self._session.trainers.warm(self._session.private):
            return self._clock.time("control", run)

    def _write_summary(self, results: dict[str, Result], best: Policy) -> None:
        """Writes `summary.json`. Its entry `worse_on` lists the benchmark sets on which training
        made the model worse."""
        session = self._session
        seed = session.settings.seed
        extras = extra_results(session.settings, results)
        by_set = {session.settings.benchmark.prompts: results, **extras}
        worse_on = [name for name in by_set if worse_sentence(paired_differences(by_set[name]))]
        summary = {
            **summarize(results, seed),
            "seconds": {name: round(value, 1) for name, value in self._clock.seconds.items()},
            "engine_starts": len(session.engines.start_seconds),
            "engine_start_seconds": round(sum(session.engines.start_seconds), 1),
            "model": displayed_location(best.name),
            "extra": {source: summarize(extra, seed) for source, extra in extras.items()},
            "worse_on": worse_on,
        }
        write_atomic(self._output / SUMMARY, json.dumps(summary, indent=2) + "\n")


def _run_raft(session: Session, start: Policy, output: Path) -> Policy:
    """Runs RAFT, and returns its last policy.

    If `start` already solves every problem, returns `start` with a warning instead of failing.
    """
    try:
        last = raft(session, start, output)
    except AllSolvedError as error:
        session.report.warn(f"{error} (the pipeline keeps the model that RAFT began with)")
        return start
    best = peek_record(output / BEST_RECORD)
    if best:
        # Without this result, the stage's summary line would show the initial policy's score.
        session.report.result(f"cycle {best['cycle']} is the best" if best["cycle"] else "no gain")
    return last


def _check_lengths(session: Session, policy: Policy) -> None:
    """Raises InputError for an overlong prompt now, instead of hours later in SFT or RAFT."""
    settings = session.settings
    teacher_name = session.settings.raft.teacher
    if settings.sft.data:
        inputs = read_inputs(settings)
        check_lengths(session, policy, inputs)
        conversations, _, _ = inputs
        # The model that SFT produces will have this system prompt.
        policy = replace(policy, system=common_system(conversations))
    teacher = resolve_policy(teacher_name) if teacher_name and not is_served(teacher_name) else None
    problems = training_problems(settings).problems
    fitting_problems(session, policy, problems, teacher)  # It is called only for its errors.


def _measured_another_policy(folder: Path, policy: Policy) -> bool:
    """Returns whether the benchmark in `folder` was run with a different policy."""
    identity = stored_identity(folder)
    stored = identity.get("policy"), identity.get("weights")
    return None not in stored and stored != (policy.identity, policy.digest)


@contextmanager
def _announce_stage(session: Session, name: str) -> Iterator[None]:
    """Reports the start and the end of the stage `name` to the console and the run's log."""
    with session.report.running(name):
        session.observer.stage(name)
        yield
    session.observer.ended(name)
