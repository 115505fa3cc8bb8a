"""The configurations in jobs/configs: each fits, and what it comes to is on file.

`python -m tests.unit.plan.test_gpu_configs` writes the files, what each configuration says it
needs, and the table in their README anew, for a reader to judge by the difference.
"""

import re
from functools import cache
from math import ceil

import pytest
import yaml

from haloforge.config import load_settings
from haloforge.doctor.gpu import DRIVERS
from haloforge.plan.fit import plan
from haloforge.plan.memory import GB
from haloforge.plan.nodes import cluster_of, nodes_of
from haloforge.stages.preflight import check_pipeline
from haloforge.train.deepspeed_config import deepspeed_config
from tests.support.fakes.machines import NAMES, told
from tests.support.paths import FIXTURES, ROOT

GOLDEN = FIXTURES / "golden" / "configs"
PAGE = ROOT / "docs" / "gpu.md"


def settings_of(name):
    return load_settings(ROOT / "jobs" / "configs" / f"{name}.yaml")


@cache
def planned(name):
    return plan(settings_of(name))


def resolved(name):
    """All that vLLM, DeepSpeed and Ray are told, and who is where."""
    settings = settings_of(name)
    return {
        **told(cluster_of(nodes_of(settings.plan)), settings.rollout, settings.train),
        "deepspeed": deepspeed_config(settings.train),
        "nodes": [
            {"engines": node.engines, "trainers": node.trainers, "verifiers": node.verifiers}
            for node in planned(name).seats
        ],
    }


def row(name):
    """The configuration's line in the table of the README."""
    found, settings = planned(name), settings_of(name)
    assert found.memory.engine_gpu is not None and found.memory.trainer_gpu is not None
    place, parallel = found.placement, settings.rollout.tensor_parallel
    memory, disk = machine(name)
    sharing = ", in turns" if place.engines_sleep else ", staying" if place.colocated else ""
    engine_gpu = sum(found.memory.engine_gpu.values())
    engine_gpu -= found.memory.engine_gpu.get("trainer's share", 0)
    cells = [
        f"`{name}`",
        f"{place.engines} x {parallel}{sharing}",
        f"{place.trainers}" + (f", ZeRO {z}" if (z := settings.train.zero_stage) else ""),
        f"{engine_gpu / GB:.0f}",
        f"{found.memory.kv_sequences:,.0f} of {settings.rollout.max_model_len:,}",
        f"{sum(found.memory.trainer_gpu.values()) / GB:.0f}",
        memory,
        disk,
        minutes(name),
    ]
    return f"| {' | '.join(cells)} |"


def minutes(name):
    """What a cycle takes, at the rates of a data sheet."""
    assert planned(name).rates.computed == ("engine", "trainer")
    return f"{ceil(60 * planned(name).stages[-1].hours)}"


def machine(name):
    """GB of memory and of disk of the fullest node."""
    found = planned(name)
    memory = max(host.peak_phase[1] for host in found.memory.hosts)
    disk = max(sum(items.values()) for items in found.disks)
    return f"{memory / GB:.0f}", f"{disk / GB:.0f}"


def needs(name):
    """What the configuration's own file says of the machine."""
    memory, disk = machine(name)
    least = f"an NVIDIA driver {DRIVERS[13]} or newer"
    return (
        f"# Needs {least}, {memory} GB of memory and {disk} GB of disk per node.\n"
        f"# A cycle on H100s: {minutes(name)} min plus trainer startup (computed, not measured)."
    )


def rows_in(text):
    return re.findall(r"^\| `qwen-.*$", text, re.MULTILINE)


def test_there_is_one_for_each_size():
    found = {path.stem for path in (ROOT / "jobs" / "configs").glob("*.yaml")}
    assert found == set(NAMES)


@pytest.mark.parametrize("name", NAMES)
def test_it_fits(name):
    found = planned(name)
    found.require_fit()
    assert found.memory.kv_sequences is not None and found.memory.kv_sequences >= 8, (
        "too few to be worth it"
    )
    gpus = [left for seats in found.seats for left in seats.gpus]
    assert len(gpus) == int(name.rpartition("-")[2].removesuffix("gpu"))
    assert not any(left > 0.9 for left in gpus), "a GPU has nothing to do"


@pytest.mark.parametrize("name", NAMES)
def test_what_it_comes_to_is_on_file(name):
    assert resolved(name) == yaml.safe_load((GOLDEN / f"{name}.yaml").read_text())


def test_the_table_tells_what_plan_does():
    assert rows_in(PAGE.read_text()) == [row(name) for name in NAMES]


@pytest.mark.parametrize("name", NAMES)
def test_its_file_says_what_it_needs(name):
    assert f"\n{needs(name)}\n" in (ROOT / "jobs" / "configs" / f"{name}.yaml").read_text()


@pytest.mark.parametrize("name", NAMES)
def test_the_pipeline_takes_it(name):
    check_pipeline(settings_of(name))


@pytest.mark.parametrize(
    ("name", "change", "told"),
    [
        ("qwen-32b-1gpu", "plan.gpu_memory_gb=47", "an engine needs .* on its GPU"),
        ("qwen-32b-1gpu", "train.max_length=16384", "a trainer takes .* of its GPU"),
        ("qwen-32b-1gpu", "rollout.kv_cache_gb=20", "lower rollout.kv_cache_gb"),
        ("qwen-32b-1gpu", "plan.node_memory_gb=64", "a node .* of memory to train"),
        ("qwen-7b-8gpu", "plan.disk_gb=15", "GB of disk"),
    ],
)
def test_less_room_or_more_to_hold_does_not_fit(name, change, told):
    settings = load_settings(ROOT / "jobs" / "configs" / f"{name}.yaml", {}, [change])
    misfits = plan(settings).misfits
    assert any(re.search(told, line) for line in misfits), misfits


def _write():
    GOLDEN.mkdir(exist_ok=True)
    for name in NAMES:
        (GOLDEN / f"{name}.yaml").write_text(yaml.safe_dump(resolved(name), sort_keys=False))
        path = ROOT / "jobs" / "configs" / f"{name}.yaml"
        path.write_text(
            re.sub("^# Needs an.*\n# A cycle.*$", needs(name), path.read_text(), flags=re.M)
        )
    text = PAGE.read_text()
    for old, new in zip(rows_in(text), map(row, NAMES), strict=True):
        text = text.replace(old, new)
    PAGE.write_text(text)


if __name__ == "__main__":
    _write()
