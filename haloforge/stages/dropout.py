"""Lets a stopped run keep the LoRA dropout that was the default when it began."""

from collections.abc import Iterable
from pathlib import Path

from haloforge.config import Settings
from haloforge.store.run import FIRST_DEFAULTS, stored_identity


def began_with_first_dropout(folders: Iterable[Path]) -> bool:
    """Returns whether a training in one of `folders` has the first default, which its identity
    omits."""
    identities = filter(lambda identity: "train" in identity, map(stored_identity, folders))
    return any("dropout" not in identity["train"].get("lora", {}) for identity in identities)


def with_first_dropout(settings: Settings) -> Settings:
    """Returns `settings` with the first default of the dropout, unless the user has set one."""
    lora = settings.train.lora.with_defaults(dropout=FIRST_DEFAULTS["LoraSettings.dropout"])
    return settings.model_copy(update={"train": settings.train.model_copy(update={"lora": lora})})
