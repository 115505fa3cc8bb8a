"""Explains in one line why vLLM cannot run a model, and what would work instead."""

import re
import time
from collections.abc import Mapping
from importlib.util import find_spec
from pathlib import Path
from typing import Any

import ray

from haloforge.errors import ResourceError, first_line
from haloforge.model.architecture import config_in
from haloforge.rollout.engine import EngineMemoryError, NoLoraSupportError, NotOnCpuError
from haloforge.system.ray_internals import worker

# This matches the logged error that ended a vLLM process, such as "ERROR [core.py:12] ValueError:
# too long". Group 1 is the error's class with its message.
_LOGGED_ERROR = re.compile(
    r"ERROR .*?\] "  # The log's prefix ends with the source line in brackets.
    r"((?:\w+\.)*\w*(?:Error|Exception): "  # The class may be named with its module.
    r"(?!.*See (?:stack|root))"  # An error that only points to another one is skipped.
    r".+)"
)
# This matches errors that say that vLLM lacks support for a model, rather than refusing a setting.
_UNSUPPORTED_MODEL = re.compile(
    r"(?i)torchvision|import"  # A package is missing.
    r"|(?:not (?:yet )?|un)(?:support|implement)"  # As in "not yet supported" or "unimplemented".
    r"|NotImplemented"
    r"|bf(?:loat)?16"  # A kernel exists only for bf16 or bfloat16.
)
_NO_TORCHVISION = "vLLM's code for this model imports torchvision, which is not installed"
_LOG_DELAY_S = 1.0


def require_cpu_kernels(
    config: Mapping[str, Any], dtype: str, adapters: bool, *ways_out: str
) -> None:
    """Raises ResourceError if the language model's `config` shows that vLLM's CPU backend would
    load the model and then fail.

    `adapters` says whether vLLM will apply LoRA adapters itself, without merging. `ways_out` are
    further remedies to suggest in the message.
    """
    if adapters and any(value for key, value in config.items() if key.endswith("_experts")):
        reason = "vLLM applies an adapter to a mixture of experts only on a GPU"
        raise not_on_cpu(reason, *ways_out)
    if dtype != "bfloat16" and "linear_attention" in (config.get("layer_types") or ()):
        raise not_on_cpu("its linear attention needs bfloat16", *ways_out)


def require_importable(folder: Path) -> None:
    """Raises ResourceError if vLLM's code for the model in `folder` needs torchvision and
    torchvision is not installed. Ray Serve would report this only after several failed starts."""
    config = config_in(folder)
    if "vision_config" not in config or find_spec("torchvision"):
        return
    from vllm import ModelRegistry

    for name in ModelRegistry.models.keys() & set(config.get("architectures") or ()):
        try:
            ModelRegistry.models[name].load_model_cls()
        except ImportError as error:
            reason = _NO_TORCHVISION if "torchvision" in str(error) else first_line(error)
            raise not_on_cpu(reason) from None


def why_not_started(error: Exception) -> str:
    """Returns the reason why vLLM did not start. If one of its subprocesses failed, the reason is
    read from this actor's log, because it appears nowhere else."""
    message = first_line(error)
    if "See root cause above" in message:
        message = logged_cause() or message
    # vLLM says "failed to be inspected" if it cannot import the model's class.
    if "failed to be inspected" in f"{message} {error}":
        message = "importing the model failed" if find_spec("torchvision") else _NO_TORCHVISION
    elif "validation error" in message:  # pydantic gives the reason on the second line.
        lines = str(error).splitlines()
        second_line = lines[1].strip() if len(lines) > 1 else ""
        message = second_line.partition(" [type=")[0]
    if "torchvision" in message and not find_spec("torchvision"):
        return _NO_TORCHVISION
    return message


def is_unsupported_model_error(reason: str) -> bool:
    """Returns whether the error message `reason` says that vLLM does not support the model, as
    opposed to a wrong setting or a lack of memory."""
    return "memory" not in reason.lower() and _UNSUPPORTED_MODEL.search(reason) is not None


def not_on_cpu(reason: str, *ways_out: str) -> NotOnCpuError:
    """Returns the error for a model that vLLM's CPU backend cannot run, with remedies."""
    ways = ["use a GPU", *ways_out]
    # If the reason mentions bf16 or bfloat16, the model runs only in that data type.
    if re.search(r"(?i)bf(?:loat)?16", reason):
        ways = ["set rollout.dtype=bfloat16 and rollout.upcast_on_cpu=false", "use a GPU"]
    elif "torchvision" in reason:
        command = "uv pip install --no-deps --torch-backend cpu torchvision==0.28.0"
        ways = [f"run `{command}`", "use a GPU"]
    return NotOnCpuError(
        f"vLLM cannot run this model on this CPU ({reason})", advice=", or ".join(ways)
    )


def not_loaded(model: str, reason: str) -> ResourceError:
    """Returns the error for a model that vLLM refused to load, with `reason` in vLLM's words."""
    kind = NoLoraSupportError if "does not support LoRA" in reason else ResourceError
    if "memory" in reason.lower():
        kind = EngineMemoryError
        # vLLM's own advice is cut off, because it names vLLM's arguments instead of settings.
        reason = reason.partition(" Try increasing ")[0].rstrip(".") + (
            "; lower rollout.max_model_len or rollout.max_num_seqs, or set rollout.kv_cache_gb to "
            "a cache size that fits"
        )
    return kind(f"vLLM could not load {model}: {reason} (vLLM's output is in the run's Ray logs)")


def logged_cause() -> str | None:
    """Returns the error of the last vLLM process that failed, read from this actor's log."""
    if not ray.is_initialized():
        return None
    time.sleep(_LOG_DELAY_S)  # Give Ray's logging thread time to write the log.
    log = Path(worker.global_worker.get_out_file_path())
    return cause_in(log.read_text(errors="replace"))


def cause_in(log: str) -> str | None:
    """Returns the error of the last vLLM process that failed, or None if the log has no error."""
    return next(reversed(_LOGGED_ERROR.findall(log)), None)
