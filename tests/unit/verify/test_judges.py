"""Comparing output, choosing a toolchain, and settings: the parts that run nothing."""

from dataclasses import replace
from functools import partial

import pytest

from haloforge.errors import InputError, ResourceError
from haloforge.languages import LANGUAGES
from haloforge.sandbox import places
from haloforge.sandbox.process import RunResult
from haloforge.schema import Outcome, Problem
from haloforge.verify.judges.comparison import outputs_match
from haloforge.verify.judges.judgement import describe_ending
from haloforge.verify.judges.stdio import judge_run
from haloforge.verify.kinds import needed_toolchain
from haloforge.verify.settings import VerifySettings
from haloforge.verify.toolchains import language_of, require, select


@pytest.mark.parametrize(
    ("printed", "expected"),
    [
        (b"3\n", b"3"),
        (b"3", b"3\n\n\n"),
        (b"1 2 \t\n3\r\n", b"1 2\n3"),
        (b"", b"\n"),
        (b"a\n\nb\n", b"a\n\nb"),
        (b"\xff\n", b"\xff"),
    ],
)
def test_white_space_at_the_ends_does_not_matter(printed, expected):
    assert outputs_match(printed, expected, "whitespace")
    assert outputs_match(printed, expected, "exact") is (printed == expected)


@pytest.mark.parametrize(
    ("printed", "expected"),
    [
        (b"3 ", b"4"),
        (b" 3", b"3"),
        (b"1  2", b"1 2"),
        (b"a\nb", b"a\n\nb"),
        (b"\n3", b"3"),
        (b"3\n3", b"3"),
        (b"", b"3"),
        (b"yes", b"YES"),
    ],
)
def test_all_else_does(printed, expected):
    assert not outputs_match(printed, expected, "whitespace")
    assert not outputs_match(printed, expected, "exact")


@pytest.mark.parametrize(
    ("printed", "expected"),
    [
        (b"0.3333333", b"0.33333333333"),
        (b"1e+06", b"1000000.5"),  # relative
        (b"0.0000001", b"0"),  # absolute
        (b"3", b"3.0000001"),
        (b".5 5.", b"0.5\n5"),
        (b"+3 -0", b"3 0"),
        (b"2.000", b"2"),
        (b"1e+16", b"10000000000000000"),
        (b"NaN -nan Infinity -INF", b"nan nan inf -inf"),
        (b"Case 1: 2.0000001", b"Case 1: 2"),
        (b"1" * 100_000, b"1" * 100_000),
        (b"1e999", b"1e999"),
        (b"  1.5\r\n\n", b"1.5"),
        (b"\xff", b"\xff"),
    ],
)
def test_floats_may_differ_by_the_tolerance(printed, expected):
    assert outputs_match(printed, expected, "float")
    assert outputs_match(expected, printed, "float")


@pytest.mark.parametrize(
    ("printed", "expected"),
    [
        (b"0.33", b"0.333333"),
        (b"1000000001", b"1000000000"),  # integers are equal or not
        (b"007", b"7"),  # words of digits
        (b"1000.0", b"1e3"),
        (b"-5", b"5"),
        (b"1 2", b"1"),
        (b"", b"1"),
        (b"nan", b"1"),
        (b"inf", b"1e308"),
        (b"inf", b"-inf"),
        (b"nan", b"inf"),
        (b"1e999", b"inf"),
        (b"1e999", b"2e999"),
        (b"1" * 100_000, b"1" * 99_999 + b"2"),
        (b"1." + b"0" * 100_000, b"1"),
        (b"1_000", b"1000"),
        (b"0x10", b"16"),
        (b"yes", b"YES"),
        ("\u0663".encode(), b"3"),
        (b"1.5f", b"1.5"),
        (b"1e", b"1"),
    ],
)
def test_other_tokens_differ(printed, expected):
    assert not outputs_match(printed, expected, "float")
    assert not outputs_match(expected, printed, "float")


def test_where_integers_are_wanted_the_tolerance_is_absolute():
    assert not outputs_match(b"1000000001.0", b"1000000000", "float")
    assert not outputs_match(b"1.2345678901234568e+17", b"123456789012345677", "float")
    assert outputs_match(b"1000000001", b"1000000000.5", "float")


def test_the_tolerance_is_the_problem_s():
    assert outputs_match(b"3.15", b"3.14", "float", 0.01)
    assert not outputs_match(b"3.15", b"3.14", "float", 0.001)
    assert not outputs_match(b"3.1400001", b"3.14", "whitespace", 0.01)


STDIO = {"judge": "stdio", "tests": [{"stdin": "", "stdout": "1"}]}
FUNCTION = {"judge": "function", "test_code": "assert f(1) == 2"}


@pytest.mark.parametrize(
    ("fields", "reason"),
    [
        ({"judge": "function"}, "'judge' is 'function' needs the field 'test_code'"),
        ({"judge": "pytest", "test_code": ""}, "'pytest' needs the field 'test_code'"),
        (
            {**FUNCTION, "test_code": "assert (f(1)"},
            "'test_code' does not parse as Python: .*line 1",
        ),
        ({**FUNCTION, "entry_point": "f()"}, r"a name or 'Class\(\).method', not 'f\(\)'"),
        (
            {**FUNCTION, "comparison": "float"},
            "'comparison' works only if 'judge' is 'stdio', but it is 'function'",
        ),
        (
            {**FUNCTION, "checker": "x"},
            "'checker' works only if 'judge' is 'stdio', but it is 'function'",
        ),
        ({"test_code": "x"}, "'test_code' works only if .* 'pytest' or .*, but it is 'compile'"),
        (
            {**STDIO, "entry_point": "f"},
            "'entry_point' works only if .* 'project', but it is 'stdio'",
        ),
        ({**STDIO, "float_tolerance": 0.1}, "'float_tolerance' needs 'comparison' to be 'float'"),
        ({**STDIO, "comparison": "float", "float_tolerance": 0}, "float_tolerance"),
        ({**STDIO, "comparison": "fuzzy"}, "comparison"),
        ({**STDIO, "checker": "def check("}, "'checker' does not parse"),
        ({**STDIO, "checker": "x = 1"}, r"'checker' must define check\(stdin, stdout, expected\)"),
        (
            {**STDIO, "checker": "def check(a, b, c): ...", "comparison": "float"},
            "'checker' cannot be combined with 'comparison'",
        ),
    ],
)
def test_fields_that_do_not_fit_are_refused(fields, reason):
    with pytest.raises(ValueError, match=reason):
        Problem.model_validate({"problem_id": "p", "prompt": "?", **fields})


def test_tests_in_python_are_for_python():
    problem = Problem.model_validate({"problem_id": "p", "prompt": "?", **FUNCTION})
    row = needed_toolchain("auto", problem)
    assert row is not None
    assert (problem.language, row.language) == ("python", "python")
    with pytest.raises(InputError, match="problem p: judge 'function' is for Python, not cpp"):
        needed_toolchain("gcc", problem)
    with pytest.raises(InputError, match="problem p: judge 'function' is for Python, not rust"):
        needed_toolchain("auto", problem.model_copy(update={"language": "rust"}))


run = partial(replace, RunResult(0, None, False, False, b"3\n", b"", 5.0))


@pytest.mark.parametrize(
    ("result", "outcome"),
    [
        (run(), Outcome.PASSED),
        (run(stdout=b"4"), Outcome.WRONG_ANSWER),
        (run(exit_code=1), Outcome.RUNTIME_ERROR),
        (run(exit_code=None, signal=11), Outcome.RUNTIME_ERROR),
        (run(exit_code=None, timed_out=True), Outcome.TIMEOUT),
        (run(exit_code=None, output_truncated=True), Outcome.OUTPUT_LIMIT),
        (run(exit_code=None, memory_exceeded=True), Outcome.MEMORY_LIMIT),
        (run(exit_code=1, memory_exceeded=True), Outcome.MEMORY_LIMIT),
        (run(exit_code=None), Outcome.RUNTIME_ERROR),
        (run(exit_code=1, disk_full=True), Outcome.OUTPUT_LIMIT),
        (run(disk_full=True), Outcome.PASSED),
        (run(exit_code=None, signal=25), Outcome.OUTPUT_LIMIT),
    ],
)
def test_right_output_is_no_pass_unless_it_ended_well(result, outcome):
    assert judge_run(result, outputs_match(result.stdout, b"3", "whitespace"))[0] is outcome


@pytest.mark.parametrize(
    ("verifier", "problem", "answer", "language"),
    [
        ("auto", "c++", None, "cpp"),
        ("auto", "C", "cpp", "c"),
        ("auto", None, "py", "python"),
        ("auto", None, None, None),
        ("gcc", None, None, "cpp"),
        ("gcc", None, "c", "c"),
        ("gcc", "python", "cpp", "cpp"),
        ("python", "cpp", "cpp", "python"),
    ],
)
def test_toolchain(verifier, problem, answer, language):
    row = select(verifier, problem, answer)
    assert (row.language if row else None) == language


def test_tags_belong_to_one_language():
    for name, language in LANGUAGES.items():
        assert {language_of(tag) for tag in (name, *language.tags)} == {name}
    assert language_of("fortran") is None
    assert language_of("") is None


def test_unknown_verifier_names_the_nearest():
    with pytest.raises(InputError, match=r"'gc'; did you mean 'gcc'\? Known: auto, gcc, python"):
        VerifySettings(verifier="gc")


def test_missing_compiler_names_what_to_install(monkeypatch):
    monkeypatch.setattr(places, "SYSTEM_PATH", "/nonexistent")
    monkeypatch.setenv("PATH", "/nonexistent")
    with pytest.raises(ResourceError, match=r"g\+\+; apt-get install g\+\+"):
        require(select("gcc", "cpp", None))


@pytest.mark.parametrize(
    ("stderr", "reason"),
    [
        ("", ""),
        ("reading\ngave up\n", "gave up"),
        ("Traceback (most recent call last):\n  x\nKeyError: 1\n", "KeyError: 1"),
        ("KeyError: 1\n\nDuring handling of it:\n\nValueError: 2\n", "ValueError: 2"),
        ("panic: no\n\ngoroutine 1 [running]:\n\t/box/main.go:3 +0x65\n", "panic: no"),
        ("/box/main.js:1\nthrow x\n^\n\nError: no\n    at x\n\nNode.js v20\n", "Error: no"),
        (
            'Exception in thread "main" java.lang.RuntimeException: no\n\tat Solution.main\n',
            'Exception in thread "main" java.lang.RuntimeException: no',
        ),
        (
            "\nthread 'main' panicked at main.rs:1:13:\nno\nnote: run with `RUST_BACKTRACE=1`\n",
            "thread 'main' panicked at main.rs:1:13: no",
        ),
    ],
)
def test_the_line_that_tells_why_it_ended(stderr, reason):
    ended = run(exit_code=3, stderr=stderr.encode())
    assert describe_ending(ended) == f"ended with status 3: {reason}".removesuffix(": ")


def test_a_signal_is_told_by_its_name():
    assert (
        describe_ending(run(exit_code=None, signal=11)) == "died of signal 11 (Segmentation fault)"
    )
    thrown = b"terminate called after throwing an instance of 'std::out_of_range'\n  what():  at\n"
    aborted = run(exit_code=None, signal=6, stderr=thrown)
    assert describe_ending(aborted) == "died of signal 6 (Aborted) what():  at"
