"""Reads a model's configuration, and refuses models that the pinned transformers cannot train."""

import json
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from haloforge.errors import InputError, first_line


def causal_config(values: Mapping[str, Any], source: str) -> Any:
    """Returns the transformers config for these `values` from a `config.json`. Raises InputError if
    transformers has no causal language model for it."""
    from huggingface_hub.errors import StrictDataclassError
    from transformers import MODEL_FOR_CAUSAL_LM_MAPPING, AutoConfig, __version__

    try:
        # This lookup comes first, so that JSON that is not an object raises TypeError.
        kind = values["model_type"]
        rest = {key: value for key, value in values.items() if key != "model_type"}
        config = AutoConfig.for_model(kind, **with_special_floats(rest))
    except (KeyError, TypeError, ValueError, StrictDataclassError) as error:
        # The message is cut before its long list of all known model types.
        reason = first_line(error).partition(". Should contain one of")[0]
        raise InputError(
            f"{source}: transformers does not support the model in this config.json: {reason}; "
            "use a model family that docs/models.md lists (trust_remote_code is not supported)"
        ) from None
    if type(config) not in MODEL_FOR_CAUSAL_LM_MAPPING:
        raise InputError(
            f"{source}: transformers {__version__} has no causal language model of the type "
            f"'{kind}'; use a decoder-only text model from a family that docs/models.md lists"
        )
    return config


def with_special_floats(value: Any) -> Any:
    """Decodes infinity and NaN in a `config.json`, where transformers writes them as objects such
    as `{"__float__": "Infinity"}`."""
    if isinstance(value, list):
        return [with_special_floats(each) for each in value]
    if not isinstance(value, dict):
        return value
    if value.keys() == {"__float__"}:
        return float(value["__float__"])
    return {key: with_special_floats(each) for key, each in value.items()}


def require_unquantised(values: Mapping[str, Any], name: str) -> None:
    """Raises InputError if these `values` from a `config.json` describe a quantised model."""
    if found := values.get("quantization_config"):
        raise InputError(
            f"model '{name}' is quantised ({found.get('quant_method', 'in an unknown way')}): "
            "it can be sampled from, but neither trained nor merged with an adapter; use the "
            "unquantised model, with train.load_in_4bit=true if you want to train in 4 bits"
        )


def config_in(folder: Path) -> dict[str, Any]:
    """Returns the contents of the `config.json` of the model in `folder`."""
    return dict(json.loads((folder / "config.json").read_text()))


def text_values(folder: Path) -> dict[str, Any]:
    """Returns the language model's part of the `config.json` in `folder`, or an empty dict if the
    file is missing."""
    values = config_in(folder) if (folder / "config.json").is_file() else {}
    return dict(values.get("text_config") or values)


def layer_configs(config: Any) -> list[Any]:
    """Returns the configuration of each layer of the language model. Most models have one
    configuration for all layers, but Gemma 4 has one for each."""
    text = config.get_text_config()
    if getattr(text, "is_heterogeneous", False):
        return [text.per_layer_config[layer] for layer in range(text.num_hidden_layers)]
    return [text] * int(text.num_hidden_layers)
