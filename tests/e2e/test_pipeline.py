"""A toy pipeline with a secret in every place that takes one. Its run is read, browsed, and
searched for the secrets.

The quick run has forked workers and samples with transformers. The slow one starts as it does for
users, with vLLM. It is killed half way, and ended by the same command.
"""

import gzip
import json
import os
import re
import signal
import subprocess
import time
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple
from unittest.mock import patch

import psutil
import pyarrow as pa
import pyarrow.parquet as pq
import pytest

from haloforge.serve.catalogue import Catalogue
from tests.support.builders.toy import check_finished, digests, jsonl, problem, toy
from tests.support.marked_secrets import MARK, environment, holding, secret
from tests.support.processes import closed_port, family, living, names, wait_until
from tests.support.servers.browsers import chromium, opened
from tests.support.servers.viewing import viewing

pytestmark = [pytest.mark.ray, pytest.mark.compiler]


class Ended(NamedTuple):
    """The run in `folder`, with all that it left in `places`. `committed` are the digests of what
    was there when it was killed, `messages` what the commands wrote on standard error,
    `commands` the command lines of their processes."""

    folder: Path
    places: list[Path]
    committed: dict[str, str]
    messages: tuple[str, ...]
    commands: set[str]
    code: int
    output: str


def kill_half_way(driver, run, log):
    # The base is measured and SFT is done; measuring the SFT model or RAFT is running.
    begun = (run / "benchmark" / "sft" / "run.json").exists
    assert wait_until(lambda: begun() or driver.poll() is not None, 600)
    assert driver.poll() is None, log.read_text()
    processes = family(driver.pid)
    assert "ray::EngineActor" in names(processes)
    os.kill(driver.pid, signal.SIGKILL)
    driver.wait()
    assert wait_until(lambda: not living(processes), 30), names(processes)
    assert not (run / "summary.json").exists()


@pytest.fixture(scope="module", params=["quick", pytest.param("killed", marks=pytest.mark.slow)])
def ended(request, tmp_path_factory, right_model, forks):
    is_killed = request.param == "killed"
    folder, cache = tmp_path_factory.mktemp("toy"), tmp_path_factory.mktemp("cache")
    caches = {name: str(cache / name) for name in ("HALOFORGE_CACHE", "HF_HOME", "XDG_CACHE_HOME")}
    command = [*toy(folder, right_model), "--set", "train.workers=1"]
    # The toy's update is lost in bfloat16, so a CPU that has that format would restart the engine.
    command += ["--set", "rollout.dtype=float32"]
    command += ["--set", "observe.trackers=[tensorboard,mlflow]"]
    extra = jsonl(folder / "other.jsonl", [problem(number) for number in (30, 31)])
    command += ["--set", f"benchmark.extra_prompts=[{extra}]"]
    command += [] if is_killed else ["--set", "rollout.engine=transformers"]
    run = folder / "run"
    logs = [folder / "killed.log"] * is_killed + [folder / "ended.log"]
    commands = set()

    def start(log):
        with log.open("w") as stderr, (folder / "output").open("w") as stdout:
            variables = {**os.environ, **caches, **secrets}
            return subprocess.Popen(command, env=variables, stdout=stdout, stderr=stderr)

    with closed_port() as port, patch.dict(os.environ, {} if is_killed else forks):
        secrets = environment(tmp_path_factory.mktemp("known"), port)
        committed = {}
        if is_killed:
            kill_half_way(start(logs[0]), run, logs[0])
            committed = digests(run)
        driver = start(logs[-1])
        while driver.poll() is None:
            with suppress(psutil.Error):  # of one that has ended
                commands.update(" ".join(each.cmdline()) for each in family(driver.pid))
            time.sleep(1)
    messages = tuple(log.read_text() for log in logs)
    ray = [Path(re.search("Ray and engine logs: (.+)", each)[1]) for each in messages]
    assert (ray[-1] / "haloforge.err").is_file()
    places = [folder, cache, *(each.parent for each in ray)]
    output = (folder / "output").read_text()
    return Ended(run, places, committed, messages, commands, driver.returncode, output)


def test_it_ends_and_keeps_all_that_was_committed(ended):
    assert ended.code == 0, ended.messages[-1]
    check_finished(ended.folder, extra_problems=2)
    after = digests(ended.folder)
    if len(ended.messages) > 1:
        assert any("adapter_model" in path for path in ended.committed)
        assert all("vllm ready" in message for message in ended.messages)
    assert {path: after[path] for path in ended.committed} == ended.committed
    assert json.loads((ended.folder / "summary.json").read_text())["engine_starts"] == 1
    assert "pass@1" in ended.output.partition("other.jsonl:")[2]
    served = Catalogue([str(ended.folder / "raft")]).models()
    assert [*served] == ["latest", "cycle_1_final", "tiny"]
    noise = ("WARNING", "INFO", "Traceback", "core_worker", "(pid=", "DeepSpeed", "leaked")
    for message in ended.messages:
        assert "Ray dashboard: http://127.0.0.1" in message
        assert "tracker mlflow is disabled" in message
        assert not [line for line in message.splitlines() if any(word in line for word in noise)]


def test_one_process_makes_all_trainings(ended):
    assert len([*ended.places[-1].glob("logs/haloforge-train-*.log")]) == 1


def test_a_secret_would_be_found(tmp_path):
    table = pa.table({"a": [f"{number} {secret('x')}" for number in range(999)]})
    pq.write_table(table, tmp_path / "a.parquet", compression="zstd")
    (tmp_path / "b.gz").write_bytes(gzip.compress(secret("y").encode()))
    (tmp_path / "c").write_text(secret("z"))
    assert len(list(holding(tmp_path))) == 3


def test_nothing_that_a_run_leaves_holds_a_secret(ended):
    found = [each for place in ended.places for each in holding(place)]
    assert not found, "\n".join(found)
    assert any("ray::EngineActor" in command for command in ended.commands)
    assert not [command for command in ended.commands if MARK in command]


@pytest.fixture(scope="module")
def browser():
    with chromium() as found:
        yield found


@pytest.mark.browser
def test_its_report_is_a_page_that_needs_nothing_else(ended, browser):
    address = (ended.folder / "report.html").as_uri()
    with opened(browser) as watched:
        watched.page.goto(address)
        shown = watched.page.locator("body").inner_text()
        assert "pass@1" in shown and "toy/" in shown
        watched.check(address)


@pytest.mark.browser
def test_its_samples_are_browsed(ended, browser):
    with viewing(ended.folder) as (site, _), opened(browser) as watched:
        page = watched.page
        page.goto(f"{site}?source=samples")
        assert page.locator("table.samples tbody th").count() == 12
        watched.follow(page.locator("table.samples tbody th a").first)
        assert page.locator("h1").inner_text().startswith("toy/")
        assert "prints the number" in page.locator("#prompt pre").inner_text()
        watched.check(site)
