"""Describes a lost node or process in one line for the log: what was lost, why, and what happens
next.
"""

from collections.abc import Collection, Sequence
from dataclasses import dataclass
from enum import Enum


class OutageCause(Enum):
    """Why a node or a process was lost. Each value is a clause in the explanation of an
    `Outage`."""

    UNREACHABLE = "the node is unreachable"
    PREEMPTED = "the node was preempted or shut down"
    NODE_CRASHED = "Ray crashed on the node, or was killed there"
    OUT_OF_MEMORY = "the node ran out of memory"
    CRASHED = "the process crashed, or was killed"


@dataclass(frozen=True)
class Role:
    """A kind of worker, whose actors have names such as `engine-0`."""

    name: str
    repeated: str
    """The sentence that says which work is repeated if such a worker is lost."""
    awaited: str
    """The clause that says what the run waits for if it cannot continue without the lost
    workers."""
    memory_settings: tuple[str, ...]
    """The settings that decide how much of a node's memory these workers use."""

    def has(self, actor: str) -> bool:
        """Returns whether the actor with this name is a worker of this kind."""
        return actor.startswith(f"{self.name}-") and actor.rpartition("-")[2].isdecimal()


ENGINE = Role(
    name="engine",
    repeated="Unfinished completions are sampled again.",
    awaited="an engine has started again",
    memory_settings=("rollout.engines", "rollout.kv_cache_gb", "rollout.max_num_seqs"),
)
VERIFIER = Role(
    name="verifier",
    repeated="Samples without a verdict are repeated.",
    awaited="a verifier has started again",
    memory_settings=("verify.max_actors",),
)
TRAINER = Role(
    name="trainer",
    repeated="Training repeats the steps since its last checkpoint.",
    awaited="the nodes have room for all trainers, and they have started again",
    memory_settings=("train.micro_batch_tokens", "train.workers"),
)
ROLES = (TRAINER, ENGINE, VERIFIER)


def roles_of(actors: Collection[str]) -> list[Role]:
    """Returns the kinds of worker that occur among these actor names."""
    return [role for role in ROLES if any(map(role.has, actors))]


@dataclass(frozen=True)
class Outage:
    """The processes that a run has lost on one node, for one cause."""

    node: str
    cause: OutageCause
    lost: Sequence[str]
    """The names of the lost processes. The list is empty if a lost node was not in use."""
    neighbours: Sequence[str] = ()
    """The run's other actors on that node. They matter because Ray may kill one actor to free
    memory for another."""

    def explanation(self, awaited: Collection[Role]) -> str:
        """Returns the line for the log. `awaited` has the roles without which the run cannot
        continue."""
        what = f"{_listed(self.lost, 'and')} on node" if self.lost else "the idle node"
        sentences = [f"lost {what} {self.node}: {self.cause.value}."]
        lost_roles = roles_of(self.lost)
        sentences += [role.repeated for role in lost_roles]
        if not lost_roles:
            sentences.append(
                "Its unfinished work is repeated." if self.lost else "No work is lost."
            )
        conditions = [role.awaited for role in lost_roles if role in awaited]
        if conditions:
            sentences.append(f"The run waits until {' and '.join(conditions)}.")
        else:
            sentences.append("The run does not wait for it now.")
        if self.cause is OutageCause.OUT_OF_MEMORY:
            sentences.append(self._memory_advice())
        return " ".join(sentences)

    def _memory_advice(self) -> str:
        roles = roles_of([*self.lost, *self.neighbours])
        settings = [name for role in roles for name in role.memory_settings]
        if not settings:
            return "If this happens again, stop other programs on that node, or use a larger one."
        return f"If this happens again, lower {_listed(settings, 'or')}."


def _listed(names: Sequence[str], conjunction: str) -> str:
    """Returns a list in words, such as `a, b and c`."""
    *others, last = names
    return f"{', '.join(others)} {conjunction} {last}" if others else last
