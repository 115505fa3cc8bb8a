"""Formats the turns of an episode for the web pages and for the terminal.

A sample stores the turns as JSON in `messages`. A "Reply" is a turn of the model, and an "Output"
is what it got back.
"""

import json
from collections.abc import Mapping
from contextlib import suppress
from typing import Any

from haloforge.schema import Message
from haloforge.tasks.tools import CALLS, TOOL


def episode_turns(sample: Mapping[str, Any]) -> dict[str, str]:
    """Returns the texts of an episode by title: "Prompt", "Reply 1", "Output 1" and so on.

    The result is empty if the sample has no readable turns.
    """
    try:
        turns = [(t["role"], shown_text(t)) for t in json.loads(sample.get("messages") or "[]")]
    except (ValueError, TypeError, KeyError, AttributeError, RecursionError):
        return {}
    texts = dict[str, str]()
    num_replies = 0
    for role, content in turns:
        if role == "assistant":
            num_replies += 1
            title = f"Reply {num_replies}"
        elif num_replies:
            title = f"Output {num_replies}"
        else:
            title = "Prompt"
        texts[title] = f"{texts[title]}\n\n{content}" if title in texts else content
    return texts


def shown_text(turn: Message) -> str:
    """Formats a turn as readable text, including its tool calls. If a tool's result is a JSON
    object, its values are shown unescaped."""
    parts = [str(turn["content"])]
    for call in json.loads(turn.get(CALLS, "[]")):
        function = call["function"]
        parts.append(f"{function['name']}({_format_fields(function['arguments'])})")
    if turn["role"] == TOOL and parts[0].startswith("{"):
        with suppress(ValueError):
            return _format_fields(json.loads(parts[0]), separator="\n")
    return "\n".join(part for part in parts if part.strip())


def _format_fields(values: Mapping[str, Any], separator: str = ", ") -> str:
    """Formats each item as `name: value`. A value with several lines starts on a new line."""
    texts = {name: str(value).rstrip("\n") for name, value in values.items()}
    return separator.join(
        f"{name}:\n{text}" if "\n" in text else f"{name}: {text}" for name, text in texts.items()
    )
