"""The time in which engines wait for verdicts, and the advice that follows from it."""

import pytest

from haloforge.rollout import in_flight
from haloforge.runtime.sampling.engine_load import EngineLoad


def test_only_the_pauses_after_a_stages_first_request_are_idle(monkeypatch):
    now = [0.0]
    monkeypatch.setattr(in_flight.time, "monotonic", lambda: now[0])
    requests = in_flight.InFlight()
    for _ in range(2):
        now[0] += 100  # The trainers are at work.
        requests.begin_stage()
        before = requests.idle_seconds()
        for seconds, change in ((5, 1), (1, 1), (1, -1), (1, -1), (2, 1), (1, -1), (7, 0)):
            now[0] += seconds
            requests.add(change)
        assert requests.idle_seconds() - before == 2 + 7


@pytest.mark.parametrize(
    ("idle_s", "verifying_s", "advice"),
    [
        (30, 14 * 20, "waited for verdicts 75% of the time; verifiers could use about 42 more"),
        (4, 14 * 20, None),
        (30, 20, None),  # One slow program kept them waiting, which more cores would not change.
    ],
)
def test_more_cores_are_advised_only_if_they_would_help(idle_s, verifying_s, advice):
    load = EngineLoad(engine_s=40, sampling_s=20, idle_s=idle_s, verifying_s=verifying_s)
    assert load.figures()["waited_for_verdicts"] == idle_s / 40
    assert advice in load.advice(14) if advice else load.advice(14) is None
