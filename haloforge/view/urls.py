"""Parses the query strings of the sample browser's URLs, and builds the URLs that pages link to."""

import math
from collections.abc import Mapping
from dataclasses import replace
from typing import Protocol
from urllib.parse import urlencode

from haloforge.errors import InputError
from haloforge.view.filters import Filter
from haloforge.view.index import SampleKey


class Query(Protocol):
    """The parameters of a URL's query string. A name may occur more than once."""

    def get(self, name: str, /) -> str | None: ...
    def getall(self, name: str, default: list[str], /) -> list[str]: ...


def filter_of(query: Query) -> Filter:
    """Parses the filter in a query. Raises InputError if a value is invalid."""
    cycle = _parse_number(query, "cycle")
    if cycle is not None and cycle != int(cycle):
        raise InputError("URL parameter 'cycle': expected a whole number")
    kept = (query.get("kept") or "").strip()
    if kept not in _KEPT_IN_URL.values():
        raise InputError(f"URL parameter 'kept': expected yes or no, found '{kept}'")
    return Filter(
        source=query.get("source") or None,
        cycle=None if cycle is None else int(cycle),
        # The parameter may be repeated, and each value may be a comma-separated list.
        outcomes=tuple(filter(None, ",".join(query.getall("outcome", [])).split(","))),
        problem=query.get("problem") or "",
        min_reward=_parse_number(query, "min_reward"),
        max_reward=_parse_number(query, "max_reward"),
        kept=None if not kept else kept == "yes",
        sort=query.get("sort") or "commits",
        text=query.get("text") or "",
        error=query.get("error") or "",
    )


def page_of(query: Query) -> int:
    """Returns the page number in a query, counted from 1."""
    return max(1, int(_parse_number(query, "page") or 1))


def sample_key_of(query: Query) -> SampleKey | None:
    """Returns the key of the sample that a query names, or None if it names no sample. The
    parameters are `in` for its source, `of` for its problem, and `n` for its number among that
    problem's samples."""
    source = query.get("in")
    problem = query.get("of")
    index = query.get("n")
    if source is None or problem is None or index is None or not index.isdecimal():
        return None
    # The digits are limited, so that a huge number cannot overflow a 64-bit integer.
    return SampleKey(source, problem, int(index[:12]))


def list_url(wanted: Filter, page: int = 1) -> str:
    """Returns the URL of one page of the sample list with this filter."""
    return _url("/", _fields(wanted) | ({"page": page} if page > 1 else {}))


def sample_url(named: SampleKey, wanted: Filter | None = None, path: str = "/sample") -> str:
    """Returns the URL of a sample's page. The URL keeps the filter of the list that links to it."""
    name = {"in": named.source, "of": named.problem, "n": named.number}
    return _url(path, name | _fields(wanted or Filter()))


def problems_url(before: str, after: str, change: str = "", page: int = 1) -> str:
    """Returns the URL of the page that compares the sources `before` and `after` by problem.
    `change` selects one kind of problem, such as "lost" for those that are no longer solved."""
    fields = {"before": before, "after": after, "change": change, "page": page if page > 1 else ""}
    return _url("/problems", {name: value for name, value in fields.items() if value})


def raw_url(named: SampleKey, what: str) -> str:
    """Returns the URL that downloads a sample's completion or diagnostics exactly as stored."""
    return f"{sample_url(named, path='/raw')}&{urlencode({'what': what})}"


def with_outcome(wanted: Filter, outcome: str) -> Filter:
    """Toggles the filter on `outcome`. The result selects only that outcome, or all outcomes if the
    filter already selected only that outcome."""
    return replace(wanted, outcomes=() if wanted.outcomes == (outcome,) else (outcome,))


def number(value: float | None) -> str:
    """Formats a number as the value of a form field. None becomes the empty string."""
    return "" if value is None else repr(value).removesuffix(".0")


_KEPT_IN_URL = {None: "", True: "yes", False: "no"}


def _url(path: str, fields: Mapping[str, object]) -> str:
    return f"{path}?{urlencode(fields, doseq=True)}" if fields else path


def _fields(wanted: Filter) -> dict[str, object]:
    """Returns the query parameters for the fields of a filter that differ from their defaults."""
    fields = {
        "source": wanted.source,
        "cycle": number(wanted.cycle),
        "outcome": [outcome for outcome in wanted.outcomes if outcome],
        "problem": wanted.problem,
        "min_reward": number(wanted.min_reward),
        "max_reward": number(wanted.max_reward),
        "kept": _KEPT_IN_URL[wanted.kept],
        "sort": "" if wanted.sort == "commits" else wanted.sort,
        "text": wanted.text,
        "error": wanted.error,
    }
    return {name: value for name, value in fields.items() if value}


def _parse_number(query: Query, name: str) -> float | None:
    """Returns a parameter as a finite number, or None if it is empty. Raises InputError for any
    other value."""
    text = (query.get(name) or "").strip()
    try:
        value = float(text or 0)
    except ValueError:
        value = math.nan
    if not math.isfinite(value):
        raise InputError(f"URL parameter '{name}': expected a number, found '{text}'")
    return value if text else None
