"""Checks all prompt lengths at the start, so that a long prompt cannot end a RAFT run midway.

A RAFT run (reward-ranked fine-tuning) repeats cycles in which inference engines sample completions,
and the policy is trained on the best ones. A prompt therefore has two limits. It must fit into the
engines' `rollout.max_model_len` together with the longest completion, and it must be shorter than
`train.max_length`.
"""

from collections.abc import Mapping, Sequence
from pathlib import Path

from haloforge.benchmark.scoring import benchmark_sampling
from haloforge.config import Settings
from haloforge.console.progress import Report
from haloforge.errors import InputError
from haloforge.model.policy import Policy
from haloforge.raft.epochs import Epochs
from haloforge.raft.stage_settings import raft_sampling
from haloforge.runtime.prompts import prompt_lengths, require_context
from haloforge.runtime.session import Session
from haloforge.schema import Problem
from haloforge.store.layout import RunFolder
from haloforge.tasks.benchmark_problems import eval_settings, problems_to_measure, with_protocol

_FILTER = "set raft.filter_overlong_prompts=true"


def fitting_problems(
    session: Session,
    policy: Policy,
    problems: Sequence[Problem],
    teacher: Policy | None = None,
    resumed: Path | None = None,
) -> list[Problem]:
    """Returns the problems to train on. With `raft.filter_overlong_prompts`, problems whose prompts
    are too long are left out.

    `teacher` is a model that samples on the same engines. `resumed` is the run's folder, if the run
    has already begun. Raises InputError if a training or validation prompt is too long, or if no
    problem is left.
    """
    settings = session.settings
    sampling = raft_sampling(settings)
    filters = settings.raft.filter_overlong_prompts
    # A resumed run checks only the problems that it will still sample. The filter needs all of
    # them, so that it leaves out the same problems as when the run began.
    checked = (
        _remaining(session.settings, problems, resumed) if resumed and not filters else problems
    )
    lengths = prompt_lengths(session, policy, checked)
    # The engines must also fit the teacher's prompts, which its tokenizer may make longer.
    engine_lengths = lengths
    if teacher is not None:
        teacher_lengths = prompt_lengths(session, teacher, checked)
        engine_lengths = {name: max(lengths[name], teacher_lengths[name]) for name in lengths}
    room = settings.rollout.max_model_len - sampling.max_total_tokens
    fitting = [
        problem
        for problem in checked
        if engine_lengths[problem.problem_id] <= room
        and lengths[problem.problem_id] < settings.train.max_length
    ]
    if filters and fitting:
        problems = fitting
    else:
        has_begun = resumed is not None
        # The error message recommends the filter only if some problems would pass it.
        otherwise = _FILTER if fitting else None
        require_context(
            session.settings,
            policy,
            engine_lengths,
            sampling,
            has_begun=has_begun,
            otherwise=otherwise,
        )
        _check_trainable(session.settings, session.report, lengths, has_begun)
    if settings.raft.eval_prompts is not None and resumed is None:
        # The validation prompts are measured with the settings with which they will be evaluated.
        validation = with_protocol(eval_settings(settings))
        held_out = problems_to_measure(validation, session.chats_with(policy)).problems
        lengths = prompt_lengths(session, policy, held_out)
        require_context(
            session.settings, policy, lengths, benchmark_sampling(validation), has_begun=False
        )
    return list(problems)


def _remaining(settings: Settings, problems: Sequence[Problem], run: Path) -> list[Problem]:
    """Returns the problems that the unfinished cycles of the run in the folder `run` may sample."""
    epochs = Epochs(problems, settings.raft, settings.seed)
    cycles = range(RunFolder(run).newest() + 1, settings.raft.cycles + 1)
    names = {problem.problem_id for cycle in cycles for problem in epochs.candidates_of(cycle)}
    return [problem for problem in problems if problem.problem_id in names]


def _check_trainable(
    settings: Settings, report: Report, lengths: Mapping[str, int], has_begun: bool
) -> None:
    """Raises InputError or warns if some prompts fill `train.max_length`.

    Training drops the samples of such prompts, and fails if a cycle has no other samples. A new run
    is refused if that failure is likely. Any other run gets a warning.
    """
    limit = settings.train.max_length
    overlong = [name for name, length in lengths.items() if length >= limit]
    if not overlong:
        return
    finding = (
        f"{len(overlong):,} of {len(lengths):,} prompts, such as that of problem '{overlong[0]}', "
        f"fill train.max_length={limit}, so their completions cannot be trained on"
    )
    some_fit = len(overlong) < len(lengths)
    # With `raft.problems_per_cycle`, a cycle has few problems, and all of them may be too long.
    if has_begun or (some_fit and not settings.raft.problems_per_cycle):
        report.warn(
            f"raft: warning: {finding}; to include them, start a new run with a higher "
            "train.max_length"
        )
        return
    advice = f"set train.max_length={settings.rollout.max_model_len}"
    if some_fit:
        advice += f", or {_FILTER}"
    raise InputError(f"{finding}; {advice}")
