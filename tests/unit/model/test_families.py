"""Each family is planned, rendered, adapted and merged as its own checkpoint requires."""

import asyncio
import json
import math
import re
import shutil
from importlib.resources import files

import pytest
import transformers
from safetensors.torch import load_file, save_file

from haloforge.config import Settings
from haloforge.errors import InputError, ResourceError
from haloforge.model.adapter import AdapterInfo
from haloforge.model.architecture import causal_config, config_in, text_values
from haloforge.model.card import model_card
from haloforge.model.layout import tensor_files, with_checkpoint_names
from haloforge.model.lora import Update
from haloforge.model.merge import _merge_with_peft
from haloforge.model.policy import resolve_policy
from haloforge.model.scoring import score_tokens
from haloforge.model.tokenizer import load_tokenizer, tokenizer_folder
from haloforge.plan.engine_limits import lora_layers, lowered_max_num_seqs
from haloforge.plan.shape import shape_of
from haloforge.rollout.engine import (
    EngineSpec,
    Prompt,
    marks_reasoning_with_special_tokens,
    must_continue,
)
from haloforge.rollout.policy_swap import layers_outside
from haloforge.rollout.settings import RolloutSettings, Sampling
from haloforge.rollout.transformers_engine import TransformersEngine
from haloforge.rollout.vllm_failures import require_cpu_kernels
from haloforge.tasks import chat
from haloforge.tasks.encoding import encode_example
from haloforge.train.attention import attending
from haloforge.train.lora_targets import describe_trained_layers
from haloforge.train.loss import supports_packed_rows
from haloforge.train.slow_paths import slow_paths
from haloforge.verify.extraction.extract import extract
from tests.support.builders.adapters import rename_layers
from tests.support.builders.families import (
    ANSWER,
    FAMILIES,
    HARMONY,
    make_adapter,
    make_family,
    make_tokenizer,
)

pytestmark = pytest.mark.slow
TALK = [{"role": "user", "content": "Print 7."}, {"role": "assistant", "content": ANSWER}]
TOKENS = list(range(40, 72))


@pytest.fixture(scope="module")
def base(tmp_path_factory):
    folder = tmp_path_factory.mktemp("families")
    return lambda name: (
        folder / name if (folder / name).is_dir() else make_family(name, folder / name)
    )


def plain(folder):
    return transformers.AutoModelForCausalLM.from_pretrained(folder, dtype="float32").eval()


@pytest.mark.parametrize("name", FAMILIES)
def test_an_answer_is_trained_as_the_model_would_write_it(name, base):
    form, tokenizer = FAMILIES[name][2], load_tokenizer(base(name))
    ids, trained = encode_example(tokenizer, TALK, 999)
    learned = tokenizer.decode([each for each, counts in zip(ids, trained, strict=True) if counts])
    assert learned == form.answer[0].removeprefix(form.asks) + ANSWER + form.stops[-1]
    assert (ids[0] == tokenizer.bos_token_id) == bool(form.bos)
    assert ids[-1] in chat.end_of_turn_ids(tokenizer)
    start = chat.render_prompt(tokenizer, TALK[:1], "```python\n")
    ids, trained = encode_example(tokenizer, TALK, 999, "```python\n")
    assert ids[: trained.index(True)] == start


@pytest.mark.parametrize("name", FAMILIES)
def test_the_language_model_is_adapted_and_merged_in_the_checkpoint_s_layout(name, base, tmp_path):
    folder, adapter, merged = base(name), tmp_path / "adapter", tmp_path / "merged"
    model = make_adapter(folder, adapter)
    names = load_file(adapter / "adapter_model.safetensors")
    assert not [key for key in names if re.search(r"vis|expert|router|\.gate\.|lm_head", key)]
    size = shape_of(Settings(model=str(folder))).size
    assert size.trained == sum(tensor.numel() for tensor in names.values())
    assert size.adapted.startswith("LoRA on ") and "o_proj" in size.adapted
    assert Update.of(folder, adapter).complete
    resolve_policy(str(adapter)).merge_into(merged, "fp32")
    assert score_tokens(plain(merged), TOKENS) == pytest.approx(
        score_tokens(model, TOKENS), abs=1e-3
    )
    assert tensor_files(merged).keys() == tensor_files(folder).keys()
    assert (merged / "preprocessor_config.json").exists() == ("vision_config" in FAMILIES[name][1])
    for_vllm = load_file(with_checkpoint_names(folder, adapter, name) / "adapter_model.safetensors")
    stored = {re.sub(r"^base_model.model.|.lora_.", "", key) for key in for_vllm}
    assert stored <= tensor_files(folder).keys()


def test_named_experts_are_adapted_without_dropout(base, tmp_path):
    named = ["q_proj", "gate_proj", "up_proj", "down_proj"]
    model = make_adapter(base("qwen3-moe"), tmp_path / "adapter", target_modules=named)
    assert describe_trained_layers(model) == "LoRA on q_proj, experts"
    resolve_policy(str(tmp_path / "adapter")).merge_into(tmp_path / "merged", "fp32")
    merged = score_tokens(plain(tmp_path / "merged"), TOKENS)
    assert merged == pytest.approx(score_tokens(model, TOKENS), abs=1e-3)


def test_named_layers_of_a_vision_tower_are_left_alone(base, tmp_path):
    model = make_adapter(base("gemma3"), tmp_path, target_modules=["q_proj"])
    assert describe_trained_layers(model) == "LoRA on q_proj; not the vision tower"


def test_an_earlier_adapter_s_idle_tower_is_kept_from_vllm(base, tmp_path):
    make_adapter(base("gemma3"), tmp_path)
    tensors = load_file(tmp_path / "adapter_model.safetensors")
    tower = "base_model.model.model.vision_tower.encoder.layers.0.mlp.fc1"
    idle = {f"{tower}.lora_{part}.weight": 0 * next(iter(tensors.values())) for part in "AB"}
    save_file(tensors | idle, tmp_path / "adapter_model.safetensors")
    copy = with_checkpoint_names(base("gemma3"), tmp_path, "earlier")
    assert len(load_file(copy / "adapter_model.safetensors")) == len(tensors)
    assert Update.of(base("gemma3"), tmp_path).complete


def test_an_adapter_that_matches_no_layer_is_refused(base, tmp_path):
    make_adapter(base("qwen3"), tmp_path)
    with pytest.raises(InputError, match="none of the adapter's layers"):
        with_checkpoint_names(base("qwen3"), rename_layers(tmp_path), "renamed")


@pytest.mark.parametrize(
    ("name", "packs"), [("qwen3", True), ("qwen3-moe", True), ("qwen3-next", False)]
)
def test_a_mixture_s_rounding_is_no_leak(name, packs, base):
    assert supports_packed_rows(plain(base(name))) == packs
    assert supports_packed_rows(plain(base(name)), in_blocks=True) == packs


def test_only_blocks_keep_the_rows_of_granite_4_apart(base):
    model = plain(base("granite4"))
    assert not supports_packed_rows(model) and supports_packed_rows(model, in_blocks=True)


def test_latent_attention_with_padded_values_is_exact(base):
    model = plain(base("deepseek-v2"))
    model.set_attn_implementation("eager")
    wanted = score_tokens(model, TOKENS)
    model.set_attn_implementation("sdpa")
    with attending(None):
        assert score_tokens(model, TOKENS) == pytest.approx(wanted, abs=1e-4)


def test_an_infinity_that_transformers_saved_is_read(base, tmp_path):
    assert '"__float__": "Infinity"' in (base("granite4") / "config.json").read_text()
    assert causal_config(config_in(base("granite4")), "").time_step_limit[1] == math.inf
    model = make_adapter(base("granite4"), tmp_path / "adapter")
    _merge_with_peft(base("granite4"), tmp_path / "adapter", tmp_path / "merged", "float32")
    merged = score_tokens(plain(tmp_path / "merged"), TOKENS)
    assert merged == pytest.approx(score_tokens(model, TOKENS), abs=1e-3)


def test_engines_accept_adapters_in_experts_only_if_one_changes_them(base, tmp_path):
    mixture = resolve_policy(str(base("qwen3-moe")))
    layers = lora_layers([mixture], Settings())
    assert layers == ("k_proj", "o_proj", "q_proj", "v_proj")
    assert lora_layers([resolve_policy(str(base("qwen3")))], Settings()) is None
    make_adapter(base("qwen3-moe"), tmp_path, target_modules=["q_proj", "down_proj"])
    on_experts = resolve_policy(str(tmp_path))
    assert layers_outside(on_experts, layers) == ["experts"]
    assert lora_layers([mixture, on_experts], Settings()) is None


def test_a_hybrid_gets_no_more_sequences_than_its_cache_holds(base):
    small_cache = Settings(rollout={"kv_cache_gb": 0.01})
    assert lowered_max_num_seqs(resolve_policy(str(base("qwen3.5"))), small_cache, 80) == 31
    assert lowered_max_num_seqs(resolve_policy(str(base("qwen3.5"))), Settings(), 80) is None
    assert lowered_max_num_seqs(resolve_policy(str(base("granite4"))), small_cache, 80) is None


@pytest.mark.parametrize(
    ("name", "said"),
    [("qwen3.5", "flash-linear-attention"), ("gpt-oss", "eager attention"), ("granite4", None)],
)
def test_a_slow_path_is_named(name, said, base):
    reasons = [*slow_paths(shape_of(Settings(model=str(base(name)))).size, on_gpu=True)]
    assert said in reasons[-1] if said else not reasons


@pytest.mark.parametrize(
    ("config", "reason"),
    [
        ({"model_type": "mistral3"}, "no causal language model of the type 'mistral3'; use"),
        ({"model_type": "of-tomorrow"}, "transformers does not support the model"),
        ({"model_type": "qwen3", "quantization_config": {"quant_method": "fp8"}}, r"\(fp8\)"),
    ],
)
def test_what_cannot_be_trained_is_refused_in_a_line(config, reason, tmp_path):
    (tmp_path / "config.json").write_text(json.dumps(config))
    with pytest.raises(InputError, match=reason) as refused:
        shape_of(Settings(model=str(tmp_path)))
    assert "\n" not in str(refused.value) and len(str(refused.value)) < 450


@pytest.mark.parametrize(
    ("name", "adapters", "way_out"),
    [("glm4-moe", True, "merge it"), ("qwen3.5", False, "rollout.upcast_on_cpu=false")],
)
def test_what_vllm_lacks_on_a_cpu_is_refused_before_it_starts(name, adapters, way_out, base):
    config = text_values(base(name))
    with pytest.raises(ResourceError, match=f"on this CPU .*{way_out}"):
        require_cpu_kernels(config, "float32", adapters, "merge it")
    require_cpu_kernels(config, "bfloat16", False)


def test_mistral_s_own_tokenizer_file_is_passed_over(base, tmp_path, monkeypatch):
    monkeypatch.setenv("HALOFORGE_CACHE", str(tmp_path / "cache"))
    folder = shutil.copytree(base("mistral"), tmp_path / "devstral")
    shutil.copy(str(files("mistral_common") / "data/tekken_240911.json"), folder / "tekken.json")
    assert chat.render(load_tokenizer(folder), TALK[:1], True) == "<s>[INST]Print 7.[/INST]"
    for_vllm = transformers.AutoTokenizer.from_pretrained(tokenizer_folder(folder, "devstral"))
    assert for_vllm.encode("[INST]7") == load_tokenizer(folder).encode("[INST]7")
    (folder / "chat_template.jinja").unlink()
    with pytest.raises(InputError, match=r"only in Mistral's tekken\.json"):
        load_tokenizer(folder)


def test_a_template_s_options_are_defaults_that_are_saved_with_it(base, tmp_path):
    template = "{{ 'fast' if enable_thinking is false else 'slow' }}"
    tokenizer = load_tokenizer(base("qwen3"), template, {"enable_thinking": False})
    tokenizer.save_pretrained(tmp_path)
    saved = load_tokenizer(tmp_path)
    assert chat.render(saved, TALK, True) == "fast"
    assert saved.apply_chat_template(TALK, tokenize=False, enable_thinking=True) == "slow"
    assert chat.render(load_tokenizer(tmp_path, None, {"enable_thinking": True}), TALK, 1) == "slow"
    with pytest.raises(InputError, match=r"chat_template_kwargs\.thinks: .* no such variable"):
        load_tokenizer(tmp_path, None, {"thinks": True})
    policy = resolve_policy(str(base("qwen3")))
    assert policy.with_template_options({"enable_thinking": False}).identity != policy.identity


@pytest.mark.parametrize(
    ("opening", "closing"),
    [
        ("<|channel|>analysis<|message|>", "<|end|><|start|>assistant<|channel|>final<|message|>"),
        ("analysis", "assistantfinal"),
        ("<|channel>thought\n", "<channel|>"),
    ],
)
def test_a_draft_in_a_channel_is_not_the_answer(opening, closing):
    draft = f"{opening}Try\n```python\nprint(1)\n```\n"
    assert must_continue(draft, Prompt([])) and extract(draft, "python") is None
    whole = f"{draft}No.{closing}{ANSWER}\n"
    assert not must_continue(whole, Prompt([]))
    assert extract(whole, "python").code.strip() == "print(7)"


def test_reasoning_is_trained_in_the_template_s_own_channel():
    tokenizer = make_tokenizer(HARMONY)
    thoughts = "<|start|>assistant<|channel|>analysis<|message|>{{ m.thinking }}<|end|>"
    is_answer = "{% if m.role == 'assistant' %}"
    tokenizer.chat_template = HARMONY.template.replace(is_answer, is_answer + thoughts)
    own = f"<|channel|>analysis<|message|>Hm.<|end|>{HARMONY.answer[0]}{ANSWER}"
    for content in (f"<think>\nHm.\n</think>\n\n{ANSWER}", own):
        ids, trained = encode_example(tokenizer, [TALK[0], {**TALK[1], "content": content}], 999)
        assert tokenizer.decode(ids[trained.index(True) :]) == f"{own}<|return|>"
    assert marks_reasoning_with_special_tokens(tokenizer)
    assert not marks_reasoning_with_special_tokens(make_tokenizer(FAMILIES["qwen3"][2]))


@pytest.mark.parametrize("name", ["qwen3.5", "glm4-moe"])
def test_the_card_s_example_gives_the_trainer_s_log_probabilities(name, base, tmp_path):
    model = make_adapter(base(name), tmp_path)
    load_tokenizer(base(name)).save_pretrained(tmp_path)
    known = {"base": str(base(name)), "base_public_id": name, "base_digest": "0"}
    training = {"rows": 1, "trained_tokens": 1, "steps": 1, "loss_first": 1, "loss_last": 1}
    info = AdapterInfo(**known, stage="sft", parent="", chat_template="", training=training)
    [example] = re.findall(r"```python\n(.*?)```", model_card(info, "", None), re.S)
    names = {}
    exec(example.replace("FOLDER", str(tmp_path)), names)
    found = score_tokens(names["model"].eval(), TOKENS)
    assert found == pytest.approx(score_tokens(model, TOKENS), abs=1e-3)


@pytest.mark.parametrize("name", FAMILIES)
def test_samples_that_share_a_prompt_are_those_of_the_prompt_alone(base, name, monkeypatch):
    monkeypatch.setenv("OMP_NUM_THREADS", "1")  # the engine sets it
    spec = EngineSpec(resolve_policy(str(base(name))).base, RolloutSettings(dtype="float32"), (2,))
    engine = TransformersEngine(spec)
    greedy = Sampling(temperature=0, top_p=1, max_tokens=3, stop_at_fence=False, logprobs=True)

    async def logprobs(*prompts):
        completions = await asyncio.gather(*(engine.generate(Prompt(p), greedy) for p in prompts))
        return [value for each in completions for value in each.logprobs]

    alone = asyncio.run(logprobs(TOKENS, TOKENS[:5]))
    assert asyncio.run(logprobs(*[TOKENS, TOKENS[:5]] * 2)) == pytest.approx(alone * 2, abs=1e-4)
