"""Ray's own autoscaler, which starts nodes on this machine: what a run asks for comes, and goes."""

import json

import pytest
import ray
from ray._private.services import get_node_ip_address

from haloforge.config import load_settings
from haloforge.errors import ResourceError
from haloforge.runtime.session import Session
from tests.support.processes import free_port, wait_until
from tests.support.servers.ray_head import ray_head

pytestmark = [pytest.mark.ray, pytest.mark.compiler]
# As `ray up` would write it; the provider starts nodes as processes of the head's machine.
SCALING = {
    "cluster_name": "here",
    "provider": {
        "type": "fake_multinode",
        "use_node_id_as_ip": True,
        "disable_node_updaters": True,
        "disable_launch_config_check": True,
    },
    "max_workers": 1,
    "idle_timeout_minutes": 0.1,
    "upscaling_speed": 1.0,
    "head_node_type": "ray.head.default",
    "available_node_types": {
        "ray.head.default": {"resources": {"CPU": 0}, "node_config": {}, "max_workers": 0},
        "verifier": {
            "resources": {"CPU": 1, "verifier": 1},
            "node_config": {},
            "min_workers": 0,
            "max_workers": 1,
        },
    },
    "auth": {"ssh_user": "nobody"},
    "file_mounts": {},
    "cluster_synced_files": [],
    "file_mounts_sync_continuously": False,
    "rsync_exclude": [],
    "rsync_filter": [],
    "docker": {},
    "initialization_commands": [],
    "setup_commands": [],
    "head_setup_commands": [],
    "worker_setup_commands": [],
    "head_start_ray_commands": [],
    "worker_start_ray_commands": [],
}
VARIABLES = {
    "AUTOSCALER_UPDATE_INTERVAL_S": "1",
    "RAY_FAKE_CLUSTER": "1",
    "RAY_AUTH_MODE": "disabled",
}
SCALES = "ray.scales_to=[{count: 1, resources: {CPU: 1, verifier: 1}}]"


@pytest.fixture
def address(tmp_path):
    """Of a head without CPUs, to which a verifiers' node can be added."""
    config, port = tmp_path / "scaling.json", free_port()
    provider = {**SCALING["provider"], "gcs_address": f"{get_node_ip_address()}:{port}"}
    config.write_text(json.dumps({**SCALING, "provider": provider}))
    options = [f"--autoscaling-config={config}", f"--port={port}", "--num-cpus=0"]
    with ray_head(*options, **VARIABLES) as head:
        yield head.address
        ray.shutdown()


def nodes():
    return sum(node["Alive"] for node in ray.nodes())


def test_a_node_is_asked_for_and_goes_when_it_is_idle(address, capsys):
    given = ("verify.resource=verifier", f"ray.address={address}", "ray.same_versions=false")
    with Session(load_settings(None, {}, given)) as alone, pytest.raises(ResourceError):
        _ = alone.fleet  # nothing says that nodes may come
    with Session(load_settings(None, {}, (*given, SCALES))) as session:
        assert nodes() == 1
        assert session.fleet.max_actors == 1
        assert nodes() == 2
    assert "waiting for nodes for verifiers: no node with a CPU has" in capsys.readouterr().err
    ray.init(address=address, log_to_driver=False)
    assert wait_until(lambda: nodes() == 1, 120), "what was asked for is taken back at the end"
