"""The tokens of an episode, which only grow. Sampled tokens never pass through text again."""

import math
import re
from dataclasses import dataclass, field
from itertools import pairwise
from typing import TYPE_CHECKING, Any, NamedTuple, Self

from haloforge.schema import Message
from haloforge.schema.sample import NOT_SAMPLED
from haloforge.tasks import chat

if TYPE_CHECKING:
    from transformers import PreTrainedTokenizerBase

_HOLE = "haloforgeobservation"


class Frame(NamedTuple):
    """What the chat template writes around the text of a user's turn, up to the next reply."""

    before: str
    after: str

    @classmethod
    def of_prompt(cls, tokenizer: "PreTrainedTokenizerBase", turns: list[Message]) -> Self:
        turns = [*turns[:-1], turns[-1] | {"content": _HOLE}]
        return cls(*chat.render(tokenizer, turns, generation_prompt=True).rsplit(_HOLE, 1))


@dataclass(frozen=True)
class Template:
    """All that episodes need of a chat template, so that verifiers load no tokenizer."""

    observation: Frame
    ends: dict[int, str]
    special: re.Pattern[str]
    reasoning: str

    @classmethod
    def of(cls, tokenizer: "PreTrainedTokenizerBase") -> Self:
        """Raises ValueError if the template refuses a second turn."""
        before, after = chat.after_reply(tokenizer, [{"role": "user", "content": _HOLE}]).split(
            _HOLE
        )
        ends = {n: str(tokenizer.convert_ids_to_tokens(n)) for n in chat.end_of_turn_ids(tokenizer)}
        marks = [each.content for each in tokenizer.added_tokens_decoder.values() if each.special]
        special = re.compile("|".join(map(re.escape, [*marks, *ends.values()])))
        return cls(Frame(before, after), ends, special, chat.opened_reasoning(tokenizer))

    def frame_after(self, last_token: int) -> Frame:
        """The frame of an observation, without the end of turn if the model has written that."""
        before = chat.without_end(self.observation.before, self.ends.get(last_token, ""))
        return self.observation._replace(before=before)

    def texts(self, frame: Frame, text: str) -> list[str]:
        """The framed text, cut inside each special token in it, so that it cannot end its turn."""
        cuts = [len(frame.before) + found.start() + 1 for found in self.special.finditer(text)]
        whole = frame.before + text + frame.after
        return [whole[start:end] for start, end in pairwise([0, *cuts, len(whole)])]


@dataclass
class Trajectory:
    """The fields of a `Sample` that have one value for each token."""

    prompt_ids: list[int] = field(default_factory=list)
    token_ids: list[int] = field(default_factory=list)
    logprobs: list[float] = field(default_factory=list)
    loss_mask: list[bool] = field(default_factory=list)
    policy_versions: list[int] | None = None

    def append(
        self,
        given: list[int],
        sampled: list[int],
        logprobs: list[float],
        versions: list[int] | None = None,
    ) -> None:
        if not self.prompt_ids:
            self.prompt_ids, given = given, []
        self.token_ids += [*given, *sampled]
        self.logprobs += [math.nan] * len(given) + logprobs
        self.loss_mask += [False] * len(given) + [True] * len(sampled)
        if versions is not None:
            self.policy_versions = self.policy_versions or []
            self.policy_versions += [NOT_SAMPLED] * len(given) + versions

    def fields(self, keeps_tokens: bool) -> dict[str, Any]:
        total = sum(each for each in self.logprobs if not math.isnan(each))
        counts = {"num_tokens": sum(self.loss_mask), "logprob_sum": total}
        return counts | (vars(self) if keeps_tokens else {})
