"""CPU seconds to update the report of a run with 500 short cycles, against one with 10.

Each cycle has 512 samples. Both reports have been written once before, as in a running job.
"""

import json
import resource
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from haloforge.store.layout import STATISTICS
from tests.support.builders.report_runs import interval, record, write_activity, write_raft

SAMPLES = 512


def write_run(run, cycles):
    write_raft(run, 1, SAMPLES, steps=4)
    for cycle in range(2, cycles + 1):
        for ending in ("", "_final"):
            shutil.copytree(run / f"cycle_1{ending}", run / f"cycle_{cycle}{ending}")
    numbers = range(1, cycles + 1)
    (run / STATISTICS).write_text(json.dumps([record(cycle, SAMPLES, None) for cycle in numbers]))
    settings = {"model": "some/base", "raft": {"cycles": cycles, "problems_per_cycle": 64}}
    (run / "config.yaml").write_text(json.dumps(settings))
    phases = [(cycle, phase) for cycle in numbers for phase in ("sample_and_verify", "train")]
    rows = [interval(1e9 + 10 * n, cycle=c, phase=phase) for n, (c, phase) in enumerate(phases)]
    write_activity(run, rows)
    return run


def report_seconds(run):
    before = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
    command = [sys.executable, "-m", "haloforge", "report", str(run)]
    subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
    return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - before


def main():
    with tempfile.TemporaryDirectory() as folder:
        runs = [write_run(Path(folder, str(cycles)), cycles) for cycles in (10, 500)]
        short, long = [[report_seconds(run) for run in runs] for _ in range(2)][-1]
    print(json.dumps({"ours": long, "reference": short, "ratio": short / long, "unit": "CPU s"}))


if __name__ == "__main__":
    main()
