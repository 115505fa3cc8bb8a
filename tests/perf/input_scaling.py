"""How time and memory grow with ten times the rows, and with a completion ten times as long.

Each case runs three times at each size, in a process of its own, and the medians are compared.
Its time leaves out imports; its memory is the whole process. Exits with 1 above the bar.
"""

import json
import resource
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from statistics import median

import haloforge
from haloforge.console.progress import Report
from haloforge.data.plan import plan
from haloforge.data.prepare import prepare
from haloforge.data.sources import find_source
from haloforge.files.jsonl import write_jsonl
from haloforge.tasks.problems import read_problems
from haloforge.tasks.sft import read_sft

BAR, RUNS = 12, 3
PROGRAM = "```python\nprint(1)\n```\n"


def rows(folder, count):
    made = (
        {"id": n, "prompt": f"Print {n}. " * 20, "language": "python", "reference": f"print({n})"}
        | {"tests": [{"input": "", "output": str(n)}] * 5}
        for n in range(count)
    )
    write_jsonl(folder / "rows.jsonl", made)
    return str(folder / "rows.jsonl")


def prepared(file):
    return prepare(plan(find_source(file), Path(file).parent / "out" / "train.jsonl"), Report())


def judged(text):
    return haloforge.verify(text, tests=[("", "1")], language="python", settings={"cache": False})


CASES = {
    "read problems": (rows, read_problems, 4_000),
    "read conversations": (rows, read_sft, 4_000),
    "data prepare": (rows, prepared, 4_000),
    "a line of prose": (lambda _, n: "word " * (n // 5) + "\n" + PROGRAM, judged, 10**6),
    "lines of code": (lambda _, n: "```python\n" + "x = 1\n" * (n // 6) + "```", judged, 10**5),
}
"""How each input is made, what is done with it, and its smaller size."""


def cost(name, size):
    """The seconds of a case, and the MB of its process."""
    make, work, _ = CASES[name]
    with tempfile.TemporaryDirectory() as one, tempfile.TemporaryDirectory() as other:
        work(make(Path(one), 20))
        given, start = make(Path(other), size), time.perf_counter()
        work(given)
    return time.perf_counter() - start, resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1024


def cost_in_a_process(name, size):
    command = [sys.executable, "-m", "tests.perf.input_scaling", name, str(size)]
    return json.loads(subprocess.run(command, capture_output=True, check=True).stdout)


def main():
    ratios = []
    for name, (_, _, size) in CASES.items():
        # The sizes alternate, so that a slow minute of the machine affects both.
        runs = [cost_in_a_process(name, n) for n in (size, 10 * size) * RUNS]
        small, large = ([*map(median, zip(*runs[at::2], strict=True))] for at in (0, 1))
        ratios += [large[0] / small[0], large[1] / small[1]]
        print(
            f"{name}: time {ratios[-2]:.1f} times ({large[0]:.1f} s), memory "
            f"{ratios[-1]:.1f} times ({large[1]:.0f} MB)",
            flush=True,
        )
    return int(max(ratios) > BAR)


if __name__ == "__main__":
    if sys.argv[1:]:
        print(json.dumps(cost(sys.argv[1], int(sys.argv[2]))))
    else:
        sys.exit(main())
