"""Streams problems through engines and verifiers, and commits each sample with its verdict."""

from typing import Any

from haloforge.runtime.session import Session
from haloforge.runtime.sources.base import Draw as Draw
from haloforge.runtime.sources.engines import EngineSource


def sample_and_judge(session: Session, *drawn: Any, **named: Any) -> None:
    """`draw_and_judge` as the first release had it: with the fields of a `Draw`."""
    draw_and_judge(session, Draw(*drawn, **named))


def draw_and_judge(session: Session, draw: Draw) -> bool:
    """Samples, judges and commits what `draw` says. Returns whether the budget ended it early.

    Committed samples are not sampled again, but judged again where that failed; with nothing left
    to sample no engine starts. Corrupt commits are archived, and their samples made anew. Raises
    InputError for a prompt that leaves no room in `rollout.max_model_len`, or another system prompt
    than the policy was trained with; ResourceError where no node may verify, InfraError when no
    engine is left.
    """
    return EngineSource(session).fill(draw).out_of_budget
