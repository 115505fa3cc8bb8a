"""Verdicts a second of judge `sql` on one core, each for another query, without the cache.

`python -m tests.perf.sql_verdicts`. Prints one line of JSON; the ratio is over 25 a second.
"""

import json
import os
import tempfile
import time
from pathlib import Path

from haloforge.tasks.problems import read_problems
from haloforge.verify.settings import VerifySettings
from haloforge.verify.verifier import Verifier
from jobs.examples.sql_problems import main as write_problems

NEEDED, SAMPLES = 25, 8


def main():
    os.sched_setaffinity(0, {min(os.sched_getaffinity(0))})  # which the sandboxes inherit
    with tempfile.TemporaryDirectory() as folder:
        write_problems(Path(folder))
        problems = {each.problem_id: each for each in read_problems(f"{folder}/train.jsonl")}
    verifier, began = Verifier(VerifySettings(cache=False), problems), time.perf_counter()
    for name, problem in problems.items():
        for number in range(SAMPLES):
            completion = f"```sql\n{problem.test_code} -- {number}\n```"
            sample = {"sample_id": "", "problem_id": name, "completion": completion}
            assert verifier.verify(sample)["outcome"] == "passed"
    rate = len(problems) * SAMPLES / (time.perf_counter() - began)
    entry = {"ours": rate, "reference": NEEDED, "ratio": rate / NEEDED, "unit": "verdicts/s"}
    print(json.dumps({**entry, "note": f"{len(problems)} problems, with their references' runs"}))


if __name__ == "__main__":
    main()
