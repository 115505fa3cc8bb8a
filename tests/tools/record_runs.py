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

from tests.support.builders.tiny import make_scripted_model
from tests.support.episodes import make_agent_model
from tests.support.isolation import isolated
from tests.support.patches import ROW, SOURCE, replace
from tests.support.processes import wait_until
from tests.support.releases import FORMAT_4_RUNS, PLACEHOLDER, raft_command
from tests.support.runs import jsonl

# These hold the paths and the hardware of this machine, and no later version reads them back.
LEFT_OUT = shutil.ignore_patterns("logs", "tensorboard", "report.html", ".lock", "*.tmp")
EDITS = [replace(SOURCE, "    return a * b", f"    return a {sign} b") for sign in "+-"]
QUERIES = ["```sql\nSELECT x FROM t\n```", "```sql\nSELECT -x FROM t\n```"]


def write_inputs(folder):
    make_scripted_model(folder / "base", [*EDITS, *QUERIES])
    make_agent_model(folder / "agent")
    bugs = [ROW | {"problem_id": f"b{n}", "prompt": f"Fix add, way {n}."} for n in range(4)]
    jsonl(folder / "patches.jsonl", bugs)
    jsonl(folder / "episodes.jsonl", bugs)
    (folder / "t.sql").write_text("CREATE TABLE t (x); INSERT INTO t VALUES (3), (8);\n")
    query = {"database": "t.sql", "reference": "SELECT t.x FROM t"}
    questions = [{"problem_id": f"q{n}", "prompt": f"List x, way {n}.", **query} for n in range(4)]
    jsonl(folder / "queries.jsonl", questions)


def main(checkout, target):
    with isolated(), TemporaryDirectory() as made:
        folder, forge = Path(made), [sys.executable, "-m", "haloforge"]
        there = {"cwd": checkout, "env": os.environ | {"PYTHONPATH": str(checkout)}}
        write_inputs(folder)
        for name in FORMAT_4_RUNS:
            with subprocess.Popen([*forge, *raft_command(folder, name, 2)], **there) as driver:
                first = folder / name / "cycle_2" / "commits" / "000001.json"
                committed = wait_until(first.exists, 600, every=0.02)
                driver.kill()
            assert committed
            with (folder / f"{name}.samples.jsonl").open("w") as file:
                words = ["samples", folder / name, "--json", "--limit", "1000"]
                subprocess.run([*forge, *words], stdout=file, check=True, **there)
        for path in folder.rglob("*"):
            if path.suffix in (".json", ".jsonl", ".yaml", ".md"):
                path.write_text(path.read_text().replace(made, PLACEHOLDER))
        shutil.copytree(folder, target, symlinks=True, ignore=LEFT_OUT, dirs_exist_ok=True)


if __name__ == "__main__":
    main(*(Path(argument).resolve() for argument in sys.argv[1:]))
