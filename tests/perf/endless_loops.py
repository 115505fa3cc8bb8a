"""The share of their throughput that training verdicts keep if 5% of the programs never end.

python -m tests.perf.endless_loops FILE [COUNT]

FILE has ported problems with completions in Rust, from `published_completions.py`. The answers in
Python are their references. The cache is off, and every loop is in another problem.
"""

import json
import sys
import time
from pathlib import Path

from haloforge.languages.calls import HARNESSES
from haloforge.languages.calls.signature import parse_signature
from haloforge.schema import Problem
from haloforge.verify.settings import VerifySettings
from haloforge.verify.verifier import Verifier
from tests.perf.measuring import spread, use_one_core

SHARE = 0.05


def answers(sample, language):
    """The sample in `language`, and an endless loop for its problem."""
    fields = {name: value for name, value in sample.items() if name != "completion"}
    problem = Problem(**fields | {"language": language})
    row = {"sample_id": "s", "problem": problem, "cycle": 1}
    signature = parse_signature(problem.signature)
    if language == "rust":
        loop = HARNESSES["rust"].starter_code(signature) + " loop {} }"
        return row | {"completion": sample["completion"]}, row | {"code": loop}
    loop = f"def {signature.name}(*arguments):\n    while True: pass"
    return row | {"code": problem.reference["python"]}, row | {"code": loop}


def main(file, count="200"):
    use_one_core()
    samples = spread([*map(json.loads, Path(file).read_text().splitlines())], int(count))
    for language in ("python", "rust"):
        verifier = Verifier(VerifySettings(cache=False), {})
        pairs = [answers(sample, language) for sample in samples]
        verifier.verify(pairs[0][0])
        seconds = {"answer": [], "loop": []}
        for number, (answer, loop) in enumerate(pairs):
            rows = {"answer": answer} | ({} if number % round(1 / SHARE) else {"loop": loop})
            for kind, row in rows.items():
                began = time.monotonic()
                outcome = verifier.verify(row)["outcome"]
                seconds[kind].append(time.monotonic() - began)
                assert kind == "answer" or outcome == "timeout", outcome
        answer_s, loop_s = (sum(each) / len(each) for each in seconds.values())
        kept = answer_s / ((1 - SHARE) * answer_s + SHARE * loop_s)
        print(
            json.dumps({"language": language, "answer_s": answer_s, "loop_s": loop_s, "kept": kept})
        )


if __name__ == "__main__":
    main(*sys.argv[1:])
