"""Turns problems into prompts for engines, and checks that they leave room for a completion."""

from collections.abc import Iterable, Iterator, Mapping, Sequence

from haloforge.config import Settings
from haloforge.episodes.kinds import with_episode_prompt
from haloforge.errors import InputError
from haloforge.model.adapter import read_info
from haloforge.model.policy import Policy
from haloforge.plan.shape import max_positions
from haloforge.rollout.engine import Prompt
from haloforge.rollout.settings import Sampling
from haloforge.runtime.session import Session
from haloforge.schema import Problem
from haloforge.tasks.chat import opened_reasoning
from haloforge.tasks.sql.settings import DEFAULT_SQL_SETTINGS, SqlSettings
from haloforge.tasks.task import Task
from haloforge.verify.extraction.awaited import AwaitedBlock

_MANY_PROMPTS = 5000
"""Encoding more prompts than this takes several seconds, so the user is told about it."""


def encode_prompts(
    session: Session, policy: Policy, problems: Iterable[Problem]
) -> Iterator[Prompt]:
    """Yields the prompt of each problem for `policy`, in order."""
    tokenizer = session.tokenizer(policy.base)
    system = policy.system_prompt(session.settings.system)
    reasoning = opened_reasoning(tokenizer)
    verifier = session.settings.verify.verifier
    for task in _tasks(session.settings, problems):
        # `start` is text that is prefilled as the beginning of the completion, such as starter
        # code.
        start = task.prompt.completion_start(tokenizer)
        is_chat = task.prompt.is_chat
        yield Prompt(
            token_ids=task.prompt.token_ids(tokenizer, system),
            answer_start=start,
            stop=task.stop,
            # A chat template may end the prompt with a tag such as `<think>`. The completion then
            # begins with reasoning, unless its beginning is prefilled.
            reasoning=reasoning if is_chat and not start.strip() else "",
            may_reason=is_chat,
            awaited=task.awaited_block(verifier) if task.stop is None else AwaitedBlock(),
        )


def _tasks(settings: Settings, problems: Iterable[Problem]) -> Iterator[Task]:
    """Yields the problems as tasks. The prompts of episodes get the instructions for tools."""
    return (Task(with_episode_prompt(each, settings.rollout)) for each in problems)


def prompt_lengths(session: Session, policy: Policy, problems: Sequence[Problem]) -> dict[str, int]:
    """Returns the number of tokens in each problem's prompt, by the problem's id."""
    if len(problems) > _MANY_PROMPTS:
        session.report.say(f"measuring {len(problems):,} prompts for {policy.name} ...")
    tokenizer = session.tokenizer(policy.base)
    system = policy.system_prompt(session.settings.system)
    return {
        task.problem.problem_id: len(task.prompt.token_ids(tokenizer, system))
        for task in _tasks(session.settings, problems)
    }


def require_context(
    settings: Settings,
    policy: Policy,
    lengths: Mapping[str, int],
    sampling: Sampling,
    *,
    has_begun: bool,
    otherwise: str | None = None,
) -> None:
    """Raises InputError if a prompt and its completion may exceed `rollout.max_model_len`.

    The message advises a longer context if the model supports one. As the alternative, it advises
    fewer completion tokens, or the text `otherwise` if that is given. A run cannot be resumed after
    such a change, so the message also mentions `--fresh` if the run `has_begun`. `lengths` has the
    number of tokens in each prompt, by problem id.
    """
    limit = settings.rollout.max_model_len
    max_tokens = sampling.max_total_tokens
    overlong = [name for name, length in lengths.items() if length + max_tokens > limit]
    if not overlong:
        return
    longest = max(overlong, key=lengths.__getitem__)
    needed = lengths[longest] + max_tokens
    # The advice names the setting that the token limit came from.
    in_benchmark = settings.benchmark.max_tokens == sampling.max_tokens
    advice = otherwise or f"lower {'benchmark' if in_benchmark else 'rollout'}.max_tokens"
    if has_begun:
        advice += " and start again with --fresh"
    if needed <= max_positions(policy):
        advice = f"set rollout.max_model_len={needed}, or {advice}"
    raise InputError(
        f"problem '{longest}': {lengths[longest]} prompt tokens and {max_tokens} "
        f"completion tokens exceed rollout.max_model_len={limit} (too long: {len(overlong):,} of "
        f"{len(lengths):,} prompts); {advice}"
    )


def require_sql_prompts_as_trained(
    policy: Policy, problems: Sequence[Problem], settings: SqlSettings
) -> None:
    """Raises InputError if the policy was trained on prompts that presented databases differently,
    unless the user has chosen the difference."""
    if policy.folder is None or not any(problem.database for problem in problems):
        return
    # Training used the default for each SQL setting that the policy's folder does not record.
    in_training = DEFAULT_SQL_SETTINGS.model_dump() | read_info(policy.folder).config.get("sql", {})
    # `normalize_references` changes only the reference queries, and not the prompts.
    current = settings.model_dump(exclude={"normalize_references", *settings.model_fields_set})
    options = " ".join(
        f"--set sql.{key}={in_training[key]}" for key in current if current[key] != in_training[key]
    )
    if options:
        raise InputError(
            f"{policy.name} was trained on prompts that show a database in another format than the "
            f"default, which would lower its score; add {options}"
        )
