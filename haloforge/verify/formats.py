"""Completion formats, such as one program, several files, a function or edits.

A format decides when sampling may stop, how code is extracted from a completion, and how that code
changes a project's files, which are given as a `Tree` that maps paths to contents. `format_of`
chooses the format for a problem.

A problem's `solution_files` are the paths of the project's files that a completion must write, and
its `reference` holds a known correct solution for each language.
"""

import re
from collections.abc import Callable
from dataclasses import dataclass
from textwrap import dedent, indent
from typing import Any, ClassVar

from haloforge.errors import InputError
from haloforge.schema import Problem
from haloforge.verify.edits.completions import is_diff
from haloforge.verify.edits.reading import without_reasoning
from haloforge.verify.extraction.answer_files import (
    as_completion,
    fenced,
    files_of,
    labelled_blocks,
    labelled_files,
)
from haloforge.verify.extraction.blocks import answer_text
from haloforge.verify.extraction.extract import (
    NEUTRAL_TAGS,
    Extracted,
    Wanted,
    extract,
    whole_text_as_code,
)
from haloforge.verify.splicing.finding import function_in
from haloforge.verify.splicing.functions import decoded, has_function
from haloforge.verify.splicing.splice import with_function
from haloforge.verify.storage.trees import Tree, file_text

Parse = Callable[..., Any]
"""A callable that runs a function on the given arguments, in a Python version that can parse the
project: `parser(function, *arguments)`."""
_EXAMPLE_SOLUTION = re.compile(
    r"(?:^|/)\.(?:meta/.*(?:example|exemplar|proof|reference)|approaches/|articles/)"
)
"""Matches the paths at which the exercises of Exercism keep example solutions, such as
`.meta/example.py`."""


@dataclass(frozen=True)
class CompletionFormat:
    """The default format: one program, which needs no other files."""

    problem: Problem
    is_one_block: ClassVar[bool] = True
    """Whether sampling may stop after one code block. If it may not, extracted code and
    reference solutions keep their file labels and fences."""

    def extract(self, completion: str, language: str | None, wanted: Wanted) -> Extracted | None:
        """Returns the code in a chat model's completion, or None if it has no code. `wanted` holds
        the names that the tests call and the prompt's code, which guide the choice among code
        blocks."""
        return extract(completion, language, wanted)

    def completion_of(self, reference: str, language: str) -> str:
        """Returns a completion from which `extract` recovers the reference solution."""
        return f"```{language}\n{reference.strip()}\n```"

    def prepare(self, tree: Tree, parser: Parse) -> None:
        """Prepares a project's files for judging completions, by default by removing existing
        solutions. Raises InputError if the files do not match the problem."""
        for name in self.problem.solution_files:
            tree.pop(name, None)  # The file may contain the original solution.
        # Also remove copies of the reference, which a program could read or import. Files are
        # compared word by word, so that white space does not matter. A file of more than twice the
        # reference's size is assumed to be no copy, which saves splitting large files.
        reference = self.problem.reference.get(self.problem.language or "", "")
        solutions = files_of(reference, self.problem.solution_files).values()
        solution_words = [
            code.encode(errors="replace").split() for code in solutions if code.strip()
        ]
        for name, content in [*tree.items()]:
            is_copy = len(content) <= 2 * len(reference) and content.split() in solution_words
            if is_copy or _EXAMPLE_SOLUTION.search(name):
                del tree[name]

    def changed_file(self, tree: Tree, name: str, code: str, parser: Parse) -> str:
        """Returns the new text of the project's file `name`, given the completion's code for it."""
        return code


class FileFormat(CompletionFormat):
    """The completion contains one whole file of a project."""

    def extract(self, completion: str, language: str | None, wanted: Wanted) -> Extracted | None:
        paths = self.problem.solution_files
        # A block's label is the file name that the completion gives it. A block with the solution
        # file's name is preferred.
        if files := labelled_files(completion, paths):
            return Extracted(files[paths[0]], language)
        all_blocks = labelled_blocks(completion, paths)
        if not all_blocks:  # A project's file, or a part of it, need not look like a program.
            return whole_text_as_code(answer_text(completion), language)
        unlabelled = [block for label, block in all_blocks if not label]
        # Blocks that are labelled with other file names are tests or usage examples, so they are
        # dropped if there are unlabelled blocks.
        if 0 < len(unlabelled) < len(all_blocks):
            completion = "\n".join(f"````{block.tag}\n{block.code}````" for block in unlabelled)
        if program := extract(completion, language, wanted):
            return program
        # A block without a language tag is taken to be in the language of the solution file,
        # whatever its code looks like.
        untagged = (block.code for _, block in all_blocks if block.tag.lower() in NEUTRAL_TAGS)
        return extract("\n".join(fenced(code, language) for code in untagged), language, wanted)


class SeveralFilesFormat(CompletionFormat):
    """The completion contains several whole files, each in a block that is labelled with its
    path."""

    is_one_block = False

    def extract(self, completion: str, language: str | None, wanted: Wanted) -> Extracted | None:
        files = labelled_files(completion, self.problem.solution_files)
        return Extracted(as_completion(files, language), language) if files else None

    def completion_of(self, reference: str, language: str) -> str:
        return reference


class PlaceholderFormat(FileFormat):
    """The completion contains code that replaces a placeholder in a project's file."""

    def completion_of(self, reference: str, language: str) -> str:
        return super().completion_of(dedent(reference), language)

    def prepare(self, tree: Tree, parser: Parse) -> None:
        [name] = self.problem.solution_files
        if file_text(tree, name).count(str(self.problem.placeholder)) != 1:
            raise InputError(
                f"field 'placeholder': its text must occur exactly once in {name}; choose a text "
                "that is unique in that file"
            )

    def changed_file(self, tree: Tree, name: str, code: str, parser: Parse) -> str:
        """Replaces the placeholder with the code. If the placeholder begins a line, the code gets
        the same indentation."""
        before, _, after = file_text(tree, name).partition(str(self.problem.placeholder))
        margin = before.rpartition("\n")[2]
        code = dedent(code).strip("\n")
        if not margin.strip():  # The first line's indentation is already at the end of `before`.
            code = indent(code, margin).removeprefix(margin)
        return before + code + after


class FunctionFormat(CompletionFormat):
    """The completion contains a Python function, or its body, to replace a function in a project's
    file."""

    def extract(self, completion: str, language: str | None, wanted: Wanted) -> Extracted | None:
        return whole_text_as_code(function_in(completion, str(self.problem.function)), language)

    def completion_of(self, reference: str, language: str) -> str:
        # The reference is not stripped, because strings in a function's body may depend on its
        # indentation.
        return fenced(reference, language)

    def prepare(self, tree: Tree, parser: Parse) -> None:
        [name] = self.problem.solution_files
        function = str(self.problem.function)
        if not parser(has_function, _python_source(tree, name), function):
            raise InputError(
                f"field 'function': {name} defines no function '{function}'; correct the name, "
                "which may have the form Class.method"
            )

    def changed_file(self, tree: Tree, name: str, code: str, parser: Parse) -> str:
        """Replaces the problem's function with the code. Raises NoFunctionError if the code is
        neither that function nor a function body."""
        return str(parser(with_function, _python_source(tree, name), self.problem.function, code))


class EditsFormat(CompletionFormat):
    """The completion contains edits to any files of a project. The judge gets the completion's
    whole text, because edits can be parsed only together with the files that they change."""

    is_one_block = False

    def extract(self, completion: str, language: str | None, wanted: Wanted) -> Extracted | None:
        return whole_text_as_code(without_reasoning(completion), language)

    def completion_of(self, reference: str, language: str) -> str:
        if is_diff(reference):  # Trailing white space is part of a diff's last line, so it is kept.
            # This takes the opening fence, which is long enough to enclose any backticks in the
            # diff.
            fence = fenced(reference, "").partition("\n")[0]
            return f"{fence}diff\n" + reference.removesuffix("\n") + f"\n{fence}"
        has_fence = re.search("(?m)^```", reference)
        return reference if has_fence else fenced(reference, language)


class OneEditFormat(EditsFormat):
    """The completion has one block with a corrected function or other edits. Sampling stops after
    that block, because small models do not stop by themselves."""

    is_one_block = True


def format_of(problem: Problem) -> CompletionFormat:
    """Returns the format that completions for the problem must have."""
    if problem.asks_for_edits:
        return OneEditFormat(problem) if problem.function else EditsFormat(problem)
    if problem.function:
        return FunctionFormat(problem)
    if problem.placeholder:
        return PlaceholderFormat(problem)
    if len(problem.solution_files) > 1:
        return SeveralFilesFormat(problem)
    return FileFormat(problem) if problem.solution_files else CompletionFormat(problem)


def _python_source(tree: Tree, name: str) -> str:
    content = tree.get(name)
    return decoded(content) if isinstance(content, bytes) else ""
