"""The engine that is used without vLLM. It runs transformers' `generate` on batches of requests."""

import asyncio
import gc
import os
from bisect import bisect_left
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from safetensors import safe_open

from haloforge.errors import InfraError
from haloforge.model.layout import ADAPTER
from haloforge.model.policy import Policy
from haloforge.model.scoring import score_tokens
from haloforge.rollout.engine import (
    INTERRUPTED,
    Completion,
    Engine,
    EngineSpec,
    Prompt,
    computed_dtype,
    end_of_completion,
    marks_reasoning_with_special_tokens,
)
from haloforge.rollout.merged_weights import weights_of
from haloforge.rollout.settings import MAX_NUM_SEQS, Sampling


@dataclass
class _Request:
    prompt: Prompt
    sampling: Sampling
    done: "asyncio.Future[Completion]"
    on_first_token: Callable[[], None] | None

    def finish(self, result: Completion | Exception) -> None:
        """Passes the result or error to the caller, unless the request was cancelled. Ray cancels
        the requests of a stage that has failed."""
        if self.done.cancelled():
            return
        if isinstance(result, Exception):
            self.done.set_exception(result)
        else:
            self.done.set_result(result)


class TransformersEngine(Engine):
    """An engine that completes up to `max_num_seqs` waiting requests in each `generate` call.

    The base class `Engine` defines the interface that it shares with the vLLM engine, and provides
    the methods that encode and decode text. `spec` holds the base model, the settings and the CPU
    cores to use.
    """

    def __init__(self, spec: EngineSpec) -> None:
        os.environ["OMP_NUM_THREADS"] = str(max(1, len(spec.cores)))
        import torch

        if spec.cores:
            torch.set_num_threads(len(spec.cores))
        torch.manual_seed(spec.seed)
        # On H100s PyTorch prefers cuDNN's attention, which builds a plan for every new length.
        torch.backends.cuda.enable_cudnn_sdp(False)
        self._torch = torch
        self._spec = spec
        self.max_num_seqs = spec.settings.max_num_seqs or MAX_NUM_SEQS
        self._device = "cuda" if torch.cuda.is_available() else "cpu"
        on_cpu = self._device == "cpu"
        self.dtype = computed_dtype(spec.settings.dtype, on_cpu, spec.settings.upcast_on_cpu)
        self._model = self._load(spec.base.path)
        self.tokenizer = spec.base.tokenizer()
        self.keeps_special_tokens = marks_reasoning_with_special_tokens(self.tokenizer)
        # The loaded adapter's config and tensor names, which show if its layers can be reused.
        self._adapter_structure: object = None
        self._is_interrupted = False
        self._waiting: list[_Request] = []
        self._worker: asyncio.Task[None] | None = None

    def _load(self, folder: Path) -> Any:
        from transformers import AutoModelForCausalLM, GenerationConfig

        dtype = getattr(self._torch, self.dtype)
        model = AutoModelForCausalLM.from_pretrained(folder, dtype=dtype)
        # The model's generation config is replaced, because it may add to what `Sampling` asks for,
        # such as a repetition penalty.
        model.generation_config = GenerationConfig()
        return model.to(self._device).eval()

    @property
    def dead(self) -> bool:
        return False  # This engine has no subprocesses.

    async def generate(
        self, prompt: Prompt, sampling: Sampling, on_first_token: Callable[[], None] | None = None
    ) -> Completion:
        done: asyncio.Future[Completion] = asyncio.get_running_loop().create_future()
        self._waiting.append(_Request(prompt, sampling, done, on_first_token))
        if self._worker is None or self._worker.done():
            self._worker = asyncio.create_task(self._work())
        return await done

    async def interrupt(self) -> None:
        """Ends all requests early. Running requests return the tokens that they have so far."""
        self._is_interrupted = True
        for request in self._waiting:
            request.finish(Completion(request.prompt.answer_start, [], INTERRUPTED, []))
        self._waiting = []

    async def _work(self) -> None:
        """Completes the waiting requests in batches. All requests of a batch have the same sampling
        parameters."""
        await asyncio.sleep(0.05)  # Wait briefly for more requests to join the batch.
        while self._waiting:
            sampling = self._waiting[0].sampling
            batch = [request for request in self._waiting if request.sampling == sampling]
            batch = batch[: self.max_num_seqs]
            self._waiting = [request for request in self._waiting if request not in batch]
            self._is_interrupted = False
            try:
                completions = await asyncio.to_thread(self._complete, batch, sampling)
            except Exception as error:  # Every request of the batch raises this error.
                for request in batch:
                    request.finish(error)
                continue
            for request, completion in zip(batch, completions, strict=True):
                request.finish(completion)

    def _complete(self, batch: list[_Request], sampling: Sampling) -> list[Completion]:
        # This import is deferred because it imports torch.
        from haloforge.rollout.seeded_sampling import SeededChoice

        torch = self._torch
        prompts = [request.prompt.token_ids for request in batch]
        do_sample = sampling.temperature > 0
        step_logprobs: list[Any] = []  # Each decoding step adds a tensor of shape [batch, 1].
        processors = []
        # A prompt may have its own seed, which makes its sample independent of the rest of the
        # batch. `seed_after(0)` is the seed for a completion that has no tokens yet.
        seeds = [request.prompt.seed_after(0) for request in batch]
        if do_sample and any(seed is not None for seed in seeds):
            # The logits processor samples each token, and greedy decoding then picks that token.
            choice = SeededChoice(seeds, sampling)
            do_sample = False
            processors = [choice]
            step_logprobs = choice.logprobs
        with torch.inference_mode():
            output = self._model.generate(
                **self._padded(prompts),
                **self._shared_cache(prompts),
                max_new_tokens=sampling.max_tokens,
                do_sample=do_sample,
                temperature=sampling.temperature if do_sample else None,
                top_p=sampling.top_p if do_sample else None,
                top_k=sampling.top_k if do_sample else None,
                eos_token_id=list(self._spec.stop_token_ids),
                stopping_criteria=[self._stopping_criterion(batch, step_logprobs)],
                return_dict_in_generate=True,
                output_scores=sampling.logprobs and not processors,
                logits_processor=processors,
            )
        tokens = output.sequences[:, max(map(len, prompts)) :]  # The shape is [batch, new tokens].
        logprobs: list[Any] = [None] * len(batch)
        if sampling.logprobs:
            logprobs = torch.cat(step_logprobs, dim=1).tolist()
        return [
            self._completion(request.prompt, row, row_logprobs, sampling)
            for request, row, row_logprobs in zip(batch, tokens.tolist(), logprobs, strict=True)
        ]

    def _padded(self, prompts: Sequence[Sequence[int]]) -> dict[str, Any]:
        """Returns the arguments of `generate` for these prompts, which are padded on the left."""
        pad_id = self._spec.stop_token_ids[0]
        width = max(map(len, prompts))
        rows = [[pad_id] * (width - len(ids)) + [*ids] for ids in prompts]
        mask = [[0] * (width - len(ids)) + [1] * len(ids) for ids in prompts]
        return {
            "input_ids": self._torch.tensor(rows, device=self._device),
            "attention_mask": self._torch.tensor(mask, device=self._device),
            "pad_token_id": pad_id,
        }

    def _shared_cache(self, prompts: Sequence[Sequence[int]]) -> dict[str, Any]:
        """Returns arguments for `generate` with a KV cache of each prompt except its last token, so
        that a prompt is computed once for all samples of its problem.

        The result is empty if no prompt repeats, or if the model has recurrent states.
        """
        row_of_prefix: dict[tuple[int, ...], int] = {}
        cache_rows = []  # For each prompt, this has the row of the cache that holds its prefix.
        for ids in prompts:
            prefix = tuple(ids[:-1])
            if prefix not in row_of_prefix:
                row_of_prefix[prefix] = len(row_of_prefix)
            cache_rows.append(row_of_prefix[prefix])
        all_distinct = len(row_of_prefix) == len(cache_rows)
        has_empty_prefix = () in row_of_prefix
        if all_distinct or has_empty_prefix or self._model._is_stateful:
            return {}
        cache = self._model.generate(
            **self._padded(list(row_of_prefix)),
            max_new_tokens=1,
            use_cache=True,
            return_dict_in_generate=True,
        ).past_key_values
        # This copies each distinct prompt's cache to all rows of the batch that have that prompt.
        cache.reorder_cache(self._torch.tensor(cache_rows))
        return {"past_key_values": cache, "use_cache": True}

    def _stopping_criterion(self, batch: list[_Request], logprobs: list[Any]) -> Callable[..., Any]:
        """Returns a stopping criterion that ends generation when the engine is interrupted.

        The criterion also calls each request's `on_first_token` once. If `generate` keeps scores,
        it appends each step's log-probabilities to `logprobs` and frees the scores, which would
        otherwise add up to gigabytes.
        """
        callbacks = [
            request.on_first_token for request in batch if request.on_first_token is not None
        ]

        # `input_ids` has the shape [batch, length so far]. `scores` has one tensor of shape
        # [batch, vocabulary] for each decoding step.
        def criterion(input_ids: Any, scores: Any, **_: Any) -> Any:
            while callbacks:
                callbacks.pop()()
            if scores:
                logprobs.append(scores[-1].log_softmax(-1).gather(-1, input_ids[:, -1:]))
                scores[-1].set_()  # This frees the tensor's memory.
            return self._torch.full(
                (len(input_ids),), self._is_interrupted, device=input_ids.device
            )

        return criterion

    def _completion(
        self, prompt: Prompt, tokens: list[int], logprobs: list[float] | None, sampling: Sampling
    ) -> Completion:
        """Turns one row of `generate`'s output into a completion, which is cut at the first stop
        token, stop string or closing fence."""
        stop_ids = set(self._spec.stop_token_ids)
        length = next((i for i, token in enumerate(tokens) if token in stop_ids), len(tokens))
        num_tokens = min(length + 1, len(tokens))  # This count includes the stop token.
        stopped = length < len(tokens)
        text = self.decode_after(prompt.token_ids, tokens[:length])
        end = end_of_completion(prompt, text, sampling)
        if end is not None:
            # Find the smallest number of tokens whose text includes the whole stop string.
            num_tokens = bisect_left(
                range(length),
                end.stop_end,
                key=lambda n: len(self.decode_after(prompt.token_ids, tokens[:n])),
            )
            text = text[: end.kept_chars]
            stopped = True
        if stopped:
            finish_reason = "stop"
        elif len(tokens) >= sampling.max_tokens:
            finish_reason = "length"
        else:
            finish_reason = INTERRUPTED
        return Completion(
            text=prompt.answer_start + text,
            token_ids=tokens[:num_tokens],
            finish_reason=finish_reason,
            logprobs=None if logprobs is None else logprobs[:num_tokens],
        )

    async def score(self, token_ids: list[int]) -> list[float]:
        """Returns the log-probability of each token except the first, under the loaded policy."""
        return await asyncio.to_thread(score_tokens, self._model, token_ids)

    async def take(self, policy: Policy) -> None:
        """Loads `policy`. If the engine has a `lora_rank`, only the adapter is swapped. Otherwise
        the whole model is reloaded, with the policy's adapter merged into its weights."""
        if self._spec.lora_rank:
            await asyncio.to_thread(self._take_adapter, policy)
            return
        async with weights_of(policy, self.dtype) as folder:
            del self._model  # A GPU may not have room for both the old and the new model.
            gc.collect()
            self._model = await asyncio.to_thread(self._load, folder)

    def _take_adapter(self, policy: Policy) -> None:
        """Applies the policy's adapter unmerged, in place of the loaded adapter."""
        from peft import PeftModel, load_peft_weights, set_peft_model_state_dict

        if policy.base.digest != self._spec.base.digest:
            raise InfraError(
                f"{policy.name} needs a different base model than the engine has loaded; an engine "
                "can only swap adapters of its own base model, so use a separate command for this "
                "model"
            )
        loaded_structure = self._adapter_structure
        self._adapter_structure = None
        structure = _structure_of(policy.adapter) if policy.adapter else None
        if structure and structure == loaded_structure:
            # The LoRA layers are reused, because PEFT would first fill new ones with random values.
            set_peft_model_state_dict(self._model, load_peft_weights(str(policy.adapter), "cpu"))
        else:
            if isinstance(self._model, PeftModel):
                self._model = self._model.unload()
            if policy.adapter is not None:
                self._model = PeftModel.from_pretrained(self._model, policy.adapter).eval()
        self._adapter_structure = structure

    async def sleep(self) -> None:
        """Frees the GPU's memory for training, by moving the model to the CPU until `wake`."""
        self._model.to("cpu")
        self._torch.cuda.empty_cache()

    async def wake(self) -> None:
        self._model.to(self._device)

    async def stop(self) -> None:
        if self._worker is not None:
            self._worker.cancel()


def _structure_of(adapter: Path) -> object:
    """Returns a value that is equal for adapters that differ only in the values of their weights.
    Returns None if the adapter has no safetensors file."""
    if not (adapter / ADAPTER).is_file():
        return None
    with safe_open(adapter / ADAPTER, "pt") as tensors:
        return (adapter / "adapter_config.json").read_bytes(), sorted(tensors.keys())
