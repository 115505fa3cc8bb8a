"""Generates and judges partial rollouts: completions and episodes that stay in flight from one
cycle to the next.

A later policy may finish what an earlier policy began. An episode goes directly to a verifier,
which plays it by calling an engine for each turn, and then judges it.

The stream calls the engines and the persistent verifiers directly, without Ray Data. Its owner
submits requests, and calls `advance` regularly to collect the judged samples.
"""

from collections import deque
from collections.abc import Iterator
from dataclasses import dataclass, replace
from operator import attrgetter
from typing import Any, NamedTuple

import ray
from ray.actor import ActorHandle

from haloforge.episodes.chat import ChatAgent, EpisodeJob
from haloforge.episodes.kinds import is_episode
from haloforge.episodes.playing import EpisodeResult, play_and_judge
from haloforge.rollout.dispatch import Dispatch
from haloforge.rollout.engine import Prompt
from haloforge.rollout.pool import EnginePool
from haloforge.rollout.settings import Sampling
from haloforge.rollout.stage import Requests
from haloforge.runtime.sampling.episodes import EngineEpisodes
from haloforge.runtime.session import Session
from haloforge.schema import Problem
from haloforge.store.reader import PER_TOKEN
from haloforge.store.shards import Judged
from haloforge.verify.workers.pool import VerifierDispatch
from haloforge.verify.workers.stage import IN_FLIGHT, VerifierActor

_MAX_IN_ENGINE = 4096
"""The maximum number of requests in one engine. The requests that wait in a paused engine must
leave its actor a free slot for the call that resumes them."""


@dataclass
class RolloutRequest:
    """A sample that has been requested, but not yet judged."""

    sample: dict[str, Any]
    """The sample's row, which gains the completion once that is generated."""
    prompt: Prompt
    problem: Problem
    problem_json: Any
    """A Ray object reference to the problem as JSON, from which verifiers get the problem."""
    episode: EpisodeJob | None = None


class CompletionResult(NamedTuple):
    """The verdict of a completion, and the metrics of the verifier that judged it."""

    verdict: dict[str, Any]
    work: dict[str, Any]


class RolloutStream:
    """The partial rollouts that are in flight on one pool of engines. No method blocks until a
    sample is finished."""

    def __init__(
        self, session: Session, pool: EnginePool, sampling: Sampling, verifiers: list[ActorHandle]
    ) -> None:
        self.pool = pool
        self._session = session
        self._one_turn_sampling = sampling.model_copy(update={"episodes": None})
        # A dispatch spreads jobs over actors, and its `advance` returns the finished ones. Requests
        # name no policy, because they continue with whichever weights the engines have.
        self._engines = Dispatch[RolloutRequest](
            pool.engines,
            policy=None,
            sampling=self._one_turn_sampling,
            restart_timeout_s=pool.start_timeout_s,
            prompt_of=attrgetter("prompt"),
        )
        self._episodes: EngineEpisodes | None = None
        self._jobs_per_verifier = IN_FLIGHT
        if sampling.episodes:
            self._episodes = EngineEpisodes(session, pool, sampling, is_partial=True)
            self._agent = ray.put(self._episodes.agent)
            self._jobs_per_verifier = session.settings.rollout.episodes_per_verifier
        self._unsent_completions = deque[RolloutRequest]()
        self._unsent_episodes = deque[RolloutRequest]()
        # The requests that wait for a verifier or run on one, by sample id.
        self._at_verifiers: dict[str, RolloutRequest] = {}
        self._actors: list[ActorHandle] = []  # These are the verifiers behind `self._verifiers`.
        self._latest_metrics: dict[str, dict[str, Any]] = {}
        self.begin_phase(verifiers)

    def begin_phase(self, verifiers: list[ActorHandle]) -> None:
        """Begins a sampling phase with these verifiers. If they replace other verifiers, they take
        over the unfinished jobs."""
        self._session.observer.verifiers(len(verifiers))
        self._metrics_before_phase = self._latest_metrics.copy()
        if verifiers is self._actors:
            return
        self._actors = verifiers
        self._verifiers = VerifierDispatch[RolloutRequest](
            verifiers, problems=None, send=self._send, in_flight=self._jobs_per_verifier
        )
        self._verifiers.waiting += self._at_verifiers.values()
        episodes = [request.episode for request in self._at_verifiers.values() if request.episode]
        for episode in episodes:
            # The episode did not cause the loss of its verifier, so that attempt does not count.
            episode.attempts = 0
        if episodes:
            self._session.report.warn(
                "raft: warning: the verifiers were restarted after a failure or a change of nodes, "
                f"so {len(episodes)} unfinished episodes begin again; no action is needed"
            )

    @property
    def has_room(self) -> bool:
        """Whether the requests for another problem would start at once. If they had to wait, they
        would only become stale."""
        # `cache.sequences` is the number of finished completions that fit in the KV cache. Twice as
        # many can run, because a running completion has half of its final length on average.
        per_engine = min(self.pool.max_num_seqs, 2 * self.pool.cache.sequences)
        running = self._engines.num_in_flight + len(self._unsent_completions)
        # Samples that wait for a verifier count too, so that engines do not outrun slow verifiers.
        running += len(self._verifiers.waiting)
        return running < per_engine * len(self.pool.engines) and not self._unsent_episodes

    def submit(self, problem: Problem, requests: Requests, numbers: list[int]) -> None:
        """Queues samples of `problem`. `requests` numbers the samples of all problems, and
        `numbers` selects the ones to generate."""
        problem_json = ray.put(problem.model_dump_json())
        has_turns = is_episode(problem, self._session.settings.rollout)
        unsent = self._unsent_episodes if has_turns else self._unsent_completions
        for number in numbers:
            prompt = requests.seeded_prompt(number)
            unsent.append(RolloutRequest(requests.sample(number), prompt, problem, problem_json))

    def advance(self) -> Iterator[Judged]:
        """Sends waiting work, and yields the samples that were judged since the last call. Raises
        the errors of `Dispatch.advance` and `VerifierDispatch.advance`."""
        self._collect_completions()
        self._open_episodes()
        for result in self._verifiers.advance(timeout_s=0):
            sample = self._at_verifiers.pop(result.verdict["sample_id"]).sample
            if self._episodes and isinstance(result, EpisodeResult):
                # The finished episode no longer needs room in its engine's KV cache.
                self._episodes.admission.release(result.engine, result.context_tokens)
                sample = result.sample
            self._report_work(result.work)
            yield Judged(sample, result.verdict)

    def close(self) -> None:
        """Drops the unfinished completions. Unfinished episodes end when their verifiers are
        stopped."""
        self.pool.pause()
        self._engines.cancel()

    def _collect_completions(self) -> None:
        """Sends waiting requests to the engines, and passes finished completions to the
        verifiers."""
        window = _MAX_IN_ENGINE * len(self.pool.engines)
        for request, row in self._engines.advance(self._unsent_completions, window, patience_s=0):
            request.sample |= row
            request.sample["prompt_ids"] = request.prompt.token_ids
            request.sample["sampling"] = self._one_turn_sampling.model_dump_json()
            self.pool.cache.record(len(request.prompt.token_ids) + row["num_tokens"])
            self._to_verifier(request)

    def _open_episodes(self) -> None:
        """Starts waiting episodes for as long as the verifiers and the engines' caches have
        room."""
        capacity = self._jobs_per_verifier * len(self._actors)
        while self._episodes and self._unsent_episodes:
            if self._verifiers.num_jobs >= capacity or not self._episodes.admission.has_room:
                return
            request = self._unsent_episodes.popleft()
            request.episode = self._episodes.job(
                request.sample, request.problem, request.prompt.seed
            )
            self._to_verifier(request)

    def _to_verifier(self, request: RolloutRequest) -> None:
        self._at_verifiers[request.sample["sample_id"]] = request
        self._verifiers.waiting.append(request)

    def _send(
        self, actor: ActorHandle, request: RolloutRequest, problems: list[Any], stage: str
    ) -> Any:
        """Calls a verifier to play an episode or to judge a completion. `actor.call` runs `_play`
        or `_judge` inside the verifier. `problems` and `stage` come from the dispatch, and only
        prepare the actor."""
        problem = request.problem_json
        if request.episode:
            request.episode.attempts += 1
            return actor.call.remote(_play, problems, stage, problem, self._agent, request.episode)
        # Judging needs only the text, so the large per-token fields are not sent.
        sample = {name: value for name, value in request.sample.items() if name not in PER_TOKEN}
        return actor.call.remote(_judge, problems, stage, problem, sample)

    def _report_work(self, work: dict[str, Any]) -> None:
        """Reports a verifier's metrics for the current phase. The verifier's totals keep growing
        from phase to phase, but the observer expects them to start at 0 in each phase."""
        self._latest_metrics[work["actor"]] = work
        before = self._metrics_before_phase.get(work["actor"])
        # A verifier whose total has shrunk was restarted, and already counts from 0.
        if before and before["busy_s"] <= work["busy_s"]:
            work = work | {name: work[name] - before[name] for name in ("busy_s", "cache_hits")}
        self._session.observer.record_verifier_totals(work)


def _judge(actor: VerifierActor, problem: str, sample: dict[str, Any]) -> CompletionResult:
    """Judges a completion inside a verifier actor. `problem` is the problem as JSON."""
    return CompletionResult(actor.judge(sample | {"problem": problem}), actor.work())


def _play(actor: VerifierActor, problem: str, agent: ChatAgent, job: EpisodeJob) -> EpisodeResult:
    """Plays and judges an episode inside a verifier actor. `agent` produces the model's turns."""
    result = play_and_judge(actor, agent, replace(job, sample=job.sample | {"problem": problem}))
    # The result is None only if a request to a server failed, and these episodes use engines.
    assert result is not None
    del result.sample["problem"]
    return result
