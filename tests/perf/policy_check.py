"""What bf16 leaves of an adapter that was trained in fp32, as the policy check measures it.

python -m tests.perf.policy_check
"""

import os
from pathlib import Path
from tempfile import TemporaryDirectory

import torch

from haloforge.model.bases import BUNDLED_HUB_ID, resolve_base
from haloforge.model.lora import Update
from haloforge.model.merge import merge
from haloforge.model.scoring import score_tokens
from haloforge.tasks.chat import tokenizer_in
from haloforge.tasks.sft import read_sft
from haloforge.train.examples import encode_rows
from haloforge.train.loss import token_loss_sum
from haloforge.train.probe import measure_probe, probe_tokens, score_probe
from haloforge.train.settings import TrainSettings

TRAININGS = ((2, 5e-5), (16, 5e-5), (8, 1e-3))  # steps of one row, and the learning rate
SETTINGS = TrainSettings(dtype="fp32", lora={"dropout": 0})


def train(base, steps, rate, adapter):
    """Writes the adapter and returns its probe."""
    from haloforge.train.engine import optimizer_step, save_trained, start_engine

    rows = [{"messages": row} for row in read_sft("formulas", "python", limit=16)]
    examples, tokens = encode_rows(rows, base, 384)[0], probe_tokens(tokenizer_in(str(base)))
    engine = start_engine(base, None, SETTINGS)
    start = score_probe(engine, tokens)
    for row in range(steps):
        engine.backward(token_loss_sum(engine, examples, [[row]]) / 40)
        engine.optimizer.param_groups[0]["lr"] = rate
        optimizer_step(engine)
    save_trained(engine, adapter)
    return measure_probe(engine, tokens, start, SETTINGS)


def main(folder):
    os.environ.update(DS_ACCELERATOR="cpu", RANK="0", LOCAL_RANK="0", WORLD_SIZE="1")
    os.environ["GLOO_SOCKET_IFNAME"] = "lo"
    from peft import PeftModel
    from transformers import AutoModelForCausalLM

    def load(path):
        return AutoModelForCausalLM.from_pretrained(path, dtype=torch.bfloat16)

    meeting = f"file://{folder}/meeting"
    torch.distributed.init_process_group("gloo", init_method=meeting, rank=0, world_size=1)
    base, adapter = resolve_base(BUNDLED_HUB_ID).path, folder / "adapter"
    for steps, rate in TRAININGS:
        probe = train(base, steps, rate, adapter)
        kept = Update.of(base, adapter).kept("bfloat16")
        print(f"{steps} steps at {rate:g}: a merge keeps {kept:.0%} in the weights")
        merge(base, adapter, folder / "merged", "bfloat16")
        models = {
            "unmerged": PeftModel.from_pretrained(
                load(base), adapter, autocast_adapter_dtype=False
            ),
            "merged": load(folder / "merged"),
            "base": load(base),
        }
        for name, model in models.items():
            check = probe.check(score_tokens(model.eval(), probe.token_ids), "bfloat16")
            print(f"  {name}: {check!r}", flush=True)


if __name__ == "__main__":
    with TemporaryDirectory() as made:
        main(Path(made))
