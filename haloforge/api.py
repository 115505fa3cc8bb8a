"""The Python API: functions that judge completions and run the stages of training.

    import haloforge

    verdict = haloforge.verify("print(sum(map(int, input().split())))", tests=[("1 2", "3")])
    verdict.outcome, verdict.reward  # ("passed", 1.0)

    adapter = haloforge.raft(prompts="train.jsonl", output="models/raft", cycles=3)
    haloforge.benchmark(adapter, prompts="test.jsonl").measures["pass@1"].mean

The stage functions `sft`, `raft`, `benchmark`, `pipeline` and `serve` take settings as keyword
arguments. A setting of the stage's section is given by its name, and any other as
`section__key`. `config` names a YAML file of settings, and `halo-forge config` lists them all.
A stage shows its progress, resumes when it is called again, and raises a subclass of
`haloforge.errors.HaloforgeError` if it cannot continue.
"""

import threading
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import fields as fields_of
from functools import lru_cache
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal, TypeAlias, Union

from haloforge.errors import InputError
from haloforge.schema import Limits, Problem, Verdict

if TYPE_CHECKING:
    from haloforge.benchmark.results import Result
    from haloforge.config import Settings
    from haloforge.data.prepare import Prepared
    from haloforge.verify.settings import VerifySettings
    from haloforge.verify.verifier import Verifier

_verifier_lock = threading.Lock()
_DEFAULTS: ContextVar[tuple[str | Path | None, Mapping[str, Any]]] = ContextVar(
    "defaults", default=(None, {})
)
"""The config file and the settings of the enclosing `session` block."""
ProblemOrFields = Problem | Mapping[str, Any]
"""A `Problem`, or a mapping of its fields.

In a mapping, `tests` may be (stdin, stdout) pairs or have a format that public data sets use.
"""
JudgeSettings: TypeAlias = Union["VerifySettings", Mapping[str, Any]]
"""Settings of the section `verify`, such as `{"python": "/opt/answers", "run_wall_s": 10}`."""


def verify(
    answer: str,
    problem: ProblemOrFields | None = None,
    *,
    settings: JudgeSettings | None = None,
    **fields: Any,
) -> Verdict:
    """Judges a program or a completion in this machine's sandbox, and returns its verdict.

    It does not use Ray. `fields` add to or override the fields of `problem`, such as `tests`,
    `test_code`, `entry_point` and `language`. Without tests, the program only has to compile.
    Raises ResourceError if a compiler is missing.
    """
    problem_fields = (
        problem.model_dump(exclude_unset=True) if isinstance(problem, Problem) else problem
    )
    return score([answer], [{**(problem_fields or {}), **fields}], settings=settings)[0]


def score(
    answers: Sequence[str],
    problems: Sequence[ProblemOrFields],
    address: str | None = None,
    settings: JudgeSettings | None = None,
) -> list[Verdict]:
    """Judges each completion in `answers` against its problem, and returns the verdicts in
    order.

    It runs on this machine, or on the Ray cluster at `address` if that is given.
    """
    if len(answers) != len(problems):
        raise InputError(
            f"got {len(answers)} answers for {len(problems)} problems; give one answer for each "
            "problem"
        )
    verify_settings = _verify_settings(settings)
    from haloforge.verify.pinning import pinned

    # Pinning replaces a problem's project or database with a snapshot that cannot change.
    pinned_problems = pinned(
        _with_caller_time_limit(problem_of(problem), verify_settings) for problem in problems
    )
    rows = [
        {
            "sample_id": str(index),
            "problem_id": problem.problem_id,
            "index": index,
            "completion": answer,
            "problem": problem.model_dump_json(exclude_defaults=True),
        }
        for index, (answer, problem) in enumerate(zip(answers, pinned_problems, strict=True))
    ]
    if address is not None:
        return _score_on_cluster(rows, address, verify_settings)
    from haloforge.verify.verifier import require_toolchains
    from haloforge.verify.workers.local import LocalPool

    if verify_settings.custom_source() is None:
        require_toolchains(verify_settings, pinned_problems)
    # Without the lock, threads that start at the same time would each create a verifier.
    with _verifier_lock:
        verifier = _cached_verifier(verify_settings)
    for problem in pinned_problems:
        verifier.check(problem)
    verdicts = {row["index"]: verdict for row, verdict in LocalPool(verifier).judge(rows)}
    return [Verdict(**verdicts[index]) for index in range(len(rows))]


def problem_of(given: ProblemOrFields, entry_point: str | None = None) -> Problem:
    """Builds a `Problem` from a mapping of its fields.

    `entry_point` is used only if the problem's tests call a function. Raises InputError with the
    name of an invalid field.
    """
    from haloforge.files.rows import without_nulls
    from haloforge.tasks.attachments import typed_signature
    from haloforge.tasks.forms.cases import NAME_COLUMNS, SignatureError, judge_fields
    from haloforge.tasks.forms.row_tests import (
        default_function,
        with_function_named,
        with_test_fields,
    )
    from haloforge.tasks.parsing import parse_problem
    from haloforge.verify.kinds import judge_named

    if isinstance(given, Problem):
        return given
    # Rows from a table have nulls for the columns that they lack, and rows from pandas have NumPy
    # arrays and NaN. Clean these up, but keep nulls inside tests, where they are real values.
    fields: dict[str, Any] = {}
    for name, cell in given.items():
        value = cell.tolist() if hasattr(cell, "tolist") else cell
        is_present = value is not None and value == value  # Only NaN differs from itself.
        if is_present:
            fields[name] = value if name in ("tests", "expected_rows") else without_nulls(value)
    tests = fields.pop("tests", None)
    if isinstance(tests, list | tuple) and all(isinstance(each, list | tuple) for each in tests):
        tests = [{"input": stdin, "output": stdout} for stdin, stdout in tests]
    function = entry_point or default_function(fields)
    tests = with_function_named(tests, fields) if tests else tests
    fields = {name: value for name, value in fields.items() if name not in NAME_COLUMNS}
    signature = typed_signature({**fields, "tests": tests, "fn_name": function})
    try:
        # Convert tests in any data set's format to the fields of a `Problem`, such as `test_code`.
        test_fields = judge_fields(tests, str(fields.get("prompt", "")), function, signature)
    except ValueError as error:
        field = "signature" if isinstance(error, SignatureError) else "tests"
        raise InputError(f"field '{field}': {error}") from None
    fields = with_test_fields(fields, test_fields)
    # Tests that are appended to the solution's source call it directly, without an entry point.
    takes_entry_point = not judge_named(fields.get("judge")).appends_tests
    if entry_point and "test_code" in fields and takes_entry_point:
        fields.setdefault("entry_point", entry_point)
    # A `Problem` must have some form of prompt, although judging needs none.
    default_prompt = {} if fields.keys() & {"messages", "prefix"} else {"prompt": ""}
    return parse_problem({**default_prompt, **fields}, "problem")


def _verify_settings(given: JudgeSettings | None) -> "VerifySettings":
    from pydantic import ValidationError

    from haloforge.files.jsonl import first_fault
    from haloforge.verify.settings import VerifySettings

    if isinstance(given, VerifySettings):
        return given
    plain = {n: str(v) if isinstance(v, Path) else v for n, v in (given or {}).items()}
    try:
        return VerifySettings(**plain)
    except ValidationError as error:
        raise InputError(f"settings of the verifier: {first_fault(error)}") from None


def _with_caller_time_limit(problem: Problem, settings: "VerifySettings") -> Problem:
    """Lets a time limit that the caller has set apply to `problem`.

    Tests that were converted from a data set's function calls come with a default time limit. It is
    removed if `settings` set `run_wall_s` explicitly.
    """
    from haloforge.tasks.forms.python_calls import LIMITS
    from haloforge.tasks.visible_tests import stored_calls

    is_default = problem.limits == Limits(**LIMITS) and stored_calls(problem.test_code or "")
    if is_default and "run_wall_s" in settings.model_fields_set:
        return problem.model_copy(update={"limits": Limits()})
    return problem


@lru_cache(maxsize=4)
def _cached_verifier(settings: "VerifySettings") -> "Verifier":
    from haloforge.verify.verifier import Verifier

    return Verifier(settings, {})


def _score_on_cluster(
    rows: list[dict[str, Any]], address: str, settings: "VerifySettings"
) -> list[Verdict]:
    from haloforge.runtime.shared_session import open_session
    from haloforge.stages.rescore import judge_all

    explicit_settings = settings.model_dump(exclude_unset=True)
    options = {f"verify__{name}": value for name, value in explicit_settings.items()}
    with open_session(_load_settings("ray", None, {"address": address, **options})) as opened:
        verdicts = judge_all(opened, "score", {}, rows)
    return [verdicts[row["sample_id"]] for row in rows]


def prepare(
    dataset: str, output: str | Path, copy: str | None = None, **choices: Any
) -> "Prepared":
    """Converts a data set from the catalogue, or your own files, and writes it to `output`.

    It writes conversations with `purpose="sft"`, and problems with `purpose="problems"`. Held-out
    problems go to `test.jsonl` beside `output`. `copy` is the location of an existing copy of the
    data set, which is read instead of a download. Other `choices` are `language`, `test_fraction`
    and `seed`.
    """
    from haloforge.data.plan import plan
    from haloforge.data.prepare import prepare
    from haloforge.data.sources import find_source
    from haloforge.runtime.reading import reading_report

    source = find_source(dataset, copy, fields={}, allow_test_data=False)
    planned = plan(source, Path(output), **choices)
    outputs = planned.outputs()
    files = (*source.files, *source.test_files)
    with reading_report(_load_settings("ray", None, {}), files) as report:
        return prepare(planned, report, outputs)


def validate(
    *files: str | Path,
    fix: str | Path | None = None,
    against: Sequence[str | Path] = (),
    config: str | Path | None = None,
    fresh: bool = False,
    **options: Any,
) -> Mapping[str, Any]:
    """Checks conversations or problems, and returns what `data validate --json` prints. Its entry
    `wrong` counts the invalid rows.

    `fix` is a file for the valid rows. `options` are settings, or choose the checks as the
    command's flags do, such as `references=False`, `strength=True` or `max_tokens=4096`.
    """
    from haloforge.data.validate.fix import outputs_of
    from haloforge.data.validate.results import Rules
    from haloforge.data.validate.validate import files_of
    from haloforge.stages.validation import run_validate

    rules = {rule.name: options.pop(rule.name) for rule in fields_of(Rules) if rule.name in options}
    inputs = files_of([*map(str, files)])
    benchmarks = [*map(str, against)]
    outputs, _ = outputs_of(inputs, benchmarks, Path(fix) if fix else None, None, fresh)
    settings = _load_settings("ray", config, options)
    return run_validate(settings, inputs, Rules(**rules), benchmarks, outputs)


def split(
    file: str | Path,
    output: str | Path,
    parts: Mapping[str, float] | None = None,
    fresh: bool = False,
    **settings: Any,
) -> dict[str, Path]:
    """Splits a data set into the folder `output`, and returns the file of each part. The default
    `parts` are `{"train": 0.8, "validation": 0.1, "test": 0.1}`."""
    from haloforge.data.split import into_parts, parse_parts, split
    from haloforge.runtime.reading import reading_report

    parts = parts or {"train": 0.8, "validation": 0.1, "test": 0.1}
    shares = parse_parts(",".join(f"{name}={share}" for name, share in parts.items()))
    run_settings = _load_settings("ray", None, settings)
    outputs = into_parts(str(file), Path(output), shares, fresh)
    with reading_report(run_settings, outputs.files) as report:
        done = split(str(file), Path(output), shares, run_settings.seed, report, outputs)
    return {part.name: part.path for part in done}


@contextmanager
def session(config: str | Path | None = None, **settings: Any) -> Iterator[None]:
    """Lets the calls in a `with` block share one Ray and its engines.

    `config` and `settings`, such as `model` or `rollout__max_tokens`, are defaults for these calls.
    The engines restart only if a call needs another base model or other engine settings.
    """
    from haloforge.runtime.shared_session import sharing

    outer_config, outer_settings = _DEFAULTS.get()
    token = _DEFAULTS.set((config or outer_config, {**outer_settings, **_dotted("ray", settings)}))
    try:
        _load_settings("ray", None, {})  # A mistake is reported at the block's start.
        with sharing():
            yield
    finally:
        _DEFAULTS.reset(token)


@contextmanager
def _releasing_folders() -> Iterator[None]:
    """Releases a run's locks and storage leases at its end, since the caller's process lives on."""
    from haloforge.store.lock import releasing_new_locks
    from haloforge.store.remote import releasing_new_leases

    with releasing_new_locks(), releasing_new_leases():
        yield


def sft(config: str | Path | None = None, fresh: bool = False, **settings: Any) -> str:
    """Runs supervised fine-tuning on conversations, and returns the path of the adapter.

    Common settings are `data`, `output` and `model`.
    """
    from haloforge.runtime.shared_session import open_session
    from haloforge.stages.commands import run_sft
    from haloforge.stages.preflight import check_sft
    from haloforge.store.remote import displayed_location

    run_settings = _load_settings("sft", config, settings)
    check_sft(run_settings)
    with _releasing_folders(), open_session(run_settings) as opened:
        return displayed_location(run_sft(opened, fresh).name)


def raft(config: str | Path | None = None, fresh: bool = False, **settings: Any) -> str:
    """Trains a model on its correct completions, and returns the last cycle's adapter path.

    Common settings are `prompts`, `output` and `cycles`.
    """
    from haloforge.runtime.shared_session import open_session
    from haloforge.stages.commands import run_raft
    from haloforge.stages.preflight import check_raft
    from haloforge.store.remote import displayed_location

    run_settings = _load_settings("raft", config, settings)
    check_raft(run_settings)
    with _releasing_folders(), open_session(run_settings) as opened:
        return displayed_location(run_raft(opened, fresh).name)


def benchmark(
    model: str | None = None,
    output: str | Path | None = None,
    config: str | Path | None = None,
    fresh: bool = False,
    **settings: Any,
) -> "Result":
    """Evaluates `model` on problems, and returns its metrics with confidence intervals.

    Common settings are `prompts`, `samples` and `k`.
    """
    from haloforge.stages.benchmarks import run_benchmarks
    from haloforge.stages.preflight import benchmark_outputs, check_benchmark

    run_settings = _load_settings("benchmark", config, {"model": model, **settings})
    check_benchmark(run_settings, outputs=benchmark_outputs(output, [run_settings.model]))
    folder = str(output) if output else None
    with _releasing_folders():
        [measured] = run_benchmarks(run_settings, {None: run_settings}, (), folder, fresh)
    [result] = measured.results.values()
    return result


def pipeline(
    config: str | Path | None = None, fresh: bool = False, **settings: Any
) -> "dict[str, Result]":
    """Runs SFT and RAFT with a benchmark before and after each, and returns these results under
    `base`, `sft` and `raft`.

    Common settings are `sft__data`, `raft__prompts`, `benchmark__prompts` and `output`.
    """
    from haloforge.stages.pipeline import pipeline

    with _releasing_folders():
        return pipeline(_load_settings("ray", config, settings), fresh)


def compare(*folders: str | Path) -> dict[str, Any]:
    """Compares benchmarks or runs with the first of them, and returns what `benchmark compare
    --json` prints."""
    from haloforge.report.runs import compare_runs

    return compare_runs([Path(folder) for folder in folders]).as_json()


def export(
    model: str | Path,
    output: str | Path,
    format: Literal["gguf", "ollama"] = "gguf",
    quantization: str | None = None,
    fresh: bool = False,
) -> list[Path]:
    """Exports a model as the GGUF file `output`, and returns all files that were written."""
    from haloforge.stages.export import run_export

    if format not in ("gguf", "ollama"):
        raise InputError(f"format: expected 'gguf' or 'ollama', found {format!r}")
    return run_export(str(model), Path(output), format == "ollama", quantization, fresh).files


def serve(*models: str, config: str | Path | None = None, **settings: Any) -> None:
    """Serves `models` with an OpenAI-compatible API until the process is interrupted.

    Common settings are `host` and `port`.
    """
    from haloforge.runtime.shared_session import open_session
    from haloforge.serve.run import run_app
    from haloforge.stages.preflight import check_serve

    # Adapters are applied unmerged, so that one engine can serve several of them.
    options = {"models": list(models) or None, "rollout__policy_swap": "lora", **settings}
    run_settings = _load_settings("serve", config, options)
    check_serve(run_settings)
    with open_session(run_settings) as opened:
        opened.engines.release()  # The server starts its own.
        run_app(opened, detach=False)


def _load_settings(
    section: str, config: str | Path | None, options: Mapping[str, Any]
) -> "Settings":
    """Loads the settings. Each of `options` is a key of `section`, or any `section__key`."""
    from haloforge.config import load_settings
    from haloforge.verify.custom_sources import find_custom_verifier

    # A custom verifier's file may have been edited since the last call.
    find_custom_verifier.cache_clear()
    shared_config, shared = _DEFAULTS.get()
    config = config or shared_config
    given = {name: value for name, value in _dotted(section, options).items() if value is not None}
    return load_settings(Path(config) if config else None, {**shared, **given})


def _dotted(section: str, options: Mapping[str, Any]) -> dict[str, Any]:
    from haloforge.config import Settings

    section_keys = getattr(Settings.model_fields[section].annotation, "model_fields", {})
    dotted: dict[str, Any] = {}
    for name, value in options.items():
        dotted_name = f"{section}.{name}" if name in section_keys else name.replace("__", ".")
        dotted[dotted_name] = str(value) if isinstance(value, Path) else value
    return dotted
