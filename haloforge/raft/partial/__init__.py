"""Partial rollouts (`raft.max_staleness`): engines work ahead, and a step takes complete groups."""
