"""Reward functions for TRL, used as in `GRPOTrainer(reward_funcs=pass_reward, ...)`.

Each row of the trainer's dataset has a `prompt` and a problem's fields, such as `tests` and
`language`. To configure the verifier, use `functools.partial(pass_reward, settings={"run_wall_s":
10})`.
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
    """Returns 1 for each completion that passes its tests, and 0 for each that does not.

    A completion is a string or a list of messages. If it could not be judged, or its row lacks the
    tests that other rows have, its reward is None, which TRL skips.
    """
    judged = _judge_batch(completions, prompts, settings, columns)
    return [None if each is None else float(each.solved) for each in judged]


def code_reward(
    completions: list[Any],
    prompts: list[Any] | None = None,
    settings: JudgeSettings | None = None,
    **columns: Any,
) -> list[float | None]:
    """Returns a reward from 0 to 1 for each completion, which gives partial credit for progress.

    For example, a program that runs but gives a wrong result gets 0.7. A completion that could not
    be judged gets None, which TRL skips.
    """
    judged = _judge_batch(completions, prompts, settings, columns)
    return [None if each is None else each.reward for each in judged]


def _judge_batch(
    completions: list[Any], prompts: list[Any] | None, settings: Any, columns: dict[str, Any]
) -> list[Judged | None]:
    """Rebuilds each completion's problem from the data set's columns, and judges the batch. The
    result has None for each completion that is not scored."""
    size = len(completions)
    # TRL passes each column as a list with one value per completion, among other arguments.
    data_columns = {
        name: values
        for name, values in columns.items()
        if isinstance(values, list) and len(values) == size
    }
    problems = []
    for index, prompt in enumerate(prompts or [""] * size):
        row = {name: values[index] for name, values in data_columns.items()}
        problems.append(problem_in({**row, "prompt": _last_message_text(prompt)}))
    # If the data set has a column called `settings`, TRL passes that column as this argument.
    is_column = isinstance(settings, list)
    judged = judge(
        [*map(_last_message_text, completions)], problems, None if is_column else settings
    )
    for each in judged:
        if each.verdict.outcome is Outcome.PROBLEM_ERROR:  # The problem's tests are broken.
            warn_once(
                "some completions get a reward of None, because their problems' tests are broken "
                "or cannot be run; `halo-forge data validate` lists these problems"
            )
    # A batch may have only rows without tests, but its columns show that the data set has some.
    has_test_column = "judge" not in data_columns and data_columns.keys() & {"tests", "test_code"}
    needs_tests = has_test_column or any(problem.has_tests for problem in problems)
    return [
        each if each.is_scored and (problem.has_tests or not needs_tests) else None
        for each, problem in zip(judged, problems, strict=True)
    ]


def _last_message_text(messages: Any) -> str:
    """Returns the content of a conversation's last message. A string is returned unchanged."""
    if isinstance(messages, list) and messages:
        return str(messages[-1]["content"])
    return str(messages or "")
