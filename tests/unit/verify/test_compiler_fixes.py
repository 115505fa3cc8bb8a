"""rustc's suggestions repair near misses, and never change a verdict or the given code."""

import json
from contextlib import closing
from random import Random
from unittest import TestCase

import pytest

from haloforge.config import load_settings
from haloforge.errors import InputError
from haloforge.languages.rust_fixes import CHECK, apply_suggestions
from haloforge.stages.preflight import check_raft
from haloforge.verify.sandbox import Sandbox
from haloforge.verify.settings import VerifySettings
from haloforge.verify.verifier import Verifier
from tests.support.call_programs import calls_problem

STARTER = "fn pick(items: Vec<isize>, n: isize) -> isize {"
PROBLEM = calls_problem(
    "def pick(items: list[int], n: int) -> int",
    [([[5, 7, 9], 1], 7), ([[4, 2, 8], 2], 8)],
    "rust",
    starter_code={"rust": STARTER},
)


@pytest.fixture(scope="module")
def verify():
    verifier = Verifier(VerifySettings(cache=False, compiler_fixes=True), {"p": PROBLEM})

    def verdict_on(body):
        completion = f"```rust\n{STARTER}\n    {body}\n}}\n```"
        sample = {"sample_id": "s", "problem_id": "p", "completion": completion, "cycle": 1}
        verdict = verifier.verify(sample)
        assert verdict["fixed_code"] is None
        return verifier.verify(sample | {"verdict_to_fix": verdict})

    yield verdict_on
    verifier.close()


@pytest.mark.compiler
@pytest.mark.parametrize(
    ("body", "fixed"),
    [
        ("items[n]", "items[n as usize]"),
        ("// é 日本\n    items[n + 1 - 1]", "items[(n + 1 - 1) as usize]"),
        ("items[n..n + 1][0]", "items[n as usize..(n + 1) as usize][0]"),
        (
            'let text = String::from("0");\n    items[n as usize + text[n - n..].len() - 1]',
            "text[(n - n) as usize..]",
        ),
        (
            "items[same(n)]\n}\n\nfn same(n: isize) -> usize {\n"
            "    n as usize + HashSet::<u8>::new().len()",
            "}\n\nuse std::collections::HashSet;\n\nfn same",
        ),
        ("n += 0;\n    items[n as usize]", "{\n    let mut n = n;\n    n += 0;"),
        (
            "let seen: HashSet<isize> = HashSet::new();\n    items[n]",
            "{\n    use std::collections::HashSet;\n",
        ),
    ],
)
def test_a_near_miss_is_fixed_after_the_given_code(verify, body, fixed):
    verdict = verify(body)
    assert (verdict["outcome"], verdict["reward"]) == ("compile_error", 0)
    assert verdict["fixed_code"].startswith(STARTER) and fixed in verdict["fixed_code"]


@pytest.mark.compiler
@pytest.mark.parametrize("body", ["items[n - 1]", "items.no_such_thing(n)", "items[n as usize]"])
def test_a_wrong_a_hopeless_and_a_right_program_get_no_fix(verify, body):
    assert verify(body)["fixed_code"] is None


@pytest.mark.compiler
def test_a_fix_is_cached_and_an_error_without_a_suggestion_needs_no_compiler(tmp_path, monkeypatch):
    monkeypatch.setenv("HALOFORGE_CACHE", str(tmp_path))
    checks, run = [], Sandbox.run

    def counted(sandbox, command, *rest, **options):
        checks.extend([command] * (command == CHECK))
        return run(sandbox, command, *rest, **options)

    def checks_for(body):
        checks.clear()
        sample = {"sample_id": "s", "problem_id": "p", "code": f"{STARTER} {body} }}", "cycle": 1}
        with closing(Verifier(VerifySettings(), {"p": PROBLEM})) as verifier:
            verdict = verifier.verify(sample | {"verdict_to_fix": verifier.verify(sample)})
        return len(checks), bool(verdict["fixed_code"])

    monkeypatch.setattr(Sandbox, "run", counted)
    assert [checks_for("items[n]"), checks_for("items[n]")] == [(2, True), (0, True)]
    assert checks_for("qqqqqqqq(items, n)") == (0, False)


def test_no_suggestion_changes_the_starter():
    random = Random(0)
    code = f"{STARTER}\n    items[n] + other[n..]\n}}".encode()

    def span():
        start = random.randrange(len(code))
        return {
            "file_name": random.choice(["main.rs", "main.rs", "core/slice.rs"]),
            "byte_start": start,
            "byte_end": start + random.randrange(8),
            "is_primary": True,
            "suggested_replacement": random.choice([None, "", "mut ", "use a::b;\n", "&é"]),
            "suggestion_applicability": random.choice(["MaybeIncorrect", "HasPlaceholders"]),
        }

    def error():
        message = random.choice(["mismatched types", "the type `[u8]` cannot be indexed by `i8`"])
        children = [{"spans": [span(), span()]} for _ in range(random.randrange(3))]
        return {"level": "error", "message": message, "spans": [span()], "children": children}

    results = set()
    for _ in range(2000):
        output = "\n".join(json.dumps(error()) for _ in range(3)).encode()
        results.add(apply_suggestions(code, output[: -random.choice([1, 50])], STARTER.encode()))
    assert len(results) > 100 and all(fixed.startswith(STARTER.encode()) for fixed in results)


@pytest.mark.parametrize(
    ("setting", "message"),
    [
        ("raft.objective=grpo", "verify.compiler_fixes needs raft.objective=raft"),
        ("raft.prompts=formulas", "needs problems in Rust, but formulas has none"),
    ],
)
def test_a_run_in_which_fixes_could_have_no_effect_is_refused(setting, message):
    with pytest.raises(InputError, match=message):
        check_raft(load_settings(None, {"verify.compiler_fixes": True}, [setting]))


def test_a_fix_that_cannot_be_tried_is_logged_and_keeps_the_verdict(verify, monkeypatch):
    def fail(*arguments):
        raise OSError("no space left on device")

    monkeypatch.setattr("haloforge.verify.verifier.fixed_by_compiler", fail)
    with TestCase().assertLogs("haloforge.verify.verifier", "WARNING") as logs:
        verdict = verify("items[n]")
    assert (verdict["outcome"], verdict["fixed_code"]) == ("compile_error", None)
    [logged] = logs.output
    assert "problem p could not be tested" in logged and "no space left on device" in logged
