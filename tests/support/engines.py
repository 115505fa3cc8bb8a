"""Real engines on the tiny model, and killing them at work."""

import asyncio
import itertools

import ray

from haloforge.rollout.engine import EngineSpec, Prompt
from haloforge.rollout.pool import EnginePool
from haloforge.rollout.requests import Requests
from haloforge.rollout.settings import RolloutSettings, Sampling
from haloforge.system.placement import Cluster, place
from tests.support.streams import generated

SAMPLING = Sampling(temperature=0.0, top_p=1.0, max_tokens=150, stop_at_fence=False)
# fp32, so that a greedy answer is the same in every batch.
SETTINGS = RolloutSettings(max_model_len=256, max_num_seqs=8, kv_cache_gb=0.1, dtype="float32")
PROMPTS = [Prompt([5 + i, 17, 40 + i, 9]) for i in range(120)]
ASKED = Requests("run", 1, [f"{i:03}" for i in range(len(PROMPTS))], 1, PROMPTS)


def start(policy, kind, count, **settings):
    """So many engines of a kind on two CPUs, with this policy."""
    chosen = SETTINGS.model_copy(update={"engine": kind, "engines": count, **settings})
    spec = EngineSpec(policy.base, chosen, (2,), lora_rank=4 if chosen.policy_swap == "lora" else 0)
    pool = EnginePool.start(spec, place(Cluster(2, 0, 2), count))
    pool.set_policy(policy)
    return pool


def _stage(pool, requests):
    return generated(pool, ASKED, SAMPLING, requests)


def answers_by_problem(pool, requests):
    """The pool's answers to the first of ASKED."""
    return {row["problem_id"]: row["completion"] for row in _stage(pool, requests)}


def _hold_requests(actor, after):
    """Runs in the engine's process, in which all but the next `after` requests then never end."""
    generate = actor._engine.generate
    numbers = itertools.count()

    async def held(*arguments):
        if next(numbers) >= after:
            while not actor._engine.dead:
                await asyncio.sleep(0.05)
        return await generate(*arguments)

    actor._engine.generate = held


def kill_under_way(pool, kill, untouched):
    """Asks again for the answers `untouched` and has `kill` end the first engine, told by its pid,
    when it has given five and works on more: all come, each once, as they were."""
    first = pool.engines[0]
    ray.get(first.__ray_call__.remote(_hold_requests, 5))
    before = ray.get(first.facts.remote())

    def is_held():
        facts = ray.get(first.facts.remote())
        return facts["finished"] == before["finished"] + 5 and facts["in_flight"] > 0

    stage = _stage(pool, len(untouched))
    rows = []
    while not is_held():
        rows.append(next(stage))
    kill(before["pid"])
    rows += stage
    assert sorted(row["problem_id"] for row in rows) == ASKED.problem_ids[: len(untouched)]
    assert {row["policy"] for row in rows} == {pool.policy.digest}
    assert {row["problem_id"]: row["completion"] for row in rows} == untouched
