"""Commits judged samples to a folder's shards, and prepares a folder for resuming.

Committed samples survive a crash and are not generated again.

Samples are stored in the same way whether they come from engines, from a server or from the
problems' reference solutions.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

import pyarrow as pa

from haloforge.console.progress import Stage
from haloforge.runtime.sampling.stream import Request, SampleStream
from haloforge.runtime.session import Session
from haloforge.schema import VERDICT_SCHEMA, Outcome, Problem
from haloforge.store.shards import (
    Judged,
    ShardWriter,
    archive_corrupt,
    lost_ids,
    read_judged,
    unplayed_ids,
)
from haloforge.verify.settings import VerifySettings
from haloforge.verify.workers.queue import Row

_COUNTED = ["sample_id", "problem_id", "index", "num_tokens"]


class Committer:
    """Writes judged samples to shards, and counts them in the stage's progress bar and in the
    metrics. `tested` says whether any problem has tests, as opposed to being only compiled."""

    def __init__(self, session: Session, shards: ShardWriter, stage: Stage, tested: bool) -> None:
        self.stage = stage
        self._session = session
        self._shards = shards
        self._tested = tested
        self._num_good = 0

    def add(self, sample: Row, verdict: Row) -> None:
        self._shards.add(sample, verdict)
        self._count(sample, verdict)

    def add_table(self, samples: pa.Table, verdicts: Sequence[Row]) -> list[Row]:
        """Adds a table of samples, and returns their ids and lengths. Texts and tokens are not
        converted to Python objects, because all samples of a run pass through the driver."""
        if verdicts:
            self._shards.add_tables(samples, pa.Table.from_pylist(verdicts, VERDICT_SCHEMA))
        counted: list[Row] = samples.select(_COUNTED).to_pylist()
        for sample, verdict in zip(counted, verdicts, strict=True):
            self._count(sample, verdict)
        return counted

    def _count(self, sample: Row, verdict: Row) -> None:
        self._session.observer.judged(sample, verdict)
        # A verdict shows that the run works again, if it was waiting after the loss of a node.
        self._session.outages.progressed()
        outcome = verdict["outcome"]
        if outcome == Outcome.INFRA_ERROR:
            self._session.report.failed(verdict["diagnostics"], sample["sample_id"])
        self._num_good += outcome == Outcome.PASSED if self._tested else verdict["compiled"]
        good = f"{self._num_good} {'passed' if self._tested else 'compile'}"
        self.stage.advance(1, f"{good} since it resumed" if self.stage.resumed else good)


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
        # An episode that an infrastructure error cut short has nothing to judge.
        ids = lost_ids(self.folder) - unplayed_ids(self.folder)
        if not ids:
            return
        report = self.session.report
        stored = (row.sample for row in read_judged(self.folder))
        lost = [sample for sample in stored if sample["sample_id"] in ids]
        # Without its `end_reason`, an episode counts as judged again rather than as played again.
        lost = [sample | {"end_reason": None} for sample in lost]
        problems = {
            name: self.problems[name]
            for name in {each["problem_id"] for each in lost}
            if name in self.problems
        }
        with (
            ShardWriter(self.folder) as shards,
            report.stage(f"{self.title}: judging again", len(ids), "samples") as stage,
        ):
            for each in judge_each(self.session, self.title, self.verify, problems, lost, len(ids)):
                shards.add(each.sample, each.verdict)
                self.session.observer.judged(each.sample, each.verdict)
                if each.verdict["outcome"] == Outcome.INFRA_ERROR:
                    report.failed(each.verdict["diagnostics"], each.sample["sample_id"])
                stage.advance()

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


def judge_each(
    session: Session,
    title: str,
    settings: VerifySettings,
    problems: Mapping[str, Problem],
    samples: Iterable[Row],
    num_samples: int,
) -> Iterator[Judged]:
    """Judges samples that already have their completions, and yields each once, in any order. A
    sample's problem is in `problems`, unless the sample has it as JSON."""
    requests = (
        Request(sample, None if sample.get("problem") else problems.get(sample["problem_id"]))
        for sample in samples
    )
    with session.verifiers.queue(settings, problems.values(), num_samples) as verifiers:
        for judged in SampleStream(verifiers, title).run(requests):
            yield from judged
