"""Carries AdamW's moments and step count from one training job to the next.

The state is stored as safetensors files (shards), with an index that lists them. It
travels through the Ray driver, like the trained weights, so workers need no shared
folder.
"""

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple

import ray
from ray.util.scheduling_strategies import NodeAffinitySchedulingStrategy
from safetensors import SafetensorError
from safetensors.torch import load, save
from torch import Tensor

from haloforge.errors import InputError, first_line
from haloforge.store.layout import OPTIMIZER

_INDEX = "index.json"
_SHARD_BYTES = 2**26
"""The maximum size of a file of moments, which must pass through Ray's object store."""


class _StoredShard(NamedTuple):
    """A file of AdamW's moments on the driver's node. It is read on demand, because only newly
    started workers need it."""

    path: Path
    node: str

    def content(self) -> Any:
        """Returns an object ref to the file's bytes."""
        on_driver = NodeAffinitySchedulingStrategy(self.node, soft=False)
        # A lambda is sent by value, so the task need not import torch.
        task = ray.remote(num_cpus=0, scheduling_strategy=on_driver)(lambda path: path.read_bytes())
        return task.remote(self.path)


class Moments(NamedTuple):
    """A saved optimizer state. The default value stands for a new optimizer."""

    steps: int = 0
    """The number of steps that the optimizer has made."""
    shards: tuple[Any, ...] = ()
    """The files that hold the moments, or object refs to their contents."""
    folder: Path | None = None
    """The folder from which the state was read."""

    @classmethod
    def read(cls, folder: Path) -> "Moments":
        """Returns the state that a training left in `folder`. Raises InputError if it is
        incomplete."""
        try:
            index = json.loads((folder / _INDEX).read_text())
            paths = [(folder / name).resolve(strict=True) for name in index["shards"]]
            node = ray.get_runtime_context().get_node_id()
            shards = tuple(_StoredShard(path, node) for path in paths)
            return cls(int(index["steps"]), shards, folder)
        except (OSError, ValueError, KeyError, TypeError) as error:
            raise _unreadable(folder, first_line(error)) from None

    def restore(self, engine: Any) -> None:
        """Loads this state into the DeepSpeed engine's optimizer. Every rank must call it."""
        from haloforge.train.engine_state import MOMENTS, WEIGHT, read_weights, write_state

        # `write_state` sets weights and moments together, so it is given the current weights too.
        weights = read_weights(engine)  # Only rank 0 gets the weights.
        state = {f"{WEIGHT}/{name}": weight for name, weight in weights.items()}
        shards = self.shards if weights else ()  # Only rank 0 needs the moments too.
        try:
            for shard in shards:
                content = shard.content() if isinstance(shard, _StoredShard) else shard
                state |= load(ray.get(content))
        except (SafetensorError, OSError) as error:
            raise _unreadable(self.folder, first_line(error)) from None
        expected_keys = [f"{kind}/{name}" for kind in MOMENTS for name in weights]
        for key in expected_keys:
            if key not in state:
                raise _unreadable(self.folder, f"{key} is missing")
        write_state(engine, state, self.steps)


def is_whole(folder: Path) -> bool:
    """Returns whether all files of an optimizer state have arrived in `folder`. The index is
    written last, so it is enough to look for that."""
    return (folder / _INDEX).is_file()


def _unreadable(folder: Path | None, reason: str) -> InputError:
    return InputError(
        f"{folder}: the optimizer's state cannot be read ({reason}); delete the folder to continue "
        "with a new optimizer"
    )


def moment_files(engine: Any, steps: int) -> Iterator[tuple[str, bytes]]:
    """Yields, on rank 0, the names and contents of the files that `Moments.read` reads. `steps` is
    the optimizer's total number of steps. Every rank must consume the iterator."""
    names = []
    for number, shard in enumerate(_shards(engine)):
        names.append(f"{number:05d}.safetensors")
        yield f"{OPTIMIZER}/{names[-1]}", save(shard)
    if names:
        yield f"{OPTIMIZER}/{_INDEX}", json.dumps({"steps": steps, "shards": names}).encode()


def _shards(engine: Any) -> Iterator[dict[str, Tensor]]:
    """Yields the optimizer's moments in groups of about `_SHARD_BYTES`, one for each file."""
    from haloforge.train.engine_state import read_moments

    shard: dict[str, Tensor] = {}
    size = 0
    for key, tensor in read_moments(engine):
        if shard and size + tensor.nbytes > _SHARD_BYTES:
            yield shard
            shard = {}
            size = 0
        shard[key] = tensor.clone()  # safetensors refuses tensors that share a buffer.
        size += tensor.nbytes
    if shard:
        yield shard
