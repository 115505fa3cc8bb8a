"""What the releases had and stored, which `tests/released` holds in a folder for each commit."""

import shutil

from tests.support.paths import ROOT

RELEASES = ("445cfa7", "68552e3f", "1e24dd42", "8f5d8d83", "ff6980c5", "c55f45b6")
FOLDER = ROOT / "tests" / "released"
PLACEHOLDER = "RELEASED"
"""Stands for the folder in which the runs were made."""


def recorded(release, name):
    """The lines of a file that `tests/tools/record_release.py` wrote."""
    return (FOLDER / release / name).read_text().splitlines()


def restore(release, folder):
    """Copies the runs of a release into `folder`, as if they had been made there."""
    shutil.copytree(FOLDER / release, folder, dirs_exist_ok=True, symlinks=True)
    for path in [*folder.rglob("*.json"), *folder.rglob("*.yaml")]:
        path.write_text(path.read_text().replace(PLACEHOLDER, str(folder)))
    return folder


RUNS = {
    "grpo": ("raft.objective=grpo", "raft.eval_prompts={}/held_out.jsonl", "raft.eval_samples=4"),
    "rounds": ("raft.adaptive=true", "raft.train_on=all"),
    "repairs": ("raft.attempts=2",),
    "stopped": ("verify.cache=false", "rollout.max_num_seqs=4"),
}
"""The settings of the runs of 68552e3f. Each finished one cycle; `stopped` was killed while it
sampled the second. Their model prints 1, which is right, or 2, each half of the time."""
STOPPED_RUNS = {
    "short": ("raft.objective=dr-grpo", "raft.problems_per_cycle=4", "verify.cache=false"),
    "taught": ("raft.teacher={}/teacher", "verify.cache=false"),
    "sql": ("verify.cache=false",),
    "mined": ("verify.cache=false",),
}
"""The settings of the runs of 1e24dd42. Each was killed in its second cycle. Their model writes a
program, a query or a function's body, each a third of the time."""
FORMAT_4_RUNS = {
    "patches": ("verify.cache=false",),
    "episodes": ("raft.objective=grpo", "rollout.max_turns=3", "verify.cache=false"),
    "queries": ("verify.cache=false",),
}
"""The settings of the runs of 8f5d8d83. Each was killed in its second cycle. Their model writes a
right or a wrong edit or query, except that `make_agent_model` made the one for the episodes."""
FORMAT_5_RUNS = {
    "partial": (
        *("raft.objective=grpo", "raft.problems_per_cycle=2", "raft.max_staleness=2"),
        *("train.schedule=constant", "verify.cache=false"),
    ),
    "long": ("raft.filter_overlong_prompts=true", "verify.cache=false"),
}
"""The settings of the RAFT runs of ff6980c5. Each was killed in its second cycle. Their model
prints 1, which is right, or 2. `partial` has judged samples in its queue. `long` has the default
lengths of that release, which left out one problem."""
FORMAT_6_RUNS = {
    "fixes": ("verify.compiler_fixes=true", "verify.cache=false"),
    "batches": (
        *("raft.objective=grpo", "raft.problems_per_cycle=2"),
        *("train.schedule=constant", "verify.cache=false"),
    ),
}
"""The settings of the RAFT runs of c55f45b6. Each was killed in its second cycle. Their model
writes a Rust program that prints 2, or one that prints 1 once the compiler has fixed it. So the
verdicts of `fixes` have `fixed_code`."""
RELEASE_OF_RUN = {
    **dict.fromkeys(RUNS, "68552e3f"),
    **dict.fromkeys(STOPPED_RUNS, "1e24dd42"),
    **dict.fromkeys(FORMAT_4_RUNS, "8f5d8d83"),
    **dict.fromkeys(FORMAT_5_RUNS, "ff6980c5"),
    **dict.fromkeys(FORMAT_6_RUNS, "c55f45b6"),
}
_LENGTHS = ("rollout.max_tokens=8", "rollout.max_model_len=512")
_SETTINGS = (
    *("rollout.engine=transformers", "rollout.dtype=float32"),
    *("train.dtype=fp32", "train.workers=1", "train.epochs=1"),
    *("train.lora.rank=1", "train.lora.target_modules=[q_proj]", "benchmark.resamples=100"),
)


def raft_command(folder, name, cycles):
    """The arguments that made the run `name` in `folder`, for this many cycles."""
    problems, samples = "slow" if name == "stopped" else "problems", 8
    if name not in RUNS:
        problems, samples = name, 16
    model = "agent" if name == "episodes" else "base"
    words = ["raft", "train", "--model", folder / model, "--output", folder / name]
    words += ["--prompts", folder / f"{problems}.jsonl"]
    words += ["--cycles", cycles, "--samples-per-prompt", samples]
    lengths = () if name == "long" else _LENGTHS
    of_run = (RUNS | STOPPED_RUNS | FORMAT_4_RUNS | FORMAT_5_RUNS | FORMAT_6_RUNS)[name]
    for setting in (*_SETTINGS, *lengths, *of_run):
        words += ["--set", setting.format(folder)]
    return [*map(str, words)]


def sft_command(folder):
    """The arguments of the finished SFT run of ff6980c5. It has the default `train.max_length` of
    that release, which left out one conversation."""
    words = ["sft", "train", "--model", folder / "base", "--output", folder / "sft"]
    words += ["--data", folder / "sft.jsonl"]
    for setting in _SETTINGS:
        words += ["--set", setting]
    return [*map(str, words)]


def pipeline_command(folder):
    """The arguments of the pipeline of c55f45b6, which was killed in the second of two cycles."""
    words = ["pipeline", "--model", folder / "base", "--output", folder / "pipeline"]
    data = f"sft.data={folder}/sft.jsonl", f"benchmark.prompts={folder}/test.jsonl"
    raft = f"raft.prompts={folder}/batches.jsonl", "raft.cycles=2", "raft.samples_per_prompt=16"
    for setting in (*_SETTINGS, *_LENGTHS, *data, *raft, "verify.cache=false"):
        words += ["--set", setting]
    return [*map(str, words)]
