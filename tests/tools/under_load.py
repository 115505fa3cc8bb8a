"""Repeats the tests of time-outs, signals and kills beside two busy processes.

    python -m tests.tools.under_load RUNS [FILE ...]

It exits with 1 if any run fails.
"""

import subprocess
import sys

from tests.support.paths import ROOT
from tests.support.processes import busy_process

FILES = (
    "tests/unit/data/test_generate.py",
    "tests/unit/data/test_generate_asking.py",
    "tests/unit/observe/test_trackers.py",
    "tests/unit/store/test_lease.py",
    "tests/integration/store/test_storage_faults.py",
    "tests/integration/attacks/test_resource_attacks.py",
)


def main(runs, files):
    command = [sys.executable, "-m", "pytest", "-q", "--tb=short", "--durations=1", *files]
    with busy_process(), busy_process():
        codes = [subprocess.run(command, cwd=ROOT).returncode for _ in range(runs)]
    print(f"{codes.count(0)} of {runs} runs passed")
    sys.exit(any(codes))


if __name__ == "__main__":
    main(int(sys.argv[1]), sys.argv[2:] or FILES)
