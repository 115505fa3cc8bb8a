"""Where a completion stops: at the fence that closes the block with its answer."""

import asyncio
from types import SimpleNamespace

import pytest

from haloforge.rollout.engine import FENCE_LINE, Prompt, end_of_answer, engine_kind, must_continue
from haloforge.rollout.settings import RolloutSettings, Sampling, sampling_of
from haloforge.rollout.vllm_engine import VllmEngine
from haloforge.tasks.parsing import parse_problem
from haloforge.tasks.task import Task

SAMPLING = Sampling(temperature=0.0, top_p=1.0, max_tokens=100, stop_at_fence=True)


@pytest.mark.parametrize(
    ("text", "is_open"),
    [
        ("```cpp\nint main() {}\n", True),
        ("```cpp\nint main() {}\n```\n", False),
        ("Here it is:\n```\n", True),
        ("```\n3\n1 2 3\n```\n", True),
        ("- step\n  ```cpp\n  int x;\n", True),
    ],
)
def test_whether_a_block_is_open(text, is_open):
    assert must_continue(text, Prompt([])) is is_open


@pytest.mark.parametrize(
    ("reasoning", "text", "is_open"),
    [
        ("", "<think>\nFirst:\n```\nx\n```\n", True),
        ("<think>", "\nFirst:\n```\nx\n```\n", True),
        ("<think>", "\nFirst ```\n</think>\n```\nx\n```\n", False),
        ("[THINK]", "\n[/THINK]\n```\n", True),
    ],
)
def test_a_block_in_the_reasoning_ends_no_answer(reasoning, text, is_open):
    assert (
        must_continue(text.replace("\nx\n", "\nint main() {}\n"), Prompt([], reasoning=reasoning))
        is is_open
    )


@pytest.mark.parametrize(
    ("text", "kept"),
    [
        ("```cpp\nint x;\n```\nand prose", "```cpp\nint x;\n```\n"),
        ("Look:\n```\nint main() {}\n```\nand prose", "Look:\n```\nint main() {}\n```\n"),
        ("```cpp\nint x;\n", None),
        ("prose only\n", None),
        ("```\n```\nrest", None),
    ],
)
def test_where_the_first_block_closes(text, kept):
    end = end_of_answer(text, Prompt([]))
    assert (text[:end] if end is not None else None) == kept


STDIO = {"tests": [{"stdin": "1 2", "stdout": "3"}]}
CALLS = {
    "signature": "def add(a: int, b: int) -> int",
    "tests": [{"stdin": "1\n2", "stdout": "3"}],
}
SQL = {"database": "CREATE TABLE t (a); INSERT INTO t VALUES (1);", "expected_rows": 1}


@pytest.mark.parametrize(
    ("language", "fields", "before", "answer"),
    [
        ("cpp", STDIO, "cpp\nint add(int a, int b) { return a + b; }", "int main() {}"),
        ("python", STDIO, "python\na, b = map(int, input().split())", "print(a + b)"),
        ("bash", STDIO, "bash\nchmod +x add.sh", "read a b; echo $((a + b))"),
        ("python", {"test_code": "assert f(1) == 2"}, "python\nprint(f(1))", "def f(n): return 2"),
        ("rust", CALLS, "rust\nfn helper() {}", "fn add(a: i32, b: i32) -> i32 { a + b }"),
        (
            "cpp",
            CALLS,
            "cpp\nadd(1, 2);",
            "class S { int add(int a, int b) { return 3; } };",
        ),
        ("lua", CALLS, "lua\nprint(add(1, 2))", "local function add(a, b) return a + b end"),
        ("sql", SQL, "sql\nCREATE TABLE t (a);", "SELECT a FROM t"),
    ],
)
def test_examples_commands_and_helpers_do_not_end_a_completion(language, fields, before, answer):
    problem = parse_problem({"prompt": "Add.", "language": language, **fields}, "row")
    prompt = Prompt([1], awaited=Task(problem).awaited_block("auto"))
    blocks = ["\n1 2", "text\n3", "bash\npip install numpy", before, f"{language}\n{answer}"]
    parts = [f"Next:\n```{block}\n```\n" for block in blocks]
    text = "".join(parts)
    assert end_of_answer(f"{text}That is all.\n```\nx\n```\n", prompt) == len(text)
    engine = ScriptedEngine(*parts, "never asked for")
    sampling = SAMPLING.model_copy(update={"max_tokens": 1000})
    assert asyncio.run(engine.generate(prompt, sampling)).text == text


class ScriptedEngine(VllmEngine):
    """The engine's loop over answers that are given here, one a request to vLLM."""

    def __init__(self, *answers):
        self._answers = list(answers)
        self._stop_token_ids = [2]
        self.prompts = []

    async def _complete(self, prompt_ids, params, on_first_token):
        self.prompts.append(prompt_ids)
        text = self._answers.pop(0)
        stopped = text.endswith(FENCE_LINE)
        return SimpleNamespace(
            text=text,
            token_ids=[ord(c) for c in text],
            logprobs=[{ord(c): SimpleNamespace(logprob=-ord(c))} for c in text],
            stop_reason=FENCE_LINE if stopped else None,
            finish_reason="stop",
        )


def test_an_opening_fence_without_a_tag_does_not_end_the_answer():
    engine = ScriptedEngine("Look:\n```\n", "int main() {}\n```\n", "never asked for")
    sampling = SAMPLING.model_copy(update={"logprobs": True})
    answer = asyncio.run(engine.generate(Prompt([1, 2]), sampling))
    assert answer.text == "Look:\n```\nint main() {}\n```\n"
    assert answer.token_ids == [ord(c) for c in answer.text]
    assert answer.logprobs == [-token for token in answer.token_ids]
    assert engine.prompts[1] == [1, 2, *map(ord, "Look:\n```\n")]


def test_the_start_of_the_answer_is_part_of_it():
    """Its fence is open, so that the next one closes the block."""
    engine = ScriptedEngine("\n    return 0;\n}\n```\n", "never asked for")
    start = "```cpp\nint main() {"
    answer = asyncio.run(engine.generate(Prompt([1, 2, 3], start), SAMPLING))
    assert answer.text == "```cpp\nint main() {\n    return 0;\n}\n```\n"
    assert answer.num_tokens == len(answer.text) - len(start)


def test_the_engine_is_vllm_where_it_is_installed(monkeypatch):
    found = {"vllm": object()}
    monkeypatch.setattr("importlib.util.find_spec", found.get)
    assert engine_kind(RolloutSettings()) == "vllm"
    found.clear()
    assert engine_kind(RolloutSettings()) == "transformers"
    assert engine_kind(RolloutSettings(engine="vllm")) == "vllm"


def test_top_k_reaches_vllm_and_is_off_where_it_is_greedy():
    settings = RolloutSettings(top_k=20)
    engine = ScriptedEngine()
    assert engine._params(sampling_of(settings), 8, None).top_k == 20
    assert engine._params(sampling_of(settings, greedy=True), 8, None).top_k == 0
    assert engine._params(sampling_of(RolloutSettings()), 8, None).top_k == 0
