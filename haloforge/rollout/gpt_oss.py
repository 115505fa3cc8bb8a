"""A vLLM plugin that lets a running engine load new weights into gpt-oss.

During a reload, vLLM replaces each parameter with a placeholder, and keeps only the values that
pass through the parameter's `weight_loader`. Its code for gpt-oss copies the experts and the
attention sinks straight into the placeholders, so their new values would be lost on CPUs and GPUs.
"""

import os
from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from torch import Tensor

# An engine sets this variable if its model is gpt-oss, so that other engines do not import it.
GPT_OSS_VARIABLE = "HALOFORGE_GPT_OSS"

_Weight = tuple[str, "Tensor"]


def make_reloadable() -> None:
    """Patches vLLM's gpt-oss, if this process is one of haloforge's engines for that model."""
    if os.environ.get(GPT_OSS_VARIABLE) is None:
        return
    from vllm.model_executor.models.gpt_oss import GptOssModel

    load_weights = GptOssModel.load_weights

    def load_or_reload(model: Any, weights: Iterable[_Weight]) -> set[str]:
        return load_weights(model, _through_loaders(model, weights))

    GptOssModel.load_weights = load_or_reload


def _through_loaders(model: Any, weights: Iterable[_Weight]) -> Iterator[_Weight]:
    """Yields the checkpoint's `weights` in a form that reaches each parameter's `weight_loader`."""
    placeholders = {name: value for name, value in model.named_parameters() if value.is_meta}
    if not placeholders:  # This is the first load, which needs no help.
        yield from weights
        return
    is_quantised = hasattr(model.config, "quantization_config")
    for name, weight in weights:
        layer, _, kind = name.rpartition(".")
        if layer.endswith(".experts") and not is_quantised:
            # vLLM does use the loader if each expert comes separately, under its number.
            for number, expert in enumerate(weight):
                yield f"{layer}.{number}.{kind}", expert
            continue
        if kind == "sinks" and name in placeholders:
            sinks = placeholders[name]
            sinks.weight_loader(sinks, _heads_of_this_worker(weight))
        yield name, weight


def _heads_of_this_worker(sinks: "Tensor") -> "Tensor":
    """Returns the sinks of the attention heads that tensor parallelism gives to this process."""
    from vllm.distributed import get_tp_group

    group = get_tp_group()
    return sinks.chunk(group.world_size)[group.rank_in_group]
