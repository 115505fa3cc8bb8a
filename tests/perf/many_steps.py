"""Whether the time of a step, the driver's memory and the number of adapters stay flat in a long
run of short cycles, on a tiny model so that they are nearly all that is measured.

`python -m tests.perf.many_steps [STEPS] [FOLDER]`. The ratio is the median time of a step in the
second tenth of the run over that in the last. Prints one line of JSON.
"""

import json
import subprocess
import sys
import tempfile
import time
from itertools import pairwise
from pathlib import Path
from statistics import median

import psutil

from haloforge.store.layout import RunFolder
from tests.support.builders.tiny import ONE_OR_TWO, make_scripted_model
from tests.support.runs import jsonl

SETTINGS = (
    *("rollout.engine=transformers", "rollout.dtype=float32", "rollout.max_tokens=8"),
    *("rollout.max_model_len=256", "raft.keep_adapters=2", "raft.samples_per_prompt=4"),
)


def watch(folder, steps):
    """After each step: the time, the driver's resident MiB and the number of adapters."""
    problems = [
        {"problem_id": f"p{n}", "prompt": f"Way {n}.", "language": "python"}
        | {"tests": [{"stdin": "", "stdout": str(1 + n % 2)}]}
        for n in range(2000)
    ]
    command = [sys.executable, "-m", "haloforge", "raft", "train", "--objective", "grpo"]
    command += ["--model", make_scripted_model(folder / "base", *ONE_OR_TWO)]
    command += ["--prompts", jsonl(folder / "problems.jsonl", problems), "--output", folder / "run"]
    command += ["--problems-per-cycle", "4", "--cycles", str(steps)]
    command += [word for setting in SETTINGS for word in ("--set", setting)]
    seen = []
    with subprocess.Popen(command, stdout=sys.stderr, stderr=subprocess.PIPE, text=True) as driver:
        for line in driver.stderr:
            print(line, end="", file=sys.stderr, flush=True)
            if f"/{steps}: reward" in line:
                memory = psutil.Process(driver.pid).memory_info().rss / 2**20
                seen.append((time.monotonic(), memory, len(RunFolder(folder / "run").trained())))
    if driver.returncode:
        sys.exit(driver.returncode)
    return zip(*seen, strict=True)


def main(steps="300", folder=None):
    with tempfile.TemporaryDirectory() as temporary:
        Path(folder or temporary).mkdir(parents=True, exist_ok=True)
        times, memory, adapters = watch(Path(folder or temporary), int(steps))
    seconds, tenth = [b - a for a, b in pairwise(times)], len(times) // 10
    early, late = slice(tenth, 2 * tenth), slice(-tenth, None)
    first, last = median(seconds[early]), median(seconds[late])
    note = (
        f"{steps} steps, second tenth and last: {first:.2f} and {last:.2f} s a step, driver "
        f"{median(memory[early]):.0f} and {median(memory[late]):.0f} MiB; at most "
        f"{max(adapters)} adapters"
    )
    entry = {"ours": 1 / last, "reference": 1 / first, "ratio": first / last, "unit": "steps/s"}
    print(json.dumps({**entry, "note": note}))


if __name__ == "__main__":
    main(*sys.argv[1:])
