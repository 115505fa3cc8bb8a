"""Checks the caches and the models on this machine's disk, for `halo-forge doctor`."""

import importlib.util
import os
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path

from haloforge.doctor.finding import Finding, fault, ok, warning
from haloforge.errors import InputError
from haloforge.model.bases import (
    BUNDLED_HUB_ID,
    BUNDLED_REVISION,
    CPU_DEFAULT_MODEL,
    PINNED_MODELS,
    check_name,
    is_pinned,
)
from haloforge.store.cache import cache_folder

GB = 2**30


def check_cache(environment: Mapping[str, str] = os.environ) -> Finding:
    """Reports the location and size of the cache folder that all runs share."""
    source_note = " (HALOFORGE_CACHE)" if environment.get("HALOFORGE_CACHE") else ""
    folder = cache_folder()
    place = f"{folder}{source_note}"
    if not folder.exists():
        return ok("cache", f"{place}: does not exist yet, and is created when first used")
    if not folder.is_dir():
        return fault("cache", f"{place} is not a folder", "export HALOFORGE_CACHE=FOLDER")
    parts = ", ".join(sorted(path.name for path in folder.iterdir() if path.is_dir()))
    return ok("cache", f"{place}: {_size(folder) / GB:.2f} GB" + (f" ({parts})" if parts else ""))


def check_bundled(package: str = "huggingface_hub") -> Finding:
    """Reports whether the default model for CPUs is in the cache, without contacting the hub."""
    if importlib.util.find_spec(package) is None:
        return warning("bundled model", f"{CPU_DEFAULT_MODEL} needs {package}", "halo-forge setup")
    from huggingface_hub import try_to_load_from_cache

    file = try_to_load_from_cache(BUNDLED_HUB_ID, "model.safetensors", revision=BUNDLED_REVISION)
    if isinstance(file, str):
        return ok("bundled model", f"{CPU_DEFAULT_MODEL}: ready in {Path(file).parent}")
    return ok(
        "bundled model", f"{CPU_DEFAULT_MODEL}: its first use fetches 270 MB from Hugging Face"
    )


def check_hub(environment: Mapping[str, str] = os.environ, home: Path | None = None) -> Finding:
    """Reports the models in the Hugging Face cache, and whether a token is set.

    It does not contact the hub or show the token.
    """
    base = Path(environment.get("XDG_CACHE_HOME", (home or Path.home()) / ".cache")) / "huggingface"
    base = Path(environment.get("HF_HOME", base)).expanduser()
    folder = Path(environment.get("HF_HUB_CACHE", base / "hub")).expanduser()
    models = list(folder.glob("models--*"))
    size = sum(_size(model / "blobs") for model in models)
    found = f"{len(models)} models, {size / GB:.1f} GB in {folder}"
    if environment.get("HF_HUB_OFFLINE", "").upper() in ("1", "ON", "YES", "TRUE"):
        found += "; HF_HUB_OFFLINE is set, so no other models are downloaded"
    file = Path(environment.get("HF_TOKEN_PATH", base / "token")).expanduser()
    token = f"in {file}" if file.is_file() else "not set"
    for name in ("HUGGING_FACE_HUB_TOKEN", "HF_TOKEN"):
        if environment.get(name):  # A later variable takes precedence.
            token = f"set in {name}"
    return ok("hugging face", f"{found}; token {token}")


def check_model(name: str) -> Finding:
    """Checks the configured model's name or folder, and reports where the model comes from."""
    try:
        check_name(name)
    except InputError as error:
        return fault(
            "model", str(error), "Correct the name, for example with --set model=OWNER/NAME"
        )
    folder = Path(name).expanduser()
    if is_pinned(name):
        hub_id = PINNED_MODELS[name][0]
        return ok("model", f"{name}: {hub_id} at a fixed revision")
    if "://" in name:
        return ok("model", f"{name}: fetched when first used")
    if folder.is_dir():
        if (folder / "config.json").is_file() or (folder / "adapter_config.json").is_file():
            return ok("model", f"{folder}: {_size(folder) / GB:.2f} GB")
        return fault("model", f"{folder}: holds neither config.json nor adapter_config.json")
    return ok("model", f"{name}: from the Hugging Face hub, fetched unless it is in the cache")


def _size(folder: Path) -> int:
    """Returns the size of all files under `folder` in bytes, skipping any deleted meanwhile."""
    total = 0
    for place, _, names in os.walk(folder):
        for name in names:
            with suppress(FileNotFoundError):
                total += Path(place, name).lstat().st_size
    return total
