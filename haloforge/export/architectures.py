"""The model architectures that haloforge writes as GGUF, and how llama.cpp lays each one out.

GGUF is llama.cpp's file format. An UnsupportedError names the feature that haloforge
cannot write. Such a model needs llama.cpp's own converter.
"""

from typing import Any

from gguf import GGUFWriter

from haloforge.export.vocabulary import UnsupportedError
from haloforge.model.recurrent import recurrent_layers


class Llama:
    """A transformer with a gated MLP. `config` is the model's config object from transformers."""

    name = "llama"
    rotates_neighbours = True
    """Whether llama.cpp's RoPE pairs adjacent values of an attention head, instead of pairing the
    head's first half with its second half."""

    def __init__(self, config: Any) -> None:
        if config.hidden_act != "silu":
            raise UnsupportedError(f"the activation {config.hidden_act} instead of SiLU")
        if getattr(config, "use_sliding_window", False):
            raise UnsupportedError("sliding-window attention")
        self.config = config

    @property
    def mlp_width(self) -> int:
        return int(self.config.intermediate_size)

    def parts_of(self, tensor: str) -> list[str]:
        """Returns the Llama-style names of the tensors that the stored `tensor` becomes.

        If there are several names, the tensor's rows are split into that many equal parts.
        """
        return [tensor]

    def write_constants(self, writer: GGUFWriter) -> None:
        """Writes the GGUF metadata that is specific to this architecture."""


class Qwen2(Llama):
    name = "qwen2"
    rotates_neighbours = False


class Qwen3(Qwen2):
    name = "qwen3"


class Granite(Llama):
    """The Llama architecture with four constant scaling factors."""

    name = "granite"

    def write_constants(self, writer: GGUFWriter) -> None:
        writer.add_attention_scale(self.config.attention_multiplier)
        writer.add_embedding_scale(self.config.embedding_multiplier)
        writer.add_residual_scale(self.config.residual_multiplier)
        writer.add_logit_scale(self.config.logits_scaling)


class Granite4(Granite):
    """Granite 4 without Mamba layers or experts, which differs from Granite only in how it stores
    its MLP."""

    def __init__(self, config: Any) -> None:
        if recurrent_layers(config) or config.num_local_experts:
            raise UnsupportedError("Mamba layers or experts")
        if config.position_embedding_type != "rope":
            raise UnsupportedError("attention without RoPE")
        super().__init__(config)

    @property
    def mlp_width(self) -> int:
        return int(self.config.shared_intermediate_size)

    def parts_of(self, tensor: str) -> list[str]:
        fused = "shared_mlp.input_linear"
        if fused in tensor:
            return [tensor.replace(fused, part) for part in ("mlp.gate_proj", "mlp.up_proj")]
        return [tensor.replace("shared_mlp.output_linear", "mlp.down_proj")]


_BY_MODEL_TYPE = {
    "llama": Llama,
    "mistral": Llama,
    "qwen2": Qwen2,
    "qwen3": Qwen3,
    "granite": Granite,
    "granitemoehybrid": Granite4,
}


def architecture_of(config: Any) -> Llama:
    """Returns the architecture that `config` describes. Raises UnsupportedError if only llama.cpp's
    converter can write this model."""
    if config.model_type not in _BY_MODEL_TYPE:
        raise UnsupportedError(f"the architecture {config.model_type}")
    return _BY_MODEL_TYPE[config.model_type](config)
