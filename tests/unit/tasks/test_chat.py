"""Chat text: parsing, the template, prompts, and where an answer ends."""

from itertools import groupby

import pytest

from haloforge.model.tokenizer import CHATML_TEMPLATE, ensure_template
from haloforge.tasks.chat import (
    begun_answer,
    end_of_turn_ids,
    parse_chatml,
    render_prompt,
    whole_line,
)
from haloforge.tasks.encoding import encode_example
from haloforge.train.record import record_of

# As SmolLM2's: a default system prompt where the conversation has none.
DEFAULT_SYSTEM_TEMPLATE = (
    "{% for message in messages %}"
    "{% if loop.first and message['role'] != 'system' %}"
    "{{ '<|im_start|>system\nYou are SmolLM<|im_end|>\n' }}{% endif %}"
    "{{ '<|im_start|>' + message['role'] + '\n' + message['content'] + '<|im_end|>' + '\n' }}"
    "{% endfor %}"
    "{% if add_generation_prompt %}{{ '<|im_start|>assistant\n' }}{% endif %}"
)


@pytest.fixture
def tokenizer(tiny_model):
    from transformers import AutoTokenizer

    return AutoTokenizer.from_pretrained(tiny_model)


def test_parse_keeps_content_to_the_byte():
    text = (
        "<|im_start|>system\nBe brief.<|im_end|>\n"
        "<|im_start|>user\n  two\n\nlines <|im_end|>\n"
        "<|im_start|>assistant\n```cpp\nint x;\n```\n<|im_end|>"
    )
    assert parse_chatml(text) == [
        {"role": "system", "content": "Be brief."},
        {"role": "user", "content": "  two\n\nlines "},
        {"role": "assistant", "content": "```cpp\nint x;\n```\n"},
    ]


@pytest.mark.parametrize(
    ("text", "complaint"),
    [
        ("", "it is empty"),
        ("plain text", "found 'plain text' at character 0"),
        ("<|im_start|>user\nhi", "at character 0"),
        ("<|im_start|>user\nhi<|im_end|>\nstray", "found 'stray'"),
        ("<|im_start|>robot\nhi<|im_end|>", "turn 1: role 'robot'"),
        (
            "<|im_start|>user\nhi\n<|im_start|>assistant\nyes<|im_end|>",
            "turn 1: '<|im_end|>' is missing",
        ),
    ],
)
def test_parse_says_what_was_expected(text, complaint):
    with pytest.raises(ValueError) as caught:
        parse_chatml(text)
    assert complaint in str(caught.value)
    assert "\n" not in str(caught.value)


def test_template_is_the_tokenizers_own_or_chatml(tokenizer):
    own = tokenizer.chat_template
    assert ensure_template(tokenizer) == own
    tokenizer.chat_template = None
    assert ensure_template(tokenizer) == CHATML_TEMPLATE
    assert tokenizer.chat_template == CHATML_TEMPLATE


def test_prompt_ends_where_the_answer_begins(tokenizer):
    ids = render_prompt(tokenizer, [{"role": "user", "content": "hi"}])
    expected = "<|im_start|>user\nhi<|im_end|>\n<|im_start|>assistant\n"
    assert tokenizer.decode(ids) == expected


def test_template_refusal_is_one_clear_error(tokenizer):
    tokenizer.chat_template = "{{ raise_exception('System role not supported') }}"
    with pytest.raises(ValueError, match="refuses the messages: System role not supported"):
        render_prompt(tokenizer, [{"role": "user", "content": "hi"}])


def test_end_of_turn_is_the_templates_then_eos(tokenizer):
    end, eos = tokenizer.convert_tokens_to_ids(["<|im_end|>", "<|endoftext|>"])
    tokenizer.eos_token = "<|endoftext|>"  # as in a base model
    assert end_of_turn_ids(tokenizer) == [end, eos]
    tokenizer.eos_token = "<|im_end|>"
    assert end_of_turn_ids(tokenizer) == [end]


def test_marker_outside_the_vocabulary_leaves_eos(tokenizer):
    tokenizer.chat_template = (
        "{% for message in messages %}{{ message['content'] + '[END]' }}{% endfor %}"
    )
    assert end_of_turn_ids(tokenizer) == [tokenizer.eos_token_id]
    tokenizer.eos_token = None
    with pytest.raises(ValueError, match="no end-of-turn token"):
        end_of_turn_ids(tokenizer)


def test_default_system_prompt_is_the_same_in_training_and_sampling(tokenizer):
    tokenizer.chat_template = DEFAULT_SYSTEM_TEMPLATE
    prompt = [{"role": "user", "content": "hi"}]
    sampled = render_prompt(tokenizer, prompt)
    assert "You are SmolLM" in tokenizer.decode(sampled)
    encoded = encode_example(tokenizer, [*prompt, {"role": "assistant", "content": "yes"}], 100)
    assert encoded is not None
    end = tokenizer.convert_tokens_to_ids("<|im_end|>")
    answer = [*tokenizer.encode("yes"), end]
    assert encoded.input_ids == sampled + answer
    assert encoded.trained == [False] * len(sampled) + [True] * len(answer)


def template(content="message['content']", opened=""):
    """ChatML with this text in each turn, and after the mark of an answer."""
    return (
        "{% for message in messages %}{{ '<|im_start|>' + message['role'] + '\n' + "
        f"{content} + '<|im_end|>' + '\n' }}}}{{% endfor %}}"
        f"{{% if add_generation_prompt %}}{{{{ '<|im_start|>assistant\n{opened}' }}}}{{% endif %}}"
    )


def conversation(*texts):
    roles = ["user", "assistant"] * (len(texts) // 2)
    return [{"role": r, "content": text} for r, text in zip(roles, texts, strict=True)]


def trained_texts(tokenizer, messages):
    """Each run of tokens that is trained on, as text."""
    encoded = encode_example(tokenizer, messages, 1000)
    assert encoded is not None
    pairs = zip(encoded.input_ids, encoded.trained, strict=True)
    runs = groupby(pairs, key=lambda pair: pair[1])
    return [tokenizer.decode([token for token, _ in run]) for trained, run in runs if trained]


@pytest.mark.parametrize(
    ("opened", "answer", "expected"),
    [
        ("<think>\\n", "<think>\nhm\n</think>\nx = 1", "hm\n</think>\nx = 1"),
        ("<think>\\n", "hm\n</think>\nx = 1", "hm\n</think>\nx = 1"),
        ("<think>\\n", "x = 1", "\n</think>\n\nx = 1"),
        ("[THINK]", "x = 1", "\n[/THINK]\n\nx = 1"),
        ("", "<think>\nhm\n</think>\nx = 1", "<think>\nhm\n</think>\nx = 1"),
    ],
)
def test_reasoning_that_the_template_opens_is_not_opened_twice(tokenizer, opened, answer, expected):
    tokenizer.chat_template = template(opened=opened)
    asked = [{"role": "user", "content": "hi"}]
    turns = [*asked, {"role": "assistant", "content": answer}]
    assert trained_texts(tokenizer, turns) == [f"{expected}<|im_end|>"]
    assert encode_example(tokenizer, [*asked, {"role": "assistant", "content": ""}], 100) is None


def test_given_code_follows_reasoning_that_is_closed(tokenizer):
    tokenizer.chat_template = template(opened="<think>\\n")
    ids = render_prompt(tokenizer, [{"role": "user", "content": "hi"}], "x =")
    assert tokenizer.decode(ids).endswith("assistant\n<think>\n\n</think>\n\nx =")


def test_what_the_model_was_given_is_not_trained_on(tokenizer):
    tokenizer.chat_template = None
    turns = [{"role": "user", "content": "hi"}, {"role": "assistant", "content": "x = 1\ny = 2"}]
    ids, trained = encode_example(tokenizer, turns, 100, "x = 1")
    assert (
        tokenizer.decode([i for i, t in zip(ids, trained, strict=True) if t]) == "\ny = 2<|im_end|>"
    )
    asked = render_prompt(tokenizer, turns[:1], "x = 1")
    assert ids[: len(asked)] == asked and not any(trained[: len(asked)])


def test_an_answer_is_begun_as_the_template_writes_one(tokenizer):
    tokenizer.chat_template = (
        "{% for m in messages %}{{ '<|im_start|>' + m['role'] + '\n' }}"
        "{% if m['role'] == 'assistant' %}{{ '<think>\n\n</think>\n\n' }}{% endif %}"
        "{{ m['content'] + '<|im_end|>\n' }}{% endfor %}"
        "{% if add_generation_prompt %}{{ '<|im_start|>assistant\n' }}{% endif %}"
    )
    asked = [{"role": "user", "content": "hi"}]
    ids = begun_answer(tokenizer, asked, "Below is:\n```python\n")
    told = "<think>\n\n</think>\n\nBelow is:\n```python\n"
    assert tokenizer.decode(ids) == f"<|im_start|>user\nhi<|im_end|>\n<|im_start|>assistant\n{told}"
    tokenizer.chat_template = CHATML_TEMPLATE
    plain = render_prompt(tokenizer, asked, "Below")
    assert tokenizer.decode(begun_answer(tokenizer, asked, "Below")) == tokenizer.decode(plain)


def test_given_code_ends_between_tokens(tokenizer):
    """Qwen has `;` and the end of its line in one token, others that end and the next spaces."""
    from tokenizers import Regex, Tokenizer, models, pre_tokenizers, trainers

    code = "```cpp\nint n;"
    assert whole_line(tokenizer, code) == code
    bpe = Tokenizer(models.BPE())
    bpe.pre_tokenizer = pre_tokenizers.Split(Regex(r"\w+| ?[^\s\w]+\n*|\s+(?!\S)|\s+"), "isolated")
    text = ["int n;\n    n;\n    x;\n"] * 9
    bpe.train_from_iterator(text, trainers.BpeTrainer(show_progress=False))
    joined = type(tokenizer)(tokenizer_object=bpe)
    assert whole_line(joined, code) == f"{code}\n"


def test_an_answer_that_the_template_trims_is_trained_on(tokenizer):
    tokenizer.chat_template = template("message['content'] | trim")
    turns = conversation("a", "b\n", "c", "d")
    assert trained_texts(tokenizer, turns) == ["b<|im_end|>", "d<|im_end|>"]


@pytest.mark.parametrize(
    ("around", "expected"),
    [
        ("### Response:\n{}\n", "\n{}\n<|im_end|>"),  # as DeepSeek Coder's
        ("### Response:<|channel|>final<|message|>{}", "<|channel|>final<|message|>{}<|im_end|>"),
    ],
)
def test_answers_are_written_as_the_template_has_them(tokenizer, around, expected):
    """Each of them, not the last alone."""
    before, _, after = around.partition("{}")
    tokenizer.chat_template = (
        "{% for m in messages %}{% if m['role'] == 'user' %}{{ '### Asked:\n' + m['content'] }}"
        f"{{% else %}}{{{{ {before!r} + m['content'] + {after + '<|im_end|>'!r} }}}}"
        "{% endif %}{% endfor %}{% if add_generation_prompt %}{{ '### Response:' }}{% endif %}"
    )
    turns = conversation(*"abcd")
    assert trained_texts(tokenizer, turns) == [expected.format("b"), expected.format("d")]
    ids, trained = encode_example(tokenizer, turns, 200, last_only=True)
    last = [token for token, own in zip(ids, trained, strict=True) if own]
    assert tokenizer.decode(last) == expected.format("d")


def test_an_answer_of_weight_0_is_read_and_not_learnt(tokenizer):
    turns = conversation(*"abcd")
    turns[1]["weight"] = "0"
    assert trained_texts(tokenizer, turns) == ["d<|im_end|>"]


def test_an_answer_without_a_token_teaches_nothing(tokenizer):
    row = {"prefix": "def twice(n):\n", "token_ids": [], "logprobs": []}
    assert record_of(tokenizer, row, 100) is None
    row |= {"token_ids": [5], "logprobs": [-1]}
    assert sum(record_of(tokenizer, row, 100).mask) == 1


def test_of_a_repair_the_last_answer_alone_is_trained_on(tokenizer):
    tokenizer.chat_template = None
    failed = [{"role": "user", "content": "hi"}, {"role": "assistant", "content": "no"}]
    turns = [*failed, {"role": "user", "content": "wrong"}, {"role": "assistant", "content": "yes"}]
    ids, trained = encode_example(tokenizer, turns, 100, last_only=True)
    assert ids == encode_example(tokenizer, turns, 100).input_ids
    answer = [token for token, own in zip(ids, trained, strict=True) if own]
    assert tokenizer.decode(answer) == "yes<|im_end|>"
