"""A base model learns to end an answer with a token that it can write."""

import json
import shutil

import pytest

from haloforge.tasks.chat import end_of_turn_ids, tokenizer_in
from haloforge.train.examples import encode_rows
from haloforge.verify.extraction.extract import extract

EOS, END_OF_TURN = 0, 2
TURNS = [{"role": role, "content": "print"} for role in ("user", "assistant") * 2]
SAMPLE = {"prefix": None, "messages": TURNS[:1], "answer_start": "", "token_ids": [7, 8]}


def with_eos(tiny_model, folder, stops):
    """The tiny model as Qwen's bases come: a ChatML template, and `<|endoftext|>` as eos."""
    shutil.copytree(tiny_model, folder)
    changes = {
        "tokenizer_config.json": {"eos_token": "<|endoftext|>"},
        "generation_config.json": {"eos_token_id": stops},
    }
    for name, change in changes.items():
        (folder / name).write_text(json.dumps(json.loads((folder / name).read_text()) | change))
    return folder


@pytest.mark.parametrize(("stops", "end"), [(EOS, EOS), ([EOS, END_OF_TURN], END_OF_TURN)])
def test_only_a_token_that_the_model_stops_at_is_trained(tiny_model, tmp_path, stops, end):
    base = with_eos(tiny_model, tmp_path / "base", stops)
    assert end_of_turn_ids(tokenizer_in(str(base))) == [END_OF_TURN, EOS], "engines stop at both"
    examples, _ = encode_rows([{"messages": TURNS}, SAMPLE], base, 200)
    for row in range(2):
        ids, trained = examples.row(row)
        assert (ids[-1], trained[-1]) == (end, True)
        assert {*ids[trained]} & {EOS, END_OF_TURN} == {end}
    assert list(examples.row(0)[0][:-1]).count(END_OF_TURN) == 3, "earlier turns end as in prompts"


@pytest.mark.parametrize("stray", ["норм", " That is all.", "ĠfromDate\nmore rubbish\n"])
def test_words_after_the_closing_fence_are_not_code(stray):
    assert extract(f"```python\nprint(1)\n```{stray}", "python").code == "print(1)\n"
