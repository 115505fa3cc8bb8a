"""The installed versions of each node, compared with the driver's."""

import platform
from collections.abc import Collection, Mapping, Sequence
from pathlib import Path

import ray
from ray.exceptions import NodeDiedError, RayError, TaskUnschedulableError, WorkerCrashedError

import haloforge
from haloforge.console.progress import Report
from haloforge.errors import ResourceError
from haloforge.model.adapter import installed_versions
from haloforge.model.precision import torch_build
from haloforge.runtime.each_node import NodeInfo, alive_nodes, name_of, on_each
from haloforge.schema import digest

# Errors of a node that was lost meanwhile, which say nothing about its versions.
_LOST = (NodeDiedError, TaskUnschedulableError, WorkerCrashedError)


def here() -> dict[str, str]:
    """Python, the packages that shape a result, and a digest of this package's code."""
    folder = Path(haloforge.__file__).parent
    files = sorted(folder.rglob("*.py"))
    code = digest(*(f"{path.relative_to(folder)} {path.read_text()}" for path in files))
    return {"python": platform.python_version(), **installed_versions(), "haloforge's code": code}


def differences(driver: Mapping[str, str], node: Mapping[str, str], computes: bool) -> list[str]:
    """One entry for each package of which the node has another version. A missing package counts
    only where the node `computes`: verifiers need neither torch nor vLLM."""
    return [
        f"{name} {node.get(name, 'is not there')} (here {version})"
        for name, version in driver.items()
        if node.get(name) != version and (computes or name in node)
    ]


def check_versions(known: Collection[str], computing: str | None, report: Report) -> set[str]:
    """Compares every other node whose id is not in `known`, and reports those that do not answer;
    nodes that have the resource `computing` need all packages. Returns the ids of those that
    answered. Raises ResourceError naming nodes and differences."""
    skipped = {*known, ray.get_runtime_context().get_node_id()}
    nodes = [node for node in alive_nodes() if node["NodeID"] not in skipped]
    if not nodes:
        return set()
    own, answered, faults = here(), set(), []
    for node, versions in on_each(nodes, here):
        if versions is None or isinstance(versions, _LOST):
            report.say(f"node {name_of(node)} does not answer what versions it has")
            continue
        answered.add(str(node["NodeID"]))
        if isinstance(versions, RayError):
            wrong = [str(versions).strip().splitlines()[-1]]
        else:
            computes = bool(node["Resources"].get(computing or "GPU"))
            wrong = differences(own, versions, computes)
        if wrong:
            faults.append(f"node {name_of(node)}: {', '.join(wrong)}")
    if faults:
        raise ResourceError(
            f"{'; '.join(faults)}: install the same on all nodes (docs/cluster.md), or set "
            "ray.same_versions=false"
        )
    return answered


def check_torch_builds(nodes: Sequence[NodeInfo]) -> set[str]:
    """Asks `nodes`, which have GPUs, for their build of torch, and returns the ids of those that
    answered. Raises ResourceError if one has the CPU build: Ray counts GPUs by the driver alone."""
    builds = [(node, build) for node, build in on_each(nodes, torch_build) if type(build) is tuple]
    for node, (version, cuda) in builds:
        if cuda is None:
            raise ResourceError(
                f"Ray counts GPUs on node {name_of(node)}, but its torch {version} is the CPU "
                "build: install the GPU pins there (`make clean venv STACK=gpu`), or run on the "
                "CPUs by starting that node with `ray start --num-gpus 0`"
            )
    return {str(node["NodeID"]) for node, _ in builds}
