"""How much later the first verdict comes beside as many busy processes as there are cores.

The time is that of the whole command, with the start of its Ray.
`python -m tests.perf.busy_machine`.
"""

import os
import subprocess
import sys
import time
from contextlib import ExitStack
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.support.isolation import isolated
from tests.support.runs import jsonl

ROW = {"code": "print(1)", "language": "python", "tests": [{"stdin": "", "stdout": "1"}]}


def seconds(busy):
    """The wall seconds of `halo-forge verify` for one program, beside `busy` processes."""
    with TemporaryDirectory() as folder, ExitStack() as running:
        for _ in range(busy):
            process = running.enter_context(subprocess.Popen(["sh", "-c", "while :; do :; done"]))
            running.callback(process.kill)
        command = [sys.executable, "-m", "haloforge", "verify", "--set", "verify.cache=false"]
        command += ["--input", jsonl(Path(folder, "in.jsonl"), [ROW]), "--output", "out.parquet"]
        began = time.monotonic()
        subprocess.run(command, cwd=folder, check=True, stdout=2)
        return time.monotonic() - began


if __name__ == "__main__":
    with isolated():
        del os.environ["RAY_worker_niceness"]  # noqa: SIM112
        quiet, busy = map(seconds, (0, len(os.sched_getaffinity(0))))
    print(f"{busy / quiet:.1f} times as long ({busy:.0f} s against {quiet:.0f} s)")
