"""Renders the sample browser's pages as HTML without scripts.

The templates escape every value that comes from a run's files.
"""

import math
from collections import Counter
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import jinja2
from markupsafe import Markup

from haloforge.console.sanitize import clipped, first_line, most_informative_line, visible
from haloforge.errors import HaloforgeError, InfraError, InputError
from haloforge.schema import Outcome
from haloforge.store.layout import REPORT
from haloforge.verify.extraction.extract import extract, last_block
from haloforge.verify.kinds import judge_named
from haloforge.view import urls
from haloforge.view.changes import CHANGES, changes, compared
from haloforge.view.code import Shown, as_html_lines, excerpt, problem_and_code
from haloforge.view.columns import Array
from haloforge.view.episodes import episode_turns
from haloforge.view.explain import failed_test, why_not_trained
from haloforge.view.filters import Filter, cached_finder, cycles_of, kinds_of
from haloforge.view.index import Index, SampleKey, Table
from haloforge.view.lineage import lineage
from haloforge.view.prompts import Problems, StoredProblem
from haloforge.view.rows import (
    FullSample,
    answers_of,
    diagnostics_of,
    read_full_samples,
    row_of_id,
    scores_of,
    with_current_table,
)
from haloforge.view.side_by_side import Column, columns_of
from haloforge.view.sources import find_sources
from haloforge.view.urls import Query

PAGE_ROWS = 50
_MAX_ID_CHARS = 120
_MAX_LINE_CHARS = 200
_MAX_SIDE_BY_SIDE_CHARS = 4_000
_MAX_TEXT_CHARS = 20_000
# Maps the URL parameter `what` to the column that it downloads.
_DOWNLOADABLE = {"answer": "completion", "diagnostics": "diagnostics"}


class NotFoundError(HaloforgeError):
    """The requested page or sample does not exist."""


class Pages:
    """The pages of the run in the folder `run`. Each page reads its data when it is requested."""

    def __init__(self, run: Path) -> None:
        self._run = run
        self._index = Index(run)
        self._find = cached_finder()
        self._problems = Problems(run)
        self._templates = jinja2.Environment(
            loader=jinja2.PackageLoader("haloforge.view", "page"),
            autoescape=True,
            undefined=jinja2.StrictUndefined,
            finalize=_visible,
        )
        self._templates.globals.update(
            urls=urls, Filter=Filter, page_rows=PAGE_ROWS, as_text=as_html_lines
        )

    def check(self) -> None:
        """Raises InputError if the folder is not a run's folder."""
        find_sources(self._run)

    def ready(self) -> None:
        """Loads the index of all samples in advance, so that the first page does not wait for
        it."""
        self._index.table()

    def list_page(self, query: Query) -> str:
        """Renders one page of the list of samples. Raises InputError for an invalid query."""
        wanted = urls.filter_of(query)
        page = urls.page_of(query)
        return with_current_table(self._index, lambda table: self._render_list(table, wanted, page))

    def sample_page(self, query: Query) -> str:
        """Renders the page of one sample. Raises NotFoundError if the sample does not exist."""
        wanted = urls.filter_of(query)
        key = urls.sample_key_of(query)
        return with_current_table(
            self._index, lambda table: self._render_sample(table, wanted, key)
        )

    def problems_page(self, query: Query) -> str:
        """Renders the page that compares two sets of samples problem by problem. Raises InputError
        for an invalid query."""
        table = self._index.table()
        change = query.get("change") or ""
        if change and change not in CHANGES:
            raise InputError(
                f"URL parameter change: expected one of {', '.join(CHANGES)}, found '{change}'"
            )
        before, after = compared(table, query.get("before"), query.get("after"))
        # Each problem gets a kind of change, such as `gained` if only the later samples solve it.
        all_changes = changes(table, before, after)
        chosen = [each for each in all_changes if not change or each.kind == change]
        pages = max(1, math.ceil(len(chosen) / PAGE_ROWS))
        page = min(urls.page_of(query), pages)
        rows = [
            (
                each,
                first_line(self._problems.find(after, each.problem).prompt or "", _MAX_LINE_CHARS),
            )
            for each in chosen[(page - 1) * PAGE_ROWS : page * PAGE_ROWS]
        ]
        return self._page(
            "problems",
            table.faults,
            sources=table.sources,
            before=before,
            after=after,
            kinds=CHANGES,
            counts=Counter(each.kind for each in all_changes),
            change=change,
            rows=rows,
            page=page,
            pages=pages,
        )

    def report(self) -> bytes:
        """Returns the run's `report.html`. Raises NotFoundError if the run has no report."""
        if not (self._run / REPORT).is_file():
            raise NotFoundError("this run has no report; `halo-forge report` writes one")
        return (self._run / REPORT).read_bytes()

    def raw(self, query: Query) -> bytes:
        """Returns the stored bytes of a sample's completion or diagnostics. Raises NotFoundError if
        the sample or the requested text does not exist."""
        key = urls.sample_key_of(query)
        what = query.get("what") or ""
        if what not in _DOWNLOADABLE:
            raise NotFoundError(f"URL parameter 'what': expected {' or '.join(_DOWNLOADABLE)}")

        def read(table: Table) -> bytes:
            full = self._read_sample(table, key)
            # Report an unreadable text as an error, because an empty download would mislead.
            if _DOWNLOADABLE[what] in full.faults:
                raise InfraError(full.faults[_DOWNLOADABLE[what]])
            return full.raw[_DOWNLOADABLE[what]]

        return with_current_table(self._index, read)

    def address_of(self, sample_id: str) -> str:
        """Returns the URL of the sample with this id. Raises NotFoundError if there is none."""

        def find(table: Table) -> str:
            row = row_of_id(table, sample_id)
            if row is None:
                raise NotFoundError(
                    f"no sample has the id '{clipped(sample_id, _MAX_ID_CHARS)[0]}'"
                )
            return urls.sample_url(table.key(row))

        return with_current_table(self._index, find)

    def message_page(self, title: str, message: str, home: bool = True) -> str:
        """Renders a page that shows a message. If `home` is false, the page neither links to the
        home page nor reveals the run's name."""
        run = self._run.resolve().name if home else "samples"
        return self._page("message", [], run=run, title=title, message=message, home=home)

    def _page(self, name: str, faults: Sequence[str], **values: Any) -> str:
        values = {"run": self._run.resolve().name, "home": True, **values}
        return self._templates.get_template(f"{name}.html.j2").render(faults=faults, **values)

    def _render_list(self, table: Table, wanted: Filter, page: int) -> str:
        matches = self._find(table, wanted)
        pages = max(1, math.ceil(len(matches.rows) / PAGE_ROWS))
        first = (min(page, pages) - 1) * PAGE_ROWS
        rows = matches.rows[first : first + PAGE_ROWS].tolist()
        return self._page(
            "list",
            table.faults,
            table=table,
            wanted=wanted,
            cycles=cycles_of(table),
            kinds=kinds_of(table),
            outcomes=[*Outcome],
            matches=matches,
            first=first + 1,
            rows=dict(zip(rows, _summaries(table, rows), strict=True)),
            scores=dict(zip(rows, scores_of(table, rows), strict=True)),
            page=min(page, pages),
            pages=pages,
        )

    def _read_sample(self, table: Table, key: SampleKey | None) -> FullSample:
        row = table.find(*key) if key else None
        if row is None:
            raise NotFoundError("no such sample in this run")
        return read_full_samples(table, [row])[0]

    def _render_sample(self, table: Table, wanted: Filter, key: SampleKey | None) -> str:
        """Renders the sample `key`, with links to its neighbours in the list that `wanted`
        selects."""
        full = self._read_sample(table, key)
        key = table.key(full.row)
        problem, code = problem_and_code(
            self._problems, full.source, full.sample, full.verdict.get("patch")
        )
        # A sample with several turns of tool use has its own prompt, and a text for each turn.
        turns = episode_turns(full.sample)
        prompt = turns.pop("Prompt", None) or self._problems.prompt(full.source, full.sample)
        # The page compares the problem's samples across sources, with one column for each source.
        columns, left_out = columns_of(table, key.problem, full.source)
        rows = self._find(table, wanted).rows
        position, previous_key, next_key = _place_in_list(table, rows, full.row)
        return self._page(
            "sample",
            [*table.faults, *full.faults.values()],
            table=table,
            wanted=wanted,
            position=position,
            total=len(rows),
            previous=previous_key,
            next=next_key,
            key=key,
            whole=full,
            code=as_html_lines(code.code, code.language) if code else None,
            diagnostics=as_html_lines(full.verdict["diagnostics"].rstrip("\n")),
            answer=as_html_lines(full.sample["completion"]),
            prompt=as_html_lines(prompt) if prompt is not None else None,
            turns={
                title: as_html_lines(text, most=_MAX_TEXT_CHARS) for title, text in turns.items()
            },
            test=failed_test(self._problems, full),
            why_not_trained=why_not_trained(full),
            why_no_prompt=problem.why_not,
            # The lineage says which policy wrote the sample, and which adapters were trained on it.
            steps=lineage(self._run, table, full),
            facts=_facts(full, problem),
            columns=[(column, self._best_code(table, column)) for column in columns],
            left_out_columns=left_out,
        )

    def _best_code(self, table: Table, column: Column) -> Shown | None:
        """Returns the highlighted code of the best sample that one source has for a problem."""
        [answer] = answers_of(table, [column.best])
        problem_id = table.key(column.best).problem
        sample = {"problem_id": problem_id, "completion": answer}
        patch = None
        # If the problem has a project or database, its code may need the verdict's stored patch.
        if judge_named(self._problems.find(column.source, problem_id).judge).has_files:
            [full] = read_full_samples(table, [column.best])
            sample = full.sample
            patch = full.verdict.get("patch")
        _, code = problem_and_code(self._problems, column.source, sample, patch)
        return as_html_lines(code.code, code.language, _MAX_SIDE_BY_SIDE_CHARS) if code else None


def _place_in_list(
    table: Table, rows: Array, row: int
) -> tuple[int, SampleKey | None, SampleKey | None]:
    """Returns the position of `row` in `rows`, counted from 1, and the previous and the next
    sample. A row that is not in the list gets position 0, which is just before the first sample."""
    indices = (rows == row).nonzero()[0].tolist()
    if not indices:
        return 0, None, table.key(rows[0]) if len(rows) else None
    index = indices[0]
    previous_key = table.key(rows[index - 1]) if index > 0 else None
    next_key = table.key(rows[index + 1]) if index + 1 < len(rows) else None
    return index + 1, previous_key, next_key


def _visible(value: Any) -> Any:
    """Makes control characters visible in each string that a template prints, except in markup."""
    return value if isinstance(value, Markup) or not isinstance(value, str) else visible(value)


def _summaries(table: Table, rows: list[int]) -> list[tuple[str, bool]]:
    """Returns a one-line summary of each sample, and whether that summary is code.

    The summary is the main line of the sample's diagnostics, or a code excerpt if there are none.
    """
    messages = [
        most_informative_line(text, _MAX_LINE_CHARS) for text in diagnostics_of(table, rows)
    ]
    without_message = [row for row, message in zip(rows, messages, strict=True) if not message]
    answers = answers_of(table, without_message)
    previews = dict(zip(without_message, map(_code_preview, answers), strict=True))
    return [
        (message, False) if message else (previews[row], True)
        for row, message in zip(rows, messages, strict=True)
    ]


def _code_preview(answer: str) -> str:
    """Returns the first lines of a completion's code, without boilerplate, joined into one line. If
    the completion has no code, its first line is returned instead."""
    text = clipped(answer, _MAX_TEXT_CHARS)[0]
    code = extract(text, None) or last_block(text)
    lines = excerpt(code.code, "") if code else []
    return first_line(" ⏎ ".join(line.strip() for line in lines) or text, _MAX_LINE_CHARS)


def _facts(full: FullSample, problem: StoredProblem) -> dict[str, str]:
    """Returns the minor details of a sample and its problem, by label, without empty values."""
    sample = full.sample
    verdict = full.verdict
    logprob = sample["logprob_sum"]
    facts = {
        "sample id": sample["sample_id"],
        "finish reason": sample["finish_reason"],
        "log-probability": None if logprob is None else f"{logprob:.2f} nats",
        "policy": sample["policy"],
        "sampling": sample["sampling"],
        **{name: "yes" if verdict[name] else "no" for name in ("compiled", "ran", "warnings")},
        "compile time": f"{verdict['compile_ms']:,.0f} ms",
        "run time": f"{verdict['run_ms']:,.0f} ms",
        # The raw outcome is that of the whole completion, judged without extracting its code.
        "outcome without code extraction": verdict["raw_outcome"],
        "toolchain": verdict["toolchain"],
        "sandbox": verdict["sandbox_tier"],
        **{name: getattr(problem, name) for name in ("language", "difficulty", "judge", "source")},
    }
    return {name: value for name, value in facts.items() if value}
