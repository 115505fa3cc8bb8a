"""Lists the models that clients of the server can request: base models and LoRA adapters.

A base or a policy has a `digest` that identifies its weights.

For example, the source `mine=models/raft` gives the models `mine/latest`, `mine/cycle_1_final` and
so on, and `mine/best` if the run has validation problems. Their base model is served too, under its
Hub id.
"""

import re
import threading
import time
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import NamedTuple

from haloforge.errors import HaloforgeError, InputError
from haloforge.model.bases import Base, at_revision, check_name, resolve_base
from haloforge.model.policy import Policy, resolve_policy
from haloforge.model.run_model import is_model, model_in, run_model
from haloforge.store.layout import BEST, BEST_RECORD, IDENTITY, cycle_of

LATEST = "latest"
"""The alias of a run's newest adapter."""
_REFRESH_S = 2.0
_VALID_NAME = re.compile(r"[A-Za-z0-9][A-Za-z0-9._/-]*")
_SHOWN_DIGITS = 12  # An adapter's id includes this many digits of its digest.


class Source(NamedTuple):
    """A model or run folder that the user asked to serve, with an optional name for it."""

    name: str | None
    model: str

    @property
    def folder(self) -> Path:
        return Path(self.model)

    @property
    def prefix(self) -> str:
        """The start of the names of a run's models."""
        return f"{self.name}/" if self.name else ""

    def __str__(self) -> str:
        return f"{self.name}={self.model}" if self.name else self.model


@dataclass(frozen=True)
class Served:
    """A model that is being served."""

    name: str
    """The name by which clients request the model. It may be an alias, such as `latest`."""
    called: str
    """The model's real name, which differs from `name` only if `name` is an alias."""
    base: str
    """The name under which the model's base model is served."""
    policy: Policy

    @property
    def id(self) -> str:
        """The model's id in responses and in Ray Serve.

        An adapter's id consists of the base's name, the adapter's name and a prefix of its digest,
        so that different weights get different ids.
        """
        if self.policy.adapter is None:
            return self.base
        return f"{self.base}:{self.called}:{self.policy.digest[:_SHOWN_DIGITS]}"


class Catalogue:
    """Finds the served models by name. The list is refreshed every two seconds, so an adapter that
    a run adds or replaces is served without a restart.

    Base models are fixed at the first lookup, because the engines hold them in memory. An error
    after that hides only the affected model, and is recorded under its name in `faults`.
    """

    def __init__(self, sources: Sequence[str], bases: Mapping[str, Policy] | None = None) -> None:
        """`bases` holds the base models that another process has already resolved, by name.

        Raises InputError for an invalid source.
        """
        self._sources = [_parse_source(text, check=bases is None) for text in sources]
        self._lock = threading.Lock()
        self._refreshed = 0.0
        self._models: dict[str, Served] = {}
        self._models_by_source: dict[Source, list[Served]] = {}
        # `_bases` holds the served base models under the names that clients use.
        self._bases = dict(bases or {})
        known_bases = [policy.base for policy in self._bases.values()]
        # `_resolved` caches each base model under every name by which an adapter may refer to it,
        # with or without its revision.
        self._resolved = {base.name: base for base in known_bases}
        self._resolved |= {at_revision(base.name, base.digest): base for base in known_bases}
        self._resolved |= {policy.name: policy.base for policy in self._bases.values()}
        self.faults: dict[str, str] = {}

    @property
    def sources(self) -> list[str]:
        """The sources as strings, with absolute paths so that they work in any directory."""
        return [str(source) for source in self._sources]

    def sources_of(self, base: str) -> list[str]:
        """Returns the sources that an engine of the named base model needs.

        Other sources would make the engine's node download their base models. A run without a valid
        adapter is included, because its base is not known yet.
        """
        bases_by_source = {
            source: {served.base for served in self._models_of(source)} for source in self._sources
        }
        return [
            str(source) for source, bases in bases_by_source.items() if base in bases or not bases
        ]

    @property
    def grows(self) -> bool:
        """Whether any source is a run folder, to which more adapters may be added."""
        return any(_is_run(source.folder) for source in self._sources)

    def bases(self) -> dict[str, Policy]:
        """Returns the base models by name.

        The first call raises InputError if a source is invalid, or if two models or two bases have
        the same name.
        """
        self.models()
        return self._bases

    def models(self, now: bool = False) -> dict[str, Served]:
        """Returns all models by name, in the order of the sources, followed by any other bases.

        `now` forces a refresh, even if the list is recent. The first call raises InputError if a
        source is invalid or a name is used twice.
        """
        # Only the request that refreshes the list waits for storage. Others get the previous list.
        if not self._lock.acquire(blocking=now or not self._models):
            return self._models
        try:
            if not self._bases:
                self._bases = self._resolve_all_bases()
            if now or time.monotonic() - self._refreshed >= _REFRESH_S:
                self._models = self._find_models()
                self._refreshed = time.monotonic()
            return self._models
        finally:
            self._lock.release()

    def firsts(self) -> list[Served]:
        """Returns one model per source. For a run folder, that is `best`, or else `latest`."""
        self.models()
        return [models[0] for models in self._models_by_source.values() if models]

    def find(self, name: str | None) -> Served:
        """Returns the model with this name or id, or the first model if `name` is None.

        Raises InputError for an unknown name, with a list of the available models.
        """
        if name is None:
            return next(iter(self.models().values()))
        for now in (False, True):  # If the name is unknown, refresh the list and look again.
            models = self.models(now=now)
            by_id = {served.id: served for served in models.values()}
            if found := models.get(name) or by_id.get(name):
                return found
        if name in self.faults:
            raise InputError(
                f"model '{name}' exists, but failed to load; the server's log says why"
            )
        raise InputError(f"no model '{name}'; available: {', '.join(models)}")

    def adapter(self, model_id: str) -> Policy:
        """Returns the adapter with this id. Raises InputError if it no longer exists."""
        try:
            return self.find(model_id).policy
        except InputError:
            raise InputError(
                "a request failed because its adapter was deleted or replaced on disk (internal id "
                f"'{model_id}'); the server finds the current adapters without a restart"
            ) from None

    def _resolve_all_bases(self) -> dict[str, Policy]:
        """Resolves the base models of all sources. Unlike a refresh, it raises a source's error."""
        models = [served for source in self._sources for served in self._models_of(source)]
        if self.faults and not models:
            raise InputError(next(iter(self.faults.values())))
        for source in self._sources:
            # Clients that name no model would otherwise get a worse one.
            if source.prefix + BEST in self.faults:
                raise InputError(self.faults[source.prefix + BEST])
        # A base model that is itself a source keeps the name that it has there. The base of an
        # adapter is added under its default name, unless it is one of those.
        named_bases = {
            served.name: served.policy
            for served in models
            if served.policy.adapter is None and served.name == served.base
        }
        bases = dict(named_bases)
        for served in models:
            base = served.policy.base
            name = self._base_name(base, bases)
            pinned_name = at_revision(base.name, base.digest)  # This names the exact revision.
            # The base model is served with the adapter's chat template, which `base` carries.
            base_policy = replace(resolve_policy(pinned_name, self._cached_base), base=base)
            bases.setdefault(name, base_policy)
            if bases[name].digest != base.digest:
                raise InputError(
                    f"the base model of '{served.name}' has the same name as another base model "
                    f"('{name}') in this server, but is a different revision or checkpoint; serve "
                    f"'{served.name}' in a separate server"
                )
        names = [served.name for served in models]
        for name in names:
            is_taken_by_adapters_base = name in bases and name not in named_bases
            if names.count(name) > 1 or is_taken_by_adapters_base:
                raise InputError(
                    f"two models are called '{name}'; rename one of them with NAME=MODEL"
                )
        return bases

    def _find_models(self) -> dict[str, Served]:
        """Returns all current models. If two have the same name, the earlier source wins."""
        models: dict[str, Served] = {}
        self.faults = {}
        for source in self._sources:
            for served in self._refresh_source(source):
                served_base = self._bases.get(served.base)
                if served_base is None or served_base.base.digest != served.policy.base.digest:
                    self.faults[served.name] = _base_not_served(served.base)
                elif served.name not in models:
                    models[served.name] = served
                elif models[served.name] is not served:
                    self.faults[f"{source}: {served.name}"] = "another model has this name"
        for name, policy in self._bases.items():
            models.setdefault(name, _served_base(name, policy))
        return models

    def _refresh_source(self, source: Source) -> list[Served]:
        """Reads the models of `source` again and returns them. An error is recorded in `faults`."""
        try:
            models = list(self._models_of(source))
        except (HaloforgeError, OSError) as error:
            self.faults[str(source)] = str(error)
            if isinstance(error, InputError):  # The model is missing.
                self._models_by_source[source] = []
                return []
            # A model that is only temporarily unreadable is kept.
            return self._models_by_source.get(source, [])
        self._models_by_source[source] = models
        return models

    def _models_of(self, source: Source) -> Iterator[Served]:
        """Yields the model that `source` names or, for a run folder, all of its adapters."""
        if not _is_run(source.folder):
            yield self._model(source.name or _default_name(source.model), None, source.model)
            return
        prefix = source.prefix
        adapters: list[Served] = []
        adapters_by_cycle: dict[int, Served] = {}
        for config in sorted(source.folder.glob("*/adapter_config.json")):
            adapter = config.parent
            # An adapter with this suffix is still being moved into place.
            if adapter.suffix == ".tmp" or adapter.name == BEST:
                continue
            # A link is an alias of the adapter that it points to.
            real_name = prefix + adapter.resolve().name if adapter.is_symlink() else None
            name = prefix + adapter.name
            try:
                served = self._model(name, real_name, str(adapter))
            except (HaloforgeError, OSError) as error:
                # One broken adapter does not keep the others from being served.
                self.faults[name] = str(error)
                continue
            adapters.append(served)
            # Only the adapter that a training cycle itself wrote can be the run's latest one.
            if (cycle := cycle_of(adapter)) and cycle.adapter == adapter:
                adapters_by_cycle[cycle.number] = served
        # The run's own model comes first, because clients that name no model get the first one.
        if (source.folder / BEST_RECORD).is_file() or is_model(source.folder / BEST):
            try:
                yield self._best(source, adapters)
            except (HaloforgeError, OSError) as error:
                self.faults[prefix + BEST] = str(error)
        if adapters_by_cycle:
            newest = adapters_by_cycle[max(adapters_by_cycle)]
            yield Served(prefix + LATEST, newest.name, newest.base, newest.policy)
        yield from adapters

    def _best(self, source: Source, adapters: Sequence[Served]) -> Served:
        """Returns the alias `best` of a run: one of its `adapters`, or the model it began with."""
        policy = resolve_policy(source.model, self._cached_base)
        base = self._base_name(policy.base, self._bases)
        if policy.adapter is None:
            # A base model is served with the chat template of its adapters.
            policy = replace(policy, base=adapters[0].policy.base) if adapters else policy
            return Served(source.prefix + BEST, base, base, policy)
        called = BEST if run_model(source.model).start_of else policy.adapter.name
        return Served(source.prefix + BEST, source.prefix + called, base, policy)

    def _model(self, name: str, real_name: str | None, model: str) -> Served:
        """Resolves `model`, to be served as `name`. Only an alias has a `real_name`."""
        policy = resolve_policy(model, self._cached_base)
        if policy.adapter is None:
            return _served_base(name, policy)
        return Served(name, real_name or name, self._base_name(policy.base, self._bases), policy)

    def _cached_base(self, name: str) -> Base:
        """Resolves a base model once and caches it, because the Hub may later have a new
        version."""
        if name not in self._resolved:
            is_folder = "://" in name or Path(name).expanduser().is_dir()
            if self._bases and not is_folder:
                # Downloading a new base model would block all requests.
                raise InputError(_base_not_served(name))
            self._resolved[name] = resolve_base(name)
        return self._resolved[name]

    def _base_name(self, base: Base, known: Mapping[str, Policy]) -> str:
        """Returns the name that the user gave the base model, or else its default name."""
        user_names = (name for name, policy in known.items() if policy.digest == base.digest)
        return next(user_names, None) or _default_name(base.name)


def _base_not_served(base: str) -> str:
    """Returns the reason why an adapter with this base model cannot be served."""
    return f"the adapter's base model '{base}' is not served; restart the server to load it"


def _served_base(name: str, policy: Policy) -> Served:
    """Returns the entry for a model without an adapter, which is its own base."""
    return Served(name=name, called=name, base=name, policy=policy)


def _parse_source(text: str, check: bool) -> Source:
    """Parses `MODEL` or `NAME=MODEL`. With `check`, it also checks that MODEL can be served."""
    name, equals, model = text.partition("=")
    if not equals or "/" in name:  # After a slash, "=" is part of a path or an address.
        name = ""
        model = text
    elif _VALID_NAME.fullmatch(name) is None:
        raise InputError(
            f"model '{text}': '{name}' is not a valid name; use only letters, digits, '.', '_' and "
            "'-', and start with a letter or digit"
        )
    folder = Path(model).expanduser()
    if "://" not in model and folder.is_dir():
        model = str(folder.absolute())
    if check and not _is_run(Path(model)):
        check_name(model)
        # Every run has an IDENTITY file, so this is a run's folder that has no adapter.
        if folder.is_dir() and (folder / IDENTITY).exists():
            if any(folder.glob("*/config.json")):
                raise InputError(
                    f"{model}: this run trained all weights, so it has no adapters; serve one of "
                    f"its models, such as {model_in(model)}"
                )
            raise InputError(
                f"{model}: no cycle of this run has been trained yet, so it has no adapter to "
                "serve; try again after its first cycle"
            )
    return Source(name or None, model)


def _is_run(folder: Path) -> bool:
    """Returns whether `folder` holds adapters and is not a model itself."""
    return any(folder.glob("*/adapter_config.json")) and not is_model(folder)


def _default_name(model: str) -> str:
    """Returns a model's default name: its Hub id, or the last part of its path or address."""
    is_folder = "://" in model or Path(model).is_absolute()
    name = Path(model).name if is_folder else model
    if _VALID_NAME.fullmatch(name) is None:
        raise InputError(
            f"model '{model}': its default name '{name}' is not a valid name in the API; choose "
            f"another with --model NAME={model}"
        )
    return name
