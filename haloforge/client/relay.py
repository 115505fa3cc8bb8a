"""Lets processes on any node send requests to an LLM server through the Ray driver's client.

The API key and the log of answers never leave the driver, and no request is sent after
the driver has died.
"""

import asyncio
import threading
from collections.abc import Iterator
from concurrent.futures import Future
from contextlib import contextmanager, suppress
from functools import partial
from uuid import uuid4

import ray
from ray.actor import ActorHandle
from ray.exceptions import RayError
from ray.util.scheduling_strategies import NodeAffinitySchedulingStrategy

from haloforge.client.answer_log import Answer
from haloforge.client.background import BackgroundClient, ChatRequest

# The relay may have this many calls open, far more than the requests that are sent at once.
_CONCURRENCY = 10_000


class RequestRelay:
    """A Ray actor that queues the requests of workers until the driver fetches and answers them.

    It is needed because workers cannot call the driver directly.
    """

    def __init__(self) -> None:
        self._requests = asyncio.Queue[ChatRequest]()
        self._replies: dict[str, asyncio.Future[Answer | None]] = {}

    def __repr__(self) -> str:
        return "RequestRelay(passing requests to the driver)"

    async def ask(self, request: ChatRequest) -> Answer | None:
        """Queues a worker's request, and waits for the answer, which is None if it fails."""
        if request.name not in self._replies:
            self._replies[request.name] = asyncio.get_running_loop().create_future()
            self._requests.put_nowait(request)
        # Several callers may wait for one reply, so cancelling one must not cancel the future.
        return await asyncio.shield(self._replies[request.name])

    async def next_request(self) -> ChatRequest:
        """Waits for a request that the driver should send."""
        return await self._requests.get()

    async def answer(self, name: str, answer: Answer | None) -> None:
        """Passes the driver's answer to the workers that wait for the request `name`."""
        self._replies.pop(name).set_result(answer)


@contextmanager
def relay_to(client: BackgroundClient) -> Iterator[ActorHandle]:
    """Starts a `RequestRelay` actor on this node, and yields its handle.

    `client` serves the relay's requests until the block ends.
    """
    here = NodeAffinitySchedulingStrategy(ray.get_runtime_context().get_node_id(), soft=False)
    actor = ray.remote(num_cpus=0, max_concurrency=_CONCURRENCY, scheduling_strategy=here)
    relay = actor(RequestRelay).options(name="request-relay", namespace=uuid4().hex).remote()

    def answer(name: str, reply: Future[Answer | None]) -> None:
        relay.answer.remote(name, reply.result())

    def forward() -> None:
        """Fetches requests from the relay and submits them to the client, until the relay ends."""
        try:
            with suppress(RayError):  # A RayError means that the relay actor has ended.
                while True:
                    request = ray.get(relay.next_request.remote())
                    client.submit(request).add_done_callback(partial(answer, request.name))
        finally:
            ray.kill(relay)  # Without this, the relay's callers would wait forever.

    thread = threading.Thread(target=forward, name="relay", daemon=True)
    thread.start()
    try:
        yield relay
    finally:
        ray.kill(relay)
        thread.join()
