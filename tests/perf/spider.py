"""Verdicts on predictions for Spider, by its own rule and by the reward, on one core.

`python -m tests.perf.spider dev.json PREDICTIONS.jsonl`. Each row of the second file has the
`prediction` for a question, and the evaluator's verdict in `official_default`.
"""

import json
import os
import sys
import time
from collections import Counter
from pathlib import Path

from haloforge.tasks.problems import read_problems
from haloforge.tasks.sql_protocols import with_official_rule
from haloforge.verify.settings import VerifySettings
from haloforge.verify.verifier import Verifier


def outcomes(title, problems, queries):
    verifier = Verifier(VerifySettings(cache=False), {each.problem_id: each for each in problems})
    began, found = time.perf_counter(), []
    for problem, query in zip(problems, queries, strict=True):
        sample = {"sample_id": "", "problem_id": problem.problem_id, "completion": query}
        found.append(verifier.verify(sample)["outcome"])
    print(title, dict(Counter(found)), f"{len(found) / (time.perf_counter() - began):.1f} a second")
    return found


def main(source, predictions):
    os.sched_setaffinity(0, {min(os.sched_getaffinity(0))})
    problems = read_problems(source)
    rows = [*map(json.loads, Path(predictions).read_text().splitlines())]
    queries = [row["prediction"] for row in rows]
    found = outcomes("Spider's rule", [*map(with_official_rule, problems)], queries)
    pairs = zip(found, rows, strict=True)
    print("agree", sum((ours == "passed") == row["official_default"] for ours, row in pairs))
    outcomes("reward", problems, queries)
    outcomes("reward, gold queries", problems, [each.test_code for each in problems])
    outcomes("reward, no table", problems, ["SELECT 1 WHERE 0"] * len(problems))


if __name__ == "__main__":
    main(*sys.argv[1:])
