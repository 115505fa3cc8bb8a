"""Finds the files of a completion, each in a code block that is labelled with its path."""

import re
from collections.abc import Mapping, Sequence
from pathlib import PurePosixPath

from haloforge.verify.extraction.blocks import Block, answer_text, blocks

_PATH = re.compile(r"(?<![\w./-])[\w./-]{1,200}\.[A-Za-z]\w{0,9}(?![\w/])")
_COMMENT = re.compile(r"\s*(?:#(?!\s*(?:include|import)\b)|//|/\*|--)")
_LABEL_CHARACTERS = 300


def labelled_blocks(completion: str, paths: Sequence[str]) -> list[tuple[str, Block]]:
    """Each block with its label, which is empty if it has none. That is the first file name with
    the suffix of one of `paths`: on its fence, in a comment in its first line, or in the line
    before it."""
    suffixes = tuple(PurePosixPath(path).suffix for path in paths)
    text, labelled, end = answer_text(completion), [], 0
    for block in blocks(text):
        above, _, fence = text[end : block.start].rstrip().rpartition("\n")
        first = block.code.partition("\n")[0]
        lines = (fence, first if _COMMENT.match(first) else "", above.rstrip().rpartition("\n")[2])
        names = (name for line in lines for name in _PATH.findall(line[-_LABEL_CHARACTERS:]))
        label = next((name for name in names if name.endswith(suffixes)), "")
        labelled.append((label.removeprefix("./"), block))
        end = block.end
    return labelled


def labelled_files(completion: str, paths: Sequence[str]) -> dict[str, str]:
    """The last block for each of `paths` that has one. The end of a path is enough if it fits only
    one. Blocks for other files are dropped, so no completion replaces tests or configuration."""
    files = {}
    for label, block in labelled_blocks(completion, paths):
        fits = [label] if label in paths else [p for p in paths if p.endswith(f"/{label}")]
        if len(fits) == 1:
            files[fits[0]] = block.code
    return {path: files[path] for path in paths if path in files}


def files_of(code: str, paths: Sequence[str]) -> dict[str, str]:
    """The files in an extracted answer or in a reference. With one path, `code` is that file."""
    return {paths[0]: code} if len(paths) == 1 else labelled_files(code, paths)


def as_completion(files: Mapping[str, str], language: str | None) -> str:
    """Several files as a completion that `labelled_files` reads."""
    return "\n\n".join(f"{path}\n{fenced(code, language)}" for path, code in files.items())


def fenced(code: str, language: str | None) -> str:
    """A code block whose fence is longer than any in `code`."""
    fence = "`" * max(3, *(len(run) + 1 for run in re.findall("`*", code)))
    return f"{fence}{language or ''}\n{code.rstrip()}\n{fence}"
