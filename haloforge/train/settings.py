"""The settings of the LoRA adapter and the training loop."""

from typing import Annotated, Any, Literal

from pydantic import Field, model_validator

from haloforge.errors import InputError
from haloforge.model.precision import cpu_has_bf16
from haloforge.schema import Section
from haloforge.train.deepspeed_json import check_adamw, settings_from

MICRO_BATCH_TOKENS = {"gpu": 4096, "cpu": 1024}
"""The default number of tokens in a micro-batch, by kind of device."""
ADAM_EPSILON = 1e-8
POLICY_GRADIENT_EPSILON = 1e-15
"""AdamW's epsilon for policy gradients, which are averaged over millions of tokens and mostly
cancel. The gradients of LoRA's A matrices are then near 1e-9, and the usual epsilon would shrink
their updates by nine tenths."""
DEFAULT_ROWS_PER_GPU = 8
"""The default number of rows per GPU in a step. More rows hardly increase the throughput."""
ENOUGH_STEPS = 200
"""The default batch size grows with the number of GPUs only as long as the training still has this
many steps, because a model learns less from fewer updates."""
# The training settings in this set do not affect the trained weights, except through rounding.
SETTINGS_WITHOUT_EFFECT_ON_WEIGHTS = {
    "workers",
    "micro_batch_size",
    "micro_batch_tokens",
    "gradient_checkpointing",
    "cpu_offload",
    "deepspeed",
    "zero_stage",
    "save_steps",
    "save_minutes",
    "save_total_limit",
    "checkpoints",
    "max_restarts",
}

FOUR_BIT_REQUIREMENTS = (
    "train.load_in_4bit needs a GPU and the package bitsandbytes on every node that trains "
    "(pip install bitsandbytes); without them, set train.load_in_4bit=false"
)


class LoraSettings(Section):
    """The shape of a new LoRA adapter (Hu et al. 2021). An existing adapter keeps its shape."""

    rank: int = Field(16, ge=1)
    """LoRA rank of a new adapter. If training continues from an adapter, that adapter keeps its
    shape."""
    alpha: float = Field(32, gt=0)
    """LoRA scaling parameter. The update is scaled by `alpha / rank`."""
    dropout: float = Field(0.0, ge=0, lt=1)
    """Dropout probability of the LoRA layers."""
    target_modules: Annotated[list[str], Field(min_length=1)] | Literal["all-linear"] = "all-linear"
    """Names of the modules to adapt. `all-linear` means all linear layers of the language model, or
    only the attention layers in a mixture-of-experts model."""


class TrainSettings(Section):
    """The training loop, for both SFT and RAFT."""

    epochs: float = Field(3, gt=0, allow_inf_nan=False)
    """Number of training epochs."""
    batch_size: int | None = Field(None, ge=1)
    """Number of examples per optimizer step, across all workers. If null, it is 8, and grows to at
    most 8 per GPU as long as the training still has 200 steps."""
    micro_batch_size: int | None = Field(None, ge=1)
    """Number of packed sequences in a micro-batch on each worker. If null, it is as many as fit in
    `micro_batch_tokens`. If you set it, `micro_batch_tokens` limits each sequence instead."""
    micro_batch_tokens: int | None = Field(None, ge=1)
    """Maximum number of tokens in a micro-batch, including padding. A longer example gets a
    micro-batch of its own. If null, it is 4,096 to 16,384 on a GPU, depending on its memory, and
    1,024 to 4,096 on a CPU, depending on the longest example."""
    learning_rate: float = Field(2e-4, gt=0, allow_inf_nan=False)
    """Peak learning rate. RAFT uses it only if you set it (see `raft.learning_rate`)."""
    schedule: Literal["cosine", "linear", "constant"] = "cosine"
    """Learning-rate schedule after the warm-up."""
    warmup_ratio: float = Field(0.03, ge=0, le=1)
    """Fraction of the steps used for learning-rate warm-up."""
    max_length: int = Field(2048, ge=2)
    """Maximum number of tokens in a training example, prompt and completion together. Longer
    examples are truncated. If you do not set it, a run raises it to hold its longest example."""
    thoughts: bool = True
    """Train on the reasoning in completions. If false, train only on the text after it."""
    weight_decay: float = Field(0.0, ge=0)
    """Weight decay of the AdamW optimizer."""
    max_grad_norm: float = Field(1.0, gt=0)
    """Maximum gradient norm, for gradient clipping."""
    dtype: Literal["bf16", "fp32"] = "bf16"
    """Data type for training. CPUs without bf16 instructions use fp32."""
    zero_stage: Literal[0, 1, 2, 3] = 0
    """DeepSpeed ZeRO stage (Rajbhandari et al. 2020). Stage 1 shards the optimizer state across
    workers, 2 also the gradients, and 3 also the weights. 0 shards nothing."""
    cpu_offload: bool = False
    """Offload the optimizer state to CPU memory, and with ZeRO 3 also the weights. Requires
    `zero_stage` 1, 2 or 3."""
    gradient_checkpointing: bool | None = None
    """Recompute activations in the backward pass to save memory. If null, it is enabled if there
    is too little memory to keep them."""
    load_in_4bit: bool = False
    """Load the frozen base model in 4 bits (QLoRA). Requires a GPU and bitsandbytes."""
    deepspeed: str | None = None
    """Path to a custom DeepSpeed JSON file. Its values are used for the matching settings. A value
    that conflicts with one that you set here is an error."""
    workers: int | None = Field(None, ge=1)
    """Number of training workers. If null, it is one per GPU, or as many as the CPUs allow. With
    ZeRO 3, that default is at most the number of GPUs in one node, if a node has several."""
    eval_steps: int | None = Field(None, ge=1)
    """Number of steps between validations. If null, validation runs after each epoch."""
    patience: int | None = Field(None, ge=1)
    """Stop after this many validations without improvement, and keep the best weights. If null,
    training does not stop early."""
    save_steps: int = Field(100, ge=1)
    """Number of steps between checkpoints. A checkpoint is also saved at each new best validation
    loss."""
    save_total_limit: int = Field(2, ge=1)
    """Number of checkpoints to keep until the run ends, in addition to the best one."""
    checkpoints: str | None = None
    """Location of checkpoints: a folder that all nodes share, or an address such as
    `s3://bucket/folder`. If null, they are saved next to the output."""
    max_restarts: int = Field(3, ge=0)
    """Maximum number of restarts from the last checkpoint after a worker crashes."""
    seed: int = Field(0, ge=0)
    """Random seed for training. The default is the top-level `seed`."""
    use_lora: bool = True
    """Train a LoRA adapter. If false, all weights of the model are trained."""
    lora: LoraSettings = LoraSettings()
    adam_beta1: float = Field(0.9, ge=0, lt=1)
    """Decay rate of AdamW's first moment."""
    adam_beta2: float = Field(0.999, ge=0, lt=1)
    """Decay rate of AdamW's second moment."""
    adam_epsilon: float | None = Field(None, ge=1e-18, allow_inf_nan=False)
    """AdamW's epsilon. If null, it is 1e-8 for SFT and the `raft` objective, and 1e-15 for the
    other objectives, whose gradients can be far smaller."""
    prefix_group_size: int = Field(1, ge=1)
    """Shuffle groups of this many examples that share a prefix, such as a database schema, instead
    of single examples. A step then computes the prefix once per group. Short cycles use
    `raft.prefix_group_size` instead."""
    save_minutes: float | None = Field(5, gt=0, allow_inf_nan=False)
    """With LoRA, also save a checkpoint after this many minutes without one. Null disables this."""

    def of_stage(self, epochs: float | None, learning_rate: float | None) -> "TrainSettings":
        """Returns these settings with the epochs and learning rate of one stage, such as SFT or
        RAFT, unless those are None. Raises InputError if they conflict with the DeepSpeed JSON."""
        stage = {"epochs": epochs, "learning_rate": learning_rate}
        overrides = {name: value for name, value in stage.items() if value is not None}
        return TrainSettings.model_validate({**self.model_dump(), **overrides})

    def batch_for(self, rows: int = 0, gpus: int = 1) -> int:
        """Returns the batch size for training on `rows` rows with `gpus` GPUs."""
        # A training has rows * epochs / batch size steps. This is the number of GPUs that can each
        # get DEFAULT_ROWS_PER_GPU rows per step without that falling below ENOUGH_STEPS.
        busy_gpus = min(gpus, int(rows * self.epochs) // (ENOUGH_STEPS * DEFAULT_ROWS_PER_GPU))
        return self.batch_size or DEFAULT_ROWS_PER_GPU * max(1, busy_gpus)

    def on(self, gpu: bool, longest: int = 0) -> "TrainSettings":
        """Returns these settings with the defaults for a GPU or a CPU filled in. A CPU that is slow
        in bf16 uses fp32. `longest` is the number of tokens in the longest row."""
        default_tokens = MICRO_BATCH_TOKENS["gpu"]
        if not gpu:
            # On a CPU small micro-batches are faster. But rows compute a shared prompt only once if
            # they are in the same micro-batch, so there should be room for two long rows.
            default_tokens = min(default_tokens, max(MICRO_BATCH_TOKENS["cpu"], 2 * longest))
        dtype = self.dtype if gpu or cpu_has_bf16() else "fp32"
        tokens = self.micro_batch_tokens or default_tokens
        recompute = gpu if self.gradient_checkpointing is None else self.gradient_checkpointing
        chosen = {"micro_batch_tokens": tokens, "dtype": dtype, "gradient_checkpointing": recompute}
        return self.model_copy(update=chosen)

    @model_validator(mode="before")
    @classmethod
    def _from_deepspeed(cls, given: Any) -> Any:
        """Adds the settings from the user's DeepSpeed JSON, and checks them for conflicts."""
        if isinstance(given, dict) and given.get("deepspeed"):
            changed = {
                name: given[name]
                for name, field in cls.model_fields.items()
                if given.get(name, field.default) != field.default
            }
            # The file's AdamW betas and epsilon must agree with any that the user has changed.
            check_adamw(given["deepspeed"], changed)
            return settings_from(given["deepspeed"], given)
        return given

    @model_validator(mode="after")
    def _fits(self) -> "TrainSettings":
        """Raises InputError for a combination of training settings that cannot work."""
        if self.cpu_offload and not self.zero_stage:
            raise InputError("train.cpu_offload needs train.zero_stage 1, 2 or 3")
        if self.load_in_4bit and self.zero_stage == 3:
            raise InputError(
                "train.load_in_4bit: ZeRO 3 cannot shard a 4-bit model; set train.zero_stage to 0, "
                "1 or 2"
            )
        if self.load_in_4bit and not self.use_lora:
            raise InputError(
                "train.load_in_4bit: 4-bit weights cannot be trained; set train.use_lora=true"
            )
        return self
