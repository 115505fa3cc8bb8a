"""A limit on the tokens or the time that sampling may use."""

import re
import time
from dataclasses import dataclass
from math import inf

from haloforge.errors import InputError

_TOKEN_MULTIPLIERS = {"": 1, "k": 10**3, "m": 10**6, "b": 10**9}
_SECONDS_PER_UNIT = {"s": 1, "min": 60, "h": 3600}
# This matches a budget such as "2M tokens" or "1.5 h".
_BUDGET = re.compile(
    r"""
    ([0-9]*\.?[0-9]+) \s*       # The number is followed by
    (?: ([kmb]?) \s* tokens?    # either an optional multiplier and the word "tokens",
      | (s|min|h)               # or a unit of time.
    )
    """,
    re.IGNORECASE | re.VERBOSE,
)


@dataclass
class Budget:
    """What is left of a sampling budget. Requests in flight still finish when it runs out, so
    slightly more than the budget is spent."""

    tokens: float = inf
    """The number of tokens that may still be generated."""
    until: float = inf
    """The Unix time after which no more requests are sent."""

    @property
    def used_up(self) -> bool:
        return self.tokens <= 0 or time.time() >= self.until

    # The deadline is pickled as the remaining seconds, because another node's clock may differ.
    def __getstate__(self) -> tuple[float, float]:
        return self.tokens, self.until - time.time()

    def __setstate__(self, state: tuple[float, float]) -> None:
        self.tokens, seconds_left = state
        self.until = time.time() + seconds_left


def read_budget(text: str) -> tuple[float, float]:
    """Parses a budget such as `2M tokens` or `30 min`. Returns the tokens and the seconds, one of
    which is infinite. Raises InputError if the text is not a budget."""
    found = _BUDGET.fullmatch(text.strip().replace(",", ""))
    if found is None or float(found[1]) == 0:
        raise InputError(
            f"raft.budget: expected a number above 0 and a unit, such as '2M tokens' or '30 min', "
            f"but found '{text}'"
        )
    number, multiplier, time_unit = found.groups()
    if time_unit:
        return inf, float(number) * _SECONDS_PER_UNIT[time_unit.lower()]
    return float(number) * _TOKEN_MULTIPLIERS[multiplier.lower()], inf
