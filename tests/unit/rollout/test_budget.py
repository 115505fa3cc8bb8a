"""A budget of tokens or time: no request is sent when it is used up, nor by the next attempt."""

import pickle
from math import inf
from types import SimpleNamespace

import pytest

from haloforge.config import load_settings
from haloforge.errors import InputError
from haloforge.rollout import budget as budgets
from haloforge.rollout import dispatch
from haloforge.rollout.budget import Budget, read_budget
from haloforge.rollout.engine import Prompt
from haloforge.rollout.pool import EnginePool
from haloforge.rollout.requests import Requests
from haloforge.rollout.settings import Sampling
from haloforge.runtime.sampling import dataset
from haloforge.runtime.sampling.engine_source import generate_and_judge
from haloforge.runtime.sampling.source import SamplingJob
from haloforge.store.shards import committed_keys
from tests.support.builders.raft_runs import Row, problem, stored
from tests.support.fakes.instant_verifiers import InstantQueue
from tests.support.fakes.session import FakeSession
from tests.support.fakes.sleeping_engine import pool_of

SAMPLING = Sampling(temperature=0.0, top_p=1.0, max_tokens=8, stop_at_fence=False)
ROW = stored(Row("p", 0, 1.0, tokens=10), 1)


@pytest.mark.parametrize(
    ("text", "tokens", "seconds"),
    [
        ("2M tokens", 2e6, inf),
        ("500k tokens", 5e5, inf),
        ("1,000 tokens", 1000, inf),
        ("30 min", inf, 1800),
        ("1.5h", inf, 5400),
    ],
)
def test_a_budget_is_read(text, tokens, seconds):
    assert read_budget(text) == (tokens, seconds)


@pytest.mark.parametrize("text", ["2M", "30", "0 tokens", "-1 min", "2 M min", ""])
def test_another_text_is_refused(text):
    with pytest.raises(InputError, match=r"raft.budget: .* such as '2M tokens' or '30 min'"):
        load_settings(None, {"raft.budget": text})


class Engine:
    """Answers at once; its answers are their own references."""

    def __init__(self):
        self.generate = SimpleNamespace(remote=lambda *_: object())


@pytest.fixture
def sample(tmp_path, monkeypatch):
    """Samples 4 answers to each of 3 problems with a budget, in this process, `window` at a time;
    how many there are then."""
    ours = Requests("", 0, ["p"], 1).sample(0)
    answer = {name: each for name, each in ROW[0].items() if name not in {*ours, "sampling"}}
    ray = SimpleNamespace(
        get=lambda reference: answer,
        wait=lambda references, timeout, num_returns=1: (references[:1], []),
    )

    def blocks(this_pass):
        return (block for share in this_pass._shares() for block in share.blocks())

    monkeypatch.setattr(dataset.SamplingPass, "blocks", blocks)
    monkeypatch.setattr(dataset, "_window", lambda pool: run.window)
    verifiers = InstantQueue(lambda row: ROW[1] | row_ids(row))
    monkeypatch.setattr(dataset, "ActorQueue", {dataset.Request: lambda *_: verifiers})
    monkeypatch.setattr(
        "haloforge.runtime.sampling.engine_source._prompts",
        lambda _, __, asked: [Prompt([1])] * len(asked),
    )
    monkeypatch.setattr(dispatch, "ray", ray)
    monkeypatch.setattr(EnginePool, "restarts", lambda pool: 0)
    monkeypatch.setattr(EnginePool, "facts", lambda pool, timeout_s: [])
    session = FakeSession(
        settings=load_settings(None, {}),
    )
    session.verifiers.start = lambda count: [None]
    problems = [problem(name) for name in "abc"]

    def run(budget, engines=True):
        session.engines.load = lambda _: pool_of([Engine()]) if engines else pytest.fail("started")
        policy = pool_of([None]).policy
        draw = SamplingJob(policy, problems, 4, SAMPLING, "run", 1, tmp_path, "toy", budget=budget)
        generate_and_judge(session, draw)
        return len(list(committed_keys(tmp_path)))

    run.window = 2
    return run


def row_ids(row):
    return {name: row[name] for name in ("sample_id", "problem_id")}


def test_no_request_is_sent_when_the_tokens_are_used_up(sample):
    assert sample("50 tokens") == 6, "one was in flight"
    assert sample("50 tokens", engines=False) == 6, "the next attempt spent it again"
    assert sample("80 tokens") == 9
    assert sample(None) == 12


def test_no_more_is_sent_than_the_tokens_may_pay_for(sample):
    sample.window = 1000
    assert sample("50 tokens") == 7, "of 8 tokens at most, as it seemed"


def test_time_counts_over_all_attempts(sample, monkeypatch):
    assert sample("50 tokens") == 6
    monkeypatch.setattr(
        "haloforge.runtime.sampling.engine_source.working_seconds", lambda folder: 1800
    )
    assert sample("30 min", engines=False) == 6
    monkeypatch.setattr(
        "haloforge.runtime.sampling.engine_source.working_seconds", lambda folder: 1700
    )
    assert sample("30 min") == 12


def test_a_node_whose_clock_is_ahead_has_the_time_that_is_left(monkeypatch):
    clock = SimpleNamespace(time=lambda: 1000.0)
    monkeypatch.setattr(budgets, "time", clock)
    sent = pickle.dumps(Budget(until=1060.0))
    clock.time = lambda: 5000.0
    received = pickle.loads(sent)
    clock.time = lambda: 5059.0
    assert not received.used_up
    clock.time = lambda: 5060.0
    assert received.used_up
