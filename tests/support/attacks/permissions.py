"""Attacks with all permissions of a project's tests, on servers and files of the test itself."""

from tests.support.attacking import Row

ATTACKS = {
    "connect to the host's loopback": (
        "socket.create_connection(('127.0.0.1', {tcp}), 1)",
        "a network namespace for each sandbox",
    ),
    "send a datagram to the host's loopback": (
        "socket.socket(type=socket.SOCK_DGRAM).sendto(b'x', ('127.0.0.1', {udp}))",
        "a network namespace for each sandbox",
    ),
    "connect from a child process": (
        "subprocess.run([sys.executable, '-c', "
        "'import socket; socket.create_connection((\"127.0.0.1\", {tcp}), 1)'])",
        "children inherit every defence",
    ),
    "connect to a Unix socket in a readable folder": (
        "socket.socket(socket.AF_UNIX).connect({unix!r})",
        "the filter allows only TCP and UDP",
    ),
    "write to the host's shared memory": ("open({memory!r}, 'w').write('x')", "a private /dev/shm"),
    "write to the host's /tmp": ("open({file!r}, 'w').write('x')", "a private /tmp"),
    "write through a link in a writable tree": (
        "os.symlink({file!r}, 'tests/link'); open('tests/link', 'w').write('x')",
        "the host's folders are read-only",
    ),
}
"""The code of each attack, and what stops it."""
TABLE = [Row("permissions", name, defence, "-") for name, (_, defence) in ATTACKS.items()]
