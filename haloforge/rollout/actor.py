"""The Ray actor that holds an engine, runs its requests concurrently and swaps its policy.

Calls into the engine are wrapped in `exit_if_dead`, which ends this process if the engine's
subprocesses have died, so that Ray restarts the actor.
"""

import asyncio
import dataclasses
import itertools
import os
import secrets
import time
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from functools import partial
from typing import Any

import ray

from haloforge.errors import InfraError, ResourceError
from haloforge.model.places import base_on_this_node, delete_copies, on_this_node
from haloforge.model.policy import Policy
from haloforge.model.probe import PolicyCheck
from haloforge.rollout.cpu.cores import available_cores, share_of
from haloforge.rollout.engine import Completion, Engine, EngineSpec, Prompt, Turn, engine_kind
from haloforge.rollout.in_flight import InFlight
from haloforge.rollout.merged_weights import delete_leftover_copies
from haloforge.rollout.partial import PartialRollout, PolicyGate
from haloforge.rollout.restart import exit_for_restart, exit_if_dead
from haloforge.rollout.settings import SKIP_CHECK, Sampling
from haloforge.rollout.thinking import complete
from haloforge.rollout.tool_turns import ToolTurns
from haloforge.system.process import less_garbage_collection, limit_spinning
from haloforge.verify.extraction.blocks import REASONING_END_TAG

_RETRY_AFTER_EVERY_RESTART = -1  # For Ray's `max_task_retries`, -1 means that there is no limit.
# In runs that train a new policy after every batch (short cycles), a node keeps local copies of the
# files of at most this many policies.
_MAX_CACHED_POLICIES = 4
# Partial rollouts are interrupted at this interval until all of them have stopped.
_INTERRUPT_AGAIN_S = 0.02
# A trainer may take this long to free the GPU, so waking the engine is retried for this long.
_TRAINER_ENDS_S = 30.0
_WAKE_AGAIN_S = 0.5
_SEED_BITS = 31  # Such a seed fits into a signed 32-bit integer.


class EngineActor:
    """Holds one engine for a whole run, and loads each new policy into it.

    Each request names its policy. If a different policy is loaded, the actor first drains: requests
    in flight finish while later ones wait. So a completion always comes from the requested policy.
    A request without a policy is a partial rollout, which runs between `resume` and the next pause,
    sleep or change of policy.
    """

    def __init__(self, spec: EngineSpec) -> None:
        limit_spinning()  # This limits how long idle OpenMP threads busy-wait.
        self._spec = spec
        self._engine: Engine | None = None
        self._engine_info: dict[str, Any] = {}
        self._is_asleep = False
        self._tool_turns_by_template: dict[str, ToolTurns] = {}

        self._in_flight = InFlight()
        self._num_partial_in_flight = 0
        self._num_finished = 0
        # This lock is held while the policy changes, so that requests start in their order.
        self._swap_lock = asyncio.Lock()
        # Partial rollouts wait at this gate until `resume` opens it.
        self._gate = PolicyGate()
        # Each partial rollout draws a ticket number, so that the oldest ones can continue first.
        self._tickets = itertools.count()

        # These digests identify the loaded policy, the last policy that passed `_check_policy`, and
        # the policies whose files were copied to this node.
        self._loaded_digest = ""
        self._checked_digest = ""
        self._cached_digests: list[str] = []
        # The remaining attributes describe the policy that is loaded now.
        self._swap_seconds = 0.0
        self._check: PolicyCheck | None = None
        self._first_token_at: float | None = None
        self._is_first_request = True

    def __repr__(self) -> str:
        return f"Engine(sampling from {self._spec.base.name})"

    @ray.method(max_task_retries=_RETRY_AFTER_EVERY_RESTART)
    async def fetch(self) -> None:
        """Copies the base model to this node. This can take a long time for a large model."""
        base = await asyncio.to_thread(base_on_this_node, self._spec.base)
        self._spec = dataclasses.replace(self._spec, base=base)

    async def _fetch_if_not_started(self) -> None:
        """Fetches the base model, because a restarted actor may be on another node. Starting the
        engine would fetch it too, but would block the event loop meanwhile."""
        if self._engine is None:
            await self.fetch()

    @ray.method(max_task_retries=_RETRY_AFTER_EVERY_RESTART)
    async def ready(self, place: tuple[int, int] | None = None) -> dict[str, Any]:
        """Starts the engine if needed, and returns its `kind`, `max_num_seqs` and `cache_tokens`.

        `place` is the engine's rank on its node and the number of engines on that node. If it is
        None, the actor looks both up in Ray.
        """
        await self._fetch_if_not_started()
        is_new = self._engine is None
        engine = self._ensure_engine(place)
        if is_new and self._engine_info["kind"] == "vllm":
            # vLLM may start although it cannot run the model. A trial reveals that early.
            await engine.try_out()
        return self._engine_info

    async def generate(
        self, prompt: Prompt, sampling: Sampling, policy: Policy | None
    ) -> dict[str, Any]:
        """Generates a completion with `policy`, and returns it as a dict of sample fields."""
        if policy is None:
            return await self._generate_partial(prompt, sampling)
        engine = self._ensure_engine()
        async with self._swap_lock:
            await self._load_policy(policy)
            self._in_flight.add(1)
        on_first_token = self._note_first_token if self._is_first_request else None
        self._is_first_request = False
        try:
            with exit_if_dead(engine):
                stop_ids = self._spec.stop_token_ids
                completion = await complete(engine, prompt, sampling, stop_ids, on_first_token)
            if self._loaded_digest != policy.digest:
                raise InfraError(
                    "internal error: an engine's weights were swapped in the middle of a "
                    "completion, which haloforge should prevent; repeat the command to resume"
                )
            self._num_finished += 1
        finally:
            self._in_flight.add(-1)
        return _row(prompt, sampling, completion, policy.digest)

    async def _generate_partial(self, prompt: Prompt, sampling: Sampling) -> dict[str, Any]:
        """Generates a completion that may span several policies. The result has the digest of the
        last policy, and the version of the policy that sampled each token."""
        ticket = next(self._tickets)
        # Wait first, because a restarted engine must not start while a trainer is using its GPU.
        await self._gate.wait(ticket)
        rollout = PartialRollout(self._ensure_engine(), partial(self._partial_turn, ticket))
        with exit_if_dead(rollout.engine):
            completion = await complete(rollout, prompt, sampling, self._spec.stop_token_ids)
        self._num_finished += 1
        row = _row(prompt, sampling, completion, self._loaded_digest)
        return row | {"policy_versions": rollout.versions_of(completion)}

    @asynccontextmanager
    async def _partial_turn(self, ticket: int) -> AsyncIterator[int]:
        """Waits until the partial rollout with this ticket may use the engine, and counts it as in
        flight during the block. Yields the version of the loaded policy."""
        version = await self._gate.wait(ticket)
        self._in_flight.add(1)
        self._num_partial_in_flight += 1
        try:
            yield version
        finally:
            self._num_partial_in_flight -= 1
            self._in_flight.add(-1)

    @ray.method(max_task_retries=_RETRY_AFTER_EVERY_RESTART)
    async def resume(self, policy: Policy, version: int) -> None:
        """Loads `policy`, whose version number is `version`, and lets partial rollouts continue."""
        await self.set_policy(policy)
        self._gate.open(version)

    @ray.method(max_task_retries=_RETRY_AFTER_EVERY_RESTART)
    async def pause(self) -> None:
        """Interrupts partial rollouts until `resume` is called."""
        async with self._swap_lock:
            await self._drain()

    async def _drain(self) -> None:
        """Interrupts partial rollouts, and waits for all other requests to finish."""
        self._gate.close()
        # The interruption is repeated, because it misses requests that have not reached the engine.
        while self._num_partial_in_flight:
            # Interrupting hits all requests, so ordinary requests must finish first.
            if self._num_partial_in_flight == self._in_flight.count:
                with exit_if_dead(self._ensure_engine()):
                    await self._ensure_engine().interrupt()
            await asyncio.sleep(_INTERRUPT_AGAIN_S)
        await self._in_flight.wait_until_empty()

    async def reply(self, turn: Turn, sampling: Sampling, policy: Policy | None) -> dict[str, Any]:
        """Generates the next reply of an episode, and returns the same fields as `generate`.

        `turn` holds the episode's tokens so far, and the new `texts` to append, such as a tool's
        output. If it has `messages`, the model calls tools in its chat template's own format. The
        texts are then rendered from these, and the calls move from the completion to `calls`.

        The result also has `added_ids`, the tokens of the new texts, and `lacked_room`, which says
        whether the context lowered the token limit. If the context is full, it has no `completion`.
        """
        if policy is None:
            await self._gate.wait(next(self._tickets))
        engine = self._ensure_engine()
        texts = turn.texts
        if turn.messages:
            is_first = not turn.prompt.token_ids
            texts = self._tool_turns(turn.template).texts(turn.messages, is_first)
        added_ids = [token for text in texts for token in engine.encode(text)]
        prompt = turn.prompt._replace(token_ids=[*turn.prompt.token_ids, *added_ids])
        tokens_left = self._spec.settings.max_model_len - len(prompt.token_ids)
        tokens_left -= sampling.thinking_tokens or 0
        if tokens_left <= 0:
            return {"num_tokens": 0}
        overrides = {"max_tokens": min(sampling.max_tokens, tokens_left), "logprobs": True}
        row = await self.generate(prompt, sampling.model_copy(update=overrides), policy)
        if turn.messages:
            tool_turns = self._tool_turns(turn.template)
            row["completion"], row["calls"] = tool_turns.read(row["token_ids"], turn.messages)
        return row | {"added_ids": added_ids, "lacked_room": tokens_left < sampling.max_tokens}

    @ray.method(max_task_retries=_RETRY_AFTER_EVERY_RESTART)
    async def tool_parser(self, template: str) -> str:
        """Returns the name of vLLM's parser for this chat template's tool calls. Raises InputError
        if there is none, and ResourceError if vLLM is not installed."""
        await self._fetch_if_not_started()
        return self._tool_turns(template).parser

    def _tool_turns(self, template: str) -> ToolTurns:
        """Returns the object that renders tool results and parses tool calls for a chat
        template."""
        cache = self._tool_turns_by_template
        if template not in cache:
            tokenizer = self._engine.tokenizer if self._engine else self._spec.base.tokenizer()
            cache[template] = ToolTurns(tokenizer, template, self._spec.stop_token_ids)
        return cache[template]

    def _note_first_token(self) -> None:
        self._first_token_at = time.time()

    @ray.method(max_task_retries=_RETRY_AFTER_EVERY_RESTART)
    async def set_policy(self, policy: Policy) -> float:
        """Waits for the requests in flight, then loads `policy`. Returns the seconds that loading
        took, not counting the wait."""
        await self._fetch_if_not_started()
        self._ensure_engine()
        async with self._swap_lock:
            return await self._load_policy(policy)

    async def _load_policy(self, policy: Policy) -> float:
        """Wakes the engine, and loads and checks `policy` unless it is loaded already. Returns the
        seconds that loading took. The caller must hold the swap lock."""
        await self._wake()
        if policy.digest == self._loaded_digest:
            # The engine may have started with a fully trained model, which is not checked yet.
            if policy.digest != self._checked_digest:
                await self._check_policy(await asyncio.to_thread(on_this_node, policy))
            return 0.0
        await self._drain()
        engine = self._ensure_engine()
        began = time.monotonic()
        self._loaded_digest = ""  # If loading fails, the weights belong to no policy.
        local_policy = await asyncio.to_thread(on_this_node, policy)
        with exit_if_dead(engine):
            await engine.take(local_policy)
        await self._check_policy(local_policy)
        self._loaded_digest = policy.digest
        if self._spec.short_cycles:
            await self._limit_cached_policies(policy)
        self._swap_seconds = time.monotonic() - began
        self._first_token_at = None
        self._is_first_request = True
        return self._swap_seconds

    async def _limit_cached_policies(self, policy: Policy) -> None:
        """Records that this node has the files of `policy`, and deletes those of an old policy if
        the node has too many."""
        if policy.digest in self._cached_digests:
            return
        self._cached_digests.append(policy.digest)
        if len(self._cached_digests) > _MAX_CACHED_POLICIES:
            # The oldest policy's files are kept, because the run may have started from them.
            second_oldest = self._cached_digests.pop(1)
            await asyncio.to_thread(delete_copies, second_oldest)

    async def _check_policy(self, policy: Policy) -> None:
        """Raises InfraError if the engine, which has just loaded `policy`, does not reproduce the
        log-probabilities that the trainer stored for it."""
        settings = self._spec.settings
        engine = self._ensure_engine()
        self._check = None
        # The probe is a fixed text with the log-probabilities that the trainer computed for it.
        probe = policy.probe if settings.check_policy else None
        if probe:
            with exit_if_dead(engine):
                logprobs = await engine.score(probe.token_ids[: settings.max_model_len - 1])
            # Merging an adapter into the weights adds rounding errors, which the check tolerates.
            merged = not (self._spec.lora_rank and policy.adapter)
            self._check = probe.check(logprobs, engine.dtype, merged)
            # If the check failed, this raises an error that tells the user how to skip the check.
            self._check.require(f"in the engine, {policy.name}", SKIP_CHECK)
        self._checked_digest = policy.digest

    @ray.method(max_task_retries=_RETRY_AFTER_EVERY_RESTART)
    async def facts(self, begins_stage: bool = False) -> dict[str, Any]:
        """Returns the engine's state and metrics.

        `policy` is the loaded policy's digest, or '' if none is loaded. `first_token_at` is the
        Unix time of that policy's first token. `request_s` is the total time that requests have
        spent in flight in this process. `capacity` is the number of requests that can run at once.
        `check` says how well the engine reproduced the trainer's log-probabilities for the policy.
        """
        if begins_stage:
            self._in_flight.begin_stage()
        return {
            "policy": self._loaded_digest,
            "swap_seconds": self._swap_seconds,
            "first_token_at": self._first_token_at,
            "in_flight": self._in_flight.count,
            "request_s": self._in_flight.request_seconds(),
            "idle_s": self._in_flight.idle_seconds(),
            "finished": self._num_finished,
            "capacity": self._engine_info.get("max_num_seqs", 0),
            "pid": os.getpid(),
            "check": self._check,
            "prompt_tokens": self._engine.prompt_tokens if self._engine else 0,
            "cached_tokens": self._engine.cached_tokens if self._engine else 0,
        }

    @ray.method(max_task_retries=_RETRY_AFTER_EVERY_RESTART)
    async def sleep(self) -> None:
        """Waits for the requests in flight, then frees the GPU's memory. The next request or policy
        wakes the engine."""
        async with self._swap_lock:
            await self._drain()
            if self._engine is not None and not self._is_asleep:
                with exit_if_dead(self._engine):
                    await self._engine.sleep()
                self._is_asleep = True
                if getattr(self._engine, "sleep_drops_weights", False):
                    self._loaded_digest = ""

    async def _wake(self) -> None:
        """Wakes a sleeping engine. Failures are retried for a while, because a trainer's process
        may hold the GPU's memory for some seconds after training."""
        deadline = time.monotonic() + _TRAINER_ENDS_S
        while self._is_asleep:
            engine = self._ensure_engine()
            try:
                with exit_if_dead(engine):
                    await engine.wake()
                self._is_asleep = False
            except Exception:  # vLLM has no specific exception for running out of memory.
                if time.monotonic() > deadline:
                    raise
                await asyncio.sleep(_WAKE_AGAIN_S)

    async def stop(self) -> None:
        """Ends the engine's subprocesses."""
        if self._engine is not None:
            await self._engine.stop()
            self._engine = None

    def _ensure_engine(self, place: tuple[int, int] | None = None) -> Engine:
        """Returns the engine, which the first call starts.

        Call this in the event loop's thread, which lives as long as the actor. The engine's
        subprocesses are killed when the thread that started them ends (see lifetime.py).
        """
        if self._engine is not None:
            return self._engine
        kind = engine_kind(self._spec.settings)
        base = base_on_this_node(self._spec.base)
        # Engines that share a node divide its cores among them.
        if place:
            rank, node_engines = place
            cores = share_of(sorted(os.sched_getaffinity(0)), rank, node_engines)
        else:
            node_engines = None
            cores = available_cores()
        num_cores = max(1, int(len(cores) * self._spec.core_share))
        spec = dataclasses.replace(
            self._spec,
            base=base,
            cores=cores[:num_cores],
            # With a fixed seed, a restarted engine or a resumed run would repeat earlier samples.
            seed=secrets.randbits(_SEED_BITS),
            node_engines=node_engines,
        )
        try:
            with less_garbage_collection():
                self._engine = _build(kind, spec)
        except ResourceError as error:
            # The resources may be free after another restart. Ray limits the number of restarts.
            if _was_restarted():
                exit_for_restart(str(error))
            raise
        delete_leftover_copies()  # Killed engines may have left merged weights on the disk.
        self._loaded_digest = spec.base.digest
        self._engine_info = {
            "kind": kind,
            "max_num_seqs": self._engine.max_num_seqs,
            "cache_tokens": self._engine.cache_tokens,
        }
        return self._engine


def _row(prompt: Prompt, sampling: Sampling, completion: Completion, policy: str) -> dict[str, Any]:
    """Returns the sample fields of a completion. `policy` is the digest of its policy."""
    # If the reasoning was cut off, the prompt's opening tag is put before the text. Without the
    # tag, draft code in the unfinished reasoning would be extracted as the program.
    cut_off = completion.finish_reason == "length" and not REASONING_END_TAG.search(completion.text)
    return {
        "completion": (prompt.reasoning if cut_off else "") + completion.text,
        "num_tokens": completion.num_tokens,
        "finish_reason": completion.finish_reason,
        "logprob_sum": completion.logprob_sum,
        "policy": policy,
        "token_ids": completion.token_ids if sampling.logprobs else None,
        "logprobs": completion.logprobs,
    }


def _build(kind: str, spec: EngineSpec) -> Engine:
    if kind == "vllm":
        from haloforge.rollout.vllm_engine import VllmEngine

        return VllmEngine(spec)
    needs_vllm = "needs vLLM, not transformers; install vLLM and set rollout.engine=vllm"
    if spec.settings.tensor_parallel > 1:
        raise ResourceError(f"rollout.tensor_parallel {needs_vllm}, or use one GPU per engine")
    if spec.settings.engine_kwargs:
        raise ResourceError(f"rollout.engine_kwargs {needs_vllm}, or remove these arguments")
    from haloforge.rollout.transformers_engine import TransformersEngine

    return TransformersEngine(spec)


def _was_restarted() -> bool:
    return bool(ray.get_runtime_context().was_current_actor_reconstructed)
