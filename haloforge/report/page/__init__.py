"""`report.html`: all that a run's folder tells, as one file that needs nothing else.

It can be written at any moment of a run. docs/monitoring.md describes its sections.
"""

from pathlib import Path
from typing import NamedTuple

import jinja2

from haloforge.console.names import plural
from haloforge.errors import InputError
from haloforge.report.page import facts, learning, measures, outcomes, steps, timeline
from haloforge.report.page.gather import gather, kind_of
from haloforge.report.page.run import Run
from haloforge.report.page.warnings import Caution, find_warnings
from haloforge.store.layout import REPORT
from haloforge.store.outputs import Outputs, written_as

REFRESH_SECONDS = 30
_PLOTS = (
    *(measures.measured, measures.held_out),
    *(outcomes.outcomes, outcomes.benchmark_outcomes, outcomes.rewards, outcomes.selection),
    outcomes.episodes,
    *(steps.steps, learning.loss, learning.lengths, learning.health),
    *(timeline.activity, timeline.throughput, timeline.over_time),
)
_is_page = written_as("<!doctype html>\n.*: run report</title>\n.*</html>\n*")


class Written(NamedTuple):
    """The path of a page, and its warnings."""

    path: Path
    warnings: list[Caution]


def write_report(run: Path) -> Path:
    """Writes the page of the run in the folder `run`, finished or not, to `report.html` there and
    returns its path. Files that cannot be read are listed on the page.

    Raises OSError if the page cannot be written, InputError if `report.html` is another file."""
    return write_page(run).path


def write_page(run: Path, fresh: bool = False) -> Written:
    """As `write_report`, with the warnings; `fresh` archives another file of that name."""
    path = run / REPORT
    Outputs([path], _is_page, fresh)  # refuses before anything is read
    data = gather(run)
    warnings = find_warnings(data)
    text = render(data, warnings)
    if data.kind != "nothing" and not is_run(run):  # then no folder is made in its place
        raise InputError(f"{run}: was moved, or its disk unmounted, while it was read")
    with Outputs([path], _is_page, fresh).making() as [made]:  # the run may have written it too
        made.write_text(text, "utf-8")
    return Written(path, warnings)


def is_run(folder: Path) -> bool:
    """Whether `folder` holds anything of a run."""
    return kind_of(folder) != "nothing"


def render(run: Run, warnings: list[Caution]) -> str:
    """The page as HTML."""
    environment = jinja2.Environment(
        autoescape=True,
        trim_blocks=True,
        lstrip_blocks=True,
        loader=jinja2.PackageLoader("haloforge.report", "page"),
        undefined=jinja2.StrictUndefined,
    )
    return environment.get_template("page.html.j2").render(
        run=run,
        warnings=warnings,
        plots={draw.__name__: draw(run) for draw in _PLOTS},
        facts=facts.what_was_run(run),
        settings=facts.settings_tables(run),
        compared=facts.before_and_after(run),
        against_control=facts.against_control(run),
        answers=facts.answers_came_to(run),
        times=facts.times(run),
        failures=facts.failures(run),
        at_fault=facts.problems_at_fault(run),
        plural=plural,
        refresh=REFRESH_SECONDS if run.status.state == "running" else None,
    )
