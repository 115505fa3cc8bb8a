"""Builds the prompt that asks for a function, with as much context as the token budget allows.

A `Candidate`'s `head` is its signature and docstring, and its `context()` is pieces of
the code around it.
"""

from collections.abc import Callable, Iterable, Sequence

from haloforge.data.mine.findings import Candidate, Piece
from haloforge.verify.extraction.answer_files import fenced

# A function that returns the number of tokens in a text.
Count = Callable[[str], int]


def prompt_for(
    candidate: Candidate, language: str, budget: int, count: Count, notes: Sequence[str] = ()
) -> str | None:
    """Returns a prompt of at most `budget` tokens, as measured by `count`. Returns None if the
    function's signature, its docstring and the `notes` about it are already too long."""
    # Pieces of context with rank 0 are required. The others are added from the lowest rank up, if
    # they fit. Each costs one more token for the newline that joins it.
    pieces = dict(enumerate(candidate.context()))
    chosen = [index for index in pieces if pieces[index].rank == 0]
    num_required = len(chosen)

    def current_prompt() -> str:
        return _text(candidate, language, (pieces[index] for index in sorted(chosen)), notes)

    tokens_left = budget - count(current_prompt())
    for index in sorted(pieces.keys() - {*chosen}, key=lambda index: (pieces[index].rank, index)):
        if tokens_left > 0 and (size := count(pieces[index].text) + 1) <= tokens_left:
            chosen.append(index)
            tokens_left -= size
    # The token counts of the pieces do not add up exactly, so the whole prompt is checked again.
    while count(prompt := current_prompt()) > budget:
        if len(chosen) == num_required:
            return None
        chosen.pop()
    return prompt


def _text(
    candidate: Candidate, language: str, pieces: Iterable[Piece], notes: Sequence[str]
) -> str:
    parts = []
    if context := "\n".join(piece.text for piece in pieces):
        parts += [f"This is an outline of `{candidate.path}`:", fenced(context, language)]
    # A suffix such as `#2` only tells apart functions with the same name.
    name = candidate.name.partition("#")[0]
    parts += [f"Implement `{name}` in `{candidate.path}`:", fenced(candidate.head, language)]
    return "\n\n".join([*parts, *notes, "Answer with the function or its body, in one code block."])
