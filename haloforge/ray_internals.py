"""The private parts of Ray that haloforge uses. No other module imports any.

`from haloforge.ray_internals import NAME` imports only that part, since some take many seconds.
After an upgrade of Ray, `tests/unit/test_ray_internals.py` names the parts that have changed.
"""

from pkgutil import resolve_name
from typing import Any

from haloforge.errors import ResourceError

_LLM = "ray.llm._internal.serve"
PARTS = {
    "AuthenticationTokenLoader": "ray._raylet",
    "Config": "ray._raylet",
    "GcsClient": "ray._raylet",
    "get_default_system_temp_dir": "ray._common.utils",
    "get_system_memory": "ray._common.utils",
    "is_localhost": "ray._common.network_utils",
    "usage_lib": "ray._common.usage",
    "pynvml": "ray._private.thirdparty",
    "validate_request_token": "ray._private.authentication.authentication_utils",
    **dict.fromkeys(("parameter", "ray_constants", "services", "state", "worker"), "ray._private"),
    "StreamingExecutor": "ray.data._internal.execution.streaming_executor",
    "PlacementGroupCleanerCallback": "ray.train.v2._internal.callbacks.placement_group_callback",
    "ControllerCallback": "ray.train.v2._internal.execution.callback",
    "placement_group_handle": "ray.train.v2._internal.execution.worker_group",
    "_TorchBackend": "ray.train.torch.config",
    "_get_global_client": "ray.serve.context",
    "replica": "ray.serve._private",
    "DiskMultiplexConfig": f"{_LLM}.core.configs.llm_config",
    "ingress": f"{_LLM}.core.ingress",
    "openai_api_models": f"{_LLM}.core.configs",
    "vllm_models": f"{_LLM}.engines.vllm",
}
"""The module that holds each part."""
VLLM_ENGINE = f"{_LLM}.engines.vllm.vllm_engine"


def __getattr__(name: str) -> Any:
    if name not in PARTS:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    try:
        return resolve_name(f"{PARTS[name]}.{name}")
    except AttributeError:
        missing = f"this Ray has no {PARTS[name]}.{name}"
        raise ResourceError(f"{missing}; `halo-forge setup` installs the tested one") from None


def node() -> Any:
    """The node of this process, which knows the folders of its Ray."""
    return __getattr__("worker").global_worker.node


def actor_id(actor: Any) -> str:
    """The key of an actor's row in `state.actors()`."""
    return str(actor._actor_id.hex())


def buffer_blocks(dataset: Any, blocks: int) -> None:
    """Makes each table that a task of `dataset` yields a block, and lets the task run ahead by this
    many. By default it pauses at two, which Ray fetches at most ten times a second."""
    dataset.context.target_max_block_size = 1  # bytes
    dataset.context._max_num_blocks_in_streaming_gen_buffer = blocks
