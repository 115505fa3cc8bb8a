"""Conversations with tools are read into one form, whichever trainer or API saved them."""

import json
from contextlib import suppress

import pandas
import pytest
from hypothesis import given
from hypothesis import strategies as st

from haloforge.data.mapping import mapped_entry
from haloforge.data.validate.rows import key_of
from haloforge.errors import InputError
from haloforge.model.tokenizer import CHATML_TEMPLATE
from haloforge.tasks.conversations import unread_columns
from haloforge.tasks.demonstrations import NoAnswerError, conversation
from haloforge.tasks.encoding import encode_example
from haloforge.tasks.sft import read_sft, to_chatml
from tests.support.templates import tokenizer_with


def turn(role, content, **fields):
    return {"role": role, "content": content, **fields}


def renamed(objects, old, new, **more):
    return [{new if key == old else key: each[key] for key in each} | more for each in objects]


CALLS = [{"name": "read", "arguments": {"path": "é"}}, {"name": "wait", "arguments": {"s": 2}}]
TOOLS = [
    {"name": "read", "parameters": {"properties": {"path": {"type": "string"}}}},
    {"name": "wait", "parameters": {"properties": {"s": {"type": "integer", "default": 1}}}},
]
ASKED, DONE = turn("user", "Why?"), turn("assistant", "So.")
THOUGHT = "<think>\nHm.\n</think>\n\n"
RESULTS = [turn("tool", '{"size": 1}'), turn("tool", "ok")]
ROW = {
    "messages": [ASKED, turn("assistant", THOUGHT, tool_calls=CALLS), *RESULTS, DONE],
    "tools": TOOLS,
}
TAGGED_CALLS = "\n".join(f"<tool_call>\n{json.dumps(each)}\n</tool_call>" for each in CALLS)
TAGGED_RESULTS = "\n".join(f"<tool_response>\n{r['content']}\n</tool_response>" for r in RESULTS)
TEXT = f"""<|im_start|>system
<tools>
{chr(10).join(json.dumps({"type": "function", "function": each}) for each in TOOLS)}
</tools><|im_end|>
<|im_start|>user
Why?<|im_end|>
<|im_start|>assistant
{THOUGHT}<tool_call>
{{"name": "read", "arguments": {{"path": "é"}}}}
</tool_call>
<tool_call>
{{"name": "wait", "arguments": {{"s": 2}}}}
</tool_call><|im_end|>
<|im_start|>tool
<tool_response>
{{"size": 1}}
</tool_response><|im_end|>
<|im_start|>tool
<tool_response>
ok
</tool_response><|im_end|>
<|im_start|>assistant
So.<|im_end|>"""


def between(*turns):
    return {"messages": [ASKED, *turns, DONE], "tools": TOOLS}


FORMS = {
    "transformers": ROW,
    "functions": {"messages": ROW["messages"], "functions": TOOLS},
    "SWE-agent": {"trajectory": [{"action": "ls"}], "history": ROW["messages"], "tools": TOOLS},
    "LLaMA-Factory": between(turn("function_call", THOUGHT + json.dumps(CALLS)), *RESULTS),
    "LLaMA-Factory's blocks": between(
        turn(
            "assistant",
            [
                {"type": "reasoning", "value": "Hm."},
                *({"type": "tool_call", "value": json.dumps(each)} for each in CALLS),
            ],
        ),
        *(turn("tool", [{"type": "text", "value": each["content"]}]) for each in RESULTS),
    ),
    "ms-swift": between(
        turn("assistant", THOUGHT), *(turn("tool_call", json.dumps(c)) for c in CALLS), *RESULTS
    ),
    "Hermes": between(turn("assistant", THOUGHT + TAGGED_CALLS), turn("tool", TAGGED_RESULTS)),
    "Qwen": between(turn("assistant", THOUGHT + TAGGED_CALLS), turn("user", TAGGED_RESULTS)),
    "LangChain": between(
        {"type": "ai", "content": THOUGHT, "tool_calls": renamed(CALLS, "arguments", "args")},
        turn("tool", {"size": 1}),
        RESULTS[1],
    ),
    "Responses": between(
        turn("assistant", THOUGHT),
        *(each | {"type": "function_call"} for each in CALLS),
        *({"type": "function_call_output", "output": each["content"]} for each in RESULTS),
    ),
    "Anthropic": between(
        turn(
            "assistant",
            [
                {"type": "thinking", "thinking": "Hm."},
                *renamed(CALLS, "arguments", "input", type="tool_use"),
            ],
        ),
        turn("user", [{"type": "tool_result", "content": each["content"]} for each in RESULTS]),
    )
    | {"tools": renamed(TOOLS, "parameters", "input_schema")},
}


@pytest.mark.parametrize("form", FORMS)
def test_each_form_is_the_same_conversation(form):
    turns = conversation(FORMS[form], "row")
    assert to_chatml(turns) == TEXT and len(json.loads(turns[1]["tool_calls"])) == 2
    assert conversation({"messages": turns}, "as `data prepare` writes it") == turns


def test_tables_add_no_nulls(tmp_path):
    pandas.DataFrame([ROW]).to_parquet(tmp_path / "a.parquet")
    pandas.DataFrame([ROW]).to_csv(tmp_path / "b.csv", index=False)
    pandas.read_parquet(tmp_path / "a.parquet").to_csv(tmp_path / "c.csv", index=False)
    for name in ("a.parquet", "b.csv", "c.csv"):
        [turns] = read_sft(str(tmp_path / name))
        assert json.loads(turns[1]["tool_calls"]) == [
            {"type": "function", "function": c} for c in CALLS
        ]
        assert [each["function"] for each in json.loads(turns[0]["tools"])] == TOOLS


def test_a_null_that_is_meant_stays():
    tool = {"name": "f", "parameters": {"properties": {"x": {"default": None}}}}
    call = turn("assistant", None, tool_calls=[{"name": "f", "arguments": {"x": None}}])
    assert (
        to_chatml(conversation({"messages": [ASKED, call], "tools": [tool]}, "")).count("null") == 2
    )


def test_what_would_change_the_training_is_read_or_named():
    row = between(turn("assistant", "No.", loss=False), ASKED, turn("gpt", "So.", loss_scale=2))
    assert conversation(row, "row")[1]["weight"] == "0"
    assert unread_columns(row | {"tools": "a hammer"}) == {"messages[].loss_scale", "tools"}
    with pytest.raises(NoAnswerError, match="object of arguments"):
        conversation(between(turn("tool_call", '{"name": "f", "given": {"x": 1}}')), "row")
    with pytest.raises(InputError, match="field 'tools'"):
        conversation(between() | {"tools": '[{"name": "f"'}, "row")


def test_a_template_without_calls_writes_tags_and_those_of_a_plain_answer_stay_text():
    tokenizer = tokenizer_with(CHATML_TEMPLATE)
    ids, _ = encode_example(tokenizer, conversation(FORMS["Hermes"], "row"), 10**6)
    text = tokenizer.decode(ids)
    assert text.count("<tool_call>\n") == 3 and "user\n<tool_response>\n" in text
    assert ids == encode_example(tokenizer, conversation(ROW, "row"), 10**6).input_ids
    plain = [ASKED, turn("assistant", TAGGED_CALLS)]
    assert conversation({"messages": plain}, "row") == plain


def test_tools_that_the_system_prompt_lists_are_not_listed_again():
    row = FORMS["Hermes"] | {"system": f"<tools>\n{json.dumps(TOOLS)}\n</tools>"}
    assert to_chatml(conversation(row, "row")).count("<tools>") == 1


@pytest.mark.parametrize(("column", "more"), [("tools", {}), ("apis", {"tools": "apis"})])
def test_mapped_columns_keep_the_tools(column, more):
    row = {"log": ROW["messages"], column: TOOLS}
    entry = mapped_entry("rows.jsonl", {"messages": "log", **more}, [row])
    assert to_chatml(entry.adapt(row, "row").conversation) == TEXT


def test_rows_with_other_tools_are_no_duplicates():
    first, second = (conversation(between() | {"tools": [each]}, "row") for each in TOOLS)
    assert key_of(first) != key_of(second)


TURNS = [each for form in FORMS.values() for each in form.get("messages", ())]
FIELDS = st.sampled_from(sorted({name for each in TURNS for name in each}))
VALUES = st.sampled_from([None, 1, [], {}, [None], *(v for each in TURNS for v in each.values())])


@given(st.lists(st.tuples(st.sampled_from(TURNS), st.dictionaries(FIELDS, VALUES, max_size=2))))
def test_any_turns_become_text_or_are_refused(pairs):
    with suppress(InputError):
        turns = conversation(between(*(each | damage for each, damage in pairs)), "row")
        assert all(isinstance(value, str) for each in turns for value in each.values())
