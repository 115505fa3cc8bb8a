"""Resumes a stage that the loss of a GPU node has ended."""

from collections.abc import Callable, Sequence
from typing import TypeVar

from haloforge.errors import InfraError
from haloforge.runtime.each_node import alive_nodes
from haloforge.runtime.session import Session
from haloforge.store.lease import TakenOverError

_T = TypeVar("_T")


def surviving_node_loss(session: Session, stage: Callable[[], _T]) -> _T:
    """The result of `stage`, which must resume if it is called again. If it fails and the GPU nodes
    have changed, the run is placed again and the stage continues."""
    while True:
        try:
            return stage()
        except TakenOverError:
            raise
        except InfraError:
            if not session.follow_nodes():
                raise


def require_nodes(nodes: Sequence[str], title: str) -> None:
    """Raises InfraError if one of these nodes is lost, so that the run is placed again."""
    if nodes and {*nodes} - {node["NodeID"] for node in alive_nodes()}:
        raise InfraError(f"{title}: a GPU node was lost")
