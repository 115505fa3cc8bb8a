"""Converts tests in the formats of other data sets to the fields that a problem's judge reads.

A test is either a program's input and output, or the arguments of a call and its result. The
arguments are a list, or a text. `arguments.py` tells whether such a text has one JSON value on each
line, or one JSON list of all arguments.

Calls become Python test code (`python_calls.py`). If a problem has a `signature`, its calls go to
judge `calls` instead, which compares results by the signature's types. `code_tests.py` has the
forms of tests that are already Python code.

The judge `stdio` compares what the program prints, `function` and `pytest` run Python test code,
and `calls` calls a function in any language. `judge_fields` is the entry point, and chooses among
them.
"""

import json
import re
from collections.abc import Mapping
from contextlib import suppress
from itertools import product
from typing import Any, NamedTuple

from haloforge.files.limits import TOO_DEEP, is_too_deep
from haloforge.languages.calls.harness import snake_case
from haloforge.languages.calls.signature import Signature, Type, parse_signature
from haloforge.languages.calls.values import Call
from haloforge.schema import UNPARSED
from haloforge.tasks.forms.arguments import argument_lists, parameters_shown
from haloforge.tasks.forms.code_tests import code_fields, is_python
from haloforge.tasks.forms.python_calls import LIMITS, code_for_calls
from haloforge.tasks.literals import literal, unpacked
from haloforge.tasks.packed_tests import is_packed, unpack_tests

Tests = list[dict[str, str]]
# Data sets use these keys for a test's input and for its expected output.
INPUTS = ("input", "inputs", "in", "stdin")
OUTPUTS = ("output", "outputs", "out", "stdout", "expected_output", "expected_stdout")
WITHIN = ("ground_truth", "test_cases", "input_output", "unit_tests")
"""The keys under which verl, SYNTHETIC-1, APPS and NeMo Gym nest the tests of a row."""
SHOWN = ("public", "sample", "visible", "example", "examples")
"""The first words of the names of test groups that may be shown to the model, as in
`public_tests`."""
PARTS = (*SHOWN, "private", "hidden", "generated")
"""The first words of the names of all groups into which a data set may divide its tests."""
COLUMNS = frozenset(
    (
        *("test_cases", "input_output", "inputs", "outputs", "fn_name"),
        *("public_tests", "private_tests", "hidden_tests", "generated_tests"),
    )
)
"""The columns whose names leave no doubt that they hold tests."""
NAME_COLUMNS = ("fn_name", "func_name", "function_name", "method_name", "class_name")
"""The columns, or keys, that name the function which the tests call, and its class. rStar-Coder
uses `func_name` and `class_name`."""
PROGRAMS = ("stdin", "stdin_stdout")
"""The names that LiveCodeBench and SYNTHETIC-1 give to tests that use standard input."""
FUNCTIONS = ("functional", "function_call")
"""The names that LiveCodeBench and SYNTHETIC-1 give to tests that call a function."""
_MAY_HOLD_CODE = re.compile("assert|pytest|def ")


class Case(NamedTuple):
    """One test, with its input and its expected output."""

    input: Any
    output: Any
    function: str | None
    """The kind of test, and the function that it calls:

    - None: the test uses standard input, and calls no function.
    - An empty string: the test calls a function, but the data set does not name it.
    - A name such as `add`, or `Solution().add` for a method: the test calls that function.
    """
    lists_arguments: bool = False
    """Whether the data set writes a call's arguments as one JSON list, as rStar-Coder does."""


def judge_fields(
    tests: Any, statement: str = "", function: str = "", signature: str | None = None
) -> dict[str, Any]:
    """Converts `tests` in any known form to the fields that a problem's judge reads. Returns an
    empty dict if there are no tests.

    `function` is the function to call if the tests name none. It is called as a method if
    `statement`, the text of the problem, has a class `Solution`. With a `signature`, the tests are
    calls of that function in any language. Raises ValueError for tests of an unknown form.
    """
    if signature is not None:
        return _typed_calls(tests, signature)
    if not is_python(tests):
        tests = unpack(tests)
    if isinstance(tests, dict) and "ground_truth" in tests and not _wraps_calls(tests):
        return judge_fields(tests["ground_truth"], statement, function)
    if fields := code_fields(_only_group(tests)):
        return fields
    cases = cases_in(tests)
    if not cases:
        return {}
    if all(case.function is None for case in cases):
        return {"tests": stdio_tests(cases), **_public_count_field(tests)}
    return _python_calls(cases, statement, function)


def _wraps_calls(tests: dict[str, Any]) -> bool:
    """Returns whether an object names the function that the tests inside it call."""
    return bool(_function_named(tests))


def _only_group(tests: Any) -> Any:
    """Returns what is inside wrappers such as `{"test_cases": ...}`, if these hold no other
    tests."""
    groups = [name for name in _group_names(tests) if tests[name]]
    if len(groups) != 1 or code_fields(tests):
        return tests
    inner = tests[groups[0]]
    if not isinstance(inner, str):
        return _only_group(inner)
    # Inputs and outputs may take megabytes, so text is parsed here only if it may hold code.
    if is_python(inner) or not _MAY_HOLD_CODE.search(inner):
        return inner
    return _only_group(unpack(inner))


def _python_calls(cases: list[Case], statement: str, function: str) -> dict[str, Any]:
    """Returns the fields of judge `function`, with Python test code that makes these calls."""
    names = {case.function or function for case in cases}
    if len(names) > 1 or "" in names:
        raise ValueError("every test must name the same function in 'fn_name'")
    [name] = names
    in_class = "class Solution" in statement and "." not in name
    cases = _with_lists_parsed(cases, parameters_shown(statement, name.rpartition(".")[2]))
    return {
        "judge": "function",
        "language": "python",
        "test_code": code_for_calls([_call(case) for case in cases]),
        "entry_point": f"Solution().{name}" if in_class else name,
        "limits": LIMITS,
    }


def _with_lists_parsed(cases: list[Case], parameters: range | None) -> list[Case]:
    """Parses the calls if each has all its arguments in one JSON list, and otherwise returns them
    unchanged. `parameters` has the numbers of arguments that the function accepts, if known."""
    by_format = all(case.lists_arguments for case in cases)
    inputs = [case.input for case in cases]
    lists = argument_lists(inputs, parameters, by_format)
    if lists is None:
        return cases
    return [
        case._replace(input=arguments, output=_parsed_result(case.output))
        for case, arguments in zip(cases, lists, strict=True)
    ]


def _public_count_field(tests: Any, function: str | None = None) -> dict[str, int]:
    """Returns the field `num_public_tests` if the first group in `tests` may be shown to the model,
    and an empty dict otherwise."""
    first_group = next(iter(_group_names(tests)), "")
    if first_group.partition("_")[0] not in SHOWN:
        return {}
    count = len(cases_in(tests[first_group], function))
    return {"num_public_tests": count} if count else {}


class SignatureError(ValueError):
    """The fault is in the field `signature`, and not in the tests that are read with it."""


def _typed_calls(tests: Any, text: str) -> dict[str, Any]:
    """Returns the fields of judge `calls` for the function whose signature is `text`."""
    try:
        signature = parse_signature(text)
    except ValueError as error:
        raise SignatureError(str(error)) from None
    tests = unpack(tests)
    num_parameters = len(signature.parameters)
    cases = _with_lists_parsed(
        cases_in(tests, signature.name), range(num_parameters, num_parameters + 1)
    )
    stored = []
    for number, case in enumerate(cases, 1):
        try:
            arguments, expected = _typed_call(case, signature).stored()
        except ValueError as error:
            raise ValueError(f"test {number}: {error}") from None
        # A call is stored in the two fields of an input/output test.
        stored.append({"stdin": arguments, "stdout": expected})
    fields = {"judge": "calls", "tests": stored, **_public_count_field(tests, signature.name)}
    return fields if stored else {}


def _typed_call(case: Case, signature: Signature) -> Call:
    """Converts a test to a call with the types of `signature`. Raises ValueError if it does not fit
    them."""
    if case.function is None:
        raise ValueError(
            "'type' or 'testtype' marks this test as using standard input, but a row with a "
            "'signature' allows only function calls; remove the test or the 'signature'"
        )
    if isinstance(case.input, str) and isinstance(case.output, str):
        return Call.parse(case.input, case.output, signature)
    arguments, expected = _call(case)
    # APPS wraps many results in a list, so the list's only element is tried next.
    is_wrapped = isinstance(expected, list) and len(expected) == 1
    results = [expected, expected[0]] if is_wrapped else [expected]
    by_name = _arguments_by_name(case.input, signature)
    readings = [*product([arguments, *by_name], results)]
    for each, result in readings:
        with suppress(ValueError):
            return Call.of(each, result, signature)
    for each, result in readings:
        with suppress(ValueError):
            restored = [*map(_as_before_table, each, signature.parameter_types)]
            restored += each[len(restored) :]
            return Call.of(restored, _as_before_table(result, signature.result), signature)
    arguments, expected = readings[-1]
    return Call.of(arguments, expected, signature)  # This raises the error.


def _arguments_by_name(given: Any, signature: Signature) -> list[list[Any]]:
    """Returns the one list of arguments in an object whose keys are the parameters, as in
    Exercism's canonical data. Returns no list for any other input."""
    if not isinstance(given, dict):
        return []
    names = [name for name, _ in signature.parameters]
    if not given.keys() >= {*names}:
        names = [*map(snake_case, names)]
        given = {snake_case(str(key)): value for key, value in given.items()}
    # A table gives each test the keys of all tests, with null for those that it lacks.
    filled = {key for key, value in given.items() if value is not None}
    return [[given[name] for name in names]] if filled <= {*names} <= given.keys() else []


def _as_before_table(value: Any, type_: Type) -> Any:
    """Undoes what a table such as Parquet does to a value. It turns integers into floats if other
    rows have floats, and gives a dictionary the keys of all others, with null."""
    parts = type_.parts
    match type_.kind, value:
        case "optional", _:
            return _as_before_table(value, parts[0])
        case "int", float() if value.is_integer() and abs(value) < 2**53:
            return int(value)
        case "list", list():
            return [_as_before_table(item, parts[0]) for item in value]
        case "tuple", list() if len(value) == len(parts):
            return [*map(_as_before_table, value, parts)]
        case "dict", dict():
            keeps_null = parts[1].kind == "optional"
            entries = (each for each in value.items() if keeps_null or each[1] is not None)
            return {key: _as_before_table(item, parts[1]) for key, item in entries}
    return value


def cases_in(tests: Any, function: str | None = None) -> list[Case]:
    """Returns the test cases in `tests`.

    `tests` may be a list of tests, a single test, or a list of inputs with a list of outputs. It
    may be JSON text, and it may be divided into groups such as public and private. A test that
    names no function calls `function`, unless it is marked as using standard input. Raises
    ValueError for any other form.
    """
    tests = unpack(tests)
    if not tests:
        return []
    if isinstance(tests, list):
        return [_case(unpack(test), function) for test in tests]
    if groups := _group_names(tests):
        for key in (*INPUTS, *OUTPUTS):
            if tests.get(key):
                raise ValueError(
                    f"the row has tests in two places, '{key}' and '{groups[0]}'; merge them, or "
                    "remove one"
                )
        function = _called_function(tests, function)
        cases = [case for name in groups for case in cases_in(tests[name], function)]
        if tests.get("func_name"):  # This key marks rStar-Coder's format.
            return [case._replace(lists_arguments=True) for case in cases]
        return cases
    return _ungrouped_cases(tests, function)


def _ungrouped_cases(tests: Any, default_function: str | None) -> list[Case]:
    """Reads an object that has either one test, or a list of inputs and a list of outputs."""
    whole = _case(tests, default_function)
    inputs = whole.input
    outputs = whole.output
    if "inputs" in tests:
        inputs, outputs = _columns(inputs, outputs, whole.function)
    if not (isinstance(inputs, list) and isinstance(outputs, list)):  # It is a single test.
        return [whole._replace(input=inputs, output=outputs)]
    if len(inputs) != len(outputs):
        raise ValueError(
            f"expected an output for each of {len(inputs)} inputs, found {len(outputs)}"
        )
    pairs = zip(inputs, outputs, strict=True)
    return [whole._replace(input=given, output=expected) for given, expected in pairs]


def _columns(inputs: Any, outputs: Any, function: str | None) -> tuple[Any, Any]:
    """Parses the columns of inputs and outputs into lists, if a CSV stores them as text. A
    program's input may itself look like a list, so without a `function`, only lists of strings are
    treated as columns."""
    try:
        lists = unpack(inputs), unpack(outputs)
    except ValueError:
        return inputs, outputs
    if not all(isinstance(each, list) for each in lists):
        return inputs, outputs
    are_strings = all(isinstance(value, str) for each in lists for value in each)
    return lists if are_strings or function is not None else (inputs, outputs)


def _group_names(tests: Any) -> list[str]:
    """Returns the names of the groups into which `tests` is divided, such as public and private."""
    names = tests if isinstance(tests, dict) else ()
    return [name for name in names if name in WITHIN or name.partition("_")[0] in PARTS]


def has_native_test_format(tests: Any) -> bool:
    """Returns whether `tests` already has the form of `Problem.tests`. Most tests do, and so skip
    the slow conversion."""
    return isinstance(tests, list) and all(
        isinstance(test, dict)
        and test.keys() == {"stdin", "stdout"}
        and isinstance(test["stdin"], str)
        and isinstance(test["stdout"], str)
        for test in tests
    )


def stdio_tests(cases: list[Case]) -> Tests:
    """Converts cases to tests for judge `stdio`. Raises ValueError if a case is a function call, or
    its input or output is not text."""
    if any(case.function is not None for case in cases):
        raise ValueError(
            "these tests call a function, but this field supports only tests that use standard "
            "input; remove the row"
        )
    return [
        {"stdin": _text("" if case.input is None else case.input), "stdout": _text(case.output)}
        for case in cases
    ]


def unpack(value: Any) -> Any:
    """Parses `value` if it is text, and returns None for empty text.

    The text may be JSON, JSON inside a JSON string, a Python literal as in data sets that were
    written with `str`, or LiveCodeBench's packed tests. Raises ValueError if it is none of these.
    """
    while isinstance(value, str):
        if not value.strip():
            return None
        for parse in (unpack_tests,) if is_packed(value) else (json.loads, _literal):
            try:
                value = parse(value)
                break
            except (*UNPARSED, TypeError):
                continue
        else:
            raise ValueError(
                f"expected JSON that lists inputs and outputs, found {value!r:.40}; put tests that "
                "are code in 'test_code'"
            )
        if is_too_deep(value):
            raise ValueError(f"the JSON is {TOO_DEEP}")
    return value


def _literal(text: str) -> Any:
    """Parses a Python literal into JSON's types. Raises TypeError for a value that JSON cannot
    represent, such as a set."""
    return json.loads(json.dumps(literal(text)))


def _case(test: Any, function: str | None) -> Case:
    """Reads one test, which is a pair of strings or an object with one input and one output."""
    if isinstance(test, list) and len(test) == 2 and all(isinstance(half, str) for half in test):
        return Case(test[0], test[1], function)
    fields = test if isinstance(test, dict) else {}
    inputs = [fields[name] for name in INPUTS if name in fields]
    outputs = [fields[name] for name in OUTPUTS if name in fields]
    if function and not outputs and "expected" in fields:  # This is Exercism's name for a result.
        outputs = [fields["expected"]]
    if len(inputs) != 1 or len(outputs) != 1:
        raise ValueError(f"expected tests, each with 'input' and 'output', found {test!r:.40}")
    [given] = inputs
    [expected] = outputs
    function = _called_function(test, function)
    if function is None:
        given = _without_stream_name(given, "stdin")
        expected = _without_stream_name(expected, "stdout")
    return Case(given, expected, function, lists_arguments=bool(test.get("func_name")))


def _without_stream_name(value: Any, stream: str) -> Any:
    """Returns the text in SandboxFusion's `{"stdin": text}` or `{"stdout": text}`. Other values are
    returned unchanged."""
    return value[stream] if isinstance(value, dict) and value.keys() == {stream} else value


def _called_function(test: dict[str, Any], default: str | None) -> str | None:
    """Returns the name of the function that `test` calls, or else `default`. Returns None
    if the test uses standard input."""
    name = _function_named(test) or default
    kind = test.get("testtype") or test.get("type")
    is_call = kind in FUNCTIONS or (name and kind not in PROGRAMS)
    return str(name or "") if is_call else None


def _function_named(test: dict[str, Any]) -> str:
    """Returns the function or the method that `test` names, or an empty string if it names none."""
    metadata = test.get("metadata")
    name = test.get("fn_name") or (metadata.get("func_name") if isinstance(metadata, dict) else "")
    name = name or test.get("func_name") or function_in_metadata(test)
    other_name = test.get("function_name") or test.get("method_name")
    if not name and other_name != "main":  # A program's `main` uses standard input.
        name = other_name
    name = str(name or "").strip()
    class_name = str(test.get("class_name") or "").strip()
    return f"{class_name}().{name}" if class_name and name.isidentifier() else name


def function_in_metadata(row: Mapping[str, Any]) -> str:
    """Returns the `func_name` in the `metadata` of a row or a test, where LiveCodeBench has it, or
    an empty string."""
    metadata = unpacked(row.get("metadata"))
    return str(metadata.get("func_name") or "") if isinstance(metadata, dict) else ""


def _text(value: Any) -> str:
    """Returns a program's input or output as text. It may be given as a list of lines, or as a
    number."""
    lines = value if isinstance(value, list) else [value]
    if not all(isinstance(line, str | int | float) for line in lines):
        raise ValueError(
            f"expected a program's input or output as text, found {value!r:.40}; if the tests call "
            "a function, name it in 'fn_name' and give each input as a list of arguments"
        )
    return "\n".join(map(str, lines))


def _call(case: Case) -> tuple[list[Any], Any]:
    """Returns the arguments and the expected result of a call. If the arguments are JSON text, a
    result that is a string is parsed as JSON too."""
    if not isinstance(case.input, str):
        arguments = case.input if isinstance(case.input, list) else [case.input]
        return arguments, case.output
    arguments = [_json(line) for line in case.input.strip().split("\n")]
    return arguments, _parsed_result(case.output)


def _parsed_result(output: Any) -> Any:
    """Returns the expected result of a call whose arguments were JSON text."""
    if not isinstance(output, str):
        return output
    try:
        return json.loads(output)
    except ValueError:
        raise ValueError(
            "expected a call's result as JSON (in which a string needs its own quotes), found "
            f"{output!r:.40}"
        ) from None


def _json(text: str) -> Any:
    try:
        return json.loads(text)
    except ValueError:
        raise ValueError(
            "expected arguments as JSON values without names, separated by newlines (such as "
            f'"[2, 7]\\n9"), found {text!r:.40}'
        ) from None
