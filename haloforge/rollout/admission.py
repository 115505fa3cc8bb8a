"""Admits episodes by the room in each engine's KV cache.

Between two turns, an episode's history is only a set of free blocks, and vLLM evicts the oldest
first. If too many episodes are open, each turn therefore computes its whole history again.
"""


class CacheCapacity:
    """Estimates how many sequences an engine's cache holds, from the lengths of finished ones.

    Each length is weighted by itself, since a long sequence stays longer. The estimate begins with
    one sequence of the maximum length, since the short ones finish first.
    """

    def __init__(self, cache_tokens: float, max_length: int) -> None:
        self._cache_tokens = cache_tokens
        self._sum = max_length
        self._sum_of_squares = max_length**2

    def record(self, length: int) -> None:
        self._sum += length
        self._sum_of_squares += length**2

    @property
    def sequences(self) -> float:
        """The number that fits at their full length, but at least 1."""
        return max(1.0, self._cache_tokens * self._sum / self._sum_of_squares)


class EpisodeAdmission:
    """Counts the open episodes of each engine."""

    def __init__(self, cache: CacheCapacity, num_engines: int) -> None:
        self._cache = cache
        self._open = [0] * num_engines
        self._last_problem = ""
        self._last_engine = 0

    @property
    def has_room(self) -> bool:
        return min(self._open) + 1 <= self._cache.sequences

    def admit(self, problem_id: str) -> int:
        """Returns the index of an engine. The episodes of a problem share one while it has room,
        so that it computes their prompt once."""
        is_full = self._open[self._last_engine] + 1 > self._cache.sequences
        if is_full or problem_id != self._last_problem:
            self._last_engine = self._open.index(min(self._open))
        self._last_problem = problem_id
        self._open[self._last_engine] += 1
        return self._last_engine

    def release(self, engine: int, length: int) -> None:
        """An episode has ended, with this many tokens in its context."""
        self._open[engine] -= 1
        self._cache.record(length)
