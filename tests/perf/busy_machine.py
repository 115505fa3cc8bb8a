"""Sampling and training steps of the demo's model, alone and beside one busy process.

    python -m tests.perf.busy_machine [ROUNDS]

The release 8f5d8d83 and today's code each keep an engine and a trainer, and take turns. The release
runs only alone, since it would take minutes beside a busy process.
"""

import json
import os
import statistics
import subprocess
import sys
import time
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.perf.measuring import checked_out
from tests.support.paths import ROOT


def work(folder):
    """Samples and trains once for each line of standard input, and prints the seconds. The release
    runs this function too, so it imports the names that the release has."""
    import numpy as np
    import ray

    from haloforge.config import RECIPES, load_settings
    from haloforge.rollout.engine import Prompt
    from haloforge.rollout.settings import Sampling
    from haloforge.runtime.session import Session
    from haloforge.train.pool import TrainerPool
    from haloforge.train.record import TokenRecord
    from tests.support.training import train

    settings = load_settings(RECIPES / "demo.yaml", {"train.epochs": 1})
    sampling = Sampling(temperature=0.7, top_p=1.0, max_tokens=24, stop_at_fence=False)
    random = np.random.default_rng(0)
    trainers = TrainerPool()
    adapter = None
    with Session(settings) as session:
        policy = session.policy(None)
        [engine] = session.engines.load(policy).engines
        for number, _ in enumerate(sys.stdin):
            texts = random.integers(100, 40_000, (24, 110)).tolist()
            prompts = [Prompt(text[:24], seed=str(text[0])) for text in texts]
            began = time.monotonic()
            ray.get([engine.generate.remote(prompt, sampling, policy) for prompt in prompts])
            sampling_s = time.monotonic() - began
            steps = []
            adapter = train(
                [TokenRecord(text, [False] * 70 + [True] * 40) for text in texts[:6]],
                base_path=policy.base.path,
                adapter_path=adapter,
                output=Path(folder, str(number)),
                settings=settings.train,
                cpus_per_worker=session.placement.cpus_per_trainer,
                threads_per_worker=session.placement.threads_per_trainer,
                on_step=steps.append,
                pool=trainers,
            ).path
            step_s = statistics.mean(step.seconds for step in steps)
            print(json.dumps({"sampling": sampling_s, "training step": step_s}), flush=True)
        trainers.stop()


@contextmanager
def side(tree):
    """Yields a function that measures one round with the code in `tree`."""

    def measure():
        print(file=process.stdin, flush=True)
        return json.loads(process.stdout.readline())

    with (
        TemporaryDirectory() as folder,
        subprocess.Popen(
            [sys.executable, "-P", __file__, "--work", folder],
            cwd=tree,
            env=os.environ | {"PYTHONPATH": str(tree)},
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
        ) as process,
    ):
        measure()  # which warms up
        yield measure


def main(rounds=5):
    from tests.support.processes import busy_process  # which the release lacks

    quiet = []
    busy = []
    with checked_out("8f5d8d83") as tree, side(ROOT) as ours:
        with side(tree) as released:
            paired = [(ours(), released()) for _ in range(rounds)]
        for _ in range(rounds):
            quiet.append(ours())
            with busy_process():
                busy.append(ours())
    for name in quiet[0]:
        alone = statistics.median(new[name] / old[name] for new, old in paired)
        beside = statistics.median(b[name] / q[name] for b, q in zip(busy, quiet, strict=True))
        print(
            f"{name}: alone {alone:.2f} of the release's time; beside a busy process {beside:.2f}"
        )


if __name__ == "__main__":
    if sys.argv[1:2] == ["--work"]:
        work(sys.argv[2])
    else:
        main(*map(int, sys.argv[1:]))
