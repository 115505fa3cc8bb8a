"""Runs many verifiers at once. A single verifier is `Verifier` in `verify/verifier.py`.

Read `pool.py` first. It starts and releases a run's verifiers, which are Ray actors (`actor.py`),
or threads for small jobs (`local.py`). Either kind gets its work through a `VerifierQueue`
(`queue.py`). `actor_queue.py` has the queue for actors, which survives their deaths.
"""
