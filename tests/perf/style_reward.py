"""What an added reward teaches on the demo's problems. The style is a comment in the first line.

The demo's model writes no comments, so the run starts from SFT on the demo's references, of which
every fourth has one. GRPO then runs with the reward, and as a control with its weight at 0.

`python -m tests.perf.style_reward FOLDER` prints the held-out scores and their paired differences.
The same command resumes.
"""

import sys
from pathlib import Path

import haloforge
from haloforge.benchmark.compare import differences
from haloforge.files.jsonl import write_jsonl
from haloforge.tasks.problems import read_problems

MEASURES = ("commented_score", "pass@1")
GRPO = {
    "objective": "grpo",
    "cycles": 5,
    "problems_per_cycle": 16,
    "samples_per_prompt": 8,
    "steps_per_cycle": 4,
    "temperature": 1.0,
    "reward_threshold": None,
    "max_per_problem": None,
}


def commented(code):
    return code.startswith("# ")


def rewards(weight):
    return [{"score": f"{__file__}:commented", "weight": weight}]


def solved_problems():
    for number, problem in enumerate(read_problems("formulas", "python", limit=24)):
        comment = "" if number % 4 else "# Read the input.\n"
        row = problem.model_dump(mode="json", exclude_defaults=True)
        yield row | {"reference": comment + problem.reference["python"]}


def main(folder):
    folder = Path(folder)
    folder.mkdir(parents=True, exist_ok=True)
    write_jsonl(folder / "sft.jsonl", solved_problems())
    with haloforge.session("recipe/demo", rollout__max_num_seqs=192, rollout__kv_cache_gb=1):
        start = haloforge.sft(data=folder / "sft.jsonl", output=folder / "sft")
        models = {"start": start}
        for name, weight in (("rewarded", 1), ("control", 0)):
            models[name] = haloforge.raft(
                checkpoint=start,
                output=folder / name,
                verify__rewards=rewards(weight),
                **GRPO,
            )
        results = {
            name: haloforge.benchmark(
                model, folder / "scores" / name, limit=48, samples=8, verify__rewards=rewards(0)
            )
            for name, model in models.items()
        }
    for measure in MEASURES:
        for name, result in results.items():
            print(f"{measure}, {name}: {result.measures[measure]}")
        for name in ("start", "control"):
            difference = differences(results["rewarded"], results[name])[measure]
            print(f"{measure}, rewarded minus {name}: {difference}")


if __name__ == "__main__":
    main(*sys.argv[1:])
