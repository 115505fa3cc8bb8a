"""`Problem`, the stored row of a task, and the checks of its fields."""

import ast
from typing import Any, Literal, Self, get_args

from pydantic import BaseModel, ConfigDict, Field, ValidationInfo, model_validator

from haloforge.errors import UNPARSED
from haloforge.languages import PROGRAM_LANGUAGES
from haloforge.languages.calls import harness_for
from haloforge.languages.calls.signature import parse_signature
from haloforge.languages.calls.values import Call
from haloforge.languages.python_parser import describe_parse_error, parse_module
from haloforge.system.safe_paths import is_inside

Message = dict[str, str]
Comparison = Literal["exact", "whitespace", "float", "spider", "bird"]
SqlBenchmark = Literal["spider", "bird"]
"""The text-to-SQL benchmarks Spider and BIRD, which have their own rules for comparing results."""
JudgeName = Literal[
    "compile", "stdio", "function", "pytest", "program", "project", "sql", "patch", "calls"
]
CODE_JUDGES = ("function", "pytest")
"""The judges for which both the tests and the programs are Python code."""
TEST_CODE_JUDGES = (*CODE_JUDGES, "program")
"""The judges that require `test_code`."""
Permission = Literal["processes", "loopback", "shared_memory", "writable_tree"]
"""What a project's tests may be allowed in the sandbox: to start processes, to use a private
loopback network, to use `/dev/shm`, and to write into their copy of the project."""
PERMISSIONS: tuple[Permission, ...] = get_args(Permission)
PROJECT_FIELDS = (
    *("project", "files", "solution_files", "placeholder", "test_command", "function"),
    *("permissions", "run_skipped"),
)
"""The fields of a problem that only the judges `project` and `patch` read."""
PATCH_FIELDS = (
    "commit",
    "setup_patch",
    "test_patch",
    "hidden_files",
    "fail_to_pass",
    "pass_to_pass",
)
"""The fields of a problem that only judge `patch` reads."""
ALREADY_CHECKED = object()
"""A validation context that skips the slow check of every call's values."""


class SyntaxValueError(ValueError):
    """A field of a problem holds Python code that does not parse."""


class Row(BaseModel):
    """The base class of immutable rows. It refuses unknown fields, so that typos are found."""

    model_config = ConfigDict(extra="forbid", frozen=True)


class Section(Row):
    """A section of the settings. The docstring under each field is that field's description."""

    model_config = ConfigDict(use_attribute_docstrings=True)

    def with_defaults(self, **values: Any) -> Self:
        """Returns a copy in which the fields that the user did not set have the given values. These
        fields still count as unset in the copy."""
        unset = values.keys() - self.model_fields_set
        changed = self.model_copy(update={name: values[name] for name in unset})
        changed.model_fields_set.difference_update(unset)
        return changed


class Test(Row):
    """One test of a program: its input and the expected output."""

    # This keeps pytest from collecting the class as a test.
    __test__ = False

    stdin: str
    """The program's input. For judge `calls`, it holds the arguments of a call as JSON, one on each
    line."""
    stdout: str
    """The expected output. For judge `calls`, it is the result of the call as JSON."""


class Limits(Row):
    """The sandbox limits that a problem overrides. A limit of None keeps the judge's default."""

    wall_s: float | None = Field(None, gt=0)
    cpu_s: float | None = Field(None, gt=0)
    memory_mb: int | None = Field(None, gt=0)
    processes: int | None = Field(None, gt=0)
    output_kb: int | None = Field(None, gt=0)
    file_mb: int | None = Field(None, gt=0)
    files: int | None = Field(None, gt=0)
    """The maximum number of files and folders that may exist in the sandbox at once."""


class Problem(Row):
    """A task for the model, and how its completions are judged.

    A problem has exactly one of `prompt`, `messages` and `prefix`. Its `judge` decides which of the
    other fields apply:

    - `compile` only compiles the program.
    - `stdio` runs the program on the `tests` and compares its output.
    - `function`, `pytest` and `program` run `test_code` with the program.
    - `calls` calls the function of `signature` with the arguments in `tests`, in any language of
      `languages/calls`.
    - `project` runs `test_command` in a copy of `project` that contains the completion's code. A
      Python problem may have `test_code` instead of a command.
    - `sql` runs the completion's query on `database`.
    - `patch` applies the completion's edits to `project`, restores the project's tests, adds
      `test_patch` and `hidden_files`, and runs the tests.
    """

    problem_id: str
    prompt: str | None = None
    """The prompt as a single user turn."""
    messages: list[Message] | None = None
    """The prompt as a conversation."""
    prefix: str | None = None
    """The prompt as text that a base model continues without a chat template. The completion is
    then plain code."""
    answer_start: str | None = None
    """The beginning of the completion, which the model is given. With a `prefix`, it must be the
    end of the prefix, and by default it is the whole prefix."""
    stop: list[str] = []
    """Strings that end the completion."""
    prelude: str | None = None
    """Code that is put before the program when the program is judged."""
    extraction: Literal["evalplus", "livecodebench", "multipl-e"] | None = None
    """The benchmark whose official method extracts the program from a completion. None selects
    haloforge's own method."""
    system: str | None = None
    """The system prompt, which takes the place of the run's system prompt."""
    language: str | None = None
    starter_code: dict[str, str] = {}
    """The beginning of a program, by language. The model is given this code and continues it."""
    judge: JudgeName = "compile"
    tests: list[Test] = []
    """The tests for the judges `stdio` and `calls`."""
    num_public_tests: int = Field(0, ge=0)
    """The number of leading `tests` that may be shown to the model, as feedback on a failure."""
    comparison: Comparison = "whitespace"
    """How an output is compared with the expected output: exactly, ignoring differences in white
    space, or with a tolerance for numbers. `spider` and `bird` are for judge `sql`."""
    float_tolerance: float | None = Field(None, gt=0, lt=1)
    """The tolerance for numbers, with the comparison `float` or with judge `calls`."""
    checker: str | None = None
    """Python code that defines `check(stdin, stdout, expected) -> bool`. It replaces
    `comparison`."""
    test_code: str | None = None
    """The tests as code. Their form depends on the judge:

    - `function` takes asserts, `test_*` functions or a function `check(candidate)`.
    - `pytest` takes a file that imports the program as `solution`, `main` or `entry_point`.
    - `program` takes code that is appended to the program (`verify/judges/program.py`).
    - `sql` takes the reference query, which defaults to the query in `reference`.
    """
    entry_point: str | None = None
    """The function that is passed to the tests' `check(candidate)`. It may be a method of a new
    object, as in `Solution().twoSum`. For judge `pytest`, it is a module name under which the tests
    can import the program."""
    limits: Limits = Limits()
    group: str | None = None
    """A name that the variants of a problem share. A group always stays in one split."""
    reference: dict[str, str] = {}
    """A correct solution, by language. The prompt never shows it."""
    source: str | None = None
    license: str | None = None
    difficulty: str | None = None
    tags: list[str] = []
    date: str | None = None
    """The date of the problem's publication, in ISO 8601."""
    ignore_case: bool = False
    """Whether the output may differ from the expected output in the case of its letters."""
    metadata: Any = {}
    """Any JSON value. Only custom verifiers read it."""
    environment: str | None = None
    """The name of a prepared set of libraries. It overrides the setting `verify.environment`."""
    project: str | None = None
    """The folder of the project in which the tests run. They run in a copy."""
    files: dict[str, str] = {}
    """Files that are added to the project, as a mapping from path to text."""
    solution_files: list[str] = []
    """For judge `project`, the files that the completion provides. For judge `patch`, the files
    that the prompt shows."""
    placeholder: str | None = Field(None, min_length=1)
    """If set, the completion replaces only this text in the single solution file."""
    test_command: list[str] = []
    """The command that runs the project's tests, as a list of words."""
    database: str | None = None
    """The database for judge `sql`: a SQLite file, or a SQL script."""
    function: str | None = None
    """If set, the completion replaces only this Python function (`name` or `Class.name`) in the
    single solution file. For judge `patch`, the prompt then asks for the corrected function."""
    permissions: list[Permission] = []
    """The additional permissions that a project's tests get in the sandbox."""
    run_skipped: bool = False
    """Whether the tests that the project has turned off are run too."""
    sql_benchmark: SqlBenchmark | None = None
    """The SQL benchmark that the problem is from. A benchmark run then compares query results by
    that benchmark's rules."""
    commit: str | None = None
    """If set, the project is taken from its Git repository at this commit."""
    setup_patch: str | None = None
    """A patch that is applied to the project before the completion's edits."""
    test_patch: str | None = None
    """A patch with tests, which is applied after the completion's edits."""
    hidden_files: dict[str, str] = {}
    """Files that are added after the completion's edits, as a mapping from path to text."""
    fail_to_pass: list[str] = []
    """The failing tests that the completion's edits must repair. If neither `fail_to_pass` nor
    `pass_to_pass` lists a test, all tests must pass."""
    pass_to_pass: list[str] = []
    """The passing tests that must still pass after the completion's edits."""
    expected_rows: list[list[int | float | str | None]] | None = None
    """The rows that the completion's query must return, for a SQL problem without a reference
    query."""
    signature: str | None = None
    """The signature of the function that judge `calls` calls, as a line of Python with type
    annotations."""

    @model_validator(mode="before")
    @classmethod
    def _fill_in_judge_defaults(cls, row: Any) -> Any:
        """Fills in the language that the judge implies. For judge `sql`, it also makes the
        reference query the default `test_code`."""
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
        """Checks the fields that the judges `project` and `patch` share."""
        if self.judge not in ("project", "patch"):
            for name in PROJECT_FIELDS:
                if getattr(self, name):
                    raise ValueError(
                        f"'{name}' works only if 'judge' is 'project' or 'patch', but it is "
                        f"'{self.judge}'; remove the field, or change 'judge'"
                    )
            return self
        for name in ("files", "solution_files", "hidden_files"):
            for path in getattr(self, name):
                if not is_inside(path):  # The path must not lead out of the project.
                    raise ValueError(f"'{name}': expected a path such as 'src/a.py', not '{path}'")
        if self.judge == "patch":
            if not (self.project or self.files):
                raise ValueError(self._needs("the field 'project' or 'files'"))
            if not self.test_command:
                raise ValueError(self._needs("the field 'test_command'"))
        elif self.test_code:
            if self.language != "python":
                raise ValueError(
                    "if 'judge' is 'project', 'test_code' works only for Python; use "
                    "'test_command' and 'solution_files' instead"
                )
            if self.test_command or self.solution_files:
                raise ValueError(
                    "if 'judge' is 'project', 'test_code' cannot be combined with 'test_command' "
                    "or 'solution_files'; give either 'test_code' or those two"
                )
            _parse_field("test_code", self.test_code)
        elif not (self.test_command and self.solution_files and (self.project or self.files)):
            raise ValueError(
                self._needs(
                    "the fields 'solution_files', 'test_command', and either 'project' or 'files'"
                )
            )
        if self.placeholder and len(self.solution_files) != 1:
            raise ValueError(
                "'placeholder' needs exactly one file in 'solution_files', since it marks a place "
                "in that file"
            )
        paths = self.solution_files
        has_one_python_file = len(paths) == 1 and paths[0].endswith(".py")
        if self.function and self.placeholder:
            raise ValueError("'function' cannot be combined with 'placeholder'; give only one")
        if self.function and not has_one_python_file:
            raise ValueError(
                "'function' needs exactly one Python file in 'solution_files', since it names a "
                "function in that file"
            )
        return self

    @model_validator(mode="after")
    def _check_patch(self) -> "Problem":
        if self.judge != "patch":
            for name in PATCH_FIELDS:
                if getattr(self, name):
                    raise ValueError(
                        f"'{name}' works only if 'judge' is 'patch', but it is '{self.judge}'; "
                        "remove the field, or change 'judge'"
                    )
            return self
        for name in ("placeholder", "prefix", "prelude", "extraction", "starter_code"):
            if getattr(self, name):
                raise ValueError(
                    f"'{name}' cannot be used if 'judge' is 'patch', because the completions are "
                    "then edits to files; remove that field"
                )
        if self.commit and not self.project:
            raise ValueError(
                "the row has 'commit', so it also needs the field 'project', with a Git repository"
            )
        if self.pass_to_pass and not self.fail_to_pass:
            raise ValueError(
                "the row has 'pass_to_pass' but no 'fail_to_pass'; list at least one test that "
                "the fix must make pass"
            )
        return self

    @model_validator(mode="after")
    def _check_sql(self) -> "Problem":
        has_rows = self.expected_rows is not None
        if self.judge != "sql":
            if self.database:
                raise ValueError(
                    f"'database' works only if 'judge' is 'sql', but it is '{self.judge}'; remove "
                    "the field, or change 'judge'"
                )
        elif not self.database:
            raise ValueError(self._needs("the field 'database'"))
        elif self.language != "sql":
            raise ValueError(self._needs(f"'language' to be 'sql', not '{self.language}'"))
        elif not (self.test_code or has_rows):
            raise ValueError(self._needs("a query in 'reference', or the field 'expected_rows'"))
        if has_rows:
            if self.judge != "sql":
                raise ValueError(
                    f"'expected_rows' works only if 'judge' is 'sql', but it is '{self.judge}'; "
                    "remove the field, or change 'judge'"
                )
            if self.test_code:
                raise ValueError(
                    "'expected_rows' cannot be combined with a reference query; give only one"
                )
            if self.sql_benchmark or self.comparison != "whitespace":
                name = "sql_benchmark" if self.sql_benchmark else "comparison"
                raise ValueError(
                    f"'{name}' cannot be combined with 'expected_rows'; remove '{name}', "
                    "or replace 'expected_rows' with a query in 'reference'"
                )
            row_lengths = {len(row) for row in self.expected_rows or ()}
            if len(row_lengths) > 1:
                raise ValueError("'expected_rows': all rows must have the same number of values")
        return self

    @model_validator(mode="after")
    def _check_calls(self, info: ValidationInfo) -> "Problem":
        if info.context is ALREADY_CHECKED:
            return self
        if self.judge != "calls":
            if self.signature:
                raise ValueError(
                    f"'signature' is not used if 'judge' is '{self.judge}'; remove it, or set "
                    "'judge' to 'calls' if 'tests' lists the function's arguments and results"
                )
            return self
        if not (self.signature and self.tests):
            raise ValueError(self._needs("a 'signature' and at least one test in 'tests'"))
        try:
            signature = parse_signature(self.signature)
        except ValueError as error:
            raise ValueError(f"'signature': {error}") from None
        calls = self.calls()
        # The language may be unable to hold a test's values, such as a very large integer.
        if self.language:
            reason = harness_for(self.language).unsupported_reason(signature, calls)
            if reason:
                raise ValueError(f"'tests': {reason}")
        return self

    @model_validator(mode="after")
    def _check_prompt(self) -> "Problem":
        num_prompts = sum(form is not None for form in (self.prompt, self.messages, self.prefix))
        if num_prompts != 1:
            raise ValueError("give exactly one of 'prompt', 'messages' and 'prefix'")
        if self.prefix is not None and not self.prefix.endswith(self.answer_start or ""):
            raise ValueError(
                "'prefix' does not end with the text in 'answer_start'; set 'answer_start' to the "
                "last part of 'prefix' that belongs to the completion, or remove it to use the "
                "whole prefix"
            )
        if "" in self.stop:
            raise ValueError("'stop' must not contain an empty string")
        return self

    @model_validator(mode="after")
    def _check_tests(self) -> "Problem":
        """Checks that the fields for testing fit the judge and each other."""
        if self.judge == "stdio" and not self.tests:
            raise ValueError(self._needs("at least one test in 'tests'"))
        if self.num_public_tests > len(self.tests):
            raise ValueError("'num_public_tests' is larger than the number of 'tests'")
        if self.judge in TEST_CODE_JUDGES and not self.test_code:
            raise ValueError(self._needs("the field 'test_code'"))
        if self.judge == "program" and self.language in (None, "python", "sql"):
            known = ", ".join(PROGRAM_LANGUAGES)
            raise ValueError(
                self._needs(f"a 'language' from this list, or from verify.languages: {known}")
            )
        compared_by = "sql" if self.comparison in get_args(SqlBenchmark) else "stdio"
        # Each entry has a field's name, whether the field is set, and the judges that read it.
        for name, value, judges in (
            ("comparison", self.comparison != "whitespace", (compared_by,)),
            ("sql_benchmark", self.sql_benchmark, ("sql",)),
            ("checker", self.checker, ("stdio",)),
            ("ignore_case", self.ignore_case, ("stdio",)),
            ("test_code", self.test_code, (*TEST_CODE_JUDGES, "project", "sql")),
            ("entry_point", self.entry_point, (*CODE_JUDGES, "project")),
        ):
            if value and self.judge not in judges:
                raise ValueError(
                    f"'{name}' works only if 'judge' is {' or '.join(map(repr, judges))}, but it "
                    f"is '{self.judge}'; remove the field, or change 'judge'"
                )
        compares_floats = self.comparison == "float" or self.judge == "calls"
        if self.float_tolerance is not None and not compares_floats:
            raise ValueError("'float_tolerance' needs 'comparison' to be 'float'")
        if self.checker is not None and (self.comparison != "whitespace" or self.ignore_case):
            raise ValueError("'checker' cannot be combined with 'comparison' or 'ignore_case'")
        if self.checker is not None and "check" not in _function_names("checker", self.checker):
            raise ValueError("'checker' must define check(stdin, stdout, expected)")
        if self.test_code and self.judge in CODE_JUDGES:
            _parse_field("test_code", self.test_code)
        entry = self.entry_point
        if entry is not None:
            # This splits `Solution().twoSum` into the class and the method.
            parts = entry.split("().") if self.judge != "pytest" else [entry]
            if len(parts) > 2 or not all(map(str.isidentifier, parts)):
                raise ValueError(f"'entry_point' must be a name or 'Class().method', not '{entry}'")
        return self

    def _needs(self, what: str) -> str:
        """Returns the error message for a row that lacks something that its judge requires."""
        return f"a row whose 'judge' is '{self.judge}' needs {what}"

    def calls(self) -> list[Call]:
        """Returns the tests of judge `calls` as parsed calls. Raises ValueError if a test does not
        fit the signature."""
        signature = parse_signature(self.signature or "")
        calls = []
        for number, test in enumerate(self.tests, 1):
            try:
                calls.append(Call.parse(test.stdin, test.stdout, signature))
            except ValueError as error:
                raise ValueError(f"'tests', test {number}: {error}") from None
        return calls

    @property
    def has_tests(self) -> bool:
        """Whether the problem's judge does more than compile the program."""
        return self.judge != "compile"

    @property
    def asks_for_edits(self) -> bool:
        """Whether a completion consists of edits to files, instead of a standalone program."""
        return self.judge == "patch"

    def turns(self, system: str | None = None) -> list[Message]:
        """Returns the prompt as a conversation. `system` is the system prompt to use if the problem
        has none."""
        return asked_turns(self.messages, self.prompt, self.system or system)


def asked_turns(
    messages: list[Message] | None, prompt: str | None, system: str | None
) -> list[Message]:
    """Returns `messages`, or else `prompt` as a user turn. The system prompt `system` is put in
    front, unless the conversation already begins with one."""
    turns = messages or [{"role": "user", "content": prompt or ""}]
    if system and turns[0]["role"] != "system":
        return [{"role": "system", "content": system}, *turns]
    return turns


def _function_names(name: str, source: str) -> list[str]:
    """Returns the names of the top-level functions in `source`, the code in the field `name`."""
    tree = _parse_field(name, source)
    return [node.name for node in tree.body if isinstance(node, ast.FunctionDef)]


def _parse_field(name: str, source: str) -> ast.Module:
    """Parses `source`, the Python code in the field `name`. Raises SyntaxValueError if it is
    invalid."""
    try:
        return parse_module(source)
    except UNPARSED as error:
        reason = describe_parse_error(error)
        raise SyntaxValueError(f"'{name}' does not parse as Python: {reason}") from None
