"""The part of a session that involves no running workers: its nodes, placement and models.

A placement says how many engines and trainers there are, and which CPUs and GPUs they get.
"""

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

from haloforge.config import Settings
from haloforge.console.progress import Report
from haloforge.model.bases import Base
from haloforge.model.card import correct_card
from haloforge.model.policy import Policy
from haloforge.runtime.default_model import default_model, policy_of_run
from haloforge.runtime.nodes import Nodes
from haloforge.store.remote import displayed_location
from haloforge.system.placement import Fleet, Placement

if TYPE_CHECKING:
    from transformers import PreTrainedTokenizerBase

_MAX_OLD_TOKENIZERS = 4
"""How many earlier tokenizers stay cached when another one is loaded."""


class BaseSession:
    """A run's settings, the CPUs and GPUs that it may use on Ray's nodes, and its models.

    Use the subclass `Session`, which connects to Ray and starts the workers. If `trains` is false,
    the placement has no room for trainers.
    """

    def __init__(self, settings: Settings, trains: bool = True) -> None:
        self.settings = settings
        self.report = Report()
        self.private = False
        """Whether the session started a private Ray, which no other run uses."""
        self.verifiers = 1
        """The number of verifiers that were needed so far. A new pool starts with this many."""
        self.resumes: Path | None = None
        """The output folder of the run. If a run has already begun there, it continues with the
        model that it began with, even if the default model is now a different one."""
        self._trains = trains
        self._nodes = Nodes(settings, self.report, trains)
        self._placement: Placement | None = None
        self._tokenizers: dict[tuple[str, str | None, str], PreTrainedTokenizerBase] = {}

    @property
    def placement(self) -> Placement:
        """How the run's engines and trainers share Ray's CPUs and GPUs. Raises ResourceError if Ray
        has too few."""
        if self._placement is None:
            self._placement = self._nodes.placement()
        return self._placement

    @property
    def fleet(self) -> Fleet:
        """The size limits and resources of a pool of verifiers that is started now. Raises
        ResourceError if no node may run verifiers."""
        fleet = self._nodes.fleet()
        initial_size = max(fleet.min_actors, min(self.verifiers, fleet.max_actors))
        return replace(fleet, min_actors=initial_size)

    def require_shared(self, output: Path) -> None:
        """Raises InputError if a node for engines or trainers cannot read the run's `output` or its
        checkpoints. Nodes that join later are checked before anything starts on them."""
        if not self.private:
            self._nodes.require_readable(
                [displayed_location(output), self.settings.train.checkpoints]
            )

    def room_for_replicas(self, policies: Sequence[Policy]) -> Placement:
        """Returns the placement for serving `policies` without training. Each policy has a
        different base model. Raises ResourceError if they do not fit."""
        placement = self._nodes.room_for_replicas(len(policies))
        if self.settings.serve.verified_samples:
            # The server will test its completions, so wait for a node that can run verifiers.
            self._nodes.fleet()
        if self.settings.ray.check_memory:
            per_policy = replace(placement, engines=max(1, placement.engines // len(policies)))
            for policy in policies:
                self._nodes.check_memory(per_policy, policy, ["engines"])
        return placement

    def gpu_memory_gb(self, placement: Placement | None = None) -> float | None:
        """Returns the memory of the smallest GPU that a worker of `placement` may get, or None if
        it is not known. The default is this run's placement."""
        return self._nodes.gpu_memory_gb(placement or self.placement)

    def policy(self, name: str | None) -> Policy:
        """Returns the policy called `name`. If `name` is None, this is the model in the settings,
        or else the default model."""
        name = name or self.settings.model
        if name is None:
            name, explanation = default_model(self._nodes.gpus(), self.resumes)
            # Record the choice, so that the run's config.yaml names the model.
            self.settings = self.settings.model_copy(update={"model": name})
            self.report.say(explanation)
        policy = policy_of_run(name, self.resumes)
        if policy.name != name:
            self.report.say(f"model: {name} is a run, so its model {policy.name} is used")
        if policy.folder is not None:
            # Earlier releases named the wrong base model in some model cards.
            correct_card(policy.folder)
        return policy.with_template_options(self.settings.chat_template_kwargs)

    def tokenizer(self, base: Base) -> "PreTrainedTokenizerBase":
        """Returns the tokenizer of `base`. Recently loaded tokenizers are cached."""
        options = {**base.template_options, **self.settings.chat_template_kwargs}
        key = (base.digest, base.template, str(options))
        if key not in self._tokenizers:
            # The cache is limited, because each model that is trained without LoRA is a new base.
            while len(self._tokenizers) > _MAX_OLD_TOKENIZERS:
                oldest = next(iter(self._tokenizers))
                del self._tokenizers[oldest]
            self._tokenizers[key] = replace(base, template_options=options).tokenizer()
        return self._tokenizers[key]

    def chats_with(self, policy: Policy) -> bool:
        """Returns whether `policy` expects conversations. This is true if it has an adapter, or if
        its base model's tokenizer came with a chat template."""
        return policy.adapter is not None or self.tokenizer(policy.base).has_own_template
