"""No sample can change which problems a score covers."""

import random

import pytest

from haloforge.benchmark.scoring import score
from haloforge.config import load_settings
from haloforge.schema import Problem
from haloforge.store.shards import Judged
from haloforge.verify.extraction.extract import MAX_COMPLETION
from haloforge.verify.settings import VerifySettings
from haloforge.verify.verifier import Verifier
from tests.support.builders.results import POLICY, judged

pytestmark = pytest.mark.compiler
RIGHT, WRONG = "def f(x):\n    return x + 1", "def f(x):\n    return 0"
WITH_FILES = "def test_f(tmp_path):\n    assert f(1) == 2"
SAVES = "def f(path):\n    open(path, 'w').write('x')"
PETS = "CREATE TABLE pets (age INT); INSERT INTO pets VALUES (1), (5);"
ECHO = {"judge": "stdio", "tests": [{"stdin": "1", "stdout": "1"}, {"stdin": "a", "stdout": "a"}]}
PROJECT = {"judge": "project", "test_command": ["pytest"], "solution_files": ["calc.py"]}
IN_PROJECT = "from calc import f\nimport {}\ndef test_f():\n    assert f(1) == 2"
FUNCTIONS = [
    RIGHT,
    WRONG,
    SAVES,
    f"import os\n{WRONG}",
    f"import not_installed\n{RIGHT}",
    "import queue\ndef f(x):\n    return queue.Queue()",
    "def f(x):\n    raise ImportError(\"No module named 'json'\")",
    "def f(x:",
]
PROGRAMS = ["print(input())", "print(1)", "print('x')", "1 / 0"]
QUERIES = ["SELECT age FROM pets WHERE age > 2", "SELECT 7", "SELECT 5", "SELECT nothing"]


def function(tests, **fields):
    return {"judge": "function", "test_code": tests, **fields}, FUNCTIONS


def checked_by(body):
    return {**ECHO, "checker": f"def check(stdin, stdout, expected):\n    {body}"}, PROGRAMS


def query(reference):
    return {"judge": "sql", "language": "sql", "database": PETS, "test_code": reference}, QUERIES


SOUND = [
    function(WITH_FILES),
    function(WITH_FILES, reference={"python": RIGHT}),
    function("assert f(1) + 1 == 3 and isinstance(f(1), int)"),
    function("def test_f():\n    if f(1) != 2:\n        import not_installed"),
    checked_by("return 1 / (stdout.strip() == expected) > 0"),
    query(QUERIES[0]),
    ({**PROJECT, "files": {"test_f.py": IN_PROJECT.format("json")}}, FUNCTIONS),
]
AT_FAULT = [
    function("from solution import f\nimport not_installed\nassert f(1) == 2"),
    function("import threading\nassert f(threading.Lock())"),
    function("f('a.txt')\nassert open('a.txt').read()", reference={"python": SAVES}),
    checked_by("return int(stdout) == int(expected)"),
    query("SELECT count(*) * 0 + 7 FROM pets"),
    ({**PROJECT, "files": {"test_f.py": IN_PROJECT.format("not_installed")}}, FUNCTIONS),
]


def problems_of(cases):
    return [
        Problem.model_validate({"problem_id": f"p{n}", "prompt": "?", "language": "python", **case})
        for n, case in enumerate(cases)
    ]


def fenced(code, language="python"):
    return f"```{language}\n{code}\n```"


def result_of(problems, completions):
    """The result of a model that gives one completion for each problem, with a new verifier."""
    verifier = Verifier(VerifySettings(), {problem.problem_id: problem for problem in problems})
    samples = [judged(n, 0, "passed", text).sample for n, text in enumerate(completions)]
    rows = [Judged(sample, verifier.verify(sample)) for sample in samples]
    verifier.close()
    settings = load_settings(None, {"benchmark.samples": 1, "benchmark.resamples": 100})
    return score(POLICY, problems, rows, settings)


def test_an_unused_import_does_not_raise_a_score():
    problems = problems_of([function(WITH_FILES)[0]] * 4)
    for start in ("", "import os\n"):
        result = result_of(problems, [fenced(start + code) for code in (RIGHT, *[WRONG] * 3)])
        assert result.measures["pass@1"].mean == 0.25
        assert result.outcomes == {"passed": 1, "wrong_answer": 3}


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(12))
def test_no_sample_changes_the_denominator_of_a_score(seed):
    chance = random.Random(seed)
    cases = [*SOUND, *AT_FAULT]
    problems = problems_of(fields for fields, _ in cases)
    without_code = ["", "I cannot do that.", "x" * (MAX_COMPLETION + 1)]
    completions = [
        chance.choice([*(fenced(code, problem.language) for code in programs), *without_code])
        for problem, (_, programs) in zip(problems, cases, strict=True)
    ]
    result = result_of(problems, completions)
    counted = [result.per_problem[problem.problem_id].n for problem in problems]
    assert counted == [1] * len(SOUND) + [0] * len(AT_FAULT) and result.complete


def test_in_training_a_wrong_sample_keeps_its_low_reward():
    [problem] = problems_of([function(WITH_FILES)[0]])
    verifier = Verifier(VerifySettings(), {"p0": problem})
    sample = {"sample_id": "s", "problem_id": "p0", "cycle": 1}
    plain, with_import = (
        verifier.verify(sample | {"code": code}) for code in (WRONG, f"import os\n{WRONG}")
    )
    for name in ("outcome", "reward", "compiled", "ran"):
        assert with_import[name] == plain[name]


@pytest.mark.slow
def test_a_name_that_the_solution_defines_is_no_missing_library():
    tests = "use Shape::*;\nuse crate::sides as count;\nfn main() { assert_eq!(count(Line), 1); }"
    fields = {"judge": "program", "language": "rust", "test_code": tests}
    problems = problems_of([fields | {"prompt": "Define `enum Shape` and `sides`."}] * 2)
    right = "enum Shape { Line }\nfn sides(_: Shape) -> u8 { 1 }"
    result = result_of(problems, [fenced(right, "rust"), fenced("fn other() {}", "rust")])
    assert result.outcomes == {"passed": 1, "compile_error": 1}
