"""Extracts the program from a completion.

The model's reasoning is removed first. A completion whose reasoning never ends has no program. Then
one fenced code block is chosen by these criteria, in order of importance:

1. It defines the most names that the tests call. If the problem asks for a whole program, the block
   looks like one (it has a `main`, or reads input and prints), or at least like part of one.
2. It is not an excerpt of another block.
3. Its fence is closed.
4. Its tag names exactly the expected language.
5. It comes last, because models correct themselves further down.

Definitions that the chosen block uses but lacks are added from the other blocks and from the
prompt, because a model may write a helper in one block and the function in the next. If the block
is only a function's body, the signature is taken from the prompt. A Python script that is written
step by step in several blocks is joined, up to the block that prints.

Tags are often wrong, so a block with another language's tag counts if it looks like a whole program
in the expected language. C and C++ are interchangeable. If there are no fences, the program runs
from the first to the last line that looks like code or, in Python, parses as code. The rest uses
regular expressions, and the completion's code is never run.
"""

import ast
import re
import sys
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from textwrap import dedent
from typing import Any

from haloforge.languages import LANGUAGES
from haloforge.languages.python_parser import PARSER_LOCK, describe_parse_error, parse_module
from haloforge.schema import UNPARSED
from haloforge.verify.extraction.blocks import Block, answer_text, blocks
from haloforge.verify.extraction.choosing import chosen_block, definitions
from haloforge.verify.extraction.likeness import (
    C_FAMILY,
    WHOLE_PROGRAM,
    guess_language,
    program_likeness,
)
from haloforge.verify.extraction.python_span import statement_span, widened
from haloforge.verify.extraction.queries import query_in
from haloforge.verify.extraction.statements import (
    joined,
    names_in,
    names_of,
    undefined_names_in,
    variables_of,
    with_copied_definitions,
    with_prompt_signature,
)
from haloforge.verify.function.reading import free_names
from haloforge.verify.toolchains import language_of

_STAR_IMPORT = re.compile(r"^from solution import \*", re.M)
# Matches a Rust attribute, which belongs to the line after it.
_ATTRIBUTE = re.compile(r"\s*#!?\[\w")
_PRINTING_PROGRAM = 3  # The score that `_likeness` gives to a whole Python program that prints.
# The fence tags that name no language.
NEUTRAL_TAGS = {"", "text", "txt", "plain", "plaintext", "code", "none", "solution", "answer"}
# The languages whose blocks are delimited by braces.
BRACES = tuple(name for name, language in LANGUAGES.items() if language.braces)
MULTIPL_E_TAG = "multipl-e"
"""A code block with this tag is compiled with the flags of the MultiPL-E benchmark, such as Rust
without optimisation."""
MOST_BLOCKS = 50  # If a completion has more blocks than this, only the last blocks are considered.
MAX_COMPLETION = 16 * 10**6
"""The maximum length of a completion in characters. No code is extracted from a longer one."""
BODY = re.compile(r"\s*\n?(?:[ \t]+\S|return\b)")
"""Matches the start of a function's body."""
# Matches Python code that prints.
PRINTS = re.compile(r"\bprint\s*\(|\bstdout\b|\bwrite\s*\(")
COMMAND = re.compile(
    # Optional comment lines, and an optional shell prompt
    r"\s*+(?:#[^\n]*\n\s*+)*+(?:[$>%] ?)?"
    # A tool with an argument, as in `g++ a.cpp`
    r"(?:(?:g\+\+|gcc|clang\+*|python[\d.]*|pypy3?|javac?|rustc|pip3?|npm) +[\w./-]"
    # `node a.js`, `cargo run`, `go build` or `./a`
    r"|node +[\w./-]+\.m?js\b|(?:cargo|go) (?:run|build)\b|\./\w)"
)
"""Matches the start of a block of shell commands that build or run the program."""


@dataclass(frozen=True)
class Extracted:
    """The code that was extracted from a completion."""

    code: str
    language: str | None
    """The language that the fence's tag names or that the code looks like, or None if unknown."""
    tag: str = field(default="", compare=False)
    """The tag as it is written on the fence. A tag such as `c++17` also selects the language
    standard."""


@dataclass(frozen=True)
class Wanted:
    """What a problem requires of its solution, which guides the choice among code blocks."""

    names: frozenset[str] = frozenset()
    """The names that the tests call. It is empty if the problem asks for a whole program."""
    given: str = ""
    """The code that the prompt shows, such as a function's signature."""


PROGRAM = Wanted()
"""The requirements of a problem that asks for a whole program, and not for particular names."""


def is_oversized(sample: Mapping[str, Any]) -> bool:
    """Returns whether the sample's `code`, or else its completion, is longer than
    MAX_COMPLETION."""
    return len(sample.get("code") or sample.get("completion") or "") > MAX_COMPLETION


def names_called(test_code: str, entry_point: str | None, judge: str = "function") -> list[str]:
    """Returns the names that a solution must define for the Python tests in `test_code`.

    These are the names that the tests use without defining them (their free names). For the
    `pytest` judge, they are the names that the tests import from the solution's module.
    `entry_point` is the function that the problem asks for. Raises ValueError if the tests do
    not parse.
    """
    try:
        if judge == "pytest":
            solution_modules = {"solution", "main", entry_point or ""}
            names = set(_imported_names(parse_module(test_code), solution_modules))
            if _STAR_IMPORT.search(test_code):
                with PARSER_LOCK:
                    names |= {*free_names(test_code, "")}
            names -= sys.stdlib_module_names  # Solutions import standard modules themselves.
            return sorted(name for name in names if not name.startswith("__"))
        with PARSER_LOCK:
            free = free_names(test_code, entry_point or "")
    except UNPARSED as error:
        reason = describe_parse_error(error)
        raise ValueError(f"its tests do not parse as Python: {reason}") from None
    return [name for name in free if name == entry_point or name not in sys.stdlib_module_names]


def _imported_names(tree: ast.Module, modules: set[str]) -> Iterator[str]:
    """Yields the names that the code imports from `modules`, or reads as attributes of these
    modules."""
    module_aliases = set()
    for node in ast.walk(tree):
        if isinstance(node, ast.ImportFrom) and node.module in modules:
            yield from (alias.name for alias in node.names if alias.name != "*")
        elif isinstance(node, ast.Import):
            module_aliases |= {
                alias.asname or alias.name for alias in node.names if alias.name in modules
            }
    for node in ast.walk(tree):
        if isinstance(node, ast.Attribute) and getattr(node.value, "id", None) in module_aliases:
            yield node.attr


def whole_text_as_code(text: str, language: str | None) -> Extracted | None:
    """Returns all of `text` as code, or None if it is blank. If `language` is None, the language is
    guessed."""
    return Extracted(text, language or guess_language(text)) if text.strip() else None


def extract(completion: str, language: str | None, wanted: Wanted = PROGRAM) -> Extracted | None:
    """Returns the program in `completion`, or None if it has no code. If `language` is given, only
    code in that language counts."""
    text = answer_text(completion)
    if language == "sql" and (query := query_in(text)):
        return Extracted(query, language)
    non_empty = [block for block in blocks(text) if block.code.strip()]
    if not non_empty:
        return _extract_unfenced(text, language, wanted)
    code_blocks = [
        (block, lang) for block in non_empty if (lang := block_language(block, language))
    ]
    candidates = [
        (replace(block, code=_dedented(block.code, lang, wanted)), lang)
        for block, lang in code_blocks[-MOST_BLOCKS:]
    ]
    # Generic patterns choose the block for a language that has none of its own.
    if candidates and language and not LANGUAGES[language].has_code_patterns:
        best = chosen_block([block for block, _ in candidates], LANGUAGES[language], wanted.names)
        # If the prompt ends by opening a function that the block lacks, the block is its body.
        is_body = wanted.given.rstrip().endswith("{") and not definitions(best.code) & wanted.names
        code = with_prompt_signature(best.code, wanted.given, language) if is_body else best.code
        return Extracted(code, language, best.tag)
    return _best_candidate(candidates, language, wanted)


def _best_candidate(
    candidates: Sequence[tuple[Block, str]], language: str | None, wanted: Wanted
) -> Extracted | None:
    """Chooses the code block that is most likely the solution, and adds the definitions that it
    lacks. Each candidate is a block with its language."""
    codes = [block.code for block, _ in candidates]
    if not wanted.names:
        codes = _with_steps_joined(codes, [lang for _, lang in candidates])
    num_defined = [_num_wanted_names(block.code, lang, wanted) for block, lang in candidates]
    program_variables: set[str] = set()  # The variables that whole, printing programs assign.
    for code, (_, lang) in zip(codes, candidates, strict=True):
        if _likeness(code, lang) == _PRINTING_PROGRAM:
            program_variables.update(variables_of(code))
    ranked = []
    for index, (block, lang) in enumerate(candidates):
        completed_code = _with_missing_definitions(codes, index, lang, wanted)
        # A block that uses the variables of another, complete program only explains or varies a
        # part of that program.
        is_part = lang == "python" and program_variables & undefined_names_in(codes[index], lang)
        scored_code = codes[index] if is_part else completed_code
        # If some block defines what the tests call, looking like a whole program does not matter.
        likeness = 0 if any(num_defined) else _likeness(scored_code, lang)
        has_exact_tag = language_of(block.tag) == (language or lang)
        is_excerpt = _is_excerpt(codes, index)
        rank = (num_defined[index], likeness, not is_excerpt, block.closed, has_exact_tag, index)
        ranked.append((rank, Extracted(completed_code, lang, block.tag)))
    if not ranked:
        return None
    _, best = max(ranked)
    return best


def _dedented(code: str, language: str, wanted: Wanted) -> str:
    """Removes the indentation that all lines of `code` share, unless the code is a function's
    body."""
    if not code.lstrip("\n")[:1].isspace():
        return code
    # `masked` blanks out strings and comments, whose indentation does not count.
    lines = [line for line in LANGUAGES[language].masked(code).split("\n") if line.strip()]
    margin = min((line[: len(line) - len(line.lstrip())] for line in lines), key=len, default="")
    if not margin or not all(line.startswith(margin) for line in lines):
        return code
    unindented = re.sub(rf"(?m)^{margin}", "", code)
    # A `return` or `yield` at the top level shows that the code is a function's body.
    if re.search(r"^(?:return|yield)\b", LANGUAGES[language].masked(unindented), re.M):
        return code
    # Indented code that defines none of the names that the tests call may be a body too.
    may_be_body = language != "python" or (wanted.given and wanted.names)
    if may_be_body and not _num_wanted_names(unindented, language, wanted):
        return code
    return unindented


def last_block(completion: str) -> Extracted | None:
    """Returns the last non-empty fenced block, whatever its tag is, or None if there is none."""
    non_empty = [block for block in blocks(answer_text(completion)) if block.code.strip()]
    return Extracted(non_empty[-1].code, None) if non_empty else None


def _likeness(code: str, language: str) -> int:
    """Scores how much `code` looks like a program: 0 for not at all, 1 for a part, 2 for a whole
    program, and 3 for a whole Python program that prints."""
    likeness = program_likeness(code, language)
    prints = language == "python" and likeness == WHOLE_PROGRAM and PRINTS.search(code)
    return _PRINTING_PROGRAM if prints else likeness


def _num_wanted_names(code: str, language: str, wanted: Wanted) -> int:
    """Returns how many of the names that the tests call are defined in `code`."""
    return len(wanted.names & names_of(code, language)) if wanted.names else 0


def _with_missing_definitions(
    codes: Sequence[str], index: int, language: str, wanted: Wanted
) -> str:
    """Returns `codes[index]` with the definitions that it lacks, taken from the other blocks and
    from the prompt."""
    code = codes[index]
    if wanted.given and not _num_wanted_names(code, language, wanted):
        code = with_prompt_signature(code, wanted.given, language)
    # The last source in this list that defines a name wins, so the nearest block before the chosen
    # block has priority.
    others = [wanted.given, *reversed(codes[index + 1 :]), *codes[:index]]
    return with_copied_definitions(
        code, [other for other in others if other], language, wanted.names
    )


def _with_steps_joined(codes: Sequence[str], languages: Sequence[str]) -> list[str]:
    """Joins Python scripts that are written in several steps. Returns `codes` with the last step of
    each such script replaced by the whole script."""
    scripts: list[list[int]] = []  # For each script, the indices of its steps in `codes`.
    for index, code in enumerate(codes):
        if languages[index] != "python" or _is_excerpt(codes, index):
            continue
        if scripts and _continues(code, [codes[step] for step in scripts[-1]]):
            scripts[-1].append(index)
        else:
            scripts.append([index])
    by_last_step = {
        steps[-1]: joined([codes[step] for step in steps], "python")
        for steps in scripts
        if len(steps) > 1
    }
    return [by_last_step.get(index, code) for index, code in enumerate(codes)]


def _continues(code: str, steps: Sequence[str]) -> bool:
    """Returns whether `code` continues the script in `steps`. That requires the earlier steps to
    set variables, and the last of them to print nothing."""
    variables = frozenset[str]().union(*map(variables_of, steps))
    if not variables or PRINTS.search(steps[-1]):
        return False
    # A block that mentions the earlier variables is a next step only if it needs one of them. If it
    # sets them all itself, it is another version of the script.
    if variables & names_in(code, "python"):
        return bool(variables & undefined_names_in(code, "python"))
    # A next step need not use any earlier variable. It may be `count = 0`, or read a list after an
    # earlier step has read the list's length.
    reads_input = program_likeness(code, "python") == WHOLE_PROGRAM
    assigns = bool(variables_of(code)) and not PRINTS.search(code)
    return program_likeness(steps[0], "python") == WHOLE_PROGRAM and (reads_input or assigns)


def _is_excerpt(codes: Sequence[str], index: int) -> bool:
    """Returns whether another block contains all lines of `codes[index]` and more. Such an excerpt
    only explains a part of the longer program."""
    lines = {line.strip() for line in codes[index].splitlines()}
    return any(lines < {line.strip() for line in code.splitlines()} for code in codes)


def block_language(block: Block, expected: str | None) -> str | None:
    """Returns the language in which to judge a block, or None if the block is not code in the
    `expected` language."""
    tag_language = language_of(block.tag)
    is_neutral = block.tag.lower() in NEUTRAL_TAGS
    # No patterns recognise this language, so only the block's tag can identify it.
    if expected and not LANGUAGES[expected].has_code_patterns:
        if tag_language == expected or (is_neutral and not COMMAND.match(block.code)):
            return expected
        return None
    if COMMAND.match(block.code):
        return None
    # Some tags, such as `bash`, often mark something other than a solution.
    if tag_language and not LANGUAGES[tag_language].by_tag:
        tag_language = None
    if expected is None:
        return tag_language or (guess_language(block.code) if is_neutral else None)
    if tag_language and _same_family(tag_language, expected):
        return tag_language
    if tag_language is None and is_neutral:
        guess = guess_language(block.code)
        return expected if guess is None or _same_family(guess, expected) else None
    # The tag names another language, but it may be a related language or a mistake.
    is_related = block.tag.lower() in LANGUAGES[expected].near_tags
    if is_related or program_likeness(block.code, expected) == WHOLE_PROGRAM:
        return expected
    return None


def _same_family(one: str, other: str) -> bool:
    return one == other or (one in C_FAMILY and other in C_FAMILY)


def _extract_unfenced(text: str, wanted_language: str | None, wanted: Wanted) -> Extracted | None:
    """Extracts code from text without fences. The code runs from the first to the last line that
    looks like code, or is the body of the function that the prompt begins."""
    if wanted_language and not LANGUAGES[wanted_language].has_code_patterns:
        return whole_text_as_code(text, wanted_language)
    lines = text.split("\n")
    for language in [wanted_language] if wanted_language else LANGUAGES:
        is_code = LANGUAGES[language].code_line.search
        code_line_indices = [i for i, line in enumerate(lines) if line.strip() and is_code(line)]
        if not code_line_indices:
            continue
        first = code_line_indices[0]
        while first and _ATTRIBUTE.match(lines[first - 1]):
            first -= 1
        span = range(first, code_line_indices[-1] + 1)
        if language == "python":
            span = widened(lines, span)
        code = dedent("\n".join(lines[span.start : span.stop])) + "\n"
        guess = guess_language(code)
        if guess and _same_family(guess, language):
            lang = wanted_language or guess
            return Extracted(_with_missing_definitions([code], 0, lang, wanted), lang)
    if wanted_language and wanted.given and BODY.match(text):
        code = with_prompt_signature(text, wanted.given, wanted_language)
        return Extracted(code, wanted_language) if code != text else None
    # A script may have none of the marks by which a language is guessed.
    span = statement_span(lines) if wanted_language == "python" else range(0)
    code = "\n".join(lines[span.start : span.stop]) + "\n"
    return Extracted(code, "python") if PRINTS.search(code) else None
