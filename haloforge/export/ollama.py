"""A Modelfile for Ollama, whose templates are in Go's language and not in Jinja.

The chat template is rendered with markers for the turns. What stands between the markers is all
that the Go template needs.
"""

import json
import re
from collections.abc import Callable

from haloforge.errors import InputError
from haloforge.export.chat import Chat
from haloforge.export.vocabulary import adds_bos
from haloforge.tasks.chat import render

_MARKER = "haloforgemarker"
_TEMPLATE = """\
{{- if .System }}{{ BEFORE_SYSTEM }}{{ .System }}{{ AFTER_SYSTEM }}
{{- else }}{{ WITHOUT_SYSTEM }}{{ end }}
{{- $last := "" }}
{{- range .Messages }}
{{- if eq .Role "user" }}{{ if $last }}{{ AFTER_ANSWER }}{{ end }}{{ .Content }}{{ $last = .Role }}
{{- else if eq .Role "assistant" }}{{ BEFORE_ANSWER }}{{ .Content }}{{ $last = .Role }}
{{- end }}
{{- end }}
{{- if eq $last "user" }}{{ ASKING }}{{ end }}"""
# Ollama offers insertion and thinking only if it finds these variables, and the tags in plain text.
_INSERTING = "<|fim_prefix|>{{ .Prompt }}<|fim_suffix|>{{ .Suffix }}<|fim_middle|>"
_THINKING = """\
{{- if and (eq $last "user") .IsThinkSet (not .Think) }}{{ NOT_THINKING }}{{ end }}
{{- range .Messages }}{{ if false }}<think>{{ .Thinking }}</think>{{ end }}{{ end }}"""


def modelfile(chat: Chat, gguf_name: str, licence: str, warn: Callable[[str], None]) -> str:
    """The Modelfile for the GGUF file of this name beside it. Raises InputError if the chat
    template cannot be expressed."""
    stops = chat.tokenizer.convert_ids_to_tokens(chat.stop_ids)
    lines = [
        f"FROM ./{gguf_name}",
        f'TEMPLATE """{_go_template(chat, warn)}"""',
        *(f'PARAMETER stop "{token}"' for token in stops),
        "# Code repeats its names, and the model was trained without a penalty.",
        "PARAMETER repeat_penalty 1",
    ]
    if licence:
        unquoted = re.sub('"{3,}', '"', licence)
        lines.append(f'LICENSE """{unquoted}\n"""')
    return "\n".join(lines) + "\n"


def _go_template(chat: Chat, warn: Callable[[str], None]) -> str:
    def between(*roles: str) -> list[str]:
        """The texts around turns of these roles; none if the template refuses or drops a turn."""
        turns = [{"role": role, "content": _MARKER} for role in roles]
        try:
            text = render(chat.tokenizer, turns, generation_prompt=True)
        except ValueError:
            return []
        if adds_bos(chat):  # Ollama adds it
            text = text.removeprefix(chat.tokenizer.bos_token)
        parts = text.split(_MARKER)
        return parts if len(parts) == len(roles) + 1 else []

    one, several = between("user"), between("user", "assistant", "user")
    if not (one and several):
        raise InputError("the chat template cannot be written for Ollama; use --format gguf")
    system = between("system", "user") or [one[0], "\n\n", one[1]]
    long = between("system", "user", "assistant", "user")
    if one != [several[0], several[-1]] or long not in ([], [*system[:2], *several[1:]]):
        warn("warning: in Ollama, chats of several turns are not written exactly as in training")
    texts = {
        "BEFORE_SYSTEM": system[0],
        "AFTER_SYSTEM": system[1],
        "WITHOUT_SYSTEM": one[0],
        "BEFORE_ANSWER": several[1],
        "AFTER_ANSWER": several[2],
        "ASKING": one[1],
        "NOT_THINKING": _empty_thought(chat),
    }
    template = _TEMPLATE + (_THINKING if texts["NOT_THINKING"] else "")
    if "<|fim_middle|>" in chat.tokenizer.get_added_vocab():
        template = "{{- if .Suffix }}" + _INSERTING + "{{ else }}" + template + "{{ end }}"
    # A JSON string is a Go string too, so no text can become part of the template's code.
    return re.sub(
        "|".join(texts), lambda name: json.dumps(texts[name[0]], ensure_ascii=False), template
    )


def _empty_thought(chat: Chat) -> str:
    """What `enable_thinking=false` adds to a prompt, unless training has fixed that option."""
    turns = [{"role": "user", "content": _MARKER}]
    usual, without = (
        chat.tokenizer.apply_chat_template(
            turns, tokenize=False, add_generation_prompt=True, **given
        )
        for given in ({}, {"enable_thinking": False})
    )
    return str(without[len(usual) :]) if without.startswith(usual) and "</think>" in without else ""
