"""From engines to samples on real Ray: requests are dispatched, answers travel through Ray Data and
the fleet into shards, and nothing is lost or done twice, whatever dies.

Sleeping actors stand for the engines.
"""

from threading import Event, Timer
from types import SimpleNamespace

import numpy as np
import psutil
import pytest
import ray
from ray.data import DataContext

from haloforge.config import load_settings
from haloforge.errors import InfraError, ProcessDiedError, StoppedError
from haloforge.rollout.budget import Budget
from haloforge.rollout.dispatch import Dispatch
from haloforge.rollout.engine import Prompt
from haloforge.rollout.requests import Requests
from haloforge.rollout.settings import Sampling
from haloforge.runtime.sampling import dataset
from haloforge.runtime.sampling.engine_source import generate_and_judge
from haloforge.runtime.sampling.source import SamplingJob
from haloforge.schema import Problem, sample_id
from haloforge.store.shards import read_judged
from haloforge.system.placement import Fleet
from haloforge.verify.workers.pool import new_assignment
from tests.support.fakes.session import FakeSession
from tests.support.fakes.sleeping_engine import (
    DEADLY,
    HELD_BACK,
    FencingEngine,
    MortalEngine,
    SleepingEngine,
    pool_of,
)
from tests.support.fleets import SCRIPTED, scripted
from tests.support.processes import family, living, names, wait_until
from tests.support.stored_run import elsewhere
from tests.support.streams import answered

pytestmark = [pytest.mark.ray, pytest.mark.compiler, pytest.mark.usefixtures("local_ray")]
SAMPLING = Sampling(temperature=0.0, top_p=1.0, max_tokens=8, stop_at_fence=False)


@pytest.fixture(scope="module")
def pool(local_ray):
    engine = ray.remote(SleepingEngine).options(num_cpus=0, max_concurrency=100)
    return pool_of([engine.remote(), engine.remote()])


@pytest.fixture(scope="module")
def blocks(pool, tmp_path_factory):
    """The blocks of a pass over problems 0, 1 and so on, which make an engine sleep so long."""
    session = FakeSession(fleet=Fleet(2, 2, 0.1))
    assignment = new_assignment(scripted(tmp_path_factory.mktemp("verifier")))

    def run(sleeps, numbers=None, samples=1):
        names = [f"p{number}" for number in range(len(sleeps))]
        requests = Requests("run", 1, names, samples, [Prompt([sleep]) for sleep in sleeps])
        asked = np.arange(len(requests)) if numbers is None else np.array(numbers)
        problems = {name: Problem(problem_id=name, prompt="?", language="none") for name in names}
        workers = pool, SAMPLING, Budget(), session.verifiers.start(1), assignment
        return dataset.SamplingPass("toy", asked, requests, problems, *workers).blocks()

    yield run
    session.verifiers.release()


def drawn(blocks, *arguments, **named):
    return (row for block in blocks(*arguments, **named) for row in block.samples.to_pylist())


@pytest.mark.timeout(180)
def test_a_slow_answer_holds_nothing_up(pool, blocks):
    sleeps = [HELD_BACK] + [20] * 60
    came = []
    for row in drawn(blocks, sleeps):
        came.append(row["problem_id"])
        assert row["completion"] == f"slept {sleeps[int(came[-1][1:])]}"
        if len(came) == 60:  # held up, the fast ones would wait for this for ever
            ray.get([engine.release.remote() for engine in pool.engines])
    assert len(set(came)) == len(came) == len(sleeps)
    assert came[-1] == "p0"


def test_samples_know_their_request(blocks):
    rows = list(drawn(blocks, [5, 6, 7], [1, 2, 5, 6, 8], samples=3))
    found = {(row["problem_id"], row["index"]): row for row in rows}
    assert found.keys() == {("p0", 1), ("p0", 2), ("p1", 2), ("p2", 0), ("p2", 2)}
    for (problem, index), row in found.items():
        assert row["sample_id"] == sample_id("run", 1, problem, index)
        assert row["completion"] == f"slept {5 + int(problem[1:])}"


def test_other_streams_of_this_process_keep_their_blocks(blocks):
    usual = DataContext.get_current().copy()
    assert usual.target_max_block_size != 1, "set by none before"
    assert len(list(drawn(blocks, [10, 10]))) == 2
    now = DataContext.get_current()
    assert now.target_max_block_size == usual.target_max_block_size
    ahead = "_max_num_blocks_in_streaming_gen_buffer"
    assert getattr(now, ahead) == getattr(usual, ahead)


def test_fast_answers_travel_together_with_their_verdicts(blocks):
    """Or the driver would be busy with blocks: a hundred a second are its limit."""
    found = [*blocks([1], samples=400)]
    assert sum(block.samples.num_rows for block in found) == 400 and len(found) < 100
    for block in found:
        assert block.samples["sample_id"].to_pylist() == [v["sample_id"] for v in block.verdicts]
    assert len({work.actor for block in found for work in block.work}) == 2


def test_teams_have_their_own_verifiers(blocks, monkeypatch):
    monkeypatch.setattr(dataset, "_TEAM_ENGINES", 1)
    found = [block for block in blocks([1, 1], samples=50) if block.verdicts]
    pairs = {
        (block.verdicts[0]["problem_id"], work.actor) for block in found for work in block.work
    }
    assert len(pairs) == len({actor for _, actor in pairs}) == 2


def test_a_killed_task_ends_the_pass_and_asks_for_nothing_again(blocks):
    came = set()

    def take():
        for row in drawn(blocks, [200] * 120):
            came.add(int(row["problem_id"][1:]))
            if len(came) == 10:
                tasks()[0].kill()

    with pytest.raises(ProcessDiedError):
        take()
    assert 10 <= len(came) < 120
    left = sorted(set(range(120)) - came)
    rest = [int(row["problem_id"][1:]) for row in drawn(blocks, [200] * 120, left)]
    assert sorted(rest) == left


def tasks():
    running = living(family(psutil.Process().pid))
    return [each for each in running if "MapBatches(sample_and_verify)" in names([each])]


def test_a_pass_without_answers_can_be_stopped(tmp_path, monkeypatch):
    prompts = [Prompt([HELD_BACK])]
    monkeypatch.setattr("haloforge.runtime.sampling.engine_source._prompts", lambda *_: prompts)
    pool = pool_of([engine(0)])
    session = FakeSession(fleet=Fleet(1, 1, 0.1), engines=lambda _: pool)
    problems, stop = [Problem(problem_id="p", prompt="?", language="python")], Event()
    job = SamplingJob(pool.policy, problems, 2, SAMPLING, "run", 1, tmp_path, "toy", stop=stop)
    Timer(3, stop.set).start()
    with pytest.raises(StoppedError):
        generate_and_judge(session, job)
    assert wait_until(lambda: not tasks(), 30)


def engine(max_restarts, **kwargs):
    options = {"num_cpus": 0, "max_concurrency": 100, "max_restarts": max_restarts}
    return ray.remote(MortalEngine).options(**options).remote(**kwargs)


def dispatched(engines, prompts, timeout_s=60, window=4):
    """The numbers of the requests that were answered, in that order, `window` at a time."""

    def prompt(number):
        return Prompt([prompts[number], number])

    dispatch = Dispatch[int](engines, pool_of(engines).policy, SAMPLING, timeout_s, prompt)
    return [*answered(dispatch, len(prompts), window)]


def test_what_a_dead_engine_had_under_way_comes_again_and_nothing_else():
    only = engine(1)
    # The first request holds one of two places, so each other one waits for the answer before it.
    came = dispatched([only], [HELD_BACK, 10, 10, 10, DEADLY, 10, 10], window=2)
    assert sorted(came) == list(range(7))
    assert sorted(ray.get(only.asked.remote())) == [0, 4, 5, 6]
    assert pool_of([only]).restarts() == 1


def test_the_others_go_on_without_one_that_is_lost():
    lost, other = engine(0, frail=True), engine(0)
    prompts = [50] * 40
    first = dispatched([lost, other], prompts[:4])
    assert len(first) == 4
    lost.generate.remote(Prompt([DEADLY]), SAMPLING, None)
    assert sorted(dispatched([lost, other], prompts)) == list(range(40))


def test_with_none_left_it_fails():
    with pytest.raises(InfraError, match=r"kept crashing, and have used up rollout.max_restarts"):
        dispatched([engine(1, frail=True), engine(0, frail=True)], [10, DEADLY, DEADLY, 10])


def test_with_none_back_in_time_it_fails():
    with pytest.raises(InfraError, match=r"no engine came back within 5 s"):
        dispatched([engine(1, hidden=True)], [10, DEADLY, 10], 5)


def test_requests_of_one_prompt_go_to_one_engine():
    """Which computes it once; both engines have work all the same."""
    engines = [engine(0), engine(0)]
    shared = [Prompt([20, number]) for number in range(4)]
    policy = pool_of(engines).policy
    dispatch = Dispatch[int](engines, policy, SAMPLING, 60, lambda number: shared[number // 8])
    assert sorted(answered(dispatch, 32, 16)) == list(range(32))
    asked = [set(ray.get(each.asked.remote())) for each in engines]
    assert all(asked) and not asked[0] & asked[1], "a prompt was computed by two engines"


KILLS = 77  # what the engine sleeps for the answer that kills each verifier of it


def own_settings(path, text):
    path.write_text(text)
    return load_settings(None, {"verify.verifier": f"{path}:Scripted", "verify.cache": False})


def test_every_sample_is_judged_or_given_up_and_those_again_the_next_time(
    tmp_path, monkeypatch, folder
):
    """The next time on another machine: the run is in object storage."""
    deadly = SCRIPTED.replace('word == "die"', f'code.strip() == "slept {KILLS}"')
    settings = own_settings(tmp_path / "own.py", deadly)
    problems = [Problem(problem_id=f"p{n}", prompt="?", language="none") for n in range(6)]
    sleeps = {problem.problem_id: 10 for problem in problems} | {"p3": KILLS}
    prompts = [Prompt([sleep]) for sleep in sleeps.values()]
    monkeypatch.setattr("haloforge.runtime.sampling.engine_source._prompts", lambda *_: prompts)
    monkeypatch.setattr(dataset, "_MIN_PASS_REQUESTS", 8)  # two passes
    monkeypatch.setattr(dataset, "_WINDOWS_PER_PASS", 0)
    fencing = ray.remote(FencingEngine).options(num_cpus=0, max_concurrency=100).remote()
    session = FakeSession(
        settings=settings,
        fleet=Fleet(1, 2, 0.5),
        engines=lambda _: pool_of([fencing]),
    )
    policy = SimpleNamespace(probe=None)
    generate_and_judge(
        session, SamplingJob(policy, problems, 2, SAMPLING, "run", 1, folder, "toy", raw=True)
    )
    judged = list(read_judged(folder))
    assert sorted((row.sample["problem_id"], row.sample["index"]) for row in judged) == [
        (f"p{n}", index) for n in range(6) for index in range(2)
    ]
    for row in judged:
        lost = row.sample["problem_id"] == "p3"
        assert row.verdict["outcome"] == ("infra_error" if lost else "passed")
        assert row.verdict["raw_outcome"] == (None if lost else "passed")
        assert row.verdict["sample_id"] == row.sample["sample_id"]

    folder = elsewhere(monkeypatch, tmp_path)
    session.use_settings(own_settings(tmp_path / "mild.py", SCRIPTED))
    session.engines.load = lambda _: pytest.fail("a sample was drawn again")
    generate_and_judge(session, SamplingJob(policy, problems, 2, SAMPLING, "run", 1, folder, "toy"))
    again = list(read_judged(folder))
    assert [row.sample for row in again] == [row.sample for row in judged]
    assert {row.verdict["outcome"] for row in again} == {"passed"}
    for before, after in zip(judged, again, strict=True):
        assert after.verdict["sample_id"] == before.sample["sample_id"]
        assert after == before or before.sample["problem_id"] == "p3"
