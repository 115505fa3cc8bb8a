"""Limits the number of open episodes to what each engine's KV cache can hold.

Between two turns, an episode's history is kept only in cache blocks that vLLM regards as free, and
vLLM evicts the oldest of these first. If too many episodes are open, every turn therefore has to
recompute its whole history.
"""


class CacheCapacity:
    """Estimates how many sequences an engine's KV cache holds, from the lengths of finished ones.

    The mean length is weighted by length, because a long sequence occupies the cache for longer.
    The estimate starts with one sequence of the maximum length, because short sequences finish
    first and would make it too optimistic.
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
        """The number of sequences that fit in the cache at their full length, but at least 1."""
        # The mean length, weighted by length, is the sum of squares divided by the sum.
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
        """Whether the cache of the least busy engine can hold another episode."""
        return min(self._open) + 1 <= self._cache.sequences

    def admit(self, problem_id: str) -> int:
        """Assigns a new episode to an engine, and returns that engine's index. The episodes of a
        problem share an engine while it has room, so that their prompt is computed only once."""
        is_full = self._open[self._last_engine] + 1 > self._cache.sequences
        if is_full or problem_id != self._last_problem:
            self._last_engine = self._open.index(min(self._open))
        self._last_problem = problem_id
        self._open[self._last_engine] += 1
        return self._last_engine

    def release(self, engine: int, length: int) -> None:
        """Records that an episode on this engine has ended, with `length` tokens in its context."""
        self._open[engine] -= 1
        self._cache.record(length)
