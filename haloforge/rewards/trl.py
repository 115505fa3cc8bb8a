"""For TRL: `GRPOTrainer(reward_funcs=pass_reward, ...)`.

Rows of the trainer's dataset have `prompt` and a problem's fields: `tests`, `language` and so on.
`functools.partial(pass_reward, settings={"run_wall_s": 10})` gives the verifier its settings.
"""

from typing import Any

from haloforge.api import JudgeSettings
from haloforge.rewards.rows import Judged, judge, problem_in, warn_once
from haloforge.schema import Outcome


def pass_reward(
    completions: list[Any],
    prompts: list[Any] | None = None,
    settings: JudgeSettings | None = None,
    **columns: Any,
) -> list[float | None]:
    """1 for each completion that passes its tests and 0 for the others. A completion is a text or
    messages. The reward is None, which TRL skips, if it could not be judged."""
    judged = _judged(completions, prompts, settings, columns)
    return [float(each.solved) if each.is_scored else None for each in judged]


def code_reward(
    completions: list[Any],
    prompts: list[Any] | None = None,
    settings: JudgeSettings | None = None,
    **columns: Any,
) -> list[float | None]:
    """As `pass_reward`, but graduated: a program that runs and gives a wrong result gets 0.7."""
    judged = _judged(completions, prompts, settings, columns)
    return [each.reward if each.is_scored else None for each in judged]


def _judged(
    completions: list[Any], prompts: list[Any] | None, settings: Any, columns: dict[str, Any]
) -> list[Judged]:
    size = len(completions)
    rows = {n: each for n, each in columns.items() if isinstance(each, list) and len(each) == size}
    problems = [
        problem_in({**{name: each[index] for name, each in rows.items()}, "prompt": _text(prompt)})
        for index, prompt in enumerate(prompts or [""] * size)
    ]
    is_column = isinstance(settings, list)  # the data set has one of that name
    judged = judge([*map(_text, completions)], problems, None if is_column else settings)
    for each in judged:
        if each.verdict.outcome is Outcome.PROBLEM_ERROR:
            warn_once(
                "some completions get no reward, because their tests cannot be run; "
                "`halo-forge data validate` names the problems"
            )
    return judged


def _text(messages: Any) -> str:
    """The last message of a conversation, or the text itself."""
    if isinstance(messages, list) and messages:
        return str(messages[-1]["content"])
    return str(messages or "")
