"""Formats numbers, durations and lists as text for the report."""

from collections.abc import Callable, Sequence

from haloforge.benchmark.passk import Estimate
from haloforge.console import stages

NONE = "—"
"""The placeholder that is shown for a missing value."""


def percent(share: float | None, digits: int = 1) -> str:
    """Formats a fraction as a percentage. A tiny positive share is shown as `<0.1%`, not as 0."""
    if share is None:
        return NONE
    shown = f"{100 * share:.{digits}f}"
    if float(shown) == 0 and share > 0:
        return f"<{10**-digits:g}%"
    return f"{shown}%"


def figure(value: float | None, digits: int = 2) -> str:
    """Formats a number with `digits` decimals, or with none if its magnitude is at least 100."""
    if value is None:
        return NONE
    return f"{value:,.0f}" if abs(value) >= 100 else f"{value:,.{digits}f}"


def interval(estimate: Estimate | None) -> str:
    """Formats a mean and its 95% confidence interval, in percent."""
    if estimate is None:
        return "not measured"
    mean, low, high = (100 * value for value in (estimate.mean, estimate.low, estimate.high))
    return f"{mean:.1f}% [{low:.1f}, {high:.1f}]"


def duration(seconds: float | None) -> str:
    return NONE if seconds is None else stages.duration(seconds)


def listed(names: Sequence[str]) -> str:
    """Joins names into an English list: `a`, `a and b`, or `a, b and c`."""
    if len(names) < 2:
        return "".join(names)
    return f"{', '.join(names[:-1])} and {names[-1]}"


def first_to_last(
    values: Sequence[float | None], shown: Callable[..., str] = percent, *digits: int
) -> str:
    """Formats the first and last of `values` as a range, such as `10.0% to 25.0%`. Each is
    formatted by the function `shown`, which also gets `digits`."""
    return span(shown(values[0], *digits), shown(values[-1], *digits))


def span(first: str, last: str) -> str:
    """Returns a range such as `1 to 3`, or just `1` if both ends are the same."""
    return first if first == last else f"{first} to {last}"
