"""`make perf`: measures each speed claim as a ratio in one run, and writes perf.json.

A run that was stopped, or in which a measure failed, goes on with those that perf.json lacks. Exits
with 1 where a measure failed or a ratio is below its bar.
"""

import json
import subprocess
import sys
import time
from pathlib import Path

from rich.console import Console
from rich.table import Table

BARS = {
    "generation_vs_vllm": 0.9,
    "benchmark_vs_plain": 0.95,
    "verify_cpp_vs_naive": 1.8,
    "verify_answers_vs_naive": 1.5,
    "verify_python_vs_cold": 2.0,
    "verify_two_actors": 1.8,
    "sql_verdicts": 1.0,
    "train_vs_trl_packed": 1.0,
    "train_vs_trl_default": 1.5,
    "train_vs_bare": 0.85,
    "grpo_vs_bare": 0.85,
    "grpo_vs_trl": 2.0,
    "long_rows": 2.0,
    "step_to_token": 3.0,
    "many_steps": 0.9,
    "train_two_workers": 1.6,
    "raft_overlap": 0.87,
    "raft_vs_plain": 2.0,
    "data_validate_scaling": 0.8,
    "generate_in_flight": 0.8,
    "report_time": 1.0,
    "view_million": 1.0,
    "observe_overhead": 0.97,
    "driver_vs_released": 5.0,
}
"""The measures, and the least ratio that each must reach."""


def measure(name):
    """The entry of a measure, which runs in a process of its own; None where it fails."""
    module, began = f"tests.perf.{name}", time.monotonic()
    print(f"{name} ...", file=sys.stderr, flush=True)
    done = subprocess.run([sys.executable, "-m", module], stdout=subprocess.PIPE, text=True)
    if done.returncode != 0:
        return None
    entry = {"name": name, **json.loads(done.stdout.splitlines()[-1]), "bar": BARS[name]}
    return {**entry, "command": f"python -m {module}", "seconds": round(time.monotonic() - began)}


def main():
    """Runs the measures one after the other, and keeps each entry as soon as it is there."""
    path = Path("perf.json")
    entries = json.loads(path.read_text()) if path.is_file() else []
    kept = {entry["name"] for entry in entries}
    if kept >= BARS.keys():
        entries, kept = [], set()
    failed = []
    for name in (name for name in BARS if name not in kept):
        if entry := measure(name):
            entries.append(entry)
            path.write_text(json.dumps(entries, indent=2) + "\n")
        else:
            failed.append(name)
    table = Table("name", "ours", "reference", "ratio", "bar", "", "unit", "note")
    for entry in entries:
        numbers = (f"{entry[key]:.3g}" for key in ("ours", "reference", "ratio", "bar"))
        met = "met" if entry["ratio"] >= entry["bar"] else "missed"
        table.add_row(entry["name"], *numbers, met, entry["unit"], entry["note"])
    Console().print(table)
    if failed:
        sys.exit(f"failed: {', '.join(failed)}")
    sys.exit(any(entry["ratio"] < entry["bar"] for entry in entries))


if __name__ == "__main__":
    main()
