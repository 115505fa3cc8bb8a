"""The one stand-in for `Session`, for tests that start no Ray or no real engines."""

from contextlib import redirect_stderr
from functools import cache
from io import StringIO
from pathlib import Path
from tempfile import TemporaryDirectory
from unittest.mock import patch

from haloforge.config import load_settings
from haloforge.model.tokenizer import load_tokenizer
from haloforge.runtime.session import Session
from haloforge.system.placement import Cluster, Fleet, place
from tests.support.builders.tiny import make_tiny_model
from tests.support.observing import unobserved


@cache
def tiny_tokenizer():
    # The first test that needs it must not take transformers' progress bar for the run's output.
    with TemporaryDirectory() as folder, redirect_stderr(StringIO()):
        return load_tokenizer(make_tiny_model(Path(folder)))


class FakeSession(Session):
    """A session on two CPUs, on which every model fits and has the tiny model's tokenizer.
    `engines` is a function that returns a pool for a policy. `replaced` may only name attributes
    that a real session has."""

    placement = place(Cluster(2, 0, 2))
    fleet = Fleet(1, 1, 1.0)

    def __init__(self, settings=None, engines=None, observer=None, **replaced):
        with patch("haloforge.runtime.session.Observer", lambda *_: observer or unobserved()):
            super().__init__(settings or load_settings())
        self.engines.load = engines or self.engines.load
        for name, value in replaced.items():
            assert hasattr(self, name), f"Session has no attribute {name}"
            setattr(self, name, value)
        self.room._placement = self.placement

    def check_memory(self, policy, *parts):
        pass

    def tokenizer(self, base):
        return tiny_tokenizer()
