"""Verifiers that stay judge pass after pass, and their deaths cost no other sample."""

import pytest
import ray
from haloforge.schema.sample_blocks import rows_in, sample_block, tables_of
from haloforge.verify.workers.stored import STORED_SCHEMA

from haloforge.schema import Problem
from haloforge.system.placement import Fleet
from haloforge.verify.workers import pool as staying
from tests.support.fleets import scripted
from tests.support.trained import wait_for_free_cpus

pytestmark = [pytest.mark.ray, pytest.mark.usefixtures("local_ray")]


@pytest.fixture
def pool(tmp_path):
    made = staying.VerifierPool(scripted(tmp_path), samples=64)
    yield made
    made.stop()
    wait_for_free_cpus()


def judged(pool, codes, name="p", fleet=Fleet(1, 2, 0.5)):  # noqa: B008
    problems = ray.put({name: Problem(problem_id=name, prompt="?", language="python")})
    rows = [{"sample_id": str(n), "problem_id": name, "code": code} for n, code in enumerate(codes)]
    groups = (
        sample_block(rows[first : first + 5], STORED_SCHEMA) for first in range(0, len(rows), 5)
    )
    blocks = pool.verifiers(fleet, pool.settings.custom_source()).judged(groups, problems)
    verdicts = [verdict for _, verdict in rows_in(tables_of(blocks))]
    assert sorted(int(each["sample_id"]) for each in verdicts) == [*range(len(codes))]
    return verdicts


def processes(verdicts):
    return {each["diagnostics"].split()[0] for each in verdicts}


def test_the_same_processes_judge_other_problems(pool, tmp_path):
    (tmp_path / "met").mkdir()
    first = judged(pool, [f"meet {tmp_path / 'met'} 2"] * 50)
    second = judged(pool, ["sleep 0.02"] * 50, "q")
    assert {each["problem_id"] for each in second} == {"q"}
    assert processes(first) == processes(second) and len(processes(first)) == 2


def test_a_sample_that_kills_its_verifier_costs_no_other(pool):
    codes = ["sleep 0.05"] * 24
    codes[4] = codes[17] = "die"
    lost = [each for each in judged(pool, codes) if each["outcome"] != "passed"]
    assert sorted((int(each["sample_id"]), each["outcome"]) for each in lost) == [
        (4, "infra_error"),
        (17, "infra_error"),
    ]


def test_verifiers_without_a_place_end_the_pass_and_a_new_fleet_goes_on(pool, monkeypatch):
    with monkeypatch.context() as patched, pytest.raises(staying.NoVerifierError):
        patched.setattr(staying, "PATIENCE_S", 1.0)
        judged(pool, ["sleep 0"], fleet=Fleet(1, 1, 0.5, "lost-node"))
    assert [each["outcome"] for each in judged(pool, ["sleep 0"])] == ["passed"]
