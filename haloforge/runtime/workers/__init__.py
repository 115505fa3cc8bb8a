"""The owners of a run's engines and trainers, which start them when needed and release them.

`room.py` knows which CPUs and GPUs they may use. The verifiers' owner is `verify/workers/pool.py`.
"""
