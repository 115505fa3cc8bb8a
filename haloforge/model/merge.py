"""Merges an adapter into its base model, and writes the result as one model.

A plain LoRA adapter is merged one tensor at a time, which needs little memory. If the
adapter changes anything else, the update is not `complete`, and PEFT merges the whole
model instead.
"""

import json
import os
import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING

from safetensors import safe_open

from haloforge.model.accelerator import choose_accelerator
from haloforge.model.architecture import config_in, with_special_floats
from haloforge.model.layout import INDEX, WEIGHTS, tensor_files
from haloforge.model.lora import Update
from haloforge.model.rounding import round_stochastically
from haloforge.model.tokenizer import load_tokenizer
from haloforge.store.layout import TRAINED_ON

if TYPE_CHECKING:
    from torch import Tensor

SHARD_BYTES = 2**31
"""The target size of each weights file. A merge holds about one such file in memory."""
_MAX_THREADS = 16


def merge(base: Path, adapter: Path, folder: Path, dtype: str) -> None:
    """Merges the adapter into the base model in fp32, and saves the result in `folder`. `dtype` is
    the saved type, 'bfloat16' or 'float32'."""
    choose_accelerator()  # This keeps DeepSpeed from guessing the device when it is imported.
    update = Update.of(base, adapter)
    folder.mkdir(parents=True, exist_ok=True)
    with _all_cores():
        if update.complete:
            _write_shards(merged_tensors(base, update, dtype), folder)
            _copy_configuration(base, folder, dtype)
        else:
            _merge_with_peft(base, adapter, folder, dtype)
    # An adapter that plain PEFT saved may have no tokenizer.
    has_tokenizer = (adapter / "tokenizer_config.json").is_file()
    tokenizer = load_tokenizer(adapter if has_tokenizer else base)
    if not tokenizer.has_own_template:
        # The original had no chat template, so the fallback template is not saved either.
        tokenizer.chat_template = None
    tokenizer.save_pretrained(folder)
    for path in (
        *base.glob("generation_config.json"),
        *base.glob("tokenizer.model"),  # llama.cpp's converter needs this file.
        *base.glob("*processor_config.json"),
        *adapter.glob(TRAINED_ON),  # This file has digests of the training prompts.
    ):
        shutil.copyfile(path, folder / path.name)


@contextmanager
def _all_cores() -> Iterator[None]:
    """Lets torch use up to `_MAX_THREADS` cores inside the block. Ray gives an engine's actor only
    one thread per reserved CPU, but every GPU of the node waits for the merge."""
    import torch

    before = torch.get_num_threads()
    torch.set_num_threads(min(_MAX_THREADS, len(os.sched_getaffinity(0))))
    try:
        yield
    finally:
        torch.set_num_threads(before)


def merged_tensors(
    base: Path, update: Update, dtype: str, stochastic: bool = False
) -> Iterator[tuple[str, "Tensor"]]:
    """Yields the name and value of each tensor of the merged model, converted to `dtype`.

    A tensor that the base model stores in a different type than its matrices, such as a router's
    bias in fp32, keeps its type. With `stochastic`, merged matrices are rounded to bfloat16
    stochastically, so that changes smaller than one rounding step survive on average.
    """
    import torch

    target_dtype = getattr(torch, dtype)
    # One row of any adapted matrix shows the type in which the base model stores its matrices.
    first_name, first_path = next(iter(update.targets.items()))
    with safe_open(first_path, "pt") as file:
        matrix_dtype = file.get_slice(first_name)[:1].dtype
    for name, path in tensor_files(base).items():
        with safe_open(path, "pt") as file:
            tensor = file.get_tensor(name)
        if name in update.targets:
            exact = update.change(name).add_(tensor)
            is_stochastic = stochastic and target_dtype == torch.bfloat16
            tensor = round_stochastically(exact) if is_stochastic else exact.to(target_dtype)
        elif tensor.dtype == matrix_dtype:
            tensor = tensor.to(target_dtype)
        yield name, tensor


def _write_shards(tensors: Iterator[tuple[str, "Tensor"]], folder: Path) -> None:
    """Writes `tensors` in the layout of transformers: one file, or several with an index."""
    from safetensors.torch import save_file

    shard: dict[str, Tensor] = {}
    file_numbers: dict[str, int] = {}  # This maps each tensor to its file's number, counted from 1.
    num_files = 0
    shard_bytes = 0
    total_bytes = 0

    def flush() -> None:
        nonlocal num_files, shard_bytes
        num_files += 1
        shard_bytes = 0
        save_file(shard, folder / str(num_files), {"format": "pt"})
        file_numbers.update(dict.fromkeys(shard, num_files))
        shard.clear()

    for name, tensor in tensors:
        if shard and shard_bytes + tensor.nbytes > SHARD_BYTES:
            flush()
        shard[name] = tensor
        shard_bytes += tensor.nbytes
        total_bytes += tensor.nbytes
    flush()
    # The files get their final names only now, because the names include the number of files. This
    # also keeps readers from mistaking a partly written model for a complete one.
    if num_files == 1:
        (folder / "1").rename(folder / WEIGHTS)
        return
    file_names = {
        n: f"model-{n:05d}-of-{num_files:05d}.safetensors" for n in range(1, num_files + 1)
    }
    for number, name in file_names.items():
        (folder / str(number)).rename(folder / name)
    weight_map = {name: file_names[number] for name, number in file_numbers.items()}
    index = {"metadata": {"total_size": total_bytes}, "weight_map": weight_map}
    (folder / INDEX).write_text(json.dumps(index, indent=2) + "\n")


def _copy_configuration(base: Path, folder: Path, dtype: str) -> None:
    """Copies `config.json`, with `dtype` set at its top level and in its nested configs."""
    config = config_in(base)
    config["dtype"] = dtype
    nested_configs = [value for value in config.values() if isinstance(value, dict)]
    for section in (config, *nested_configs):
        for key in ("dtype", "torch_dtype"):
            if key in section:
                section[key] = dtype
    (folder / "config.json").write_text(json.dumps(config, indent=2) + "\n")


def _merge_with_peft(base: Path, adapter: Path, folder: Path, dtype: str) -> None:
    """Merges any kind of adapter that PEFT supports. This holds the whole model in memory in
    fp32."""
    import torch
    import transformers
    from peft import PeftModel

    # The config is built directly. In an engine's process, `AutoConfig` returns vLLM's config
    # classes, from which transformers cannot build a model.
    values = with_special_floats(config_in(base))  # This decodes infinity and NaN.
    class_names = values.get("architectures") or [""]
    architecture = getattr(transformers, class_names[0], None)
    options = {"config": architecture.config_class.from_dict(values)} if architecture else {}
    model = transformers.AutoModelForCausalLM.from_pretrained(base, dtype=torch.float32, **options)
    # By default, PEFT would load the adapter onto a GPU, whose memory the engine is using.
    merged = PeftModel.from_pretrained(model, adapter, torch_device="cpu").merge_and_unload()
    weights = merged.state_dict()
    fp32_tensors = {name: weights[name].clone() for name in _kept_in_fp32(base) if name in weights}
    merged.to(getattr(torch, dtype)).save_pretrained(
        folder, state_dict=merged.state_dict() | fp32_tensors
    )


def _kept_in_fp32(base: Path) -> list[str]:
    """Returns the names of the fp32 tensors of a base model whose other tensors have 16 bits."""
    types: dict[str, str] = {}
    for path in {*tensor_files(base).values()}:
        with safe_open(path, "pt") as file:
            types |= {name: file.get_slice(name).get_dtype() for name in file.offset_keys()}
    has_16_bits = not {"BF16", "F16"}.isdisjoint(types.values())
    return [name for name, kind in types.items() if has_16_bits and kind == "F32"]
