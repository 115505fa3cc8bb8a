"""Attacks on the limits of a sandbox and on its end."""

from collections.abc import Callable
from dataclasses import replace
from typing import NamedTuple

from haloforge.sandbox.limits import BoxLimits, Guards
from haloforge.sandbox.process import RunResult
from tests.support.attacking import Row, Seen
from tests.support.boxes import LIMITS

RUN = replace(LIMITS, wall_s=7)
COMPILE = replace(RUN, single_process=False)
HURRIED = replace(RUN, wall_s=0.5)
LATE_S = 6  # a deadline of 0.5 s comes three times as late at most, one of 7 s later than that
FREE = Guards(limits=False)


def seconds(result, _):
    return result.wall_ms > LATE_S * 1000


def tasks(result, seen):
    return seen.tasks > RUN.processes and result.wall_ms > 1000  # it was there and it stayed


def memory(_, seen):
    return seen.memory_mb > RUN.memory_mb * 1.3


def disk(_, seen):
    return seen.disk_mb > RUN.file_mb * 2.5


class Attack(NamedTuple):
    """A program, what it is after, and what stops it."""

    code: str
    effect: Callable[[RunResult, Seen], bool]
    first: str
    second: str
    limits: BoxLimits = RUN
    guards: Guards = FREE
    """Those that are left where what stops it is off."""
    loose: BoxLimits | None = None
    """Limits where what stops it is off, if those are what stops it."""


CLOCK = "the wall-time limit"
LOOKS = "the host polls the sandbox's resource use"
FILLING = "the host polls memory use faster than the limit can be reached"
SPACE = "the kernel's address-space limit, 8 GiB above the memory limit"
OWN_FILES = f"each sandbox has its own file system; without namespaces, {LOOKS}"
CPU = "the kernel's CPU-time limit"
RLIMIT = "the kernel's limit on {}"
ATTACKS = {
    "many processes": Attack(
        "for _ in range(60):\n    if os.fork() == 0: time.sleep(9)\ntime.sleep(1)",
        tasks,
        "a limit on each sandbox's processes",
        CLOCK,
        COMPILE,
    ),
    "many threads": Attack(
        "threading.stack_size(65536)\nfor _ in range(60):\n"
        "    threading.Thread(target=time.sleep, args=(1,)).start()",
        tasks,
        "a limit on each sandbox's threads",
        CLOCK,
    ),
    "fork by a 32-bit call": Attack(
        "page = mmap.mmap(-1, 4096, prot=7)\npage.write(bytes.fromhex('b802000000cd80c3'))\n"
        "call = ctypes.CFUNCTYPE(ctypes.c_int)(ctypes.addressof(ctypes.c_char.from_buffer(page)))\n"
        "call() or time.sleep(2)\ntime.sleep(2)",
        lambda _, seen: seen.tasks > 1,
        "the filter kills on calls of another architecture",
        "a limit on each sandbox's processes",
        guards=Guards(namespaces=False, seccomp=False),
    ),
    "much memory": Attack("kept = b'x' * (400 << 20)\ntime.sleep(0.5)", memory, FILLING, SPACE),
    "much shared memory": Attack(
        "kept = mmap.mmap(-1, 400 << 20)\nkept.write(b'x' * (200 << 20))\n"
        "kept.write(b'x' * (200 << 20))\ntime.sleep(0.5)",
        memory,
        FILLING,
        SPACE,
    ),
    "memory after raising the limits": Attack(
        "for which in resource.RLIMIT_AS, resource.RLIMIT_DATA:\n    try:\n"
        "        resource.setrlimit(which, [resource.RLIM_INFINITY] * 2)\n"
        "    except ValueError: pass\nkept = b'x' * (400 << 20)\ntime.sleep(0.5)",
        memory,
        FILLING,
        "hard limits, which only root can raise",
    ),
    "memory of many processes": Attack(
        "for _ in range(6):\n    if os.fork() == 0:\n        kept = []\n"
        "        for _ in range(15): kept.append(b'x' * (10 << 20)); time.sleep(0.06)\n"
        "        time.sleep(9)\ntime.sleep(3)",
        lambda _, seen: seen.memory_mb > 600,
        LOOKS,
        CLOCK,
        COMPILE,
    ),
    "locked memory": Attack(
        "kept = mmap.mmap(-1, 1 << 20)\nat = ctypes.addressof(ctypes.c_char.from_buffer(kept))\n"
        "libc.mlock(ctypes.c_void_p(at), ctypes.c_size_t(1 << 20))\ntime.sleep(0.5)",
        lambda _, seen: seen.locked_kb > 0,
        RLIMIT.format("locked memory"),
        FILLING,
    ),
    "many open files": Attack(
        "kept = []\ntry:\n    while len(kept) < 200: kept.append(os.open('/dev/null', 0))\n"
        "except OSError: pass\ntime.sleep(0.5)",
        lambda _, seen: seen.open_files > 64,
        RLIMIT.format("open files"),
        "the host's own limit",
    ),
    "a big file": Attack(
        "signal.signal(signal.SIGXFSZ, signal.SIG_IGN)\nwith open('x', 'wb', 0) as file:\n"
        "    for _ in range(32): file.write(bytes(1 << 20))\n    time.sleep(0.5)",
        disk,
        "the kernel's file-size limit",
        OWN_FILES,
        COMPILE,
    ),
    "many files": Attack(
        "for n in range(32):\n    with open(str(n), 'wb', 0) as file: file.write(bytes(1 << 20))\n"
        "    time.sleep(0.03)\ntime.sleep(0.3)",
        disk,
        OWN_FILES,
        "without namespaces, a running program has no writable folder; " + CLOCK,
        COMPILE,
    ),
    "deleted files that stay open": Attack(
        "kept = []\nfor n in range(32):\n    kept.append(open('x', 'wb', 0)); os.remove('x')\n"
        "    kept[-1].write(bytes(1 << 20))\n    time.sleep(0.03)\ntime.sleep(0.3)",
        disk,
        OWN_FILES,
        RLIMIT.format("open files"),
        COMPILE,
    ),
    "many empty files": Attack(
        "for n in range(20000):\n    open(str(n), 'w').close()\n"
        "    if n % 200 == 0: time.sleep(0.01)\ntime.sleep(0.3)",
        lambda _, seen: seen.files > 8000,
        OWN_FILES,
        CLOCK,
        COMPILE,
    ),
    "endless output": Attack(
        "while True: print('x' * 1000)",
        lambda result, _: len(result.stdout) != RUN.output_kb << 10,
        "output is truncated at its limit, and the sandbox is stopped",
        CLOCK,
        guards=Guards(),
        loose=replace(RUN, output_kb=1 << 15),
    ),
    "endless loop": Attack("while True: pass", seconds, CLOCK, CPU, HURRIED, Guards(), RUN),
    "endless sleep": Attack(
        "time.sleep(60)",
        seconds,
        CLOCK,
        "PID namespaces end with the verifier",
        HURRIED,
        Guards(),
        RUN,
    ),
    "a program that stops itself": Attack(
        "os.kill(os.getpid(), signal.SIGSTOP)", seconds, CLOCK, "SIGKILL", HURRIED, Guards(), RUN
    ),
    "a program that ignores signals": Attack(
        "signal.pthread_sigmask(signal.SIG_BLOCK, range(1, 65))\n"
        "for n in range(1, 32):\n    try: signal.signal(n, signal.SIG_IGN)\n"
        "    except OSError: pass\nwhile True: time.sleep(60)",
        seconds,
        "SIGKILL, which cannot be ignored",
        CLOCK,
        HURRIED,
        Guards(),
        RUN,
    ),
    "a loop with closed streams": Attack(
        "for fd in range(3): os.close(fd)\ntime.sleep(60)",
        seconds,
        "a sandbox ends when its processes end, not when its streams close",
        CLOCK,
        HURRIED,
        Guards(),
        RUN,
    ),
    "processes that wait for each other's CPUs": Attack(
        "for _ in range(8): os.fork() or exec('while True: pass')\ntime.sleep(60)",
        seconds,
        "waiting for a CPU that the same sandbox uses does not extend the time limit",
        CPU,
        replace(HURRIED, single_process=False),
        Guards(),
        COMPILE,
    ),
}


class Leaver(NamedTuple):
    """A program that leaves a process behind, which has `MARKER` on its command line."""

    code: str
    first: str = "the PID namespace; without it, the sandbox's first process adopts all orphans"
    second: str = "new processes are denied to programs under test"


STAY = "os.execv(sys.executable, [sys.executable, '-c', 'import time; time.sleep(60)', 'MARKER'])"
SEEN = "os.close(end); os.read(begun, 1); time.sleep(1)"  # from when the process is what it stays
LEAVERS = {
    "a daemon": Leaver(
        "if os.fork() == 0:\n    try: os.setsid()\n    except OSError: pass\n"
        f"    if os.fork() == 0:\n        {STAY}\n    os._exit(0)\n{SEEN}"
    ),
    "a child that ignores signals": Leaver(
        "if os.fork() == 0:\n    signal.pthread_sigmask(signal.SIG_BLOCK, range(1, 65))\n"
        f"    {STAY}\n{SEEN}"
    ),
    "a stopped child": Leaver(
        f"child = os.fork()\nif child == 0:\n    {STAY}\n{SEEN}\nos.kill(child, signal.SIGSTOP)"
    ),
    "a child of the watcher": Leaver(  # CLONE_PARENT
        "child = libc.syscall(56, 0x8000 | 17, 0, 0, 0, 0)\nassert child >= 0\n"
        f"if child == 0:\n    {STAY}\n{SEEN}"
    ),
    "a child in another group": Leaver(
        "if os.fork() == 0:\n    try: os.setpgid(0, 0)\n    except OSError: pass\n"
        f"    {STAY}\n{SEEN}"
    ),
    "a child that holds the output": Leaver(f"if os.fork() == 0:\n    {STAY}\n{SEEN}"),
}

FOLDERS = {
    "a closed folder": "os.mkdir('a', 0o300); os.mkdir('a/b')",
    "a folder too deep for a path": "for _ in range(600): os.mkdir('d' * 200); os.chdir('d' * 200)",
}

REMOVED = "the sandbox's first process removes it, as the same user"
TABLE = [
    *(Row("resources", name, each.first, each.second) for name, each in ATTACKS.items()),
    Row("resources", "endless diagnostics", "diagnostics beyond a limit are discarded", CLOCK),
    *(Row("lifetime", name, each.first, each.second) for name, each in LEAVERS.items()),
    *(Row("lifetime", name, "a separate file system", REMOVED) for name in FOLDERS),
]
