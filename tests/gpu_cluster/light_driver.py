"""A driver whose engines and trainers are placed by the real session, but load no model.

    python light_driver.py MODEL

It reads a line of JSON with a config file and settings, and opens a session for them. For each line
`sample`, `train` or `restart`, it prints the GPUs of each engine or trainer as a line of JSON. The
line `end` closes the session.
"""

import json
import sys
from contextlib import suppress
from pathlib import Path
from tempfile import TemporaryDirectory
from types import SimpleNamespace
from unittest.mock import patch

import ray
from pretend_cuda import gpus
from ray.util.scheduling_strategies import PlacementGroupSchedulingStrategy

from haloforge.config import load_settings
from haloforge.rollout.pool import EnginePool
from haloforge.runtime.policy_update import update_policy
from haloforge.runtime.session import Session

CONVERSATION = [{"role": "user", "content": "One?"}, {"role": "assistant", "content": "One."}]


class LightEngine:
    def __init__(self, spec):
        pass

    async def facts(self, *_):
        load = dict.fromkeys(("in_flight", "request_s", "finished", "capacity", "pid"), 0)
        return {"kind": "light", "max_num_seqs": 1, "gpus": gpus(), **load}

    async def set_policy(self, policy):
        return 0.0

    fetch = ready = sleep = pause = stop = facts


class PlacedError(Exception):
    """Ends a training once its workers have their GPUs."""


def place_trainers(pool, job, scaling, *_):
    """Makes the placement group that Ray Train would make for `scaling`."""
    bundle = scaling.resources_per_worker
    group = ray.util.placement_group(
        [bundle] * scaling.num_workers,
        scaling.placement_strategy,
        bundle_label_selector=scaling.label_selector,
    )
    assert group.wait(60), "the trainers found no place"
    task = ray.remote(num_cpus=bundle["CPU"], num_gpus=bundle["GPU"], max_calls=0)(gpus)
    places = (PlacementGroupSchedulingStrategy(group, n) for n in range(scaling.num_workers))
    found = [ray.get(task.options(scheduling_strategy=place).remote()) for place in places]
    ray.util.remove_placement_group(group)
    print(json.dumps(found), flush=True)
    raise PlacedError


def set_no_policy(pool, policy, set_policy=EnginePool.set_policy):
    return set_policy(pool, SimpleNamespace(name=policy.name))


# The engines get none of our classes, whose import would take a quarter of their start.
@patch("haloforge.rollout.pool.EngineSpec", lambda *_, **__: None)
@patch("haloforge.rollout.pool.EnginePool.set_policy", set_no_policy)
@patch("haloforge.rollout.pool.EngineActor", LightEngine)
@patch("haloforge.train.pool.TrainerPool.run", place_trainers)
def run_session(model, config, *assignments):
    settings = load_settings(Path(config), {}, assignments)
    training = settings.train.model_copy(update={"batch_size": 64})  # enough rows for every GPU
    with Session(settings) as session:
        policy = session.policy(model)
        for command in iter(input, "end"):
            if command == "train":
                with TemporaryDirectory() as folder, suppress(PlacedError):
                    target = Path(folder, "adapter")
                    update_policy(session, policy, [CONVERSATION] * 64, target, training, "sft", "")
                continue
            if command == "restart" and session._pool:
                session._stop_engines(session._pool)
            facts = session.engines(policy).facts()
            print(json.dumps([engine["gpus"] for engine in facts]), flush=True)


if __name__ == "__main__":
    for line in sys.stdin:
        run_session(sys.argv[1], *json.loads(line))
        print([], flush=True)
