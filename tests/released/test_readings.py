"""A run resumes with the data that it read, even if a later version reads the same file
differently."""

import json
import shlex

import pytest

from haloforge.config import Settings
from haloforge.errors import ChangedDataError, InputError
from haloforge.schema import digest_of
from haloforge.stages import preflight
from haloforge.stages.last_weights import offering_last_weights
from haloforge.stages.sft import read_inputs
from haloforge.store.problems_table import write_problems
from haloforge.store.run import open_run
from haloforge.tasks import problems, readings, sft
from haloforge.tasks.benchmark_problems import problems_to_measure
from haloforge.tasks.problems import (
    prompts_digest,
    read_problems,
    store_problems,
    training_problems,
    with_notes_as_stored,
)
from tests.support.builders.kinds import CASES, row_of
from tests.support.releases import restore
from tests.support.runs import jsonl

ROW = {"prompt": "Halve.", "signature": "def half_of(x: float) -> float", "language": "java"}
ROW |= {"tests": [{"input": [3], "output": 1.5}]}
OTHER = {"prompt": "Negate.", "fn_name": "neg", "inputs": [[1]], "outputs": [-1]}


@pytest.fixture
def upgrade(monkeypatch):
    """Makes this a later version, which refuses every file."""

    def refuse(*_):
        raise InputError("refused today")

    def later():
        monkeypatch.setattr(readings, "reader_digest", lambda: "later")
        monkeypatch.setattr(problems, "_read", refuse)
        monkeypatch.setattr(sft, "_read", refuse)

    return later


def begun(tmp_path, rows, stage="run"):
    source = str(jsonl(tmp_path / "rows.jsonl", rows))
    settings = Settings(raft={"prompts": source}, benchmark={"prompts": source})
    (tmp_path / stage).mkdir(parents=True)
    store_problems(tmp_path / stage, source, settings)
    return settings


def test_problems_of_every_kind_are_read_back_as_they_were(tmp_path, upgrade):
    settings = begun(tmp_path, [*map(row_of, CASES), ROW, OTHER])
    before = training_problems(settings).problems
    upgrade()
    after = training_problems(settings.resuming(tmp_path / "run")).problems
    assert after == before and prompts_digest(after) == prompts_digest(before)
    with pytest.raises(InputError, match="refused today"):
        training_problems(settings)


def test_a_changed_file_or_language_is_read_again(tmp_path, upgrade):
    settings = begun(tmp_path, [ROW]).resuming(tmp_path / "run")
    upgrade()
    with pytest.raises(InputError, match="refused today"):
        training_problems(settings.model_copy(update={"language": "rust"}))
    jsonl(tmp_path / "rows.jsonl", [ROW, OTHER])
    with pytest.raises(InputError, match="refused today"):
        training_problems(settings)


def test_a_file_may_move_as_in_a_submitted_job(tmp_path, upgrade):
    begun(tmp_path, [ROW])
    upgrade()
    (tmp_path / "job").mkdir()
    moved = (tmp_path / "rows.jsonl").rename(tmp_path / "job" / "rows.jsonl")
    assert len(read_problems(str(moved), runs=[tmp_path / "run"])) == 1


def test_the_checks_and_later_stages_use_what_a_stage_stored(tmp_path, upgrade, monkeypatch):
    settings = begun(tmp_path, [OTHER], "run/benchmark/base")
    upgrade()
    monkeypatch.setattr(preflight, "check_problems", lambda *_: None)
    preflight.check_benchmark(settings, outputs=[tmp_path / "run"])
    preflight.check_raft(settings, str(tmp_path / "run"))
    resumed = settings.resuming(tmp_path / "run")
    assert len(problems_to_measure(resumed).problems) == 1
    store_problems(tmp_path / "run", settings.raft.prompts, resumed)
    assert len([*tmp_path.rglob("*.zst")]) == 1


def test_sft_gets_the_conversations_that_it_read(tmp_path, upgrade):
    rows = [{"prompt": f"{n}? " + "é" * 10**5, "answer": f"{n}."} for n in range(20)]
    source = str(jsonl(tmp_path / "rows.jsonl", rows))
    settings = Settings(sft={"data": source, "validation": 0.2}, system="Be brief.")
    before = [*map(digest_of, read_inputs(settings)[:2])]
    sft.store_conversations(tmp_path, source, settings)
    upgrade()
    assert [*map(digest_of, read_inputs(settings.resuming(tmp_path))[:2])] == before


def test_a_run_of_format_6_keeps_the_signature_that_it_showed(tmp_path):
    today = read_problems(str(jsonl(tmp_path / "rows.jsonl", [ROW, OTHER])))
    shown = today[0].prompt.replace("double", "float").replace("half_of", "halfOf")
    write_problems(tmp_path, [today[0].model_copy(update={"prompt": shown}), today[1]])
    released = "c1d97d9f1bbbb68a"  # The digest that c55f45b6 computed.
    assert (
        prompts_digest(today) != released == prompts_digest(with_notes_as_stored(today, tmp_path))
    )
    edited = read_problems(str(jsonl(tmp_path / "rows.jsonl", [ROW | {"prompt": "Half"}, OTHER])))
    assert with_notes_as_stored(edited, tmp_path) == edited


def test_a_run_whose_data_reads_differently_names_its_last_weights(tmp_path):
    run = restore("445cfa7", tmp_path) / "raft"
    identity = json.loads((run / "run.json").read_text())
    with pytest.raises(ChangedDataError) as raised, offering_last_weights("raft train -c", run):
        open_run(run, identity | {"problems": "other"})
    assert str(run / "cycle_1_final") in shlex.split(str(raised.value).split("`")[1])
