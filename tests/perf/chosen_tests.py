"""How many of the mutants that a project's whole suite rejects do a problem's own tests reject?

`python -m tests.perf.chosen_tests FILE... [--every N]`, with files that `data mine` wrote. The
mutants are those of `data validate --strength`. One that passes its problem's tests is given to the
whole suite, which rejects it if a test fails that passes with the original. Results are saved in
FILE.mutants as they come, so the command resumes.
"""

import argparse
import json
from collections import Counter
from pathlib import Path

from haloforge.data.validate.probes import mutants
from haloforge.schema import PERMISSIONS, Limits
from haloforge.tasks.problems import read_problems
from haloforge.verify.project.pytest_setup import BY_POSITION
from haloforge.verify.settings import VerifySettings
from haloforge.verify.verifier import Verifier


def passing(verifier, problem, code):
    """The tests of the whole suite that pass with this body."""
    command = [word for word in problem.test_command if "::" not in word]
    command += [BY_POSITION, "--assert=plain", "--continue-on-collection-errors"]
    limits = Limits(wall_s=120, cpu_s=120, output_kb=2**16)
    changed = {"test_command": command, "permissions": PERMISSIONS, "limits": limits}
    project = verifier.project(problem.model_copy(update=changed))
    return {*project.run({problem.solution_files[0]: code}).named("passed")}


def measure(file, every):
    verifier, problems = Verifier(VerifySettings(), {}), read_problems(file)[::every]
    suite = passing(verifier, problems[0], problems[0].reference["python"])
    (saved := Path(f"{file}.mutants")).touch()
    results = dict(map(json.loads, saved.read_text().splitlines()))
    for problem in problems:
        hasty = problem.model_copy(update={"test_command": [*problem.test_command, "-x"]})
        for number, (change, _, code) in enumerate(mutants(problem)):
            if (key := f"{problem.problem_id} {number}: {change}") in results:
                continue
            judgement = verifier.project(hasty).judge(code)
            if judgement.outcome != "passed":
                results[key] = "rejected" if judgement.compiled else "invalid"
            else:
                results[key] = "missed" if suite - passing(verifier, problem, code) else "survives"
            with saved.open("a") as journal:
                print(json.dumps([key, results[key]]), file=journal)
    counts = Counter(results.values())
    share = counts["rejected"] / max(1, counts["rejected"] + counts["missed"])
    return {"file": file, "problems": len(problems), "tests": len(suite), **counts, "share": share}


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("files", nargs="+")
    parser.add_argument("--every", type=int, default=1, help="Use only every Nth problem.")
    given = parser.parse_args()
    for each in given.files:
        print(json.dumps(measure(each, given.every)), flush=True)
