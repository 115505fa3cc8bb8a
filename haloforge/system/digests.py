"""The short digests that identify problems, samples and runs."""

import hashlib
from collections.abc import Iterable
from pathlib import Path
from typing import Any


def digest(*parts: Any) -> str:
    """Returns the first 16 hex digits of the SHA-256 hash of `parts`, each followed by a NUL."""
    return digest_of(parts)


def digest_of(parts: Iterable[Any]) -> str:
    """Hashes the items of an iterable, each followed by a NUL, and returns 16 hex digits."""
    sha = hashlib.sha256()
    for part in parts:
        sha.update(str(part).encode() + b"\0")
    return sha.hexdigest()[:16]


def source_digest(*packages: str) -> str:
    """Returns a digest of the files in these packages of haloforge, which changes with their
    code."""
    root = Path(__file__).parents[1]
    found = (file for package in packages for file in sorted((root / package).rglob("*")))
    files = [file for file in found if file.suffix in (".py", ".c", ".cpp", ".java", ".yaml")]
    return hashlib.sha256(b"\0".join(map(Path.read_bytes, files))).hexdigest()[:16]
