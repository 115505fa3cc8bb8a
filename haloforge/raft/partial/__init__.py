"""Partial rollouts (`raft.max_staleness`), in which a cycle does not wait for its longest sample.

The vLLM engines sample ahead, each cycle trains on groups that are complete, and unfinished samples
continue under the next policy.

Read `queue.py` first, which decides when groups begin and which groups a cycle takes. `rollouts.py`
drives the engines, and `storage.py` keeps the queue on disk.
"""
