"""Streams problems through engines and verifiers, and commits each sample with its verdict."""

import threading
import time
from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial
from itertools import compress
from pathlib import Path
from typing import Any, Self

import ray

from haloforge.files.jsonl import View
from haloforge.groups import JudgedTables
from haloforge.model.policy import Policy
from haloforge.model.probe import store_check
from haloforge.observe.activity import ENGINE
from haloforge.rollout.budget import Budget, read_budget
from haloforge.rollout.engine import Prompt
from haloforge.rollout.pool import EnginePool
from haloforge.rollout.settings import Sampling
from haloforge.rollout.stage import Done, RepairRequests, Requests, pass_requests
from haloforge.runtime import judging
from haloforge.runtime.coordinators import Pass
from haloforge.runtime.judging import Tally, counted, in_passes, judge_each
from haloforge.runtime.prompts import encode_prompts, require_context
from haloforge.runtime.recovery import require_nodes, surviving_node_loss
from haloforge.runtime.session import Session
from haloforge.schema import Outcome, Problem, Repair
from haloforge.store.layout import ENGINE_RESTARTS, EVAL
from haloforge.store.repairs import later_attempts
from haloforge.store.run import write_atomic
from haloforge.store.shards import (
    ShardWriter,
    archive_corrupt,
    committed_keys,
    compact,
    generated_tokens,
    lost_ids,
    read_judged,
    stored_restarts,
    working_seconds,
)
from haloforge.tasks.problems import UNTESTED
from haloforge.tasks.repair import asked_again
from haloforge.verify.problems import SharedProblems
from haloforge.verify.settings import VerifySettings

_CHECK_S = 30.0
_COUNTED = ["sample_id", "problem_id", "index", "num_tokens"]
_SAMPLES_OF_VERIFIER = 64  # for fewer its start would take longer than it helps


@dataclass(frozen=True)
class Draw:
    """`samples` completions by `policy` for each of `problems`, to be judged and committed to
    `folder`."""

    policy: Policy
    problems: Sequence[Problem]
    samples: int
    sampling: Sampling
    run: str
    cycle: int
    folder: Path
    title: str
    raw: bool = False
    """Each completion is also judged as it stands."""
    budget: str | None = None
    """No request is sent when all samples in `folder` have used it up (see `read_budget`)."""
    first: int = 0
    """The index of a problem's first sample: more than 0 in a later round."""
    only: Collection[str] | None = None
    """The ids of the problems of a round, None for all."""
    repairs: Sequence[Repair] = ()
    """Failed answers, each of which gets one completion; without any, each problem gets some."""


def sample_and_judge(session: Session, *drawn: Any, **named: Any) -> None:
    """`draw_and_judge` as the first release had it: with the fields of a `Draw`."""
    draw_and_judge(session, Draw(*drawn, **named))


def draw_and_judge(session: Session, draw: Draw) -> bool:
    """Samples, judges and commits what `draw` says. Returns whether the budget ended it early.

    Committed samples are not sampled again, but judged again where that failed; with nothing left
    to sample no engine starts. Corrupt commits are archived, and their samples made anew. Raises
    InputError for a prompt that leaves no room in `rollout.max_model_len`, or another system prompt
    than the policy was trained with; ResourceError where no node may verify, InfraError when no
    engine is left.
    """
    return surviving_node_loss(session, partial(_draw_and_judge, session, draw))


def _draw_and_judge(session: Session, draw: Draw) -> bool:
    folder, title, problems, repairs = draw.folder, draw.title, draw.problems, draw.repairs
    by_id = {problem.problem_id: problem for problem in problems}
    verify = session.settings.verify.model_copy(update={"raw": True} if draw.raw else {})
    tested = any(verify.tests(problem) for problem in problems)
    if not tested:
        session.report.detail(f"{title}: {UNTESTED}")
    for manifest in archive_corrupt(folder):
        session.report.say(f"{title}: {manifest} cannot be read; its samples are regenerated")
    if lost := lost_ids(folder):
        rows = (row.sample for row in read_judged(folder))
        theirs = {row["problem_id"] for row in rows if row["sample_id"] in lost}
        needed = SharedProblems({name: by_id[name] for name in by_id.keys() & theirs})
        judge_again(session, folder, ray.put(needed), title, verify)
    names = [name for name in by_id if draw.only is None or name in draw.only]
    requests = Requests(draw.run, draw.cycle, names, draw.samples, first=draw.first)
    if repairs:
        keys = [(repair.problem_id, repair.index, repair.parent) for repair in repairs]
        requests = RepairRequests(draw.run, draw.cycle, (), 1, repairs=keys)
    spent = folder.parent if repairs else folder  # of the first answers, in which all attempts are
    done = Done(requests)
    for problem_id, index in committed_keys(folder):
        done.add(problem_id, index)
    if done.count == len(requests) or left_of(draw.budget, spent).used_up:
        how_many, why = "all", ""
        if done.count < len(requests):
            how_many, why = f"{done.count} of", ", and the budget is used up"
        session.report.detail(f"{title}: {how_many} {len(requests)} samples already exist{why}")
        session.report.reused()
        compact(folder)  # an earlier attempt may have been killed before it
        return done.count < len(requests)

    def repair_prompt(number: int) -> Prompt:  # not all at once, as each is another
        repair = repairs[number]
        problem = asked_again(by_id[repair.problem_id], repair.answer, repair.feedback)
        return _prompts(session, draw, [problem])[0]

    asked = [by_id[name] for name in names]
    prompts = View(repairs, repair_prompt) if repairs else _prompts(session, draw, asked)
    requests = replace(requests, prompts=prompts)
    _ = session.fleet  # raises where no node may verify, before engines start
    pool = session.engines(draw.policy)
    checked = session.settings.rollout.check_policy and draw.policy.probe is not None
    if checked and not (draw.first or repairs) and (check := pool.policy_check()):
        session.report.detail(f"{title}: policy check: {check}")
        store_check(folder, check)
    wanted = (len(requests) - done.count) // _SAMPLES_OF_VERIFIER
    if wanted > 1 and session.placement.gpus_per_engine:  # Ray would add a third at a time
        session.verifiers = max(session.verifiers, min(wanted, session.fleet.max_actors))
    with (
        ShardWriter(folder) as shards,
        _EngineWatch(session, pool, folder, title) as engines,
        session.report.stage(title, len(requests), "samples") as stage,
    ):
        if done.count:
            stage.already(done.count)
        tally, left = Tally(session, stage, tested), left_of(draw.budget, spent)

        def sampled_and_judged() -> JudgedTables:
            # After a loss, the remaining engines are still busy with the last pass's requests.
            require_nodes(session.placement.engine_nodes, title)
            most = pass_requests(pool)  # each repair has a prompt of its own, which is made here
            numbers = done.left(most if repairs else max(judging.PASS_ROWS, most))
            fleet, own, staying = session.fleet, verify.own(), None
            if session.verifier_pool and session.verifier_pool.settings == verify:
                staying = session.verifier_pool.verifiers(fleet, own)
                fleet = replace(fleet, min_actors=len(staying.actors))
            asked = title, numbers, requests, pool, draw.sampling, left, by_id, verify, fleet
            return Pass(*asked, own, staying).judged(counted(session, fleet))

        # Not in a variable: an error would keep what Ray Data has open until Ray is gone.
        for samples, verdicts in in_passes(
            session,
            title,
            lambda: 0 if left.used_up else len(requests) - done.count,
            sampled_and_judged,
        ):
            # Answers and tokens stay in their tables: this process sees all samples of a run.
            few = samples.select(_COUNTED).to_pylist()
            new = [done.add(row["problem_id"], row["index"]) for row in few]
            shards.add_tables(samples.filter(new), verdicts.filter(new))
            for row, verdict in compress(zip(few, verdicts.to_pylist(), strict=True), new):
                left.tokens -= row["num_tokens"]
                session.observer.judged(row, verdict)
                tally.add(row, verdict)
            stage.note = engines.note
    compact(folder)
    return done.count < len(requests)


def left_of(budget: str | None, folder: Path) -> Budget:
    """What the samples in `folder` and of later attempts have left of the `budget`, from now on."""
    if budget is None:
        return Budget()
    tokens, seconds = read_budget(budget)
    for each in (folder, *later_attempts(folder)):
        tokens, seconds = tokens - generated_tokens(each), seconds - working_seconds(each)
    return Budget(tokens, time.time() + seconds)


def engine_restarts(folder: Path) -> int:
    """How many engines died and were restarted for the samples in `folder`, for later attempts and
    in its folder `eval`: while those were made, or since the stage before. A count that cannot be
    read is 0."""
    return sum(map(stored_restarts, (folder, *later_attempts(folder), folder / EVAL)))


class _EngineWatch:
    """Reports and stores how many engines were restarted since the stage before, and has the pool
    note when the first token of its policy came. In a thread, as it asks Ray about each engine."""

    def __init__(self, session: Session, pool: EnginePool, folder: Path, title: str) -> None:
        self._report, self._observer, self._pool = session.report, session.observer, pool
        self._folder, self._title = folder, title
        self._over = threading.Event()
        self._thread = threading.Thread(target=self._watch, name="engines", daemon=True)
        self.note = ""

    def __enter__(self) -> Self:
        self.check()
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._over.set()
        self._thread.join()
        self.check()

    def _watch(self) -> None:
        while not self._over.wait(_CHECK_S):
            with suppress(Exception):  # the last check raises it, if the cause persists
                self.check()

    def check(self) -> None:
        """Asks about all engines now."""
        self._pool.note_first_token()
        if restarts := self._pool.new_restarts():
            died = f"{self._title}: {restarts} engines died"
            self._report.say(f"{died}; their requests were sent again")
            self._observer.restarted(ENGINE, restarts)
            total = stored_restarts(self._folder) + restarts
            self.note = f"engines restarted: {total}"
            self._report.failed(died)
            write_atomic(self._folder / ENGINE_RESTARTS, str(total))


def judge_again(
    session: Session,
    folder: Path,
    problems: "ray.ObjectRef[Any]",
    title: str,
    verify: VerifySettings,
) -> None:
    """Judges the samples in `folder` again whose verdict is an infrastructure error, and replaces
    that. Those that fail again wait for the next time. `problems` refers to a dict of problems by
    id. Raises what `judge_each` does."""
    ids = lost_ids(folder)
    if not ids:
        return
    with (
        ShardWriter(folder) as shards,
        session.report.stage(f"{title}: lost before", len(ids), "samples") as stage,
    ):
        rows = partial(_stored, folder.resolve(), frozenset(ids))
        for row, verdict in judge_each(session, title, verify, problems, rows, len(ids)):
            shards.add(row, verdict)
            session.observer.judged(row, verdict)
            if verdict["outcome"] == Outcome.INFRA_ERROR:
                session.report.failed(verdict["diagnostics"], row["sample_id"])
            stage.advance()


def _stored(folder: Path, ids: frozenset[str]) -> Iterator[dict[str, Any]]:
    """The committed samples of these `ids`."""
    return (row.sample for row in read_judged(folder) if row.sample["sample_id"] in ids)


def _prompts(session: Session, draw: Draw, problems: Sequence[Problem]) -> list[Prompt]:
    """The prompts of `problems`, in their order."""
    prompts = [*encode_prompts(session, draw.policy, problems)]
    pairs = zip(problems, prompts, strict=True)
    lengths = {problem.problem_id: len(prompt.token_ids) for problem, prompt in pairs}
    require_context(session, draw.policy, lengths, draw.sampling, has_begun=True)
    return prompts
