"""What a short cycle costs besides the model: against c55f45b6, in one run.

A two-layer model writes 1,024 samples of one token, and the reward is free. The ratio leaves out
the optimizer step, but not the engine's forward passes.
`python -m tests.perf.toy_cycle [COMMIT]`
"""

import json
import os
import subprocess
import sys
from itertools import pairwise
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory

import yaml

from tests.perf.measuring import checked_out
from tests.support.builders.tiny import make_tiny_model
from tests.support.isolation import isolated
from tests.support.paths import ROOT
from tests.support.runs import jsonl

CYCLES, PROBLEMS, SAMPLES = 8, 64, 16


def write_config(folder):
    task = {"answer_start": "```python\nx = "}  # This makes code of every completion.
    rows = [task | {"prompt": f"Task {n}."} for n in range(PROBLEMS * CYCLES)]
    settings = {
        "model": str(make_tiny_model(folder / "base")),
        "language": "python",
        "verify": {"verifier": f"{ROOT}/tests/perf/coin.py:Coin"},
        "rollout": {"max_tokens": 1, "max_model_len": 1024, "policy_swap": "lora"},
        "train": {"workers": 1, "max_length": 1024},
        "raft": {
            "prompts": str(jsonl(folder / "problems.jsonl", rows)),
            "objective": "dr-grpo",
            "cycles": CYCLES,
            "problems_per_cycle": PROBLEMS,
            "samples_per_prompt": SAMPLES,
            "train_on_truncated": True,
        },
    }
    (folder / "config.yaml").write_text(yaml.safe_dump(settings))
    return folder / "config.yaml"


def cycle_seconds(tree, config, output):
    """The medians of a whole cycle and of its parts, after the first two cycles."""
    command = [sys.executable, "-P", "-m", "haloforge", "raft", "train", "--config", config]
    variables = os.environ | {"PYTHONPATH": str(tree)}
    subprocess.run([*command, "--output", output], cwd=tree, env=variables, check=True)
    records = json.loads((output / "raft_statistics.json").read_text())[2:]
    ends = [(output / f"cycle_{n}/seconds.json").stat().st_mtime for n in range(2, CYCLES + 1)]
    seconds = {
        name: median(r["seconds"].get(name, 0) for r in records) for name in records[-1]["seconds"]
    }
    seconds["step"] = median(record["training"]["seconds"] for record in records)
    seconds["cycle"] = median(later - earlier for earlier, later in pairwise(ends))
    return {name: round(value, 2) for name, value in seconds.items()}


def main(commit="c55f45b6"):
    with TemporaryDirectory() as name, isolated(), checked_out(commit) as released:
        folder = Path(name)
        config = write_config(folder)
        ours = cycle_seconds(ROOT, config, folder / "ours")
        reference = cycle_seconds(released, config, folder / "released")
    rest = [each["cycle"] - each["step"] for each in (ours, reference)]
    entry = {"ours": rest[0], "reference": rest[1], "ratio": rest[1] / rest[0], "unit": "s"}
    print(json.dumps(entry | {"note": f"ours {ours}; released {reference}"}))


if __name__ == "__main__":
    main(*sys.argv[1:])
