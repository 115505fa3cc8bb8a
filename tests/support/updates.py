"""Trains a policy once, with the least that describes the result."""

from haloforge.runtime.policy_update import PolicyUpdate, train_policy


def update_policy(session, policy, rows, target, settings, stage="sft", lineage="", **more):
    update = PolicyUpdate(
        policy=policy,
        rows=rows,
        target=target,
        settings=settings,
        stage=stage,
        lineage=lineage,
        **more,
    )
    return train_policy(session, update)
