"""Rows of data as typed classes and Arrow schemas: `Problem`, `Sample` and `Verdict`."""

import ast
from collections.abc import Mapping
from enum import StrEnum
from types import NoneType
from typing import Any, Literal, get_args

import pyarrow as pa
from pydantic import BaseModel, ConfigDict, Field, model_validator

from haloforge.digests import digest as digest
from haloforge.digests import digest_of as digest_of
from haloforge.errors import UNPARSED as UNPARSED
from haloforge.languages import PROGRAM_LANGUAGES

Message = dict[str, str]
Comparison = Literal["exact", "whitespace", "float", "spider", "bird"]
SqlBenchmark = Literal["spider", "bird"]
JudgeName = Literal["compile", "stdio", "function", "pytest", "program", "project", "sql"]
CODE_JUDGES = ("function", "pytest")
"""Judges whose tests are Python code, and so are the answers."""
TEST_CODE_JUDGES = (*CODE_JUDGES, "program")
Permission = Literal["processes", "loopback", "shared_memory", "writable_tree"]
PERMISSIONS: tuple[Permission, ...] = get_args(Permission)
PROJECT_FIELDS = (
    *("project", "files", "solution_files", "placeholder", "test_command", "function"),
    *("permissions", "run_skipped"),
)
"""The fields of a problem that only judge `project` reads."""


class SyntaxValueError(ValueError):
    """A field of a problem holds Python code that does not parse."""


class Row(BaseModel):
    """A frozen row that refuses unknown fields, so that typos are found."""

    model_config = ConfigDict(extra="forbid", frozen=True)


class Section(Row):
    """A section of the settings; the docstring under a field is its description."""

    model_config = ConfigDict(use_attribute_docstrings=True)


class Test(Row):
    """One run of a program: its input and the expected output."""

    __test__ = False  # not a pytest class

    stdin: str
    stdout: str


class Limits(Row):
    """A problem's own limits; None keeps the judge's default."""

    wall_s: float | None = Field(None, gt=0)
    cpu_s: float | None = Field(None, gt=0)
    memory_mb: int | None = Field(None, gt=0)
    processes: int | None = Field(None, gt=0)
    output_kb: int | None = Field(None, gt=0)
    file_mb: int | None = Field(None, gt=0)
    files: int | None = Field(None, gt=0)


class Problem(Row):
    """A task for the model, and how an answer is judged.

    It has one of `prompt` (one user turn), `messages` and `prefix`, a text that base models
    continue without a chat template: their answer is plain code. `answer_start` is the given
    beginning of the answer (the end of a `prefix`, by default all of it), `stop` are strings that
    end it, `prelude` is code put before it when it is judged. `extraction` names the harness whose
    rules find the answer in a completion; None is haloforge's own (`verify/extract.py`,
    `verify/official.py`).

    Variants of a problem share a `group`, which is never split. By language, `starter_code` is the
    beginning of a program, given to the model, and `reference` a solution, never shown to it.
    `date` is that of publication, in ISO 8601.

    `tests` are for judge `stdio`; the model may be told of the first `num_public_tests` of them
    (`tasks/repair.py`). Output is compared by `comparison`, with `float_tolerance` for
    `float` and with `ignore_case` (`verify/judges/comparison.py`), or by `checker`, Python that
    defines `check(stdin, stdout, expected) -> bool`. `test_code` depends on the judge. `function`:
    asserts, `test_*` functions or `check(candidate)`, which is given `entry_point`, a function or a
    method of a new object (`Solution().twoSum`). `pytest`: a file that imports the answer as
    `solution`, `main` or `entry_point`. `program`: code appended to the answer
    (`verify/judges/program.py`). `sql`: the reference query, by default that in `reference`.

    Judge `project` runs `test_command` in a copy of the folder `project` with `files` added to it.
    The completion becomes the `solution_files`, or replaces the text `placeholder` or the Python
    `function` (`name` or `Class.name`) in the only one. The tests get the `permissions` in the
    sandbox, and `run_skipped` also runs those that the project has turned off.
    A Python problem may have `test_code` instead. Judge `sql` runs the completion on `database`, a
    SQLite file or a script. Its `comparison` can be that of `spider` or `bird`, and benchmarks set
    it to `sql_benchmark`. `environment` names prepared libraries, in place of those in
    `verify.environment`. `metadata` is any JSON; only custom verifiers read it.
    """

    problem_id: str
    prompt: str | None = None
    messages: list[Message] | None = None
    prefix: str | None = None
    answer_start: str | None = None
    stop: list[str] = []
    prelude: str | None = None
    extraction: Literal["evalplus", "livecodebench", "multipl-e"] | None = None
    system: str | None = None
    language: str | None = None
    starter_code: dict[str, str] = {}
    judge: JudgeName = "compile"
    tests: list[Test] = []
    num_public_tests: int = Field(0, ge=0)
    comparison: Comparison = "whitespace"
    float_tolerance: float | None = Field(None, gt=0, lt=1)
    checker: str | None = None
    test_code: str | None = None
    entry_point: str | None = None
    limits: Limits = Limits()
    group: str | None = None
    reference: dict[str, str] = {}
    source: str | None = None
    license: str | None = None
    difficulty: str | None = None
    tags: list[str] = []
    date: str | None = None
    ignore_case: bool = False
    metadata: Any = {}
    environment: str | None = None
    project: str | None = None
    files: dict[str, str] = {}
    solution_files: list[str] = []
    placeholder: str | None = Field(None, min_length=1)
    test_command: list[str] = []
    database: str | None = None
    function: str | None = None
    permissions: list[Permission] = []
    run_skipped: bool = False
    sql_benchmark: SqlBenchmark | None = None

    @model_validator(mode="before")
    @classmethod
    def _implied(cls, row: Any) -> Any:
        """Adds the language that a judge implies, and the reference query as the tests of `sql`."""
        if not isinstance(row, dict):
            return row
        judge = row.get("judge")
        if judge in CODE_JUDGES or (judge == "project" and row.get("test_code")):
            return {**row, "language": row.get("language") or "python"}
        if judge == "sql":
            reference = row.get("reference")
            query = reference.get("sql") if isinstance(reference, dict) else None
            row = {**row, "language": row.get("language") or "sql"}
            return {**row, "test_code": row.get("test_code") or query}
        return row

    @model_validator(mode="after")
    def _check_project(self) -> "Problem":
        if self.judge != "project":
            if name := next((name for name in PROJECT_FIELDS if getattr(self, name)), None):
                raise ValueError(f"'{name}' is for judge project, not {self.judge}")
            return self
        for name in ("files", "solution_files"):
            if wrong := [path for path in getattr(self, name) if not is_inside(path)]:
                raise ValueError(f"'{name}': expected a path such as 'src/a.py', not '{wrong[0]}'")
        if self.test_code:
            if self.language != "python" or self.test_command or self.solution_files:
                raise ValueError(
                    "with judge 'project', 'test_code' is for Python, and takes the place of "
                    "'test_command' and 'solution_files'"
                )
            _functions("test_code", self.test_code)
        elif not (self.test_command and self.solution_files and (self.project or self.files)):
            raise ValueError(
                "judge 'project' needs 'project' or 'files', 'solution_files' and 'test_command'"
            )
        if self.placeholder and len(self.solution_files) != 1:
            raise ValueError("'placeholder' needs exactly one of 'solution_files'")
        if self.function and (self.placeholder or [n[-3:] for n in self.solution_files] != [".py"]):
            raise ValueError("'function' needs one Python file to solve, and no 'placeholder'")
        return self

    @model_validator(mode="after")
    def _check_sql(self) -> "Problem":
        if self.judge != "sql":
            if self.database:
                raise ValueError(f"'database' is for judge sql, not {self.judge}")
        elif not (self.database and self.test_code and self.language == "sql"):
            raise ValueError("judge 'sql' needs a 'database', and a query in 'reference'")
        return self

    @model_validator(mode="after")
    def _check(self) -> "Problem":
        if [self.prompt, self.messages, self.prefix].count(None) != 2:
            raise ValueError("give 'prompt', 'messages' or 'prefix', one of them")
        if self.prefix is not None and not self.prefix.endswith(self.answer_start or ""):
            raise ValueError("'prefix' must end with 'answer_start'")
        if "" in self.stop:
            raise ValueError("'stop' must hold no empty string")
        if self.judge == "stdio" and not self.tests:
            raise ValueError("judge 'stdio' needs at least one row in 'tests'")
        if self.num_public_tests > len(self.tests):
            raise ValueError("'num_public_tests' is more than there are in 'tests'")
        if self.judge in TEST_CODE_JUDGES and not self.test_code:
            raise ValueError(f"judge '{self.judge}' needs 'test_code'")
        if self.judge == "program" and self.language in (None, "python", "sql"):
            known = ", ".join(PROGRAM_LANGUAGES)
            raise ValueError(f"judge 'program' needs a 'language' of {known} or a language file")
        compared_by = "sql" if self.comparison in get_args(SqlBenchmark) else "stdio"
        for name, value, judges in (
            ("comparison", self.comparison != "whitespace", (compared_by,)),
            ("sql_benchmark", self.sql_benchmark, ("sql",)),
            ("checker", self.checker, ("stdio",)),
            ("ignore_case", self.ignore_case, ("stdio",)),
            ("test_code", self.test_code, (*TEST_CODE_JUDGES, "project", "sql")),
            ("entry_point", self.entry_point, (*CODE_JUDGES, "project")),
        ):
            if value and self.judge not in judges:
                raise ValueError(f"'{name}' is for judge {' or '.join(judges)}, not {self.judge}")
        if self.float_tolerance is not None and self.comparison != "float":
            raise ValueError("'float_tolerance' needs 'comparison' to be 'float'")
        if self.checker is not None and (self.comparison != "whitespace" or self.ignore_case):
            raise ValueError("give 'checker' or 'comparison', one of them")
        if self.checker is not None and "check" not in _functions("checker", self.checker):
            raise ValueError("'checker' must define check(stdin, stdout, expected)")
        if self.test_code and self.judge in CODE_JUDGES:
            _functions("test_code", self.test_code)
        if (entry := self.entry_point) is not None:
            parts = entry.split("().") if self.judge != "pytest" else [entry]
            if len(parts) > 2 or not all(map(str.isidentifier, parts)):
                raise ValueError(f"'entry_point' must be a name or 'Class().method', not '{entry}'")
        return self

    @property
    def has_tests(self) -> bool:
        """Whether its judge does more than compile."""
        return self.judge != "compile"

    def turns(self, system: str | None = None) -> list[Message]:
        """The conversation to answer; `system` is used if the problem has no system prompt."""
        return asked_turns(self.messages, self.prompt, self.system or system)


def asked_turns(
    messages: list[Message] | None, prompt: str | None, system: str | None
) -> list[Message]:
    """The conversation that a problem with these fields asks to answer."""
    turns = messages or [{"role": "user", "content": prompt or ""}]
    if system and turns[0]["role"] != "system":
        return [{"role": "system", "content": system}, *turns]
    return turns


def is_inside(path: str) -> bool:
    """Whether `path` is a relative path in its simplest form, which cannot leave its folder."""
    return "\0" not in path and not {"", ".", ".."}.intersection(path.split("/"))


def _functions(name: str, source: str) -> list[str]:
    """The functions that `source` defines. Raises SyntaxValueError if it does not parse."""
    try:
        tree = ast.parse(source)
    except UNPARSED as error:
        reason = str(error) or "nested too deeply"
        raise SyntaxValueError(f"'{name}' does not parse: {reason}") from None
    return [node.name for node in tree.body if isinstance(node, ast.FunctionDef)]


class Outcome(StrEnum):
    """The result of judging a sample. The two in UNSCORED say nothing about the answer."""

    NO_CODE = "no_code"
    COMPILE_ERROR = "compile_error"
    COMPILED_WITH_WARNINGS = "compiled_with_warnings"
    COMPILED = "compiled"
    RUNTIME_ERROR = "runtime_error"
    TIMEOUT = "timeout"
    MEMORY_LIMIT = "memory_limit"
    OUTPUT_LIMIT = "output_limit"
    WRONG_ANSWER = "wrong_answer"
    PASSED = "passed"
    INFRA_ERROR = "infra_error"
    """An infrastructure error: judging it again may help."""
    PROBLEM_ERROR = "problem_error"
    """The problem's own tests or checker are at fault: judging it again does not help."""


UNSCORED = (Outcome.INFRA_ERROR, Outcome.PROBLEM_ERROR)


def num_scored(outcomes: Mapping[str, int]) -> int:
    """How many samples were scored, given their counts by outcome."""
    return sum(number for outcome, number in outcomes.items() if outcome not in UNSCORED)


class Sample(Row):
    """One completion, including the starter code that it was given.

    The other fields count generated tokens only: `num_tokens`, `logprob_sum` (nats, under the
    sampling policy) and, if the run keeps them, `token_ids` and `logprobs`. `parent` is the
    `sample_id` of the answer that this one repairs. `prompt_ids`, the tokens that the model was
    given, are kept with `token_ids`.
    """

    sample_id: str
    problem_id: str
    cycle: int
    index: int
    completion: str
    finish_reason: str
    num_tokens: int
    logprob_sum: float | None
    policy: str
    sampling: str
    token_ids: list[int] | None = None
    logprobs: list[float] | None = None
    parent: str | None = None
    prompt_ids: list[int] | None = None


class Repair(Row):
    """A second try at an answer that failed, the sample `parent`: `answer` has its program and
    `feedback` what the model is told of it. The new sample gets this `index`."""

    problem_id: str
    index: int
    parent: str
    answer: str
    feedback: str


class Verdict(Row):
    """The judge's result. Times are wall milliseconds, summed over tests for `run_ms`. If the whole
    completion was judged too, with nothing extracted, `raw_outcome` is its outcome.

    `program_hash` is the same for programs that answer one problem and differ only in comments and
    white space. A `trivial` program can solve nothing (`verify/trivial.py`). Both are None in the
    verdicts that the two releases stored, and so is `custom_reward`, which says that a custom
    verifier gave the reward. `result_hash` is the same for queries that return the same rows.
    """

    sample_id: str
    problem_id: str
    outcome: Outcome
    compiled: bool
    ran: bool
    warnings: bool
    reward: float
    tests_passed: int
    tests_total: int
    diagnostics: str
    compile_ms: float
    run_ms: float
    toolchain: str
    sandbox_tier: str
    raw_outcome: Outcome | None = None
    program_hash: str | None = None
    trivial: bool | None = None
    custom_reward: bool | None = None
    result_hash: str | None = None


_ARROW: dict[Any, pa.DataType] = {
    str: pa.string(),
    Outcome: pa.string(),
    int: pa.int32(),
    float: pa.float32(),
    bool: pa.bool_(),
    list[int]: pa.list_(pa.int32()),
    list[float]: pa.list_(pa.float32()),
}


def _columns(row: type[Row], **other: pa.DataType) -> pa.Schema:
    """A column for each field, of its type in _ARROW or in `other`."""
    types = {}
    for name, field in row.model_fields.items():
        parts = get_args(field.annotation)
        kind = parts[0] if NoneType in parts else field.annotation
        types[name] = other.get(name) or _ARROW[kind]
    return pa.schema(types)


SAMPLE_SCHEMA = _columns(Sample, logprob_sum=pa.float64())
VERDICT_SCHEMA = _columns(Verdict)
REPAIR_SCHEMA = _columns(Repair)


def sample_id(run: str, cycle: int, problem_id: str, index: int) -> str:
    """A sample's id, a digest of its run, cycle, problem and index."""
    return digest(run, cycle, problem_id, index)
