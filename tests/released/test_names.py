"""The Python names that the manual shows can be imported."""

import re
from importlib import import_module

import pytest

from tests.support.paths import ROOT

RELEASED = {
    "haloforge": "verify score prepare sft raft benchmark serve",
    "haloforge.schema": "Problem Test Limits Sample Verdict Outcome",
    "haloforge.errors": "HaloforgeError InputError ResourceError InfraError",
    "haloforge.config": "Settings load_settings",
    "haloforge.benchmark.results": "Result read_result",
    "haloforge.rewards.trl": "pass_reward code_reward",
    "haloforge.rewards.verl": "pass_score compute_score graded_score",
    "haloforge.rewards.verifiers": "CodeTaskset",
    "haloforge.verify.custom_verifier": "BoxedRunner Judgement Outcome Problem",
    "haloforge.train.objectives": "Objective",
    "haloforge.episodes.environment": "Environment EpisodeSandbox command_in FormatError",
}


NEWER = {"haloforge": "validate split pipeline compare export session"}
DOCUMENTED = {
    module: {*names.split(), *NEWER.get(module, "").split()} for module, names in RELEASED.items()
}


@pytest.mark.parametrize("module", DOCUMENTED)
def test_a_documented_name_can_be_imported(module):
    if module == "haloforge.rewards.verifiers":
        pytest.importorskip("verifiers")
    imported = import_module(module)
    assert [name for name in DOCUMENTED[module] if not hasattr(imported, name)] == []


def test_the_manual_lists_these_names():
    rows = re.findall(
        r"(?m)^\| `(haloforge[\w.]*)` \| (.*) \|$", (ROOT / "docs/python.md").read_text()
    )
    assert {module: set(re.findall(r"\w+", names)) for module, names in rows} == DOCUMENTED
