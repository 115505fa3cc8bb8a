"""Runs llama.cpp's tools to convert and quantize the models that haloforge cannot write itself, and
to check the tokenization of an export."""

import json
import re
import shutil
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path

from haloforge.errors import InputError, ResourceError
from haloforge.export.chat import Chat
from haloforge.export.vocabulary import adds_bos
from haloforge.tasks.chat import render

QUANTIZE = "llama-quantize"
CONVERT = "convert_hf_to_gguf.py"
TOKENIZE = "llama-tokenize"
_WHERE_TO_GET = {QUANTIZE: "conda-forge's llama.cpp", CONVERT: "a checkout of llama.cpp"}
# This prompt has what tokenizers tend to disagree on: indentation, digits and non-ASCII text.
_TEST_PROMPT = (
    'Fix it:\n\n```python\ndef f(x):\n    if x >= 1024:\n\t\treturn "é" * 30  # it\'s 日本\n```'
)


def program(name: str, needed_for: str) -> str:
    """Returns the path of the llama.cpp tool `name`. Raises ResourceError if it is not
    installed. `needed_for` tells the user in that error which feature needs the tool."""
    if (path := shutil.which(name)) is None:
        raise ResourceError(
            f"{needed_for} needs {name} on the PATH; get it from {_WHERE_TO_GET[name]}"
        )
    return path


def check_quantization(name: str) -> None:
    """Raises ResourceError if `llama-quantize` is missing, and InputError if it does not offer the
    quantization `name`."""
    tool = program(QUANTIZE, f"--quantization {name}")
    usage = subprocess.run([tool, "--help"], capture_output=True, text=True).stdout
    # The help lists each type on a line such as `15  or  Q4_K_M  : ...`.
    known = re.findall(r"(?m)^\s*\d+\s+or\s+(\w+)", usage)
    if known and name not in known:
        raise InputError(f"--quantization {name}: expected one of {', '.join(known)}")


def quantize(source: Path, target: Path, quantization: str) -> None:
    """Writes a quantized copy of the GGUF file `source` to `target`."""
    _run(QUANTIZE, [program(QUANTIZE, quantization), str(source), str(target), quantization])


def convert(tool: str, folder: Path, target: Path, quantization: str, name: str) -> None:
    """Converts a model's folder to GGUF by running the script `tool` in this Python environment."""
    options = ["--outfile", str(target), "--outtype", quantization.lower(), "--model-name", name]
    _run(CONVERT, [sys.executable, tool, str(folder), *options])


def tokens_differ(path: Path, chat: Chat) -> bool | None:
    """Returns whether llama.cpp tokenizes a test prompt differently from training, when it uses the
    GGUF file `path`. Returns None if `llama-tokenize` is not installed. `chat` holds the
    tokenizer and the chat template that training used."""
    if (tool := shutil.which(TOKENIZE)) is None:
        return None
    text = render(
        chat.tokenizer, [{"role": "user", "content": _TEST_PROMPT}], generation_prompt=True
    )
    # If the GGUF file tells llama.cpp to add the BOS token, the text must not contain it too.
    sent = text.removeprefix(chat.tokenizer.bos_token) if adds_bos(chat) else text
    options = ["--model", str(path), "--stdin", "--ids", "--no-escape", "--log-disable"]
    ids = json.loads(_run(TOKENIZE, [tool, *options], sent).splitlines()[-1])
    return bool(ids != chat.tokenizer.encode(text, add_special_tokens=False))


def _run(name: str, command: Sequence[str], stdin: str = "") -> str:
    """Runs the tool `name` and returns its output. Raises ResourceError if it fails."""
    done = subprocess.run(
        command, input=stdin, capture_output=True, encoding="utf-8", errors="replace"
    )
    if done.returncode:
        lines = done.stderr.strip().splitlines() or [f"exit status {done.returncode}"]
        errors = [line for line in lines if re.search("(?i)error|fail", line)]
        # In a Python traceback, only the last match is the error. Earlier matches are source code.
        if "Traceback (most" in done.stderr:
            errors = errors[-1:]
        reason = errors[0] if errors else lines[-1]
        # llama-quantize reports a failed write only as a C++ stream error.
        advice = "; it could not write its output, so check the free disk space"
        suffix = advice if name == QUANTIZE and "iostream error" in reason else ""
        raise ResourceError(f"{name} failed: {reason.strip():.300}{suffix}")
    return done.stdout
