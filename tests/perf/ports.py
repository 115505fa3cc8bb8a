"""Checks of judge `calls` and `data port` on public problems. PORTS is a file that it wrote.

python -m tests.perf.ports lookups PORTS [PROBLEMS_PER_LANGUAGE]
python -m tests.perf.ports multipl_e PORTS|ORIGINALS COMPLETIONS...
python -m tests.perf.ports verdict_time PORTS LANGUAGE
python -m tests.perf.ports scaling PROBLEMS
"""

import json
import re
import sys
import time
from collections import Counter, defaultdict
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from random import Random
from tempfile import TemporaryDirectory

from haloforge.config import load_settings
from haloforge.data.port.port import port
from haloforge.files.jsonl import write_jsonl
from haloforge.languages.calls import HARNESSES
from haloforge.languages.calls.signature import parse_signature
from haloforge.languages.calls.values import matches
from haloforge.schema import Problem
from haloforge.tasks.problems import read_problems
from haloforge.verify.settings import VerifySettings
from haloforge.verify.verifier import Verifier
from tests.perf.measuring import in_turn, spread, tell
from tests.support.call_programs import literal, lookup_solution

SETTINGS = VerifySettings(cache=False, compile_wall_s=60, run_wall_s=15)
WORKERS = 2


def judged(problem, completion):
    sample = {"sample_id": "", "problem_id": problem.problem_id, "completion": completion}
    return Verifier(SETTINGS, {problem.problem_id: problem}).verify(sample)


def lookups(ports, count="100"):
    """A function that looks up the right results must pass, and fail if one of them is changed."""
    by_language = defaultdict(list)
    for problem in read_problems(ports):
        by_language[problem.language].append(problem)
    with ThreadPoolExecutor(WORKERS) as pool:
        for language, problems in by_language.items():
            counts = Counter(pool.map(_look_up, spread(problems, int(count))))
            print(f"{language}: {counts[True]} of {counts.total()} as expected", flush=True)


def _look_up(problem):
    calls = problem.calls()
    right = judged(problem, lookup_solution(problem, calls))
    index = Random(problem.problem_id).randrange(len(calls))
    others = (call.expected for call in calls)
    other = next(each for each in others if not matches(each, calls[index].expected, 1e-3))
    calls[index] = calls[index]._replace(expected=other)
    wrong = judged(problem, lookup_solution(problem, calls))
    found = (right["outcome"], wrong["outcome"], wrong["tests_passed"])
    is_expected = found == ("passed", "wrong_answer", len(calls) - 1)
    if not is_expected:
        print(problem.problem_id, found, right["diagnostics"][:300], flush=True)
    return is_expected


def multipl_e(ports, *files):
    """Compares verdicts by ported calls with those by MultiPL-E's own tests. In place of PORTS, the
    folder `datasets/originals` of nuprl/MultiPL-E is ported. The files are inputs of `halo-forge
    verify`, with MultiPL-E's names as `problem_id` and its tests as `test_code`."""
    with TemporaryDirectory() as folder, ThreadPoolExecutor(WORKERS) as pool:
        if Path(ports).is_dir():
            source = Path(folder) / "originals.jsonl"
            write_jsonl(source, map(_original, sorted(Path(ports).glob("*.py"))))
            ports = Path(folder) / "ports.jsonl"
            port(str(source), ports, [*HARNESSES], "statement", load_settings(None, {}, []))
        ports = {_key(each.problem_id, each.language): each for each in read_problems(str(ports))}
        for file in files:
            rows = map(json.loads, Path(file).read_text().splitlines())
            counts = Counter(pool.map(lambda row: _compare(row, ports), rows))
            print(Path(file).name, json.dumps(counts), flush=True)


def _key(problem_id, language):
    return re.search(r"\d+", problem_id)[0], language


def _original(path):
    code, tests = path.read_text().split("### Unit tests below ###")
    return {
        "problem_id": path.stem,
        "prompt": path.stem,
        "language": "python",
        "judge": "function",
        "test_code": tests.partition("def test_check")[0],
        "entry_point": re.findall(r"check\((\w+)\)", tests)[-1],
        "reference": {"python": code},
    }


def _compare(row, ports):
    ported = ports.get(_key(row["problem_id"], row["language"]))
    if ported is None:
        return "not ported"
    fields = {name: row[name] for name in ("problem_id", "prompt", "language", "test_code")}
    theirs = judged(Problem(**fields, judge="program"), row["completion"])
    signature = ported.signature
    if "string_length" in row["test_code"]:  # MultiPL-E's name for `strlen` in C++
        signature = signature.replace("strlen", "string_length")
    asked = ported.model_copy(update={"prompt": row["prompt"], "signature": signature})
    ours = judged(asked, row["completion"])
    has_passed = theirs["outcome"] == "passed"
    if has_passed == (ours["outcome"] == "passed"):
        return "both pass" if has_passed else "both fail"
    said = ours["diagnostics"] if has_passed else theirs["diagnostics"]
    print(ported.problem_id, signature, theirs["outcome"], ours["outcome"], said[:400], flush=True)
    return "only MultiPL-E passes" if has_passed else "only the port passes"


def verdict_time(ports, language, count="30"):
    """Verdicts with 20 calls against those of the same solutions with three appended asserts."""
    in_language = (each for each in read_problems(ports) if each.language == language)
    problems = [each for each in in_language if len(each.tests) == 20]
    cases = [_with_asserts(problem) for problem in spread(problems, int(count))]

    def run(problem, completion):
        verdict = judged(problem, completion)
        assert verdict["compiled"] and verdict["tests_passed"], verdict["diagnostics"]

    for problem in cases[0][:2]:  # the first verdict builds the precompiled header
        run(problem, cases[0][2])
    pace = in_turn(cases, 5, lambda c: run(c[0], c[2]), lambda c: run(c[1], c[2]))
    tell(pace, "verdicts/s", f"{len(cases)} problems in {language}")


def _with_asserts(problem):
    """The problem with one result for all calls, the same with asserts, and their solution, which
    is as short as possible so that it hides nothing of the tests' cost."""
    language = problem.language
    signature = parse_signature(problem.signature)
    calls = problem.calls()
    result = literal(calls[0].expected, signature.result, language)
    name = HARNESSES[language].function_name(signature)
    asserts = []
    for call in calls[:3]:
        pairs = zip(call.arguments, signature.parameter_types, strict=True)
        called = f"{name}({', '.join(literal(*pair, language) for pair in pairs)})"
        form = "assert_eq!({}, {});" if language == "rust" else "assert(({}) == ({}));"
        asserts.append(form.format(called, result))
    main = f"{'fn' if language == 'rust' else 'int'} main() {{ {' '.join(asserts)} }}"
    appended = Problem(
        problem_id="p", prompt="?", language=language, judge="program", test_code=main
    )
    tests = [test.model_copy(update={"stdout": problem.tests[0].stdout}) for test in problem.tests]
    code = f"{problem.starter_code[language]} return {result}; }}"
    return problem.model_copy(update={"tests": tests}), appended, f"```{language}\n{code}\n```"


def scaling(source, count="50"):
    """Porting `count` problems against porting ten times as many."""
    lines = Path(source).read_text().splitlines(keepends=True)
    seconds = {}
    with TemporaryDirectory() as folder:
        for size in (int(count), 10 * int(count)):
            part = Path(folder) / f"{size}.jsonl"
            part.write_text("".join(spread(lines, size)))
            began = time.monotonic()
            port(
                str(part),
                part.with_stem(f"rust-{size}"),
                ["rust"],
                "source",
                load_settings(None, {}, []),
            )
            seconds[size] = time.monotonic() - began
    small, large = seconds.values()
    print(json.dumps({"seconds": seconds, "ratio": large / small}))


if __name__ == "__main__":
    checks = {each.__name__: each for each in (lookups, multipl_e, verdict_time, scaling)}
    checks[sys.argv[1]](*sys.argv[2:])
