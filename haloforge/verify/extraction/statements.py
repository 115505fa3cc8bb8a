"""Splits source code into top-level statements, and finds the names that each defines and uses.

A completion may spread its program over several Markdown code blocks. The names show which
definitions the chosen block needs from the others (see `with_copied_definitions`).

A model's code may not parse, so this module uses regular expressions on masked code, in which
strings and comments are blanked out. If a name is missed, the only cost is that its definition is
not added from another block of the completion.
"""

import builtins
import re
from dataclasses import dataclass
from functools import lru_cache
from itertools import pairwise

from haloforge.languages import LANGUAGES
from haloforge.verify.extraction.likeness import C_FAMILY

# Matches an identifier, but not a member such as the `y` in `x.y` or `x::y`.
_NAME = re.compile(r"(?<![\w.])(?<!::)[A-Za-z_]\w*")
# Matches the start of a line that continues the previous statement.
_CONTINUES = re.compile(r"(?:else|elif|except|finally)\b|[)\]}]")
# Matches the constructs that bind names at any depth of Python code, and captures those names.
_PYTHON_BINDING = re.compile(
    r"\bdef\s+(\w+)\s*\(([^)]*)\)"  # def name(parameters)
    r"|\b(?:class|as|global|nonlocal)\s+(\w+)"  # class name
    r"|\bfor\s+([^:\n]+?)\s+in\b"  # for names in
    r"|\blambda\s+([^:\n]*):"  # lambda parameters:
)
# Matches the start of a Python function or class, including a decorator.
_DEFINITION = re.compile(r"\s*(?:@|(?:async\s+)?(?:def|class)\b)")
# Matches `name`, `name.part` or `name as alias`, and captures the name and the alias.
_BOUND_NAME = re.compile(r"(\w+)(?:\.\w+)*(?:\s+as\s+(\w+))?")
# Captures each name in a list such as `a, b=1, *rest`.
_PARAMETER = re.compile(r"(?:^|,)\s*\*{0,2}(\w+)")
# Captures the name that follows a type in a declaration, such as `x` in `int *x = 0`.
_DECLARED = re.compile(
    r"(?:\w|[>*&])"  # The last character of the type.
    r"[*&\s]+(\w+)"  # Any marks of a pointer or a reference, and the name.
    r"\s*(?=[=;,)\[({:])"  # The punctuation that follows a declared name.
)
# Matches a keyword before a name, as in `return x`, which would otherwise look like a declaration.
_KEYWORD_AND_NAME = re.compile(
    r"\b(?:return|else|case|throw|new|in|await|yield|typeof|not|and|or)\s+(\w+)"
)
_IMPORT = re.compile(r"\s*(?:from|import)\b")
# Matches a Python string or comment, and captures a string's prefix, such as `f`.
_PYTHON_STRING_OR_COMMENT = re.compile(
    rf"(?:\b([bfruBFRU]{{1,2}})(?=[\"']))?(?:{LANGUAGES['python'].strings_and_comments.pattern})",
    re.S,
)
# Matches the include of a library header, such as `#include <vector>`.
_INCLUDE = re.compile(r"^[ \t]*\#[ \t]*include[ \t]*<", re.M)
# Matches a statement that makes a library available in C or C++.
_WILDCARD_IMPORTS = {"java": re.compile(r"\s*import\s+(?:static\s+)?[\w.]+\.\*\s*;")}
_LIBRARY = re.compile(r"\s*(?:\#\s*include\b|using\s+namespace\b)")
# Matches a placeholder such as `pass` at the end of a function in a prompt.
_STUB = re.compile(r"\n[ \t]*(?:pass|\.\.\.|raise NotImplementedError[^\n]*)\s*\Z")
# Matches a line with `#include "local.h"` or `#pragma once`.
_LOCAL_HEADER = re.compile(
    r'^[ \t]*\#[ \t]*(?:include[ \t]*"[^"\n]*"|pragma[ \t]+once)[^\n]*\n?', re.M
)


@dataclass(frozen=True)
class Statement:
    """A top-level statement, and the names that it defines for the rest of the source."""

    text: str
    names: frozenset[str]


@dataclass(frozen=True)
class _Candidate:
    """A statement that could be copied, with the index of the source that contains it."""

    statement: Statement
    source: int


# The result is cached because a block is split again for every other block that lacks a name.
@lru_cache(maxsize=64)
def statements(code: str, language: str) -> tuple[Statement, ...]:
    """Returns the top-level statements of `code`. Several statements on one line count as one."""
    masked_lines = LANGUAGES[language].masked(code).split("\n")
    lines = code.split("\n")
    starts: list[int] = []  # The index of each statement's first line.
    depth = 0  # The number of open brackets.
    ended = True  # Whether the last line of code can end a statement.
    for index, masked in enumerate(masked_lines):
        if not starts or (ended and depth == 0 and _may_begin_statement(masked, language)):
            starts.append(index)
        opened = sum(masked.count(c) for c in "([{") - sum(masked.count(c) for c in ")]}")
        depth = max(0, depth + opened)
        if masked.strip():
            ended = _may_end_statement(masked, language)
    found = []
    for start, end in pairwise([*starts, len(lines)]):
        text = "\n".join(lines[start:end]) + "\n"
        outline = _without_function_bodies("\n".join(masked_lines[start:end]), language)
        found.append(Statement(text, frozenset(_defined_names(outline, language))))
    return tuple(found)


def _may_begin_statement(line: str, language: str) -> bool:
    """Returns whether this masked line may be the first line of a top-level statement."""
    if not line.strip() or _CONTINUES.match(line):
        return False
    return language in C_FAMILY or not line[0].isspace()


def _may_end_statement(line: str, language: str) -> bool:
    """Returns whether a new statement may begin after this line."""
    line = line.strip()
    if line.endswith("\\") or line.startswith("@"):
        return False
    if LANGUAGES[language].newline_ends_statement or line.startswith("#"):
        return True
    return line.endswith((";", "}"))


def _defined_names(masked: str, language: str) -> set[str]:
    """Returns all names that are bound in `masked`, which has no strings or comments."""
    # Each group of the language's pattern `defines` captures one or more defined names.
    matches = LANGUAGES[language].defines.finditer(masked)
    groups = [group for match in matches for group in match.groups() if group]
    # An alias, as in `import numpy as np`, is bound instead of the name before it.
    return {alias or name for group in groups for name, alias in _BOUND_NAME.findall(group)}


def _without_function_bodies(masked: str, language: str) -> str:
    """Removes the function bodies from a masked statement, because the names in them are local."""
    if language == "python":
        is_definition = _DEFINITION.match(masked)
        unindented = (line for line in masked.split("\n") if not line[:1].isspace())
        return "\n".join(unindented) if is_definition else masked
    # If functions must be inside a class, as in Java, the first level of braces is kept too.
    max_kept_depth = 1 if LANGUAGES[language].in_class else 0
    outline = ""
    depth = 0
    position = 0
    for brace in re.finditer(r"[{}]", masked):
        if depth <= max_kept_depth:
            outline += masked[position : brace.end()]
        depth += 1 if brace[0] == "{" else -1
        position = brace.end()
    return outline + (masked[position:] if depth <= 0 else "")


def names_of(code: str, language: str) -> frozenset[str]:
    """Returns the top-level names that `code` defines, without imported names."""
    non_imports = (each for each in statements(code, language) if not _IMPORT.match(each.text))
    return frozenset(name for each in non_imports for name in each.names)


def variables_of(code: str) -> frozenset[str]:
    """Returns the names that a Python script assigns outside its functions and classes."""
    script = (s for s in statements(code, "python") if not _DEFINITION.match(s.text))
    return frozenset(name for each in script if not _IMPORT.match(each.text) for name in each.names)


def names_in(code: str, language: str) -> set[str]:
    """Returns every identifier that occurs in `code` at any depth, whether it is used or bound."""
    return set(_NAME.findall(_masked_except_f_strings(code, language)))


def _masked_except_f_strings(code: str, language: str) -> str:
    """Blanks out strings and comments, but keeps the expressions in Python's f-strings."""
    if language == "python":
        return _PYTHON_STRING_OR_COMMENT.sub(_expressions, code)
    return LANGUAGES[language].masked(code)


def _expressions(literal: re.Match[str]) -> str:
    """Returns the replacement for a Python string or comment: the expressions in the braces of an
    f-string, or else blanks."""
    if "f" not in (literal[1] or "").lower():
        return re.sub(r"[^\n]", " ", literal[0])
    expressions = ""
    for field in re.findall(r"\{([^{}]*+)", literal[0].replace("{{", "")):
        # A colon inside brackets belongs to a slice, so only the text after the last `]` is cut.
        before_bracket, bracket, rest = field.rpartition("]")
        # The field's format specification is dropped.
        expressions += f" {before_bracket}{bracket}{rest.partition(':')[0]}"
    return LANGUAGES["python"].masked(expressions)


def undefined_names_in(code: str, language: str) -> set[str]:
    """Returns the names that `code` uses but does not bind."""
    masked = _masked_except_f_strings(code, language)
    used = set(_NAME.findall(masked))
    bound = _defined_names(masked, language)
    if language == "python":
        for match in _PYTHON_BINDING.finditer(masked):
            bound |= {name for part in match.groups() for name in _PARAMETER.findall(part or "")}
        return used - bound - set(dir(builtins))
    # A `;` replaces keywords such as `return`, so that `return x` does not declare `x`.
    bound |= set(_DECLARED.findall(_KEYWORD_AND_NAME.sub(r" ;\1", masked)))
    return used - bound


def joined(parts: list[str], language: str) -> str:
    """Joins several pieces of code into one source file, with imports and similar lines first."""
    code = "\n".join(part.strip("\n") + "\n" for part in parts if part.strip())
    if language in C_FAMILY and len(parts) > 1:
        # Local headers are not included, because their content is in the other parts.
        code = _LOCAL_HEADER.sub("", code)
    # Some languages have a function that makes concatenated files valid as one file.
    if language and len(parts) > 1 and (merge_files := LANGUAGES[language].merge_files):
        return merge_files(code)
    # They move there, without repeats.
    head_pattern = LANGUAGES[language].top_lines if language else None
    head_lines = list(dict.fromkeys(head_pattern.findall(code))) if head_pattern else []
    if head_pattern is None or not head_lines:
        return code
    return "".join(line.rstrip("\n") + "\n" for line in head_lines) + head_pattern.sub("", code)


def with_copied_definitions(
    code: str, others: list[str], language: str, called: frozenset[str]
) -> str:
    """Returns `code` with its missing definitions copied in front of it from `others`.

    `others` are further sources, such as the completion's other blocks, and `called` has the names
    that the tests call. A name is missing if `code` does not define it, but uses it or `called`
    contains it. If several sources in `others` define a name, the last one wins.
    """
    if not others:
        return code
    defined_here = (name for each in statements(code, language) for name in each.names)
    missing = undefined_names_in(code, language) | called.difference(defined_here)
    if not LANGUAGES[language].interpreted:
        missing.discard("main")  # Only the system calls `main`, so it is never copied in.
    candidates = [
        _Candidate(each, source_index)
        for source_index, other in enumerate(others)
        for each in statements(other, language)
    ]
    copied = _needed_candidates(candidates, missing, language)
    # Includes and Java's wildcard imports do not say which names they define, so those of each
    # source that a definition came from are copied. If `code` has no includes, it gets all.
    sources = {candidates[index].source for index in copied}
    # The pattern `part` confirms that `code` looks like code in this language.
    if language in C_FAMILY and LANGUAGES[language].part.search(code) and not _INCLUDE.search(code):
        sources = set(range(len(others)))
    if library := _LIBRARY if language in C_FAMILY else _WILDCARD_IMPORTS.get(language):
        for index, candidate in enumerate(candidates):
            if library.match(candidate.statement.text) and candidate.source in sources:
                copied.add(index)
    if not copied:
        return code
    definitions = [candidates[index].statement.text for index in sorted(copied)]
    return joined([*definitions, code], language)


def _needed_candidates(candidates: list[_Candidate], names: set[str], language: str) -> set[int]:
    """Returns the indices of the candidates that define `names`, and of the candidates that those
    need in turn."""
    index_by_name = {
        name: index for index, each in enumerate(candidates) for name in each.statement.names
    }
    missing = set(names)
    needed: set[int] = set()
    while missing:
        index = index_by_name.get(missing.pop())
        if index is not None and index not in needed:
            needed.add(index)
            missing |= undefined_names_in(candidates[index].statement.text, language)
    return needed


def with_prompt_signature(code: str, given: str, language: str) -> str:
    """Appends `code` as the body of the function whose signature ends the prompt's code, `given`.
    Returns `code` unchanged if it is not a function body."""
    syntax = LANGUAGES[language]
    masked = syntax.masked(code)
    if language == "python":
        head = _STUB.sub("", given.rstrip()) + "\n"
        if _DEFINITION.search(masked) or not re.search(r"^\s*(?:return|yield)\b", masked, re.M):
            return code
        leading_space = code[: len(code) - len(code.lstrip())]
        first_indentation = leading_space.rpartition("\n")[2]
        if first_indentation:
            return head + code
        return head + re.sub(r"^(?=.)", "    ", code, flags=re.M)  # Indent the non-empty lines.
    # In other languages, `code` is a body if the prompt leaves a brace open, and `code` has
    # statements but defines nothing.
    depth = syntax.open_braces(given)
    if depth <= 0 or names_of(code, language) or not re.search(r"\breturn\b|;", masked):
        return code
    closing_braces = "}\n" * (depth + syntax.open_braces(code))
    return f"{given.rstrip()}\n{code}" + closing_braces
