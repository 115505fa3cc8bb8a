"""Writes published completions of HumanEval as inputs of `halo-forge verify`, with ported tests.

halo-forge data port suite/humaneval --to rust,cpp,go,java --output PORTS
python -m tests.perf.published_completions PORTS CLONES FOLDER

CLONES has clones of QwenLM/Qwen2.5-Coder, noahshinn/reflexion and THUDM/CodeGeeX, under these
names. FOLDER gets LANGUAGE-first.jsonl, on which the verifier was tuned, and LANGUAGE-second.jsonl.
Go has only the solutions of HumanEval-X, which are split by their number.
"""

import gzip
import json
import re
import subprocess
import sys
from pathlib import Path

from haloforge.files.jsonl import write_jsonl

QWEN, REFLEXION, CODEGEEX = "Qwen2.5-Coder", "reflexion", "CodeGeeX"
CHAT = "qwencoder-eval/instruct/multipl_e/chat/results/{}/generations_{}.jsonl"
BASE = "qwencoder-eval/base/outptus/qwen2.5-coder/{}-base/multipl-e/pred_{}_output.jsonl"
RUST_RUNS = (
    "simple_rust_run/simple_1",
    "reflexion_plays_with_the_ferris_crab/reflexion_5",
    "reflexion_ucs_plays_with_the_ferris_crab/reflexion-ucs_5",
    "reflexion_ucs_plays_with_the_ferris_crab_2/reflexion-ucs_5",
)
HUMANEVAL_X = "codegeex/benchmark/humaneval-x/{0}/data/humaneval_{0}.jsonl.gz"


def rows_in(clone, path):
    data = subprocess.check_output(["git", "-C", clone, "show", f"HEAD:{path}"])
    return map(json.loads, (gzip.decompress(data) if path.endswith(".gz") else data).splitlines())


def fenced(code, language):
    return f"```{language}\n{code}\n```"


def completions(clones, language):
    """Yields lists of (task, starter code, completion), one for each model or run."""
    if language in ("cpp", "java"):
        for model in ("llama3", "llama3/70B", "qwen2", "qwen2/72B"):
            rows = rows_in(clones / QWEN, CHAT.format(model, language))
            yield [(row["name"], row["prompt"], row["generation"]) for row in rows]
        ending = "\n}" if language == "cpp" else "\n    }\n}"
        for model in ("1.5b", "7b"):
            yield [
                (row["task_id"], row["prompt"], fenced(row["generation"] + ending, language))
                for row in rows_in(clones / QWEN, BASE.format(model, language))
            ]
    if language == "rust":
        for run in RUST_RUNS:
            path = f"programming_runs/root/{run}_gpt-4_pass_at_k_1_rs.jsonl"
            rows = rows_in(clones / REFLEXION, path)
            yield [(row["name"], row["prompt"], fenced(row["solution"], "rust")) for row in rows]
        tasks = {
            row["task_id"]: row for row in rows_in(clones / CODEGEEX, HUMANEVAL_X.format("rust"))
        }
        generated = rows_in(clones / CODEGEEX, "generations/humaneval_rust_generations.jsonl.gz")
        yield [_in_rust(tasks[row["task_id"]], row["generation"]) for row in generated]
        yield [_in_rust(row, row["canonical_solution"]) for row in tasks.values()]
    else:
        rows = list(rows_in(clones / CODEGEEX, HUMANEVAL_X.format(language)))
        head = "package main\n" if language == "go" else ""
        solved = [
            (
                row["task_id"],
                row["prompt"],
                fenced(head + row["prompt"] + row["canonical_solution"], language),
            )
            for row in rows
        ]
        yield from (solved[::2], solved[1::2])


def _in_rust(task, body):
    # Every task imports three crates, which only a few of them use.
    head = re.sub(r"(?m)^use (rand|regex|md5)\b.*\n", "", task["declaration"])
    return task["task_id"], head, fenced(head + body, "rust")


def main(ports, clones, folder):
    problems = {
        row["problem_id"]: row for row in map(json.loads, Path(ports).read_text().splitlines())
    }
    for language in ("rust", "cpp", "go", "java"):
        sets = {"first": [], "second": []}
        for number, run in enumerate(completions(Path(clones), language)):
            for task, starter, completion in run:
                task_number = re.search(r"\d+", task)[0]
                if problem := problems.get(f"HumanEval/{task_number}/{language}"):
                    row = {**problem, "prompt": fenced(starter, language), "completion": completion}
                    if "string_length" in starter:  # MultiPL-E's name for `strlen` in C++
                        row["signature"] = row["signature"].replace("strlen", "string_length")
                    del row["starter_code"]
                    sets["second" if number % 2 else "first"].append(row)
        for name, rows in sets.items():
            write_jsonl(Path(folder) / f"{language}-{name}.jsonl", rows)
            print(language, name, len(rows))


if __name__ == "__main__":
    main(*sys.argv[1:])
