"""A run that gives every metric a value: `python -m tests.support.watched_run MODEL FOLDER`.

SFT on a tiny model, a step with a clipped ratio, then a cycle of RAFT up to its training, in one
observed run. Ray, the trainers and the verifiers are real. The engines give fixed answers.
One of them dies on the way, and the verifier, one of its own, fails at a problem, so that some
samples have no verdict.
"""

import os
import sys
import time
from itertools import cycle
from pathlib import Path
from typing import Any
from unittest.mock import patch

import ray

from haloforge.config import load_settings
from haloforge.errors import HaloforgeError
from haloforge.model.policy import Policy
from haloforge.raft.cycle import raft
from haloforge.rollout.engine import Prompt
from haloforge.rollout.pool import EnginePool, name_of
from haloforge.runtime.session import Session
from haloforge.stages.sft import sft
from haloforge.train.objectives import RaftPlusPlus
from tests.support.fakes.sleeping_engine import SleepingEngine, pool_of
from tests.support.runs import jsonl
from tests.support.updates import update_policy

PROBLEMS, SAMPLES, HELD_OUT = 4, 12, 2
ENGINES = 2
LAST_S = 4.0
"""So long Ray stays for the last values to be taken; they leave it once a second."""
_SLEEP_MS, _DIES_AT = 300, 10
_ANSWERS = ("```python\nprint(42)\n```", "```python\nprint(41)\n```", "```python\nprint(\n```", "?")


_VERIFIER = """
from haloforge.verify.custom_verifier import BoxedRunner, Judgement, Outcome, Problem

class Prints42:
    def judge(self, code: str, problem: Problem, sandbox: BoxedRunner) -> Judgement:
        if problem.problem_id == "train0":
            raise KeyError("its data is gone")
        result = sandbox.run(["/usr/bin/python3", "-I", "answer.py"], {"answer.py": code.encode()})
        right = result.clean and result.stdout == b"42\\n"
        return Judgement(Outcome.PASSED if right else Outcome.WRONG_ANSWER)
"""


class AnsweringEngine(SleepingEngine):
    """Gives one answer after the other; its first life ends in the middle, where it is `mortal`."""

    def __init__(self, mortal):
        super().__init__()
        again = ray.get_runtime_context().was_current_actor_reconstructed
        self._mortal = mortal and not again
        self._answers, self._asked = cycle(_ANSWERS), 0

    @ray.method(max_task_retries=-1)
    async def ready(self) -> None:
        pass

    @ray.method(max_task_retries=-1)
    async def facts(self, begins_stage=False) -> dict[str, Any]:
        return await super().facts(begins_stage)

    @ray.method(max_task_retries=-1)
    async def set_policy(self, policy: Policy) -> float:
        return 0.0

    async def stop(self):
        pass

    async def generate(self, prompt, sampling, policy):
        self._asked += 1
        if self._mortal and self._asked == _DIES_AT:
            os._exit(1)
        answer = await super().generate(Prompt([_SLEEP_MS]), sampling, policy)
        return {**answer, "completion": next(self._answers), "policy": policy.digest}


def start_engines(spec, placement):
    actor = ray.remote(AnsweringEngine)
    options = {"num_cpus": 0, "max_concurrency": 100, "max_restarts": 1}
    engines = [
        actor.options(name=name_of(rank), **options).remote(mortal=rank == 0)
        for rank in range(ENGINES)
    ]
    pool = pool_of(engines)
    pool.spec = spec
    return pool


def settings_of(model, folder):
    """The run's, with its data written to `folder`."""

    def problems(name, number):
        test = {"stdin": "", "stdout": "42\n"}
        row = {"language": "python", "judge": "stdio", "tests": [test]}
        return [{"problem_id": f"{name}{n}", "prompt": f"{name} {n}", **row} for n in range(number)]

    train = problems("train", PROBLEMS)
    (folder / "own.py").write_text(_VERIFIER)
    turns = [
        [{"role": "user", "content": f"{n}?"}, {"role": "assistant", "content": f"answer {n}"}]
        for n in range(16)
    ]
    return load_settings(
        None,
        {
            "model": model,
            "ray.num_cpus": 2,
            "observe.every_s": 1,
            "verify.verifier": f"{folder / 'own.py'}:Prints42",
            "train.workers": 1,
            "train.batch_size": 4,
            "train.epochs": 1,
            "train.max_length": 128,
            "sft.data": str(jsonl(folder / "sft.jsonl", ({"messages": turn} for turn in turns))),
            "sft.validation": 0.25,
            "raft.prompts": str(jsonl(folder / "train.jsonl", train)),
            "raft.samples_per_prompt": SAMPLES,
            "raft.min_samples": 10_000,  # what ends the run before a second training
            "raft.eval_prompts": str(jsonl(folder / "test.jsonl", problems("test", HELD_OUT))),
        },
    )


def clipped_step(session, policy, target):
    """Only an objective with a ratio has a clipped fraction. The log-probabilities are made up, so
    the base is named as their sampler: the trainer does not expect them to equal its own."""
    rows = [{"prompt_ids": [5], "token_ids": [6, 7], "logprobs": [-7.0, -7.0]}] * 4
    chosen = {"objective": RaftPlusPlus(), "sampler": session.policy(None)}
    chosen["objective"].kl_coef = 0.1
    with session.observer.phase("train"):
        update_policy(session, policy, rows, target, session.settings.train, "raft", "", **chosen)


def main(model, folder):
    """Does the run in `folder / "run"`."""
    settings, run = settings_of(model, folder), folder / "run"
    with patch.object(EnginePool, "start", start_engines), Session(settings) as session:
        session.observer.enter(run, "pipeline", settings.model_dump(mode="json"))
        session.observer.stage("sft")
        tuned = sft(session, session.policy(None), run / "sft")
        session.observer.stage("raft")
        clipped_step(session, tuned, folder / "clipped")
        try:
            raft(session, tuned, run / "raft")
        except HaloforgeError as error:
            print(error)
        time.sleep(LAST_S)


if __name__ == "__main__":
    main(sys.argv[1], Path(sys.argv[2]))
