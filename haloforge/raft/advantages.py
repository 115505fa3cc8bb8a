"""Computes the reward that each sample is trained on, and its advantage over the other samples of
its problem.

The `Objective` is the training algorithm, such as GRPO. These columns of `candidates`
are read:

- `problem` is the problem's number, and `index` numbers the samples of that problem.
- `attempt` tells first completions from later attempts to repair them.
- `reward` is the verifier's graded reward, which gives some credit for compiling, for example.
- `solved` marks a program that passed its tests or, without tests, compiled and is not trivial.
- `trivial` marks a program that does too little to solve anything.
- `custom` marks a reward from a verifier that the user wrote.
- `tokens` is the length of the completion.
"""

import numpy as np

from haloforge.config.raft import RaftSettings
from haloforge.raft.health import Array
from haloforge.train.objectives import Objective


def advantages(
    candidates: dict[str, Array], objective: Objective, has_tests: Array, config: RaftSettings
) -> Array:
    """Returns the weight of each candidate's loss.

    The weight is 1 if the objective trains only on the best samples. Otherwise it is the
    candidate's advantage in its group, which consists of the samples of the same problem and
    attempt. With refilling, a group whose samples all pass or all fail has no advantages, whatever
    their lengths and partial credit are.
    """
    if objective.best_only:
        return np.ones(len(candidates["problem"]))
    rewards = training_rewards(candidates, objective, has_tests, config)
    results = rewards
    if config.max_refills:
        results = _verifier_rewards(candidates, objective, has_tests, partial_credit=0.0)
    weights = np.zeros(len(rewards))
    for group in _groups(candidates):
        if len(np.unique(results[group])) > 1 and len(np.unique(rewards[group])) > 1:
            weights[group] = objective.advantages(rewards[group])
    return weights


def training_rewards(
    candidates: dict[str, Array], objective: Objective, has_tests: Array, config: RaftSettings
) -> Array:
    """Returns the reward from which each candidate's advantage is computed."""
    rewards = _verifier_rewards(candidates, objective, has_tests, config.partial_credit)
    return rewards - overlong_penalty(candidates["tokens"], objective.max_tokens, config)


def _verifier_rewards(
    candidates: dict[str, Array], objective: Objective, has_tests: Array, partial_credit: float
) -> Array:
    """Returns each candidate's reward before the length penalty.

    By default, a problem with tests has rewards of 1 and 0, because graded rewards would favour the
    least bad wrong completion if none is correct. Rewards from a custom verifier are used as they
    are. Those of `verify.rewards` are added.
    """
    graded = candidates["reward"].astype(np.float64)
    # A wrong completion may keep a part of its graded reward, but a trivial program keeps none.
    is_nontrivial = candidates["trivial"] == 0
    credit = partial_credit * graded * is_nontrivial
    test_rewards = np.where(candidates["solved"], 1.0, credit)
    # A `pass_fail` objective uses rewards of 1 and 0 even for problems without tests.
    is_tested = objective.pass_fail | has_tests[candidates["problem"]]
    rewards = np.where(is_tested, test_rewards, graded)
    if candidates["custom"].any():
        for group in _groups(candidates):
            is_custom = candidates["custom"][group] == 1
            if is_custom.any():
                rewards[group] = _custom_rewards(graded[group], is_custom, objective)
    return rewards + candidates["added"]


def _groups(candidates: dict[str, Array]) -> list[Array]:
    """Returns the candidates' indices for each group. The order of the shards has no effect."""
    problem = candidates["problem"]
    attempt = candidates["attempt"]
    order = np.lexsort((candidates["index"], attempt, problem))
    # A group ends wherever the problem or the attempt changes between two sorted samples.
    is_last_of_group = (np.diff(problem[order]) != 0) | (np.diff(attempt[order]) != 0)
    group_starts = np.flatnonzero(is_last_of_group) + 1
    return np.split(order, group_starts)


def overlong_penalty(tokens: Array, max_tokens: int, config: RaftSettings) -> Array | float:
    """Returns DAPO's soft length penalty for completions whose lengths are `tokens`. It rises
    linearly over the last `overlong_buffer` tokens before `max_tokens`."""
    buffer = config.overlong_buffer
    if not buffer:
        return 0.0
    return config.overlong_penalty * ((tokens - max_tokens + buffer) / buffer).clip(0, 1)


def _custom_rewards(rewards: Array, is_custom: Array, objective: Objective) -> Array:
    """Returns the rewards of a group in which a custom verifier scored some samples.

    Any other sample without a positive reward, such as a completion without code, gets the group's
    lowest reward, so that it does not beat samples with negative rewards. If the objective expects
    rewards from 0 to 1, they are rescaled to that range.
    """
    lowest = min(0.0, rewards.min())
    rewards = np.where(is_custom | (rewards > 0), rewards, lowest).astype(np.float64)
    if objective.pass_fail and not 0 <= rewards.min() <= rewards.max() <= 1:
        return (rewards - rewards.min()) / (np.ptp(rewards) or 1)
    return rewards
