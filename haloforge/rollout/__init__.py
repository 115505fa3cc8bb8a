"""Generates completions with inference engines (vLLM or transformers) that run as Ray actors.

Read `engine.py` first, which defines what an engine does. A request (`requests.py`) then passes
through `dispatch.py`, which chooses an engine, and `actor.py`, which holds one. `pool.py` starts
and controls the actors, and `settings.py` has their settings.

The other files are grouped as follows:
- Engines: `vllm_*.py`, `transformers_engine.py`, and `cpu/` for vLLM on CPUs.
- Parts of the actor: `in_flight.py`, `restart.py` and `lifetime.py`.
- Loading a policy: `policy_swap.py`, `merged_weights.py`, and `gpt_oss.py` for that model.
- Sampling: `thinking.py`, `partial.py`, `seeded_sampling.py`, `budget.py`, `single_completion.py`.
- Episodes: `admission.py`, `tool_turns.py`, `parsers.py` and `custom_environment.py`.
"""
