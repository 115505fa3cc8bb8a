"""One real engine of each kind: swaps that drain, stops, kills at work, what a driver leaves."""

import itertools
import math
import os
import re
import signal
import subprocess
import sys
import time
from unittest.mock import patch

import pytest
import ray

from haloforge.errors import InfraError
from haloforge.model.bases import resolve_base
from haloforge.model.policy import Policy, resolve_policy
from haloforge.rollout.engine import Prompt
from haloforge.rollout.settings import Sampling
from haloforge.rollout.vllm_engine import prepare_process
from haloforge.runtime.sampling.engine_load import LoadMeter
from haloforge.tasks.chat import tokenizer_in
from tests.support.builders.adapters import random_adapter
from tests.support.engines import PROMPTS, answers_by_problem, kill_under_way, start
from tests.support.processes import family, living, names, wait_until

pytestmark = pytest.mark.ray
GREEDY = Sampling(temperature=0.0, top_p=1.0, max_tokens=200, stop_at_fence=False)
VLLM = pytest.mark.parametrize("pool", ["vllm"], indirect=True)


@pytest.fixture(scope="module")
def policies(tiny_model, tmp_path_factory):
    """The tiny base, and an adapter on it that changes what it says."""
    base = resolve_base(str(tiny_model))
    adapter = random_adapter(tiny_model, tmp_path_factory.mktemp("adapter") / "tuned", 1)
    return [Policy("base", base, None, base.digest), resolve_policy(str(adapter))]


@pytest.fixture(scope="module", params=["vllm", "transformers"])
def pool(request, local_ray, policies):
    """One engine of each kind for all tests, which begin with the policy that they need."""
    pool = start(policies[0], request.param, 1)
    yield pool
    pool.stop()


def complete(pool, policy):
    return [pool.engines[0].generate.remote(prompt, GREEDY, policy) for prompt in PROMPTS[:8]]


def texts(answers):
    return [answer["completion"] for answer in ray.get(answers)]


def merged(policy, folder, dtype):
    """The policy as a model of its own."""
    policy.merge_into(folder, dtype)
    return Policy("merged", resolve_base(str(folder)), None, f"merged-{dtype}")


def check_swaps(pool, base, tuned):
    """Swaps drain first and mix no answer; what `tuned` says."""
    by_base = texts(complete(pool, base))
    in_flight = complete(pool, base)  # an actor begins its calls in order: before the swap
    by_tuned = complete(pool, tuned)
    by_base_again = complete(pool, base)
    assert texts(in_flight) == texts(by_base_again) == by_base
    assert {answer["policy"] for answer in ray.get(in_flight)} == {base.digest}
    assert {answer["policy"] for answer in ray.get(by_tuned)} == {tuned.digest}
    assert all(a != b for a, b in zip(by_base, texts(by_tuned), strict=True))
    assert pool.set_policy(tuned) > 0
    assert pool.set_policy(tuned) == 0
    return texts(by_tuned)


def test_a_swap_drains_first_and_mixes_no_answer(pool, policies, tmp_path):
    by_tuned = check_swaps(pool, *policies)
    assert texts(complete(pool, merged(policies[1], tmp_path / "merged", "fp32"))) == by_tuned


@pytest.mark.parametrize("seed", [None, "seed"])
def test_tokens_come_with_the_probability_that_they_were_drawn_with(pool, policies, tmp_path, seed):
    import torch
    from transformers import AutoModelForCausalLM

    sampling = GREEDY.model_copy(update={"temperature": 0.7, "max_tokens": 24, "logprobs": True})
    answer = ray.get(
        pool.engines[0].generate.remote(PROMPTS[0]._replace(seed=seed), sampling, policies[1])
    )
    whole = merged(policies[1], tmp_path / "merged", "fp32").base.path
    model = AutoModelForCausalLM.from_pretrained(whole, dtype=torch.float32)
    asked, written = PROMPTS[0].token_ids, answer["token_ids"]
    logits = model(torch.tensor([asked + written])).logits[0, len(asked) - 1 : -1] / 0.7
    expected = logits.log_softmax(-1).gather(-1, torch.tensor(written)[:, None])[:, 0]
    assert answer["logprobs"] == pytest.approx(expected.tolist(), abs=1e-3)
    assert answer["logprob_sum"] == pytest.approx(sum(answer["logprobs"]))
    assert 0 < answer["num_tokens"] == len(written)


@VLLM
def test_samples_that_share_rows_are_those_that_each_gets_alone(pool, policies):
    sampling = GREEDY.model_copy(update={"temperature": 0.7, "max_tokens": 12, "logprobs": True})
    prompts = [prompt._replace(seed=str(seed)) for prompt in PROMPTS[:2] for seed in range(4)]
    generate = pool.engines[0].generate.remote
    together = ray.get([generate(prompt, sampling, policies[1]) for prompt in prompts])
    for prompt, shared in zip(prompts, together, strict=True):
        alone = ray.get(generate(prompt, sampling, policies[1]))
        assert shared["token_ids"] == alone["token_ids"]
        assert shared["logprobs"] == pytest.approx(alone["logprobs"], abs=1e-3)


def test_each_part_of_a_partial_rollout_has_the_probabilities_of_its_policy(
    pool, policies, tmp_path
):
    import torch
    from transformers import AutoModelForCausalLM

    sampling = GREEDY.model_copy(update={"temperature": 0.7, "logprobs": True})
    prompts = PROMPTS[:12]  # more than the engine runs at once
    requests = [pool.engines[0].generate.remote(prompt, sampling, None) for prompt in prompts]
    for version in itertools.count():
        pool.set_policy(policies[version % 2])
        pool.resume(version)
        if not ray.wait(requests, num_returns=len(requests), timeout=0.02 * 1.5**version)[1]:
            break
    folders = policies[0].base.path, merged(policies[1], tmp_path / "merged", "fp32").base.path
    models = [AutoModelForCausalLM.from_pretrained(each, dtype=torch.float32) for each in folders]
    rows = ray.get(requests)
    assert any({version % 2 for version in row["policy_versions"]} == {0, 1} for row in rows)
    for prompt, row in zip(prompts, rows, strict=True):
        tokens = torch.tensor([prompt.token_ids + row["token_ids"]])
        logits = torch.cat([model(tokens).logits for model in models]) / 0.7
        logprobs = logits[:, len(prompt.token_ids) - 1 : -1].log_softmax(-1)
        writers = torch.tensor(row["policy_versions"]) % 2
        expected = logprobs[writers, range(row["num_tokens"]), row["token_ids"]]
        assert row["logprobs"] == pytest.approx(expected.tolist(), abs=1e-3)
        assert row["finish_reason"] == "stop" or row["num_tokens"] == sampling.max_tokens


@VLLM
def test_the_size_and_the_hits_of_the_cache_are_known(pool, policies):
    meter = LoadMeter(pool)
    for _ in range(2):
        short = GREEDY.model_copy(update={"max_tokens": 1})
        ray.get(pool.engines[0].generate.remote(Prompt([77] * 100), short, policies[0]))
    assert meter.load().figures()["cache_hit_rate"] == 96 / 200  # whole blocks of 32 tokens
    assert 1 < pool.cache.sequences < math.inf


def test_a_seeded_completion_is_the_same_in_any_batch(pool, policies):
    changes = {"temperature": 1.5, "top_k": 50, "max_tokens": 24, "logprobs": True}

    def sampled(*seeds):
        prompts = [Prompt([*range(5, 205)], seed=seed) for seed in seeds]
        how = GREEDY.model_copy(update=changes), policies[0]
        answers = ray.get([pool.engines[0].generate.remote(each, *how) for each in prompts])
        return [tuple(answer["token_ids"]) for answer in answers]

    together = sampled(None, *"abcdefghijk", None)
    assert len({*together}) == 13
    assert sampled("k") + sampled("b", "a") == [together[n] for n in (11, 2, 1)]


def test_an_answer_ends_before_the_first_of_its_stops(pool, policies):
    def answer(stop, fence):
        prompt = Prompt(PROMPTS[0].token_ids, "given ", stop)
        sampling = GREEDY.model_copy(update={"stop_at_fence": fence})
        return ray.get(pool.engines[0].generate.remote(prompt, sampling, policies[0]))

    whole = answer(None, fence=False)
    assert whole["finish_reason"] == "length"
    written = whole["completion"].removeprefix("given ")
    early, late = (re.findall(r"[a-z]{2}", written)[place] for place in (3, 12))
    cut = written[: min(written.find(early), written.find(late))]
    stopped = answer((late, "never there", early), fence=True)
    assert (stopped["completion"], stopped["finish_reason"]) == (f"given {cut}", "stop")
    assert 0 < stopped["num_tokens"] < whole["num_tokens"]
    assert answer((), fence=True)["completion"] == whole["completion"]


def test_reasoning_that_is_too_long_is_closed_and_answered(pool, policies):
    budget, closing = 40, tokenizer_in(str(policies[0].base.path)).encode("\n</think>\n\n")

    def answer(prompt, **sampling):
        chosen = GREEDY.model_copy(update={"max_tokens": 20, "logprobs": True, **sampling})
        return ray.get(pool.engines[0].generate.remote(prompt, chosen, policies[0]))

    whole = answer(PROMPTS[0]._replace(reasoning="<think>"), thinking_tokens=budget)
    reasoning, answered = whole["token_ids"][:budget], whole["token_ids"][budget:]
    assert reasoning[-len(closing) :] == closing
    undrawn = [place for place, each in enumerate(whole["logprobs"]) if math.isnan(each)]
    assert undrawn == [*range(budget - len(closing), budget)]
    alone = answer(Prompt(PROMPTS[0].token_ids + reasoning))
    assert (answered, alone["finish_reason"]) == (alone["token_ids"], whole["finish_reason"])
    assert whole["completion"].endswith(f"\n</think>\n\n{alone['completion']}")


def test_when_the_first_token_by_a_policy_came(pool, policies):
    for policy in policies:
        pool.set_policy(policy)
    (before,) = pool.facts()
    assert before["policy"] == policies[1].digest
    assert before["first_token_at"] is None
    assert 0 < before["swap_seconds"] < 60
    asked = time.time()
    answers = ray.get(complete(pool, policies[1]))
    ended = time.time()
    (after,) = pool.facts()
    assert asked < after["first_token_at"] < ended
    later = ray.get(complete(pool, policies[1]))
    assert later == answers, "watching for the first token changed the answer"
    (at_last,) = pool.facts()
    assert at_last["first_token_at"] == after["first_token_at"]
    assert at_last["finished"] == after["finished"] + len(answers)


@VLLM
def test_killed_at_work_it_goes_on_and_its_processes_are_gone(pool, policies):
    """Killed as a whole, and then only vLLM's own core, a child with torch in memory."""

    def core(pid):
        """Its title is not set on every machine."""
        (found,) = (each for each in family(pid)[1:] if each.memory_info().rss > 200 * 2**20)
        return found

    def kill_engine(pid):
        processes = family(pid)
        assert core(pid) in processes
        processes[0].kill()
        assert wait_until(lambda: not living(processes), 15), names(processes)

    def kill_core(pid):
        core(pid).kill()

    pool.set_policy(policies[1])
    untouched = answers_by_problem(pool, 40)
    assert len(untouched) == 40
    for number, kill in enumerate((kill_engine, kill_core), 1):
        kill_under_way(pool, kill, untouched)
        assert pool.restarts() == number


@VLLM
def test_an_adapter_beside_the_base_says_what_the_merged_model_says(pool, policies, tmp_path):
    """It is never rounded to bf16, and so neither is the model that it is compared with."""
    whole = merged(policies[1], tmp_path / "merged", "fp32")
    expected = texts(complete(pool, whole))
    pool.stop()  # the names of its engines are needed
    beside = start(policies[0], "vllm", 1, policy_swap="lora")
    try:
        assert check_swaps(beside, *policies) == expected
        with pytest.raises(InfraError, match="merged needs a different base model"):
            beside.set_policy(whole)
    finally:
        beside.stop()


DRIVER = """
import sys
from haloforge.config import load_settings
from haloforge.runtime.session import Session
settings = load_settings(None, {"model": sys.argv[1], "rollout.max_model_len": 256,
    "rollout.max_tokens": 64, "rollout.engine": "transformers"})
with Session(settings) as session:
    session.engines.load(session.policy(None))
    print("engines are up", flush=True)
    sys.stdin.read()
"""


def test_nothing_is_left_when_the_driver_is_told_to_end(tiny_model):
    """Where it is killed neither: tests/e2e/test_pipeline.py does that. What vLLM has started
    ends with its engine's process, as is seen above."""
    driver = subprocess.Popen(
        [sys.executable, "-c", DRIVER, str(tiny_model)],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
    )
    assert driver.stdout is not None
    assert driver.stdout.readline() == "engines are up\n"
    processes = family(driver.pid)
    assert "ray::EngineActor" in names(processes) and "raylet" in names(processes)
    driver.send_signal(signal.SIGTERM)
    driver.wait(30)
    assert wait_until(lambda: not living(processes), 30), names(processes)


def test_the_cpu_sampler_finds_its_place_in_vllm(monkeypatch):
    from vllm.v1.sample.ops import topk_topp_sampler

    from haloforge.rollout.cpu import sampler

    place = "compiled_random_sample"
    monkeypatch.setattr(topk_topp_sampler, place, getattr(topk_topp_sampler, place))  # to restore
    own = getattr(topk_topp_sampler, place)
    sampler.use_cpu_sampler()
    assert getattr(topk_topp_sampler, place) is own  # not our engine: left alone
    monkeypatch.setenv(sampler.CPU_ENGINE_VARIABLE, "1")
    sampler.use_cpu_sampler()
    assert getattr(topk_topp_sampler, place) is sampler.draw


def test_on_a_gpu_no_sampler_is_compiled(monkeypatch):
    """vLLM's own choice there needs a CUDA toolkit at the start of an engine."""
    from vllm.v1.sample.ops import topk_topp_sampler

    monkeypatch.setattr(topk_topp_sampler.current_platform, "is_cuda", lambda: True)
    with patch.dict(os.environ):
        prepare_process(None)
        assert not topk_topp_sampler.flashinfer_sampler_supported()
