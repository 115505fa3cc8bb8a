"""What a machine or Ray does to a command is one line and an exit code, no traceback."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from haloforge.cli import main as command
from haloforge.errors import InfraError, InputError

DISK_FULL = OSError(28, "No space left on device", "runs/raft/cycle_1/samples/000001.parquet")


@pytest.fixture(autouse=True)
def no_run(monkeypatch):
    """None in this process, whatever other tests had."""
    from haloforge.observe.log import detach
    from haloforge.runtime import connection

    detach()
    monkeypatch.setattr(connection, "_logs", [])


def told(error, monkeypatch, capsys):
    """The exit code and what is printed where a command raises `error`."""

    def fail(**_):
        raise error

    monkeypatch.setattr(command, "cli", fail)
    monkeypatch.setattr(command, "_quiet_libraries", lambda: None)
    with pytest.raises(SystemExit) as caught:
        command.main()
    return int(str(caught.value.code)), capsys.readouterr().err


@pytest.mark.parametrize(
    ("error", "expected"),
    [
        (
            DISK_FULL,
            "runs/raft/cycle_1/samples/000001.parquet: No space left on device; free some disk "
            "space, and repeat the command to resume",
        ),
        (
            Exception("No space left on device (os error 28)"),  # as tokenizers raises it
            "No space left on device; free some disk space, and repeat the command to resume",
        ),
        (PermissionError(13, "Permission denied"), "Permission denied"),
        (ConnectionError("no Ray at 10.0.0.1\nlook at its logs"), "no Ray at 10.0.0.1"),
        (TimeoutError(), "TimeoutError"),
    ],
)
def test_an_error_of_the_system_is_one_line(error, expected, monkeypatch, capsys):
    assert told(error, monkeypatch, capsys) == (3, f"halo-forge: error: {expected}\n")


def test_an_error_of_ray_s_is_its_last_line(monkeypatch, capsys):
    from ray.exceptions import GetTimeoutError, RaySystemError, RayTaskError

    timeout = GetTimeoutError("Get timed out")  # a TimeoutError, and so an OSError too
    assert told(timeout, monkeypatch, capsys) == (4, "halo-forge: error: Get timed out\n")
    system = RaySystemError("traceback:\n  File x\nValueError: it broke")
    assert told(system, monkeypatch, capsys)[0] == 4
    text = "Traceback:\n  File x\nOSError: [Errno 28] No space left on device"
    of_task = RayTaskError("encode", text, DISK_FULL).as_instanceof_cause()
    expected = "halo-forge: error: OSError: [Errno 28] No space left on device\n"
    assert told(of_task, monkeypatch, capsys) == (4, expected)
    of_ours = RayTaskError("select", "Traceback:\n  File x", InputError("row 3: no field 'text'"))
    assert told(of_ours.as_instanceof_cause(), monkeypatch, capsys) == (
        2,
        "halo-forge: error: row 3: no field 'text'\n",
    )


@pytest.mark.parametrize("error", [InfraError("no engine is left"), InputError("no room")])
def test_the_logs_of_a_run_are_named_with_its_last_warnings(error, tmp_path, monkeypatch, capsys):
    from haloforge.console.logger import LOGGER
    from haloforge.observe.log import ENDED, attach, detach
    from haloforge.runtime import connection

    monkeypatch.setattr(connection, "_logs", [Path("/tmp/ray/earlier"), Path("/tmp/ray/logs")])
    log = attach(20, print)
    try:
        log.begin(tmp_path, "raft", 1)
        LOGGER.warning("no verdict: \x1b[2J", extra={"sample_id": "s1"})
        LOGGER.error("InfraError: no engine is left", extra={ENDED: error})
        log.end()
        _, lines = told(error, monkeypatch, capsys)
    finally:
        detach()
    expected = [
        f"halo-forge: error: {error}",
        "the run's last warnings and errors:",
        "  warning: no verdict: ␛[2J (sample s1)",
        f"log: {tmp_path / 'logs' / 'raft.jsonl'}",
    ]
    if isinstance(error, InfraError):  # the user's own mistakes are in no log of Ray's
        expected.append("logs of Ray and of the engines: /tmp/ray/logs")
    assert lines.splitlines() == expected


def test_what_nobody_expected_keeps_its_traceback(monkeypatch, capsys):
    code, lines = told(ZeroDivisionError("\x1b[2J"), monkeypatch, capsys)
    assert code == 1 and lines.startswith("Traceback (most recent call last):\n")
    assert lines.endswith("\nZeroDivisionError: ␛[2J\n")


def test_a_closed_pipe_is_quiet():
    reader, writer = os.pipe()
    os.close(reader)
    command = [sys.executable, "-m", "haloforge", "--help"]
    run = subprocess.run(command, stdout=writer, stderr=subprocess.PIPE, text=True)
    os.close(writer)
    assert (run.returncode, run.stderr) == (1, "")


def test_help_imports_nothing_slow():
    """Of any command: that of all loads each for its line."""
    program = (
        "import sys\nfrom haloforge.cli.main import cli\ncli(['--help'], standalone_mode=False)\n"
        "print({'numpy', 'pyarrow', 'pydantic', 'ray', 'rich', 'yaml'} & set(sys.modules))"
    )
    told = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True).stdout
    assert told.endswith("\nset()\n")


def test_sigterm_lets_a_command_remove_its_temporary_files(tmp_path):
    script = """
import os, signal, sys, tempfile, time
from haloforge.cli.main import run_command

def command():
    with tempfile.TemporaryDirectory(dir=sys.argv[1]):
        os.kill(os.getpid(), signal.SIGTERM)
        time.sleep(60)

run_command(command)
"""
    done = subprocess.run([sys.executable, "-c", script, tmp_path], capture_output=True, text=True)
    assert done.returncode == 130
    assert done.stderr == "halo-forge: stopped; repeat the command to resume\n"
    assert not any(tmp_path.iterdir())
