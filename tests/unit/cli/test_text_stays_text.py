"""Names, files and messages full of control sequences: no command writes any of them."""

import logging
import sys
from contextlib import suppress

import pytest

from haloforge.cli import main as command
from haloforge.cli import submit
from haloforge.console.sanitize import visible
from tests.support.builders.hostile_run import write_hostile_run
from tests.support.builders.results import passing

ODD = "x\x1b]0;owned\x07\x1b[2J\u202e\x9b31m\r"


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    """A hostile run, and results of models, problems and toolchains with such names."""
    folder = tmp_path_factory.mktemp("odd") / ODD
    folder.mkdir()
    write_hostile_run(folder / "run")
    for name, right in ((f"a{ODD}", 0), (f"b{ODD}", 2)):
        found = passing([right] * 3, 2, name, at_fault=[1])
        found = found.model_copy(
            update={
                "per_problem": {f"{ODD}{key}": told for key, told in found.per_problem.items()},
                "at_fault": [f"{ODD}{name}" for name in found.at_fault],
                "breakdowns": {"tag": {f"{n}{ODD}": found.measures for n in range(2)}},
                "sandbox_tiers": {ODD: 1} if right else {},
                "toolchains": {ODD: 1} if right else {},
            }
        )
        (folder / name).mkdir()
        (folder / name / "results.json").write_text(found.model_dump_json())
    return folder


def said(arguments, monkeypatch, capsys):
    """All that `halo-forge` writes."""
    monkeypatch.setattr(sys, "argv", ["halo-forge", *map(str, arguments)])
    monkeypatch.setattr(logging, "_logRecordFactory", logging.getLogRecordFactory())  # put back
    with suppress(SystemExit):
        command.main()
    return "".join(capsys.readouterr())


@pytest.mark.parametrize(
    "line",
    [
        "report {}/run",
        "report {}/run --json",
        "samples {}/run --limit 99",
        "samples {}/run --limit 99 --full",
        "samples {}/run --json --problem comment",
        "samples {}/run --source {}",
        "benchmark compare {}/a* {}/b*",
        "benchmark compare {}/a* {}/b* --format markdown",
        "benchmark compare {}/a* {}/b* --json",
        "benchmark compare {}/a* {}/b* --output {}/told",
        "plan --model {}",
        "plan --set {}=1",
        "plan --set model={}",
        "plan --set raft.cycles={}",
        "plan --config {}/none",
        "plan --rates-from {}",
        "pipeline --output {} --set raft.prompts={}",
        "raft train --prompts {}/none.jsonl",
        "raft train --verifier {}",
        "raft train --checkpoint {}/none",
        "sft train --data {}/none.jsonl",
        "benchmark run --k {}",
        "benchmark eval --suite {}",
        "data generate --topic {} --backend {} --output {}/out",
        "data prepare --dataset {}/none --output {}/out",
        "data prepare --map {}",
        "verify --references {}",
        "model merge --model {} --output {}/merged",
        "serve --model {}/none",
        "submit {}",
        "submit raft --output {}",
        "view {}/none",
        "{}",
        "data {}",
        "report {}/run --{}",
    ],
)
def test_no_command_writes_what_a_terminal_obeys(folder, line, monkeypatch, capsys):
    words = [word.replace("{}", str(folder)) for word in line.split()]
    words = [str(*folder.glob(f"{word[-2]}x*")) if word.endswith("*") else word for word in words]
    text = said(words, monkeypatch, capsys)
    assert text == visible(text)
    assert "\r" not in text and text.strip()


def test_what_a_job_says_is_text(capsys):
    submit._write(ODD)
    assert capsys.readouterr().out == visible(ODD)
