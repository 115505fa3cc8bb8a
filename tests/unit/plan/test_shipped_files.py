"""Every shipped file for GPUs is planned, and passes the checks of a run at its model's size."""

import json
from dataclasses import replace

import pytest

from haloforge.config import RECIPES, load_settings
from haloforge.model.policy import resolve_policy
from haloforge.plan.fit import plan
from haloforge.plan.nodes import nodes_of
from haloforge.plan.shape import shipped
from haloforge.raft.context import RunContext
from haloforge.runtime import nodes
from haloforge.runtime.session import Session
from haloforge.stages.preflight import check_raft
from tests.support.fakes.session import tiny_tokenizer
from tests.support.patches import ROW
from tests.support.paths import ROOT
from tests.support.runs import jsonl

FILES = [
    path
    for pattern in (
        RECIPES.glob("*.yaml"),
        ROOT.glob("jobs/*.yaml"),
        ROOT.glob("jobs/configs/*.yaml"),
    )
    for path in sorted(pattern)
    if load_settings(path).plan.gpus_per_node
]


@pytest.fixture
def begin(tmp_path, monkeypatch):
    """Plans a run, and opens it on the planned nodes. Its models have a configuration only."""

    def model(name):
        (folder := tmp_path / name).mkdir(parents=True)
        (folder / "config.json").write_text(json.dumps(shipped()[name]))
        return str(folder)

    def run(path, *assignments):
        planned = plan(settings := load_settings(path, {}, assignments))
        planned.require_fit()
        machines = [node for node in nodes_of(settings.plan) if node.gpus]
        resources = [{"CPU": node.cpus, "GPU": node.gpus} for node in machines]
        monkeypatch.setattr(nodes, "living", lambda: resources)
        monkeypatch.setattr(nodes.Nodes, "_measured", lambda *_: machines)
        row = {"prompt": "Add them.", "tests": [{"stdin": "20 22", "stdout": "42"}]}
        if settings.verify.compiler_fixes:
            row["language"] = "rust"
        if settings.rollout.max_turns > 1:
            row = ROW
            # A project is checked on real nodes, as it is in `make test-gpu-cluster`.
            monkeypatch.setattr("haloforge.raft.context.check_judges", lambda *_: None)
        flags = {"raft.prompts": str(jsonl(tmp_path / "problems.jsonl", [row]))}
        flags["raft.teacher"] = settings.raft.teacher and model(settings.raft.teacher)
        no_validation = "raft.eval_prompts=null", "raft.eval_every=1"
        session = Session(load_settings(path, flags, [*assignments, *no_validation]))
        session.tokenizer = lambda base: tiny_tokenizer()
        check_raft(session.settings)
        policy = resolve_policy(model(planned.memory.shape.name))
        RunContext.open(session, policy, tmp_path / "run", fresh=False)
        placement = session.engines._staying_if_both_fit(policy)
        if session.room.nodes.trainers_persist(placement, policy):
            placement = placement.with_persistent_trainers()
        threads = planned.placement.threads_per_trainer  # a run counts this machine's cores
        assert replace(placement, threads_per_trainer=threads) == planned.placement
        return planned

    return run


def test_the_files_are_found():
    assert {"grpo", "cpp-qwen", "mbpp-qwen", "qwen-7b-8gpu"} <= {path.stem for path in FILES}


@pytest.mark.compiler
@pytest.mark.parametrize("path", FILES, ids=lambda path: path.stem)
def test_a_run_of_it_begins_without_a_warning(path, begin, capsys):
    begin(path)
    assert "warning" not in capsys.readouterr().err


@pytest.mark.compiler
def test_the_rust_recipe_also_begins_on_eight_gpus(begin, capsys):
    machine = "plan.gpus_per_node=8", "plan.cpus_per_node=96", "plan.node_memory_gb=1000"
    assert begin(RECIPES / "rust-qwen.yaml", *machine).placement.engines == 8
    assert "warning" not in capsys.readouterr().err


@pytest.mark.compiler
@pytest.mark.parametrize(
    ("size", "gb", "persists"), [(7, 22.4, False), (7, 24, False), (7, 79, True), (0.5, 24, True)]
)
def test_default_settings_fit_one_gpu(size, gb, persists, begin):
    """An L4 or A10G that is sold as 24 GB has 22.4. Trainers stay up only if there is room."""
    machine = "plan.gpus_per_node=1", f"plan.gpu_memory_gb={gb}", "plan.node_memory_gb=64"
    model = f"model=Qwen/Qwen2.5-Coder-{size}B-Instruct"
    planned = begin(None, *machine, "plan.cpus_per_node=8", model)
    assert planned.placement.trainers_persist == persists
