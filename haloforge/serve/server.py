"""An engine replica: Ray Serve's LLM server, extended to load adapters from training's folders.

Ray's `LoraConfig` loads adapters only from object storage, when a request first names them. This
module changes only where the adapters come from. It keeps Ray's limit on adapters per replica, and
its routing of requests to replicas that have already loaded the adapter.

Each model must pass a policy check before it answers. Its trainer stored a probe, which is the
log-probabilities of a fixed text. If the engine does not reproduce them, it has loaded the weights
incorrectly, and requests get a `RefusedError` with an HTTP status.
"""

import asyncio
import logging
import os
import secrets
from collections import defaultdict
from functools import partial
from pathlib import Path

from ray import serve
from ray.serve.llm import LLMConfig
from ray.serve.llm.deployment import LLMServer

from haloforge.errors import HaloforgeError, InfraError, InputError, first_line
from haloforge.model.layout import with_checkpoint_names
from haloforge.model.places import base_on_this_node, on_this_node
from haloforge.model.policy import Policy
from haloforge.model.probe import PolicyCheck, Probe
from haloforge.model.tokenizer import tokenizer_folder
from haloforge.rollout.policy_swap import layers_outside
from haloforge.rollout.settings import SKIP_CHECK
from haloforge.rollout.vllm_engine import prepare_process, prompt_logprobs
from haloforge.rollout.vllm_failures import (
    is_unsupported_model_error,
    logged_cause,
    not_on_cpu,
    why_not_started,
)
from haloforge.serve.catalogue import Catalogue
from haloforge.serve.replica import RefusedError, stay_on_loopback
from haloforge.system.ray_internals import DiskMultiplexConfig, vllm_models

_logger = logging.getLogger("ray.serve.haloforge")
_UNAVAILABLE = 503
MERGED = "merge the adapter with `halo-forge model merge` and serve the merged model"
"""The advice that an error gives if an engine on a CPU cannot apply adapters."""


class AdapterServer(LLMServer):
    """A replica with one vLLM engine for one base model. It loads adapters as requests name
    them."""

    async def __init__(  # type: ignore[misc]  # Ray Serve awaits it
        self,
        llm_config: LLMConfig,
        *,
        base: Policy,
        sources: list[str],
        lora_rank: int,
        on_cpu: bool,
        check_policy: bool = True,
    ) -> None:
        """Starts the engine for the model `base`.

        `sources` names the models to serve, among which a `Catalogue` looks up adapters by model
        id. `lora_rank` is the largest adapter rank, or 0 if no adapters are served.
        """
        # Ray Serve would otherwise listen on all interfaces, even if Ray uses only 127.0.0.1.
        stay_on_loopback()
        # CPU replicas on one machine share its cores. GPU workers have their own cores.
        prepare_process(sorted(os.sched_getaffinity(0)) if on_cpu else None)
        # Ray would choose vLLM's "mp" executor, which starts a separate process for the model.
        # Overwriting Ray's constant with "uni" runs it in the engine's process, as in training.
        vllm_models.EXECUTOR_BACKEND_MP = "uni"
        local_base = await asyncio.to_thread(base_on_this_node, base.base)
        read_from(llm_config, str(local_base.path))
        # The model is already on this node, so Ray need not download it.
        llm_config.get_or_create_callback().ctx.run_init_node = False
        # With a shared seed, all replicas would generate the same completions.
        llm_config.update_engine_kwargs(seed=secrets.randbelow(2**31))
        if (tokenizer := tokenizer_folder(local_base.path, local_base.digest)) != local_base.path:
            llm_config.update_engine_kwargs(tokenizer=str(tokenizer))
        catalogue = Catalogue(sources, {llm_config.model_id: base})
        self._loading: defaultdict[str, asyncio.Lock] = defaultdict(asyncio.Lock)
        self._base = base
        self._catalogue = catalogue
        self._checks_policies = check_policy
        self._checks: dict[str, PolicyCheck | None] = {}  # The keys are model ids.
        loader = partial(AdapterLoader, catalogue, lora_rank)
        try:
            await super().__init__(llm_config, model_downloader=loader)
        except (RuntimeError, ValueError) as error:
            # Ray Serve shows only the last line of an error, and vLLM's last line merely points to
            # the log, so look up the real cause.
            reason = await asyncio.to_thread(why_not_started, error)
            is_unsupported_on_cpu = on_cpu and is_unsupported_model_error(reason)
            raise RuntimeError(
                str(not_on_cpu(reason)) if is_unsupported_on_cpu else reason
            ) from error
        # On a CPU, a missing kernel fails only at the first request, so send a request now.
        if on_cpu:
            await self._try_out(lora_rank)

    async def _try_out(self, lora_rank: int) -> None:
        """Sends the engine a tiny request, and raises RuntimeError with the cause if it fails."""
        try:
            await prompt_logprobs(self.engine._engine_client, token_ids=[1, 2], adapter=None)
        except Exception as error:  # A kernel may raise any type of error.
            cause = await asyncio.to_thread(logged_cause) or first_line(error)
            advice = [MERGED] if lora_rank else []
            raise RuntimeError(str(not_on_cpu(cause, *advice))) from None

    async def max_model_len(self) -> int:
        """Returns the maximum number of tokens of prompt plus completion."""
        return int(self.engine._engine_client.model_config.max_model_len)

    async def _maybe_resolve_lora_from_multiplex(self) -> None:
        """Loads the request's adapter with Ray's method, and then runs the policy check on it.

        Requests for the same adapter take turns, because vLLM rejects the second of two concurrent
        requests to load it. If loading fails for another reason, the details go to the log.
        """
        model_id = serve.get_multiplexed_model_id()
        async with self._loading[model_id]:
            try:
                await super()._maybe_resolve_lora_from_multiplex()
            except ValueError as error:
                _logger.warning("%s", error)
                reason = "the adapter cannot be loaded; the server's log says why"
                raise RefusedError(reason, _UNAVAILABLE) from None
            check = await self._check(model_id)
        if check is not None:
            try:
                check.require(f"'{model_id or self._llm_config.model_id}'", SKIP_CHECK)
            except InfraError as error:
                raise RefusedError(str(error), _UNAVAILABLE) from None

    async def policy_check(self) -> PolicyCheck | None:
        """Loads the adapter that the call names, or else the base, and returns its policy check.

        Returns None if the model has no probe, which is the trainer's stored log-probabilities.
        Raises RefusedError if the model cannot be loaded or the check fails.
        """
        await self._maybe_resolve_lora_from_multiplex()
        return self._checks[serve.get_multiplexed_model_id()]

    async def _check(self, model_id: str) -> PolicyCheck | None:
        """Compares a loaded model's log-probabilities with its probe, and caches the result.

        An empty `model_id` stands for the base model.
        """
        if model_id in self._checks:
            return self._checks[model_id]
        check = None
        if self._checks_policies and (probe := await asyncio.to_thread(self._probe, model_id)):
            llm = self.engine._engine_client
            adapter = self.engine._oai_models.lora_requests[model_id] if model_id else None
            tokens = probe.token_ids[: llm.model_config.max_model_len - 1]
            dtype = str(llm.model_config.dtype).removeprefix("torch.")
            logprobs = await prompt_logprobs(llm, tokens, adapter)
            check = probe.check(logprobs, dtype, merged=adapter is None)
            _logger.info("%s: policy check: %s", model_id or self._llm_config.model_id, check)
        self._checks[model_id] = check
        return check

    def _probe(self, model_id: str) -> Probe | None:
        """Returns the log-probabilities that the model's trainer stored, if there are any."""
        try:
            policy = self._catalogue.adapter(model_id) if model_id else self._base
            return on_this_node(policy).probe
        except (HaloforgeError, OSError) as error:
            _logger.warning("%s", error)
            reason = "the model's stored log-probabilities cannot be read; see the server's log"
            raise RefusedError(reason, _UNAVAILABLE) from None


class AdapterLoader:
    """Finds adapters by a request's model id. It replaces Ray's loader, which needs a bucket."""

    def __init__(self, catalogue: Catalogue, lora_rank: int, **_timing: float | int | None) -> None:
        self._catalogue = catalogue
        self._lora_rank = lora_rank

    async def load_model_from_config(
        self, lora_model_id: str, llm_config: LLMConfig
    ) -> DiskMultiplexConfig:
        """Returns a config that points to the adapter's folder on this node.

        Raises RefusedError if the adapter does not exist, or if the engine cannot load it.
        """
        try:
            policy = await asyncio.to_thread(self._catalogue.adapter, lora_model_id)
            policy = await asyncio.to_thread(on_this_node, policy)
            rank = policy.lora_rank
            folder = Path(str(policy.adapter))
        except (HaloforgeError, OSError) as error:
            _logger.warning("%s", error)
            if isinstance(error, InputError):
                reason = f"the adapter of '{lora_model_id}' does not exist; see GET /v1/models"
                raise RefusedError(reason) from None
            reason = f"'{lora_model_id}' cannot be read now; try again, or see the server's log"
            raise RefusedError(reason, _UNAVAILABLE) from None
        if rank > self._lora_rank:
            raise RefusedError(
                f"'{lora_model_id}' has rank {rank}, but the engine accepts ranks only up to "
                f"{self._lora_rank}; restart the server with serve.max_lora_rank={rank}"
            )
        layers = llm_config.engine_kwargs.get("lora_target_modules")
        # An engine can apply an adapter only to the layers that it was started for.
        if missing := await asyncio.to_thread(layers_outside, policy, layers):
            raise RefusedError(
                f"the requested adapter has LoRA weights for {', '.join(missing)}, but the server "
                "was started without LoRA for these modules; restart the server to enable them"
            )
        try:
            # vLLM needs the adapter's layers named as they are in the base model's weight files.
            folder = await asyncio.to_thread(
                with_checkpoint_names, policy.base.path, folder, policy.digest
            )
        except (InputError, OSError) as error:
            _logger.warning("%s", error)
            reason = f"'{lora_model_id}' has no effect or cannot be read; the server's log says why"
            raise RefusedError(reason, _UNAVAILABLE) from None
        return DiskMultiplexConfig(
            model_id=lora_model_id,
            max_total_tokens=None,
            local_path=str(folder),
            lora_assigned_int_id=0,  # vLLM assigns its own id.
        )


def read_from(llm_config: LLMConfig, path: str) -> None:
    """Makes the engine load its base model from the local folder `path`.

    Until then, the config holds the path on the machine that built the application.
    """
    llm_config.model_loading_config.model_source = path
    llm_config.get_engine_config().hf_model_id = path
