"""The kinds of row that training accepts, and how each becomes a `TokenRecord`.

A `SampledRow` holds the tokens that an inference engine generated. It may be an
episode, in which the model's replies alternate with observations (the outputs of
tools).
"""

import math
from bisect import bisect_left
from collections.abc import Sequence
from dataclasses import dataclass, field
from itertools import compress, groupby
from typing import TYPE_CHECKING, Any, NamedTuple

from haloforge.schema import Message
from haloforge.tasks import chat
from haloforge.tasks.encoding import encode_example

if TYPE_CHECKING:
    from transformers import PreTrainedTokenizerBase


class TokenRecord(NamedTuple):
    """A training row as tokens. The other kinds of row are converted to this form."""

    tokens: list[int]
    """The ids of all tokens that the model saw and wrote."""
    mask: list[bool]
    """Whether each token has a loss."""
    logprobs: list[float] | None = None
    """The sampler's log-probability of each token that has a loss, or NaN if it is unknown."""
    weight: float = 1.0
    """The factor on the row's loss, which is the sample's advantage."""
    batch: int | None = None
    """The row's batch number. Rows with the same number make one step."""
    num_stale: int = 0
    """The number of leading tokens with a loss that earlier policies sampled. A completion has such
    tokens if the weights were updated while it was being generated."""

    def within(self, max_length: int) -> "TokenRecord | None":
        """Returns the record truncated to `max_length`, or None if no token with a loss is left.
        Raises ValueError if the tokens, mask and log-probabilities are not aligned."""
        if len(self.mask) != len(self.tokens):
            raise ValueError(
                f"expected a mask as long as the tokens ({len(self.tokens)}), but its length is "
                f"{len(self.mask)}"
            )
        if any(self.mask[:1]):
            raise ValueError(
                "expected a mask that is False for the first token, because no token precedes it "
                "to predict it from; give the row a prompt of at least one token"
            )
        if self.logprobs is not None and len(self.logprobs) != sum(self.mask):
            raise ValueError("expected one log-probability for each token whose mask is True")
        mask = [bool(each) for each in self.mask[:max_length]]
        logprobs = None if self.logprobs is None else self.logprobs[: sum(mask)]
        cut = self._replace(tokens=self.tokens[:max_length], mask=mask, logprobs=logprobs)
        return cut if any(mask) else None

    def record(self, encoding: "Encoding") -> "TokenRecord | None":
        """Returns this row truncated to the maximum length, or None if no token has a loss. Every
        kind of row has this method, so that callers can convert them all alike."""
        return self.within(encoding.max_length)


@dataclass(frozen=True)
class Encoding:
    """The settings with which rows are converted to token records."""

    tokenizer: "PreTrainedTokenizerBase"
    max_length: int
    thoughts: bool = True
    """Whether the reasoning in completions is trained on."""
    end_id: int | None = None
    """The token that ends a completion. The default is the chat template's end-of-turn token."""


@dataclass(frozen=True)
class ConversationRow:
    """A training row as a conversation. The assistant's turns are trained on."""

    messages: list[Message]
    answer_start: str = ""
    """The beginning of the last assistant turn that was part of the prompt. It has no loss."""
    last_only: bool = False
    """Whether only the last assistant turn is trained on."""
    weight: float = 1.0
    """The factor on the row's loss."""
    batch: int | None = None
    """The row's batch number. Rows with the same number make one step."""

    def record(self, encoding: Encoding) -> TokenRecord | None:
        """Returns the row as tokens, or None if no token has a loss. Raises ValueError or KeyError
        for invalid turns."""
        encoded = encode_example(
            encoding.tokenizer,
            self.messages,
            encoding.max_length,
            answer_start=self.answer_start,
            last_only=self.last_only,
            thoughts=encoding.thoughts,
            end_id=encoding.end_id,
        )
        if encoded is None:
            return None
        return TokenRecord(encoded.input_ids, encoded.trained, weight=self.weight, batch=self.batch)


@dataclass(frozen=True)
class SampledRow:
    """A training row with the exact tokens that a policy sampled."""

    token_ids: list[int]
    """The tokens of the completion."""
    prompt_ids: list[int] | None = None
    """The tokens of the prompt. If they were not stored, the prompt is rendered again from
    `prefix`, or from `messages` and `answer_start`."""
    logprobs: list[float] | None = None
    """The engine's log-probability of each completion token. A forced token, which was inserted
    instead of sampled, has NaN."""
    messages: list[Message] = field(default_factory=list)
    prefix: str | None = None
    """The prompt as plain text, if it does not use the chat template."""
    answer_start: str = ""
    """The beginning of the assistant's turn that was part of the prompt."""
    end_of_turn: bool = False
    """Whether to train on forced tokens, and on the end-of-turn token even if a stop string left it
    out. A row without `logprobs` is always trained in this way. Objectives with a probability ratio
    turn this off, because these tokens have no sampled probability."""
    weight: float = 1.0
    """The factor on the row's loss, which is the sample's advantage."""
    batch: int | None = None
    """The row's batch number. Rows with the same number make one step."""
    sampled: list[bool] | None = None
    """For an episode, whether each token was sampled by the model or belongs to an observation."""
    num_stale: int = 0
    """The number of leading `token_ids` that earlier policies sampled."""

    def record(self, encoding: Encoding) -> TokenRecord | None:
        """Returns the prompt and the completion as one record, or None if no token has a loss."""
        mask = self.loss_mask(encoding.tokenizer, encoding.thoughts)
        encoded = self.encoded(encoding, mask)
        if encoded is None:
            return None
        logprobs = [*compress(self.logprobs or [], mask)]  # Only tokens with a loss keep theirs.
        aligned_logprobs = None
        if logprobs:
            # `encoded` may have appended an end-of-turn token, which gets NaN, or cut tokens off.
            num_trained = sum(encoded.trained)
            aligned_logprobs = [*logprobs, math.nan][:num_trained]
        return TokenRecord(
            encoded.input_ids,
            encoded.trained,
            logprobs=aligned_logprobs,
            weight=self.weight,
            batch=self.batch,
            num_stale=sum(mask[: self.num_stale]),
        )

    def loss_mask(self, tokenizer: "PreTrainedTokenizerBase", thoughts: bool) -> list[bool]:
        """Returns whether each of the `token_ids` has a loss. Forced tokens, whose log-probability
        is NaN, have no loss unless `end_of_turn` is set."""
        if self.sampled is not None:
            return self._episode_mask(tokenizer, thoughts)
        ids = self.token_ids
        if self.logprobs and not self.end_of_turn:
            mask = [not math.isnan(logprob) for logprob in self.logprobs]
        else:
            mask = [True] * len(ids)
        # Reasoning is masked only if it is not trained on, and if the completion can begin with it.
        # It cannot if it continues plain text (`prefix`) or an answer that the prompt has begun.
        if thoughts or self.prefix is not None or self.answer_start.strip():
            return mask
        # This is the text of the leading reasoning. The chat template may supply its opening tag.
        reasoning = chat.thoughts_in(tokenizer.decode(ids), chat.opened_reasoning(tokenizer))
        # Find the fewest leading tokens whose text covers the reasoning.
        num_reasoning_tokens = bisect_left(
            range(len(ids)), len(reasoning), key=lambda number: len(tokenizer.decode(ids[:number]))
        )
        return [False] * num_reasoning_tokens + mask[num_reasoning_tokens:]

    def _episode_mask(self, tokenizer: "PreTrainedTokenizerBase", thoughts: bool) -> list[bool]:
        """Masks each reply of an episode like a single completion. Observations have no loss."""
        mask: list[bool] = []
        # Each run of equal values in `sampled` is one reply or one observation.
        for is_reply, flags_of_turn in groupby(self.sampled or ()):
            num_tokens = len(list(flags_of_turn))
            part = slice(len(mask), len(mask) + num_tokens)
            ids = self.token_ids[part]
            logprobs = None if self.logprobs is None else self.logprobs[part]
            turn = SampledRow(ids, logprobs=logprobs, end_of_turn=self.end_of_turn)
            mask += turn.loss_mask(tokenizer, thoughts) if is_reply else [False] * len(ids)
        return mask

    def encoded(self, encoding: Encoding, mask: Sequence[bool]) -> chat.Encoded | None:
        """Joins the prompt and the completion, and truncates them to the maximum length. `mask`
        says which completion tokens have a loss. The result has the tokens (`input_ids`) and their
        loss mask (`trained`). It is None if no token with a loss is left."""
        tokenizer = encoding.tokenizer
        max_length = encoding.max_length
        if self.prompt_ids:
            prompt = self.prompt_ids
        elif self.prefix is None:
            prompt = chat.render_prompt(tokenizer, self.messages, self.answer_start)
        else:
            prompt = chat.encode_prefix(tokenizer, self.prefix)
        completion = self.token_ids
        ends = chat.end_of_turn_ids(tokenizer)
        if not completion or len(prompt) >= max_length:
            return None
        trains_end_token = self.end_of_turn or not self.logprobs
        if trains_end_token and completion[-1] not in ends:
            end = ends[0] if encoding.end_id is None else encoding.end_id
            completion = [*completion, end]
            mask = [*mask, True]
        trained = ([False] * len(prompt) + [*mask])[:max_length]
        return chat.Encoded((prompt + completion)[:max_length], trained) if any(trained) else None


TrainingRow = TokenRecord | ConversationRow | SampledRow


def typed_row(row: TrainingRow | dict[str, Any]) -> TrainingRow:
    """Converts a dict to a `SampledRow` or a `ConversationRow`, and returns other rows unchanged.
    Unknown keys are ignored. Raises KeyError if the dict has neither tokens nor messages."""
    if not isinstance(row, dict):
        return row
    if "token_ids" in row:
        return SampledRow(
            **{name: row[name] for name in SampledRow.__dataclass_fields__ if name in row}
        )
    # `messages` is always read, so that a row without it raises KeyError.
    names = (ConversationRow.__dataclass_fields__.keys() & row.keys()) | {"messages"}
    return ConversationRow(**{name: row[name] for name in names})


def record_of(
    tokenizer: "PreTrainedTokenizerBase",
    row: dict[str, Any],
    max_length: int,
    thoughts: bool = True,
    end_id: int | None = None,
) -> TokenRecord | None:
    """Returns the `TokenRecord` of a row that is given as a dict."""
    return typed_row(row).record(Encoding(tokenizer, max_length, thoughts, end_id))
