"""Results of benchmarks made from judged rows, with no model and no verifier."""

from pathlib import Path
from types import MappingProxyType

from haloforge.benchmark.scoring import score
from haloforge.config import load_settings
from haloforge.model.bases import Base
from haloforge.model.policy import Policy
from haloforge.schema import Problem, Test
from haloforge.store.shards import Judged

POLICY = Policy("toy", Base("toy", "toy", Path("toy"), "base"), None, "digest")
READS = "```cpp\nint main() { int a; std::cin >> a; std::cout << a; }\n```"
ENDED = ("passed", "wrong_answer")  # outcomes of programs that ran to their end
NO_PROGRAM = ("no_code", "compile_error", "infra_error", "problem_error")


def problems(count, **fields):
    tests = [Test(stdin="1\n", stdout="1\n")]
    given = {"prompt": "?", "language": "cpp", "judge": "stdio", "tests": tests, **fields}
    return [Problem(problem_id=f"p{i}", **given) for i in range(count)]


def judged(problem, index, outcome, text=READS, end="stop", raw=None, toolchain="gcc 12"):
    """Whole rows, as a benchmark commits them."""
    identity = {"sample_id": f"{problem}/{index}", "problem_id": f"p{problem}"}
    told = {"completion": text, "finish_reason": end, "index": index}
    drawn = {"cycle": 0, "num_tokens": 7, "logprob_sum": None, "policy": "digest"}
    drawn |= {"sampling": "{}", "parent": None}
    drawn |= dict.fromkeys(("messages", "num_turns", "end_reason", "code"))
    verdict = {
        "outcome": outcome,
        "compiled": outcome not in NO_PROGRAM,
        "ran": outcome in ENDED,
        "warnings": False,
        "reward": 0.0,
        "tests_passed": int(outcome == "passed"),
        "tests_total": 1,
        "diagnostics": "",
        "compile_ms": 1.0,
        "run_ms": 1.0,
        "toolchain": toolchain if outcome not in NO_PROGRAM else "",
        "sandbox_tier": "bubblewrap",
        "raw_outcome": raw,
        "program_hash": None,
        "trivial": None,
        "custom_reward": None,
        "result_hash": None,
        **dict.fromkeys(("fixed_code", "failed_test", "test_result", "cause", "scores")),
        "patch": None,
    }
    return Judged({**identity, **drawn, **told}, {**identity, **verdict})


def passing(right, samples, name="toy", lost=0, settings=MappingProxyType({}), at_fault=()):
    """Of problem i `right[i]` of so many samples passed; the others were wrong. `lost` more samples
    of the first problem were lost to failures of ours, and one more of each `at_fault` to its own
    tests."""
    rows = [
        judged(problem, index, "passed" if index < number else "wrong_answer")
        for problem, number in enumerate(right)
        for index in range(samples)
    ]
    rows += [judged(0, samples + index, "infra_error") for index in range(lost)]
    rows += [judged(problem, 99, "problem_error") for problem in at_fault]
    given = {"benchmark.samples": samples, "benchmark.k": [1], "benchmark.resamples": 500}
    chosen = load_settings(None, {**given, **settings})
    policy = Policy(name, POLICY.base, None, name)
    return score(policy, problems(len(right)), rows, chosen)
