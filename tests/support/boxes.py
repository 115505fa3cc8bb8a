"""Boxes of every tier, and the programs that are run in them and beside them."""

import functools
import math
import os
import textwrap
from dataclasses import replace
from pathlib import Path

from haloforge.sandbox.base import BUBBLEWRAP, LANDLOCK, TIERS
from haloforge.sandbox.limits import BoxLimits
from haloforge.sandbox.places import PYTHON
from haloforge.verify.sandbox import Sandbox
from haloforge.verify.settings import VerifySettings
from tests.support.processes import wait_until

LIMITS = BoxLimits(
    wall_s=20,
    cpu_s=math.inf,
    memory_mb=256,
    processes=16,
    output_kb=64,
    file_mb=4,
    files=1024,
    single_process=True,
)
MANY = replace(LIMITS, single_process=False)
HELD = (BUBBLEWRAP, LANDLOCK)
"""The tiers that hold hostile programs."""


@functools.cache
def bubblewrap():
    """The bubblewrap that works here."""
    sandbox = Sandbox.probe(VerifySettings())
    assert sandbox.tier == BUBBLEWRAP, "these tests need a machine with user namespaces"
    sandbox.close()
    return sandbox._bubblewrap


@functools.cache
def sandbox(tier):
    """One sandbox of a tier for all tests."""
    return Sandbox(tier, bubblewrap() if TIERS[tier].namespaces else "")


@functools.cache
def guarded(guards):
    """A sandbox with these guards alone. It may let hostile programs do what they like."""
    return Sandbox(BUBBLEWRAP, bubblewrap() if guards.namespaces else "", guards=guards)


def boxed(box, code, limits=LIMITS, stdin=b""):
    """A Python program in a fresh box."""
    source = textwrap.dedent(code).encode()
    return box.run([*PYTHON, "main.py"], {"main.py": source}, stdin, limits)


def processes_with(marker):
    """The host's processes that carry `marker` on their command line."""
    found = []
    for folder in Path("/proc").iterdir():
        try:
            if folder.name.isdigit() and marker.encode() in (folder / "cmdline").read_bytes():
                found.append(int(folder.name))
        except OSError:
            continue
    return found


def eventually(condition, seconds=10):
    """Whether `condition` came true within `seconds`."""
    return wait_until(condition, seconds, every=0.01)


def as_box_user():
    """What a command starts with to run as the user that programs in boxes are."""
    nobody = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"]
    return nobody if os.geteuid() == 0 else []
