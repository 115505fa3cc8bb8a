"""The time of a verdict on mined problems, on one core and without the cache.

`python -m tests.perf.mined_verdicts FILE...`, with files that `data mine` wrote. It judges each
reference, which must pass, and an empty body, which must not. Prints one line of JSON for each
file. Wall time on one core is an upper bound on CPU time.
"""

import json
import os
import statistics
import sys
import time

from haloforge.tasks.problems import read_problems
from haloforge.verify.extraction.answer_files import fenced
from haloforge.verify.settings import VerifySettings
from haloforge.verify.verifier import Verifier


def main(files):
    os.sched_setaffinity(0, {min(os.sched_getaffinity(0))})  # which the sandboxes inherit
    for file in files:
        problems = {each.problem_id: each for each in read_problems(file)}
        verifier, seconds = Verifier(VerifySettings(cache=False), problems), []
        for name, problem in problems.items():
            completion = fenced(problem.reference["python"], "python")
            began = time.perf_counter()
            verdict = verifier.verify(
                {"sample_id": "", "problem_id": name, "completion": completion}
            )
            seconds.append(time.perf_counter() - began)
            assert verdict["outcome"] == "passed", (name, verdict["diagnostics"])
            assert verifier.project(problem).judge("pass").outcome != "passed", name
        figures = {"median_s": statistics.median(seconds), "longest_s": max(seconds)}
        print(json.dumps({"file": file, "problems": len(seconds), **figures}), flush=True)


if __name__ == "__main__":
    main(sys.argv[1:])
