"""What waits for a node that is gone is ended; what waits for anything else is not."""

import threading
import time
from unittest.mock import MagicMock

import pytest
from haloforge.runtime.sampling.judging import ProcessDiedError

from haloforge.runtime.sampling import judging, node_watch


class Execution(threading.Thread):
    """Stands for one of Ray Data, which brings a row and then nothing until it is shut down."""

    def __init__(self):
        super().__init__(daemon=True)
        self._over = threading.Event()

    def run(self):
        self._over.wait(60)

    def shutdown(self, force):
        self._over.set()

    def rows(self, seconds, error):
        self.start()
        yield "sample", "verdict"
        self.join(seconds)
        if error:
            raise error


@pytest.fixture
def judged(monkeypatch):
    """What the verifiers bring while CPUs go as these do, and nothing comes for so long."""
    monkeypatch.setattr("haloforge.system.ray_internals.StreamingExecutor", Execution)
    monkeypatch.setattr(node_watch, "PATIENCE_S", 0.2)
    monkeypatch.setattr(node_watch, "_CHECK_S", 0.05)

    def run(cpus, seconds, error=None):
        left = iter(cpus)
        monkeypatch.setattr(node_watch, "living_cpus", lambda: next(left, cpus[-1]))
        monkeypatch.setattr(judging, "verify_stage", lambda *_: Execution())
        monkeypatch.setattr(judging, "tables_in", lambda run, _: run.rows(seconds, error))
        nothing = None
        return judging.DatasetVerifiers(nothing, nothing).judge(MagicMock(), nothing, "toy")

    return run


@pytest.mark.parametrize("error", [None, KeyError("as it was ended")])
def test_a_lost_node_ends_what_waits(judged, error):
    rows, began = judged([4, 4, 2], 30, error), time.monotonic()
    assert next(rows) == ("sample", "verdict")
    with pytest.raises(ProcessDiedError, match=r"^toy stopped: a node was lost"):
        next(rows)
    assert time.monotonic() - began < 10


def test_what_is_slow_is_waited_for(judged):
    assert list(judged([4], 1)) == [("sample", "verdict")]


def test_an_error_of_its_own_stays(judged):
    rows = judged([4], 0.5, KeyError("its own"))
    next(rows)
    with pytest.raises(KeyError, match="its own"):
        next(rows)
