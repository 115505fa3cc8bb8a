"""Writes a Llama, Qwen or Granite model as a GGUF file, one tensor at a time."""

import json
from collections.abc import Callable
from contextlib import closing
from pathlib import Path
from typing import Any

import gguf
import numpy as np
import torch
from gguf import GGMLQuantizationType as Kind
from safetensors import safe_open

from haloforge.errors import InputError
from haloforge.export.architectures import Llama, architecture_of
from haloforge.export.chat import Chat
from haloforge.export.vocabulary import UnsupportedError, write_vocabulary
from haloforge.model.architecture import causal_config, config_in
from haloforge.model.bases import Base, is_revision
from haloforge.model.layout import shapes_in, tensor_files
from haloforge.model.lora import Update

QUANTIZATIONS = ("F32", "F16", "Q8_0")
_CHUNK_VALUES = 2**24  # About this many values of a tensor are encoded at a time.


class GgufFile:
    """A writer of GGUF files for models with the architecture and the tokenizer of `base`.

    `base` is the model that was fine-tuned, and `chat` holds its tokenizer and its stop tokens.
    The constructor reads no weights. It raises UnsupportedError if only llama.cpp's converter can
    write the model.
    """

    def __init__(self, base: Base, chat: Chat, name: str) -> None:
        config = causal_config(config_in(base.path), base.name)
        self._config = config
        self._architecture = architecture_of(config)
        writer = gguf.GGUFWriter(None, self._architecture.name)
        self._writer = writer
        writer.add_name(name)
        if base.license:
            writer.add_license(base.license)
        if is_revision(base.digest):  # The base model is from the Hugging Face Hub.
            writer.add_base_model_count(1)
            writer.add_base_model_repo_url(0, f"https://huggingface.co/{base.public_id}")
        self._rope_factors = _write_shape(writer, self._architecture)
        write_vocabulary(writer, chat, config.vocab_size)
        _write_defaults(writer, config, chat, base.path)
        self._gguf_names(base.path)  # This raises early for an unsupported tensor.

    def write(
        self,
        weights: Path,
        update: Update | None,
        path: Path,
        quantization: str,
        advance: Callable[[], None],
    ) -> None:
        """Writes the model in the folder `weights` to `path`, and adds the LoRA `update` in fp32.

        `advance` is called after each tensor. Raises InputError if a weight does not fit in F16.
        """
        writer = self._writer
        files = tensor_files(weights)
        names = self._gguf_names(weights)
        shapes = {
            name: size for file in {*files.values()} for name, size in shapes_in(file).items()
        }
        kinds = {name: _storage_type(shapes[name], Kind[quantization]) for name in names}
        share = "ALL" if quantization == "F32" else "MOSTLY"
        writer.add_file_type(gguf.LlamaFileType[f"{share}_{quantization}"])
        writer.add_quantization_version(gguf.GGML_QUANT_VERSION)
        if self._rope_factors is not None:
            factors = self._rope_factors
            writer.add_tensor_info(
                "rope_freqs.weight", factors.shape, factors.dtype, factors.nbytes
            )
        # A GGUF file lists the shapes and sizes of all tensors before any of their data.
        for name, parts in names.items():
            rows, *columns = shapes[name]
            part_shape = [rows // len(parts), *columns]
            byte_shape = gguf.quant_shape_to_byte_shape(part_shape, kinds[name])
            num_bytes = int(np.prod(byte_shape))
            for part in parts:
                writer.add_tensor_info(part, byte_shape, np.dtype(np.uint8), num_bytes, kinds[name])
        with closing(writer):
            writer.write_header_to_file(path)
            writer.write_kv_data_to_file()
            writer.write_ti_data_to_file()
            if self._rope_factors is not None:
                writer.write_tensor_data(self._rope_factors)
            for name, parts in names.items():
                with safe_open(files[name], "pt") as file:
                    tensor = file.get_tensor(name)
                if update and name in update.targets:
                    tensor = update.change(name).add_(tensor)
                for piece in self._in_rope_order(name, tensor).chunk(len(parts)):
                    writer.write_tensor_data(_encoded(name, piece, kinds[name]))
                advance()

    def _gguf_names(self, weights: Path) -> dict[str, list[str]]:
        """Maps each stored tensor to llama.cpp's names for the parts that it is split into. Most
        have one part, but a fused matrix, such as Granite's gate and up projection, has several."""
        architecture = gguf.MODEL_ARCH[self._architecture.name.upper()]
        known = gguf.get_tensor_name_map(architecture, self._config.num_hidden_layers)
        names = {}
        for name in tensor_files(weights):
            # Skip the RoPE frequency buffer that old checkpoints store with their weights.
            if not name.endswith("rotary_emb.inv_freq"):
                parts = self._architecture.parts_of(name)
                names[name] = [known.get_name(part, (".weight", ".bias")) or "" for part in parts]
                if not all(names[name]):
                    raise UnsupportedError(f"the unknown tensor {name}")
        if not names:
            raise UnsupportedError("a weight format other than safetensors")
        return names

    def _in_rope_order(self, name: str, tensor: torch.Tensor) -> torch.Tensor:
        """Returns the tensor with its rows in the order that llama.cpp's RoPE expects."""
        is_rotated = name.split(".")[-2] in ("q_proj", "k_proj")
        if not (is_rotated and self._architecture.rotates_neighbours):
            return tensor
        # transformers rotates a head's first half against its second half, but here llama.cpp
        # rotates adjacent values. So the two halves of each head's rows are interleaved.
        halves = tensor.unflatten(0, (-1, 2, _head_size(self._config) // 2))
        return halves.transpose(1, 2).reshape(tensor.shape)


def _head_size(config: Any) -> int:
    size = getattr(config, "head_dim", None) or config.hidden_size // config.num_attention_heads
    return int(size)


def _write_shape(writer: gguf.GGUFWriter, architecture: Llama) -> "np.ndarray[Any, Any] | None":
    """Writes the model's dimensions and RoPE settings.

    Returns the divisor of each RoPE frequency if the model scales its frequencies individually, and
    None otherwise.
    """
    config = architecture.config
    head_size = _head_size(config)
    rope = config.rope_parameters
    architecture.write_constants(writer)
    writer.add_block_count(config.num_hidden_layers)
    writer.add_context_length(config.max_position_embeddings)
    writer.add_embedding_length(config.hidden_size)
    writer.add_feed_forward_length(architecture.mlp_width)
    writer.add_head_count(config.num_attention_heads)
    writer.add_head_count_kv(config.num_key_value_heads)
    writer.add_key_length(head_size)
    writer.add_value_length(head_size)
    writer.add_layer_norm_rms_eps(config.rms_norm_eps)
    writer.add_vocab_size(config.vocab_size)
    writer.add_rope_dimension_count(head_size)
    writer.add_rope_freq_base(rope["rope_theta"])
    kind = rope.get("rope_type", "default")
    if kind == "llama3":
        from transformers.modeling_rope_utils import ROPE_INIT_FUNCTIONS

        unscaled = rope["rope_theta"] ** -(torch.arange(0, head_size, 2) / head_size)
        scaled, _attention_factor = ROPE_INIT_FUNCTIONS[kind](config)
        return np.asarray(unscaled / scaled, np.float32)
    if kind in ("linear", "yarn"):
        writer.add_rope_scaling_type(gguf.RopeScalingType(kind))
        writer.add_rope_scaling_factor(rope["factor"])
        if original := rope.get("original_max_position_embeddings"):
            writer.add_rope_scaling_orig_ctx_len(original)
    elif kind != "default":
        raise UnsupportedError(f"RoPE scaling of type {kind}")
    return None


def _storage_type(shape: list[int], wanted: Kind) -> Kind:
    """Returns the type in which to store a tensor.

    Vectors stay in F32. A matrix whose rows do not divide into the blocks of `wanted` gets F16.
    """
    if len(shape) == 1:
        return Kind.F32
    block_size = gguf.GGML_QUANT_SIZES[wanted][0]
    return Kind.F16 if shape[-1] % block_size else wanted


def _encoded(name: str, tensor: torch.Tensor, kind: Kind) -> "np.ndarray[Any, Any]":
    """Encodes `tensor` as bytes of the type `kind`. Only a chunk of rows is converted to fp32 at a
    time, because embedding matrices are large."""
    rows = tensor.reshape(-1, tensor.shape[-1])
    encoded = np.empty(gguf.quant_shape_to_byte_shape(rows.shape, kind), np.uint8)
    step = max(1, _CHUNK_VALUES // rows.shape[1])
    for start in range(0, len(rows), step):
        chunk = rows[start : start + step].float()
        fits_in_f16 = chunk.abs().max() <= torch.finfo(torch.float16).max  # It is false for NaN.
        if not fits_in_f16 and kind != Kind.F32:
            raise InputError(
                f"the tensor {name} has values that {kind.name} cannot hold (NaN, or beyond the "
                "range of fp16); check whether the model's training diverged"
            )
        encoded[start : start + step] = gguf.quantize(chunk.numpy(), kind).view(np.uint8)
    return encoded


def _write_defaults(writer: gguf.GGUFWriter, config: Any, chat: Chat, folder: Path) -> None:
    """Writes the base model's default sampling settings. It also writes the BOS token if the
    model's config defines one and the tokenizer does not."""
    path = folder / "generation_config.json"
    generation_config = json.loads(path.read_text()) if path.is_file() else {}
    adders: dict[str, Callable[[Any], None]] = {
        "temperature": writer.add_sampling_temp,
        "top_k": writer.add_sampling_top_k,
        "top_p": writer.add_sampling_top_p,
        "min_p": writer.add_sampling_min_p,
    }
    for name, add in adders.items():
        if generation_config.get(name) is not None:
            add(generation_config[name])
    if chat.tokenizer.bos_token_id is None and config.bos_token_id in range(config.vocab_size):
        writer.add_bos_token_id(config.bos_token_id)
