"""How many passing samples of a run of `recipe/wikisql` are right only by chance.

    python -m tests.perf.wikisql_luck DATA RAFT_RUN

Each is judged again with the hidden query of its question, and so on variations of its table.
"""

import json
import sys
from collections import Counter
from contextlib import closing
from pathlib import Path

from haloforge.files.jsonl import read_jsonl
from haloforge.store.layout import RunFolder
from haloforge.store.shards import read_judged
from haloforge.tasks.parsing import parse_problem
from haloforge.verify.settings import VerifySettings
from haloforge.verify.verifier import Verifier


def with_queries(data):
    """The training problems by id, each with its hidden query in place of its expected rows."""
    problems = {}
    pairs = zip(read_jsonl(data / "train.jsonl"), read_jsonl(data / "ceiling.jsonl"), strict=True)
    for (_, row), (_, solved) in pairs:
        del row["expected_rows"]
        query = solved["messages"][-1]["content"].splitlines()[1]
        problems[row["problem_id"]] = parse_problem(row | {"reference": query}, "row")
    return problems


def main(data, run):
    problems = with_queries(data)
    passing = Counter(
        (row.sample["problem_id"], row.sample["completion"])
        for cycle in RunFolder(run).cycles()
        for row in read_judged(cycle.samples)
        if row.verdict["outcome"] == "passed"
    )
    outcomes = Counter()
    with closing(Verifier(VerifySettings(), problems)) as verifier:
        for (name, completion), count in passing.items():
            sample = {"sample_id": "s", "problem_id": name, "completion": completion}
            outcomes[verifier.verify(sample | {"finish_reason": "stop"})["outcome"]] += count
    print(json.dumps({"passing": passing.total(), "with the hidden query": outcomes}))


if __name__ == "__main__":
    main(*map(Path, sys.argv[1:]))
