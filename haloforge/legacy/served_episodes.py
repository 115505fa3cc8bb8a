"""Runs episodes, in which a model uses tools over several turns, with a model behind an API.

No command uses this module, which is kept because it was released. An episode's sandbox lives in a
verifier, which is a Ray actor, and is driven by remote calls to the functions in `hosting`.

Each reply is logged. A restarted episode therefore reruns its commands from the logged replies, and
no turn is paid for twice.
"""

import asyncio
import uuid
from collections.abc import Callable, Mapping, Sequence
from contextlib import aclosing
from typing import Any

import ray
from ray.actor import ActorHandle

from haloforge.client.answer_log import CUT_OFF, OVERFLOW, Answers
from haloforge.client.requests import Dialogue
from haloforge.episodes.episode import ATTEMPTS, BrokenEnvironmentError, EpisodeSetup
from haloforge.errors import InfraError, first_line
from haloforge.legacy import hosting
from haloforge.runtime.sampling.episodes import MAX_FAILURES
from haloforge.runtime.sampling.judging import cause_of
from haloforge.schema import Problem
from haloforge.schema.sample import EndReason
from haloforge.verify.workers.pool import VERIFIER_DIED
from haloforge.verify.workers.problems import SharedProblems

_FAILED = (BrokenEnvironmentError, *VERIFIER_DIED)


class ServedEpisodes:
    """Runs episodes on verifier actors, as dialogues that an API client can send.

    A dialogue is an async generator of requests. The client writes each request's reply to `log`,
    and then resumes the generator.

    An episode waits at most `wait_s` seconds for a verifier.
    """

    def __init__(
        self,
        actors: Sequence[ActorHandle],
        problems: Mapping[str, Problem],
        setup: EpisodeSetup,
        log: Answers,
        wait_s: float,
    ) -> None:
        self.played: dict[str, dict[str, Any]] = {}
        """The result fields of each finished episode, by sample id."""
        self.failures: list[str] = []
        """The reason for each episode that was given up."""
        self._actors = actors
        self._setup = setup
        self._log = log
        self._wait_s = wait_s
        # Every remote call passes the problems and a unique id, so that a verifier can set itself
        # up again after a restart.
        self._setup_arguments = [ray.put(SharedProblems(problems))], uuid.uuid4().hex
        self._running_episodes = [0] * len(actors)  # This has one count for each verifier.
        # For each verifier's index, a future that completes once that verifier is running.
        self._ready: dict[int, asyncio.Future[None]] = {}

    async def dialogue(self, name: str, problem_id: str) -> Dialogue:
        """Runs one episode and yields its requests. `name` is the id of the episode's sample.

        It restarts the episode if the verifier fails. Raises InfraError if no verifier is left, or
        if episodes keep failing and none has finished.
        """
        for _ in range(ATTEMPTS):
            index = await self._least_busy()
            key = uuid.uuid4().hex  # The verifier keeps the episode's state under this key.
            actor = self._actors[index]
            self._running_episodes[index] += 1
            try:
                async with aclosing(self._turns(actor, key, name, problem_id)) as turns:
                    async for request in turns:
                        yield request
                return
            except _FAILED as error:
                reason = first_line(getattr(error, "cause", None) or error)
                self._ready.pop(index, None)
            finally:
                self._running_episodes[index] -= 1
                actor.call.remote(hosting.drop, *self._setup_arguments, key)
        self.failures.append(reason)
        if len(self.failures) >= MAX_FAILURES and not self.played:
            raise InfraError(
                f"{len(self.failures)} episodes have failed and none has finished; Ray's logs "
                f"have the details. The last error was: {reason}"
            )

    async def _turns(self, actor: ActorHandle, key: str, name: str, problem_id: str) -> Dialogue:
        """Runs one attempt at an episode, and yields the requests that have no logged reply."""

        def call(function: Callable[..., Any], *arguments: Any) -> Any:
            return actor.call.remote(function, *self._setup_arguments, key, *arguments)

        messages = await call(hosting.begin, problem_id, self._setup)
        tokens = 0
        for turn in range(self._setup.config.max_turns):
            request_id = f"{name}/{turn}"
            if request_id not in self._log:
                plain = [{"role": each["role"], "content": each["content"]} for each in messages]
                # The client expects a lower bound on the prompt's tokens, and takes any value above
                # 0 to mean a later turn, in which a full context just ends the dialogue.
                is_later_turn = turn > 0
                yield (request_id, plain), is_later_turn
            answer = self._log.read(request_id)
            # OVERFLOW means that the conversation no longer fits in the model's context.
            if answer.finish == OVERFLOW:
                break
            tokens += answer.output_tokens
            cut_by = EndReason.MAX_TOKENS if answer.finish == CUT_OFF else None
            # `step` runs the reply's command. It returns the new messages, or none at the end.
            new_messages = await call(hosting.step, answer.text, cut_by)
            if not new_messages:
                break
            messages += new_messages
        self.played[name] = await call(hosting.finish) | {"num_tokens": tokens}

    async def _least_busy(self) -> int:
        """Returns the index of the running verifier that has the fewest episodes."""
        for index, actor in enumerate(self._actors):
            if index not in self._ready:
                # Unlimited retries make this call wait until the actor has restarted.
                through_restarts = actor.use.options(max_task_retries=-1)
                self._ready[index] = asyncio.wrap_future(
                    through_restarts.remote(*self._setup_arguments).future()
                )
        index_of_future = {future: index for index, future in self._ready.items()}
        completed, _ = await asyncio.wait(
            index_of_future, timeout=self._wait_s, return_when=asyncio.FIRST_COMPLETED
        )
        for future in completed:
            if error := future.exception():
                raise cause_of(error, "an episode")
        if not completed:
            raise InfraError(
                "all verifier workers have died, so no episode can run; Ray's logs say why they "
                "died"
            )
        running_verifiers = [index_of_future[future] for future in completed]
        return min(running_verifiers, key=lambda verifier: self._running_episodes[verifier])
