"""The partial rollouts that are in flight on one pool of engines, from one cycle to the next."""

from collections.abc import Sequence

from haloforge.episodes.kinds import is_episode
from haloforge.rollout.pool import EnginePool
from haloforge.rollout.requests import Requests
from haloforge.rollout.settings import Sampling
from haloforge.runtime.sampling.completions import EngineCompletions
from haloforge.runtime.sampling.episodes import EngineEpisodes
from haloforge.runtime.sampling.stream import Request, SampleStream
from haloforge.runtime.session import Session
from haloforge.schema import Problem
from haloforge.store.shards import Judged

_MAX_IN_ENGINE = 4096
"""The requests that wait in a paused engine must leave its actor a free slot for the call that
resumes them."""


class PartialRollouts:
    """Completions and episodes that a later policy may finish. A cycle has `num_samples` samples of
    `problems`."""

    def __init__(
        self,
        session: Session,
        pool: EnginePool,
        sampling: Sampling,
        problems: Sequence[Problem],
        num_samples: int,
    ) -> None:
        self.pool = pool
        self._session = session
        episodes = session.settings.rollout.episodes_per_verifier if sampling.episodes else 0
        self._verifiers = session.verifiers.open_queue(
            session.settings.verify, problems, num_samples, episodes
        )
        self._stream = SampleStream(self._verifiers, "raft")
        one_turn = sampling.model_copy(update={"episodes": None})
        window = _MAX_IN_ENGINE * len(pool.engines)
        self._completions = EngineCompletions(pool, pool.engines, one_turn, window, is_partial=True)
        self._episodes = None
        if sampling.episodes:
            self._episodes = EngineEpisodes(
                session, pool, sampling, self._verifiers, is_partial=True
            )

    @property
    def has_room(self) -> bool:
        """Whether the requests for another problem would start at once. If they had to wait, they
        would only become stale."""
        # Twice as many completions can run as fit in the KV cache at their full length, because a
        # running completion has half of its final length on average.
        per_engine = min(self.pool.max_num_seqs, 2 * self.pool.cache.sequences)
        # Samples that wait for a verifier count too, so that engines do not outrun slow verifiers.
        running = self._completions.num_requests + len(self._verifiers.waiting)
        has_waiting_episodes = bool(self._episodes and self._episodes.waiting)
        return running < per_engine * len(self.pool.engines) and not has_waiting_episodes

    def submit(self, problem: Problem, requests: Requests, numbers: list[int]) -> None:
        """Queues the `requests` with these `numbers`, which are samples of `problem`."""
        has_turns = is_episode(problem, self._session.settings.rollout)
        generator = self._episodes if has_turns else self._completions
        for number in numbers:
            prompt = requests.seeded_prompt(number)
            request = Request(requests.sample(number), problem, prompt=prompt, generator=generator)
            self._stream.submit(request)

    def advance(self) -> list[Judged]:
        judged = self._stream.advance()
        if restarted := self._verifiers.take_restarted_episodes():
            self._session.report.warn(
                "raft: warning: the verifiers were restarted after a failure or a change of nodes, "
                f"so {restarted} unfinished episodes begin again; no action is needed"
            )
        return judged

    def close(self) -> None:
        """Drops the unfinished completions and episodes."""
        self.pool.pause()
        self._completions.dispatch.cancel()
        self._session.verifiers.release()
