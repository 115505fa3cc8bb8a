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

from haloforge.episodes.kinds import is_episode
from haloforge.files.jsonl import View
from haloforge.groups import JudgedTables
from haloforge.model.policy import Policy
from haloforge.model.probe import store_check
from haloforge.observe.activity import ENGINE
from haloforge.rollout.budget import Budget, read_budget
from haloforge.rollout.dispatch import prefix_order
from haloforge.rollout.engine import Prompt
from haloforge.rollout.pool import EnginePool
from haloforge.rollout.settings import Sampling
from haloforge.rollout.stage import Done, RepairRequests, Requests, pass_requests
from haloforge.runtime import judging
from haloforge.runtime.committing import COUNTED, Committer, SampleStore
from haloforge.runtime.coordinators import Pass
from haloforge.runtime.episodes import EpisodePass
from haloforge.runtime.judging import counted, in_passes
from haloforge.runtime.prompts import encode_prompts, require_context
from haloforge.runtime.recovery import require_nodes, surviving_node_loss
from haloforge.runtime.session import Session
from haloforge.runtime.verifiers import RayVerifiers
from haloforge.schema import Problem, Repair
from haloforge.store.layout import ENGINE_RESTARTS, EVAL
from haloforge.store.repairs import later_attempts
from haloforge.store.run import write_atomic
from haloforge.store.shards import (
    committed_keys,
    compact,
    generated_tokens,
    stored_restarts,
    working_seconds,
)
from haloforge.tasks.problems import UNTESTED
from haloforge.tasks.repair import asked_again
from haloforge.verify.settings import VerifySettings

_CHECK_S = 30.0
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
    return any(
        surviving_node_loss(session, partial(_draw_and_judge, session, part))
        for part in _by_turns(session, draw)
    )


def _by_turns(session: Session, draw: Draw) -> list[Draw]:
    """The episodes of a draw, and its problems without a tool, which have one turn."""
    if draw.sampling.episodes is None:
        return [draw]
    chosen = [each for each in draw.problems if draw.only is None or each.problem_id in draw.only]
    played = {each.problem_id for each in chosen if is_episode(each, session.settings.rollout)}
    others = {each.problem_id for each in chosen} - played
    one_turn = draw.sampling.model_copy(update={"episodes": None})
    parts = replace(draw, only=played), replace(draw, only=others, sampling=one_turn)
    return [part for part in parts if part.only]


def store_of(session: Session, draw: Draw, verify: VerifySettings) -> SampleStore:
    """The store for the samples of `draw`."""
    return SampleStore(
        session,
        folder=draw.folder,
        title=draw.title,
        problems={problem.problem_id: problem for problem in draw.problems},
        verify=verify.model_copy(update={"raw": True} if draw.raw else {}),
    )


def _draw_and_judge(session: Session, draw: Draw) -> bool:
    store = store_of(session, draw, session.settings.verify)
    if not store.has_tests:
        session.report.detail(f"{draw.title}: {UNTESTED}")
    store.resume()
    names = [name for name in store.problems if draw.only is None or name in draw.only]
    requests = Requests(draw.run, draw.cycle, names, draw.samples, first=draw.first)
    if draw.repairs:
        keys = [(repair.problem_id, repair.index, repair.parent) for repair in draw.repairs]
        requests = RepairRequests(draw.run, draw.cycle, (), 1, repairs=keys)
    done = _committed(requests, draw.folder)
    if done.count == len(requests) or _budget_left(draw).used_up:
        how_many, why = "all", ""
        if done.count < len(requests):
            how_many, why = f"{done.count} of", ", and the budget is used up"
        line = f"{how_many} {len(requests)} samples already exist{why}"
        session.report.detail(f"{draw.title}: {line}")
        session.report.reused()
    else:
        prompts: Sequence[Prompt]
        if draw.repairs:  # each has a prompt of its own, so they are not all made at once
            prompts = View(draw.repairs, partial(_repair_prompt, store, draw))
        else:
            prompts = _prompts(session, draw, [store.problems[name] for name in names])
            order = prefix_order([prompt.token_ids for prompt in prompts])
            # A budget leaves out the last problems, so their order must stay random.
            if draw.budget is None and order != sorted(order):
                prompts = [prompts[index] for index in order]
                requests = replace(requests, problem_ids=[names[index] for index in order])
                done = _committed(requests, draw.folder)
        seed = session.settings.seed if session.settings.rollout.seeded else None
        _sample_missing(store, draw, replace(requests, prompts=prompts, seed=seed), done)
    compact(draw.folder)
    return done.count < len(requests)


def _committed(requests: Requests, folder: Path) -> Done:
    done = Done(requests)
    for problem_id, index in committed_keys(folder):
        done.add(problem_id, index)
    return done


def _sample_missing(store: SampleStore, draw: Draw, requests: Requests, done: Done) -> None:
    session, title, verify = store.session, draw.title, store.verify
    pool = _engines(session, draw, num_samples=len(requests) - done.count)
    budget = _budget_left(draw)

    def num_left() -> int:
        return 0 if budget.used_up else len(requests) - done.count

    def judged() -> JudgedTables:
        most = pass_requests(pool)
        fleet = session.fleet
        persistent = RayVerifiers(session, verify).persistent(fleet)
        if persistent:
            fleet = replace(fleet, min_actors=len(persistent.actors))
        return Pass(
            title=title,
            numbers=done.left(most if draw.repairs else max(judging.PASS_ROWS, most)),
            requests=requests,
            pool=pool,
            sampling=draw.sampling,
            budget=budget,
            problems=store.problems,
            verify=verify,
            fleet=fleet,
            own=verify.own(),
            staying=persistent,
        ).judged(counted(session, fleet))

    def one_pass(committer: Committer) -> Iterator[None]:
        # After a loss, the remaining engines are still busy with the last pass's requests.
        require_nodes(session.placement.engine_nodes, title)
        if draw.sampling.episodes:
            yield from EpisodePass(store, requests, done, pool, draw.sampling, budget).commit(
                committer
            )
            return
        # Not in a variable: an error would keep what Ray Data has open until Ray is gone.
        for samples, verdicts in judged():
            rows = samples.select(COUNTED).to_pylist()
            is_new = [done.add(row["problem_id"], row["index"]) for row in rows]
            committer.add_tables(samples.filter(is_new), verdicts.filter(is_new))
            budget.tokens -= sum(row["num_tokens"] for row in compress(rows, is_new))
            yield

    with (
        _EngineWatch(session, pool, draw.folder, title) as engines,
        store.committing(len(requests), done.count) as committer,
    ):
        for _ in in_passes(session, title, num_left, partial(one_pass, committer)):
            committer.stage.note = engines.note
            if session.trainer_pool:
                session.trainer_pool.begin_saving()


def _engines(session: Session, draw: Draw, num_samples: int) -> EnginePool:
    """The engines with the policy loaded and checked. Asks for enough verifiers to keep up."""
    _ = session.fleet  # raises if no node may verify, before engines start
    pool = session.engines(draw.policy)
    checked = session.settings.rollout.check_policy and draw.policy.probe is not None
    if checked and not (draw.first or draw.repairs) and (check := pool.policy_check()):
        session.report.detail(f"{draw.title}: policy check: {check}")
        store_check(draw.folder, check)
    wanted = num_samples // _SAMPLES_OF_VERIFIER
    if wanted > 1 and session.placement.gpus_per_engine:  # Ray would add a third at a time
        session.verifiers = max(session.verifiers, min(wanted, session.fleet.max_actors))
    return pool


def _repair_prompt(store: SampleStore, draw: Draw, number: int) -> Prompt:
    repair = draw.repairs[number]
    problem = asked_again(store.problems[repair.problem_id], repair.answer, repair.feedback)
    return _prompts(store.session, draw, [problem])[0]


def _budget_left(draw: Draw) -> Budget:
    """Repairs share the budget of the first attempt, whose folder contains theirs."""
    return left_of(draw.budget, draw.folder.parent if draw.repairs else draw.folder)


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


def _prompts(session: Session, draw: Draw, problems: Sequence[Problem]) -> list[Prompt]:
    """The prompts of `problems`, in their order."""
    prompts = [*encode_prompts(session, draw.policy, problems)]
    pairs = zip(problems, prompts, strict=True)
    lengths = {problem.problem_id: len(prompt.token_ids) for problem, prompt in pairs}
    require_context(session, draw.policy, lengths, draw.sampling, has_begun=True)
    return prompts
