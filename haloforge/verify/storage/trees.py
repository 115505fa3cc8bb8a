"""Trees of files as sandboxes take them, and as builds hand them on."""

import hashlib
import io
import marshal
import tarfile
from collections.abc import Callable, Mapping

from haloforge.schema import is_inside

Tree = dict[str, bytes | str]
"""The content of each file by its relative path. A text is the target of a symbolic link."""
Entry = bytes | str | tuple[int, int] | None
"""A file, a link, the start and size of a file in the sandbox's ARCHIVE, or a folder."""


def packed(tree: Mapping[str, Entry], times: Mapping[str, int] | None = None) -> bytes:
    """The content of the sandbox's file `spawner.TREE` or `spawner.FIXED_TREE`. `times` are the
    modification times of some files, in nanoseconds."""
    return marshal.dumps((dict(tree), dict(times or {})))


def built_files(archive: bytes, max_bytes: int) -> Tree | None:
    """The regular files in a tar archive, or None if it is invalid or they exceed `max_bytes`. A
    hostile build may have written the archive, so nothing in it is created on this host."""
    tree: Tree = {}
    try:
        with tarfile.open(fileobj=io.BytesIO(archive), mode="r:") as tar:
            for member in tar:
                name = member.name.removeprefix("./")
                if member.isreg() and is_inside(name):
                    if (max_bytes := max_bytes - member.size) < 0:
                        return None
                    content = tar.extractfile(member)
                    tree[name] = content.read() if content else b""
    except (tarfile.TarError, ValueError):
        return None
    return tree


def file_text(tree: Tree, name: str) -> str:
    """The text of a file, which is empty if the tree has no such file."""
    content = tree.get(name)
    return content.decode(errors="surrogateescape") if isinstance(content, bytes) else ""


def edited(tree: Tree, edit: Callable[[str, str], str]) -> Tree:
    """A copy in which each file has the text that `edit` returns for its path and its text."""
    tree = dict(tree)
    for name in tree:
        text = file_text(tree, name)
        if (new := edit(name, text)) != text:
            tree[name] = new.encode(errors="surrogateescape")
    return tree


def file_digests(tree: Tree) -> dict[str, str]:
    """The digest of each file, and the target of each link."""
    return {
        path: hashlib.sha256(content).hexdigest()[:16] if isinstance(content, bytes) else content
        for path, content in tree.items()
    }
