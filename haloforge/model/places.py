"""Finds a model's folder on each node of a cluster, because the driver's paths may not exist there.

A node fetches its own copy once, from object storage or by the base model's name. The
same path may hold different weights on another node, so digests are compared.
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
    """The origin from which a node can fetch a model's folder."""

    place: str
    """An address in object storage, the name of a base model, or an adapter's path."""
    digest: str
    files: bool = True
    """Whether a local folder can be checked by hashing its files and comparing with `digest`. This
    is true for a base model and false for an adapter."""


@dataclass(frozen=True)
class Places:
    """Tells the nodes of a cluster where to get the model folders that the driver refers to."""

    sources: Mapping[Path, Source] = field(default_factory=dict)
    """The origin of each folder, by its path on the driver's machine."""
    host: str = field(default_factory=machine)
    """Identifies the driver's machine."""

    def here(self, path: Path) -> Path:
        """Returns this node's folder for the driver's `path`, and fetches it if needed. Raises
        InputError if this node cannot get the model."""
        source = self.sources.get(path)
        if source is None or (self.host == machine() and path.is_dir()):
            return path
        if "://" in source.place:
            return fetch(source.place, cache_folder() / "models" / source.digest)
        if path.is_dir() and _holds(path, source):
            return path
        # As a last resort, find or download the base model by its name and revision.
        with suppress(InputError):
            base = resolve_base(at_revision(source.place, source.digest))
            if base.digest == source.digest:
                return base.path
        raise InputError(
            f"node {socket.gethostname()} does not have the model that the driver has at {path}; "
            "put the model on storage that all nodes mount at the same path, or use a Hugging "
            "Face id or an address such as s3://bucket/model"
        )


def _holds(folder: Path, source: Source) -> bool:
    """Returns whether this node's `folder` has the model that `source` describes."""
    if not source.files:  # An adapter cannot be checked, so it is trusted.
        return True
    # The hub's cache names a model's folder after its revision. That name is compared first,
    # because hashing a large model's files takes minutes.
    return source.digest == folder.name or source.digest == files_digest(folder)


HERE = Places()
"""The `Places` to use if all nodes have the folders at the same paths."""


def places_of(*policies: Policy) -> Places:
    """Returns the origins of the base models and adapters of `policies`, which must all be on one
    machine."""
    sources: dict[Path, Source] = {}
    for policy in policies:
        base = policy.base
        sources[base.path] = Source(base.address or base.name, base.digest)
        if policy.adapter is not None:
            place = policy.address or str(policy.adapter)
            sources[policy.adapter] = Source(place, policy.digest, files=False)
    return Places(sources, policies[0].base.host)


def base_on_this_node(base: Base) -> Base:
    """Returns `base` with the path of its folder on this node."""
    places = Places({base.path: Source(base.address or base.name, base.digest)}, base.host)
    return replace(base, path=places.here(base.path), host=machine())


def on_this_node(policy: Policy) -> Policy:
    """Returns `policy` with the paths of its folders on this node."""
    adapter = places_of(policy).here(policy.adapter) if policy.adapter else None
    return replace(policy, base=base_on_this_node(policy.base), adapter=adapter)


def delete_copies(digest: str) -> None:
    """Deletes this node's cached copies of the policy with this digest: the download from object
    storage, and the adapter whose layers were renamed for an engine. A long run would otherwise
    leave copies for every step.
    """
    for kind in ("models", "adapters"):
        with suppress(OSError):  # There may be no copy, or another engine may have deleted it.
            # The copy is renamed first, so that no process finds it half deleted.
            folder = cache_folder() / kind
            renamed = (folder / digest).rename(folder / f".{digest}.old")
            shutil.rmtree(renamed)
