"""What was lost to a failure of ours is judged again when a run resumes."""

from contextlib import nullcontext

from haloforge.runtime.sampling.committing import SampleStore
from haloforge.schema import Outcome
from haloforge.store.shards import read_judged
from tests.support.builders.raft_runs import Row, problem, stored, write_cycle
from tests.support.fakes.instant_verifiers import InstantQueue
from tests.support.fakes.session import FakeSession

ROWS = [Row("p", n, 1.0, outcome=Outcome.INFRA_ERROR if n % 2 else None) for n in range(40)]


def test_each_lost_sample_is_judged_once_and_stays_as_it_was(tmp_path):
    write_cycle(tmp_path, 1, ROWS)
    folder, session, judged = tmp_path / "cycle_1", FakeSession(), []

    def verdict_of(sample):
        judged.append(sample["index"])
        return stored(ROWS[sample["index"]]._replace(outcome=None), 1)[1]

    session.verifiers.queue = lambda *_: nullcontext(InstantQueue(verdict_of))
    before = [row.sample for row in read_judged(folder)]
    for _ in range(2):
        SampleStore(session, folder, "toy", {"p": problem("p")}, session.settings.verify).resume()
    assert sorted(judged) == [*range(1, 40, 2)]
    assert [row.sample for row in read_judged(folder)] == before
    assert {row.verdict["outcome"] for row in read_judged(folder)} == {"passed"}
