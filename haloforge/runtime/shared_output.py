"""Checks that the Ray nodes of vLLM engines and trainers can read a run's output folder.

They load adapters and checkpoints from there. Each node tries to read a probe, which is a temporary
file in a local folder, or the URL itself for cloud storage.
"""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from tempfile import NamedTemporaryFile

from ray.exceptions import RayTaskError

from haloforge.errors import HaloforgeError, InputError, first_line
from haloforge.runtime.each_node import NodeInfo, name_and_address, on_each_node
from haloforge.store.bucket import Bucket
from haloforge.store.storage import filesystem

_MAX_NODES_IN_MESSAGE = 3


def check_readable(place: str, nodes: Sequence[NodeInfo]) -> set[str]:
    """Checks that `nodes` can read `place`, which is a folder or a URL that need not exist yet.

    Returns the ids of the nodes that could read it. Raises InputError with the names of the nodes
    that could not.
    """
    if not nodes:
        return set()
    with _probe_of(place) as probe:
        results = [*on_each_node(nodes, partial(why_unreadable, probe))]
    # A result is '' if the node could read the probe, and otherwise the reason or the task's error.
    # Nodes that died or did not respond count neither as readers nor as faults.
    reader_ids = set()
    names = []
    reasons = []
    for node, result in results:
        if result == "":
            reader_ids.add(node["NodeID"])
        elif isinstance(result, str | RayTaskError):
            names.append(name_and_address(node))
            reasons.append(str(result).strip().splitlines()[-1])
    if not reasons:
        return reader_ids
    shown = sorted(names)[:_MAX_NODES_IN_MESSAGE]
    if len(names) > len(shown):
        shown.append(f"{len(names) - len(shown)} more")
    advice = "use a folder that all nodes mount at the same path, or a URL such as s3://bucket/run"
    if "://" in place:
        advice = "give these nodes the same credentials for the storage as the head node"
    raise InputError(
        f"{place} cannot be read on {', '.join(shown)}: {reasons[0]}. Engines and trainers load "
        f"adapters and checkpoints from there, so {advice}"
    )


@contextmanager
def _probe_of(place: str) -> Iterator[str]:
    """Yields the path or URL that the nodes must read to show that they can read `place`. For a
    folder, this is a new temporary file, because a node may have a different folder at the same
    path."""
    if "://" in place:
        yield place
        return
    path = Path(place).expanduser().absolute()
    existing = next(folder for folder in (path, *path.parents) if folder.is_dir())
    with NamedTemporaryFile(dir=existing, prefix=".probe-", suffix=".tmp") as file:
        Path(file.name).chmod(0o644)  # Nodes may run as another user.
        yield file.name


def why_unreadable(probe: str) -> str:
    """Returns why this node cannot read the file or list the URL `probe`, or an empty string if it
    can."""
    try:
        if "://" in probe:
            # With `patient=False`, a failed request to the storage is not retried.
            Bucket(probe, *filesystem(probe)).files(patient=False)
        else:
            Path(probe).read_bytes()
    except FileNotFoundError:
        return "a file that the driver wrote there is not visible"
    except (OSError, HaloforgeError) as error:
        return first_line(error)
    return ""
