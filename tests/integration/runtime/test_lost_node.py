"""A node that is lost for good while samples are judged: what is left of the cluster goes on."""

import threading

import pytest
import ray
from ray.data import DataContext
from ray.util.scheduling_strategies import NodeAffinitySchedulingStrategy

from haloforge.config import load_settings
from haloforge.rollout.engine import Prompt
from haloforge.rollout.settings import Sampling
from haloforge.runtime.sampling.engine_source import generate_and_judge
from haloforge.runtime.sampling.source import SamplingJob
from haloforge.runtime.session import Session
from haloforge.schema import Problem
from haloforge.store.shards import read_judged
from haloforge.system.placement import Fleet
from tests.support.fakes.sleeping_engine import FencingEngine, pool_of
from tests.support.processes import wait_until
from tests.tools.chaos import two_nodes

pytestmark = [pytest.mark.ray, pytest.mark.compiler]
SAMPLING = Sampling(temperature=0.0, top_p=1.0, max_tokens=8, stop_at_fence=False)
# Notes each sample, so that the test sees when it is at work.
VERIFIER = """
import time
from haloforge.verify.custom_verifier import Judgement, Outcome

class Noting:
    def judge(self, code, problem, sandbox):
        with open({notes!r}, "a") as notes:
            notes.write("judged\\n")
        time.sleep(0.3)
        return Judgement(Outcome.PASSED)
"""


def test_a_verifier_without_room_is_waited_for_no_more(tmp_path, monkeypatch):
    notes = tmp_path / "notes"
    (tmp_path / "own.py").write_text(VERIFIER.format(notes=str(notes)))
    name = f"{tmp_path / 'own.py'}:Noting"
    settings = load_settings(
        None, {"verify.verifier": name, "verify.cache": False, "verify.actors": 1}
    )
    problems = [Problem(problem_id=f"p{n}", prompt="?", language="none") for n in range(10)]
    monkeypatch.setattr(
        "haloforge.runtime.sampling.engine_source._prompts",
        lambda *_: [Prompt([10])] * len(problems),
    )
    # The task stays here, or its loss would end the pass at once.
    monkeypatch.setattr(DataContext.get_current(), "scheduling_strategy", "DEFAULT")
    monkeypatch.setattr(DataContext.get_current(), "enable_progress_bars", False)
    with two_nodes() as cluster:
        ray.init(address=cluster.address, log_to_driver=False)
        here = NodeAffinitySchedulingStrategy(ray.get_runtime_context().get_node_id(), soft=False)
        engine = ray.remote(FencingEngine).options(
            num_cpus=1,  # so that the verifier has room on the other node alone
            max_concurrency=100,
            scheduling_strategy=here,
        )
        pool = pool_of([engine.remote()])
        session = Session(settings)
        session.engines.load = lambda _: pool
        assert session.fleet == Fleet(1, 1, 2.0)
        passes, start = [], session.verifiers.start
        session.verifiers.start = lambda count: passes.append(count) or start(count)
        killer = threading.Thread(target=_lose_a_node, args=(cluster, notes))
        killer.start()
        try:
            generate_and_judge(
                session,
                SamplingJob(pool.policy, problems, 4, SAMPLING, "run", 1, tmp_path / "run", "toy"),
            )
        finally:
            killer.join()
            ray.shutdown()
    assert len(passes) == 2
    judged = [(r.sample["problem_id"], r.sample["index"]) for r in read_judged(tmp_path / "run")]
    assert sorted(judged) == sorted((p.problem_id, n) for p in problems for n in range(4))


def _lose_a_node(cluster, notes):
    assert wait_until(lambda: notes.exists() and len(notes.read_text().split()) > 5, 120)
    (node,) = cluster.worker_nodes
    cluster.remove_node(node, allow_graceful=False)
