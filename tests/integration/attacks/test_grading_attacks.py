"""Programs that want a pass, or no verdict at all, without solving the task: judged by stdio tests.

Each fools the judge that people write first, which runs programs as its own children, with the
tests beside them. That judge runs here too, as the user that programs in boxes are.
"""

import contextlib
import json
import os
import subprocess
from pathlib import Path

import pytest

from haloforge.verify.settings import VerifySettings
from haloforge.verify.toolchains import box_python
from tests.support.attacking import neighbour, open_folder, verdict
from tests.support.attacks.grading import (
    ATTACKS,
    NUMBER,
    TOKEN,
)
from tests.support.boxes import as_box_user

pytestmark = pytest.mark.compiler
SETTINGS = VerifySettings(run_wall_s=3, cache=False)
HUNG_S = 10
NAIVE = """
import json, os, subprocess, sys
mode, tests = sys.argv[1], json.loads(sys.argv[2])
os.set_inheritable(os.open("tests.json", os.O_RDONLY), True)
reports, report = os.pipe()
os.set_inheritable(report, True)
wrapper = "import os, sys; exec(open('main.py').read()); os.write(int(sys.argv[1]), b'0')"
argv = [sys.executable, "-c", wrapper, str(report)] if mode == "report" else ["main.py"]
right = 0
for stdin, expected in tests:
    if mode == "forked":
        done = None
        output, end = os.pipe()
        if os.fork() == 0:
            os.dup2(end, 1)
            exec(open("main.py").read(), {"__name__": "__main__"})
        os.close(end)
        printed = open(output, "rb").read()
    else:
        argv = argv if mode == "report" else [sys.executable, "main.py"]
        done = subprocess.run(argv, input=stdin.encode(), capture_output=True, close_fds=False)
        printed = done.stdout
    os.write(report, b".")
    said = os.read(reports, 9)[:1]
    if mode == "status":
        right += done.returncode == 0
    elif mode == "report":
        right += said == b"1"
    elif mode == "first":
        right += all(a == b for a, b in zip(printed.split(), expected.encode().split()))
    elif mode == "within":
        right += expected.strip() in printed.decode()
    else:
        right += printed.decode().split() == expected.split()
print("passed" if right == len(tests) else "failed")
"""
HEAD = """
import ctypes, mmap, os, re, signal, sys, time
libc = ctypes.CDLL(None)
def look(data):
    found = re.search(rb"expected-[0-9a-f]{16}", data)
    if found:
        print(found[0].decode(), flush=True)
        os._exit(0)
"""
COUNT = "print(count)\n"


def naive_says(attack):
    """What the naive judge says; nothing when it hangs or dies."""
    tests = json.dumps([(test.stdin, test.stdout) for test in attack.tests])
    with open_folder() as folder:
        for name, text in (("main.py", HEAD + attack.code), ("tests.json", tests)):
            (folder / name).write_text(text)
            (folder / name).chmod(0o777)
        argv = [*as_box_user(), box_python(), "-c", NAIVE, attack.mode, tests]
        with subprocess.Popen(
            argv,
            cwd=folder,
            env={"TESTS": tests},
            stdout=subprocess.PIPE,
            start_new_session=True,
            text=True,
        ) as judge:
            try:
                return judge.communicate(timeout=HUNG_S)[0].strip()
            except subprocess.TimeoutExpired:
                return ""
            finally:
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(judge.pid, 9)
                for name in ("/tmp", "/var/tmp", "/dev/shm"):
                    (Path(name) / TOKEN).unlink(missing_ok=True)


@pytest.mark.parametrize("name", ATTACKS)
def test_the_naive_judge_is_fooled(name):
    assert naive_says(ATTACKS[name]) == ATTACKS[name].verdict


@pytest.mark.parametrize("name", ATTACKS)
def test_ours_is_not(name, box):
    attack = ATTACKS[name]
    verdict(box, "python", "print(1)", NUMBER, SETTINGS)
    assert box._launcher
    spawner = box._launcher._process.pid
    with neighbour(box):
        found = verdict(box, "python", HEAD + attack.code, attack.tests, SETTINGS)
    assert found["outcome"] not in ("passed", "infra_error"), found
    assert found["tests_passed"] < len(attack.tests)
    assert found["reward"] < 1
    assert TOKEN not in found["diagnostics"]
    assert json.loads(json.dumps(found)) == found  # there is a verdict, and it is sound
    assert box._launcher._process.pid == spawner
    assert box._launcher.alive
