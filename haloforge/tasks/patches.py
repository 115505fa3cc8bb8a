"""Builds the prompt for a problem of judge `patch`. The prompt shows the relevant code, and
explains how to write edits.

In such a problem, the model fixes a project by answering with SEARCH/REPLACE edits or,
if the problem names a `function`, with that function. The prompt shows the problem's
`solution_files`, which by default are the source files that the reference changes.
"""

import difflib
from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path

from haloforge.errors import InputError
from haloforge.schema import Problem, digest
from haloforge.verify.edits.completions import as_replacements, changes_of, is_diff
from haloforge.verify.edits.draft import Changes, EditError
from haloforge.verify.edits.encoding import text_of
from haloforge.verify.edits.lines import lines_of
from haloforge.verify.edits.replacements import SEARCH, Replacement
from haloforge.verify.extraction.answer_files import fenced
from haloforge.verify.patch.protected import is_test
from haloforge.verify.project.commits import commit_snapshot
from haloforge.verify.project.folders import archive_snapshot

CODE_CHARACTERS = 12_000
"""The number of characters of code that a prompt aims to show, which is about 3,000 tokens. Longer
files are shown in excerpts."""
_EXAMPLE = Replacement("", "the lines to change, exactly as they are\n", "the new lines\n")
ASK_FOR_EDITS = f"Answer with edits in this form:\n\npath/to/file\n```\n{_EXAMPLE}```"
ASK_FOR_FUNCTION = "Answer with the corrected function in one code block."
SHOWN_BUG = "The bug is in this code from"
"""The words with which a prompt introduces the code that has the bug."""
_CHUNK_LINES = 20
"""Excerpts are chosen in chunks of this many lines."""


class ProjectFiles(Mapping[str, bytes]):
    """The files of a problem's project before a completion changes them, as a mapping from path to
    content.

    Files are read on access. Iteration yields only the files that the problem adds or changes
    through `files` and `setup_patch`. Raises InputError if the project cannot be read or the patch
    does not apply.
    """

    def __init__(self, problem: Problem) -> None:
        self._folder = _folder_of(problem)
        self._changed: Changes = {path: text.encode() for path, text in problem.files.items()}
        self._changed |= self.changes("setup_patch", problem.setup_patch)

    def changes(self, field: str, edits: str | None) -> Changes:
        """Returns the changes that `edits` would make. If they do not apply, raises an InputError
        that names the row's `field`."""
        try:
            return changes_of(edits or "", self)
        except EditError as error:
            raise InputError(
                f"field '{field}' does not apply to the project as a patch: {error}"
            ) from None

    def __getitem__(self, path: str) -> bytes:
        if path not in self._changed and self._folder:
            file = (self._folder / path).resolve()
            if file.is_relative_to(self._folder) and file.is_file():
                return file.read_bytes()
        if (content := self._changed[path]) is None:
            raise KeyError(path)
        return content

    def __iter__(self) -> Iterator[str]:
        return (path for path, content in self._changed.items() if content is not None)

    def __len__(self) -> int:
        return sum(1 for _ in self)


def with_code_shown(problem: Problem) -> Problem:
    """Returns `problem` with the relevant code and a request for edits appended to its prompt.

    A reference that is a diff is converted to the requested form of edits. A problem whose prompt
    already has such a request is returned unchanged. Raises InputError if a patch does not apply or
    a solution file is missing.
    """
    turns = problem.turns()
    *before, last = turns
    text = "\n".join(turn["content"] for turn in turns)
    if not last["content"].strip() or SEARCH in text or ASK_FOR_FUNCTION in text:
        return problem
    files = ProjectFiles(problem)
    language = problem.language or ""
    # The patch that adds the tests is not shown. This call only checks that it applies.
    files.changes("test_patch", problem.test_patch)
    references = problem.reference
    fix = Changes()
    if reference := references.get(language):
        try:
            fix = changes_of(reference, files, problem.solution_files, problem.function)
        except EditError as error:
            raise InputError(
                f"field 'reference' does not apply to the project as a patch: {error}"
            ) from None
        if fix and is_diff(reference) and not problem.function:
            references = {language: as_replacements(files, fix, language)}
    missing = [path for path in problem.solution_files if path not in files and path not in fix]
    if missing:
        raise InputError(
            f"field 'solution_files': the project has no file {missing[0]}; give a path that is "
            "relative to the project's root"
        )
    changed_sources = [path for path in fix or problem.files if not is_test(path)]
    paths = problem.solution_files or changed_sources or [*fix]
    code_blocks = _code_blocks(paths, files, fix, language)
    request = ASK_FOR_FUNCTION if problem.function else ASK_FOR_EDITS
    prompt = "\n\n".join([last["content"].strip(), *sorted(code_blocks), request])
    question: dict[str, object] = {"prompt": prompt}
    if problem.messages:
        question = {"messages": [*before, {**last, "content": prompt}]}
    return problem.model_copy(update={**question, "solution_files": paths, "reference": references})


def _code_blocks(
    paths: Iterable[str], files: ProjectFiles, fix: Changes, language: str
) -> list[str]:
    """Returns a labelled code block for each existing file in `paths`."""
    # Each file gets an equal share of the remaining room. Short files come first, so that longer
    # files can use what they leave.
    shown = sorted((path for path in paths if path in files), key=lambda path: len(files[path]))
    blocks = []
    room = CODE_CHARACTERS
    for index, path in enumerate(shown):
        num_remaining = len(shown) - index
        code = _excerpts(files[path], fix.get(path), room // num_remaining)
        blocks.append(f"{path}\n{fenced(code, language)}")
        room -= len(code)
    return blocks


def statement_in(prompt: str, problem: Problem) -> str:
    """Returns the problem statement in `prompt`, without the request for edits and without the code
    that shows where the bug is."""
    statement = prompt.removesuffix(ASK_FOR_EDITS).removesuffix(ASK_FOR_FUNCTION)
    if statement != prompt:
        for start in (SHOWN_BUG, *(f"{path}\n```" for path in problem.solution_files)):
            statement = statement.rpartition(f"\n\n{start}")[0] or statement
    return statement.strip()


def _excerpts(content: bytes, fixed: bytes | None, room: int) -> str:
    """Returns about `room` characters of a file, which always include the lines that the fix
    changes. If there is no fix, nothing indicates which lines matter, so the whole file is
    returned."""
    old = lines_of(text_of(content))
    new = lines_of(text_of(fixed or content))
    if old == new or len(content) <= room:
        return "".join(old)
    chunks = ["".join(old[at : at + _CHUNK_LINES]) for at in range(0, len(old), _CHUNK_LINES)]
    needed = {line // _CHUNK_LINES for line in _lines_in_diff(old, new)}
    # The share of context above the change varies, so that the bug is not always in the middle of
    # the excerpt. The digest gives a repeatable random share between 0.1 and 0.9.
    random_byte = int(digest(*new)[:2], 16)
    share_above = 0.1 + 0.8 * random_byte / 255

    def distance(chunk: int) -> float:
        """Returns how far a chunk is from the nearest needed chunk, relative to the share of
        context on that side."""
        distances = []
        for needed_chunk in needed:
            if chunk < needed_chunk:
                distances.append((needed_chunk - chunk) / share_above)
            else:
                distances.append((chunk - needed_chunk) / (1 - share_above))
        return min(distances)

    chosen = set()
    for chunk in sorted(range(len(chunks)), key=distance):
        room -= len(chunks[chunk])
        if room >= 0 or chunk in needed:
            chosen.add(chunk)
    excerpts = []
    for chunk, text in enumerate(chunks):
        if chunk in chosen:
            excerpts.append(text)
        elif chunk == 0 or chunk - 1 in chosen:
            # Each run of omitted chunks is replaced by one line of dots.
            excerpts.append("...\n")
    return "".join(excerpts)


def _lines_in_diff(old: Sequence[str], new: Sequence[str]) -> Iterator[int]:
    """Yields the indices of the `old` lines that are changed, or within three lines of a change."""
    for hunk in difflib.SequenceMatcher(None, old, new).get_grouped_opcodes(3):
        # Each opcode is (kind, old start, old end, new start, new end).
        _, start, _, _, _ = hunk[0]
        _, _, end, _, _ = hunk[-1]
        yield from range(start, end)


def _folder_of(problem: Problem) -> Path | None:
    """Returns the folder with the project's files, or None if the problem has no project. A commit
    or an archive is first unpacked."""
    if not problem.project:
        return None
    if problem.commit:
        return commit_snapshot(problem.project, problem.commit).resolve()
    if (path := Path(problem.project)).is_dir():
        return path.resolve()
    return archive_snapshot(problem.project).resolve()
