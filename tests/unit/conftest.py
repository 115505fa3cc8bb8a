"""What several files of unit tests share."""

import dataclasses
import sys

import pytest

from haloforge.files.streams import has_ray
from haloforge.tasks.suites import SUITES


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


@pytest.fixture(scope="session")
def sizes():
    """Sizes of models under training that were found out, each of which takes seconds."""
    return {}


@pytest.fixture
def sizes_once(sizes, monkeypatch):
    """Each model's size is found out once, by making the model without its memory."""
    from haloforge.train import model

    found_out = model.model_size

    def once(config, adapter, settings):
        key = config.to_json_string(), adapter, settings.use_lora, str(settings.lora)
        if key not in sizes:
            sizes[key] = found_out(config, adapter, settings)
        return sizes[key]

    monkeypatch.setattr(model, "model_size", once)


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
