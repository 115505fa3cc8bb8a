"""Chat text and tokens: parses ChatML, renders prompts, and finds the end of a turn."""

import re
from contextlib import suppress
from functools import lru_cache
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

from haloforge.model.tokenizer import CHATML_TEMPLATE as CHATML_TEMPLATE
from haloforge.model.tokenizer import ensure_template as ensure_template
from haloforge.model.tokenizer import load_tokenizer, stop_ids_in, with_tool_calls
from haloforge.schema import Message
from haloforge.tasks.tools import for_template, has_tools
from haloforge.verify.extraction.blocks import (
    FINAL_CHANNEL,
    OPENS_REASONING,
    REASONED,
    closing_tag,
    reasoning_length,
)

if TYPE_CHECKING:
    from transformers import PreTrainedTokenizerBase

ROLES = ("system", "user", "assistant")
MARKS = ("<|im_start|>", "<|im_end|>")
"""ChatML's special tokens, which no turn's text may contain."""

_TURN = re.compile(r"\s*<\|im_start\|>([^\n]*)\n(.*?)<\|im_end\|>\s*", re.DOTALL)
OPENED = re.compile(rf"({OPENS_REASONING})\s*\Z")
SENTINEL = "haloforgesentinel"
_LONGEST_MARK = 100
_THOUGHT_FIELD = re.compile(r"""(?:\.|\[['"]|get\(['"])(thinking|reasoning_content|reasoning)\b""")
"""The field of a message from which a template takes the reasoning."""


class Encoded(NamedTuple):
    """One training example: its token ids, and the mask of those that are trained on."""

    input_ids: list[int]
    trained: list[bool]


def parse_chatml(text: str) -> list[Message]:
    """The turns of `<|im_start|>role\\ncontent<|im_end|>` text, with unchanged content.

    Raises ValueError with the position of anything else.
    """
    messages: list[Message] = []
    position = 0
    while position < len(text):
        turn = _TURN.match(text, position)
        if turn is None:
            raise ValueError(
                f"expected '<|im_start|>role', a new line, content and '<|im_end|>' "
                f"at character {position}, found {text[position : position + 40]!r}"
            )
        role, content = turn.group(1).strip(), turn.group(2)
        if role not in ROLES:
            raise ValueError(f"turn {len(messages) + 1}: role {role!r} is none of {ROLES}")
        if "<|im_start|>" in content:
            raise ValueError(f"turn {len(messages) + 1}: '<|im_end|>' is missing")
        messages.append({"role": role, "content": content})
        position = turn.end()
    if not messages:
        raise ValueError("expected ChatML turns, found no text")
    return messages


@lru_cache(maxsize=1)  # a later run may have another model in the same folder
def tokenizer_in(folder: str, template: str | None = None) -> Any:
    """The tokenizer in a model's folder, as `load_tokenizer` gives it; the last one is kept."""
    return load_tokenizer(folder, template)


def render(
    tokenizer: "PreTrainedTokenizerBase", messages: list[Message], generation_prompt: bool
) -> str:
    """`messages` in the chat template. Raises ValueError where the template refuses them."""
    template = ensure_template(tokenizer)
    if any(turn["role"] == "assistant" for turn in messages):
        fields = _reasoning_fields(tokenizer, template)
        messages = [_with_fields(turn, fields) for turn in messages] if fields else messages
    return _rendered(tokenizer, messages, generation_prompt)


def _rendered(
    tokenizer: "PreTrainedTokenizerBase", messages: list[Message], generation_prompt: bool
) -> str:
    from jinja2.exceptions import TemplateError  # installed with transformers

    template = with_tool_calls(ensure_template(tokenizer)) if has_tools(messages) else None

    def text(arguments_as_text: bool) -> str:
        turns, tools = for_template(messages, arguments_as_text)
        return str(
            tokenizer.apply_chat_template(
                turns,
                tools=tools,
                chat_template=template,
                tokenize=False,
                add_generation_prompt=generation_prompt,
            )
        )

    try:
        with suppress(TypeError):  # DeepSeek's templates add the arguments to a string
            return text(arguments_as_text=False)
        return text(arguments_as_text=True)
    except (TemplateError, TypeError) as error:
        raise ValueError(f"the chat template refuses the messages: {error}") from error


@lru_cache(maxsize=4)
def _reasoning_fields(tokenizer: "PreTrainedTokenizerBase", template: str) -> list[str]:
    """The fields in which the template wants reasoning. It needs none if it reads the content."""
    fields = sorted({*_THOUGHT_FIELD.findall(template)})
    if not fields or "</think>" not in template:
        return fields
    question = {"role": "user", "content": "x"}
    reply = {"role": "assistant", "content": f"<think>\n{SENTINEL}\n</think>\n\nx"}
    apart = _rendered(tokenizer, [question, _with_fields(reply, fields)], False)
    is_needed = SENTINEL in apart and apart != _rendered(tokenizer, [question, reply], False)
    return fields if is_needed else []


def after_reply(tokenizer: "PreTrainedTokenizerBase", turns: list[Message]) -> str:
    """The text from the end of a reply's content, through `turns`, to the start of the next reply.
    A stand-in takes the place of the history, which some templates would rewrite."""
    before = [{"role": "user", "content": SENTINEL}, {"role": "assistant", "content": SENTINEL}]
    text = render(tokenizer, [*before, *turns], generation_prompt=True).split(SENTINEL, 2)[-1]
    parts = render(tokenizer, before, generation_prompt=False).split(SENTINEL)
    if len(parts) <= len(before):
        raise ValueError("the chat template drops the text of a turn")
    *_, asked, last = parts
    # gpt-oss ends a reply with <|return|>, which its template replaces once a turn follows.
    closing = first_mark(tokenizer, text)
    if closing and closing == first_mark(tokenizer, asked):
        return text.replace(closing, first_mark(tokenizer, last) or closing, 1)
    return text


def first_mark(tokenizer: "PreTrainedTokenizerBase", text: str) -> str:
    """The special token with which `text` begins. It is empty if there is none."""
    first = token_ids(tokenizer, text.lstrip()[:_LONGEST_MARK])[:1]
    return str(tokenizer.added_tokens_decoder.get(first[0], "")) if first else ""


def without_end(text: str, end: str) -> str:
    """The text of `after_reply`, without the token `end` that the model has written itself."""
    return text.lstrip().removeprefix(end) if end and text.lstrip().startswith(end) else text


def _with_fields(turn: Message, fields: list[str]) -> Message:
    """An assistant's turn with its reasoning in `fields`, for a template that has its own marks."""
    if turn["role"] != "assistant":
        return turn
    thoughts, answer = split_reasoning(turn["content"])
    return {**turn, "content": answer, **dict.fromkeys(fields if thoughts else (), thoughts)}


def split_reasoning(content: str) -> tuple[str, str]:
    """The reasoning with which `content` begins, without its tags, and the answer."""
    length = reasoning_length(content)
    if not REASONED.search(content[:length]):
        return "", content.removeprefix(FINAL_CHANNEL)
    thoughts = REASONED.sub("", re.sub(OPENS_REASONING, "", content[:length], count=1))
    return thoughts.removesuffix("<|end|><|start|>assistant").strip(), content[length:].lstrip("\n")


def token_ids(tokenizer: "PreTrainedTokenizerBase", text: str) -> list[int]:
    # Not verbose: the caller handles text that is too long.
    return list(tokenizer.encode(text, add_special_tokens=False, verbose=False))


def render_prompt(
    tokenizer: "PreTrainedTokenizerBase", messages: list[Message], answer_start: str = ""
) -> list[int]:
    """Token ids of the prompt for the assistant's next answer, and of `answer_start`.

    Training and sampling both use this, so prompts are the same, with all that the template adds,
    such as a default system prompt. Raises ValueError where the template refuses the messages.
    """
    text = render(tokenizer, messages, generation_prompt=True)
    # Separately, as in `encode_example`: no token spans the two.
    return token_ids(tokenizer, text) + token_ids(
        tokenizer, given_start(tokenizer, text, answer_start)
    )


def given_start(tokenizer: "PreTrainedTokenizerBase", prompt: str, start: str) -> str:
    """The given `start` of an answer, after what the template puts before every answer, such as
    empty reasoning or a channel."""
    if not start.strip() or OPENED.search(prompt) or re.match(rf"\s*(?:{OPENS_REASONING})", start):
        return continuation(prompt, start)
    turns = [{"role": "user", "content": "x"}, {"role": "assistant", "content": SENTINEL}]
    asked, whole = render(tokenizer, turns[:1], True), render(tokenizer, turns, False)
    lead = whole[len(asked) :].partition(SENTINEL)[0] if whole.startswith(asked) else ""
    return lead + start if lead.strip() else start


def begun_answer(
    tokenizer: "PreTrainedTokenizerBase", messages: list[Message], start: str
) -> list[int]:
    """As `render_prompt`, but `start` is in the template's form of an answer: EvalPlus asks so."""
    end = "-[[]]-"
    turns = [*messages, {"role": "assistant", "content": f"{start}{end}\n```\n"}]
    text, _, _ = render(tokenizer, turns, generation_prompt=False).partition(end)
    return token_ids(tokenizer, text)


def opened_reasoning(tokenizer: "PreTrainedTokenizerBase") -> str:
    """The tag with which the template opens the model's reasoning; empty where it does not."""
    prompt = render(tokenizer, [{"role": "user", "content": "x"}], generation_prompt=True)
    opened = OPENED.search(prompt)
    return opened[1] if opened else ""


def whole_line(tokenizer: "PreTrainedTokenizerBase", code: str) -> str:
    """`code`, with a line end where the tokenizer has one token for that and the text before:
    models rarely continue well from the middle of a token."""
    continued = token_ids(tokenizer, f"{code}\n    x")
    for start in (code, f"{code}\n"):
        ids = token_ids(tokenizer, start)
        if continued[: len(ids)] == ids:
            return start
    return code


def continuation(prompt: str, answer: str) -> str:
    """`answer` as the continuation of `prompt`. If that opens the model's reasoning, the answer
    does not open it again, and one without reasoning closes it first."""
    opened = OPENED.search(prompt)
    if opened is None or not answer.strip():
        return answer
    if answer.lstrip().startswith(opened[1]):
        return answer.lstrip().removeprefix(opened[1]).removeprefix("\n")
    return answer if REASONED.search(answer) else f"\n{closing_tag(opened[1])}\n\n{answer}"


def thoughts_in(answer: str, opened: str = "") -> str:
    """The reasoning with which `answer` begins, with its tags; `opened` is the one in the prompt
    that opens it."""
    return answer[: max(0, reasoning_length(opened + answer) - len(opened))]


def encode_prefix(tokenizer: "PreTrainedTokenizerBase", prefix: str) -> list[int]:
    """Token ids of text that a model continues without a chat template, with the special tokens
    that its tokenizer adds at the beginning."""
    return list(tokenizer.encode(prefix, verbose=False))


def end_of_turn_ids(tokenizer: "PreTrainedTokenizerBase") -> list[int]:
    """The token ids that end an answer: the template's end of turn first, then the eos token, then
    the others at which the model stops by its configuration.

    They often differ in base models. A template may end no turn, as GLM's: the model then ends its
    answer with the mark of the user's turn. Raises ValueError if there is no such token.
    """
    turns = [{"role": "user", "content": "x"}, {"role": "assistant", "content": SENTINEL}]
    stops = getattr(tokenizer, "model_stop_ids", [])

    def following(turns: list[Message]) -> list[int]:
        after = render(tokenizer, turns, generation_prompt=False).rpartition(SENTINEL)[2]
        return token_ids(tokenizer, after.lstrip())[:1]

    first = following(turns) or [each for each in following([*turns, turns[0]]) if each in stops]
    special = tokenizer.added_tokens_decoder
    ends = [*(each for each in first if each in special), tokenizer.eos_token_id]
    ends += [each for each in stops if each in special]
    ids = [each for each in dict.fromkeys(ends) if each is not None]
    if not ids:
        raise ValueError("the tokenizer has no end-of-turn token and no eos token")
    return ids


def trained_end_id(tokenizer: "PreTrainedTokenizerBase", folder: Path | None = None) -> int:
    """The token that the model is trained to end an answer with. `folder` has its configuration, if
    the tokenizer is not from `load_tokenizer`.

    It is the template's end of turn if the model stops at that by its own configuration, and the
    eos token otherwise. A base model may come with a template whose tokens it was never trained on,
    and LoRA, which leaves the output layer frozen, cannot teach it to write those.
    """
    end_of_turn, *eos = end_of_turn_ids(tokenizer)
    stops = stop_ids_in(folder) if folder else getattr(tokenizer, "model_stop_ids", [end_of_turn])
    return end_of_turn if end_of_turn in (tokenizer.eos_token_id, *stops) or not eos else eos[0]
