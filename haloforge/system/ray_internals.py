"""The private parts of Ray that haloforge uses. No other module imports Ray's private APIs.

`from haloforge.system.ray_internals import NAME` imports only that part of Ray, because some parts
take many seconds to import. After an upgrade of Ray, `tests/unit/test_ray_internals.py` reports
which parts have changed.
"""

from collections.abc import Iterator
from pkgutil import resolve_name
from typing import Any, NamedTuple

from haloforge.errors import ResourceError

_SERVE_LLM = "ray.llm._internal.serve"
PARTS = {
    "AuthenticationTokenLoader": "ray._raylet",
    "Config": "ray._raylet",
    "GcsClient": "ray._raylet",
    "get_default_system_temp_dir": "ray._common.utils",
    "get_system_memory": "ray._common.utils",
    "is_localhost": "ray._common.network_utils",
    **dict.fromkeys(("common_pb2", "gcs_pb2"), "ray.core.generated"),
    "usage_lib": "ray._common.usage",
    "pynvml": "ray._private.thirdparty",
    "validate_request_token": "ray._private.authentication.authentication_utils",
    **dict.fromkeys(("parameter", "ray_constants", "services", "state", "worker"), "ray._private"),
    "StreamingExecutor": "ray.data._internal.execution.streaming_executor",
    "PlacementGroupCleanerCallback": "ray.train.v2._internal.callbacks.placement_group_callback",
    "ControllerCallback": "ray.train.v2._internal.execution.callback",
    "placement_group_handle": "ray.train.v2._internal.execution.worker_group",
    "WorkerGroup": "ray.train.v2._internal.execution.worker_group",
    "_TorchBackend": "ray.train.torch.config",
    "_get_global_client": "ray.serve.context",
    "replica": "ray.serve._private",
    "DiskMultiplexConfig": f"{_SERVE_LLM}.core.configs.llm_config",
    "ingress": f"{_SERVE_LLM}.core.ingress",
    "openai_api_models": f"{_SERVE_LLM}.core.configs",
    "vllm_models": f"{_SERVE_LLM}.engines.vllm",
}
"""Maps each name that can be imported from here to the module of Ray that holds it."""
VLLM_ENGINE = f"{_SERVE_LLM}.engines.vllm.vllm_engine"
"""The name of the module with which Ray Serve runs vLLM. `halo-forge doctor` checks its import."""


def __getattr__(name: str) -> Any:
    """Lets other modules import the names in `PARTS`. Python calls this for names that this module
    does not define (PEP 562)."""
    if name not in PARTS:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return _import_part(name)


def _import_part(name: str) -> Any:
    """Imports and returns the part of Ray that `PARTS` lists under `name`."""
    try:
        return resolve_name(f"{PARTS[name]}.{name}")
    except AttributeError:
        missing = f"this version of Ray has no {PARTS[name]}.{name}"
        raise ResourceError(f"{missing}; `halo-forge setup` installs the tested version") from None


def node() -> Any:
    """Returns Ray's object for the node of this process, which knows the Ray session's folders."""
    return _import_part("worker").global_worker.node


def actor_id(actor: Any) -> str:
    """Returns the id of the actor behind a handle, as the hex string that Ray's tables use."""
    return str(actor._actor_id.hex())


class LivingActor(NamedTuple):
    """A running actor, as Ray's actor table describes it."""

    name: str
    """The actor's name, or its class name if it has no name."""
    process: bytes
    """Ray's id for the actor's worker process. It is not the operating system's pid."""
    node: str
    """The id of the actor's node."""
    actor: str
    """The actor's id."""


def living_actors() -> list[LivingActor]:
    """Returns the running actors of this job. It reads Ray's tables directly, because the public
    state API needs the dashboard."""
    job = _import_part("worker").global_worker.current_job_id
    rows = map(
        _import_part("gcs_pb2").ActorTableData.FromString,
        _state_tables().get_actor_table(job, "ALIVE"),
    )
    return [
        LivingActor(
            name=row.name or row.class_name,
            process=row.address.worker_id,
            node=row.address.node_id.hex(),
            actor=row.actor_id.hex(),
        )
        for row in rows
    ]


def was_dismissed(actor: str) -> bool:
    """Returns whether Ray ended this actor on purpose, because the actor's owner killed it,
    released it or died."""
    row = _import_part("state").actors(actor)
    if not row:
        return False
    context = row["DeathCause"].actor_died_error_context
    reasons = context.OWNER_DIED, context.RAY_KILL, context.OUT_OF_SCOPE, context.REF_DELETED
    return row["State"] == "DEAD" and context.reason in reasons


def process_exit(process: bytes) -> str | None:
    """Returns how a worker process ended, such as NODE_OUT_OF_MEMORY. Returns None if Ray has not
    recorded an exit."""
    stored = _state_tables().get_worker_info(resolve_name("ray:WorkerID")(process))
    return (
        _exit_type(_import_part("gcs_pb2").WorkerTableData.FromString(stored)) if stored else None
    )


def failed_processes() -> list[tuple[bytes, str]]:
    """Returns Ray's worker id and node id for each of this job's worker processes that crashed or
    was killed."""
    job = _import_part("worker").global_worker.current_job_id.binary()
    rows = map(
        _import_part("gcs_pb2").WorkerTableData.FromString, _state_tables().get_worker_table()
    )
    return [
        (row.worker_address.worker_id, row.worker_address.node_id.hex())
        for row in rows
        if row.job_id == job and _exit_type(row) in ("SYSTEM_ERROR", "NODE_OUT_OF_MEMORY")
    ]


def _exit_type(row: Any) -> str | None:
    return None if row.is_alive else _import_part("common_pb2").WorkerExitType.Name(row.exit_type)


def _state_tables() -> Any:
    """Returns Ray's accessor for its tables of actors and worker processes."""
    return _import_part("state").state._connect_and_get_accessor()


def node_death_reason(node: Any) -> str:
    """Returns why a node of `ray.nodes()` is dead, such as AUTOSCALER_DRAIN_PREEMPTED."""
    return str(_import_part("common_pb2").NodeDeathInfo.Reason.Name(node["DeathReason"]))


def blocks_of(dataset: Any) -> Iterator[Any]:
    """Executes a Ray dataset, and yields its blocks as they arrive, except empty ones.

    `iter_batches` is avoided because its threads outlive it for a moment. If Ray has been shut down
    by then, Ray's core silently ends this process.
    """
    import ray

    dataset.context.raise_original_map_exception = True  # Otherwise only its text arrives.
    for bundle in dataset.iter_internal_ref_bundles():
        for block in bundle.blocks:
            if (table := ray.get(block.ref)).num_rows:
                yield table


def buffer_blocks(dataset: Any, blocks: int) -> None:
    """Makes each table that a task of `dataset` yields a separate block, and lets the task run
    ahead by `blocks` blocks. By default a task pauses after two blocks, and Ray fetches those at
    most ten times a second."""
    dataset.context.target_max_block_size = 1  # Every table exceeds one byte, so none is merged.
    dataset.context._max_num_blocks_in_streaming_gen_buffer = blocks
