"""The data classes that hold what the HTML report reads from a run's folder."""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any, Literal

from haloforge.benchmark.passk import Estimate
from haloforge.benchmark.results import Result
from haloforge.raft.changes import Change
from haloforge.raft.health import Health
from haloforge.report.page.activity import Interval
from haloforge.report.page.columns import Counts
from haloforge.report.page.files import mapping
from haloforge.report.page.samples import ShownSample

Kind = Literal["pipeline", "raft", "sft", "benchmark", "nothing"]
State = Literal["finished", "running", "stopped", "empty"]


@dataclass(frozen=True)
class Status:
    """Whether a run has finished, is running or has stopped."""

    state: State
    where: str = ""
    """The part of the run that is in progress, or that comes next."""
    message: str = ""
    """The message of the error that ended the run, if any."""


@dataclass(frozen=True)
class Step:
    """One optimizer step. Losses are in nats per trained token."""

    step: int
    loss: float
    lr: float | None
    eval_loss: float | None
    tokens_per_s: float | None
    grad_norm: float | None = None


@dataclass(frozen=True)
class Training:
    """One training: either the SFT stage or the training of one cycle."""

    name: str
    steps: Sequence[Step]
    facts: Mapping[str, Any]
    """The training's summary from the adapter's `haloforge.json`. It is empty until the training
    has finished."""
    done: bool


@dataclass(frozen=True)
class Cycle:
    """One cycle of RAFT."""

    number: int
    counts: Counts
    """Statistics of the cycle's samples that have been judged and stored so far."""
    record: Mapping[str, Any]
    """The cycle's entry in the run's statistics. It is empty while the cycle is running."""
    held_out: Result | None
    """The cycle's score on problems that are never trained on."""
    seconds: Mapping[str, float]
    """The wall time of each phase of the cycle."""
    worked: float
    """The seconds spent on generating and judging samples."""
    engine_restarts: int

    @property
    def selection(self) -> Mapping[str, Any]:
        """The cycle's record of which samples were selected for training, or an empty mapping."""
        return mapping(self.record.get("selection"))

    @property
    def health(self) -> Health | None:
        """The metrics that indicate a policy collapse, or None if they were not measured."""
        with suppress(TypeError):  # Another version may have recorded different fields.
            if "health" in self.selection and self.selection.get("samples") != 0:
                return Health(**self.selection["health"])
        return None

    @property
    def tokens_per_second(self) -> float | None:
        """The tokens of scored samples per second of generating and judging."""
        mean = self.counts.mean_tokens
        return mean * self.counts.judged / self.worked if mean and self.worked else None

    @property
    def programs_per_second(self) -> float | None:
        """The number of scored programs per second of generating and judging."""
        return self.counts.judged / self.worked if self.worked else None

    def measures(self) -> Mapping[str, Estimate]:
        """Returns the cycle's metrics on held-out problems."""
        return self.held_out.measures if self.held_out else {}


@dataclass(frozen=True)
class Measured:
    """One benchmark, with the statistics of its samples and, once it has finished, its result."""

    name: str
    result: Result | None
    counts: Counts
    engine_restarts: int


@dataclass(frozen=True)
class Note:
    """A warning or an error from the run's logs."""

    at: str
    level: str
    stage: str
    message: str


@dataclass(frozen=True)
class Run:
    """All the data that the report shows. A field is empty if the folder has no data for it yet."""

    name: str
    kind: Kind
    status: Status
    benchmarks: Sequence[Measured] = ()
    start: Result | None = None
    """The score of the starting policy on held-out problems."""
    cycles: Sequence[Cycle] = ()
    changes: Sequence[Change] = ()
    trainings: Sequence[Training] = ()
    seconds: Mapping[str, float] = field(default_factory=dict)
    """The wall time of each stage of a pipeline."""
    settings: Mapping[str, Any] = field(default_factory=dict)
    about: Mapping[str, Any] = field(default_factory=dict)
    """The recorded base model, package versions and hardware."""
    versions: Mapping[str, str] = field(default_factory=dict)
    """The version of each package, taken from `about`."""
    hardware: Mapping[str, Any] = field(default_factory=dict)
    """The description of the hardware, taken from `about`."""
    activity: Sequence[Interval] = ()
    """The periods in which engines, verifiers and trainers were busy."""
    samples: Sequence[ShownSample] = ()
    """The samples that the report shows as examples."""
    notes: Sequence[Note] = ()
    """The latest warnings and errors in the logs."""
    noted: Mapping[str, int] = field(default_factory=dict)
    """The total number of warnings and errors in the logs, by log level."""
    unreadable: Sequence[str] = ()
    """Error messages about the files that could not be read."""
    extra_results: Mapping[str, Mapping[str, Result]] = field(default_factory=dict)
    """A pipeline's results on each additional file of problems (`benchmark.extra_prompts`), by
    stage."""

    @property
    def results(self) -> dict[str, Result]:
        """The results of the finished benchmarks, by name."""
        return {each.name: each.result for each in self.benchmarks if each.result}

    @property
    def scores(self) -> dict[int, Result]:
        """The results on held-out problems, by cycle. Cycle 0 is the starting policy."""
        scored = {0: self.start, **{cycle.number: cycle.held_out for cycle in self.cycles}}
        return {number: result for number, result in scored.items() if result}

    @property
    def counted(self) -> dict[str, Counts]:
        """The statistics of each benchmark and cycle that has samples, in execution order."""
        named = {f"benchmark {each.name}".strip(): each.counts for each in self.benchmarks}
        cycles = {f"cycle {cycle.number}": cycle.counts for cycle in self.cycles}
        # A pipeline benchmarks its RAFT model after the cycles, so that benchmark comes last.
        last = {}
        if self.kind == "pipeline" and "benchmark raft" in named:
            last["benchmark raft"] = named.pop("benchmark raft")
        counted = named | cycles | last
        return {name: counts for name, counts in counted.items() if counts.samples}
