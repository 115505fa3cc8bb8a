"""The layout of a run's folder. No other module spells the name of a cycle's folder."""

import re
from pathlib import Path
from typing import NamedTuple

IDENTITY = "run.json"
"""What decided the samples of a run (store/run.py): its first file."""
STATISTICS = "raft_statistics.json"
"""A record per cycle of RAFT (raft/statistics.py)."""
SECONDS = "seconds.json"
"""Wall seconds by stage, of a cycle or of a pipeline, whose first file it is."""
CORRUPT = ".torn"
"""The suffix of a corrupt file once it is archived."""
ENGINE_RESTARTS = "engine_restarts.json"
"""In a folder of samples: how many engines were restarted for them."""
EVAL, START_EVAL = "eval", "start_eval"
"""The folders of scores on held-out problems: in a cycle's, and in the run's of its start."""
METRICS = "metrics.jsonl"
"""A JSON line per optimizer step, in the folder of what was trained."""
PROBE = "probe.json"
"""The trainer's log-probabilities on a fixed text, in the folder of what was trained."""
POLICY_CHECK = "policy_check.json"
"""How well the engines reproduced that probe, in a folder of samples or of a merged model."""
TRAINED_ON = "trained_on.u64"
"""Digests of the questions that a model was trained on, in its folder."""
DROPPED = "dropped.parquet"
"""The rule that kept each sample of a cycle out of training, in the cycle's folder."""
TRAINING = ".training"
"""The suffix of the folder in which a model is being trained."""
LOGS = "logs"
"""The folder of logs, and of the files below."""
ACTIVITY = "activity.jsonl"
"""What each actor did, a JSON line per interval."""
STATE, ENVIRONMENT = "state.json", "environment.json"
"""The state of a run; versions and hardware of its last attempt."""
RUNNING, FINISHED, STOPPED, FAILED = "running", "finished", "stopped", "failed"
FINAL = "final_model"
"""The model of SFT."""
REPORT = "report.html"
"""The report of the run, as a page."""
TENSORBOARD = "tensorboard"
"""The folder of TensorBoard's files, in the run's and in that of what was trained."""
CONFIG = "config.yaml"
"""The settings of a run."""
SAMPLES, VERDICTS, COMMITS = "samples", "verdicts", "commits"
"""The subfolders of a folder of samples (store/shards.py)."""
TRAINED = "trained.parquet"
"""The samples that a cycle selected for training, in the cycle's folder."""
INFO_FILE = "haloforge.json"
"""The provenance of what was trained, in its folder."""
BEST, BEST_RECORD = "best", "best.json"
"""A link to the adapter with the best held-out score, and the same as a file."""
OPTIMIZER = "optimizer"
"""The folder of the optimizer's state after a cycle, in the cycle's folder."""
TEACHER = "teacher"
"""The folder of a teacher's samples, in that of a cycle or of the run."""
GROUPS = "groups.json"
"""With partial rollouts, the groups that a cycle took from the queue, in the cycle's folder."""
QUEUE = "queue"
"""The folder of judged samples that a later cycle may take, in the run's folder."""
ENGINE_LOAD = "engine_load.json"
"""How busy the engines were while a cycle sampled, in the cycle's folder."""
SKIPPED = "skipped.json"
"""Marks the folder of a cycle that had nothing to learn from, and so has no adapter."""
_CYCLE = re.compile(r"cycle_([1-9]\d{0,5})(?:_final(?:\.training)?)?")
_ATTEMPT = re.compile(r"attempt_(\d+)")


class CycleFolder(NamedTuple):
    """The folders of a cycle of the RAFT run in `run`. Cycle 0 stands for the policy that the run
    started from, which has only an `evaluation`."""

    run: Path
    number: int

    @property
    def samples(self) -> Path:
        """The folder of everything but the adapter."""
        return self.run / f"cycle_{self.number}"

    @property
    def adapter(self) -> Path:
        return self.run / f"cycle_{self.number}_final"

    @property
    def evaluation(self) -> Path:
        return self.samples / EVAL if self.number else self.run / START_EVAL

    @property
    def record(self) -> Path:
        """The folder with copies of the adapter's INFO_FILE and METRICS."""
        return self.samples / "record"

    @property
    def recorded(self) -> Path:
        """The folder to read those two files from. Both releases wrote them only in the adapter."""
        return self.record if (self.record / INFO_FILE).is_file() else self.adapter

    @property
    def is_skipped(self) -> bool:
        return (self.samples / SKIPPED).is_file()

    def last_trained(self) -> "CycleFolder":
        """The cycle whose policy this one ends with: itself, unless it was skipped."""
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
        """The cycles that have begun, in order."""
        return sorted({cycle for path in self.path.glob("cycle_*") if (cycle := cycle_of(path))})

    def trained(self) -> list[CycleFolder]:
        """The cycles whose adapter is there, in order."""
        return [cycle for cycle in self.cycles() if cycle.adapter.is_dir()]

    def newest(self) -> int:
        """The last cycle that has an adapter or was skipped; 0 if there is none."""
        ended = (each for each in self.cycles()[::-1] if each.adapter.is_dir() or each.is_skipped)
        return next((cycle.number for cycle in ended), 0)


def cycle_of(path: Path) -> CycleFolder | None:
    """The cycle that has `path` as its folder of samples, its adapter or its training's folder."""
    match = _CYCLE.fullmatch(path.name)
    return CycleFolder(path.parent, int(match[1])) if match else None


def training_folder(model: Path) -> Path:
    """The folder in which `model` is trained, and from which that training resumes."""
    return model.with_name(f"{model.name}{TRAINING}")


def attempt_folder(folder: Path, attempt: int) -> Path:
    """Where the samples of `attempt` are, for first ones in `folder`."""
    return folder / f"attempt_{attempt}"


def attempt_of(folder: Path) -> int:
    """The attempt whose samples are in `folder`; 1 unless they are repairs."""
    return int(match[1]) if (match := _ATTEMPT.fullmatch(folder.name)) else 1
