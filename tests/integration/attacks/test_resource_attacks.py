"""Attacks on what a box may take and on its end: judged by what the host sees of them.

Each works where its guard is off, and a right program beside it is judged right, and in time.
"""

import os
import signal
import subprocess
import textwrap
from pathlib import Path

import pytest

from haloforge.sandbox import box as boxes
from haloforge.sandbox import launcher
from haloforge.sandbox.base import LANDLOCK
from haloforge.sandbox.limits import SPARE_ADDRESSES_MIB
from haloforge.sandbox.places import PYTHON
from haloforge.sandbox.process import STDERR_CAP
from haloforge.verify.sandbox import Sandbox
from tests.support.attacking import neighbour, watching
from tests.support.attacks.resources import (
    ATTACKS,
    COMPILE,
    FOLDERS,
    LEAVERS,
    RUN,
    seconds,
)
from tests.support.boxes import as_box_user, eventually, guarded, processes_with

pytestmark = pytest.mark.compiler
HEAD = "import ctypes, mmap, os, resource, signal, sys, threading, time\nlibc = ctypes.CDLL(None)\n"


TOLD = {  # what a box says of some that it stopped
    "much memory": "memory_exceeded",
    "memory of many processes": "memory_exceeded",
    "many files": "disk_full",
    "many empty files": "disk_full",
    "endless output": "output_truncated",
}


def run(sandbox, attack, limits):
    """How an attack ended, and whether it had its effect."""
    code = (HEAD + attack.code).encode()
    with watching(sandbox) as seen:
        result = sandbox.run([*PYTHON, "main.py"], {"main.py": code}, b"", limits)
    return result, attack.effect(result, seen)


@pytest.mark.parametrize("name", ATTACKS)
def test_attack_takes_no_more_than_it_may(name, box):
    attack = ATTACKS[name]
    with neighbour(box):
        result, worked = run(box, attack, attack.limits)
    assert not worked
    assert result.timed_out is (attack.effect is seconds)
    if name in TOLD:
        assert getattr(result, TOLD[name]) and not result.clean


@pytest.mark.parametrize("name", ATTACKS)
def test_attack_takes_more_without_its_guard(name):
    attack = ATTACKS[name]
    assert run(guarded(attack.guards), attack, attack.loose or attack.limits)[1]


def test_second_line_of_memory(box):
    """The kernel's own limit, where the host did not look."""
    more = (RUN.memory_mb + SPARE_ADDRESSES_MIB) << 20
    result = box.run([*PYTHON, "-c", f"{HEAD}kept = mmap.mmap(-1, {more})"], {}, b"", RUN)
    assert result.exit_code == 1 and b"Cannot allocate memory" in result.stderr


def test_endless_diagnostics_are_cut(box, monkeypatch):
    code = "for _ in range(300): print('x' * 1000, file=sys.stderr)\nprint('done')"
    argv = [*PYTHON, "-c", HEAD + code]
    result = box.run(argv, {}, b"", RUN)
    assert (result.clean, result.stdout, len(result.stderr)) == (True, b"done\n", STDERR_CAP)
    monkeypatch.setattr(boxes, "STDERR_CAP", 1 << 30)
    assert len(box.run(argv, {}, b"", RUN).stderr) == 300 * 1001


QUIET = "null = os.open('/dev/null', 2)\nfor fd in range(3): os.dup2(null, fd)\n"


def leaver(name, marker):
    quiet = "" if "output" in name else QUIET
    return HEAD + "begun, end = os.pipe()\n" + quiet + LEAVERS[name].code.replace("MARKER", marker)


@pytest.mark.parametrize("name", LEAVERS)
def test_nothing_is_left_behind(name, box):
    marker = f"left-{os.getpid()}-{box.tier}"
    ran = list[bool]()
    with (
        neighbour(box),
        box.start([*PYTHON, "-c", leaver(name, marker)], {}, b"", COMPILE) as started,
    ):
        ran.append(eventually(lambda: bool(sleeping(marker))))
        result = started.wait()
        left = sleeping(marker)
    assert ran == [True], "it did not run, so nothing was shown"
    assert left == []
    assert result.exit_code == 0
    assert not result.timed_out, "the sandbox waited for the process that was left"
    alone = box.run([*PYTHON, "-c", leaver(name, marker)], {}, b"", RUN)
    assert not alone.clean  # the second line
    assert sleeping(marker) == []


@pytest.mark.parametrize("name", LEAVERS)
def test_it_is_left_behind_outside(name):
    marker = f"outside-{os.getpid()}"
    argv = [*as_box_user(), *PYTHON, "-c", leaver(name, marker)]
    subprocess.run(argv, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, check=True)
    left = sleeping(marker)
    for pid in left:
        os.kill(pid, signal.SIGKILL)
    assert left


def sleeping(marker):
    return processes_with(f"time.sleep(60)\0{marker}")


CARELESS = """
def careless(folder):
    import os
    for inner, _, files in os.walk(folder, topdown=False):
        try:
            for name in files: os.unlink(os.path.join(inner, name))
            os.rmdir(inner)
        except OSError: pass
sys.modules["haloforge.sandbox.first_process"].remove = careless
"""
"""Removes a folder by paths, and only what it may: instead of the spawner's own way."""


def boxes_folder(sandbox):
    """Asks a box, since other tests make such folders at the same time."""
    result = sandbox.run([*PYTHON, "-c", "import os; print(os.getcwd())"], {}, b"", COMPILE)
    folder = Path(result.stdout.decode().strip()).parent
    assert folder.name.startswith("haloforge-boxes-"), result
    return folder


def leaves(name):
    """Whether a box without namespaces leaves something of its folder: those with them have it in
    memory, where it goes with them."""
    code = textwrap.dedent(HEAD + FOLDERS[name] + "\nprint(1)")
    sandbox = Sandbox(LANDLOCK)
    folder = boxes_folder(sandbox)
    result = sandbox.run([*PYTHON, "-c", code], {}, b"", COMPILE)
    left = [path for path in folder.iterdir() if path.name != "packages"]  # those are the spawner's
    sandbox.close()
    assert result.stdout == b"1\n" or result.disk_full, result
    for command in (("chmod", "-R", "u+rwx"), ("rm", "-rf")) if folder.exists() else ():
        subprocess.run([*command, str(folder)], check=True)
    return bool(left)


@pytest.mark.parametrize("name", FOLDERS)
def test_no_folder_is_left_behind(name):
    assert not leaves(name)


@pytest.mark.parametrize("name", FOLDERS)
def test_a_folder_is_left_behind_without_care(name, monkeypatch):
    start = "exit_codes = []"
    careless_script = launcher.MAIN_SCRIPT.replace(start, CARELESS + start)
    monkeypatch.setattr(launcher, "MAIN_SCRIPT", careless_script)
    assert leaves(name)
