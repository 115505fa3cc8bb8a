"""The contents of a run's folder as plain data."""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any, Literal

from haloforge.benchmark.passk import Estimate
from haloforge.benchmark.results import Result
from haloforge.raft.health import Health
from haloforge.report.page.activity import Interval
from haloforge.report.page.columns import Counts
from haloforge.report.page.files import mapping
from haloforge.report.page.samples import ShownSample

Kind = Literal["pipeline", "raft", "sft", "benchmark", "nothing"]
State = Literal["finished", "running", "stopped", "empty"]


@dataclass(frozen=True)
class Status:
    """State of the run; `where` is its current or next step, `message` the error that ended it."""

    state: State
    where: str = ""
    message: str = ""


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
    """SFT, or the training of a cycle. `facts` come from the adapter's `haloforge.json`, which is
    written when it is `done`."""

    name: str
    steps: Sequence[Step]
    facts: Mapping[str, Any]
    done: bool


@dataclass(frozen=True)
class Cycle:
    """One cycle of RAFT. `record` is its entry in the statistics, empty while the cycle is running;
    `counts` are of the samples committed so far. `held_out` is its score on problems that are never
    trained on. `seconds` are by stage, `worked` is the time in which samples were made."""

    number: int
    counts: Counts
    record: Mapping[str, Any]
    held_out: Result | None
    seconds: Mapping[str, float]
    worked: float
    engine_restarts: int

    @property
    def selection(self) -> Mapping[str, Any]:
        """The record of which samples were selected for training."""
        return mapping(self.record.get("selection"))

    @property
    def health(self) -> Health | None:
        """Signs of a collapse, if they were measured."""
        with suppress(TypeError):  # written by another version
            if "health" in self.selection and self.selection.get("samples") != 0:
                return Health(**self.selection["health"])
        return None

    @property
    def tokens_per_second(self) -> float | None:
        """Of scored samples, while samples were made and judged."""
        mean = self.counts.mean_tokens
        return mean * self.counts.judged / self.worked if mean and self.worked else None

    @property
    def programs_per_second(self) -> float | None:
        """Scored programs, in the same time."""
        return self.counts.judged / self.worked if self.worked else None

    def measures(self) -> Mapping[str, Estimate]:
        """Measures on held-out problems."""
        return self.held_out.measures if self.held_out else {}


@dataclass(frozen=True)
class Measured:
    """One benchmark: its result if it has finished, and its committed samples."""

    name: str
    result: Result | None
    counts: Counts
    engine_restarts: int


@dataclass(frozen=True)
class Note:
    """A warning or an error in a log."""

    at: str
    level: str
    stage: str
    message: str


@dataclass(frozen=True)
class Run:
    """All data of the page. Fields are empty as long as the folder has nothing for them."""

    name: str
    kind: Kind
    status: Status
    benchmarks: Sequence[Measured] = ()
    start: Result | None = None
    cycles: Sequence[Cycle] = ()
    trainings: Sequence[Training] = ()
    seconds: Mapping[str, float] = field(default_factory=dict)
    settings: Mapping[str, Any] = field(default_factory=dict)
    about: Mapping[str, Any] = field(default_factory=dict)
    versions: Mapping[str, str] = field(default_factory=dict)
    hardware: Mapping[str, Any] = field(default_factory=dict)
    activity: Sequence[Interval] = ()
    samples: Sequence[ShownSample] = ()
    notes: Sequence[Note] = ()
    noted: Mapping[str, int] = field(default_factory=dict)
    unreadable: Sequence[str] = ()

    @property
    def results(self) -> dict[str, Result]:
        """Results of the finished benchmarks, by name."""
        return {each.name: each.result for each in self.benchmarks if each.result}

    @property
    def scores(self) -> dict[int, Result]:
        """Results on held-out problems by cycle; 0 is the policy that the run began with."""
        scored = {0: self.start, **{cycle.number: cycle.held_out for cycle in self.cycles}}
        return {number: result for number, result in scored.items() if result}

    @property
    def counted(self) -> dict[str, Counts]:
        """Counts of each benchmark and cycle with samples, in the order in which they ran."""
        named = {f"benchmark {each.name}".strip(): each.counts for each in self.benchmarks}
        cycles = {f"cycle {cycle.number}": cycle.counts for cycle in self.cycles}
        last = named.pop("benchmark raft", None) if self.kind == "pipeline" else None
        counted = {**named, **cycles, **({"benchmark raft": last} if last else {})}
        return {name: counts for name, counts in counted.items() if counts.samples}
