"""A stuck training is reported, and holds its GPUs no longer than its size requires."""

from haloforge.train.model import ModelSize
from haloforge.train.stalls import StallWatch, collective_timeout_s


def test_the_timeout_grows_with_the_checkpoint():
    lora, whole = (ModelSize(8 * 10**9, each, 0, 0, 0, 0, 0) for each in (4 * 10**7, 8 * 10**9))
    assert collective_timeout_s(lora) < 35 * 60 and collective_timeout_s(whole) > 3 * 3600


def test_an_overdue_step_is_reported_once_and_sampling_does_not_count(clock):
    watch = StallWatch(clock.monotonic)

    def after(seconds):
        clock.now += seconds
        return watch.warning()

    watch.begin()
    assert after(5000) is None  # there is no step to compare with
    watch.stepped(60)
    clock.now += 5000
    watch.begin()
    assert after(590) is None
    assert after(20).startswith("no step has ended for 10 min, although the last one took 60 s")
    assert after(5000) is None
