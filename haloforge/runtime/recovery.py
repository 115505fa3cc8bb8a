"""Resumes a stage of a run, such as SFT or RAFT, that failed because a GPU node was lost."""

from collections.abc import Callable, Sequence
from typing import TypeVar

from haloforge.errors import InfraError
from haloforge.runtime.each_node import alive_nodes
from haloforge.runtime.session import Session
from haloforge.store.lease import TakenOverError

_T = TypeVar("_T")


def surviving_node_loss(session: Session, stage: Callable[[], _T]) -> _T:
    """Calls `stage` and returns its result. If the stage fails and the GPU nodes have changed, the
    workers are assigned to the current nodes and `stage` is called again, so it must be able to
    resume."""
    while True:
        try:
            return stage()
        except TakenOverError:  # Another driver now owns the run, so this one must stop.
            raise
        except InfraError:
            if not session.room.follow_nodes():  # Retry only if the run has moved to other nodes.
                raise


def require_nodes(nodes: Sequence[str], title: str) -> None:
    """Raises InfraError if one of the Ray node ids in `nodes` is no longer alive, so that the run
    moves its workers to other nodes. `title` names the stage in the message."""
    if nodes and {*nodes} - {node["NodeID"] for node in alive_nodes()}:
        raise InfraError(
            f"{title}: a GPU node was lost; replace the node, and repeat the command to resume"
        )
