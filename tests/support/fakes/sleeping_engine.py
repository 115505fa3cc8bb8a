"""Stands for an engine where only the way of its answers is tested; workers can import it."""

import asyncio
import os
import time
from pathlib import Path

import ray

from haloforge.model.bases import Base
from haloforge.rollout.cpu.cores import available_cores
from haloforge.rollout.engine import EngineSpec, Prompt
from haloforge.rollout.pool import EnginePool
from haloforge.rollout.settings import RolloutSettings

HELD_BACK = -1
DEADLY = -2
CAPACITY = 8


class SleepingEngine:
    """Answers after as many milliseconds as the prompt's first token says.

    `HELD_BACK` waits until `release` is called.
    """

    capacity = CAPACITY

    def __init__(self):
        self._released = asyncio.Event()
        self._in_flight = self._finished = 0
        self._request_s = 0.0

    async def release(self):
        self._released.set()

    async def facts(self, begins_stage=False):
        """Those of an engine that has no policy; a request counts once it has ended."""
        return {
            "policy": "",
            "first_token_at": None,
            "in_flight": self._in_flight,
            "request_s": self._request_s,
            "finished": self._finished,
            "capacity": self.capacity,
            "pid": os.getpid(),
            "prompt_tokens": self._finished,
            "cached_tokens": 0,
        }

    async def generate(self, prompt, sampling, policy):
        began = time.monotonic()
        self._in_flight += 1
        if prompt.token_ids[0] == HELD_BACK:
            await self._released.wait()
        else:
            await asyncio.sleep(prompt.token_ids[0] / 1000)
        self._in_flight -= 1
        self._finished += 1
        self._request_s += time.monotonic() - began
        return {
            "completion": f"slept {prompt.token_ids[0]}",
            "num_tokens": 1,
            "finish_reason": "stop",
            "logprob_sum": None,
            "policy": "none",
        }


class FencingEngine(SleepingEngine):
    """Gives its answer in a block, as code."""

    async def generate(self, prompt, sampling, policy):
        answer = await super().generate(prompt, sampling, policy)
        return {**answer, "completion": f"```\n{answer['completion']}\n```"}


class MortalEngine(SleepingEngine):
    """Dies of a `DEADLY` prompt, once in its first life and each time where `frail`; where
    `hidden` it is never ready after that. It holds requests back only in its first life."""

    def __init__(self, frail=False, hidden=False):
        super().__init__()
        self._reborn = bool(ray.get_runtime_context().was_current_actor_reconstructed)
        self._frail, self._hidden = frail, hidden
        self._asked = []

    @ray.method(max_task_retries=-1)
    async def ready(self) -> None:
        if self._reborn and self._hidden:
            await super().generate(Prompt([HELD_BACK]), None, None)

    async def generate(self, prompt, sampling, policy):
        self._asked.append(prompt.token_ids[-1])
        if prompt.token_ids[0] == DEADLY and (self._frail or not self._reborn):
            os._exit(1)
        if prompt.token_ids[0] == HELD_BACK and not self._reborn:
            await self._released.wait()
        sleep = Prompt([max(prompt.token_ids[0], 10)])
        return await super().generate(sleep, sampling, policy)

    async def asked(self):
        """The requests of this life."""
        return self._asked


def pool_of(engines, max_num_seqs=CAPACITY):
    """A pool of actors of these classes, on a policy that is nowhere."""
    base = Base("none", "none", Path("none"), "none")
    settings = RolloutSettings(start_timeout_s=60)
    facts = [{"kind": "sleeping", "max_num_seqs": max_num_seqs}] * len(engines)
    return EnginePool(engines, facts, EngineSpec(base, settings, ()), 0)


class BoundEngine:
    """Says which cores it would bind its threads to."""

    async def cores(self):
        return available_cores()
