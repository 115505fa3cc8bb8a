"""The default sampler of RAFT, which finishes all samples of a cycle before the cycle trains.

The sampler delegates to the run's `Rollouts`, which generates and judges completions.
"""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager

from haloforge.model.policy import Policy
from haloforge.raft.curriculum import CyclePlan
from haloforge.raft.policies import Policies
from haloforge.raft.rollouts import Rollouts
from haloforge.schema import Problem


class CycleSampler:
    """Samples a fixed set of problems in each cycle, from one policy, and waits for all samples."""

    def __init__(self, run: Rollouts, policies: Policies) -> None:
        self.run = run
        self.policies = policies

    def policy(self, cycle: int) -> Policy:
        """Returns the policy that the engines use while the cycle waits for its samples."""
        return self.policies.sampler(cycle)

    def sample(self, policy: Policy, cycle: int) -> CyclePlan:
        """Generates, judges and stores the cycle's samples. Returns the cycle's plan, which lists
        the problems that were chosen for sampling."""
        plan = self.run.plan(cycle)
        self.run.sample(policy, cycle, plan)
        return plan

    def problems(self, cycle: int) -> Sequence[Problem]:
        """Returns all problems that a cycle's samples may belong to. Call it after sampling."""
        return self.run.epochs.candidates_of(cycle)

    def staleness(self, cycle: int) -> dict[str, float]:
        """Returns statistics on how old the policies were that generated the cycle's tokens. This
        sampler records none."""
        return {}

    @contextmanager
    def ahead(self, policy: Policy, cycle: int) -> Iterator[None]:
        """With `raft.overlap`, samples for `cycle` from `policy` while the `with` block trains the
        previous cycle."""
        with self.run.ahead(policy, cycle):
            yield

    def close(self) -> None:
        """Is called after a run that ended without an error. This sampler needs no cleanup."""
