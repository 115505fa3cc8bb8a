"""The files that belong to a GGUF file."""

from pathlib import Path


def companions(gguf: Path) -> dict[str, Path]:
    """Their paths beside it, by their usual names. Several models may share a folder."""
    suffixes = {"README.md": ".md", "LICENSE": ".LICENSE", "Modelfile": ".Modelfile"}
    stem = gguf.name.removesuffix(".gguf")
    return {name: gguf.with_name(stem + suffix) for name, suffix in suffixes.items()}
