"""`data port` records calls whatever the style of the tests, and its ports can be solved."""

import json

import numpy as np
import pytest
from click.testing import CliRunner

from haloforge.cli.main import cli
from haloforge.data.port import port as porting
from haloforge.data.port import recording
from haloforge.data.sources import find_source
from haloforge.errors import InputError
from haloforge.tasks.problems import read_problems
from tests.support.call_programs import lookup_solution
from tests.support.judging import verify_completion
from tests.support.runs import jsonl

pytestmark = pytest.mark.compiler
TOTAL = "def total(items, n):\n    print('adding')\n    return sum(items[:n]) if n else None\n"
ASSERTS = "assert total([1, 2], 2) == 3\nassert total([], 0) is None\nassert total([4], n=1) == 4"
INDENTED = "".join(f"    {line}\n" for line in ASSERTS.split("\n"))
STYLES = {
    "asserts": {"test_code": ASSERTS},
    "check": {"test_code": f"def check(total):\n{INDENTED}", "entry_point": "total"},
    "pytest": {
        "judge": "pytest",
        "test_code": "import pytest\nfrom solution import total\n"
        "@pytest.mark.parametrize('items, sum_', [([1, 2], 3), ([], None), ([4], 4)])\n"
        "def test_it(items, sum_):\n    assert total(items, len(items)) == sum_",
    },
    "calls": {
        "tests": {"fn_name": "total", "inputs": [[[1, 2], 2], [[], 0], [[4], 1]]}
        | {"outputs": [3, None, 4]}
    },
}
LEFT_OUT = {
    "its reference does not pass": ("def f(x): return x", "assert f(1) == 2"),
    "uses the type set": ("def f(x): return {x}", "assert f(1) == {1}"),
    "several types": ("def f(x): return x or 'no'", "assert f(1) == 1 and f(0) == 'no'"),
    "the order of a set": ("def f(x): return list(set(x))", "assert f([2, 1]) == [1, 2]"),
    "the same result": ("def f(x): return 1", "assert f(1) == f(2) == 1"),
    "returns nothing": ("def f(x): x.sort()", "assert f([2, 1]) is None"),
    "any number of arguments": ("def f(*x): return sum(x)", "assert f(1, 2) == 3"),
    "the order of a dictionary": (
        "def f(x): return dict(sorted(x.items()))",
        "assert list(f({'b': 1, 'a': 2})) == ['a', 'b'] and f({}) == {}",
    ),
}


def row(name, reference=TOTAL, **fields):
    return {"problem_id": name, "prompt": f"Task {name}.", "reference": reference, **fields}


def port(source, *words):
    output = source.with_name("ported.jsonl")
    command = ["data", "port", str(source), "--output", str(output), "--json", *words]
    result = CliRunner().invoke(cli, command, catch_exceptions=False)
    return json.loads(result.stdout), output


def rows_in(path):
    return [json.loads(line) for line in path.read_text().splitlines()]


def test_every_style_of_tests_gives_the_same_calls(tmp_path):
    source = jsonl(tmp_path / "a.jsonl", [row(name, **each) for name, each in STYLES.items()])
    summary, output = port(source, "--to", "rust,lua", "--prompt", "statement")
    assert summary["ports"] == {"rust": 4, "lua": 4}, summary
    ports = read_problems(str(output))
    assert [each.group for each in ports] == [name for name in STYLES for _ in range(2)]
    for each in ports:
        assert each.signature == "def total(items: list[int], n: int) -> int | None"
        assert each.calls() == [([[1, 2], 2], 3), ([[], 0], None), ([[4], 1], 4)]
        assert each.prompt.startswith("Task ") and "def total" not in each.prompt


def test_a_translation_gets_more_tests_that_keep_the_inputs_valid(tmp_path):
    source = jsonl(tmp_path / "a.jsonl", [row("one", test_code=ASSERTS)])
    _, output = port(source, "--to", "rust")
    [problem] = read_problems(str(output))
    calls = problem.calls()
    assert (len(calls), problem.num_public_tests) == (20, 3) and TOTAL in problem.prompt
    assert all(n == len(items) and result == (sum(items) or None) for (items, n), result in calls)
    assert verify_completion(problem, lookup_solution(problem, calls))["outcome"] == "passed"
    assert verify_completion(problem, lookup_solution(problem, calls[:3]))["outcome"] != "passed"
    before = output.read_text()
    assert port(source, "--to", "rust")[1].read_text() == before


def test_a_new_input_on_which_the_reference_hangs_is_dropped(tmp_path):
    halve = "def f(n):\n  steps = 0\n  while n:\n    n -= 2\n    steps += 1\n  return steps"
    tests = "assert f(4) == 2 and f(10) == 5"
    _, output = port(
        jsonl(tmp_path / "a.jsonl", [row("one", halve, test_code=tests)]), "--to", "go"
    )
    calls = read_problems(str(output))[0].calls()
    assert len(calls) > 2 and all(n == 2 * steps for [n], steps in calls)


def test_what_is_left_out_is_counted_by_reason(tmp_path):
    rows = [row(name, code, test_code=tests) for name, (code, tests) in LEFT_OUT.items()]
    source = jsonl(tmp_path / "a.jsonl", [*rows, row("good", test_code=ASSERTS)])
    summary, output = port(source, "--to", "cpp")
    assert len(summary["left_out"]) == len(LEFT_OUT)
    assert all(name in reason for reason, [name] in summary["left_out"].items())
    assert len(rows_in(output)) == 1
    with pytest.raises(InputError, match="none of its problems can be ported: 1 left out, because"):
        port(jsonl(tmp_path / "b.jsonl", rows[:1]), "--to", "cpp", "--fresh")
    with pytest.raises(InputError, match="--to: tests that call a function cannot be run in bash"):
        port(source, "--to", "bash")


def kept(tmp_path, problems, *words):
    """The ports to Lua of those `problems`, each a reference and its tests, that are kept."""
    rows = [row(name, code, test_code=tests) for name, (code, tests) in problems.items()]
    _, output = port(jsonl(tmp_path / "a.jsonl", rows), "--to", "lua", *words)
    return {each.group: each for each in read_problems(str(output))}


def test_no_way_to_make_a_set_puts_its_order_into_the_tests(tmp_path):
    tests = "assert sorted(f([9, 2, 17])) == [2, 9, 17] and len(f([3, 8])) == 2"
    sets = (
        "{n for n in x}",
        "{*x}",
        "frozenset(x)",
        "dict.fromkeys(x).keys() & x",
        "set(x).copy()",
    )
    problems = {each: (f"def f(x): return list({each})", tests) for each in sets}
    problems["sorted"] = "def f(x): return sorted({*x} | set(x))", tests
    assert [*kept(tmp_path, problems)] == ["sorted"]


def test_a_statement_is_ported_only_if_its_tests_allow_one_result(tmp_path):
    pair = "def f(n): return [n, n + 1]"
    third = "def f(n): return n / 3"
    twice = "def f(n): return 2 * n"
    problems = {
        "order": (pair, "assert f(1) == [1, 2]\nassert sorted(f(5)) == [5, 6]"),
        "tolerance": (third, "assert abs(f(1) - 0.33) < 0.01 and f(3) == 1"),
        "truth": (twice, "assert f(1) and not f(0)"),
        "listed": (twice, "assert f(1) == 2\nassert f(4) in (8, 80)"),
        "tight": (third, "assert abs(f(1) - 1 / 3) < 1e-9 and f(3) == 1"),
        "wrapped": (pair, "for n in (1, 5):\n    assert tuple(f(n)) == (n, n + 1)"),
    }
    assert [*kept(tmp_path, problems, "--prompt", "statement")] == ["tight", "wrapped"]


def test_methods_annotations_and_values_that_lua_lacks(tmp_path):
    method = "class Solution:\n    {}def f({}a, /, b): return a * b"
    on_object = "assert Solution().f(2, 3) == 6 and Solution().f(4, 5) == 20"
    problems = {
        "method": (method.format("", "self, "), on_object),
        "static": (method.format("@staticmethod\n    ", ""), on_object),
        "annotated": (
            "def f(a: list[str], b: str) -> int: return len(a) + b",
            "assert f([], 1) == 1 and f([], 2) == 2",
        ),
        "None": ("def f(a): return len(a)", "assert f([1]) == 1 and f([1, None]) == 2"),
    }
    ports = kept(tmp_path, problems)
    assert {name: each.signature for name, each in ports.items()} == {
        "method": "def f(a: int, b: int) -> int",
        "static": "def f(a: int, b: int) -> int",
        "annotated": "def f(a: list[str], b: int) -> int",
    }


def test_no_new_input_hangs_on_the_rounding_of_floats(tmp_path):
    near = "def f(a, b, gap): return abs(a - b) < gap"
    tests = "assert f(1.0, 1.25, 0.3) and not f(2.0, 1.7, 0.05) and f(2.0, 1.95, 0.3)"
    calls = kept(tmp_path, {"near": (near, tests)})["near"].calls()
    assert len(calls) == 20
    for arguments, result in calls:
        a, b, gap = np.float32(arguments)
        assert (abs(a - b) < gap) == result


def test_a_problem_of_judge_calls_is_ported(tmp_path):
    tests = [{"input": [1, 2], "output": 3}, {"input": [2, 2], "output": 4}]
    fields = {"language": "python", "signature": "def add(a: int, b: int) -> int", "tests": tests}
    rows = [row("right", "def add(x, y): return x + y", **fields)]
    rows.append(row("wrong", "def add(x, y): return x * y", **fields))
    source = jsonl(tmp_path / "a.jsonl", rows)
    summary, output = port(source, "--to", "go", "--prompt", "statement")
    assert summary["left_out"] == {"its reference does not pass its tests": ["wrong"]}
    [problem] = read_problems(str(output))
    assert problem.calls() == [([1, 2], 3), ([2, 2], 4)] and "def add" not in problem.prompt


def test_a_stopped_command_resumes(tmp_path, monkeypatch):
    source = jsonl(tmp_path / "a.jsonl", [row(str(n), test_code=ASSERTS) for n in range(6)])
    port_tests = porting.port_tests
    begun = []

    def stopping(problem, *arguments):
        begun.append(problem.problem_id)
        if len(begun) == 4:
            raise RuntimeError("stopped")
        return port_tests(problem, *arguments)

    monkeypatch.setattr(porting, "port_tests", stopping)
    one_thread = "--to", "lua", "--set", "verify.actors=1"
    with pytest.raises(RuntimeError):
        port(source, *one_thread)
    summary, _ = port(source, *one_thread)
    assert summary["ports"] == {"lua": 6} and begun.count("0") == 1
    assert not [*tmp_path.glob(".*")]


def test_the_ports_of_held_out_problems_remain_test_data(tmp_path):
    source = jsonl(tmp_path / "a.jsonl", [row(str(n), test_code=ASSERTS) for n in range(4)])
    words = ["data", "split", str(source), "--output", str(tmp_path / "parts")]
    CliRunner().invoke(cli, [*words, "--parts", "train=0.5,test=0.5"], catch_exceptions=False)
    summary, output = port(tmp_path / "parts" / "train.jsonl", "--to", "lua")
    assert not summary["is_test_data"] and find_source(str(output)).files
    port(tmp_path / "parts" / "test.jsonl", "--to", "lua", "--fresh")
    with pytest.raises(InputError, match="test data"):
        find_source(str(output))


def test_the_order_in_which_a_result_was_filled_does_not_reach_the_file(tmp_path):
    lengths = "def f(words): return {word: len(word) for word in set(words)}"
    tests = "assert len(f(list('fedcba'))) == 6 and f(['xy']) == {'xy': 2}"
    source = jsonl(tmp_path / "a.jsonl", [row("one", lengths, test_code=tests)])
    _, output = port(source, "--to", "rust")
    results = [result for _, result in read_problems(str(output))[0].calls()]
    assert len(results) > 2 and all([*result] == sorted(result, key=repr) for result in results)


def test_a_missing_module_is_named_and_is_no_obstacle_once_it_is_there(tmp_path, monkeypatch):
    source = jsonl(tmp_path / "p.jsonl", [row("a", f"import absent\n{TOTAL}", test_code=ASSERTS)])
    with pytest.raises(InputError, match="it imports absent, which the sandbox lacks"):
        port(source, "--to", "rust")
    monkeypatch.setattr(recording, "with_prelude", lambda *_: TOTAL)  # as if it were installed
    assert len(port(source, "--to", "rust")[1].read_text().splitlines()) == 1


def test_new_inputs_keep_equal_lengths_and_an_index_within_its_list(tmp_path):
    code = "def f(a, b, k): return sum(x * y for x, y in zip(a[:k], b))"
    tests = "assert f([1, 2], [3, 4], 1) == 3\nassert f([5, 6, 7], [1, 1, 2], 3) == 25"
    _, output = port(jsonl(tmp_path / "p.jsonl", [row("a", code, test_code=tests)]), "--to", "go")
    [problem] = read_problems(str(output))
    inputs = [call.arguments for call in problem.calls()]
    assert len(inputs) == 20 and all(k <= len(a) == len(b) for a, b, k in inputs)


def test_it_reads_what_prepare_reads(tmp_path):
    asserts = ["assert total([1, 2], 2) == 3", "assert total([5, 1], 1) == 5"]
    task = {"text": "Add them.", "code": TOTAL, "test_setup_code": "", "test_list": asserts}
    rows = [task | {"task_id": number, "challenge_test_list": []} for number in (11, 601)]
    copy = jsonl(tmp_path / "train.jsonl", rows)
    output = tmp_path / "go.jsonl"
    command = ["data", "port", "mbpp", "--from", str(copy), "--to", "go", "--output", str(output)]
    for _ in range(2):  # It may replace its own output.
        CliRunner().invoke(cli, command, catch_exceptions=False)
    assert [row["problem_id"] for row in rows_in(output)] == ["mbpp/601/go"], "11 is a test task"
    own = jsonl(tmp_path / "own.jsonl", [{"q": "Add them.", "mine": TOTAL, "test_list": asserts}])
    fields = ("--map=prompt=q", "--map=reference=mine", "--map=tests=test_list")
    found, _ = port(own, "--to", "go", *fields)
    assert found["ports"] == {"go": 1}
