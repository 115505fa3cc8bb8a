"""Ports Python function problems to other languages.

A problem's reference solution is run on its tests, and the calls and their results are recorded.
These become tests for any language. Progress is saved, so an interrupted run resumes.
"""

import json
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import closing, suppress
from dataclasses import dataclass, field
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from haloforge import __version__
from haloforge.config import Settings
from haloforge.console.progress import Report
from haloforge.data.catalogue import entries
from haloforge.data.plan import plan
from haloforge.data.port.ported_tests import PortedTests, port_tests
from haloforge.data.port.problems import PromptKind, ported_problem
from haloforge.data.port.recording import NotPortableError
from haloforge.data.prepare import prepare
from haloforge.data.sidecar import Sidecar, lineage, outputs_with_sidecars, write_sidecar
from haloforge.data.sources import Source, find_source
from haloforge.errors import InputError
from haloforge.files.jsonl import write_jsonl
from haloforge.files.specs import YAML_FILE_ENDINGS
from haloforge.languages.calls import harness_for
from haloforge.runtime.reading import reading_report
from haloforge.schema import Problem, digest
from haloforge.tasks.benchmark_problems import read_source
from haloforge.tasks.problems import BUILT_IN_SETS
from haloforge.tasks.suites import suite_of
from haloforge.verify.settings import FLEET
from haloforge.verify.toolchains import language_of
from haloforge.verify.verifier import Verifier
from haloforge.verify.workers.local import LocalPool

# The key that marks a file as ported in its sidecar, the JSON file that records the file's origin.
_RULE = "ported"
_REVISION = 3  # Raise this if the findings change, so that a stopped command reuses no old ones.
Finding = PortedTests | str
"""The ported tests of a problem, or the reason why it cannot be ported to any language."""


@dataclass
class Ported:
    """The result of `data port`."""

    output: Path
    problems: int
    """The number of problems that were read."""
    is_test_data: bool
    """Whether the problems come from a benchmark or from held-out rows, and so must not be trained
    on."""
    ports: Counter[str] = field(default_factory=Counter)
    """The number of problems that were written in each language."""
    left_out: dict[str, list[str]] = field(default_factory=dict)
    """The ids of the problems that could not be ported, for each reason."""
    dropped_calls: int = 0
    """The number of calls in the original tests that are missing from the ported tests."""


def port(
    source: str,
    output: Path,
    languages: Sequence[str],
    prompt: PromptKind,
    settings: Settings,
    fresh: bool = False,
    copy: str | None = None,
    fields: Mapping[str, str] | None = None,
    allow_test_data: bool = False,
) -> Ported:
    """Ports the problems of `source`, a file or a public benchmark, to each of the `languages`, and
    writes them to `output`. `prompt` says whether the new prompts show the Python code ("source")
    or describe the task ("statement"). The last three are as for `find_source`. Raises
    InputError if no problem can be ported."""
    languages = [*dict.fromkeys(map(_checked_language, languages))]
    if output.resolve() == Path(source).resolve():
        raise InputError(
            f"{output}: this file is the input and would be replaced; use another --output"
        )
    outputs = outputs_with_sidecars([output], source, _RULE, fresh)
    reading = settings.model_copy(update={"language": None})
    origin: dict[str, Any]
    if copy or fields or _is_data_set(source):
        found = find_source(source, copy, fields, allow_test_data)
        problems = _prepared(found, reading)
        origin = {"origin": source, "revision": found.revision, "licence": found.licence}
        origin["parents"] = [*found.parents]
    else:
        problems, origin = read_source(source, reading), _origin(source)
    # Ports of a benchmark or of held-out rows are marked, so that nobody trains on them by mistake.
    has_test_parent = any(map(_has_test_data, origin["parents"]))
    is_test_data = allow_test_data or bool(suite_of(source)) or has_test_parent

    progress_file = output.with_name(f".{output.name}.progress")
    if fresh:
        progress_file.unlink(missing_ok=True)
    # New inputs are fair only if the prompt shows the Python code, which defines their results.
    add_inputs = prompt == "source"
    findings = _findings(problems, add_inputs, settings, progress_file)
    result = Ported(output, len(problems), is_test_data)
    with outputs.temporary_paths() as [path]:
        num_rows = write_jsonl(
            path, _rows(zip(problems, findings, strict=True), languages, prompt, result)
        )
        left_out = {reason: len(ids) for reason, ids in result.left_out.items()}
        if not num_rows:
            progress_file.unlink()  # The cause may be fixed before the command is repeated.
            reasons = "; ".join(
                f"{count} left out, {'each ' if count > 1 else ''}because {why}"
                for why, count in left_out.items()
            )
            raise InputError(f"{source}: none of its problems can be ported: {reasons}")
        filters = {_RULE: languages, "prompt": prompt} | ({"part": "test"} if is_test_data else {})
        counts = {"read": len(problems), "rows": num_rows, "left_out": left_out}
        write_sidecar(path, **origin, **counts, filters=filters, seed=settings.seed)
    progress_file.unlink()
    return result


def _checked_language(name: str) -> str:
    """Returns a language's standard name. Raises InputError if problems cannot be ported to it."""
    try:
        # A language needs a harness, which generates the code that calls a solution's function. Its
        # standard name is its tag on a Markdown code fence.
        return harness_for(language_of(name) or name).language.fence
    except ValueError as error:
        raise InputError(f"--to: {error}") from None


def _is_data_set(source: str) -> bool:
    """Returns whether `source` is a folder, a YAML entry or a name in the catalogue."""
    path = Path(source)
    if path.exists():
        return path.is_dir() or path.suffix in YAML_FILE_ENDINGS
    return source in entries() and source not in BUILT_IN_SETS


def _prepared(source: Source, settings: Settings) -> list[Problem]:
    """Returns the problems that `data prepare` would train on."""
    with TemporaryDirectory() as folder, reading_report(settings, source.files) as report:
        file = Path(folder, "problems.jsonl")
        prepare(plan(source, file, "problems", keep_all=True), report)
        return read_source(str(file), settings)


def _origin(source: str) -> dict[str, Any]:
    """Returns the sidecar fields that say where the problems came from."""
    suite = suite_of(source)
    if suite is None and (Path(source).is_file() or "://" in source):
        return lineage(source, [source])
    licence = suite.licence if suite else None
    return {"origin": source, "revision": None, "licence": licence, "parents": []}


def _has_test_data(sidecar: Sidecar) -> bool:
    """Returns whether a file or one of its ancestors was held out, or was prepared with test data
    allowed."""
    filters = sidecar.filters
    is_marked = filters.get("part") == "test" or bool(filters.get("allow_test_data"))
    return is_marked or any(map(_has_test_data, sidecar.parents))


def _findings(
    problems: Sequence[Problem], add_inputs: bool, settings: Settings, progress_file: Path
) -> list[Finding]:
    """Returns the ported tests of each problem, or the reason why it has none. Each result is
    appended to `progress_file` as soon as it is known."""
    verify = settings.verify.model_dump_json(exclude={*FLEET})
    conditions = (__version__, _REVISION, add_inputs, settings.seed, verify)
    keys = [digest(*conditions, problem.model_dump_json()) for problem in problems]
    known = _read_progress(progress_file)
    pending = [
        (key, problem) for key, problem in zip(keys, problems, strict=True) if key not in known
    ]
    report = Report()
    if len(pending) < len(problems):
        report.say(f"port: resuming after {len(problems) - len(pending):,} problems")
    verifier = Verifier(settings.verify, problems={})

    def find(job: tuple[str, Problem]) -> Finding:
        _, problem = job
        try:
            return port_tests(problem, verifier, add_inputs, settings.seed)
        except NotPortableError as error:
            return str(error)

    progress_file.parent.mkdir(parents=True, exist_ok=True)
    with (
        closing(LocalPool(verifier)) as pool,
        progress_file.open("a") as progress,
        report.open(),
        report.stage("port", len(pending), "problems") as stage,
    ):
        for (key, _), finding in pool.map(find, pending):
            known[key] = finding
            # The newline comes first, because a killed run may have left half a line.
            progress.write(f"\n{json.dumps([key, finding])}")
            progress.flush()
            stage.advance()
    return [known[key] for key in keys]


def _read_progress(path: Path) -> dict[str, Finding]:
    """Returns the results that an interrupted run saved, by key. Incomplete lines are skipped."""
    known: dict[str, Finding] = {}
    for line in path.read_text().split("\n") if path.is_file() else ():
        with suppress(ValueError, TypeError):
            key, finding = json.loads(line)
            known[key] = finding if isinstance(finding, str) else PortedTests(*finding)
    return known


def _rows(
    findings: Iterable[tuple[Problem, Finding]],
    languages: Sequence[str],
    prompt: PromptKind,
    result: Ported,
) -> Iterator[dict[str, Any]]:
    """Yields each ported problem as a row, and records the counts in `result`."""
    for problem, finding in findings:
        if isinstance(finding, str):
            result.left_out.setdefault(finding, []).append(problem.problem_id)
            continue
        result.dropped_calls += finding.num_dropped
        for language in languages:
            try:
                ported = ported_problem(problem, finding, language, prompt)
            except NotPortableError as error:
                result.left_out.setdefault(str(error), []).append(problem.problem_id)
            else:
                result.ports[language] += 1
                yield ported.model_dump(exclude_defaults=True)
