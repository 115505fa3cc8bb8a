"""Estimates a run's placement, memory, disk space and hours before it starts (`halo-forge plan`).

Read `fit.py` first. It combines the model's architecture (`shape`), the placement on nodes
(`nodes`), the memory estimates (`memory` for GPUs, `host_memory`, `memory_fit`, `staying`) and
the time estimates (`rates`, `datasheet`, `hours`) into a plan, which `table` formats. Real runs
use the same estimates to check their memory and to configure vLLM (`engine_limits`).
"""
