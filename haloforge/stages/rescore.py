"""Judges stored samples, for example from another trainer, without loading a model.

`rescore` then commits verdicts to a work folder, so that it can resume, and finally
combines them into one Parquet file.

A rerun tries each lost sample again. A job's identity records its inputs and settings, so that
verdicts from different inputs are never mixed.
"""

import json
import os
import shutil
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from itertools import islice
from pathlib import Path
from typing import Any

import pyarrow as pa
import pyarrow.parquet as pq

from haloforge.benchmark.coverage import Coverage
from haloforge.config import Settings
from haloforge.errors import InputError
from haloforge.runtime.sampling.committing import Committer, judge_each
from haloforge.runtime.session import Session
from haloforge.runtime.toolchains import check_problems
from haloforge.schema import UNSCORED, VERDICT_SCHEMA, Outcome, Problem, Verdict
from haloforge.store import shards
from haloforge.store.layout import COMMITS, SAMPLES, VERDICTS
from haloforge.store.layout import IDENTITY as RUN_FILE
from haloforge.store.lock import LOCK, release
from haloforge.store.outputs import Outputs, is_free
from haloforge.store.run import Identity, differences, open_run
from haloforge.tasks.benchmark_problems import read_source
from haloforge.tasks.problems import prompts_digest
from haloforge.tasks.readiness import unready_tasks
from haloforge.tasks.samples import SampleFileScan, read_samples, scan
from haloforge.tasks.sql.predictions import has_queries, problem_order
from haloforge.tasks.sql_protocols import evaluators_of

IDENTITY = b"haloforge"
"""The key of the Parquet metadata that records the inputs and settings behind the verdicts."""
_GROUP_ROWS = 4096  # The number of verdicts that are read from or written to Parquet at once.


@dataclass(frozen=True)
class Rescoring:
    """A validated job that judges the samples in `source` and writes their verdicts to `output`."""

    source: Path
    problems: dict[str, Problem] | None
    """The problems by id, or None if each sample's row carries its own problem."""
    output: Path
    outputs: Outputs
    """The guard that keeps `output` and `work` from overwriting unrelated files."""
    work: Path
    """The folder to which verdicts are committed until all samples are judged."""
    found: SampleFileScan
    """A summary of the samples' file: its digest, its row count, and in `kinds` one example problem
    for each combination of language and judge."""
    tested: bool
    """Whether any of the samples' problems has tests."""
    identity: Identity
    complete: bool
    """Whether `output` already holds all verdicts, and none of them is an infrastructure error."""
    order: tuple[str, ...] = ()
    """The problem id of each sample, for a file whose rows do not name their problems."""
    unready: frozenset[str] = frozenset()
    """The ids of the problems for which `env prepare --tasks` prepared no environment. Their
    samples are not judged."""

    def coverage(self) -> Coverage | None:
        """Returns the pass rate over the whole task set, with counts of the tasks not judged.

        It applies only to problems that ask for edits to a repository, as in SWE-bench, which are
        called tasks and are conventionally scored over a whole set. Returns None for other
        problems, or if every task has a verdict.
        """
        problems = self.problems or {}
        if not any(problem.asks_for_edits for problem in problems.values()):
            return None
        passed = Counter[str]()
        scored = Counter[str]()
        for verdict in _read_verdicts(self.output):
            if (problem_id := verdict["problem_id"]) in problems:
                passed[problem_id] += verdict["outcome"] == Outcome.PASSED
                scored[problem_id] += verdict["outcome"] not in UNSCORED
        counts = {problem_id: (passed[problem_id], scored[problem_id]) for problem_id in scored}
        return Coverage.of(counts, len(problems), self.unready)


def plan(
    settings: Settings, source: Path, problems: str | None, output: Path, fresh: bool = False
) -> Rescoring:
    """Checks all inputs before Ray starts, and returns the job. `fresh` archives an old `output`.

    Raises InputError that names the file, row and field of an invalid input, or says how an
    existing output differs.
    """
    if output.suffix != ".parquet":
        raise InputError(
            f"{output}: verdicts are written as Parquet; use a path that ends in .parquet"
        )
    problems_by_id = None
    if problems is not None:
        problems_by_id = {each.problem_id: each for each in read_source(problems, settings)}
    known_problems = [*(problems_by_id or {}).values()]
    # A file of SQL predictions has no problem ids, so its queries are matched by position.
    order = problem_order(source, problems, known_problems) if has_queries(source) else []
    unready = frozenset(unready_tasks(problems or "", problems_by_id or ()))
    continued = {problem.problem_id for problem in known_problems if problem.prefix}
    scanned = scan(source, problems_by_id, order, unready, continued)
    to_check = [*known_problems, *scanned.kinds.values()]
    check_problems(settings, to_check)
    tested = any(settings.verify.is_tested(problem) for problem in to_check)
    inputs = {
        "what": "verify",
        "samples": scanned.digest,
        "problems": prompts_digest(known_problems),
        "verify": settings.verify.verdict_identity(),
    }
    identity: Identity = json.loads(json.dumps(inputs))  # Normalise to the stored JSON form.
    work = output.with_name(f"{output.name}.work")

    def is_ours(path: Path) -> bool:
        """Returns whether an existing work folder or output was written by this command."""
        return _is_work_folder(path) if path == work else _is_verdicts_file(path, identity)

    outputs = Outputs([output, work], is_ours, fresh)
    if fresh:
        outputs.archive()
    complete = not is_free(output) and not scores(output).lost
    if complete:
        # The previous attempt may have stopped before it removed the work folder.
        _remove_work_folder(work)
    return Rescoring(
        source=source,
        problems=problems_by_id,
        output=output,
        outputs=outputs,
        work=work,
        found=scanned,
        tested=tested,
        identity=identity,
        complete=complete,
        order=tuple(order),
        unready=unready,
    )


def rescore(session: Session, rescoring: Rescoring) -> None:
    """Judges the samples whose verdict is missing or is an infrastructure error.

    Then writes all verdicts to `output`, in the order of the samples. Raises InfraError if judging
    has to stop, and keeps the verdicts made so far.
    """
    # Sizing the pool of verifiers raises if the cluster is too small, before anything is written.
    _ = session.fleet
    # Tell the user if SQL queries are judged by a benchmark's official rule, such as Spider's.
    if evaluators := evaluators_of((rescoring.problems or {}).values()):
        session.report.say(
            f"verify: scoring queries by {evaluators}; set benchmark.protocol=own to score them as "
            "in training"
        )
    open_run(rescoring.work, rescoring.identity)
    # An existing output holds the verdicts of an earlier attempt, some of which may be lost.
    if not is_free(rescoring.output):
        _restore(rescoring)
    done = shards.committed_ids(rescoring.work) - shards.lost_ids(rescoring.work)
    if len(done) < rescoring.found.rows:
        _judge(session, rescoring, done)
    _assemble(rescoring)


def _restore(rescoring: Rescoring) -> None:
    """Copies the verdicts in `output` back into the work folder, so that judging can resume."""
    committed = shards.committed_ids(rescoring.work)
    with shards.ShardWriter(rescoring.work) as writer:
        for index, verdict in enumerate(_read_verdicts(rescoring.output)):
            if verdict["sample_id"] not in committed:
                writer.add(_without_text({**verdict, "index": index}), verdict)


def judge_all(
    session: Session,
    stage_name: str,
    problems: dict[str, Problem],
    samples: Sequence[dict[str, Any]],
    unit: str = "samples",
) -> dict[str, Verdict]:
    """Judges samples that are already in memory, and returns their verdicts by sample id. Unlike
    `rescore`, it stores nothing. `problems` maps ids to problems, and `stage_name` and `unit` label
    the progress bar."""
    verify = session.settings.verify
    verdicts = {}
    with session.report.stage(stage_name, len(samples), unit) as stage:
        for each in judge_each(session, stage_name, verify, problems, samples, len(samples)):
            verdicts[each.sample["sample_id"]] = Verdict(**each.verdict)
            stage.advance()
    return verdicts


def _judge(session: Session, rescoring: Rescoring, done: set[str]) -> None:
    """Judges the samples whose ids are not in `done`, and commits them to the work folder."""
    scanned = rescoring.found
    known_problems = rescoring.problems
    # Rows may embed their problems. One problem of each kind is enough to find the toolchains.
    example_problems = {problem.problem_id: problem for problem in scanned.kinds.values()}
    problems = {**(known_problems or {}), **example_problems}
    samples = read_samples(rescoring.source, known_problems, rescoring.order, rescoring.unready)
    unjudged = (sample for sample in samples if sample["sample_id"] not in done)
    verify = session.settings.verify
    with (
        shards.ShardWriter(rescoring.work) as writer,
        session.report.stage("verify", scanned.rows, "samples") as stage,
    ):
        if done:
            stage.already(len(done))
        committer = Committer(session, writer, stage, rescoring.tested)
        num_left = scanned.rows - len(done)
        for each in judge_each(session, "verify", verify, problems, unjudged, num_left):
            committer.add(_without_text(each.sample), each.verdict)


def _without_text(row: dict[str, Any]) -> dict[str, Any]:
    """Returns a sample's row for the work folder, with its ids and index and otherwise
    placeholders. The completion is not copied, because it stays in the input file."""
    ids = {name: row[name] for name in ("sample_id", "problem_id", "index")}
    placeholders = {"finish_reason": "", "num_tokens": 0, "logprob_sum": None, "policy": ""}
    return {**ids, "cycle": 0, "completion": "", "sampling": "", **placeholders}


def _assemble(rescoring: Rescoring) -> None:
    """Writes all verdicts to `output` atomically, and deletes the work folder."""
    schema = VERDICT_SCHEMA.with_metadata({IDENTITY: json.dumps(rescoring.identity)})
    rows = (row.verdict for row in shards.in_order(shards.read_judged(rescoring.work)))
    # The second of the two outputs is the work folder, which is not written here.
    with rescoring.outputs.temporary_paths() as [file, _]:
        with pq.ParquetWriter(file, schema, compression="zstd") as writer:
            while group := list(islice(rows, _GROUP_ROWS)):
                writer.write_table(pa.Table.from_pylist(group, schema=schema))
        with file.open("rb") as handle:
            os.fsync(handle.fileno())
    # Close the lock file first, because network file systems cannot delete open files.
    release(rescoring.work)
    _remove_work_folder(rescoring.work)


def _remove_work_folder(work: Path) -> None:
    """Deletes the work folder in an order that is safe to interrupt.

    The commit records go first, so that none refers to a missing file. The identity file goes last,
    because it marks the folder as haloforge's.
    """
    for name in (COMMITS, SAMPLES, VERDICTS):
        shutil.rmtree(work / name, ignore_errors=True)
    shutil.rmtree(work, ignore_errors=True)


def _is_work_folder(folder: Path) -> bool:
    """Returns whether `folder` is a work folder: it has an identity file, or at most a lock
    file."""
    if not folder.is_dir():
        return False
    names = {each.name for each in folder.iterdir()}
    return RUN_FILE in names or names <= {LOCK}


def _is_verdicts_file(path: Path, identity: Identity) -> bool:
    """Returns whether `path` is a file of verdicts.

    Raises InputError if the verdicts were made from other inputs or settings than `identity`.
    """
    try:
        before: Identity = json.loads((pq.read_schema(path).metadata or {})[IDENTITY])
    except (OSError, KeyError, ValueError, pa.ArrowException):
        return False
    if changed := differences(before, identity):
        raise InputError(
            f"{path} holds verdicts for different inputs or settings ({'; '.join(changed)}); undo "
            "the change, use another --output, or archive the old file with --fresh"
        )
    return True


@dataclass
class Scores:
    """Totals over verdicts. Samples that were not scored count in `outcomes` only."""

    outcomes: Counter[str] = field(default_factory=Counter)
    rewards: Counter[str] = field(default_factory=Counter)
    """The sum of the rewards for each outcome."""
    toolchains: Counter[str] = field(default_factory=Counter)
    """The number of scored samples that each compiler or interpreter judged."""
    tiers: Counter[str] = field(default_factory=Counter)
    """The number of samples that were judged at each level of sandbox isolation."""
    lost: int = 0
    """The number of samples that an infrastructure error kept from being fully judged."""
    at_fault: set[str] = field(default_factory=set)
    """The ids of the problems whose tests or checker are faulty."""

    def add(self, verdict: dict[str, Any]) -> None:
        """Counts one verdict."""
        self.outcomes[verdict["outcome"]] += 1
        self.tiers[verdict["sandbox_tier"]] += 1
        self.lost += shards.is_lost(verdict)
        if verdict["outcome"] == Outcome.PROBLEM_ERROR:
            self.at_fault.add(verdict["problem_id"])
        if verdict["outcome"] not in UNSCORED:
            self.rewards[verdict["outcome"]] += verdict["reward"]
            self.toolchains[verdict["toolchain"]] += 1 if verdict["toolchain"] else 0


def scores(output: Path) -> Scores:
    """Returns the totals over the verdicts in the file `output`."""
    totals = Scores()
    for verdict in _read_verdicts(output):
        totals.add(verdict)
    return totals


def _read_verdicts(output: Path) -> Iterator[dict[str, Any]]:
    with pq.ParquetFile(output) as file:
        for batch in file.iter_batches(_GROUP_ROWS):
            yield from batch.to_pylist()
