"""`halo-forge serve` with the bundled model, asked by OpenAI's own client."""

import json
import re
import shutil
import subprocess
import sys

import openai
import psutil
import pytest
from openai import OpenAI

from haloforge.model.bases import CPU_DEFAULT_MODEL
from tests.support.builders.adapters import random_adapter
from tests.support.processes import family, living, names, wait_until
from tests.support.servers.serving import answer_of, served

pytestmark = [pytest.mark.ray, pytest.mark.compiler]
KEY = "key-of-the-test"
SYSTEM = "You write programs in C++."
QUESTION = [{"role": "user", "content": "Print the sum of two integers."}]
TOKENS = 12


@pytest.fixture(scope="module")
def adapters(tmp_path_factory):
    """`one`, trained with a system prompt, `two`, and `large`, of a higher rank."""
    folder = tmp_path_factory.mktemp("adapters")
    random_adapter(CPU_DEFAULT_MODEL, folder / "one", 1, std=0.1, system=SYSTEM)
    random_adapter(CPU_DEFAULT_MODEL, folder / "two", 2, std=0.1)
    random_adapter(CPU_DEFAULT_MODEL, folder / "large", 3, rank=40)
    return folder


@pytest.fixture(scope="module")
def run(adapters, tmp_path_factory):
    """The folder of a RAFT run after its first cycle."""
    folder = tmp_path_factory.mktemp("raft")
    shutil.copytree(adapters / "one", folder / "cycle_1_final")
    return folder


@pytest.fixture(scope="module")
def server(run, adapters, tmp_path_factory):
    settings = ["rollout.dtype=float32", "rollout.kv_cache_gb=0.25", "serve.verified_samples=2"]
    log = tmp_path_factory.mktemp("serve") / "log"
    models = [str(run), f"two={adapters / 'two'}"]
    with served(models, log, *settings, environment={"HALOFORGE_API_KEY": KEY}) as found:
        yield found


@pytest.fixture(scope="module")
def client(server):
    return OpenAI(base_url=server.address, api_key=KEY, max_retries=0, timeout=120)


def streamed(client, model):
    """The answer, what the model is called in it, and in how many pieces it came."""
    text, called, pieces = "", "", 0
    stream = client.chat.completions.create(
        model=model, messages=QUESTION, stream=True, temperature=0, max_tokens=TOKENS
    )
    for piece in stream:
        called = piece.model
        if piece.choices and piece.choices[0].delta.content:
            text += piece.choices[0].delta.content
            pieces += 1
    return text, called, pieces


def test_a_token_streams_and_other_adapters_answer_by_name(client, run, adapters):
    listed = [model.id for model in client.models.list().data]
    assert listed == ["latest", "cycle_1_final", "two", CPU_DEFAULT_MODEL]
    by_name = {name: streamed(client, name) for name in listed}
    expected = {
        "cycle_1_final": answer_of(run / "cycle_1_final", QUESTION, TOKENS),
        "two": answer_of(adapters / "two", QUESTION, TOKENS),
        CPU_DEFAULT_MODEL: answer_of(CPU_DEFAULT_MODEL, QUESTION, TOKENS),
    }
    assert {name: by_name[name][0] for name in expected} == expected
    assert len(set(expected.values())) == 3, "adapters that say the same show nothing"
    assert by_name["latest"][:2] == by_name["cycle_1_final"][:2]
    assert by_name[CPU_DEFAULT_MODEL][1] == CPU_DEFAULT_MODEL
    assert re.fullmatch(rf"{CPU_DEFAULT_MODEL}:two:[0-9a-f]{{12}}", by_name["two"][1])
    assert by_name["two"][2] > 1, "it came in pieces"


def test_editors_and_agents_are_answered(client):
    model = client.models.retrieve(CPU_DEFAULT_MODEL)
    assert model.model_extra and 4096 < model.model_extra["max_model_len"] < 8192, "what memory has"
    asked = {"model": CPU_DEFAULT_MODEL, "messages": QUESTION, "temperature": 0}
    for most in (4096, 100_000):
        with client.chat.completions.create(**asked, max_tokens=most, stream=True) as stream:
            assert next(iter(stream)).choices
        completed = {
            "model": CPU_DEFAULT_MODEL,
            "prompt": "def add(",
            "max_tokens": most,
            "stream": True,
        }
        with client.completions.create(**completed) as stream:
            assert next(iter(stream)).choices
    twice = client.chat.completions.create(**asked, max_tokens=TOKENS, n=2)
    expected = streamed(client, CPU_DEFAULT_MODEL)[0]
    assert [choice.message.content for choice in twice.choices] == [expected] * 2

    city = {"type": "object", "properties": {"city": {"enum": ["Oslo"]}}, "required": ["city"]}
    tool = {"type": "function", "function": {"name": "weather", "parameters": city}}
    asked |= {"tools": [tool], "max_tokens": 8 * TOKENS}
    [offered] = client.chat.completions.create(**asked).choices
    assert offered.message.tool_calls, "the bundled template shows the tools to this model"
    [declined] = client.chat.completions.create(**asked, tool_choice="none").choices
    assert declined.message.content and not declined.message.tool_calls
    asked["tool_choice"] = {"type": "function", "function": {"name": "weather"}}
    [call] = client.chat.completions.create(**asked).choices[0].message.tool_calls or []
    assert json.loads(call.function.arguments) == {"city": "Oslo"}


def test_an_answer_is_judged_by_the_tests_of_its_request(client):
    question = [{"role": "user", "content": "Repeat this code:\n```python\nprint(42)\n```"}]
    asked = {"model": CPU_DEFAULT_MODEL, "messages": question, "temperature": 0, "max_tokens": 40}
    for printed, passed in (("42", True), ("41", False)):
        tests = {"language": "python", "tests": [{"stdin": "", "stdout": printed}]}
        answer = client.chat.completions.create(**asked, extra_body={"verify": tests})
        assert "print(42)" in answer.choices[0].message.content
        assert answer.verified["passed"] == passed and answer.verified["drawn"] == 1
    with pytest.raises(openai.BadRequestError, match="no toolchain for language 'cobol'"):
        tests["language"] = "cobol"
        client.chat.completions.create(**asked, extra_body={"verify": tests})


def test_the_adapter_s_own_system_prompt_gives_way_to_the_client_s(client):
    def asked(*system):
        turns = [{"role": "system", "content": text} for text in system] + QUESTION
        answer = client.chat.completions.create(
            model="latest", messages=turns, temperature=0, max_tokens=TOKENS
        )
        return answer.usage.prompt_tokens, answer.choices[0].message.content

    assert asked() == asked(SYSTEM) != asked("Answer in French.")


def test_a_new_cycle_is_served_without_a_restart(client, server, run, adapters):
    before = server.replicas()
    assert len(before) == 1
    old = streamed(client, "latest")
    shutil.copytree(adapters / "two", run / "partial")
    (run / "partial").rename(run / "cycle_2_final")
    assert streamed(client, "cycle_2_final")[0] == streamed(client, "two")[0] != old[0]
    assert wait_until(lambda: streamed(client, "latest")[1] != old[1], 20)
    assert streamed(client, "latest")[0] == streamed(client, "two")[0]
    assert streamed(client, "cycle_1_final") == old
    assert server.says("models: also cycle_2_final")
    assert server.replicas() == before


def test_other_weights_under_a_name_answer_as_soon_as_they_are_there(client, run, adapters):
    shutil.copytree(adapters / "one", run / "cycle_3_final")
    old = streamed(client, "cycle_3_final")
    (run / "cycle_3_final").rename(run / "gone")
    shutil.copytree(adapters / "two", run / "cycle_3_final")
    shutil.rmtree(run / "gone")
    assert wait_until(lambda: streamed(client, "cycle_3_final")[1] != old[1], 20)
    assert streamed(client, "cycle_3_final")[0] == streamed(client, "two")[0]


def test_what_cannot_be_answered_is_said_in_openai_s_form(client, server, run, adapters):
    def refusal(model):
        with pytest.raises(openai.NotFoundError) as caught:
            streamed(client, model)
        body = caught.value.body
        return str(body["message"])

    assert refusal("gpt-4").startswith("no model 'gpt-4'; available: latest, cycle_1_final,")
    shutil.copytree(adapters / "large", run / "cycle_9_final")
    assert refusal("cycle_9_final").endswith("restart the server with serve.max_lora_rank=40")
    shutil.rmtree(run / "cycle_9_final")
    with pytest.raises(openai.BadRequestError):
        client.completions.create(model="two", prompt="x " * 9000, max_tokens=1)
    for wrong in (None, "another"):
        stranger = OpenAI(base_url=server.address, api_key=wrong or "none", max_retries=0)
        with pytest.raises(openai.AuthenticationError, match="API key"):
            stranger.models.list()
        with pytest.raises(openai.AuthenticationError, match="API key"):
            streamed(stranger, "two")
    assert streamed(client, "two")[0], "all of which harmed nothing"


def test_it_listens_on_this_machine_alone(server):
    port = int(server.address.rpartition(":")[2].removesuffix("/v1"))
    listening = [
        each.laddr
        for each in psutil.net_connections("tcp")
        if each.status == psutil.CONN_LISTEN and each.laddr and each.laddr.port == port
    ]
    assert {place.ip for place in listening} == {"127.0.0.1"}


def test_a_second_server_there_is_refused_at_once(server, run):
    port = server.address.rpartition(":")[2].removesuffix("/v1")
    command = [sys.executable, "-m", "haloforge", "serve", "--model", str(run), "--port", port]
    done = subprocess.run(command, capture_output=True, text=True, timeout=120)
    assert done.returncode == 3
    assert f"cannot listen at 127.0.0.1:{port}: Address already in use" in done.stderr


def test_it_is_asked_for_data(server, tmp_path, monkeypatch, here):
    """So small a model writes no exercise that holds; what it wrote is kept with the reason."""
    output = tmp_path / "data.jsonl"
    monkeypatch.setenv("HALOFORGE_API_KEY", KEY)
    command = ["data", "generate", "--topic", "python_testing", "--output", output]
    command += ["--backend", server.address, "--model", CPU_DEFAULT_MODEL, "--count", "3"]
    command += ["--set", "generate.answer_tokens=64"]

    done = here(*command)
    assert done.returncode == 1, done.stderr
    assert f"{output}: no generated problem passed the checks" in done.stderr
    rejected = output.with_name("data.rejected.jsonl").read_text().splitlines()
    assert len({json.loads(line)["request"] for line in rejected}) == 3
    assert all(json.loads(line)["answer"] for line in rejected)
    answers = output.with_name("data.jsonl.answers") / "answers.jsonl"
    first = answers.read_bytes()
    assert here(*command).returncode == 1
    assert answers.read_bytes() == first, "nothing is asked for again"


def test_a_dead_engine_is_replaced(server, client):
    [replica] = server.replicas()
    [engine] = [each for each in replica.children() if "EngineCore" in " ".join(each.cmdline())]
    engine.kill()

    def answers():
        try:
            return bool(streamed(client, "two")[0])
        except openai.OpenAIError:
            return False

    assert not answers()
    assert wait_until(answers, 240)
    assert server.says("engines: running")
    assert server.replicas() != [replica]


def test_it_ends_when_it_is_told_to_after_its_answer_and_leaves_nothing(server, client):
    started = family(server.process.pid)
    asked = {"model": CPU_DEFAULT_MODEL, "messages": QUESTION, "max_tokens": 100, "stream": True}
    stream = client.chat.completions.create(**asked, extra_body={"min_tokens": 100})
    next(stream)
    server.process.terminate()  # as Ctrl-C
    assert [piece.choices[0].finish_reason for piece in stream][-1] == "length"
    assert server.process.wait(timeout=60) == 0
    assert "stopping the server" in server.log.read_text()
    assert wait_until(lambda: not living(started), 30), names(started)
