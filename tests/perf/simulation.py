"""RAFT's loop with a million samples, by simulation: what bounds it, and what its memory does.

Two parts are replaced, and named as what they are: `ReplayEngine` gives recorded completions after
the time that a GPU's engine would take for so many tokens, and `DelayVerifier` gives recorded
verdicts after the time that the slowest of a group took. Both are asynchronous, hundreds of slots
in a few actors.
All between is the real thing: Ray Data, its tasks, batches, shards, commits, selection. Nothing is
trained.

    python -m tests.perf.simulation record RUN    # of a real run's folder of samples, once
    python -m tests.perf.simulation slots         # throughput over slots
    python -m tests.perf.simulation samples       # memory and seconds from 10,000 to 1,000,000
    python -m tests.perf.simulation engines       # throughput over engines, each with its task
    python -m tests.perf.simulation pressure      # verifiers with a hundredth of the engines' slots
    python -m tests.perf.simulation committing    # the driver alone, where the tasks do the rest
    python -m tests.perf.simulation nodes 16      # how busy 16 nodes of 8 GPUs are
    python -m tests.perf.simulation nodes 16 1e6  # the same in a cycle of so many samples

Each prints a table.

`nodes` takes what `halo-forge plan` chooses for a 7B model on nodes of 8 GPUs of 80 GB and 96 CPUs,
and simulates a small part of it: engines, verifiers and the length of a pass have the same
proportions and the same speed, so that the start of a pass and waiting for its last answers cost
what they cost there. Where the nodes have several teams, the part has two. It assumes that
- an engine writes as many tokens/s as its data sheet says (`haloforge/plan/datasheet.py`);
- answers have 400 tokens on average, with the spread of the recorded ones;
- a core judges five C++ programs a second, one after the other of a group;
- verifiers are there from the beginning, as they are from the second pass on;
- the driver keeps up with all nodes, though it has only a small part of their samples here.
"""

import asyncio
import itertools
import json
import os
import resource
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path
from types import SimpleNamespace

import psutil
import pyarrow as pa
import pyarrow.parquet as pq
import ray
import ray.data

from haloforge.config import load_settings
from haloforge.plan.fit import plan
from haloforge.raft.select import select
from haloforge.rollout.engine import Prompt
from haloforge.rollout.settings import Sampling
from haloforge.runtime.sampling import dataset, engine_source
from haloforge.runtime.sampling.engine_source import generate_and_judge
from haloforge.runtime.sampling.source import SamplingJob
from haloforge.schema import SAMPLE_SCHEMA, VERDICT_SCHEMA, Problem, digest
from haloforge.store.shards import read_judged
from haloforge.system.placement import Fleet
from haloforge.verify.workers.actor import Batch
from haloforge.verify.workers.queue import Result, Work
from tests.support.fakes.session import FakeSession
from tests.support.fakes.sleeping_engine import SleepingEngine
from tests.support.isolation import isolated

RECORDED = Path(__file__).with_name("recorded.parquet")
_TOKENS_PER_S = 50.0
"""Of one sequence among many, as an engine on a GPU writes them."""
_PROBLEMS = 1000
_ENGINES = _VERIFIERS = 2
_ANSWER_TOKENS, _PROGRAMS_PER_S = 400, 5.0
_RUNNING = 480  # answers that the small part of the nodes writes at once


class ReplayEngine(SleepingEngine):
    """Stands for an engine: the next recorded completion, after as long as its tokens take, which
    is `slowness` times as long as recorded ones take at 50 tokens/s."""

    def __init__(self, capacity=10_000, slowness=1.0):
        super().__init__()
        rows = pq.read_table(RECORDED).to_pylist()
        self._rows = itertools.cycle(rows)
        self.capacity, self._slowness = capacity, slowness
        self._running = asyncio.Semaphore(capacity)

    async def generate(self, prompt, sampling, policy):
        row = next(self._rows)
        seconds = row["num_tokens"] / _TOKENS_PER_S * self._slowness
        self._in_flight += 1
        async with self._running:
            await asyncio.sleep(seconds)
        self._in_flight -= 1
        self._finished += 1
        self._request_s += seconds
        told = ("completion", "num_tokens", "finish_reason")
        return {**{name: row[name] for name in told}, "logprob_sum": None, "policy": policy.digest}

    async def ready(self): ...


class DelayVerifier:
    """Stands for verifiers: a completion's recorded verdict, after as long as it took. With `cores`
    each group takes one of them, for as long as its answers take one after the other."""

    def __init__(self, cores=None):
        self._cores = cores and asyncio.Semaphore(cores)
        rows = pq.read_table(RECORDED).to_pylist()
        self._verdicts = {row["completion"]: json.loads(row["verdict"]) for row in rows}
        self._actor, self._busy_s = ray.get_runtime_context().get_actor_id(), 0.0

    async def prepare(self, assignment, problems): ...

    async def verify(self, assignment, jobs):
        verdicts = [self._verdict(job.sample) for job in jobs]
        if self._cores is None:
            seconds = max(each["compile_ms"] + each["run_ms"] for each in verdicts) / 1000
            await asyncio.sleep(seconds)
        else:
            seconds = len(verdicts) / _PROGRAMS_PER_S
            async with self._cores:
                await asyncio.sleep(seconds)
        self._busy_s += seconds
        work = Work(self._actor, os.getpid(), self._busy_s, 0)
        return Batch([*map(Result, verdicts)], seconds, work)

    def _verdict(self, sample):
        names = {name: sample[name] for name in ("sample_id", "problem_id")}
        program = {"program_hash": digest(sample["problem_id"], sample["completion"])}
        return {**self._verdicts[sample["completion"]], **names, **program, "trivial": False}


def record(run):
    """Keeps completions, tokens and verdicts of a real run for `ReplayEngine` and its like."""
    rows = [
        {name: row.sample[name] for name in ("completion", "num_tokens", "finish_reason")}
        | {"verdict": json.dumps(row.verdict)}
        for row in itertools.islice(read_judged(run), 500)
    ]
    pq.write_table(pa.Table.from_pylist(rows), RECORDED, compression="zstd")
    print(f"{len(rows)} samples of {run} kept in {RECORDED.name}")


def delay_verifiers(slots, cores=None):
    """Starts `DelayVerifier` actors, which together hold so many batches."""
    dataset.IN_FLIGHT = max(1, slots // _VERIFIERS)
    verifier = ray.remote(DelayVerifier).options(num_cpus=0, max_concurrency=10_000)
    actors = [verifier.remote(cores and max(1, cores // _VERIFIERS)) for _ in range(_VERIFIERS)]
    ray.get([actor.prepare.remote(None, None) for actor in actors])
    return actors


def simulate(
    samples, slots, verifying, engines=_ENGINES, parts=1, running=None, slowness=1.0, cores=None
):
    """One cycle of so many samples, `slots` of them under way in engines and `verifying` groups in
    verifiers, in so many teams (`parts`): samples/s of sampling, judging and committing together,
    seconds of selection, and the driver's memory in MiB, at its most while samples flow and before.
    Of the answers under way each engine writes `running` at once."""
    from tests.support.fakes.sleeping_engine import pool_of

    settings = load_settings(None, {"raft.keep_top_percent": 0.5})
    dataset._TEAM_ENGINES = engines // parts
    ray.init("local", include_dashboard=False, log_to_driver=False, num_cpus=2)
    ray.data.DataContext.get_current().enable_progress_bars = False
    ray.data.DataContext.get_current().print_on_execution_start = False
    engine = ray.remote(ReplayEngine).options(num_cpus=0, max_concurrency=10_000)
    told = {"slowness": slowness} | ({"capacity": running} if running else {})
    actors = [engine.remote(**told) for _ in range(engines)]
    pool = pool_of(actors, max(1, int(slots / engines / 1.5)))
    problems = [Problem(problem_id=f"p{n}", prompt="?", language="cpp") for n in range(_PROBLEMS)]
    session = FakeSession(
        settings=settings,
        engines=lambda _: pool,
    )
    verifiers = delay_verifiers(verifying, cores)
    session.verifiers.start = lambda count: verifiers
    engine_source._prompts = lambda *_: [Prompt([1])] * len(problems)
    shape = Sampling(temperature=0.7, top_p=1.0, max_tokens=256, stop_at_fence=True)
    samples -= samples % len(problems)
    driver = psutil.Process()
    with tempfile.TemporaryDirectory() as folder, _Peak(driver) as peak:
        run = Path(folder)
        before, began = driver.memory_info().rss, time.monotonic()
        worked = sum(driver.cpu_times()[:2])
        generate_and_judge(
            session,
            SamplingJob(
                pool.policy,
                problems,
                samples // len(problems),
                shape,
                "simulated",
                1,
                run / "cycle_1",
                "simulated",
            ),
        )
        seconds = time.monotonic() - began
        worked = sum(driver.cpu_times()[:2]) - worked
        written = sum(each["request_s"] for each in ray.get([a.facts.remote() for a in actors]))
        began = time.monotonic()
        task = ray.remote(num_cpus=0)(_select)
        kept, selecting_mb = ray.get(task.remote(run, problems, settings))
        selected = time.monotonic() - began
    ray.shutdown()
    return {
        "samples": samples,
        "slots": slots,
        "verifying": verifying,
        "engines": engines,
        "teams": parts,
        "samples/s": round(samples / seconds, 1),
        "seconds": round(seconds, 1),
        "engines busy": running and round(written / seconds / running / engines, 3),
        "driver CPU s/1,000": round(1000 * worked / samples, 3),
        "selection s": round(selected, 1),
        "selection MiB": selecting_mb,
        "kept": kept,
        "driver MiB before": before >> 20,
        "driver MiB at most": peak.bytes >> 20,
    }


def committing(samples=40 * 4096, tokens=_ANSWER_TOKENS):
    """The driver's seconds of CPU for 1,000 samples with their tokens, as tasks hand them
    on: counted, reported and committed. Receiving them is no part of it."""
    from tests.support.fakes.sleeping_engine import pool_of

    rows = list(itertools.islice(itertools.cycle(pq.read_table(RECORDED).to_pylist()), 4096))
    drawn = {"token_ids": [17_000] * tokens, "logprobs": [-0.25] * tokens, "num_tokens": tokens}
    drawn |= {"cycle": 1, "finish_reason": "stop", "policy": "none", "sampling": "{}"}
    texts = [{"completion": row["completion"], **drawn} for row in rows]
    verdicts = pa.Table.from_pylist(
        [json.loads(row["verdict"]) for row in rows], schema=VERDICT_SCHEMA
    )
    table = pa.Table.from_pylist(texts, schema=SAMPLE_SCHEMA)
    making = 0.0

    def blocks(asked):
        nonlocal making
        for begin in range(0, samples, 4096):
            began = time.process_time()
            ids = [asked.requests.sample(number) for number in range(begin, begin + 4096)]
            columns = {name: pa.array([each[name] for each in ids]) for name in ids[0]}
            part, found = table, verdicts
            for name, column in columns.items():
                place = SAMPLE_SCHEMA.get_field_index(name)
                part = part.set_column(place, name, column.cast(SAMPLE_SCHEMA.field(name).type))
            for name in ("sample_id", "problem_id"):
                place = VERDICT_SCHEMA.get_field_index(name)
                found = found.set_column(place, name, columns[name])
            block = dataset.Block(part, found.to_pylist(), [])
            making += time.process_time() - began
            yield block

    problems = [Problem(problem_id=f"p{n}", prompt="?", language="cpp") for n in range(4096)]
    engine_source._prompts = lambda *_: [Prompt([1])] * len(problems)
    dataset.SamplingPass.blocks = blocks
    dataset._MIN_PASS_REQUESTS = samples
    engine_source.EngineWatch.check = lambda watch: None
    session = FakeSession(
        settings=load_settings(None, {}),
        fleet=Fleet(1, 1, 0.1),
        engines=lambda _: pool_of([None]),
    )
    session.verifiers.start = lambda count: []
    shape = Sampling(temperature=0.7, top_p=1.0, max_tokens=tokens, stop_at_fence=True)
    with tempfile.TemporaryDirectory() as folder:
        began = time.process_time()
        generate_and_judge(
            session,
            SamplingJob(
                SimpleNamespace(probe=None),
                problems,
                samples // len(problems),
                shape,
                "simulated",
                1,
                Path(folder),
                "simulated",
            ),
        )
        worked = time.process_time() - began - making
    return {"samples": samples, "driver CPU s/1,000": round(1000 * worked / samples, 3)}


def nodes(number, cycle=None):
    """A part of so many nodes, for a `cycle` of so many samples on all of them, or for one pass."""
    given = {"nodes": number, "gpus_per_node": 8, "cpus_per_node": 96, "node_memory_gb": 1000}
    given |= {"answer_tokens": _ANSWER_TOKENS}
    chosen = {f"plan.{name}": value for name, value in given.items()}
    found = plan(load_settings(None, chosen | {"model": "Qwen/Qwen2.5-Coder-7B-Instruct"}))
    at_once = min(found.memory.max_num_seqs, int(found.memory.kv_sequences))
    part = _RUNNING / at_once / found.placement.engines
    slots = int(1.5 * found.memory.max_num_seqs * found.placement.engines * part)
    recorded = float(pq.read_table(RECORDED)["num_tokens"].to_numpy().mean())
    slowness = _ANSWER_TOKENS / recorded * _TOKENS_PER_S / (found.rates.engine / at_once)
    engines = 4
    parts = 1 if found.placement.engines <= dataset._TEAM_ENGINES else 2
    dataset._BLOCKS_PER_S *= engines / found.placement.engines  # Blocks are as rare as there.
    dataset._MIN_PASS_REQUESTS = 1
    cores = max(1, round(found.fleet.max_actors * part))
    samples = int(round(cycle * part, -3)) if cycle else dataset._WINDOWS_PER_PASS * slots
    options = {"running": _RUNNING // engines, "slowness": slowness, "cores": cores}
    told = simulate(samples, slots, 8 * cores, engines, parts, **options)
    rate = found.rates.engine * found.placement.engines / _ANSWER_TOKENS * told["engines busy"]
    whole = {"samples of all nodes": round(told["samples"] / part), "samples/s there": round(rate)}
    return {"nodes": number, **told, **whole}


def _select(run, problems, settings):
    found = select(run, 1, problems, settings.raft, settings.verify, 0)
    return found.kept, resource.getrusage(resource.RUSAGE_SELF).ru_maxrss >> 10


class _Peak:
    """The most memory that a process holds while the block runs."""

    def __init__(self, process):
        self._process, self.bytes = process, 0
        self._ended = threading.Event()
        self._thread = threading.Thread(target=self._watch, daemon=True)

    def __enter__(self):
        self._thread.start()
        return self

    def __exit__(self, *_):
        self._ended.set()
        self._thread.join()

    def _watch(self):
        while not self._ended.wait(0.5):
            self.bytes = max(self.bytes, self._process.memory_info().rss)


def table(rows):
    """Each simulation in a process of its own, and what it came to."""
    for number, row in enumerate(rows):
        command = [sys.executable, "-m", "tests.perf.simulation", "one", *map(str, row)]
        done = subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True)
        found = json.loads(done.stdout.splitlines()[-1])
        if not number:
            print("\t".join(found), flush=True)
        print("\t".join(map(str, found.values())), flush=True)


def main(*arguments):
    match arguments:
        case ["record", run]:
            record(Path(run))
        case ["one", *numbers]:
            print(json.dumps(simulate(*map(int, numbers))))
        case ["slots"]:
            table([(20 * slots, slots, slots) for slots in (256, 512, 1024, 2048, 4096)])
        case ["samples"]:
            table([(samples, 2048, 2048) for samples in (10_000, 100_000, 1_000_000)])
        case ["engines"]:
            table([(40_000, 2048, 2048, engines) for engines in (2, 8, 32)])
        case ["committing"]:
            print(committing())
        case ["nodes", number, *cycle]:
            for name, value in nodes(int(number), *map(float, cycle)).items():
                print(f"{name}\t{value}")
        case ["pressure"]:
            table([(samples, 2048, 20) for samples in (2_000, 20_000)])
        case _:
            print(__doc__, os.linesep)
            sys.exit(2)


if __name__ == "__main__":
    with isolated():
        main(*sys.argv[1:])
