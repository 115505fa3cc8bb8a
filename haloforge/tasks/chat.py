"""Converts between conversations, text and tokens: parses ChatML, renders prompts with a chat
template, and finds the tokens that end a turn.

Chat templates differ widely. Several functions therefore render a small probe conversation that
contains SENTINEL, and read from the result what the template puts around a turn.

A reply is one of the assistant's turns. It may begin with reasoning (also called thoughts) between
tags such as `<think>` and `</think>`, and the answer is the text after that. Some templates write
the opening tag themselves, at the end of the prompt.
"""

import re
from contextlib import suppress
from functools import lru_cache
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

from haloforge.model.tokenizer import (
    ensure_template,
    load_tokenizer,
    stop_ids_in,
    with_tool_calls,
)
from haloforge.schema import Message
from haloforge.tasks.tools import for_template, has_tools
from haloforge.verify.extraction.blocks import (
    FINAL_CHANNEL,
    OPENS_REASONING,
    REASONING_END_TAG,
    closing_tag,
    reasoning_length,
)

if TYPE_CHECKING:
    from transformers import PreTrainedTokenizerBase

ROLES = ("system", "user", "assistant")
MARKS = ("<|im_start|>", "<|im_end|>")
"""ChatML's special tokens, which no turn's text may contain."""

_TURN = re.compile(r"\s*<\|im_start\|>([^\n]*)\n(.*?)<\|im_end\|>\s*", re.DOTALL)
"""Matches one ChatML turn. The groups are its role and its content."""
OPEN_REASONING_AT_END = re.compile(rf"({OPENS_REASONING})\s*\Z")
"""Matches a tag at the end of a prompt that opens the model's reasoning, such as `<think>`."""
SENTINEL = "haloforgesentinel"
"""A placeholder for the text of a turn, which is easy to find in a rendered conversation."""
_MAX_SPECIAL_TOKEN_LENGTH = 100
"""No special token is assumed to have more than this many characters."""
_THOUGHT_FIELD = re.compile(r"""(?:\.|\[['"]|get\(['"])(thinking|reasoning_content|reasoning)\b""")
"""Matches the name of the message field from which a chat template reads the reasoning."""


class Encoded(NamedTuple):
    """One training example: its token ids, and a mask that is true for the tokens that are trained
    on."""

    input_ids: list[int]
    trained: list[bool]


def parse_chatml(text: str) -> list[Message]:
    """Parses ChatML text into turns, and leaves their content unchanged. A turn consists of
    `<|im_start|>`, the role, a line end, the content and `<|im_end|>`.

    Raises ValueError, with the position of the fault, if the text is not valid ChatML.
    """
    messages: list[Message] = []
    position = 0
    while position < len(text):
        turn = _TURN.match(text, position)
        if turn is None:
            raise ValueError(
                "expected a conversation in ChatML format (turns from <|im_start|> to "
                f"<|im_end|>), found {text[position : position + 40]!r} at character {position}"
            )
        role = turn.group(1).strip()
        content = turn.group(2)
        if role not in ROLES:
            raise ValueError(
                f"turn {len(messages) + 1}: role {role!r} is not one of {', '.join(ROLES)}"
            )
        if "<|im_start|>" in content:
            raise ValueError(f"turn {len(messages) + 1}: '<|im_end|>' is missing")
        messages.append({"role": role, "content": content})
        position = turn.end()
    if not messages:
        raise ValueError("it is empty; expected a conversation in ChatML format")
    return messages


# Only one tokenizer is cached, because a later run may have another model in the same folder.
@lru_cache(maxsize=1)
def tokenizer_in(folder: str, template: str | None = None) -> Any:
    """Loads the tokenizer in a model's folder, optionally with another chat `template`. The most
    recent result is cached."""
    return load_tokenizer(folder, template)


def render(
    tokenizer: "PreTrainedTokenizerBase", messages: list[Message], generation_prompt: bool
) -> str:
    """Returns `messages` as text in the tokenizer's chat template. Raises ValueError if the
    template refuses them."""
    template = ensure_template(tokenizer)
    if any(turn["role"] == "assistant" for turn in messages):
        fields = _reasoning_fields(tokenizer, template)
        if fields:
            messages = [_with_reasoning_in_fields(turn, fields) for turn in messages]
    return _apply_template(tokenizer, messages, generation_prompt)


def _apply_template(
    tokenizer: "PreTrainedTokenizerBase", messages: list[Message], generation_prompt: bool
) -> str:
    """Applies the chat template to `messages`, without moving their reasoning to other fields."""
    # jinja2 is installed with transformers.
    from jinja2.exceptions import TemplateError

    # A template that cannot render tool calls is extended with haloforge's format for them.
    template = with_tool_calls(ensure_template(tokenizer)) if has_tools(messages) else None

    def rendered(arguments_as_text: bool) -> str:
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
        # DeepSeek's templates concatenate a call's arguments with a string. That raises TypeError,
        # so the arguments are then passed as JSON text.
        with suppress(TypeError):
            return rendered(arguments_as_text=False)
        return rendered(arguments_as_text=True)
    except (TemplateError, TypeError) as error:
        raise ValueError(f"the chat template refuses the messages: {error}") from error


@lru_cache(maxsize=4)
def _reasoning_fields(tokenizer: "PreTrainedTokenizerBase", template: str) -> list[str]:
    """Returns the message fields in which the template expects reasoning. The list is empty if the
    template finds the reasoning in a message's content."""
    fields = sorted({*_THOUGHT_FIELD.findall(template)})
    if not fields or "</think>" not in template:
        return fields
    # The template may handle `<think>` tags in the content itself. A probe shows whether moving the
    # reasoning to the fields changes the result.
    question = {"role": "user", "content": "x"}
    reply = {"role": "assistant", "content": f"<think>\n{SENTINEL}\n</think>\n\nx"}
    reply_with_fields = _with_reasoning_in_fields(reply, fields)
    from_fields = _apply_template(tokenizer, [question, reply_with_fields], generation_prompt=False)
    if SENTINEL not in from_fields:
        return []
    from_content = _apply_template(tokenizer, [question, reply], generation_prompt=False)
    return fields if from_fields != from_content else []


def after_reply(tokenizer: "PreTrainedTokenizerBase", turns: list[Message]) -> str:
    """Returns the text that the template writes from the end of a reply's content, through `turns`,
    to the start of the next reply. A placeholder conversation replaces the real history, because
    some templates would rewrite the history."""
    probe = [{"role": "user", "content": SENTINEL}, {"role": "assistant", "content": SENTINEL}]
    continued = render(tokenizer, [*probe, *turns], generation_prompt=True)
    text = continued.split(SENTINEL, len(probe))[-1]  # This is what follows the probe's reply.
    probe_parts = render(tokenizer, probe, generation_prompt=False).split(SENTINEL)
    if len(probe_parts) <= len(probe):  # Each turn's SENTINEL must have caused a split.
        raise ValueError("the chat template omits the content of a user or assistant message")
    *_, after_question, after_last_reply = probe_parts
    # gpt-oss ends a reply with <|return|>. Once another turn follows, its template writes the token
    # that ends a question instead. Put back the token that the model really wrote.
    rendered_end = first_mark(tokenizer, text)
    ends_like_question = rendered_end and rendered_end == first_mark(tokenizer, after_question)
    if ends_like_question:
        generated_end = first_mark(tokenizer, after_last_reply) or rendered_end
        return text.replace(rendered_end, generated_end, 1)
    return text


def first_mark(tokenizer: "PreTrainedTokenizerBase", text: str) -> str:
    """Returns the special token with which `text` begins, or an empty string if there is none."""
    first = token_ids(tokenizer, text.lstrip()[:_MAX_SPECIAL_TOKEN_LENGTH])[:1]
    return str(tokenizer.added_tokens_decoder.get(first[0], "")) if first else ""


def without_end(text: str, end: str) -> str:
    """Removes the end-of-turn token `end` from the start of `text`, the template's text after a
    reply. The model has already generated that token."""
    return text.lstrip().removeprefix(end) if end and text.lstrip().startswith(end) else text


def _with_reasoning_in_fields(turn: Message, fields: list[str]) -> Message:
    """Moves the reasoning of an assistant's turn from its content into `fields`, for a template
    that writes the reasoning tags itself."""
    if turn["role"] != "assistant":
        return turn
    thoughts, answer = split_reasoning(turn["content"])
    reasoning_fields = dict.fromkeys(fields, thoughts) if thoughts else {}
    return {**turn, "content": answer, **reasoning_fields}


def split_reasoning(content: str) -> tuple[str, str]:
    """Splits `content` into its leading reasoning, without the tags, and the answer that
    follows."""
    length = reasoning_length(content)
    if not REASONING_END_TAG.search(content[:length]):
        # There is no finished reasoning. FINAL_CHANNEL is the tag before an answer of gpt-oss.
        return "", content.removeprefix(FINAL_CHANNEL)
    thoughts = REASONING_END_TAG.sub("", re.sub(OPENS_REASONING, "", content[:length], count=1))
    # gpt-oss writes its reasoning as a separate message, and these tokens start the next one.
    return thoughts.removesuffix("<|end|><|start|>assistant").strip(), content[length:].lstrip("\n")


def token_ids(tokenizer: "PreTrainedTokenizerBase", text: str) -> list[int]:
    # The tokenizer's warning about long texts is turned off, because the caller handles them.
    return list(tokenizer.encode(text, add_special_tokens=False, verbose=False))


def render_prompt(
    tokenizer: "PreTrainedTokenizerBase", messages: list[Message], answer_start: str = ""
) -> list[int]:
    """Returns the token ids of the prompt for the assistant's next turn, followed by the token ids
    of `answer_start`.

    Training and sampling both use this function, so their prompts are identical, including anything
    that the template adds, such as a default system prompt. Raises ValueError if the template
    refuses the messages.
    """
    text = render(tokenizer, messages, generation_prompt=True)
    # The prompt and the start of the completion are tokenized separately, as in `encode_example`,
    # so that no token spans both.
    prompt_ids = token_ids(tokenizer, text)
    return prompt_ids + token_ids(tokenizer, given_start(tokenizer, text, answer_start))


def given_start(tokenizer: "PreTrainedTokenizerBase", prompt: str, start: str) -> str:
    """Returns `start`, the given beginning of a completion, preceded by whatever the template puts
    before every answer, such as empty reasoning or a channel tag."""
    if not start.strip():
        return start
    prompt_opens_reasoning = OPEN_REASONING_AT_END.search(prompt)
    start_opens_reasoning = re.match(rf"\s*(?:{OPENS_REASONING})", start)
    if prompt_opens_reasoning or start_opens_reasoning:
        return continuation(prompt, start)
    before_answer = _text_before_answers(tokenizer)
    return before_answer + start if before_answer.strip() else start


def _text_before_answers(tokenizer: "PreTrainedTokenizerBase") -> str:
    """Returns the text that the template puts between the end of a prompt and an answer."""
    question = {"role": "user", "content": "x"}
    reply = {"role": "assistant", "content": SENTINEL}
    prompt = render(tokenizer, [question], generation_prompt=True)
    answered = render(tokenizer, [question, reply], generation_prompt=False)
    if not answered.startswith(prompt):
        return ""
    return answered.removeprefix(prompt).partition(SENTINEL)[0]


def begun_answer(
    tokenizer: "PreTrainedTokenizerBase", messages: list[Message], start: str
) -> list[int]:
    """Returns the token ids of a prompt that ends with `start`, as EvalPlus builds it. Unlike in
    `render_prompt`, the template renders `start` as part of an assistant's turn."""
    # The rendered text is cut at this marker, so that the assistant's turn stays open.
    cut_marker = "-[[]]-"
    turns = [*messages, {"role": "assistant", "content": f"{start}{cut_marker}\n```\n"}]
    text, _, _ = render(tokenizer, turns, generation_prompt=False).partition(cut_marker)
    return token_ids(tokenizer, text)


def opened_reasoning(tokenizer: "PreTrainedTokenizerBase") -> str:
    """Returns the tag with which the template opens the model's reasoning at the end of a prompt,
    or an empty string if it opens none."""
    prompt = render(tokenizer, [{"role": "user", "content": "x"}], generation_prompt=True)
    opened = OPEN_REASONING_AT_END.search(prompt)
    return opened[1] if opened else ""


def whole_line(tokenizer: "PreTrainedTokenizerBase", code: str) -> str:
    """Returns `code`, with a line end appended if the tokenizer would merge that line end with the
    text before it into one token. Models rarely continue well from the middle of a token."""
    continued = token_ids(tokenizer, f"{code}\n    x")
    for start in (code, f"{code}\n"):
        ids = token_ids(tokenizer, start)
        if continued[: len(ids)] == ids:
            return start
    return code


def continuation(prompt: str, answer: str) -> str:
    """Returns `answer` in the form in which it continues `prompt`.

    If the prompt ends with a tag that opens the model's reasoning, the answer does not repeat the
    tag. An answer without reasoning then begins with the closing tag.
    """
    opened = OPEN_REASONING_AT_END.search(prompt)
    if opened is None or not answer.strip():
        return answer
    if answer.lstrip().startswith(opened[1]):
        return answer.lstrip().removeprefix(opened[1]).removeprefix("\n")
    return answer if REASONING_END_TAG.search(answer) else f"\n{closing_tag(opened[1])}\n\n{answer}"


def thoughts_in(answer: str, opened: str = "") -> str:
    """Returns the reasoning with which `answer` begins, including its tags. `opened` is the opening
    tag, if the prompt already contains it."""
    return answer[: max(0, reasoning_length(opened + answer) - len(opened))]


def encode_prefix(tokenizer: "PreTrainedTokenizerBase", prefix: str) -> list[int]:
    """Returns the token ids of text that a model continues without a chat template. They include
    the special tokens that the tokenizer adds at the beginning."""
    return list(tokenizer.encode(prefix, verbose=False))


def end_of_turn_ids(tokenizer: "PreTrainedTokenizerBase") -> list[int]:
    """Returns the ids of the tokens that end a completion.

    The template's end-of-turn token comes first, then the eos token, and then the other stop tokens
    in the model's configuration. In base models, the first two often differ. Some templates, such
    as GLM's, have no end-of-turn token: the model then ends its completion with the token that
    starts a user's turn. Raises ValueError if there is no token that ends a completion.
    """
    question = {"role": "user", "content": "x"}
    reply = {"role": "assistant", "content": SENTINEL}
    # haloforge's `load_tokenizer` stores the model's configured stop tokens in `model_stop_ids`.
    stop_ids = getattr(tokenizer, "model_stop_ids", [])
    template_end = _token_after_sentinel(tokenizer, [question, reply])
    if template_end is None:
        start_of_question = _token_after_sentinel(tokenizer, [question, reply, question])
        if start_of_question in stop_ids:
            template_end = start_of_question
    special_ids = tokenizer.added_tokens_decoder
    candidates = [
        template_end if template_end in special_ids else None,
        tokenizer.eos_token_id,
        *(token for token in stop_ids if token in special_ids),
    ]
    ids = [token for token in dict.fromkeys(candidates) if token is not None]
    if not ids:
        raise ValueError(
            "the tokenizer has no end-of-turn token and no eos token, so a completion could not "
            "end; set eos_token in the model's tokenizer_config.json"
        )
    return ids


def _token_after_sentinel(tokenizer: "PreTrainedTokenizerBase", turns: list[Message]) -> int | None:
    """Renders `turns`, and returns the first token after SENTINEL, or None if nothing follows."""
    after = render(tokenizer, turns, generation_prompt=False).rpartition(SENTINEL)[2]
    ids = token_ids(tokenizer, after.lstrip())
    return ids[0] if ids else None


def trained_end_id(tokenizer: "PreTrainedTokenizerBase", folder: Path | None = None) -> int:
    """Returns the token with which the model is trained to end a completion.

    This is the template's end-of-turn token if the model's configuration stops at it, and the eos
    token otherwise. A base model may come with a template whose tokens it was never trained on.
    LoRA leaves the output layer frozen, so it cannot teach the model to write those tokens.

    `folder` holds the model's configuration. It is needed only if the tokenizer does not come from
    `load_tokenizer`.
    """
    end_of_turn, *other_ends = end_of_turn_ids(tokenizer)
    stops = stop_ids_in(folder) if folder else getattr(tokenizer, "model_stop_ids", [end_of_turn])
    if end_of_turn in (tokenizer.eos_token_id, *stops) or not other_ends:
        return end_of_turn
    return other_ends[0]
