"""A completion is the same wherever it is interrupted."""

import asyncio
import random
from contextlib import nullcontext

import pytest

from haloforge.rollout.engine import INTERRUPTED, Completion, Engine, Prompt, end_of_completion
from haloforge.rollout.partial import PartialRollout, PolicyGate
from haloforge.rollout.settings import Sampling
from haloforge.rollout.thinking import complete

PIECES = ["a", "é", "€", "\n", "```", "\n```\n", "#", "###", "</think>"]
END = 0


class ByteEngine(Engine):
    """Writes its script byte by byte. Like vLLM, it finds stop strings only in its own output."""

    def __init__(self, script, is_interrupted):
        self.script = [*script.encode(), *[END] * 99]
        self.is_interrupted = is_interrupted
        self.version = 0

    def encode(self, text):
        return [*text.encode()]

    def decode(self, token_ids):
        return bytes(token_ids).decode(errors="replace").strip("\0")

    async def generate(self, prompt, sampling, on_first_token=None):
        tokens = []
        reason = "length"
        end = None
        while len(tokens) < sampling.max_tokens and reason == "length":
            if self.is_interrupted():
                reason = INTERRUPTED
                break
            tokens.append(self.script[len(prompt.token_ids) - 1 + len(tokens)])
            if prompt.stop is not None or "\n```\n" in self.decode(tokens):
                end = end_of_completion(prompt, self.decode(tokens), sampling)
            if end or tokens[-1] == END:
                reason = "stop"
        logprobs = [-float(self.version)] * len(tokens)
        self.version += reason == INTERRUPTED
        text = prompt.answer_start + self.decode(tokens)[: end and end[0]]
        return Completion(text, tokens, reason, logprobs)


@pytest.mark.parametrize("stop", [None, (), ("###", "\n#")])
@pytest.mark.parametrize("thinking", [None, 20])
def test_interruptions_change_nothing_and_each_token_has_its_policy(stop, thinking):
    prompt = Prompt([63], stop=stop, reasoning="<think>" if thinking else "")
    sampling = Sampling(
        temperature=1,
        top_p=1,
        max_tokens=40,
        stop_at_fence=True,
        logprobs=True,
        thinking_tokens=thinking,
    )

    async def check(seed):
        rng = random.Random(seed)
        script = "".join(rng.choices(PIECES, k=rng.randrange(30)))
        whole = await complete(ByteEngine(script, lambda: False), prompt, sampling, [END])
        engine = ByteEngine(script, lambda: rng.random() < 0.3)
        rollout = PartialRollout(engine, lambda: nullcontext(engine.version))
        parts = await complete(rollout, prompt, sampling, [END])
        assert vars(parts) | {"logprobs": None} == vars(whole) | {"logprobs": None}, seed
        assert rollout.versions_of(parts) == [-p if p <= 0 else -1 for p in parts.logprobs], seed

    for seed in range(100):
        asyncio.run(check(seed))


def test_the_oldest_rollout_continues_first():
    gate = PolicyGate()
    passed = []

    async def rollout(ticket):
        passed.append((ticket, await gate.wait(ticket)))

    async def resume():
        gate.open(7)

    async def run():
        await asyncio.gather(rollout(2), rollout(0), rollout(1), resume())

    asyncio.run(run())
    assert passed == [(0, 7), (1, 7), (2, 7)]
