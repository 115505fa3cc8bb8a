"""Writes `report.html`, a self-contained page that shows everything in a run's folder.

The page can be written at any moment of a run. docs/monitoring.md describes its sections. Read
`write_page` in this file first: it reads the folder into a `Run` (`run.py`), finds the warnings and
renders the template `page.html.j2`.

`gather.py` reads the folder, with the help of `files.py`, `columns.py`, `activity.py`, `samples.py`
and `status.py`. The plots come from `measures.py`, `outcomes.py`, `steps.py`, `learning.py` and
`timeline.py`, the other tables from `facts.py`, and the warnings from `warnings.py`. `svg.py` draws
plots, and `words.py` formats numbers.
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
# The functions that draw the plots. The template finds each plot by its function's name.
_PLOTS = (
    measures.measured,
    measures.held_out,
    outcomes.outcomes,
    outcomes.benchmark_outcomes,
    outcomes.rewards,
    outcomes.selection,
    outcomes.episodes,
    steps.steps,
    learning.loss,
    learning.lengths,
    learning.health,
    timeline.activity,
    timeline.throughput,
    timeline.over_time,
)
# Recognizes a report that haloforge wrote, and that may therefore be overwritten.
_is_report = written_as("<!doctype html>\n.*: run report</title>\n.*</html>\n*")


class Written(NamedTuple):
    """The path of a written report, and the warnings that the report shows."""

    path: Path
    warnings: list[Caution]


def write_report(run: Path) -> Path:
    """Writes `report.html` into the run folder `run`, and returns the report's path.

    The run does not have to be finished. Files that cannot be read are listed on the page. Raises
    OSError if the page cannot be written, and InputError if an existing `report.html` is not a
    haloforge report.
    """
    return write_page(run).path


def write_page(run: Path, fresh: bool = False) -> Written:
    """Writes the report like `write_report`, and also returns its warnings.

    With `fresh`, an existing `report.html` that is not a haloforge report is archived instead of
    causing an error.
    """
    path = run / REPORT
    # Refuse to overwrite an unrelated file before spending time on reading the run.
    Outputs([path], _is_report, fresh)  # The constructor raises InputError for such a file.
    data = gather(run)
    warnings = find_warnings(data)
    text = render(data, warnings)
    # If the run's folder has disappeared, writing the report must not create it again.
    if data.kind != "nothing" and not is_run(run):
        raise InputError(
            f"{run}: the folder was moved or unmounted while it was being read, so no report was "
            "written; restore the folder, and run `halo-forge report`"
        )
    # Check the path again, because the running job may have written a report in the meantime.
    # `temporary_paths` yields a temporary file, which replaces the report when the block ends.
    with Outputs([path], _is_report, fresh).temporary_paths() as [temporary]:
        temporary.write_text(text, "utf-8")
    return Written(path, warnings)


def is_run(folder: Path) -> bool:
    """Returns whether `folder` contains any part of a run."""
    return kind_of(folder) != "nothing"


def template(name: str) -> jinja2.Template:
    environment = jinja2.Environment(
        autoescape=True,
        trim_blocks=True,
        lstrip_blocks=True,
        loader=jinja2.PackageLoader("haloforge.report", "page"),
        undefined=jinja2.StrictUndefined,
    )
    return environment.get_template(name)


def render(run: Run, warnings: list[Caution]) -> str:
    """Returns the report as HTML."""
    return template("page.html.j2").render(
        run=run,
        warnings=warnings,
        plots={draw.__name__: draw(run) for draw in _PLOTS},
        facts=facts.what_was_run(run),
        settings=facts.settings_tables(run),
        compared=facts.before_and_after(run),
        extra_benchmarks=facts.extra_benchmarks(run),
        against_control=facts.against_control(run),
        answers=facts.completion_statistics(run),
        times=facts.times(run),
        failures=facts.failures(run),
        at_fault=facts.problems_at_fault(run),
        plural=plural,
        refresh=REFRESH_SECONDS if run.status.state == "running" else None,
    )
