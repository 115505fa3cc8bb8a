"""Short cycles of GRPO on two Ray nodes, killed at a random moment after the workers have settled.

`python -m tests.tools.chaos_steps [PART ...]` makes one run for each part. It exits with 1 if a
run lost or repeated a sample or an optimizer step, or sampled from another policy than its last.
A part that begins with `partial-` is killed in a run with partial rollouts.
"""

import json
import random
import sys
import tempfile
import time
import traceback
from contextlib import suppress
from functools import cached_property
from itertools import product
from pathlib import Path

import psutil
import pyarrow.parquet as pq
import yaml

from haloforge.model.adapter import read_info
from haloforge.model.policy import resolve_policy
from haloforge.store.layout import OPTIMIZER, QUEUE, STATISTICS, TRAINED, CycleFolder, RunFolder
from haloforge.store.reader import GoneError
from tests.support.builders.tiny import make_tiny_model
from tests.support.isolation import isolated
from tests.support.ledger import Ledger, committed
from tests.support.partial import checked_samples, samples_in
from tests.support.processes import wait_until
from tests.tools.chaos import FAILURES, PROCESSES, TIMEOUT_S, Chaos, parts_on, processes, two_nodes

PROBLEMS, SAMPLES, CYCLES = 4, 4, 8
PARTS = ("trainer", "node", "driver", "verifier", "engine")
PARTS += ("partial-engine", "partial-trainer", "partial-driver")


class ShortCycles(Chaos):
    def __init__(self, folder, model):
        super().__init__(folder, model, "transformers")
        settings = yaml.safe_load(self.config.read_text())
        settings["rollout"]["dtype"] = "float32"
        settings["train"] = {"max_length": 512, "learning_rate": 1e-3}
        settings["raft"] = {name: settings["raft"][name] for name in ("prompts", "output")}
        settings["raft"] |= {"objective": "grpo", "cycles": CYCLES}
        settings["raft"] |= {"problems_per_cycle": PROBLEMS, "samples_per_prompt": SAMPLES}
        self.config.write_text(yaml.safe_dump(settings))
        self._start = resolve_policy(str(model)).digest

    def kill_part(self, part, draw, cluster):
        """Kills it within a few seconds after a random cycle has ended, and says when."""
        driver, run, after = self.drivers[-1], RunFolder(self.run), draw.randint(2, 4)
        wait_until(lambda: run.newest() >= after or driver.poll() is not None, TIMEOUT_S)
        time.sleep(draw.uniform(0, 3))
        assert driver.poll() is None, "it ended before the kill"
        when = f"in cycle {run.newest() + 1}"
        if part == "node":
            (node,) = cluster.worker_nodes
            held = parts_on(node)
            assert held, "nothing of the run was on the node"
            cluster.remove_node(node, allow_graceful=False)
            cluster.add_node(num_cpus=2)
            return f"{when}, with {' and '.join(held)} on it"
        found = [driver.pid] if part == "driver" else processes(PROCESSES[part])
        psutil.Process(draw.choice(found)).kill()
        return when

    def check(self, ledger):
        assert ledger.faults == [], f"commits: {ledger.faults}"
        assert set(ledger.lines().values()) == {1}, "a sample was committed again"
        assert len(ledger.seen) == PROBLEMS * SAMPLES * CYCLES
        policy, steps = self._start, 0
        for cycle in (CycleFolder(self.run, number) for number in range(1, CYCLES + 1)):
            stored = [
                json.loads(text) for _, rows in committed(self.run, cycle.number) for text in rows
            ]
            self.check_samples(cycle, stored, policy)
            trained = pq.read_table(cycle.samples / TRAINED)["sample_id"].to_pylist()
            assert sorted(trained) == _with_advantage(stored), f"{cycle}: trained on {trained}"
            if trained:
                info = read_info(cycle.adapter)
                assert (info.parent, info.training["steps"]) == (policy, 1), f"{cycle}: {info}"
                policy, steps = resolve_policy(str(cycle.adapter)).digest, steps + 1
        index = cycle.last_trained().samples / OPTIMIZER / "index.json"
        assert json.loads(index.read_text())["steps"] == steps > CYCLES // 2
        records = json.loads((self.run / STATISTICS).read_text())
        assert [record["cycle"] for record in records] == [*range(1, CYCLES + 1)]

    def check_samples(self, cycle, stored, policy):
        names = {sample["problem_id"] for sample, _ in stored}
        keys = sorted((sample["problem_id"], sample["index"]) for sample, _ in stored)
        assert keys == sorted(product(names, range(SAMPLES))), f"{cycle}: {keys}"
        assert {sample["policy"] for sample, _ in stored} == {policy}, f"{cycle}: another policy"


class PartialRollouts(ShortCycles):
    def __init__(self, folder, model):
        super().__init__(folder, model)
        settings = yaml.safe_load(self.config.read_text())
        settings["raft"]["max_staleness"] = 2
        self.config.write_text(yaml.safe_dump(settings))
        self._queued = []

    def kill_part(self, part, draw, cluster):
        when = super().kill_part(part.removeprefix("partial-"), draw, cluster)
        for folder in (self.run / QUEUE).glob("[0-9]*"):
            with suppress(FileNotFoundError, GoneError):  # a driver that lives deletes old ones
                self._queued += samples_in(folder)
        return when

    @cached_property
    def _samples(self):
        return checked_samples(
            self.run, cycles=CYCLES, groups=PROBLEMS, group_size=SAMPLES, max_staleness=2
        )

    def check_samples(self, cycle, stored, policy):
        assert self._queued
        for row in self._queued:
            assert self._samples[row["sample_id"]]["token_ids"] == row["token_ids"], "it was lost"


def _with_advantage(stored):
    """The ids of the samples that were not cut off, of problems with different verdicts."""
    outcomes = {
        (sample["problem_id"], verdict["outcome"] == "passed") for sample, verdict in stored
    }
    mixed = {name for name, passed in outcomes if (name, not passed) in outcomes}
    kept = (sample for sample, _ in stored if sample["finish_reason"] != "length")
    return sorted(sample["sample_id"] for sample in kept if sample["problem_id"] in mixed)


def main(*parts):
    draw, failed = random.Random(0), 0
    with tempfile.TemporaryDirectory() as folder, two_nodes() as cluster:
        model = make_tiny_model(Path(folder) / "tiny")
        for number, part in enumerate(parts or PARTS):
            began, place = time.monotonic(), Path(folder) / str(number)
            kind = PartialRollouts if part.startswith("partial-") else ShortCycles
            chaos = kind(place / "killed", model)
            try:
                with Ledger(chaos.run, place / "ledger.jsonl") as ledger:
                    chaos.start(cluster.address)
                    when = chaos.kill_part(part, draw, cluster)
                    again = chaos.finish(cluster.address)
                chaos.check(ledger)
            except FAILURES:
                failed += 1
                chaos.stop()
                print(f"{part}: FAILED\n{traceback.format_exc()}{chaos.log()}", flush=True)
            else:
                how = f"run again {again} times" if again else "went on by itself"
                seconds = time.monotonic() - began
                print(f"{part} {when}: {how}, right samples and steps, {seconds:.0f} s", flush=True)
    sys.exit(failed > 0)


if __name__ == "__main__":
    with isolated():
        main(*sys.argv[1:])
