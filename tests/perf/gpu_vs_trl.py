"""A step of GRPO or SFT on one GPU, against TRL with colocated vLLM.

`python -m tests.perf.gpu_vs_trl grpo|sft 7b|granite|narrow FOLDER [SIDE...]`. A side is `ours`, or
`trl-N` for micro-batches of N rows. The same command resumes. Prints one line of JSON.

A GRPO step samples 16 contest problems 8 times, with up to 512 tokens and a reward that costs
nothing. An SFT step has 8 rows of about 1,000 tokens. Both sides train LoRA of rank 16 without
dropout or gradient checkpointing, and TRL gets Liger's kernels if they are installed. The first
steps are left out, since they include the start. Without a GPU the work is tiny and TRL has no
vLLM, which only rehearses the command.
"""

import json
import os
import subprocess
import sys
import time
from dataclasses import dataclass
from importlib.util import find_spec
from itertools import accumulate
from pathlib import Path
from statistics import fmean

from haloforge.files.jsonl import write_jsonl
from haloforge.model.bases import resolve_base
from haloforge.runtime.nvidia_driver import gpu_sizes
from haloforge.store.layout import FINAL, INFO_FILE, METRICS, CycleFolder
from haloforge.tasks.chat import render
from haloforge.tasks.problems import read_problems
from tests.perf.coin import is_heads
from tests.perf.measuring import rows
from tests.perf.shaped_models import SHAPES, write_model
from tests.support.paths import ROOT

ON_GPU = bool(gpu_sizes())
PROBLEMS, GROUP, COMPLETION = (16, 8, 512) if ON_GPU else (2, 4, 8)
SFT_ROWS, SFT_TOKENS = (8, 1000) if ON_GPU else (4, 30)
STEPS = {"grpo": 6, "sft": 24 if ON_GPU else 6}
UNTIMED_STEPS = {"grpo": 2, "sft": 4}
TRL_SIDES = {"7b": ["trl-4", "trl-8"], "granite": ["trl-8", "trl-32"], "narrow": ["trl-4"]}
ANSWER_START = "```cpp\n"
RATE = 5e-5


@dataclass
class Work:
    kind: str
    model_name: str
    folder: Path

    @property
    def model(self):
        if self.model_name in SHAPES:
            return self.folder / self.model_name
        return resolve_base("granite-350m").path

    @property
    def data(self):
        return self.folder / f"{self.kind}.jsonl"

    def output(self, side):
        return self.folder / f"{self.kind}-{self.model_name}-{side}"

    def tokenizer(self):
        return resolve_base(str(self.model)).tokenizer()

    def read(self):
        return [json.loads(line) for line in self.data.read_text().splitlines()]

    def prepare(self):
        if not (self.model / "tokenizer.json").is_file():
            write_model(self.model_name, self.model)
        if not self.data.is_file():
            write_jsonl(self.data, contest_problems() if self.kind == "grpo" else self.sft_rows())

    def sft_rows(self):
        """Pieces of this project's source. Three tenths of each are its prompt."""
        tokenizer = self.tokenizer()
        sources = sorted(ROOT.glob("haloforge/[t-v]*/*.py"))
        ids = tokenizer.encode("".join(path.read_text() for path in sources))
        for start in range(0, STEPS["sft"] * SFT_ROWS * SFT_TOKENS, SFT_TOKENS):
            middle, end = start + SFT_TOKENS * 3 // 10, start + SFT_TOKENS
            prompt, completion = map(tokenizer.decode, (ids[start:middle], ids[middle:end]))
            yield {
                "prompt": [{"role": "user", "content": prompt}],
                "completion": [{"role": "assistant", "content": completion}],
            }

    def in_own_process(self, part):
        """Runs `prepare` or a side. The process ends, so that it leaves nothing on the GPU."""
        words = [sys.executable, "-m", __spec__.name, "--part", part]
        words += [self.kind, self.model_name, self.folder]
        with Path(f"{self.output(part)}.log").open("w") as log:
            subprocess.run(words, stdout=log, stderr=log)

    def step_seconds(self, side):
        """The mean seconds of a side's timed steps, or None if it failed."""
        path = Path(f"{self.output(side)}.json")
        if not path.is_file():
            self.in_own_process(side)
        if not path.is_file():
            print(f"  {side} failed: see {self.output(side)}.log", file=sys.stderr, flush=True)
            return None
        ends = json.loads(path.read_text())[UNTIMED_STEPS[self.kind] - 1 :]
        seconds = (ends[-1] - ends[0]) / (len(ends) - 1)
        print(f"  {side}: {seconds:.3f} s a step", file=sys.stderr, flush=True)
        return seconds


def contest_problems():
    """The shortest problems of Codeforces, or the bundled ones if that set is not here."""
    prompts = {row["prompt"] for row in rows("codeforces_cpp.jsonl")}
    prompts = prompts or {problem.prompt for problem in read_problems("starter")}
    for prompt in sorted(prompts, key=lambda text: (len(text), text))[: PROBLEMS * 3]:
        yield {"prompt": prompt, "language": "cpp", "answer_start": ANSWER_START}


def ours(work):
    """Runs the command, with the defaults wherever the work does not say otherwise. Returns the
    time at which each step ended."""
    output = work.output("ours")
    settings = {"train.schedule": "constant", "train.warmup_ratio": 0}
    if work.kind == "sft":
        words = ["sft", "train", "--data", work.data, "--epochs", "1"]
        settings |= {"train.batch_size": SFT_ROWS, "sft.learning_rate": RATE}
    else:
        words = ["raft", "train", "--prompts", work.data, "--objective", "grpo"]
        settings |= {
            "verify.verifier": f"{Path(__file__).with_name('coin.py')}:Coin",
            "rollout.max_tokens": COMPLETION,
            "rollout.stop_at_fence": False,  # which TRL cannot do
            "raft.cycles": STEPS["grpo"],
            "raft.problems_per_cycle": PROBLEMS,
            "raft.samples_per_prompt": GROUP,
            "raft.steps_per_cycle": 1,
            "raft.temperature": 1.0,
            "raft.learning_rate": RATE,
        }
    words += ["--model", work.model, "--output", output, "--fresh"]
    words += [f"--set={name}={json.dumps(value)}" for name, value in settings.items()]
    subprocess.run([sys.executable, "-m", "haloforge", *words], check=True)
    if work.kind == "sft":
        lines = (output / FINAL / METRICS).read_text().splitlines()
        return [*accumulate(json.loads(line)["seconds"] for line in lines)]
    cycles = [CycleFolder(output, step + 1) for step in range(STEPS["grpo"])]
    return [(cycle.record / INFO_FILE).stat().st_mtime for cycle in cycles]


def trl(work, side):
    """Runs TRL's trainer, and returns the time at which each step ended."""
    import torch
    from datasets import Dataset
    from peft import LoraConfig
    from transformers import AutoModelForCausalLM, TrainerCallback
    from trl import GRPOConfig, GRPOTrainer, SFTConfig, SFTTrainer

    ends, micro_batch = [], int(side.removeprefix("trl-"))

    class Clock(TrainerCallback):
        def on_step_end(self, *_, **__):
            if ON_GPU:
                torch.cuda.synchronize()
            ends.append(time.time())

    has_liger = ON_GPU and work.model_name != "granite" and bool(find_spec("liger_kernel"))
    if has_liger and work.kind == "grpo":
        from liger_kernel.transformers import apply_liger_kernel_to_qwen2

        apply_liger_kernel_to_qwen2(fused_linear_cross_entropy=False)
    place = {"dtype": torch.bfloat16, "device_map": {"": 0}} if ON_GPU else {"dtype": torch.float32}
    tokenizer = work.tokenizer()
    given = {
        "model": AutoModelForCausalLM.from_pretrained(work.model, **place),
        "processing_class": tokenizer,
        "callbacks": [Clock()],
        "peft_config": LoraConfig(r=16, lora_alpha=32, target_modules="all-linear"),
    }
    step_rows = SFT_ROWS if work.kind == "sft" else PROBLEMS * GROUP
    micro_batch = min(micro_batch, step_rows)
    common = {
        "output_dir": work.output(side),
        "max_steps": STEPS[work.kind],
        "per_device_train_batch_size": micro_batch,
        "gradient_accumulation_steps": step_rows // micro_batch,
        "learning_rate": RATE,
        "lr_scheduler_type": "constant",
        "gradient_checkpointing": False,
        "bf16": ON_GPU,
        "use_cpu": not ON_GPU,
        "router_aux_loss_coef": 0.0,  # TRL would take Granite 4 for a mixture of experts, and crash
        "report_to": "none",
        "logging_steps": 1,
        "save_strategy": "no",
    }
    if work.kind == "sft":
        config = SFTConfig(max_length=2048, use_liger_kernel=has_liger, **common)
        trainer = SFTTrainer(args=config, train_dataset=Dataset.from_list(work.read()), **given)
    else:
        config = GRPOConfig(
            num_generations=GROUP,
            max_completion_length=COMPLETION,
            temperature=1.0,
            loss_type="grpo",
            use_vllm=ON_GPU,
            vllm_mode="colocate",
            vllm_max_model_length=2048,
            **common,
        )
        # As texts, since TRL cannot continue a given beginning of the answer in a conversation.
        chats = [[{"role": "user", "content": row["prompt"]}] for row in work.read()]
        prompts = [{"prompt": render(tokenizer, chat, True) + ANSWER_START} for chat in chats]
        trainer = GRPOTrainer(
            reward_funcs=coin, args=config, train_dataset=Dataset.from_list(prompts), **given
        )
    trainer.train()
    return ends


def coin(completions, **_):
    return [float(is_heads(text)) for text in completions]


def run_part(part, work):
    if part == "prepare":
        work.prepare()
        return
    ends = ours(work) if part == "ours" else trl(work, part)
    Path(f"{work.output(part)}.json").write_text(json.dumps(ends))
    sys.stdout.flush()
    os._exit(0)  # The vLLM inside TRL may otherwise wait for its process group.


def main(work, *sides):
    work.folder.mkdir(parents=True, exist_ok=True)
    work.in_own_process("prepare")
    seconds = {
        side: work.step_seconds(side) for side in sides or ["ours", *TRL_SIDES[work.model_name]]
    }
    own = seconds.pop("ours", None)
    peers = {side: each for side, each in seconds.items() if each}
    if not (own and peers):
        sys.exit("a ratio needs a result of ours and one of TRL")
    per_step, unit = 60, "steps/min"
    if work.kind == "sft":
        tokenizer = work.tokenizer()
        texts = [render(tokenizer, row["prompt"] + row["completion"], False) for row in work.read()]
        per_step, unit = SFT_ROWS * fmean(len(tokenizer.encode(each)) for each in texts), "tokens/s"
    others = ", ".join(f"{side} {each:.3f} s" for side, each in peers.items())
    where = "one GPU" if ON_GPU else "a rehearsal on the CPU"
    note = f"{work.kind}, {work.model_name}, {where}; ours {own:.3f} s a step, {others}"
    best = min(peers.values())
    entry = {"ours": per_step / own, "reference": per_step / best, "ratio": best / own}
    print(json.dumps({**entry, "unit": unit, "note": note}))


if __name__ == "__main__":
    if sys.argv[1] == "--part":
        run_part(sys.argv[2], Work(sys.argv[3], sys.argv[4], Path(sys.argv[5])))
    else:
        main(Work(sys.argv[1], sys.argv[2], Path(sys.argv[3]).absolute()), *sys.argv[4:])
