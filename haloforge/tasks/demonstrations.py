"""Builds conversations that end with an answer to train on, from SFT rows or from the reference
solutions of problems.

Data sets store tool calls either in the field `tool_calls`, or as tags such as
`<tool_call>` in a turn's text. Tags are converted to fields, and a turn with a
malformed call gets the reason in its field `BROKEN`.
"""

from collections.abc import Iterable
from typing import Any

from haloforge.errors import InputError
from haloforge.schema import Message, Problem
from haloforge.tasks.conversations import all_turns
from haloforge.tasks.hermes import from_tags, lists_tools
from haloforge.tasks.language_request import with_default_language
from haloforge.tasks.task import Task
from haloforge.tasks.tools import BROKEN, CALLS, EPISODE, TOOL, TOOLS, TRAJECTORY, with_tools
from haloforge.tasks.turns import read_turns


class NoAnswerError(InputError):
    """A conversation is valid, but has no answer to train on."""


def conversation(row: dict[str, Any], place: str) -> list[Message]:
    """Returns the turns of one SFT row up to its last answer.

    Raises NoAnswerError if there is no usable answer, and InputError if the row is invalid. Both
    errors name `place`, which is the row's location in its file.
    """
    turns = all_turns(row, place)
    # Tool-call tags are not converted in episodes, the conversations that haloforge itself sampled.
    # There, a tag in a reply's text is a malformed call that did not run.
    is_episode = any(each.get(TRAJECTORY) == EPISODE for each in (row, *turns))
    if not is_episode and (row.get(TOOLS) or any(map(_shows_tools, turns))):
        untagged = [*from_tags(turns)]
        # If the system prompt lists the tools, the chat template must not list them again.
        if lists_tools(turns[0]):
            row = {**row, TOOLS: None}
        turns = untagged
    if reason := _broken_call(turns):
        raise NoAnswerError(f"{reason}", place=place)
    while turns and turns[-1]["role"] != "assistant":
        turns = turns[:-1]
    if not turns:
        raise NoAnswerError(
            "it has no assistant turn to train on; add one, or remove the row", place=place
        )
    if not any(turn["role"] == "user" for turn in turns):
        raise InputError(
            "it has no user turn, so there is no question; add one, or remove the row", place=place
        )
    try:
        return with_tools(turns, row)  # The row's list of tools is kept in the first user turn.
    except ValueError as error:
        raise InputError(f"field 'tools': {error}", place=place) from None


def _shows_tools(turn: Message) -> bool:
    """Returns whether a turn is a tool's result or lists tools. In a conversation without such a
    turn, a `<tool_call>` tag is only text, as in a question about that format."""
    is_result = turn["role"] == TOOL or turn["content"].lstrip().startswith("<tool_response>")
    return is_result or lists_tools(turn)


def is_blank(turn: Message) -> bool:
    """Returns whether a turn has neither text nor a tool call."""
    return not turn["content"].strip() and CALLS not in turn


def _broken_call(turns: list[Message]) -> str | None:
    """Returns what is wrong with the first malformed tool call, or None if there is none."""
    return next((turn[BROKEN] for turn in turns if BROKEN in turn), None)


def check_messages(messages: Any, place: str) -> None:
    """Raises an InputError that names `place` if the turns are invalid."""
    if reason := _broken_call(read_turns(messages, place)):
        raise InputError(f"field 'messages': {reason}", place=place)


def reference_conversations(problems: Iterable[Problem], language: str) -> list[list[Message]]:
    """Returns a conversation for each problem that has a reference in `language`. It consists of
    the problem's prompt, and of the reference as the answer."""
    return [
        [
            *with_default_language(problem, language).turns(),
            {"role": "assistant", "content": completion},
        ]
        for problem in problems
        if (completion := Task(problem).reference_completion(language)) is not None
    ]


def reference_answer(problem: Problem) -> str | None:
    """Returns the reference in the problem's language as a completion, or None if there is no
    reference."""
    return Task(problem).reference_completion()
