"""Wrappers that give TensorBoard, Weights & Biases and MLflow the same `Tracker` interface."""

import logging
import os
import re
import time
from collections.abc import Mapping
from importlib.util import find_spec
from pathlib import Path
from typing import Any, Protocol

from haloforge.config.observe import ObserveSettings
from haloforge.errors import ResourceError
from haloforge.store.layout import LOGS, TENSORBOARD
from haloforge.store.storage import is_in_job_folder

# All versions of MLflow's server accept parameter values of 500 characters, and 100 in one request.
_PARAM_CHARS = 500
_PARAMS_PER_BATCH = 100
_WANDB_INIT_TIMEOUT_S = 30.0


class Tracker(Protocol):
    """The interface of an experiment tracker. Any method may raise an error from its library."""

    id: str
    """The id under which the tracker knows the run. It is used to resume the run."""

    def begin(self, config: Mapping[str, Any]) -> None:
        """Records the run's settings, which are keyed by dotted names."""

    def log(self, values: Mapping[str, float], axis: str, step: int) -> None:
        """Records values at position `step` of `axis`, which is either "step" or "cycle". Positions
        never decrease."""

    def close(self, failed: bool) -> None:
        """Marks the run as failed or finished."""


def plain_name(name: str) -> str:
    """Converts `name` to the characters that all three trackers accept: letters, digits, `_-./`."""
    return re.sub(r"[^A-Za-z0-9_./-]", "_", name.replace("@", "_at_"))


class _TensorBoard:
    """Writes event files in `RUN/tensorboard`, with a new file each time the run is resumed.

    It does not use `SummaryWriter`, which loses its queued points if the process is killed, and
    which blocks forever if the disk is full.
    """

    def __init__(self, run: Path, name: str, settings: ObserveSettings, run_id: str | None) -> None:
        from tensorboardX.event_file_writer import EventsWriter
        from tensorboardX.proto.event_pb2 import Event
        from tensorboardX.summary import scalar, text

        self._event = Event
        self._scalar = scalar
        self._text = text
        self.id = TENSORBOARD
        self._resumed = run_id is not None
        folder = run / TENSORBOARD
        folder.mkdir(exist_ok=True)
        # File names only hold whole seconds, so without a suffix two processes might share a file.
        self._writer = EventsWriter(str(folder / "events"), f".{os.getpid()}.{time.time_ns()}")

    def begin(self, config: Mapping[str, Any]) -> None:
        if not self._resumed:
            settings = "\n".join(f"    {name}: {value}" for name, value in config.items())
            self._write(self._text("settings", settings), 0)
            self._writer.flush()

    def log(self, values: Mapping[str, float], axis: str, step: int) -> None:
        for name, value in values.items():
            self._write(self._scalar(name, value), step)
        self._writer.flush()

    def _write(self, summary: Any, step: int) -> None:
        self._writer.write_event(self._event(wall_time=time.time(), step=step, summary=summary))

    def close(self, failed: bool) -> None:
        self._writer.close()


def check_wandb() -> None:
    """Raises ResourceError if W&B has no API key. Otherwise, W&B would prompt for it mid-run."""
    os.environ.setdefault("WANDB_SILENT", "true")  # A silent W&B raises instead of prompting.
    import wandb

    try:
        wandb.login(verify=False)
    except wandb.Error as error:
        raise ResourceError(
            "observe.trackers includes wandb, but no usable API key was found; run `wandb login`, "
            f"or set WANDB_API_KEY or WANDB_MODE=offline ({error})"
        ) from None


class _Wandb:
    """Logs to Weights & Biases. Its files are in `RUN/logs/wandb`, unless WANDB_DIR is set."""

    def __init__(self, run: Path, name: str, settings: ObserveSettings, run_id: str | None) -> None:
        os.environ.setdefault("WANDB_ERROR_REPORTING", "false")
        import wandb

        configured = os.environ.get("WANDB_DIR")
        folder = Path(configured or run / LOGS)
        # Do not recreate the run's folder if it has disappeared.
        folder.mkdir(parents=bool(configured), exist_ok=True)
        # W&B is silent because the terminal already shows progress. It always creates a new run,
        # because its previous run in this process may not have ended.
        options = wandb.Settings(
            init_timeout=_WANDB_INIT_TIMEOUT_S, silent=True, console="off", reinit="create_new"
        )
        self._run = wandb.init(
            project=settings.project,
            name=name,
            dir=str(folder),
            id=run_id,
            resume="allow",
            settings=options,
        )
        self.id = str(self._run.id)
        self._defined = set[str]()

    def begin(self, config: Mapping[str, Any]) -> None:
        self._run.config.update(dict(config), allow_val_change=True)

    def log(self, values: Mapping[str, float], axis: str, step: int) -> None:
        # Define each metric by its full name. If two patterns match a name, W&B may use either.
        for name in values.keys() - self._defined:
            self._run.define_metric(name, step_metric=axis)
            self._defined.add(name)
        self._run.log({**values, axis: step})

    def close(self, failed: bool) -> None:
        self._run.finish(exit_code=int(failed))


def check_mlflow() -> None:
    """Raises ResourceError if MLflow's store would be deleted with a job's working folder."""
    uri = os.environ.get("MLFLOW_TRACKING_URI") or "mlflow.db"
    # `databricks` is the only name of a server that is not a URL.
    if uri != "databricks" and is_in_job_folder(re.sub(r"^(?:sqlite:///|file:)", "", uri)):
        raise ResourceError(
            "observe.trackers includes mlflow, whose records would be deleted with this job's "
            "temporary folder; set MLFLOW_TRACKING_URI on the cluster's nodes to a server or to an "
            "absolute path that they share"
        )


class _Mlflow:
    """Logs to MLflow at MLFLOW_TRACKING_URI.

    If that variable is not set, MLflow's default is used: `mlflow.db` in the current folder, or the
    folder `mlruns` if it already contains runs.
    """

    def __init__(self, run: Path, name: str, settings: ObserveSettings, run_id: str | None) -> None:
        # Without this variable, newer versions of MLflow refuse to use a folder as their store.
        os.environ.setdefault("MLFLOW_ALLOW_FILE_STORE", "true")
        os.environ.setdefault("MLFLOW_DISABLE_TELEMETRY", "true")
        # With MLflow's default number of retries, a failing request would take minutes.
        os.environ.setdefault("MLFLOW_HTTP_REQUEST_MAX_RETRIES", "3")
        os.environ.setdefault("MLFLOW_HTTP_REQUEST_TIMEOUT", "30")
        import mlflow

        logging.getLogger("mlflow").setLevel(logging.ERROR)
        tracking_uri = mlflow.get_tracking_uri()
        if not os.environ.get("MLFLOW_TRACKING_URI") and find_spec("sqlalchemy") is None:
            # The package mlflow-skinny has no database support, so store the runs in a folder.
            tracking_uri = Path("mlruns").absolute().as_uri()
        self._client = mlflow.MlflowClient(tracking_uri=tracking_uri)
        self._metric = mlflow.entities.Metric
        self._param = mlflow.entities.Param
        project = settings.project
        experiment = self._client.get_experiment_by_name(project)
        experiment_id = (
            experiment.experiment_id if experiment else self._client.create_experiment(project)
        )
        if run_id:
            try:
                self._client.update_run(run_id, status="RUNNING")
            except mlflow.exceptions.MlflowException as error:
                if error.error_code != "RESOURCE_DOES_NOT_EXIST":
                    raise
                # The run was recorded in another store, for example from another working folder.
                run_id = None
        self.id = run_id or self._client.create_run(experiment_id, run_name=name).info.run_id

    def begin(self, config: Mapping[str, Any]) -> None:
        logged = self._client.get_run(self.id).data.params
        params = [
            self._param(name, str(value)[:_PARAM_CHARS])
            for name, value in ((plain_name(key), value) for key, value in config.items())
            if name not in logged  # MLflow does not allow a parameter to be changed.
        ]
        for first in range(0, len(params), _PARAMS_PER_BATCH):
            self._client.log_batch(self.id, params=params[first : first + _PARAMS_PER_BATCH])

    def log(self, values: Mapping[str, float], axis: str, step: int) -> None:
        at = int(time.time() * 1000)
        metrics = [self._metric(name, value, at, step) for name, value in values.items()]
        self._client.log_batch(self.id, metrics=metrics)

    def close(self, failed: bool) -> None:
        self._client.set_terminated(self.id, status="FAILED" if failed else "FINISHED")


TRACKERS: dict[str, Any] = {TENSORBOARD: _TensorBoard, "wandb": _Wandb, "mlflow": _Mlflow}
"""The tracker classes by name. Each takes the run's folder, its display name, the settings, and the
tracker's id of a run to resume, or None."""
