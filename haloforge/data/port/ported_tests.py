"""Turns a Python problem's tests into tests that work in any language, for `data port`.

The problem's reference solution is run on its tests, and each call's arguments and result are
recorded. From these calls, a typed signature is inferred. A `Recorded` call has raw Python
values, and a `Call` has them converted to the signature's types. More tests are made by mutating
the recorded inputs and running the reference on them.
"""

from collections import Counter
from collections.abc import Sequence
from contextlib import suppress
from random import Random
from typing import Any, NamedTuple

from haloforge.data.port.demands import require_any_order_of_keys, require_one_result
from haloforge.data.port.inference import infer_signature
from haloforge.data.port.mutation import mutated_inputs
from haloforge.data.port.recording import NotPortableError, Recorded, Reference
from haloforge.languages.calls.harness import SINGLE_TOLERANCE, Harness
from haloforge.languages.calls.signature import Signature, parse_signature
from haloforge.languages.calls.values import Call, matches, scalars_in, scale_of
from haloforge.schema import Problem, digest
from haloforge.tasks.task import Task
from haloforge.verify.converted_calls import has_generated_tests
from haloforge.verify.verifier import Verifier

NUM_TESTS = 20
"""New inputs are added until a problem has this many tests."""
# At most this many calls from the original tests are ported.
MAX_RECORDED = 100
_NUM_CANDIDATE_INPUTS = 60
"""The number of mutated inputs that are tried, from which the new tests are chosen."""
_MAX_NEW_NUMBER = 2**31
"""A new test is dropped if it has a number larger than this, because a correct port might overflow
in an intermediate step."""
_FLOAT_TOLERANCE = 1e-9


class PortedTests(NamedTuple):
    """A function's signature and its tests, as the text that a problem file stores."""

    signature: str
    tests: list[tuple[str, str]]
    """The arguments and the expected result of each test, as text."""
    num_recorded: int
    """The number of leading tests that are calls from the problem's original tests."""
    num_dropped: int
    """The number of calls from the original tests that could not be ported."""


def port_tests(problem: Problem, verifier: Verifier, add_inputs: bool, seed: int) -> PortedTests:
    """Records the calls that a problem's tests make, and turns them into tests for any language. If
    `add_inputs` is set, the model will see the reference, and tests with new inputs are added.

    Raises NotPortableError if the problem cannot be ported, and InfraError if the sandbox fails.
    """
    judge = Task(problem).judge
    if not (judge.has_python_tests or judge.has_call_tests):
        raise NotPortableError(
            "it has no tests that call a Python function, such as `assert f(1) == 2`"
        )
    if not problem.reference.get("python"):
        raise NotPortableError("it has no reference in Python")
    reference = Reference(problem, verifier)
    if judge.has_call_tests:
        signature = parse_signature(problem.signature or "")
        all_calls = _given_calls(problem, signature, reference)
        recorded = all_calls[:MAX_RECORDED]
    else:
        all_calls = reference.calls_of_tests()
        recorded = _with_usual_parameters(all_calls)[:MAX_RECORDED]
        signature = infer_signature(recorded, reference.definition_of(recorded[0].function))
        require_any_order_of_keys(reference, recorded)
        # Tests that were generated from a list of calls compare as a port does.
        if not add_inputs and not has_generated_tests(problem):
            require_one_result(reference, recorded, problem.test_code or "")
    calls = _typed_calls(recorded, signature)
    if not calls:
        raise NotPortableError("its integers need more than 64 bits")

    names = [name for name, _ in signature.parameters]
    inputs = [dict(zip(names, call.arguments, strict=True)) for call in calls]
    new_inputs = []
    if add_inputs and len(calls) < NUM_TESTS:
        random = Random(digest(seed, problem.problem_id))
        new_inputs = mutated_inputs(inputs, signature, _NUM_CANDIDATE_INPUTS, random)
    # The recorded inputs run again too, because converting them to the inferred types may have
    # changed them, such as from 2 to 2.0.
    rerun_calls = _typed_calls(
        reference.results_for(recorded[0].function, inputs, new_inputs), signature
    )
    # A recorded call is kept if it gives the same result again. Each is removed from `unmatched`,
    # so only the calls with new inputs remain there.
    unmatched = {repr(call.arguments): call for call in rerun_calls}
    tolerance = _FLOAT_TOLERANCE
    if judge.has_call_tests:
        tolerance = problem.float_tolerance or Harness.tolerance
    confirmed = []
    for call in calls:
        rerun = unmatched.pop(repr(call.arguments), None)
        if rerun and matches(rerun.expected, call.expected, tolerance):
            confirmed.append(call)
        elif rerun and judge.has_call_tests:
            raise NotPortableError("its reference does not pass its tests")
    # More than half of the recorded calls must give the same result again.
    if 2 * len(confirmed) <= len(calls):
        raise NotPortableError(
            "another language could not reproduce its expected results, which depend on chance, "
            "the order of a set, or int versus float"
        )

    tests = confirmed + _most_varied([*unmatched.values()], confirmed)
    if _constant_passes(tests, problem.float_tolerance):
        raise NotPortableError("all its tests expect the same result, so a constant would pass")
    stored = [call.stored() for call in tests]
    return PortedTests(str(signature), stored, len(confirmed), len(all_calls) - len(confirmed))


def _given_calls(problem: Problem, signature: Signature, reference: Reference) -> list[Recorded]:
    """Returns the distinct tests of a problem of judge `calls`, as if they had been recorded."""
    function = reference.entry_point_for(signature.name)
    names = [name for name, _ in signature.parameters]
    calls = {repr(call.arguments): call for call in problem.calls()}.values()
    return [
        Recorded(function, dict(zip(names, call.arguments, strict=True)), call.expected)
        for call in calls
    ]


def _constant_passes(tests: list[Call], tolerance: float | None) -> bool:
    """Returns whether the judge could accept one of the expected results for all tests."""
    scale = None if tolerance else scale_of(tests)
    return any(
        all(
            matches(one.expected, call.expected, tolerance or SINGLE_TOLERANCE, scale)
            for call in tests
        )
        for one in tests
    )


def _with_usual_parameters(calls: Sequence[Recorded]) -> list[Recorded]:
    """Returns the calls that pass the most common set of parameters. Other languages have no
    default arguments, so all calls must pass the same parameters."""
    [(usual, _)] = Counter(tuple(call.arguments) for call in calls).most_common(1)
    return [call for call in calls if tuple(call.arguments) == usual]


def _typed_calls(recorded: Sequence[Recorded], signature: Signature) -> list[Call]:
    """Converts the calls to the signature's types, and drops those whose values do not fit."""
    calls = []
    for each in recorded:
        with suppress(ValueError):
            result = _with_sorted_keys(each.result)
            calls.append(Call.of([*each.arguments.values()], result, signature))
    return calls


def _with_sorted_keys(value: Any) -> Any:
    """Sorts the keys of every dictionary in `value`. A dictionary that was filled from a set has
    another order in each process, and porting must write the same file every time."""
    if isinstance(value, dict):
        return {key: _with_sorted_keys(value[key]) for key in sorted(value, key=repr)}
    if isinstance(value, list | tuple):
        return type(value)(map(_with_sorted_keys, value))
    return value


def _most_varied(candidates: list[Call], confirmed: list[Call]) -> list[Call]:
    """Chooses new tests from `candidates` until there are NUM_TESTS together with `confirmed`.
    Tests with rare results are preferred, so that a constant function passes few tests."""
    small = [call for call in candidates if not _has_large_number(call)]
    counts = Counter(repr(call.expected) for call in confirmed)
    chosen: list[Call] = []
    while small and len(confirmed) + len(chosen) < NUM_TESTS:
        rarest = min(range(len(small)), key=lambda index: counts[repr(small[index].expected)])
        chosen.append(small.pop(rarest))
        counts[repr(chosen[-1].expected)] += 1
    return chosen


def _has_large_number(call: Call) -> bool:
    return any(
        not isinstance(each, str) and abs(each) > _MAX_NEW_NUMBER for each in scalars_in(call)
    )
