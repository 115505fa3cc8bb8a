"""Finds a run's teacher, checks that it suits the policy, and compares the two models.

In distillation (an objective with `has_teacher`), the policy learns the teacher's token
probabilities, so both need the same vocabulary. Otherwise the teacher only writes completions for
unsolved problems, and may be any model or the URL of a server.
"""

from collections.abc import Mapping, Sequence
from pathlib import Path

from haloforge.errors import InputError
from haloforge.model.policy import Policy, resolve_policy
from haloforge.rollout.settings import sampling_of
from haloforge.runtime.sampling.engine_source import generate_and_judge
from haloforge.runtime.sampling.server_source import ModelServer
from haloforge.runtime.sampling.source import SamplingJob
from haloforge.runtime.session import Session
from haloforge.schema import UNSCORED, Problem, digest
from haloforge.store.judged import is_solved
from haloforge.store.layout import TEACHER
from haloforge.store.shards import read_judged
from haloforge.store.storage import is_served
from haloforge.tasks.chat import trained_end_id
from haloforge.train.objectives import find_objective

MEASURED = 64
"""The number of training problems on which a teacher for distillation is compared to the policy."""


def teacher_of(session: Session, policy: Policy) -> Policy | ModelServer | None:
    """Returns the model that `raft.teacher` names. Raises InputError if it cannot teach `policy`,
    and ResourceError if it does not fit the engines."""
    settings = session.settings
    config = settings.raft
    if config.teacher is None:
        return None
    if is_served(config.teacher):
        return ModelServer.at(
            config.teacher, config.teacher_model, "raft.teacher_model", settings.generate
        )
    teacher = resolve_policy(config.teacher)
    if find_objective(config.objective).has_teacher:
        teacher.require_unquantised()
        vocabulary = session.tokenizer(policy.base).get_vocab()
        teacher_vocabulary = session.tokenizer(teacher.base).get_vocab()
        # The teacher may have extra special tokens, because the policy never samples them.
        different = sum(
            teacher_vocabulary.get(token) != number for token, number in vocabulary.items()
        )
        if different:
            raise InputError(
                f"raft.teacher={config.teacher} has a different vocabulary from {policy.name} "
                f"({different:,} of {len(vocabulary):,} tokens differ); distillation needs a "
                "teacher with the same vocabulary, but raft.objective=raft works with any teacher"
            )
        _compare_end_tokens(session, policy, teacher)
    session.check_memory(teacher, "engines")
    return teacher


def _compare_end_tokens(session: Session, policy: Policy, teacher: Policy) -> None:
    """Warns if the policy and the teacher end their completions with different tokens."""
    policy_end = _end_token(session, policy)
    teacher_end = _end_token(session, teacher)
    if policy_end != teacher_end:
        session.report.warn(
            f"raft: warning: {policy.name} ends a completion with {policy_end}, but the teacher "
            f"uses {teacher_end}, so distillation may teach the policy never to stop; use two "
            "instruct models or two base models"
        )


def _end_token(session: Session, policy: Policy) -> str:
    tokenizer = session.tokenizer(policy.base)
    token: str = tokenizer.convert_ids_to_tokens(trained_end_id(tokenizer))
    return token


def compare_teacher(
    session: Session,
    teacher: Policy,
    policy: Policy,
    problems: Sequence[Problem],
    run_id: str,
    output: Path,
) -> None:
    """Reports how many of a subset of the problems the teacher and the policy solve, and warns if
    the teacher is no better. The policy is measured last, so that the engines end up holding it."""
    # Sorting by a hash gives a random-looking subset that is the same on every run.
    shuffled = sorted(problems, key=lambda problem: digest(TEACHER, problem.problem_id))
    subset = shuffled[:MEASURED]
    tested = {problem.problem_id: session.settings.verify.is_tested(problem) for problem in subset}
    greedy = sampling_of(session.settings.rollout, greedy=True)
    solved = {}
    for name, model in (("teacher", teacher), ("policy", policy)):
        job = SamplingJob(
            policy=model,
            problems=subset,
            samples=1,
            sampling=greedy,
            run=digest(run_id, name),
            cycle=0,
            folder=output / f"{TEACHER}_check" / name,
            title=f"raft: measuring the {name}",
        )
        generate_and_judge(session, job)
        solved[name] = _solved_in(job.folder, tested)
    common = solved["teacher"].keys() & solved["policy"].keys()
    by_teacher = sum(solved["teacher"][problem_id] for problem_id in common)
    by_policy = sum(solved["policy"][problem_id] for problem_id in common)
    line = (
        f"the teacher solves {by_teacher} of {len(common)} training problems, and the policy "
        f"{by_policy}"
    )
    if by_teacher > by_policy:
        session.report.say(f"raft: {line}")
    else:
        session.report.warn(
            f"raft: warning: {line}; distillation from a teacher that is no better rarely helps, "
            "so consider a stronger raft.teacher"
        )


def _solved_in(folder: Path, tested: Mapping[str, bool]) -> dict[str, bool]:
    """Returns, by problem_id, whether each scored sample in `folder` solves its problem.

    `tested` says which problems have tests. Any other problem is solved by a program that compiles
    and is not trivial, as `int main(){}` is.
    """
    solved = {}
    for row in read_judged(folder):
        problem_id = row.sample["problem_id"]
        outcome = row.verdict["outcome"]
        if outcome not in UNSCORED:
            solved[problem_id] = is_solved(outcome, row.verdict["trivial"], tested[problem_id])
    return solved
