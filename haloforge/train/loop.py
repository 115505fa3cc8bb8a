"""The training loop that each Ray Train worker runs."""

import os
import resource
import time
from collections.abc import Iterator
from dataclasses import asdict, dataclass, replace
from datetime import timedelta
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import numpy as np
import ray
import ray.train
import torch
import torch.distributed

from haloforge.errors import HaloforgeError, InfraError
from haloforge.model.accelerator import choose_accelerator
from haloforge.model.places import Places
from haloforge.model.policy import Policy
from haloforge.ray_internals import node
from haloforge.store.layout import PROBE
from haloforge.train.checkpoint import Checkpoint, Checkpoints, Position
from haloforge.train.examples import Examples
from haloforge.train.failures import check_finite
from haloforge.train.failures import out_of_memory_named as out_of_memory_named
from haloforge.train.loss import (
    NEARLY_EQUAL,
    Drawn,
    OnPolicy,
    Reference,
    objective_sum,
    sampled_ratio,
    token_logprobs,
)
from haloforge.train.metrics import StepMetrics
from haloforge.train.moments import Moments, moment_files
from haloforge.train.objectives import Objective
from haloforge.train.plan import StepPlan, learning_rate, plan_steps
from haloforge.train.prefixes import as_trees
from haloforge.train.probe import measure_probe, score_probe
from haloforge.train.resident import Resident
from haloforge.train.settings import TrainSettings

PATIENCE_S = 4 * 3600
"""How long workers on CPUs wait for each other, since a single step may take hours there."""
_READ_ROWS = 64  # packed together on each worker in a pass without gradients
_COMPARED_ROWS = 16  # of each worker, to hold engines and trainer against each other
# Steps between two measurements of the probe's rounding errors. They change slowly, and measuring
# them takes three times as long as the probe itself.
_ERRORS_EVERY = 10


@dataclass(frozen=True)
class TrainJob:
    """What a worker needs. `places` maps the driver's paths to those of the worker's node.

    `run` is a digest of all that determines the weights, and names the run's checkpoints in the
    place `checkpoints`. `examples` and `validation` are object refs to Examples, `deepspeed` is the
    user's own configuration, `progress` a handle to `Progress`. `sampler` has the base and the
    adapter that drew the examples, where those are others. `probe` has the tokens of the probe.
    With `moments` the optimizer continues from that state, and its last state is sent too. If it
    `rests`, the worker then leaves its GPU to an engine until the next job.
    """

    run: str
    examples: Any
    validation: Any
    base_path: Path
    adapter_path: Path | None
    places: Places
    settings: TrainSettings
    objective: Objective
    deepspeed: dict[str, Any]
    threads: int
    progress: Any
    checkpoints: str
    sampler: tuple[Path, Path | None] | None = None
    probe: tuple[int, ...] = ()
    moments: Moments | None = None
    rests: bool = False


def train_worker(config: dict[str, Any]) -> None:
    """Runs each job that the actor `config["progress"]` hands out, or the one in `config["job"]`,
    from its newest checkpoint on; rank 0 sends the trained files to the job's `progress`.

    An error that would repeat goes to the driver, and the next attempt of Ray Train returns at
    once. Raises InputError where the loss is not finite, ResourceError where memory or disk space
    run out.
    """
    progress = config["job"].progress if "job" in config else config["progress"]
    if ray.get(progress.is_over.remote()):
        return
    context = ray.train.get_context()
    rank, resident = context.get_world_rank(), None
    if rank == 0:
        ray.get(progress.started.remote())
    _output_to_log_file(rank)
    choose_accelerator()
    # For the groups that DeepSpeed makes: NCCL would end them after ten minutes.
    timeout = timedelta(seconds=config.get("timeout_s", PATIENCE_S))
    torch.distributed.distributed_c10d.default_pg_nccl_timeout = timeout
    for job in [config["job"]] if "job" in config else _jobs(progress):
        torch.set_num_threads(job.threads)
        try:
            with out_of_memory_named(job.settings):
                resident = _Worker(job, rank, context.get_world_size(), resident).run()
        except HaloforgeError as error:
            ray.get(progress.fail.remote(error))
            raise


def _jobs(progress: Any) -> Iterator[TrainJob]:
    number = 0
    while opened := ray.get(progress.next_job.remote(number)):
        number, job = opened
        yield ray.get(job)


class _Worker:
    """One rank of a job. All ranks take the same decisions, so that their collectives pair up.
    `resident` is the result of the job before, if this one continues it."""

    def __init__(
        self, job: TrainJob, rank: int, num_workers: int, resident: Resident | None = None
    ) -> None:
        settings = self._settings = job.settings
        self._job, self._rank, self._num_workers = job, rank, num_workers
        self._examples: Examples = ray.get(job.examples)
        self._validation: Examples | None = ray.get(job.validation) if job.validation else None
        self._plan = plan_steps(self._examples.lengths(), settings, self._examples.batch)
        self._steps_before = job.moments.steps if job.moments else 0
        self._continues = resident is not None
        self._ratio: dict[str, float] | None = None
        if resident is None and job.sampler is not None and job.objective.sampled_at is not None:
            self._resident = self._load(*job.sampler)  # which is what the engines had to have
            self._ratio = self._compare_some(job.objective.sampled_at)
            self._resident.destroy()
        self._resident = resident or self._load(
            job.base_path, job.adapter_path, job.objective.teacher
        )
        self._resident.wake()
        if resident is not None and job.moments is None:
            resident.reset_optimizer()
        if known := self._resident.probe:
            self._probe_at_start = known.trained
        else:
            self._probe_at_start = score_probe(self._engine, job.probe) if job.probe else []
        self._reference = self._compare() if job.objective.has_ratio else None
        if job.sampler is None:
            reference, sampled_at = self._reference, job.objective.sampled_at
            self._ratio = reference.ratio if reference else self._compare_some(sampled_at)
        self._checkpoints = Checkpoints(job.checkpoints, job.run, settings.save_total_limit)
        self._history: list[dict[str, Any]] = []  # the metrics of all steps, on rank 0
        self._reply: Any = None  # to the metrics that were sent last: whether to stop

    @property
    def _engine(self) -> Any:
        return self._resident.engine

    def _load(self, base: Path, adapter: Path | None, teacher: Policy | None = None) -> Resident:
        """Loads the policy in these folders of the driver."""
        job, here = self._job, self._job.places.here
        folders = here(base), adapter and here(adapter)
        return Resident(*folders, self._settings, job.deepspeed, job.probe, teacher)

    def run(self) -> Resident:
        """Trains, and tells the driver when all ranks are ready for the next job."""
        if self._train():
            if self._job.rests:
                self._resident.rest()
            self._sum(0.0)
            if self._rank == 0:
                ray.get(self._job.progress.finish.remote())
        return self._resident

    def _train(self) -> bool:
        """Runs the remaining steps, then sends the best weights by validation. Returns False if the
        driver has ended the run before that."""
        settings, position = self._settings, self._resume()
        while position.step < self._plan.num_steps:
            if settings.patience and position.worse >= settings.patience:
                break
            metrics = self._step(position.step)
            if metrics is None:
                return False
            position = replace(position, step=metrics.step)
            eval_loss = self._validate(position.step)
            if eval_loss is not None:
                position = position.after(position.step, eval_loss)
            self._report(replace(metrics, eval_loss=eval_loss))
            if position.step % settings.save_steps == 0 or position.best_step == position.step:
                self._save(position)
        self._is_ended()
        best = position.best_step
        if best is not None and best != position.step:
            checkpoint = self._checkpoints.read(best) if self._rank == 0 else None
            if self._restore(checkpoint) is None:
                raise InfraError(f"the checkpoint of step {best}, the best one, is corrupt or gone")
        self._send_files(best or position.step)
        return True

    def _send_files(self, steps: int) -> None:
        """Send the files of the weights after `steps` steps to the driver, one at a time."""
        from haloforge.train.engine import save_trained

        if self._job.moments is not None:
            for name, content in moment_files(self._engine, self._steps_before + steps):
                ray.get(self._job.progress.keep.remote(name, content))
        with TemporaryDirectory() as folder:
            save_trained(self._engine, Path(folder))
            if tokens := self._job.probe:
                start, before = self._probe_at_start, self._resident.probe
                total = self._steps_before + steps
                keep = total // _ERRORS_EVERY == self._steps_before // _ERRORS_EVERY
                probe = measure_probe(self._engine, tokens, start, self._settings, before, keep)
                self._resident.probe = probe
                if self._rank == 0:
                    Path(folder, PROBE).write_text(probe.model_dump_json() + "\n")
            for path in sorted(Path(folder).iterdir()):
                if path.suffix in (".json", ".safetensors"):
                    ray.get(self._job.progress.keep.remote(path.name, path.read_bytes()))

    def _step(self, step: int) -> StepMetrics | None:
        """Optimizer step number `step`, counted from 0; None where the driver has ended the run.

        Dropout is seeded by step and rank, so that a resumed run draws the same.
        """
        from haloforge.train.engine import optimizer_step

        began, settings, engine = time.perf_counter(), self._settings, self._engine
        seeds = np.random.SeedSequence([settings.seed, self._steps_before + step, self._rank])
        torch.manual_seed(int(seeds.generate_state(1)[0]))
        rate = learning_rate(step, self._plan.num_steps, settings)
        num_trained = self._examples.trained_tokens(self._plan.rows(step))
        means = (total / num_trained for total in self._accumulate(step, num_trained))
        loss, clipped, ended = self._sum(*means, float(self._is_ended()))
        if ended:
            return None
        if isinstance(self._reference, OnPolicy):
            ratio = self._reference.compare()  # before the weights change, as it may raise
            self._ratio = self._ratio if self._job.sampler else ratio
        check_finite("loss", loss, step, rate)
        for group in engine.optimizer.param_groups:
            group["lr"] = rate
        norm = optimizer_step(engine)
        check_finite("gradient", norm, step, rate)
        seconds = time.perf_counter() - began
        return StepMetrics(
            step=step + 1,
            num_steps=self._plan.num_steps,
            loss=loss,
            lr=rate,
            grad_norm=norm,
            trained_tokens=num_trained,
            seconds=seconds,
            tokens_per_s=num_trained / seconds,
            memory_mb=_memory_mb(),
            engine_ratio=None if step else self._ratio,
            clipped_fraction=clipped if self._reference else None,
        )

    def _accumulate(self, step: int, num_trained: int) -> tuple[float, float]:
        """Accumulate this worker's gradients for the global batch; returns the sum of its losses,
        and the number of its tokens whose ratio was clipped.

        Each micro-batch is scaled by `num_trained`, the batch's tokens with loss, so that the
        gradient does not depend on the split, and by the number of workers, as DeepSpeed averages
        over them.
        """
        from haloforge.train.engine import GradientSums

        engine, teacher = self._engine, self._resident.teacher
        mean_length = num_trained / len(self._plan.rows(step))
        objective = self._job.objective, self._reference, mean_length
        total, clipped = torch.zeros(2, dtype=torch.float64, device=engine.device)
        scale = self._num_workers / num_trained
        micro_batches, sums = self._share(self._examples, self._plan, step), GradientSums(engine)
        for number, sequences in enumerate(micro_batches, 1):
            last = number == len(micro_batches)
            engine.set_gradient_accumulation_boundary(last)
            loss = objective_sum(engine, self._examples, sequences, *objective, clipped, teacher)
            if last:
                sums.put_back()
            engine.backward(loss * scale)
            if not last:
                sums.take()
            total += loss.detach().double()
        return float(total), float(clipped)

    def _share(self, examples: Examples, plan: StepPlan, step: int) -> list[list[list[int]]]:
        """This worker's micro-batches of `step`."""
        batches = plan.micro_batches(step, self._num_workers, self._settings, self._resident.packs)
        if self._resident.shares:
            batches = as_trees(examples, batches, self._settings, self._engine.module.config)
        return batches[self._rank]

    def _validate(self, step: int) -> float | None:
        """Mean loss per token on the validation rows, if a validation is due after `step` steps."""
        examples, plan = self._validation, self._plan
        due = self._settings.eval_steps or plan.steps_per_epoch
        if examples is None or (step % due and step < plan.num_steps):
            return None
        loss = -sum(float(logprobs.sum()) for _, logprobs in self._read(examples))
        return self._sum(loss)[0] / examples.trained_tokens(range(len(examples)))

    def _compare(self) -> Reference | Drawn | OnPolicy:
        """The reference for the objective's ratio, to which dropout would add noise: it stays off
        from here on. Reading all answers takes a third of an epoch, so that is spared if there is
        only one step, or if some show that the engines' log-probabilities do."""
        from haloforge.train.model import turn_off_dropout

        turn_off_dropout(self._engine)
        objective, device = self._job.objective, self._engine.device
        older = self._job.sampler is not None or self._settings.load_in_4bit
        if self._plan.num_steps == 1:
            return OnPolicy(self._examples, device, older)
        if objective.by_token and not older:
            ratio = self._compare_some(objective.temperature, older=True)  # all are checked below
            if ratio and max(abs(ratio["mean"] - 1), ratio["std"]) <= NEARLY_EQUAL:
                return Drawn(self._examples, device, ratio)
        logprobs = self._read(self._examples, objective.temperature)
        return Reference(self._examples, logprobs, device, older)

    def _compare_some(
        self, temperature: float | None, older: bool = False
    ) -> dict[str, float] | None:
        """The trainer's probabilities over the engines', if known, of some answers, sampled at
        `temperature`; raises if they differ and are not of an `older` policy. Those of a quantized
        base are others."""
        if temperature is None or self._settings.load_in_4bit:
            return None
        logprobs = self._read(self._examples, temperature, _COMPARED_ROWS)
        return sampled_ratio(self._examples, logprobs, self._engine.device, older)

    def _read(
        self, examples: Examples, temperature: float = 1.0, some: int | None = None
    ) -> Iterator[tuple[list[int], torch.Tensor]]:
        """This worker's share of `examples`, or of `some` a worker: rows with the log-probabilities
        of their trained tokens, a micro-batch at a time."""
        plan = StepPlan(examples.lengths(), (some or _READ_ROWS) * self._num_workers, 1, seed=0)
        self._engine.eval()
        for part in range(1 if some else plan.num_steps):
            for sequences in self._share(examples, plan, part):
                with torch.no_grad():
                    logprobs = token_logprobs(self._engine, examples, sequences, temperature)
                yield [row for sequence in sequences for row in sequence], logprobs
        self._engine.train()

    def _resume(self) -> Position:
        """Restore the newest intact checkpoint; without one, start from the beginning."""
        checkpoint = self._checkpoints.latest() if self._rank == 0 else None
        position = self._restore(checkpoint)
        if position is None and self._job.moments and self._steps_before and not self._continues:
            self._job.moments.restore(self._engine)
        if self._rank == 0:
            self._history = checkpoint.history if checkpoint else []
            ray.get(self._job.progress.begin.remote(self._history))
        return position or Position()

    def _restore(self, checkpoint: Checkpoint | None) -> Position | None:
        """Load rank 0's `checkpoint` into all ranks; returns its position."""
        from haloforge.train.state import write_state

        shared: list[Position | None] = [checkpoint.position if checkpoint else None]
        torch.distributed.broadcast_object_list(shared, 0)
        if shared[0] is not None:
            state = checkpoint.tensors if checkpoint else {}
            write_state(self._engine, state, self._steps_before + shared[0].step)
        return shared[0]

    def _save(self, position: Position) -> None:
        from haloforge.train.state import read_state

        state = read_state(self._engine)
        if self._rank == 0:
            self._checkpoints.save(position, state, self._history)

    def _report(self, metrics: StepMetrics) -> None:
        """Rank 0 sends the metrics to the driver, without waiting for the reply."""
        if self._rank == 0:
            self._history.append(asdict(metrics))
            self._reply = self._job.progress.push.remote(metrics)

    def _is_ended(self) -> bool:
        """Whether the driver has ended the run, which only rank 0 knows; fails if it is gone."""
        return bool(self._reply is not None and ray.get(self._reply))

    def _sum(self, *values: float) -> list[float]:
        """Each value summed over all workers."""
        total = torch.tensor(values, dtype=torch.float64, device=self._engine.device)
        torch.distributed.all_reduce(total)
        return [float(value) for value in total]


def _memory_mb() -> float:
    if torch.cuda.is_available():
        return torch.cuda.max_memory_allocated() / 2**20
    return resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 2**10  # in KiB on Linux


def _output_to_log_file(rank: int) -> None:
    """Send the output of libraries to a file in Ray's log folder, not to the user's terminal."""
    logs = Path(node().get_logs_dir_path())
    with (logs / f"haloforge-train-{os.getpid()}-rank{rank}.log").open("ab") as file:
        os.dup2(file.fileno(), 1)
        os.dup2(file.fileno(), 2)
