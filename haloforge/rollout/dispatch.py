"""Distributes generation requests over engines, which are Ray actors that each hold a model.

A request normally goes to the least busy engine. Requests whose prompts share a prefix go to the
same engine if it has room, so that the prefix is computed only once.
"""

import time
from collections import deque
from collections.abc import Callable, Sequence
from typing import Any, Generic, NamedTuple, TypeVar

import ray
from ray.actor import ActorHandle
from ray.exceptions import ObjectLostError

from haloforge.errors import InfraError, first_line
from haloforge.model.policy import Policy
from haloforge.rollout.engine import ENGINE_DIED, Prompt, Turn
from haloforge.rollout.settings import Sampling

Row = TypeVar("Row")

# Consecutive requests with the same prompt go to one engine, so that it computes the prompt only
# once. A longer streak than this would overload that engine while others are idle.
_MAX_STREAK = 16
# A request follows a shared prefix to an engine only if that engine has fewer than this many more
# requests in flight than the least busy engine.
_MAX_EXTRA_LOAD = 2 * _MAX_STREAK
# A common prefix of fewer tokens than this does not affect which engine gets a request.
_MIN_PREFIX_TOKENS = 128


def share_prefix(one: Sequence[int], other: Sequence[int]) -> bool:
    """Returns whether two prompts have a common prefix that is long, and that covers at least half
    of the shorter prompt."""
    shorter = min(len(one), len(other))
    length = max(_MIN_PREFIX_TOKENS, shorter // 2)
    return shorter >= length and one[:length] == other[:length]


def prefix_order(prompts: Sequence[list[int]]) -> list[int]:
    """Returns the indices of `prompts`, reordered so that prompts with a shared prefix are
    adjacent. The groups are in the order of their earliest prompts."""
    groups: list[list[int]] = []
    previous: list[int] = []
    # Sorting by tokens makes prompts with a shared prefix adjacent.
    for index in sorted(range(len(prompts)), key=prompts.__getitem__):
        if groups and share_prefix(previous, prompts[index]):
            groups[-1].append(index)
        else:
            groups.append([index])
        previous = prompts[index]
    return [index for group in sorted(groups, key=min) for index in group]


class _LastRequest(NamedTuple):
    """The prompt and the engine of the latest request, which the next request may follow."""

    token_ids: list[int]
    engine: int
    streak: int
    """The number of requests with this prompt that were sent since the engine was chosen."""


class Dispatch(Generic[Row]):
    """Sends requests to engines and collects their completions.

    An engine that died gets no requests until it has restarted. Ties between equally busy engines
    are broken in their order.

    A row is the caller's description of one request, and `prompt_of` returns its prompt. `policy`
    is the model to sample from. It is None for partial rollouts, which are completions that are
    interrupted when the weights change, and continue under the new weights.
    """

    def __init__(
        self,
        engines: Sequence[ActorHandle],
        policy: Policy | None,
        sampling: Sampling,
        restart_timeout_s: float,
        prompt_of: Callable[[Row], Prompt],
    ) -> None:
        self._prompt_of = prompt_of
        self._engines = engines
        self._policy = policy
        self._sampling = sampling
        self._restart_timeout_s = restart_timeout_s
        self._alive = set(range(len(engines)))
        self._last_death_at = time.monotonic()
        self._in_flight = [0] * len(engines)
        # This maps each request in flight to its engine's index and its row.
        self._sent: dict[ray.ObjectRef, tuple[int, Row]] = {}
        self._last = _LastRequest(token_ids=[], engine=0, streak=0)
        # This maps each pending health check to the index of the dead engine that it waits for.
        self._restarting: dict[ray.ObjectRef, int] = {}
        self._restart_error = ""

    @property
    def num_in_flight(self) -> int:
        return len(self._sent)

    def advance(
        self, waiting: deque[Row], window: float, timeout_s: float
    ) -> list[tuple[Row, dict[str, Any]]]:
        """Sends rows from `waiting` until `window` requests are in flight, and returns the rows
        that finish within `timeout_s` seconds with their results.

        A row whose engine has died is put back into `waiting`. Raises InfraError if no engine is
        left or none restarts in time, and the errors of an engine's `generate`.
        """
        while waiting and self._alive and len(self._sent) < window:
            self._send(waiting.popleft())
        finished = []
        for reference in self._wait(timeout_s):
            if reference in self._restarting:
                self._finish_restart(self._restarting.pop(reference), reference)
                continue
            engine, row = self._sent.pop(reference)
            self._in_flight[engine] -= 1
            try:
                finished.append((row, ray.get(reference)))
            # Ray raises ObjectLostError if the node that held the result has died.
            except (*ENGINE_DIED, ObjectLostError):
                waiting.appendleft(row)
                if engine in self._alive:
                    self._mark_dead(engine)
        return finished

    def cancel(self) -> None:
        """Cancels the requests in flight."""
        for reference in self._sent:
            ray.cancel(reference)

    def _send(self, row: Row) -> None:
        """Sends the request for `row`. It follows the previous request to its engine if both have
        the same prompt, for up to `_MAX_STREAK` requests in a row."""
        prompt = self._prompt_of(row)
        last = self._last
        is_same_prompt = prompt.token_ids is last.token_ids
        if is_same_prompt and last.streak < _MAX_STREAK and last.engine in self._alive:
            engine = last.engine
            streak = last.streak + 1
        else:
            engine = self._choose_engine(prompt)
            streak = 1
        self._last = _LastRequest(prompt.token_ids, engine, streak)
        self._in_flight[engine] += 1
        reference = self._request(self._engines[engine], row, prompt)
        self._sent[reference] = (engine, row)

    def _choose_engine(self, prompt: Prompt) -> int:
        """Returns the index of the least busy engine. The previous request's engine is preferred if
        the two prompts share a prefix and that engine is not much busier."""
        last = self._last
        least_busy = min(self._alive, key=self._in_flight.__getitem__)
        extra_load = self._in_flight[last.engine] - self._in_flight[least_busy]
        has_room = last.engine in self._alive and extra_load < _MAX_EXTRA_LOAD
        if has_room and share_prefix(last.token_ids, prompt.token_ids):
            return last.engine
        return least_busy

    def _request(self, engine: ActorHandle, row: Row, prompt: Prompt) -> Any:
        return engine.generate.remote(prompt, self._sampling, self._policy)

    def _wait(self, timeout_s: float) -> list[ray.ObjectRef]:
        """Waits until all requests in flight have ended, but at most `timeout_s` seconds. Returns
        the calls that have ended, including restarts."""
        restarted, _ = ray.wait([*self._restarting], timeout=0 if self._alive else timeout_s)
        waited_s = time.monotonic() - self._last_death_at
        if not (self._alive or restarted) and waited_s > self._restart_timeout_s:
            raise InfraError(
                f"all engines died, and no engine came back within {self._restart_timeout_s:g} s "
                "(rollout.start_timeout_s); check that the cluster still has a node with free CPUs "
                "or GPUs for an engine"
            )
        finished, _ = ray.wait([*self._sent], num_returns=len(self._sent), timeout=timeout_s)
        return restarted + finished

    def _mark_dead(self, engine: int) -> None:
        """Stops using an engine, and makes a call that returns when its actor has restarted."""
        self._alive.remove(engine)
        self._last_death_at = time.monotonic()
        # The actor's `ready` loads the model, while `facts` only reports its state. With partial
        # rollouts, the model must not be loaded yet, because a trainer may be using the GPU.
        actor = self._engines[engine]
        health_check = actor.facts if self._policy is None else actor.ready
        self._restarting[health_check.remote()] = engine

    def _finish_restart(self, engine: int, ready: ray.ObjectRef) -> None:
        """Uses the engine again if its restart has succeeded. Raises InfraError if no engine is
        alive or restarting."""
        try:
            ray.get(ready)
        except ENGINE_DIED as error:
            self._restart_error = first_line(error)
        else:
            self._alive.add(engine)
        if not self._alive and not self._restarting:
            raise InfraError(
                "the vLLM engines kept crashing, and have used up rollout.max_restarts; see the "
                f"run's Ray logs for the cause. The last error was: {self._restart_error}"
            )


class TurnDispatch(Dispatch[Turn]):
    """Sends the turns of one episode, which is a conversation in which the model uses tools. They
    all go to the same engine, unless it dies."""

    def reply(self, turn: Turn) -> dict[str, Any]:
        """Sends one turn to the engine, and waits for the model's reply."""
        waiting = deque([turn])
        while True:
            for _, result in self.advance(waiting, window=1, timeout_s=1.0):
                return result

    def _request(self, engine: ActorHandle, row: Turn, prompt: Prompt) -> Any:
        return engine.reply.remote(row, self._sampling, self._policy)
