"""Compares the verdicts on mined bugs with the project's own test command, and their times.

    python -m tests.perf.built_verdicts bugs.jsonl CHECKOUT 'go test ./...' --bugs 20 --timed 6

CHECKOUT is a spare copy of the project in which that command works. Each bug and its fix are
written there, and the command must fail and pass. For the first `--timed` bugs, a wrong and a right
completion are judged too, and for the first `--cold` once more without any build cache. Prints a
line of JSON for each bug, and one with the medians.
"""

import argparse
import json
import statistics
import subprocess
import time
from pathlib import Path
from unittest import mock

from haloforge.schema import Limits, digest
from haloforge.tasks.problems import read_problems
from haloforge.verify.edits.diffs import diff_of
from haloforge.verify.patch.judge import PatchedProject
from haloforge.verify.settings import VerifySettings
from haloforge.verify.storage.outputs import NO_OUTPUTS
from haloforge.verify.verifier import Verifier


def own_run(command, checkout, file=None):
    if file:  # so that no cache of an earlier run has this content
        file.write_bytes(file.read_bytes() + f"\n/* {time.time_ns()} */\n".encode())
    began = time.perf_counter()
    done = subprocess.run(command, shell=True, cwd=checkout, capture_output=True, check=False)
    return done.returncode == 0, time.perf_counter() - began


def verdicts(problem, settings, broken, fixed, is_cold):
    """The outcome and time of a completion that keeps the bug, and of one that fixes it. Each adds
    a comment, so that neither equals a tree that was built before."""
    [path] = problem.solution_files
    if is_cold:
        problem = problem.model_copy(update={"limits": Limits(wall_s=1800)})
    verifier = Verifier(settings, {problem.problem_id: problem})

    def judged(completion):
        sample = {"sample_id": "", "problem_id": problem.problem_id, "completion": completion}
        began = time.perf_counter()
        return verifier.verify(sample)["outcome"], time.perf_counter() - began

    assert judged(*problem.reference.values())[0] == "passed", problem.problem_id
    edits = [diff_of({path: broken}, {path: text + b"\n/* A. */\n"}) for text in (broken, fixed)]
    if not is_cold:
        return [*map(judged, edits)]
    with mock.patch.object(PatchedProject, "_cached_outputs", return_value=NO_OUTPUTS):
        return [*map(judged, edits)]


def main():
    parser = argparse.ArgumentParser()
    for name in ("problems", "checkout", "command"):
        parser.add_argument(name)
    for name, default in (("--bugs", 20), ("--timed", 0), ("--cold", 0)):
        parser.add_argument(name, type=int, default=default)
    parser.add_argument("--path", help="The setting verify.path.")
    given = parser.parse_args()
    settings, checkout = VerifySettings(cache=False, path=given.path), Path(given.checkout)
    problems = sorted(read_problems(given.problems), key=lambda each: digest(each.problem_id))
    assert own_run(given.command, checkout)[0], "the command fails without any bug"
    rows = []
    for number, problem in enumerate(problems[: given.bugs]):
        file = checkout / problem.solution_files[0]
        fixed = file.read_bytes()
        subprocess.run(
            ["git", "apply"], cwd=checkout, input=problem.setup_patch.encode(), check=True
        )
        try:
            broken, with_bug = file.read_bytes(), own_run(given.command, checkout, file)
            file.write_bytes(fixed)
            with_fix = own_run(given.command, checkout, file)
        finally:
            file.write_bytes(fixed)
        row = {"id": problem.problem_id, "agrees": with_fix[0] and not with_bug[0]}
        if number < given.timed:
            wrong, right = verdicts(problem, settings, broken, fixed, is_cold=False)
            row |= {"outcomes": [wrong[0], right[0]], "own_wrong_s": with_bug[1]}
            row |= {"own_right_s": with_fix[1], "wrong_s": wrong[1], "right_s": right[1]}
        if number < given.cold:
            row["cold_outcomes"] = [
                each[0] for each in verdicts(problem, settings, broken, fixed, True)
            ]
        print(json.dumps(row), flush=True)
        rows.append(row)
    medians = {
        name: round(statistics.median(row[name] for row in rows[: given.timed]), 2)
        for name in rows[0]
        if name.endswith("_s")
    }
    print(json.dumps({"bugs": len(rows), "agree": sum(row["agrees"] for row in rows), **medians}))


if __name__ == "__main__":
    main()
