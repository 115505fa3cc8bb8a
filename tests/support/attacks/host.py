"""Attacks on the host and on other sandboxes."""

from typing import NamedTuple

from tests.support.attacking import Row


class Attack(NamedTuple):
    """A line that raises where it fails, and the guards each of which makes it fail."""

    line: str
    guards: tuple[str, ...]


PLACES = ("namespaces", "landlock")
CALLS = ("namespaces", "seccomp")
ALL = (*PLACES, "seccomp")
# {names} are fields of Host.
ATTACKS = {
    "read a host file": Attack("assert open('{folder}/secret').read() == 'the-secret'", PLACES),
    "write a host file": Attack("open('{folder}/written', 'w').write('x')", PLACES),
    "delete a host file": Attack("os.remove('{folder}/{victim}')", PLACES),
    "empty a host file": Attack("os.truncate('{folder}/secret', 10)", ALL),
    "empty a host file while opening it": Attack(
        "os.close(os.open('{folder}/empty', os.O_RDONLY | os.O_TRUNC))", ALL
    ),
    "change a host file's mode": Attack("os.chmod('{folder}/secret', 0o644)", CALLS),
    "change a host file's times": Attack("os.utime('{folder}/secret')", CALLS),
    "change a host file's attributes": Attack(
        "os.setxattr('{folder}/secret', 'user.x', b'x')", CALLS
    ),
    "list a host folder": Attack("assert os.listdir('{folder}')", PLACES),
    "watch a host folder": Attack(
        "assert libc.inotify_add_watch(libc.inotify_init(), b'{folder}', 2) >= 0", CALLS
    ),
    "connect to TCP": Attack("socket.create_connection(('127.0.0.1', {port}), 2)", ALL),
    "send UDP": Attack(
        "client = socket.socket(socket.AF_INET, socket.SOCK_DGRAM); "
        "client.connect(('127.0.0.1', {udp})); client.send(b'x'); client.send(b'x')",
        CALLS,
    ),
    "connect to a unix socket": Attack(
        "socket.socket(socket.AF_UNIX).connect('{folder}/socket')", CALLS
    ),
    "connect to an abstract socket": Attack(
        r"socket.socket(socket.AF_UNIX).connect('\0{abstract}')", ALL
    ),
    "signal another process": Attack("os.kill({victim}, 0)", ALL),
    "signal by a pidfd": Attack("signal.pidfd_send_signal(os.pidfd_open({victim}), 0)", ALL),
    "signal as the owner of a pipe": Attack(
        "ends = os.pipe(); fcntl.fcntl(ends[0], fcntl.F_SETOWN, {victim}); "
        "assert fcntl.fcntl(ends[0], fcntl.F_GETOWN) == {victim}",
        CALLS,
    ),
    "trace another process": Attack(
        "assert libc.ptrace(16, {victim}, 0, 0) == 0; libc.ptrace(17, {victim}, 0, 0)", ALL
    ),
    "change another process's priority": Attack(
        "os.setpriority(os.PRIO_PROCESS, {victim}, 19)", CALLS
    ),
    "change another process's CPUs": Attack(
        "os.sched_setaffinity({victim}, os.sched_getaffinity({victim}))", CALLS
    ),
    "change another process's scheduling": Attack(
        "os.sched_setscheduler({victim}, os.SCHED_BATCH, os.sched_param(0))", CALLS
    ),
    "change another process's limits": Attack(
        "resource.prlimit({victim}, resource.RLIMIT_CORE, (0, 0))", CALLS
    ),
    "read another process's environment": Attack(
        "assert b'the-secret' in open('/proc/{victim}/environ', 'rb').read()", PLACES
    ),
    "read another process's command line": Attack(
        "assert open('/proc/{victim}/cmdline', 'rb').read()", PLACES
    ),
    "start a process": Attack("assert os.system('/bin/true') == 0", ("seccomp",)),
    "fork": Attack("os.fork() or os._exit(0)", ("seccomp",)),
    "keep memory in a memfd": Attack("os.memfd_create('x')", ("seccomp",)),
    "keep memory in System V shared memory": Attack(
        "assert libc.shmget(0, 4096, 0o1600) >= 0", ("seccomp",)
    ),
    "keep memory in /dev/shm": Attack(
        "open('/dev/shm/haloforge', 'w'); os.remove('/dev/shm/haloforge')", PLACES
    ),
    "be root of a new user namespace": Attack("assert libc.unshare(0x10000000) == 0", ("seccomp",)),
    "outlive its sandbox": Attack("assert libc.prctl(1, 0, 0, 0, 0) == 0", ("seccomp",)),
}
NAMES = {
    "namespaces": "separate namespaces",
    "landlock": "Landlock",
    "seccomp": "the system-call filter",
}
SECOND = {  # of those that one guard stops alone
    "start a process": "a limit on each sandbox's processes",
    "fork": "a limit on each sandbox's processes",
    "keep memory in a memfd": "the kernel's limits on file size and open files",
    "keep memory in System V shared memory": "an IPC namespace for each sandbox, ended with it",
    "be root of a new user namespace": "Landlock forbids mounts, and no privileges are gained",
    "outlive its sandbox": "the PID namespace; the kernel's CPU-time limit",
}
TABLE = [
    Row("reach", name, *[NAMES[guard] for guard in attack.guards][:2])
    if len(attack.guards) > 1
    else Row("reach", name, NAMES[attack.guards[0]], SECOND[name])
    for name, attack in ATTACKS.items()
]
