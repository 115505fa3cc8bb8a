"""The vLLM engine, which batches continuously, caches prefixes and replaces weights in place.

Training makes new policies, and `take` loads each one without a restart. If `spec.lora_rank` is 0,
the adapter is merged into the weights. Otherwise vLLM applies it as a LoRA of at most that rank.

An engine that shares its GPU with trainers sleeps during training, to free the GPU's memory. That
happens often with short cycles, in which a run trains after each small batch of problems.
"""

import asyncio
import math
import os
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any
from uuid import uuid4

from haloforge.errors import InfraError, InputError, ResourceError, first_line
from haloforge.model.architecture import config_in, text_values
from haloforge.model.layout import tensor_files, with_checkpoint_names
from haloforge.model.policy import Policy
from haloforge.model.tokenizer import tokenizer_folder
from haloforge.rollout.cpu.sampler import CPU_ENGINE_VARIABLE
from haloforge.rollout.engine import (
    FENCE_LINE,
    Completion,
    Engine,
    EngineSpec,
    Prompt,
    marks_reasoning_with_special_tokens,
    must_continue,
)
from haloforge.rollout.gpt_oss import GPT_OSS_VARIABLE
from haloforge.rollout.lifetime import BIND_VARIABLE
from haloforge.rollout.merged_weights import weights_of
from haloforge.rollout.policy_swap import layers_outside, merges_in_memory
from haloforge.rollout.settings import Sampling
from haloforge.rollout.vllm_arguments import (
    engine_arguments,
)
from haloforge.rollout.vllm_failures import (
    is_unsupported_model_error,
    logged_cause,
    not_loaded,
    not_on_cpu,
    require_cpu_kernels,
    why_not_started,
)
from haloforge.system.process import cpu_worker_variables, with_allocator_option
from haloforge.system.ray_internals import get_system_memory

_PLUGIN_FOLDER = str(Path(__file__).with_name("plugins"))
_ADVICE_TO_USE_TRANSFORMERS = "set rollout.engine=transformers"


class VllmEngine(Engine):
    """An engine that runs vLLM's `AsyncLLM` on CPUs or on `tensor_parallel` GPUs."""

    def __init__(self, spec: EngineSpec) -> None:
        import torch

        on_cpu = not torch.cuda.is_available()
        if on_cpu:
            prepare_process(spec.cores)
        else:
            prepare_process(cores=None, keep_pinned=_keeps_pinned(spec))
        kwargs = engine_arguments(spec, on_cpu)
        config = text_values(spec.base.path)
        if config.get("model_type") == "gpt_oss":
            os.environ[GPT_OSS_VARIABLE] = "1"
        if on_cpu:
            require_cpu_kernels(
                config, kwargs["dtype"], spec.lora_rank > 0, _ADVICE_TO_USE_TRANSFORMERS
            )
        self._llm, self.dtype = _start_llm(spec, kwargs, on_cpu)
        self.max_num_seqs = self._llm.vllm_config.scheduler_config.max_num_seqs
        self.cache_tokens = self._llm.vllm_config.cache_config.kv_cache_size_tokens
        self.tokenizer = spec.base.tokenizer()
        self.keeps_special_tokens = marks_reasoning_with_special_tokens(self.tokenizer)
        self._on_cpu = on_cpu
        self._stop_token_ids = list(spec.stop_token_ids)
        self._base_digest = spec.base.digest
        self.sleep_drops_weights = not spec.lora_rank
        self._settings = spec.settings
        self._lora_rank = spec.lora_rank
        self._lora_layers = kwargs.get("lora_target_modules")
        # If several rows of a batch are identical, a CPU engine computes one and copies its result.
        # That is not possible with an unmerged LoRA or with tensor parallelism.
        self._shares_rows = not spec.lora_rank and spec.settings.tensor_parallel == 1
        self._adapter: Any = None
        self._last_adapter_id = 0

    @property
    def dead(self) -> bool:
        return bool(self._llm.errored)

    async def generate(
        self, prompt: Prompt, sampling: Sampling, on_first_token: Callable[[], None] | None = None
    ) -> Completion:
        """Completes the prompt, and calls `on_first_token` when the first token is generated.

        With `sampling.stop_at_fence`, a prompt without stop strings is completed only up to the end
        of the code block with its answer. vLLM stops at every bare code fence, so generation is
        continued after the other fences.
        """
        tokens: list[int] = []
        text = prompt.answer_start  # The prompt may prefill the beginning of the completion.
        logprobs: list[float] | None = [] if sampling.logprobs else None
        while True:
            params = self._params(
                sampling,
                sampling.max_tokens - len(tokens),
                prompt.stop,
                prompt.seed_after(len(tokens)),
            )
            output = await self._complete(prompt.token_ids + tokens, params, on_first_token)
            on_first_token = None
            text += output.text
            ends_turn = bool(output.token_ids) and output.token_ids[-1] in self._stop_token_ids
            # If special tokens are kept in the text, the stop token must be removed here.
            if self.keeps_special_tokens and ends_turn:
                text = text.removesuffix(self.decode(list(output.token_ids[-1:])))
            tokens += output.token_ids
            if logprobs is not None:
                by_position = zip(output.token_ids, output.logprobs or (), strict=True)
                logprobs += [by_token[token].logprob for token, by_token in by_position]
            at_fence = prompt.stop is None and output.stop_reason == FENCE_LINE
            unfinished = at_fence and must_continue(text, prompt)
            if not unfinished or len(tokens) >= sampling.max_tokens:
                reason = "length" if unfinished else output.finish_reason
                return Completion(text, tokens, reason, logprobs)

    def _params(
        self,
        sampling: Sampling,
        max_tokens: int,
        stop: tuple[str, ...] | None,
        seed: int | None = None,
    ) -> Any:
        """Returns vLLM's `SamplingParams` for one call."""
        from vllm import SamplingParams
        from vllm.sampling_params import RequestOutputKind

        at_fence = stop is None and sampling.stop_at_fence
        stop_strings = (FENCE_LINE,) if at_fence else stop
        return SamplingParams(
            seed=seed,
            temperature=sampling.temperature,
            top_p=sampling.top_p,
            top_k=sampling.top_k,
            max_tokens=max_tokens,
            stop_token_ids=self._stop_token_ids,
            stop=list(stop_strings) if stop_strings else None,
            include_stop_str_in_output=at_fence,
            skip_special_tokens=not self.keeps_special_tokens,
            spaces_between_special_tokens=False,
            logprobs=0 if sampling.logprobs else None,  # 0 asks for only the sampled token's value.
            output_kind=RequestOutputKind.FINAL_ONLY,
        )

    async def _complete(
        self, prompt_ids: list[int], params: Any, on_first_token: Callable[[], None] | None
    ) -> Any:
        """Runs one vLLM request, counts its prompt tokens, and returns its output."""
        from vllm.sampling_params import RequestOutputKind

        if on_first_token is not None:
            # Seeing the first token requires streaming the output, which is somewhat slower.
            params.output_kind = RequestOutputKind.CUMULATIVE
        output: Any = None
        prompt = {"prompt_token_ids": prompt_ids}
        async for output in self._llm.generate(
            prompt, params, uuid4().hex, lora_request=self._adapter
        ):
            if on_first_token is not None and output.outputs[0].token_ids:
                on_first_token()
                on_first_token = None
        if output is None:
            raise InfraError(
                "vLLM ended a request without any output; see the run's Ray logs for the cause, "
                "and repeat the command to resume"
            )
        if output.outputs[0].token_ids:
            self.prompt_tokens += len(prompt_ids)
            self.cached_tokens += output.num_cached_tokens or 0
        return output.outputs[0]

    async def interrupt(self) -> None:
        """Makes the requests in flight end at once, and return the tokens that they have so far."""
        # Unlike vLLM's `abort`, pausing returns only after the requests' KV blocks have been freed.
        await self._llm.pause_generation(mode="abort", clear_cache=False)
        await self._llm.resume_generation()

    async def score(self, token_ids: list[int]) -> list[float]:
        return await prompt_logprobs(self._llm, token_ids, self._adapter)

    async def try_out(self) -> None:
        """Runs a tiny request on a CPU, and raises ResourceError if it fails.

        vLLM warms a model up on a GPU, but on a CPU a missing kernel would show only at the first
        request. The model is first patched to share results among identical rows, so that it is
        tested as it will run.
        """
        if self._on_cpu:
            if self._shares_rows:
                await self._llm.collective_rpc("share_equal_rows")
            try:
                scores = await self.score(token_ids=[1, 2])  # Any two tokens will do.
            except Exception as error:  # A kernel may raise any kind of exception.
                cause = logged_cause() or first_line(error)
                raise not_on_cpu(cause, _ADVICE_TO_USE_TRANSFORMERS) from error
            # The scores are NaN if, for example, the checkpoint lacks a layer's weights.
            if any(map(math.isnan, scores)):
                raise not_on_cpu("it computes NaN", _ADVICE_TO_USE_TRANSFORMERS)

    async def take(self, policy: Policy) -> None:
        """Loads the policy into the running engine, as merged weights or as an unmerged adapter."""
        # The KV cache of the previous policy must be cleared, which an external store may not do.
        self._settings.require_resettable_cache()
        if self._lora_rank:
            await self._take_adapter(policy)
            return
        # `merge_adapter` and `repack_experts` are methods that haloforge adds to vLLM's CPU worker.
        if self._on_cpu and merges_in_memory(policy):
            await self._llm.collective_rpc(
                "merge_adapter", args=(str(policy.base.path), str(policy.adapter), self.dtype)
            )
        else:
            async with weights_of(policy, self.dtype) as folder:
                arguments = {"weights_path": str(folder)}
                await self._llm.collective_rpc("reload_weights", kwargs=arguments)
        if self._on_cpu:
            # vLLM packs mixture-of-experts weights for its CPU kernel only at the first load.
            await self._llm.collective_rpc("repack_experts")
        # Without `reset_connector`, vLLM would keep the cache that it has offloaded to the host.
        if not await self._llm.reset_prefix_cache(reset_connector=True):
            raise InfraError(
                "vLLM could not clear its prefix cache, because requests were running while the "
                "weights changed; repeat the command to resume"
            )

    async def _take_adapter(self, policy: Policy) -> None:
        """Replaces vLLM's current LoRA adapter with the policy's adapter, if it has one."""
        from vllm.lora.request import LoRARequest

        if policy.base.digest != self._base_digest:
            raise InfraError(
                f"{policy.name} needs a different base model than the running vLLM engine has "
                "loaded; use a separate command for this model"
            )
        if policy.lora_rank > self._lora_rank:
            raise ResourceError(
                f"{policy.name} is an adapter of rank {policy.lora_rank}, but the running vLLM "
                f"engine allows at most rank {self._lora_rank}; set rollout.policy_swap=merge to "
                "merge each adapter before it is loaded"
            )
        missing = layers_outside(policy, self._lora_layers)
        if missing:
            raise ResourceError(
                f"{policy.name} has LoRA weights for {', '.join(missing)}, but the running vLLM "
                "engine was started without LoRA on those layers; set rollout.policy_swap=merge to "
                "merge each adapter before it is loaded"
            )
        if self._adapter is not None:
            await self._llm.remove_lora(self._adapter.lora_int_id)
            self._adapter = None
        if policy.adapter is not None:
            # Each adapter needs a new id, because vLLM loads an id only once. Its name is the
            # policy's digest, because vLLM's prefix cache tells adapters apart by name.
            self._last_adapter_id += 1
            # vLLM needs the adapter's layers under the names that the base checkpoint has for them.
            folder = await asyncio.to_thread(
                with_checkpoint_names, policy.base.path, policy.adapter, policy.digest
            )
            adapter = LoRARequest(policy.digest, self._last_adapter_id, str(folder))
            await self._llm.add_lora(adapter)
            self._adapter = adapter

    async def sleep(self) -> None:
        """Drops the KV cache, and moves the base model to the host's memory (vLLM's level 1). If
        the next policy will overwrite the weights, they are dropped instead (level 2)."""
        await self._llm.sleep(level=2 if self.sleep_drops_weights else 1)

    async def wake(self) -> None:
        await self._llm.wake_up()

    async def stop(self) -> None:
        # A CPU engine is killed at once. It holds nothing but memory, and a normal exit would take
        # seconds.
        self._llm.shutdown(timeout=0 if self._on_cpu else None)


def _start_llm(spec: EngineSpec, kwargs: dict[str, Any], on_cpu: bool) -> tuple[Any, str]:
    """Starts vLLM with these engine arguments, and returns its `AsyncLLM` and its dtype.

    Raises InputError if vLLM refuses `rollout.engine_kwargs`, and ResourceError if it cannot load
    the model.
    """
    from vllm import AsyncEngineArgs
    from vllm.usage.usage_lib import UsageContext
    from vllm.v1.engine.async_llm import AsyncLLM

    if on_cpu:
        _register_architecture(spec.base.path)
    tokenizer = str(tokenizer_folder(spec.base.path, spec.base.digest))
    try:
        arguments = AsyncEngineArgs(
            **kwargs, tokenizer=tokenizer, logprobs_mode="processed_logprobs"
        )
    except (TypeError, ValueError) as error:
        if not spec.settings.engine_kwargs:
            raise
        raise InputError(f"rollout.engine_kwargs: {first_line(error)}") from error
    try:
        with _restrict_to_cores(spec.cores if on_cpu else ()):
            # LLM_CLASS selects the larger batches of vLLM's offline mode, because latency does not
            # matter here.
            llm = AsyncLLM.from_engine_args(arguments, usage_context=UsageContext.LLM_CLASS)
    except (RuntimeError, ValueError, MemoryError, AssertionError, ImportError) as error:
        reason = why_not_started(error)
        if on_cpu and is_unsupported_model_error(reason):
            raise not_on_cpu(reason, _ADVICE_TO_USE_TRANSFORMERS) from error
        raise not_loaded(spec.base.path.name, reason) from error
    return llm, arguments.dtype


async def prompt_logprobs(llm: Any, token_ids: list[int], adapter: Any) -> list[float]:
    """Returns the log-probability of each token except the first. `llm` is vLLM's `AsyncLLM`, and
    `adapter` is a `LoRARequest` or None."""
    from vllm import SamplingParams

    params = SamplingParams(temperature=0, max_tokens=1, prompt_logprobs=0, detokenize=False)
    prompt = {"prompt_token_ids": token_ids}
    outputs = llm.generate(prompt, params, uuid4().hex, lora_request=adapter)
    output, *_ = [result async for result in outputs]
    by_position = zip(token_ids[1:], output.prompt_logprobs[1:], strict=True)
    return [by_token[token].logprob for token, by_token in by_position]


def _register_architecture(model: Path) -> None:
    """Imports vLLM's class for the model in this process.

    On a machine's first run, vLLM would otherwise inspect the class in a new process, to avoid
    initializing CUDA in this one. That takes a third of the startup time.
    """
    from vllm import ModelRegistry

    for name in config_in(model).get("architectures") or ():
        if name in ModelRegistry.models:
            with suppress(Exception):  # vLLM will import the class again and report the error.
                ModelRegistry.register_model(name, ModelRegistry.models[name].load_model_cls())


def pinned_bytes(weights: float, node_memory: float) -> float:
    """Returns the bytes of host memory that a node's engines keep pinned throughout short cycles.

    `weights` is the size in bytes of all these engines' weights together. The result is 0 if more
    than a quarter of the node's memory would be pinned.
    """
    # PyTorch rounds each pinned block up to a power of two, which may double the memory.
    pinned = 2 * weights
    return pinned if pinned <= node_memory / 4 else 0.0


def _keeps_pinned(spec: EngineSpec) -> bool:
    """Returns whether the engine should keep its pinned host memory from one sleep to the next.
    That saves time in short cycles, if the node has enough memory."""
    if not (spec.short_cycles and spec.sleeps and spec.node_engines):
        return False
    weights = sum(path.stat().st_size for path in set(tensor_files(spec.base.path).values()))
    return pinned_bytes(spec.node_engines * weights, get_system_memory()) > 0


def prepare_process(cores: Sequence[int] | None, keep_pinned: bool = False) -> None:
    """Sets vLLM's environment variables, which must happen before vLLM is imported.

    `cores` are the cores of a CPU engine, or None for a GPU engine. With `keep_pinned`, each sleep
    reuses the pinned host memory of the previous sleep.
    """
    # vLLM finds plugins in the metadata of installed packages. The code that a Ray job uploads is
    # not installed, so this folder provides the metadata.
    if _PLUGIN_FOLDER not in sys.path:
        sys.path.append(_PLUGIN_FOLDER)
    # This makes vLLM's subprocesses end with their parent, even if the parent is killed.
    os.environ[BIND_VARIABLE] = "1"
    os.environ["VLLM_NO_USAGE_STATS"] = "1"
    if cores is not None:
        # On a CPU, the model runs in the process of vLLM's scheduler. Another process would import
        # all of vLLM again, which is half of the startup time on two cores.
        os.environ["VLLM_ENABLE_V1_MULTIPROCESSING"] = "0"
        os.environ["OMP_NUM_THREADS"] = str(len(cores))
        os.environ.update(cpu_worker_variables())
        # Each of the engine's cores gets a thread. By default, vLLM leaves one core idle.
        os.environ["VLLM_CPU_OMP_THREADS_BIND"] = ",".join(map(str, cores))
        # This turns on haloforge's vLLM plugins for CPUs, such as its faster sampler.
        os.environ[CPU_ENGINE_VARIABLE] = "1"
    else:
        # FlashInfer's sampler and all-reduce are off, because compiling them needs a CUDA toolkit.
        os.environ.setdefault("VLLM_USE_FLASHINFER_SAMPLER", "0")
        os.environ.setdefault("VLLM_ALLREDUCE_USE_FLASHINFER", "0")
        # A sleeping engine keeps its weights in pinned memory. By default, PyTorch rounds each
        # block up to a power of two, which nearly doubles the memory, and does not free it later.
        # PyTorch's `pinned_max_round_threshold_mb` would keep exact sizes, but the allocator could
        # then return a cached block that is too small (`get_free_block` in CachingHostAllocator.h).
        if not keep_pinned:
            os.environ.update(with_allocator_option("pinned_max_cached_size_mb:16"))


@contextmanager
def _restrict_to_cores(cores: Sequence[int]) -> Iterator[None]:
    """Restricts the processes that start inside the block to `cores`, unless `cores` is empty.

    OpenMP's thread binding cannot be used for this. A process may load several copies of OpenMP.
    The later copies see only the one core to which the first copy bound the main thread, and put
    all of their threads on it.
    """
    before = os.sched_getaffinity(0)
    os.sched_setaffinity(0, cores or before)
    try:
        yield
    finally:
        os.sched_setaffinity(0, before)
