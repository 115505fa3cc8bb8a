"""The speed of `jobs/grpo.yaml` with and without partial rollouts, on simulated GPUs.

    python -m tests.perf.partial_rollouts GPUS MAX_STALENESS CYCLES [SPEED]

It prints one line of JSON. The loop, the queue, the engines' actors, the verifiers, the shards and
the selection are real. Only the model is replaced, by a roofline of Qwen3-4B on 80 GB H100s:

- Lengths are log-normal with a median of 1,500 and a sigma of 0.9, and are cut at 24,576 tokens.
- An engine runs at most 128 sequences and 400,000 tokens, and preempts the newest, as vLLM does.
- A pass reads the weights and the KV cache at 70% of the bandwidth. A sequence that begins or
  continues is computed again from its first token, at 40% of the arithmetic.
- Training takes four forward passes on the same GPUs. Sleeping and loading a policy are free.

Simulated time runs SPEED times as fast as the clock. The driver's real work is not sped up, so a
higher SPEED, or a busy machine, counts against short steps. The first synchronous cycle also
starts the processes of Ray Data, so leave it out of a comparison.
"""

import asyncio
import json
import math
import sys
import tempfile
import time
from collections import deque
from dataclasses import dataclass, replace
from pathlib import Path

import numpy as np
import ray

from haloforge.config import load_settings
from haloforge.console.quiet import quiet_ray_data
from haloforge.raft import phases
from haloforge.raft.cycle import raft
from haloforge.rollout.actor import EngineActor
from haloforge.rollout.engine import INTERRUPTED, Completion, Engine, EngineSpec
from haloforge.rollout.pool import EnginePool
from haloforge.store.shards import generated_tokens
from haloforge.system.placement import Fleet
from tests.support.fakes.raft_stand_in import Run
from tests.support.fakes.session import FakeSession
from tests.support.isolation import isolated
from tests.support.paths import ROOT
from tests.support.runs import jsonl

PROMPT = 600
SAMPLES = 1024
SEQUENCES = 128
CACHE_TOKENS = 400_000
PASS_S = 8e9 / (0.7 * 3.35e12) + 0.002
READ_S = 147_456 / (0.7 * 3.35e12)
FORWARD_S = 8e9 / (0.4 * 989e12)
TICK_S = 0.25
TOKEN = 0
JUDGE = """
from haloforge.verify.custom_verifier import Judgement, Outcome

class Even:
    def judge(self, code, problem, sandbox):
        return Judgement(Outcome.WRONG_ANSWER if "1" in code else Outcome.PASSED)
"""


@dataclass
class Sequence:
    context: int
    left: int
    done: asyncio.Event


class SimulatedEngine(Engine):
    max_num_seqs = SEQUENCES

    def __init__(self, speed):
        self._speed = speed
        self._waiting = deque()
        self._running = []
        self._worker = None

    @property
    def dead(self):
        return False

    def decode(self, token_ids):
        return ""

    async def generate(self, prompt, sampling, on_first_token=None):
        length = math.ceil(np.random.default_rng(int(prompt.seed, 16)).lognormal(np.log(1500), 0.9))
        written = int(np.argmax(np.array(prompt.token_ids[::-1]) != TOKEN))
        wanted = min(length - written, sampling.max_tokens)
        sequence = Sequence(PROMPT + written, wanted, asyncio.Event())
        self._waiting.append(sequence)
        if self._worker is None or self._worker.done():
            self._worker = asyncio.create_task(self._work())
        await sequence.done.wait()
        count = wanted - sequence.left
        reason = INTERRUPTED if sequence.left else "length" if written + count < length else "stop"
        text = f"```python\nprint({length % 2})\n```"
        return Completion(text, [TOKEN] * count, reason, [-1.0] * count)

    async def interrupt(self):
        if self._worker:
            self._worker.cancel()
        for sequence in (*self._running, *self._waiting):
            sequence.done.set()
        self._running.clear()
        self._waiting.clear()

    async def _work(self):
        clock = time.monotonic()
        while self._running or self._waiting:
            prefill_s = self._schedule() * FORWARD_S
            pass_s = PASS_S + READ_S * sum(each.context for each in self._running)
            passes = min(math.ceil(TICK_S / pass_s), *(each.left for each in self._running))
            clock += (prefill_s + passes * pass_s) / self._speed
            await asyncio.sleep(clock - time.monotonic())
            for sequence in self._running:
                sequence.context += passes
                sequence.left -= passes
                if not sequence.left:
                    sequence.done.set()
            self._running = [each for each in self._running if each.left]

    def _schedule(self):
        """Fills the batch, and returns the number of tokens to prefill."""
        used = sum(each.context for each in self._running)
        while used > CACHE_TOKENS:
            self._waiting.appendleft(self._running.pop())
            used -= self._waiting[0].context
        before = used
        while self._waiting and len(self._running) < SEQUENCES:
            if used + self._waiting[0].context > CACHE_TOKENS:
                break
            self._running.append(self._waiting.popleft())
            used += self._running[-1].context
        return used - before


class SimulatedActor(EngineActor):
    def __init__(self, spec, speed):
        super().__init__(spec)
        self._engine = SimulatedEngine(speed)


def simulate(folder, gpus, max_staleness, cycles, speed=1):
    run = Run(folder, scores=())
    (folder / "judge.py").write_text(JUDGE)
    rows = [{"prompt": f"Problem {number}.", "language": "python"} for number in range(4096)]
    flags = {
        "raft.prompts": str(jsonl(folder / "problems.jsonl", rows)),
        "raft.cycles": cycles,
        "raft.max_staleness": max_staleness,
        "rollout.seeded": True,
        "verify.verifier": f"{folder}/judge.py:Even",
    }
    settings = load_settings(ROOT / "jobs/grpo.yaml", flags)
    actor = ray.remote(num_cpus=0, max_concurrency=10_000)(SimulatedActor)
    engines = [
        actor.remote(EngineSpec(run.start.base, settings.rollout, ()), speed) for _ in range(gpus)
    ]
    facts = [{"kind": "simulated", "max_num_seqs": SEQUENCES, "cache_tokens": CACHE_TOKENS}]
    pool = EnginePool(engines, facts, EngineSpec(run.start.base, settings.rollout, ()), seconds=0)
    ends = []
    tokens = []

    def with_policy(policy):
        pool.set_policy(policy)
        ends[:] = ends or [time.monotonic()]
        return pool

    def train(session, update):
        tokens.append(generated_tokens(run.output / f"cycle_{update.cycle}"))
        time.sleep(4 * FORWARD_S * (tokens[-1] + SAMPLES * PROMPT) / gpus / speed)
        run.train_policy(session, replace(update, rows=[]))
        ends.append(time.monotonic())

    phases.train_policy = train
    raft(FakeSession(settings, engines=with_policy, fleet=Fleet(2, 2, 0.1)), run.start, run.output)
    return {
        "gpus": gpus,
        "max_staleness": max_staleness,
        "speed": speed,
        "tokens_per_s": round(sum(tokens) / (ends[-1] - ends[0]) / speed),
        "mean_length": round(np.mean(tokens) / SAMPLES),
        "mean_age": round(np.mean([r["rollouts"].get("mean_age", 0) for r in run.records]), 2),
        "cycle_s": (np.diff(ends) * speed).round().tolist(),
    }


if __name__ == "__main__":
    with isolated(), tempfile.TemporaryDirectory() as scratch:
        ray.init("local", include_dashboard=False, log_to_driver=False, num_cpus=2)
        quiet_ray_data()
        print(json.dumps(simulate(Path(scratch), *map(int, sys.argv[1:]))))
        ray.shutdown()
