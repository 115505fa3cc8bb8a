"""Fixtures of the tests that run programs in boxes, and of those that need Ray."""

import subprocess
import sys
from contextlib import ExitStack, contextmanager
from functools import partial

import pytest

from haloforge.cli import main as command
from tests.support import boxes
from tests.support.servers.local_cluster import local_cluster


@pytest.fixture(params=boxes.HELD)
def box(request):
    """A sandbox of each tier that holds hostile programs."""
    return boxes.sandbox(request.param)


@pytest.fixture(scope="module")
def cluster():
    """A cluster of `cluster/local.sh` for all tests of a file."""
    with local_cluster() as found:
        yield found


@contextmanager
def joined_ray():
    import ray  # which the tests of boxes do without, also as a user without a name

    context = ray.init("local", num_cpus=2, include_dashboard=False, log_to_driver=False)
    ray._private.worker._global_node.kill_log_monitor()  # it would poll every log for nobody
    ray.data.DataContext.get_current().enable_progress_bars = False
    yield context.address_info["address"]
    ray.shutdown()


@pytest.fixture(scope="module")
def local_ray():
    """A Ray for all tests of a file, which this process has joined; its address."""
    with joined_ray() as address:
        yield address


@pytest.fixture(scope="session")
def ray_between_files():
    with ExitStack() as stack:
        yield stack


@pytest.fixture(scope="module")
def shared_ray(ray_between_files):
    """A Ray that stays for the next file, for tests that kill none of its processes. A file names
    this fixture in its `pytestmark`."""
    import ray

    if not ray.is_initialized():
        ray_between_files.enter_context(joined_ray())


@pytest.fixture(scope="module", autouse=True)
def end_shared_ray(request, ray_between_files):
    if "shared_ray" not in request.fixturenames:
        ray_between_files.close()


@pytest.fixture(scope="module")
def browser():
    """The system's Chromium; where there is none the test is skipped."""
    from tests.support.servers.browsers import chromium

    with chromium() as found:
        yield found


@pytest.fixture
def here(capsys):
    """Runs a command in this process, for each start of one takes seconds; what `subprocess.run`
    would return. If this process has joined a Ray, the command uses that, and leaves it running."""
    import ray

    def run(*words):
        code = 0
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(sys, "argv", ["halo-forge", *map(str, words)])
            patch.setattr(command, "_quiet_libraries", lambda: None)
            if ray.is_initialized():
                patch.setenv("RAY_ADDRESS", ray.get_runtime_context().gcs_address)
                patch.setattr(ray, "init", partial(ray.init, ignore_reinit_error=True))
                patch.setattr(ray, "shutdown", lambda: None)
            try:
                command.main()
            except SystemExit as ended:
                code = ended.code
        done = subprocess.CompletedProcess(words, code, *capsys.readouterr())
        assert "Traceback" not in done.stderr, done.stderr
        return done

    return run


@pytest.fixture(scope="module", autouse=True)
def quick_workers(request):
    """Ray's workers are forks in tests without the mark `fresh_workers`."""
    marked = request.node.get_closest_marker
    with pytest.MonkeyPatch.context() as patch:
        # Ray Train would wait two seconds at each change of its state.
        patch.setenv("RAY_TRAIN_HEALTH_CHECK_INTERVAL_S", "0.3")
        if marked("ray") and not marked("fresh_workers"):
            for name, value in request.getfixturevalue("forks").items():
                patch.setenv(name, value)
        yield
