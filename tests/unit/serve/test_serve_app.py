"""How engines that serve are started, on CPUs and on GPUs; and who may ask them.

What brings vLLM along is imported where it is used: each of pytest's workers reads every file, and
that takes ten seconds.
"""

import asyncio
import shutil
from collections import defaultdict
from types import SimpleNamespace

import pytest
import yaml
from fastapi.routing import APIRoute
from fastapi.testclient import TestClient
from ray import cloudpickle
from ray.serve._private.build_app import build_app

from haloforge.config import load_settings
from haloforge.console.progress import Report
from haloforge.errors import InputError, ResourceError
from haloforge.model.bases import resolve_base
from haloforge.runtime.nodes import Nodes, replicas_on
from haloforge.serve.catalogue import Catalogue
from tests.support.cluster_files import manifest
from tests.support.templates import TEMPLATES

LAPTOP = [{"CPU": 2.0}]
BOX = [{"CPU": 32.0, "GPU": 8.0}]


def config_of(tiny_model, nodes, lora_rank, **given):
    from haloforge.serve.app import llm_config

    settings = load_settings(None, {name.replace("__", "."): v for name, v in given.items()})
    room = replicas_on(nodes, settings, gpus="GPU" in nodes[0], bases=1)
    base = resolve_base(str(tiny_model))
    config, stop_ids = llm_config("tiny", base, lora_rank, settings, room)
    assert stop_ids[0] == 2, "<|im_end|>"
    return config


def deployments(model, **given):
    """What a laptop's server of `model` deploys, with these settings."""
    from haloforge.serve.app import build

    settings = load_settings(None, {name.replace("__", "."): v for name, v in given.items()})
    room = replicas_on(LAPTOP, settings, gpus=False, bases=1)
    return build_app(build(settings, Catalogue([str(model)]), room), name="x").deployments


def client_of(key, allow_origins=(), names=()):
    """A client of the ingress, which requires `key`, if any."""
    from haloforge.serve.ingress import digest_of, http_app, with_routes

    app = http_app(digest_of(key) if key else None, allow_origins, names)
    with_routes(app)
    return TestClient(app)


def test_a_laptop_s_engine_fits_two_cores(tiny_model):
    config = config_of(tiny_model, LAPTOP, 0)
    engine = config.get_engine_config()  # refuses what vLLM does not know
    assert engine.placement_bundles == [{"CPU": 1.0}]
    assert config.deployment_config["ray_actor_options"]["num_cpus"] == 0
    assert config.lora_config is None and not config.engine_kwargs["enable_lora"]
    assert "<|im_start|>" in config.engine_kwargs["chat_template"]
    assert config.engine_kwargs["max_model_len"] == -1, (
        "vLLM's word for the model's own, if it fits"
    )
    assert config.deployment_config["graceful_shutdown_timeout_s"] >= 600, "answers are finished"


def test_calls_of_tools_are_read_as_the_model_writes_them(tiny_model, tmp_path):
    from vllm.entrypoints.launchers.cli_args import FrontendArgs
    from vllm.parser.parser_manager import ParserManager

    def reader(model, **given):
        config = config_of(model, LAPTOP, 0, **given)
        arguments = FrontendArgs(**config.get_engine_config().frontend_kwargs)
        assert arguments.enable_auto_tool_choice and arguments.tool_call_parser
        assert ParserManager.get_tool_parser(arguments.tool_call_parser, enable_auto_tools=True)
        return arguments.tool_call_parser

    assert reader(tiny_model) == "hermes"
    assert reader(tiny_model, serve__tool_parser="llama3_json") == "llama3_json"
    shutil.copytree(tiny_model, tmp_path / "coder")
    shutil.copy(TEMPLATES / "qwen3_6.jinja", tmp_path / "coder" / "chat_template.jinja")
    assert reader(tmp_path / "coder") == "qwen3_coder"
    assert config_of(tmp_path / "coder", LAPTOP, 0).engine_kwargs["reasoning_parser"] == "qwen3"


def test_an_unchanged_command_has_the_same_versions(tiny_model, monkeypatch):
    """Ray Serve starts a deployment's replicas anew where its version is another."""

    def versions(**given):
        """Of the engines and of the ingress."""
        engines, ingress = (str(each.version) for each in deployments(tiny_model, **given))
        return engines, ingress

    monkeypatch.delenv("HALOFORGE_API_KEY", raising=False)
    # Asked by itself, Ray starts where there is none.
    monkeypatch.setattr("ray.get_runtime_context", lambda: SimpleNamespace(runtime_env={}))
    first = versions()
    assert versions() == first
    engines, ingress = versions(serve__allow_hosts=["chat.example.org"])
    assert engines == first[0] and ingress != first[1]
    assert versions(serve__max_replicas=2) == first, "that starts and ends none but the added"
    changed = versions(rollout__max_model_len=64)
    assert changed[0] != first[0] and changed[1] != first[1]


def test_answers_are_judged_where_verifiers_may_run(tiny_model, monkeypatch):
    monkeypatch.setattr("ray.get_runtime_context", lambda: SimpleNamespace(runtime_env={}))
    asked = {"serve__verified_samples": 8, "verify__resource": "judges"}
    [judge] = [each for each in deployments(tiny_model, **asked) if each.name == "Judge"]
    options = judge.ray_actor_options
    assert options["resources"]["judges"] > 0 and options["num_cpus"] < 0.5
    assert judge.max_ongoing_requests == 1
    with pytest.raises(InputError, match="needs a sandbox"):
        deployments(tiny_model, **asked, verify__unsafe_no_sandbox=True)


def test_settings_reach_engine_and_autoscaler(tiny_model):
    given = {
        "serve__min_replicas": 0,
        "serve__max_replicas": 3,
        "serve__upscale_delay_s": 5,
    }
    given |= {"rollout__max_model_len": 512, "rollout__tensor_parallel": 2}
    given |= {"serve__max_loras": 2, "ray__compute_resource": "big", "rollout__max_num_seqs": 8}
    nodes = [{**BOX[0], "big": 1.0}]
    config = config_of(tiny_model, nodes, 20, **given)
    autoscaling = config.deployment_config["autoscaling_config"]
    assert (autoscaling["min_replicas"], autoscaling["max_replicas"]) == (0, 3)
    assert (autoscaling["target_ongoing_requests"], autoscaling["upscale_delay_s"]) == (8, 5)
    kwargs = config.engine_kwargs
    assert (kwargs["max_model_len"], kwargs["max_lora_rank"], kwargs["max_loras"]) == (512, 32, 2)
    bundles = config.get_engine_config().placement_bundles
    assert len(bundles) == 2 and all(each["GPU"] == 1 for each in bundles)
    cpus = sum(each["CPU"] for each in bundles)
    assert cpus == pytest.approx(16 / 3), "or the replicas that are added had no room"
    assert all(each["big"] > 0 for each in bundles)


def test_what_does_not_fit_is_refused_with_the_numbers():
    settings = load_settings(None, {"rollout.tensor_parallel": 4})
    with pytest.raises(ResourceError, match="3 replicas need 12 GPUs, but Ray has 8"):
        replicas_on(BOX, settings, gpus=True, bases=3)
    with pytest.raises(ResourceError, match="3 replicas need 3 CPUs, but Ray has 2"):
        replicas_on(LAPTOP, load_settings(None, {}), gpus=False, bases=3)
    empty = load_settings(None, {"serve.min_replicas": 0, "rollout.tensor_parallel": 16})
    with pytest.raises(ResourceError, match="1 replicas need 16 GPUs, but Ray has 8"):
        replicas_on(BOX, empty, gpus=True, bases=1)
    with pytest.raises(InputError, match="min_replicas=2 is more than max_replicas=1"):
        load_settings(None, {"serve.min_replicas": 2})
    with pytest.raises(InputError, match="max_loras=4 is more than max_adapters=2"):
        load_settings(None, {"serve.max_adapters": 2})


def test_no_key_where_one_is_required(monkeypatch, tiny_model):
    monkeypatch.delenv("HALOFORGE_API_KEY", raising=False)
    with pytest.raises(InputError, match="HALOFORGE_API_KEY is empty"):
        deployments(tiny_model, serve__require_key=True)


def test_a_config_file_of_ray_serve_needs_a_key(monkeypatch, tiny_model):
    from haloforge.serve.app import app

    monkeypatch.delenv("HALOFORGE_API_KEY", raising=False)
    monkeypatch.setattr("haloforge.runtime.nodes.living", lambda: LAPTOP)
    with pytest.raises(InputError, match="could use the server, because HALOFORGE_API_KEY is"):
        app({"serve.models": [str(tiny_model)]})


def addresses(app):
    """Those of ours, and what FastAPI adds by itself."""
    found = [
        (method, route.path.replace("{model:path}", "x"))
        for route in app.routes
        if isinstance(route, APIRoute)
        for method in route.methods
    ]
    assert len(found) == 4
    return [*found, ("GET", "/docs"), ("GET", "/openapi.json"), ("GET", "/v1/nothing")]


def test_nothing_answers_without_the_key():
    client = client_of("s3cret\n")
    for header in ({}, {"Authorization": "Bearer wrong"}, {"Authorization": "Basic s3cret"}):
        for method, path in addresses(client.app):
            answer = client.request(method, path, headers=header, content="{torn")
            assert answer.status_code == 401, path
            assert "API key" in answer.json()["error"]["message"]
    for path in ("/docs", "/openapi.json"):
        assert client.get(path, headers={"Authorization": "Bearer s3cret"}).status_code == 404


@pytest.mark.parametrize(
    ("names", "answered", "refused"),
    [
        (["127.0.0.1"], ["127.0.0.1:8000", "LOCALHOST", "[::1]:1"], ["10.0.0.7:8000", ""]),
        (["0.0.0.0"], ["10.0.0.7:8000", "[fd00::7]:8000", "localhost"], ["gpu-7:8000"]),
        (["gpu-7", "Chat.example.org"], ["gpu-7:8000", "chat.example.org", "127.0.0.1"], ["::2"]),
    ],
)
def test_without_a_key_it_answers_to_its_own_names(names, answered, refused):
    """A page of the web would have a browser ask by the page's own name (DNS rebinding)."""

    def status(host, key=None):
        headers = {"Host": host, "Authorization": f"Bearer {key}"}
        answer = client_of(key, names=names).get("/v1/nothing", headers=headers)
        if answer.status_code == 403:
            assert "serve.allow_hosts" in answer.json()["error"]["message"]
        return answer.status_code

    assert {status(host) for host in answered} == {404}
    for host in (*refused, "evil.example", "localhost.evil.example:8000", "127.0.0.1.evil.example"):
        assert status(host) == 403, host
        assert status(host, key="s3cret") == 404, "who has the key may come through any proxy"


def test_pages_of_the_web_may_not_ask_unless_they_are_named():
    page = {"Origin": "https://chat.example.org", "Access-Control-Request-Method": "POST"}

    def allowed(origins):
        client = client_of("s3cret", origins)
        answer = client.options("/v1/chat/completions", headers=page)
        return answer.headers.get("access-control-allow-origin") == page["Origin"]

    assert allowed([page["Origin"]])
    assert not allowed([])
    assert not allowed(["https://other.example.org"])


def test_an_engine_reads_the_copy_of_its_own_node(tiny_model):
    from haloforge.serve.server import read_from

    config = config_of(tiny_model, LAPTOP, 0)
    config.get_engine_config()  # as where the app is built
    there = cloudpickle.loads(cloudpickle.dumps(config))
    read_from(there, "/copy/of/this/node")
    arguments = there.get_engine_config().get_initialization_kwargs()
    assert arguments["model"] == "/copy/of/this/node"


def test_nodes_that_are_to_come_count_where_the_service_is_built(monkeypatch):
    monkeypatch.setattr("haloforge.runtime.nodes.living", lambda: [{"CPU": 0.0}])
    config = yaml.safe_load(manifest("RayService")["spec"]["serveConfigV2"])
    settings = load_settings(None, config["applications"][0]["args"])
    room = Nodes(settings, Report()).room_for_later_replicas(1)
    assert (room.gpus_per_engine, room.cpus_per_engine) == (1, 4)


def test_requests_that_come_together_for_an_adapter_load_it_once(monkeypatch):
    from haloforge.serve.server import AdapterServer

    loaded = []

    class Engine:
        async def resolve_lora(self, model):
            """As Ray's does, and vLLM's, which refuses what is loaded."""
            if model not in loaded:
                await asyncio.sleep(0.01)
                if model in loaded:
                    raise ValueError("has already been loaded")
                loaded.append(model)

        async def shutdown(self):
            pass

    async def load(model):
        return model

    async def all_at_once():
        server = AdapterServer.__new__(AdapterServer)
        server._loading = defaultdict(asyncio.Lock)
        server._checks, server._checks_policies = {}, False
        server.engine, server._load_model = Engine(), load
        server._llm_config = SimpleNamespace(lora_config=True)
        await asyncio.gather(*(server._maybe_resolve_lora_from_multiplex() for _ in range(4)))

    monkeypatch.setattr("ray.serve.get_multiplexed_model_id", lambda: "tiny:one:1")
    asyncio.run(all_at_once())
    assert loaded == ["tiny:one:1"]
