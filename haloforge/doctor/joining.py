"""Tries to join a Ray cluster for `halo-forge doctor`, in a subprocess because Ray may exit.

    python -m haloforge.doctor.joining ADDRESS COMPUTING

It also compares the nodes' package versions with this machine's, unless COMPUTING is `-`. Otherwise
COMPUTING is empty, or is the custom Ray resource that marks the nodes for engines and trainers
(`ray.compute_resource`). The output is one JSON object with some of these keys:

- `nodes`: the number of live nodes.
- `refused`: the error message, if Ray's authentication token is wrong.
- `unreached`: why the cluster could not be reached or joined.
- `differences`: which packages have different versions on the nodes.
- `silent`: the number of nodes that did not report their versions.
"""

import json
import logging
import sys
from typing import Any

from haloforge.errors import ResourceError, first_line

SKIP_VERSION_CHECK = "-"
"""The value of COMPUTING that skips the comparison of package versions."""


def main(address: str, computing: str) -> None:
    """Joins the cluster at `address`, and prints the result as JSON."""
    from ray.exceptions import AuthenticationError

    result: dict[str, Any] = {}
    try:
        if not address.startswith("ray://") and ":" in address:
            # GcsClient reports a wrong token at once, whereas `ray.init` retries for half a minute.
            from haloforge.system.ray_internals import GcsClient

            nodes = GcsClient(address=address).get_all_node_info(timeout=10).values()
            result["nodes"] = sum(node.state == 0 for node in nodes)  # State 0 is ALIVE.
        if computing != SKIP_VERSION_CHECK or "nodes" not in result:
            import ray

            ray.init(address=address, log_to_driver=False, logging_level=logging.ERROR)
            result["nodes"] = sum(node["Alive"] for node in ray.nodes())
        if computing != SKIP_VERSION_CHECK:
            from haloforge.console.progress import Report
            from haloforge.runtime.versions import check_versions

            # This returns the nodes that answered, and raises ResourceError if one of them has
            # other package versions than this machine. `()` means that no node is skipped.
            answered = check_versions((), computing or None, Report())
            # Subtract 1 for this node, which is not asked for its versions.
            result["silent"] = result["nodes"] - 1 - len(answered)
    except ResourceError as error:
        result["differences"] = error.reason
    except AuthenticationError as error:
        result["refused"] = first_line(error)
    except Exception as error:  # Ray's errors have no common base class.
        result["unreached"] = first_line(error)
    print(json.dumps(result))


if __name__ == "__main__":
    main(*sys.argv[1:])
