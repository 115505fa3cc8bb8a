"""Formats counts and lists of problem ids for messages."""

from collections.abc import Collection
from itertools import islice

from haloforge.console.sanitize import one_line

_SHOWN = 12


def plural(number: int, what: str) -> str:
    """Returns a count with its noun, such as `1 sample` or `2 samples`."""
    return f"{number:,} {what}{'' if number == 1 else 's'}"


def abbreviated_list(names: Collection[str]) -> str:
    """Lists the first twelve `names`, and says how many more there are."""
    more = f" and {len(names) - _SHOWN} more" if len(names) > _SHOWN else ""
    return ", ".join(map(one_line, islice(names, _SHOWN))) + more


def at_fault(problems: Collection[str], samples: int = 0) -> str:
    """Returns a phrase such as `3 samples of 2 problems whose own tests are at fault: a, b`.

    The number of samples is omitted if it is 0.
    """
    of = f"{plural(samples, 'sample')} of " if samples else ""
    names = abbreviated_list(problems)
    return f"{of}{plural(len(problems), 'problem')} whose own tests are at fault: {names}"


def seen_in_training(problems: Collection[str]) -> str:
    """Returns a phrase such as `2 problems that were trained on: a, b`."""
    verb = "was" if len(problems) == 1 else "were"
    names = abbreviated_list(problems)
    return f"{plural(len(problems), 'problem')} that {verb} trained on: {names}"
