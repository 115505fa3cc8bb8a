"""A model's reasoning has a budget of its own, and is trained on only where that is wanted."""

import asyncio
import math
from types import SimpleNamespace

import pytest

from haloforge.rollout.engine import FENCE_LINE, Prompt
from haloforge.rollout.settings import RolloutSettings, sampling_of
from haloforge.rollout.thinking import complete
from haloforge.rollout.vllm_engine import VllmEngine
from haloforge.tasks.chat import tokenizer_in
from haloforge.train.examples import encode_rows

END = 2
THOUGHTS = "\nFirst I try\n```\nprint(1)\n```\nwhich is wrong, so I try once more."
ANSWER = "\n\n```python\nprint(2)\n```\n"
FORCED = "\n</think>\n\n"
BUDGET = 48


class WritingEngine(VllmEngine):
    """The engine's own loop, where a model of characters stands for vLLM: it writes `thoughts` and
    then, as soon as those are closed, `answer`."""

    def __init__(self, thoughts, answer):
        self._thoughts, self._answer = thoughts, answer
        self._stop_token_ids = [END]

    def encode(self, text):
        return [*map(ord, text)]

    def decode(self, token_ids):
        return "".join(map(chr, token_ids))

    async def _complete(self, prompt_ids, params, on_first_token):
        written = "".join(map(chr, prompt_ids[1:]))
        _, closed, answered = written.partition("</think>")
        whole = self._thoughts + self._answer
        rest = self._answer[len(answered) :] if closed else whole[len(written) :]
        text, stop = "", None
        for character in f"{rest}{chr(END)}"[: params.max_tokens]:
            text += character
            if stop := next((each for each in params.stop if text.endswith(each)), None):
                break
        ended = text.endswith(chr(END))
        return SimpleNamespace(
            text=text.removesuffix(stop if stop and stop != FENCE_LINE else chr(END)),
            token_ids=self.encode(text),
            logprobs=[{ord(c): SimpleNamespace(logprob=-1.0)} for c in text],
            stop_reason=stop,
            finish_reason="stop" if stop or ended else "length",
        )


def written(thoughts, answer, reasoning="", **settings):
    """The completion of a prompt that may have opened the reasoning."""
    given = {"thinking_tokens": BUDGET, "max_tokens": 40, "logprobs": True, **settings}
    prompt = Prompt([1], reasoning=reasoning)
    engine = WritingEngine(thoughts, answer)
    return asyncio.run(complete(engine, prompt, sampling_of(RolloutSettings(**given)), [END]))


@pytest.mark.parametrize(("opened", "reasoning"), [("<think>", ""), ("", "<think>")])
def test_reasoning_that_is_too_long_is_closed_and_the_answer_is_whole(opened, reasoning):
    found = written(f"{opened}{THOUGHTS}</think>", f"{ANSWER}and prose", reasoning)
    kept = f"{opened}{THOUGHTS}"[: BUDGET - len(FORCED)]
    assert "```\nprint(1)" in kept, "a block in the reasoning ends nothing"
    assert found.text == f"{kept}{FORCED.rstrip()}{ANSWER}" and found.finish_reason == "stop"
    assert found.token_ids == [*map(ord, found.text)]
    undrawn = [math.isnan(each) for each in found.logprobs]
    assert undrawn == [False] * len(kept) + [True] * len(FORCED) + [False] * len(ANSWER.lstrip())
    assert found.logprob_sum == -len(kept + ANSWER.lstrip())
    cut = written(f"{opened}{THOUGHTS}</think>", ANSWER, reasoning, thinking_tokens=None)
    assert "print(2)" not in cut.text, "without a budget of its own it took the answer's"


@pytest.mark.parametrize(("opened", "reasoning"), [("<think>", ""), ("", "<think>")])
def test_reasoning_that_ends_by_itself_is_as_it_was_written(opened, reasoning):
    thoughts = f"{opened}\nPrint it.</think>"
    found = written(thoughts, ANSWER, reasoning)
    assert found.text == thoughts + ANSWER and found.token_ids == [*map(ord, found.text)]
    assert found.logprob_sum == -len(found.text)


def test_an_answer_without_reasoning_has_the_tokens_of_an_answer():
    assert written("", "x" * 99).text == "x" * 40
    assert written("", f"{ANSWER}and prose").text == ANSWER
    assert written("", "short").finish_reason == "stop"


class ByteEngine(WritingEngine):
    """Its tokens are bytes. As vLLM does, it repeats the prompt where that ends in a character."""

    def encode(self, text):
        return [*text.encode()]

    def decode(self, token_ids):
        return bytes(token_ids).decode(errors="replace")

    async def _complete(self, prompt_ids, params, on_first_token):
        before, whole = bytes(prompt_ids[1:]), self._answer.encode()
        new = whole[len(before) : len(before) + params.max_tokens]
        begins_within = self.decode(before).endswith("\ufffd")
        return SimpleNamespace(
            text=(before * begins_within + new).decode(errors="ignore"),
            token_ids=[*new],
            logprobs=[{each: SimpleNamespace(logprob=-1.0)} for each in new],
            stop_reason=None,
            finish_reason="length",
        )


def test_an_answer_goes_on_between_characters():
    """Three bytes each: the first look at the answer, of 16, ends within the sixth."""
    sampling = sampling_of(RolloutSettings(thinking_tokens=BUDGET, max_tokens=30, logprobs=True))
    found = asyncio.run(complete(ByteEngine("", "漢" * 10), Prompt([1]), sampling, [END]))
    assert found.text == "漢" * 10 and found.num_tokens == 30


def test_a_text_that_is_continued_has_no_reasoning():
    engine = WritingEngine("", "x" * 20 + "\n[DONE]")
    asked = []
    engine.generate = lambda prompt, *_: asked.append(prompt) or asyncio.sleep(0)
    sampling = sampling_of(RolloutSettings(thinking_tokens=BUDGET, max_tokens=40))
    asyncio.run(complete(engine, Prompt([1], may_reason=False), sampling, [END]))
    assert len(asked) == 1, "a stop string could lie where one call ends and the next begins"


def test_a_model_that_stops_in_its_reasoning_has_no_answer():
    assert written("<think>\nI do not know how to.", "").text == "<think>\nI do not know how to."


def rows_of(tokenizer, logprobs):
    text = "<think>\nPrint it.\n</think>\n\nprint(2)"
    ids = tokenizer.encode(text, add_special_tokens=False)
    sampled = [-float(place) for place in range(len(ids))] if logprobs else None
    if sampled:
        sampled[3] = math.nan
    asked = {"messages": [{"role": "user", "content": "2"}], "prefix": None, "answer_start": ""}
    return [{**asked, "token_ids": ids, "logprobs": sampled}]


def trained(tokenizer, examples):
    ids, mask = examples.row(0)
    return tokenizer.decode(ids[mask])


def test_only_what_the_policy_drew_is_compared(tiny_model):
    tokenizer = tokenizer_in(str(tiny_model))
    [row] = rows_of(tokenizer, logprobs=True)
    examples, _ = encode_rows([row], tiny_model, 256)
    drawn = [place for place in range(len(row["token_ids"])) if place != 3]
    assert examples.logprobs(0).tolist() == [-place for place in drawn]
    assert trained(tokenizer, examples) == tokenizer.decode([row["token_ids"][i] for i in drawn])


def test_the_answer_alone_is_trained_on_where_that_is_wanted(tiny_model):
    tokenizer = tokenizer_in(str(tiny_model))
    for row in (*rows_of(tokenizer, logprobs=True), *rows_of(tokenizer, logprobs=False)):
        examples, _ = encode_rows([row], tiny_model, 256, thoughts=False)
        assert trained(tokenizer, examples).removesuffix("<|im_end|>") == "\n\nprint(2)"
        if row["logprobs"]:
            count = examples.num_trained[0]
            assert examples.logprobs(0).tolist() == row["logprobs"][-count:]
    turns = [*row["messages"], {"role": "assistant", "content": "<think>\nHm.\n</think>\n2"}]
    for thoughts, expected in ((True, turns[-1]["content"]), (False, "\n2")):
        examples, _ = encode_rows([{"messages": turns}], tiny_model, 256, thoughts=thoughts)
        assert trained(tokenizer, examples) == f"{expected}<|im_end|>"
