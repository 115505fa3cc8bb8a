"""RAFT on a real cluster of two nodes, killed at work, with a log of its commits kept from outside.

`Chaos` runs `halo-forge raft train` on a tiny model, in rounds and with repairs, kills a part of it
and, where the command ended, runs the same command again. `Ledger` looks at the run folder from
outside all the while and notes each sample that is committed, so that what is committed twice,
changed or lost shows.

`python -m tests.tools.chaos [RUNS]` (`make chaos`) kills each part of one run, then of RUNS others
(20) a random part at a random moment; half of those have `raft.overlap`. It exits with 1 where a
run does not end with the right set, which `tests/tools/right_set.py` works out.
`python -m tests.tools.chaos RUNS SEED FIRST` continues a stopped series at the run number FIRST.
"""

import json
import random
import subprocess
import sys
import tempfile
import time
import traceback
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import NamedTuple

import psutil
import pyarrow as pa
import pyarrow.parquet as pq
import yaml
from ray.cluster_utils import Cluster

from haloforge.model.adapter import read_info
from haloforge.schema import digest, sample_id
from tests.support.builders.tiny import make_tiny_model
from tests.support.isolation import isolated
from tests.support.ledger import Ledger, attempts, committed, manifests
from tests.support.processes import family, living, wait_until
from tests.support.runs import jsonl
from tests.tools import right_set

PROBLEMS, SAMPLES, CYCLES = 40, 10, 2
FIRST = SAMPLES // 2  # of each problem in the first round
TIMEOUT_S = 900
LATEST, LATEST_DRAWING = 0.6, 0.2
"""The share of a stage's work after which nothing is killed any more: it would be over by then.
That of engines ends when all is drawn, long before all is judged here."""

PROCESSES = {
    "engine": "ray::EngineActor",
    "verifier": "ray::VerifierActor",
    "task": "MapBatches(sample_and_verify)",
    "trainer": "ray::Trainer",
    "progress": "ray::Progress",
}
"""What the command line of a part's process has in it, of those that are found by it."""
PARTS = ("driver", "node", *PROCESSES)
FAILURES = (
    *(AssertionError, OSError, subprocess.TimeoutExpired),
    *(psutil.Error, pa.ArrowException),
)
"""What ends one run and not those that follow."""


class Kill(NamedTuple):
    """What was killed in which cycle, and what was under way: `done` of `total` samples committed,
    or of steps where it was training. A node `held` those of PROCESSES when it was removed."""

    part: str
    cycle: int
    stage: str
    done: int
    total: int
    held: tuple[str, ...] = ()


class Chaos:
    """One run in the folder `folder`, on the tiny model `model`, by the engine of this name; its
    output is `run` where that is given, or an address in object storage, `output`."""

    def __init__(self, folder, model, engine, run=None, output="", overlap=False):
        folder.mkdir(parents=True)
        self.run, self.overlap = run or folder / "run", overlap
        (folder / "by_text.py").write_text(right_set.VERIFIER)
        problems = [
            {"problem_id": f"p{n}", "prompt": f"Say {n}.", "language": right_set.LANGUAGE}
            | {"answer_start": "```python\n", "stop": ["e"]}
            for n in range(PROBLEMS)
        ]
        source = jsonl(folder / "problems.jsonl", problems)
        settings = {
            "model": str(model),
            "seed": right_set.SEED,
            "rollout": {"engine": engine, "max_tokens": 48, "max_model_len": 512}
            | {"kv_cache_gb": 0.1, "max_num_seqs": 8},
            "verify": {"verifier": f"{folder / 'by_text.py'}:ByText", "actors": 2},
            "train": {"epochs": 3, "batch_size": 4, "max_length": 512, "save_steps": 5},
            "raft": {"prompts": str(source), "cycles": CYCLES, "samples_per_prompt": SAMPLES}
            | {"adaptive": True, "attempts": 2, "overlap": overlap}
            | {**right_set.RULES, "output": output or str(self.run)},
        }
        self.config = folder / "raft.yaml"
        self.config.write_text(yaml.safe_dump(settings))
        raft = ("raft", "train", "--config", str(self.config))
        self.command = [sys.executable, "-m", "haloforge", *raft]
        self.log_file = folder / "driver.log"
        self.drivers = []

    def start(self, address):
        """The command, the same each time."""
        with self.log_file.open("ab") as log:
            driver = subprocess.Popen([*self.command, "--address", address], stdout=log, stderr=log)
        self.drivers.append(driver)
        return driver

    def expected(self):
        """The samples that there must be in the end: from the run's inputs, and from what it wrote
        down before it drew them, the later rounds and the repairs."""
        identity = json.loads((self.run / "run.json").read_text())
        identity.pop("weights", None)  # noted beside it, and no part of the id
        run_id = digest(json.dumps(identity, indent=2, sort_keys=True))
        names = [f"p{number}" for number in range(PROBLEMS)]
        wanted = set()
        for cycle in range(1, CYCLES + 1):
            folder = self.run / f"cycle_{cycle}"
            later = json.loads((folder / "rounds.json").read_text())["later"]
            drawn = [(name, index) for name in names for index in range(FIRST)]
            for each in later:
                indices = range(each["first"], each["first"] + each["samples"])
                drawn += [(name, index) for name in each["problems"] for index in indices]
            assert PROBLEMS * FIRST < len(drawn) <= PROBLEMS * SAMPLES, f"drawn in {later}"
            repairs = pq.read_table(folder / "attempt_2" / "repairs.parquet").to_pylist()
            assert repairs, "nothing was repaired"
            drawn += [(repair["problem_id"], repair["index"]) for repair in repairs]
            wanted |= {sample_id(run_id, cycle, *each) for each in drawn}
        return wanted

    def done(self, cycle, stage):
        """How many of a cycle's samples are committed, or of its steps are made, and of how many;
        (0, 0) before that has begun, and as many as there are when it has ended."""
        if stage == "sampling":
            folder = self.run / f"cycle_{cycle}"
            if not (folder / "commits").is_dir():
                return 0, 0
            total = PROBLEMS * SAMPLES * 3 // 2  # half of them fail, and are repaired
            if (folder / "trained.parquet").exists():
                return total, total
            folders = attempts(self.run, cycle)
            return sum(told["rows"] for each in folders for told in manifests(each)), total
        if (self.run / f"cycle_{cycle}_final").is_dir():
            return 1, 1
        lines = self.run / f"cycle_{cycle}_final.training" / "metrics.jsonl"
        told = lines.read_text().splitlines() if lines.is_file() else []
        return len(told), json.loads(told[-1])["num_steps"] if told else 0

    def kill(self, part, cycle, draw, cluster, within_s=8):
        """Kills `part` at a random moment of this cycle, and says what was under way: when a random
        part of its samples, or of its steps, is there, and then within `within_s` seconds, or a
        fifth of that where it trains. Commits come every ten seconds. A node is removed only while
        it holds a process of the run. Where a part has nothing to lose, nothing is killed, and all
        counts as done. With `raft.overlap` the cycle is that whose stage runs beside another."""
        driver = self.drivers[-1]
        drawing = part in ("engine", "task")  # which idle once a round is drawn
        stages = {part: ["training"] for part in ("trainer", "progress")}
        stages["driver"] = ["sampling", "training"]
        stage = draw.choice(stages.get(part, ["sampling"]))
        if self.overlap:
            cycle = 1 if stage == "training" else 2
        share = draw.uniform(0, LATEST_DRAWING if drawing else LATEST)
        before, _ = self.done(cycle, stage)  # something has to come since the last kill

        def has_come():
            done, total = self.done(cycle, stage)
            least = min(total, max(share * total, before + 1))
            return driver.poll() is not None or (total > 0 and done >= least)

        come = wait_until(has_come, TIMEOUT_S)
        assert come and driver.poll() is None, f"it did not come to {stage}:\n{self.log()}"
        time.sleep(draw.uniform(0, within_s if stage == "sampling" else within_s / 5))
        held = ()
        if part == "node":
            (node,) = cluster.worker_nodes
            wait_until(lambda: parts_on(node), 60)
            held = parts_on(node)
            if not held:
                return Kill(part, cycle, stage, 1, 1)
            cluster.remove_node(node, allow_graceful=False)
        else:
            wait_until(lambda: self._pids("task" if drawing else part), 60)
            found = self._pids(part)
            if drawing and not self._pids("task"):  # all is drawn, and only judged any more
                return Kill(part, cycle, stage, 1, 1)
            assert found, f"no {part} to kill"
            psutil.Process(draw.choice(found)).kill()
        done, total = self.done(cycle, stage)
        if part == "node":
            cluster.add_node(num_cpus=2)
        return Kill(part, cycle, stage, done, total, held)

    def _pids(self, part):
        return [self.drivers[-1].pid] if part == "driver" else processes(PROCESSES[part])

    def finish(self, address):
        """Waits for the command and runs it again until it succeeds; how often it was run again."""
        again = 0
        while self.drivers[-1].wait(TIMEOUT_S) != 0:
            again += 1
            assert again <= 3, f"it does not come to an end:\n{self.log()}"
            self.start(address)
        return again

    def check(self, ledger):
        """The run has the right set: each sample once and as it was first seen, each cycle trained
        on exactly those that it must and as they are committed, drawn by the one policy that its
        adapter names, and each cycle's adapter and steps."""
        assert ledger.faults == [], f"commits: {ledger.faults}"
        other = ledger.seen.keys() ^ self.expected()
        assert not other, f"there and should not be, or the other way round: {sorted(other)}"
        assert set(ledger.lines().values()) == {1}, "a sample was committed again"
        samplers = set()
        for cycle in range(1, CYCLES + 1):
            stored = [json.loads(text) for _, rows in committed(self.run, cycle) for text in rows]
            trained = pq.read_table(self.run / f"cycle_{cycle}" / "trained.parquet").to_pylist()
            faults = right_set.faults(stored, trained)
            assert faults == [], f"cycle {cycle}: {faults}"
            assert len(trained) > 20, f"cycle {cycle}: only {len(trained)} are good enough"
            adapter = self.run / f"cycle_{cycle}_final"
            assert (adapter / "adapter_model.safetensors").is_file(), f"no {adapter}"
            drew = {sample["policy"] for sample, _ in stored}
            assert drew == {read_info(adapter).training["sampled_by"]}, f"cycle {cycle}: by {drew}"
            samplers |= drew
            steps = [json.loads(line)["step"] for line in (adapter / "metrics.jsonl").open()]
            assert steps == list(range(1, len(steps) + 1)), f"cycle {cycle}: steps {steps}"
        assert len(samplers) == CYCLES - self.overlap, f"sampled by {samplers}"
        statistics = json.loads((self.run / "raft_statistics.json").read_text())
        cycles = [entry["cycle"] for entry in statistics]
        assert cycles == list(range(1, CYCLES + 1)), f"statistics of cycles {cycles}"

    def stop(self):
        """Ends the command, where a check has failed."""
        for driver in self.drivers:
            driver.kill()
            driver.wait()

    def log(self):
        """What the user would have seen."""
        return self.log_file.read_text()


def processes(title):
    """The living processes of this one's family with `title` in their command line."""
    return [pid for pid, line in _command_lines(psutil.Process().pid) if title in line]


def parts_on(node):
    """Which of PROCESSES are at work on this node of a Cluster: its raylet starts them, so that
    they are of its family. What Ray keeps there for itself, and idle workers, are none of them."""
    (raylet,) = node.all_processes["raylet"]
    lines = [line for _, line in _command_lines(raylet.process.pid)]
    return tuple(part for part, title in PROCESSES.items() if any(title in line for line in lines))


def _command_lines(pid):
    """Of each living process of this one's family."""
    for process in living(family(pid)):
        with suppress(psutil.NoSuchProcess):  # it ended meanwhile
            yield process.pid, " ".join(process.cmdline())


@contextmanager
def two_nodes():
    """A head and another node, of two CPUs each."""
    made = Cluster(initialize_head=True, head_node_args={"num_cpus": 2})
    try:
        made.add_node(num_cpus=2)
        yield made
    finally:
        made.shutdown()


def kill_each(place, model, cluster, draw):
    """One run that loses every part, one after the other."""
    chaos = Chaos(place / "chaos", model, "transformers")
    with ExitStack() as last, Ledger(chaos.run, place / "ledger.jsonl") as ledger:
        last.callback(chaos.stop)  # where a check fails
        chaos.start(cluster.address)
        for part, cycle in (
            # What draws first: it ends long before all is judged.
            *(("engine", 1), ("verifier", 1), ("trainer", 1)),
            *(("task", 2), ("node", 2), ("driver", 2)),
        ):
            kill = chaos.kill(part, cycle, draw, cluster, within_s=4)
            assert kill.done < kill.total, f"it was not at work: {kill}"
        again = chaos.finish(cluster.address)
    assert again >= 1, "a driver that is killed does not go on by itself"
    chaos.check(ledger)
    print(f"one run that lost every part: run again {again} times, right set", flush=True)


def main(runs=20, seed=0, first=0):
    """The runs, one after the other, half of them on vLLM; a line for each. One in which the moment
    came when the work was over, or when there was nothing to kill, is drawn again, and not
    counted."""
    draw = random.Random(seed + 1000 * first)
    number = skipped = max(0, first - 1)
    failed = 0
    whole = True
    with tempfile.TemporaryDirectory() as folder, two_nodes() as cluster:
        model = make_tiny_model(Path(folder) / "tiny")
        try:
            if not first:
                kill_each(Path(folder) / "each", model, cluster, random.Random(seed))
        except FAILURES:
            whole = False
            log = (Path(folder) / "each" / "chaos" / "driver.log").read_text()
            print(
                f"one run that lost every part: FAILED\n{traceback.format_exc()}{log}", flush=True
            )
            if not cluster.worker_nodes:
                cluster.add_node(num_cpus=2)
        while number < runs:
            engine, overlap = ("vllm", "transformers")[number % 2], number % 4 < 2
            part, cycle = draw.choice(PARTS), draw.randint(1, CYCLES)
            began = time.monotonic()
            place = Path(tempfile.mkdtemp(dir=folder))
            chaos = Chaos(place / "killed", model, engine, overlap=overlap)
            told = f"run {number + 1}: {engine}{' with overlap' * overlap}, {part}"
            try:
                with Ledger(chaos.run, place / "ledger.jsonl") as ledger:
                    chaos.start(cluster.address)
                    found = chaos.kill(part, cycle, draw, cluster)
                    again = chaos.finish(cluster.address)
                chaos.check(ledger)
            except FAILURES as error:
                failed += 1
                chaos.stop()
                reason = f"{type(error).__name__}: {error}\n{traceback.format_exc()}"
                print(f"{told}: FAILED: {reason}{chaos.log()}", flush=True)
                if not cluster.worker_nodes:
                    cluster.add_node(num_cpus=2)
            else:
                seconds = time.monotonic() - began
                at = f"in cycle {found.cycle} at {found.done} of {found.total} {found.stage}"
                at += f" with {' and '.join(found.held)} on it" if found.held else ""
                how = f"run again {again} times" if again else "went on by itself"
                late = "" if found.done < found.total else "; nothing was at work, another is drawn"
                print(f"{told} {at}: {how}, right set, {seconds:.0f} s{late}", flush=True)
                if late:
                    continue
            number += 1
    print(f"{runs - skipped - failed} of {runs - skipped} ended with the right set")
    sys.exit(not whole or failed > 0)


if __name__ == "__main__":
    with isolated():
        main(*map(int, sys.argv[1:]))
