"""Decides whether a code block is the answer, so that sampling may stop after it.

A model may first show an example input, a shell command or a helper. If a block's role is unclear,
sampling goes on, which costs tokens but never changes a verdict.
"""

import re
from typing import NamedTuple

from haloforge.languages import LANGUAGES
from haloforge.verify.extraction.blocks import Block, blocks
from haloforge.verify.extraction.choosing import MAY_PRINT, definitions
from haloforge.verify.extraction.extract import BODY, block_language
from haloforge.verify.extraction.likeness import NOT_CODE, program_likeness
from haloforge.verify.extraction.queries import holds_query
from haloforge.verify.extraction.statements import names_of
from haloforge.verify.toolchains import language_of

# Captures the name in the head of a function with braces, even inside a class.
_FUNCTION_HEAD = re.compile(r"\b(\w++)\s*+\([^;{}()]{0,1000}\)[^;{}()=]{0,200}\{")


class AwaitedBlock(NamedTuple):
    """What a problem expects of the code block with its answer."""

    language: str | None = None
    names: frozenset[str] = frozenset()
    """The block must define one of these names, if there are any."""
    is_whole_program: bool = False
    other_tags: tuple[str, ...] = ()
    """The tags of blocks that are answers although they are in no known language."""

    def ends(self, text: str) -> bool:
        """Returns whether the last code block of `text` is the answer."""
        return any(block.closed and self._is_answer(block) for block in blocks(text)[-1:])

    def _is_answer(self, block: Block) -> bool:
        if self.language == "sql":
            return holds_query(block)
        code = block.code
        language = block_language(block, self.language)
        if language is None:
            return block.tag in self.other_tags
        is_tagged = language_of(block.tag) is not None
        if not (code.strip() and (is_tagged or program_likeness(code, language) != NOT_CODE)):
            return False
        syntax = LANGUAGES[language]
        masked = syntax.masked(code)
        if self.names:
            defined = {*names_of(code, language), *definitions(masked)}
            return bool(
                self.names & {*defined, *_FUNCTION_HEAD.findall(masked)} or BODY.match(code)
            )
        return not self.is_whole_program or bool((syntax.main or MAY_PRINT).search(masked))
