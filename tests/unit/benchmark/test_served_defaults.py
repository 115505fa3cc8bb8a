"""What a benchmark asks of a server by default, and what it records of that."""

import json
from urllib.parse import urlsplit

import pytest
from aiohttp import web

import haloforge
from haloforge.benchmark import measure
from haloforge.client import backends
from haloforge.config.generate import GenerateSettings
from haloforge.errors import InputError, ResourceError
from haloforge.runtime.sampling.server_source import ModelServer
from tests.support.fakes.scripted_llm import ScriptedLLM, completion
from tests.support.runs import jsonl

pytestmark = [pytest.mark.compiler, pytest.mark.slow]
RIGHT = "```python\nprint(1)\n```"
PROBLEM = {"prompt": "Print 1", "language": "python", "tests": [{"stdin": "", "stdout": "1"}]}


class Reasoning(ScriptedLLM):
    """It needs 3,000 tokens before it answers."""

    unfinished = ""

    async def answer(self, request):
        body = await request.json()
        self.bodies.append(body)
        is_cut = (body.get("max_tokens") or body["max_completion_tokens"]) < 3000
        reply = completion(self.unfinished, "length") if is_cut else completion(RIGHT)
        return web.json_response(reply)


@pytest.fixture
def measured(tmp_path):
    def run(llm, problem=PROBLEM, **settings):
        given = {"prompts": str(jsonl(tmp_path / "p.jsonl", [problem])), "samples": 2, **settings}
        return haloforge.benchmark(llm.url, tmp_path / "scores", resamples=100, **given)

    return run


def stand_in_for(service, llm, monkeypatch):
    known = backends.backends()[service].model_copy(update={"url": llm.url})
    monkeypatch.setattr(backends, "backends", lambda: {service: known})
    assert urlsplit(llm.url).hostname == "127.0.0.1"


def test_a_known_service_gets_room_to_reason_unless_a_limit_is_set(measured, monkeypatch):
    with Reasoning().serving() as llm:
        stand_in_for("openai", llm, monkeypatch)
        result = measured(llm)
        assert (result.measures["pass@1"].mean, result.settings.max_tokens) == (1, 32768)
        assert "top_p" not in llm.bodies[0] and result.settings.by_server == ["top_p", "top_k"]
        # Choosing the default limit resumes the same benchmark.
        assert measured(llm, generate__answer_tokens=32768).complete and len(llm.bodies) == 2
        assert measured(llm, max_tokens=4000, fresh=True).settings.max_tokens == 4000
        assert llm.bodies[-1]["max_completion_tokens"] == 4000


def test_a_teacher_at_a_known_service_gets_its_limit(monkeypatch):
    with Reasoning().serving() as llm:
        stand_in_for("deepseek", llm, monkeypatch)
        teacher = ModelServer.at(llm.url, None, "raft.teacher_model", GenerateSettings())
    assert teacher.settings.answer_tokens == 32768


@pytest.mark.parametrize("unfinished", ["", "<think>\nLet me try\n```python\nprint(2)\n```"])
def test_reasoning_that_was_cut_off_is_wrong_only_at_a_chosen_limit(measured, unfinished):
    with Reasoning().serving() as llm:
        llm.unfinished = unfinished
        with pytest.raises(InputError, match=r"still reasoning .* 1024 tokens ran out"):
            measured(llm)
        assert measured(llm, generate__answer_tokens=1024, fresh=True).measures["pass@1"].mean == 0


def test_a_prompt_that_the_server_cut_stops_the_benchmark(measured):
    long = PROBLEM | {"prompt": "Print 1, not 2. " * 1500}
    with ScriptedLLM(write=lambda _: RIGHT, context=4096).serving() as llm:
        with pytest.raises(ResourceError, match="seems to have truncated a prompt"):
            measured(llm, long)
        llm.context = 24_000
        assert measured(llm, long).complete


def test_the_result_claims_only_what_was_sent(measured):
    with ScriptedLLM(write=lambda _: RIGHT).serving() as llm:
        used = measured(llm).settings
        assert (llm.bodies[-1]["top_p"], used.top_p, used.by_server) == (1, 1, ["top_k"])
        used = measured(llm, generate__extra_body={"top_p": 0.5, "top_k": 9}, fresh=True).settings
        assert (llm.bodies[-1]["top_p"], used.top_p, used.top_k) == (0.5, 0.5, 9)
        assert measured(llm, samples=1, fresh=True).settings.by_server == used.by_server == []


def test_a_benchmark_that_began_without_these_defaults_resumes_so(measured, monkeypatch, tmp_path):
    with ScriptedLLM(write=lambda _: RIGHT).serving() as llm:
        stand_in_for("deepseek", llm, monkeypatch)
        with monkeypatch.context() as released:
            released.setattr(measure, "with_server_defaults", lambda settings, *_: settings)
            measured(llm)
        assert json.loads((tmp_path / "scores/run.json").read_text())["generate"] == {}
        used = measured(llm).settings
    assert (used.max_tokens, used.by_server, len(llm.bodies)) == (1024, ["top_p", "top_k"], 2)
