"""What several files of unit tests share."""

import dataclasses
import os
import sys

import pytest

from haloforge.files.streams import has_ray
from haloforge.sandbox import canaries
from haloforge.tasks.suites import SUITES

_trusted_sandboxes = set()


class Clock:
    """The time of the progress display, which only a test moves."""

    now = 1000.0

    def monotonic(self):
        return self.now

    def strftime(self, form):
        return "14:03:12"


@pytest.fixture
def clock(monkeypatch):
    from haloforge.console import display, logger, progress, stages

    stopped = Clock()
    for module in (display, logger, progress, stages):
        monkeypatch.setattr(module, "time", stopped)
    return stopped


@pytest.fixture(autouse=True)
def no_waiting_for_the_disk(monkeypatch):
    """No test cuts the power. A closed descriptor is still an error."""
    monkeypatch.setattr(os, "fsync", os.fstat)


@pytest.fixture(autouse=True)
def one_self_test_for_equal_sandboxes(monkeypatch):
    """Each verifier attacks its sandbox first, which takes half a second. Here the attacks run only
    until one sandbox with the same configuration has blocked them all."""
    attack = canaries.attack

    def attack_once(sandbox, limits):
        configuration = (sandbox.tier, sandbox._bubblewrap, sandbox.guards, sandbox.places)
        breaches = [] if configuration in _trusted_sandboxes else attack(sandbox, limits)
        if not breaches:
            _trusted_sandboxes.add(configuration)
        return breaches

    monkeypatch.setattr(canaries, "attack", attack_once)


@pytest.fixture(autouse=True)
def any_version(monkeypatch):
    """Rows of our own are no published version: none is asked for."""
    for name in ("humaneval-plus", "mbpp-plus"):
        monkeypatch.setitem(SUITES, name, dataclasses.replace(SUITES[name], sha256=None))


@pytest.fixture(autouse=True)
def leaves_no_ray():
    """Later tests would read their files through a Ray that is still running."""
    yield
    if has_ray():
        sys.modules["ray"].shutdown()
        pytest.fail("the test left Ray running")
