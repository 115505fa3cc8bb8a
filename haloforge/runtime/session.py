"""A run's connection to Ray, and its vLLM engines, which start when they are first needed.

`Session.engines` is the main method: it returns engines that have a policy loaded. Engines either
merge an adapter into their weights, or apply it unmerged (`policy_swap="lora"`).

The other workers are trainers, and verifiers, which test completions. The `placement` says how
many engines and trainers there are, and which CPUs and GPUs each reserves. If they share GPUs
and do not both fit, they take turns (`engines_sleep`). Trainers that persist stay alive between
training cycles, and are offloaded meanwhile if they take turns. A `warm` pool of CPU trainers may
start its processes early, without a model.

`BaseSession` provides `placement`, the console (`report`), the tokenizers, `private` (whether
this run started its own Ray), and `_nodes`, which checks the cluster's nodes and requests more.
"""

import signal
import threading
import traceback
from contextlib import ExitStack
from dataclasses import replace
from math import inf
from typing import TYPE_CHECKING, Any, Self

import ray

from haloforge.config import Settings
from haloforge.console.quiet import native_stderr_to
from haloforge.errors import InfraError, InputError, ResourceError
from haloforge.model.bases import Base, same_architecture
from haloforge.model.lora import is_plain
from haloforge.model.policy import Policy
from haloforge.observe.observer import Observer
from haloforge.rollout.policy_swap import Swap, layers_outside
from haloforge.rollout.pool import EnginePool
from haloforge.rollout.settings import RolloutSettings
from haloforge.runtime.base_session import BaseSession
from haloforge.runtime.connection import connect, log_folder
from haloforge.runtime.outage_watch import OutageWatch
from haloforge.runtime.placement_line import change_line, fallback_lines, placement_line
from haloforge.runtime.swap_chooser import SwapChooser
from haloforge.store.remote import displayed_location
from haloforge.system.placement import Part, Placement
from haloforge.tasks.chat import end_of_turn_ids
from haloforge.train.settings import FOUR_BIT_REQUIREMENTS
from haloforge.train.stalls import StallWatch

if TYPE_CHECKING:
    from haloforge.train.pool import TrainerPool
    from haloforge.verify.workers.pool import VerifierPool

_SMALL_GPU_GB = 24
"""The memory that a GPU is assumed to have if its size is not known."""


class Session(BaseSession):
    """A run's connection to Ray and its workers, for the length of a `with` block.

    Leaving the block ends everything that the session started. The stages of a run share the
    session's engines, so a whole pipeline starts them only once. If `trains` is false, all GPUs are
    used for engines. If `may_stay` is false, colocated engines and trainers always take turns.
    """

    def __init__(self, settings: Settings, trains: bool = True, may_stay: bool = True) -> None:
        super().__init__(settings, trains)
        # The observer records the run's metrics.
        self.observer = Observer(settings.observe, self.report)
        self.engine_starts = 0
        self.seconds_starting = 0.0
        """The total time that all starts of engines have taken."""
        self.expected_rank = 0
        """The largest rank of the adapters that engines will have to load, or 0 if unknown."""
        self.ran_out_of_memory = False
        """Whether a trainer has run out of GPU memory."""
        self.has_reported_layers = False
        """Whether the user has been told which layers are trained."""
        # During RAFT, the trainers and verifiers may be kept from one cycle to the next.
        self.trainer_pool: TrainerPool | None = None
        self.verifier_pool: VerifierPool | None = None
        # These two watch for training steps that hang, and for lost nodes and processes.
        self.stalls = StallWatch()
        self.outages = OutageWatch(self.report, self._has_engine)
        self._pool: EnginePool | None = None
        self._pool_base: Base | None = None
        """The base model on which the running engines were started."""
        self._lora_rank = 0
        """The largest rank of adapter that the running engines accept."""
        self._lora_layers: tuple[str, ...] | None = None
        """The layers in which the running engines accept adapters. None means all layers."""
        self._rollout = settings.rollout
        """The settings with which the running engines were started."""
        self._swaps = SwapChooser()
        """The object that chooses whether engines merge an adapter or apply it unmerged."""
        self._closing = ExitStack()
        self._trainers_persist = False
        """Whether trainers stay alive beside the engines, between cycles over all problems."""
        self._may_stay = may_stay
        """Whether colocated engines and trainers may both keep their memory, if they fit."""
        self._memory_checked: set[tuple[str, bool, Part]] = set()
        """The memory checks that have passed. Each entry has a base model's digest, whether the
        policy had no adapter, and whether engines or trainers were checked."""

    def __enter__(self) -> Self:
        with ExitStack() as closing:
            self.private = connect(self.settings, self.report, closing)
            if threading.current_thread() is threading.main_thread():
                # This replaces the handler that Ray has just installed.
                signal.signal(signal.SIGTERM, self._on_sigterm)
            closing.enter_context(native_stderr_to(log_folder() / "haloforge.err"))
            closing.enter_context(self.report.open())
            closing.callback(ray.shutdown)
            closing.callback(self._nodes.release)
            closing.enter_context(self.outages.watching())
            if self.settings.ray.same_versions and not self.private:
                self._nodes.compare_versions()
            if not self.private:
                self._nodes.check_torch_builds()
            self._closing = closing.pop_all()
        return self

    def _on_sigterm(self, number: int, frame: Any) -> None:
        """Handles SIGTERM like Ctrl-C. The request to the autoscaler is withdrawn at once, because
        `ray job stop` kills the driver three seconds later, and the requested nodes would keep
        running."""
        threading.Thread(target=self._nodes.release, daemon=True).start()
        signal.default_int_handler(number, frame)

    def __exit__(self, kind: Any, error: BaseException | None, trace: Any) -> None:
        if trace is not None:
            # Close the generators that the error left half read. If they were closed later, they
            # would call Ray again, and Ray would then join any other cluster that it finds.
            traceback.clear_frames(trace)
        self.observer.engines(None)
        try:
            if self._pool is not None:
                self._pool.stop()
        except BaseException as fault:
            error = error or fault
            raise
        finally:
            try:
                # Close the observer first, because its last metrics need Ray to be running.
                self.observer.close(error)
            finally:
                self._closing.close()

    def use_settings(self, settings: Settings) -> None:
        """Replaces the settings with a copy that has other token limits. Call this before any
        worker starts."""
        self.settings = settings
        self._nodes.use_settings(settings)
        self._memory_checked.clear()

    def follow_nodes(self, idle: bool = False) -> bool:
        """Recomputes the placement if GPU nodes have been added or lost, and returns whether it
        did.

        All workers then stop, and start again when they are next needed. With `raft.overlap`,
        another thread may be using the workers, so nothing happens unless the caller passes
        `idle`.
        """
        if self._placement is None or (self.settings.raft.overlap and not idle):
            return False
        new = self._nodes.replanned(self._placement)
        if new is None:
            return False
        self.report.say(change_line(self._placement, new))
        self._stop_workers()
        self._placement = new
        self._memory_checked.clear()
        return True

    def _has_engine(self) -> bool:
        """Returns whether an engine can generate. A restarted engine must first load its model."""
        pool = self._pool
        return pool is not None and any(facts["capacity"] for facts in pool.loads().values())

    def _stop_workers(self) -> None:
        if self._pool is not None:
            self._stop_engines(self._pool)
        for pool in (self.trainer_pool, self.verifier_pool):
            if pool is not None:
                pool.stop()

    def check_memory(self, policy: Policy, *parts: Part) -> None:
        """Raises ResourceError if the engines or trainers (`parts`) for `policy` do not fit into
        the nodes' memory, or need GPUs that are missing."""
        if "trainers" in parts:
            if self.settings.train.load_in_4bit and not self.placement.gpus_per_trainer:
                raise ResourceError(FOUR_BIT_REQUIREMENTS)
            # Trainers are checked only at the start of a stage, when no worker is in use.
            self.follow_nodes(idle=True)
        model_key = (policy.base.digest, policy.adapter is None)
        unchecked = [part for part in parts if (*model_key, part) not in self._memory_checked]
        if unchecked and self.settings.ray.check_memory:
            place = self._placement_to_check(
                needs_engines="engines" in parts, checks_trainers="trainers" in unchecked
            )
            self._nodes.check_memory(place, policy, unchecked)
            if place.engines:
                self._memory_checked.update((*model_key, part) for part in unchecked)

    def _placement_to_check(self, needs_engines: bool, checks_trainers: bool) -> Placement:
        """Returns the placement without the workers that a memory check should not count."""
        place = self.placement
        if self._pool is None and not needs_engines:
            # A run with only SFT starts no engines, so its trainers share no GPU with them.
            # A trainer that would have shared a GPU then reserves all of it.
            gpus = 1.0 if place.engines_sleep else place.gpus_per_trainer
            return replace(place, engines=0, engines_sleep=False, gpus_per_trainer=gpus)
        if self._pool is not None and not checks_trainers:
            # Nodes may have been lost since the placement was made. So only the engines that are
            # alive are counted, and no CPUs or GPUs are reserved for trainers.
            place = replace(place, cpus_per_trainer=0.0, gpus_per_trainer=0.0)
            return replace(place, engines=self._pool.alive(), trainers=1)
        return place

    def room_for_trainers(self) -> Placement:
        """Waits until the live nodes have room for the trainers, and returns their placement."""
        place = self.placement
        if place.engines_sleep and self._pool is None:
            # Without engines, trainers must reserve whole GPUs, or Ray would put two on one GPU.
            place = replace(place, gpus_per_trainer=1.0)
        if not self.engine_starts and self.trainer_pool is None:
            # A run with only SFT may share the cluster with other jobs, so Ray chooses its nodes.
            place = replace(place, trainer_nodes=())
        pool = self.trainer_pool
        trainers_stay_alive = pool and (self._trainers_persist or pool.warm)
        if trainers_stay_alive and not place.trainers_persist:
            place = place.with_persistent_trainers()
        engines = self._pool.alive() if self._pool is not None else 0
        self._nodes.room_for_trainers(replace(place, engines=engines))
        return place

    def engines(self, policy: Policy) -> EnginePool:
        """Returns the engines, ready to sample from `policy`. They are started if none are running,
        and restarted if the running engines cannot load `policy`."""
        self.follow_nodes()
        if self._pool is not None and not self._can_load(policy):
            self.report.say(
                f"engines: restarting, because the running engines cannot load {policy.name}"
            )
            self._stop_engines(self._pool)
        if self._pool is None:
            self._pool = self._start_engines(policy)
        elif policy.adapter is not None:
            # Merging an adapter may need memory that the base model alone did not need.
            self.check_memory(policy, "engines")
        num_engines = len(self._pool.engines)
        seconds = self._set_policy(self._pool, policy)
        num_lost = num_engines - len(self._pool.engines)
        if num_lost:
            self.report.say(
                f"engines: {num_lost} of {num_engines} died and are not restarted; the others "
                "continue"
            )
        self.observer.engines(self._pool)
        if seconds:
            self.report.detail(
                f"engines: loaded {displayed_location(policy.name)} in {seconds:.1f} s, "
                "without a restart"
            )
        return self._pool

    def _set_policy(self, pool: EnginePool, policy: Policy) -> float:
        """Wakes the engines and loads `policy`. Returns the seconds that loading took.

        If this fails while idle trainers share the GPUs, the likely cause is a lack of memory.
        The trainers are then stopped and no longer persist, and loading is retried.
        """
        try:
            return pool.set_policy(policy)
        except InfraError as error:
            trainers = self.trainer_pool
            is_beside_engines = trainers and (
                trainers.is_offloaded or (trainers.is_running and self.placement.trainer_share)
            )
            if not (trainers and is_beside_engines and pool.engines):
                raise
            self.report.warn(
                "engines: warning: loading the policy failed, and is retried with the trainers' "
                "GPU memory freed. The trainers now exit after each cycle, which slows the run. "
                f"The error was: {error}"
            )
            trainers.persists = False
            trainers.stop()
            return pool.set_policy(policy)

    def _left_to_trainers(self, policy: Policy) -> float:
        """Returns the fraction of a GPU's memory that a trainer keeps while engines sample."""
        place = self.placement
        if not (place.engines_sleep and (place.trainers_persist or self._trainers_persist)):
            return place.trainer_share
        from haloforge.plan.memory import GB, resting_trainer  # This imports torch.
        from haloforge.plan.shape import shape_at

        # `resting_trainer` estimates the bytes that stay on the GPU after offloading.
        kept_bytes = resting_trainer(shape_at(policy, self.settings))
        return kept_bytes / GB / (self.gpu_memory_gb() or _SMALL_GPU_GB)

    def _stop_engines(self, pool: EnginePool) -> None:
        self.observer.engines(None)
        pool.stop()
        self._pool = None
        self._trainers_persist = False
        if self._placement is not None:
            self._use_placement(self._placement.taking_turns())

    def _use_placement(self, placement: Placement) -> None:
        """Changes whether colocated engines and trainers stay or take turns."""
        self._placement = placement
        if self.trainer_pool is not None:
            self.trainer_pool.offloads = placement.engines_sleep

    def _staying_if_both_fit(self, policy: Policy) -> Placement:
        place = self.placement
        if not (self._may_stay and place.engines_sleep) or policy.quantised:
            return place
        from haloforge.plan.shape import shape_at  # These import torch.
        from haloforge.plan.staying import staying_if_both_fit

        try:
            shape = shape_at(policy, self.settings)
        except InputError:  # vLLM can sample from some models that transformers cannot train.
            return place
        return staying_if_both_fit(shape, self.settings, place, self.gpu_memory_gb() or inf)

    def take_turns(self) -> None:
        """Makes engines and trainers take turns for the rest of the run, because the GPUs ran out
        of memory while both stayed there."""
        self.report.warn(
            "placement: warning: a GPU ran out of memory while it held both an engine and a "
            "trainer; they take turns from now on, which is slower"
        )
        self._may_stay = False
        self._use_placement(self.placement.taking_turns())

    def _can_load(self, policy: Policy) -> bool:
        """Returns whether the running engines can load `policy` without a restart.

        Engines that apply LoRA need the same base model, and room for the adapter. Engines that
        load whole weights also accept another base model with the same architecture and vocabulary,
        such as a fully fine-tuned copy.
        """
        started_on = self._pool_base
        base = policy.base
        adapter = policy.adapter
        if started_on is None:
            return False
        if self._rollout.policy_swap == "lora":
            # vLLM cannot apply PEFT's variants of LoRA unmerged. For such an adapter, the engines
            # are kept only if the user has explicitly asked for `lora`.
            can_apply_unmerged = (
                not adapter or is_plain(adapter) or self.settings.rollout.policy_swap == "lora"
            )
            has_room = policy.lora_rank <= self._lora_rank
            has_layers = not layers_outside(policy, self._lora_layers)
            return (
                started_on.digest == base.digest and has_room and has_layers and can_apply_unmerged
            )
        if adapter is not None:
            # These engines merge adapters, which needs a dtype precise enough to keep the update.
            needed = self._swap(policy).settings
            must_stay_unmerged = needed.policy_swap == "lora"
            if must_stay_unmerged or self._rollout.dtype not in (needed.dtype, "float32"):
                return False
        if started_on.digest == base.digest:
            return True
        if not same_architecture(started_on, base):
            return False
        # The engines keep their tokenizer, and would decode another vocabulary into nonsense.
        old = self.tokenizer(started_on)
        new = self.tokenizer(base)
        return end_of_turn_ids(old) == end_of_turn_ids(new) and old.get_vocab() == new.get_vocab()

    def _swap(self, policy: Policy) -> Swap:
        """Returns the rollout settings with which engines can load `policy`, such as whether its
        adapter is merged, and a message that tells the user why."""
        trains_adapters = self._trains and self.settings.train.use_lora
        return self._swaps.choose(
            policy,
            self.settings.rollout,
            on_gpu=self.placement.gpus_per_engine > 0,
            adapters_follow=trains_adapters or self.expected_rank > 0,
        )

    def first_token_at(self, policy: Policy) -> float | None:
        """Returns the Unix time at which the running engines sampled their first token from
        `policy`, or None if they have not."""
        return self._pool.first_token_at(policy) if self._pool is not None else None

    def sleep_engines(self) -> None:
        """Stops the work of engines that share GPUs with trainers, until they are next used. If
        they take turns, the engines also free their memory."""
        self.follow_nodes()
        if self._pool is None or not self.placement.colocated:
            return
        if self.placement.engines_sleep:
            self._pool.sleep()
        else:
            self._pool.pause()
        if len(self._pool.engines) < self.placement.engines and not self.follow_nodes():
            # An engine was lost. Unless all workers restart, two trainers would share its GPU.
            self._stop_workers()

    def _start_engines(self, policy: Policy) -> EnginePool:
        """Starts engines that can load `policy`. If vLLM cannot run the model or apply its adapter,
        this tries again with a fallback."""
        base = policy.base
        rollout, reason = self._swap(policy)
        # With `raft.overlap`, the trainers may be training now, and must be left alone.
        idle_trainers = None if self.settings.raft.overlap else self.trainer_pool
        if idle_trainers and not idle_trainers.is_unloaded:
            # Trainers that started without engines may hold the resources that engines need.
            idle_trainers.stop()
        if self._trains:
            # The KV cache must be cleared after each update, so an external cache is refused.
            rollout.require_resettable_cache()
        self.check_memory(policy, "engines")
        place = self._staying_if_both_fit(policy)
        self._use_placement(place)
        if reason:
            self.report.say(f"engines: {reason}")
        if rollout.dtype != self.settings.rollout.dtype and self.settings.ray.check_memory:
            self._nodes.check_memory(place, policy, ["engines"], rollout)
        self.report.say(f"engines: starting {place.engines} on {base.name} (up to two minutes) ...")
        self._lora_rank = max(self.settings.train.lora.rank, policy.lora_rank, self.expected_rank)
        stop_ids = end_of_turn_ids(self.tokenizer(base))
        self._trainers_persist = self._nodes.trainers_persist(place, policy)
        self._lora_layers = None
        if rollout.policy_swap == "lora":
            from haloforge.plan.engine_limits import lora_layers  # This imports torch.

            self._lora_layers = lora_layers([policy], self.settings)
        rollout = self._limit_to_kv_cache(rollout, policy)
        if idle_trainers and idle_trainers.warm:
            # Start the trainers now, because an engine uses only one core while it starts.
            from haloforge.train.trainer import start_early  # This imports torch.

            start_early(
                idle_trainers, self.settings.train, self.room_for_trainers().cpus_per_trainer
            )
        try:
            trainer_share = self._left_to_trainers(policy)
            pool = EnginePool.start(
                base, rollout, stop_ids, place, self._lora_rank, trainer_share, self._lora_layers
            )
        except ResourceError as error:
            self._use_placement(place.taking_turns())
            if place.trainer_share and "memory" in str(error):
                self.take_turns()
            elif not self._swaps.fall_back(
                error, base, rollout, self.settings.rollout, self.report
            ):
                raise
            # The fallback is remembered, so this call starts the engines differently.
            return self._start_engines(policy)
        self._record_start(pool, base, rollout, place)
        return pool

    def _record_start(
        self, pool: EnginePool, base: Base, rollout: RolloutSettings, place: Placement
    ) -> None:
        """Reports that engines have started, and remembers their base model and settings."""
        for line in fallback_lines(rollout, place, pool.kind):
            self.report.say(f"engines: {line}")
        if place.gpus_per_engine:
            self.report.say(self._placement_line(pool))
        self.engine_starts += 1
        self.seconds_starting += pool.start_seconds
        self.report.say(f"engines: {pool.kind} ready after {pool.start_seconds:.0f} s")
        self._pool_base = base
        self._rollout = rollout

    def _limit_to_kv_cache(self, rollout: RolloutSettings, policy: Policy) -> RolloutSettings:
        """Returns `rollout` with `max_num_seqs` lowered to what a GPU's KV cache can hold."""
        place = self.placement
        if not place.gpus_per_engine:
            return rollout
        from haloforge.plan.engine_limits import lowered_max_num_seqs  # This imports torch.

        if self._trainers_persist:
            place = place.with_persistent_trainers()
        fitting = lowered_max_num_seqs(policy, self.settings, self.gpu_memory_gb(), place)
        if fitting is None:
            return rollout
        self.report.say(
            f"engines: chose rollout.max_num_seqs={fitting}, since the KV cache holds the "
            "recurrent states of only that many sequences"
        )
        return rollout.model_copy(update={"max_num_seqs": fitting})

    def _placement_line(self, pool: EnginePool) -> str:
        """Returns the line that tells the user how the run uses Ray's GPUs and CPUs."""
        max_verifiers = self.fleet.max_actors
        batch_size = self.settings.train.batch_size
        return placement_line(self.placement, pool.max_num_seqs, max_verifiers, batch_size)
