"""Finds the code for one function among the code blocks of a completion."""

import re
from contextlib import suppress
from textwrap import dedent

from haloforge.errors import UNPARSED
from haloforge.verify.extraction.blocks import answer_text, blocks
from haloforge.verify.splicing.functions import functions_in, is_stub, parsed, short_name
from haloforge.verify.splicing.source import MAX_CHARACTERS

_PYTHON_TAG = re.compile(r"(?i)(?:py|python\d?|text|)")
"""Matches the tag of a code fence that may hold Python, including an empty tag."""
_MAX_BLOCKS = 10  # Only this many of the last code blocks are considered.


def function_in(completion: str, function: str) -> str:
    """Returns the code that a completion gives for `function`.

    This is the last code block that defines the function, preceded by the other blocks, which may
    contain helpers. If no block defines the function, the first block is taken as its body. A block
    that only quotes the function's stub is skipped.
    """
    text = answer_text(completion)
    name = short_name(function)
    found = [block for block in blocks(text) if block.code.strip()]
    if not found or _parses(dedent(text)):
        # If the whole completion is valid Python, any fences are inside its strings.
        return text
    codes = [block.code for block in found if _PYTHON_TAG.fullmatch(block.tag)][-_MAX_BLOCKS:]
    codes = [code for code in codes if not _quotes_stub(dedent(code), name)] or codes
    defining = [code for code in codes if re.search(rf"\bdef {re.escape(name)}\b", code)]
    if not defining:
        return codes[0] if codes else ""
    others = [code for code in codes if code not in defining and _parses(code)]
    # An indented definition, such as a method, does not parse on its own. It cannot be joined with
    # top-level code, so it is returned alone.
    return "\n".join([*others, defining[-1]]) if _parses(defining[-1]) else defining[-1]


def _quotes_stub(code: str, name: str) -> bool:
    """Returns whether the code defines the function `name` only with an empty or placeholder
    body."""
    # A bare `def` line gets a placeholder body, so that it parses.
    code = f"{code.rstrip()} ..." if code.rstrip().endswith(":") else code
    functions = functions_in(parsed(code)).values() if _parses(code) else ()
    named = [each.node for each in functions if each.node.name == name]
    return bool(named) and all(map(is_stub, named))


def _parses(code: str) -> bool:
    with suppress(*UNPARSED):
        return len(code) <= MAX_CHARACTERS and bool(parsed(code).body)
    return False
