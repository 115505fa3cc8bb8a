"""Measures how busy the engines are while they sample, and how well their prefix caches work.

The load is stored for each cycle, so that reports can plot it.
"""

import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Self

from haloforge.config import Settings
from haloforge.console.progress import Report
from haloforge.rollout.pool import EnginePool
from haloforge.schema import Row
from haloforge.store.layout import ENGINE_LOAD, cycle_of
from haloforge.store.run import write_atomic


class EngineLoad(Row):
    """The load of the engines, summed over all engines."""

    engine_s: float = 0
    """The seconds during which an engine was measured."""
    request_s: float = 0
    """The number of requests in flight, integrated over time in seconds."""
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
        """Returns the mean number of requests per engine and the hit rate of the prefix cache. A
        figure without data is left out."""
        figures = {}
        if self.engine_s:
            figures["requests_per_engine"] = self.request_s / self.engine_s
        if self.prompt_tokens:
            figures["cache_hit_rate"] = self.cached_tokens / self.prompt_tokens
        return figures


class LoadMeter:
    """Measures the engines' load since the meter was created. An engine that was restarted since
    then is left out."""

    def __init__(self, pool: EnginePool) -> None:
        self._pool = pool
        self._before = pool.loads()
        self._began = time.monotonic()

    def load(self) -> EngineLoad:
        """Returns how much the engines' cumulative counters have grown since the meter began."""
        sums = EngineLoad().model_dump()
        for engine, current in self._pool.loads().items():
            before = self._before.get(engine)
            if before and before["pid"] == current["pid"]:
                sums["engine_s"] += time.monotonic() - self._began
                for name in sums.keys() & current.keys():  # Only the reported counters are added.
                    sums[name] += current[name] - before[name]
        return EngineLoad(**sums)


@contextmanager
def measuring_load(
    settings: Settings, report: Report, pool: EnginePool, folder: Path, title: str
) -> Iterator[None]:
    """Measures the engines' load during a `with` block. The load is stored if `folder` belongs to a
    cycle. If the run has episodes (conversations of several turns), the hit rate of the prefix
    cache is also shown under `title`, because each turn should find its history in that cache."""
    is_cycle = cycle_of(folder) is not None
    has_episodes = settings.rollout.max_turns > 1
    if not (is_cycle or has_episodes):
        yield
        return
    meter = LoadMeter(pool)
    yield
    load = meter.load()
    if is_cycle:
        load.add_to(folder)
    if has_episodes and load.prompt_tokens:
        hits = load.figures()["cache_hit_rate"]
        report.detail(f"{title}: {hits:.1%} of the prompt tokens were in the prefix cache")
