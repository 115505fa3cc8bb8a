"""Derives a base model's architecture and its size in training from its `config.json` alone.

Memory needs can thus be estimated before any weights are downloaded.
"""

import json
import math
import os
from collections import Counter
from functools import cache
from importlib.resources import files
from operator import mul
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

import yaml

from haloforge.config import Settings
from haloforge.errors import InputError, first_line
from haloforge.model.adapter import find_info
from haloforge.model.architecture import causal_config, layer_configs, require_unquantised
from haloforge.model.bases import check_name, default_base
from haloforge.model.lora import is_plain
from haloforge.model.policy import Policy, resolve_policy
from haloforge.model.run_model import model_in
from haloforge.store.storage import is_served
from haloforge.train.objectives import find_objective

if TYPE_CHECKING:
    from haloforge.train.model import ModelSize

_HUB_TIMEOUT_S = 10
# This is the context limit for models that have none, such as recurrent models.
_ANY_LENGTH = 2**20


class Shape(NamedTuple):
    """The dimensions of a base model that determine its memory use and tensor parallelism."""

    name: str
    source: str
    """The place from which the model's config was read."""
    size: "ModelSize"
    """The model's size in training, including the adapter's parameters."""
    heads: int
    """The number of attention heads in a layer."""
    kv_heads: int
    """The smallest number of key-value heads in any layer."""
    head_dim: int
    max_positions: int
    """The longest context that the model supports, in tokens."""
    merged_whole: bool = False
    """Whether the adapter is a LoRA variant that PEFT merges with the whole model in memory."""
    teacher: int = 0
    """The parameter count of the teacher that each trainer holds for distillation, or 0."""
    teacher_size: "ModelSize | None" = None
    """The detailed size of the teacher for distillation, or None if there is no such teacher."""
    cache_padding: float = 1.0
    """The factor by which vLLM's KV cache grows because it pads its groups of layers."""

    def with_teacher(self, teacher: "Shape") -> "Shape":
        return self._replace(teacher=teacher.parameters, teacher_size=teacher.size)

    @property
    def parameters(self) -> int:
        """The parameter count of the base model without the adapter, which an engine holds."""
        return self.size.parameters - self.added

    @property
    def added(self) -> int:
        """The parameter count of the adapter, or 0 if the whole model is trained."""
        return self.size.trained if self.size.trained < self.size.parameters else 0


def shape_of(settings: Settings) -> Shape:
    """Returns the shape of the run's initial model, under the training config in `settings`.

    Raises InputError if the model's config is neither on this machine nor on the Hub.
    """
    name = settings.raft.checkpoint or settings.model
    name = name or default_base(settings.plan.gpus_per_node)[0]
    shape = _shape_by_name(name, settings, settings.plan.architecture)
    teacher = teacher_shape(settings) if _distills(settings) else None
    return shape.with_teacher(teacher) if teacher else shape


def teacher_shape(settings: Settings) -> Shape | None:
    """Returns the shape of the teacher model, or None if the run has none or it is on a server.

    Raises InputError if the teacher's config cannot be found.
    """
    name = settings.raft.teacher
    if name is None or is_served(name):
        return None
    return _shape_by_name(name, settings, architecture=None)


def shape_at(policy: Policy, settings: Settings) -> Shape:
    """Returns the shape of `policy` when trained with `settings`. Its base must be on this disk."""
    base = policy.base
    config = _read_config(base.path / "config.json")
    shape = _shape_from_config(base.name, config, str(base.path), policy.adapter, settings)
    if settings.raft.teacher and _distills(settings):
        return shape.with_teacher(_downloaded_shape(settings.raft.teacher))
    return shape


def max_positions(policy: Policy) -> int:
    """Returns the longest context that the base model of `policy` supports, in tokens."""
    path = policy.base.path
    config = causal_config(_read_config(path / "config.json"), str(path))
    return _context_limit(config.get_text_config())


def _distills(settings: Settings) -> bool:
    """Returns whether the objective is distillation, for which trainers hold the teacher too."""
    return find_objective(settings.raft.objective).has_teacher


@cache
def _downloaded_shape(name: str) -> Shape:
    """Returns the shape of a model, and downloads the model if it is not on this disk."""
    return shape_at(resolve_policy(name), Settings())


def _shape_by_name(name: str, settings: Settings, architecture: str | None) -> Shape:
    """Returns the shape of the model or adapter `name`, without downloading any weights."""
    name = model_in(name)  # A run's folder stands for the model that it produced.
    folder = Path(name).expanduser()
    adapter = folder if (folder / "adapter_config.json").is_file() else None
    if adapter is not None:
        name = find_info(adapter).base
    config, source = _find_config(name, architecture)
    shape = _shape_from_config(name, config, source, adapter, settings)
    require_unquantised(config, name)
    return shape


def _shape_from_config(
    name: str, values: dict[str, Any], source: str, adapter: Path | None, settings: Settings
) -> Shape:
    """Builds a shape from `values`, the content of a `config.json` that came from `source`."""
    from haloforge.train.model import model_size

    config = causal_config(values, source)
    text_config = config.get_text_config()
    layers = layer_configs(config)
    heads = layers[0].num_attention_heads
    kv_heads = [getattr(each, "num_key_value_heads", None) or heads for each in layers]
    head_dims = [
        getattr(each, "head_dim", None) or text_config.hidden_size // heads for each in layers
    ]
    # The KV cache is estimated as layers * min(kv_heads) * head_dim. If the layers differ, head_dim
    # is chosen so that this product still equals the sum over the real layers.
    summed_kv_width = sum(map(mul, kv_heads, head_dims))
    effective_head_dim = math.ceil(summed_kv_width / len(layers) / min(kv_heads))
    return Shape(
        name=name,
        source=source,
        size=model_size(config, adapter, settings.train),
        heads=heads,
        kv_heads=min(kv_heads),
        head_dim=effective_head_dim,
        max_positions=_context_limit(text_config),
        merged_whole=adapter is not None and not is_plain(adapter),
        cache_padding=_cache_padding(getattr(text_config, "layer_types", None) or ["all alike"]),
    )


def _cache_padding(layer_types: list[str]) -> float:
    """Returns the factor by which vLLM's padding of layer groups enlarges the KV cache.

    vLLM divides the layers of each type into groups. The group size is the number of layers of the
    rarest type, and the last group of each type is padded with unused layers. For example, 10
    layers of one type and 25 of another take the room of 10 + 30 layers.
    """
    counts = Counter(layer_types).values()
    group = min(counts)
    return sum(math.ceil(count / group) * group for count in counts) / len(layer_types)


def _context_limit(text_config: Any) -> int:
    """Returns the longest context as vLLM computes it: the config's length times RoPE scaling."""
    length = getattr(text_config, "max_position_embeddings", None) or _ANY_LENGTH
    rope = getattr(text_config, "rope_parameters", None) or {}
    kind = rope.get("rope_type")
    if kind == "yarn":
        length = rope.get("original_max_position_embeddings") or length
    factor = rope.get("factor") if kind in ("yarn", "linear", "dynamic") else None
    return int(length * (factor or 1))


def _find_config(name: str, architecture: str | None) -> tuple[dict[str, Any], str]:
    """Returns the config of the model `name`, and a description of where it was found.

    It tries the file `architecture`, the model's folder, the local Hugging Face cache, the configs
    that haloforge ships, and the Hub, in that order.
    """
    if architecture is not None:
        path = Path(architecture).expanduser()
        return _read_config(path / "config.json" if path.is_dir() else path), str(path)
    check_name(name)
    folder = Path(name).expanduser()
    if folder.is_dir():
        return _read_config(folder / "config.json"), str(folder)
    from huggingface_hub import try_to_load_from_cache

    model, _, revision = name.partition("@")
    cached = None
    if "/" in model:
        cached = try_to_load_from_cache(model, "config.json", revision=revision or None)
    if isinstance(cached, str):
        return _read_config(Path(cached)), "the Hugging Face cache"
    if model in shipped():
        return shipped()[model], "the configurations included in haloforge"
    return _read_config(_fetch_config(name)), "the Hugging Face hub"


def _fetch_config(name: str) -> Path:
    from httpx2 import HTTPError
    from huggingface_hub import HfApi, hf_hub_download
    from huggingface_hub.errors import HFValidationError
    from huggingface_hub.utils.tqdm import disable_progress_bars

    model, _, revision = name.partition("@")
    try:
        # Ask for the commit first, because a download retries for 30 s if the Hub is unreachable.
        commit = HfApi().model_info(model, revision=revision or "main", timeout=_HUB_TIMEOUT_S).sha
        with disable_progress_bars():
            return Path(hf_hub_download(model, "config.json", revision=commit))
    except (HTTPError, HFValidationError, OSError) as error:
        raise InputError(
            f"model '{name}' is not on this disk, and its config.json could not be fetched from "
            f"the Hugging Face hub ({first_line(error)}); set plan.architecture to the path of a "
            "local copy of that file"
        ) from None


@cache
def shipped() -> dict[str, dict[str, Any]]:
    """Returns the model configs that haloforge ships, by the name of the base model."""
    text = files("haloforge.plan").joinpath("architectures.yaml").read_text()
    known: dict[str, dict[str, Any]] = yaml.safe_load(text)
    return known


def _read_config(path: Path) -> dict[str, Any]:
    try:
        config: dict[str, Any] = json.loads(path.read_text())
    except OSError as error:
        raise InputError(f"{path}: cannot be read ({os.strerror(error.errno or 0)})") from None
    except ValueError as error:
        raise InputError(f"{path}: not valid JSON ({error})") from None
    return config
