"""Tokens/s of a CPU engine that computes equal rows once, against the same engine before that.

    python -m tests.perf.shared_rows MERGED_MODEL CYCLE_FOLDER

The prompts are the first 32 of a stored RAFT cycle, with six seeded samples each.
"""

import json
import os
import sys
import time
from pathlib import Path

import pyarrow.parquet as pq

from haloforge.config import load_settings
from haloforge.model.bases import resolve_base
from haloforge.rollout.cpu.shared_rows import share_equal_rows
from haloforge.rollout.engine import EngineSpec
from haloforge.rollout.vllm_arguments import engine_arguments
from haloforge.rollout.vllm_engine import prepare_process

PROBLEMS, SAMPLES, REPEATS = 32, 6, 2


def measure(llm, prompts):
    """The best tokens/s, and the tokens of each sample."""
    from vllm import SamplingParams

    requests = [{"prompt_token_ids": prompt} for prompt in prompts for _ in range(SAMPLES)]
    params = [SamplingParams(max_tokens=48, seed=n, logprobs=0) for n in range(len(requests))]
    seconds = []
    for _ in range(REPEATS):
        llm.reset_prefix_cache()
        began = time.monotonic()
        outputs = llm.generate(requests, params, use_tqdm=False)
        seconds.append(time.monotonic() - began)
    tokens = [output.outputs[0].token_ids for output in outputs]
    return sum(map(len, tokens)) / min(seconds), tokens


def main(model, cycle):
    prepare_process(sorted(os.sched_getaffinity(0)))
    from vllm import LLM

    rows = pq.read_table(Path(cycle) / "samples").to_pylist()
    prompts = [*{row["problem_id"]: row["prompt_ids"] for row in rows}.values()][:PROBLEMS]
    settings = load_settings(Path("recipe/wikisql"), {"rollout.max_num_seqs": PROBLEMS * SAMPLES})
    spec = EngineSpec(resolve_base(model), settings.rollout, ())
    llm = LLM(**engine_arguments(spec, on_cpu=True))
    reference, expected = measure(llm, prompts)
    llm.apply_model(share_equal_rows)
    ours, tokens = measure(llm, prompts)
    equal = sum(one == other for one, other in zip(tokens, expected, strict=True))
    entry = {"ours": ours, "reference": reference, "ratio": ours / reference, "unit": "tokens/s"}
    print(json.dumps(entry | {"note": f"{equal} of {len(tokens)} samples are equal"}))


if __name__ == "__main__":
    main(*sys.argv[1:])
