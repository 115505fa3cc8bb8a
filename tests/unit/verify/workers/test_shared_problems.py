"""Problems that verifiers read from shared memory."""

import pickle

from haloforge.verify.workers.problems import SharedProblems

from haloforge.schema import Problem, Test


def test_their_tests_are_passed_on_without_a_copy():
    problems = {
        name: Problem(
            problem_id=name, prompt="?", judge="stdio", tests=[Test(stdin=name * 10**5, stdout="")]
        )
        for name in "ab"
    }
    apart = []
    told = pickle.dumps(SharedProblems(problems), protocol=5, buffer_callback=apart.append)
    assert len(told) < 1000 < 2 * 10**5 < sum(part.raw().nbytes for part in apart)
    shared = pickle.loads(told, buffers=apart)
    assert dict(shared) == problems
    assert len(shared) == 2 and "c" not in shared and shared.get("c") is None
