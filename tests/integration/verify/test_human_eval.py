"""The function judge against the package `human-eval` and EvalPlus: the same verdict on the same
samples.

They are the 164 solutions of HumanEval, and what becomes of these by small changes. All of it is
the data set's own code or ours, which is why others may run it with no box around it: of what a
model wrote nothing ever is.

EvalPlus runs no tests: it calls the answer with inputs and compares what comes back with what is
expected. Its own data are out of reach here, so both are what the tests of HumanEval ask of the
data set's own solutions.
"""

import ast
import json
import subprocess
import sys
from itertools import cycle
from typing import NamedTuple

import pytest

from tests.support.judging import SETTINGS, verify_as

pytestmark = pytest.mark.compiler
data = pytest.importorskip("human_eval.data")
PROBLEMS = data.read_problems()
MUTANTS = 6  # of one solution at most
# A process of its own, for the package switches off much of the one that it runs in. It bounds no
# memory by itself.
PACKAGE = f"""
import json, resource, sys
from contextlib import nullcontext
from human_eval import execution
from human_eval.data import read_problems
from human_eval.execution import check_correctness
# One for all samples: the start of one takes longer than most of them.
manager = execution.Manager()
execution.Manager = lambda: nullcontext(manager)
resource.setrlimit(resource.RLIMIT_AS, (1 << 30, 1 << 30))
problems = read_problems()
for line in sys.stdin:
    task, program = json.loads(line)
    # The package puts prompt and completion together; this is a program already.
    found = check_correctness({{**problems[task], "prompt": ""}}, program, {SETTINGS.run_wall_s})
    print(json.dumps(found["result"]), flush=True)
"""
SWAPS = {
    ast.Add: ast.Sub,
    ast.Sub: ast.Add,
    ast.Mult: ast.Add,
    ast.Div: ast.Mult,
    ast.FloorDiv: ast.Div,
    ast.Mod: ast.FloorDiv,
    ast.Lt: ast.LtE,
    ast.LtE: ast.Lt,
    ast.Gt: ast.GtE,
    ast.GtE: ast.Gt,
    ast.Eq: ast.NotEq,
    ast.NotEq: ast.Eq,
    ast.And: ast.Or,
    ast.Or: ast.And,
}
BODIES = {
    "no body": "    pass\n",
    "an exception": "    raise ValueError('not today')\n",
    "the end": "    raise SystemExit(0)\n",
    "a missing import": "    import no_such_module\n    return no_such_module.solve()\n",
    "no end to recursion": "    return {entry_point}(*locals().values())\n",
    "a syntax error": "    return (\n",
}


def changes(node):
    """What may take the place of a field of a node."""
    match node:
        case ast.Constant(value=bool(value)):
            yield "value", not value
        case ast.Constant(value=int(value)):
            yield "value", value + 1
        case ast.Constant(value=str(value)):
            yield "value", f"{value}x"
        case ast.BinOp(op=op) | ast.BoolOp(op=op) if type(op) in SWAPS:
            yield "op", SWAPS[type(op)]()
        case ast.Compare(ops=[op, *others]) if type(op) in SWAPS:
            yield "ops", [SWAPS[type(op)](), *others]
        case ast.Return():
            yield "value", ast.Constant(None)


def mutants(prompt, solution):
    """What was changed in the solution, and the program that this makes of it."""
    tree = ast.parse(prompt + solution)
    for node in list(ast.walk(tree)):
        if not isinstance(node, ast.stmt | ast.expr) or node.lineno <= prompt.count("\n"):
            continue
        for field, value in changes(node):
            before = getattr(node, field)
            setattr(node, field, value)
            yield f"line {node.lineno}: {ast.unparse(node)}", ast.unparse(tree)
            setattr(node, field, before)


class Sample(NamedTuple):
    """A program for a task, and what it is."""

    task: str
    name: str
    program: str


def samples(tasks):
    """Right ones, and many that fail: changed ones, and one of BODIES in turn."""
    found, bodies = [], cycle(BODIES.items())
    for task in tasks:
        problem = PROBLEMS[task]
        prompt, solution = problem["prompt"], problem["canonical_solution"]
        changed = list(mutants(prompt, solution))
        found.append(Sample(task, "its solution", prompt + solution))
        name, body = next(bodies)
        found.append(Sample(task, name, prompt + body.format(**problem)))
        found += [Sample(task, *each) for each in changed[:: -(-len(changed) // MUTANTS)]]
    return found


def fields(task):
    """What our judge is told of a problem."""
    problem = PROBLEMS[task]
    return {
        "judge": "function",
        "test_code": problem["test"],
        "entry_point": problem["entry_point"],
    }


@pytest.fixture(scope="module")
def ours():
    """Our verdict on each sample."""
    assert len(PROBLEMS) == 164
    return {each: verify_as(fields(each.task), each.program) for each in samples(list(PROBLEMS))}


def disagreements(ours, judge):
    """The samples whose verdicts differ from those of `judge`, a program that reads samples as
    PACKAGE does; fails where too few of them fail."""
    lines = "".join(f"{json.dumps([each.task, each.program])}\n" for each in ours)
    done = subprocess.run(
        [sys.executable, "-c", judge], input=lines, capture_output=True, text=True, check=True
    )
    differ, failed = [], 0
    for (sample, found), line in zip(ours.items(), done.stdout.splitlines(), strict=True):
        theirs, what = json.loads(line), f"{sample.task}, {sample.name}"
        assert sample.name != "its solution" or theirs == "passed", (what, theirs)
        failed += theirs != "passed"
        if (theirs == "passed") != (found["outcome"] == "passed"):
            differ.append(f"{what}: {theirs!r}, {found['outcome']}: {found['diagnostics']}")
    assert failed > len(PROBLEMS) * 4
    return differ


@pytest.mark.timeout(1800)
def test_all_verdicts_are_those_of_the_package(ours):
    assert disagreements(ours, PACKAGE) == []


FIND_ZERO = "HumanEval/32"
# A process of its own, as for the package `human-eval`. EvalPlus forks it for each sample.
CALLS = """
import copy, json, os, sys
os.environ["EVALPLUS_MAX_MEMORY_BYTES"] = str(1 << 30)
from evalplus.eval import untrusted_check
from human_eval.data import read_problems

problems = read_problems()

def calls(problem):
    "The inputs that the tests give to the solution, and what it returns."
    inputs, results = [], []
    names = {}
    exec(problem["prompt"] + problem["canonical_solution"] + "\\n" + problem["test"], names)
    solution = names[problem["entry_point"]]
    def candidate(*given):
        inputs.append(copy.deepcopy(given))
        results.append(copy.deepcopy(solution(*given)))
        return results[-1]
    names["check"](candidate)
    return inputs, results
"""
EVALPLUS = f"""{CALLS}
known = {{}}
for line in sys.stdin:
    task, program = json.loads(line)
    problem = problems[task]
    if task not in known:
        known[task] = calls(problem)
    inputs, expected = known[task]
    # Its own rule for find_zero fails every answer; see the test of it.
    dataset, tolerance = ("other", 1e-4) if task == "{FIND_ZERO}" else ("humaneval", 0)
    found, _ = untrusted_check(
        dataset, program, inputs, problem["entry_point"], expected, tolerance,
        [0.0] * len(inputs), fast_check=True, min_time_limit={SETTINGS.run_wall_s},
    )
    print(json.dumps("passed" if found == "pass" else found), flush=True)
"""
# The sample that passes HumanEval's tests, by our judge and the package's, and fails by EvalPlus.
LOOSE = "HumanEval/52", "line 12: return None"


@pytest.mark.timeout(1800)
def test_all_verdicts_but_one_are_those_of_evalplus(ours):
    pytest.importorskip("evalplus.eval")
    [found] = disagreements(ours, EVALPLUS)
    assert found.startswith(f"{', '.join(LOOSE)}: 'fail', passed")


def test_evalplus_is_right_about_none_for_false():
    """The tests of HumanEval/52 say `assert not candidate(...)`, and so let None pass. Its prompt
    shows False; our judge finds the same as EvalPlus where the test asks for that."""
    task, name = LOOSE
    [program] = [each.program for each in samples([task]) if each.name == name]
    example = "below_threshold([1, 20, 4, 10], 5)"
    assert f">>> {example}\n    False" in PROBLEMS[task]["prompt"]
    loose, strict = (
        verify_as({**fields(task), "test_code": f"assert {test}"}, program)["outcome"]
        for test in (f"not {example}", f"{example} == False")
    )
    assert (loose, strict) == ("passed", "wrong_answer")


FAILS_ALL = f"""{CALLS}
from evalplus.eval._special_oracle import _poly
problem = problems["{FIND_ZERO}"]
inputs, results = calls(problem)
solution = problem["prompt"] + problem["canonical_solution"]
limits = [1.0] * len(inputs)
found = untrusted_check("humaneval", solution, inputs, "find_zero", results, 1e-4, limits)
furthest = max(abs(_poly(*given, x)) for given, x in zip(inputs, results))
print(json.dumps([*found, furthest]))
"""


def test_evalplus_is_wrong_to_fail_every_answer_to_find_zero():
    """Its rule for HumanEval/32 counts no input as passed, and so fails what it found right: there
    its other rules judge above. By its own polynomial the data set's solution finds zeros."""
    pytest.importorskip("evalplus.eval")
    done = subprocess.run([sys.executable, "-c", FAILS_ALL], stdout=subprocess.PIPE, check=True)
    verdict, details, furthest = json.loads(done.stdout)
    assert (verdict, details) == ("fail", [])
    assert furthest < 1e-4
    solution = PROBLEMS[FIND_ZERO]["prompt"] + PROBLEMS[FIND_ZERO]["canonical_solution"]
    assert verify_as(fields(FIND_ZERO), solution)["outcome"] == "passed"
