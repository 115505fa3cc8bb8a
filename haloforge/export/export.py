"""Exports a policy as a GGUF file, with its model card, its licence and a Modelfile beside it.

The export merges an adapter into the weights. haloforge's own writer, `GgufFile`, makes the
`QUANTIZATIONS` F32, F16 and Q8_0. llama.cpp's tools make the others from an F16 file, and convert
the models that this writer does not support.
"""

import re
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryDirectory

from haloforge.console.progress import Report
from haloforge.errors import InputError
from haloforge.export import llama_cpp
from haloforge.export.card import export_card, licence_text
from haloforge.export.chat import Chat
from haloforge.export.files import companions
from haloforge.export.gguf_file import QUANTIZATIONS, GgufFile
from haloforge.export.ollama import modelfile
from haloforge.export.vocabulary import UnsupportedError
from haloforge.model.layout import tensor_files
from haloforge.model.lora import MIN_KEPT, Update
from haloforge.model.policy import Policy
from haloforge.store.outputs import Outputs, never_replaceable


@dataclass(frozen=True)
class Exported:
    """The result of a GGUF export."""

    output: Path
    quantization: str
    bytes: int
    files: list[Path]
    """All files that were written, including the GGUF file."""
    same_tokens: bool | None
    """Whether llama.cpp tokenizes a test prompt as training did. It is None if llama.cpp is not
    installed."""


def export_gguf(
    policy: Policy,
    output: Path,
    quantization: str | None,
    for_ollama: bool,
    fresh: bool,
    report: Report,
) -> Exported:
    """Writes `policy` to the GGUF file `output`, with its model card and licence beside it.

    With `for_ollama`, a Modelfile is written too. With `fresh`, existing files are archived. If
    `quantization` is None, it is F16, unless that would lose much of the adapter's change.

    Raises InputError if the model cannot be exported or if an existing file is in the way, and
    ResourceError if a required llama.cpp tool is missing. These checks are made before any weight
    is read.
    """
    # A Modelfile's FROM line can hold only plain words with single spaces between them.
    if for_ollama and not re.fullmatch(r"[\w.+@-]+( [\w.+@-]+)*", output.name):
        raise InputError(
            f"{output}: a Modelfile cannot refer to this file name; use only letters, digits, "
            "single spaces and the characters _ . + @ -"
        )
    policy.require_unquantised()
    quantization = quantization or _faithful_type(policy, report)
    if quantization not in QUANTIZATIONS:  # Any other type needs llama.cpp's own tool.
        llama_cpp.check_quantization(quantization)
    # The exported chat template keeps the options that training used, such as `enable_thinking`.
    chat = Chat.of(policy, fixes_options=True)
    texts = _companion_texts(policy, chat, output, quantization, for_ollama, report)
    # No existing file is overwritten, because an earlier export looks just like a user's file.
    outputs = Outputs([output, *texts], never_replaceable, fresh)
    with (
        outputs.temporary_paths() as [gguf_file, *companion_files],
        TemporaryDirectory(dir=gguf_file.parent) as scratch,
    ):
        if quantization in QUANTIZATIONS:
            _convert(policy, chat, gguf_file, quantization, Path(scratch), report)
        else:
            f16_file = Path(scratch, gguf_file.name)
            _convert(policy, chat, f16_file, "F16", Path(scratch), report)
            report.say(f"export: {llama_cpp.QUANTIZE} makes {quantization} ...")
            llama_cpp.quantize(f16_file, gguf_file, quantization)
        if differ := llama_cpp.tokens_differ(gguf_file, chat):
            report.warn(
                "export: warning: llama.cpp tokenizes prompts differently from the tokenizer that "
                "was used in training, so the exported model may behave differently; compare its "
                "outputs with the original model's before you rely on it"
            )
        for path, text in zip(companion_files, texts.values(), strict=True):
            path.write_text(text)
    same_tokens = None if differ is None else not differ
    return Exported(output, quantization, output.stat().st_size, [output, *texts], same_tokens)


def _faithful_type(policy: Policy, report: Report) -> str:
    """Returns F16, or F32 if rounding to F16 would erase much of the adapter's change."""
    update = Update.of(policy.base.path, policy.adapter) if policy.adapter else None
    kept = update.kept("float16") if update and update.complete else 1.0
    if kept >= MIN_KEPT:
        return "F16"
    report.say(f"export: writing F32, since F16 would lose {1 - kept:.0%} of the adapter's change")
    return "F32"


def _companion_texts(
    policy: Policy, chat: Chat, output: Path, quantization: str, for_ollama: bool, report: Report
) -> dict[Path, str]:
    """Returns the texts of the licence, the Modelfile and the model card, by their paths."""
    licence = licence_text(policy)
    paths = companions(output)
    texts = {paths["LICENSE"]: licence} if licence else {}
    usage = f"This is a GGUF file in {quantization}.\n\n    llama-server --model {output.name}\n"
    if for_ollama:
        licence_or_name = licence or policy.base.license or ""
        texts[paths["Modelfile"]] = modelfile(chat, output.name, licence_or_name, report.warn)
        usage += f"\nFor Ollama:\n\n    ollama create NAME -f {paths['Modelfile'].name}\n"
    texts[paths["README.md"]] = export_card(policy, "gguf", usage)
    return texts


def _convert(
    policy: Policy, chat: Chat, path: Path, quantization: str, scratch: Path, report: Report
) -> None:
    """Writes the GGUF file with haloforge's writer if it can, and else with llama.cpp's."""
    weights = policy.base.path
    merged = scratch / "merged"
    update = Update.of(weights, policy.adapter) if policy.adapter else None
    try:
        file = GgufFile(policy.base, chat, path.stem)
    except UnsupportedError as error:
        needed_for = (
            f"the base model {policy.base.name} has {error}, which haloforge's own GGUF writer "
            "does not support, so its export"
        )
        tool = llama_cpp.program(llama_cpp.CONVERT, needed_for)
        report.say(f"export: {llama_cpp.CONVERT} converts the model ...")
        _as_folder(policy, chat, merged)
        return llama_cpp.convert(tool, merged, path, quantization, path.stem)
    # Only PEFT can merge an adapter that does more than add a low-rank product to some matrices.
    if update and not update.complete:
        _as_folder(policy, chat, merged)
        weights = merged
        update = None
    with report.stage("export", len(tensor_files(weights)), "tensors") as stage:
        return file.write(weights, update, path, quantization, stage.advance)


def _as_folder(policy: Policy, chat: Chat, folder: Path) -> None:
    """Writes the policy as one transformers model in `folder`, with its chat format."""
    if policy.adapter is not None:
        policy.merge_into(folder, "fp32")
    else:
        folder.mkdir()
        for path in policy.base.path.iterdir():
            if path.suffix == ".safetensors":
                (folder / path.name).symlink_to(path.resolve())
            elif path.is_file():
                (folder / path.name).write_bytes(path.read_bytes())
    chat.save(folder)
