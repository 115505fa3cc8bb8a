"""Loads the model to train and measures its size. The model may have a LoRA adapter or none."""

import os
import warnings
from importlib.util import find_spec
from pathlib import Path
from typing import Any, NamedTuple

import torch
from peft import LoraConfig, PeftModel, get_peft_model, prepare_model_for_kbit_training
from safetensors import safe_open
from transformers import AutoModelForCausalLM, BitsAndBytesConfig, PretrainedConfig

from haloforge.errors import InputError, ResourceError, first_line
from haloforge.model.architecture import causal_config, config_in, layer_configs
from haloforge.model.recurrent import RecurrentLayers, recurrent_layers
from haloforge.schema import digest
from haloforge.system.process import has_expandable_segments
from haloforge.train.attention import may_attend_in_blocks
from haloforge.train.lora_targets import (
    adapted_kinds,
    describe_trained_layers,
    has_experts,
    lora_config,
)
from haloforge.train.prefixes import attention_window
from haloforge.train.settings import FOUR_BIT_REQUIREMENTS, TrainSettings


def load_policy(
    base_path: Path, adapter_path: Path | None, settings: TrainSettings
) -> torch.nn.Module:
    """Loads the base model with the adapter at `adapter_path`, or with a new, seeded adapter.

    An existing adapter is loaded in fp32, as it was saved. If `settings.use_lora` is false, there
    is no adapter and all weights are trainable.
    """
    # This raises an error if the folder does not hold a causal language model.
    causal_config(config_in(base_path), str(base_path))
    dtype = torch.bfloat16 if settings.dtype == "bf16" else torch.float32
    options: dict[str, Any] = {}
    if settings.load_in_4bit:
        options["quantization_config"] = _four_bits(dtype)
    elif settings.zero_stage < 3:  # ZeRO-3 shards the weights, so it cannot use a device map.
        options["device_map"] = _local_gpu()
    base = AutoModelForCausalLM.from_pretrained(base_path, dtype=dtype, **options)
    base.config.use_cache = False
    if settings.load_in_4bit:
        base = prepare_model_for_kbit_training(base, use_gradient_checkpointing=False)
    if settings.gradient_checkpointing:
        base.gradient_checkpointing_enable({"use_reentrant": False})
        if settings.use_lora:
            # The embeddings are frozen, so the first layer's input would not require a gradient.
            base.enable_input_require_grads()
    if not settings.use_lora:
        return base
    if adapter_path is not None:
        return PeftModel.from_pretrained(
            base,
            adapter_path,
            is_trainable=True,
            autocast_adapter_dtype=True,
            torch_device="cpu",  # By default, each worker would load the adapter onto GPU 0.
        )
    torch.manual_seed(settings.seed)
    return _with_adapter(base, settings)


def _local_gpu() -> dict[str, int] | None:
    """Returns a device map for this worker's GPU, so that the host never holds the whole base
    model.

    With a device map, transformers reserves the model's memory in one piece. A trainer that lends
    its GPU to vLLM can release that memory and keep its adapter only if PyTorch's allocator uses
    expandable segments. Returns None without a GPU or without expandable segments.
    """
    if not (torch.cuda.is_available() and has_expandable_segments()):
        return None
    return {"": int(os.environ.get("LOCAL_RANK", 0))}  # The empty name means the whole model.


def turn_off_dropout(model: torch.nn.Module) -> None:
    """Turns off dropout modules, and the rates that layers keep as plain numbers, such as
    `attention_dropout`."""
    for module in model.modules():
        if isinstance(module, torch.nn.Dropout):
            module.p = 0.0
        for name, value in [*vars(module).items()]:
            if "dropout" in name and isinstance(value, float):
                setattr(module, name, 0.0)


def stored_in_fp32(folder: Path) -> bool:
    """Returns whether the model in `folder` has fp32 weights, which loading in bf16 would round."""
    for path in folder.glob("*.safetensors"):
        with safe_open(path, "pt") as file:
            # Only matrices count, because a bf16 model may keep vectors such as norms in fp32.
            slices = map(file.get_slice, file.keys())
            if any(each.get_dtype() == "F32" and len(each.get_shape()) > 1 for each in slices):
                return True
    return False


def load_fp32_weights(folder: Path) -> dict[str, torch.Tensor]:
    """Returns all parameters of the model in `folder` by name, in fp32 in the host's memory."""
    model = AutoModelForCausalLM.from_pretrained(folder, dtype=torch.float32)
    return {name: weight.detach() for name, weight in model.named_parameters()}


class ModelSize(NamedTuple):
    """A model's parameter counts and dimensions."""

    parameters: int
    """The total number of parameters."""
    trained: int
    """The number of trained parameters."""
    embeddings: int
    """The number of parameters in the input and output embeddings."""
    layers: int
    hidden: int
    intermediate: int
    """The inner width of the MLP. In a mixture, it is the total width of one token's experts."""
    vocabulary: int
    adapted: str = ""
    """A description of the trained layers for the user."""
    query_width: int = 0
    """The number of values per token in all query heads of a layer."""
    key_width: int = 0
    """The number of values per token in all key heads of a layer."""
    norm_width: int = 0
    """The number of values per token in all norms of a layer."""
    soft_cap: bool = False
    """Whether the model applies a soft cap to its logits."""
    window: int = 2**31
    """The attention window in tokens. A longer row needs an attention mask even if it is alone."""
    attends_in_blocks: bool = False
    """Whether attention over packed rows can be computed in separate blocks, without a mask for the
    whole sequence."""
    eager_heads: int = 0
    """The number of attention heads, if the model has no fused kernel and keeps all scores."""
    adapted_kinds: tuple[str, ...] = ()
    """The kinds of layer that LoRA adapts, such as `q_proj`."""
    active_experts: int = 0
    """The number of routed experts that each token passes through in a layer."""
    recurrent: RecurrentLayers | None = None
    """The layers that keep a recurrent state, as in Mamba, or None if the model has none."""


_SIZES: dict[str, ModelSize] = {}


def model_size(
    config: PretrainedConfig, adapter_path: Path | None, settings: TrainSettings
) -> ModelSize:
    """Returns the size of the model that `load_policy` would load, without allocating its weights.
    Results are cached, because each check of a run's memory would otherwise take up to a second."""
    adapter = (adapter_path / "adapter_config.json").read_text() if adapter_path else None
    key = digest(config.to_json_string(), adapter, settings.use_lora, settings.lora.model_dump())
    if key not in _SIZES:
        _SIZES[key] = _measure(config, adapter_path, settings)
    return _SIZES[key]


def _measure(
    config: PretrainedConfig, adapter_path: Path | None, settings: TrainSettings
) -> ModelSize:
    """Builds the model on PyTorch's meta device, which allocates nothing, and reads its size."""
    # This runs in the user's process, and PEFT uses names that Transformers has deprecated.
    with torch.device("meta"), warnings.catch_warnings(action="ignore", category=FutureWarning):
        base = AutoModelForCausalLM.from_config(config)
        if not settings.use_lora:
            model = base
        elif adapter_path is None:
            model = _with_adapter(base, settings)
        else:
            adapter = LoraConfig.from_pretrained(adapter_path)
            adapter.inference_mode = False
            # PEFT would warn if the adapter's stored base name differed from the name of `base`.
            adapter.base_model_name_or_path = None
            model = get_peft_model(base, adapter, autocast_adapter_dtype=False)
    weights = list(model.parameters())
    embedding_ids = {
        id(part.weight) for part in (base.get_input_embeddings(), base.get_output_embeddings())
    }
    text_config = config.get_text_config()
    layers = layer_configs(config)
    heads = getattr(layers[0], "num_attention_heads", 1)
    head_dim = getattr(layers[0], "head_dim", None) or text_config.hidden_size // heads
    queries = heads * head_dim
    keys = (getattr(layers[0], "num_key_value_heads", None) or heads) * head_dim
    names = [name.rpartition(".")[2] for name, _ in base.get_decoder().named_modules()]
    # Norms of queries, keys and values are as wide as their heads. Others have the hidden size.
    head_norm_widths = {"q_norm": queries, "k_norm": keys, "v_norm": keys}
    total_norm_width = sum(
        head_norm_widths.get(name, text_config.hidden_size) for name in names if "norm" in name
    )
    return ModelSize(
        parameters=sum(weight.numel() for weight in weights),
        trained=sum(weight.numel() for weight in weights if weight.requires_grad),
        embeddings=sum(weight.numel() for weight in weights if id(weight) in embedding_ids),
        layers=text_config.num_hidden_layers,
        hidden=text_config.hidden_size,
        intermediate=max(map(_mlp_width, layers)),
        vocabulary=text_config.vocab_size,
        adapted=describe_trained_layers(model),
        query_width=queries,
        key_width=keys,
        norm_width=total_norm_width // text_config.num_hidden_layers,
        soft_cap=bool(getattr(text_config, "final_logit_softcapping", None)),
        window=attention_window(config),
        attends_in_blocks=may_attend_in_blocks(base.config),
        eager_heads=heads if base.config.get_text_config()._attn_implementation == "eager" else 0,
        adapted_kinds=adapted_kinds(model),
        active_experts=_active_experts(layers[0]) if has_experts(base) else 0,
        recurrent=recurrent_layers(config),
    )


def _active_experts(layer: Any) -> int:
    return _first_of(layer, "num_experts_per_tok", "top_k_experts")


def _mlp_width(layer: Any) -> int:
    """Returns the inner width of a layer's MLP. In a mixture of experts, it is the total width of
    the experts that one token passes through, including the shared experts."""
    # A config without this width, such as GPT-2's, implies the usual four times the hidden size.
    dense = _first_of(layer, "intermediate_size") or 4 * layer.hidden_size
    shared = _first_of(layer, "shared_expert_intermediate_size", "shared_intermediate_size")
    active = _active_experts(layer)
    if not active:
        return shared or dense
    expert = _first_of(layer, "moe_intermediate_size", "expert_intermediate_size") or dense
    return int((active + _first_of(layer, "n_shared_experts")) * expert + shared)


def _first_of(config: Any, *names: str) -> int:
    """Returns the first non-zero value that `config` has under one of these names, or 0."""
    for name in names:
        value = getattr(config, name, None)
        if value:
            return int(value)
    return 0


def _with_adapter(base: torch.nn.Module, settings: TrainSettings) -> torch.nn.Module:
    """Adds a new LoRA adapter to `base`. Raises InputError if PEFT refuses the settings."""
    lora = lora_config(base, settings.lora)
    try:
        with warnings.catch_warnings():
            # PEFT warns about rank and alpha patterns that it creates itself for fused experts.
            warnings.filterwarnings("ignore", "The following (rank|alpha)_pattern keys")
            return get_peft_model(base, lora, autocast_adapter_dtype=False)
    except ValueError as error:
        # PEFT adapts the fused experts of a mixture only without dropout.
        name = "dropout" if "lora_dropout" in str(error) else "target_modules"
        raise InputError(f"train.lora.{name}: {first_line(error)}") from error


def _four_bits(dtype: torch.dtype) -> BitsAndBytesConfig:
    """Returns the config that quantizes a frozen base model to NF4 (QLoRA, Dettmers et al.
    2023)."""
    if find_spec("bitsandbytes") is None or not torch.cuda.is_available():
        raise ResourceError(FOUR_BIT_REQUIREMENTS)
    return BitsAndBytesConfig(
        load_in_4bit=True,
        bnb_4bit_quant_type="nf4",
        bnb_4bit_use_double_quant=True,
        bnb_4bit_compute_dtype=dtype,
    )
