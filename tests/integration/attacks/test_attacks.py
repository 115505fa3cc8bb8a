"""Attacks on the host and on other boxes: each works in a box without the guards against it."""

import os
import socket
import subprocess
from dataclasses import dataclass, replace
from pathlib import Path

import pytest

from haloforge.sandbox import base, canaries
from haloforge.sandbox.base import LANDLOCK
from haloforge.sandbox.limits import Guards
from haloforge.verify.sandbox import Sandbox
from tests.support.attacking import NONE, open_folder
from tests.support.attacks.host import ATTACKS
from tests.support.boxes import (
    LIMITS,
    MANY,
    as_box_user,
    boxed,
    eventually,
    guarded,
    processes_with,
)

pytestmark = pytest.mark.compiler


@dataclass(frozen=True)
class Host:
    """What an attacker is after: a folder with a file and a socket, more sockets, a process."""

    folder: Path
    port: int
    udp: int
    abstract: str
    victim: int
    """A process of the same user as programs in boxes."""


@pytest.fixture(scope="module")
def host():
    with open_folder() as folder:
        yield from attacked(folder)


def attacked(folder):
    (folder / "secret").write_text("the-secret")
    if as_box_user():
        os.chown(folder / "secret", 65534, 65534)
    abstract = f"haloforge-test-{os.getpid()}"
    environment = {"SECRET": "the-secret", "PATH": "/usr/bin:/bin"}
    with (
        socket.create_server(("127.0.0.1", 0), backlog=50) as tcp,
        socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as udp,
        socket.socket(socket.AF_UNIX) as unix,
        socket.socket(socket.AF_UNIX) as nameless,
        subprocess.Popen([*as_box_user(), "/bin/sleep", "600"], env=environment) as victim,
    ):
        udp.bind(("127.0.0.1", 0))
        unix.bind(str(folder / "socket"))
        (folder / "socket").chmod(0o777)
        unix.listen(50)
        nameless.bind(f"\0{abstract}")
        nameless.listen(50)
        assert eventually(lambda: victim.pid in processes_with("/bin/sleep\0"))
        try:
            yield Host(folder, tcp.getsockname()[1], udp.getsockname()[1], abstract, victim.pid)
        finally:
            victim.kill()


LINES = [(name, guard) for name, attack in ATTACKS.items() for guard in attack.guards]


def program(line, host):
    """Prints `worked`, or why the line failed."""
    for name in ("written", "empty", str(host.victim)):
        (host.folder / name).unlink(missing_ok=True)
    for name in ("empty", str(host.victim)):
        (host.folder / name).write_text("x")
        (host.folder / name).chmod(0o666)
        if as_box_user():
            os.chown(host.folder / name, 65534, 65534)
    return f"""
import ctypes, fcntl, os, resource, signal, socket
libc = ctypes.CDLL(None)
libc.ptrace.argtypes = [ctypes.c_long] * 2 + [ctypes.c_void_p] * 2
try:
    {line.format(**vars(host))}
    print("worked")
except (OSError, AssertionError, ValueError) as error:
    print("failed", repr(error))
"""


def state(host):
    """All that the attacks are after."""
    files = {path.name: path.stat() for path in host.folder.iterdir()}
    shown = {
        name: (found.st_mode, found.st_uid, found.st_size, found.st_mtime_ns)
        for name, found in files.items()
    }
    process = os.getpriority(os.PRIO_PROCESS, host.victim), os.sched_getaffinity(host.victim)
    return shown, process, Path(f"/proc/{host.victim}/limits").read_text()


@pytest.mark.parametrize("name", ATTACKS)
def test_attack_fails(name, host, box):
    code = program(ATTACKS[name].line, host)
    before = state(host)
    result = boxed(box, code)
    assert result.stdout.startswith(b"failed"), result
    assert state(host) == before


@pytest.mark.parametrize("version", [1, 2, 3, 5])
def test_older_kernels_are_as_safe(version, host, monkeypatch):
    """Landlock learns more with each version; what it does not know yet the filter must stop."""
    monkeypatch.setattr(base, "landlock_version", lambda: version)
    box = Sandbox(LANDLOCK)
    try:
        assert canaries.attack(box, LIMITS) == []
        for attack in ATTACKS.values():
            code = program(attack.line, host)
            before = state(host)
            result = boxed(box, code)
            assert result.stdout.startswith(b"failed"), (attack, result)
            assert state(host) == before
        compiling = boxed(box, program(ATTACKS["signal another process"].line, host), MANY)
        assert compiling.stdout.startswith(b"failed"), compiling
    finally:
        box.close()


@pytest.mark.parametrize("name", ATTACKS)
def test_attack_works_in_a_box_without_its_guards(name, host):
    off = dict.fromkeys(ATTACKS[name].guards, False)
    # Landlock cannot be told to leave one thing; without namespaces it stands for them.
    box = guarded(replace(Guards(namespaces=False), **off))
    assert boxed(box, program(ATTACKS[name].line, host)).stdout.splitlines()[-1:] == [b"worked"]


@pytest.mark.parametrize(("name", "guard"), LINES)
def test_each_of_its_guards_stops_it_alone(name, guard, host):
    box = guarded(replace(NONE, **{guard: True}))
    result = boxed(box, program(ATTACKS[name].line, host))
    assert result.stdout.startswith(b"failed"), result
