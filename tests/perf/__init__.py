"""Measures of speed and of learning. `make perf` runs those that have a bar."""

import os

# TRL and vLLM, which some measures compare with, would otherwise send usage statistics.
os.environ["DO_NOT_TRACK"] = "1"
