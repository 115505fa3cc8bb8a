"""Estimates a training's steps, tokens, parameters and memory before it starts.

Several rows may be packed into one sequence, and a micro-batch is the list of sequences
in one forward pass.
"""

from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

from transformers import AutoConfig

from haloforge.train.activations import pass_memory
from haloforge.train.batching import Batcher, FlatBatch, sequence_tokens
from haloforge.train.examples import Examples
from haloforge.train.model import ModelSize, model_size
from haloforge.train.plan import StepPlan, plan_steps
from haloforge.train.settings import TrainSettings

_MEASURED_STEPS = 100


@dataclass(frozen=True)
class TrainingEstimate:
    """The size of a training, as computed before it starts."""

    rows: int
    dropped: int
    """The number of rows that are left out because no trained token fits in `max_length`."""
    steps: int
    tokens: int
    """The number of tokens in one epoch."""
    trained_tokens: int
    """The number of tokens with a loss in one epoch."""
    filled: float
    """The fraction of the computed tokens that are not padding."""
    parameters: int
    trained_parameters: int
    workers: int
    memory: dict[str, float]
    """The memory of each worker in MiB, by purpose."""

    @property
    def memory_mb(self) -> float:
        return sum(self.memory.values())


class _BatchStatistics(NamedTuple):
    filled: float
    """The fraction of the computed tokens that are not padding."""
    max_tokens: int
    """The number of tokens in the largest micro-batch, including padding."""
    max_trained_tokens: int
    """The largest number of trained tokens in a micro-batch."""
    mask_length: int
    """The length of the longest sequence that needs an attention mask."""


def estimate(
    examples: Examples,
    dropped: int,
    base_path: Path,
    adapter_path: Path | None,
    settings: TrainSettings,
    workers: int,
    batching: Batcher | None = None,
) -> TrainingEstimate:
    """Returns the size of a training. The counts are exact. The memory is an estimate that leaves
    out the overhead of libraries. `dropped` is the number of rows that were already left out of
    `examples`, and `adapter_path` is a LoRA adapter whose training continues."""
    plan = plan_steps(examples.lengths(), settings, examples.batch, examples.prefixes)
    config = AutoConfig.from_pretrained(base_path)
    batches = _batch_statistics(examples, plan, settings, workers, batching or Batcher(config))
    size = model_size(config, adapter_path, settings)
    memory = trainer_memory(
        size, settings, workers, batches.max_tokens, batches.max_trained_tokens, batches.mask_length
    )
    return TrainingEstimate(
        rows=len(examples),
        dropped=dropped,
        steps=plan.num_steps,
        tokens=sum(examples.lengths()),
        trained_tokens=examples.trained_tokens(range(len(examples))),
        filled=batches.filled,
        parameters=size.parameters,
        trained_parameters=size.trained,
        workers=workers,
        memory={name: num_bytes / 2**20 for name, num_bytes in memory.items()},
    )


def trainer_memory(
    size: ModelSize,
    settings: TrainSettings,
    workers: int,
    tokens: int,
    predicted: int,
    mask_length: int = 0,
    teacher: ModelSize | None = None,
) -> dict[str, float]:
    """Returns the estimated bytes on each worker, by purpose.

    The micro-batch has `tokens` tokens, of which `predicted` have a loss. The formulas for weights,
    gradients, optimizer and ZeRO follow Rajbhandari et al. 2020 (section 3.1). `mask_length` is
    the length of its longest sequence that needs an attention mask. `teacher` is the size of the
    model that is distilled from, if any. `pass_memory` adds the activations and the logits.
    """
    value_bytes = 2 if settings.dtype == "bf16" else 4
    # ZeRO stages 1, 2 and 3 shard the optimizer, the gradients and the weights, in that order.
    shard = 1 / workers
    optimizer_share = shard if settings.zero_stage >= 1 else 1
    gradient_share = shard if settings.zero_stage >= 2 else 1
    weight_share = shard if settings.zero_stage >= 3 else 1
    # For each trained weight, the optimizer has two fp32 moments, and in bf16 also an fp32 copy.
    moment_bytes = 2 * 4
    master_bytes = 4 if settings.dtype == "bf16" else 0
    frozen: float = (size.parameters - size.trained) * value_bytes
    if settings.load_in_4bit:  # All frozen weights except the embeddings are quantized.
        num_quantized = size.parameters - size.trained - size.embeddings
        # A quantized weight takes half a byte.
        frozen = num_quantized / 2 + size.embeddings * value_bytes
    return {
        "frozen weights": frozen * weight_share,
        "trained weights": size.trained * value_bytes * weight_share,
        # Gradients are counted in fp32, at 4 bytes each.
        "gradients": size.trained * 4 * gradient_share,
        "optimizer": size.trained * (master_bytes + moment_bytes) * optimizer_share,
        **pass_memory(size, settings, tokens, predicted, mask_length, teacher),
    }


def _batch_statistics(
    examples: Examples, plan: StepPlan, settings: TrainSettings, workers: int, batching: Batcher
) -> _BatchStatistics:
    """Measures the micro-batches of the first steps, which are a random sample of all steps."""
    computed_tokens = 0
    real_tokens = 0
    max_tokens = 0
    max_trained_tokens = 0
    mask_length = 0
    for step in range(min(plan.num_steps, _MEASURED_STEPS)):
        for batches_of_worker in batching.micro_batches(examples, plan, step, workers, settings):
            for sequences in batches_of_worker:
                if not sequences:  # A worker with little work gets empty micro-batches.
                    continue
                lengths = [sequence_tokens(examples, rows) for rows in sequences]
                is_flat = isinstance(sequences, FlatBatch)
                size = sum(lengths) if is_flat else len(lengths) * max(lengths)
                computed_tokens += size
                real_tokens += sum(lengths)
                max_tokens = max(max_tokens, size)
                trained = examples.trained_tokens([row for rows in sequences for row in rows])
                max_trained_tokens = max(max_trained_tokens, trained)
                # A micro-batch with several rows needs a mask, for padding or to keep rows apart.
                if sum(map(len, sequences)) > 1:
                    mask_length = max(mask_length, *lengths)
    filled = real_tokens / computed_tokens
    return _BatchStatistics(filled, max_tokens, max_trained_tokens, mask_length)
