"""Seconds for a verdict on one core, without the cache, against another checkout and plain builds.

python -m tests.perf.verdict_cost CHECKOUT FILE [COUNT] [--path FOLDER_OF_COMPILERS]

FILE is an input of `halo-forge verify`, such as those of `published_completions.py`. The sides
take turns. `plain` compiles and runs the same programs without a sandbox, with the commands of
MultiPL-E. Samples whose outcome or reward differs between the checkouts are printed.
"""

import argparse
import json
import os
import subprocess
import sys
import time
from collections import Counter
from pathlib import Path
from tempfile import TemporaryDirectory

from haloforge.languages import LANGUAGES
from haloforge.languages.calls import HARNESSES
from haloforge.languages.calls.signature import parse_signature
from haloforge.languages.calls.wire import ARGUMENTS_FILE, encode_arguments
from haloforge.schema import Problem
from haloforge.tasks.samples import read_samples
from haloforge.verify.answers import program_of
from haloforge.verify.judges.given_code import given_by
from tests.perf.measuring import spread, use_one_core
from tests.support.paths import ROOT

VERIFIER = """
import json, sys
from haloforge.verify.settings import VerifySettings
from haloforge.verify.verifier import Verifier
verifier = Verifier(VerifySettings(cache=False, path=sys.argv[1] or None), {})
for line in sys.stdin:
    verdict = verifier.verify(json.loads(line))
    print(json.dumps([verdict[name] for name in ("outcome", "reward", "diagnostics")]), flush=True)
"""
PLAIN = {
    "rust": "rustc main.rs -o program && exec timeout 5 ./program",
    "cpp": "g++ main.cpp -o program -std=c++17 && exec timeout 5 ./program",
    "go": "go build -o program main.go && exec timeout 5 ./program",
    "java": "javac -encoding UTF8 Main.java && exec timeout 5 java -ea Problem",
}
PLAIN_EVERY = 10  # Plain builds of C++ take seconds, so they get only a part of the samples.


def verifier_in(checkout, path):
    variables = os.environ | {"PYTHONPATH": str(checkout)}
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
    process = subprocess.Popen(
        [sys.executable, "-c", VERIFIER, path], cwd=checkout, env=variables, **pipes
    )

    def verify(sample):
        print(json.dumps(sample), file=process.stdin, flush=True)
        return json.loads(process.stdout.readline())

    return verify


def plain_seconds(sample, path):
    problem = Problem.model_validate_json(sample["problem"])
    language, signature = problem.language, parse_signature(problem.signature)
    program = program_of(sample, problem, "auto", False)
    harness = HARNESSES[language]
    solution = harness.solution(
        program.code if program else "", signature, given_by(problem, language)
    )
    with TemporaryDirectory() as folder:
        Path(folder, LANGUAGES[language].source).write_text(harness.program(solution))
        Path(folder, ARGUMENTS_FILE).write_bytes(encode_arguments(problem.calls(), signature))
        began = time.monotonic()
        variables = os.environ | {"PATH": f"{path or '/usr/local/bin'}:/usr/bin:/bin"}
        subprocess.run(PLAIN[language], shell=True, cwd=folder, env=variables, capture_output=True)
        return time.monotonic() - began


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("checkout", type=Path)
    parser.add_argument("file", type=Path)
    parser.add_argument("count", type=int, nargs="?")
    parser.add_argument("--path", default="")
    options = parser.parse_args()
    use_one_core()
    samples = spread([*read_samples(options.file, None)], options.count)
    sides = {
        "ours": verifier_in(ROOT, options.path),
        "reference": verifier_in(options.checkout, options.path),
    }
    for verify in sides.values():  # The first verdict checks the toolchain, and builds its caches.
        verify(samples[0])
    rows, outcomes, num_different = [], Counter(), 0
    for number, sample in enumerate(samples):
        seconds, verdicts = {}, {}
        for name, verify in sorted(sides.items(), reverse=number % 2):
            began = time.monotonic()
            verdicts[name] = verify(sample)
            seconds[name] = time.monotonic() - began
        outcomes[verdicts["ours"][0]] += 1
        is_equal = verdicts["ours"][:2] == verdicts["reference"][:2]
        if not is_equal:
            num_different += 1
            print(sample["problem_id"], verdicts, flush=True)
        if number % PLAIN_EVERY == 0:
            seconds["plain"] = plain_seconds(sample, options.path)
        rows.append(seconds | {"ends": verdicts["ours"][0] != "timeout", "equal": is_equal})

    def ratio(name, rows):
        return round(sum(row[name] for row in rows) / sum(row["ours"] for row in rows), 2)

    result = {
        "file": options.file.name,
        "ms": round(1000 * sum(row["ours"] for row in rows) / len(rows), 1),
        "ratio": ratio("reference", rows),
        "without time-outs": ratio("reference", [row for row in rows if row["ends"]]),
        "with equal outcomes": ratio("reference", [row for row in rows if row["equal"]]),
        "to plain": ratio("plain", [row for row in rows if "plain" in row]),
        "different": num_different,
    }
    print(json.dumps(result | outcomes))


if __name__ == "__main__":
    main()
