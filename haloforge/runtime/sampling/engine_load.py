"""Measures how busy engines are while they sample, whom they wait for, and their prefix caches.

The load is stored for each cycle, so that reports can plot it.
"""

import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from math import ceil
from pathlib import Path
from typing import Self

from haloforge.rollout.pool import EnginePool
from haloforge.runtime.session import Session
from haloforge.schema import Row
from haloforge.store.layout import ENGINE_LOAD, cycle_of
from haloforge.store.run import write_atomic

_LONG_WAIT = 0.25
_MIN_WAIT_S = 2.0


class EngineLoad(Row):
    """The load of the engines, summed over all engines."""

    engine_s: float = 0
    """The seconds during which an engine was measured."""
    request_s: float = 0
    """The number of requests in flight, integrated over time in seconds."""
    idle_s: float = 0
    """The seconds in which an engine had no request, because verifiers were still at work."""
    sampling_s: float = 0
    """The duration of the measurement, which is not summed over the engines."""
    verifying_s: float = 0
    """The seconds that all verifiers together were busy."""
    prompt_tokens: float = 0
    cached_tokens: float = 0
    """How many of the prompt tokens were found in the prefix cache."""

    @classmethod
    def read(cls, folder: Path) -> Self:
        """Reads the load that is stored in `folder`. A missing or corrupt file counts as no
        load."""
        with suppress(OSError, ValueError):
            return cls.model_validate_json((folder / ENGINE_LOAD).read_bytes())
        return cls()

    def add_to(self, folder: Path) -> None:
        """Adds this load to the load that is stored in `folder`."""
        before = self.read(folder)
        added = self.model_dump()
        total = EngineLoad(**{name: getattr(before, name) + added[name] for name in added})
        write_atomic(folder / ENGINE_LOAD, total.model_dump_json() + "\n")

    def figures(self) -> dict[str, float]:
        """Returns the figures of a cycle's record. One without data is left out."""
        figures = {}
        if self.engine_s:
            figures["requests_per_engine"] = self.request_s / self.engine_s
        if self.engine_s and self.verifying_s:
            figures["waited_for_verdicts"] = min(1.0, self.idle_s / self.engine_s)
            figures["verifying_s"] = self.verifying_s
        if self.prompt_tokens:
            figures["cache_hit_rate"] = self.cached_tokens / self.prompt_tokens
        return figures

    def advice(self, num_verifiers: int) -> str | None:
        """Says how many more cores would help, if the engines have waited for much of the time."""
        waited = self.figures().get("waited_for_verdicts", 0)
        if not (_LONG_WAIT <= waited < 1 and self.sampling_s * waited >= _MIN_WAIT_S):
            return None
        # So many verifiers would judge as fast as the engines generate.
        needed = ceil(self.verifying_s / (self.sampling_s * (1 - waited)))
        if needed <= num_verifiers:
            return None
        return (
            f"the engines waited for verdicts {waited:.0%} of the time; verifiers could use about "
            f"{needed - num_verifiers} more CPU cores than their {num_verifiers}, which a node "
            "without GPUs can supply"
        )


class LoadMeter:
    """Measures the engines' load since the meter was created. An engine that was restarted since
    then is left out."""

    def __init__(self, pool: EnginePool) -> None:
        self._pool = pool
        self._before = pool.loads(begins_stage=True)
        self._began = time.monotonic()

    def load(self) -> EngineLoad:
        """Returns how much the engines' cumulative counters have grown since the meter began."""
        sums = EngineLoad(sampling_s=time.monotonic() - self._began).model_dump()
        for engine, current in self._pool.loads().items():
            before = self._before.get(engine)
            if before and before["pid"] == current["pid"]:
                sums["engine_s"] += time.monotonic() - self._began
                for name in sums.keys() & current.keys():  # Only the reported counters are added.
                    sums[name] += current[name] - before[name]
        return EngineLoad(**sums)


@contextmanager
def measuring_load(session: Session, pool: EnginePool, folder: Path, title: str) -> Iterator[None]:
    """Measures the engines' load during a `with` block. The load is stored if `folder` belongs to a
    cycle. If the run has episodes (conversations of several turns), the hit rate of the prefix
    cache is also shown under `title`, because each turn should find its history in that cache."""
    is_cycle = cycle_of(folder) is not None
    has_episodes = session.settings.rollout.max_turns > 1
    if not (is_cycle or has_episodes):
        yield
        return
    meter = LoadMeter(pool)
    before_s = session.observer.verifying_s
    yield
    load = meter.load().model_copy(update={"verifying_s": session.observer.verifying_s - before_s})
    if is_cycle:
        load.add_to(folder)
    if has_episodes and load.prompt_tokens:
        hits = load.figures()["cache_hit_rate"]
        session.report.detail(f"{title}: {hits:.1%} of the prompt tokens were in the prefix cache")
