"""Prompt styles: how a problem is put to a model."""

from dataclasses import dataclass
from typing import TYPE_CHECKING, ClassVar

from haloforge.schema import Message, Problem
from haloforge.tasks import chat

if TYPE_CHECKING:
    from transformers import PreTrainedTokenizerBase


@dataclass(frozen=True)
class PromptStyle:
    """The default style: a conversation in the model's chat template."""

    problem: Problem
    is_chat: ClassVar[bool] = True
    """Only a chat can be sent to a server, continued with feedback, or begin with reasoning."""

    @property
    def turns(self) -> list[Message]:
        """What the model reads, as turns without a template."""
        return self.problem.turns()

    @property
    def text(self) -> str:
        """What the model reads, as plain text."""
        return "\n".join(turn["content"] for turn in self.turns)

    def completion_start(self, tokenizer: "PreTrainedTokenizerBase | None" = None) -> str:
        """The given beginning of the completion: `answer_start`, or starter code in an open block.

        Starter code ends without a line end, which most tokenizers join with the next line's
        spaces. It ends with one if `tokenizer` joins the line end with the code.
        """
        problem, language = self.problem, self.problem.language or ""
        if problem.answer_start is not None:
            return problem.answer_start
        if not (code := problem.starter_code.get(language)):
            return ""
        start = f"```{language}\n{code.rstrip()}"
        return chat.whole_line(tokenizer, start) if tokenizer else start

    def token_ids(self, tokenizer: "PreTrainedTokenizerBase", system: str | None) -> list[int]:
        """The prompt's tokens, which end with the given beginning of the completion."""
        start = self.completion_start(tokenizer)
        return chat.render_prompt(tokenizer, self.problem.turns(system), start)

    def served_turns(self, system: str | None) -> list[Message]:
        """A chat server cannot continue a completion, so the user's turn shows the starter code."""
        *before, last = self.problem.turns(system)
        start = self.completion_start().strip() if self.problem.answer_start is None else ""
        if start and start not in last["content"]:
            start += "\n```" if start.count("```") % 2 else ""
            last = {**last, "content": f"{last['content']}\n\nBegin your answer with:\n{start}"}
        return [*before, last]


class EvalPlusStyle(PromptStyle):
    """A chat in which the template renders the beginning of the completion too, as in EvalPlus."""

    def token_ids(self, tokenizer: "PreTrainedTokenizerBase", system: str | None) -> list[int]:
        start = self.completion_start(tokenizer)
        return chat.begun_answer(tokenizer, self.problem.turns(system), start)


class PrefixStyle(PromptStyle):
    """Plain text that a base model continues."""

    is_chat = False

    @property
    def turns(self) -> list[Message]:
        return [{"role": "user", "content": self.problem.prefix or ""}]

    def completion_start(self, tokenizer: "PreTrainedTokenizerBase | None" = None) -> str:
        return self.text if self.problem.answer_start is None else self.problem.answer_start

    def token_ids(self, tokenizer: "PreTrainedTokenizerBase", system: str | None) -> list[int]:
        return chat.encode_prefix(tokenizer, self.text)


def style_of(problem: Problem) -> PromptStyle:
    """The style in which a problem is asked."""
    if problem.prefix is not None:
        return PrefixStyle(problem)
    return EvalPlusStyle(problem) if problem.extraction == "evalplus" else PromptStyle(problem)
