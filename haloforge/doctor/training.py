"""Tests whether this machine can train, for the command `doctor --part train`.

It starts one process for each GPU, and takes a few DeepSpeed steps without Ray or vLLM.
Each `checks.step` block is one check, not an optimizer step. An error or a failed
`require` makes that finding a fault, and ends the test.
"""

import json
import os
import time
import warnings
from contextlib import suppress
from dataclasses import asdict
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import torch
import torch.distributed
from torch.multiprocessing.spawn import ProcessException, spawn
from transformers import AutoConfig

from haloforge.config import Settings
from haloforge.doctor.finding import Finding, Status, StepFailedError, Steps, fault, require
from haloforge.model.bases import resolve_base
from haloforge.model.precision import cpu_has_bf16
from haloforge.system.process import gpu_trainer_variables
from haloforge.tasks.sft import read_sft
from haloforge.train.batching import FlatBatch, sequence_tokens
from haloforge.train.estimate import trainer_memory
from haloforge.train.examples import encode_rows
from haloforge.train.loss import token_loss_sum
from haloforge.train.model import model_size
from haloforge.train.output_layer import chunk_tokens
from haloforge.train.plan import StepPlan
from haloforge.train.resident_policy import ResidentPolicy
from haloforge.train.settings import TrainSettings

_NUM_STEPS = 6
_ROWS_PER_WORKER = 8
# The loss must fall by this many nats per token, which is more than rounding can explain.
_MIN_LOSS_DROP = 0.01
_TIMEOUT_S = 240.0
# The largest relative error that rounding may cause in a sum of losses.
_MAX_ROUNDING = {"bf16": 0.02, "fp32": 1e-4}
# Memory use may exceed the estimate by this factor, because the estimate leaves out libraries.
_MEMORY_MARGIN = 1.2
_ATTENTION = {"varlen": "in one call", "blocks": "in blocks", "masks": "with dense masks"}


def prove_training(settings: Settings) -> list[Finding]:
    """Trains the configured model for a few steps on all GPUs, and returns the findings."""
    base = resolve_base(settings.model or "").path
    num_workers = settings.train.workers or max(1, torch.cuda.device_count())
    gpu = torch.cuda.is_available()
    # Each step has one micro-batch, so gradient accumulation is not tested here.
    size = _ROWS_PER_WORKER * num_workers
    changes: dict[str, Any] = {"workers": num_workers, "batch_size": size, "micro_batch_size": size}
    if not gpu and not cpu_has_bf16():
        changes["dtype"] = "fp32"
    train = settings.train.on(gpu).model_copy(update=changes)
    with TemporaryDirectory(prefix="haloforge-doctor-") as folder:
        report = Path(folder, "findings.json")
        arguments = (num_workers, Path(folder, "rendezvous"), report, base, train)
        workers = spawn(_worker, arguments, nprocs=num_workers, join=False)
        deadline = time.monotonic() + _TIMEOUT_S
        crash_reason = None
        try:
            while not workers.join(max(0.0, deadline - time.monotonic())):
                if time.monotonic() >= deadline:
                    crash_reason = f"the training test did not finish in {_TIMEOUT_S:.0f} s"
                    break
        except ProcessException as error:
            crash_reason = str(error).strip().splitlines()[-1]
        finally:
            for process in workers.processes:
                process.kill()
        stored_findings = json.loads(report.read_text()) if report.is_file() else []
    findings = [Finding(**{**each, "status": Status(each["status"])}) for each in stored_findings]
    # A crash or a timeout is reported only if no failed check already explains it.
    if crash_reason and all(each.status is Status.OK for each in findings):
        findings.append(fault("train", crash_reason))
    return findings


def _worker(
    rank: int, num_workers: int, rendezvous: Path, report: Path, base: Path, settings: TrainSettings
) -> None:
    """Runs one of the training processes. Rank 0 writes its findings to the file `report`."""
    # Send what libraries print to standard error, because standard output may hold a JSON document.
    os.dup2(2, 1)
    warnings.simplefilter("ignore", FutureWarning)
    os.environ.update(RANK=str(rank), LOCAL_RANK=str(rank), WORLD_SIZE=str(num_workers))
    os.environ.update(GLOO_SOCKET_IFNAME="lo", NCCL_SOCKET_IFNAME="lo")
    # Use the allocator options of real trainers, since they decide how a model gets onto a GPU.
    os.environ.update(gpu_trainer_variables())
    checks = Steps("train", tell=rank == 0)
    with suppress(StepFailedError):
        _train(checks, rank, num_workers, rendezvous, base, settings)
    if rank == 0:
        report.write_text(json.dumps([asdict(each) for each in checks.findings]))
    if any(each.status is Status.FAULT for each in checks.findings):
        # Exit at once with an error, so that the workers that are waiting for this one get killed.
        os._exit(1)
    torch.distributed.destroy_process_group()


def _train(
    checks: Steps,
    rank: int,
    num_workers: int,
    rendezvous: Path,
    base: Path,
    settings: TrainSettings,
) -> None:
    """Tests communication, model loading, packing, learning and GPU memory in one worker."""
    gpu = torch.cuda.is_available()
    with checks.step("collectives") as notes:
        notes.append(_check_collectives(rank, num_workers, rendezvous, gpu))

    from haloforge.train.engine import optimizer_step

    # Read one batch of the built-in starter data, and take this worker's only micro-batch of it.
    conversations = read_sft("starter", limit=settings.batch_for())
    messages = ({"messages": list(row)} for row in conversations)
    examples, _ = encode_rows(messages, base, settings.max_length)
    plan = StepPlan(examples.lengths(), settings.batch_for(), epochs=1, seed=settings.seed)
    num_trained = examples.trained_tokens(plan.rows(0))
    with checks.step("model") as notes:
        policy = ResidentPolicy(base, None, settings, {}, examples.row(0)[0].tolist())
        engine = policy.engine
        attention = engine.module.config._attn_implementation
        notes.append(f"{base.name} in {settings.dtype}, {attention} attention")
    (sequences,) = policy.batching.micro_batches(examples, plan, 0, num_workers, settings)[rank]
    with checks.step("packing") as notes:
        notes.append(_check_packing(policy, examples, settings.dtype))
    losses = list[float]()
    start = time.perf_counter()
    with checks.step("steps") as notes:
        for _ in range(_NUM_STEPS):  # Every step trains on the same rows, so the loss must fall.
            loss = token_loss_sum(engine, examples, sequences) / num_trained
            # DeepSpeed averages the workers' gradients, but their sum is wanted.
            engine.backward(loss * num_workers)
            for group in engine.optimizer.param_groups:
                group["lr"] = settings.learning_rate
            optimizer_step(engine)
            total_loss = loss.detach()
            torch.distributed.all_reduce(total_loss)
            losses.append(float(total_loss))
        speed = _NUM_STEPS * num_trained / (time.perf_counter() - start)
        notes.append(f"loss {losses[0]:.3f} to {losses[-1]:.3f}, {speed:.0f} trained tokens/s")
        require(losses[-1] < losses[0] - _MIN_LOSS_DROP, "the loss did not fall in training")
    if not gpu:
        return
    with checks.step("memory") as notes:
        lengths = [sequence_tokens(examples, sequence) for sequence in sequences]
        num_predicted = examples.trained_tokens([row for sequence in sequences for row in sequence])
        size = model_size(AutoConfig.from_pretrained(base), None, settings)
        padded_tokens = len(lengths) * max(lengths)
        bytes_by_item = trainer_memory(size, settings, num_workers, padded_tokens, num_predicted)
        # With much free memory, all logits of so few rows are in one chunk.
        bytes_by_item["logits"] *= max(1, num_predicted / chunk_tokens(size.vocabulary))
        estimated = sum(bytes_by_item.values()) / 2**30
        used = torch.cuda.max_memory_allocated() / 2**30
        notes.append(f"{used:.2f} GB used, {estimated:.2f} estimated")
        require(used < _MEMORY_MARGIN * estimated, "training uses more memory than was estimated")


def _check_collectives(rank: int, num_workers: int, rendezvous: Path, gpu: bool) -> str:
    """Joins the process group, and checks that a sum over all workers is right. Returns a note that
    names the backend and the devices."""
    if gpu:
        torch.cuda.set_device(rank)
    else:
        # DeepSpeed reads this variable when it is first imported.
        os.environ["DS_ACCELERATOR"] = "cpu"
        torch.set_num_threads(max(1, (os.cpu_count() or 1) // num_workers))
    backend = "nccl" if gpu else "gloo"
    torch.distributed.init_process_group(
        backend, init_method=f"file://{rendezvous}", rank=rank, world_size=num_workers
    )
    total = torch.ones(1, device="cuda" if gpu else "cpu")
    torch.distributed.all_reduce(total)
    require(
        int(total) == num_workers,
        f"an all-reduce with {backend} gave {int(total)}; expected {num_workers}",
    )
    device = torch.cuda.get_device_name() if gpu else "the CPU"
    return f"{backend} over {num_workers} x {device}"


def _check_packing(policy: ResidentPolicy, examples: Any, dtype: str) -> str:
    """Checks that rows have the same loss in each layout that the trainer may use as they have
    separately. Returns a note with the relative difference, and fails the step if that is too
    large."""
    batching = policy.batching
    rows = [0, 1, 2]
    layouts = [[rows]] if batching.packs else []
    if batching.block_tokens:
        layouts.append(FlatBatch([rows], block_tokens=64))
        layouts.append(FlatBatch([rows], batching.block_tokens, batching.varlen))
    if not layouts:  # Rows would influence each other, as in a model with recurrent layers.
        return "this model's rows cannot be packed, so each is a sequence of its own"
    engine = policy.engine
    with torch.no_grad():
        engine.eval()
        separate_loss = sum(float(token_loss_sum(engine, examples, [[row]])) for row in rows)
        losses = [float(token_loss_sum(engine, examples, layout)) for layout in layouts]
        engine.train()
    difference = max(abs(loss - separate_loss) for loss in losses) / separate_loss
    note = f"the losses of packed and of separate rows differ by {difference:.1e} (relative)"
    require(difference < _MAX_ROUNDING[dtype], f"{note}, which is more than rounding can explain")
    return f"{note}; long rows attend {_ATTENTION[batching.attention]}"
