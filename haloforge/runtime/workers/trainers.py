"""Decides for how long a run's trainers stay alive, and finds room for them.

A warm trainer keeps only its process and its imports between trainings. A persistent trainer also
keeps its model and optimizer. Any other trainer ends with its training.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from typing import TYPE_CHECKING

from haloforge.model.policy import Policy
from haloforge.plan.nodes import can_persist
from haloforge.runtime.workers.room import Room
from haloforge.system.placement import Placement
from haloforge.train.stalls import StallWatch

if TYPE_CHECKING:
    from haloforge.train.pool import TrainerPool

_SMALL_GPU_GB = 24
"""The memory that a GPU is assumed to have if its size is not known."""


class Trainers:
    """The owner of a run's trainers, and of what its trainings learn about them."""

    def __init__(self, room: Room) -> None:
        self.pool: TrainerPool | None = None
        """The trainers that outlive a training, if there are any."""
        self.stalls = StallWatch()
        self.ran_out_of_memory = False
        self.has_reported_layers = False
        self._room = room
        self._fit_beside_engines = False
        """Whether trainers persist between long cycles, which the engines must leave memory for."""

    @property
    def are_running(self) -> bool:
        return self.pool is not None and self.pool.is_running

    @contextmanager
    def warm(self, on_private_ray: bool) -> Iterator[None]:
        """Within this block, CPU trainers start together with the engines, and serve every stage.
        On a shared cluster they do not, because another job may be waiting for their CPUs."""
        if self.pool or not on_private_ray or self._room.placement.gpus_per_trainer:
            yield
            return
        from haloforge.train.pool import TrainerPool  # This imports torch.

        with self._keeping(TrainerPool(persists=False, warm=True)):
            yield

    @contextmanager
    def persistent(self) -> Iterator[None]:
        """Within this block, trainers persist between short cycles. On GPUs they may persist
        between long cycles too."""
        place = self._room.placement
        if not (self._room.settings.raft.problems_per_cycle or place.gpus_per_trainer):
            yield
            return
        from haloforge.train.pool import TrainerPool  # This imports torch.

        pool = self.pool or TrainerPool(offloads=place.engines_sleep, title="train raft")
        pool.persists = can_persist(place, self._room.settings)
        with self._keeping(pool):
            yield
            pool.finish_saving()

    @contextmanager
    def _keeping(self, pool: "TrainerPool") -> Iterator[None]:
        self.pool = pool
        try:
            yield
        finally:
            self.pool = None
            pool.stop()

    def release(self) -> None:
        if self.pool is not None:
            self.pool.stop()

    def begin_saving(self) -> None:
        """Lets the trainers save their optimizer's state, which they put off until the engines are
        sampling and no longer need the disk."""
        if self.pool is not None:
            self.pool.begin_saving()

    def placement(self, engines: int | None, have_engines_run: bool) -> Placement:
        """Waits until the live nodes have room for the trainers, and returns their placement.
        `engines` is the number of engines that are alive, or None if none were started."""
        place = self._room.placement
        if place.engines_sleep and engines is None:
            # Without engines, trainers must reserve whole GPUs, or Ray would put two on one GPU.
            place = replace(place, gpus_per_trainer=1.0)
        if not have_engines_run and self.pool is None:
            # A run with only SFT may share the cluster with other jobs, so Ray chooses its nodes.
            place = replace(place, trainer_nodes=())
        stay_alive = self.pool and (self._fit_beside_engines or self.pool.warm)
        if stay_alive and not place.trainers_persist:
            place = place.with_persistent_trainers()
        self._room.nodes.room_for_trainers(replace(place, engines=engines or 0))
        return place

    def share_gpus(self, trainer_share: float) -> None:
        """Sets the fraction of a colocated GPU's memory that its trainer keeps. With 0, idle
        trainers leave the GPUs to the engines."""
        self._room.share_gpus(trainer_share)
        if self.pool is not None:
            self.pool.offloads = self._room.placement.engines_sleep

    def yield_to_engines(self) -> None:
        """Stops trainers that started without engines, and may hold resources that engines need.
        With `raft.overlap`, they may be training now, and are left alone."""
        if self.pool and not (self.pool.is_unloaded or self._room.settings.raft.overlap):
            self.pool.stop()

    def plan_beside_engines(self, policy: Policy) -> Placement:
        """Decides whether trainers persist beside the engines that start now, and returns the
        placement that follows."""
        place = self._room.placement
        self._fit_beside_engines = self._room.nodes.trainers_persist(place, policy)
        return place.with_persistent_trainers() if self._fit_beside_engines else place

    def engines_ended(self) -> None:
        self._fit_beside_engines = False
        self.share_gpus(0)

    def start_early(self) -> None:
        """Starts warm trainers now, because an engine uses only one core while it starts."""
        settings = self._room.settings
        if self.pool and self.pool.warm and not settings.raft.overlap:
            from haloforge.train.trainer import start_early  # This imports torch.

            start_early(self.pool, settings.train, self.placement(None, True).cpus_per_trainer)

    def resting_share(self, policy: Policy) -> float:
        """Returns the fraction of a GPU's memory that a trainer keeps while engines sample."""
        place = self._room.placement
        if not (place.engines_sleep and (place.trainers_persist or self._fit_beside_engines)):
            return place.trainer_share
        from haloforge.plan.memory import GB, resting_trainer  # This imports torch.
        from haloforge.plan.shape import shape_at

        kept_bytes = resting_trainer(shape_at(policy, self._room.settings))
        return kept_bytes / GB / (self._room.gpu_memory_gb() or _SMALL_GPU_GB)

    @property
    def hold_engines_memory(self) -> bool:
        """Whether idle trainers hold memory on the engines' GPUs."""
        if self.pool is None:
            return False
        return self.pool.is_offloaded or (
            self.are_running and self._room.placement.trainer_share > 0
        )

    def stop_persisting(self) -> None:
        """Makes the trainers exit now and after each later cycle."""
        assert self.pool is not None
        self.pool.persists = False
        self.pool.stop()
