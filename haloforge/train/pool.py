"""A pool of training workers, which can run one job after another in a single Ray Train run.

RAFT trains once in each cycle, and starting workers and loading the model each time
would be slow. The driver hands jobs to the workers through a `Progress` actor, which
also collects their events (such as the metrics of each step) and their files.

"Moments" are the optimizer's state. A job may defer them: it then returns only the weights, and a
background thread fetches the moments while the engines already sample.
"""

import os
import threading
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, NamedTuple

import ray
import ray.train
from ray.exceptions import OutOfMemoryError, RayActorError, RayError, RayTaskError
from ray.train import FailureConfig, LoggingConfig, RunConfig, ScalingConfig
from ray.train.torch import TorchTrainer

from haloforge.errors import HaloforgeError, InfraError, ResourceError, first_line
from haloforge.model.architecture import causal_config, config_in
from haloforge.store.layout import OPTIMIZER
from haloforge.system.process import cpu_worker_variables, gpu_trainer_variables
from haloforge.system.ray_internals import PlacementGroupCleanerCallback
from haloforge.train.controller import (
    AbortCallback,
    NoRestartCallback,
    WorkerNamingCallback,
    run_worker,
)
from haloforge.train.jobs import MomentsJob, TrainJob
from haloforge.train.loop import PATIENCE_S
from haloforge.train.model import ModelSize, model_size
from haloforge.train.optimizer_moments import is_whole
from haloforge.train.progress_actor import Event, start_progress
from haloforge.train.rendezvous import RendezvousConfig
from haloforge.train.settings import TrainSettings
from haloforge.train.stalls import collective_timeout_s

POLL_S = 0.25
START_ATTEMPTS = 10
"""How often Ray Train tries to place the workers. Each attempt times out after one minute."""
_STOP_S = 30.0  # When the pool stops, it waits at most this long for each of its threads.
# Fetching the optimizer state is given up if no data arrives for this long.
_MAX_SILENCE_S = 60.0
# These settings may change from one job to the next without restarting the workers.
_SETTINGS_READ_AT_EACH_STEP = {"learning_rate", "batch_size", "micro_batch_tokens", "epochs"}
_OUT_OF_MEMORY_MESSAGE = (
    "Ray ended a training worker because its node ran out of memory; lower train.workers or "
    "train.micro_batch_tokens, or set train.zero_stage=3"
)

Watcher = Callable[[Sequence[Event], int], None]
"""A function that gets a job's new events and number of new restarts, a few times a second."""


class _FileSignature(NamedTuple):
    """Identifies a file's content without reading it. A rename changes none of these values."""

    inode: int
    size: int
    modified_ns: int


class _WorkerState(NamedTuple):
    """Identifies what workers have in memory, to decide whether a job can reuse them.

    A job ends by saving the workers' tensors to files. If the next job starts from those same files
    and has the same setup, the workers already hold what it needs.
    """

    files: list[_FileSignature]
    """The files that store the same weights and moments as the workers hold."""
    setup: dict[str, Any]
    """The settings that cannot change without restarting the workers."""


class TrainerPool:
    """Training workers that start with the first job and can be reused for later jobs.

    With `persists`, the workers keep the model and the optimizer for the next job. With `offloads`,
    they leave their GPUs to the engines between jobs. A `warm` pool is for CPUs. Its processes can
    start early, and they stay alive between jobs so that they import their libraries only once.
    Without `persists`, they unload the model after each job. `title` names the Ray Train runs and
    the workers in the Ray dashboard.

    Each job also names the files of its starting weights, which restarted workers load. If a job
    does not start from the result of the previous job, new workers replace the old ones and load
    those files too. A job without `moments` starts with a new optimizer.
    """

    def __init__(
        self,
        persists: bool = True,
        offloads: bool = False,
        warm: bool = False,
        title: str = "train",
    ) -> None:
        self._title = title
        self.persists = persists
        self.offloads = offloads
        self.warm = warm
        self._run: _Run | None = None
        self._held: _WorkerState | None = None
        """What the workers have in memory after the last job."""
        self._saver: threading.Thread | None = None
        self._may_save = threading.Event()
        self.saving_error = ""
        """The reason why the last deferred optimizer state was not saved, if it is known."""
        self.tuned: dict[str, TrainSettings] = {}
        """The settings tuned for the pool's GPUs, keyed by a digest of the original settings."""

    @property
    def is_running(self) -> bool:
        return self._run is not None

    @property
    def is_offloaded(self) -> bool:
        """Whether running workers still hold some memory on the GPUs that the engines use."""
        return self.is_running and self.offloads

    @property
    def is_unloaded(self) -> bool:
        """Whether workers are waiting without a model."""
        return self._run is not None and not self._run.has_model

    def start(self, scaling: ScalingConfig, max_restarts: int) -> None:
        """Starts workers on CPUs in the background, unless some are running."""
        self._run = self._run or _Run(scaling, max_restarts, PATIENCE_S, self._title)

    def run(self, job: TrainJob, scaling: ScalingConfig, folder: Path, watch: Watcher) -> None:
        """Runs `job`, and returns once its files are in `folder`. Any error stops the workers."""
        self.finish_saving()
        try:
            self._stop_unless_reusable(job, scaling, watch)
            if self._run is None:
                timeout_s = _gpu_timeout_s(job) if scaling.use_gpu else PATIENCE_S
                self._run = _Run(scaling, job.settings.max_restarts, timeout_s, self._title)
            run = self._run
            job = replace(
                job,
                offloads=self.persists and self.offloads,
                defers_moments=self.persists and job.defers_moments,
                unloads=self.warm and not self.persists,
            )
            run.has_model = not job.unloads
            run.train(job, folder, watch)
            self._held = _worker_state(job, scaling, folder, folder / OPTIMIZER)
        except BaseException:
            self.stop()
            raise
        keeps_workers = self.persists or self.warm
        # A run that has used up some of its restarts is not reused for the next job.
        if run.restarts or not keeps_workers:
            self.stop()

    def _stop_unless_reusable(self, job: TrainJob, scaling: ScalingConfig, watch: Watcher) -> None:
        """Stops the running workers if one has died, or if `job` cannot start from their state."""
        if self._run is None:
            return
        # Ray Train counts restarts over its whole run. After a worker has died, a new run is
        # therefore started, so that the next job still gets all of `train.max_restarts`.
        has_lost_workers = self._run.has_lost_workers()
        if has_lost_workers:
            watch([], 1)  # This reports one restart and no events.
        can_continue = self._can_continue(self._run, job, scaling)
        if has_lost_workers or not can_continue:
            self.stop()

    def _can_continue(self, run: "_Run", job: TrainJob, scaling: ScalingConfig) -> bool:
        """Returns whether the running workers are in the state that `job` starts from."""
        if not run.has_model:
            return run.started_with == (scaling, job.settings.max_restarts)
        moments = job.moments.folder if job.moments else None
        return self._held == _worker_state(job, scaling, job.adapter_path or job.base_path, moments)

    def save_moments_later(self, steps: int, folder: Path, keep: Callable[[], None]) -> None:
        """Starts a thread that fetches the optimizer state that the last job deferred.

        The thread waits for `begin_saving`, writes the state to `folder/optimizer`, and then calls
        `keep`. `steps` is the number of steps that the optimizer has made.
        """
        run = self._run
        if run is None:
            return

        def save() -> None:
            self._may_save.wait()
            # Until the state is saved, the workers match no files, so no job may reuse them.
            held = self._held
            assert held is not None
            self._held = None
            # If saving fails, the caller recomputes the state, and reports any error that persists.
            try:
                run.train(MomentsJob(steps), folder, _require_growth(folder / OPTIMIZER))
                if is_whole(folder / OPTIMIZER):
                    weights_and_moments = held.files + _file_signatures(folder / OPTIMIZER)
                    self._held = held._replace(files=weights_and_moments)
                    keep()
            except (HaloforgeError, OSError, RayError) as error:
                self.saving_error = str(error).strip().partition("\n")[0]

        self.saving_error = ""
        self._may_save.clear()
        self._saver = threading.Thread(target=save, name="moments", daemon=True)
        self._saver.start()

    def begin_saving(self) -> None:
        """Lets the saving thread run. Call it once the engines sample and no longer need the
        disk."""
        self._may_save.set()

    def finish_saving(self, timeout_s: float | None = None) -> None:
        """Waits until a deferred optimizer state is saved or lost."""
        self.begin_saving()
        if self._saver is not None:
            self._saver.join(timeout_s)

    def stop(self) -> None:
        """Stops the workers. The next job starts new workers."""
        self.finish_saving(_STOP_S)
        run = self._run
        self._run = None
        if run is not None:
            run.stop()


def _require_growth(folder: Path) -> Watcher:
    """Returns a watcher that raises InfraError if nothing arrives in `folder` for a while. Ray
    Train itself would wait ten minutes for a lost node."""
    files = _file_signatures(folder)
    since = time.monotonic()

    def watch(events: Sequence[Event], restarts: int) -> None:
        nonlocal files, since
        current = _file_signatures(folder)
        if current != files:
            files = current
            since = time.monotonic()
        if restarts or time.monotonic() - since > _MAX_SILENCE_S:
            raise InfraError(
                "the trainers restarted or stopped answering before they had sent the optimizer's "
                "state; repeat the command to resume"
            )

    return watch


def _file_signatures(folder: Path) -> list[_FileSignature]:
    """Returns the signature of each tensor file in `folder`."""
    stats = map(Path.stat, sorted(folder.glob("*.safetensors")))
    return [_FileSignature(stat.st_ino, stat.st_size, stat.st_mtime_ns) for stat in stats]


def _worker_state(
    job: TrainJob, scaling: ScalingConfig, weights: Path, moments: Path | None
) -> _WorkerState:
    """Returns the state of workers that are set up for `job`, and that hold the tensors in the
    folders `weights` and `moments`."""
    teacher = job.objective.teacher
    setup = {
        "base": job.base_path if job.settings.use_lora else None,
        "settings": job.settings.model_dump(exclude=_SETTINGS_READ_AT_EACH_STEP),
        "workers": (scaling.num_workers, scaling.resources_per_worker, scaling.label_selector),
        "threads": job.threads,
        "deepspeed": job.deepspeed,
        "probe": job.probe,
        # An objective with a probability ratio, as in PPO, turns the model's dropout off for good.
        "has_ratio": job.objective.has_ratio,
        "teacher": teacher.digest if teacher else None,
    }
    files = _file_signatures(weights)
    if moments:
        files += _file_signatures(moments)
    return _WorkerState(files, setup)


def _gpu_timeout_s(job: TrainJob) -> int:
    """Returns how long GPU workers wait for each other, which depends on the models' sizes."""

    def size(base: Path, adapter: Path | None, settings: TrainSettings) -> ModelSize:
        return model_size(causal_config(config_in(base), str(base)), adapter, settings)

    teacher = job.objective.teacher
    return collective_timeout_s(
        size(job.base_path, job.adapter_path, job.settings),
        size(teacher.base.path, None, TrainSettings(use_lora=False)).parameters if teacher else 0,
    )


class _Run:
    """A Ray Train run in a thread of its own. The thread is needed because `fit` blocks, and in the
    main thread `fit` would permanently replace the SIGINT handler."""

    def __init__(
        self, scaling: ScalingConfig, max_restarts: int, timeout_s: int, title: str = "train"
    ) -> None:
        # Preempted workers are restarted like any dead workers, so Ray's watcher is not needed.
        os.environ.setdefault("RAY_TRAIN_ENABLE_PREEMPTION_WATCHER", "0")
        self.restarts = 0
        self.has_model = False
        self.started_with = scaling, max_restarts
        self._storage = TemporaryDirectory(prefix="haloforge-ray-train-")
        self._errors: list[Exception] = []
        # This folder is only a placeholder, because each job names the folder for its files.
        self._progress = start_progress(Path(self._storage.name))
        variables = gpu_trainer_variables() if scaling.use_gpu else cpu_worker_variables()
        trainer = _Trainer(
            run_worker,
            train_loop_config={"progress": self._progress, "timeout_s": timeout_s},
            scaling_config=scaling,
            torch_config=RendezvousConfig(
                backend="nccl" if scaling.use_gpu else "gloo", timeout_s=timeout_s
            ),
            run_config=RunConfig(
                name=title,
                callbacks=[
                    WorkerNamingCallback(title),
                    NoRestartCallback(self._progress),
                    AbortCallback(self._progress),
                ],
                storage_path=self._storage.name,
                failure_config=FailureConfig(
                    max_failures=max_restarts,
                    controller_failure_limit=START_ATTEMPTS,
                    max_preemption_failures=max_restarts,
                ),
                logging_config=LoggingConfig(log_level="CRITICAL"),
                worker_runtime_env={"env_vars": variables},
            ),
        )

        def fit() -> None:
            try:
                trainer.fit()
            except Exception as error:
                self._errors.append(error)

        self._thread = threading.Thread(target=fit, name="ray-train", daemon=True)
        self._thread.start()

    def has_lost_workers(self) -> bool:
        try:
            return bool(ray.get(self._progress.restarts.remote())) or not self._thread.is_alive()
        except RayError:
            return True

    def train(self, job: TrainJob | MomentsJob, folder: Path, watch: Watcher) -> None:
        """Hands `job` to the workers, and passes their events to `watch` until it has finished.
        Raises the cause if the Ray Train run ends first."""
        progress = self._progress
        # Inside a list, the job stays a reference, which Ray does not fetch for the actor.
        _reply(progress.open.remote([ray.put(replace(job, progress=progress))], folder))
        alive = True
        while alive:
            # The thread is checked before the events are taken, so that no last event is missed.
            alive = self._thread.is_alive()
            events, finished = _reply(progress.wait.remote(POLL_S))
            earlier_restarts = self.restarts
            self.restarts = _reply(progress.restarts.remote())
            watch(events, self.restarts - earlier_restarts)
            if finished:
                return
        error = _reply(progress.error.remote())
        if error is not None:
            raise error
        if self._errors:
            raise _unwrapped(self._errors[0]) from self._errors[0]
        raise InfraError(
            "the training workers ended before their last step, without reporting an error; "
            "repeat the command to resume from the last checkpoint"
        )

    def stop(self) -> None:
        with suppress(RayError):
            self._progress.end.remote()  # The workers stop at their next step.
        self._thread.join(_STOP_S)
        if not self._thread.is_alive():
            with suppress(RayError):
                ray.get(self._progress.release.remote())
        ray.kill(self._progress)  # Killing the actor aborts any step that is still running.
        # If the thread were still waiting when Ray shuts down, Ray would end the process without a
        # message or any cleanup.
        self._thread.join(_STOP_S)
        self._storage.cleanup()


class _Trainer(TorchTrainer):
    """TorchTrainer without its detached placement group cleaner.

    The cleaner may ask another Ray instance on this machine whether the controller is alive, and
    then remove the workers of a healthy run. It is not needed, because a dead controller ends the
    driver's run, which frees the workers.
    """

    def _create_default_callbacks(self) -> list[Any]:
        return [
            callback
            for callback in super()._create_default_callbacks()
            if not isinstance(callback, PlacementGroupCleanerCallback)
        ]


def _reply(call: Any) -> Any:
    """Returns the result of a call to the `Progress` actor. Raises InfraError if the actor died."""
    try:
        return ray.get(call)
    except RayError as error:
        raise InfraError(
            f"the Ray actor that collects the training's metrics was lost ({type(error).__name__});"
            " repeat the command to resume from the last checkpoint"
        ) from error


def _unwrapped(error: Exception) -> Exception:
    """Returns the haloforge error inside an error from Ray Train, or makes a one-line error for
    it."""
    if isinstance(error, ray.train.WorkerGroupError):
        # If a worker failed a health check, Ray wraps the real error in another one.
        failures = [
            (rank, getattr(failure, "health_check_failure", failure))
            for rank, failure in sorted(error.worker_failures.items())
        ]
        for _, failure in failures:
            if isinstance(failure, HaloforgeError):
                return failure
            if isinstance(failure, OutOfMemoryError):
                return ResourceError(_OUT_OF_MEMORY_MESSAGE)
        rank, failure = failures[0]
        died = isinstance(failure, RayActorError)
        how = "died" if died else f"failed: {type(failure).__name__}"
        return InfraError(f"training worker {rank} {how}: {first_line(failure)}")
    if isinstance(error, ray.train.TrainingFailedError) and "startup timed out" in str(error):
        return ResourceError(
            f"the training workers could not be scheduled within {START_ATTEMPTS} minutes; "
            "lower train.workers, or free CPUs or GPUs that other jobs have reserved"
        )
    if isinstance(error, ray.train.ControllerError):
        error = error.controller_failure
    if isinstance(error, OutOfMemoryError):  # Memory ran out while the workers were starting.
        return ResourceError(_OUT_OF_MEMORY_MESSAGE)
    if isinstance(error, RayTaskError):  # The text of a RayTaskError is a whole traceback.
        error = error.cause
    if isinstance(error, RayActorError):
        return InfraError(
            f"training failed: one of Ray Train's actors was lost ({type(error).__name__}); "
            "repeat the command to resume from the last checkpoint"
        )
    return InfraError(f"training failed: {type(error).__name__}: {first_line(error)}")
