"""Explains which test a sample failed, and why the sample was not trained on."""

import ast
import re
from contextlib import suppress
from typing import NamedTuple

import pyarrow as pa

from haloforge.languages.python_parser import parse_expression
from haloforge.schema import UNPARSED, UNSCORED
from haloforge.store.dropped import RULES, rule_of
from haloforge.store.judged import FAULTLESS_OUTCOMES
from haloforge.view.prompts import Problems
from haloforge.view.rows import FullSample

_REWARD_TOO_LOW = "its reward is below raft.reward_threshold"


class FailedTest(NamedTuple):
    """The test whose failure decided a verdict."""

    number: int
    input: str
    expected: str
    actual: str
    """The beginning of the program's output, or a description of how the program failed."""


def failed_test(problems: Problems, whole: FullSample) -> FailedTest | None:
    """Returns the stdin/stdout test that the sample failed, or None if no such test is
    available."""
    verdict = whole.verdict
    number, result = verdict["failed_test"], verdict["test_result"]
    if result is None and verdict["compiled"]:
        number, result = _failure_before_format_7(verdict["diagnostics"])
    if result is None or not re.fullmatch(r"[1-9]\d{0,8}", number or ""):
        return None
    test = problems.test(whole.source, whole.sample["problem_id"], int(number))
    return FailedTest(int(number), test.stdin, test.stdout, result) if test else None


def _failure_before_format_7(diagnostics: str) -> tuple[str, str | None]:
    """Returns the test's number and result, which older verdicts have only in their diagnostics,
    such as `test 3: printed '42'...`."""
    failure = re.match(r"test (\d+): (.*)", diagnostics)
    if failure is None:
        return "", None
    if printed := re.fullmatch(r"printed (['\"].*['\"])(\.\.\.)?", failure[2]):
        with suppress(*UNPARSED):
            output = ast.literal_eval(parse_expression(printed[1]))
            return failure[1], f"{output}{printed[2] or ''}"
    return failure[1], f"({failure[2]})"


def why_not_trained(whole: FullSample) -> str | None:
    """Returns the reason why the sample's cycle did not train on it, or None if it did."""
    source = whole.source
    outcome = whole.verdict["outcome"]
    if whole.rank is not None:  # Only the samples that were selected for training have a rank.
        return None
    if not source.is_cycle:
        return "samples of benchmarks are never trained on"
    if not whole.selected_from:
        return "its cycle has not selected its samples yet"
    if outcome in UNSCORED:
        return "it could not be judged"
    try:
        # The selection of training samples records which of its rules dropped a sample, in the
        # folder `source.first`. RULES describes each rule. Without a rule, the reward was too low.
        rule = rule_of(source.first, whole.sample["problem_id"], whole.sample["index"])
    except (OSError, pa.ArrowException):
        # Without the record, assume that a program with a fault was dropped for its reward.
        return (
            "the run has no record of the rule that dropped it"
            if outcome in FAULTLESS_OUTCOMES
            else _REWARD_TOO_LOW
        )
    return RULES.get(rule, rule) if rule else _REWARD_TOO_LOW
