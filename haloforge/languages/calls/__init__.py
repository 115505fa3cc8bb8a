"""Runs tests that are function calls. Their arguments and expected results are stored as data, so
the same tests work in every supported language.

Read `harness.py` first. `signature.py` defines the types, `values.py` checks and compares values,
and `wire.py` encodes the values that go to and from a program. `declarations.py` finds a function's
head in code, and `starters.py` checks it against the signature. Each other file has the harness for
one language. A harness generates the program that calls a solution on each test's arguments.
"""

from haloforge.languages.calls.cpp import CppHarness
from haloforge.languages.calls.csharp import CSharpHarness
from haloforge.languages.calls.go import GoHarness
from haloforge.languages.calls.harness import Harness
from haloforge.languages.calls.java import JavaHarness
from haloforge.languages.calls.javascript import JavaScriptHarness, TypeScriptHarness
from haloforge.languages.calls.lua import LuaHarness
from haloforge.languages.calls.python import PythonHarness
from haloforge.languages.calls.rust import RustHarness

HARNESSES: dict[str, Harness] = {
    harness.language.fence: harness
    for harness in (
        CppHarness(),
        RustHarness(),
        GoHarness(),
        JavaHarness(),
        CSharpHarness(),
        JavaScriptHarness(),
        TypeScriptHarness(),
        LuaHarness(),
        PythonHarness(),
    )
}
"""The harness of each supported language, by the language's name."""


def harness_for(language: str) -> Harness:
    """Returns the harness for a language. Raises ValueError if the language does not support tests
    that are function calls."""
    if language not in HARNESSES:
        raise ValueError(
            f"tests that call a function cannot be run in {language}; use one of "
            f"{', '.join(HARNESSES)}"
        )
    return HARNESSES[language]
