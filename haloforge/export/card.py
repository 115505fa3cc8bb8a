"""Writes the model card and collects the licence of an exported model."""

import re
from fnmatch import fnmatch
from pathlib import Path

from haloforge.console.output import to_stderr
from haloforge.errors import first_line
from haloforge.model.bases import is_revision
from haloforge.model.card import correct_card, system_section
from haloforge.model.policy import Policy

_LICENCE_PATTERNS = ("LICENSE*", "LICENCE*", "NOTICE*")
_LIBRARY_LINE = re.compile(r"(?m)^library_name: .*$")
_LOCAL_BASE = re.compile(
    r"(?m)^(?:base_model: ['\"]?"  # The field, as in `base_model: /models/base`.
    r"|- ['\"]?base_model:\w+:)"  # Or a tag, as in `- base_model:adapter:/models/base`.
    r"[/~.].*\n"  # A local path begins with one of these characters.
)
"""Matches the lines of a card's metadata in which PEFT records the path of a local base model."""
_RESULTS_NOTE = "These results are those of the model before it was exported."


def export_card(policy: Policy, library: str, use: str) -> str:
    """Returns the model card for an export of `policy`, without any local paths.

    `library` is the library that loads the exported model, and `use` is the text of the card's
    section "Use".
    """
    base = policy.base
    card = policy.folder / "README.md" if policy.folder else None
    if card and card.is_file():
        correct_card(card.parent)  # Some older cards name the wrong base model.
        # Reuse the card from training, and rewrite the parts that are untrue of an export.
        text = card.read_text().partition("\n## Use\n")[0]
        text = _LOCAL_BASE.sub("", text)
        text = _LIBRARY_LINE.sub(f"library_name: {library}", text, count=1)
        text = text.replace("\nA LoRA adapter on\n", "\nA LoRA adapter, merged into\n")
        text = text.replace(" All settings and versions are in `haloforge.json`.", "")
        text = text.replace("\n| measure |", f"\n{_RESULTS_NOTE}\n\n| measure |", 1)
    else:
        hub_id = base.public_id if is_revision(base.digest) else None
        facts = {"base_model": hub_id, "license": base.license}
        head = "".join(f"{name}: {value}\n" for name, value in facts.items() if value)
        description = (
            "with an adapter merged into it" if policy.adapter else "as haloforge exported it"
        )
        text = f"---\n{head}library_name: {library}\n---\n\n# {base.public_id}, {description}\n"
    if (section := system_section(policy.system)) not in text:
        text += f"\n{section}"
    system_note = "The chat template adds the system prompt of the training if none is given.\n\n"
    return f"{text}\n## Use\n\n{system_note if policy.system else ''}{use}\n"


def licence_text(policy: Policy) -> str:
    """Returns the text of the base model's licence and notice files, or "" if it has none."""
    base = policy.base
    # For a model from the hub, fetch the licence files, which are not downloaded with the weights.
    if is_revision(base.digest):
        from httpx2 import HTTPError
        from huggingface_hub import hf_hub_download, list_repo_files
        from huggingface_hub.utils.tqdm import disable_progress_bars

        disable_progress_bars()
        try:
            for name in list_repo_files(base.public_id, revision=base.digest):
                if any(fnmatch(name, pattern) for pattern in _LICENCE_PATTERNS):
                    hf_hub_download(base.public_id, name, revision=base.digest)
        except (OSError, HTTPError) as error:
            to_stderr(
                f"warning: the licence files of {base.public_id} could not be fetched "
                f"({first_line(error)}); add them before you share the model"
            )
    folders: list[Path] = [base.path, *([policy.adapter] if policy.adapter else [])]
    files = (
        path for each in folders for name in _LICENCE_PATTERNS for path in sorted(each.glob(name))
    )
    texts = (path.read_text(errors="replace") for path in files if path.is_file())
    return "\n\n".join(dict.fromkeys(texts))


def describe_merged(policy: Policy, folder: Path) -> None:
    """Writes the card and the licence into the folder of a merged model."""
    use = (
        "```python\nfrom transformers import AutoModelForCausalLM, AutoTokenizer\n\n"
        'tokenizer = AutoTokenizer.from_pretrained("FOLDER")\n'
        'model = AutoModelForCausalLM.from_pretrained("FOLDER", dtype="auto")\n```'
    )
    (folder / "README.md").write_text(export_card(policy, "transformers", use))
    if licence := licence_text(policy):
        (folder / "LICENSE").write_text(licence)
