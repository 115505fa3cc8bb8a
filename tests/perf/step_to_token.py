"""Seconds from an optimizer step to the next cycle's first token, against those of 1e24dd42.

A tiny model gets an adapter of 66 million weights, as `jobs/grpo.yaml` has, so the time is that of
moving the adapter and the optimizer's state. The engine applies it unmerged, as on a GPU.
"""

import json
import sys
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory

import yaml

WEIGHTS, CYCLES = 66_060_288, 6


def stamping(path):
    """A trainer that also writes the time of each optimizer step to `path`."""

    def run_worker(config):
        import time

        from haloforge.train import loop

        report = loop._Worker._report

        def stamped(worker, metrics):
            with path.open("a") as file:
                print(time.time(), file=file)
            report(worker, metrics)

        loop._Worker._report = stamped
        loop.train_worker(config)

    return run_worker


def run(config, output):
    import ray
    from ray._private.internal_api import get_memory_info_reply, get_state_from_address

    from haloforge.config import load_settings
    from haloforge.raft.cycle import raft
    from haloforge.runtime.session import Session
    from haloforge.train import pool

    # The release has the second name.
    pool.run_worker = pool.train_worker = stamping(stamps := Path(f"{output}.steps"))
    with Session(load_settings(Path(config))) as session:
        raft(session, session.policy(None), Path(output))
        policies = (session.policy(f"{output}/cycle_{n}_final") for n in range(1, CYCLES))
        times = zip(
            map(session.engines.first_token_at, policies), stamps.read_text().split(), strict=False
        )
        seconds = [token - float(step) for token, step in times]
        state = get_state_from_address(ray.get_runtime_context().gcs_address)
        spilled = get_memory_info_reply(state).store_stats.spilled_bytes_total
    print(json.dumps([median(seconds[1:]), spilled]))


def write_config(folder):
    from transformers import AutoConfig

    from haloforge.train.model import model_size
    from haloforge.train.settings import TrainSettings
    from tests.support.builders.tiny import ONE_OR_TWO, make_scripted_model
    from tests.support.runs import GOOD, jsonl

    model = make_scripted_model(folder / "base", *ONE_OR_TWO)
    size = model_size(AutoConfig.from_pretrained(model), None, TrainSettings(lora={"rank": 1}))
    prompts = jsonl(folder / "problems.jsonl", [GOOD | {"language": "python"}])
    engine = {"engine": "transformers", "policy_swap": "lora", "dtype": "float32"}
    batch = {"problems_per_cycle": 1, "samples_per_prompt": 32, "learning_rate": 1e-6}
    settings = {
        "model": str(model),
        "rollout": {**engine, "max_tokens": 8, "max_model_len": 256},
        "train": {"workers": 1, "max_length": 256, "lora": {"rank": WEIGHTS // size.trained}},
        "raft": {**batch, "prompts": str(prompts), "objective": "dr-grpo", "cycles": CYCLES},
    }
    (folder / "config.yaml").write_text(yaml.safe_dump(settings))
    return folder / "config.yaml"


def main():
    from tests.perf.measuring import ROOT, checked_out, with_package_of

    with TemporaryDirectory() as folder, checked_out("1e24dd42") as released:
        config = write_config(Path(folder))
        ours, spilled = with_package_of(ROOT, __file__, config, f"{folder}/ours")
        reference, before = with_package_of(released, __file__, config, f"{folder}/released")
    note = f"medians of steps 2 to 5; Ray spilled {spilled / 1e6:.0f} MB against {before / 1e6:.0f}"
    entry = {"ours": ours, "reference": reference, "ratio": reference / ours}
    print(json.dumps({**entry, "unit": "s", "note": note}))
    assert not spilled


if __name__ == "__main__":
    run(*sys.argv[1:]) if sys.argv[1:] else main()
