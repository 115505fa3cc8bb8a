"""Many engines, whose answers coordinators collect: one is lost, and no sample is."""

from types import SimpleNamespace

import psutil
import pyarrow as pa
import pytest
import ray
from haloforge.schema.sample_blocks import rows_in

from haloforge.config import load_settings
from haloforge.errors import InfraError
from haloforge.rollout.engine import Prompt
from haloforge.rollout.settings import Sampling
from haloforge.runtime.sampling import ray_data_pass
from haloforge.runtime.sampling.engine_source import generate_and_judge
from haloforge.runtime.sampling.source import SamplingJob
from haloforge.schema import Problem
from haloforge.store.shards import read_judged
from haloforge.system.placement import Fleet
from tests.support.fakes.session import FakeSession
from tests.support.fakes.sleeping_engine import FencingEngine, pool_of
from tests.support.observing import unobserved
from tests.support.processes import family, names

pytestmark = [pytest.mark.ray, pytest.mark.compiler]
SAMPLING = Sampling(temperature=0.0, top_p=1.0, max_tokens=8, stop_at_fence=False)
PROBLEMS, SAMPLES, ENGINES = 20, 6, 4
VERIFIER = """
from haloforge.verify.custom_verifier import Judgement, Outcome

class Right:
    def judge(self, code, problem, sandbox):
        return Judgement(Outcome.PASSED)
"""


def coordinating():
    """The processes of coordinators."""
    lines = [(each, names([each])) for each in family(psutil.Process().pid)]
    return [process for process, line in lines if "ray::coordinate toy" in line]


def test_one_is_lost_and_no_sample_is(tmp_path, monkeypatch):
    (tmp_path / "own.py").write_text(VERIFIER)
    flags = {"verify.verifier": f"{tmp_path / 'own.py'}:Right", "verify.cache": False}
    problems = [Problem(problem_id=f"p{n}", prompt="?", language="none") for n in range(PROBLEMS)]
    monkeypatch.setattr(ray_data_pass, "ENGINES", ENGINES // 2)
    monkeypatch.setattr(
        "haloforge.runtime.sampling.engine_source._prompts", lambda *_: [Prompt([700])] * PROBLEMS
    )
    ray.init("local", num_cpus=2, include_dashboard=False, log_to_driver=False)
    engine = ray.remote(FencingEngine).options(num_cpus=0, max_concurrency=100)
    pool = pool_of([engine.remote() for _ in range(ENGINES)], 2)
    observer, most = unobserved(), []

    def judged(sample, verdict):
        if not most:
            found = coordinating()
            most.append(len(found))
            found[0].kill()

    observer.judged = judged
    session = FakeSession(
        settings=load_settings(None, flags),
        fleet=Fleet(2, 2, 0.5),
        observer=observer,
        engines=lambda _: pool,
    )
    try:
        generate_and_judge(
            session,
            SamplingJob(
                pool.policy, problems, SAMPLES, SAMPLING, "run", 1, tmp_path / "run", "toy"
            ),
        )
    finally:
        ray.shutdown()
    assert most == [2]
    found = [(r.sample["problem_id"], r.sample["index"]) for r in read_judged(tmp_path / "run")]
    assert sorted(found) == sorted((p.problem_id, n) for p in problems for n in range(SAMPLES))


def test_groups_come_in_one_chunk_also_before_an_error():
    def judged(worked):
        for number in range(100):
            yield pa.table({"sample": [number]}), pa.table({"verdict": [-number]})
        raise InfraError("lost")

    handed = []
    with pytest.raises(InfraError, match="lost"):
        for samples, verdicts, _ in ray_data_pass.coordinate(SimpleNamespace(judged=judged)):
            assert samples["sample"].num_chunks == verdicts["verdict"].num_chunks == 1
            handed += rows_in([(samples, verdicts)])
    assert handed == [({"sample": number}, {"verdict": -number}) for number in range(100)]
