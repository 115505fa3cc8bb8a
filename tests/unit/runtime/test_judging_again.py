"""What was lost to a failure of ours is judged again, also where a process dies meanwhile."""

import pytest
from haloforge.runtime.sampling.judging import ProcessDiedError
from ray import cloudpickle

from haloforge.errors import InfraError
from haloforge.runtime.sampling import judging
from haloforge.runtime.sampling.committing import judge_again
from haloforge.schema import Outcome
from haloforge.store.shards import ShardWriter, read_judged
from tests.support.builders.raft_runs import Row, stored, write_cycle
from tests.support.fakes.session import FakeSession

ROWS = [Row("p", n, 1.0, outcome=Outcome.INFRA_ERROR if n % 2 else None) for n in range(40)]


class Stored:
    """In the place of `StoredSamples`: the rows as another process would read them."""

    def __init__(self, rows, actors):
        self._sent = cloudpickle.dumps(rows)
        assert len(self._sent) < 5000, "the samples travel with the task"

    def dataset(self):
        return list(cloudpickle.loads(self._sent)())

    def judged(self): ...


@pytest.fixture
def again(tmp_path, monkeypatch):
    """Judges what is lost of `ROWS` by verifiers that die after so many; how many each pass had."""
    write_cycle(tmp_path, 1, ROWS)
    passes = []

    def run(dies_after):
        def judged(_, fleet, rows, *__, session):
            passes.append(len(rows))
            for number, row in enumerate(rows):
                if number == dies_after:
                    raise ProcessDiedError("toy stopped: a process died")
                yield row, stored(ROWS[row["index"]]._replace(outcome=None), 1)[1]

        monkeypatch.setattr("haloforge.runtime.sampling.verifiers.StoredSamples", Stored)
        monkeypatch.setattr(judging, "judged_rows", judged)
        session = FakeSession()
        nothing = None
        judge_again(session, tmp_path / "cycle_1", nothing, "toy", nothing)
        return passes

    return run


def test_each_once_whatever_dies(again, tmp_path, monkeypatch):
    before = list(read_judged(tmp_path / "cycle_1"))
    replaced = []
    add = ShardWriter.add

    def noting(own, sample, verdict):
        replaced.append(sample["sample_id"])
        add(own, sample, verdict)

    monkeypatch.setattr(ShardWriter, "add", noting)
    assert again(12) == [20, 8]
    after = list(read_judged(tmp_path / "cycle_1"))
    assert [row.sample for row in after] == [row.sample for row in before]
    assert {row.verdict["outcome"] for row in after} == {"passed"}
    lost = [row for row in before if row.verdict["outcome"] == "infra_error"]
    assert sorted(replaced) == sorted(row.sample["sample_id"] for row in lost)


def test_very_many_go_in_parts(again, monkeypatch):
    monkeypatch.setattr(judging, "PASS_ROWS", 15)
    assert again(40) == [15, 5]


def test_with_no_verdict_it_ends(again):
    with pytest.raises(InfraError, match=r"toy stopped: 20 samples still need .* and 3 retries"):
        again(0)
