"""Measures episodes.

python -m tests.perf.episodes command PROJECT   a command in a workspace, and without a sandbox
python -m tests.perf.episodes stragglers        64 episodes with slow commands, and in lockstep
python -m tests.perf.episodes logprobs RUN      the trainer against the engine, in a pipeline's run
python -m tests.perf.episodes parser SUBMISSION the commands that are read from recorded replies
python -m tests.perf.episodes replay TASKS SUBMISSION RUN

`replay` serves the recorded replies of mini-swe-agent to `benchmark run`, and compares exit
statuses and verdicts with those from Docker. SUBMISSION has SWE-bench's `trajs/` and `logs/`.
"""

import json
import math
import re
import statistics
import subprocess
import sys
import tempfile
import time
from collections import Counter
from functools import partial
from itertools import pairwise
from pathlib import Path

import pyarrow.parquet as pq

from haloforge.benchmark.measure import benchmark
from haloforge.config import load_settings
from haloforge.episodes.commands import command_blocks
from haloforge.episodes.environment import FormatError
from haloforge.episodes.shell import LANGUAGES, SUBMIT, chosen_command
from haloforge.files.jsonl import read_jsonl
from haloforge.model.policy import resolve_policy
from haloforge.runtime.session import Session
from haloforge.store.shards import read_judged, sample_shards
from haloforge.train.record import SampledRow
from tests.support.boxes import HELD, sandbox
from tests.support.episodes import bash, episode_of, make_agent_model
from tests.support.fakes.scripted_llm import ScriptedLLM
from tests.support.runs import jsonl

EPISODES, TURNS = 64, 15
SLOW = f"""
import random, threading
SLOW = set(random.Random(0).sample(range({EPISODES * TURNS}), {EPISODES * TURNS // 10}))
ALL = threading.Barrier({EPISODES})

class Independent:
    def reset(self, problem, sandbox):
        self.workspace, self.number = sandbox.workspace({{}}), int(problem.prompt) * {TURNS} - 1
    def step(self, reply):
        self.number += 1
        assert self.workspace.run("sleep 5" if self.number in SLOW else "ls").clean
        return "ok"
    def close(self):
        return ""

class Lockstep(Independent):
    def step(self, reply):
        return super().step(reply) + " " * ALL.wait()
"""


def seconds(call):
    began = time.perf_counter()
    call()
    return time.perf_counter() - began


def command(project):
    row = {"prompt": "Look.", "judge": "patch", "project": project, "test_command": "pytest"}
    for tier in HELD:
        with episode_of(row, sandbox(tier), max_turns=999) as episode:
            for text in ("ls", "grep -rn --include='*.py' 'def simplify' ."):
                assert episode.run(text).startswith("Exit status: 0")
                plain = partial(
                    subprocess.run, ["bash", "-c", text], cwd=project, capture_output=True
                )
                pairs = [(seconds(partial(episode.run, text)), seconds(plain)) for _ in range(30)]
                ours, host = (
                    round(1000 * statistics.median(s), 1) for s in zip(*pairs, strict=True)
                )
                print(json.dumps({"tier": tier, "command": text, "ms": ours, "host_ms": host}))


def stragglers():
    with tempfile.TemporaryDirectory() as made:
        (folder := Path(made)).joinpath("slow.py").write_text(SLOW)
        rows = jsonl(folder / "rows.jsonl", [{"prompt": str(n)} for n in range(EPISODES)])
        flags = {
            "rollout": {"max_turns": TURNS, "max_tokens": 4, "episodes_per_verifier": EPISODES},
            "benchmark": {"prompts": str(rows), "samples": 1},
            "verify.actors": 1,
        }
        taken = {}
        with Session(load_settings(None, flags)) as session:
            session.engines.load(policy := session.policy(str(make_agent_model(folder / "model"))))
            for name in ("Independent", "Lockstep"):
                session.use_settings(
                    load_settings(None, flags, [f"rollout.environment={folder}/slow.py:{name}"])
                )
                result = benchmark(session, policy, folder / name)
                assert result.episodes.end_reasons == {"max_turns": EPISODES}
                taken[name] = result.throughput.seconds
    print(json.dumps(taken | {"ratio": taken["Lockstep"] / taken["Independent"]}))


def logprobs(run):
    import torch

    from haloforge.train.examples import encode_rows
    from haloforge.train.loss import token_logprobs
    from haloforge.train.model import load_policy

    settings = load_settings(Path(run, "raft/config.yaml"), {"train.dtype": "fp32"})
    policy = resolve_policy(f"{run}/sft/final_model")
    rows = [
        SampledRow(row["token_ids"], row["prompt_ids"], row["logprobs"], sampled=row["loss_mask"])
        for row in pq.read_table(sample_shards(Path(run, "raft/cycle_1"))).to_pylist()
        if row["num_turns"] >= 3
    ]
    examples, _ = encode_rows(rows, policy.base.path, settings.train.max_length)
    model, errors = load_policy(policy.base.path, policy.adapter, settings.train).eval(), []
    for number in range(len(rows)):
        with torch.no_grad():
            own = token_logprobs(model, examples, [[number]], settings.raft.temperature)
        errors += abs(own.numpy() - examples.logprobs(number)).tolist()
    assert not any(map(math.isnan, errors))
    print(json.dumps({"episodes": len(rows), "tokens": len(errors), "max_error": max(errors)}))


def recorded_steps(file):
    """Each reply whose command ran, with its exit status and its output. The one that submits the
    changes is left out."""
    steps = []
    for reply, seen in pairwise(t["content"] for t in json.loads(file.read_text())["messages"]):
        if status := status_in(seen):
            steps.append((reply.replace("/testbed", "."), status, seen))
    return steps


def status_in(observation):
    """The exit status in an observation of mini-swe-agent or of ours, if its command ran."""
    if observation.startswith(("The last command", "The command was stopped")):
        return "stopped"
    found = re.match(r"(?:<returncode>|Exit status: )(-?\d+)", observation)
    return found and found[1]


def parser(submission):
    """mini-swe-agent ran the only match of its pattern, and rejected replies with more or fewer."""
    counts = Counter()
    for file in sorted(Path(submission).glob("trajs/*/*.traj.json")):
        turns = json.loads(file.read_text())["messages"]
        counts.update(episodes=1)
        for reply in (turn["content"] for turn in turns if turn["role"] == "assistant"):
            theirs = [each.strip() for each in re.findall(r"```bash\s*\n(.*?)\n```", reply, re.S)]
            try:
                ours = chosen_command(command_blocks(reply, LANGUAGES)).strip()
            except (FormatError, IndexError):
                ours = None
            if len(theirs) != 1:
                result = "rejected by both" if ours is None else "run only here"
            elif ours == theirs[0]:
                result = "same command"
            else:
                result = "longer here" if ours and ours.startswith(theirs[0]) else "lost"
            counts[result] += 1
            if result == "lost":
                print(file.name, repr(reply[-300:]), repr(ours))
    print(json.dumps(counts))


def replay(tasks, submission, run):
    files = {file.parent.name: file for file in Path(submission).glob("trajs/*/*.traj.json")}
    rows = {r["instance_id"]: r for _, r in read_jsonl(Path(tasks)) if r["instance_id"] in files}
    steps = {name: recorded_steps(files[name]) for name in rows}

    def write(words):
        name = next(n for n in rows if rows[n]["problem_statement"].splitlines()[0] in words)
        turn = len(re.findall(r"^(Exit status: |The command was stopped)", words, re.M))
        return steps[name][turn][0] if turn < len(steps[name]) else bash(f"echo {SUBMIT}")

    words = ["--prompts", jsonl(Path(tasks).with_name("replayed.jsonl"), [*rows.values()])]
    words += ["--set", "rollout.max_turns=250", "--set", "rollout.episodes_per_verifier=2"]
    with ScriptedLLM(write=write).serving() as server:
        words += ["--model", server.url, "--samples", "1", "--output", run]
        subprocess.run([sys.executable, "-m", "haloforge", "benchmark", "run", *words], check=True)
    counts = Counter()
    for row in read_judged(Path(run)):
        name, outcome = row.sample["problem_id"], row.verdict["outcome"]
        seen = [turn["content"] for turn in json.loads(row.sample["messages"])[2::2]]
        counts.update(commands=len(steps[name]))
        for (reply, status, theirs), ours in zip(steps[name], seen, strict=False):
            if status_in(ours) == status:
                counts.update(same_status=1)
                continue
            command = chosen_command(command_blocks(reply, LANGUAGES))
            print(f"{name}: {command[-100:]!r}")
            print(f"  published {status}: {theirs[-240:]!r}")
            print(f"  here {status_in(ours)}: {ours[-240:]!r}")
        resolved = json.loads(Path(submission, "logs", name, "report.json").read_text())["resolved"]
        counts.update(episodes=1, resolved=resolved, same_verdict=resolved == (outcome == "passed"))
        print(name, "published:", resolved, "here:", outcome, row.sample["end_reason"])
    print(json.dumps(counts))


if __name__ == "__main__":
    {f.__name__: f for f in (command, stragglers, logprobs, parser, replay)}[sys.argv[1]](
        *sys.argv[2:]
    )
