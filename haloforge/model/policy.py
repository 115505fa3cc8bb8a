"""A policy: a base model with or without an adapter, identified by a digest.

A digest is a hash that identifies weights. A model that haloforge trained has an INFO_FILE in its
folder, which records its base model, system prompt and lineage.
"""

import json
from collections.abc import Callable
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Literal

from haloforge.errors import InputError
from haloforge.model.adapter import find_info, read_info
from haloforge.model.architecture import config_in, require_unquantised
from haloforge.model.bases import Base, at_revision, files_digest, resolve_base
from haloforge.model.merge import merge
from haloforge.model.probe import Probe, read_probe
from haloforge.model.run_model import run_model, starting_digest
from haloforge.model.tokenizer import TemplateOptions
from haloforge.schema import digest
from haloforge.store.layout import INFO_FILE
from haloforge.store.remote import address_of, cached_remote_folder


@dataclass(frozen=True)
class Policy:
    """A base model with an optional adapter."""

    name: str
    base: Base
    """The base model's name, local folder and digest."""
    adapter: Path | None
    """The adapter's folder in PEFT's format, if there is an adapter."""
    digest: str
    """A hash that identifies the weights of the base model and the adapter together."""
    system: str | None = None
    """The system prompt that the policy was trained with, if any."""
    address: str | None = None
    """The adapter's address in object storage, if it has one."""
    lineage: str | None = None
    """A digest of the run and the cycle that trained the policy, if they are known. Unlike the
    weights' digest, it stays the same if that training is repeated."""

    @property
    def identity(self) -> str:
        """The value that stands for this policy in a run's identity: its lineage if known, and
        otherwise the digest of its weights."""
        return self.lineage or self.digest

    @property
    def folder(self) -> Path | None:
        """The folder of the adapter or whole model if haloforge trained it, and otherwise None."""
        folder = self.adapter or self.base.path
        return folder if (folder / INFO_FILE).is_file() else None

    @property
    def probe(self) -> Probe | None:
        """The log-probabilities that the trainer computed with this policy on a fixed text, or None
        if they were not stored."""
        return read_probe(self.adapter or self.base.path)

    @property
    def lora_rank(self) -> int:
        """The rank of the adapter, or 0 if there is no adapter."""
        if self.adapter is None:
            return 0
        return int(json.loads((self.adapter / "adapter_config.json").read_text())["r"])

    def system_prompt(self, asked: str | None) -> str | None:
        """Returns the system prompt to sample with.

        A policy that haloforge trained uses the system prompt from its training, and raises
        InputError if `asked` is a different one. Any other policy uses `asked`.
        """
        if asked is None or asked == self.system:
            return self.system
        if self.folder is None:
            return asked
        raise InputError(
            f"model '{self.name}' was trained with the system prompt {self.system!r}, but the "
            f"setting `system` is {asked!r}; remove that setting, or train a model with that prompt"
        )

    @property
    def quantised(self) -> str | None:
        """The quantisation method of the base model, or None if it is not quantised."""
        found = config_in(self.base.path).get("quantization_config")
        return str(found.get("quant_method", "in an unknown way")) if found else None

    def require_unquantised(self) -> None:
        """Raises InputError for a quantised base, which can be neither trained nor merged."""
        require_unquantised(config_in(self.base.path), self.base.name)

    def with_template_options(self, options: TemplateOptions) -> "Policy":
        """Returns this policy with the given values for its chat template's variables. This changes
        the identity of a run that uses it."""
        if not options:
            return self
        lineage = digest(self.identity, sorted(options.items()))
        return replace(self, base=replace(self.base, template_options=options), lineage=lineage)

    def require_mergeable(self) -> Path:
        """Returns the adapter's folder. Raises InputError if there is no adapter, or if the base
        model is quantised."""
        if self.adapter is None:
            raise InputError(
                f"model '{self.name}' has no adapter, so there is nothing to merge; give the "
                "folder of an adapter"
            )
        self.require_unquantised()
        return self.adapter

    def merge_into(self, folder: Path, dtype: Literal["bf16", "fp32"] = "bf16") -> None:
        """Writes the base model and adapter as one plain model, merged in fp32 and saved in
        `dtype`.

        Each adapted matrix becomes W + (alpha / rank) B A (LoRA, Hu et al. 2021). Raises InputError
        if there is no adapter, or if the base model is quantised.
        """
        adapter = self.require_mergeable()
        merge(self.base.path, adapter, folder, "bfloat16" if dtype == "bf16" else "float32")


def resolve_policy(name: str, base_called: Callable[[str], Base] = resolve_base) -> Policy:
    """Returns the policy that `name` refers to.

    `name` is an adapter's folder or address, or any model that `base_called` resolves, including a
    fully trained one. A run's folder refers to the model that its summary names (`run_model`).
    Raises InputError if the adapter's base model has changed since the adapter was trained, or if
    a run's model is the one that it began with, and that has changed.
    """
    model = run_model(name)
    if model.start_of is None:
        return _policy_called(model.name, base_called)
    reason = f"model '{name}': no cycle beat {model.name}, which RAFT began with"
    try:
        policy = _policy_called(model.name, base_called)
    except InputError as error:
        raise InputError(f"{reason}, but that cannot be loaded: {error}") from None
    if policy.digest != starting_digest(model.start_of):
        raise InputError(f"{reason}, but that has changed since; name the model that you want")
    return policy


def _policy_called(name: str, base_called: Callable[[str], Base]) -> Policy:
    """Returns the policy of an adapter or a whole model."""
    folder = cached_remote_folder(name) if "://" in name else Path(name).expanduser()
    if not (folder / "adapter_config.json").is_file():
        base = base_called(name)
        if not (folder / INFO_FILE).is_file():
            return Policy(name, base, None, base.digest)
        info = read_info(folder)  # haloforge has trained all weights of this model.
        return Policy(name, base, None, base.digest, info.system, lineage=info.lineage)
    info = find_info(folder)
    # A base model from the Hub is pinned to the revision that the adapter was trained on.
    base = base_called(at_revision(info.base, info.base_digest))
    if info.base_digest and base.digest != info.base_digest:
        raise InputError(
            f"{name}: its base model {info.base} has changed since the adapter was trained (digest "
            f"{info.base_digest} then, {base.digest} now); restore the base model that the adapter "
            "was trained on"
        )
    # An adapter uses the chat template that it was trained with.
    base = replace(base, template=info.chat_template or None)
    policy_digest = digest(base.digest, files_digest(folder))
    address = name if "://" in name else address_of(folder)
    return Policy(name, base, folder.resolve(), policy_digest, info.system, address, info.lineage)
