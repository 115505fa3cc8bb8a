"""The reward that each sample is trained on, and its advantage in its group."""

import numpy as np

from haloforge.config.raft import RaftSettings
from haloforge.raft.health import Array
from haloforge.train.objectives import Objective


def advantages(
    candidates: dict[str, Array], objective: Objective, has_tests: Array, config: RaftSettings
) -> Array:
    """The weight of each candidate's loss: 1, or its advantage among those of the same problem and
    attempt.

    A problem with tests has rewards of 1 and 0: graduated ones would favour the least bad of its
    wrong answers wherever none is right. A custom verifier's own rewards are used as they are.
    """
    problem, attempt = candidates["problem"], candidates["attempt"]
    if objective.best_only:
        return np.ones(len(problem))
    weights = np.zeros(len(problem))
    solved = objective.pass_fail | has_tests[problem]
    rewards = np.where(solved, candidates["solved"], candidates["reward"]).astype(np.float64)
    # Independent of the order of the shards.
    order = np.lexsort((candidates["index"], attempt, problem))
    others = np.diff(problem[order]) | np.diff(attempt[order])
    for group in np.split(order, np.flatnonzero(others) + 1):
        if (custom := candidates["custom"][group] == 1).any():
            rewards[group] = _custom(candidates["reward"][group], custom, objective)
        rewards[group] -= overlong_penalty(
            candidates["tokens"][group], objective.max_tokens, config
        )
        if len(np.unique(rewards[group])) > 1:
            weights[group] = objective.advantages(rewards[group])
    return weights


def overlong_penalty(tokens: Array, max_tokens: int, config: RaftSettings) -> Array | float:
    """DAPO's soft penalty for completions with these numbers of `tokens`."""
    if not (buffer := config.overlong_buffer):
        return 0.0
    return config.overlong_penalty * ((tokens - max_tokens + buffer) / buffer).clip(0, 1)


def _custom(rewards: Array, custom: Array, objective: Objective) -> Array:
    """The rewards of a group in which some are `custom`. An answer without code must not be better
    than those with negative rewards. Objectives for rewards of 0 and 1 get them in that range."""
    rewards = np.where(custom | (rewards > 0), rewards, min(0.0, rewards.min())).astype(np.float64)
    if objective.pass_fail and not 0 <= rewards.min() <= rewards.max() <= 1:
        return (rewards - rewards.min()) / (np.ptp(rewards) or 1)
    return rewards
