"""The SFT and RAFT commands. Each checks its output folder, chooses token limits, and trains.

`session.policy(None)` is the model in the settings. `choose_lengths` fits the token limits to the
data of the stages in `Work`, but a resumed run keeps its limits. With `fresh`, an existing run is
archived instead of resumed.
"""

from pathlib import Path

from haloforge.model.policy import Policy
from haloforge.raft.cycle import raft
from haloforge.runtime.session import Session
from haloforge.stages.data_lengths import Work
from haloforge.stages.lengths import choose_lengths
from haloforge.stages.sft import sft
from haloforge.store.remote import run_folder


def run_sft(session: Session, fresh: bool) -> Policy:
    """Trains on `sft.data` in `sft.output`, and returns the new policy."""
    output = _open(session, session.settings.sft.output, fresh)
    policy = session.policy(None)
    choose_lengths(session, Work([policy], sft=True, resumes=[session.resumes]))
    return sft(session, policy, output, fresh)


def run_raft(session: Session, fresh: bool) -> Policy:
    """Trains on `raft.prompts` in `raft.output`, and returns the last cycle's policy."""
    output = _open(session, session.settings.raft.output, fresh)
    policy = session.policy(session.settings.raft.checkpoint)
    choose_lengths(session, Work([policy], raft=True, resumes=[session.resumes]))
    return raft(session, policy, output, fresh)


def _open(session: Session, place: str, fresh: bool) -> Path:
    """Returns the local folder for the output path or URI `place`, and tells the session whether a
    run there may resume. Raises InputError if a node of the cluster cannot read the output."""
    output = run_folder(place)
    session.require_shared(output)
    session.resumes = None if fresh else output
    return output
