"""From a completion to the changed files, in whichever form it has its edits, and back."""

import operator
import re
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any

from haloforge.verify.edits.diffs import diff_of
from haloforge.verify.edits.draft import (
    Changes,
    Draft,
    EditError,
    LimitError,
    MismatchError,
    check_folders,
)
from haloforge.verify.edits.encoding import BOM
from haloforge.verify.edits.lines import differences, lines_of
from haloforge.verify.edits.reading import Edit, edits_in
from haloforge.verify.edits.replacements import replacements_for
from haloforge.verify.edits.rewrites import Proposal, Rewrite
from haloforge.verify.extraction.answer_files import fenced
from haloforge.verify.splicing.code_blocks import Effect

MAX_CHARACTERS = 2_000_000
"""The limit of a completion, which is parsed outside the sandbox."""
_DIFF = re.compile(r"\s*(?:diff |--- |Index: |From [0-9a-f]{40} )")


def is_diff(text: str) -> bool:
    """Whether `text` is a diff as tools write it, with nothing before it."""
    return _DIFF.match(text) is not None


def changes_of(
    text: str,
    files: Mapping[str, bytes | str],
    shown: Sequence[str] = (),
    function: str | None = None,
    parser: Callable[..., Any] = operator.call,
) -> Changes:
    """What the edits in `text` change in `files`. Edits without a path are for the files that were
    `shown`. `parser` calls functions that parse Python. Raises EditError if an edit fails."""
    return edited_draft(text, Draft(files, shown), function, parser).changes


def edited_draft(
    text: str, draft: Draft, function: str | None, parser: Callable[..., Any]
) -> Draft:
    """`draft` with the edits in `text`, and with notes on the parts that were not applied."""
    if len(text) > MAX_CHARACTERS:
        raise LimitError(f"it has more than {MAX_CHARACTERS:,} characters")
    text = text.encode(errors="replace").decode().removeprefix(BOM)
    _Editor(draft, parser, function).apply(edits_in(text, draft))
    check_folders(draft.files, draft.changes)
    return draft


def as_replacements(files: Mapping[str, bytes | str], changes: Changes, language: str) -> str:
    """A completion with search-and-replace blocks, or a diff if they cannot make these changes."""
    before, after = Draft(files), Draft({path: new or b"" for path, new in changes.items()})
    parts = []
    for path in changes:
        old = before.read(path) if before.exists(path) else ""
        found = "".join(map(str, replacements_for(path, old, after.read(path))))
        parts.append(f"{path}\n{fenced(found, language)}")
    with suppress(EditError):
        if changes_of(text := "\n\n".join(parts), files) == changes:
            return text
    return diff_of(files, changes)


@dataclass
class _Editor:
    """Applies edits in their order. Code blocks that may only explain are decided after them."""

    draft: Draft
    parser: Callable[..., Any]
    function: str | None
    formats: set[type] = field(default_factory=set)
    """The formats of the edits so far. Models repeat a change in another one, as a summary."""
    proposals: dict[int, Proposal | MismatchError] = field(default_factory=dict)
    """What each block would do after `num_writes` changes. Finding out may parse a large file."""
    num_writes: int = 0

    def apply(self, edits: Sequence[Edit | Rewrite]) -> None:
        doubtful = []
        failed = []
        for edit in edits:
            if isinstance(edit, Rewrite):
                if not self._rewrite(edit, Effect.REPLACES):
                    doubtful.append(edit)
            elif not self._repeats(edit):
                try:
                    edit.apply(self.draft)
                    self.formats.add(type(edit))
                except LimitError:
                    raise
                except EditError as error:
                    failed.append((edit, error))
        self._decide(doubtful, has_failed=bool(failed))
        for edit, reason in failed:
            if not self._summarizes(edit):
                raise reason
            self.draft.notes.append(f"an edit that repeats another ({reason})")

    def _proposal(self, block: Rewrite) -> Proposal:
        if self.num_writes != self.draft.num_writes:
            self.num_writes = self.draft.num_writes
            self.proposals.clear()
        if id(block) not in self.proposals:
            try:
                self.proposals[id(block)] = block.proposal(self.draft, self.parser, self.function)
            except MismatchError as error:
                self.proposals[id(block)] = error
        found = self.proposals[id(block)]
        if isinstance(found, MismatchError):
            raise found
        return found

    def _rewrite(self, block: Rewrite, effect: Effect) -> bool:
        """Applies a block if it has this effect, and if the other edits leave room for it."""
        draft = self.draft
        if effect in (Effect.MAY_REPLACE, Effect.QUOTES) and draft.changes:
            return False
        try:
            proposal = self._proposal(block)
        except MismatchError:
            return False
        if proposal.effect is not effect:
            return False
        if effect is Effect.SHORTENS and draft.is_changed(proposal.path):
            return False
        is_named = proposal.path in draft.existing(block.mentioned)
        if effect is Effect.ADDS and not (is_named or draft.is_changed(proposal.path)):
            return False
        proposal.apply(draft)
        self.formats.add(Rewrite)
        return True

    def _decide(self, blocks: list[Rewrite], has_failed: bool) -> None:
        """Applies the blocks from the most to the least certain, and names those that are left."""
        for effect in (Effect.SHORTENS, Effect.SUPPLIES, Effect.ADDS, Effect.SUPPLIES):
            blocks = [each for each in blocks[::-1] if not self._rewrite(each, effect)][::-1]
        if has_failed and not self.draft.changes:
            return
        blocks = [each for each in blocks if not self._rewrite(each, Effect.MAY_REPLACE)]
        for block in blocks:
            self._check_explanation(block)
        for block in reversed(blocks):
            if not self._rewrite(block, Effect.QUOTES):
                self.draft.notes.append(f"{block.name}, which was read as an explanation")

    def _check_explanation(self, block: Rewrite) -> None:
        """Raises EditError if a block that has no place must have been meant as an edit."""
        draft = self.draft
        try:
            proposal = self._proposal(block)
        except MismatchError:
            if block.path and not block.is_command:
                path = draft.resolve(block.path)
                if not (draft.is_changed(path) or draft.is_restored(path)):
                    raise
            elif not draft.changes and not block.is_command:
                raise
            return
        if proposal.effect is Effect.ADDS and not draft.changes:
            raise EditError(f"{proposal.path}: {block.name} replaces none of its definitions")

    def _repeats(self, edit: Edit) -> bool:
        """Whether edits in another format have made this very change."""
        if not self.formats - {type(edit)}:
            return False
        with self.draft.unedited():
            try:
                edit.apply(self.draft)
            except EditError:
                return False
            stated = {path: self._changes_to(path) for path in self.draft.changes}
        return all(
            self.draft.is_changed(path) and changes <= self._changes_to(path)
            for path, changes in stated.items()
        )

    def _changes_to(self, path: str) -> set[tuple[int, int, str]]:
        """The start and the end of each run of original lines that has a new text."""
        old = lines_of(self.draft.read_original(path))
        new = lines_of(self.draft.read(path)) if self.draft.exists(path) else []
        self.draft.count_search(10 * len(old))
        return {
            (each.old.start, each.old.stop, "".join(new[each.new.start : each.new.stop]))
            for each in differences(old, new)
        }

    def _summarizes(self, edit: Edit) -> bool:
        """Whether an edit that does not apply only lists lines that other formats have changed."""
        if not self.formats - {type(edit)}:
            return False
        removed, added = (
            Counter(line[1:].strip() for line in edit.marked_lines if line[0] == mark)
            for mark in "-+"
        )
        old = Counter[str]()
        new = Counter[str]()
        for path in self.draft.existing([edit.path] if edit.path else self.draft.changes):
            old.update(map(str.strip, lines_of(self.draft.read_original(path))))
            new.update(map(str.strip, lines_of(self.draft.read(path))))
        del removed[""], added[""]
        return removed != added and removed - added <= old - new and added - removed <= new - old
