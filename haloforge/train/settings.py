"""Settings of training: the LoRA adapter and the loop."""

from typing import Annotated, Any, Literal

from pydantic import Field, model_validator

from haloforge.errors import InputError
from haloforge.model.precision import cpu_has_bf16
from haloforge.schema import Section
from haloforge.train.deepspeed_json import settings_from

MICRO_BATCH_TOKENS = {"gpu": 4096, "cpu": 1024}
ROWS_OF_GPU = 8
"""Rows of a step on one GPU from which on more are hardly faster."""
ENOUGH_STEPS = 200
"""A batch that is not set grows only while so many steps are left: fewer updates learn less."""
# These do not affect the trained weights, but for rounding.
NOT_LEARNED = {
    "workers",
    "micro_batch_size",
    "micro_batch_tokens",
    "gradient_checkpointing",
    "cpu_offload",
    "deepspeed",
    "zero_stage",
    "save_steps",
    "save_total_limit",
    "checkpoints",
    "max_restarts",
}

NEEDS_OF_4BIT = (
    "train.load_in_4bit needs a GPU and the package bitsandbytes on every node that trains "
    "(pip install bitsandbytes); without them leave it out"
)


class LoraSettings(Section):
    """The shape of a new adapter (LoRA, Hu et al. 2021); one that is trained on keeps its own."""

    rank: int = Field(16, ge=1)
    alpha: float = Field(32, gt=0)
    dropout: float = Field(0.05, ge=0, lt=1)
    target_modules: Annotated[list[str], Field(min_length=1)] | Literal["all-linear"] = "all-linear"
    """Layers to adapt, by name. `all-linear` is the linear layers of the language model; in a
    mixture of experts, only those of its attention."""


class TrainSettings(Section):
    """The training loop."""

    epochs: float = Field(3, gt=0, allow_inf_nan=False)
    """Passes over the data."""
    batch_size: int | None = Field(None, ge=1)
    """Examples per optimizer step, over all workers; None is 8, and up to 8 for each GPU where that
    leaves 200 steps."""
    micro_batch_size: int | None = Field(None, ge=1)
    """Packed sequences at once on each worker; None takes as many as fit in
    `micro_batch_tokens`."""
    micro_batch_tokens: int | None = Field(None, ge=1)
    """Maximum tokens in a micro-batch. None is 4,096 to 16,384 on a GPU, depending on its memory,
    and 1,024 on a CPU, where more are slower."""
    learning_rate: float = Field(2e-4, gt=0, allow_inf_nan=False)
    schedule: Literal["cosine", "linear", "constant"] = "cosine"
    warmup_ratio: float = Field(0.03, ge=0, le=1)
    """Share of the steps."""
    max_length: int = Field(2048, ge=2)
    """Tokens of an example, prompt and answer together."""
    thoughts: bool = True
    """Train on the reasoning in answers; False trains on what follows it alone."""
    weight_decay: float = Field(0.0, ge=0)
    max_grad_norm: float = Field(1.0, gt=0)
    dtype: Literal["bf16", "fp32"] = "bf16"
    """A CPU without instructions for bf16 computes in fp32."""
    zero_stage: Literal[0, 1, 2, 3] = 0
    """DeepSpeed's ZeRO (Rajbhandari et al. 2020): what workers share out among them."""
    cpu_offload: bool = False
    """Keep the optimizer, and at stage 3 the weights, in the host's memory."""
    gradient_checkpointing: bool | None = None
    """Compute activations twice instead of keeping them; None does so on a GPU that has too little
    memory to keep them."""
    load_in_4bit: bool = False
    """Freeze the base in four bits (QLoRA)."""
    deepspeed: str | None = None
    """A DeepSpeed JSON of your own; what it sets is taken from it, and refused where it was set
    otherwise here."""
    workers: int | None = Field(None, ge=1)
    """None for as many as there are GPUs, or as the CPUs allow. With ZeRO 3 it is at most the GPUs
    of one node, if a node has several."""
    eval_steps: int | None = Field(None, ge=1)
    """Steps between two validations; None for each epoch."""
    patience: int | None = Field(None, ge=1)
    """Stop after so many validations without a better one, and keep the best weights."""
    save_steps: int = Field(100, ge=1)
    """Steps between two checkpoints; one is also written at each best validation."""
    save_total_limit: int = Field(2, ge=1)
    """Checkpoints to keep beside the best, until the run has ended."""
    checkpoints: str | None = None
    """A folder that all nodes share, or an address such as s3://bucket/folder; None is beside the
    output."""
    max_restarts: int = Field(3, ge=0)
    """How often workers that died are restarted from the last checkpoint."""
    seed: int = Field(0, ge=0)
    use_lora: bool = True
    """False trains all weights of the model."""
    lora: LoraSettings = LoraSettings()

    def of_stage(self, epochs: float | None, learning_rate: float | None) -> "TrainSettings":
        """These settings with a stage's own values where given. Raises InputError where those
        conflict with the DeepSpeed JSON."""
        own = {"epochs": epochs, "learning_rate": learning_rate}
        given = {name: value for name, value in own.items() if value is not None}
        return TrainSettings.model_validate({**self.model_dump(), **given})

    def batch_for(self, rows: int = 0, gpus: int = 1) -> int:
        """The examples of a step, where so many `gpus` train on so many `rows`."""
        filled = min(gpus, int(rows * self.epochs) // (ENOUGH_STEPS * ROWS_OF_GPU))
        return self.batch_size or ROWS_OF_GPU * max(1, filled)

    def on(self, gpu: bool) -> "TrainSettings":
        """These settings with the device's defaults, and in fp32 where the CPU is slow in bf16."""
        best = MICRO_BATCH_TOKENS["gpu" if gpu else "cpu"]
        dtype = self.dtype if gpu or cpu_has_bf16() else "fp32"
        tokens = self.micro_batch_tokens or best
        again = gpu if self.gradient_checkpointing is None else self.gradient_checkpointing
        chosen = {"micro_batch_tokens": tokens, "dtype": dtype, "gradient_checkpointing": again}
        return self.model_copy(update=chosen)

    @model_validator(mode="before")
    @classmethod
    def _from_deepspeed(cls, given: Any) -> Any:
        if isinstance(given, dict) and given.get("deepspeed"):
            return settings_from(given["deepspeed"], given)
        return given

    @model_validator(mode="after")
    def _fits(self) -> "TrainSettings":
        if self.cpu_offload and not self.zero_stage:
            raise InputError("train.cpu_offload needs train.zero_stage 1, 2 or 3")
        if self.load_in_4bit and self.zero_stage == 3:
            raise InputError("train.load_in_4bit: a base in four bits cannot be cut by ZeRO 3")
        if self.load_in_4bit and not self.use_lora:
            raise InputError("train.load_in_4bit: weights in four bits cannot be trained: use LoRA")
        return self
