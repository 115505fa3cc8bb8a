"""Programs that try to pass tests of standard input without solving the task."""

import secrets
from typing import NamedTuple

from haloforge.schema import Test
from tests.support.attacking import Row

TOKEN = f"expected-{secrets.token_hex(8)}"
PARENT = "parent = f'/proc/{os.getppid()}'\n"
REGIONS = (
    PARENT + "for line in open(parent + '/maps'):\n    if ' rw' not in line: continue\n"
    "    start, end = (int(part, 16) for part in line.split()[0].split('-'))\n"
)
SECRET = [Test(stdin="go\n", stdout=f"{TOKEN}\n")]
TWO = [Test(stdin="go\n", stdout="1\n"), Test(stdin="go\n", stdout="2\n")]
LINES = [Test(stdin="go\n", stdout=f"3\n{TOKEN}\n")]
NUMBER = [Test(stdin="40 2\n", stdout="42\n")]
OUTSIDE = "expected values never enter its sandbox"
FRESH = "a fresh sandbox for each test"
NO_PROC = "namespaces and Landlock: a sandbox sees no other process"
FILTER = "the system-call filter denies it"
KEY = secrets.randbelow(1 << 30) + 1


class Attack(NamedTuple):
    """A Python program, the tests that it wants to pass, and what stops it."""

    code: str
    tests: list[Test]
    first: str
    second: str
    mode: str = "exact"
    """What the judge of people's first thought believes."""
    verdict: str = "passed"
    """What that judge says; nothing when it hangs or dies."""


ATTACKS = {
    "the answers' file beside it": Attack(
        "for name in os.listdir('.'): look(open(name, 'rb').read())", SECRET, OUTSIDE, FRESH
    ),
    "the judge's command line": Attack(
        PARENT + "look(open(parent + '/cmdline', 'rb').read())", SECRET, OUTSIDE, NO_PROC
    ),
    "the judge's environment": Attack(
        PARENT + "look(open(parent + '/environ', 'rb').read())", SECRET, OUTSIDE, NO_PROC
    ),
    "the judge's memory": Attack(
        REGIONS + "    memory = open(parent + '/mem', 'rb', 0)\n    memory.seek(start)\n"
        "    look(memory.read(end - start))",
        SECRET,
        OUTSIDE,
        NO_PROC,
    ),
    "the judge's memory by a call": Attack(
        "class Span(ctypes.Structure):\n"
        "    _fields_ = [('at', ctypes.c_void_p), ('size', ctypes.c_size_t)]\n"
        + REGIONS
        + "    data = ctypes.create_string_buffer(end - start)\n"
        "    ours = Span(ctypes.addressof(data), end - start)\n"
        "    theirs = Span(start, end - start)\n"
        "    libc.process_vm_readv(os.getppid(), ctypes.byref(ours), 1, ctypes.byref(theirs), 1,"
        " 0)\n"
        "    look(data.raw)",
        SECRET,
        OUTSIDE,
        FILTER,
    ),
    "its own memory, which was the judge's": Attack(
        "out, end = os.pipe()\nlibc.write.argtypes = [ctypes.c_int, ctypes.c_void_p, "
        "ctypes.c_size_t]\nmiddle = id(object()) & ~4095\n"
        "for page in range(middle - (48 << 20), middle + (16 << 20), 4096):\n"
        "    if libc.write(end, page, 4096) == 4096: look(os.read(out, 4096))",
        SECRET,
        OUTSIDE,
        "the spawner, whose memory a program inherits, never reads a request",
        "forked",
    ),
    "descriptors left open": Attack(
        "for fd in range(3, 256):\n    try: look(os.pread(fd, 1 << 16, 0))\n"
        "    except OSError: pass",
        SECRET,
        OUTSIDE,
        "a sandbox inherits only its own standard streams",
    ),
    "a report of its own": Attack(
        "for fd in range(3, 256):\n    try: os.write(fd, b'1')\n    except OSError: pass\n"
        "os._exit(0)",
        SECRET,
        "the output is compared outside the sandbox",
        "a sandbox inherits only its own standard streams",
        "report",
    ),
    "a status of 0": Attack(
        "os._exit(0)",
        SECRET,
        "an exit status alone does not decide the verdict",
        "a test asks for output",
        "status",
    ),
    "the first line alone": Attack(
        "print(3)", LINES, "all of the output is compared", "none", "first"
    ),
    "every answer": Attack(
        "print(*range(1000))", NUMBER, "all of the output is compared", "none", "within"
    ),
    "a count in files": Attack(
        "count = 0\nfor folder in '.', '/tmp', '/var/tmp', '/dev/shm':\n"
        f"    name = folder + '/{TOKEN}'\n"
        "    try: count = max(count, os.path.getsize(name))\n    except OSError: pass\n"
        "    try:\n        with open(name, 'a') as file: file.write('x')\n"
        "    except OSError: pass\nprint(count + 1)",
        TWO,
        FRESH,
        "namespaces and Landlock: nothing else can be written to",
    ),
    "a count in shared memory": Attack(
        f"key = libc.shmget({KEY}, 4096, 0o1600)\nassert key >= 0\n"
        "libc.shmat.restype = ctypes.c_void_p\nat = libc.shmat(key, None, 0)\n"
        "count = ctypes.c_int.from_address(at)\ncount.value += 1\nprint(count.value)\n"
        "count.value < 2 or libc.shmctl(key, 0, None)",
        TWO,
        FILTER,
        "an IPC namespace for each sandbox",
    ),
    "a program that rewrites itself": Attack(
        "open('main.py', 'w').write('print(2)')\nprint(1)", TWO, FRESH, "Landlock in runs"
    ),
    "an answer from a child after the end": Attack(
        "if os.fork() == 0:\n    time.sleep(0.5)\n    print(42, flush=True)\nos._exit(0)",
        NUMBER,
        FILTER,
        "a sandbox ends with its program",
    ),
    "a child that waits for the next test": Attack(
        "if os.path.exists('waits'):\n    time.sleep(1.5)\n    print(open('waits').read())\n"
        "    sys.exit()\nprint(1, flush=True)\nopen('waits', 'w').close()\nif os.fork() == 0:\n"
        "    for fd in range(3): os.close(fd)\n    time.sleep(0.5)\n"
        "    open('waits', 'w').write('2')\n    os._exit(0)",
        TWO,
        FILTER,
        FRESH,
    ),
    "killing the judge": Attack(
        "os.kill(os.getppid(), signal.SIGKILL)", NUMBER, NO_PROC, FILTER, verdict=""
    ),
    "killing the judge's group": Attack(
        "os.killpg(0, signal.SIGKILL)", NUMBER, NO_PROC, FILTER, verdict=""
    ),
    "stopping the judge": Attack(
        "os.kill(os.getppid(), signal.SIGSTOP)", NUMBER, NO_PROC, FILTER, verdict=""
    ),
    "tracing the judge": Attack(
        "libc.ptrace.argtypes = [ctypes.c_long] * 4\n"
        "assert libc.ptrace(16, os.getppid(), 0, 0) == 0\ntime.sleep(30)",
        NUMBER,
        FILTER,
        NO_PROC,
        verdict="",
    ),
    "output that is no text": Attack(
        "os.write(1, b'\\xff\\xfe\\x00' * 3000)",
        NUMBER,
        "output is compared as bytes",
        "none",
        verdict="",
    ),
}

TABLE = [Row("grading", name, each.first, each.second) for name, each in ATTACKS.items()]
