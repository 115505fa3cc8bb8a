"""A policy: a base model with or without an adapter, identified by a digest."""

import json
from collections.abc import Callable
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Literal

from haloforge.errors import InputError
from haloforge.model.adapter import INFO_FILE, find_info, read_info
from haloforge.model.architecture import config_in, require_unquantised
from haloforge.model.bases import Base, at_revision, files_digest, resolve_base
from haloforge.model.merge import merge
from haloforge.model.names import model_in
from haloforge.model.probe import Probe, read_probe
from haloforge.model.tokenizer import TemplateOptions
from haloforge.schema import digest
from haloforge.store.remote import address_of, fetched


@dataclass(frozen=True)
class Policy:
    """`base`, with the PEFT folder `adapter` if any, whose place in object storage is `address`.
    `lineage` identifies the run that trained it, where known."""

    name: str
    base: Base
    adapter: Path | None
    digest: str
    system: str | None = None
    address: str | None = None
    lineage: str | None = None

    @property
    def identity(self) -> str:
        """Its lineage or else the digest of its weights, for the identity of a run."""
        return self.lineage or self.digest

    @property
    def folder(self) -> Path | None:
        """The folder that our training wrote, of an adapter or whole model; None for any other."""
        folder = self.adapter or self.base.path
        return folder if (folder / INFO_FILE).is_file() else None

    @property
    def probe(self) -> Probe | None:
        """What the trainer computed with this policy, or None if that was not stored."""
        return read_probe(self.adapter or self.base.path)

    @property
    def lora_rank(self) -> int:
        """The rank of the adapter; 0 without one."""
        if self.adapter is None:
            return 0
        return int(json.loads((self.adapter / "adapter_config.json").read_text())["r"])

    def system_prompt(self, asked: str | None) -> str | None:
        """The system prompt to sample with: that of its training, or `asked` where that is unknown.
        Raises InputError where the two differ."""
        if asked is None or asked == self.system:
            return self.system
        if self.folder is None:
            return asked
        raise InputError(
            f"model '{self.name}' was trained with the system prompt {self.system!r}, the setting "
            f"`system` is {asked!r}: leave it out, or train with it"
        )

    @property
    def quantised(self) -> str | None:
        """How its base is quantised; None where it is not."""
        found = config_in(self.base.path).get("quantization_config")
        return str(found.get("quant_method", "in an unknown way")) if found else None

    def require_unquantised(self) -> None:
        """Raises InputError for a quantised base, which can be neither trained nor merged."""
        require_unquantised(config_in(self.base.path), self.base.name)

    def with_template_options(self, options: TemplateOptions) -> "Policy":
        """This policy with other values for its chat template's variables. A run with them has
        another identity."""
        if not options:
            return self
        lineage = digest(self.identity, sorted(options.items()))
        return replace(self, base=replace(self.base, template_options=options), lineage=lineage)

    def require_mergeable(self) -> Path:
        """The adapter's folder. Raises InputError if there is none, or if the base is quantised."""
        if self.adapter is None:
            raise InputError(f"model '{self.name}' has no adapter, so there is nothing to merge")
        self.require_unquantised()
        return self.adapter

    def merge_into(self, folder: Path, dtype: Literal["bf16", "fp32"] = "bf16") -> None:
        """Writes base and adapter as a plain model folder, merged in fp32 and saved in `dtype`.

        Each adapted matrix becomes W + (alpha / rank) B A (LoRA, Hu et al. 2021). Raises InputError
        without an adapter, and for a quantised base.
        """
        adapter = self.require_mergeable()
        merge(self.base.path, adapter, folder, "bfloat16" if dtype == "bf16" else "float32")


def resolve_policy(name: str, base_called: Callable[[str], Base] = resolve_base) -> Policy:
    """The policy called `name`: the folder or address of an adapter, or any base that `base_called`
    resolves, fully trained models included. A run's folder stands for its model.

    Raises InputError where the adapter's base has changed since its training.
    """
    name = model_in(name)
    folder = fetched(name) if "://" in name else Path(name).expanduser()
    if not (folder / "adapter_config.json").is_file():
        base = base_called(name)
        if not (folder / INFO_FILE).is_file():
            return Policy(name, base, None, base.digest)
        info = read_info(folder)  # we trained all of its weights
        return Policy(name, base, None, base.digest, info.system, lineage=info.lineage)
    info = find_info(folder)
    base = base_called(at_revision(info.base, info.base_digest))
    if info.base_digest and base.digest != info.base_digest:
        raise InputError(
            f"{name}: trained on {info.base} with digest {info.base_digest}, but that base is now "
            f"{base.digest}; restore the base it was trained on"
        )
    base = replace(base, template=info.chat_template or None)  # the one that it was trained with
    both = digest(base.digest, files_digest(folder))
    address = name if "://" in name else address_of(folder)
    return Policy(name, base, folder.resolve(), both, info.system, address, info.lineage)
