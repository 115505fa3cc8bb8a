"""Checks `--model` before any slow work starts."""

from difflib import get_close_matches
from pathlib import Path

from haloforge.errors import InputError
from haloforge.model.bases import check_name, is_pinned
from haloforge.model.former_default import FORMER_DEFAULT_MODEL
from haloforge.model.run_model import is_model, run_model
from haloforge.model.tokenizer import NEEDS_TEMPLATE, TEKKEN
from haloforge.store.layout import IDENTITY

_OUTPUT_FOLDERS = ("models", "runs")
"""haloforge's default output folders. A name that starts with one is a path, and not a hub id."""
_HUB_TIMEOUT_S = 5.0
_TEMPLATE_FILES = ("tokenizer_config.json", "chat_template.jinja", "chat_template.json")


def check_model(name: str) -> None:
    """Raises InputError if `name` is a folder without a model, a mistyped path, an id that does not
    exist on the Hugging Face hub, or a hub model without a usable chat format."""
    model = run_model(name)
    if model.start_of:  # `resolve_policy` checks this model, because that needs its digest.
        return None
    folder = Path(model.name).expanduser()
    # haloforge's short names for known models and storage URLs need no lookup on the hub.
    if is_pinned(name) or name == FORMER_DEFAULT_MODEL or "://" in name:
        return check_name(name)
    if folder.is_dir():
        if is_model(folder):
            return None
        if (folder / IDENTITY).is_file():  # Every run's folder has an IDENTITY file.
            raise InputError(
                f"model '{name}': this run has not trained a model; name a run that has finished "
                "SFT or at least one RAFT cycle"
            )
        raise InputError(
            f"model '{name}': the folder has no config.json, so it is not a model; give the folder "
            "that has this file"
        )
    hint = _spelling_hint(folder)
    try:
        check_name(name)
    except InputError as error:
        raise InputError(f"{error}{hint}") from None
    if folder.parts[0] in _OUTPUT_FOLDERS:
        raise InputError(f"model '{name}': no such folder{hint}")
    if _is_not_on_hub(name):
        advice = hint or "; check the id, or set HF_TOKEN if the model is private"
        raise InputError(
            f"model '{name}': no such folder, and no such model on the Hugging Face hub{advice}"
        )
    if _has_only_tekken(name):
        raise InputError(f"model '{name}': {NEEDS_TEMPLATE}")
    return None


def _spelling_hint(missing: Path) -> str:
    """Returns a hint that names the existing folder most similar to the `missing` path, or '' if
    none is similar."""
    existing = Path()
    for part in missing.parts:
        if not (existing / part).is_dir():
            try:
                names = [each.name for each in existing.iterdir() if each.is_dir()]
            except OSError:
                return ""
            similar = get_close_matches(part, names, 1)
            if not similar:
                return ""
            part = similar[0]
        existing /= part
    if run_model(str(existing)).name == str(existing) and not is_model(existing):
        return ""  # A folder such as `cycle_1` has a similar name, but no model.
    return f"; did you mean '{existing}'?"


def _has_only_tekken(name: str) -> bool:
    """Returns whether the model on the hub has Mistral's tokenizer file (Tekken), but no tokenizer
    config or chat template for transformers. This would otherwise show only after the download."""
    from httpx2 import HTTPError
    from huggingface_hub import errors, get_hf_file_metadata, hf_hub_url, try_to_load_from_cache

    model, _, revision = name.partition("@")

    def exists(file: str) -> bool:
        try:
            get_hf_file_metadata(
                hf_hub_url(model, file, revision=revision or None), timeout=_HUB_TIMEOUT_S
            )
        except errors.EntryNotFoundError:
            return False
        return True

    try:
        cached = try_to_load_from_cache(model, _TEMPLATE_FILES[0], revision=revision or None)
        if isinstance(cached, str):
            return False
        return exists(TEKKEN) and not any(map(exists, _TEMPLATE_FILES))
    except (HTTPError, OSError, ValueError):
        return False


def _is_not_on_hub(name: str) -> bool:
    """Returns whether the hub reports that the model or its revision does not exist. Other failures
    are ignored here, because the download will explain them."""
    from httpx2 import HTTPError
    from huggingface_hub import errors, get_hf_file_metadata, hf_hub_url, try_to_load_from_cache

    model, _, revision = name.partition("@")
    try:
        if not try_to_load_from_cache(model, "config.json", revision=revision or None):
            url = hf_hub_url(model, "config.json", revision=revision or None)
            get_hf_file_metadata(url, timeout=_HUB_TIMEOUT_S)
    except errors.GatedRepoError:
        return False
    except (errors.RepositoryNotFoundError, errors.RevisionNotFoundError):
        return True
    except (HTTPError, OSError, ValueError):
        return False
    return False
