"""The training loop: sample from the policy, select, train, evaluate, and repeat.

One round of the loop is a cycle. In RAFT (reward-ranked fine-tuning), a cycle trains on the
completions with the best rewards. GRPO and the other objectives use the same loop.
"""

from pathlib import Path

from haloforge.model.policy import Policy
from haloforge.raft.active_run import running
from haloforge.raft.context import RunContext
from haloforge.runtime.session import Session


def raft(session: Session, policy: Policy, output: Path, fresh: bool = False) -> Policy:
    """Runs `raft.cycles` cycles from `policy` and returns the last policy.

    Cycle N writes its adapter to `output/cycle_N_final`, and its other files to `output/cycle_N`.
    Finished cycles are not repeated, so every adapter except the newest may be deleted. Raises
    InputError if `output` holds another run, unless `fresh` is set, which archives that run.
    Raises HaloforgeError if there are too few samples to learn from.
    """
    with running(RunContext.open(session, policy, output, fresh), policy) as run:
        for cycle in run.remaining_cycles():
            cycle.sample()
            selection = cycle.select()
            cycle.train(selection)
            cycle.evaluate()
        return run.last_policy()
