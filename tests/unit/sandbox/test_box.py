"""How long a program has to end when nobody waits for it any more."""

import pytest

from haloforge.sandbox.box import Box


@pytest.mark.parametrize(("waited_s", "stops"), [(0.0, ["time"]), (0.5, [])])
def test_what_a_program_waits_for_a_cpu_is_no_part_of_its_time_to_end(waited_s, stops, monkeypatch):
    now, stopped = [0.0], []
    box = object.__new__(Box)  # which ends after 1.2 s
    box._starved_s, box._status = 0.0, bytearray()

    def ends_within(seconds):
        now[0] += seconds
        box._starved_s = waited_s
        return now[0] >= 1.2

    monkeypatch.setattr("haloforge.sandbox.box.time.monotonic", lambda: now[0])
    monkeypatch.setattr(box, "_ends_within", ends_within)
    monkeypatch.setattr(box, "_stop", stopped.append)
    box.end_within(1.0)
    assert stopped == stops
