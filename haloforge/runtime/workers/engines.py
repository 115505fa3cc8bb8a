"""Starts a run's engines, has them load each policy, and releases them."""

from collections.abc import Callable, Sequence
from math import inf
from typing import TYPE_CHECKING, Any

from haloforge.errors import InfraError, InputError, ResourceError
from haloforge.model.bases import Base, same_architecture
from haloforge.model.lora import is_plain
from haloforge.model.policy import Policy
from haloforge.observe.observer import Observer
from haloforge.rollout.engine import EngineMemoryError, EngineSpec
from haloforge.rollout.policy_swap import Swap, SwapChooser, layers_outside
from haloforge.rollout.pool import EnginePool
from haloforge.rollout.settings import EpisodeConfig, RolloutSettings, Sampling
from haloforge.runtime.each_node import alive_nodes
from haloforge.runtime.placement_line import fallback_lines, placement_line
from haloforge.runtime.workers.room import Room
from haloforge.runtime.workers.trainers import Trainers
from haloforge.store.remote import displayed_location
from haloforge.system.placement import Placement
from haloforge.tasks.chat import end_of_turn_ids
from haloforge.verify.workers.pool import Verifiers

if TYPE_CHECKING:
    from transformers import PreTrainedTokenizerBase


class Engines:
    """The owner of a run's engines. All stages share them, so a whole pipeline starts them only
    once. If `may_stay` is false, colocated engines and trainers always take turns."""

    def __init__(
        self,
        room: Room,
        trainers: Trainers,
        verifiers: Verifiers,
        observer: Observer,
        tokenizer: Callable[[Base], "PreTrainedTokenizerBase"],
        may_stay: bool = True,
    ) -> None:
        self.start_seconds: list[float] = []
        """The time that each start of engines has taken."""
        self._room = room
        self._report = room.report
        self._trainers = trainers
        self._verifiers = verifiers
        self._observer = observer
        self._tokenizer = tokenizer
        self._may_stay = may_stay
        self._pool: EnginePool | None = None
        self._swaps = SwapChooser()
        self._expected_rank = 0
        self._started_with: dict[str, Any] | None = None

    @property
    def have_run(self) -> bool:
        return bool(self.start_seconds) or self._pool is not None

    def begin_command(self) -> None:
        self.start_seconds = []
        self._expected_rank = 0

    def expect(self, policies: Sequence[Policy]) -> None:
        """Makes engines start with room for the adapters of all these policies."""
        self._expected_rank = max(policy.lora_rank for policy in policies)

    def load(self, policy: Policy) -> EnginePool:
        """Returns the engines, ready to sample from `policy`. They are started if none are running,
        and restarted if the running engines cannot load `policy`."""
        self._room.follow_nodes()
        if self._started_with not in (None, self._engine_settings()):
            self._report.say("engines: restarting, because their settings have changed")
            self.release()
        if self._pool is not None and not self._covers(self._pool.spec, policy):
            self._report.say(
                f"engines: restarting, because the running engines cannot load {policy.name}"
            )
            self.release()
        if self._pool is None:
            self._pool = self._start(policy)
            self._started_with = self._engine_settings()
        elif policy.adapter is not None:
            # Merging an adapter may need memory that the base model alone did not need.
            self._room.check_memory(policy, ["engines"], self.num_alive)
        num_engines = len(self._pool.engines)
        seconds = self._set_policy(self._pool, policy)
        if num_lost := num_engines - len(self._pool.engines):
            self._report.say(
                f"engines: {num_lost} of {num_engines} died and are not restarted; the others "
                "continue"
            )
        self._observer.engines(self._pool)
        if seconds:
            self._report.detail(
                f"engines: loaded {displayed_location(policy.name)} in {seconds:.1f} s, "
                "without a restart"
            )
        return self._pool

    def release(self) -> None:
        pool = self._pool
        self._pool = self._started_with = None
        self._observer.engines(None)
        if pool is not None:
            pool.stop()
            self._trainers.engines_ended()

    def sleep(self) -> None:
        """Stops the work of engines that share GPUs with trainers, until they are next used. If
        they take turns, the engines also free their memory."""
        self._room.follow_nodes()
        place = self._room.placement
        if self._pool is None or not place.colocated:
            return
        if place.engines_sleep:
            self._pool.sleep()
        else:
            self._pool.pause()
        if len(self._pool.engines) < place.engines and not self._room.follow_nodes():
            # An engine was lost. Unless all workers restart, two trainers would share its GPU.
            self.release()
            self._trainers.release()

    def take_turns(self) -> None:
        """Makes engines and trainers take turns for the rest of the run, because the GPUs ran out
        of memory while both stayed there."""
        self._report.warn(
            "placement: warning: a GPU ran out of memory while it held both an engine and a "
            "trainer; they take turns from now on, which is slower"
        )
        self._may_stay = False
        self._trainers.share_gpus(0)

    def num_alive(self) -> int | None:
        """Returns the number of engines that are alive, or None if none were started."""
        return None if self._pool is None else self._pool.alive()

    def can_generate(self) -> bool:
        """Returns whether any engine is ready. A restarted engine must first load its model."""
        pool = self._pool
        return pool is not None and any(facts["capacity"] for facts in pool.loads().values())

    def first_token_at(self, policy: Policy) -> float | None:
        """Returns the Unix time at which the running engines sampled their first token from
        `policy`, or None if they have not."""
        return None if self._pool is None else self._pool.first_token_at(policy)

    def _set_policy(self, pool: EnginePool, policy: Policy) -> float:
        """Wakes the engines and loads `policy`. Returns the seconds that loading took. If this
        fails while idle trainers share the GPUs, the likely cause is a lack of memory."""
        try:
            return pool.set_policy(policy)
        except InfraError as error:
            if not (self._trainers.hold_engines_memory and pool.engines):
                raise
            self._report.warn(
                "engines: warning: loading the policy failed, and is retried with the trainers' "
                "GPU memory freed. The trainers now exit after each cycle, which slows the run. "
                f"The error was: {error}"
            )
            self._trainers.stop_persisting()
            return pool.set_policy(policy)

    def _engine_settings(self) -> dict[str, Any]:
        """Returns the settings that engines get at their start, and not with each request."""
        settings = self._room.settings
        per_request = {*Sampling.model_fields, *EpisodeConfig.model_fields} - {"max_model_len"}
        return settings.rollout.model_dump(exclude=per_request) | settings.chat_template_kwargs

    def _covers(self, running: EngineSpec, policy: Policy) -> bool:
        """Returns whether engines that were started as `running` can load `policy`.

        Engines that apply LoRA need the same base model, and room for the adapter. Engines that
        load whole weights also accept another base model with the same architecture and vocabulary,
        such as a fully fine-tuned copy.
        """
        has_same_base = running.base.digest == policy.base.digest
        adapter = policy.adapter
        if running.settings.policy_swap == "lora":
            # vLLM cannot apply PEFT's variants of LoRA unmerged. For such an adapter, the engines
            # are kept only if the user has explicitly asked for `lora`.
            is_forced = self._room.settings.rollout.policy_swap == "lora"
            can_apply = is_forced or not adapter or is_plain(adapter)
            has_room = policy.lora_rank <= running.lora_rank
            has_layers = not layers_outside(policy, running.lora_layers)
            return has_same_base and can_apply and has_room and has_layers
        if adapter is not None:
            # These engines merge adapters, which needs a dtype precise enough to keep the update.
            needed = self._swap(policy).settings
            is_precise = running.settings.dtype in (needed.dtype, "float32")
            if needed.policy_swap == "lora" or not is_precise:
                return False
        if has_same_base:
            return True
        if not same_architecture(running.base, policy.base):
            return False
        # The engines keep their tokenizer, and would decode another vocabulary into nonsense.
        old = self._tokenizer(running.base)
        new = self._tokenizer(policy.base)
        return end_of_turn_ids(old) == end_of_turn_ids(new) and old.get_vocab() == new.get_vocab()

    def _swap(self, policy: Policy) -> Swap:
        settings = self._room.settings
        trains_adapters = self._room.trains and settings.train.use_lora
        return self._swaps.choose(
            policy,
            settings.rollout,
            on_gpu=self._room.placement.gpus_per_engine > 0,
            adapters_follow=trains_adapters or self._expected_rank > 0,
        )

    def _start(self, policy: Policy) -> EnginePool:
        """Starts engines that can load `policy`. If vLLM cannot run the model or apply its adapter,
        this tries again with a fallback."""
        self._trainers.yield_to_engines()
        if len(alive_nodes()) > 1:
            # Ray may have put so many verifiers on one node that an engine does not fit there.
            self._verifiers.release()
        spec = self._spec(policy)
        place = self._room.placement
        self._trainers.start_early()
        try:
            pool = EnginePool.start(spec, place)
        except ResourceError as error:
            self._trainers.share_gpus(0)
            if place.trainer_share and isinstance(error, EngineMemoryError):
                self.take_turns()
            elif line := self._swaps.fall_back(error, spec, self._room.settings.rollout):
                self._report.say(f"engines: {line}")
            else:
                raise
            # The fallback is remembered, so this call starts the engines differently.
            return self._start(policy)
        for line in fallback_lines(spec.settings, place, pool.kind):
            self._report.say(f"engines: {line}")
        if place.gpus_per_engine:
            verifiers = self._room.nodes.fleet().max_actors
            batch_size = self._room.settings.train.batch_size
            self._report.say(placement_line(place, pool.max_num_seqs, verifiers, batch_size))
        self.start_seconds.append(pool.start_seconds)
        self._report.say(f"engines: {pool.kind} ready after {pool.start_seconds:.0f} s")
        return pool

    def _spec(self, policy: Policy) -> EngineSpec:
        """Decides how engines for `policy` start, and how they share their GPUs with trainers.
        Raises ResourceError if they do not fit."""
        room = self._room
        settings = room.settings
        rollout, reason = self._swap(policy)
        if room.trains:
            # The KV cache must be cleared after each update, so an external cache is refused.
            rollout.require_resettable_cache()
        room.check_memory(policy, ["engines"], self.num_alive)
        self._trainers.share_gpus(self._staying_if_both_fit(policy).trainer_share)
        place = room.placement
        if reason:
            self._report.say(f"engines: {reason}")
        if rollout.dtype != settings.rollout.dtype and settings.ray.check_memory:
            room.nodes.check_memory(place, policy, ["engines"], rollout)
        self._report.say(
            f"engines: starting {place.engines} on {policy.base.name} (up to three minutes) ..."
        )
        rank = 0
        layers = None
        if rollout.policy_swap == "lora":
            from haloforge.plan.engine_limits import lora_layers  # This imports torch.

            rank = max(settings.train.lora.rank, policy.lora_rank, self._expected_rank)
            layers = lora_layers([policy], settings)
        with_trainers = self._trainers.plan_beside_engines(policy)
        return EngineSpec(
            policy.base,
            self._limited_to_kv_cache(rollout, policy, with_trainers),
            tuple(end_of_turn_ids(self._tokenizer(policy.base))),
            lora_rank=rank,
            lora_layers=layers,
            left_to_trainers=self._trainers.resting_share(policy),
        )

    def _staying_if_both_fit(self, policy: Policy) -> Placement:
        place = self._room.placement
        if not (self._may_stay and place.engines_sleep) or policy.quantised:
            return place
        from haloforge.plan.shape import shape_at  # These import torch.
        from haloforge.plan.staying import staying_if_both_fit

        settings = self._room.settings
        try:
            shape = shape_at(policy, settings)
        except InputError:  # vLLM can sample from some models that transformers cannot train.
            return place
        return staying_if_both_fit(shape, settings, place, self._room.gpu_memory_gb() or inf)

    def _limited_to_kv_cache(
        self, rollout: RolloutSettings, policy: Policy, place: Placement
    ) -> RolloutSettings:
        """Returns `rollout` with `max_num_seqs` lowered to what a GPU's KV cache can hold."""
        if not place.gpus_per_engine:
            return rollout
        from haloforge.plan.engine_limits import lowered_max_num_seqs  # This imports torch.

        room = self._room
        fitting = lowered_max_num_seqs(policy, room.settings, room.gpu_memory_gb(), place)
        if fitting is None:
            return rollout
        self._report.say(
            f"engines: chose rollout.max_num_seqs={fitting}, since the KV cache holds the "
            "recurrent states of only that many sequences"
        )
        return rollout.model_copy(update={"max_num_seqs": fitting})
