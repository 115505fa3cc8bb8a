"""`Sample` and `Verdict`, with their Arrow schemas.

In an episode, the outputs of the tools are called observations.
"""

from collections.abc import Mapping
from enum import StrEnum
from types import NoneType
from typing import Any, get_args

import pyarrow as pa
from pydantic import field_validator

from haloforge.schema.problem import Row
from haloforge.system.digests import digest


class Outcome(StrEnum):
    """The result of judging a sample. The two outcomes in UNSCORED say nothing about the
    completion's quality."""

    NO_CODE = "no_code"
    COMPILE_ERROR = "compile_error"
    COMPILED_WITH_WARNINGS = "compiled_with_warnings"
    COMPILED = "compiled"
    """The program compiled without warnings, and was not tested."""
    RUNTIME_ERROR = "runtime_error"
    TIMEOUT = "timeout"
    MEMORY_LIMIT = "memory_limit"
    OUTPUT_LIMIT = "output_limit"
    WRONG_ANSWER = "wrong_answer"
    PASSED = "passed"
    INFRA_ERROR = "infra_error"
    """An infrastructure error occurred. Judging the sample again may help."""
    PROBLEM_ERROR = "problem_error"
    """The problem's tests or checker are at fault. Judging the sample again does not help."""


class EndReason(StrEnum):
    """Why an episode ended."""

    FINISHED = "finished"
    MAX_TURNS = "max_turns"
    MAX_TOKENS = "max_tokens"
    """One reply reached its token limit."""
    CONTEXT = "context"
    """The whole conversation filled the model's context."""
    WORKSPACE_FULL = "workspace_full"
    """The episode's tools used up the space for files in their sandbox."""
    INFRA_ERROR = "infra_error"
    FORMAT_ERROR = "format_error"
    """The model wrote too many malformed replies in a row."""

    @property
    def finish_reason(self) -> str:
        """Returns `length` if the episode ran out of tokens, and `stop` otherwise. The
        selection of training samples then treats the former as a truncated completion."""
        return "length" if self in (EndReason.MAX_TOKENS, EndReason.CONTEXT) else "stop"


NOT_SAMPLED = -1
"""The entry in `Sample.policy_versions` for a token that no policy sampled."""
UNSCORED = (Outcome.INFRA_ERROR, Outcome.PROBLEM_ERROR)
"""The outcomes that are not the completion's fault, and so count as neither right nor wrong."""


def num_scored(outcomes: Mapping[str, int]) -> int:
    """Returns the number of scored samples, given the number of samples with each outcome."""
    return sum(number for outcome, number in outcomes.items() if outcome not in UNSCORED)


class Sample(Row):
    """A stored completion or episode, with its id, problem and policy."""

    sample_id: str
    problem_id: str
    cycle: int
    """The round of sampling and training in which the sample was generated."""
    index: int
    completion: str
    """The completion, including the starter code that the model was given. For an episode, this is
    the last reply."""
    finish_reason: str
    num_tokens: int
    """The number of generated tokens. Starter code is not counted."""
    logprob_sum: float | None
    """The sum of the generated tokens' log-probabilities under the sampling policy, in nats."""
    policy: str
    """The digest of the policy that generated the completion."""
    sampling: str
    """The sampling parameters, as JSON."""
    token_ids: list[int] | None = None
    """The generated tokens, if the run keeps them. An episode's tokens also include its
    observations."""
    logprobs: list[float] | None = None
    """The log-probability of each of the `token_ids`, if the run keeps them. It is NaN for the
    tokens of an episode's observations."""
    parent: str | None = None
    """If this sample is a repair, the `sample_id` of the failed sample that it repairs."""
    prompt_ids: list[int] | None = None
    """The tokens that the model was given. They are kept whenever `token_ids` are kept."""
    messages: str | None = None
    """An episode's whole conversation, as JSON."""
    num_turns: int | None = None
    end_reason: str | None = None
    """Why an episode ended, as a value of `EndReason`. It is None for other samples."""
    code: str | None = None
    """Code that is judged in place of the completion, such as the final result of an episode."""
    loss_mask: list[bool] | None = None
    """One flag for each of an episode's `token_ids`. It is false for the tokens of observations."""
    policy_versions: list[int] | None = None
    """For each of the `token_ids`, the cycle whose policy sampled the token, or NOT_SAMPLED. It is
    set with `raft.max_staleness`, which lets a later policy finish a completion. Cycle 0 stands for
    the starting policy. `policy` is then the digest of the last policy that sampled a token."""


class Repair(Row):
    """A request for a second attempt at a problem, after a sample has failed."""

    problem_id: str
    index: int
    """The index that the new sample gets among the samples of its problem."""
    parent: str
    """The id of the failed sample."""
    answer: str
    """The failed sample's program, as it is shown to the model."""
    feedback: str
    """The message that tells the model how its program failed."""


class VerdictCause(StrEnum):
    """The circumstances of a verdict that commands treat specially."""

    MISSING_TOOL = "missing_tool"
    """An `infra_error`, because the verifier's node lacks a compiler or another tool."""
    CONSTANT_RESULT = "constant_result"
    """A `problem_error`, because a constant would match the result of the reference query."""
    PASSES_UNCHANGED = "passes_unchanged"
    """A `problem_error`, because the project passes its tests without any change."""
    SKIPPED_TESTS = "skipped_tests"
    """A pass, although the project turns off some of its tests."""


class Verdict(Row):
    """The result of judging one sample.

    `program_hash`, `trivial` and `custom_reward` are None in verdicts from older versions.
    """

    sample_id: str
    problem_id: str
    outcome: Outcome
    compiled: bool
    ran: bool
    """Whether the program ran to its end without an error, even if its results were wrong."""
    warnings: bool
    reward: float
    tests_passed: int
    tests_total: int
    diagnostics: str
    compile_ms: float
    """The wall-clock time of the compilation, in milliseconds."""
    run_ms: float
    """The wall-clock time of the program's runs, in milliseconds, summed over the tests."""
    toolchain: str
    """The name and version of the compiler or interpreter."""
    sandbox_tier: str
    """The kind of sandbox in which the program ran, such as `landlock`."""
    raw_outcome: Outcome | None = None
    """The outcome of the whole completion, if it was also judged without extracting its code."""
    program_hash: str | None = None
    """A digest that is equal for two programs if they are for the same problem and differ only in
    comments and white space."""
    trivial: bool | None = None
    """Whether the program does too little to solve any problem, as `int main(){}` does."""
    custom_reward: bool | None = None
    """Whether the reward came from a user's own verifier, instead of following from the outcome."""
    result_hash: str | None = None
    """A digest that is equal for SQL queries that return the same rows."""
    patch: str | None = None
    """The unified diff of the completion's edits, if they could be applied."""
    fixed_code: str | None = None
    """With `verify.compiler_fixes`, the program after the compiler's fixes, if it then passes its
    tests. The other fields describe the program as it was written."""
    failed_test: str | None = None
    """The test that decided the outcome: its number among the problem's `tests`, counted from 1, or
    the name that a project's test runner gives it."""
    test_result: str | None = None
    """What the program did in a numbered test: the beginning of its output, or in parentheses how
    it failed."""
    cause: VerdictCause | None = None
    scores: dict[str, float] | None = None
    """The score of each reward in `verify.rewards` that applies, if there is a program."""

    @field_validator("scores", mode="before")
    @classmethod
    def _from_pairs(cls, scores: Any) -> Any:
        return dict(scores) if isinstance(scores, list) else scores


def scores_in(verdict: Mapping[str, Any]) -> dict[str, float]:
    """Returns the scores in a verdict's row. Arrow reads a map as a list of pairs."""
    return dict(verdict.get("scores") or ())


_ARROW_TYPES: dict[Any, pa.DataType] = {
    str: pa.string(),
    Outcome: pa.string(),
    VerdictCause: pa.string(),
    int: pa.int32(),
    float: pa.float32(),
    bool: pa.bool_(),
    dict[str, float]: pa.map_(pa.string(), pa.float64()),
    list[int]: pa.list_(pa.int32()),
    list[bool]: pa.list_(pa.bool_()),
    list[float]: pa.list_(pa.float32()),
}


def _arrow_schema(row: type[Row], **overrides: pa.DataType) -> pa.Schema:
    """Returns an Arrow schema with a column for each field of the class `row`. A column's type
    follows from the field's annotation, unless it is given in `overrides`."""
    types = {}
    for name, field in row.model_fields.items():
        union_members = get_args(field.annotation)
        # A field of the type `X | None` gets the column type of `X`.
        kind = union_members[0] if NoneType in union_members else field.annotation
        types[name] = overrides.get(name) or _ARROW_TYPES[kind]
    return pa.schema(types)


SAMPLE_SCHEMA = _arrow_schema(Sample, logprob_sum=pa.float64())
VERDICT_SCHEMA = _arrow_schema(Verdict)
REPAIR_SCHEMA = _arrow_schema(Repair)


def sample_id(run: str, cycle: int, problem_id: str, index: int) -> str:
    """Returns a sample's id, which is a digest of its run, cycle, problem and index."""
    return digest(run, cycle, problem_id, index)
