"""The model of a run that names none."""

import json
from contextlib import suppress
from pathlib import Path

import yaml

from haloforge.model.bases import default_base, is_revision
from haloforge.store.layout import IDENTITY

FORMER_GPU_DEFAULT = "Qwen/Qwen2.5-Coder-7B"


def default_model(gpus: bool, run: Path | None) -> tuple[str, str]:
    """The name of the model, and a line that explains it. A run that has begun in the folder `run`
    keeps the model that was the default then."""
    if gpus and run is not None and began_with_former_default(run):
        return FORMER_GPU_DEFAULT, f"Base model {FORMER_GPU_DEFAULT}, with which this run began."
    return default_base(gpus)


def began_with_former_default(run: Path) -> bool:
    """Whether the folder `run` holds a run of SFT, RAFT or a benchmark on FORMER_GPU_DEFAULT."""
    with suppress(OSError, ValueError, KeyError, TypeError, yaml.YAMLError):
        model = yaml.safe_load((run / "config.yaml").read_text())["model"]
        if model is not None:
            return bool(model == FORMER_GPU_DEFAULT)
        # Only earlier versions left the name out. Their default on CPUs was not from the hub.
        return is_revision(json.loads((run / IDENTITY).read_text())["policy"])
    return False
