"""Uploads an adapter, a model or a GGUF file to the Hugging Face hub.

Only the files that are needed to load the model are sent, with its card and licence. The paths and
settings of the training machine are removed from them. The upload replaces the model that the
repository held before.
"""

import json
import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from http import HTTPStatus
from pathlib import Path
from typing import Any

from haloforge.console.secrets import redacted
from haloforge.errors import InfraError, InputError, first_line
from haloforge.export.files import companions
from haloforge.model.adapter import read_info
from haloforge.model.bases import is_revision
from haloforge.model.card import correct_card
from haloforge.model.policy import resolve_policy
from haloforge.model.run_model import is_model, run_model
from haloforge.store.layout import INFO_FILE, PROBE

Upload = dict[str, Path | bytes]
"""Maps each file name in the repository to a local file or to its cleaned content."""
# These files are uploaded unchanged: weights, tokenizer files, licences, and the probe, which holds
# log-probabilities for checking that the model was loaded correctly.
_UNCHANGED_FILES = re.compile(
    # The weights, which may be in shards such as `model-00001-of-00002.safetensors`.
    r"(?:adapter_model|model(?:-\d+-of-\d+)?)\.safetensors|model\.safetensors\.index\.json"
    # The tokenizer.
    r"|tokenizer\.(?:json|model)|(?:vocab|added_tokens|special_tokens_map|tekken)\.json|merges\.txt"
    # The licences and the probe.
    rf"|LICEN[SC]E.*|NOTICE.*|{re.escape(PROBE)}"
)
# These files may hold local paths, and are cleaned before the upload: configs, the chat template,
# the model card, and haloforge's record of the training (INFO_FILE).
_CLEANED_FILES = re.compile(
    rf"(?:\w+_)?config\.json|chat_template\.jinja|README\.md|{re.escape(INFO_FILE)}"
)
# Matches weights and their indexes, in each format that transformers or PEFT would load.
_WEIGHT_FILES = re.compile(
    r"(?:adapter_|pytorch_)?model(?:-\d+-of-\d+)?\.(?:safetensors|bin)(?:\.index\.json)?"
)
# These files describe a model, but do not affect how it loads.
_DOCUMENTS = re.compile(r"README\.md|LICEN[SC]E.*|NOTICE.*")
# Matches the config keys that may hold a path, such as `_name_or_path` and `vocab_file`.
_PATH_KEYS = re.compile(r".*(?:name_or_path|_file)")
# Matches a Hugging Face token (`hf_...`) or an API key (`sk-...`).
_HUB_TOKEN = re.compile(r"\b(?:hf_|sk-)[A-Za-z0-9_-]{30,}")


def upload_of(model: str) -> Upload:
    """Returns the files to upload for `model`, which is a GGUF file or a model's folder.

    Raises InputError if `model` is neither, or if a text file still contains a secret or a local
    path after cleaning.
    """
    meant = run_model(model)
    path = Path(meant.name).expanduser().resolve()
    if meant.start_of and not (is_model(path) and resolve_policy(model).folder):
        raise InputError(
            f"{model}: no cycle beat {meant.name}, which RAFT began with, so this run has no "
            "trained model to upload; to upload a cycle's model anyway, name its folder"
        )
    if path.is_file():
        with path.open("rb") as file:
            if file.read(4) != b"GGUF":
                raise InputError(f"{model}: expected a GGUF file or a model's folder")
        upload: Upload = {path.name: path}
        # The companions of a GGUF file are its model card, its licence and its Ollama Modelfile.
        for name, companion in companions(path).items():
            if companion.is_file():
                # The Modelfile keeps its local name, because the model card refers to that name.
                sent_as = companion.name if name == "Modelfile" else name
                upload[sent_as] = _checked(companion, companion.read_text())
        return upload
    if not is_model(path):
        raise InputError(f"{model}: expected a GGUF file, or a folder with an adapter or a model")
    correct_card(path)  # Earlier releases named the wrong base model in some model cards.
    upload = dict(_files(path))
    if not _has_weights(upload):
        raise InputError(f"{path}: the folder has no weights in the safetensors format to upload")
    return upload


def _has_weights(upload: Upload) -> bool:
    return any(map(_WEIGHT_FILES.fullmatch, upload))


def _outdated(stored: Iterable[str], upload: Upload) -> list[str]:
    """Returns the `stored` files of an earlier model that `upload` does not overwrite.

    Loaders would prefer them: an `adapter_config.json` to a whole model, and `model.safetensors` to
    shards. A GGUF file is loaded by its name, so it neither replaces a model nor is replaced.
    """
    if not _has_weights(upload):
        return []
    model_files = (_WEIGHT_FILES, _UNCHANGED_FILES, _CLEANED_FILES)
    return [
        name
        for name in sorted({*stored} - upload.keys())
        if "/" not in name
        and any(pattern.fullmatch(name) for pattern in model_files)
        and not _DOCUMENTS.fullmatch(name)
    ]


def _files(folder: Path) -> Iterator[tuple[str, Path | bytes]]:
    """Yields the name of each file to upload, with its path or its cleaned content."""
    info = read_info(folder) if (folder / INFO_FILE).is_file() else None
    for path in sorted(folder.iterdir()):
        if _UNCHANGED_FILES.fullmatch(path.name) and path.is_file():
            yield path.name, path
        elif _CLEANED_FILES.fullmatch(path.name):
            text = path.read_text()
            if info and path.name == INFO_FILE:
                # The training record loses its settings, and keeps only numeric statistics.
                figures = {k: v for k, v in info.training.items() if isinstance(v, int | float)}
                text = info.model_copy(update={"config": {}, "training": figures}).model_dump_json()
            # Only a base model from the hub has a revision as its digest. Any other is in a local
            # folder or a bucket, so its path is replaced by its public id.
            if info and not is_revision(info.base_digest):
                quoted_path = json.dumps(info.base, ensure_ascii=False)
                quoted_id = json.dumps(info.base_public_id, ensure_ascii=False)
                text = text.replace(quoted_path, quoted_id)
            if path.suffix == ".json":
                text = json.dumps(_without_paths(json.loads(text)), indent=2, ensure_ascii=False)
            yield path.name, _checked(path, text)


def _without_paths(config: Mapping[str, Any]) -> dict[str, Any]:
    """Reduces the local paths in a config to their last component. transformers and PEFT record the
    folders that they loaded a model from."""
    cleaned = {}
    for key, value in config.items():
        if isinstance(value, dict):
            value = _without_paths(value)
        elif (
            isinstance(value, str)
            and _PATH_KEYS.fullmatch(key)
            and value.startswith(("/", "~", "."))
        ):
            value = Path(value).name
        cleaned[key] = value
    return cleaned


def _checked(path: Path, text: str) -> bytes:
    """Returns `text` as bytes. Raises InputError if it holds a secret or a local path."""
    folders = (Path.home(), Path.cwd(), path.parent)
    # The root folder is left out, because it would match any slash. The lookbehind skips a match in
    # the middle of a URL or of another path.
    local_paths = [
        r"(?<![\w.])" + re.escape(f"{folder}/") for folder in folders if folder.parent != folder
    ]
    for number, line in enumerate(text.splitlines(), 1):
        is_secret = redacted(line) != line or _HUB_TOKEN.search(line)
        if is_secret or any(re.search(pattern, line) for pattern in local_paths):
            what = "a password or a key" if is_secret else "a local path"
            raise InputError(
                f"{path}, line {number}: the line contains {what}, so nothing was uploaded; remove "
                "it from the file, and try again"
            )
    return text.encode()


def push(
    upload: Upload, repository: str, public: bool, say: Callable[[str], None] = lambda _: None
) -> str:
    """Sends `upload` and deletes the files of an earlier model in one commit, and returns the
    repository's URL. `say` gets a line that names the deleted files.

    Raises InputError if the hub refuses the upload, or if the repository is public and `public` is
    false. Raises InfraError if the hub fails or cannot be reached.
    """
    from httpx2 import HTTPError
    from huggingface_hub import CommitOperationAdd, CommitOperationDelete, HfApi
    from huggingface_hub.errors import HfHubHTTPError, HFValidationError, OfflineModeIsEnabled

    api = HfApi()
    try:
        address = api.create_repo(repository, private=not public, exist_ok=True)
        info = api.model_info(address.repo_id)
        if not (public or info.private):
            raise InputError(f"{repository} exists and is public; add --public to upload to it")
        outdated = _outdated((file.rfilename for file in info.siblings or ()), upload)
        if outdated:
            say(f"Deleting the files of the earlier model: {', '.join(outdated)}")
        added = [CommitOperationAdd(name, content) for name, content in upload.items()]
        deleted = [CommitOperationDelete(name) for name in outdated]
        changes: list[CommitOperationAdd | CommitOperationDelete] = [*added, *deleted]
        api.create_commit(address.repo_id, changes, commit_message="Upload with haloforge")
    except HFValidationError as error:
        reason = first_line(error).removesuffix(" Use `repo_type` argument if needed.")
        raise InputError(f"--repo {repository}: {reason}") from None
    except HfHubHTTPError as error:
        status = error.response.status_code
        if status in (401, 403):
            raise InputError(
                f"{repository}: the hub refuses the upload ({status}); set HF_TOKEN to a token "
                "with write access to this repository, or run `hf auth login`"
            ) from None
        failure = f"{repository}: the upload failed with HTTP status {status}"
        if status >= HTTPStatus.INTERNAL_SERVER_ERROR or status == HTTPStatus.TOO_MANY_REQUESTS:
            raise InfraError(f"{failure} ({error.server_message}); try again later") from None
        raise InputError(f"{failure} ({error.server_message})") from None
    except (HTTPError, OfflineModeIsEnabled) as error:
        raise InfraError(f"the hub cannot be reached ({first_line(error)}); try again") from None
    except ValueError as error:  # huggingface_hub raises this if the hub rejects the model card.
        raise InputError(
            f"{repository}: the hub rejects your local model card "
            f"({' '.join(str(error).split()):.400}); correct or remove that field in the card"
        ) from None
    return str(address)
