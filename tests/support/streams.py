"""Samples from engines without judging them."""

from collections import deque

from haloforge.runtime.sampling.completions import EngineCompletions
from haloforge.runtime.sampling.stream import Request, SampleStream
from tests.support.fakes.instant_verifiers import InstantQueue


def generated(pool, requests, sampling, count=None):
    """Yields the samples of the first `count` requests as they are finished."""
    window = int(1.5 * pool.max_num_seqs) * len(pool.engines)
    engines = EngineCompletions(pool, pool.engines, sampling, window)
    asked = (
        Request(requests.sample(number), prompt=requests.prompt(number), generator=engines)
        for number in range(count or len(requests))
    )
    for judged in SampleStream(InstantQueue(dict), "test").run(asked):
        yield from (each.sample for each in judged)


def answered(dispatch, count, window):
    """Yields the numbers from 0 to `count` as `dispatch` gets their answers."""
    waiting = deque(range(count))
    while waiting or dispatch.num_in_flight:
        yield from (number for number, _ in dispatch.advance(waiting, window, 0.05))
