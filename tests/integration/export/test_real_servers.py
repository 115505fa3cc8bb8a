"""Exported files in a real llama-server and a real Ollama."""

import json
from dataclasses import replace
from importlib.metadata import distribution

import gguf
import pytest
import torch
from transformers import AutoModelForCausalLM, AutoTokenizer, LlamaTokenizer

from haloforge.console.progress import Report
from haloforge.errors import InputError
from haloforge.export.export import export_gguf
from haloforge.model.bases import CPU_DEFAULT_MODEL, resolve_base
from haloforge.model.policy import resolve_policy
from haloforge.model.tokenizer import with_tool_calls
from haloforge.tasks.chat import render, render_prompt
from haloforge.tasks.demonstrations import conversation
from haloforge.tasks.tools import for_template
from tests.support.builders.adapters import random_adapter
from tests.support.builders.families import MISTRAL, make_family
from tests.support.servers.local_llms import PATH, llama_server, ollama, post
from tests.support.templates import TOOLS, asks, says, step

SYSTEM = 'You write "short" programs. {{ .System }} """\nNo prose.'
QUESTION = {"role": "user", "content": "Write a Python function that adds 1024 to x.\n\n    def f"}
CHATS = [
    [QUESTION],
    [{"role": "system", "content": "Be brief."}, QUESTION],
    [{"role": "user", "content": "Hi"}, {"role": "assistant", "content": "Hello."}, QUESTION],
]
LLAMA3 = {"rope_type": "llama3", "factor": 8.0, "low_freq_factor": 1.0, "high_freq_factor": 4.0}
SCALED = {"rope_theta": 1e4, "original_max_position_embeddings": 64}


@pytest.fixture(scope="module", autouse=True)
def tools():
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("PATH", PATH)
        yield


def exported(policy, output, quantization="F16"):
    done = export_gguf(policy, output, quantization, True, False, Report())
    assert done.same_tokens
    return done.output


@pytest.fixture(scope="module")
def trained(tmp_path_factory):
    """The real small model with an adapter and a system prompt, and its file."""
    folder = tmp_path_factory.mktemp("trained")
    adapter = random_adapter(
        resolve_base(CPU_DEFAULT_MODEL).path, folder / "a", 0, std=0.005, system=SYSTEM
    )
    policy = resolve_policy(str(adapter))
    return policy, exported(policy, folder / "m.gguf")


def as_trained(turns):
    return (
        turns if turns[0]["role"] == "system" else [{"role": "system", "content": SYSTEM}, *turns]
    )


def test_llama_server_sees_the_tokens_of_training_and_stops(trained):
    policy, file = trained
    with llama_server(file) as url:
        for turns in CHATS:
            wanted = render_prompt(policy.base.tokenizer(), as_trained(turns))
            text = post(f"{url}/apply-template", messages=turns)["prompt"]
            assert post(f"{url}/tokenize", content=text, add_special=True)["tokens"] == wanted
            reply = post(
                f"{url}/v1/chat/completions", messages=turns, temperature=0, max_tokens=400
            )
            assert reply["usage"]["prompt_tokens"] == len(wanted)
            assert reply["choices"][0]["finish_reason"] == "stop"


def test_llama_server_writes_tools_and_calls_as_the_bundled_template_does(trained, tmp_path):
    tokenizer = trained[0].base.tokenizer()
    base = replace(trained[0].base, template=with_tool_calls(tokenizer.chat_template))
    file = exported(replace(trained[0], base=base), tmp_path / "tools.gguf")
    turns = [asks(1), *step(1, 2, content="I look."), *step(3), says(4)]
    trained_on = conversation({"messages": turns, "tools": TOOLS, "system": SYSTEM}, "row")[:-1]
    messages, tools = for_template(trained_on, arguments_as_text=True)
    with llama_server(file) as url:
        text = post(f"{url}/apply-template", messages=messages, tools=tools)["prompt"]
    assert text == render(tokenizer, trained_on, generation_prompt=True)


def test_ollama_sees_the_prompt_of_training_and_stops(trained):
    policy, file = trained
    tokenizer, options = policy.base.tokenizer(), {"temperature": 0, "num_predict": 400}
    with ollama(file.with_suffix(".Modelfile"), "mine") as url:
        for turns in CHATS:
            asked = {"model": "mine", "messages": turns, "stream": False, "options": options}
            shown = post(f"{url}/api/chat", **asked, _debug_render_only=True)["_debug_info"]
            assert shown["rendered_template"] == render(tokenizer, as_trained(turns), True)
            reply = post(f"{url}/api/chat", **asked)
            assert reply["prompt_eval_count"] == len(render_prompt(tokenizer, as_trained(turns)))
            assert reply["done_reason"] == "stop" and "<|" not in reply["message"]["content"]


def test_llama_quantize_makes_other_types(trained, tmp_path):
    policy, file = trained
    assert exported(policy, tmp_path / "q.gguf", "Q4_K_M").stat().st_size < file.stat().st_size / 2
    with pytest.raises(InputError, match=r"expected one of .*Q4_K_M"):
        exported(policy, tmp_path / "x.gguf", "Q9")


def with_a_merge(base):
    """llama.cpp wants at least one."""
    rules = json.loads((base / "tokenizer.json").read_text())
    vocabulary = rules["model"]["vocab"]
    vocabulary["ĠĠ"], rules["model"]["merges"] = vocabulary.pop("Ā"), [["Ġ", "Ġ"]]
    (base / "tokenizer.json").write_text(json.dumps(rules))


def with_sentencepiece(folder):
    pieces = ["<unk>", "<s>", "</s>", *(f"<0x{byte:02X}>" for byte in range(256)), *"▁adefinotx"]
    merges = [("▁", "▁"), ("d", "e"), ("de", "f"), ("▁", "def"), ("i", "n"), ("▁▁", "▁▁")]
    vocabulary = {piece: at for at, piece in enumerate([*pieces, *map("".join, merges)])}
    tokenizer = LlamaTokenizer(vocabulary, merges, add_bos_token=True)
    tokenizer.chat_template = MISTRAL.template
    tokenizer.save_pretrained(folder)


@pytest.mark.parametrize(
    ("family", "rope"),
    [
        ("qwen2.5", None),
        ("granite", None),
        ("granite4", None),
        ("qwen3", {"rope_type": "yarn", "factor": 32.0, **SCALED}),
        ("llama3", LLAMA3 | SCALED),
        ("llama3", {"rope_type": "linear", "factor": 4.0, "rope_theta": 1e4}),
    ],
)
def test_llama_cpp_computes_what_transformers_does(tmp_path, family, rope):
    make_family(family, base := tmp_path / "base")
    model = AutoModelForCausalLM.from_pretrained(base, dtype=torch.float32)
    for name, weight in model.named_parameters():  # or attention would hardly matter
        if "norm" not in name:
            torch.nn.init.normal_(weight, std=0.1)
    for path in base.glob("model*"):
        path.unlink()
    model.config.rope_parameters = rope or model.config.rope_parameters
    model.save_pretrained(base)
    if rope and rope["rope_type"] == "linear":
        with_sentencepiece(base)
    else:
        with_a_merge(base)
    policy = resolve_policy(str(base))
    ids = render_prompt(policy.base.tokenizer(), CHATS[2])
    model = AutoModelForCausalLM.from_pretrained(base, dtype=torch.float32)
    wanted = model(torch.tensor([ids])).logits[0, -1].log_softmax(-1).detach()
    with llama_server(exported(policy, tmp_path / "m.gguf")) as url:
        # Only the probabilities matter, and the server wants the token to be valid UTF-8.
        asked = {"prompt": ids, "n_predict": 1, "n_probs": 20, "grammar": 'root ::= "a"'}
        [first] = post(f"{url}/completion", **asked)["completion_probabilities"]
    assert wanted.std() > 0.5
    for each in first["top_logprobs"]:
        assert each["logprob"] == pytest.approx(float(wanted[each["id"]]), abs=0.03)


@pytest.fixture(scope="module")
def thinker(tmp_path_factory):
    make_family("qwen3", base := tmp_path_factory.mktemp("thinker") / "base")
    tokenizer = AutoTokenizer.from_pretrained(base)
    tokenizer.add_tokens(["<|fim_prefix|>", "<|fim_suffix|>", "<|fim_middle|>"])
    tokenizer.chat_template = (
        distribution("trl").locate_file("trl/chat_templates/qwen3.jinja").read_text()
    )
    tokenizer.save_pretrained(base)
    model = AutoModelForCausalLM.from_pretrained(base)
    model.resize_token_embeddings(len(tokenizer), mean_resizing=False)
    for path in base.glob("model*"):
        path.unlink()
    model.save_pretrained(base)
    with_a_merge(base)
    (base / "generation_config.json").write_text('{"temperature": 0.5, "do_sample": true}')
    return resolve_policy(str(base))


def test_llama_server_keeps_thinking_off(thinker, tmp_path):
    base = replace(thinker.base, template_options={"enable_thinking": False})
    wanted = render_prompt(base.tokenizer(), as_trained([QUESTION]))
    assert wanted != render_prompt(thinker.base.tokenizer(), as_trained([QUESTION]))
    policy = replace(thinker, base=base, system=SYSTEM)
    with llama_server(exported(policy, tmp_path / "m.gguf")) as url:
        text = post(f"{url}/apply-template", messages=[QUESTION])["prompt"]
        assert post(f"{url}/tokenize", content=text, add_special=True)["tokens"] == wanted


def test_ollama_can_insert_and_turn_thinking_off(thinker, tmp_path):
    file, tokenizer = exported(thinker, tmp_path / "m.gguf"), thinker.base.tokenizer()
    fields = gguf.GGUFReader(file).fields
    kinds = fields["tokenizer.ggml.token_type"].contents()
    assert kinds[tokenizer.convert_tokens_to_ids("<|fim_prefix|>")] == gguf.TokenType.CONTROL
    assert fields["general.sampling.temp"].contents() == 0.5
    with ollama(file.with_suffix(".Modelfile"), "mine") as url:

        def prompt(route, **asked):
            reply = post(
                f"{url}/api/{route}", model="mine", stream=False, _debug_render_only=True, **asked
            )
            return reply["_debug_info"]["rendered_template"]

        assert (
            prompt("generate", prompt="a", suffix="b")
            == "<|fim_prefix|>a<|fim_suffix|>b<|fim_middle|>"
        )
        for think in (True, False):
            assert prompt(
                "chat", messages=[QUESTION], think=think
            ) == tokenizer.apply_chat_template(
                [QUESTION], tokenize=False, add_generation_prompt=True, enable_thinking=think
            )
