"""Fixtures of the tests of observers."""

import threading

import pytest

from haloforge.observe import observer as module
from haloforge.observe.log import detach


class Page:
    """Stands for the report that is written while a run goes on."""

    made = []

    def __init__(self, run, tell):
        self.run, self.written, self.closed = run, 0, False
        self.made.append(self)

    def write(self):
        self.written += 1

    def close(self, write=True):
        self.closed = True


@pytest.fixture
def pages(monkeypatch):
    Page.made = []
    monkeypatch.setattr(module, "LiveReport", Page)
    threads = set(threading.enumerate())
    yield Page.made
    detach()
    left = {thread.name for thread in set(threading.enumerate()) - threads if thread.is_alive()}
    assert left <= {"lease"}, "threads are left, not of the store's"
