"""A served model whose chat template knows no tools makes tool calls for OpenAI's client."""

import json

import pytest
from openai import OpenAI

from haloforge.model.policy import resolve_policy
from haloforge.tasks.chat import render_prompt
from haloforge.tasks.tools import BASH, with_tools
from tests.support.episodes import READ, make_calling_model
from tests.support.servers.serving import served

pytestmark = pytest.mark.ray
QUESTION = [{"role": "user", "content": "Look."}]


def test_calls_are_parsed_whole_and_in_a_stream(tmp_path):
    model = make_calling_model(tmp_path / "agent")
    settings = "rollout.dtype=float32", "rollout.kv_cache_gb=0.1"
    tools = [{"type": "function", "function": BASH}]
    asked = {"model": "agent", "messages": QUESTION, "tools": tools, "temperature": 0}
    with served([f"agent={model}"], tmp_path / "log", *settings) as server:
        client = OpenAI(base_url=server.address, api_key="none", max_retries=0, timeout=120)
        whole = client.chat.completions.create(**asked)
        with client.chat.completions.stream(**asked) as stream:
            streamed = stream.get_final_completion()
    for [choice] in (whole.choices, streamed.choices):
        [call] = choice.message.tool_calls
        assert (choice.finish_reason, call.function.name) == ("tool_calls", "bash")
        assert json.loads(call.function.arguments) == {"command": READ}
    tokenizer = resolve_policy(str(model)).base.tokenizer()
    prompt = render_prompt(tokenizer, with_tools(QUESTION, {"tools": tools}))
    assert whole.usage.prompt_tokens == len(prompt)
