"""A budget of tokens or time: no request is sent when it is used up, nor by the next attempt."""

import pickle
from math import inf
from types import SimpleNamespace

import pyarrow as pa
import pytest
from haloforge.rollout.stage import Requests
from haloforge.runtime.sampling.judging import DatasetVerifiers
from haloforge.schema.sample_blocks import judged_block, sample_block, samples_of
from ray.data._internal.output_buffer import BlockOutputBuffer

from haloforge.config import load_settings
from haloforge.errors import InputError
from haloforge.rollout import budget as budgets
from haloforge.rollout import dispatch, stage
from haloforge.rollout.budget import Budget, read_budget
from haloforge.rollout.engine import Prompt
from haloforge.rollout.pool import EnginePool
from haloforge.rollout.settings import Sampling
from haloforge.runtime.sampling import ray_data_pass
from haloforge.runtime.sampling.engine_source import generate_and_judge
from haloforge.runtime.sampling.source import SamplingJob
from haloforge.schema import SAMPLE_SCHEMA, sample_blocks
from haloforge.store.shards import committed_keys
from tests.support.blocks import judged_in
from tests.support.builders.raft_runs import Row, problem, stored, tables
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
        put=lambda value: value,
        get=lambda reference: reference if isinstance(reference, Requests) else answer,
        wait=lambda references, num_returns, timeout: (references[:1], []),
    )

    def sampled(numbers, pool, asked, chosen, budget, keep_process):
        table = pa.table({"number": numbers, "part": [0] * len(numbers)})
        options = [asked], chosen, None, run.window, 60
        for block in stage.rollout(table, pool.engines, *options, budget=budget):
            yield from samples_of(block).to_pylist()

    def judged(verifiers, rows, *others, **named):
        return (tables(row, {**ROW[1], **row_ids(row)}) for row in rows)

    monkeypatch.setattr(ray_data_pass, "ray", ray)
    monkeypatch.setattr(ray_data_pass, "rollout_stage", sampled)
    monkeypatch.setattr(DatasetVerifiers, "judge", judged)
    monkeypatch.setattr(
        "haloforge.runtime.sampling.engine_source._prompts",
        lambda _, __, asked: [Prompt([1])] * len(asked),
    )
    for module in (stage, dispatch):
        monkeypatch.setattr(module, "ray", ray)
    monkeypatch.setattr(stage, "MIN_BLOCK_INTERVAL_S", 0)
    monkeypatch.setattr(EnginePool, "restarts", lambda pool: 0)
    monkeypatch.setattr(EnginePool, "facts", lambda pool, timeout_s: [])
    session = FakeSession(
        settings=load_settings(None, {}),
    )
    problems = [problem(name) for name in "abc"]

    def run(budget, engines=True):
        session.engines = lambda _: pool_of([Engine()]) if engines else pytest.fail("started")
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


def test_a_proxy_that_began_too_late_adds_no_samples(monkeypatch):
    nothing = BlockOutputBuffer(None)  # what Ray Data makes of a task that yields none
    nothing.finalize()
    judged = judged_block(samples_of(sample_block([ROW[0]], SAMPLE_SCHEMA)), [ROW[1]])
    entries = [SimpleNamespace(ref=block) for block in (nothing.next(), judged)]
    dataset = SimpleNamespace(iter_internal_ref_bundles=lambda: [SimpleNamespace(blocks=entries)])
    monkeypatch.setattr(sample_blocks, "ray", SimpleNamespace(get=lambda reference: reference))
    assert [verdict for _, verdict in judged_in(dataset, pytest.fail)] == [ROW[1]]
