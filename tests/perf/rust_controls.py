"""Compares `recipe/rust` with controls that `halo-forge study` does not run itself.

    python -m tests.perf.rust_controls prompts DATA
    python -m tests.perf.rust_controls compare RESULTS [NAME=BENCHMARK ...]

`prompts` writes copies of the validation and test problems in DATA whose prompts have Rust hints or
two solved examples. `compare` adds the given benchmarks to RESULTS/controls.json, and prints how
far the mean of the seeds in RESULTS is ahead of every control in that file.

More SFT with seeds 0 and 1 is the study's own control. With seed 2 it is the better of 3 and 9 more
epochs on the validation problems. Self-training uses the best of cycles 3, 6 and 11 on those. Both
ran in float32. The examples, the hints and self-training's settings are not tuned.

    halo-forge benchmark run --config recipe/rust --prompts data/rust/test-examples.jsonl \\
        --model granite-350m --model study/seed_0/sft --output examples  # and test-hints.jsonl
    halo-forge sft train --config recipe/rust --model study/seed_2/sft --epochs 3 \\
        --set seed=1002 --output more
    halo-forge raft train --config recipe/rust --checkpoint study/seed_0/sft --output self \\
        --samples-per-prompt 1 --epochs 1 --temperature 0.3 --set verify.compiler_fixes=false \\
        --set verify.verifier=tests/perf/accept_all.py:AcceptAll --set raft.eval_prompts=null \\
        --set raft.eval_every=1 --set raft.keep_adapters=11
    halo-forge benchmark run --config recipe/rust --model self/cycle_3_final --model more \\
        --output others
    python -m tests.perf.rust_controls compare study/results base=examples/granite-350m \\
        SFT=examples/final_model more0=study/seed_0/benchmark/control \\
        more1=study/seed_1/benchmark/control more2=others/final_model self=others/cycle_3_final
"""

import json
import sys
from pathlib import Path

from haloforge.benchmark.compare import paired
from haloforge.benchmark.results import read_result
from haloforge.recipes.rust_problems import read, write

# These address the base model's most frequent compile errors.
HINTS = """\
Hints for Rust:
- An index must be a usize, so write `v[i as usize]`. `v.len()` is a usize, so write \
`v.len() as isize` to compare it with an isize.
- Numbers are never converted implicitly. Use `as f64` and `as isize`.
- Parameters are immutable. To change one, first write `let mut n = n;`.
- A String cannot be indexed. Use `let chars: Vec<char> = s.chars().collect();`.
- Write the full path of a collection, such as `std::collections::HashMap`. Use no crates.

"""
EXAMPLES = ("mbpp/706/rust", "mbpp/734/rust")
RESAMPLES = 10_000


def write_prompts(data):
    solved = {row["problem_id"]: row["messages"] for row in read(data / "sft.jsonl")}
    examples = [turn for name in EXAMPLES for turn in solved[name]]
    for split in ("validation", "test"):
        with_hints = []
        with_examples = []
        for problem in read(data / f"{split}.jsonl"):
            prompt = problem.pop("prompt")
            question = {"role": "user", "content": prompt}
            with_hints.append(problem | {"prompt": HINTS + prompt})
            with_examples.append(problem | {"messages": [*examples, question]})
        write(data / f"{split}-hints.jsonl", with_hints)
        write(data / f"{split}-examples.jsonl", with_examples)


def compare(results, benchmarks):
    seeds = [json.loads(path.read_text())["problems"] for path in results.glob("seed_*.json")]
    groups = {problem: row["group"] for problem, row in seeds[0].items()}
    stored = results / "controls.json"
    solved_by = json.loads(stored.read_text()) if stored.exists() else {}
    for name, _, folder in (benchmark.partition("=") for benchmark in benchmarks):
        scores = read_result(Path(folder)).values["pass@1"]
        if scores.keys() != groups.keys():  # A missing score would count as a wrong answer.
            sys.exit(f"{folder}: expected a score for each of the study's {len(groups)} problems")
        solved_by[name] = sorted(problem for problem in scores if scores[problem])
    lines = [f"{json.dumps(name)}: {json.dumps(solved)}" for name, solved in solved_by.items()]
    stored.write_text("{\n" + ",\n".join(lines) + "\n}\n")

    raft = {
        problem: sum(seed[problem]["values"]["raft"]["pass@1"] for seed in seeds) / len(seeds)
        for problem in groups
    }
    for name, solved in solved_by.items():
        control = {problem: float(problem in solved) for problem in groups}
        lead = paired({"pass@1": raft}, {"pass@1": control}, groups, RESAMPLES, seed=0)["pass@1"]
        print(
            f"{name}: {len(solved) / len(groups):.1%}; RAFT leads by {100 * lead.mean:+.1f} "
            f"[{100 * lead.low:+.1f}, {100 * lead.high:+.1f}]"
        )


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["prompts", data]:
            write_prompts(Path(data))
        case ["compare", results, *benchmarks]:
            compare(Path(results), benchmarks)
        case _:
            sys.exit(__doc__)
