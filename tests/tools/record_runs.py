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
from tests.support.isolation import isolated
from tests.support.processes import wait_until
from tests.support.releases import PLACEHOLDER, STOPPED_RUNS, raft_command
from tests.support.runs import jsonl
from tests.support.shop import write_project

# These hold the paths and the hardware of this machine, and no later version reads them back.
LEFT_OUT = shutil.ignore_patterns("logs", "tensorboard", "report.html", ".lock", "*.tmp")
COMPLETIONS = ["print(1)\n```", "SELECT x FROM t\n```", "    return number + 1\n```"]
FUNCTION = '''\
def after_{0}(number):
    """The {0} after this one."""
    next_{0} = 1 + number
    return next_{0}


'''
TEST = "def test_{0}():\n    assert (after_{0}(3), after_{0}(8)) == (4, 9)\n\n\n"
UNITS = ("day", "week", "page", "line")
PROJECT = {
    "counting.py": "".join(map(FUNCTION.format, UNITS)),
    "test_counting.py": "from counting import *\n\n\n" + "".join(map(TEST.format, UNITS)),
}


def write_inputs(folder):
    make_scripted_model(folder / "base", "```\n", COMPLETIONS)
    make_scripted_model(folder / "teacher", "```python\npr", "int(2)\n```")
    for name, outputs in (("short", "11111111"), ("taught", "1112")):
        problems = [
            {"problem_id": f"p{n}", "prompt": f"Print {output}, way {n}.", "language": "python"}
            | {"tests": [{"stdin": "", "stdout": output}], "prelude": "import time; time.sleep(.3)"}
            for n, output in enumerate(outputs)
        ]
        jsonl(folder / f"{name}.jsonl", problems)
    (folder / "t.sql").write_text("CREATE TABLE t (x); INSERT INTO t VALUES (3), (8);\n")
    query = {"database": "t.sql", "reference": "SELECT t.x FROM t"}
    questions = [{"problem_id": f"q{n}", "prompt": f"List x, way {n}.", **query} for n in range(4)]
    jsonl(folder / "sql.jsonl", questions)


def main(checkout, target):
    with isolated(), TemporaryDirectory() as made, TemporaryDirectory() as sources:
        folder, forge = Path(made), [sys.executable, "-m", "haloforge"]
        there = {"cwd": checkout, "env": os.environ | {"PYTHONPATH": str(checkout)}}
        write_inputs(folder)
        mine = ["data", "mine", write_project(Path(sources, "counting"), PROJECT)]
        mine += ["--output", folder / "mined.jsonl", "--model", folder / "base"]
        subprocess.run([*forge, *mine, "--prompt-tokens", "400"], check=True, **there)
        for name in STOPPED_RUNS:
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
                text = path.read_text().replace(made, PLACEHOLDER)
                path.write_text(text.replace(sources, PLACEHOLDER))
        shutil.copytree(folder, target, symlinks=True, ignore=LEFT_OUT, dirs_exist_ok=True)


if __name__ == "__main__":
    main(*(Path(argument).resolve() for argument in sys.argv[1:]))
