"""`benchmark run` of a model behind an OpenAI-compatible address."""

import json

import pytest
from aiohttp import web

from tests.support.fakes.scripted_llm import ScriptedLLM, completion
from tests.support.runs import jsonl

pytestmark = pytest.mark.compiler
PROBLEMS = [
    {"problem_id": f"p{n}", "prompt": f"Print {n}", "language": "python"}
    | {"tests": [{"stdin": "", "stdout": str(n)}], "stop": ["###"] * (n == 3)}
    for n in (1, 2, 3, 4)
]


def write(words):
    """It is right for odd numbers. An engine would have stopped before the second block."""
    number = int(words.split()[1])
    return f"A draft:\n```python\nprint(0)\n```\n### Code\n```python\nprint({number | 1})\n```"


def test_a_failure_is_no_wrong_answer_and_nothing_is_paid_twice(here, tmp_path, monkeypatch):
    monkeypatch.setenv("HALOFORGE_API_KEY", "the-secret-key")
    llm = ScriptedLLM(lambda words, time: "500" if "Print 3" in words and not time else "ok", write)
    with llm.serving():
        words = "benchmark", "run", "--model", llm.url, "--served-model", "another", "--samples", 1
        words += "--prompts", jsonl(tmp_path / "p.jsonl", PROBLEMS), "--max-tokens", 77
        words += "--output", tmp_path / "a", "--set", "generate.retries=0"
        done = here(*words)
        assert done.returncode == 4 and "1 of 4 requests have no answer" in done.stderr
        assert not (tmp_path / "a/results.json").exists()
        done = here(*words)
        assert done.returncode == 0, done.stderr
        result = json.loads((tmp_path / "a/results.json").read_text())
        assert (result["measures"]["pass@1"]["mean"], result["complete"]) == (0.5, True)
        assert [*llm.answered.values()] == [1] * 4 and llm.keys == {"Bearer the-secret-key"}
        asked = {(each["model"], each["temperature"], each["max_tokens"]) for each in llm.bodies}
        assert asked == {("another", 0, 77)}
        llm.write = lambda words: "```python\nprint(1)\n```"
        assert (
            here(*words, "--served-model", "scripted", "--output", tmp_path / "b").returncode == 0
        )
    assert "-25.0" in here("benchmark", "compare", tmp_path / "a", tmp_path / "b").stdout
    files = (path for path in tmp_path.rglob("*") if path.is_file())
    assert not any(b"the-secret-key" in path.read_bytes() for path in files)


def test_a_temperature_that_was_not_sent_is_not_reported(here, tmp_path):
    with ScriptedLLM(write=write).serving() as llm:
        words = "benchmark", "run", "--model", llm.url, "--samples", 1, "--output", tmp_path / "a"
        words += "--prompts", jsonl(tmp_path / "p.jsonl", PROBLEMS)
        done = here(*words, "--set", "generate.temperature=null")
    assert done.returncode == 0, done.stderr
    assert llm.bodies and not any("temperature" in each for each in llm.bodies)
    assert "temperature chosen by the server" in done.stdout
    result = json.loads((tmp_path / "a/results.json").read_text())
    assert result["settings"]["by_server"] == ["temperature", "top_p", "top_k"]
    assert "temperature chosen by the server" in (tmp_path / "a/report.html").read_text()


def test_a_limit_on_tokens_stops_it(here, tmp_path):
    with ScriptedLLM(write=write).serving() as llm:
        words = (
            "benchmark",
            "run",
            "--model",
            llm.url,
            "--max-tokens",
            64,
            "--output",
            tmp_path / "a",
        )
        words += "--prompts", jsonl(tmp_path / "p.jsonl", PROBLEMS)
        done = here(*words, "--set", "generate.max_tokens=300")
    assert done.returncode == 3 and "generate.max_tokens is used up" in done.stderr
    assert 0 < 30 * llm.answered.total() <= 300


class Strict(ScriptedLLM):
    async def answer(self, request):
        body = await request.json()
        if body.get("max_completion_tokens") != 77:
            error = {"message": "'max_tokens' is not supported. Use 'max_completion_tokens'."}
            return web.json_response({"error": error}, status=400)
        if "Print 2" in str(body):
            return web.json_response(completion("", "content_filter"))
        return await super().answer(request)


def test_a_server_with_the_newer_limit_field_and_a_content_filter(here, tmp_path):
    with Strict(write=write).serving() as llm:
        words = "benchmark", "run", "--model", llm.url, "--samples", 1, "--output", tmp_path / "a"
        done = here(*words, "--max-tokens", 77, "--prompts", jsonl(tmp_path / "p.jsonl", PROBLEMS))
    assert done.returncode == 0 and "content filter ended 1 of 4 replies" in done.stderr
