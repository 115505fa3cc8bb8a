"""What all tests have: isolation, a tiny Llama with its tokenizer, a run in object storage."""

import atexit
import gc
from collections import Counter

import pyarrow.fs as pafs
import pytest
from hypothesis import HealthCheck, settings

from haloforge.store import lease, remote
from haloforge.store.layout import IDENTITY
from haloforge.store.remote import run_folder
from haloforge.store.run import write_atomic
from haloforge.system.process import limit_spinning
from tests.support.builders.tiny import RIGHT_ANSWER, make_scripted_model, make_tiny_model
from tests.support.forks import fork_server
from tests.support.isolation import isolated
from tests.support.servers.object_storage import BUCKET, environment, s3_server
from tests.support.stored_run import RUN
from tests.tools.shares import record

# Property tests try the same examples every time, however long these take on a busy machine.
settings.register_profile(
    "same", derandomize=True, deadline=None, suppress_health_check=[HealthCheck.too_slow]
)
settings.load_profile("same")
_seconds = Counter()
gc.set_threshold(50_000)  # frequent collections are a sixth of the time of imports
limit_spinning()  # before a test file imports torch


def pytest_addoption(parser):
    parser.addoption("--record-durations", action="store_true", help="Update tests/durations.json.")


def pytest_collection_finish():
    gc.freeze()  # or each `gc.collect()` would search all that was imported
    atexit.register(gc.unfreeze)  # or Triton would report its objects as leaked


def pytest_runtest_logreport(report):
    _seconds[report.nodeid.partition("::")[0]] += report.duration


def pytest_sessionfinish(session):
    if session.config.getoption("record_durations") and not hasattr(session.config, "workerinput"):
        record(dict(_seconds))


@pytest.fixture(scope="session", autouse=True)
def isolation():
    with isolated():
        yield


@pytest.fixture(scope="session")
def tiny_model(tmp_path_factory):
    """The folder of a tiny Llama; see `make_tiny_model`."""
    return make_tiny_model(tmp_path_factory.mktemp("models") / "tiny")


@pytest.fixture(scope="session")
def right_model(tmp_path_factory):
    """The folder of a tiny Llama that always answers with RIGHT_ANSWER."""
    return make_scripted_model(tmp_path_factory.mktemp("models") / "tiny", *RIGHT_ANSWER)


@pytest.fixture(scope="session")
def server(tmp_path_factory):
    with s3_server(tmp_path_factory.mktemp("s3") / "log") as address:
        yield address


@pytest.fixture
def store(server, tmp_path, monkeypatch):
    """The bucket, empty, and a machine that has no copy of anything."""
    for name, value in environment(server).items():
        monkeypatch.setenv(name, value)
    monkeypatch.setenv("HALOFORGE_CACHE", str(tmp_path / "cache"))
    monkeypatch.setattr(lease, "_SETTLE_S", 0.0)
    monkeypatch.setattr(remote, "_remotes", {})
    system, _ = pafs.FileSystem.from_uri(f"s3://{BUCKET}")
    system.delete_dir_contents(BUCKET, missing_dir_ok=True)
    yield system
    for each in remote._remotes.values():
        each.lease.leave()


@pytest.fixture
def folder(store):
    """The run's, as it is once it began."""
    made = run_folder(RUN)
    write_atomic(made / IDENTITY, "{}\n")
    return made


@pytest.fixture(scope="session")
def forks():
    """The environment variables that make Ray's workers forks; see `tests/support/forks/`."""
    with fork_server() as variables:
        yield variables
