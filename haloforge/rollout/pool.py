"""Starts, controls and stops the engine actors of a run.

An engine's "facts" are a dictionary of its state and metrics. With partial rollouts, unfinished
completions are paused for an update of the policy, and then continue under the new policy.
"""

import time
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from math import inf
from typing import Any

import ray
from ray.actor import ActorHandle
from ray.exceptions import GetTimeoutError, RayError, RayTaskError
from ray.util.scheduling_strategies import NodeAffinitySchedulingStrategy

from haloforge.errors import HaloforgeError, InfraError, first_line
from haloforge.model.policy import Policy
from haloforge.model.probe import PolicyCheck
from haloforge.rollout.actor import EngineActor
from haloforge.rollout.admission import CacheCapacity
from haloforge.rollout.engine import ENGINE_DIED, EngineSpec
from haloforge.rollout.settings import RolloutSettings
from haloforge.system.placement import Placement
from haloforge.system.ray_internals import actor_id, state

# An engine actor accepts this many concurrent calls, which is far more than any `max_num_seqs`.
_ACTOR_CONCURRENCY = 10_000
# An engine has this long to report its state and metrics (`EngineActor.facts`).
_FACTS_TIMEOUT_S = 2.0
_STOP_TIMEOUT_S = 20


class EnginePool:
    """A set of engine actors that all sample from the same policy.

    Ray restarts an engine that died up to `rollout.max_restarts` times. A restarted engine has only
    the base model, and loads the policy that its first request names.
    """

    def __init__(
        self,
        engines: Sequence[ActorHandle],
        facts: Sequence[dict[str, Any]],
        spec: EngineSpec,
        seconds: float,
    ) -> None:
        """`facts` has what each engine reported when it was ready, and `seconds` is how long the
        engines took to start. Use `start` to create a pool."""
        self.engines = list(engines)
        self.spec = spec
        self.policy = Policy(spec.base.name, spec.base, None, spec.base.digest)
        self.max_num_seqs = min(fact["max_num_seqs"] for fact in facts)
        cache_tokens = min(fact.get("cache_tokens") or inf for fact in facts)
        # This estimates how many sequences fit into the smallest KV cache among the engines.
        self.cache = CacheCapacity(cache_tokens, spec.settings.max_model_len)
        self.start_timeout_s = spec.settings.start_timeout_s
        self.kind: str = facts[0]["kind"]
        self.start_seconds = seconds
        # This list also keeps the engines that are later dropped from `engines`.
        self._started = list(engines)
        self._known_restarts = 0
        self._first_token_times: dict[str, float] = {}

    @classmethod
    def start(cls, spec: EngineSpec, placement: Placement) -> "EnginePool":
        """Starts the engines that `placement` describes, and waits until all of them can generate.

        Raises ResourceError if the model does not fit, and InfraError if an engine dies or starts
        too slowly.
        """
        began = time.monotonic()
        settings = spec.settings
        spec = replace(
            spec,
            sleeps=placement.colocated,  # An engine that stays may have to take turns later.
            core_share=placement.core_share,
            short_cycles=placement.short_cycles,
        )
        ranks = range(placement.engines)
        engines = [_start_actor(spec, actor_options(rank, settings, placement)) for rank in ranks]
        try:
            facts = _await_start(engines, settings.start_timeout_s)
        except HaloforgeError:
            # The actors are killed, because they would otherwise keep their GPUs and their names.
            for engine in engines:
                ray.kill(engine)
            raise
        return cls(engines, facts, spec, time.monotonic() - began)

    def set_policy(self, policy: Policy) -> float:
        """Loads `policy` into all engines, after their requests in flight have finished. Returns
        the seconds that the slowest engine took to load it.

        Waits for engines that are restarting, and drops any that do not come back. Raises
        InfraError if no engine is left.
        """
        self.policy = policy
        failure = f"the engines could not load the policy {policy.name}"
        swaps = [(engine, engine.set_policy.remote(policy)) for engine in self.engines]
        return max(self._results(swaps, failure))

    def policy_check(self) -> PolicyCheck | None:
        """Returns the worst engine's result of the check that a policy was loaded correctly, or
        None if there was no check. It compares an engine's log-probabilities with the trainer's."""
        current = [fact for fact in self.facts() if fact["policy"] == self.policy.digest]
        checks = [fact["check"] for fact in current if fact.get("check")]
        return max(checks, key=lambda check: check.error, default=None)

    def sleep(self) -> None:
        """Waits for the requests in flight, then frees the engines' GPU memory until their next
        use. Drops engines that are lost, and raises InfraError if none is left."""
        calls = [(engine, engine.sleep.remote()) for engine in self.engines]
        self._results(calls, "the engines could not free their GPU memory")

    def resume(self, version: int) -> None:
        """Lets partial rollouts continue with the pool's policy, whose version number is `version`.
        Drops engines that are lost, and raises InfraError if none is left."""
        calls = [(engine, engine.resume.remote(self.policy, version)) for engine in self.engines]
        self._results(calls, f"the engines could not continue with {self.policy.name}")

    def pause(self) -> None:
        """Interrupts partial rollouts. Drops engines that are lost, and raises InfraError if none
        is left."""
        calls = [(engine, engine.pause.remote()) for engine in self.engines]
        self._results(calls, "the engines did not pause")

    def _results(self, calls: Sequence[tuple[ActorHandle, Any]], failure: str) -> list[Any]:
        """Waits for each engine's call, and returns the results. A lost engine is removed from the
        pool. If none is left, this raises an error whose message starts with `failure`."""
        deadline = time.monotonic() + self.start_timeout_s
        results: list[Any] = []
        for engine, reference in calls:
            try:
                results += call([reference], failure, max(0.0, deadline - time.monotonic()))
            except EngineLostError:
                self.engines.remove(engine)
                # Otherwise Ray would restart the unused actor on a node that joins later.
                ray.kill(engine)
                if not self.engines:
                    raise
        return results

    def facts(self, timeout_s: float = 10) -> list[dict[str, Any]]:
        """Returns the state and metrics of each engine that responds in time, as a list."""
        return list(self.loads(timeout_s).values())

    def loads(
        self, timeout_s: float = _FACTS_TIMEOUT_S, begins_stage: bool = False
    ) -> dict[str, dict[str, Any]]:
        """Returns how busy each engine is, with its other state and metrics, by the engine's name.
        Engines that do not respond in time are left out."""
        names = {
            engine.facts.remote(begins_stage): name_of(self._started.index(engine))
            for engine in list(self.engines)
        }
        if not names:
            return {}
        done, _ = ray.wait(list(names), num_returns=len(names), timeout=timeout_s)
        facts = {}
        for reference in done:
            with suppress(EngineLostError):
                facts[names[reference]] = call([reference], "an engine does not answer")[0]
        return facts

    def note_first_token(self) -> None:
        """Records when the current policy generated its first token, unless that is already
        recorded. The pool keeps this time because an engine forgets it in a restart."""
        digest = self.policy.digest
        if digest in self._first_token_times:
            return
        times = [
            fact["first_token_at"]
            for fact in self.facts(_FACTS_TIMEOUT_S)
            if fact["policy"] == digest
        ]
        known_times = [each for each in times if each]  # An engine without a token yet has None.
        if known_times:
            self._first_token_times[digest] = min(known_times)

    def first_token_at(self, policy: Policy) -> float | None:
        """Returns the Unix time of the first token that `policy` generated, if it was recorded."""
        return self._first_token_times.get(policy.digest)

    def restarts(self) -> int:
        """Returns the number of engine restarts since the pool started."""
        return sum(row["NumRestarts"] for row in self._states())

    def alive(self) -> int:
        """Returns the number of engine actors that are currently alive on a node."""
        return sum(row["State"] == "ALIVE" for row in self._states())

    def _states(self) -> Iterator[dict[str, Any]]:
        """Returns the row in Ray's actor table for each engine that was ever started."""
        return (state.actors(actor_id(engine)) for engine in self._started)

    def new_restarts(self) -> int:
        """Returns the number of engine restarts since the last call, or since the pool started."""
        before = self._known_restarts
        self._known_restarts = self.restarts()
        return self._known_restarts - before

    def stop(self) -> None:
        """Ends the engines and their processes."""
        stops = [engine.stop.remote() for engine in self.engines]
        try:
            for stop in stops:
                with suppress(EngineLostError):  # The engine is already gone.
                    call([stop], "engines did not stop", _STOP_TIMEOUT_S)
        finally:
            for engine in self._started:
                ray.kill(engine)


def _start_actor(spec: EngineSpec, options: dict[str, Any]) -> ActorHandle:
    return ray.remote(EngineActor).options(**options).remote(spec)


def _await_start(engines: Sequence[ActorHandle], timeout_s: float) -> list[dict[str, Any]]:
    """Starts the engines once their nodes have the base model. Returns each engine's `kind`,
    `max_num_seqs` and `cache_tokens`, which is the size of its KV cache."""
    failure = "an engine could not start"
    # All actors must be scheduled before any engine starts, because they divide their node's cores.
    call([engine.facts.remote() for engine in engines], failure, timeout_s)
    fetched = [engine.fetch.remote() for engine in engines]
    # Fetching the model has no time limit, as long as all actors still respond. That is checked
    # because Ray may have no room to restart a lost actor, and its call would then never return.
    while True:
        _, unfinished = ray.wait(fetched, num_returns=len(fetched), timeout=timeout_s)
        if not unfinished:
            break
        call([engine.facts.remote() for engine in engines], failure, timeout_s)
    call(fetched, failure)
    ready = [engine.ready.remote(place) for engine, place in _ranks_on_nodes(engines)]
    return call(ready, failure, timeout_s)


def _ranks_on_nodes(
    engines: Sequence[ActorHandle],
) -> Iterator[tuple[ActorHandle, tuple[int, int] | None]]:
    """Yields each engine with a pair: its rank on its node, and the number of engines on that node.
    The pair is None for an engine that is being restarted.

    The engines on a node use these pairs to divide its cores. Ranks follow the actor ids, so that
    an engine that looks up its own rank gets the same result. Ray's actor table is read only once,
    because it may hold tens of thousands of actors.
    """
    actors = state.actors()
    ordered = sorted(engines, key=actor_id)
    rows = [actors[actor_id(engine)] for engine in ordered]
    nodes = [row["Address"]["NodeID"] if row["State"] == "ALIVE" else None for row in rows]
    totals = Counter(nodes)
    ranks = Counter[str | None]()
    for engine, node in zip(ordered, nodes, strict=True):
        place = (ranks[node], totals[node]) if node else None
        yield engine, place
        ranks[node] += 1


def actor_options(rank: int, settings: RolloutSettings, placement: Placement) -> dict[str, Any]:
    """Returns Ray's options for the actor of engine number `rank`."""
    options: dict[str, Any] = {
        "name": name_of(rank),
        "num_cpus": placement.cpus_per_engine,
        "num_gpus": placement.gpus_per_engine,
        # If the user named a custom resource, it keeps the engine on the nodes that have it.
        "resources": placement.node_resources,
        "max_concurrency": _ACTOR_CONCURRENCY,
        "max_restarts": settings.max_restarts,
        "max_task_retries": 0,  # haloforge sends a failed request to another engine instead.
    }
    if placement.engine_nodes:
        # The engine is pinned to a node. If that node dies, the run places its engines again.
        node = placement.engine_nodes[rank]
        options["scheduling_strategy"] = NodeAffinitySchedulingStrategy(node, soft=False)
    elif not placement.gpus_per_engine:
        # CPU engines are spread over nodes, because each can use more cores than it reserves.
        options["scheduling_strategy"] = "SPREAD"
    return options


def name_of(rank: int) -> str:
    """Returns the name of engine number `rank` in the Ray dashboard and in the metrics."""
    return f"engine-{rank}"


class EngineLostError(InfraError):
    """An engine has died and will not be restarted, or it did not respond in time."""


def call(references: list[Any], failure: str, timeout_s: float | None = None) -> list[Any]:
    """Waits for these actor calls and returns their results. A HaloforgeError is raised unchanged.
    Other failures become an InfraError whose message starts with `failure`."""
    try:
        return ray.get(references, timeout=timeout_s)
    except RayTaskError as error:
        if isinstance(error.cause, HaloforgeError):
            raise error.cause from None
        raise InfraError(f"{failure}: {type(error.cause).__name__}: {error.cause}") from error
    except ENGINE_DIED as error:
        raise EngineLostError(
            f"{failure}: its process died ({first_line(error)}); Ray's logs say why"
        ) from error
    except GetTimeoutError as error:
        raise EngineLostError(
            f"{failure} within {timeout_s:.0f} s; see Ray's logs for the cause, or raise "
            "rollout.start_timeout_s"
        ) from error
    except RayError as error:
        raise InfraError(f"{failure}: {type(error).__name__}") from error
