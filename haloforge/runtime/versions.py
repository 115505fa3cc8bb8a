"""Compares the package versions on each node with the driver's versions."""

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
from haloforge.runtime.each_node import NodeInfo, alive_nodes, name_of, on_each_node
from haloforge.schema import digest

# These errors mean that a node was lost during the check. They say nothing about its versions.
_LOST = (NodeDiedError, TaskUnschedulableError, WorkerCrashedError)


def here() -> dict[str, str]:
    """Returns this machine's versions of Python and of the packages that affect results, and a
    digest of haloforge's source code.

    Other nodes look this function up by its name, which must therefore be the same in all releases.
    """
    folder = Path(haloforge.__file__).parent
    files = sorted(folder.rglob("*.py"))
    code = digest(*(f"{path.relative_to(folder)} {path.read_text()}" for path in files))
    return {"python": platform.python_version(), **installed_versions(), "haloforge's code": code}


def differences(driver: Mapping[str, str], node: Mapping[str, str], computes: bool) -> list[str]:
    """Returns a description of each package whose version on the node differs from the driver's.

    A missing package counts only if `computes` is true, which means that the node runs engines or
    trainers. Verifiers need neither torch nor vLLM.
    """
    return [
        f"{name} {node.get(name, 'is missing')} (the driver has {version})"
        for name, version in driver.items()
        if node.get(name) != version and (computes or name in node)
    ]


def check_versions(known: Collection[str], computing: str | None, report: Report) -> set[str]:
    """Compares the versions of the other live nodes with the driver's, and returns the ids of the
    nodes that responded.

    Nodes whose ids are in `known` are skipped, and nodes that do not respond are reported.
    `computing` names the Ray resource that marks the nodes for engines and trainers, and is `GPU`
    if None. Only those nodes must have all packages. Raises ResourceError with the nodes and their
    differences.
    """
    skipped = {*known, ray.get_runtime_context().get_node_id()}
    nodes = [node for node in alive_nodes() if node["NodeID"] not in skipped]
    if not nodes:
        return set()
    driver_versions = here()
    answered = set()
    faults = []
    # A node's result is its versions, an exception, or None if it did not respond.
    for node, versions in on_each_node(nodes, here):
        if versions is None or isinstance(versions, _LOST):
            report.say(f"node {name_of(node)} did not report its package versions")
            continue
        answered.add(str(node["NodeID"]))
        if isinstance(versions, RayError):
            mismatches = [str(versions).strip().splitlines()[-1]]
        else:
            computes = bool(node["Resources"].get(computing or "GPU"))
            mismatches = differences(driver_versions, versions, computes)
        if mismatches:
            faults.append(f"node {name_of(node)}: {', '.join(mismatches)}")
    if faults:
        raise ResourceError(
            "; ".join(faults),
            advice="install the same versions on all nodes (docs/cluster.md), or set "
            "ray.same_versions=false",
        )
    return answered


def check_torch_builds(nodes: Sequence[NodeInfo]) -> set[str]:
    """Checks the build of torch on GPU `nodes`, and returns the ids of the nodes that responded.

    Raises ResourceError if a node has the CPU build. Ray would not notice that, because it counts
    GPUs through the NVIDIA driver alone.
    """
    # A node that responded returns torch's version and CUDA's version. Other results are errors or
    # None.
    builds = [
        (node, build) for node, build in on_each_node(nodes, torch_build) if type(build) is tuple
    ]
    for node, (version, cuda) in builds:
        if cuda is None:
            raise ResourceError(
                f"Ray reports GPUs on node {name_of(node)}, but its torch {version} is the CPU "
                "build; install the GPU build there (`make clean venv STACK=gpu`), or run on the "
                "CPUs by starting that node with `ray start --num-gpus 0`"
            )
    return {str(node["NodeID"]) for node, _ in builds}
