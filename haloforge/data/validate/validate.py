"""`data validate`: finds the faulty rows in a data set of problems or SFT conversations.

Each row is checked by itself, for its format, its length and overlap with benchmarks
(contamination). Then the reference solutions are run against their tests, duplicates are found, and
wrong programs are tried in order to find weak tests.
"""

import tempfile
from collections.abc import Sequence
from dataclasses import asdict
from pathlib import Path

from haloforge.data.sidecar import lineage
from haloforge.data.validate.benchmarks import Benchmarks, load_benchmarks
from haloforge.data.validate.contamination import index_of
from haloforge.data.validate.fix import origin_of, outputs_of, write_good_and_bad_rows
from haloforge.data.validate.local import AnySession
from haloforge.data.validate.references import judge_references
from haloforge.data.validate.report import Findings, findings
from haloforge.data.validate.results import Results, Rules
from haloforge.data.validate.stage import BATCH, MAX_FILES, Checks
from haloforge.data.validate.weak_tests import find_weak
from haloforge.errors import InputError
from haloforge.files.streams import list_files, tables_of, with_progress
from haloforge.model.bases import CPU_DEFAULT_MODEL
from haloforge.model.policy import resolve_policy
from haloforge.store.outputs import Outputs

# Each Ray task that checks rows reserves slightly less than a core, which leaves room for the tasks
# that read files.
_STAGE_CPUS = 0.95


def files_of(locations: Sequence[str]) -> list[str]:
    """Returns the distinct files at `locations`. Raises InputError if a location has no files."""
    files = list(dict.fromkeys(file for place in locations for file in list_files(place)))
    if len(files) > MAX_FILES:
        raise InputError(
            f"too many files ({len(files):,}); the limit is {MAX_FILES:,}, so merge them or "
            "validate fewer at a time"
        )
    return files


def validate(
    session: AnySession,
    files: Sequence[str],
    rules: Rules,
    model: str | None = None,
    against: Sequence[str] = (),
    output: Path | Outputs | None = None,
) -> Findings:
    """Checks the rows of `files` and returns the report. If `output` is given, the good and the bad
    rows are written to separate files (see fix.py).

    `rules` holds the thresholds and says which checks to run.

    Tokens are counted for `model`, by default `smollm2-135m`. Rows are compared with all available
    benchmarks and with the files in `against`. Raises InputError if the files cannot be read or
    have no rows, or if `model` cannot be found.
    """
    if isinstance(output, Path):
        outputs, _ = outputs_of(files, against, fix=output, report=None)
    else:
        outputs = output
    # These fields record the origin, revision and licence of the input files for the outputs.
    origin_fields = lineage(origin_of(files), files) if outputs is not None else {}
    base = resolve_policy(model or CPU_DEFAULT_MODEL).base
    benchmarks = Benchmarks({}, {})
    index = None
    if rules.contamination:
        benchmarks = load_benchmarks(session.settings, against)
        index = index_of(benchmarks.tasks)
    tokenizer = session.tokenizer(base)
    checks = Checks(tuple(files), tokenizer, rules.purpose, rules.max_tokens, index, rules.overlap)
    with tempfile.TemporaryDirectory() as folder:
        results = Results(checks.files, Path(folder))
        checked = tables_of(files, checks, batch_size=BATCH, num_cpus=_STAGE_CPUS)
        # `results.read` is a generator that stores each table, so it only has to be consumed.
        for _ in with_progress(results.read(checked), files, "validate", session.report):
            pass
        if not len(results):
            raise InputError(
                f"{', '.join(files)}: there are no rows to validate; give a file that has some"
            )
        # References are judged before duplicates are found, so that the duplicate with a good
        # reference is the one that is kept.
        num_judged = judge_references(session, files, results) if rules.references else None
        # This finds exact duplicates, and rows whose similarity is at least `rules.similar`.
        results.compare(rules.similar)
        # Tests are weak if a wrong program passes them. With `rules.strength`, slightly changed
        # copies of the references are tried too.
        weakness = find_weak(session, files, results, rules.references, rules.strength)
        report = findings(results, files, rules, base.name, benchmarks, index, num_judged)
        report["weak"] = asdict(weakness)
        if outputs is not None:
            # Each output's sidecar, a JSON file about its origin, records the rules. `listed` and
            # `strength` are omitted, because they change only the report.
            filters = {k: v for k, v in asdict(rules).items() if k not in ("listed", "strength")}
            filters |= {"model": base.name, "against": list(against)}
            write_good_and_bad_rows(
                outputs, files, tables_of(files), results, origin_fields, filters
            )
    return report
