"""The report of a run in which an engine dies, a compiler is missing and the policy collapses."""

import html
import json
from collections import Counter
from dataclasses import asdict

import pytest
import ray

from haloforge.config import load_settings
from haloforge.console.progress import Report
from haloforge.model.adapter import AdapterInfo, finish_training
from haloforge.model.policy import resolve_policy
from haloforge.model.tokenizer import CHATML_TEMPLATE
from haloforge.observe.observer import Observer
from haloforge.raft import cycle as loop
from haloforge.raft import phases
from haloforge.report.page import write_page
from haloforge.runtime.outage_watch import OutageWatch
from haloforge.store.layout import REPORT
from haloforge.store.shards import read_judged
from haloforge.system.placement import Fleet
from haloforge.train.metrics import StepMetrics
from tests.support.builders.tiny import make_tiny_model
from tests.support.builders.troubled import TroubledEngine
from tests.support.fakes.session import FakeSession
from tests.support.fakes.sleeping_engine import pool_of
from tests.support.paths import ROOT
from tests.support.runs import jsonl

pytestmark = [pytest.mark.ray, pytest.mark.compiler]
PROBLEMS = [
    {
        "problem_id": f"p{number}",
        "prompt": f"Print the sum of two numbers, please, in way {number}.",
        "tests": [{"stdin": "1 2\n", "stdout": "3\n"}],
        "judge": "stdio",
    }
    for number in range(6)
]


def fake_training(session, update):
    """Leaves an adapter's folder without weights, and the metrics of two steps."""
    policy, rows, target = update.policy, update.rows, update.target
    cycle, base = update.cycle, policy.base
    work = target.with_name(f"{target.name}.training")
    work.mkdir()
    (work / "adapter_config.json").write_text(json.dumps({"r": cycle}))
    steps = [StepMetrics(n, 2, 0.9 / n, 5e-5, 1.0, 90, 1.0, 90.0, 500.0) for n in (1, 2)]
    jsonl(work / "metrics.jsonl", map(asdict, steps))
    for step in steps:
        session.observer.trained(step, 1)
    training = {"rows": len(rows), "dropped_rows": 0, "steps": 2, "loss_first": 0.9}
    training |= {"loss_last": 0.45, "trained_tokens": 180, "seconds": 2.0, "restarts": 0}
    info = AdapterInfo(
        base=base.name,
        base_public_id=base.public_id,
        base_digest=base.digest,
        stage="raft",
        cycle=cycle,
        parent=policy.digest,
        chat_template=CHATML_TEMPLATE,
        training={**training, **update.facts},
    )
    finish_training(work, target, base, info, "A card.\n")
    return resolve_policy(str(target))


@pytest.fixture(scope="module")
def run(tmp_path_factory):
    """The folder of a run of two cycles, sampled and judged for real but for the engine."""
    folder = tmp_path_factory.mktemp("troubled")
    problems = jsonl(folder / "problems.jsonl", PROBLEMS)
    start = resolve_policy(str(make_tiny_model(folder / "base")))
    here = str(ROOT)  # which workers have on their path after the hook only
    hook = {
        "worker_process_setup_hook": "tests.support.builders.troubled.without_go",
        "env_vars": {"PYTHONPATH": here},
    }
    ray.init(
        address="local", num_cpus=2, include_dashboard=False, log_to_driver=False, runtime_env=hook
    )
    options = {"name": "engine-0", "num_cpus": 0, "max_concurrency": 100, "max_restarts": 1}
    engine = ray.remote(TroubledEngine).options(**options).remote(start.digest)
    ray.get(engine.facts.remote())
    pool = pool_of([engine])
    flags = {"raft.prompts": str(problems), "raft.samples_per_prompt": 8, "raft.cycles": 2}
    flags["raft.reward_threshold"] = 0.5  # or a policy that solves nothing any more ends the run
    settings = load_settings(None, {**flags, "observe.every_s": 1, "verify.cache": False})
    from transformers import AutoTokenizer

    report = Report()
    observer = Observer(settings.observe, report)
    session = FakeSession(
        settings=settings,
        observer=observer,
        report=report,
        outages=OutageWatch(report, has_engine=lambda: True),
        fleet=Fleet(1, 2, 0.5),
        tokenizer=lambda base: AutoTokenizer.from_pretrained(base.path),
    )

    def engines(policy):
        pool.policy = policy
        observer.engines(pool)
        return pool

    session.engines.load = engines
    with pytest.MonkeyPatch.context() as patch, session.outages.watching():
        patch.setattr(phases, "train_policy", fake_training)
        loop.raft(session, start, folder / "run")
    observer.close()
    ray.shutdown()
    yield folder / "run"


def test_its_page_shows_each_of_them(run):
    page = html.unescape((run / REPORT).read_text())
    warned = "\n".join(f"{each.kind}: {each.text}" for each in write_page(run).warnings)
    assert html.unescape((run / REPORT).read_text()) == page, "its last state, as the run wrote it"
    for told in (
        "collapse: sign of a collapse in cycle 2: completions are losing diversity",
        "collapse: sign of a collapse in cycle 2: 88% of the completions are trivial",
        "restart: engines crashed and were restarted 1 time",
        "missing: a compiler or another tool is missing on a verifier's node: go needs go",
    ):
        assert told in warned
        assert told.partition(": ")[2] in page


def test_its_log_and_its_activity_tell_of_them(run):
    lines = [json.loads(line) for line in (run / "logs" / "raft.jsonl").read_text().splitlines()]
    judged = {row.sample["sample_id"]: row.verdict for row in read_judged(run / "cycle_1")}
    lost = [line for line in lines if "sample_id" in line]
    assert lost and all(line["level"] == "warning" and line["cycle"] == 1 for line in lost)
    assert {judged[line["sample_id"]]["outcome"] for line in lost} == {"infra_error"}
    assert "go needs go; apt-get install" in lost[0]["message"]
    assert any("lost engine-0 on node" in line["message"] for line in lines)

    activity = (run / "logs" / "activity.jsonl").read_text().splitlines()
    rows = [json.loads(line) for line in activity]
    assert sum(row["restarts"].get("engine", 0) for row in rows) == 1
    counted = sum((Counter(row["outcomes"]) for row in rows), Counter())
    outcomes = [row.verdict["outcome"] for n in (1, 2) for row in read_judged(run / f"cycle_{n}")]
    assert counted == Counter(outcomes)
    assert {row["phase"] for row in rows} >= {"sample_and_verify", "select", "train"}
    assert json.loads((run / "logs" / "state.json").read_text())["state"] == "finished"
