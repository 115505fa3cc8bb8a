"""The driver's CPU time for 1,000 samples, against that of the first release.

Each version runs its own `tests.perf.simulation` with the same load: 16 engines, which with their
tasks keep two cores busy. The release comes from this checkout's history.
`python -m tests.perf.driver_vs_released [SAMPLES]`, by default 40,000.
"""

import json
import os
import subprocess
import sys
from pathlib import Path

from tests.perf.measuring import checked_out
from tests.support.isolation import isolated
from tests.support.paths import ROOT

RELEASED = "445cfa7"
SAMPLER = "haloforge.runtime.sampling.engine_source", "generate_and_judge"
SLOTS, ENGINES = 1536, 16
# The release's simulation tells no CPU time, so both are timed from outside.
TIMED = """
import runpy, sys, time
import {module} as sampling

real = sampling.{function}

def timed(*arguments):
    began = time.process_time()
    real(*arguments)
    print("CPU", time.process_time() - began)

sampling.{function} = timed
runpy.run_module("tests.perf.simulation", run_name="__main__", alter_sys=True)
"""


def measured(tree, sampler, samples):
    """Seconds of the driver's CPU for 1,000 samples, and samples/s, by the code in `tree`. Its
    simulation calls `sampler`, a module and a function."""
    module, function = sampler
    load = map(str, (samples, SLOTS, SLOTS, ENGINES))
    command = [sys.executable, "-c", TIMED.format(module=module, function=function), "one", *load]
    there = {**os.environ, "PYTHONPATH": str(tree)}
    lines = subprocess.check_output(command, cwd=tree, env=there, text=True).splitlines()
    told = json.loads(lines[-1])
    (seconds,) = (float(line.split()[1]) for line in lines if line.startswith("CPU "))
    return 1000 * seconds / told["samples"], told["samples/s"]


def main(samples="40000"):
    """Prints the entry; its ratio is the release's time over today's."""
    with isolated(), checked_out(RELEASED) as released:
        # The release's `tests` is a namespace package, to which Python would prefer today's.
        Path(released, "tests", "__init__.py").touch()
        found = {
            "released": measured(released, ("haloforge.sampling", "sample_and_judge"), samples),
            "today": measured(ROOT, SAMPLER, samples),
        }
    ours, reference = found["today"][0], found["released"][0]
    note = "; ".join(
        f"{name}: {cpu:.3f} at {rate} samples/s" for name, (cpu, rate) in found.items()
    )
    numbers = {"ours": ours, "reference": reference, "ratio": reference / ours}
    print(json.dumps({**numbers, "unit": "CPU s/1,000 samples", "note": note}))


if __name__ == "__main__":
    main(*sys.argv[1:])
