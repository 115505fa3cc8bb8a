"""Converts rows that have an answer but no tests: instructions and conversations.

An `Adapter` converts the rows of one kind of data set. It has a class of options, the `Shape`s
(required and optional columns) that rows may have, and a function that converts one row. That
function returns `Adapted(problem, conversation)`, where either part may be `LeftOut(reason)`. These
rows have no tests, so they give a conversation for SFT but never a problem.
"""

import re
from typing import Any

from haloforge.files.rows import Row
from haloforge.schema import Message
from haloforge.tasks.conversations import OPTIONAL_PAIR_COLUMNS, turns_of_pair
from haloforge.tasks.demonstrations import NoAnswerError, conversation, is_blank
from haloforge.tasks.forms.adapter import (
    Adapted,
    Adapter,
    LanguageOptions,
    LeftOut,
    Options,
    Shape,
    fenced,
    shape,
)
from haloforge.tasks.forms.fields import number, text, texts
from haloforge.tasks.parsing import as_name
from haloforge.verify.toolchains import language_of

INSTRUCTION = Shape(frozenset({"prompt", "answer"}), OPTIONAL_PAIR_COLUMNS)
"""The fields of an instruction: a question, its answer, and optional ones such as `system`."""
_METADATA = ("problem_id", "group", "source", "license", "difficulty")
NO_TESTS = LeftOut("the data set is only for SFT, because it has no tests")


class InstructionOptions(LanguageOptions):
    """The options of the adapter for instructions. An answer that is bare code is put into a code
    block of `language`."""

    at_least: float | None = None
    """The minimum `score` that a row needs to be kept."""


def adapt_instruction(row: Row, options: InstructionOptions) -> Adapted:
    """Converts a row with an instruction and its answer to a conversation."""
    # The turns before the question are the system prompt and the history, if the row has them.
    *before, question, answer = turns_of_pair(row, row.place)
    # A question without any word counts as empty. The data set OpenCodeReasoning-2 has "-" for
    # questions that are to be taken from other sets.
    if not re.search(r"\w", question["content"]) or not answer["content"]:
        return Adapted(NO_TESTS, LeftOut("its prompt or its answer is empty"))
    score = number(row, "score")
    if options.at_least is not None and (score is None or score < options.at_least):
        return Adapted(NO_TESTS, LeftOut(f"its score is below {options.at_least:g}"))
    if options.language and "```" not in answer["content"]:
        answer["content"] = fenced(answer["content"], options.language)
    metadata = _metadata(row)
    if options.language:
        metadata["language"] = options.language
    return Adapted(NO_TESTS, [*before, question, answer], names=metadata)


def _metadata(row: Row) -> dict[str, Any]:
    """Returns the fields of a row that identify and describe its problem, such as the id and the
    license."""
    as_strings = Row({name: as_name(row.get(name)) for name in _METADATA}, row.place)
    metadata: dict[str, Any] = {name: text(as_strings, name).strip() for name in _METADATA}
    return {name: value for name, value in metadata.items() if value} | labels(row)


def labels(row: Row) -> dict[str, Any]:
    """Returns the `language` and the `tags` of an SFT row, if it has them. A natural language, such
    as English, is ignored. The tags may be a comma-separated string."""
    tags = row.get("tags")
    if isinstance(tags, str) and not tags.lstrip().startswith("["):
        tags = [tag.strip() for tag in tags.split(",") if tag.strip()]
    else:
        tags = texts(row, "tags")
    found = {"language": language_of(text(row, "language")), "tags": tags}
    return {name: value for name, value in found.items() if value}


def adapt_chat(row: Row, options: Options) -> Adapted:
    """Converts a row with turns in `messages`, or with ChatML in `text`, to a conversation."""
    return Adapted(NO_TESTS, conversation_of(row))


def conversation_of(row: Row) -> list[Message] | LeftOut:
    """Returns the conversation in `row`, or the reason why it cannot be trained on."""
    try:
        turns = conversation(row, row.place)
    except NoAnswerError as error:
        return LeftOut(error.about(row.place))
    return LeftOut("its last answer is empty") if is_blank(turns[-1]) else turns


# `fences=True` means that the option `language` only labels the code blocks of existing answers.
INSTRUCTIONS = Adapter(InstructionOptions, (INSTRUCTION,), adapt_instruction, fences=True)
CHAT = Adapter(Options, (shape("messages", "tools functions"), shape("text")), adapt_chat)
