"""Commits judged samples to a folder's shards, and prepares a folder for resuming.

Committed samples survive a crash and are not generated again.

Samples are stored in the same way whether they come from engines, from a server or from the
problems' reference solutions.
"""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

import pyarrow as pa

from haloforge.console.progress import Stage
from haloforge.runtime.sampling.judging import StoredRows, VerdictCounter
from haloforge.runtime.sampling.verifiers import Problems, judge_each
from haloforge.runtime.session import Session
from haloforge.schema import Outcome, Problem, Sample
from haloforge.store.shards import (
    ShardWriter,
    archive_corrupt,
    committed_ids,
    lost_ids,
    read_judged,
    unplayed_ids,
)
from haloforge.verify.settings import VerifySettings

COUNTED = ["sample_id", "problem_id", "index", "num_tokens"]
"""The columns of a table of samples that the progress bar and the metrics need."""


class Committer:
    """Writes judged samples to shards, and counts them in the stage's progress bar and in the
    metrics. `tested` says whether any problem has tests, as opposed to being only compiled."""

    def __init__(self, session: Session, shards: ShardWriter, stage: Stage, tested: bool) -> None:
        self.stage = stage
        self._observer = session.observer
        self._shards = shards
        self._counter = VerdictCounter(session, stage, tested)

    def add(self, sample: dict[str, Any], verdict: dict[str, Any]) -> None:
        self._shards.add(sample, verdict)
        self._count(sample, verdict)

    def add_tables(self, samples: pa.Table, verdicts: pa.Table) -> None:
        """Adds a table of samples with the table of their verdicts. Texts and tokens are not
        converted to Python objects, because all samples of a run pass through the driver."""
        self._shards.add_tables(samples, verdicts)
        counted = samples.select(COUNTED).to_pylist()
        for sample, verdict in zip(counted, verdicts.to_pylist(), strict=True):
            self._count(sample, verdict)

    def _count(self, sample: dict[str, Any], verdict: dict[str, Any]) -> None:
        self._observer.judged(sample, verdict)
        self._counter.add(sample, verdict)


@dataclass(frozen=True)
class SampleStore:
    """A folder of judged samples, with methods to add samples to it and to resume after a stop."""

    session: Session
    folder: Path
    title: str
    """The name of the stage in progress bars and messages."""
    problems: dict[str, Problem]
    """The problems that the samples belong to, by id."""
    verify: VerifySettings

    @property
    def has_tests(self) -> bool:
        return any(map(self.verify.is_tested, self.problems.values()))

    def resume(self) -> None:
        """Prepares the folder for resuming. Corrupt commits are archived, so that their samples
        count as missing. Samples whose verdict is an infrastructure error are judged again."""
        for manifest in archive_corrupt(self.folder):
            self.session.report.say(
                f"{self.title}: {manifest} or one of its shards is damaged; they are regenerated"
            )
        unjudged_ids = frozenset(lost_ids(self.folder))
        if unjudged_ids:
            problems = self.needed(
                {row["problem_id"] for row in _samples_with_ids(self.folder, unjudged_ids)}
            )
            judge_again(self.session, self.folder, problems, self.title, self.verify)

    @contextmanager
    def committing(self, total: int, done: int = 0) -> Iterator[Committer]:
        """Provides a `Committer` with a progress bar for `total` samples, of which `done` already
        exist. The added samples are committed when the block ends, even if it ends with an
        error."""
        with (
            ShardWriter(self.folder) as shards,
            self.session.report.stage(self.title, total, "samples") as stage,
        ):
            if done:
                stage.already(done)
            yield Committer(self.session, shards, stage, self.has_tests)

    def judge(self, samples: Sequence[Sample]) -> None:
        """Judges and commits the `samples` that are not committed yet."""
        done = committed_ids(self.folder)
        rows = {
            sample.sample_id: sample.model_dump()
            for sample in samples
            if sample.sample_id not in done
        }
        if not rows:
            return
        problems = self.needed({row["problem_id"] for row in rows.values()})
        # `judge_each` takes a function that returns the samples, and not the samples themselves.
        read: StoredRows = partial(list, [*rows.values()])
        with self.committing(len(rows)) as committer:
            for sample, verdict in judge_each(
                self.session, self.title, self.verify, problems, rows=read, total=len(rows)
            ):
                committer.add(rows[sample["sample_id"]], verdict)

    def needed(self, names: set[str]) -> dict[str, Problem]:
        """Returns the problems whose ids are in `names`. Verifiers get only the problems that they
        need, because tests may take gigabytes."""
        return {name: self.problems[name] for name in names if name in self.problems}


def judge_again(
    session: Session,
    folder: Path,
    problems: Problems,
    title: str,
    verify: VerifySettings,
) -> None:
    """Judges the samples in `folder` whose verdict is an infrastructure error, and replaces their
    verdicts. A sample that gets such an error again is retried when the run is next resumed."""
    # A multi-turn episode that an infrastructure error cut short ("unplayed") has nothing to judge.
    ids = lost_ids(folder) - unplayed_ids(folder)
    if not ids:
        return
    with (
        ShardWriter(folder) as shards,
        session.report.stage(f"{title}: judging again", len(ids), "samples") as stage,
    ):
        rows = partial(_samples_with_ids, folder.resolve(), frozenset(ids))
        for row, verdict in judge_each(session, title, verify, problems, rows, len(ids)):
            shards.add(row, verdict)
            session.observer.judged(row, verdict)
            if verdict["outcome"] == Outcome.INFRA_ERROR:
                session.report.failed(verdict["diagnostics"], row["sample_id"])
            stage.advance()


def _samples_with_ids(folder: Path, ids: frozenset[str]) -> Iterator[dict[str, Any]]:
    """Yields the committed samples whose ids are in `ids`."""
    return (row.sample for row in read_judged(folder) if row.sample["sample_id"] in ids)
