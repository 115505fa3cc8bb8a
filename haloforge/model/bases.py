"""Resolves the names of base models, and computes the digests that identify their files.

The "bundled" model, `smollm2-135m`, is the default without a GPU, and is downloaded from the hub.
In earlier versions, that name meant a 4-bit copy of the model. The copy is now called
`FORMER_DEFAULT_MODEL`, and is still resolved for the runs and adapters that used it.
"""

import hashlib
import json
import os
import re
import sys
from contextlib import nullcontext
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path
from typing import Any

from haloforge.errors import InputError, ResourceError, first_line
from haloforge.model.architecture import causal_config, config_in
from haloforge.model.former_default import FORMER_DEFAULT_MODEL, former_folder
from haloforge.model.tokenizer import TemplateOptions, load_tokenizer
from haloforge.schema import digest
from haloforge.store.cache import cache_folder
from haloforge.store.layout import INFO_FILE, POLICY_CHECK, PROBE
from haloforge.store.machine import machine
from haloforge.store.remote import address_of, cached_remote_folder
from haloforge.store.run import peek_record, write_atomic
from haloforge.store.storage import check_address

CPU_DEFAULT_MODEL = "smollm2-135m"
BUNDLED_HUB_ID = "HuggingFaceTB/SmolLM2-135M-Instruct"
BUNDLED_REVISION = "12fd25f77366fa6b3b4b768ec3050bf629380bac"
PINNED_MODELS = {
    CPU_DEFAULT_MODEL: (BUNDLED_HUB_ID, BUNDLED_REVISION),
    "granite-350m": ("ibm-granite/granite-4.0-350m", "bd8a1497065c0d6ba1ef19af6b0d2b14bacf71c2"),
}
"""The short names of models, each with its hub id and revision."""
# Files that match these patterns are downloaded from the hub.
_DOWNLOAD_PATTERNS = ["*.json", "*.safetensors", "*.model", "*.txt", "*.jinja", "README.md"]
_MIN_BYTES_TO_CACHE = 2**25  # Hashing a smaller file is faster than writing its hash to the cache.
# Subfolders and `consolidated*` files hold the same weights in other formats, so they are skipped.
_OTHER_FORMATS = ["*/*", "consolidated*"]
# Matches a model's id on the hub: `owner/name`, with an optional `@revision`.
_HUB_ID = re.compile(r"[\w-][\w.-]*/[\w.-]+(@[\w./-]+)?", re.ASCII)
_SHA256 = re.compile(r"[0-9a-f]{64}")
_COMMIT = re.compile(r"[0-9a-f]{40}")
# Finds the licence in a model card's front matter, as `mit` in "---\nlicense: mit\n---".
_LICENSE = re.compile(
    r"\A---\n"  # The front matter opens on the first line.
    r".*?^license: *([^\n]+)$"  # Group 1 is the licence.
    r".*?^---$",  # A later line closes the front matter.
    re.MULTILINE | re.DOTALL,
)
# These keys of a `config.json` do not affect the model's architecture.
_INCIDENTAL_KEYS = ("_name_or_path", "transformers_version", "dtype", "torch_dtype", "use_cache")


@dataclass(frozen=True)
class Base:
    """A base model whose files are on a local disk."""

    name: str
    """The name from which `resolve_base` finds this model again."""
    public_id: str
    """The model's hub id, or the name of its folder."""
    path: Path
    """The folder with the model's files, on the machine `host`."""
    digest: str
    """The hub revision, or a digest of the files for a model that is not from the hub."""
    license: str | None = None
    """The licence that the model card states, if any."""
    address: str | None = None
    """The model's address in object storage, if it has one."""
    host: str = field(default_factory=machine, compare=False)
    template: str | None = field(default=None, compare=False)
    """A chat template that replaces the model's template, such as the one that an adapter was
    trained with."""
    template_options: TemplateOptions = field(default_factory=dict, compare=False)
    """The values of the chat template's variables."""

    def tokenizer(self) -> Any:
        """Loads the model's tokenizer with the chat template to use. Raises InputError if that
        fails."""
        return load_tokenizer(self.path, self.template, self.template_options)


def default_base(num_gpus: float) -> tuple[str, str]:
    """Returns the name of the default base model, and a message that explains the choice."""
    advice = "choose another with --model (a Hugging Face id or a local folder)"
    if num_gpus > 0:
        name = "Qwen/Qwen2.5-Coder-7B-Instruct"
        return name, f"Base model {name}, the default when Ray sees a GPU; {advice}."
    return (
        CPU_DEFAULT_MODEL,
        f"Base model {CPU_DEFAULT_MODEL}, the default without a GPU; {advice}.",
    )


def resolve_base(name: str) -> Base:
    """Returns the base model that `name` refers to: a short name such as `smollm2-135m`, a folder,
    an address in object storage, or a hub id (`owner/name` or `owner/name@revision`).

    Raises InputError for any other name, and ResourceError if the model cannot be fetched.
    """
    check_name(name)
    if is_pinned(name):
        return replace(_from_hub("@".join(PINNED_MODELS[name])), name=name)
    if name == FORMER_DEFAULT_MODEL:
        folder = former_folder()
        return Base(
            FORMER_DEFAULT_MODEL, FORMER_DEFAULT_MODEL, folder, files_digest(folder), "apache-2.0"
        )
    if "://" in name:
        return replace(
            _from_folder(cached_remote_folder(name)),
            name=name,
            public_id=Path(name).name,
            address=name,
        )
    folder = Path(name).expanduser()
    return _from_folder(folder.resolve()) if folder.is_dir() else _from_hub(name)


def is_pinned(name: str) -> bool:
    """Returns whether `name` is the short name of a model on the hub. A local folder called
    `granite-350m` takes precedence, because earlier versions read that name only as a folder."""
    return name == CPU_DEFAULT_MODEL or (name in PINNED_MODELS and not Path(name).is_dir())


def at_revision(name: str, digest: str) -> str:
    """Returns a name for the version of the base model `name` that had this digest. The plain name
    may refer to a newer revision by now."""
    if is_pinned(name):
        hub_id, revision = PINNED_MODELS[name]
        if is_revision(digest) and digest != revision:
            return f"{hub_id}@{digest}"
        if name == CPU_DEFAULT_MODEL and digest not in (revision, ""):
            # Earlier versions used this name for a 4-bit copy, whose digest is not a revision.
            return FORMER_DEFAULT_MODEL
        return name
    return f"{name}@{digest}" if is_revision(digest) and "@" not in name else name


def is_revision(digest: str) -> bool:
    """Returns whether a base model's digest is a commit on the hub, and not a digest of local
    files."""
    return _COMMIT.fullmatch(digest) is not None


def check_name(name: str) -> None:
    """Raises InputError unless `name` is a known short name, a folder, an address or a hub id."""
    check_address(name)
    known = (
        name in (*PINNED_MODELS, FORMER_DEFAULT_MODEL)
        or "://" in name
        or Path(name).expanduser().is_dir()
    )
    if not known and not _HUB_ID.fullmatch(name):
        names = ", ".join(f"'{each}'" for each in PINNED_MODELS)
        raise InputError(
            f"model '{name}': no such folder, and not a Hugging Face id (owner/name) or one of "
            f"{names}"
        )


def _from_folder(folder: Path) -> Base:
    if not (folder / "config.json").is_file():
        raise InputError(
            f"model '{folder}': the folder has no config.json, so it is not a model; give the "
            "folder that has this file"
        )
    # A folder has an address only if it is the local copy of part of a run in object storage.
    address = address_of(folder)
    name = address or str(folder)
    return Base(name, folder.name, folder, files_digest(folder), _license(folder), address)


def _from_hub(name: str) -> Base:
    """Returns the hub model `owner/name[@revision]`, and downloads it unless it is cached."""
    from httpx2 import HTTPError
    from huggingface_hub import snapshot_download, try_to_load_from_cache
    from huggingface_hub.errors import GatedRepoError, HFValidationError
    from huggingface_hub.utils.tqdm import disable_progress_bars

    model, _, revision = name.partition("@")
    fetch = partial(snapshot_download, model, revision=revision or None)
    try:
        config = try_to_load_from_cache(model, "config.json", revision=revision or None)
        is_cached = isinstance(config, str) and any(Path(config).parent.glob("*.safetensors"))
        if not is_cached:
            if not sys.stderr.isatty():  # A terminal shows a progress bar instead.
                print(f"Fetching {model} from the Hugging Face hub ...", file=sys.stderr)
            _check_architecture(Path(fetch(allow_patterns=["config.json"])), name)
        with disable_progress_bars() if is_cached else nullcontext():
            path = Path(fetch(allow_patterns=_DOWNLOAD_PATTERNS, ignore_patterns=_OTHER_FORMATS))
        if not any(path.glob("*.safetensors")):
            with_bin_weights = [*_DOWNLOAD_PATTERNS, "pytorch_model*.bin*"]
            fetch(allow_patterns=with_bin_weights, ignore_patterns=_OTHER_FORMATS)
    except GatedRepoError as error:
        raise ResourceError(
            f"model '{name}' is gated: request access at "
            f"https://huggingface.co/{model}, and set HF_TOKEN to a token of that account"
        ) from error
    except (HTTPError, HFValidationError, OSError) as error:
        raise ResourceError(
            f"model '{name}' could not be fetched from the Hugging Face hub ({first_line(error)}); "
            "check the id and the connection, set HF_TOKEN if the model is private, or download it "
            "on another machine and give its folder as --model"
        ) from error
    # The hub's cache names a model's folder after its commit, which serves as the digest.
    return Base(model, model, path, path.name, _license(path))


def _check_architecture(folder: Path, name: str) -> None:
    """Raises InputError for an unsupported model, so that its weights are not downloaded."""
    if not (folder / "config.json").is_file():
        raise InputError(
            f"model '{name}' has no config.json, so it is not a Transformers model; choose a model "
            "in that format, not in GGUF or ONNX"
        )
    causal_config(config_in(folder), f"model '{name}'")


def _license(folder: Path) -> str | None:
    """Returns the licence in the front matter of the model card, if any."""
    card = folder / "README.md"
    text = card.read_text() if card.is_file() else ""
    match = _LICENSE.search(text)
    return match[1].strip() if match else None


def same_architecture(one: Base, other: Base) -> bool:
    """Returns whether an engine that holds `one` can load the weights of `other` in place. Their
    configurations may differ only in keys that do not affect the architecture."""
    return _architecture_of(one) == _architecture_of(other)


def _architecture_of(base: Base) -> dict[str, Any]:
    config = config_in(base.path)
    return {key: value for key, value in config.items() if key not in _INCIDENTAL_KEYS}


def files_digest(folder: Path) -> str:
    """Returns a digest of the names and contents of a model's or adapter's weights, config and
    tokenizer files.

    The hash of each large file is cached by path, size and modification time, so that the file is
    read only once.
    """
    # haloforge's own records in the folder describe the model, and are not part of it.
    paths = sorted(
        path
        for path in folder.iterdir()
        if path.suffix in {".json", ".safetensors", ".bin", ".model", ".jinja", ".txt"}
        and path.name not in (INFO_FILE, PROBE, POLICY_CHECK)
    )
    cache_file = cache_folder() / "digests.json"
    cache = peek_record(cache_file)
    parts: list[str] = []
    new_entries: dict[str, str] = {}
    for path in paths:
        stat = path.stat()
        key = f"{path.resolve()}:{stat.st_size}:{stat.st_mtime_ns}"
        sha256 = cache.get(key) or _hub_sha256(path)
        if sha256 is None:
            with path.open("rb") as handle:
                sha256 = hashlib.file_digest(handle, "sha256").hexdigest()
            if stat.st_size >= _MIN_BYTES_TO_CACHE:
                new_entries[key] = sha256
        parts += [path.name, sha256]
    if new_entries:
        # Entries for deleted files are dropped, because a long run leaves one for each step.
        kept = {key: sha256 for key, sha256 in cache.items() if _file_exists(key)}
        write_atomic(cache_file, json.dumps(kept | new_entries, indent=0))
    return digest(*parts)


def _file_exists(cache_key: str) -> bool:
    """Returns whether the file in a cache key, which has the form `PATH:SIZE:MTIME`, exists."""
    path = cache_key.rsplit(":", 2)[0]
    return os.path.exists(path)  # noqa: PTH110  # `Path.exists` may raise PermissionError.


def _hub_sha256(path: Path) -> str | None:
    """Returns the SHA-256 of a large file in the hub's cache without reading it, or None for any
    other file. That cache uses the hash as the file's name."""
    blob = path.resolve()
    in_cache = blob.parent.name == "blobs" and blob.parents[1].name.startswith("models--")
    return blob.name if in_cache and _SHA256.fullmatch(blob.name) else None
