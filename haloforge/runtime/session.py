"""A run's connection to Ray, with the owners of its engines, verifiers and trainers."""

import signal
import threading
import traceback
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any, Self

import ray
from cachetools import LRUCache

from haloforge.config import Settings
from haloforge.console.progress import Report
from haloforge.console.quiet import native_stderr_to
from haloforge.errors import InputError
from haloforge.model.bases import Base
from haloforge.model.card import correct_card
from haloforge.model.policy import Policy
from haloforge.observe.observer import Observer
from haloforge.runtime.connection import connect, log_folder
from haloforge.runtime.default_model import default_model, policy_of_run
from haloforge.runtime.each_node import alive_nodes
from haloforge.runtime.nodes import Nodes
from haloforge.runtime.outage_watch import OutageWatch
from haloforge.runtime.workers.engines import Engines
from haloforge.runtime.workers.room import Room
from haloforge.runtime.workers.trainers import Trainers
from haloforge.store.remote import displayed_location
from haloforge.system.placement import Fleet, Part, Placement
from haloforge.verify.workers.pool import Verifiers

if TYPE_CHECKING:
    from transformers import PreTrainedTokenizerBase

# The cache is limited, because each model that is trained without LoRA is a new base.
_MAX_TOKENIZERS = 5


class Session:
    """A run's connection to Ray and its workers, for the length of a `with` block.

    Leaving the block ends everything that the session started. If `trains` is false, all GPUs are
    used for engines. If `may_stay` is false, colocated engines and trainers always take turns.
    """

    _kind_of_verifiers = Verifiers
    _kind_of_nodes = Nodes

    def __init__(self, settings: Settings, trains: bool = True, may_stay: bool = True) -> None:
        self.report = Report()
        self.observer = Observer(settings.observe, self.report)
        self.private = False
        """Whether the session started a private Ray, which no other run uses."""
        self.room = Room(settings, self.report, trains, self._release_workers, self._kind_of_nodes)
        self.trainers = Trainers(self.room)
        self.verifiers = self._kind_of_verifiers(
            lambda: self.fleet, settings.rollout.episodes_per_verifier, self.observer
        )
        self.engines = Engines(
            self.room, self.trainers, self.verifiers, self.observer, self.tokenizer, may_stay
        )
        self.outages = OutageWatch(self.report, self.engines.can_generate)
        self._tokenizers = LRUCache[object, "PreTrainedTokenizerBase"](_MAX_TOKENIZERS)
        self._closing = ExitStack()

    def __enter__(self) -> Self:
        nodes = self.room.nodes
        with ExitStack() as closing:
            self.private = connect(self.settings, self.report, closing)
            if threading.current_thread() is threading.main_thread():
                # This replaces the handler that Ray has just installed.
                signal.signal(signal.SIGTERM, self._on_sigterm)
            closing.enter_context(native_stderr_to(log_folder() / "haloforge.err"))
            closing.enter_context(self.report.open())
            closing.callback(ray.shutdown)
            closing.callback(nodes.release)
            closing.enter_context(self.outages.watching())
            if self.settings.ray.same_versions and not self.private:
                nodes.compare_versions()
            if not self.private:
                nodes.check_torch_builds()
            self._closing = closing.pop_all()
        return self

    def _on_sigterm(self, number: int, frame: Any) -> None:
        """Handles SIGTERM like Ctrl-C. The request to the autoscaler is withdrawn at once, because
        `ray job stop` kills the driver three seconds later, and the requested nodes would keep
        running."""
        threading.Thread(target=self.room.nodes.release, daemon=True).start()
        signal.default_int_handler(number, frame)

    def __exit__(self, kind: Any, error: BaseException | None, trace: Any) -> None:
        if trace is not None:
            # Close the generators that the error left half read. If they were closed later, they
            # would call Ray again, and Ray would then join any other cluster that it finds.
            traceback.clear_frames(trace)
        try:
            self._release_workers()
        except BaseException as fault:
            error = error or fault
            raise
        finally:
            try:
                # Close the observer first, because its last metrics need Ray to be running.
                self.observer.close(error)
            finally:
                self._closing.close()

    def begin_command(self, settings: Settings) -> None:
        """Goes on with the settings of another command. The engines stay if they suit them."""
        self.observer.use_settings(settings.observe)
        self.engines.begin_command()
        self.room.replan(settings)

    def end_command(self, error: BaseException | None) -> None:
        """Releases all workers but the engines. They go too if `error` may have left requests."""
        if error is not None and not isinstance(error, InputError):
            traceback.clear_frames(error.__traceback__)
            self.engines.release()
        self.trainers.release()
        self.verifiers.release()
        self.observer.close(error)
        self.report.start_over()

    @property
    def settings(self) -> Settings:
        return self.room.settings

    def use_settings(self, settings: Settings) -> None:
        """Replaces the settings with a copy that has other token limits or defaults. Call this
        before any worker starts."""
        self.room.use_settings(settings)

    @property
    def placement(self) -> Placement:
        return self.room.placement

    @property
    def fleet(self) -> Fleet:
        """The room for verifiers. This waits for nodes that may still come, and raises
        ResourceError if no node may verify."""
        return self.room.nodes.fleet()

    def require_shared(self, output: Path) -> None:
        """Raises InputError if a node for engines or trainers cannot read the run's `output` or its
        checkpoints. Nodes that join later are checked before anything starts on them."""
        if not self.private:
            places = [displayed_location(output), self.settings.train.checkpoints]
            self.room.nodes.require_readable(places)

    def check_memory(self, policy: Policy, *parts: Part) -> None:
        """Raises ResourceError if the engines or trainers (`parts`) for `policy` do not fit."""
        self.room.check_memory(policy, parts, self.engines.num_alive)

    def free_cpus_for_trainers(self) -> None:
        """Releases the verifiers before a cycle trains, unless the trainers fit beside them."""
        place = self.placement
        if place.nodes:
            self.room.follow_nodes(idle=True)
        have_own_share = place.short_cycles or self.settings.raft.overlap
        if len(alive_nodes()) > 1:
            # Ray may have put so many verifiers on one node that a trainer does not fit there.
            both_fit = have_own_share and self.trainers.are_running
        else:
            both_fit = have_own_share or self.trainers.are_running
        if not both_fit:
            self.verifiers.release()

    def room_for_trainers(self) -> Placement:
        """Has the engines leave the trainers' GPUs, and returns the trainers' placement."""
        self.engines.sleep()
        return self.trainers.placement(self.engines.num_alive(), self.engines.have_run)

    def _release_workers(self) -> None:
        self.engines.release()
        self.trainers.release()
        self.verifiers.release()

    def policy(self, name: str | None, resumes: Path | None = None) -> Policy:
        """Returns the policy called `name`. If `name` is None, this is the model in the settings,
        or else the default model. A run that has begun in the folder `resumes` keeps the model that
        it began with, even if the default is now another."""
        name = name or self.settings.model
        if name is None:
            name, explanation = default_model(self.room.nodes.gpus(), resumes)
            # Record the choice, so that the run's config.yaml names the model.
            self.use_settings(self.settings.model_copy(update={"model": name}))
            self.report.say(explanation)
        policy = policy_of_run(name, resumes)
        if policy.name != name:
            self.report.say(f"model: {name} is a run, so its model {policy.name} is used")
        if policy.folder is not None:
            # Earlier releases named the wrong base model in some model cards.
            correct_card(policy.folder)
        return policy.with_template_options(self.settings.chat_template_kwargs)

    def tokenizer(self, base: Base) -> "PreTrainedTokenizerBase":
        options = {**base.template_options, **self.settings.chat_template_kwargs}
        key = (base.digest, base.template, str(options))
        if key not in self._tokenizers:
            self._tokenizers[key] = replace(base, template_options=options).tokenizer()
        return self._tokenizers[key]

    def chats_with(self, policy: Policy) -> bool:
        """Returns whether `policy` expects conversations. This is true if it has an adapter, or if
        its base model's tokenizer came with a chat template."""
        return policy.adapter is not None or self.tokenizer(policy.base).has_own_template
