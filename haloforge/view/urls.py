"""The queries of the browser's addresses, and the addresses that its pages link to."""

import math
from collections.abc import Mapping
from dataclasses import replace
from typing import Protocol
from urllib.parse import urlencode

from haloforge.errors import InputError
from haloforge.view.filters import Filter
from haloforge.view.index import SampleKey


class Query(Protocol):
    """The query of an address, in which a name may repeat."""

    def get(self, name: str, /) -> str | None: ...
    def getall(self, name: str, default: list[str], /) -> list[str]: ...


def filter_of(query: Query) -> Filter:
    """The filter in a query. Raises InputError if a value is invalid."""
    cycle = _number(query, "cycle")
    if cycle is not None and cycle != int(cycle):
        raise InputError("cycle: expected a whole number")
    kept = (query.get("kept") or "").strip()
    if kept not in _KEPT.values():
        raise InputError(f"kept: expected yes or no, found '{kept}'")
    return Filter(
        source=query.get("source") or None,
        cycle=None if cycle is None else int(cycle),
        outcomes=tuple(filter(None, ",".join(query.getall("outcome", [])).split(","))),
        problem=query.get("problem") or "",
        min_reward=_number(query, "min_reward"),
        max_reward=_number(query, "max_reward"),
        kept=None if not kept else kept == "yes",
        sort=query.get("sort") or "commits",
        text=query.get("text") or "",
    )


def page_of(query: Query) -> int:
    """The number of the list's page, from 1 on."""
    return max(1, int(_number(query, "page") or 1))


def named_of(query: Query) -> SampleKey | None:
    """The sample that a query names, if it names one."""
    source, problem, index = query.get("in"), query.get("of"), query.get("n")
    if source is None or problem is None or index is None or not index.isdecimal():
        return None
    return SampleKey(source, problem, int(index[:12]))


def list_url(wanted: Filter, page: int = 1) -> str:
    """The address of a page of the list with this filter."""
    return _url("/", _fields(wanted) | ({"page": page} if page > 1 else {}))


def sample_url(named: SampleKey, wanted: Filter | None = None, path: str = "/sample") -> str:
    """The address of a sample, with the filter of the list that it is in."""
    name = {"in": named.source, "of": named.problem, "n": named.number}
    return _url(path, name | _fields(wanted or Filter()))


def problems_url(before: str, after: str, change: str = "", page: int = 1) -> str:
    """The address of the view by problem, which compares the sources with these keys."""
    fields = {"before": before, "after": after, "change": change, "page": page if page > 1 else ""}
    return _url("/problems", {name: value for name, value in fields.items() if value})


def raw_url(named: SampleKey, what: str) -> str:
    """The address of a text of the sample, as it is stored."""
    return f"{sample_url(named, path='/raw')}&{urlencode({'what': what})}"


def with_outcome(wanted: Filter, outcome: str) -> Filter:
    """The filter with only this outcome, or with all if it has only this one."""
    return replace(wanted, outcomes=() if wanted.outcomes == (outcome,) else (outcome,))


def number(value: float | None) -> str:
    """The value of a form's field."""
    return "" if value is None else repr(value).removesuffix(".0")


_KEPT = {None: "", True: "yes", False: "no"}


def _url(path: str, fields: Mapping[str, object]) -> str:
    return f"{path}?{urlencode(fields, doseq=True)}" if fields else path


def _fields(wanted: Filter) -> dict[str, object]:
    """The fields of a filter that are not at their defaults."""
    fields = {
        "source": wanted.source,
        "cycle": number(wanted.cycle),
        "outcome": [outcome for outcome in wanted.outcomes if outcome],
        "problem": wanted.problem,
        "min_reward": number(wanted.min_reward),
        "max_reward": number(wanted.max_reward),
        "kept": _KEPT[wanted.kept],
        "sort": "" if wanted.sort == "commits" else wanted.sort,
        "text": wanted.text,
    }
    return {name: value for name, value in fields.items() if value}


def _number(query: Query, name: str) -> float | None:
    text = (query.get(name) or "").strip()
    try:
        value = float(text or 0)
    except ValueError:
        value = math.nan
    if not math.isfinite(value):
        raise InputError(f"{name}: expected a number, found '{text}'")
    return value if text else None
