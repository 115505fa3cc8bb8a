"""A token budget of its own for a model's reasoning, which no answer is then cut off in.

An engine is asked for the reasoning first, up to its closing tag, then for the answer. vLLM's own
budget (`thinking_token_budget`) counts the answer and the reasoning together in `max_tokens`, and
does not tell the tokens that it puts there from those that the policy drew.
"""

import math
from collections.abc import Callable, Collection
from dataclasses import replace

from haloforge.rollout.engine import OPENED, Completion, Engine, Prompt
from haloforge.rollout.partial import PartialRollout
from haloforge.rollout.settings import Sampling
from haloforge.verify.extraction.blocks import REASONED, closing_tag

_FIRST_TOKENS = 16  # which show whether the model opens its reasoning


async def complete(
    engine: Engine | PartialRollout,
    prompt: Prompt,
    sampling: Sampling,
    stop_token_ids: Collection[int],
    on_first_token: Callable[[], None] | None = None,
) -> Completion:
    """Completes the prompt, with `sampling.thinking_tokens` for the reasoning and `max_tokens` for
    the answer. Reasoning that is longer is closed; the tokens of that have the log-probability NaN,
    as the policy did not draw them."""
    budget = sampling.thinking_tokens
    begun = not prompt.may_reason or prompt.answer_start.strip()  # the answer
    if budget is None or begun:
        return await engine.generate(prompt, sampling, on_first_token)
    written = Completion(prompt.answer_start, [], "length", [] if sampling.logprobs else None)
    callbacks = iter([on_first_token])  # for the first call alone

    async def write_on(max_tokens: int, stop: tuple[str, ...] | None) -> Completion:
        ids = [*prompt.token_ids, *written.token_ids]
        now = prompt._replace(token_ids=ids, answer_start=written.text, stop=stop)
        limited = sampling.model_copy(update={"max_tokens": max_tokens})
        return _joined(written, await engine.generate(now, limited, next(callbacks, None)))

    if not prompt.reasoning:
        written = await write_on(min(_FIRST_TOKENS, sampling.max_tokens), prompt.stop)
        # Within a character no other call can begin: vLLM would repeat the whole prompt.
        while (
            written.finish_reason == "length"
            and written.num_tokens < sampling.max_tokens
            and engine.decode(written.token_ids).endswith("\ufffd")
        ):
            written = await write_on(1, ())
            text = prompt.answer_start + engine.decode(written.token_ids)
            written = replace(written, text=text)
    opened = OPENED.match(prompt.reasoning + written.text)
    if written.finish_reason != "length":
        return written
    if opened is None:
        left = sampling.max_tokens - written.num_tokens
        return await write_on(left, prompt.stop) if left else written
    if not REASONED.search(written.text):
        tag = closing_tag(opened[1])
        closing = engine.encode(f"\n{tag}\n\n")
        if (left := budget - written.num_tokens - len(closing)) > 0:
            written = await write_on(left, (tag,))
        if written.finish_reason == "length":
            forced = [math.nan] * len(closing) if sampling.logprobs else None
            text = f"{written.text}\n{tag}\n\n"
            written = _joined(written, Completion(text, closing, "length", forced))
        elif written.token_ids[-1] in stop_token_ids:  # the model ended its turn
            return written
        else:
            written = replace(written, text=written.text + tag)
    return await write_on(sampling.max_tokens, prompt.stop)


def _joined(first: Completion, then: Completion) -> Completion:
    """`then`, whose text includes that of `first`, with the tokens of both."""
    logprobs = None if then.logprobs is None else [*(first.logprobs or []), *then.logprobs]
    return replace(then, token_ids=[*first.token_ids, *then.token_ids], logprobs=logprobs)
