"""What says that a killed RAFT run trained on the right set: it agrees with selection, and sees a
row that is missing, foreign or there twice; and one run that fails does not end those after it."""

import json
import random
import shutil
import subprocess
import zlib
from contextlib import contextmanager
from types import SimpleNamespace

import psutil
import pyarrow as pa
import pyarrow.parquet as pq
import pytest

from haloforge.config import load_settings
from haloforge.model.adapter import AdapterInfo
from haloforge.raft.select import select
from haloforge.schema import Repair, digest, sample_id
from haloforge.store.layout import INFO_FILE
from haloforge.store.repairs import attempt_folder, write_repairs
from haloforge.store.shards import ShardWriter, read_judged
from haloforge.tasks.problems import read_problems
from tests.support.builders.raft_runs import Row, stored
from tests.tools import chaos as module
from tests.tools.chaos import CYCLES, FIRST, PROBLEMS, SAMPLES, Chaos, Ledger

pytestmark = pytest.mark.slow
# Few, so that many are the same but for a comment; two have no code.
CODES = [f"x = {n}{note}" for n in range(12) for note in ("", "  # so", "\n# and so")] + ["", " "]
IDENTITY = json.dumps({"made": "up"}, indent=2)


@pytest.fixture(scope="module")
def made(tmp_path_factory):
    """A run as one that has ended, with the samples drawn at random and selection's own choice."""
    folder = tmp_path_factory.mktemp("made")
    chaos = Chaos(folder / "chaos", folder / "model", "transformers")
    settings = load_settings(chaos.config, {})
    chaos.run.mkdir()
    (chaos.run / "run.json").write_text(f"{IDENTITY}\n")
    problems = list(read_problems(settings.raft.prompts))
    draw = random.Random(1)
    for cycle in range(1, CYCLES + 1):
        folder = chaos.run / f"cycle_{cycle}"
        with ShardWriter(folder) as shards:
            for number in draw.sample(range(PROBLEMS * SAMPLES), PROBLEMS * SAMPLES):
                shards.add(*judged(f"p{number // SAMPLES}", number % SAMPLES, cycle, draw))
                if draw.random() < 0.02:
                    shards.commit()
        later = {"first": FIRST, "samples": SAMPLES - FIRST}
        names = [problem.problem_id for problem in problems]
        (folder / "rounds.json").write_text(json.dumps({"later": [{**later, "problems": names}]}))
        repaired = attempt_folder(folder, 2)
        parents = {name: sample_id(digest(IDENTITY), cycle, name, 0) for name in names[:10]}
        told = {"index": SAMPLES, "answer": "x = 0", "feedback": "No."}
        repairs = [Repair(problem_id=name, parent=of, **told) for name, of in parents.items()]
        write_repairs(repaired, repairs)
        with ShardWriter(repaired) as shards:
            for name, parent in parents.items():
                sample, verdict = judged(name, SAMPLES, cycle, draw)
                shards.add({**sample, "parent": parent}, verdict)
        select(chaos.run, cycle, problems, settings.raft, settings.verify, settings.seed)
        adapter = chaos.run / f"cycle_{cycle}_final"
        adapter.mkdir()
        (adapter / "adapter_model.safetensors").touch()
        (adapter / "metrics.jsonl").write_text('{"step": 1}\n{"step": 2}\n')
        note_sampler(adapter, f"policy {cycle}")
    (chaos.run / "raft_statistics.json").write_text('[{"cycle": 1}, {"cycle": 2}]')
    return chaos


@pytest.fixture
def ended(made, tmp_path):
    """That run, which a test may change."""
    kept = shutil.copytree(made.run, tmp_path / "kept")
    yield made
    shutil.rmtree(made.run)
    kept.rename(made.run)


def note_sampler(adapter, policy):
    named = dict.fromkeys(("base", "base_public_id", "base_digest", "parent", "chat_template"), "")
    info = AdapterInfo(**named, stage="raft", training={"sampled_by": policy})
    (adapter / INFO_FILE).write_text(info.model_dump_json())


def judged(name, index, cycle, draw):
    """An answer and its verdict, as the verifier of those runs has it."""
    code = draw.choice(CODES)
    right = zlib.crc32(f"{code}\n".encode()) % 2
    found = ("passed", 1.0) if right else ("wrong_answer", 0.5)
    if not code.strip():
        found = "no_code", 0.0
    elif draw.random() < 0.05:
        found = "infra_error", 0.0
    finish = "length" if draw.random() < 0.2 else "stop"
    row = Row(name, index, found[1], code, finish, found[0])
    sample, verdict = stored(row, cycle)
    identity = {"sample_id": sample_id(digest(IDENTITY), cycle, name, index)}
    text = f"```python\n{code}\n```\n"
    return {**sample, **identity, "completion": text}, {**verdict, **identity}


def check(chaos, folder):
    with Ledger(chaos.run, folder / "ledger.jsonl") as ledger:
        pass
    chaos.check(ledger)


def doubled(rows, _):
    return [*rows, {**rows[3], "rank": len(rows)}]


def foreign(rows, other):
    return [*rows, {**rows[3], **other, "rank": len(rows)}]


def test_what_selection_chose_is_right(ended, tmp_path):
    check(ended, tmp_path)
    passed = [row for row in read_judged(ended.run / "cycle_1") if row.verdict["reward"] == 1]
    trained = pq.read_metadata(ended.run / "cycle_1" / "trained.parquet").num_rows
    whole = sum(row.sample["finish_reason"] == "stop" for row in passed)
    assert 20 < trained < whole < len(passed), "each rule drops some"


@pytest.mark.parametrize(
    ("change", "dropped", "told"),
    [
        (lambda rows, _: rows[:-1], "wrong", "is not trained on"),
        (lambda rows, _: rows[1:], "wrong", "is not trained on"),
        (doubled, "wrong", "is trained on 2 times"),
        (foreign, "cut off", "must not be trained on"),
        (foreign, "wrong", "must not be trained on"),
        (foreign, "the same", "must not be trained on"),
        (lambda rows, other: foreign(rows[:-1], other), "wrong", "must not be trained on"),
        (lambda rows, _: foreign(rows, {"sample_id": "?"}), "wrong", "must not be trained on"),
        (lambda rows, _: [rows[1], rows[0], *rows[2:]], "wrong", "in another order"),
        (lambda rows, _: [{**rows[0], "index": 77}, *rows[1:]], "wrong", "as it is stored"),
    ],
)
def test_another_set_is_seen(change, dropped, told, ended, tmp_path):
    path = ended.run / "cycle_2" / "trained.parquet"
    table = pq.read_table(path)
    names = set(table["sample_id"].to_pylist())
    kinds = {}
    for row in read_judged(ended.run / "cycle_2"):
        good = row.verdict["reward"] == 1, row.sample["finish_reason"] == "stop"
        kind = {(True, False): "cut off", (False, True): "wrong", (True, True): "the same"}
        if row.sample["sample_id"] not in names:
            kinds[kind.get(good)] = {"sample_id": row.sample["sample_id"]}
    rows = change(table.to_pylist(), kinds[dropped])
    pq.write_table(pa.Table.from_pylist(rows, schema=table.schema), path)
    with pytest.raises(AssertionError, match=told):
        check(ended, tmp_path)


def test_a_verdict_that_is_another_samples_is_seen(ended, tmp_path):
    path = max((ended.run / "cycle_1" / "verdicts").iterdir(), key=lambda one: one.stat().st_size)
    table = pq.read_table(path)
    order = [*range(1, table.num_rows), 0]
    pq.write_table(table.take(pa.array(order)), path)
    with pytest.raises(AssertionError, match="was judged"):
        check(ended, tmp_path)


def test_samples_of_another_policy_than_the_adapter_names_are_seen(ended, tmp_path):
    note_sampler(ended.run / "cycle_2_final", "policy 1")
    with pytest.raises(AssertionError, match="cycle 2: by"):
        check(ended, tmp_path)


def test_a_run_that_fails_does_not_end_the_others(monkeypatch, capsys):
    ends = iter(
        (
            *(subprocess.TimeoutExpired("halo-forge", 900), psutil.NoSuchProcess(7), None),
            *(AssertionError("a sample is gone"), FileNotFoundError("trained.parquet"), None),
        )
    )
    added = []
    cluster = SimpleNamespace(
        address="", worker_nodes=[], add_node=lambda num_cpus: added.append(1)
    )

    @contextmanager
    def nodes():
        yield cluster

    def finish(self, address):
        end = next(ends)
        if end:
            raise end
        return 0

    kills = iter([module.Kill("node", 1, "sampling", 1, 1)])  # nothing to kill: not counted
    usual = module.Kill("node", 1, "sampling", 3, 400, ("engine", "verifier"))
    monkeypatch.setattr(module, "two_nodes", nodes)
    monkeypatch.setattr(module, "kill_each", lambda *_: None)
    monkeypatch.setattr(module, "make_tiny_model", lambda folder: folder)
    monkeypatch.setattr(Chaos, "start", lambda chaos, address: chaos.log_file.touch())
    monkeypatch.setattr(Chaos, "kill", lambda *_: usual if len(added) < 2 else next(kills, usual))
    monkeypatch.setattr(Chaos, "finish", finish)
    monkeypatch.setattr(Chaos, "check", lambda *_: None)
    with pytest.raises(SystemExit) as ended:
        module.main(5)
    assert ended.value.code == 1
    printed = capsys.readouterr().out
    for reason in (
        "TimeoutExpired: Command 'halo-forge' timed out after 900 seconds",
        *("NoSuchProcess: ", "AssertionError: a sample is gone", "FileNotFoundError: trained"),
    ):
        assert f"FAILED: {reason}" in printed
    assert "nothing was at work, another is drawn" in printed
    assert "at 3 of 400 sampling with engine and verifier on it" in printed
    assert printed.endswith("1 of 5 ended with the right set\n")
    assert len(added) == 4, "each that failed had lost its node"


def test_what_a_node_holds_is_told_by_its_raylets_family(monkeypatch):
    lines = ["raylet --x", "ray::IDLE", "ray::DashboardAgent", "ray::_StatsActor"]
    monkeypatch.setattr(module, "_command_lines", lambda pid: [(pid, line) for line in lines])
    node = SimpleNamespace(all_processes={"raylet": [SimpleNamespace(process=psutil.Process())]})
    assert module.parts_on(node) == ()
    lines += ["ray::VerifierActor.verify", "ray::EngineActor.step"]
    assert module.parts_on(node) == ("engine", "verifier")
