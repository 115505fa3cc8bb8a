"""Finds the fenced code blocks of a completion, and removes the model's reasoning.

Special tokens and reasoning tags inside a code block count as code, because a program may print
text such as `</s>`.

The parser is more lenient than Markdown, because models often misplace or forget
fences.
"""

import re
from bisect import bisect_right
from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from haloforge.languages import LANGUAGES
from haloforge.verify.extraction.likeness import guess_language
from haloforge.verify.toolchains import language_of

# Matches the special tokens with which models end their turn.
END_OF_TURN = re.compile(r"<\|(?:im_end|endoftext|eot_id|end|end_of_text)\|>|</s>|<end_of_turn>")
# Matches right after a tag or token if the end of the line or another special token follows.
LAST_ON_ITS_LINE = re.compile(r"[ \t]*(?:\n|\Z|<\|)")
# The names of reasoning tags such as `<think>`.
_THOUGHTS = r"think|thinking|thoughts?|reasoning|seed:think"
FINAL_CHANNEL = "<|channel|>final<|message|>"
"""Marks the start of the final response in the output format of gpt-oss."""
_ANALYSIS = "<|channel|>analysis<|message|>"  # This opens the reasoning of gpt-oss.
_GEMMA = "<|channel>thought"  # This opens the reasoning of Gemma.
# Matches the opening tag of reasoning in any of the known formats.
OPENS_REASONING = (
    rf"<(?:{_THOUGHTS})>|\[THINK\]|<\|begin_of_thought\|>|{re.escape(_ANALYSIS)}|{re.escape(_GEMMA)}"
    # Reasoning of gpt-oss begins like this if special tokens are dropped, as in other trainers.
    r"|\Aanalysis(?=[A-Z])"
)
# Matches an opening tag of reasoning at the start of a line.
REASONING = re.compile(rf"^[ \t]*(?:{OPENS_REASONING}|<\|channel\|>analysis\b)", re.M)
# Matches a closing tag of reasoning.
REASONING_END_TAG = re.compile(
    rf"</(?:{_THOUGHTS})>|\[/THINK\]|<\|end_of_thought\|>|{re.escape(FINAL_CHANNEL)}|<channel\|>"
    r"|assistantfinal"
)
# The closing tags that cannot be derived from their opening tags.
_CLOSING = {
    _ANALYSIS: f"<|end|><|start|>assistant{FINAL_CHANNEL}",
    _GEMMA: "<channel|>",
    "analysis": "assistantfinal",
}

# Matches a line with an opening or closing fence. `before` is the text before the fence, and `info`
# is the text after it, such as `python`.
FENCE_LINE = re.compile(
    r"^(?P<before>(?>.*?(?=```|~~~)))"  # Everything up to the line's first fence.
    r"(?P<fence>`{3,}+|~{3,}+)"
    r"[ \t]*+(?P<info>[^`]*+)$"  # The rest of the line, which must have no backtick.
)
# Matches a whole block on one line, such as ```python print(1)```, and captures its tag and code.
INLINE_BLOCK = re.compile(r"```[ \t]*([\w+#.-]*)[ \t]+([^`]+?)[ \t]*```")
# Matches the `>` marks and indentation before a fence, which each line of the block repeats.
MARGIN = re.compile(r"(?:[ \t]*>)*[ \t]*")
# Matches the marker of a list item, such as `- ` or `1. `.
LIST_ITEM = re.compile(r"[ \t]*(?:[-*+]|\d{1,3}[.)])[ \t]+")
TAB = 4  # The width of a tab, in columns.
# A closing fence may be indented by at most this many columns more than the opening fence.
MAX_EXTRA_INDENT = 3
# Matches the triple quotes of a Python string.
TRIPLE_QUOTE = re.compile(r"\"\"\"|'''")


@dataclass(frozen=True)
class Block:
    """A fenced block, with its language tag, whether its fence was closed, and the character
    offsets of its content in the text."""

    tag: str
    code: str
    closed: bool
    start: int = 0
    end: int = 0


def answer_text(completion: str) -> str:
    """Returns the completion without its reasoning, up to the first end-of-turn token."""
    text = completion.replace("\r\n", "\n")
    if REASONING_END_TAG.search(text) or REASONING.search(text):
        text = _without_reasoning(text)
    end_tokens = [
        token for token in END_OF_TURN.finditer(text) if LAST_ON_ITS_LINE.match(text, token.end())
    ]
    end = next(_outside_blocks(text, end_tokens), None) if end_tokens else None
    return text[: end.start()] if end else text


def closing_tag(opening: str) -> str:
    """Returns the closing tag that matches the reasoning tag `opening`."""
    if opening in _CLOSING:
        return _CLOSING[opening]
    if "|" in opening:  # `<|begin_of_thought|>` becomes `<|end_of_thought|>`.
        return opening.replace("begin_of", "end_of")
    return f"{opening[0]}/{opening[1:]}"  # `<think>` becomes `</think>`.


def reasoning_length(text: str) -> int:
    """Returns the number of characters of reasoning at the start of `text`, including its tags. The
    result is 0 if there is no reasoning, and the length of `text` if the reasoning never ends."""
    opening_tag = REASONING.search(text)
    if opening_tag is None or text[: opening_tag.start()].strip():
        return 0
    # Prefer the first closing tag at the start or end of a line. Otherwise take the first closing
    # tag anywhere.
    tags = list(REASONING_END_TAG.finditer(text, opening_tag.end()))
    for tag in tags:
        if _is_at_line_edge(text, tag):
            return tag.end()
    return tags[0].end() if tags else len(text)


def _without_reasoning(text: str) -> str:
    """Returns the text without its reasoning. Reasoning that never ends runs to the end of the
    text."""
    opening_tag = REASONING.search(text)
    if length := reasoning_length(text):
        return text[length:]
    # The chat template may have put the opening reasoning tag into the prompt.
    closing_tags = (tag for tag in REASONING_END_TAG.finditer(text) if _is_at_line_edge(text, tag))
    if outside := list(_outside_blocks(text, closing_tags)):
        return text[outside[-1].end() :]
    # Reasoning that begins after some other text runs to the end.
    if opening_tag and any(_outside_blocks(text, [opening_tag])):
        return text[: opening_tag.start()]
    return text


def _is_at_line_edge(text: str, tag: re.Match[str]) -> bool:
    """Returns whether a tag is at the start or the end of its line."""
    before = text[max(0, tag.start() - 1) : tag.start()]
    return before in ("", "\n") or LAST_ON_ITS_LINE.match(text, tag.end()) is not None


def _outside_blocks(text: str, matches: Iterable[re.Match[str]]) -> Iterator[re.Match[str]]:
    """Yields the matches that are outside all closed code blocks of `text`."""
    closed = [block for block in blocks(text) if block.closed]
    starts = [block.start for block in closed]
    for match in matches:
        num_started = bisect_right(starts, match.start())
        is_inside = num_started > 0 and match.start() < closed[num_started - 1].end
        if not is_inside:
            yield match


def blocks(text: str) -> list[Block]:
    """Returns all fenced blocks in order. An unclosed block ends where the next block begins, or at
    the end of the text."""
    finished: list[Block] = []
    current: _OpenBlock | None = None
    # The last position of each kind of triple quote, which tells whether a string is ever closed.
    last_triple = {quote: text.rfind(quote) for quote in ('"""', "'''")}
    next_line_start = 0
    for line in text.split("\n"):
        line_start = next_line_start
        next_line_start += len(line) + 1
        match = FENCE_LINE.match(line)
        if current is None:
            # If the prompt opened a block, the text before the first bare fence is code.
            is_first_bare_fence = match and not finished and not match["info"].strip()
            if is_first_bare_fence and _closes_prompt_block(text, line_start):
                leading_code = text[:line_start].strip("\n") + "\n"
                finished.append(Block("", leading_code, closed=True, start=0, end=line_start))
            elif match:
                current = _OpenBlock(match, next_line_start)
            continue
        if match is None or not current.ends(match, last_triple, line_start):
            current.add(line)
            continue
        info = match["info"].strip()
        if not info and match["before"].strip(" \t>"):
            current.add(match["before"])  # The last line of code has the fence at its end.
        # A fence with a language tag opens the next block, and leaves this one unclosed.
        reopens = _names_language(info)
        finished.append(current.block(closed=not reopens, end=line_start))
        current = _OpenBlock(match, next_line_start) if reopens else None
    if current:
        finished.append(current.block(closed=False, end=len(text)))
    if finished:
        return finished
    # Blocks on a single line are used only if there is no other block.
    return [Block(tag, f"{code}\n", closed=True) for tag, code in INLINE_BLOCK.findall(text)]


def _closes_prompt_block(text: str, fence_start: int) -> bool:
    """Returns whether the first fence, at the offset `fence_start`, closes a block that the prompt
    opened."""
    num_fences = sum(FENCE_LINE.match(line) is not None for line in text.split("\n"))
    if num_fences % 2 == 0:
        return False  # All fences are in pairs.
    before = text[:fence_start]
    first_line = next((line for line in before.split("\n") if line.strip()), "")
    begins_with_code = any(language.code_line.search(first_line) for language in LANGUAGES.values())
    return begins_with_code and guess_language(before) is not None


class _OpenBlock:
    """A code block whose end the parser has not reached yet."""

    def __init__(self, match: re.Match[str], start: int) -> None:
        self.fence = match["fence"]
        self.info = match["info"].strip()
        self.start = start
        before_fence = match["before"]
        self.margin = before_fence if MARGIN.fullmatch(before_fence) else ""
        """The indentation or `>` marks that are removed from each line of the block."""
        is_indented = self.margin or LIST_ITEM.fullmatch(before_fence)
        column = len(before_fence.expandtabs(TAB)) if is_indented else 0
        self.max_closing_indent = column + MAX_EXTRA_INDENT
        """The largest indentation that the closing fence may have, in columns."""
        self.lines: list[str] = []
        self.quote = ""
        """The triple quote that opened the current string. It is empty outside such strings."""
        self.fallback_end: int | None = None
        """The index of the first line that looks like a closing fence of another kind. The block
        ends there if no matching fence closes it."""

    def add(self, line: str) -> None:
        """Appends a line of code, and tracks whether it ends inside a triple-quoted string."""
        for quote in TRIPLE_QUOTE.findall(line):
            if quote == self.quote:
                self.quote = ""
            elif not self.quote:
                self.quote = quote
        self.lines.append(line)

    def ends(self, match: re.Match[str], last_triple: dict[str, int], position: int) -> bool:
        """Returns whether a line with a fence closes this block or opens the next block. `position`
        is the offset of that line in the text, and `last_triple` has the last offset of each triple
        quote."""
        before_fence = match["before"]
        info = match["info"].strip()
        # A fence of the other character, or a shorter fence, does not close the block.
        if not match["fence"].startswith(self.fence):
            is_alone_on_line = not info and not before_fence.strip(" \t>")
            if self.fallback_end is None and is_alone_on_line and not self.quote:
                self.fallback_end = len(self.lines)
            return False
        # The fence is part of an example in a docstring.
        if self.quote and last_triple[self.quote] > position:
            return False
        # The fence opens the next block, and this block was never closed.
        if _names_language(info):
            return not before_fence.strip(" \t>")
        # Stray words may follow a closing fence only if the fence starts its line.
        if info and before_fence.strip():
            return False
        follows_text = bool(before_fence.strip())
        return follows_text or len(before_fence.expandtabs(TAB)) <= self.max_closing_indent

    def block(self, closed: bool, end: int) -> Block:
        """Returns the finished block, which ends at the offset `end` in the text."""
        lines = self.lines
        if not closed and self.fallback_end is not None:
            lines = lines[: self.fallback_end]
        lines = [_without_margin(line, self.margin) for line in lines]
        tag, code_lines = _tag_and_code(self.info, lines)
        return Block(tag, "\n".join(code_lines).strip("\n") + "\n", closed, self.start, end)


def _tag_and_code(info: str, lines: list[str]) -> tuple[str, list[str]]:
    """Returns a block's language tag and its lines of code, given its info string and the lines
    between its fences. Models may put the tag below the fence, or code on the fence's line."""
    tag = tag_of(info)
    if not tag:
        first_index = next((index for index, line in enumerate(lines) if line.strip()), 0)
        first_line = lines[first_index].strip() if lines else ""
        if language_of(first_line) and " " not in first_line:
            return first_line, lines[first_index + 1 :]
        return "", lines
    if language_of(tag) is None and _is_code(info):  # There is only code after the fence.
        return "", [info, *lines]
    after_tag = "".join(info.split(maxsplit=1)[1:])
    if _is_code(after_tag):
        return tag, [after_tag, *lines]
    return tag, lines


def _without_margin(line: str, margin: str) -> str:
    """Removes a block's margin from one of its lines. If the line begins differently, its `>` marks
    or at most the margin's width of indentation are removed."""
    if line.startswith(margin):
        return line[len(margin) :]
    if ">" in margin:
        return re.sub(r"^(?:[ \t]*>)+ ?", "", line)
    code = line.lstrip(" \t")
    indentation = line[: len(line) - len(code)].expandtabs(TAB)
    return indentation[len(margin.expandtabs(TAB)) :] + code


def tag_of(info: str) -> str:
    """Returns the language tag in the text after a code fence, such as `cpp` in `cpp title=a`."""
    return info.strip("{} ").split(" ", 1)[0].split("{", 1)[0].rstrip(",:")


def _names_language(info: str) -> bool:
    return bool(info) and language_of(tag_of(info)) is not None


def _is_code(rest: str) -> bool:
    """Returns whether the text after a fence looks like code, and not like an attribute such as
    `title="f(x)"`."""
    return bool(re.search(r"[;()]|#\s*include|^import ", rest)) and "=" not in rest.split(" ")[0]
