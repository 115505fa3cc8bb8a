"""Problems that are continued with no template: how they are written, asked and read."""

import pytest
from pydantic import ValidationError

from haloforge.config import load_settings
from haloforge.errors import InputError
from haloforge.schema import Problem
from haloforge.stages.preflight import check_raft
from haloforge.tasks.chat import encode_prefix
from haloforge.tasks.problems import answer_start, prompts_digest, read_problems
from haloforge.tasks.samples import scan
from tests.support.builders.suite_rows import write

PREFIX = "def twice(n):\n"
ROW = {"prefix": PREFIX, "test_code": "assert twice(2) == 4", "stop": ["\ndef"]}


@pytest.mark.parametrize(
    ("fields", "expected"),
    [
        ({"prompt": "Add."}, "give exactly one of 'prompt', 'messages' and 'prefix'"),
        ({"answer_start": "x"}, "'prefix' does not end with the text in 'answer_start'"),
        ({"stop": [""]}, "'stop' must not contain an empty string"),
        (
            {"judge": "program", "language": "python"},
            "'program' needs a 'language' from this list, or from verify.languages: cpp",
        ),
    ],
)
def test_what_is_wrong_is_told(fields, expected):
    with pytest.raises(ValidationError, match=expected):
        Problem.model_validate({"problem_id": "p", "judge": "function", **ROW, **fields})


def test_a_prefix_is_read_from_a_file_and_tells_its_problem_apart(tmp_path):
    other = {**ROW, "prefix": "def thrice(n):\n"}
    one, two = read_problems(str(write(tmp_path / "p.jsonl", ROW, other, ROW)))
    assert (one.prefix, one.judge, one.language, one.stop) == (
        PREFIX,
        "function",
        "python",
        ROW["stop"],
    )
    assert one.problem_id != two.problem_id
    assert answer_start(one) == PREFIX
    assert prompts_digest([one]) != prompts_digest([one.model_copy(update={"stop": []})])


def test_what_the_answer_begins_with_can_be_less_than_the_prefix():
    row = {"problem_id": "p", "prefix": "Twice n:\ndef f(n):\n", "answer_start": "def f(n):\n"}
    assert answer_start(Problem.model_validate(row)) == "def f(n):\n"
    assert answer_start(Problem.model_validate({**row, "answer_start": ""})) == ""


def test_raft_refuses_what_is_no_conversation(tmp_path):
    path = str(write(tmp_path / "p.jsonl", ROW))
    with pytest.raises(InputError, match="RAFT trains on conversations"):
        check_raft(load_settings(None, {"raft.prompts": path}))


def test_stored_samples_may_hold_it(tmp_path):
    path = write(tmp_path / "s.jsonl", {**ROW, "completion": f"{PREFIX}    return 2 * n\n"})
    assert (scan(path, None).rows, scan(path, None).unused) == (1, set())


def test_a_prefix_is_encoded_with_what_a_text_begins_with(tiny_model):
    from tokenizers import processors
    from transformers import AutoTokenizer

    tokenizer = AutoTokenizer.from_pretrained(tiny_model)
    plain = encode_prefix(tokenizer, PREFIX)
    assert tokenizer.decode(plain) == PREFIX
    start = tokenizer.convert_tokens_to_ids("<|im_start|>")
    tokenizer.backend_tokenizer.post_processor = processors.TemplateProcessing(
        single="<|im_start|> $A", special_tokens=[("<|im_start|>", start)]
    )
    assert encode_prefix(tokenizer, PREFIX) == [start, *plain]
