"""The pool of local threads streams its jobs, and stops at once without a wrong verdict."""

import itertools
import threading
from contextlib import closing
from unittest.mock import Mock

import pytest

from haloforge.api import problem_of
from haloforge.verify.settings import VerifySettings
from haloforge.verify.verifier import Verifier
from haloforge.verify.workers.local import LocalPool
from tests.support.runs import GOOD


def test_a_slow_job_delays_no_other_and_few_are_read_ahead():
    released = threading.Event()
    jobs = itertools.count()
    results = LocalPool(Mock(), num_threads=2).map(lambda job: job or released.wait(60), jobs)
    with closing(results):
        finished = dict(itertools.islice(results, 20))
        released.set()
    assert 0 not in finished and all(job == result for job, result in finished.items())
    assert next(jobs) <= 20 + 4


@pytest.mark.compiler
def test_closing_ends_running_programs_and_caches_no_verdict(tmp_path, monkeypatch):
    monkeypatch.setenv("HALOFORGE_CACHE", str(tmp_path))
    problem = problem_of(GOOD | {"language": "python"})
    verifier = Verifier(VerifySettings(run_wall_s=60), {"p": problem})
    monkeypatch.setattr(verifier.cache, "put", Mock())
    sample = {"sample_id": "s", "problem_id": "p", "code": "import time\ntime.sleep(60)"}
    started = threading.Event()
    outcomes = []

    def judge():
        started.set()
        outcomes.append(verifier.verify(sample)["outcome"])

    with closing(LocalPool(verifier, num_threads=2)) as pool:
        next(pool.map(lambda job: job(), [judge, started.wait]))
    assert outcomes == ["infra_error"]
    verifier.cache.put.assert_not_called()
