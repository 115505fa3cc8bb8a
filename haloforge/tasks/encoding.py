"""Encodes a conversation as the tokens and the mask of a training example."""

from functools import lru_cache
from typing import TYPE_CHECKING

from haloforge.model.tokenizer import ensure_template
from haloforge.schema import Message
from haloforge.tasks.chat import (
    OPEN_REASONING_AT_END,
    Encoded,
    end_of_turn_ids,
    given_start,
    thoughts_in,
    token_ids,
    trained_end_id,
)
from haloforge.tasks.replies import Replies, Reply
from haloforge.tasks.tool_replies import ToolReplies, require_tools
from haloforge.tasks.tools import CALLS, TOOL, calls_of, has_tools, uses_tools

if TYPE_CHECKING:
    from transformers import PreTrainedTokenizerBase


def encode_example(
    tokenizer: "PreTrainedTokenizerBase",
    messages: list[Message],
    max_length: int,
    answer_start: str = "",
    last_only: bool = False,
    thoughts: bool = True,
    end_id: int | None = None,
) -> Encoded | None:
    """Tokenizes a conversation that ends with an assistant's turn, and marks the tokens to train
    on. The result is cut at `max_length` tokens.

    Training covers each of the assistant's replies and one end-of-turn token after it, or only the
    last reply if `last_only` is true. The text around the replies follows the chat template. The
    last reply ends with the token `end_id`, by default one at which the model is configured to
    stop. If the template's end-of-turn token differs from `end_id`, it is masked. These parts are
    masked too:

    - `answer_start`, a beginning of the last reply that the model was given.
    - Reasoning, unless `thoughts` is true.
    - Replies that the data excludes from training with a `weight` of 0.
    - A reply that the template rewrites once another turn follows (it may drop the reasoning), and
      all replies before it. The model never writes the rewritten text. In a trajectory, earlier
      replies instead stay as they were written, because the agent saw them that way.

    Returns None if the last reply is empty or no token is left to train on. Raises ValueError if
    the last turn is not an assistant's.
    """
    if not messages or messages[-1]["role"] != "assistant":
        raise ValueError("expected the last message to have role 'assistant'")
    # A conversation that calls or only defines tools needs a chat template that can render them.
    if uses_tools(messages) or has_tools(messages):
        require_tools(tokenizer, messages)
    if not messages[-1]["content"] and CALLS not in messages[-1]:
        return None
    # The template's end-of-turn token comes first, followed by the model's other stop tokens.
    end_of_turn, *other_ends = end_of_turn_ids(tokenizer)
    end_id = trained_end_id(tokenizer) if end_id is None else end_id
    splitter = ToolReplies if any(CALLS in turn for turn in messages) else Replies
    has_whole_history = _needs_whole_history(tokenizer, messages, splitter)
    last = len(messages) - 1
    ids: list[int] = []
    trained: list[bool] = []
    first = last if last_only else 0
    # A reply has three parts: the text since the previous reply (`given`), the text that the model
    # writes (`text`), and the token that ends it (`end`). `position` is its index in `messages`.
    for reply in splitter(tokenizer, messages, has_whole_history).since(first):
        is_last = reply.position == last
        masked_start = given_start(tokenizer, reply.given, answer_start) if is_last else ""
        if not reply.text.startswith(masked_start):
            masked_start = ""
        if not thoughts and not masked_start:
            masked_start = _leading_reasoning(reply)
        # The given text and the model's text are tokenized separately, as in sampling, so that no
        # token spans both.
        masked_ids = token_ids(tokenizer, reply.given) + token_ids(tokenizer, masked_start)
        answer_ids = token_ids(tokenizer, reply.text.removeprefix(masked_start))
        ending_ids = list(tokenizer.convert_tokens_to_ids([reply.end])) if reply.end else []
        if is_last:
            if not answer_ids:
                return None
            if ending_ids == [end_of_turn]:
                ending_ids = [end_id]
        has_loss = bool(answer_ids) and messages[reply.position].get("weight") != "0"
        ids += [*masked_ids, *answer_ids, *ending_ids]
        trained += [False] * len(masked_ids) + [has_loss] * len(answer_ids)
        # An ending has a loss only if the model stops at it. The template's end-of-turn token is
        # therefore masked unless it is `end_id`.
        trained += [has_loss and each in (end_id, *other_ends) for each in ending_ids]
        if len(ids) >= max_length:
            break
    if not any(trained[:max_length]):
        return None
    return Encoded(ids[:max_length], trained[:max_length])


def _leading_reasoning(reply: Reply) -> str:
    """Returns the reasoning with which a reply begins. Its opening tag, such as `<think>`, may be
    at the end of the text that the model was given."""
    opening_tag = OPEN_REASONING_AT_END.search(reply.given)
    return thoughts_in(reply.text, opening_tag[1] if opening_tag else "")


def _needs_whole_history(
    tokenizer: "PreTrainedTokenizerBase", messages: list[Message], splitter: type
) -> bool:
    """Returns whether each reply must be rendered after all earlier turns, because the template
    numbers its turns. Otherwise a shortened history is used, which is faster."""
    has_several_replies = sum(turn["role"] == "assistant" for turn in messages) > 1
    return has_several_replies and counts_turns(tokenizer, ensure_template(tokenizer), splitter)


@lru_cache(maxsize=4)
def counts_turns(tokenizer: "PreTrainedTokenizerBase", template: str, kind: type[Replies]) -> bool:
    """Returns whether the template's text for a turn depends on the number of earlier turns, for
    example because it numbers the tool calls.

    It renders a probe conversation with a shortened history and with the whole history, and
    compares the results. `template` only serves as a part of the cache's key.
    """
    turns: list[Message] = []
    for number in range(3):
        turns.append({"role": "user", "content": "x"})
        if kind is ToolReplies:
            call_id = f"call{number:05}"
            call = calls_of({"name": "x", "arguments": {"x": 1}, "id": call_id})
            turns.append({"role": "assistant", "content": ""} | call)
            turns.append({"role": TOOL, "content": "x", "name": "x", "tool_call_id": call_id})
        turns.append({"role": "assistant", "content": "x"})
    try:
        with_short_history = [*kind(tokenizer, turns).since(0)]
        with_whole_history = [*kind(tokenizer, turns, has_whole_history=True).since(0)]
        return with_short_history != with_whole_history
    except ValueError:
        return True
