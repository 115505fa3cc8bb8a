"""Recognizes a row whose question is only a placeholder.

OpenCodeReasoning-2 and Nemotron's sets have "-" for the questions that are to be taken from other
data sets. A model that was trained on such rows would learn to answer "-" with a program.
"""

import re
from collections.abc import Sequence

from haloforge.schema import Message

PLACEHOLDER_REASON = "its question is only a placeholder, such as '-'"
"""The reason why such a row is left out."""
_ADDED_REQUEST = r"\n\n(?:Answer (?:with|in)|Your code (?:should|must)|Begin your answer) "
"""Matches the start of a request that haloforge appends to a question, such as for a language."""
_PLACEHOLDER = re.compile(rf"\s*[^\w\s?]\W*?(?:\Z|{_ADDED_REQUEST})")
"""Matches a question that has symbols but no letter or digit, apart from appended requests. A
question mark does not count, because people use it as the prompt of a quick trial."""


def has_placeholder_question(turns: Sequence[Message]) -> bool:
    """Returns whether a conversation begins with the question "-", or all its questions are
    placeholders. One later turn such as "..." is a real question."""
    questions = [turn["content"] for turn in turns if turn["role"] == "user"]
    questions = [question for question in questions if question.strip()]
    if not questions:
        return False
    return questions[0].strip() == "-" or all(map(_PLACEHOLDER.match, questions))
