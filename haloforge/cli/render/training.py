"""Formats the preview of an SFT run: its estimated size, and its first batch as text."""

from collections.abc import Iterator
from dataclasses import asdict, dataclass
from itertools import chain
from typing import TYPE_CHECKING, Any

import numpy as np

from haloforge.train.batching import sequence_tokens
from haloforge.train.estimate import TrainingEstimate
from haloforge.train.settings import TrainSettings

if TYPE_CHECKING:
    from haloforge.stages.sft import Preview

# In the printed batch, these brackets enclose the text whose tokens have a loss.
_OPEN = "⟦"
_CLOSE = "⟧"
_MIN_SHOWN_MIB = 0.5  # A smaller part of the memory would be printed as 0.


def estimate_text(estimate: TrainingEstimate, settings: TrainSettings) -> str:
    """Returns the estimate that `sft train --dry-run` prints."""
    share = estimate.trained_parameters / estimate.parameters
    largest = sorted(estimate.memory.items(), key=lambda part: -part[1])
    parts = ", ".join(f"{name} {size:,.0f}" for name, size in largest if size >= _MIN_SHOWN_MIB)
    facts = {
        "rows": f"{estimate.rows:,} ({estimate.dropped:,} more have no completion token within "
        f"train.max_length={settings.max_length})",
        "steps": f"{estimate.steps:,} of up to {settings.batch_for()} rows, "
        f"{settings.epochs:g} epochs",
        "tokens": f"{estimate.tokens:,} per epoch, {estimate.trained_tokens:,} of them trained on; "
        f"{1 - estimate.filled:.1%} padding",
        "parameters": f"{estimate.parameters:,}, of which {estimate.trained_parameters:,} train "
        f"({share:.2%})",
        "workers": f"{estimate.workers}, ZeRO stage {settings.zero_stage}",
        "memory": f"about {estimate.memory_mb:,.0f} MiB a worker, not counting libraries: {parts}",
    }
    return "\n".join(f"{name:<15}{text}" for name, text in facts.items())


@dataclass(frozen=True)
class Packed:
    """One training sequence, into which several rows may be packed."""

    worker: int
    micro_batch: int
    sequence: int
    tokens: int
    rows: dict[int, list[tuple[str, bool]]]
    """Maps each row's index to its text, as (piece, is trained on) pairs."""


def first_batch(seen: "Preview") -> Iterator[Packed]:
    """Yields the packed sequences of the first training step."""
    # A step is nested as workers, micro-batches, sequences and then row indices.
    for worker, batches in enumerate(seen.first_step()):
        for batch_index, sequences in enumerate(filter(None, batches)):
            for sequence_index, rows in enumerate(sequences):
                tokens = sequence_tokens(seen.examples, rows)
                pieces_by_row = {int(row): _pieces(seen, row) for row in rows}
                yield Packed(worker, batch_index, sequence_index, tokens, pieces_by_row)


def preview_text(seen: "Preview") -> str:
    """Returns the text that `sft train --show-batch` and `--dry-run` print."""
    parts = [batch_text(seen)] if seen.tokenizer is not None else []
    parts += [estimate_text(seen.estimate, seen.training)] if seen.estimate else []
    return "\n".join(parts)


def preview_tree(seen: "Preview") -> dict[str, Any]:
    """Returns the preview of an SFT run as plain values for `--json`.

    A part that was not requested is None. Memory is in MiB per worker.
    """
    batch = estimate = None
    if seen.tokenizer is not None:
        sequences = [asdict(packed) for packed in first_batch(seen)]
        for sequence in sequences:
            sequence["rows"] = [
                {
                    "row": row,
                    "pieces": [
                        {"text": text, "trained": is_trained} for text, is_trained in pieces
                    ],
                }
                for row, pieces in sequence["rows"].items()
            ]
        batch = {"trained_tokens": _trained_tokens(seen), "sequences": sequences}
    if seen.estimate is not None:
        settings = {"batch_size", "epochs", "max_length", "zero_stage"}
        estimate = {
            **asdict(seen.estimate),
            "memory_mb": seen.estimate.memory_mb,
            **seen.training.model_dump(include=settings),
        }
    return {"estimate": estimate, "batch": batch}


def batch_text(seen: "Preview") -> str:
    """Returns the text of the first batch, with the trained tokens in brackets."""
    lines: list[str] = []
    for packed in first_batch(seen):
        rows = ", ".join(map(str, packed.rows))
        lines.append(
            f"--- worker {packed.worker}, micro-batch {packed.micro_batch}, sequence "
            f"{packed.sequence}: rows {rows}, {packed.tokens} tokens"
        )
        for pieces in packed.rows.values():
            marked = [f"{_OPEN}{text}{_CLOSE}" if trained else text for text, trained in pieces]
            lines.append("".join(marked))
    lines.append(f"--- {_trained_tokens(seen)} tokens are trained on, marked {_OPEN} {_CLOSE}")
    return "\n".join(lines)


def _trained_tokens(seen: "Preview") -> int:
    """Returns the number of tokens that have a loss in the first training step."""
    rows = [row for worker in seen.first_step() for batch in worker for row in chain(*batch)]
    return seen.examples.trained_tokens(rows)


def _pieces(seen: "Preview", row: int) -> list[tuple[str, bool]]:
    """Splits a row's text into (piece, is trained on) pairs."""
    assert seen.tokenizer is not None
    ids, trained = seen.examples.row(row)
    # Split the positions wherever the loss mask changes between trained and not trained.
    runs = np.split(np.arange(len(ids)), np.flatnonzero(np.diff(trained)) + 1)
    return [(str(seen.tokenizer.decode(ids[run])), bool(trained[run[0]])) for run in runs]
