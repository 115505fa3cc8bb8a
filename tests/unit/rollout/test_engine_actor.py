"""The engine's actor around a scripted engine: whose turn it is, what sleeps, and when it ends."""

import asyncio
import dataclasses
from functools import partial
from pathlib import Path
from types import SimpleNamespace

import pytest

from haloforge.model.bases import Base
from haloforge.model.policy import Policy
from haloforge.rollout import actor as module
from haloforge.rollout import pool as pool_module
from haloforge.rollout.actor import EngineActor
from haloforge.rollout.engine import Completion, EngineSpec, Prompt
from haloforge.rollout.settings import RolloutSettings, Sampling
from haloforge.system.placement import Cluster, place
from haloforge.verify.extraction.extract import extract

HERE = Path(__file__).parent  # a folder that this machine has
BASE = Base("base", "base", HERE, "base")
SAMPLING = Sampling(temperature=0.0, top_p=1.0, max_tokens=8, stop_at_fence=False)
ONE, TWO = (Policy(name, BASE, HERE, name) for name in ("one", "two"))


class ScriptedEngine:
    """Notes what it is asked, and answers with the policy that it has by then."""

    cache_tokens = None
    prompt_tokens = cached_tokens = 0

    def __init__(self):
        self.dead = False
        self.max_num_seqs = 8
        self.specs = []  # one for each start
        self.calls = []
        self.policy = "base"
        self.fault = None

    async def generate(self, prompt, sampling, on_first_token=None):
        before = self.policy
        await asyncio.sleep(0.01)
        if on_first_token is not None:
            on_first_token()
        assert self.policy == before, "a swap did not drain"
        if self.fault:
            raise self.fault
        self.calls.append(f"answer by {before}")
        return Completion(before, [1], "stop")

    async def try_out(self):
        pass

    async def take(self, policy):
        self.calls.append(f"take {policy.name}")
        if self.fault:
            raise self.fault
        self.policy = policy.name

    async def sleep(self):
        self.calls.append("sleep")

    async def wake(self):
        self.calls.append("wake")

    async def stop(self):
        self.calls.append("stop")


@pytest.fixture
def engine():
    return ScriptedEngine()


@pytest.fixture
def actor(engine, monkeypatch):
    def build(kind, spec):
        engine.specs.append(spec)
        return engine

    monkeypatch.setattr(module, "delete_leftover_copies", lambda: None)
    monkeypatch.setattr(module, "available_cores", lambda: (0,))
    monkeypatch.setattr(module, "_was_restarted", lambda: False)
    monkeypatch.setattr(module, "_build", build)
    return EngineActor(EngineSpec(BASE, RolloutSettings(), (2,)))


def test_the_time_to_start_begins_when_all_have_the_base_and_their_place(monkeypatch):
    steps, names = [], iter("abcd")
    nodes = {"a": "first", "b": "second", "c": "first", "d": ""}
    rows = {
        name: {"Address": {"NodeID": node}, "State": "ALIVE" if node else "RESTARTING"}
        for name, node in nodes.items()
    }
    monkeypatch.setattr(pool_module.ray._private.state, "actors", lambda: rows)

    class Started:
        """An actor whose methods name themselves, with what they are given."""

        def __init__(self):
            self._actor_id = SimpleNamespace(hex=partial(str, next(names)))

        def __getattr__(self, name):
            return SimpleNamespace(remote=lambda *given: " ".join(map(str, (name, *given))))

    def call(references, failure, timeout_s=None):
        steps.append((references, timeout_s))
        return [{"kind": "scripted", "max_num_seqs": 8}] * len(references)

    made = SimpleNamespace(options=lambda **_: SimpleNamespace(remote=lambda spec: Started()))
    monkeypatch.setattr(pool_module.ray, "remote", lambda kind: made)
    monkeypatch.setattr(pool_module, "call", call)
    left = iter([["fetch"], []])  # a base that takes longer than engines may take to start
    monkeypatch.setattr(pool_module.ray, "wait", lambda *_, **__: ([], next(left)))
    settings = RolloutSettings(start_timeout_s=7)
    pool_module.EnginePool.start(EngineSpec(BASE, settings, (2,)), place(Cluster(4, 0, 4), 4))
    ready = ["ready (0, 2)", "ready (0, 1)", "ready (1, 2)", "ready None"]
    assert steps == [*[(["facts"] * 4, 7)] * 2, (["fetch"] * 4, None), (ready, 7)]


@pytest.mark.parametrize(
    ("count", "share", "cores"), [(8, 1.0, (4, 5, 6, 7)), (8, 0.5, (4, 5)), (2, 0.5, (1,))]
)
def test_the_second_engine_takes_its_share_of_cores(
    actor, engine, monkeypatch, count, share, cores
):
    monkeypatch.setattr(module.os, "sched_getaffinity", lambda _: range(count))
    sharing = EngineActor(EngineSpec(BASE, RolloutSettings(), (2,), core_share=share))
    asyncio.run(sharing.ready((1, 2)))
    assert [spec.cores for spec in engine.specs] == [cores]


def test_a_base_that_was_fetched_is_looked_up_no_more(actor, engine, monkeypatch):
    elsewhere = dataclasses.replace(BASE, path=HERE / "elsewhere")
    monkeypatch.setattr(module, "base_on_this_node", lambda base: elsewhere)

    async def run():
        await actor.fetch()
        monkeypatch.setattr(module, "base_on_this_node", lambda base: base)
        await actor.ready()

    asyncio.run(run())
    assert [spec.base.path for spec in engine.specs] == [elsewhere.path]


def test_a_draft_in_thoughts_that_were_cut_off_is_no_answer(actor, engine, monkeypatch):
    draft = "Maybe:\n```python\nprint(1)\n```\nBut"

    def judged(text, ends):
        async def generate(*_, **__):
            return Completion(text, [1], ends)

        monkeypatch.setattr(engine, "generate", generate)
        asked = Prompt([1], reasoning="<think>\n")
        answer = asyncio.run(actor.generate(asked, SAMPLING, ONE))["completion"]
        found = extract(answer, "python")
        return found and found.code

    assert judged(draft, "length") is None
    assert judged(draft, "stop") == "print(1)\n"
    assert judged(f"{draft}\n</think>\n```python\nprint(2)\n```", "length") == "print(2)\n"


def ask(actor, policy):
    return asyncio.ensure_future(actor.generate(Prompt([1]), SAMPLING, policy))


def test_each_request_is_answered_by_its_policy_in_turn(actor, engine):
    async def run():
        order = (ONE, ONE, TWO, ONE)
        return await asyncio.gather(*(ask(actor, policy) for policy in order))

    answers = asyncio.run(run())
    assert [answer["policy"] for answer in answers] == ["one", "one", "two", "one"]
    assert [answer["completion"] for answer in answers] == ["one", "one", "two", "one"]
    assert engine.calls[:3] == ["take one", "answer by one", "answer by one"]


def test_it_sleeps_when_drained_and_wakes_for_the_next(actor, engine):
    async def run():
        await actor.sleep()  # not started: there is nothing to give back
        await actor.ready()
        first = ask(actor, ONE)
        await asyncio.sleep(0)
        await asyncio.gather(actor.sleep(), actor.sleep(), first)
        await actor.set_policy(ONE)
        await actor.sleep()
        await ask(actor, TWO)

    asyncio.run(run())
    assert engine.calls == [
        *("take one", "answer by one", "sleep"),
        *("wake", "sleep"),
        *("wake", "take two", "answer by two"),
    ]


def test_weights_that_sleep_drops_are_loaded_again(actor, engine):
    async def run():
        await actor.set_policy(ONE)
        await actor.sleep()
        await ask(actor, ONE)

    engine.sleep_drops_weights = True
    asyncio.run(run())
    assert engine.calls == ["take one", "sleep", "wake", "take one", "answer by one"]


@pytest.mark.parametrize("patience", [0.0, 60.0])
def test_it_wakes_once_the_trainer_s_memory_is_free(actor, engine, monkeypatch, patience):
    left = [RuntimeError("Call to wake_up method failed: CUDA Error: out of memory")] * 2

    async def wake():
        if left:
            raise left.pop()
        engine.calls.append("wake")

    monkeypatch.setattr(engine, "wake", wake)
    monkeypatch.setattr(module, "_TRAINER_ENDS_S", patience)
    monkeypatch.setattr(module, "_WAKE_AGAIN_S", 0.0)

    async def run():
        await actor.set_policy(ONE)
        await actor.sleep()
        await actor.set_policy(TWO)

    if patience:
        asyncio.run(run())
        assert engine.calls == ["take one", "sleep", "wake", "take two"]
    else:
        with pytest.raises(RuntimeError, match="out of memory"):
            asyncio.run(run())
        assert engine.calls == ["take one", "sleep"]


def test_after_a_failed_swap_no_policy_is_taken_for_loaded(actor, engine):
    async def run():
        await actor.set_policy(ONE)
        engine.fault = OSError("disk full")
        with pytest.raises(OSError, match="disk full"):
            await actor.set_policy(TWO)
        assert (await actor.facts())["policy"] == ""
        engine.fault = None
        assert (await ask(actor, ONE))["completion"] == "one"

    asyncio.run(run())
    assert engine.calls == ["take one", "take two", "take one", "answer by one"]


@pytest.mark.parametrize("dead", [False, True])
def test_the_process_ends_with_the_engine_s_own_only(actor, engine, monkeypatch, dead):
    ended = []
    monkeypatch.setattr("os._exit", ended.append)

    async def run():
        await actor.set_policy(ONE)
        engine.fault, engine.dead = ValueError("bad request"), dead
        with pytest.raises(ValueError, match="bad request"):
            await ask(actor, ONE)
        assert (await actor.facts())["in_flight"] == 0

    asyncio.run(run())
    assert ended == [1] * dead


@pytest.mark.parametrize("restarted", [False, True])
def test_no_engine_draws_what_one_before_it_drew(actor, engine, monkeypatch, restarted):
    asyncio.run(actor.ready())
    monkeypatch.setattr(module, "_was_restarted", lambda: restarted)
    asyncio.run(EngineActor(EngineSpec(BASE, RolloutSettings(), (2,))).ready())
    assert len({spec.seed for spec in engine.specs}) == 2
