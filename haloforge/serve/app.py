"""Builds the Ray Serve application: an LLM server deployment per base model, and the ingress.

The ingress is the OpenAI-compatible HTTP front end, which routes each request to the
vLLM engines of its model. LoRA adapters are served by the engines of their base model.
An optional deployment of judges runs the tests that a client sends with its request.
"""

import warnings
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

from ray import serve
from ray.serve.llm import LLMConfig, build_llm_deployment

from haloforge import __version__
from haloforge.config import Settings, load_settings
from haloforge.console.progress import Report
from haloforge.errors import InputError
from haloforge.model.architecture import text_values
from haloforge.model.bases import Base
from haloforge.model.policy import Policy
from haloforge.model.tokenizer import ensure_template, load_tokenizer, with_tool_calls
from haloforge.plan.engine_limits import lora_layers, lowered_max_num_seqs
from haloforge.rollout.engine import EngineSpec
from haloforge.rollout.parsers import server_parsers
from haloforge.rollout.settings import MAX_NUM_SEQS
from haloforge.rollout.vllm_arguments import engine_arguments, lora_capacity
from haloforge.rollout.vllm_failures import require_cpu_kernels, require_importable
from haloforge.runtime.nodes import Nodes
from haloforge.schema import digest
from haloforge.serve.access import api_key, check_access
from haloforge.serve.catalogue import Catalogue
from haloforge.serve.ingress import Ingress, ServedBase, digest_of, http_app, with_routes
from haloforge.serve.server import MERGED, AdapterServer
from haloforge.serve.verified import Judge
from haloforge.system.placement import Placement, fleet
from haloforge.system.ray_internals import openai_api_models
from haloforge.tasks.chat import end_of_turn_ids

if TYPE_CHECKING:
    from ray.serve import Application

# The ingress only forwards tokens. By default Ray would reserve a whole CPU, and a laptop may have
# only two.
_INGRESS_CPUS = 0.1
# The judges, which run clients' tests, are sized as if the cluster had this many CPUs. By default
# there is one replica for each CPU, but at least one, so this value gives exactly one.
_JUDGES_CPUS = 0.5
# A dead engine is noticed at the third health check. The timeout is long, because a replica can
# respond late if its engine uses all cores of a small machine.
_HEALTH_PERIOD_S = 3
_HEALTH_TIMEOUT_S = 30
# A replica accepts up to `_QUEUE_FACTOR * max_num_seqs` requests at a time.
_QUEUE_FACTOR = 4
# A replica gets this many seconds to finish its requests before it is killed.
_SHUTDOWN_S = 1800
# This `max_model_len` tells vLLM to use the longest context that the model and KV cache allow.
_ALL_THAT_FIT = -1


def app(arguments: Mapping[str, Any]) -> "Application":
    """Returns the application for a Ray Serve config file (`import_path: haloforge.serve.app:app`).

    The file's `args` are settings by their dotted names, such as `serve.models` and
    `rollout.max_model_len`. Nodes that the autoscaler may add are taken from `ray.scales_to`.
    Raises InputError for invalid settings, and ResourceError if the replicas do not fit.
    """
    settings = load_settings(None, arguments)
    # The file's `http_options` choose the address, which is unknown here and public by default.
    check_access(settings.serve, host="0.0.0.0")
    catalogue = Catalogue(settings.serve.models)
    room = Nodes(settings, Report()).room_for_later_replicas(len(catalogue.bases()))
    return build(settings, catalogue, room)


def build(
    settings: Settings, catalogue: Catalogue, room: Placement, gpu_memory_gb: float | None = None
) -> "Application":
    """Returns the application that serves the models in `catalogue`.

    `room` gives the resources that each replica reserves, and `gpu_memory_gb` the size of a GPU.
    Raises InputError if there is no model, or if a required API key is missing.
    """
    check_access(settings.serve)
    key = api_key()
    bases = {}
    deployments = {}
    for name, policy in catalogue.bases().items():
        bases[name], deployments[name] = _base_deployment(
            name, policy, catalogue, settings, room, gpu_memory_gb
        )
    options = Ingress.get_deployment_options()
    options["ray_actor_options"] = {"num_cpus": _INGRESS_CPUS}
    options["graceful_shutdown_timeout_s"] = _SHUTDOWN_S
    allowed_hosts = [settings.serve.host, *settings.serve.allow_hosts]
    allowed_origins = settings.serve.allow_origins
    key_digest = digest_of(key) if key else None
    front_end = with_routes(http_app(key_digest, allowed_origins, allowed_hosts))
    ingress = serve.deployment(front_end, **options)
    judges = _judge_deployment(settings)
    ingress_arguments = {"sources": catalogue.sources, "judge": judges, "settings": settings.serve}
    bound = ingress.bind(deployments, bases=bases, **ingress_arguments)
    # The ingress holds handles to the other deployments, so its version depends on theirs.
    backends = [*deployments.values(), *([judges] if judges else [])]
    versions = [each._bound_deployment.version for each in backends]
    return _with_version(bound, [key_digest, allowed_origins, allowed_hosts, *versions])


def _base_deployment(
    name: str,
    policy: Policy,
    catalogue: Catalogue,
    settings: Settings,
    room: Placement,
    gpu_memory_gb: float | None,
) -> tuple[ServedBase, "Application"]:
    """Returns the ingress's facts about one base model, and the deployment of its engines."""
    on_cpu = not room.gpus_per_engine
    served = [each.policy for each in catalogue.models().values() if each.base == name]
    ranks = [each.lora_rank for each in served]
    max_rank = settings.serve.max_lora_rank or max(settings.train.lora.rank, *ranks)
    # A catalogue `grows` if it serves the folder of a run, which may add adapters later.
    needs_adapters = catalogue.grows or any(ranks)
    accepted_rank = lora_capacity(max_rank) if needs_adapters else 0
    layers = lora_layers([policy, *served], settings) if accepted_rank else None
    engine_settings = settings if on_cpu else _limit_to_kv_cache(settings, policy, gpu_memory_gb)
    config, stop_ids = llm_config(name, policy.base, accepted_rank, engine_settings, room, layers)
    length = config.engine_kwargs["max_model_len"]
    length = None if length == _ALL_THAT_FIT else length
    # The card is the model's entry in the API's list of models.
    card = openai_api_models.to_model_metadata(name, config)
    greedy = settings.rollout.temperature == 0
    # The ingress uses these facts to prepare requests. It drops a client's seed on CPUs,
    # because an engine there may crash if it gets one.
    served_base = ServedBase(
        policy, card, stop_ids, takes_seed=not on_cpu, max_model_len=length, greedy=greedy
    )
    # The sources are the entries of `serve.models` in which the engine finds its adapters.
    sources = catalogue.sources_of(name)
    server_arguments = {
        "base": policy,
        "sources": sources,
        "lora_rank": accepted_rank,
        "on_cpu": on_cpu,
        "check_policy": settings.rollout.check_policy,
    }
    engines = build_llm_deployment(
        config, bind_kwargs=server_arguments, deployment_cls=AdapterServer
    )
    # The replicas restart only if one of these values or haloforge's version changes.
    version_parts = [
        policy.digest,
        config.engine_kwargs,
        accepted_rank,
        sources,
        settings.rollout.check_policy,
    ]
    return served_base, _with_version(engines, version_parts)


def _limit_to_kv_cache(settings: Settings, policy: Policy, gpu_memory_gb: float | None) -> Settings:
    """Returns `settings` with `max_num_seqs` limited to what the KV cache on a GPU can hold."""

    def with_limit(max_num_seqs: int) -> Settings:
        rollout = settings.rollout.model_copy(update={"max_num_seqs": max_num_seqs})
        return settings.model_copy(update={"rollout": rollout})

    requested = with_limit(settings.rollout.max_num_seqs or MAX_NUM_SEQS)
    lowered = lowered_max_num_seqs(policy, requested, gpu_memory_gb)
    return requested if lowered is None else with_limit(lowered)


def _judge_deployment(settings: Settings) -> "Application | None":
    """Returns the deployment that judges completions with clients' tests, or None if disabled."""
    serving = settings.serve
    verify = settings.verify
    if not serving.verified_samples:
        return None
    if verify.unsafe_no_sandbox:
        raise InputError("serve.verified_samples needs a sandbox; remove verify.unsafe_no_sandbox")
    pool = fleet(_JUDGES_CPUS, verify)
    options = {
        "max_ongoing_requests": 1,
        "ray_actor_options": {"num_cpus": pool.cpus_per_actor, **pool.node_resources},
        "autoscaling_config": {
            "min_replicas": pool.min_actors,
            "max_replicas": pool.max_actors,
            "target_ongoing_requests": 1,
        },
    }
    arguments = (verify, verify.custom_source(), serving.verified_wall_s)
    bound = serve.deployment(Judge, **options).bind(*arguments)
    return _with_version(bound, [*arguments, serving.verified_samples, serving.verified_kb])


def _with_version(application: "Application", parts: list[Any]) -> "Application":
    """Sets the deployment's version to a digest of `parts` and of haloforge's version.

    Ray Serve restarts a deployment's replicas when its version changes. The default version is
    random, so every update would restart all replicas.
    """
    application._bound_deployment._version = digest(__version__, *parts)
    return application


def llm_config(
    name: str,
    base: Base,
    lora_rank: int,
    settings: Settings,
    room: Placement,
    layers: tuple[str, ...] | None = None,
) -> tuple[LLMConfig, list[int]]:
    """Returns Ray Serve's config for an engine of `base`, and the tokens that end a completion.

    The engine accepts adapters of rank at most `lora_rank`, or none if that is 0. If `layers` is
    given, adapters may change only those layers. `room` gives the CPUs and GPUs of each engine.
    """
    serving = settings.serve
    on_cpu = not room.gpus_per_engine
    max_num_seqs = settings.rollout.max_num_seqs or MAX_NUM_SEQS
    rollout = settings.rollout.model_copy(update={"max_num_seqs": max_num_seqs})
    tokenizer = load_tokenizer(base.path, base.template, settings.chat_template_kwargs)
    stop_ids = end_of_turn_ids(tokenizer)
    spec = EngineSpec(base, rollout, tuple(stop_ids), lora_rank=lora_rank, lora_layers=layers)
    arguments = engine_arguments(spec, on_cpu)
    if on_cpu:
        # MERGED is the advice that is shown if the CPU has no kernels for adapters.
        uses_adapters = lora_rank > 0
        require_cpu_kernels(text_values(base.path), arguments["dtype"], uses_adapters, MERGED)
        require_importable(base.path)
    # Ray Serve sets the model itself, and uses the engine's statistics for its metrics.
    for key in ("model", "seed", "disable_log_stats"):
        del arguments[key]
    # Requests default to the sampling parameters with which the model was trained and evaluated.
    sampling_defaults = rollout.model_dump(include={"temperature", "top_p", "top_k"})
    arguments["override_generation_config"] = sampling_defaults
    if "max_model_len" not in rollout.model_fields_set:
        # The setting's default suits training. Serving uses the longest context that fits.
        arguments["max_model_len"] = _ALL_THAT_FIT
    # Add the bundled tool-call template, because an adapter may have been trained with it.
    template = with_tool_calls(ensure_template(tokenizer))
    tool_parser, reasoning_parser = server_parsers(tokenizer)
    if not (serving.tool_parser or tool_parser):
        warnings.warn(
            f"{name}: no known parser reads this model's tool calls, so clients may get them as "
            "plain text; if clients use tools, set serve.tool_parser to the name of one of vLLM's "
            "tool call parsers, such as llama3_json",
            stacklevel=1,
        )
    if reasoning_parser:
        arguments.setdefault("reasoning_parser", reasoning_parser)
    if lora_rank:
        rollout.require_resettable_cache()
        arguments |= {"max_loras": serving.max_loras, "max_cpu_loras": serving.max_adapters}
    gpus = {} if on_cpu else {"GPU": 1}
    cpus_per_worker = room.cpus_per_engine / (room.gpus_per_engine or 1)
    config = LLMConfig(
        model_loading_config={"model_id": name, "model_source": str(base.path)},
        engine_kwargs={
            **arguments,
            "chat_template": template,
            "enable_auto_tool_choice": True,
            "tool_call_parser": serving.tool_parser or tool_parser or "hermes",
        },
        placement_group_config={
            "bundle_per_worker": {**gpus, "CPU": cpus_per_worker, **room.node_resources},
            "strategy": "STRICT_PACK",  # All GPUs of an engine must be on one node.
        },
        lora_config={"max_num_adapters_per_replica": serving.max_adapters} if lora_rank else None,
        deployment_config=_replica_options(settings, max_num_seqs),
    )
    return config, stop_ids


def _replica_options(settings: Settings, max_num_seqs: int) -> dict[str, Any]:
    """Returns Ray Serve's options for the health checks, queues and scaling of engine replicas."""
    serving = settings.serve
    return {
        "ray_actor_options": {"num_cpus": 0},
        "health_check_period_s": _HEALTH_PERIOD_S,
        "health_check_timeout_s": _HEALTH_TIMEOUT_S,
        "graceful_shutdown_timeout_s": _SHUTDOWN_S,
        "max_ongoing_requests": _QUEUE_FACTOR * max_num_seqs,
        "autoscaling_config": {
            "target_ongoing_requests": serving.target_ongoing_requests or max_num_seqs,
            **serving.model_dump(include={"min_replicas", "max_replicas"}),
            **serving.model_dump(include={"upscale_delay_s", "downscale_delay_s"}),
        },
    }
