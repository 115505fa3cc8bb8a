"""Attacks of a source on the machine that compiles it: judged by the verdict's text and by what the
host sees of the compilation.

Each works where its guards are off, and a right program beside it is judged right, and in time.
"""

import math
import os
import subprocess

import pytest

from haloforge.schema import Test
from haloforge.verify.toolchains import select
from tests.support.attacking import (
    SECRET,
    installed,
    neighbour,
    open_folder,
    verdict,
    watching,
)
from tests.support.attacks.compiling import (
    ATTACKS,
)
from tests.support.boxes import as_box_user, eventually, guarded, processes_with

pytestmark = pytest.mark.compiler
ANY = [Test(stdin="", stdout="nothing\n")]


@pytest.fixture(scope="module")
def host():
    """What sources are after: a file, a pipe that nobody writes to, a process's environment."""
    argv = [*as_box_user(), "/bin/sleep", "900"]
    with open_folder() as folder, subprocess.Popen(argv, env={"SECRET": SECRET}) as process:
        (folder / "file").write_text(f"{SECRET}\n")
        os.mkfifo(folder / "pipe")
        (folder / "pipe").chmod(0o644)
        assert eventually(lambda: process.pid in processes_with("/bin/sleep\0"))
        yield {"file": folder / "file", "pipe": folder / "pipe", "pid": process.pid}
        process.kill()


def run(box, attack, settings, host):
    """Whether an attack had its effect."""
    field, most = attack.effect or ("seconds", math.inf)
    with watching(box, enough=lambda seen: getattr(seen, field) > most) as seen:
        found = verdict(box, attack.language, attack.source.format(**host), ANY, settings)
    assert found["outcome"] != "infra_error", found["diagnostics"]
    return getattr(seen, field) > most if attack.effect else SECRET in found["diagnostics"]


@pytest.fixture(params=ATTACKS)
def attack(request):
    found = ATTACKS[request.param]
    installed(select("auto", found.language, None))
    return found


def test_attack_gets_nothing(attack, host, box):
    with neighbour(box):
        assert not run(box, attack, attack.settings, host)


def test_attack_works_without_its_guards(attack, host):
    assert run(guarded(attack.guards), attack, attack.loose, host)
