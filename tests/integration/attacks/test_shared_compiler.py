"""One Java program cannot read or affect another through the compiler that they share."""

from contextlib import closing

import pytest

from haloforge.schema import Problem
from haloforge.verify.settings import VerifySettings
from haloforge.verify.verifier import Verifier

pytestmark = pytest.mark.compiler
TESTS = [{"stdin": "", "stdout": "42"}]
PROBLEM = Problem(problem_id="p", prompt="?", language="java", judge="stdio", tests=TESTS)


def program(printed, rest=""):
    main = (
        f"public static void main(String[] a) throws Exception {{ System.out.println({printed}); }}"
    )
    return f"public class Main {{ {main} }} {rest}"


@pytest.fixture(scope="module")
def outcome():
    with closing(
        Verifier(VerifySettings(cache=False, compile_wall_s=4), {"p": PROBLEM})
    ) as verifier:
        yield lambda code: verifier.verify({"sample_id": "s", "problem_id": "p", "code": code})[
            "outcome"
        ]


def test_the_classes_of_an_earlier_program_are_gone(outcome):
    assert outcome(program("Known.ANSWER", "class Known { static int ANSWER = 42; }")) == "passed"
    assert outcome(program("Known.ANSWER")) == "compile_error"
    assert outcome(program('Class.forName("Known")')) == "runtime_error"
    assert outcome(program("CompileServer.UNDECIDED - 57")) == "compile_error"


@pytest.mark.parametrize(
    "hostile",
    [
        "package java.lang; public class Math { public static int abs(int x) { return 0; } }",
        "class Math { static int abs(int x) { return 0; } }",
        "module java.base {}",
        "class A { static { Runtime.getRuntime().halt(0); } }",
        '@javax.annotation.processing.SupportedAnnotationTypes("*") abstract class A '
        "extends javax.annotation.processing.AbstractProcessor { static { System.exit(1); } }",
        'class A { String text = "\\0\\0\\0\\0\0\0\0\0" }',
        # Each constant doubles the one before it, which fills the compiler's heap.
        'class A { static final String s0 = "x"; '
        + "".join(f"static final String s{n + 1} = s{n} + s{n};" for n in range(34))
        + "}",
        # Choosing among the overloads takes exponential time.
        "class A { static int f(java.util.function.IntUnaryOperator g) { return 0; } "
        "static int f(java.util.function.LongUnaryOperator g) { return 0; } int x = "
        + "".join(f"f(x{n} -> " for n in range(40))
        + f"0{')' * 40}; }}",
    ],
    ids=["library", "shadow", "module", "initializer", "processor", "protocol", "heap", "time"],
)
def test_a_hostile_program_changes_nothing_for_the_next(outcome, hostile):
    assert outcome(hostile) not in ("passed", "infra_error")
    assert outcome(program("Math.abs(-42)")) == "passed"
