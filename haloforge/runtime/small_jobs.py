"""Decides which jobs run without Ray.

Starting Ray takes time, so a small job that only judges completions runs on local threads instead.
This module has few imports, so that a command can decide before it imports Ray.
"""

import os
from collections.abc import Sequence
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from haloforge.config import Settings

MAX_LOCAL_SAMPLES = 2000
"""The most samples that are judged without Ray. Local threads share one Python interpreter, which
slows them down on many cores. This is an estimate of the size at which starting Ray pays off."""


def names_cluster(settings: "Settings") -> bool:
    """Returns whether the user has given the address of an existing Ray cluster."""
    return bool(settings.ray.address or os.environ.get("RAY_ADDRESS"))


def judges_locally(settings: "Settings", num_samples: int = 0) -> bool:
    """Returns whether a job that needs no engine or trainer runs without Ray. `num_samples` need
    not include samples from a server, because a server is slower than the verifiers."""
    # `verify.resource` restricts verifiers to certain Ray nodes, so it needs Ray.
    if names_cluster(settings) or settings.verify.resource:
        return False
    # A custom verifier may crash its process, so it must not run in the driver.
    return settings.verify.custom_source() is None and num_samples <= MAX_LOCAL_SAMPLES


def benchmarks_locally(settings: "Settings", models: Sequence[str | None] = ()) -> bool:
    """Returns whether a benchmark of `models` runs without Ray. The default is the model in
    `settings`."""
    from haloforge.store.storage import is_served

    # A served model runs behind an HTTP API, so it needs no vLLM engine. Episodes of several turns
    # always run in Ray actors.
    are_served = all(is_served(name or settings.model or "") for name in models or [None])
    return are_served and settings.rollout.max_turns == 1 and judges_locally(settings)


def reads_locally(settings: "Settings", files: Sequence[str]) -> bool:
    """Returns whether `files` are processed without Ray: if they are small, and no cluster is
    named."""
    from haloforge.files.streams import is_small

    return not files or (not names_cluster(settings) and is_small(files))
