"""Makes the stored runs of a release with that release's own code.

    python -m tests.tools.record_runs CHECKOUT tests/released/COMMIT

Beside each run, `NAME.samples.jsonl` has what the release's `samples --json` printed for it.
"""

import os
import shutil
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.support.builders.tiny import ONE_OR_TWO, make_scripted_model
from tests.support.isolation import isolated
from tests.support.processes import wait_until
from tests.support.releases import PLACEHOLDER, RUNS, raft_command
from tests.support.runs import jsonl

# These hold the paths and the hardware of this machine, and no later version reads them back.
LEFT_OUT = shutil.ignore_patterns("logs", "tensorboard", "report.html", ".lock", "*.tmp")


def write_problems(path, numbers, **fields):
    tests = [{"stdin": "", "stdout": "1\n"}] * 2
    fields |= {"language": "python", "tests": tests, "num_public_tests": 1}
    jsonl(
        path, [{"problem_id": f"p{n}", "prompt": f"Print 1, way {n}.", **fields} for n in numbers]
    )


def main(checkout, target):
    with isolated(), TemporaryDirectory() as made:
        folder, forge = Path(made), [sys.executable, "-m", "haloforge"]
        there = {"cwd": checkout, "env": os.environ | {"PYTHONPATH": str(checkout)}}
        make_scripted_model(folder / "base", *ONE_OR_TWO)
        write_problems(folder / "problems.jsonl", range(4))
        write_problems(folder / "slow.jsonl", range(4), prelude="import time; time.sleep(0.5)")
        write_problems(folder / "held_out.jsonl", range(4, 6))
        for name in RUNS:
            if name == "stopped":
                driver = subprocess.Popen([*forge, *raft_command(folder, name, 2)], **there)
                first = folder / name / "cycle_2" / "commits" / "000001.json"
                assert wait_until(first.exists, 600, every=0.02)
                driver.kill()
                driver.wait()
            else:
                subprocess.run([*forge, *raft_command(folder, name, 1)], check=True, **there)
            with (folder / f"{name}.samples.jsonl").open("w") as file:
                words = ["samples", folder / name, "--json", "--limit", "1000"]
                subprocess.run([*forge, *words], stdout=file, check=True, **there)
        for path in folder.rglob("*"):
            if path.suffix in (".json", ".jsonl", ".yaml", ".md"):
                path.write_text(path.read_text().replace(made, PLACEHOLDER))
        shutil.copytree(folder, target, symlinks=True, ignore=LEFT_OUT, dirs_exist_ok=True)


if __name__ == "__main__":
    main(*(Path(argument).resolve() for argument in sys.argv[1:]))
