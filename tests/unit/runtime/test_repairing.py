"""Later attempts through sampling itself, with stand-ins for engines and verifiers."""

from types import SimpleNamespace

import pytest

from haloforge.config import load_settings
from haloforge.errors import InfraError
from haloforge.rollout.settings import sampling_of
from haloforge.runtime import prompts
from haloforge.runtime.sampling import committing, dataset, repairs
from haloforge.runtime.sampling.engine_source import generate_and_judge
from haloforge.runtime.sampling.source import SamplingJob
from haloforge.schema import Outcome
from haloforge.store.repairs import REPAIRS, attempt_folder, read_repairs
from haloforge.store.shards import Judged, read_judged
from haloforge.tasks import chat
from tests.support.builders.raft_runs import Row, problem, stored, tables
from tests.support.builders.results import POLICY
from tests.support.fakes.session import FakeSession

PROBLEMS = [problem("a"), problem("b")]
LOST = ("b", 0)
RIGHT = {("a", 1), ("b", 2), ("a", 4), ("b", 3), ("a", 5)}


class Machine:
    """Engines that stop after `left` samples, and verifiers; `prompts` has what was asked."""

    def __init__(self, folder, monkeypatch):
        self.folder, self.left, self.prompts = folder, 99, {}
        self.lost = {LOST}
        pool = SimpleNamespace(
            engines=[None],
            policy=POLICY,
            max_num_seqs=4,
            note_first_token=lambda: None,
            new_restarts=lambda: 0,
        )
        self.session = FakeSession(
            settings=load_settings(None, {}),
            tokenizer=lambda base: None,
            engines=lambda policy: pool,
        )
        stand_ins = {
            "opened_reasoning": lambda tokenizer: "",
            "render_prompt": lambda tokenizer, turns, start: [turns[-1]["content"]],
            "judge_each": self.judged_again,
        }
        for name, value in stand_ins.items():
            module = next(each for each in (prompts, committing, chat) if hasattr(each, name))
            monkeypatch.setattr(module, name, value)
        self.session.verifiers.start = lambda count: []
        monkeypatch.setattr(dataset.SamplingPass, "blocks", lambda each: self.judged(each))
        monkeypatch.setattr(repairs, "render_prompt", stand_ins["render_prompt"])

    def go(self, attempts=3):
        """Samples the first answers and the later ones, or resumes that."""
        options = 3, sampling_of(self.session.settings.rollout), "run", 1, self.folder, "cycle 1"
        with self.session.report.open():
            job = SamplingJob(POLICY, PROBLEMS, *options)
            generate_and_judge(self.session, job)
            repairs.repair_and_judge(self.session, job, attempts)

    def judged(self, this_pass):
        requests = this_pass.requests
        for number in this_pass.numbers.tolist():
            if not self.left:
                raise InfraError("the engines are gone")
            self.left -= 1
            asked = requests.sample(number)
            key = asked["problem_id"], asked["index"]
            assert key not in self.prompts, "sampled twice"
            self.prompts[key] = requests.prompt(number).token_ids[0]
            sample, verdict = self.verdict(key)
            assert sample["sample_id"] == asked["sample_id"]
            yield dataset.Block(tables(sample | asked, verdict)[0], [verdict], [])

    def verdict(self, key):
        lost = Outcome.INFRA_ERROR if key in self.lost else None
        return stored(Row(*key, 1.0 if key in RIGHT else 0.7, outcome=lost), 1)

    def judged_again(self, session, title, verify, problems, rows, total):
        for row in rows:
            yield Judged(row, self.verdict((row["problem_id"], row["index"]))[1])

    def attempt(self, number):
        """The parent of each sample, by problem and index."""
        rows = [row.sample for row in read_judged(attempt_folder(self.folder, number))]
        found = {(row["problem_id"], row["index"]): row["parent"] for row in rows}
        assert len(found) == len(rows)
        return found


@pytest.fixture
def machine(tmp_path, monkeypatch):
    return Machine(tmp_path, monkeypatch)


def id_of(*key):
    return stored(Row(*key, 1.0), 1)[0]["sample_id"]


SECOND = {("a", 3): id_of("a", 0), ("a", 4): id_of("a", 2), ("b", 3): id_of("b", 1)}


def test_each_failed_answer_gets_another_until_one_is_right(machine):
    machine.go()
    assert machine.attempt(2) == SECOND
    assert machine.attempt(3) == {("a", 5): id_of("a", 3)}
    assert machine.prompts[("a", 0)] == "Do a."
    assert machine.prompts[("a", 3)].startswith("Your program gives a wrong answer")
    assert not attempt_folder(machine.folder, 4).exists()


@pytest.mark.parametrize("stops_after", [6, 7, 8, 9])
def test_it_resumes_in_the_middle_of_an_attempt(machine, stops_after):
    machine.left = stops_after
    with pytest.raises(InfraError, match="the engines are gone"):
        machine.go()
    machine.left = 99
    machine.lost = set()  # judged again, it is a wrong answer that no attempt repairs any more
    machine.go()
    assert len(list(read_judged(machine.folder))) == 6
    assert machine.attempt(2) == SECOND
    assert machine.attempt(3) == {("a", 5): id_of("a", 3)}
    assert len(machine.prompts) == 10
    machine.go()
    assert len(machine.prompts) == 10, "all are there"


def test_an_attempt_whose_repairs_are_corrupt_is_made_anew(machine):
    machine.go()
    (attempt_folder(machine.folder, 2) / REPAIRS).write_bytes(b"PAR1")
    for key in [("a", 3), ("a", 4), ("b", 3), ("a", 5)]:
        del machine.prompts[key]
    machine.go()
    assert machine.attempt(2) == SECOND
    assert machine.attempt(3) == {("a", 5): id_of("a", 3)}
    archived = sorted(each.name for each in machine.folder.glob("*.old-1"))
    assert archived == ["attempt_2.old-1", "attempt_3.old-1"]


def test_no_attempt_follows_one_that_the_budget_ended(machine, monkeypatch):
    monkeypatch.setattr(repairs, "generate_and_judge", lambda *_: True)
    machine.go()
    assert len(read_repairs(attempt_folder(machine.folder, 2))) == 3
    assert not attempt_folder(machine.folder, 3).exists()


def test_nothing_follows_where_nothing_failed(machine, monkeypatch):
    monkeypatch.setattr(machine, "verdict", lambda key: stored(Row(*key, 1.0), 1))
    machine.go()
    assert read_repairs(attempt_folder(machine.folder, 2)) == []
    assert len(machine.prompts) == 6
