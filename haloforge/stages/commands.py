"""The SFT and RAFT commands. Each checks its output folder, chooses token limits, and trains.

A resumed run keeps its model and its limits. With `fresh`, an existing run is archived instead.
"""

from haloforge.model.policy import Policy
from haloforge.raft.cycle import raft
from haloforge.runtime.session import Session
from haloforge.stages.data_lengths import Work
from haloforge.stages.last_weights import offering_last_weights
from haloforge.stages.lengths import choose_lengths
from haloforge.stages.sft import sft
from haloforge.store.remote import run_folder


def run_sft(session: Session, fresh: bool) -> Policy:
    """Trains on `sft.data` in `sft.output`, and returns the new policy."""
    output = run_folder(session.settings.sft.output)
    session.require_shared(output)
    resumes = None if fresh else output
    session.use_settings(session.settings.resuming(resumes))
    policy = session.policy(None, resumes)
    choose_lengths(session, Work([policy], sft=True, resumes=[resumes]))
    with offering_last_weights("sft train --model", output):
        return sft(session, policy, output, fresh)


def run_raft(session: Session, fresh: bool) -> Policy:
    """Trains on `raft.prompts` in `raft.output`, and returns the last cycle's policy."""
    output = run_folder(session.settings.raft.output)
    session.require_shared(output)
    resumes = None if fresh else output
    session.use_settings(session.settings.resuming(resumes))
    policy = session.policy(session.settings.raft.checkpoint, resumes)
    choose_lengths(session, Work([policy], raft=True, resumes=[resumes]))
    with offering_last_weights("raft train --checkpoint", output):
        return raft(session, policy, output, fresh)
