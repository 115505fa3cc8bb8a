"""Problems for runs of the whole program, and what such a run has committed; failing commands."""

import json
import subprocess
import sys
from collections import Counter

import pyarrow.parquet as pq

# Each start of a command takes longer than all that these do.
_ONE_BY_ONE = """
import io, json, sys, time
from contextlib import redirect_stderr
from haloforge.cli.main import main

for line in sys.stdin:
    sys.argv, told, began = json.loads(line), io.StringIO(), time.monotonic()
    try:
        with redirect_stderr(told):
            main()
    except SystemExit as ended:
        print(json.dumps([ended.code, told.getvalue(), time.monotonic() - began]))
"""


def one_by_one(commands, **options):
    """Runs commands that fail, one after the other in one process, with these options of
    `subprocess.run`: the exit code, the messages and the seconds of each."""
    done = subprocess.run(
        [sys.executable, "-c", _ONE_BY_ONE],
        input="".join(f"{json.dumps(['halo-forge', *words])}\n" for words in commands),
        capture_output=True,
        text=True,
        **options,
    )
    ended = [json.loads(line) for line in done.stdout.splitlines()]
    assert len(ended) == len(commands), done.stderr
    return ended


def jsonl(path, rows, **options):
    """Writes the rows, one a line, with these options of `json.dumps`; the path."""
    path.write_text("".join(f"{json.dumps(row, **options)}\n" for row in rows))
    return path


def printing_problems(path, count):
    """Problems `p0`, `p1` and so on, each of which asks for its number; written to `path`."""
    rows = [
        {"problem_id": f"p{number}", "prompt": f"Print {number}.", "language": "python"}
        | {"tests": [{"stdin": "", "stdout": f"{number}\n"}]}
        for number in range(count)
    ]
    return jsonl(path, rows)


def sample_ids(run):
    """How often each sample is in a committed shard below `run`."""
    ids = Counter()
    for manifest in run.rglob("commits/*.json"):
        shard = json.loads(manifest.read_text())["shard"]
        table = pq.read_table(manifest.parent.parent / "samples" / shard)
        ids.update(table["sample_id"].to_pylist())
    return ids


GOOD = {"prompt": "Print 1.", "tests": [{"stdin": "", "stdout": "1\n"}]}


def halo_forge(*arguments, cwd):
    return subprocess.run(
        [sys.executable, "-m", "haloforge", *arguments],
        cwd=cwd,
        capture_output=True,
        text=True,
        timeout=120,
    )
