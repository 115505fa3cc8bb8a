"""A run of RAFT with stand-ins for sampling, training and scoring."""

import json
from itertools import product
from pathlib import Path
from threading import current_thread, main_thread
from typing import NamedTuple

import pytest

from haloforge.benchmark.results import RESULTS
from haloforge.config import load_settings
from haloforge.errors import InfraError
from haloforge.model.adapter import AdapterInfo, finish_training
from haloforge.model.policy import resolve_policy
from haloforge.raft import cycle as loop
from haloforge.raft import held_out, phases, rollouts
from haloforge.raft.held_out import HeldOutEvaluator
from haloforge.raft.schedule import CycleSchedule
from haloforge.store.layout import METRICS, STATISTICS
from haloforge.store.run import write_atomic
from haloforge.store.shards import committed_keys
from tests.support.builders.raft_runs import Row, problem, write_samples
from tests.support.builders.results import passing
from tests.support.fakes.session import FakeSession

PROBLEMS = ("p0", "p1")
SAMPLES = 4  # of each, every other of which passes
ADAPTERS = [f"cycle_{cycle}_final" for cycle in range(1, 6)]
FIVE_RATES = pytest.approx([5e-5 * 0.85**before for before in range(5)])
TRAINED = {"dropped_rows": 0, "steps": 3, "loss_first": 0.9, "loss_last": 0.4}
TRAINED |= {"trained_tokens": 90, "seconds": 7.5, "restarts": 0}


class Training(NamedTuple):
    """What one training was asked to do; `policy` is the digest of what it began from."""

    cycle: int
    policy: str
    rate: float
    answers: list[str]
    batches: list[int | None]
    optimizer: Path | None


class Run:
    """A run of RAFT in `folder`, with what its heavy parts were asked for.

    `scores` are how many of ten held-out samples the start and each cycle pass; lists for several
    problems.
    """

    def __init__(self, folder, scores, problems=PROBLEMS):
        self.output, self._scores = folder / "run", scores
        self._problems, base = folder / "problems.jsonl", folder / "base"
        rows = [problem(name).model_dump_json(exclude_defaults=True) for name in problems]
        self._problems.write_text("\n".join(rows))
        base.mkdir()
        (base / "config.json").write_text("{}")
        self.start = resolve_policy(str(base))
        self.dies_in = self.benchmark_dies_in = None  # the cycle whose training or scoring does
        self.dies_after = 10**9  # samples of a cycle
        self.meets = {}  # by cycle: its training and the sampling ahead wait for each other
        self.hangs = False  # the sampling ahead, once it dies
        self.reward = lambda name, index: float(index % 2)
        self.logprob_sum = lambda cycle: None  # of a sample, which has ten tokens
        self.asked = []  # cycles to sample, with the policy's digest
        self.drawn = []  # those of them whose samples were not there yet
        self.trained = []
        self.scored = []  # folders, with the policy's digest
        self.records_when_scored = []

    def go(self, *assignments, **raft):
        """Runs it, or goes on with it, to its end."""
        flags = {"prompts": str(self._problems), "samples_per_prompt": SAMPLES, **raft}
        flags |= {"keep_top_percent": 1.0}
        if flags.get("eval_prompts"):  # their lengths are checked, although the scores are given
            flags["eval_prompts"] = str(self._problems)
        named = {f"raft.{key}": flags[key] for key in flags}
        session = FakeSession(load_settings(None, named, assignments))
        with session.report.open():
            return loop.raft(session, self.start, self.output)

    @property
    def adapters(self):
        return sorted(path.name for path in self.output.glob("cycle_*_final*"))

    @property
    def records(self):
        path = self.output / STATISTICS
        return list(json.loads(path.read_text())) if path.exists() else []

    @property
    def best(self):
        link = self.output / held_out.BEST
        return link.resolve(strict=True).name if link.is_symlink() else None

    def digest_after(self, cycle):
        """Of the policy that the next cycle begins from."""
        return resolve_policy(str(self.output / f"cycle_{cycle}_final")).digest

    def generate_and_judge(self, session, draw):
        """Commits the samples that are not there yet, but `dies_after` so many."""
        cycle, policy = draw.cycle, draw.policy.digest
        self.asked.append((cycle, policy))
        there = set(committed_keys(draw.folder))
        names = [each.problem_id for each in draw.problems]
        names = [name for name in names if draw.only is None or name in draw.only]
        indices = range(draw.first, draw.first + draw.samples)
        left = [each for each in product(names, indices) if each not in there]
        if not left:
            return
        self.drawn.append(cycle)
        ahead = current_thread() is not main_thread()
        stops = self.dies_after - len(there) < len(left) and (ahead or not self.meets)
        left = left[: self.dies_after - len(there)] if stops else left
        rows = [Row(name, n, self.reward(name, n), policy=policy) for name, n in left]
        rows = [row._replace(logprob_sum=self.logprob_sum(cycle)) for row in rows]
        # A large cycle gets a few large shards, since many small ones are slow to write and read.
        write_samples(draw.folder, cycle, rows, commit=max(7, len(rows) // 3))
        if ahead and cycle - 1 in self.meets:
            self.meets[cycle - 1].wait(10)
        if stops and self.hangs:
            draw.stop.wait()
        if stops:
            raise InfraError("a node died")

    def train_policy(self, session, update):
        """Leaves an adapter's folder without weights."""
        policy, rows, target = update.policy, update.rows, update.target
        cycle, base = update.cycle, policy.base
        if cycle in self.meets:
            self.meets[cycle].wait(10)
        if cycle == self.dies_in:
            raise InfraError("the workers died")
        answers = [row.messages[-1]["content"] for row in rows]
        before, after = update.optimizer or (None, None)
        how = update.settings.learning_rate, answers, [row.batch for row in rows], before
        self.trained.append(Training(cycle, policy.digest, *how))
        if after:
            after.mkdir(exist_ok=True)
        work = target.with_name(f"{target.name}.training")
        work.mkdir()
        (work / "adapter_config.json").write_text(json.dumps({"r": cycle}))
        (work / METRICS).write_text(json.dumps({"step": 1, "loss": 1 / cycle}) + "\n")
        fields = {"base": base.name, "base_public_id": base.public_id, "base_digest": base.digest}
        training = {"rows": len(rows), **TRAINED, **update.facts}
        info = AdapterInfo(
            **fields, stage="raft", parent=policy.digest, chat_template="", training=training
        )
        finish_training(work, target, base, info, "A card.\n")

    def benchmark(self, session, policy, output, settings, on_card, compared_with):
        """What the scores say of the cycle whose folder this is in."""
        if output.parent.name == f"cycle_{self.benchmark_dies_in}":
            raise InfraError("an engine died")
        name = str(output.relative_to(self.output))
        self.scored.append((name, policy.digest))
        self.records_when_scored.append(len(self.records))
        cycle = 0 if name == "start_eval" else int(name.split("/")[0].removeprefix("cycle_"))
        score = self._scores[cycle]
        result = passing(score if isinstance(score, list) else [score], 10)
        write_atomic(output / RESULTS, result.model_dump_json())
        return result


def beginning(tmp_path, monkeypatch):
    """Makes a run with these scores. Selection is a task of Ray's else; here it is a call."""
    monkeypatch.setenv("HALOFORGE_CACHE", str(tmp_path / "cache"))
    monkeypatch.setattr(CycleSchedule, "selects_in_driver", True)
    monkeypatch.setattr("haloforge.runtime.session.alive_nodes", list)

    def begin(*scores, **given):
        run = Run(tmp_path, scores, **given)
        monkeypatch.setattr(rollouts, "generate_and_judge", run.generate_and_judge)
        monkeypatch.setattr(phases, "train_policy", run.train_policy)
        monkeypatch.setattr(held_out, "benchmark", run.benchmark)
        return run

    return begin


def said(capsys):
    return " ".join(capsys.readouterr().err.split())


def watched(run, results, monkeypatch, **raft):
    """What watches a run whose start and cycles have these results, and where it keeps each."""
    folders, left = [], iter(results)

    def benchmark(session, policy, output, settings, on_card, compared_with):
        assert not on_card
        folders.append(output)
        return next(left)

    monkeypatch.setattr(held_out, "benchmark", benchmark)
    flags = {"raft.eval_prompts": "x.jsonl"} | {f"raft.{name}": each for name, each in raft.items()}
    session = FakeSession(
        settings=load_settings(None, flags),
    )
    return HeldOutEvaluator(session, run), folders
