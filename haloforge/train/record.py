"""The record that training takes, and how a conversation or a sample becomes one."""

import math
from bisect import bisect_left
from collections.abc import Sequence
from itertools import compress
from typing import TYPE_CHECKING, Any, NamedTuple

from haloforge.tasks import chat

if TYPE_CHECKING:
    from transformers import PreTrainedTokenizerBase


class Record(NamedTuple):
    """The `tokens` that the model saw and wrote; those whose `mask` is True have a loss.

    `logprobs` are the sampler's, one for each token with a loss, and NaN if it is not known.
    `weight` multiplies the loss: it is the advantage. Records with the same `batch` make one step.
    """

    tokens: list[int]
    mask: list[bool]
    logprobs: list[float] | None = None
    weight: float = 1.0
    batch: int | None = None

    def within(self, max_length: int) -> "Record | None":
        """The record cut to this length, or None if no token with a loss is left. Raises ValueError
        if its fields are not aligned."""
        if len(self.mask) != len(self.tokens) or any(self.mask[:1]):
            raise ValueError("expected a mask as long as the tokens, which is False for the first")
        if self.logprobs is not None and len(self.logprobs) != sum(self.mask):
            raise ValueError("expected one log-probability for each token whose mask is True")
        mask = [bool(each) for each in self.mask[:max_length]]
        logprobs = self.logprobs and self.logprobs[: sum(mask)]
        cut = self._replace(tokens=self.tokens[:max_length], mask=mask, logprobs=logprobs)
        return cut if any(mask) else None


def record_of(
    tokenizer: "PreTrainedTokenizerBase",
    row: dict[str, Any],
    max_length: int,
    thoughts: bool = True,
    end_id: int | None = None,
) -> Record | None:
    """The record of a sample with `token_ids` (see `encode_sample`) or of a conversation (see
    `encode_example`), or None if nothing of it is trained on. Raises ValueError or KeyError for an
    invalid row."""
    logprobs: list[float] = []
    if "token_ids" in row:
        learned = learned_tokens(tokenizer, row, thoughts)
        encoded = encode_sample(tokenizer, row, max_length, learned, end_id)
        logprobs = [*compress(row.get("logprobs") or [], learned)]
    else:
        how = row.get("answer_start", ""), row.get("last_only", False), thoughts
        encoded = chat.encode_example(tokenizer, row["messages"], max_length, *how, end_id=end_id)
    if encoded is None:
        return None
    # An end of turn that was added has no log-probability.
    known = [*logprobs, math.nan][: sum(encoded.trained)] if logprobs else None
    return Record(
        encoded.input_ids, encoded.trained, known, row.get("weight", 1.0), row.get("batch")
    )


def encode_sample(
    tokenizer: "PreTrainedTokenizerBase",
    row: dict[str, Any],
    max_length: int,
    learned: Sequence[bool],
    end_id: int | None = None,
) -> chat.Encoded | None:
    """The prompt and the `token_ids`, of which those that are `learned` are trained on. The prompt
    is `prompt_ids`; for samples that were stored without those it is rendered again, from `prefix`,
    or from `messages` and `answer_start`.

    Without `logprobs`, and with `end_of_turn`, the end of turn is trained on too, also where a stop
    string left it out. None where nothing is trained on: for an empty answer, or a prompt that
    fills `max_length`.
    """
    if row.get("prompt_ids"):
        prompt = row["prompt_ids"]
    elif row["prefix"] is None:
        prompt = chat.render_prompt(tokenizer, row["messages"], row["answer_start"])
    else:
        prompt = chat.encode_prefix(tokenizer, row["prefix"])
    answer, ends = row["token_ids"], chat.end_of_turn_ids(tokenizer)
    if not answer or len(prompt) >= max_length:
        return None
    whole = row.get("end_of_turn") or not row.get("logprobs")
    if whole and answer[-1] not in ends:
        answer, learned = [*answer, ends[0] if end_id is None else end_id], [*learned, True]
    trained = ([False] * len(prompt) + [*learned])[:max_length]
    return chat.Encoded((prompt + answer)[:max_length], trained) if any(trained) else None


def learned_tokens(
    tokenizer: "PreTrainedTokenizerBase", row: dict[str, Any], thoughts: bool
) -> list[bool]:
    """Which of the `token_ids` are trained on: without `end_of_turn` not those that the policy did
    not draw, whose log-probability is NaN, and only with `thoughts` those of its reasoning."""
    ids, logprobs = row["token_ids"], row.get("logprobs") or []
    if row.get("end_of_turn"):
        logprobs = []
    learned = [not math.isnan(each) for each in logprobs] or [True] * len(ids)
    if thoughts or row["prefix"] is not None or row["answer_start"].strip():
        return learned
    reasoning = chat.thoughts_in(tokenizer.decode(ids), chat.opened_reasoning(tokenizer))
    first = bisect_left(
        range(len(ids)), len(reasoning), key=lambda number: len(tokenizer.decode(ids[:number]))
    )
    return [False] * first + learned[first:]
