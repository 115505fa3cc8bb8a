"""Two nodes on this machine: verifiers go where a resource is, engines divide the cores of the node
that each is on, and a node gets lost."""

import os

import pytest
import ray
from ray.cluster_utils import Cluster

from haloforge.config import load_settings
from haloforge.errors import InfraError
from haloforge.rollout.dispatch import Dispatch
from haloforge.rollout.engine import Prompt
from haloforge.rollout.settings import Sampling
from haloforge.runtime.session import Session
from haloforge.system.placement import Fleet
from tests.support.fakes.sleeping_engine import BoundEngine, MortalEngine, pool_of
from tests.support.fleets import judge, scripted
from tests.support.streams import answered

pytestmark = [pytest.mark.ray, pytest.mark.compiler]
SAMPLING = Sampling(temperature=0.0, top_p=1.0, max_tokens=8, stop_at_fence=False)


@pytest.fixture(scope="module")
def cluster():
    """The resources `first` and `second` tell which node it is; `boxes` is where verifiers go."""
    made = Cluster(initialize_head=True, head_node_args={"num_cpus": 2, "resources": {"first": 2}})
    try:
        made.add_node(num_cpus=2, resources={"second": 2, "boxes": 1})
        ray.init(address=made.address, log_to_driver=False)
        yield made
        ray.shutdown()
    finally:
        made.shutdown()


def engine_on(node, kind):
    options = {"num_cpus": 0, "resources": {node: 1}, "max_restarts": 3, "max_concurrency": 100}
    return ray.remote(kind).options(**options).remote()


def cores_of(engines):
    ray.get([engine.__ray_ready__.remote() for engine in engines])
    return ray.get([engine.cores.remote() for engine in engines])


def test_verifiers_go_where_the_resource_is(tmp_path, cluster):
    (node,) = cluster.worker_nodes
    fleet = Session(load_settings(None, {"verify.resource": "boxes"})).fleet
    assert fleet == Fleet(1, 2, 0.5, "boxes")  # the CPUs of that node alone
    settings = scripted(tmp_path, resource="boxes", actors=2)
    nodes = {v.diagnostics.split()[1] for v in judge(["sleep 0.5"] * 12, settings, fleet)}
    assert nodes == {node.node_id}


def test_cores_are_those_of_the_engine_s_own_node(cluster):
    every = tuple(sorted(os.sched_getaffinity(0)))
    apart = [engine_on("first", BoundEngine), engine_on("second", BoundEngine)]
    assert cores_of(apart) == [every, every]
    alone, *shared = cores_of([*apart, engine_on("second", BoundEngine)])
    assert alone == every
    assert sorted(core for cores in shared for core in cores) == list(every)
    assert all(shared)


def test_a_lost_node_s_engine_holds_nothing_up(cluster):
    """It has no room elsewhere, so that Ray waits for ever to restart it."""
    stays, goes = (engine_on(node, MortalEngine) for node in ("first", "second"))
    ray.get([engine.__ray_ready__.remote() for engine in (stays, goes)])

    def results(engines):
        policy = pool_of(engines).policy
        dispatch = Dispatch[int](engines, policy, SAMPLING, 10, lambda n: Prompt([500, n]))
        return answered(dispatch, 24, 8)

    both = results([stays, goes])
    came = [next(both) for _ in range(4)]
    cluster.remove_node(cluster.worker_nodes.copy().pop(), allow_graceful=False)
    assert sorted([*came, *both]) == list(range(24))
    with pytest.raises(InfraError, match="no engine came back within 10 s"):
        list(results([goes]))
