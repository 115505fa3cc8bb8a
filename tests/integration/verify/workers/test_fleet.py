"""The verifier fleet on real Ray: verdicts come while samples still arrive, it grows with the work,
and dead actors cost no other sample."""

import os
import signal
import threading
import time

import pytest
import ray
from haloforge.schema.sample_blocks import SAMPLES, sample_block
from haloforge.verify.workers.stage import PATIENCE_S, verify_stage
from haloforge.verify.workers.stored import STORED_SCHEMA, StoredSamples
from ray.data import DataContext

from haloforge.config import load_settings
from haloforge.errors import ResourceError
from haloforge.runtime.session import Session
from haloforge.schema import SAMPLE_SCHEMA, Outcome, Problem, Test, Verdict
from haloforge.system.placement import Fleet
from haloforge.system.ray_internals import state
from haloforge.verify.settings import VerifySettings
from tests.support.blocks import judged_in
from tests.support.fleets import judge, scripted
from tests.support.processes import wait_until

pytestmark = [pytest.mark.ray, pytest.mark.compiler, pytest.mark.usefixtures("local_ray")]
ONE, TWO = Fleet(1, 1, 0.5), Fleet(2, 2, 0.5)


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


def test_the_fleet_grows_with_the_work(tmp_path):
    def started_and_used(codes):
        earlier = state.actors()
        verdicts = list(judge(codes, scripted(tmp_path), Fleet(1, 2, 0.5)))
        names = [row["ActorClassName"] for key, row in state.actors().items() if key not in earlier]
        pids = {verdict.diagnostics.split()[0] for verdict in verdicts}
        return sum("MapBatches(verify)" in name for name in names), len(pids)

    (met := tmp_path / "met").mkdir()
    assert started_and_used(["sleep 0.2"] * 4) == (1, 1)
    assert started_and_used([f"meet {met} 2"] * 20) == (2, 2)


def test_a_verifier_that_rests_is_kept(tmp_path):
    """Work that fills two, then next to none for longer than Ray Data waits, then work again."""
    codes, pauses = ["sleep 1"] * 36, [0.0] * 14 + [1.5] * 12
    pids = {
        verdict.diagnostics.split()[0]
        for verdict in judge(codes, scripted(tmp_path), Fleet(1, 2, 0.5), pauses=pauses)
    }
    assert len(pids) == 2


def test_a_resource_that_no_node_has_is_refused():
    session = Session(load_settings(None, {"verify.resource": "boxes"}))
    with pytest.raises(ResourceError, match=r"ray start --resources='\{\"boxes\": 1\}'"):
        _ = session.fleet
    assert Session(load_settings()).fleet == Fleet(1, 2, 0.5)


ADD = Problem(
    problem_id="add", prompt="Add.", judge="stdio", tests=[Test(stdin="1 2\n", stdout="3\n")]
)
RIGHT = "```python\nprint(sum(map(int, input().split())))\n```"
WRONG = "```python\nprint(input())\n```"


def sample(index, completion, logprob_sum=-1.5):
    return dict.fromkeys(SAMPLE_SCHEMA.names) | {
        "sample_id": f"s{index}",
        "problem_id": "add",
        "cycle": 0,
        "index": index,
        "completion": completion,
        "finish_reason": "stop",
        "num_tokens": 7,
        "logprob_sum": logprob_sum,
        "policy": "p",
        "sampling": "t",
    }


def test_every_sample_gets_its_verdict():
    rows = [sample(i, RIGHT if i % 3 else WRONG, -1.5 if i % 2 else None) for i in range(12)]
    problems = ray.put({"add": ADD})
    groups = [rows[:1], rows[1:4], rows[4:]]
    samples = ray.data.from_arrow([sample_block(each, SAMPLE_SCHEMA) for each in groups])
    settings, fleet = VerifySettings(cache=False), Fleet(2, 2, 0.5)
    judged = list(judged_in(verify_stage(samples, problems, settings, fleet)))
    assert sorted(row["index"] for row, _ in judged) == list(range(12))
    for row, found in judged:
        verdict = Verdict.model_validate(found)
        assert verdict.sample_id == row["sample_id"]
        assert verdict.outcome == ("passed" if row["index"] % 3 else "wrong_answer")
        assert verdict.sandbox_tier == "bubblewrap"
        assert row == rows[row["index"]]


def test_verdicts_come_while_samples_still_arrive(tmp_path):
    judged = tmp_path / "judged"

    def last_one_waits(row):
        """The last sample comes when one is judged, or after a minute with no verdict."""
        until = time.monotonic() + 60
        while row[SAMPLES][0]["index"] == 7 and not judged.exists() and time.monotonic() < until:
            time.sleep(0.1)
        told = {"num_tokens": int(judged.exists())}
        return row | {SAMPLES: [each | told for each in row[SAMPLES]]}

    rows = [sample(i, RIGHT) for i in range(8)]
    source = ray.data.from_arrow([sample_block([row], SAMPLE_SCHEMA) for row in rows])
    samples = source.map(last_one_waits, num_cpus=1, concurrency=1)
    seen = {}
    settings, fleet = VerifySettings(cache=False), Fleet(1, 1, 0.5)
    for row, verdict in judged_in(verify_stage(samples, ray.put({"add": ADD}), settings, fleet)):
        assert verdict["outcome"] == "passed"
        judged.touch()
        seen[row["index"]] = row["num_tokens"]
    assert len(seen) == 8
    assert seen[7], "the stage waited for all samples"


def test_a_slow_program_holds_up_none_of_another_group():
    slow = "```python\nimport time\ntime.sleep(12)\nprint(3)\n```"
    rows = [sample(i, RIGHT if i else slow) for i in range(8)]
    samples = ray.data.from_arrow(
        [sample_block(rows[:1], SAMPLE_SCHEMA), sample_block(rows[1:], SAMPLE_SCHEMA)]
    )
    problems = ray.put({"add": ADD})
    settings, fleet = VerifySettings(cache=False, run_wall_s=40), Fleet(1, 1, 0.5)
    came = [
        (time.monotonic(), row["index"], verdict["outcome"])
        for row, verdict in judged_in(verify_stage(samples, problems, settings, fleet))
    ]
    assert {outcome for _, _, outcome in came} == {"passed"}
    assert came[-1][1] == 0, "the slow one was waited for"
    assert came[-1][0] - came[0][0] > 1


def test_stored_samples_come_one_a_block_and_other_streams_keep_theirs():
    usual = DataContext.get_current().target_max_block_size
    assert usual != 1, "set by none before"
    rows = [
        {
            **dict.fromkeys(STORED_SCHEMA.names),
            "sample_id": f"s{i}",
            "problem_id": "add",
            "index": i,
        }
        for i in range(20)
    ]
    stored = StoredSamples(lambda: rows, 1).dataset()
    assert stored.materialize().num_blocks() == len(rows)
    assert DataContext.get_current().target_max_block_size == usual
