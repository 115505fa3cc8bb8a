"""What was judged is not run again, unless it may end otherwise."""

import shutil
import sqlite3
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest

from haloforge.schema import Limits, Outcome, Problem, Test
from haloforge.verify.cache import JudgementCache, content_key
from haloforge.verify.judges import Judgement
from haloforge.verify.sandbox import Sandbox
from haloforge.verify.settings import VerifySettings
from haloforge.verify.verifier import Verifier

pytestmark = pytest.mark.compiler
# With a known language, a verifier tries the toolchain when it starts, before boxes are counted.
ADD = Problem(
    problem_id="add",
    prompt="x",
    language="python",
    judge="stdio",
    tests=[Test(stdin="1 2\n", stdout="3\n")],
)
RIGHT = "```python\nprint(sum(map(int, input().split())))\n```"


class Counted:
    """A verifier of `problem` that counts the boxes it makes."""

    def __init__(self, monkeypatch, problem, **settings):
        self.verifier = Verifier(VerifySettings(**settings), {"add": problem})
        self.boxes = 0
        start = Sandbox.start

        def counting(sandbox, *args, **kwargs):
            self.boxes += 1
            return start(sandbox, *args, **kwargs)

        monkeypatch.setattr(Sandbox, "start", counting)

    def judge(self, completion):
        row = {"sample_id": "s", "problem_id": "add", "completion": completion}
        return self.verifier.verify(row)


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.setenv("HALOFORGE_CACHE", str(tmp_path))
    return tmp_path


def test_the_same_program_is_judged_once_by_a_verifier_and_twice_by_all(monkeypatch):
    first = Counted(monkeypatch, ADD)
    verdict = first.judge(RIGHT)
    assert verdict["outcome"] == Outcome.PASSED
    assert first.judge(RIGHT) == verdict
    assert first.boxes == 2  # compilation and test
    second = Counted(monkeypatch, ADD)
    verdict = second.judge(RIGHT)
    assert (verdict["outcome"], second.boxes) == (Outcome.PASSED, 2)
    again = Counted(monkeypatch, ADD)
    assert again.judge(f"Here it is:\n{RIGHT}") == verdict
    assert again.boxes == 0


@pytest.mark.parametrize(
    ("change", "settings"),
    [
        ({"tests": [Test(stdin="1 2\n", stdout="4\n")]}, {}),
        ({"tests": [Test(stdin="2 2\n", stdout="3\n")]}, {}),
        ({"judge": "compile"}, {}),
        ({"comparison": "exact"}, {}),
        ({"comparison": "float", "float_tolerance": 0.1}, {}),
        ({"checker": "def check(*run):\n    return True"}, {}),
        ({"judge": "function", "test_code": "assert True"}, {}),
        ({"judge": "function", "test_code": "assert True", "entry_point": "f"}, {}),
        ({"limits": Limits(memory_mb=400)}, {}),
        ({}, {"run_memory_mb": 300}),
        ({}, {"cache": False}),
    ],
)
def test_other_tests_limits_or_judges_are_judged_apart(monkeypatch, change, settings):
    for _ in range(2):
        Counted(monkeypatch, ADD).judge(RIGHT)
    other = Counted(monkeypatch, ADD.model_copy(update=change), **settings)
    other.judge(RIGHT)
    assert other.boxes > 0


@pytest.mark.parametrize(
    ("code", "outcome"),
    [
        ("while True: pass", Outcome.TIMEOUT),
        ("import random; print(random.choice([3, 3]))", Outcome.PASSED),
        ("import time; print(3 + (time.time() < 0))", Outcome.PASSED),
        ("import time; time.sleep(0.6); print(3)", Outcome.PASSED),  # near its deadline
        ("import os, signal; os.kill(os.getpid(), signal.SIGKILL)", Outcome.RUNTIME_ERROR),
        ("raise OSError('Cannot allocate memory')", Outcome.MEMORY_LIMIT),
    ],
)
def test_what_may_end_otherwise_is_judged_anew(monkeypatch, code, outcome):
    counted = Counted(monkeypatch, ADD, run_wall_s=1)
    for boxes in (2, 4):
        assert counted.judge(f"```python\n{code}\n```")["outcome"] == outcome
        assert counted.boxes == boxes


def test_what_a_second_run_contradicts_is_never_reused(folder):
    passed, failed = Judgement(Outcome.PASSED, compiled=True), Judgement(Outcome.WRONG_ANSWER)
    caches = [JudgementCache(folder) for _ in range(4)]
    for cache, judgement in zip(caches, (passed, failed, failed, failed), strict=True):
        assert cache.get("key") is None
        cache.put("key", judgement, needs_second_run=True)
    assert [cache.get("key") for cache in caches] == [None] * 4


@pytest.mark.parametrize(
    "damaged", [None, "echo 'gcc: error while loading shared libraries: libcc.so' >&2; exit 127"]
)
def test_a_compiler_that_breaks_blames_no_program(damaged):
    """The compiler is a script that passes the work on, in a folder of `verify.path`."""
    with TemporaryDirectory() as tools:
        Path(tools).chmod(0o755)
        compiler, real = Path(tools, "real"), shutil.which("gcc")
        for script, text in (("gcc", f'exec {compiler} "$@"'), ("real", f'exec {real} "$@"')):
            Path(tools, script).write_text(f"#!/bin/sh\n{text}\n")
            Path(tools, script).chmod(0o755)
        problem = ADD.model_copy(update={"language": "c"})
        code = 'int puts(const char *);\nint main() { puts("3"); }'
        sample = {"sample_id": "s", "problem_id": "add", "code": code}
        settings = VerifySettings(path=tools)
        verifier = Verifier(settings, {"add": problem})
        working = compiler.read_text()
        if damaged:
            compiler.write_text(f"#!/bin/sh\n{damaged}\n")
        else:
            compiler.unlink()
        assert verifier.verify(sample)["outcome"] == Outcome.INFRA_ERROR
        compiler.write_text(working)
        compiler.chmod(0o755)
        for each in (verifier, Verifier(settings, {"add": problem})):
            assert each.verify(sample)["outcome"] == Outcome.PASSED
        forged = sample | {"code": "#error /bin/sh: 1: gcc: not found"}
        assert verifier.verify(forged)["outcome"] == Outcome.COMPILE_ERROR


def test_without_boxes_nothing_is_kept(folder):
    """A program could write to the file that later programs are judged by."""
    with pytest.warns(UserWarning, match="unsafe_no_sandbox"):
        verifier = Verifier(VerifySettings(unsafe_no_sandbox=True), {"add": ADD})
    assert verifier.cache is None
    assert list(folder.iterdir()) == []


@pytest.mark.parametrize(
    "judgement",
    [
        Judgement(Outcome.INFRA_ERROR),
        Judgement(Outcome.TIMEOUT, is_repeatable=False),
        Judgement(Outcome.COMPILE_ERROR, is_repeatable=False),
    ],
)
def test_what_may_end_otherwise_is_not_kept(folder, judgement):
    cache = JudgementCache(folder)
    cache.put("key", judgement)
    assert cache.get("key") is None


def test_the_newest_are_kept(folder):
    cache = JudgementCache(folder)
    kept = Judgement(Outcome.PASSED, compiled=True, ran=True, tests_passed=3, diagnostics="é\n")
    for number in range(10):
        cache.put(str(number), kept)
    shorter = JudgementCache(folder, rows=4)
    assert [number for number in range(10) if shorter.get(str(number)) == kept] == [6, 7, 8, 9]


def test_a_damaged_file_is_replaced(folder):
    path = JudgementCache(folder).path
    for file in folder.iterdir():  # its log too, which would mend it
        file.unlink()
    path.write_bytes(b"no database" * 1000)
    kept = Judgement(Outcome.COMPILED)
    JudgementCache(folder).put("key", kept)
    assert JudgementCache(folder).get("key") == kept


def test_a_damaged_entry_is_a_miss(folder):
    cache, kept = JudgementCache(folder), Judgement(Outcome.COMPILED)
    cache.put("key", kept)
    with sqlite3.connect(cache.path) as database:
        database.execute("UPDATE judgements SET judgement = substr(judgement, 1, 20)")
    assert cache.get("key") is None
    cache.put("key", kept, needs_second_run=True)
    assert cache.get("key") == kept


def test_keys_tell_parts_apart():
    assert content_key("ab", "c") != content_key("a", "bc")
    assert content_key("a", ["b"]) != content_key("a", "b")
