"""One answer judged by the real verifier, for tests of the judges."""

import copy
import functools

from haloforge.schema import Problem
from haloforge.verify.settings import VerifySettings
from haloforge.verify.verifier import Verifier

SETTINGS = VerifySettings(run_wall_s=4, cache=False)


def verify(code, test_code, judge="function", **fields):
    """The verdict on Python code as the answer to a problem with these tests."""
    return verify_as({"judge": judge, "test_code": test_code, **fields}, code)


def passes(code, test_code, judge="function", **fields):
    """Asserts that the code passes all of the tests; the verdict."""
    verdict = verify(code, test_code, judge, **fields)
    assert verdict["outcome"] == "passed", verdict["diagnostics"]
    assert verdict["tests_passed"] == verdict["tests_total"] > 0
    assert verdict["ran"]
    return verdict


def verify_as(fields, code, sandbox=None):
    """The verdict on Python code as the answer to a problem with these fields, in `sandbox` or else
    in the best one that there is here."""
    return verify_answer(fields, f"~~~~~python\n{code}\n~~~~~", sandbox)


def verify_answer(fields, completion, sandbox=None, settings=SETTINGS):
    """As `verify_as`, of all that a model wrote."""
    problem = Problem.model_validate({"problem_id": "p", "prompt": "?", **fields})
    return verify_completion(problem, completion, sandbox, settings)


def verify_completion(problem, completion, sandbox=None, settings=SETTINGS):
    """The same for a whole problem."""
    verifier = copy.copy(one_verifier())
    verifier.problems = {problem.problem_id: problem}
    verifier.sandbox = sandbox or verifier.sandbox
    verifier.settings = settings
    sample = {"sample_id": "s", "problem_id": problem.problem_id, "completion": completion}
    return verifier.verify(sample)


@functools.cache
def one_verifier():
    """One for all tests, whatever their problem."""
    return Verifier(SETTINGS, {})
