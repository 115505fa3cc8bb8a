"""Gets samples from a model on an OpenAI-compatible server.

Two settings limit tokens: `answer_tokens` applies to one reply, and `max_tokens` is the budget for
all requests together.
"""

from collections import Counter
from collections.abc import Iterator
from concurrent.futures import FIRST_COMPLETED, Future, wait
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from urllib.parse import urlsplit

from haloforge.client.answer_log import CUT_OFF, Answer, Answers
from haloforge.client.backends import Backend, find_backend
from haloforge.client.background import BackgroundClient, ChatRequest
from haloforge.client.relay import relay_to
from haloforge.client.requests import RequestCounts
from haloforge.config.generate import GenerateSettings
from haloforge.errors import InputError
from haloforge.rollout.settings import Sampling
from haloforge.runtime.sampling.committing import Committer
from haloforge.runtime.sampling.episodes import episode_setup
from haloforge.runtime.sampling.served_episodes import ServedAgent, ServedEpisodes
from haloforge.runtime.sampling.source import (
    PendingSamples,
    SampleSource,
    Shortfall,
    written,
)
from haloforge.runtime.sampling.stream import Generator, Request
from haloforge.schema import digest
from haloforge.store.remote import upload_if_remote
from haloforge.tasks.task import Task
from haloforge.verify.extraction.blocks import answer_text
from haloforge.verify.workers.queue import Row

# This is the finish reason of a reply that the server's content filter has ended.
_FILTERED = "content_filter"


@dataclass(frozen=True)
class ModelServer:
    """A model on an OpenAI-compatible server, with the settings for requests to it."""

    backend: Backend
    settings: GenerateSettings

    @classmethod
    def at(
        cls, url: str, model: str | None, option: str, settings: GenerateSettings
    ) -> "ModelServer":
        """Returns the server at `url`. If `model` is None, the first model that the server lists is
        used. `option` is the option with which the user names the model, for error messages. Raises
        InputError."""
        backend = find_backend(url, model, option)
        backend.api_key()  # This raises an error if the API key cannot be sent.
        return cls(backend, backend.apply_defaults(settings))

    @property
    def digest(self) -> str:
        """A digest of the model's name. It leaves out the address, because a server may move while
        a run is stopped."""
        return digest("served", self.backend.model)

    def sampling_as(self, sampling: Sampling, given: GenerateSettings) -> "ModelServer":
        """Returns a copy of this server whose requests use the engines' `sampling` settings.

        Settings that the user has set in `given` take precedence, because some models refuse a
        temperature, or need more tokens to reason.
        """
        values = {"temperature": sampling.temperature, "answer_tokens": sampling.max_total_tokens}
        unset = {name: values[name] for name in values if name not in given.model_fields_set}
        fields: dict[str, float] = {}
        if sampling.top_p < 1:
            fields["top_p"] = sampling.top_p
        if sampling.top_k:
            fields["top_k"] = sampling.top_k
        backend = self.backend.model_copy(update={"fields": fields})
        return ModelServer(backend, self.settings.model_copy(update=unset))


@dataclass
class ServerSource(SampleSource):
    """Generates a job's samples by sending chat requests to a server.

    The base class's `fill` finds the samples that the job's folder lacks, and calls `_generate`. It
    raises the same errors as `client.requests.ask`. Each reply is logged when it arrives, and is
    never requested again.

    A reply is kept whole, even if it contains a stop string. Stop strings are meant for a code
    block that the prompt has opened, whereas a server's reply may quote code before its solution.
    """

    server: ModelServer
    system: str | None = None
    """The system prompt."""
    spent_tokens: int = 0
    """How many tokens of the limit `generate.max_tokens` were already used for other folders."""
    counts: RequestCounts = field(default_factory=RequestCounts, init=False)
    needs_answers: bool = field(default=False, kw_only=True)
    """Whether a reply that was cut off while it reasoned raises InputError, instead of being judged
    as a completion without code."""

    def _generate(self, pending: PendingSamples, shortfall: Shortfall) -> None:
        """Requests, judges and commits the `pending` samples. If some stay missing, `shortfall`
        records why: the token budget ran out, or a request failed."""
        run_pass = self._episode_pass if pending.job.sampling.episodes else self._completion_pass
        has_sent_all = False
        with self._client(pending.job.folder) as client:

            def one_pass(committer: Committer) -> Iterator[None]:
                nonlocal has_sent_all
                for _ in run_pass(pending, client, committer):
                    committer.stage.note = f"{client.log.tokens} tokens"
                    yield
                # One complete pass is enough, because the client itself retries failed requests.
                has_sent_all = True

            pending.commit(one_pass, is_exhausted=lambda: has_sent_all)
        self.counts += client.counts
        shortfall.out_of_budget |= client.counts.capped
        shortfall.failure = client.counts.why or shortfall.failure

    @contextmanager
    def _client(self, folder: Path) -> Iterator[BackgroundClient]:
        """Opens a client that logs its replies in `folder`, and may use the tokens that are
        left."""
        settings = self.server.settings
        if settings.max_tokens:
            tokens_left = settings.max_tokens - self.spent_tokens
            settings = settings.model_copy(update={"max_tokens": tokens_left})
        folder.mkdir(parents=True, exist_ok=True)
        with ExitStack() as stack:
            log = stack.enter_context(Answers(folder))
            # At the end, copy the log to remote storage if the run is stored there.
            stack.callback(upload_if_remote, log.path)
            client = BackgroundClient(self.server.backend, settings, log, self.session.report)
            yield stack.enter_context(client)

    def _episode_pass(
        self, pending: PendingSamples, client: BackgroundClient, committer: Committer
    ) -> Iterator[None]:
        """Runs one pass over the missing episodes, which are conversations of several turns."""
        setup = episode_setup(
            self.session.settings.rollout.environment, pending.job.sampling, self.system
        )
        if urlsplit(self.server.backend.url).hostname == "api.anthropic.com":
            self.session.report.warn(
                f"{pending.job.title}: warning: Anthropic's OpenAI-compatible API does not cache "
                "prompts, so you pay for the whole conversation again on every turn; to cap the "
                "cost, set generate.max_tokens, the token budget for all requests together"
            )
        # Episodes run in the verifiers. The relay sends their requests through this process's
        # client, so that the API key and the log stay here.
        with relay_to(client) as relay:
            agent = ServedAgent(self.server.backend.model, relay, setup)
            verifiers = pending.episode_queue()
            episodes = ServedEpisodes(agent, verifiers, client, self.server.settings.in_flight)
            yield from pending.stream(pending.missing(episodes), verifiers, committer)

    def _completion_pass(
        self, pending: PendingSamples, client: BackgroundClient, committer: Committer
    ) -> Iterator[None]:
        """Runs one pass over the missing samples that consist of a single reply."""
        completions = _ServedCompletions(self, client)
        with pending.completion_queue() as verifiers:
            yield from pending.stream(pending.missing(completions), verifiers, committer)
        reasons = completions.finish_reasons
        if reasons[_FILTERED]:
            self.session.report.warn(
                f"{pending.job.title}: warning: the server's content filter ended "
                f"{reasons[_FILTERED]} of {reasons.total()} replies early; the truncated replies "
                "are judged as they are"
            )


class _ServedCompletions(Generator):
    """Gets single replies through `client`. A request that fails is dropped."""

    def __init__(self, source: ServerSource, client: BackgroundClient) -> None:
        # The client sends half of the window at once, so that it always has requests waiting.
        super().__init__(window=2 * source.server.settings.in_flight)
        self.finish_reasons = Counter[str]()
        self._source = source
        self._client = client
        self._awaited: dict[Future[Answer | None], Request] = {}

    @property
    def num_in_flight(self) -> int:
        return len(self._awaited)

    def advance(self, timeout_s: float) -> list[Request]:
        while self.waiting:
            request = self.waiting.popleft()
            assert request.problem is not None
            messages = Task(request.problem).prompt.served_turns(self._source.system)
            reply = self._client.submit(ChatRequest(request.sample["sample_id"], messages))
            self._awaited[reply] = request
        answered = []
        for reply in wait(self._awaited, timeout_s, FIRST_COMPLETED).done:
            request = self._awaited.pop(reply)
            if answer := reply.result():
                request.sample |= self._fields(request.sample["problem_id"], answer)
                self.finish_reasons[answer.finish] += 1
                answered.append(request)
        return answered

    def _fields(self, problem_id: str, answer: Answer) -> Row:
        is_reasoning = answer.finish == CUT_OFF and not answer_text(answer.text).strip()
        if is_reasoning and self._source.needs_answers:
            limit = answer.room or answer.output_tokens
            raise InputError(
                f"the model was still reasoning about problem '{problem_id}' when its {limit} "
                "tokens ran out, so a score would measure that limit; set generate.answer_tokens "
                "to the tokens that a reply may use with its reasoning (add --fresh if asked to), "
                "and replies that exceed them then count as wrong"
            )
        finish = answer.finish if answer.finish in (CUT_OFF, _FILTERED) else "stop"
        return written(answer.text, self._source.server.backend.model, answer.output_tokens, finish)
