"""Applies code blocks that have no edit markers.

Such a block may be a whole file, some Python definitions, or only an explanation.

The rating is an `Effect`, from the most to the least likely to be an edit:

- REPLACES: the block replaces the file or some of its definitions.
- SHORTENS: the block names the file, but lacks much of its text.
- SUPPLIES: the block adds methods, or code that the file uses.
- ADDS: the block adds definitions that nothing uses yet.
- MAY_REPLACE: the block could be the new file, or only an example.
- QUOTES: the block only repeats code that the file has.
"""

import re
from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any, NamedTuple

from haloforge.verify.edits.draft import Draft, EditError, MismatchError
from haloforge.verify.edits.encoding import ending_like, normalized_newlines
from haloforge.verify.edits.lines import lines_of, missing_margin, positions
from haloforge.verify.splicing.code_blocks import Effect, effect_of
from haloforge.verify.splicing.extent import placeholder_in
from haloforge.verify.splicing.source import MAX_CHARACTERS, NoFunctionError
from haloforge.verify.toolchains import language_of

_NEUTRAL_TAGS = ("", "text", "txt", "plaintext", "code")
"""Tags of code fences that do not name a language."""
_TERMINAL_TAGS = ("bash", "sh", "shell", "console", "pycon", "output")
_DEFINITION = re.compile(r"(?m)^[ \t]*(?:async )?((?:def|class) \w+[(:])")
"""Matches the start of a Python definition, and captures text such as `def add(`."""
_PARSING_COST = 100
"""Parsing one line takes about as long as searching this number of lines."""
_MAX_SEARCHED_DEFINITIONS = 100
"""At most this many of a block's definitions are searched for in a file, to limit the time."""


class Proposal(NamedTuple):
    """The new text that a file would have if a code block were applied to it."""

    path: str
    text: str
    effect: Effect
    notes: Sequence[str] = ()
    """Messages about the parts of the block that were not applied."""

    def apply(self, draft: Draft) -> None:
        old = draft.read(self.path) if draft.exists(self.path) else ""
        draft.write(self.path, ending_like(old, self.text))
        draft.notes += self.notes


@dataclass(frozen=True)
class Rewrite:
    """A code block without edit markers, together with what the surrounding prose says about it."""

    path: str
    """The path that the block is labelled with, or ""."""
    code: str
    tag: str = ""
    """The tag on the code fence, such as `python`."""
    mentioned: Sequence[str] = ()
    """The words before the block that may be paths."""
    is_closed: bool = True
    """Whether the block has a closing fence."""
    is_called_whole: bool = False
    """Whether the sentence before the block calls it the whole file."""
    is_called_example: bool = False
    """Whether the sentence before the block calls it an example."""

    @property
    def name(self) -> str:
        first = self.code.strip().partition("\n")[0].strip()
        return f"the code block that begins with {first[:60]!r}"

    @property
    def is_command(self) -> bool:
        return self.tag in _TERMINAL_TAGS

    @property
    def _is_labelled(self) -> bool:
        """Whether the completion gives the path of the file that the block is for."""
        return bool(self.path)

    def apply(self, draft: Draft, parser: Callable[..., Any], function: str | None) -> None:
        """Applies the code block as if it were the completion's only edit. Raises EditError if that
        fails."""
        self.proposal(draft, parser, function).apply(draft)

    def proposal(self, draft: Draft, parser: Callable[..., Any], function: str | None) -> Proposal:
        """Returns the change that the code block would make, without applying it.

        `function` is the function that the problem asks for, and decides between definitions of the
        same name. `parser(f, *arguments)` calls `f` in a Python that can parse the project. Raises
        MismatchError if the block fits no file, and another EditError if the block is clearly an
        edit but is faulty.
        """
        if self._is_labelled and not (self.is_closed or function):
            raise EditError(f"{self.path}: {self.name} has no closing fence")
        # A labelled block is for that file. Any other may be for a file in the prose or the prompt.
        named_paths = (
            [draft.resolve(self.path)] if self._is_labelled else draft.existing(self.mentioned)
        )
        shown_paths = [] if self._is_labelled else draft.existing(draft.shown)
        proposals = []
        errors = []
        for path in filter(self._fits_language_of, dict.fromkeys([*named_paths, *shown_paths])):
            try:
                # Code above the size limit can only be a whole file, so it needs no parsing.
                if path.endswith(".py") and draft.exists(path) and len(self.code) <= MAX_CHARACTERS:
                    proposals.append(
                        self._proposal_for_python(draft, path, named_paths, parser, function)
                    )
                else:
                    proposals.append(self._proposal_as_whole_file(draft, path, named_paths))
            except MismatchError as error:
                errors.append(error)
        if not proposals:
            raise errors[0] if errors else MismatchError(f"{self.name} names no file")
        best = self._most_likely(proposals, draft, named_paths)
        is_example = (
            self.is_called_example and not named_paths and not _DEFINITION.search(self.code)
        )
        if is_example and best.effect is Effect.REPLACES:
            return best._replace(effect=Effect.MAY_REPLACE)
        return best

    def _most_likely(
        self, proposals: Sequence[Proposal], draft: Draft, named_paths: Sequence[str]
    ) -> Proposal:
        """Returns the proposal for the file that the block most likely means. A tie between files
        is an error, except for a quotation, which changes nothing."""
        highest = max(_likelihood(each, draft, named_paths) for each in proposals)
        tied = [each for each in proposals if _likelihood(each, draft, named_paths) == highest]
        best = tied[0]
        if len(tied) > 1 and best.effect is not Effect.QUOTES:
            error_type = EditError if best.effect is Effect.REPLACES else MismatchError
            raise error_type(
                f"{self.name} could belong to {' or '.join(each.path for each in tied)}; write "
                "the file's path on the line before the block"
            )
        return best

    def _fits_language_of(self, path: str) -> bool:
        """Returns whether the block's language tag allows it to be the content of this file."""
        suffix = path.rpartition(".")[2]
        language = language_of(suffix)
        if self._is_labelled:
            # A shell command or its output is not the file's content, even below the file's name.
            is_known_format = bool(language) or suffix in ("json", "csv")
            may_be_script = language == "bash" or not is_known_format
            return may_be_script or not self.is_command
        if self.tag in (*_NEUTRAL_TAGS, suffix):
            return True
        if suffix == "h":
            return language_of(self.tag) in ("c", "cpp")
        if language != language_of(self.tag):
            return False
        # If neither the suffix nor the tag is a known language, only terminal text is ruled out.
        return bool(language) or not self.is_command

    def _proposal_for_python(
        self,
        draft: Draft,
        path: str,
        named_paths: Sequence[str],
        parser: Callable[..., Any],
        function: str | None,
    ) -> Proposal:
        """Proposes to merge the block into a Python file, of which it may be only a part.
        `named_paths` lists the files that the label or the prose names."""
        old = draft.read(path)
        code = normalized_newlines(self.code)
        # The draft limits the total work, so that one completion cannot stall the verifier.
        draft.count_search(_PARSING_COST * (old.count("\n") + code.count("\n")))
        is_quote = self._is_excerpt(draft, path)
        original = draft.read_original(path)
        is_only_named_file = named_paths == [path]
        try:
            merged = parser(
                effect_of, old, original, code, function, is_only_named_file, self.is_called_whole
            )
        except NoFunctionError as error:
            if is_quote:
                return Proposal(path, old, Effect.QUOTES)
            # Code that redefines one of the file's functions or classes is a faulty edit.
            defined = _DEFINITION.findall(code)[:_MAX_SEARCHED_DEFINITIONS]
            is_edit = any(each in old for each in defined) and self.tag not in _NEUTRAL_TAGS
            error_type = EditError if is_edit else MismatchError
            raise error_type(f"{path}: {error}") from None
        merged_text, effect, notes = merged
        is_taken_as_whole_file = merged_text == code
        if is_quote and effect != Effect.QUOTES:
            effect = self._effect_of_excerpt(old) if is_taken_as_whole_file else Effect.QUOTES
        elif effect in (Effect.ADDS, Effect.MAY_REPLACE) and self._is_labelled:
            effect = Effect.REPLACES  # The label shows that the block is meant as an edit.
        new_text = self.code if is_taken_as_whole_file else merged_text
        return Proposal(path, new_text, Effect(effect), notes)

    def _proposal_as_whole_file(
        self, draft: Draft, path: str, named_paths: Sequence[str]
    ) -> Proposal:
        """Proposes to replace or create a whole file. The effect depends on whether the block names
        the file, and on how much of its size and words it shares."""
        old = draft.read(path) if draft.exists(path) else ""
        is_at_least_half = 2 * len(self.code) >= len(old)
        if old and self.is_closed and self._is_excerpt(draft, path):
            effect = self._effect_of_excerpt(old)
            may_be_whole_file = self._is_labelled or is_at_least_half
            return Proposal(path, self.code if may_be_whole_file else old, effect)
        is_similar = is_at_least_half and _has_most_words_of(self.code, old)
        if self._is_labelled:
            effect = Effect.REPLACES if is_similar or not old else Effect.SHORTENS
        elif not is_at_least_half:
            raise MismatchError(
                f"{path}: {self.name} is too short to be the whole file; write the whole file, or "
                "use search-and-replace blocks"
            )
        elif is_similar and (path in named_paths or language_of(self.tag)):
            effect = Effect.REPLACES
        elif path in named_paths and self.tag not in _NEUTRAL_TAGS:
            effect = Effect.SHORTENS
        else:
            effect = Effect.MAY_REPLACE
        error_type = EditError if effect is Effect.REPLACES else MismatchError
        if not self.is_closed:
            raise error_type(f"{path}: {self.name} has no closing fence")
        is_code = old and language_of(path.rpartition(".")[2])
        # A placeholder, such as `// rest unchanged`, would delete the code that it stands for.
        if is_code and (placeholder := placeholder_in(self.code, old)):
            raise error_type(
                f"{path}: {placeholder!r:.80} is a placeholder for omitted code, but the file must "
                "be whole; write out all of its code, or use search-and-replace blocks"
            )
        return Proposal(path, self.code, effect)

    def _is_excerpt(self, draft: Draft, path: str) -> bool:
        """Returns whether the current or the original file contains exactly the block's lines,
        apart from their common indentation."""
        quoted = lines_of(normalized_newlines(self.code).strip("\n"))
        if not quoted:
            return False
        for text in {draft.read(path), draft.read_original(path)}:
            lines = lines_of(text)
            for at in positions(lines, quoted, str.strip):
                draft.count_search(len(quoted))
                if missing_margin(lines[at : at + len(quoted)], quoted) is not None:
                    return True
        return False

    def _effect_of_excerpt(self, old: str) -> Effect:
        """Classifies a code block that is an excerpt of a file. If the block is labelled and has
        more than half of the file, it is meant to remove the file's first or last lines. Otherwise
        it is only a quotation."""
        is_more_than_half = 2 * len(self.code) > len(old)
        return Effect.SHORTENS if self._is_labelled and is_more_than_half else Effect.QUOTES


def _has_most_words_of(code: str, file_text: str) -> bool:
    """Returns whether `code` has more than half of the words in `file_text`."""
    words = Counter(re.findall(r"\w+", file_text))
    shared = words & Counter(re.findall(r"\w+", code))
    return 2 * shared.total() > words.total()


def _likelihood(proposal: Proposal, draft: Draft, named_paths: Sequence[str]) -> tuple[bool, ...]:
    """Returns a sort key that is highest for the file that a block most likely means. Its criteria
    are in order of importance. `named_paths` lists the files that the label or the prose names."""
    # With these effects, the block overlaps with code that is already in the file.
    overlaps_file = proposal.effect in (Effect.REPLACES, Effect.SHORTENS, Effect.QUOTES)
    return (
        overlaps_file,
        proposal.path in named_paths,
        proposal.effect is Effect.QUOTES,
        proposal.effect is Effect.SUPPLIES,
        proposal.effect is not Effect.MAY_REPLACE,
        # New code most likely belongs to a file that another edit has changed.
        not overlaps_file and draft.is_changed(proposal.path),
    )
