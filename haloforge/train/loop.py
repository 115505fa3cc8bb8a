"""The training loop that each Ray Train worker runs.

A worker runs one job (one training) after another. It gets them from the driver's `Progress` actor,
and sends its metrics and files back through that actor. This module uses these terms:

- The resident policy is the model in the worker's memory, which may stay there between jobs.
  `self._engine` is its DeepSpeed engine. "The engines" are the vLLM instances that sample.
- The engine ratio is the trainer's token probabilities divided by vLLM's. It should be near 1.
- The probe is the trained model's log-probabilities on a fixed text. vLLM must later reproduce them
  up to the measured rounding errors, which shows that it has loaded the right weights.
- Moments are the optimizer's state, which carries over from earlier jobs. A job may defer sending
  them to the driver until a `MomentsJob` asks for them.
- `job.sampler` is set if an older policy sampled the rows, and holds that policy's folders.
"""

import os
import resource
import time
from collections.abc import Iterator
from dataclasses import asdict, replace
from datetime import timedelta
from importlib import import_module
from pathlib import Path
from typing import Any

import numpy as np
import ray
import ray.train
import torch
import torch.distributed

from haloforge.errors import HaloforgeError, InfraError
from haloforge.model.accelerator import choose_accelerator
from haloforge.model.policy import Policy
from haloforge.store.layout import PROBE
from haloforge.system.ray_internals import node
from haloforge.train.checkpoint import Checkpoint, Checkpoints, Position
from haloforge.train.examples import Examples
from haloforge.train.failures import check_finite, explaining_out_of_memory
from haloforge.train.jobs import MomentsJob, TrainJob, send_moments
from haloforge.train.loss import LossContext, micro_batch_loss
from haloforge.train.metrics import StepMetrics
from haloforge.train.objectives import BatchSize
from haloforge.train.plan import learning_rate, plan_steps
from haloforge.train.probe import measure_probe, score_probe
from haloforge.train.progress_actor import sending_folder
from haloforge.train.references import OldLogprobsFromOnlyStep
from haloforge.train.resident_policy import ResidentPolicy
from haloforge.train.row_reader import RowReader

PATIENCE_S = 4 * 3600
"""How long CPU workers wait for each other. A single step may take hours on CPUs."""
# The number of steps between two measurements of the probe's rounding errors. The errors change
# slowly, and measuring them takes three times as long as the probe itself.
_STEPS_PER_ERROR_MEASUREMENT = 10


def train_worker(config: dict[str, Any]) -> None:
    """Runs each job that the actor `config["progress"]` hands out, or only `config["job"]`.

    A job resumes from its newest checkpoint, and rank 0 sends the trained files to the driver. An
    error that would happen again is reported to the driver, and Ray Train's next attempt then
    returns at once. Raises InputError if the loss is not finite, and ResourceError if memory or
    disk space runs out.
    """
    progress = config["job"].progress if "job" in config else config["progress"]
    if ray.get(progress.is_over.remote()):
        return
    context = ray.train.get_context()
    rank = context.get_world_rank()
    if rank == 0:
        ray.get(progress.started.remote())
    _output_to_log_file(rank)
    choose_accelerator()
    # DeepSpeed is imported now, while the worker may still be waiting for its first job.
    import_module("haloforge.train.engine")
    # Without this, NCCL would time out after ten minutes in the process groups of DeepSpeed.
    timeout = timedelta(seconds=config.get("timeout_s", PATIENCE_S))
    torch.distributed.distributed_c10d.default_pg_nccl_timeout = timeout
    jobs = [config["job"]] if "job" in config else _jobs(progress)
    resident = None
    for job in jobs:
        if isinstance(job, MomentsJob):
            job.run(resident, rank)
            continue
        torch.set_num_threads(job.threads)
        if torch.cuda.is_available():
            torch.cuda.set_per_process_memory_fraction(job.gpu_fraction, context.get_local_rank())
        try:
            with explaining_out_of_memory(job.settings):
                resident = _Worker(job, rank, context.get_world_size(), resident).run()
        except HaloforgeError as error:
            ray.get(progress.fail.remote(error))
            raise


def _jobs(progress: Any) -> Iterator[TrainJob | MomentsJob]:
    """Yields each job that the `Progress` actor hands out, until the run is over."""
    last_number = 0
    while numbered_job := ray.get(progress.next_job.remote(last_number)):
        last_number, job_ref = numbered_job
        yield ray.get(job_ref)


class _Worker:
    """Runs one job on one rank.

    All ranks make the same decisions, so that their collective operations match. `resident` is the
    policy from the previous job, if this job continues from it.
    """

    def __init__(
        self, job: TrainJob, rank: int, num_workers: int, resident: ResidentPolicy | None = None
    ) -> None:
        self._job = job
        self._settings = job.settings
        self._rank = rank
        self._num_workers = num_workers
        self._examples: Examples = ray.get(job.examples)
        self._validation: Examples | None = ray.get(job.validation) if job.validation else None
        self._plan = plan_steps(
            self._examples.lengths(), job.settings, self._examples.batch, self._examples.prefixes
        )
        # The optimizer has made this many steps in earlier jobs.
        self._steps_before = job.moments.steps if job.moments else 0
        self._has_optimizer_in_memory = resident is not None
        self._engine_ratio: dict[str, float] | None = None
        self._prepare_policy(resident)
        self._prepare_loss()
        self._checkpoints = Checkpoints(job.checkpoints, job.run, job.settings.save_total_limit)
        self._history: list[dict[str, Any]] = []  # Rank 0 keeps the metrics of all steps here.
        # The reply to the latest metrics says whether the workers must stop.
        self._reply: Any = None

    def _prepare_policy(self, resident: ResidentPolicy | None) -> None:
        """Loads the policy or moves it back to its device, and records its log-probabilities on the
        probe's text before training."""
        job = self._job
        if (
            resident is None
            and job.sampler is not None
            and job.objective.sampling_temperature is not None
        ):
            # The engines must be compared with the policy that sampled, so it is loaded briefly.
            self._resident = self._load(*job.sampler)
            self._engine_ratio = self._reader.engine_ratio(job.objective.sampling_temperature)
            self._resident.destroy()
        if resident is None:
            self._resident = self._load(job.base_path, job.adapter_path, job.objective.teacher)
        else:
            self._resident = resident
        self._resident.wake()
        if resident is not None and job.moments is None:
            resident.reset_optimizer()
        if self._resident.probe:
            self._probe_at_start = self._resident.probe.trained
        else:
            self._probe_at_start = score_probe(self._engine, job.probe) if job.probe else []

    def _prepare_loss(self) -> None:
        """Prepares the old log-probabilities and the KL penalty, and compares the trainer's
        probabilities with those of the engines that sampled the rows."""
        objective = self._job.objective
        sampled_by_older_policy = self._job.sampler is not None
        self._old_logprob_source = None
        self._kl = None
        # An objective with a ratio, as in PPO, divides new probabilities by old ones.
        if objective.has_ratio:
            self._old_logprob_source = self._reader.reference(
                objective, self._plan, sampled_by_older_policy
            )
        if objective.kl_coef:
            self._kl = self._reader.kl_penalty(objective, self._plan)
        if sampled_by_older_policy:
            return  # vLLM's probabilities are comparable only with those of the older policy.
        if self._old_logprob_source:
            self._engine_ratio = self._old_logprob_source.ratio
        else:
            self._engine_ratio = self._reader.engine_ratio(objective.sampling_temperature)

    @property
    def _engine(self) -> Any:
        return self._resident.engine

    @property
    def _reader(self) -> RowReader:
        return RowReader(
            self._resident, self._examples, self._settings, self._rank, self._num_workers
        )

    def _load(
        self, base: Path, adapter: Path | None, teacher: Policy | None = None
    ) -> ResidentPolicy:
        """Loads a policy whose folders are given as paths on the driver's node."""
        job = self._job
        base = job.places.here(base)
        adapter = job.places.here(adapter) if adapter else None
        return ResidentPolicy(base, adapter, self._settings, job.deepspeed, job.probe, teacher)

    def run(self) -> ResidentPolicy | None:
        """Trains, and tells the driver when all ranks are ready for the next job. Returns the
        policy, or None if it was unloaded."""
        is_complete = self._train()
        if is_complete:
            if self._job.offloads:
                self._resident.offload()
            self._sum(0.0)  # The all-reduce serves as a barrier for all ranks.
            if self._rank == 0:
                ray.get(self._job.progress.finish.remote())
        if self._job.unloads:
            self._resident.destroy()
            return None
        return self._resident

    def _train(self) -> bool:
        """Runs the remaining steps, then sends the weights with the lowest validation loss, or else
        the last weights. Returns False if the driver ended the run early."""
        patience = self._settings.patience
        position = self._resume()
        saved_at = time.monotonic()
        while position.step < self._plan.num_steps:
            # Training stops early if `patience` validations in a row were no better than the best.
            if patience and position.worse >= patience:
                break
            metrics = self._step(position.step)
            if metrics is None:
                return False
            position = replace(position, step=metrics.step)
            eval_loss = self._validate(position.step)
            if eval_loss is not None:
                position = position.after(position.step, eval_loss)
            self._report(replace(metrics, eval_loss=eval_loss))
            if self._is_checkpoint_due(position, saved_at):
                self._save(position)
                saved_at = time.monotonic()
        self._is_ended()  # This waits until the last metrics have been delivered.
        best = position.best_step
        if best is not None and best != position.step:
            checkpoint = self._checkpoints.read(best) if self._rank == 0 else None
            if self._restore(checkpoint) is None:
                raise InfraError(
                    f"the checkpoint of step {best}, which had the lowest validation loss, is "
                    "corrupt or missing; repeat the command, which resumes from an earlier "
                    "checkpoint, or starts over if none is usable"
                )
        self._send_files(best or position.step)
        return True

    def _send_files(self, steps: int) -> None:
        """Sends the trained files to the driver. The weights are the result of `steps` steps."""
        from haloforge.train.engine import save_trained

        job = self._job
        total_steps = self._steps_before + steps
        # Restarted workers are not kept after this job, so they must send their moments now.
        is_deferred = job.defers_moments and not ray.get(job.progress.restarts.remote())
        if job.moments is not None and not is_deferred:
            send_moments(job.progress, self._engine, total_steps)
        with sending_folder(job.progress) as folder:
            save_trained(self._engine, folder)
            if job.probe:
                self._write_probe(folder, total_steps)

    def _write_probe(self, folder: Path, total_steps: int) -> None:
        """Measures the trained policy's probe, and writes it to `folder`. Its rounding errors are
        measured again only if the total number of steps has passed a multiple of the interval."""
        intervals_before = self._steps_before // _STEPS_PER_ERROR_MEASUREMENT
        intervals_now = total_steps // _STEPS_PER_ERROR_MEASUREMENT
        probe = measure_probe(
            self._engine,
            self._job.probe,
            start=self._probe_at_start,
            settings=self._settings,
            before=self._resident.probe,
            keep_errors=intervals_now == intervals_before,
        )
        self._resident.probe = probe
        if self._rank == 0:
            (folder / PROBE).write_text(probe.model_dump_json() + "\n")

    def _step(self, step: int) -> StepMetrics | None:
        """Runs optimizer step number `step`, counted from 0, and returns its metrics.

        Returns None if the driver has ended the run. Dropout is seeded by step and rank, so that a
        resumed run uses the same random numbers.
        """
        from haloforge.train.engine import optimizer_step

        began = time.perf_counter()
        settings = self._settings
        engine = self._engine
        seeds = np.random.SeedSequence([settings.seed, self._steps_before + step, self._rank])
        torch.manual_seed(int(seeds.generate_state(1)[0]))
        rate = learning_rate(step, self._plan.num_steps, settings)
        rows = self._plan.rows(step)
        num_trained = self._examples.trained_tokens(rows)
        trained = BatchSize(rows=len(rows), tokens=num_trained)
        # Samples without a gradient, such as those with an advantage of 0, never reach the workers.
        # They still count in the mean of the loss, so `divisor` adds this step's share of them.
        divisor = self._job.objective.divisor(trained, self._plan.steps_per_epoch)
        local_loss, local_clipped, local_kl = self._accumulate(step, divisor)
        # Only rank 0 knows whether the run has ended, so the same all-reduce tells the other ranks.
        loss, clipped_fraction, kl, ended = self._sum(
            local_loss / divisor.tokens,
            local_clipped / num_trained,
            local_kl / num_trained,
            float(self._is_ended()),
        )
        if ended:
            return None
        if isinstance(self._old_logprob_source, OldLogprobsFromOnlyStep):
            # If there is only one step, its forward pass gives the old log-probabilities. Comparing
            # them with vLLM's may raise an error, so that comes before the weights change.
            ratio = self._old_logprob_source.compare()
            if not self._job.sampler:
                self._engine_ratio = ratio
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
            engine_ratio=self._engine_ratio if step == 0 else None,
            clipped_fraction=clipped_fraction if self._old_logprob_source else None,
            kl=kl if self._kl else None,
            attention=self._resident.batching.attention if step == 0 else None,
        )

    def _accumulate(self, step: int, divisor: BatchSize) -> tuple[float, float, float]:
        """Accumulates this worker's gradients for one step.

        Returns this worker's summed loss, number of clipped tokens, and summed KL divergence. Each
        micro-batch's loss is divided by the token count of the whole batch, so that the gradient
        does not depend on how the batch is split. The loss is also multiplied by the number of
        workers, because DeepSpeed averages over the workers.
        """
        from haloforge.train.engine import GradientSums

        engine = self._engine
        total_loss, num_clipped = torch.zeros(2, dtype=torch.float64, device=engine.device)
        context = LossContext(
            objective=self._job.objective,
            reference=self._old_logprob_source,
            mean_length=divisor.tokens / divisor.rows,
            clipped=num_clipped,  # `micro_batch_loss` adds to this tensor.
            teacher=self._resident.teacher,
            kl=self._kl,
        )
        scale = self._num_workers / divisor.tokens
        micro_batches = self._reader.micro_batches(self._plan, step)
        # DeepSpeed may sum gradients in bf16 and lose small ones. So they are taken out and summed
        # in fp32, and put back before the last micro-batch.
        sums = GradientSums(engine)
        for number, sequences in enumerate(micro_batches, 1):
            last = number == len(micro_batches)
            engine.set_gradient_accumulation_boundary(last)
            loss = micro_batch_loss(engine, self._examples, sequences, context)
            if last:
                sums.put_back()
            engine.backward(loss * scale)
            if not last:
                sums.take()
            total_loss += loss.detach().double()
        return float(total_loss), float(num_clipped), self._kl.take_total() if self._kl else 0.0

    def _validate(self, step: int) -> float | None:
        """Returns the mean validation loss per token, or None if no validation is due at `step`."""
        examples = self._validation
        interval = self._settings.eval_steps or self._plan.steps_per_epoch
        is_due = step % interval == 0 or step >= self._plan.num_steps
        if examples is None or not is_due:
            return None
        reader = replace(self._reader, examples=examples)
        loss = -sum(float(logprobs.sum()) for _, logprobs in reader.logprobs())
        (total_loss,) = self._sum(loss)
        return total_loss / examples.trained_tokens(range(len(examples)))

    def _resume(self) -> Position:
        """Restores the newest intact checkpoint, if any, and returns the position to start from."""
        checkpoint = self._checkpoints.latest() if self._rank == 0 else None
        position = self._restore(checkpoint)
        lacks_earlier_moments = self._steps_before and not self._has_optimizer_in_memory
        if position is None and self._job.moments and lacks_earlier_moments:
            self._job.moments.restore(self._engine)
        if self._rank == 0:
            self._history = checkpoint.history if checkpoint else []
            ray.get(self._job.progress.begin.remote(self._history))
        return position or Position()

    def _restore(self, checkpoint: Checkpoint | None) -> Position | None:
        """Loads rank 0's `checkpoint` into all ranks, and returns its position."""
        from haloforge.train.engine_state import write_state

        broadcast: list[Position | None] = [checkpoint.position if checkpoint else None]
        torch.distributed.broadcast_object_list(broadcast, 0)
        position = broadcast[0]
        if position is not None:
            state = checkpoint.tensors if checkpoint else {}
            write_state(self._engine, state, self._steps_before + position.step)
        return position

    def _is_checkpoint_due(self, position: Position, saved_at: float) -> bool:
        """Returns whether to save now: every `save_steps` steps, at the best validation loss so
        far, and every `save_minutes` minutes."""
        settings = self._settings
        step = position.step
        if step % settings.save_steps == 0 or step == position.best_step:
            return True
        # A checkpoint of all weights can itself take minutes, so only adapters are saved by time.
        if not (settings.use_lora and settings.save_minutes) or step == self._plan.num_steps:
            return False
        is_late = time.monotonic() - saved_at >= 60 * settings.save_minutes
        # The ranks' timers differ, but all ranks must save together.
        (num_late_ranks,) = self._sum(float(is_late))
        return num_late_ranks > 0

    def _save(self, position: Position) -> None:
        from haloforge.train.engine_state import read_state

        state = read_state(self._engine)
        if self._rank == 0:
            self._checkpoints.save(position, state, self._history)

    def _report(self, metrics: StepMetrics) -> None:
        """Rank 0 sends the metrics to the driver, without waiting for the reply."""
        if self._rank == 0:
            self._history.append(asdict(metrics))
            self._reply = self._job.progress.push.remote(metrics)

    def _is_ended(self) -> bool:
        """Returns whether the driver has ended the run, which only rank 0 knows. Raises an error if
        the driver is gone."""
        return bool(self._reply is not None and ray.get(self._reply))

    def _sum(self, *values: float) -> list[float]:
        """Returns each value summed over all workers."""
        total = torch.tensor(values, dtype=torch.float64, device=self._engine.device)
        torch.distributed.all_reduce(total)
        return [float(value) for value in total]


def _memory_mb() -> float:
    if torch.cuda.is_available():
        return torch.cuda.max_memory_allocated() / 2**20
    return resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 2**10  # Linux reports KiB.


def _output_to_log_file(rank: int) -> None:
    """Sends the output of libraries to a file in Ray's log folder instead of the user's
    terminal."""
    logs = Path(node().get_logs_dir_path())
    with (logs / f"haloforge-train-{os.getpid()}-rank{rank}.log").open("ab") as file:
        os.dup2(file.fileno(), 1)
        os.dup2(file.fileno(), 2)
