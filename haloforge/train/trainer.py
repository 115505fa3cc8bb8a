"""Runs one training on Ray Train: encodes the rows, starts the workers and collects the result.

Start with `run_training`. The caller's `TrainRequest` becomes a `TrainJob`, which is
what the workers get. A `TrainerPool` runs the workers, and restarts them if they die.
An attempt is one call of `run_training`, so a resumed training has several.
"""

import shutil
import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path
from statistics import fmean
from tempfile import mkdtemp
from typing import Any, NamedTuple
from uuid import uuid4

import ray
import ray.train
from ray.train import ScalingConfig

from haloforge.errors import ResourceError
from haloforge.model.bases import files_digest
from haloforge.model.places import HERE, Places
from haloforge.schema import digest
from haloforge.store.remote import checkpoints_of
from haloforge.store.run import identity_of, write_atomic
from haloforge.tasks.chat import tokenizer_in
from haloforge.train.attempts import Attempts
from haloforge.train.checkpoint import Checkpoints
from haloforge.train.deepspeed_json import adamw_options, read_deepspeed
from haloforge.train.examples import Examples, encode_rows
from haloforge.train.jobs import TrainJob
from haloforge.train.metrics import MetricsLog, StepMetrics
from haloforge.train.objectives import RAFT, Objective
from haloforge.train.optimizer_moments import Moments
from haloforge.train.plan import plan_steps, warmup_steps
from haloforge.train.pool import TrainerPool, Watcher
from haloforge.train.probe import probe_tokens
from haloforge.train.progress_actor import Event
from haloforge.train.record import TrainingRow
from haloforge.train.settings import (
    POLICY_GRADIENT_EPSILON,
    SETTINGS_WITHOUT_EFFECT_ON_WEIGHTS,
    TrainSettings,
)

RUN_ID = "run.id"
"""The name of a file with a random id. It exists in the output folder once training has begun."""
_TRAINED_FOLDER = "trained"


@dataclass(frozen=True, kw_only=True)
class TrainRequest:
    """Everything that `run_training` needs for one training."""

    # What to train, and on which data.
    rows: Iterable[TrainingRow | dict[str, Any]]
    """The training rows. A dict has the fields of a `TrainingRow`: either `messages` that end with
    the assistant's turn, or the tokens of a sample. If every row has a `batch` number, rows with
    the same number make one step, whatever `settings.batch_size` is."""
    base_path: Path
    """The folder of the base model."""
    adapter_path: Path | None
    """The folder of the adapter to continue, or None to start from the base model."""
    output: Path
    """The working folder, which receives the metrics and the trained files."""
    settings: TrainSettings
    """The training settings. If `workers` is None, there is one worker per GPU, or one on CPUs."""
    validation: Sequence[TrainingRow | dict[str, Any]] = ()
    """Held-out rows, in the same form as the training rows."""
    objective: Objective = RAFT
    """The objective that defines the loss."""
    sampler: tuple[Path, Path | None] | None = None
    """The base and adapter folders of the policy that sampled the rows, if it is another policy."""
    template: str | None = None
    """A chat template that replaces the base model's template."""
    moments: Moments | None = None
    """The optimizer state to continue from. If it is given, the trained files include the final
    optimizer state in a folder named `optimizer`."""
    defer_moments: bool = False
    """Whether persistent workers may leave the optimizer state out of the trained files, so that
    `pool.save_moments_later` fetches it afterwards."""

    # Where the workers run.
    cpus_per_worker: float
    """The number of CPUs that each worker reserves."""
    threads_per_worker: int
    """The number of PyTorch threads in each worker."""
    gpus_per_worker: float = 1
    """The number of GPUs that each worker reserves, if the cluster has GPUs."""
    gpu_fraction: float = 1.0
    """The fraction of its GPU's memory that each worker may allocate. A trainer that needs more
    then fails itself, instead of the engine beside it."""
    node_resources: Mapping[str, float] | None = None
    """Custom Ray resources that each worker reserves, which steer it to certain nodes."""
    nodes: Sequence[str] = ()
    """The id of each worker's node. If this is empty, Ray chooses the nodes."""
    places: Places = HERE
    """Maps the driver's model folders to their copies on other nodes."""
    pool: TrainerPool | None = None
    """Workers that outlive this training. If the next training starts from this result, they
    continue with the weights in their memory. Without a pool, temporary workers are started."""
    title: str = "train"
    """The name of the Ray Train run. It is ignored if a pool is given."""

    # Callbacks, which run in the caller's thread.
    on_begin: Callable[[int], None] | None = None
    """Called with the number of finished steps whenever the workers are ready to start or
    resume."""
    on_step: Callable[[StepMetrics], None] | None = None
    """Called for each step. A resumed training also reports the steps before its checkpoint."""
    on_restart: Callable[[], None] | None = None
    """Called when dead workers are restarted."""
    on_wait: Callable[[], None] | None = None
    """Called a few times a second while the workers run."""


@dataclass(frozen=True)
class TrainResult:
    """The files and statistics of a finished training. Losses are in nats per trained token."""

    path: Path
    """The folder with the trained adapter or model."""
    checkpoints: Checkpoints
    """The training's checkpoints. The caller clears them after moving `path` into place."""
    steps: int
    loss_first: float
    """The loss at the first step."""
    loss_last: float
    """The loss at the last step."""
    trained_tokens: int
    dropped_rows: int
    """The number of rows that were left out because no trained token fits in `max_length`."""
    seconds: float
    """The duration of the training, summed over its first attempt and all resumed ones."""
    best_step: int | None = None
    """With validation, the step whose weights were kept because its validation loss was lowest."""
    eval_loss: float | None = None
    """With validation, the validation loss of the weights that were kept."""
    restarts: int = 0
    """The number of times that the workers were restarted, over all attempts."""
    engine_ratio: dict[str, float] | None = None
    """The `mean` and `std` of the trainer's token probabilities divided by the inference engines',
    at the first step. It shows how closely the two agree on the policy that sampled."""
    cut_rows: int = 0
    """The number of rows that reach `max_length`, the length at which rows are truncated."""
    grad_norm: float | None = None
    """The norm of the gradient before clipping, averaged over the steps."""
    clipped_fraction: float | None = None
    """The fraction of tokens whose probability ratio was clipped, averaged over the steps."""
    kl: float | None = None
    """With a KL penalty, the KL divergence from the starting policy, averaged over the steps."""


class _Data(NamedTuple):
    """The encoded rows of a request, and the number of training rows that were dropped."""

    examples: Examples
    validation: Examples | None
    dropped_rows: int


def run_training(request: TrainRequest) -> TrainResult:
    """Trains on the request's rows, and atomically writes the result to `output / "trained"`.

    The result is an adapter, or the whole model if `settings.use_lora` is false. Ray must be
    initialized. If this function is called again after any kind of stop, it resumes from the last
    checkpoint, with any number of workers.

    Each worker reads the rows that a seeded plan lists for it. Ray Train's sharding is not used,
    because it drops remainders, cannot start within an epoch, and ties the global batch to the
    number of workers.

    Raises InputError for invalid rows or settings and for a loss that is not finite. Raises
    ResourceError if memory or disk space runs out or the workers do not fit the cluster, and
    InfraError if processes die too often.
    """
    began = time.perf_counter()
    request.output.mkdir(parents=True, exist_ok=True)
    data = _encode(request)
    _check_warmup(data.examples, request.settings)
    scaling = _scaling(
        request.settings,
        request.cpus_per_worker,
        request.gpus_per_worker,
        request.node_resources,
        request.nodes,
    )
    job = _make_job(request, data, scaling.use_gpu)
    # This file keeps the total time and the number of restarts across attempts.
    attempts = Attempts(request.output / "sittings.json", job.run, began)
    checkpoints = _open_checkpoints(job)
    steps = _run_job(request, job, scaling, attempts)
    return _summarize(request, data, steps, checkpoints, attempts)


def start_early(pool: TrainerPool, settings: TrainSettings, cpus_per_worker: float) -> None:
    """Starts the CPU workers that `run_training` will need, without waiting for them."""
    pool.start(_scaling(settings, cpus_per_worker, gpus_per_worker=0), settings.max_restarts)


def _encode(request: TrainRequest) -> _Data:
    """Tokenizes the training rows and the validation rows."""

    def encode(rows: Iterable[TrainingRow | dict[str, Any]], purpose: str) -> tuple[Examples, int]:
        return encode_rows(
            rows,
            request.base_path,
            request.settings.max_length,
            # The workers' CPUs are still free, so the encoding tasks can use them.
            cpus_per_task=min(1, request.cpus_per_worker),
            purpose=purpose,
            places=request.places,
            # This says whether the reasoning in completions is trained on.
            thoughts=request.settings.thoughts,
            template=request.template,
        )

    examples, dropped_rows = encode(request.rows, "train")
    validation = encode(request.validation, "validate")[0] if request.validation else None
    return _Data(examples, validation, dropped_rows)


def _check_warmup(examples: Examples, settings: TrainSettings) -> None:
    """Raises InputError, before any worker starts, if the warm-up would take all the steps."""
    plan = plan_steps(examples.lengths(), settings, examples.batch, examples.prefixes)
    warmup_steps(plan.num_steps, settings)


def _make_job(request: TrainRequest, data: _Data, use_gpu: bool) -> TrainJob:
    """Returns the job for the workers, with defaults chosen for the device and the objective."""
    settings = request.settings.on(gpu=use_gpu, longest=int(data.examples.length.max()))
    custom_config = read_deepspeed(settings.deepspeed) if settings.deepspeed else {}
    run = _run_digest(request, data, settings, custom_config)
    # Objectives with a probability ratio, such as GRPO, have their own default for Adam's epsilon.
    if settings.adam_epsilon is None and request.objective.has_ratio:
        settings = settings.model_copy(update={"adam_epsilon": POLICY_GRADIENT_EPSILON})
    is_on_policy = request.sampler == (request.base_path, request.adapter_path)
    return TrainJob(
        run=run,
        examples=ray.put(data.examples),
        validation=ray.put(data.validation) if data.validation else None,
        base_path=request.base_path.absolute(),
        adapter_path=request.adapter_path.absolute() if request.adapter_path else None,
        places=request.places,
        settings=settings,
        objective=request.objective,
        deepspeed=custom_config,
        threads=request.threads_per_worker,
        progress=None,  # The pool fills in the actor to which the workers report their steps.
        checkpoints=_checkpoint_place(settings, request.output),
        sampler=None if is_on_policy else request.sampler,
        # The probe is a fixed text. Its log-probabilities are stored with the trained weights, so
        # that whatever loads them later can be checked.
        probe=tuple(probe_tokens(tokenizer_in(str(request.base_path), request.template))),
        moments=request.moments,
        defers_moments=request.defer_moments,
        gpu_fraction=request.gpu_fraction,
    )


def _run_digest(
    request: TrainRequest, data: _Data, settings: TrainSettings, custom_config: Mapping[str, Any]
) -> str:
    """Returns the digest that names this training's checkpoints.

    It covers the inputs that determine the weights, so that no other training's checkpoint is
    resumed. It also covers a random id that is stored in the output folder, because several runs
    may store their checkpoints in the same place.
    """
    parts: list[Any] = [
        data.examples.digest,
        data.validation.digest if data.validation else None,
        files_digest(request.base_path),
        files_digest(request.adapter_path) if request.adapter_path else None,
        identity_of(settings, SETTINGS_WITHOUT_EFFECT_ON_WEIGHTS),
        adamw_options(custom_config),
    ]
    if request.moments:
        parts.append(request.moments.steps)
    id_file = request.output / RUN_ID
    if not id_file.is_file():
        write_atomic(id_file, uuid4().hex)
    return digest(id_file.read_text(), *parts)


def _checkpoint_place(settings: TrainSettings, output: Path) -> str:
    """Returns the absolute path or the URI under which checkpoints are stored."""
    place = settings.checkpoints or checkpoints_of(output) or str(output / "checkpoints")
    return place if "://" in place else str(Path(place).expanduser().resolve())


def _open_checkpoints(job: TrainJob) -> Checkpoints:
    """Returns the job's checkpoints. Raises ResourceError if their folder cannot be listed."""
    checkpoints = Checkpoints(job.checkpoints, job.run, job.settings.save_total_limit)
    try:
        checkpoints.steps()
    except OSError as error:
        raise ResourceError(
            f"train.checkpoints={job.checkpoints}: the checkpoints cannot be listed ({error}); "
            "check your access to that location, or choose another"
        ) from None
    return checkpoints


def _run_job(
    request: TrainRequest, job: TrainJob, scaling: ScalingConfig, attempts: Attempts
) -> list[StepMetrics]:
    """Runs the job on the workers, moves the trained files into place, and returns all steps."""
    partial = Path(mkdtemp(prefix=f".{_TRAINED_FOLDER}-", dir=request.output))
    try:
        with closing(MetricsLog(request.output)) as log:
            watch = _logging_watcher(
                log,
                attempts,
                on_step=request.on_step,
                on_restart=request.on_restart,
                on_wait=request.on_wait,
                on_begin=request.on_begin,
            )
            pool = request.pool or TrainerPool(persists=False, title=request.title)
            pool.run(job, scaling, partial.resolve(), watch)
        _finish(partial, request.base_path, request.output / _TRAINED_FOLDER, request.template)
    finally:
        attempts.save()
        shutil.rmtree(partial, ignore_errors=True)
    return log.steps


def _summarize(
    request: TrainRequest,
    data: _Data,
    steps: Sequence[StepMetrics],
    checkpoints: Checkpoints,
    attempts: Attempts,
) -> TrainResult:
    validated = [step for step in steps if step.eval_loss is not None]
    best = min(validated, key=lambda step: step.eval_loss or 0.0, default=None)
    clipped = [step.clipped_fraction for step in steps if step.clipped_fraction is not None]
    return TrainResult(
        path=request.output / _TRAINED_FOLDER,
        checkpoints=checkpoints,
        steps=len(steps),
        loss_first=steps[0].loss,
        loss_last=steps[-1].loss,
        trained_tokens=sum(step.trained_tokens for step in steps),
        dropped_rows=data.dropped_rows,
        seconds=attempts.seconds,
        best_step=best.step if best else None,
        eval_loss=best.eval_loss if best else None,
        restarts=attempts.restarts,
        engine_ratio=steps[0].engine_ratio,
        cut_rows=int((data.examples.length >= request.settings.max_length).sum()),
        grad_norm=fmean(step.grad_norm for step in steps),
        clipped_fraction=fmean(clipped) if clipped else None,
        kl=fmean(step.kl or 0.0 for step in steps) if request.objective.kl_coef else None,
    )


def _scaling(
    settings: TrainSettings,
    cpus_per_worker: float,
    gpus_per_worker: float,
    node_resources: Mapping[str, float] | None = None,
    nodes: Sequence[str] = (),
) -> ScalingConfig:
    """Returns the number of workers and their resources. Raises ResourceError if they do not fit
    the cluster."""
    cluster = ray.cluster_resources()
    num_gpus = int(cluster.get("GPU", 0))
    num_workers = settings.workers or max(1, num_gpus)
    num_cpus = cluster.get("CPU", 0)
    if num_workers * cpus_per_worker > num_cpus:
        raise ResourceError(
            f"train.workers={num_workers} needs {cpus_per_worker:g} CPUs for each worker, but the "
            f"cluster has {num_cpus:g} in total; lower train.workers"
        )
    if num_gpus and num_workers > num_gpus:
        raise ResourceError(
            f"train.workers={num_workers} needs one GPU for each worker, but the cluster has "
            f"{num_gpus}; lower train.workers"
        )
    gpus = {"GPU": gpus_per_worker} if num_gpus else {}
    resources = {"CPU": cpus_per_worker, **gpus, **(node_resources or {})}
    return ScalingConfig(
        num_workers=num_workers,
        use_gpu=bool(gpus),
        resources_per_worker=resources,
        # A CPU worker uses more cores than it reserves, so two workers should not share a node.
        placement_strategy="PACK" if gpus else "SPREAD",
        label_selector=[{"ray.io/node-id": node} for node in nodes[:num_workers]] or None,
    )


def _logging_watcher(
    log: MetricsLog,
    attempts: Attempts,
    on_step: Callable[[StepMetrics], None] | None,
    on_restart: Callable[[], None] | None,
    on_wait: Callable[[], None] | None = None,
    on_begin: Callable[[int], None] | None = None,
) -> Watcher:
    """Returns a watcher that logs the steps, counts restarts and time, and calls the callbacks.
    The pool calls it repeatedly, with the events and the restarts since the previous call."""
    reported = 0  # `on_step` has seen this many steps, and does not get them again after a restart.

    def watch(events: Sequence[Event], restarts: int) -> None:
        nonlocal reported
        for _ in range(restarts):
            attempts.restarted()
            if on_restart is not None:
                on_restart()
        for event in events:
            if isinstance(event, StepMetrics):
                log.add(event)
            else:
                # The workers have started or resumed, and the event lists the finished steps.
                log.begin(event)
                if on_begin is not None:
                    on_begin(len(event))
            for metrics in log.steps[reported:]:
                reported += 1
                if on_step is not None:
                    on_step(metrics)
        attempts.save_if_due()
        if on_wait is not None:
            on_wait()

    return watch


def _finish(partial: Path, base_path: Path, final: Path, template: str | None = None) -> None:
    """Adds the tokenizer to the trained files and renames their folder to `final`, replacing any
    older folder of that name."""
    tokenizer_in(str(base_path), template).save_pretrained(partial)
    partial.chmod(0o755)  # mkdtemp's mode 0o700 would lock other users out.
    backup = Path(mkdtemp(prefix=f".{final.name}-old-", dir=final.parent))
    if final.exists():
        final.rename(backup / final.name)
    partial.rename(final)
    # The older model is deleted last, so an interruption may leave two models but never none.
    shutil.rmtree(backup)
