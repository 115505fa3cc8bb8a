"""Conversations in the forms that data sets have them in, for all who read them."""

import json
from pathlib import Path

import pytest

from haloforge.data.lines import Writing
from haloforge.data.plan import plan
from haloforge.data.prompts import problem_fields_of_row
from haloforge.data.sources import find_source
from haloforge.data.validate.rows import check_row
from haloforge.errors import InputError
from haloforge.tasks.conversations import turns_of
from haloforge.tasks.forms.problem import problem_with_tested_names
from haloforge.tasks.parsing import parse_problem
from haloforge.tasks.sft import read_sft
from tests.support.builders.prepared import OWN, written

ASKED, ANSWER = "Sort the list.", "```python\nvalues.sort()\n```"
USER = {"role": "user", "content": ASKED}
MODEL = {"role": "assistant", "content": ANSWER}
TURNS = [USER, MODEL]
SYSTEM = {"role": "system", "content": "Be brief."}
CODE = "values = [3, 1, 2]"
ABOUT = {"role": "user", "content": f"{ASKED}\n\n{CODE}"}
GPT = [{"from": "human", "value": ASKED}, {"from": "gpt", "value": ANSWER}]
BOT = [{"role": "developer", "content": "Be brief."}, USER, {"role": "bot", "content": ANSWER}]
THOUGHT = [USER, {**MODEL, "content": f"<think>\nHm.\n</think>\n\n{ANSWER}"}]
FORMS = [
    ({"conversations": GPT}, TURNS),
    ({"id": "7", "conversations": TURNS, "system": "Be brief."}, [SYSTEM, *TURNS]),
    ({"conversation": json.dumps(TURNS)}, TURNS),
    ({"messages": repr(TURNS)}, TURNS),
    ({"messages": f"[{USER}\n {MODEL}]"}, TURNS),  # an array of NumPy's, saved by pandas
    ({"messages": [{**USER, "role": " Human "}, {**MODEL, "role": "AI"}]}, TURNS),
    ({"messages": BOT}, [SYSTEM, *TURNS]),
    ({"messages": [{**USER, "content": [{"type": "text", "text": ASKED}]}, MODEL]}, TURNS),
    ({"instruction": ASKED, "input": CODE, "output": ANSWER}, [ABOUT, MODEL]),
    ({"instruction": ASKED, "input": "", "output": ANSWER, "prompt": f"Below: {ASKED}"}, TURNS),
    ({"instruction": ASKED, "input": float("nan"), "output": ANSWER}, TURNS),
    ({"instruction": ASKED, "input": CODE, "output": ANSWER, "text": f"{ASKED}{CODE} {ANSWER}"},
     [ABOUT, MODEL]),
    ({"instruction": ASKED, "output": ANSWER, "history": [["Hello.", "Hi."]]},
     [{"role": "user", "content": "Hello."}, {"role": "assistant", "content": "Hi."}, *TURNS]),
    ({"instruction": ASKED, "context": CODE, "response": ANSWER, "category": 1}, [ABOUT, MODEL]),
    ({"question": ASKED, "answer": ANSWER}, TURNS),
    ({"prompt": ASKED, "answer": ANSWER, "date": "2024-09-01"}, TURNS),
    ({"messages": TURNS, "date": 20240901}, TURNS),
    ({"system_prompt": "Be brief.", "question": ASKED, "response": ANSWER}, [SYSTEM, *TURNS]),
    ({"problem": ASKED, "solution": ANSWER}, TURNS),
    ({"input": ASKED, "output": ANSWER}, TURNS),
    ({"prompt": ASKED, "completion": ANSWER}, TURNS),
    ({"prompt": [USER], "completion": [MODEL]}, TURNS),
    ({"prompt": json.dumps([USER]), "completion": repr([MODEL])}, TURNS),
    ({"prompt": ASKED, "completion": "\n    return 1\n"},
     [USER, {**MODEL, "content": "    return 1"}]),
    ({"messages": TURNS, "system": "Be brief."}, [SYSTEM, *TURNS]),
    ({"messages": [SYSTEM, *TURNS], "system_prompt": "Be long."}, [SYSTEM, *TURNS]),
    ({"messages": [USER, {**MODEL, "reasoning_content": "Hm.\n"}]}, THOUGHT),
    ({"messages": [USER, {**THOUGHT[1], "thinking": "Hm."}]}, THOUGHT),
]  # fmt: skip


def of(path, *rows):
    path.write_text("".join(json.dumps(row) + "\n" for row in rows))
    return str(path)


@pytest.mark.parametrize(("row", "turns"), FORMS)
def test_a_form_is_the_same_conversation_to_all_who_read_it(row, turns, tmp_path):
    [found] = written(Writing(OWN, "sft"), row)
    assert json.loads(found["row"])["messages"] == turns
    path = of(tmp_path / "rows.jsonl", row)
    assert [*read_sft(path)] == [turns]
    assert plan(find_source(path), tmp_path / "o.jsonl").purpose == "sft"
    assert check_row(json.dumps(row), "x, line 1", None).turns == turns
    assert parse_problem(problem_fields_of_row(row, "x"), "x").turns() == turns[:-1]
    assert turns_of(row, "x")[-2:] == turns[-2:]


def test_a_problem_is_the_same_with_a_system_prompt_beside_it(tmp_path):
    row = {"messages": TURNS, "system": "Be brief."}
    path = of(tmp_path / "rows.jsonl", row)
    mapped = find_source(path, fields={"messages": "messages", "system": "system"})
    assert plan(mapped, tmp_path / "o.jsonl").purpose == "sft"
    plain = json.loads(written(Writing(OWN, "problems"), {"prompt": ASKED})[0]["row"])
    for source in (OWN, mapped):
        asked, answered = (
            json.loads(written(Writing(source, purpose), row)[0]["row"])
            for purpose in ("problems", "sft")
        )
        assert (asked["prompt"], asked["system"]) == (ASKED, "Be brief.")
        assert answered["messages"] == [SYSTEM, *TURNS]
        assert asked["problem_id"] == answered["problem_id"] == plain["problem_id"]


def test_a_problem_keeps_what_stands_beside_its_answer():
    row = {"messages": TURNS, "language": "C++", "tags": "lists, regex"}
    row["test_cases"] = [{"input": "2 1", "output": "1 2"}]
    [found] = written(Writing(OWN, "problems"), row)
    for problem in (
        json.loads(found["row"]),
        problem_with_tested_names(problem_fields_of_row(row, "x"), "x").model_dump(),
    ):
        assert problem["tests"] == [{"stdin": "2 1", "stdout": "1 2"}]
        assert (problem["language"], problem["tags"]) == ("cpp", ["lists", "regex"])
    assert "language" not in problem_fields_of_row({**row, "language": "English"}, "x")
    calls = {"fn_name": "sort", "inputs": [[[2, 1]]], "outputs": [[1, 2]]}
    one, other = (
        json.loads(written(Writing(OWN, purpose), {"messages": TURNS, **calls})[0]["row"])
        for purpose in ("problems", "sft")
    )
    assert one["entry_point"] == "sort" and one["problem_id"] == other["problem_id"]


def test_the_body_of_a_function_is_fenced_with_its_indentation():
    [found] = written(
        Writing(OWN, "sft", "python"), {"prompt": "def one():", "completion": "    return 1"}
    )
    assert json.loads(found["row"])["messages"][1]["content"] == "```python\n    return 1\n```"


def test_plain_turns_are_taken_as_they_are(tmp_path):
    turns = [SYSTEM, USER, {"role": "assistant", "content": " a\n"}, USER, MODEL]
    rows = read_sft(of(tmp_path / "rows.jsonl", {"messages": turns, "prompt": "x", "stars": 5}))
    assert [*rows] == [turns]


def test_what_gives_no_answer_to_learn_is_left_out_and_counted():
    thanks = {"role": "user", "content": "Thank you."}
    called = {"role": "assistant", "content": "Let me look.", "tool_calls": [{"id": "1"}]}
    rows = [
        {"messages": [*TURNS, thanks]},
        {"messages": [USER]},
        {"messages": [USER, called, {"role": "tool", "content": "3"}, MODEL]},
        {
            "conversations": [
                {"from": "human", "value": "1?"},
                {"from": "function_call", "value": "{}"},
            ]
        },
        {"messages": [USER, {"role": "assistant", "tool_calls": [{"id": "1"}]}]},
        {"messages": [USER, {"role": "assistant", "content": None}]},
        {"messages": [USER, {"role": "assistant", "content": " \n"}]},
        {"question": ASKED, "answer": None},
        {"question": "-", "answer": ANSWER},
        {"instruction": "", "output": "x", "text": "x" * 50},
    ]
    kept, *others = written(Writing(OWN, "sft"), *rows)
    assert json.loads(kept["row"])["messages"] == TURNS
    assert [found["left_out"] for found in others] == [
        "it has neither an answer nor a reference solution in cpp",
        *["a tool call lacks a name, or a JSON object of arguments"] * 3,
        *["its last answer is empty"] * 2,
        *["its prompt or its answer is empty"] * 3,
    ]
    assert not any(found["stops"] for found in others)
    asked, *_, blank, _, _, _ = written(Writing(OWN, "problems"), *rows)
    assert json.loads(asked["row"])["messages"] == [*TURNS, thanks], "all of it is asked"
    assert json.loads(blank["row"])["prompt"] == ASKED


@pytest.mark.parametrize(
    ("row", "fault"),
    [
        (
            {"messages": [{**USER, "role": "narrator"}, MODEL]},
            "role 'narrator' is not one of system, ",
        ),
        ({"messages": [{**USER, "content": [{"image": "x.png"}]}, MODEL]}, "'content' is not text"),
        ({"messages": [{"role": "user"}, MODEL]}, "under the key 'content' or 'value'"),
        ({"messages": ["Hello."]}, "expected an object with the keys 'role' and 'content'"),
        ({"conversations": "Hello."}, "field 'conversations': expected a list of turns"),
        (
            {"prompt": ASKED, "completion": ANSWER, "label": False},
            "has an unexpected field 'label' besides",
        ),
        (
            {"question": ASKED, "answer": ANSWER, "solution": CODE},
            "has an unexpected field 'solution' besides",
        ),
        (
            {
                "question": ASKED,
                "answer": ANSWER,
                "prompt": f"{CODE} is a list. {ASKED}" + "!" * 40,
            },
            "has an unexpected field 'prompt' besides",
        ),
        (
            {"instruction": ASKED, "context": CODE, "response": ANSWER, "output": CODE},
            "--map prompt=instruction --map answer=output --map input=context",
        ),
        ({"prompt": ASKED, "answer": "x", "history": [["1", "2", "3"]]}, "in turn 1"),
        (
            {"instruction": ASKED, "output": ANSWER, "history": 5},
            "field 'history': expected a list",
        ),
        ({"problem": ASKED, "input": "1", "output": "2"}, "'input' and 'output' are ambiguous"),
    ],
)
def test_what_may_be_misread_stops_with_its_name(row, fault):
    [found] = written(Writing(OWN, "sft"), row)
    assert found["stops"] and found["fault"].startswith("rows.jsonl, line 1: ")
    assert fault in found["fault"]


def test_a_map_of_alpaca_s_columns_keeps_what_the_question_is_about(tmp_path):
    path = of(tmp_path / "rows.jsonl", {"instruction": ASKED, "input": CODE, "output": ANSWER})
    for more in ({}, {"input": "input"}):
        named = {"prompt": "instruction", "answer": "output", **more}
        [found] = written(Writing(find_source(path, fields=named), "sft"), Path(path).read_text())
        assert json.loads(found["row"])["messages"] == [ABOUT, MODEL]


def test_the_first_rows_together_say_what_a_file_is(tmp_path):
    def purpose(*rows, chosen=None):
        source = find_source(of(tmp_path / "rows.jsonl", *rows))
        return plan(source, tmp_path / "o.jsonl", chosen).purpose

    goes_on, problem = {"messages": [*TURNS, USER]}, {"prompt": ASKED, "test_code": "assert True"}
    assert purpose(goes_on, {"messages": TURNS}) == "sft"
    assert purpose({"question": ASKED, "answer": ""}, {"question": ASKED, "answer": "x"}) == "sft"
    assert purpose(goes_on, problem) == purpose(goes_on) == "problems"
    with pytest.raises(InputError, match=r"an answer, such as .*line 2, and .*none, .*line 1;"):
        purpose(problem, {"messages": TURNS})
    assert purpose(problem, {"messages": TURNS}, chosen="sft") == "sft"
