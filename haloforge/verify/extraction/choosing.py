"""Chooses a completion's code block for a language that has no syntax patterns in haloforge.

After their solution, models often add blocks that launch it, call it, show its output or vary one
of its lines. The generic patterns here tell such blocks from the solution in most languages.
"""

import re
from collections.abc import Sequence
from dataclasses import replace
from typing import NamedTuple

from haloforge.languages.language import Language
from haloforge.verify.extraction.blocks import Block

# Captures the name in a definition.
_DEFINITION = re.compile(
    # `function f` or `def M.f`
    r"\b(?:function|func|fun|fn|def|defun|sub|proc|class)[ \t]+(?:\w+[.:])?(\w+)"
    # `f = (x) =>` or `f <- function`
    r"|\b(\w++)[ \t]*+(?:=|<-)[ \t]*+(?:async )?(?:function\b|\([^\n]{0,200}=>)"
    # `f() {`
    r"|^[ \t]*+(\w++)[ \t]*+\(\)\s{0,9}\{"
    # `static int f(`
    r"|\bstatic [^\n;={]{1,200}? (\w+)\(",
    re.M,
)
# Matches a shell command that installs or launches something.
_LAUNCH_COMMAND = re.compile(
    # A shell prompt or a package manager at the start, as in `$ ls` or `npm install`
    r"(?m)\A\s*+(?:[$>] |(?:sudo|apt|apt-get|brew|npm|npx|dotnet|luarocks) )"
    # `chmod +x run.sh`
    r"|\bchmod [+\w]+ \S+\.sh"
    # `./run` or `ruby a.rb`, at the start of a line or after a pipe
    r"|(?:^|\| ?)(?:\./\w|(?:(?:ba)?sh|source|lua[\d.]*|tsc|ts-node|node|mcs|csc|mono|ruby|perl|php"
    r"|Rscript|julia) [\w./-]+\.\w+\b)"
)
# `_READS` matches words that suggest that code reads input, and `MAY_PRINT` that it prints.
_READS = re.compile(
    r"(?i)read(?!only)|stdin|\bgets\b|mapfile|io\.lines|scan|<>|\b(?:awk|cat|tr|sed)\b"
)
MAY_PRINT = re.compile(r"(?i)print|echo|write|\blog\b|puts|\b(?:say|cat|awk|sed|bc)\b")
# Matches a call, an assignment or shell syntax, which a program's output usually lacks.
_CODE = re.compile(r"\w\(|[=|$]|<-")
# Matches a sign that code is incomplete: it begins with a dot, comma or closing bracket, or a line
# begins with `...`.
_FRAGMENT = re.compile(r"\A\s*+[.,)\]}]|^\s{0,40}(?://|--|#)? ?\.\.\.", re.M)


class _Candidate(NamedTuple):
    """A code block, with the facts about it that the choice depends on."""

    block: Block
    defined_names: set[str]
    masked_code: str
    """The code with its strings and comments blanked out."""
    words: set[str]
    lines: set[str]


def definitions(code: str) -> set[str]:
    """Returns the names of the functions and classes that `code` seems to define."""
    return {"".join(names) for names in _DEFINITION.findall(code)}


def chosen_block(found: Sequence[Block], language: Language, called: frozenset[str]) -> Block:
    """Returns the block that looks most like a solution. On a tie, the last block wins.

    Earlier blocks that define what the chosen block calls are put before its code. `called` has the
    names that the tests use, and is empty if the problem asks for a whole program.
    """
    candidates = [
        _Candidate(
            block=block,
            defined_names=definitions(block.code),
            masked_code=language.masked(block.code),
            words={*re.findall(r"\w+", block.code)},
            lines={*map(str.strip, block.code.splitlines())},
        )
        for block in found
    ]
    best_index = max(range(len(found)), key=lambda at: _rank(candidates, at, language, called))
    best = candidates[best_index]
    # A block that defines a name of the best block is a draft of it, and is not added.
    helper_codes = [
        helper.block.code
        for helper in _helpers(candidates, best_index)
        if not helper.defined_names & best.defined_names
    ]
    if not helper_codes:
        return best.block
    code = "\n".join([*helper_codes, best.block.code])
    return replace(best.block, code=language.merge_files(code) if language.merge_files else code)


def _helpers(candidates: Sequence[_Candidate], index: int) -> list[_Candidate]:
    """Returns the earlier blocks that define names that the block at `index` only uses."""
    candidate = candidates[index]
    last_defined_at = {name: at for at in range(index) for name in candidates[at].defined_names}
    borrowed_names = (candidate.words - candidate.defined_names) & last_defined_at.keys()
    return [candidates[at] for at in sorted({last_defined_at[name] for name in borrowed_names})]


def _rank(
    candidates: Sequence[_Candidate], index: int, language: Language, called: frozenset[str]
) -> tuple[int, ...]:
    """Returns the criteria for the block at `index`, the most important first. Higher is better."""
    block, defined_names, masked_code, _, lines = candidates[index]
    code = block.code
    tested_names = defined_names & called
    wants_program = not called
    is_launch_command = not defined_names and bool(_LAUNCH_COMMAND.search(code))
    is_fragment = bool(_FRAGMENT.search(code))
    has_csharp_main = wants_program and "Main" in defined_names
    does_io = wants_program and bool(_READS.search(masked_code) and MAY_PRINT.search(masked_code))
    is_usage_example = not tested_names and bool(_helpers(candidates, index))
    is_program_output = not (_CODE.search(code) or MAY_PRINT.search(code))
    is_excerpt = any(lines < other.lines for other in candidates)
    return (
        len(tested_names),
        not is_launch_command,
        not is_fragment,
        has_csharp_main,
        does_io,
        not is_usage_example,
        not is_program_output,
        not is_excerpt,
        block.closed,  # Its closing fence was not cut off.
        block.tag.lower() in language.tags,  # Its fence names the language.
        does_io or bool(defined_names),
        index,
    )
