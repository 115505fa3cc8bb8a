"""What exporting and quantizing cost a model of the demo, on the demo's held-out problems.

`python -m tests.perf.export_cost MODEL FOLDER` compares greedy verdicts of the merged model with
those of its GGUF files in `llama-server` (`make servers`). The same command resumes.
"""

import os
import sys
from pathlib import Path

from haloforge.benchmark.compare import compare
from haloforge.benchmark.measure import benchmark
from haloforge.benchmark.served import policy_to_measure
from haloforge.cli.render.tables import comparison_table
from haloforge.config import load_settings
from haloforge.export.export import export_gguf
from haloforge.model.export import export_merged
from haloforge.runtime.session import Session
from haloforge.store.shards import read_judged
from tests.support.servers.local_llms import PATH, llama_server

GREEDY = ("benchmark.samples=1", "benchmark.limit=null", "generate.in_flight=4")


def main(model, folder):
    os.environ["PATH"], folder, results = PATH, Path(folder), {}
    with Session(load_settings(Path("recipe/demo"), None, GREEDY), trains=False) as session:
        policy = session.policy(model)
        for name in ("F16", "Q8_0", "Q4_K_M"):
            if not (file := folder / f"{name}.gguf").exists():
                export_gguf(policy, file, name, False, False, session.report)
            with llama_server(file) as url:
                served = policy_to_measure(session, f"{url}/v1")
                results[name] = benchmark(session, served, folder / name)
        if not (merged := folder / "model").exists():
            export_merged(policy, merged, "auto", check=True)
        results = {
            "merged": benchmark(session, session.policy(str(merged)), folder / "merged")
        } | results
    print(comparison_table(compare(results), whole=True))
    rows = {
        name: {r.sample["problem_id"]: r for r in read_judged(folder / name)} for name in results
    }
    for name, own in [*rows.items()][1:]:
        same = sum(
            r.verdict["outcome"] == rows["merged"][p].verdict["outcome"] for p, r in own.items()
        )
        ended = sum(row.sample["finish_reason"] == "stop" for row in own.values())
        size = (folder / f"{name}.gguf").stat().st_size / 1e6
        print(f"{name}: {size:.0f} MB; of {len(own)}, {same} verdicts agree and {ended} stop")


if __name__ == "__main__":
    main(*sys.argv[1:])
