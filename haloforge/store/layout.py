"""Names the files and folders of a run. No other module builds the name of a cycle's folder.

A RAFT run repeats cycles. In each, vLLM engines sample completions from the current model (the
policy), verifiers give each sample a verdict, and training produces a new LoRA adapter. A pipeline
chains SFT, RAFT and benchmarks. A repair attempt lets the model retry its failed samples with
feedback.
"""

import re
from pathlib import Path
from typing import NamedTuple

IDENTITY = "run.json"
"""The first file that a run writes. It records the inputs that determine the run's samples."""
STATISTICS = "raft_statistics.json"
"""The file with one record of statistics per RAFT cycle (raft/statistics.py)."""
SECONDS = "seconds.json"
"""The file with the wall-clock seconds of each stage of a cycle or pipeline. It is the first file
that a pipeline writes."""
CORRUPT = ".torn"
"""The suffix that is added to the name of a corrupt file to archive it."""
ENGINE_RESTARTS = "engine_restarts.json"
"""The file, in a folder of samples, that counts the engine restarts during their generation."""
EVAL = "eval"
"""The subfolder of a cycle that holds its scores on held-out problems."""
START_EVAL = "start_eval"
"""The subfolder of a run that holds the initial policy's scores on held-out problems."""
METRICS = "metrics.jsonl"
"""The file with one JSON line per optimizer step, in the trained model's folder."""
PROBE = "probe.json"
"""The file with the trainer's log-probabilities on a fixed text, in the trained model's folder."""
POLICY_CHECK = "policy_check.json"
"""The file that records how closely the engines reproduced the trainer's log-probabilities. It is
in a folder of samples or in a merged model's folder."""
TRAINED_ON = "trained_on.u64"
"""The file with digests of the prompts that a model was trained on, in the model's folder."""
DROPPED = "dropped.parquet"
"""The file, in a cycle's folder, that names the rule that kept each sample out of training."""
TRAINING = ".training"
"""The suffix of the folder in which a model is being trained."""
LOGS = "logs"
"""The folder that holds a run's logs, and the records of its activity, state and software."""
ACTIVITY = "activity.jsonl"
"""The file that records what each actor did, with one JSON line per time interval."""
STATE = "state.json"
"""The file that holds the state of a run, such as running or finished."""
ENVIRONMENT = "environment.json"
"""The file that holds the software versions and the hardware with which a run last started."""
# A run's `state.json` holds one of these four states.
RUNNING = "running"
FINISHED = "finished"
STOPPED = "stopped"
FAILED = "failed"
FINAL = "final_model"
"""The folder of the model that an SFT run produces."""
REPORT = "report.html"
"""The run's report, as an HTML page."""
TENSORBOARD = "tensorboard"
"""The subfolder for TensorBoard's files. Both a run and a trained model have one."""
CONFIG = "config.yaml"
"""The file that holds the settings of a run."""
INPUTS = "inputs"
"""The subfolder with the rows that a run read from its data files (tasks/readings.py)."""
SAMPLES = "samples"
"""The subfolder that holds the Parquet shards of samples (store/shards.py)."""
VERDICTS = "verdicts"
"""The subfolder that holds the Parquet shards of verdicts."""
COMMITS = "commits"
"""The subfolder that holds the manifests, which list the valid shards (store/commits.py)."""
TRAINED = "trained.parquet"
"""The file, in a cycle's folder, that lists the samples that were selected for training."""
INFO_FILE = "haloforge.json"
"""The file, in a trained model's folder, that records how the model was made."""
BEST = "best"
"""The symbolic link to the adapter with the best held-out score."""
BEST_RECORD = "best.json"
"""The JSON file that names the adapter with the best held-out score."""
OPTIMIZER = "optimizer"
"""The subfolder of a cycle that holds the optimizer's state at the end of that cycle."""
TEACHER = "teacher"
"""The subfolder of a cycle or of a run that holds a teacher model's samples."""
EXTRA_BENCHMARK = "benchmark_"
"""The name prefix of the folders with a pipeline's results on additional benchmarks
(`benchmark.extra_prompts`). Each has a subfolder per model."""
RECHECK = "recheck"
"""The subfolder of a cycle that holds new samples for the run's first problems, which show whether
the policy has become worse at them."""
REGRESSION = "regression.json"
"""The file, in a cycle's folder, that holds the warning that the policy has become worse."""
GROUPS = "groups.json"
"""The file, in a cycle's folder, that lists the groups (the samples of one problem) that the
cycle took from QUEUE. It is used with partial rollouts, where sampling continues across cycles."""
QUEUE = "queue"
"""The subfolder of a run that holds judged samples for later cycles to take."""
ENGINE_LOAD = "engine_load.json"
"""The file, in a cycle's folder, that records how busy the engines were during sampling."""
SKIPPED = "skipped.json"
"""The file that marks a cycle that had nothing to learn from, and so has no adapter."""
# Matches `cycle_3` (samples), `cycle_3_final` (adapter) and `cycle_3_final.training`.
_CYCLE = re.compile(r"cycle_([1-9]\d{0,5})(?:_final(?:\.training)?)?")
_ATTEMPT = re.compile(r"attempt_(\d+)")


class CycleFolder(NamedTuple):
    """The folders of one cycle of a RAFT run.

    Cycle 0 stands for the policy that the run started from, and has only an `evaluation` folder.
    """

    run: Path
    number: int

    @property
    def samples(self) -> Path:
        """The cycle's main folder, which holds everything except the adapter."""
        return self.run / f"cycle_{self.number}"

    @property
    def adapter(self) -> Path:
        return self.run / f"cycle_{self.number}_final"

    @property
    def evaluation(self) -> Path:
        return self.samples / EVAL if self.number else self.run / START_EVAL

    @property
    def record(self) -> Path:
        """The folder with copies of the adapter's `haloforge.json` and `metrics.jsonl`, which
        remain if the adapter is deleted."""
        return self.samples / "record"

    @property
    def recorded(self) -> Path:
        """The folder from which to read the adapter's INFO_FILE and METRICS.

        Runs of earlier releases have no `record` folder, and keep these files only in the adapter.
        """
        return self.record if (self.record / INFO_FILE).is_file() else self.adapter

    @property
    def is_skipped(self) -> bool:
        return (self.samples / SKIPPED).is_file()

    def last_trained(self) -> "CycleFolder":
        """Returns this cycle or, if it was skipped, the latest earlier cycle that was not."""
        cycle = self
        while cycle.is_skipped:
            cycle = CycleFolder(self.run, cycle.number - 1)
        return cycle


class RunFolder(NamedTuple):
    """The folder of a RAFT run."""

    path: Path

    def cycle(self, number: int) -> CycleFolder:
        return CycleFolder(self.path, number)

    def cycles(self) -> list[CycleFolder]:
        """Returns the cycles that have started, in order."""
        cycles = {cycle_of(path) for path in self.path.glob("cycle_*")}
        return sorted(cycle for cycle in cycles if cycle is not None)

    def trained(self) -> list[CycleFolder]:
        """Returns the cycles whose adapter exists, in order."""
        return [cycle for cycle in self.cycles() if cycle.adapter.is_dir()]

    def newest(self) -> int:
        """Returns the number of the last cycle that has an adapter or was skipped, or else 0."""
        for cycle in reversed(self.cycles()):
            if cycle.adapter.is_dir() or cycle.is_skipped:
                return cycle.number
        return 0


def cycle_of(path: Path) -> CycleFolder | None:
    """Returns the cycle whose sample, adapter or training folder is `path`, or else None."""
    match = _CYCLE.fullmatch(path.name)
    return CycleFolder(path.parent, int(match[1])) if match else None


def training_folder(model: Path) -> Path:
    """Returns the folder in which `model` is trained, and from which its training resumes."""
    return model.with_name(f"{model.name}{TRAINING}")


def attempt_folder(folder: Path, attempt: int) -> Path:
    """Returns the folder of a repair attempt's samples, given the first attempt's `folder`."""
    return folder / f"attempt_{attempt}"


def attempt_of(folder: Path) -> int:
    """Returns the number of the attempt whose samples are in `folder`. Repairs start at 2."""
    match = _ATTEMPT.fullmatch(folder.name)
    return int(match[1]) if match else 1
