"""Passes the events of a run to its log, metrics, trackers and report.

A stage may repeat in cycles, and its work is divided into phases, such as `train`. The
events go to these destinations:

- `Metrics` holds the counters and gauges that Ray exports.
- `Trackers` sends curves to experiment trackers, such as TensorBoard.
- `Activity` measures how busy the engines (vLLM), verifiers (test runners) and trainers are.
- `LiveReport` rewrites the run's HTML report. `Report`, in contrast, is the terminal's output.
"""

import json
import logging
import math
import threading
import time
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Any

from haloforge.config.observe import ObserveSettings
from haloforge.console.logger import LOGGER, Throttle
from haloforge.console.progress import Report
from haloforge.console.secrets import redacted
from haloforge.errors import first_line
from haloforge.observe.activity import Activity
from haloforge.observe.environment import environment
from haloforge.observe.live import LiveReport
from haloforge.observe.log import ENDED, append, attach, detach, write
from haloforge.observe.metrics import Metrics
from haloforge.observe.trackers import Trackers, check_trackers
from haloforge.schema import UNSCORED, Outcome, num_scored
from haloforge.store import layout
from haloforge.store.remote import displayed_location, upload_logs_if_remote
from haloforge.train.metrics import PLOTTED_METRICS
from haloforge.verify.workers.queue import Work

if TYPE_CHECKING:
    from haloforge.benchmark.passk import Estimate
    from haloforge.rollout.pool import EnginePool
    from haloforge.train.metrics import StepMetrics

_JOIN_S = 5.0
"""How long the end of a run waits for the background thread to stop."""
_FOREGROUND_POLL_S = 0.3
"""The timeout for polling the engines while the run waits for the result."""
_BACKGROUND_POLL_S = 2.0
"""The timeout for polling the engines in the background."""
_UPLOAD_EVERY_S = 60.0

_COMPARED = ("benchmark base", "benchmark sft", "benchmark raft")
"""The benchmark stages of a pipeline. Trackers also show their results as the points 0, 1 and 2 of
a single chart."""


class Observer:
    """Monitors the runs of a session, one at a time. If it is disabled, its methods do nothing.

    The rest of haloforge reports each event by calling one of the methods. The observed run is the
    outermost folder, so RAFT inside a pipeline's folder is part of the pipeline's run. Starting a
    run raises ResourceError if a tracker is not installed. Later monitoring errors are reported
    once and never stop the run.
    """

    def __init__(self, settings: ObserveSettings, report: Report) -> None:
        self._terminal = report
        self.use_settings(settings)
        self._metrics = Metrics()
        self._activity = Activity()
        self._run: Path | None = None
        self._stage = ""
        self._phase = ""
        self._cycle = 0
        self._phase_began = time.monotonic()
        self._config: Mapping[str, Any] = {}
        self._has_reached_first_phase = False
        self._pool: EnginePool | None = None
        self._lock = threading.RLock()
        self._stop_watching = threading.Event()
        self._watcher: threading.Thread | None = None
        self._live_report: LiveReport | None = None
        self._reported_at = -math.inf
        self._trackers: Trackers | None = None
        # The throttle keeps a flood of similar warnings out of the log.
        self._unscored_warnings = Throttle()
        self._reported_faults: set[str] = set()

    def use_settings(self, settings: ObserveSettings) -> None:
        self._settings = settings
        # This replaces the log handler of any earlier command in this process.
        self._log = attach(getattr(logging, settings.log_level.upper()), self._terminal.say)
        if not settings.enabled:
            detach()

    @contextmanager
    def run(self, folder: Path, stage: str, config: Mapping[str, Any]) -> Iterator[None]:
        """Observes the block as work on the run in `folder`, starting with `stage`.

        If the folder is inside the current run, the block is part of that run. After an error, the
        run stays open until `close` receives the error. A run that is refused before its first
        phase leaves no files behind.
        """
        entered = self.enter(folder, stage, config)
        yield
        if entered:
            self._end_run(failed=False)

    def enter(self, folder: Path, stage: str, config: Mapping[str, Any]) -> bool:
        """Starts observing the run in `folder`, until `close` is called or another run starts.
        Returns False if the folder is part of the current run or if the observer is disabled."""
        run = folder.resolve()
        is_in_current_run = self._run is not None and run.is_relative_to(self._run)
        if is_in_current_run or not self._settings.enabled:
            return False
        check_trackers(self._settings)
        # An earlier run is still open if it ended with an error that the caller caught.
        self._end_run(failed=True)
        name = displayed_location(run)  # This is a URI if the run is kept in object storage.
        here = Path.cwd()
        if "://" not in name and run.is_relative_to(here):
            name = str(run.relative_to(here))
        self._run = run
        self._config = config
        self._has_reached_first_phase = False
        self._reported_faults = set()
        self._metrics.tags["run"] = name
        self.stage(stage)
        self._live_report = LiveReport(run, self._terminal.say)
        self._reported_at = -math.inf
        if "://" not in name:
            page = f"{name}/{layout.REPORT}"
            self._terminal.print_unlogged(f"report: {page} (samples: halo-forge view {name})")
        self._stop_watching = threading.Event()
        self._watcher = threading.Thread(
            target=self._watch,
            args=(self._stop_watching, self._live_report),
            name="observer",
            daemon=True,
        )
        self._watcher.start()
        return True

    def stage(self, name: str) -> None:
        """Records that a new stage of the run begins, outside of any cycle."""
        self._record_activity()
        with self._lock:
            self._set_position(name, 0)

    @contextmanager
    def phase(self, name: str, cycle: int = 0) -> Iterator[None]:
        """Marks the block as a phase of the current stage, in `cycle`. Nested phases are
        ignored."""
        if self._phase or self._run is None:
            yield
            return
        if not self._has_reached_first_phase:
            self._begin(self._run)
        self._record_activity()
        with self._lock:
            self._phase = name
            self._phase_began = time.monotonic()
            self._activity.begin()
            self._set_position(self._stage, cycle or self._cycle)
        self._write_state(layout.RUNNING)
        try:
            yield
        finally:
            self._record_activity()
            with self._lock, self._suppress_errors("Ray's metrics cannot be updated"):
                self._phase = ""
                self._metrics.reset_state_gauges()

    def engines(self, pool: "EnginePool | None") -> None:
        """Sets the pool of engines whose load is polled."""
        self._pool = pool
        if self._run is not None:
            self._poll_engines(_FOREGROUND_POLL_S)

    def judged(self, sample: Mapping[str, Any], verdict: Mapping[str, Any]) -> None:
        """Records that a sample has received its verdict."""
        if self._run is None:
            return
        outcome = verdict["outcome"]
        extra = {"sample_id": sample["sample_id"]}
        # A sample that is judged again has no `num_tokens`, because its tokens were counted before.
        self._activity.judged(outcome, verdict["reward"], sample.get("num_tokens", 0))
        if outcome in UNSCORED:  # The infrastructure or the problem's tests failed, not the model.
            is_infra_error = outcome == Outcome.INFRA_ERROR
            what = "a sample" if is_infra_error else f"samples of problem '{sample['problem_id']}'"
            why = (verdict.get("diagnostics") or "").strip().partition("\n")[0]
            warning = f"could not judge {what}: {why or 'no reason is known'}"
            if line := self._unscored_warnings.take(warning):
                LOGGER.warning("%s", line, extra=extra)
        elif self._log.level <= logging.DEBUG:
            name = f"{sample['problem_id']} {sample['index']}"
            LOGGER.debug("%s: %s, %g", name, outcome, verdict["reward"], extra=extra)

    def verifier_worked(self, work: Work) -> None:
        self._activity.verifier_worked(work)

    @property
    def verifying_s(self) -> float:
        """The seconds that all verifiers together have been busy."""
        return self._activity.verifying_s

    def verifiers(self, number: int) -> None:
        """Records the number of verifiers with which a stage begins."""
        self._activity.verifiers(number)

    def trainers(self, number: int) -> None:
        """Records the number of training workers in this phase."""
        self._activity.trainers(number)

    def restarted(self, part: str, number: int) -> None:
        """Records that `number` engines, verifiers or trainers died and were restarted."""
        if number and self._run is not None:
            self._activity.restarted(part, number)
            LOGGER.info("restarts of %ss: %d", part, number)

    def trained(self, step: "StepMetrics", workers: int) -> None:
        """Records the metrics of a finished optimizer step."""
        if self._run is None:
            return
        self._activity.trained(step.seconds, workers)
        values: dict[str, float | None] = {name: getattr(step, name) for name in PLOTTED_METRICS}
        with self._suppress_errors("Ray's metrics cannot be updated"):
            for name, value in {"step": step.step, **values}.items():
                self._metrics.set(f"haloforge_train_{name}", value)
        if self._trackers is not None:
            part = f"{self._stage} {self._cycle}" if self._cycle else self._stage
            self._trackers.step(part, values, step.step)

    def sampled(self, figures: Mapping[str, float]) -> None:
        """Records that a cycle has its samples. `figures` holds statistics about the age of the
        samples and the load on the engines."""
        if self._run is None or not figures:
            return
        with self._suppress_errors("Ray's metrics cannot be updated"):
            self._metrics.set_all("haloforge_rollouts", "measure", figures)
        self._track("rollouts", {f"rollouts/{name}": value for name, value in figures.items()})

    def selected(self, summary: Mapping[str, Any], health: Mapping[str, float | None]) -> None:
        """Records a cycle's selection of samples. `health` holds the metrics that indicate a policy
        collapse."""
        if self._run is None:
            return
        kept = summary["kept"]
        outcomes = summary["outcomes"]
        # `summary` counts the samples kept for training, and those that each rule dropped.
        dropped = {f"dropped_{rule}": number for rule, number in summary["dropped"].items()}
        with self._suppress_errors("Ray's metrics cannot be updated"):
            self._metrics.set_all("haloforge_selected", "rule", {"kept": kept, **dropped})
            self._metrics.set_all("haloforge_health", "sign", health)
        scored = max(1, num_scored(outcomes))
        shares = {name: n / scored for name, n in outcomes.items() if name not in UNSCORED}
        self._track(
            "selection",
            {"raft/mean_reward": summary["mean_reward"], "raft/kept": kept}
            | {f"raft/{name}": summary.get(name) for name in ("pass_rate", "training_reward")}
            | {f"scores/{name}": mean for name, mean in summary.get("scores", {}).items()}
            | {f"outcomes/{name}": share for name, share in shares.items()}
            | {f"health/{name}": value for name, value in health.items()},
        )

    def measured(self, measures: "Mapping[str, Estimate]") -> None:
        """Records the metrics of a benchmark, or of a cycle's evaluation on held-out problems."""
        if self._run is None:
            return
        with self._suppress_errors("Ray's metrics cannot be updated"):
            for name, estimate in measures.items():
                for bound in ("mean", "low", "high"):
                    value = getattr(estimate, bound)
                    self._metrics.set("haloforge_held_out", value, measure=name, bound=bound)
        # Trackers group their curves by `part`. During RAFT, these are held-out evaluations.
        part = "held_out" if self._stage == "raft" else self._stage
        self._track(part, {f"{part}/{name}": each.mean for name, each in measures.items()})
        if part in _COMPARED and self._trackers is not None:
            values = {f"benchmark/{name}": each.mean for name, each in measures.items()}
            self._trackers.cycle(f"{part} compared", values, _COMPARED.index(part))

    def ended(self, what: str) -> None:
        """Records the end of a stage or a cycle, and updates the report unless it is recent."""
        if self._live_report is not None and self._has_reached_first_phase:
            LOGGER.debug("%s has ended", what)
            self._record_activity()
            self._write_report(self._live_report)

    def _write_report(self, live: LiveReport) -> None:
        """Requests a report, at most once every `report_s` seconds. The limit exists because each
        report takes seconds of CPU time away from the run."""
        now = time.monotonic()
        if now - self._reported_at >= self._settings.report_s:
            self._reported_at = now
            live.write()

    def close(self, error: BaseException | None = None) -> None:
        """Ends the run. `error` is the exception that stopped the run, if any."""
        if error is not None and self._run is not None and self._has_reached_first_phase:
            if isinstance(error, KeyboardInterrupt):
                LOGGER.warning("stopped", extra={ENDED: error})
                self._write_state(layout.STOPPED)
            else:
                message = f"{type(error).__name__}: {error}"
                LOGGER.error("%s", message, exc_info=error, extra={ENDED: error})
                self._write_state(layout.FAILED, message)
        self._end_run(failed=error is not None)

    def _begin(self, run: Path) -> None:
        """Records the environment and starts the trackers. This waits until the run's first phase,
        so that a run that is refused leaves no files."""
        self._has_reached_first_phase = True
        with self._suppress_errors("the versions and hardware cannot be recorded"):
            write(run / layout.LOGS / layout.ENVIRONMENT, environment().model_dump_json() + "\n")
        with self._suppress_errors("nothing can be sent to the experiment trackers"):
            name = self._metrics.tags["run"]
            self._trackers = Trackers(run, name, self._settings, self._terminal.say)
            self._trackers.begin(self._config)

    def _end_run(self, failed: bool) -> None:
        """Stops monitoring the current run, if there is one, and writes its final report."""
        if self._run is None:
            return
        self._record_activity()
        if not failed and self._has_reached_first_phase:
            self._write_state(layout.FINISHED)
        self._stop_watching.set()
        if self._watcher is not None:
            self._watcher.join(_JOIN_S)  # The thread may be busy polling the engines.
        if num_suppressed := self._unscored_warnings.take_num_skipped():
            LOGGER.warning(
                "%d further samples could not be judged; `halo-forge samples RUN --outcome "
                "infra_error --full` shows why",
                num_suppressed,
            )
        if self._trackers is not None:
            with self._suppress_errors("nothing can be sent to the experiment trackers"):
                self._trackers.close(failed)
        self._upload_logs(last=True)
        if self._live_report is not None:
            self._live_report.close(write=self._has_reached_first_phase)
        self._metrics.forget()
        with self._lock:
            self._log.end(failed)
            self._run = None
            self._live_report = None
            self._trackers = None
            self._watcher = None
            self._phase = ""

    def _track(self, part: str, values: Mapping[str, float | None]) -> None:
        """Sends `values` to the trackers, as the current cycle's point on the curves of `part`."""
        if self._trackers is not None:
            self._trackers.cycle(part, values, self._cycle)

    def _set_position(self, stage: str, cycle: int) -> None:
        """Sets the stage and the cycle that later metrics and log lines are tagged with."""
        if self._run is not None:
            self._stage = stage
            self._cycle = cycle
            self._metrics.tags |= {"stage": stage, "cycle": str(cycle or "")}
            self._log.begin(self._run, stage.replace(" ", "_"), cycle)

    def _watch(self, stop: threading.Event, live: LiveReport) -> None:
        """Runs in a background thread, and periodically records the activity, requests a report and
        uploads the logs."""
        began = saved_at = time.monotonic()
        while not stop.wait(self._settings.every_s):
            self._record_activity(_BACKGROUND_POLL_S)
            now = time.monotonic()
            every_s = self._settings.report_s
            if every_s and now - began >= every_s and self._has_reached_first_phase:
                self._write_report(live)
            if now - saved_at >= _UPLOAD_EVERY_S:
                saved_at = now
                self._upload_logs()

    def _poll_engines(self, timeout_s: float) -> None:
        pool = self._pool
        if pool is not None:
            with self._suppress_errors("engines do not report their load"):
                try:
                    self._activity.generated(pool.loads(timeout_s))
                except Exception:
                    # Ignore the error if the engines were shut down during the poll.
                    if self._pool is pool:
                        raise

    def _record_activity(self, timeout_s: float = _FOREGROUND_POLL_S) -> None:
        """Sends the activity since the last call to Ray's metrics and to `activity.jsonl`.

        `timeout_s` limits the wait for engines that do not respond.
        """
        if self._run is None:
            return
        self._poll_engines(timeout_s)
        with self._lock:
            if self._run is None:
                return
            # `interval` has the counts since the last call, and `row` is their line for the file.
            interval, row = self._activity.take()
            with self._suppress_errors("Ray's metrics cannot be updated"):
                self._metrics.repeat_result_gauges()  # Ray drops gauges that are not set again.
                # With `raft.overlap`, samples judged during training belong to the next cycle.
                is_training_in_cycle = self._phase == "train" and self._cycle
                sample_tags = {"cycle": str(self._cycle + 1)} if is_training_in_cycle else {}
                self._metrics.add_to_counters(interval, **sample_tags)
                if self._phase:
                    self._metrics.set_load_gauges(interval, row)
                    seconds = time.monotonic() - self._phase_began
                    self._metrics.set("haloforge_stage_seconds", seconds, phase=self._phase)
            if self._phase:
                with self._suppress_errors("the workers' utilization cannot be recorded"):
                    path = self._run / layout.LOGS / layout.ACTIVITY
                    append(path, json.dumps({**self._position(), **row}))

    def _position(self) -> dict[str, Any]:
        return {"stage": self._stage, "phase": self._phase, "cycle": self._cycle or None}

    def _write_state(self, state: str, message: str = "") -> None:
        """Writes `state.json`. If a run is killed, this file still says `running`, but no process
        holds the lock on the run's folder."""
        if self._run is None:
            return
        # Do not round the time. If it fell before the time at which the folder was locked, the
        # report would conclude that the run has been resumed.
        record = {"state": state, **self._position(), "at": time.time()}
        record["message"] = redacted(message)
        with self._suppress_errors("the run's state cannot be recorded"):
            write(self._run / layout.LOGS / layout.STATE, json.dumps(record) + "\n")

    def _upload_logs(self, last: bool = False) -> None:
        """Copies logs and TensorBoard files to object storage, if the run is stored there."""
        if self._run is None:
            return
        with self._suppress_errors("the logs cannot be uploaded"):
            for folder in (layout.LOGS, layout.TENSORBOARD):
                upload_logs_if_remote(self._run / folder, last)

    @contextmanager
    def _suppress_errors(self, fault: str) -> Iterator[None]:
        """Suppresses any error in the block, so that monitoring never stops a run. `fault` tells
        the user what is lost, and each distinct `fault` is reported only once."""
        try:
            yield
        except Exception as error:  # It may come from Ray, a disk or object storage.
            if fault not in self._reported_faults:
                self._reported_faults.add(fault)
                self._terminal.say(f"observe: {fault}: {first_line(error)}; the run continues")
