"""Everything that a run does on Ray: it starts the workers, samples with them, and trains.

Read `session.py` first. A `Session` connects to Ray and holds the owners of the workers
(`workers/`), and every stage of a run gets one. The two steps of a cycle are `sampling/`, which
generates and judges samples, and `policy_update.py`, which trains on them.

The other files support these:

- Sessions: `default_model.py`, and for jobs without Ray, `local_session.py` and `small_jobs.py`.
- Starting or joining Ray: `connection.py`, `private_ray.py`, `ray_program.py` and `reaper.py`.
- Finding room on the nodes: `nodes.py`, `node_placement.py`, `placement_line.py`, `each_node.py`
  and `nvidia_driver.py`.
- Checks before work starts: `memory.py`, `versions.py`, `shared_output.py`, `toolchains.py` and
  `readiness.py`.
- Lost nodes and processes: `deaths.py` finds them, `outages.py` and `outage_watch.py` explain them,
  and `recovery.py` resumes the stage.
- Parts of the two steps: `prompts.py`, `training_monitor.py` and `optimizer_state.py`.
"""
