"""Right completions of a teacher, or references, for the problems that the policy did not solve.

A teacher does not change, so a run asks it about each problem only once: for one completion after
another, until one is right. They are stored in `teacher/` of the first cycle that needed them.
"""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from haloforge.client.answers import FILE, Answers
from haloforge.model.policy import Policy
from haloforge.rollout.settings import Sampling
from haloforge.runtime.committing import SampleStore
from haloforge.runtime.sampling import Draw, draw_and_judge
from haloforge.runtime.served import Server, Wanted
from haloforge.runtime.session import Session
from haloforge.schema import Problem, digest
from haloforge.store.judged import is_solved, read_joined
from haloforge.store.layout import TEACHER, RunFolder
from haloforge.store.shards import archive_corrupt, lost_ids, sample_shards
from haloforge.tasks.task import Task

REFERENCE = "reference"
"""The writer of a sample that is a problem's reference."""
_READ = ["sample_id", "problem_id", "index", "completion", "policy", "finish_reason"]
_READ += ["outcome", "reward", "trivial", "messages"]


class Teacher:
    """Asks `model`, if there is one, for the run in `output`. `system` is the prompt for a
    server."""

    def __init__(
        self,
        session: Session,
        model: Policy | Server | None,
        problems: Sequence[Problem],
        sampling: Sampling,
        system: str | None,
        run_id: str,
        output: Path,
    ) -> None:
        self.model, self._session, self._rules = model, session, session.settings.raft
        self._problems = {each.problem_id: each for each in problems}
        # Its tokens mean nothing to the policy, which learns from the text.
        self._sampling = sampling.model_copy(update={"logprobs": False})
        self._system, self._run, self._output = system, digest(run_id, TEACHER), output
        self._asked: defaultdict[str, set[int]] = defaultdict(set)
        self._right: dict[str, dict[str, Any]] = {}
        self._spent: dict[Path, int] = {}  # a server's tokens, by folder
        self._unjudged: set[Path] = set()
        for cycle in (0, *(each.number for each in RunFolder(output).cycles())):
            archive_corrupt(self._folder(cycle))
            self._read(self._folder(cycle))

    def completions(self, problems: Sequence[Problem], cycle: int) -> list[dict[str, Any]]:
        """A right sample, with its verdict and its `shard`, for each problem that gets one. Raises
        InfraError if a server keeps failing, and what sampling raises."""
        folder = self._folder(cycle)
        title = f"raft cycle {cycle}" if cycle else "raft"
        title += ", teacher" if self.model else ", references"
        self._judge_lost(title)
        for index in range(self._rules.teacher_samples if self.model else 0):
            if wanted := self._wanted(problems, cycle, index):
                self._ask(wanted, folder, f"{title}, try {index + 1}")
                self._read(folder)
        if self._rules.use_references:
            wanted = self._wanted(problems, cycle, self._rules.teacher_samples)
            texts = ((each, Task(each.problem).reference_completion()) for each in wanted)
            if samples := [each.sample(text, REFERENCE) for each, text in texts if text]:
                self._store(folder, title).judge(samples)
                self._read(folder)
        return [self._right[p.problem_id] for p in problems if p.problem_id in self._right]

    def _folder(self, cycle: int) -> Path:
        run = RunFolder(self._output)
        return (run.cycle(cycle).samples if cycle else run.path) / TEACHER

    def _store(self, folder: Path, title: str) -> SampleStore:
        verify = self._session.settings.verify
        return SampleStore(self._session, folder, title, problems=self._problems, verify=verify)

    def _wanted(self, problems: Sequence[Problem], cycle: int, index: int) -> list[Wanted]:
        return [
            Wanted(self._run, cycle, each, index)
            for each in problems
            if each.problem_id not in self._right and index not in self._asked[each.problem_id]
        ]

    def _ask(self, wanted: Sequence[Wanted], folder: Path, title: str) -> None:
        session, (_, cycle, _, index) = self._session, wanted[0]
        if isinstance(self.model, Policy):
            draw = Draw(
                policy=self.model,
                problems=[*self._problems.values()],
                samples=1,
                sampling=self._sampling,
                run=self._run,
                cycle=cycle,
                folder=folder,
                title=title,
                first=index,
                only={each.problem.problem_id for each in wanted},
            )
            draw_and_judge(session, draw)
            return
        assert self.model is not None
        spent = sum(tokens for other, tokens in self._spent.items() if other != folder)
        samples, counts = self.model.samples(
            session,
            wanted,
            system=self._system,
            sampling=self._sampling,
            folder=folder,
            title=title,
            spent=spent,
        )
        self._store(folder, title).judge(samples)
        if counts.capped:
            session.report.warn(f"{title}: warning: generate.max_tokens is used up")
        if counts.given_up:
            session.report.warn(
                f"{title}: warning: {counts.given_up} requests failed ({counts.why}); a later "
                "cycle that needs them sends them again"
            )

    def _judge_lost(self, title: str) -> None:
        """Judges the samples again whose verdict was an infrastructure error."""
        for folder in sorted(self._unjudged):
            self._store(folder, title).resume()
            self._read(folder)

    def _read(self, folder: Path) -> None:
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
        name = row["problem_id"]
        self._asked[name].add(row["index"])
        tested = self._session.settings.verify.tests(self._problems[name])
        is_whole = row["finish_reason"] != "length" and not row["trivial"]
        if is_whole and is_solved(row["outcome"], tested=tested):
            self._right.setdefault(name, dict(row))
