"""Steps of GRPO against those of TRL's fastest configuration that runs here (see `grpo_sides`).

`python -m tests.perf.grpo_vs_trl [demo|mbpp] [STEPS] [FOLDER]`. The first step is left out, as it
includes the start. With a folder the same command resumes. Prints one line of JSON.
"""

import json
import os
import sys
import tempfile
from math import nan
from pathlib import Path
from statistics import median

from tests.perf.grpo_sides import OURS, TRL, Work
from tests.perf.measuring import number_format


def main(name="demo", steps="6", folder=None):
    with tempfile.TemporaryDirectory() as temporary:
        work, seconds = Work(name, Path(folder or temporary), int(steps)), {}
        work.prepare()
        for side in (OURS, *TRL):
            if ends := work.step_ends(side):
                seconds[side] = (ends[-1] - ends[0]) / (len(ends) - 1)
                print(f"  {side}: {seconds[side]:.1f} s a step", file=sys.stderr, flush=True)
            else:
                last = (work.folder / f"{side}.log").read_text().strip().splitlines()[-1]
                print(f"  {side} failed: {last}", file=sys.stderr, flush=True)
        fixed = median(work.fixed_seconds() or [nan])
    own, fastest = seconds.pop(OURS), min(seconds, key=seconds.get)
    others = ", ".join(f"{side} {each:.1f} s" for side, each in seconds.items())
    failed = "".join(f", {side} does not run" for side in TRL if side not in seconds)
    note = (
        f"{name}, steps 2 to {steps}, {number_format()}, {os.cpu_count()} cores; ours {own:.1f} s "
        f"(fixed costs: median {fixed:.1f} s), {others}{failed}"
    )
    entry = {"ours": 60 / own, "reference": 60 / seconds[fastest], "ratio": seconds[fastest] / own}
    print(json.dumps({**entry, "unit": "steps/min", "note": note}))


if __name__ == "__main__":
    main(*sys.argv[1:])
