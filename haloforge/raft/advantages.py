"""The reward that each sample is trained on, and its advantage in its group."""

import numpy as np

from haloforge.config.raft import RaftSettings
from haloforge.raft.health import Array
from haloforge.train.objectives import Objective


def advantages(
    candidates: dict[str, Array], objective: Objective, has_tests: Array, config: RaftSettings
) -> Array:
    """The weight of each candidate's loss: 1, or its advantage among those of the same problem and
    attempt."""
    if objective.best_only:
        return np.ones(len(candidates["problem"]))
    rewards = training_rewards(candidates, objective, has_tests, config)
    weights = np.zeros(len(rewards))
    for group in _groups(candidates):
        if len(np.unique(rewards[group])) > 1:
            weights[group] = objective.advantages(rewards[group])
    return weights


def training_rewards(
    candidates: dict[str, Array], objective: Objective, has_tests: Array, config: RaftSettings
) -> Array:
    """The reward from which each candidate's advantage is computed.

    By default, a problem with tests has rewards of 1 and 0: graded ones favour the least bad of its
    wrong answers if none is right. A custom verifier's own rewards are used as they are.
    """
    graded = candidates["reward"].astype(np.float64)
    credit = config.partial_credit * graded * (candidates["trivial"] == 0)
    is_tested = objective.pass_fail | has_tests[candidates["problem"]]
    rewards = np.where(is_tested, np.where(candidates["solved"], 1.0, credit), graded)
    for group in _groups(candidates) if candidates["custom"].any() else ():
        if (custom := candidates["custom"][group] == 1).any():
            rewards[group] = _custom(graded[group], custom, objective)
    return rewards - overlong_penalty(candidates["tokens"], objective.max_tokens, config)


def _groups(candidates: dict[str, Array]) -> list[Array]:
    """The indices of each group, in an order that is independent of that of the shards."""
    problem, attempt = candidates["problem"], candidates["attempt"]
    order = np.lexsort((candidates["index"], attempt, problem))
    others = np.diff(problem[order]) | np.diff(attempt[order])
    return np.split(order, np.flatnonzero(others) + 1)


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
