"""Works out which file an edit is for, from the prose that precedes the edit in a completion."""

import re
from collections.abc import Sequence
from typing import NamedTuple

from haloforge.verify.edits.draft import PLACEHOLDER_FOLDER, Draft

_MAX_LINE_CHARACTERS = 400
_PATH = r"[\w./@+-]*(?:\.[A-Za-z]\w{0,9}|/[\w-]+)|Makefile|Dockerfile"
"""Matches a word with a suffix or a folder, such as `a.py` or `bin/run`."""
_BEFORE_LABEL = re.compile(
    r"(?:\s*(?:`{3,}|~{3,})(?:[\w+#]*[ :])?)?"  # A fence and its language, such as "```python ".
    r"(?:[\s#*`>-]|//|/\*|<!--)*"  # The marks of headings, lists, quotes and comments.
    r"(?:\d+\. [*`]*)?"  # A list number, such as "1. ".
    r"(?i:(?:(?:new )?file ?(?:name|path)?|path|title)[*]*[:=][\s*`\"]*)?"  # "File: " or "title=".
)
"""Matches the decoration before the path in a label. Each of its parts is optional."""
_REMARK = re.compile(r" \([\w ]+\)\Z")
"""Matches a remark after a path, such as ` (new file)`."""
_AFTER_LABEL = ' \t\r\n*`":/->'
"""The characters that may follow a path in a label, such as closing marks of Markdown."""
_PATH_WORD = re.compile(r"[\w./@+-]+")
_MENTION = re.compile(rf"(?<![\w./@+-])(?:{_PATH})(?![\w/(])")
"""Matches a path in a sentence, but not a call such as `cart.total(`."""
_CREATION_VERB = re.compile(
    r"(?i)(?<![\w./-])"  # The word does not end a path, as in `src/new`.
    r"(?:creat(?:e|ed|ing)|new|add|put|save|write|move)\b"
    r"(?![./-]\w)"  # It does not begin one either, as in `add.py`.
)
"""Matches a word such as "create" or "add", unless it is part of a path."""


class Target(NamedTuple):
    """The files that an edit may be for. The `mentioned` files are tried first, and then `path`."""

    path: str
    mentioned: Sequence[str]


class Labels:
    """Tracks which files the prose of a completion names. Until an edit uses a label, that label
    outranks any path that a sentence merely mentions."""

    def __init__(self, draft: Draft) -> None:
        self._draft = draft
        self._label = ""
        self._is_used = False
        self._mentioned: list[str] = []
        self.last_line = ""

    def see(self, line: str) -> None:
        """Records the next line of prose, and any files that it names."""
        if not line.strip():
            return
        self.last_line = line.strip()[-_MAX_LINE_CHARACTERS:]
        if label := label_in(line, self._draft):
            self.name(label)
        elif mentioned := self._draft.existing(mentioned_in(line)):
            self._mentioned = mentioned

    def name(self, path: str) -> None:
        """Records `path` as the current label. It comes from a label line or from an edit's
        header."""
        self._label = path
        self._is_used = False
        self._mentioned = []

    def use(self) -> None:
        """Marks the current label as used by an edit or a code block. A file that a later sentence
        mentions then takes precedence over the label."""
        self._is_used = True
        self.last_line = ""

    @property
    def unused(self) -> str:
        """The path in the last label, or "" if an edit or a code block has already followed it."""
        return "" if self._is_used else self._label

    @property
    def target(self) -> Target:
        """The files that the next edit may be for. An unused label is tried first, then the files
        that a sentence has mentioned, and last a label that was already used."""
        # `Target.mentioned` is tried first, so it gets whichever has priority, even a label.
        if not self._mentioned:
            used_labels = [self._label] if self._label and self._is_used else []
            return Target(path=self.unused, mentioned=used_labels)
        if self.unused:
            return Target(path=self._mentioned[-1], mentioned=[self.unused])
        return Target(path=self._label, mentioned=self._mentioned)

    @property
    def announced(self) -> str:
        """The new file that the last line of prose announces, as in "Create `a.py`:", or ""."""
        for after_verb in _CREATION_VERB.split(self.last_line)[1:]:
            name = next(filter(self._draft.is_path, mentioned_in(after_verb)), "")
            # A capitalized name such as Node.js is probably not a file.
            is_file = "/" in name or f"`{name}`" in after_verb or name.islower()
            if name and is_file and not self._draft.existing([name]):
                return name
        return ""

    @property
    def new_file(self) -> str:
        """The path to use for an edit that can only create a file. Because the edit is unambiguous,
        any single word on the preceding line is accepted as the file's name."""
        # `path/to/file` is only the example from the prompt, which models often copy.
        is_word = (
            _PATH_WORD.fullmatch(self.last_line) and self.last_line != f"{PLACEHOLDER_FOLDER}file"
        )
        return self.unused or self.announced or (self.last_line if is_word else "")


def candidates(draft: Draft, path: str, mentioned: Sequence[str]) -> list[list[str]]:
    """Returns groups of files that an edit may be for, in the order in which they are tried. Within
    a group, the edit must match only one file. The `mentioned` files come first. Then comes `path`
    or, if that is empty, all files that the prompt shows."""
    others = [draft.resolve(path)] if path else draft.existing(draft.shown)
    return [group for group in (draft.existing(mentioned), others) if group]


def label_in(line: str, draft: Draft) -> str:
    """Returns the path in a heading, a comment or a fence line that contains nothing but a path.
    Returns "" for any other line."""
    if len(line) > _MAX_LINE_CHARACTERS:
        return ""
    name = _BEFORE_LABEL.sub("", line, count=1).rstrip(_AFTER_LABEL)
    name = _REMARK.sub("", name).rstrip(_AFTER_LABEL)
    if _PATH_WORD.fullmatch(name):
        # A word such as `test` or `python` may be the name of a script in the project, but in a
        # heading or a fence it is not meant as a path.
        is_decorated = name != line.strip()
        is_ordinary_word = name.isalpha() and name.islower() and is_decorated
        return name if draft.is_path(name) and not is_ordinary_word else ""
    return name if _is_clearly_path(name) or draft.existing([name]) else ""


def _is_clearly_path(name: str) -> bool:
    """Returns whether a name with spaces or unusual characters is a path such as
    `docs/user guide.md`, and not a sentence."""
    first_word = name.partition(" ")[0]
    starts_with_folder = "/" in first_word
    has_one_suffix = name.count(".") == 1 and re.search(r"\.\w+\Z", name) is not None
    has_marks_of_prose = "`" in name or ":" in name
    return starts_with_folder and has_one_suffix and not has_marks_of_prose


def mentioned_in(line: str) -> list[str]:
    """Returns the words of a sentence that look like paths."""
    return _MENTION.findall(line[-_MAX_LINE_CHARACTERS:])
