"""Finds the commands in a reply's code blocks.

A reply of an agent quotes tracebacks and writes files that contain fences, so Markdown's pairing of
fences would lose its command. Only a fence with a command's language opens a block here.
"""

import re
from bisect import bisect_right
from collections import defaultdict
from collections.abc import Sequence
from dataclasses import replace

from haloforge.verify.extraction.blocks import MARGIN, Block, answer_text, blocks

_FENCE_MARKS = r"(?P<fence>`{3,}+|~{3,}+)[ \t]*+"
_FENCE = re.compile(rf"[ \t>]*+{_FENCE_MARKS}(?P<info>.*)")
_ATTRIBUTES = r"(?:[ \t]++[\w-]++=.*+)?"
_HERE_DOCUMENT = re.compile(r"""(?<!<)<<-?[ \t]*+['"\\]?([A-Za-z_]\w*+)""")
_TAG = re.compile(r"[A-Za-z][\w+#.-]*")


def command_blocks(reply: str, languages: Sequence[str]) -> list[Block]:
    """The blocks in these languages outside of the reasoning, in order. The last may be open."""
    text = answer_text(reply)
    tags = "|".join(map(re.escape, languages))
    opening = re.compile(rf"(?i)(?<![`~]){_FENCE_MARKS}(?P<tag>{tags}){_ATTRIBUTES}\s*+$")
    lines = _Lines(text)
    found: list[Block] = []
    number = 0
    while number < len(lines):
        opened = opening.search(lines[number])
        if opened:
            block, number = lines.block(number, opened)
            found.append(block)
        number += 1
    # Small models also write a block in one line, or its language in the second.
    found = found or [replace(block, tag=block.tag.lower()) for block in blocks(text)]
    return [block for block in found if block.tag in languages and block.code.strip()]


class _Lines(list[str]):
    def __init__(self, text: str) -> None:
        super().__init__(text.split("\n"))
        self._numbers = defaultdict[str, list[int]](list)
        for number, line in enumerate(self):
            self._numbers[line.strip()].append(number)
        self._is_unbalanced = False
        """Once a search has reached the end, blocks close at their first fence, in linear time."""

    def block(self, start: int, opened: re.Match[str]) -> tuple[Block, int]:
        """The block that the line `start` opens, and the number of its last line."""
        fence = opened["fence"]
        before = self[start][: opened.start()]
        margin = before if MARGIN.fullmatch(before) else ""
        end = self._closing(start, fence)
        body = self[start + 1 : end]
        if end < len(self) and not _FENCE.match(self[end]):  # the fence follows the command
            body.append(self[end].rstrip().removesuffix(fence))
        code = "\n".join(line.removeprefix(margin) for line in body).strip("\n")
        return Block(opened["tag"].lower(), f"{code}\n", closed=end < len(self)), end

    def _closing(self, start: int, fence: str) -> int:
        """The number of the line that closes a block, or the number of lines if none does."""
        is_nested = False
        first_candidate = len(self)
        number = start + 1
        while number < len(self):
            line = self[number]
            found = _FENCE.match(line)
            if found and found["fence"].startswith(fence):
                if _TAG.fullmatch(found["info"].strip()):  # an example inside a quoted string
                    is_nested = True
                elif not is_nested:
                    return number
                else:
                    is_nested = False
                    first_candidate = min(first_candidate, number)
            elif line.rstrip().endswith(fence) and line.count(fence) == 1:
                first_candidate = min(first_candidate, number)
            if self._is_unbalanced and first_candidate == number:
                return number
            number = self._after_here_documents(number) + 1
        self._is_unbalanced = True
        return first_candidate

    def _after_here_documents(self, number: int) -> int:
        """The last line of the here-documents that this line begins. One that never ends is taken
        for a shift operator or a part of a string."""
        for word in _HERE_DOCUMENT.findall(self[number]):
            ends = self._numbers.get(word, [])
            later = bisect_right(ends, number)
            if later < len(ends):
                number = ends[later]
        return number
