"""Gets single completions from the run's engines."""

from collections.abc import Sequence
from operator import attrgetter

from ray.actor import ActorHandle

from haloforge.rollout.budget import Budget
from haloforge.rollout.dispatch import Dispatch
from haloforge.rollout.pool import EnginePool
from haloforge.rollout.settings import Sampling
from haloforge.runtime.sampling.stream import Generator, Request


class EngineCompletions(Generator):
    """Keeps up to `window` requests in `engines`, which belong to `pool`.

    Only as many are in flight as the `budget` is likely to cover. With `is_partial`, requests name
    no policy, and continue with whichever weights the engines have.
    """

    def __init__(
        self,
        pool: EnginePool,
        engines: Sequence[ActorHandle],
        sampling: Sampling,
        window: int,
        budget: Budget | None = None,
        is_partial: bool = False,
    ) -> None:
        super().__init__(window)
        policy = None if is_partial else pool.policy
        self.dispatch = Dispatch[Request](
            engines, policy, sampling, pool.start_timeout_s, prompt_of=attrgetter("prompt")
        )
        self._cache = pool.cache
        self._budget = budget or Budget()
        self._sampling_json = sampling.model_dump_json()
        self._keeps_tokens = sampling.logprobs
        # The estimate of a completion's mean length begins with one of the maximum length.
        self._total_tokens = sampling.max_total_tokens
        self._num_completions = 1

    @property
    def num_in_flight(self) -> int:
        return self.dispatch.num_in_flight

    @property
    def is_exhausted(self) -> bool:
        return self._budget.used_up

    def advance(self, timeout_s: float) -> list[Request]:
        affordable = self._budget.tokens * self._num_completions / self._total_tokens
        finished = self.dispatch.advance(self.waiting, min(self.window, affordable), timeout_s)
        for request, fields in finished:
            assert request.prompt is not None
            prompt_ids = request.prompt.token_ids
            request.sample |= fields
            request.sample["sampling"] = self._sampling_json
            request.sample["prompt_ids"] = prompt_ids if self._keeps_tokens else None
            self._num_completions += 1
            self._total_tokens += fields["num_tokens"]
            self._budget.tokens -= fields["num_tokens"]
            self._cache.record(len(prompt_ids) + fields["num_tokens"])
        return [request for request, _ in finished]
