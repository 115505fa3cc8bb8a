"""Copies a folder from the node that has it, through Ray's object store.

Verifiers use this to fetch projects, databases and libraries in a cluster without a shared file
system.
"""

import os
import platform
import subprocess
from collections.abc import Iterator
from pathlib import Path
from tempfile import TemporaryFile

import ray
from ray.exceptions import RayError
from ray.util.scheduling_strategies import NodeAffinitySchedulingStrategy

from haloforge.errors import InfraError, ResourceError, first_line

_CHUNK_BYTES = 16 * 2**20
_CHUNKS_AHEAD = 2  # The sender waits once this many chunks are unread, which bounds the memory.


def fetch_folder(source: Path, target: Path) -> None:
    """Copies the content of the folder `source` on another node into the local folder `target`.
    Raises ResourceError if no node has `source`, and InfraError if the transfer fails."""
    send = ray.remote(num_cpus=0, max_retries=0)(_chunks).options(
        scheduling_strategy=_node_with(source),
        num_returns="streaming",
        _generator_backpressure_num_objects=_CHUNKS_AHEAD,
    )
    with subprocess.Popen(["tar", "-xf", "-", "-C", target], stdin=subprocess.PIPE) as tar:
        assert tar.stdin
        try:
            for chunk in send.remote(source):
                tar.stdin.write(ray.get(chunk))
        except RayError as error:
            raise InfraError(
                f"a problem's files ({source}) could not be copied from another node "
                f"({first_line(error)}); repeat the command to try again"
            ) from error
    if tar.returncode:
        raise InfraError(f"{source} could not be unpacked in {target}; is the disk full?")


def _node_with(folder: Path) -> NodeAffinitySchedulingStrategy:
    """Returns a scheduling strategy for a node that can read `folder`. The head node is tried
    first, because drivers usually run there."""
    look = ray.remote(num_cpus=0, max_retries=0)(_is_readable)
    nodes = [node for node in ray.nodes() if node["Alive"]]
    for node in sorted(nodes, key=lambda node: "node:__internal_head__" not in node["Resources"]):
        there = NodeAffinitySchedulingStrategy(node["NodeID"], soft=False)
        try:
            if ray.get(look.options(scheduling_strategy=there).remote(folder)):
                return there
        except RayError:  # The node has died in the meantime.
            continue
    raise ResourceError(
        f"no node of the cluster can read the problem's files, which the driver cached in "
        f"{folder}; start the run on one of the cluster's nodes, not on a machine outside it"
    )


def _is_readable(folder: Path) -> bool:
    return os.access(folder, os.R_OK)


def _chunks(folder: Path) -> Iterator[bytes]:
    """Yields a tar archive of `folder` in chunks. It runs as a Ray task on the node with the
    folder."""
    command = ["tar", "-cf", "-", "-C", str(folder), "."]
    with TemporaryFile("w+", errors="replace") as messages:
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=messages) as tar:
            assert tar.stdout
            while chunk := tar.stdout.read(_CHUNK_BYTES):
                yield chunk
        if tar.returncode:
            messages.seek(0)
            cause = messages.readline().strip() or f"tar ended with status {tar.returncode}"
            raise InfraError(
                f"the node {platform.node()} could not read the files: {cause}; check its disk"
            )
