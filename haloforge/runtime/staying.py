"""Keeps trainers and verifiers through the short cycles of a run."""

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager

from haloforge.runtime.each_node import alive_nodes
from haloforge.runtime.session import Session
from haloforge.train.pool import TrainerPool
from haloforge.verify.pool import VerifierPool


@contextmanager
def staying_workers(session: Session, samples: int) -> Iterator[None]:
    """In this block the session's trainers and verifiers outlive their stages, if cycles are short.
    A cycle has this many `samples`."""
    if not session.settings.raft.problems_per_cycle:
        yield
        return
    with ExitStack() as stack:
        stack.callback(_forget, session)
        session.verifier_pool = VerifierPool(session.settings.verify, samples)
        stack.callback(session.verifier_pool.stop)
        place = session.placement
        session.trainer_pool = TrainerPool(place.trainers_stay, rests=place.engines_sleep)
        stack.callback(session.trainer_pool.stop)
        yield


def make_room_for_trainers(session: Session) -> None:
    """Ends staying verifiers before trainers start: Ray may have put so many on one node that a
    trainer does not fit there. The next pass starts them beside the trainers."""
    trainers, verifiers = session.trainer_pool, session.verifier_pool
    if trainers and verifiers and not trainers.is_running and len(alive_nodes()) > 1:
        verifiers.stop()


def _forget(session: Session) -> None:
    session.trainer_pool = session.verifier_pool = None
