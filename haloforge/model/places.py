"""The folders of models on each node, as the driver's paths may not exist there.

A node fetches its own copy once, from object storage or by the name of the base. The same path on
another node may hold other weights, so digests are compared.
"""

import shutil
import socket
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import NamedTuple

from haloforge.errors import InputError
from haloforge.model.bases import Base, at_revision, files_digest, resolve_base
from haloforge.model.policy import Policy
from haloforge.store.cache import cache_folder
from haloforge.store.machine import machine
from haloforge.store.remote import fetch


class Source(NamedTuple):
    """The origin of a folder: an address in object storage or a base's name, and its digest.
    `files`: that is `files_digest` of the folder, as for a base, but not for an adapter."""

    place: str
    digest: str
    files: bool = True


@dataclass(frozen=True)
class Places:
    """The origins of a policy's folders, by their paths on the driver's machine `host`."""

    sources: Mapping[Path, Source] = field(default_factory=dict)
    host: str = field(default_factory=machine)

    def here(self, path: Path) -> Path:
        """This node's folder for the driver's `path`. Raises InputError where it cannot get one."""
        source = self.sources.get(path)
        if source is None or (self.host == machine() and path.is_dir()):
            return path
        if "://" in source.place:
            return fetch(source.place, cache_folder() / "models" / source.digest)
        # Compare the name first, as it takes minutes to read the files of a large model.
        if path.is_dir() and (
            not source.files or source.digest == path.name or source.digest == files_digest(path)
        ):
            return path
        with suppress(InputError):
            base = resolve_base(at_revision(source.place, source.digest))
            if base.digest == source.digest:
                return base.path
        raise InputError(
            f"node {socket.gethostname()} has no such model as the driver's {path}: put it on "
            "storage that all nodes share at one path, or name it by a Hugging Face id or an "
            "address such as s3://bucket/model"
        )


HERE = Places()
"""For folders that all nodes have at the same path."""


def places_of(*policies: Policy) -> Places:
    """The origins of the bases and adapters of `policies`, which are on one machine."""
    sources: dict[Path, Source] = {}
    for policy in policies:
        base = policy.base
        sources[base.path] = Source(base.address or base.name, base.digest)
        if policy.adapter is not None:
            place = policy.address or str(policy.adapter)
            sources[policy.adapter] = Source(place, policy.digest, files=False)
    return Places(sources, policies[0].base.host)


def base_on_this_node(base: Base) -> Base:
    """`base` with this node's folder."""
    places = Places({base.path: Source(base.address or base.name, base.digest)}, base.host)
    return replace(base, path=places.here(base.path), host=machine())


def on_this_node(policy: Policy) -> Policy:
    """`policy` with this node's folders."""
    adapter = policy.adapter and places_of(policy).here(policy.adapter)
    return replace(policy, base=base_on_this_node(policy.base), adapter=adapter)


def delete_copies(digest: str) -> None:
    """Deletes what this node has cached of the policy with this digest: its download from object
    storage, and its adapter with renamed layers. A long run would leave one for each step."""
    for kind in ("models", "adapters"):
        with suppress(OSError):  # there is none, or another engine of the node was faster
            gone = (cache_folder() / kind / digest).rename(cache_folder() / kind / f".{digest}.old")
            shutil.rmtree(gone)
