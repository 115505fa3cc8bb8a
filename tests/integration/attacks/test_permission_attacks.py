"""The permissions of a project's tests open nothing of the host, and stay within the limits."""

import select
import socket
import tempfile
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path
from textwrap import indent

import pytest

from haloforge.sandbox.base import BUBBLEWRAP, LANDLOCK, UNSAFE
from haloforge.verify.sandbox import Sandbox
from tests.support.attacks.permissions import ATTACKS
from tests.support.boxes import sandbox
from tests.support.projects import EXAMPLES, judged

pytestmark = pytest.mark.compiler
PYTEST = EXAMPLES["pytest"]
USES = {
    "processes": "subprocess.run([sys.executable, '-c', 'import calc'], check=True)",
    "loopback": "s = socket.create_server(('localhost', 0)); "
    "socket.create_connection(s.getsockname())",
    "shared_memory": "import multiprocessing; multiprocessing.Lock()",
    "writable_tree": "open('tests/new.txt', 'w')",
}


def after(code, box, **fields):
    """The verdict on a right solution that runs `code` first, by default with all permissions."""
    fields = {**PYTEST.fields, "permissions": [*box.permissions], **fields}
    return judged(fields, f"import os, socket, subprocess, sys, time\n{code}\n{PYTEST.right}", box)


def reaches_host(attack, box):
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory(dir="/tmp")))
        memory = Path(stack.enter_context(tempfile.NamedTemporaryFile(dir="/dev/shm")).name)
        tcp = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
        unix = stack.enter_context(socket.create_server(f"{folder}/s", family=socket.AF_UNIX))
        udp = stack.enter_context(socket.socket(type=socket.SOCK_DGRAM))
        udp.bind(("127.0.0.1", 0))
        for path in (folder, folder / "s", memory):
            path.chmod(0o777)
        memory.unlink()  # the kernel protects other users' files in such folders
        stack.callback(memory.touch)
        ports = {"tcp": tcp.getsockname()[1], "udp": udp.getsockname()[1]}
        code = attack.format(**ports, unix=f"{folder}/s", file=f"{folder}/f", memory=str(memory))
        showing = box.with_places(replace(box.places, shown=(str(folder),)))
        verdict = after(f"try:\n{indent(code, ' ')}\nexcept OSError: pass", showing)
        assert verdict["outcome"] == "passed", verdict["diagnostics"]
        called = select.select([tcp, udp, unix], [], [], 0)[0]
        return bool(called) or (folder / "f").exists() or memory.exists()


@pytest.mark.parametrize("name", ATTACKS)
def test_the_host_is_out_of_reach(name, box):
    assert not reaches_host(ATTACKS[name][0], box)


@pytest.mark.parametrize("name", ATTACKS)
def test_the_attack_works_without_a_sandbox(name):
    assert reaches_host(ATTACKS[name][0], Sandbox(UNSAFE))


@pytest.mark.parametrize("name", USES)
def test_a_permission_gives_its_use_and_no_other_does(name, box):
    others = [each for each in box.permissions if each != name]
    assert after(USES[name], box, permissions=others)["outcome"] == "runtime_error"
    verdict = after(USES[name], box, permissions=[name])
    if box.tier == LANDLOCK and name in ("loopback", "shared_memory"):
        assert verdict["outcome"] == "infra_error"
        refusal = f"landlock sandbox cannot safely give the permission '{name}'"
        assert refusal in verdict["diagnostics"]
    else:
        assert verdict["outcome"] == "passed", verdict["diagnostics"]


def test_two_sandboxes_of_one_spawner_share_no_port_and_no_memory():
    box = sandbox(BUBBLEWRAP)
    box = box.with_places(replace(box.places, runs_project_tests=True))
    code = "s = socket.create_server(('127.0.0.1', 8765)); open('/dev/shm/a', 'x'); time.sleep(3)"
    with ThreadPoolExecutor() as pool:
        assert [v["outcome"] for v in pool.map(after, [code] * 2, [box] * 2)] == ["passed"] * 2


@pytest.mark.parametrize(
    ("code", "message"),
    [
        ("open('tests/test_b.py', 'w')", "Read-only"),
        ("os.unlink('tests/test_b.py')", "busy"),
        ("os.rename('tests', 'old')", "busy"),
        ("socket.socket(socket.AF_NETLINK, socket.SOCK_RAW)", "not permitted"),
        ("[subprocess.Popen(['sleep', '9']) for _ in range(99)]", "temporarily unavailable"),
        (
            "try: [open(f'/dev/shm/{n}', 'wb').write(bytes(2**20)) for n in range(999)]\n"
            "finally: os.unlink('/dev/shm/0')",
            "No space",
        ),
    ],
)
def test_what_stays_denied(code, message):
    assert message in after(code, sandbox(BUBBLEWRAP))["diagnostics"]


def test_data_in_sockets_counts_as_memory():
    code = """server = socket.create_server(("127.0.0.1", 0), backlog=200)
clients = [socket.create_connection(server.getsockname()) for _ in range(%d)]
for client in clients:
    client.send(bytes(2**22), socket.MSG_DONTWAIT)
time.sleep(0.5)"""
    outcomes = [after(code % n, sandbox(BUBBLEWRAP), limits={"memory_mb": 100}) for n in (1, 60)]
    assert [each["outcome"] for each in outcomes] == ["passed", "memory_limit"]
