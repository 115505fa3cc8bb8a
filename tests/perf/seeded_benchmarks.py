"""The fraction of equal samples in two seeded benchmarks by vLLM, in fp32.

The second is killed after its first commit, and resumed with smaller batches.
"""

import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

from haloforge.store.reader import read_table
from haloforge.store.shards import sample_shards
from tests.support.processes import wait_until

SETTINGS = ("rollout.seeded=true", "rollout.dtype=float32", "rollout.max_tokens=128")
SETTINGS += ("benchmark.limit=64", "benchmark.samples=2", "benchmark.k=[1]", "language=python")


def command(output, batch):
    words = [sys.executable, "-m", "haloforge", "benchmark", "run", "--model", "smollm2-135m"]
    settings = (*SETTINGS, f"rollout.max_num_seqs={batch}")
    return [*words, "--output", output, *(word for each in settings for word in ("--set", each))]


def completions(run):
    tables = (read_table(path, ["sample_id", "completion"]) for path in sample_shards(run))
    return {row["sample_id"]: row["completion"] for table in tables for row in table.to_pylist()}


def main():
    with TemporaryDirectory() as folder:
        whole, killed = Path(folder, "whole"), Path(folder, "killed")
        subprocess.run(command(whole, 64), check=True, stdout=sys.stderr)
        with subprocess.Popen(command(killed, 64), stdout=sys.stderr) as driver:
            wait_until(lambda: any(killed.glob("commits/*.json")), 600)
            driver.kill()
        committed = len(completions(killed))
        subprocess.run(command(killed, 40), check=True, stdout=sys.stderr)
        first, second = completions(whole), completions(killed)
    equal, distinct = len(first.items() & second.items()), len({*first.values()})
    print(f"{equal} of {len(first)} are equal; {distinct} are distinct; killed after {committed}")


if __name__ == "__main__":
    main()
