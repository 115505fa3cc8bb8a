"""Real C++ answers: those that g++ takes are those that the compile judge takes."""

import json
import os
from concurrent.futures import ThreadPoolExecutor

import pytest

from haloforge.schema import Problem
from haloforge.verify.settings import VerifySettings
from haloforge.verify.verifier import Verifier
from tests.support.paths import DATA

pytestmark = pytest.mark.compiler
ANSWERS = DATA / "codeforces_cpp.jsonl"
DO_NOT_COMPILE = {118, 314}
"""Of every fourth line from the second, by g++ 12 with -std=c++17 alone."""


def test_those_compile_that_do_with_the_compiler_alone():
    if not ANSWERS.exists():
        pytest.skip(f"{ANSWERS} is not here")
    problem = Problem(problem_id="any", prompt="?", language="cpp")
    settings = VerifySettings(verifier="gcc", compile_wall_s=30, cache=False)
    verifier = Verifier(settings, {"any": problem})

    def verdict(line):
        completion = f"```cpp\n{json.loads(line)['response']}\n```"
        return verifier.verify({"sample_id": "s", "problem_id": "any", "completion": completion})

    lines = dict(enumerate(ANSWERS.read_text().splitlines(), 1))
    chosen = range(2, len(lines) + 1, 4)
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        verdicts = list(pool.map(verdict, map(lines.get, chosen)))
    failed = {
        number: found["diagnostics"][:300]
        for number, found in zip(chosen, verdicts, strict=True)
        if not found["compiled"]
    }
    assert failed.keys() == DO_NOT_COMPILE, failed
    assert {found["outcome"] for found in verdicts} == {
        "compiled",
        "compiled_with_warnings",
        "compile_error",
    }
