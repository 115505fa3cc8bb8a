"""Gets correct completions for the problems that the policy did not solve.

They come from the compiler's fixes of the policy's own samples, from a teacher model, or from the
reference solutions, in that order. A teacher does not change, so a run asks it about each problem
only once. It requests one completion after another until one is correct, up to
`raft.teacher_samples`. The completions are stored in the `teacher/` folder of the first cycle that
needed them. Cycle 0 stands for the time before the first cycle, and uses the run's own folder.
"""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

import numpy as np

from haloforge.client.answer_log import FILE, Answers
from haloforge.config import Settings
from haloforge.console.progress import Report
from haloforge.model.policy import Policy
from haloforge.raft.compiler_fixes import find_fixes, fixed_samples
from haloforge.raft.schedule import schedule_of
from haloforge.raft.select import Selection
from haloforge.rollout.settings import Sampling
from haloforge.runtime.sampling.committing import SampleStore
from haloforge.runtime.sampling.engine_source import EngineSource
from haloforge.runtime.sampling.reference_source import ReferenceSource
from haloforge.runtime.sampling.server_source import ModelServer, ServerSource
from haloforge.runtime.sampling.source import SampleSource, SamplingJob, external_policy
from haloforge.runtime.session import Session
from haloforge.schema import Problem, digest
from haloforge.schema.sample import EndReason
from haloforge.store.judged import is_solved, read_joined
from haloforge.store.layout import TEACHER, CycleFolder, RunFolder
from haloforge.store.shards import archive_corrupt, lost_ids, sample_shards

_READ = ["sample_id", "problem_id", "index", "completion", "policy", "finish_reason"]
_READ += ["outcome", "reward", "trivial", "messages", "end_reason"]


class Teacher:
    """Requests, stores and reuses a teacher's completions for the run in `output`.

    If `model` is None, only fixes and references are used. `system` is the system prompt that is
    sent to a served model.
    """

    def __init__(
        self,
        session: Session,
        model: Policy | ModelServer | None,
        problems: Sequence[Problem],
        sampling: Sampling,
        system: str | None,
        run_id: str,
        output: Path,
    ) -> None:
        self.model = model
        self._session = session
        self._config = session.settings.raft
        self._problems = {problem.problem_id: problem for problem in problems}
        # The policy learns from the teacher's text, so tokens and log-probabilities are not kept.
        self._sampling = sampling.model_copy(update={"logprobs": False})
        self._system = system
        self._run = digest(run_id, TEACHER)
        self._output = output
        # For each problem id: the numbers of the tries so far, and the first correct sample.
        self._sampled_indices: defaultdict[str, set[int]] = defaultdict(set)
        self._correct: dict[str, dict[str, Any]] = {}
        self._spent: dict[Path, int] = {}  # The tokens spent on a server, by folder.
        self._unjudged: set[Path] = set()  # These folders have samples that must be judged again.
        for cycle in (0, *(folder.number for folder in RunFolder(output).cycles())):
            archive_corrupt(self._folder(cycle))
            self._read(self._folder(cycle))

    def completions(self, problems: Sequence[Problem], cycle: int) -> list[dict[str, Any]]:
        """Returns a correct sample, with its verdict and its `shard`, for each problem that gets
        one. Raises InfraError if a server keeps failing, and passes on any error from sampling."""
        title = f"raft cycle {cycle}" if cycle else "raft"
        title += ", teacher" if self.model else ", references"
        self._judge_lost(title)
        if self.model:
            for index in range(self._config.teacher_samples):
                job = self._job(problems, cycle, index, f"{title}, try {index + 1}")
                self._fill(self._source(job.folder), job)
        if self._config.use_references:
            # The reference solution is stored as one more try, after those of the teacher.
            job = self._job(problems, cycle, self._config.teacher_samples, title)
            self._fill(ReferenceSource(self._session), job)
        ids = (problem.problem_id for problem in problems)
        return [self._correct[problem_id] for problem_id in ids if problem_id in self._correct]

    def fixes(self, unsolved: Sequence[Problem], cycle: int) -> dict[str, dict[str, Any]]:
        """Returns a sample that the compiler has fixed for each problem that has one, by its id."""
        folder = CycleFolder(self._output, cycle)
        find_fixes(self._session, folder, unsolved)
        return fixed_samples(folder, unsolved)

    def _folder(self, cycle: int) -> Path:
        run = RunFolder(self._output)
        return (run.cycle(cycle).samples if cycle else run.path) / TEACHER

    def _store(self, folder: Path, title: str) -> SampleStore:
        verify = self._session.settings.verify
        return SampleStore(self._session, folder, title, problems=self._problems, verify=verify)

    def _source(self, folder: Path) -> SampleSource:
        """Returns what generates the teacher's samples for `folder`. A server has one token budget
        for the whole run, so the tokens spent for other folders count against it."""
        if not isinstance(self.model, ModelServer):
            return EngineSource(self._session)
        spent = sum(tokens for other, tokens in self._spent.items() if other != folder)
        return ServerSource(self._session, self.model, self._system, spent_tokens=spent)

    def _job(self, problems: Sequence[Problem], cycle: int, index: int, title: str) -> SamplingJob:
        """Returns the job that generates sample number `index` for each problem that has neither
        that sample nor a correct one."""
        unsolved = {problem.problem_id for problem in problems} - self._correct.keys()
        return SamplingJob(
            policy=self.model if isinstance(self.model, Policy) else external_policy(TEACHER, ""),
            problems=[*self._problems.values()],
            samples=1,
            sampling=self._sampling,
            run=self._run,
            cycle=cycle,
            folder=self._folder(cycle),
            title=title,
            first=index,
            only={name for name in unsolved if index not in self._sampled_indices[name]},
        )

    def _fill(self, source: SampleSource, job: SamplingJob) -> None:
        """Generates, judges and records the samples of `job`, and warns if some are missing."""
        if not job.only:
            return
        missing = source.fill(job)
        self._read(job.folder)
        if missing.out_of_budget:
            self._session.report.warn(
                f"{job.title}: warning: the teacher has used up generate.max_tokens, the token "
                "budget for all of its requests together, so the run continues without new "
                "completions from it; raise that setting to allow more"
            )
        elif missing.num_samples:
            self._session.report.warn(
                f"{job.title}: warning: {missing.num_samples} requests failed ({missing.failure}); "
                "they are retried if a later cycle needs these problems"
            )

    def _judge_lost(self, title: str) -> None:
        """Judges again the samples whose verdict was an infrastructure error."""
        for folder in sorted(self._unjudged):
            self._store(folder, title).resume()
            self._read(folder)

    def _read(self, folder: Path) -> None:
        """Loads the samples in `folder`, and the number of tokens in its log of server replies."""
        for shard in sample_shards(folder):
            for row in read_joined(shard, _READ).to_pylist():
                self._add(row | {"shard": str(shard.relative_to(self._output))})
        self._unjudged.discard(folder)
        if lost_ids(folder):
            self._unjudged.add(folder)
        if (folder / FILE).is_file():
            with Answers(folder) as log:
                self._spent[folder] = log.tokens

    def _add(self, row: Mapping[str, Any]) -> None:
        """Records a try, and keeps the sample if it is the problem's first correct one. A sample
        that was cut off, or whose program is too trivial to solve anything, is not correct."""
        if row["end_reason"] == EndReason.INFRA_ERROR:
            # A conversation with tools that an infrastructure error ended does not count as a try.
            return
        name = row["problem_id"]
        if name not in self._problems:  # The run has gone on without this problem.
            return
        self._sampled_indices[name].add(row["index"])
        tested = self._session.settings.verify.is_tested(self._problems[name])
        is_whole = row["finish_reason"] != "length" and not row["trivial"]
        if is_whole and is_solved(row["outcome"], tested=tested):
            first = self._correct.setdefault(name, dict(row))
            if first["sample_id"] == row["sample_id"]:
                first["shard"] = row["shard"]  # The sample moves if small shards are merged.


def teacher_rows(
    settings: Settings,
    report: Report,
    teacher: Teacher,
    selection: Selection,
    problems: Sequence[Problem],
    present: set[str],
) -> list[dict[str, Any]]:
    """Returns the teacher's training rows for a cycle, numbered after the policy's own rows.

    `selection` describes those rows, and counts each problem's `judged` and `solved` samples.

    The teacher is asked for each of `problems` that the policy sampled but did not solve, unless
    its id is in `present`, the set of problems that already have a row to train on.
    """
    config = settings.raft
    cycle = selection.cycle
    failed = np.flatnonzero((selection.judged > 0) & (selection.solved == 0))
    unsolved = [problems[place] for place in failed if problems[place].problem_id not in present]
    room = len(unsolved)
    if config.max_train_samples is not None:
        room = config.max_train_samples - selection.rows
    rows = []
    if settings.verify.compiler_fixes:
        fixed = teacher.fixes(unsolved, cycle)
        rows += [fixed[problem.problem_id] for problem in unsolved if problem.problem_id in fixed]
        rows = rows[:room]
        _report(settings, report, cycle, "the compiler's fixes solve", len(rows), len(unsolved))
        unsolved = [problem for problem in unsolved if problem.problem_id not in fixed]
    if teacher.model or config.use_references:
        unsolved = unsolved[: room - len(rows)]
        written = teacher.completions(unsolved, cycle)
        solves = "the teacher solves" if teacher.model else "the references solve"
        _report(settings, report, cycle, solves, len(written), len(unsolved))
        rows += written
    # Readers find the policy's samples by their index, so the teacher's rows get the index -1.
    shared = {"cycle": cycle, "index": -1, "weight": 1.0, "problem_source": config.prompts}
    # Rows with the same `form` count as duplicates, so each row gets its own, from its sample id.
    return [
        row | shared | {"rank": rank, "form": int(digest(row["sample_id"]), 16)}
        for rank, row in enumerate(rows, selection.rows)
    ]


def _report(
    settings: Settings, report: Report, cycle: int, who_solves: str, solved: int, unsolved: int
) -> None:
    """Reports how many problems were solved. Solving none is a warning, except in short cycles,
    which sample only a batch of the problems."""
    line = f"{who_solves} {solved} of the {unsolved} problems that the policy did not solve"
    if unsolved and not solved and not schedule_of(settings.raft).is_short:
        report.warn(
            f"raft cycle {cycle}: warning: {line}, so this cycle has no training samples for them"
        )
    else:
        report.detail(f"raft cycle {cycle}: {line}")
