"""The current placement of a run's workers, and the checks that they fit."""

from collections.abc import Callable, Sequence
from dataclasses import replace

from haloforge.config import Settings
from haloforge.console.progress import Report
from haloforge.errors import ResourceError
from haloforge.model.policy import Policy
from haloforge.runtime.nodes import Nodes
from haloforge.runtime.placement_line import change_line
from haloforge.system.placement import Part, Placement
from haloforge.train.settings import FOUR_BIT_REQUIREMENTS


class Room:
    """Keeps the placement in step with Ray's nodes. `release_workers` is called before it moves. If
    `trains` is false, it has no room for trainers."""

    def __init__(
        self,
        settings: Settings,
        report: Report,
        trains: bool,
        release_workers: Callable[[], None],
        kind_of_nodes: type[Nodes] = Nodes,
    ) -> None:
        self.settings = settings
        self.report = report
        self.trains = trains
        self.nodes = kind_of_nodes(settings, report, trains)
        self._release_workers = release_workers
        self._placement: Placement | None = None
        self._planned: Placement | None = None
        """The placement before it was adjusted to the memory or to other nodes."""
        self._memory_checked: set[tuple[str, bool, Part]] = set()
        """The memory checks that have passed. Each entry has a base model's digest, whether the
        policy had no adapter, and whether engines or trainers were checked."""

    def use_settings(self, settings: Settings) -> None:
        self.settings = settings
        self.nodes.use_settings(settings)
        self._memory_checked.clear()

    def replan(self, settings: Settings) -> None:
        """Takes the settings of another command, and releases all workers if these must move."""
        self.use_settings(settings)
        if self._planned is not None and self.nodes.placement() != self._planned:
            self._release_workers()
            self._placement = self._planned = None

    @property
    def placement(self) -> Placement:
        """Raises ResourceError if Ray has too few CPUs or GPUs."""
        if self._placement is None:
            self._placement = self._planned = self.nodes.placement()
        return self._placement

    def share_gpus(self, trainer_share: float) -> None:
        """Lets colocated trainers keep this fraction of their GPUs' memory. With 0, engines and
        trainers take turns."""
        place = self.placement
        self._placement = place.staying(trainer_share) if trainer_share else place.taking_turns()

    def follow_nodes(self, idle: bool = False) -> bool:
        """Recomputes the placement if GPU nodes have been added or lost, and returns whether it
        did.

        All workers then stop, and start again when they are next needed. With `raft.overlap`,
        another thread may be using the workers, so nothing happens unless the caller passes
        `idle`.
        """
        if self._placement is None or (self.settings.raft.overlap and not idle):
            return False
        new = self.nodes.replanned(self._placement)
        if new is None:
            return False
        self.report.say(change_line(self._placement, new))
        self._release_workers()
        self._placement = new
        self._memory_checked.clear()
        return True

    def check_memory(
        self, policy: Policy, parts: Sequence[Part], count_engines: Callable[[], int | None]
    ) -> None:
        """Raises ResourceError if the engines or trainers (`parts`) for `policy` do not fit into
        the nodes' memory, or need GPUs that are missing. `count_engines` returns the number of
        engines that are alive, or None if none were started."""
        if "trainers" in parts:
            if self.settings.train.load_in_4bit and not self.placement.gpus_per_trainer:
                raise ResourceError(FOUR_BIT_REQUIREMENTS)
            # Trainers are checked only at the start of a stage, when no worker is in use.
            self.follow_nodes(idle=True)
        model_key = (policy.base.digest, policy.adapter is None)
        unchecked = [part for part in parts if (*model_key, part) not in self._memory_checked]
        if not (unchecked and self.settings.ray.check_memory):
            return
        place = self.placement
        engines = count_engines()
        if engines is None and "engines" not in parts:
            # A run with only SFT starts no engines, so its trainers share no GPU with them.
            # A trainer that would have shared a GPU then reserves all of it.
            gpus = 1.0 if place.engines_sleep else place.gpus_per_trainer
            place = replace(place, engines=0, engines_sleep=False, gpus_per_trainer=gpus)
        elif engines is not None and "trainers" not in unchecked:
            # Nodes may have been lost since the placement was made. So only the engines that are
            # alive are counted, and no CPUs or GPUs are reserved for trainers.
            place = replace(place, cpus_per_trainer=0.0, gpus_per_trainer=0.0)
            place = replace(place, engines=engines, trainers=1)
        self.nodes.check_memory(place, policy, unchecked)
        if place.engines:
            self._memory_checked.update((*model_key, part) for part in unchecked)

    def gpu_memory_gb(self) -> float | None:
        """Returns the memory of the smallest GPU that a worker may get, if it is known."""
        return self.nodes.gpu_memory_gb(self.placement)

    def for_replicas(self, policies: Sequence[Policy]) -> Placement:
        """Returns the placement for serving `policies` without training. Each policy has a
        different base model. Raises ResourceError if they do not fit."""
        placement = self.nodes.room_for_replicas(len(policies))
        if self.settings.serve.verified_samples:
            # The server will test its completions, so wait for a node that can run verifiers.
            self.nodes.fleet()
        if self.settings.ray.check_memory:
            per_policy = replace(placement, engines=max(1, placement.engines // len(policies)))
            for policy in policies:
                self.nodes.check_memory(per_policy, policy, ["engines"])
        return placement
