"""The verifiers on real Ray: they serve stage after stage, their number follows the work, and their
deaths cost no other sample."""

import os
import signal
import threading
import time

import pytest

from haloforge.config import load_settings
from haloforge.errors import HaloforgeError, InfraError, ResourceError
from haloforge.runtime.sampling.committing import judge_each
from haloforge.runtime.session import Session
from haloforge.schema import Outcome, Problem, Test
from haloforge.system.placement import Fleet
from haloforge.verify.settings import VerifySettings
from haloforge.verify.workers import actor_queue
from haloforge.verify.workers.turns import PATIENCE_S
from tests.support.fakes.session import FakeSession
from tests.support.fleets import judge, judge_on, scripted
from tests.support.processes import wait_until
from tests.support.trained import wait_for_free_cpus

pytestmark = [pytest.mark.ray, pytest.mark.compiler, pytest.mark.usefixtures("local_ray")]
ONE, TWO = Fleet(1, 1, 0.5), Fleet(2, 2, 0.5)
ADD = Problem(
    problem_id="add", prompt="Add.", judge="stdio", tests=[Test(stdin="1 2\n", stdout="3\n")]
)


@pytest.fixture
def session():
    made = FakeSession(fleet=Fleet(1, 2, 0.5))
    yield made
    made.verifiers.release()
    wait_for_free_cpus()


def processes(verdicts):
    return {verdict.diagnostics.split()[0] for verdict in verdicts}


def test_the_pool_grows_with_the_work_and_serves_other_problems_and_settings(session, tmp_path):
    (tmp_path / "met").mkdir()
    settings = scripted(tmp_path)
    few = processes(judge_on(session, ["sleep 0.2"] * 4, settings))
    many = processes(judge_on(session, [f"meet {tmp_path / 'met'} 2"] * 50, settings))
    assert len(few) == 1 and len(many) == 2 and few < many
    other = Problem(problem_id="q", prompt="?", language="python")
    later = [*judge_on(session, ["sleep 0.02"] * 200, scripted(tmp_path, run_wall_s=9), other)]
    assert {each.problem_id for each in later} == {"q"} and processes(later) == many
    assert sorted(int(each.sample_id) for each in later) == [*range(200)]


def test_samples_are_read_only_as_they_are_judged_and_keep_their_fields(session):
    right, wrong = "print(sum(map(int, input().split())))", "print(input())"
    read = []

    def rows():
        for number in range(10**6):
            read.append(number)
            code = right if number % 3 else wrong
            text = f"```python\n{code}\n```"
            yield {
                "sample_id": str(number),
                "problem_id": "add",
                "completion": text,
                "logprobs": [1],
            }

    judged = judge_each(session, "test", VerifySettings(), {"add": ADD}, rows(), 10**6)
    for _ in range(12):
        each = next(judged)
        assert each.verdict["sample_id"] == each.sample["sample_id"]
        is_right = int(each.sample["sample_id"]) % 3
        assert each.verdict["outcome"] == ("passed" if is_right else "wrong_answer")
        assert each.sample["logprobs"] == [1]
    judged.close()
    assert len(read) < 2000
    wait_for_free_cpus()  # Stopping has released the verifiers.


def test_a_sample_that_kills_its_verifier_costs_no_other(tmp_path):
    codes = ["sleep 0.05"] * 24
    codes[4] = codes[5] = codes[17] = "die"
    verdicts = list(judge(codes, scripted(tmp_path), TWO))
    assert sorted(int(v.sample_id) for v in verdicts) == list(range(24))
    lost = [v for v in verdicts if v.outcome == "infra_error"]
    assert sorted(int(v.sample_id) for v in lost) == [4, 5, 17]
    assert all("2 verifiers died" in v.diagnostics and v.reward == 0 for v in lost)
    assert [v.outcome for v in verdicts].count(Outcome.PASSED) == 21


def test_a_killed_verifier_is_replaced_and_its_sample_tried_again(tmp_path):
    note = tmp_path / "pid"
    killed = []

    def kill():
        if wait_until(lambda: note.exists() and note.read_text(), 120):
            killed.append(int(note.read_text()))
            os.kill(killed[0], signal.SIGKILL)

    killer = threading.Thread(target=kill)
    killer.start()
    codes = ["sleep 0.05"] * 8
    codes[2] = f"once {note}"
    verdicts = {int(v.sample_id): v for v in judge(codes, scripted(tmp_path), ONE)}
    killer.join()
    assert killed
    assert sorted(verdicts) == list(range(8))
    assert {v.outcome for v in verdicts.values()} == {"passed"}
    judged_by = int(verdicts[2].diagnostics.split()[0])
    assert judged_by != killed[0]
    pids = {int(verdict.diagnostics.split()[0]) for verdict in verdicts.values()}
    assert pids <= {judged_by, *killed}, "never more than one at a time"


def test_one_slow_program_holds_up_nobody(tmp_path):
    """Real programs in one actor: the first sleeps, and is the last to be judged."""
    slow_s = 4 * PATIENCE_S
    problem = Problem(
        problem_id="p",
        prompt="?",
        language="python",
        judge="stdio",
        tests=[Test(stdin="", stdout="1\n")],
    )
    codes = [f"import time\ntime.sleep({slow_s})\nprint(1)", *["print(1)"] * 8]
    settings = VerifySettings(run_wall_s=3 * slow_s, cache=False)
    began, ends = 0.0, {}
    for verdict in judge(codes, settings, ONE, problem):
        assert verdict.outcome == "passed"
        ends[int(verdict.sample_id)] = time.monotonic()
        began = began or time.monotonic()
    assert len(ends) == 9
    assert max(ends, key=ends.__getitem__) == 0, "the others waited for it"
    assert max(end for number, end in ends.items() if number) - began < slow_s


def test_verifiers_without_a_place_are_replaced(session, tmp_path, monkeypatch):
    monkeypatch.setattr(actor_queue, "PATIENCE_S", 1.0)
    fleets = iter([Fleet(1, 1, 0.5, "lost-node")])
    session.verifiers._fleet = lambda: next(fleets, ONE)
    monkeypatch.setattr(actor_queue, "_is_alive", lambda _: session.verifiers._started_with == ONE)
    assert [each.outcome for each in judge_on(session, ["sleep 0"], scripted(tmp_path))] == [
        "passed"
    ]


def test_without_room_on_any_node_judging_ends(tmp_path, monkeypatch):
    monkeypatch.setattr(actor_queue, "PATIENCE_S", 0.5)
    with pytest.raises(InfraError, match="no node has room for a verifier; free some CPUs"):
        next(judge(["sleep 0"], scripted(tmp_path), Fleet(1, 1, 0.5, "lost-node")))


def test_a_node_without_the_toolchain_judges_nothing(session):
    needs_linter = {"extends": "python", "check": ["no-such-linter", "main.py"]}
    problem = ADD.model_copy(update={"language": "python"})
    with pytest.raises(HaloforgeError, match="python needs no-such-linter"):
        next(judge_on(session, ["print(3)"], VerifySettings(languages=[needs_linter]), problem))


def test_a_resource_that_no_node_has_is_refused():
    session = Session(load_settings(None, {"verify.resource": "boxes"}))
    with pytest.raises(ResourceError, match=r"ray start --resources='\{\"boxes\": 1\}'"):
        _ = session.fleet
    assert Session(load_settings()).fleet == Fleet(1, 2, 0.5)
