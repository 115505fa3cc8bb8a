"""Sends concurrent, rate-limited requests to an LLM server, with retries, and logs each reply.

It uses aiohttp instead of OpenAI's client, which is three times slower. That client's retries also
cannot share a rate limit, or pause all requests when one reply asks for a pause.

`settings.max_tokens` is the token budget of all requests together, and
`settings.answer_tokens` limits one reply.
"""

import asyncio
import random
import re
import signal
import threading
from collections.abc import AsyncGenerator, Callable, Iterator
from contextlib import aclosing, contextmanager, suppress
from dataclasses import dataclass, replace
from typing import Any
from urllib.parse import urlsplit
from urllib.request import getproxies, proxy_bypass

from aiohttp import ClientError, ClientSession, ClientTimeout, TCPConnector

from haloforge.client.answer_log import OVERFLOW, Answer, Answers
from haloforge.client.backends import Backend
from haloforge.client.limits import RateLimit, TokenBudget
from haloforge.client.replies import (
    ContextFullError,
    RequestFailedError,
    answer_in,
    clipped,
    min_prompt_tokens,
    prompt_tokens,
    read_reply,
)
from haloforge.client.responses import REASONING_ITEMS, as_chat_completion, responses_request
from haloforge.config.generate import GenerateSettings
from haloforge.console.names import plural
from haloforge.console.progress import Stage
from haloforge.errors import HaloforgeError, InfraError, ResourceError
from haloforge.schema import Message
from haloforge.tasks.tools import TOOLS, tools_in, without

Request = tuple[str, list[Message]]
"""A request's id and its messages."""
Dialogue = AsyncGenerator[tuple[Request, int], None]
"""An async generator of the requests in one conversation.

It yields each request with a lower bound on the tokens in its prompt. That is 0 for the first turn,
whose bound follows from its text. It is resumed once the reply is in the log, and is closed if the
request fails.
"""
# The longest wait before a retry doubles with each attempt, from the first value to the second.
_FIRST_WAIT_S = 1.0
_MAX_WAIT_S = 60.0
_CONNECT_TIMEOUT_S = 30.0
_FIRST_REQUEST_ALONE_S = 2.0
"""The first request is sent alone for up to this many seconds.

A wrong key, an unknown model or an account without credit then causes one refused request instead
of many.
"""
_MIN_CONTEXT = 64
"""No model's context is shorter than this.

A server that reports fewer prompt tokens is therefore not counting them, rather than truncating the
prompt.
"""
_LOG_SYNC_INTERVAL_S = 1.0
_RENAMED_LIMIT = re.compile(
    rb"(?s)\A(?!.*too large)"  # The text does not say "too large" anywhere,
    rb".*max_completion_tokens"  # and it names the newer field.
)
"""Matches an error that asks for `max_completion_tokens` instead of `max_tokens`.

It excludes vLLM's error for a limit that is too large, which also names both fields.
"""
_RESPONSES_ROUTE = b"/v1/responses"
"""OpenAI's error message names this route when a model accepts tools only through it."""
_MAX_FAILURES = 8
"""The client gives up after this many consecutive failed requests."""
_MAX_FAILURES_WITHOUT_REPLY = 3
"""The client gives up after this many consecutive failed requests if its log has no reply yet."""


@dataclass
class RequestCounts:
    """Counts the requests that succeeded and the requests that were given up."""

    answered: int = 0
    given_up: int = 0
    why: str = ""
    """The reason why the most recent failed request was given up."""
    capped: bool = False
    """Whether sending stopped because the token budget was used up."""

    def __add__(self, other: "RequestCounts") -> "RequestCounts":
        return RequestCounts(
            answered=self.answered + other.answered,
            given_up=self.given_up + other.given_up,
            why=other.why or self.why,
            capped=self.capped or other.capped,
        )


def ask(
    backend: Backend,
    settings: GenerateSettings,
    requests: Iterator[Request],
    answers: Answers,
    stage: Stage,
) -> RequestCounts:
    """Sends `requests`, and commits each completion to the log `answers` as it arrives.

    Raises InputError for a refused key or an unknown model, ResourceError for an account without
    credit, InfraError after too many consecutive failures, and KeyboardInterrupt on Ctrl-C.
    Requests in flight are already paid for, so it waits for their replies before it raises. A
    second Ctrl-C stops it at once.
    """
    return converse(backend, settings, map(one_turn, requests), answers, stage)


async def one_turn(request: Request) -> Dialogue:
    """Wraps a single request as a dialogue."""
    yield request, 0


def converse(
    backend: Backend,
    settings: GenerateSettings,
    dialogues: Iterator[Dialogue],
    answers: Answers,
    stage: Stage,
) -> RequestCounts:
    """Runs `dialogues` concurrently, and sends the requests of each dialogue in sequence.

    Each reply is committed to the log `answers`, and `stage` counts the finished dialogues. It
    raises the same errors as `ask`.
    """
    return asyncio.run(RequestSender(backend, settings, answers, stage).run(dialogues))


class RequestSender:
    """Sends the requests of dialogues from `settings.in_flight` concurrent asyncio workers."""

    def __init__(
        self, backend: Backend, settings: GenerateSettings, answers: Answers, stage: Stage
    ) -> None:
        self._backend = backend
        self._settings = settings
        self._answers = answers
        self._stage = stage
        self._rate = RateLimit(settings.requests_per_minute)
        cap = settings.max_tokens
        self._budget = TokenBudget(None if cap is None else cap - answers.tokens)
        self._counts = RequestCounts()
        self._failures = 0  # This counts consecutive failed requests.
        # Some models accept tools only through OpenAI's Responses API, which their errors reveal.
        self._tools_need_responses = False
        self._first_answer = asyncio.Event()
        self._error: BaseException | None = None
        self._workers: list[asyncio.Task[None]] = []
        # These are the workers that are waiting for the server's reply.
        self._in_flight: set[asyncio.Task[None] | None] = set()

    async def run(self, dialogues: Iterator[Dialogue]) -> RequestCounts:
        async with ClientSession(
            headers={"authorization": f"Bearer {self._backend.api_key()}"},
            connector=TCPConnector(limit=self._settings.in_flight),
            # As in the services' official clients, the timeout limits silence and not the total
            # time. Some servers send whitespace while they work.
            timeout=ClientTimeout(
                sock_connect=_CONNECT_TIMEOUT_S, sock_read=self._settings.timeout_s
            ),
            proxy=_proxy(self._backend.url),
        ) as session:
            syncing = asyncio.create_task(self._keep_synced())
            try:
                with _handling_signals(self.interrupt):
                    await self._run_workers(session, dialogues)
            except BaseExceptionGroup as errors:
                raise errors.exceptions[0] from None
            finally:
                syncing.cancel()
        if self._error:
            raise self._error
        return self.counts

    @property
    def counts(self) -> RequestCounts:
        return replace(self._counts, capped=self._budget.empty)

    @property
    def num_in_flight(self) -> int:
        return len(self._in_flight)

    async def _run_workers(self, session: ClientSession, dialogues: Iterator[Dialogue]) -> None:
        """Starts one worker, and the others once it has a reply or has waited briefly for one."""
        async with asyncio.TaskGroup() as group:
            first = group.create_task(self._work(session, dialogues))
            first.add_done_callback(lambda _: self._first_answer.set())
            self._workers.append(first)
            with suppress(TimeoutError):
                await asyncio.wait_for(self._first_answer.wait(), _FIRST_REQUEST_ALONE_S)
            num_more_workers = 0 if self._error else self._settings.in_flight - 1
            for _ in range(num_more_workers):
                self._workers.append(group.create_task(self._work(session, dialogues)))

    async def _keep_synced(self) -> None:
        """Regularly flushes the log of replies to disk."""
        while True:
            await asyncio.sleep(_LOG_SYNC_INTERVAL_S)
            await asyncio.to_thread(self._answers.sync)

    async def _work(self, session: ClientSession, dialogues: Iterator[Dialogue]) -> None:
        """Runs one dialogue after another, taken from the iterator that all workers share."""
        for dialogue in dialogues:
            async with aclosing(dialogue):
                async for (request_id, messages), min_tokens in dialogue:
                    # The budget is a hard limit, so twice the prompt's estimate is reserved.
                    reserved = 2 * prompt_tokens(messages) + (self._settings.answer_tokens or 0)
                    if not await self._budget.take(reserved):
                        return
                    answer = None
                    try:
                        answer = await self._answer(session, request_id, messages, min_tokens)
                        if answer:
                            self._commit(answer)
                    finally:
                        await self._budget.give(reserved, answer.tokens if answer else 0)
                    if self._error:
                        return
                    if answer is None:
                        break
                else:  # Every request of the dialogue was answered.
                    self._stage.advance(1, f"{self._answers.tokens} tokens")

    def _commit(self, answer: Answer) -> None:
        self._answers.commit(answer)
        self._first_answer.set()
        self._counts.answered += 1
        self._failures = 0

    def interrupt(self) -> None:
        """Handles Ctrl-C: stops sending or, if already stopped, cancels the requests in flight."""
        if self._error:
            for worker in self._workers:
                worker.cancel()
            return
        self.stop(KeyboardInterrupt())
        self._stage.note = f"waiting for {len(self._in_flight)} answers; Ctrl-C again stops at once"

    def stop(self, error: BaseException) -> None:
        """Stops sending, and lets the requests in flight finish. `run` then raises `error`."""
        self._error = self._error or error
        for worker in {*self._workers} - self._in_flight - {asyncio.current_task()}:
            worker.cancel()

    async def _answer(
        self, session: ClientSession, request_id: str, messages: list[Message], min_tokens: int
    ) -> Answer | None:
        """Sends a request with retries, and returns its completion, or None if it is given up."""
        for attempt in range(self._settings.retries + 1):
            await self._rate.turn()
            try:
                answer = await self._send(session, request_id, messages)
                self._require_whole_prompt(answer, min_tokens or min_prompt_tokens(messages))
                return answer
            except HaloforgeError as error:
                self.stop(error)
                return None
            except RequestFailedError as failure:
                # After the first turn, a full context just ends the dialogue.
                is_later_turn = bool(min_tokens)
                if is_later_turn and isinstance(failure, ContextFullError):
                    return Answer(request_id, "", OVERFLOW, input_tokens=0, output_tokens=0)
                why = str(failure)
                if self._error:
                    return None
                if not failure.again:
                    break
                if attempt == self._settings.retries:
                    why = f"{why}; tried {plural(attempt + 1, 'time')}"
                    break
                await self._wait_before_retry(attempt, failure.pause)
        self._give_up(why)
        return None

    async def _wait_before_retry(self, attempt: int, server_pause_s: float | None) -> None:
        """Pauses all requests if the server asked for that, and delays this request's retry."""
        if server_pause_s is not None:
            self._rate.pause(server_pause_s)
        # Back off with full jitter, so that requests that failed together do not retry together. Do
        # so even after a pause from the server, which may be zero seconds.
        longest = min(_MAX_WAIT_S, _FIRST_WAIT_S * 2**attempt)
        await asyncio.sleep(random.uniform(0, longest))

    def _give_up(self, why: str) -> None:
        """Counts a request that failed for good, and stops sending after too many in a row."""
        self._counts.given_up += 1
        self._counts.why = why
        self._failures += 1
        max_failures = _MAX_FAILURES if len(self._answers) else _MAX_FAILURES_WITHOUT_REPLY
        if self._failures >= max_failures:
            self.stop(
                InfraError(
                    f"{self._backend.url}: {self._failures} requests in a row were not answered "
                    f"({why}); run the same command again to resume"
                )
            )

    def _require_whole_prompt(self, answer: Answer, min_tokens: int) -> None:
        """Raises ResourceError if the server read fewer than `min_tokens` tokens of the prompt.

        Ollama silently cuts a long prompt, and drops the oldest turns of a long conversation.
        """
        if self._settings.check_context and _MIN_CONTEXT <= answer.input_tokens < min_tokens:
            raise ResourceError(
                f"{self._backend.url} seems to have truncated a prompt of at least {min_tokens:,} "
                f"tokens, as it reports prompt_tokens={answer.input_tokens}; raise the server's "
                "context length (for Ollama, OLLAMA_CONTEXT_LENGTH), or set "
                "generate.check_context=false if the prompt already fits in it"
            )

    def _body(self, messages: list[Message]) -> dict[str, Any]:
        """Returns the body of a chat completions request."""
        settings = self._settings
        body: dict[str, Any] = {"model": self._backend.model, "messages": without(messages, TOOLS)}
        if tools := tools_in(messages):
            body["tools"] = tools
        body |= self._backend.fields
        if settings.answer_tokens is not None:
            body[self._backend.limit_field] = settings.answer_tokens
        if settings.temperature is not None:
            body["temperature"] = settings.temperature
        return body | settings.extra_body

    async def _send(
        self, session: ClientSession, request_id: str, messages: list[Message]
    ) -> Answer:
        """Sends a request, and returns its completion. Raises RequestFailedError if it fails.

        If the server asks for the Responses API or for another name of the token limit, it sends
        the request again in that form, and keeps the form for later requests.
        """
        settings = self._settings
        body = self._body(messages)
        # A resumed conversation that holds reasoning from the Responses API must keep using it.
        self._tools_need_responses |= any(REASONING_ITEMS in message for message in messages)
        uses_responses = "tools" in body and self._tools_need_responses
        url = f"{self._backend.url}/chat/completions"
        if uses_responses:
            url = f"{self._backend.url}/responses"
            body = responses_request(body)
        worker = asyncio.current_task()
        self._in_flight.add(worker)
        try:
            async with session.post(url, json=body, allow_redirects=False) as response:
                content = await response.read()
        except TimeoutError:
            why = (
                f"the server was silent for {settings.timeout_s:g} s; lower generate.in_flight or "
                "raise generate.timeout_s"
            )
            raise RequestFailedError(why, again=True) from None
        except (ClientError, OSError) as error:
            why = clipped(f"connection failed: {error or type(error).__name__}")
            raise RequestFailedError(why, again=True) from None
        finally:
            self._in_flight.discard(worker)
        refuses_tools = response.status == 400 and "tools" in body and _RESPONSES_ROUTE in content
        if refuses_tools and not uses_responses:
            self._tools_need_responses = True
            return await self._send(session, request_id, messages)
        has_old_limit = "max_tokens" in body and "max_tokens" not in settings.extra_body
        if response.status == 400 and has_old_limit and _RENAMED_LIMIT.search(content):
            self._backend = self._backend.model_copy(
                update={"limit_field": "max_completion_tokens"}
            )
            return await self._send(session, request_id, messages)
        reply = read_reply(self._backend, response.status, response.headers, content)
        if uses_responses:
            reply = as_chat_completion(reply)
        return answer_in(reply, request_id, messages, settings.answer_tokens)


@contextmanager
def _handling_signals(handle: Callable[[], None]) -> Iterator[None]:
    """Inside the block, makes SIGINT and SIGTERM call `handle` in the event loop.

    It replaces only handlers that are Python functions. It does nothing outside the main thread,
    because only that thread may set signal handlers.
    """
    loop = asyncio.get_running_loop()
    previous_handlers = {}
    if threading.current_thread() is threading.main_thread():
        for number in (signal.SIGINT, signal.SIGTERM):
            if callable(handler := signal.getsignal(number)):
                previous_handlers[number] = handler
                signal.signal(number, lambda *_: loop.call_soon_threadsafe(handle))
    try:
        yield
    finally:
        for number, handler in previous_handlers.items():
            signal.signal(number, handler)


def _proxy(url: str) -> str | None:
    """Returns the proxy that the environment sets for `url`, or None.

    aiohttp's `trust_env` is not used, because it also looks up passwords in ~/.netrc for every
    request, and fails if it finds one for a request that already has an API key.
    """
    parts = urlsplit(url)
    return None if proxy_bypass(parts.hostname or "") else getproxies().get(parts.scheme)
