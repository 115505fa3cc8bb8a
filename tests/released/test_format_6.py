"""Rows of judge `calls` that are read differently today still give the runs of c55f45b6 their
problems. The digests were computed with that release."""

import pytest

from haloforge.config import Settings
from haloforge.errors import InputError
from haloforge.schema import digest_of
from haloforge.stages import sft
from haloforge.tasks import format_5
from haloforge.tasks.problems import choose_problems, prompts_digest, read_problems
from haloforge.tasks.samples import read_samples
from tests.support.runs import jsonl

ROW = {"prompt": "Halve.", "signature": "def half_of(x: float) -> float", "language": "java"}
ROW |= {"tests": [{"input": [3], "output": 1.5}]}
NONE = {
    "signature": "def f(x: list[int | None]) -> int",
    "tests": [{"input": [[None]], "output": 1}],
}
ROWS = {
    "name and floats": ROW,
    "declared": ROW | {"prompt": "Write `double halfOf(double x)`."},
    "example": ROW | {"prompt": "Halve.\n```java\nhalfOf(3)\n```"},
    "python": ROW | {"language": "python"},
    "refused starter": ROW | {"starter_code": "class A {\n  void halfOf(Node x) {"},
    "refused None": ROW | NONE | {"language": "lua"},
}
# This row is read differently since ff6980c5, so that release's rules cannot stand in.
OTHER = {"prompt": "Negate.", "fn_name": "neg", "inputs": [[1]], "outputs": [-1]}
DIGESTS = {
    "name and floats": "c1d97d9f1bbbb68a",
    "declared": "63b82e31a19cdd89",
    "example": "94cbd7a63e6ea42e",
    "python": "f4421ea1d9fece9a",
    "refused starter": "ed4337acbcc8d88a",
    "refused None": "67b5700b6e068bff",
}


@pytest.mark.parametrize("name", ROWS)
def test_a_run_gets_the_problems_that_it_began_with(name, tmp_path):
    source = str(jsonl(tmp_path / "rows.jsonl", [ROWS[name], OTHER]))
    choice = Settings().raft.model_copy(update={"prompts": source})
    resumed = choose_problems(choice, None, begun=DIGESTS[name]).problems
    assert prompts_digest(resumed) == DIGESTS[name]
    if name.startswith("refused"):
        with pytest.raises(InputError):
            read_problems(source)
        with format_5.resuming(has_begun=True):
            assert prompts_digest(read_problems(source)) == DIGESTS[name]
    else:
        assert prompts_digest(read_problems(source)) != DIGESTS[name]


def test_sft_gets_the_conversations_that_it_began_with(tmp_path, monkeypatch):
    named = {"prompt": "Go.", "test_code": "assert f(None)", "reference": {"python": "f = str"}}
    rows = jsonl(tmp_path / "rows.jsonl", [ROW | {"reference": "class A {}"}, named])
    settings = Settings(sft={"data": str(rows)})
    assert digest_of(sft.read_inputs(settings)[0]) != "e01797c467335c5e"
    monkeypatch.setattr(sft, "stored_identity", lambda _: {"data": "e01797c467335c5e"})
    assert digest_of(sft.inputs_of(settings, tmp_path)[0]) == "e01797c467335c5e"


def test_a_samples_row_keeps_its_starter(tmp_path):
    row = ROW | {"starter_code": "class A {\n  double halfOf(double x) {", "completion": ""}
    [sample] = read_samples(jsonl(tmp_path / "rows.jsonl", [row]), None)
    assert "halfOf" in sample["problem"]
