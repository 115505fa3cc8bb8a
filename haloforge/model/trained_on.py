"""Records which questions a model was trained on, so that a benchmark can recognise them.

A question is a problem's prompt. The record is a file of 64-bit digests in the model's folder. It
also has digests of the ids of public tasks, which other sets ask in other words.
"""

from collections.abc import Iterable
from pathlib import Path

import numpy as np
from numpy.typing import NDArray

from haloforge.store.layout import TRAINED_ON

_STORED_DTYPE = "<u8"  # The file holds little-endian unsigned integers of 8 bytes.


def trained_on(folder: Path | None) -> NDArray[np.uint64]:
    """Returns the digests of the questions that the model in `folder` was trained on. The result is
    empty if the model has no such record."""
    if folder is None or not (folder / TRAINED_ON).is_file():
        return np.empty(0, np.uint64)
    return np.fromfile(folder / TRAINED_ON, _STORED_DTYPE)


def record_questions(folder: Path, questions: Iterable[int], parent: Path | None) -> None:
    """Stores the digests of the training questions in a new model's folder. The record includes the
    questions of `parent`, the model that training started from."""
    digests = np.fromiter(questions, np.uint64)
    np.union1d(digests, trained_on(parent)).astype(_STORED_DTYPE).tofile(folder / TRAINED_ON)
