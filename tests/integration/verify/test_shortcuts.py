"""The fast ways to build a program give the verdicts of the usual commands."""

import os
import signal
from contextlib import closing
from dataclasses import replace
from pathlib import Path

import pytest

from haloforge.languages.language import build_and_print
from haloforge.schema import Problem
from haloforge.verify import toolchains
from haloforge.verify.judges import build
from haloforge.verify.settings import VerifySettings
from haloforge.verify.toolchain_check import with_working_shortcut
from haloforge.verify.verifier import Verifier

pytestmark = pytest.mark.compiler


def rust(body):
    return f"fn main() {{ {body} }}"


def go(body, imports='"fmt"'):
    return f"package main\n\nimport ({imports})\n\nfunc main() {{ {body} }}"


def java(body, rest="", name="Main"):
    return f"public class {name} {{ public static void main(String[] a) {{ {body} }} }} {rest}"


PRINT = "System.out.println(42);"
PROGRAMS = [
    ("rust", rust('println!("{}", 42);'), "passed"),
    ("rust", rust('let unused = 1; println!("{}", 41);'), "wrong_answer"),
    (
        "rust",
        rust('let n = std::env::args().count() as u8; println!("{}", 255 + n * 43);'),
        "passed",
    ),
    ("rust", rust('debug_assert!(false); println!("{}", 42);'), "passed"),
    (
        "rust",
        rust('println!("{}", (std::env::args().count() as i128 * 84 / 2) as f64 * 0f64.cos());'),
        "passed",
    ),
    ("rust", rust("let items: Vec<u8> = vec![]; items[0];"), "runtime_error"),
    ("rust", rust("let x: u8 = 255 + 1;"), "compile_error"),
    ("rust", "fn other() {}", "compile_error"),
    ("rust", 'extern "C" { fn missing(); } fn main() { unsafe { missing() } }', "compile_error"),
    ("go", go("fmt.Println(42)"), "passed"),
    ("go", go("fmt.Println(42)", '"fmt"; "os"'), "compile_error"),
    ("go", go("fmt.Println(42)", '"fmt"; _ "internal/cpu"'), "compile_error"),
    ("go", go("var m map[int]int; m[0] = 1; fmt.Println(m)"), "runtime_error"),
    ("go", go("fmt.Println(42)") + "\nfunc bodiless()", "compile_error"),
    ("go", "package main\n\nfunc other() {}", "compile_error"),
    ("java", java(PRINT), "passed"),
    ("java", "package a.b;\n" + java(PRINT, name="Other"), "passed"),
    ("java", java("java.util.List raw = null; " + PRINT), "passed"),
    ("java", java('System.out.println("é😀".codePointAt(1) - 128470);'), "passed"),
    ("java", java("int x = true;"), "compile_error"),
    ("java", java("throw new Error();"), "runtime_error"),
    ("java", java("int x = " + "(" * 50_000 + "1" + ")" * 50_000 + ";"), "compile_error"),
]


@pytest.fixture(scope="module")
def verifier():
    with closing(Verifier(VerifySettings(cache=False), {})) as started:
        yield started


def verdict_on(verifier, language, code, tests=1):
    cases = [{"stdin": "", "stdout": "42"}] * tests
    problem = Problem(problem_id="p", prompt="?", language=language, judge="stdio", tests=cases)
    return verifier.verify({"sample_id": "s", "problem": problem, "code": code})


@pytest.fixture
def builds(monkeypatch):
    """Says for each compilation whether its program was optimised."""
    optimised, compile_answer = [], build.compile_answer

    def noted(*arguments, **options):
        compilation = compile_answer(*arguments, **options)
        optimised.append(compilation.is_optimised)
        return compilation

    monkeypatch.setattr(build, "compile_answer", noted)
    return optimised


def before_javacs_trace(verdict):
    """Leaves out the frames of a stack overflow in javac, which differ from run to run."""
    return verdict["diagnostics"].partition("java.lang.StackOverflowError")[:2]


@pytest.mark.parametrize(("language", "code", "outcome"), PROGRAMS, ids=lambda value: value[:60])
def test_the_usual_command_agrees(verifier, monkeypatch, language, code, outcome):
    fast = verdict_on(verifier, language, code)
    monkeypatch.setattr("haloforge.verify.judges.compilation._take_shortcut", lambda *_: None)
    usual = verdict_on(verifier, language, code)
    assert fast["outcome"] == outcome, fast["diagnostics"]
    for field in ("outcome", "reward", "warnings"):
        assert fast[field] == usual[field]
    if language == "java":
        assert before_javacs_trace(fast) == before_javacs_trace(usual)


@pytest.mark.parametrize("language", ["rust", "go", "java"])
def test_an_ordinary_program_needs_no_usual_command(verifier, monkeypatch, language):
    code = next(code for name, code, _ in PROGRAMS if name == language)
    verdict_on(verifier, language, code)  # The toolchain's check uses that command.
    monkeypatch.setattr("haloforge.verify.judges.compilation._run_compiler", None)
    assert verdict_on(verifier, language, code)["outcome"] == "passed"
    assert (
        verdict_on(verifier, language, code.replace("42", "nothing"))["outcome"] == "compile_error"
    )


@pytest.mark.parametrize(
    "body",
    [
        "let sum: u64 = (0..std::env::args().count() as u64 * 4_000_000_000).sum(); "
        'println!("{}", sum.min(42));',
        "fn down(n: u64) -> u64 { if n == 0 { 42 } else { down(n - 1) } } "
        'println!("{}", down(1 << 30));',
    ],
    ids=["time", "stack"],
)
def test_a_program_that_needs_optimising_gets_it_once(verifier, builds, body):
    assert verdict_on(verifier, "rust", rust(body), tests=3)["outcome"] == "passed"
    assert builds == [False, True]


def test_a_users_flags_apply(builds):
    settings = VerifySettings(cache=False, languages=[{"extends": "rust", "flags": ["-Dwarnings"]}])
    with closing(Verifier(settings, {})) as strict:
        assert verdict_on(strict, "rust", PROGRAMS[1][1])["outcome"] == "compile_error"
    assert builds == [True]


def test_a_shortcut_that_rejects_the_example_is_not_taken(verifier):
    sound = toolchains.as_installed(toolchains.select("auto", "go", None))
    broken = replace(sound, shortcut=replace(sound.shortcut, compile=build_and_print("exit 1")))
    assert with_working_shortcut(broken, verifier.sandbox, verifier.settings).shortcut is None


def test_javac_starts_again_after_its_death(verifier):
    verdict_on(verifier, "java", java(PRINT))
    [server] = verifier.sandbox.compile_servers.values()
    for _ in range(4):
        for pid in server._box.processes():
            os.kill(pid, signal.SIGKILL)
        assert verdict_on(verifier, "java", java(PRINT))["outcome"] == "passed"
        assert verdict_on(verifier, "java", java(PRINT))["outcome"] == "passed"
        assert server._box.processes()


def test_closing_the_sandbox_ends_javac():
    with closing(Verifier(VerifySettings(cache=False), {})) as own:
        verdict_on(own, "java", java(PRINT))
        [server] = own.sandbox.compile_servers.values()
        pids = server._box.processes()
    assert pids and not any(Path(f"/proc/{pid}").exists() for pid in pids)
