"""Calls a function on every node at once."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any, TypeVar

import ray
from ray.exceptions import RayError
from ray.util.scheduling_strategies import NodeAffinitySchedulingStrategy

_TIMEOUT_S = 60.0
_T = TypeVar("_T")
NodeInfo = Mapping[str, Any]
"""An entry of `ray.nodes()`."""


def alive_nodes() -> list[NodeInfo]:
    """Returns Ray's live nodes."""
    return [node for node in ray.nodes() if node["Alive"]]


def on_each_node(
    nodes: Sequence[NodeInfo], question: Callable[[], _T]
) -> Iterator[tuple[NodeInfo, _T | RayError | None]]:
    """Calls the function `question` on each of `nodes`, and yields each node with its result. The
    result is Ray's error if the call failed, and None if the call did not finish within a
    minute."""
    # The Ray dashboard shows the task under the function's name, so unwrap a `partial`.
    function = getattr(question, "func", question)
    name = f"{function.__module__}.{function.__qualname__}"
    call = ray.remote(num_cpus=0, max_retries=0, name=name)(lambda: question())
    calls = {}
    for node in nodes:
        on_node = NodeAffinitySchedulingStrategy(node["NodeID"], soft=False)
        calls[call.options(scheduling_strategy=on_node).remote()] = node
    if not calls:
        return
    answered, late = ray.wait([*calls], num_returns=len(calls), timeout=_TIMEOUT_S)
    for reference in late:
        yield calls[reference], None
    for reference in answered:
        try:
            yield calls[reference], ray.get(reference)
        except RayError as error:
            yield calls[reference], error


def name_and_address(node: NodeInfo) -> str:
    """Returns a label such as `gpu2 (10.0.0.12)`. Ray names a node by its address unless the node
    was given a name, so in that case the host name is used."""
    address = node["NodeManagerAddress"]
    name = name_of(node)
    return f"{node['NodeManagerHostname'] if name == address else name} ({address})"


def name_of(node: NodeInfo) -> str:
    """Returns the node's name, or its address if it has no name."""
    return str(node.get("NodeName") or node["NodeManagerAddress"])
