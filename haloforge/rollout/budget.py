"""The most that sampling may cost: tokens, or time."""

import re
import time
from dataclasses import dataclass
from math import inf

from haloforge.errors import InputError

_TOKENS = {"": 1, "k": 10**3, "m": 10**6, "b": 10**9}
_SECONDS = {"s": 1, "min": 60, "h": 3600}
_BUDGET = re.compile(r"([0-9]*\.?[0-9]+)\s*(?:([kmb]?)\s*tokens?|(s|min|h))", re.IGNORECASE)


@dataclass
class Budget:
    """The `tokens` that may still be generated, and the Unix time `until` which requests may be
    sent. What is in flight then is finished, so a little more is spent."""

    tokens: float = inf
    until: float = inf

    @property
    def used_up(self) -> bool:
        return self.tokens <= 0 or time.time() >= self.until

    # Another node gets the seconds that are left, as its clock may differ.
    def __getstate__(self) -> tuple[float, float]:
        return self.tokens, self.until - time.time()

    def __setstate__(self, state: tuple[float, float]) -> None:
        self.tokens, self.until = state[0], time.time() + state[1]


def read_budget(text: str) -> tuple[float, float]:
    """The tokens and the seconds of a budget such as `2M tokens` or `30 min`, one of them infinite.
    Raises InputError for another text."""
    found = _BUDGET.fullmatch(text.strip().replace(",", ""))
    if found is None or not (number := float(found[1])):
        raise InputError(f"'{text}' is not a budget such as '2M tokens' or '30 min'")
    if found[3]:
        return inf, number * _SECONDS[found[3].lower()]
    return number * _TOKENS[found[2].lower()], inf
