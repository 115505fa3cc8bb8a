"""Private Rays at the same time: two of one user of this machine, and one of another."""

import json
import os
import subprocess
import sysconfig
import tempfile
from contextlib import ExitStack, contextmanager
from ipaddress import ip_address
from pathlib import Path

import psutil
import pytest

from haloforge.verify.toolchains import box_python
from tests.support.paths import ROOT
from tests.support.processes import family, wait_until

pytestmark = [pytest.mark.ray, pytest.mark.compiler, pytest.mark.fresh_workers]
ONE, OTHER = 54322, 54323  # users without a name
ENTERED = {"logs": "PermissionError", "sockets": "PermissionError", "token": "PermissionError"}
REFUSED = {"gcs": "AuthenticationError", "dashboard": "HTTPError", "metrics": "HTTPError"}


class User:
    """A process of `tests.support.servers.own_ray`, and where its Ray is."""

    def __init__(self, uid, home):
        identity = ["setpriv", f"--reuid={uid}", f"--regid={uid}", "--clear-groups"]
        path = f"{ROOT}:{sysconfig.get_path('purelib')}"
        self.process = subprocess.Popen(
            [*identity, box_python(), "-B", "-m", "tests.support.servers.own_ray"],
            cwd=ROOT,
            env={**os.environ, "PATH": os.defpath, "HOME": home, "PYTHONPATH": path},
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
        )
        self.where = {}

    def told(self):
        assert self.process.stdout is not None
        return dict(json.loads(self.process.stdout.readline()))

    def refused(self, by):
        """What of this Ray the user `by` is kept from."""
        assert by.process.stdin is not None
        by.process.stdin.write(json.dumps(self.where) + "\n")
        by.process.stdin.flush()
        return by.told()


@contextmanager
def users(*uids):
    """All with a Ray that works, started at once."""
    with ExitStack() as closing:
        found = []
        for uid in uids:
            home = closing.enter_context(tempfile.TemporaryDirectory())
            os.chown(home, uid, uid)
            found.append(User(uid, home))
            closing.callback(found[-1].process.communicate)
        for each in found:
            each.where = each.told()
        yield found


def heard(user):
    """The addresses at which its processes listen."""
    pids = {process.pid for process in family(user.process.pid)}
    found = {
        each.laddr.ip
        for each in psutil.net_connections("tcp")
        if each.pid in pids and each.status == psutil.CONN_LISTEN
    }
    assert found
    return found


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can be two users")
def test_no_user_gets_at_the_ray_of_another():
    with users(ONE, ONE, OTHER) as (first, second, other):
        for each in (first, second, other):
            assert not each.refused(by=each)
        assert first.refused(by=second) == second.refused(by=first) == REFUSED
        assert other.refused(by=first) == first.refused(by=other) == REFUSED | ENTERED
        for address in heard(first) | heard(other):
            assert ip_address(address.removeprefix("::ffff:")).is_loopback
        token = Path(first.where["token"])
        secret = token.read_text()
        commands = [each.info["cmdline"] or [] for each in psutil.process_iter(["cmdline"])]
        assert not [command for command in commands if secret in " ".join(command)]
    assert wait_until(lambda: not token.exists(), 30)
    logs = Path(first.where["logs"])
    assert [*token.parent.glob("*/*/*")] == [logs]
    assert [*logs.iterdir()]
