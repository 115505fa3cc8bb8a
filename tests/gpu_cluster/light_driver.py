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
from haloforge.runtime.policy_update import PolicyUpdate, train_policy
from haloforge.runtime.session import Session

CONVERSATION = [{"role": "user", "content": "One?"}, {"role": "assistant", "content": "One."}]


class LightEngine:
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


def start_light_actor(spec, options):
    return ray.remote(LightEngine).options(**options).remote()


# The engines get none of our classes, whose import would take a quarter of their start.
@patch("haloforge.rollout.pool._start_actor", start_light_actor)
@patch("haloforge.rollout.pool.EnginePool.set_policy", set_no_policy)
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
                    rows = [CONVERSATION] * 64
                    names = {"stage": "sft", "lineage": ""}
                    update = PolicyUpdate(
                        policy=policy, rows=rows, target=target, settings=training, **names
                    )
                    train_policy(session, update)
                continue
            if command == "restart":
                session.engines.release()
            facts = session.engines.load(policy).facts()
            print(json.dumps([engine["gpus"] for engine in facts]), flush=True)


if __name__ == "__main__":
    for line in sys.stdin:
        run_session(sys.argv[1], *json.loads(line))
        print([], flush=True)
