"""Voting by execution, from real verdicts to the score and the exported predictions."""

import pytest

from haloforge.benchmark.exports import GOLD, PREDICTIONS, export_queries
from haloforge.benchmark.scoring import score
from haloforge.config import load_settings
from haloforge.store.shards import Judged
from haloforge.tasks.parsing import parse_problem
from haloforge.verify.verifier import Verifier
from tests.support.builders.results import POLICY, judged

pytestmark = pytest.mark.compiler
SCRIPT = "CREATE TABLE t (a, b); INSERT INTO t VALUES (1, 5), (2, 6);"
A, B, BROKEN = (f"SELECT {name} FROM t" for name in "abc")
ALSO_A = "SELECT a * 1.0 -- the same\nFROM t ORDER BY a DESC"


def vote(folder, reference, queries, **changed):
    """Exports the winner and returns the measures. Later queries are more likely."""
    row = {"problem_id": "p0", "prompt": "?", "database": SCRIPT, "reference": {"sql": reference}}
    problem = parse_problem(row | {"sql_benchmark": "spider", "group": "db"}, "row")
    settings = load_settings(None, {"benchmark.samples": len(queries), "benchmark.resamples": 100})
    verifier, rows = Verifier(settings.verify, {"p0": problem}), []
    for index, query in enumerate(queries):
        sample = judged(0, index, "", query).sample | {"logprob_sum": index - 99.0}
        rows.append(Judged(sample, verifier.verify(sample) | changed))
    verifier.close()
    export_queries(folder, [problem], rows, settings.verify)
    return {name: m.mean for name, m in score(POLICY, [problem], rows, settings).measures.items()}


@pytest.mark.parametrize("reference", [A, B])
def test_the_most_common_result_wins_whatever_the_reference_is(tmp_path, reference):
    measures = vote(tmp_path, reference, [A, ALSO_A, B, BROKEN, BROKEN, BROKEN])
    assert measures["maj@6"] == (reference == A)
    assert (tmp_path / PREDICTIONS).read_text() == "SELECT a * 1.0   FROM t ORDER BY a DESC\n"
    assert (tmp_path / GOLD).read_text() == f"{reference}\tdb\n"


def test_a_tie_goes_to_the_more_likely_query(tmp_path):
    assert [vote(tmp_path, A, each)["maj@2"] for each in ([A, B], [B, A])] == [0, 1]


def test_a_problem_without_a_query_fails_and_keeps_its_line(tmp_path):
    assert vote(tmp_path, A, ["", ""])["maj@2"] == 0
    assert (tmp_path / PREDICTIONS).read_text() == "SELECT\n"


def test_older_verdicts_give_no_vote(tmp_path):
    assert "maj@2" not in vote(tmp_path, A, [A, B], result_hash=None)
