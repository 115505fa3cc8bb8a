"""Makes the stored runs of the latest release with that release's own code.

    python -m tests.tools.record_runs CHECKOUT tests/released/COMMIT

Beside each run, `NAME.samples.jsonl` has what the release's `samples --json` printed for it.
"""

import os
import shutil
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.support.builders.tiny import make_scripted_model, make_trainable
from tests.support.isolation import isolated
from tests.support.processes import wait_until
from tests.support.releases import FORMAT_6_RUNS, PLACEHOLDER, pipeline_command, raft_command
from tests.support.runs import jsonl

# These hold the paths and the hardware of this machine, and no later version reads them back.
LEFT_OUT = shutil.ignore_patterns("logs", "tensorboard", "report.html", ".lock", "*.tmp")
START = "```rust\nfn main() { "
PRINTS_TWO = 'println!("2"); }\n```'
PRINTS_ONE_IF_FIXED = 'let at: isize = 0; println!("{}", vec![1][at]); }\n```'


def write_inputs(folder):
    endings = [PRINTS_TWO, PRINTS_ONE_IF_FIXED]
    make_trainable(make_scripted_model(folder / "base", START, endings), 3)
    for name, outputs in {"fixes": "1212", "batches": "2222", "test": "22"}.items():
        rows = [
            {"prompt": f"Print {output}, for {name} {number}.", "language": "rust"}
            | {"tests": [{"stdin": "", "stdout": output}]}
            for number, output in enumerate(outputs)
        ]
        jsonl(folder / f"{name}.jsonl", rows)
    rows = [{"prompt": f"Show 2, way {n}.", "completion": START + PRINTS_TWO} for n in range(4)]
    jsonl(folder / "sft.jsonl", rows)


def main(checkout, target):
    with isolated(), TemporaryDirectory() as made:
        folder, forge = Path(made), [sys.executable, "-m", "haloforge"]
        there = {"cwd": checkout, "env": os.environ | {"PYTHONPATH": str(checkout)}}

        def kill_in_second_cycle(command, run):
            with subprocess.Popen([*forge, *command], **there) as driver:
                first = run / "cycle_2" / "commits" / "000001.json"
                committed = wait_until(first.exists, 900, every=0.02)
                driver.kill()
            assert committed

        write_inputs(folder)
        kill_in_second_cycle(pipeline_command(folder), folder / "pipeline" / "raft")
        for name in FORMAT_6_RUNS:
            kill_in_second_cycle(raft_command(folder, name, 4), folder / name)
            with (folder / f"{name}.samples.jsonl").open("w") as file:
                words = ["samples", folder / name, "--json", "--limit", "1000"]
                subprocess.run([*forge, *words], stdout=file, check=True, **there)
        for path in folder.rglob("*"):
            if path.suffix in (".json", ".jsonl", ".yaml", ".md"):
                path.write_text(path.read_text().replace(made, PLACEHOLDER))
        shutil.copytree(folder, target, symlinks=True, ignore=LEFT_OUT, dirs_exist_ok=True)


if __name__ == "__main__":
    main(*(Path(argument).resolve() for argument in sys.argv[1:]))
