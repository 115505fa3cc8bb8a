"""Records which questions a model was trained on, so that a benchmark can warn about them."""

from collections.abc import Iterable
from pathlib import Path

import numpy as np
from numpy.typing import NDArray

from haloforge.store.layout import TRAINED_ON


def trained_on(folder: Path | None) -> NDArray[np.uint64]:
    """The digests of the questions of the model in `folder`; none if it has no such record."""
    if folder is None or not (folder / TRAINED_ON).is_file():
        return np.empty(0, np.uint64)
    return np.fromfile(folder / TRAINED_ON, "<u8")


def record_questions(folder: Path, questions: Iterable[int], parent: Path | None) -> None:
    """Stores these digests in a new model's folder, with those of the model that it started
    from."""
    own = np.fromiter(questions, np.uint64)
    np.union1d(own, trained_on(parent)).astype("<u8").tofile(folder / TRAINED_ON)
