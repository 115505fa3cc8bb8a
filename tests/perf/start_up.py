"""The time of whole commands, as a fraction of what the release 8f5d8d83 takes on this machine.

    python -m tests.perf.start_up [verify] [served] [demo] [test]

It installs that release and HEAD in fresh clones below `build/start-up/`, and times that as
`set-up`. Each command starts with empty caches of haloforge and vLLM. Times are stored as they
come, so a stopped run resumes; delete the folder to measure again.
"""

import json
import os
import subprocess
import sys
import time
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.support.fakes.scripted_llm import ScriptedLLM
from tests.support.paths import ROOT
from tests.support.runs import GOOD, jsonl

FOLDER = ROOT / "build" / "start-up"
COMMANDS = {
    "set-up": "make .venv/test-tools sandbox model",
    "verify": '.venv/bin/halo-forge verify --input "$WORK/row.jsonl" --output "$WORK/out.parquet"',
    "served": '.venv/bin/halo-forge benchmark run --model "$SERVER" --samples 1'
    ' --prompts "$WORK/problem.jsonl" --output "$WORK/out"',
    "demo": "rm -rf runs && make demo",
    "test": "make test",
}
BARS = {"verify": 0.25, "demo": 0.7, "test": 0.55}


def clone_of(revision):
    commit = subprocess.check_output(["git", "rev-parse", revision], cwd=ROOT, text=True)[:8]
    clone = FOLDER / commit
    if not (clone / "Makefile").exists():
        subprocess.run(["git", "clone", "--quiet", "--no-checkout", ROOT, clone], check=True)
        subprocess.run(["git", "checkout", "--quiet", commit], cwd=clone, check=True)
    return clone


def measure(clone, name):
    """The seconds of a command, whose output goes to a file beside the clone."""
    with (
        TemporaryDirectory() as work,
        ScriptedLLM().serving() as server,
        clone.with_suffix(f".{name}.log").open("w") as log,
    ):
        problem = GOOD | {"language": "python"}
        jsonl(Path(work, "problem.jsonl"), [problem])
        jsonl(Path(work, "row.jsonl"), [problem | {"code": "print(1)"}])
        Path(work).chmod(0o755)  # sandboxes read the cache as another user
        environment = os.environ | {"WORK": work, "SERVER": server.url}
        environment |= {"HALOFORGE_CACHE": f"{work}/cache", "VLLM_CACHE_ROOT": f"{work}/vllm"}
        environment.pop("PYTHONDONTWRITEBYTECODE", None)
        command = ["sh", "-c", COMMANDS[name]]
        began = time.monotonic()
        subprocess.run(command, cwd=clone, env=environment, stdout=log, stderr=log, check=True)
        return time.monotonic() - began


def seconds(clone, name):
    stored = clone.with_suffix(f".{name}.json")
    if not stored.exists():
        stored.write_text(json.dumps(measure(clone, name)))
    return json.loads(stored.read_text())


def main(names):
    clones = [clone_of("8f5d8d83"), clone_of("HEAD")]
    for name in dict.fromkeys(["set-up", *(names or COMMANDS)]):
        released, ours = (seconds(clone, name) for clone in clones)
        bar = f"; the bar is {BARS[name]}" if name in BARS else ""
        print(f"{name}: {ours / released:.2f} ({ours:.1f} s of {released:.1f} s){bar}", flush=True)


if __name__ == "__main__":
    main(sys.argv[1:])
