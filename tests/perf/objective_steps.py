"""What objectives learn in 40 on-policy steps from one start, with the settings of `grpo_sides`.

`python -m tests.perf.objective_steps FOLDER [OBJECTIVE ...]` compares them to the start and to
`grpo` on held-out problems. It shares its folder with `grpo_learning`. The same command resumes.
"""

import json
import sys
from pathlib import Path

from haloforge.benchmark.measure import benchmark
from haloforge.runtime.session import Session
from haloforge.store.layout import STATISTICS
from tests.perf.grpo_sides import OURS, Work
from tests.perf.objectives import record, show

STEPS = 40


def main(folder, *objectives):
    work = Work("demo", Path(folder), STEPS)
    work.prepare()
    sides = {"grpo": OURS} | {name: name for name in objectives or ("raft", "rloo")}
    models = {"sft": (work.start, "start")}
    for name, side in sides.items():
        assert work.step_ends(side), f"{name} failed: see {work.folder / side}.log"
        cycles = json.loads((work.folder / side / STATISTICS).read_text())
        print(f"{name}: {sum(each['generated_tokens'] for each in cycles):,} generated tokens")
        models[name] = work.adapter(side, STEPS), f"{side}-{STEPS}"
    with Session(work.settings()) as session:
        results = {
            name: benchmark(session, session.policy(str(model)), work.folder / "benchmark" / output)
            for name, (model, output) in models.items()
        }
    values = {name: result.values for name, result in results.items()}
    show([record(0, values, results["sft"].groups)], ["sft", "grpo"])


if __name__ == "__main__":
    main(*sys.argv[1:])
