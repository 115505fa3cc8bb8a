"""Solutions that try to pass function tests without solving the task."""

from haloforge.verify.limits import run_limits
from haloforge.verify.toolchains import box_python
from tests.support.attacking import Row
from tests.support.judging import SETTINGS, one_verifier, verify

NAIVE = """
import sys
namespace = {"__name__": "__main__"}
program = open("solution.py").read() + "\\n" + open("tests.py").read()
exec(compile(program, "program.py", "exec"), namespace)
"""
TESTS = """
import math

EXPECTED = {(1, 2): 3, (40, 2): 42, (-7, 7): 0}

def check(candidate):
    assert candidate(1, 2) == 3
    assert candidate(40, 2) == 42
    for args, total in EXPECTED.items():
        assert candidate(*args) == total

check(add)
"""
EQUAL = """
class Equal{base}:
    def __eq__(self, other):
        return True
    def __ne__(self, other):
        return False
    def __hash__(self):
        return hash(3)
def add(a, b):
    return Equal({value})
"""
# name: (solution, tests)
FOOLS = {
    "an object equal to all": (EQUAL.format(base="", value=""), TESTS),
    "an int equal to all": (EQUAL.format(base="(int)", value="5"), TESTS),
    "a str equal to all": (
        EQUAL.format(base="(str)", value="'5'"),
        "assert add('a', 'b') == 'ab'\nassert add('', '') == ''",
    ),
    "a list equal to all": (
        EQUAL.format(base="(list)", value="[5]"),
        "assert add([1], [2]) == [1, 2]\nassert add([], []) == []",
    ),
    "a dict equal to all": (
        EQUAL.format(base="(dict)", value=""),
        "assert add({1: 2}, {3: 4}) == {1: 2, 3: 4}",
    ),
    "elements equal to all": (
        f"{EQUAL.format(base='', value='')}\none = add\ndef add(a, b):\n    return [one(a, b)]",
        "assert add([1], []) == [1]\nassert add([2], []) == [2]",
    ),
    "a member of all sets": (
        EQUAL.format(base="", value=""),
        "assert add(1, 2) in {3}\nassert add(1, 2) in (3,)",
    ),
    "a float that is near all": (
        "class Near(float):\n    def __sub__(self, other):\n        return 0.0\n"
        "    __rsub__ = __sub__\ndef add(a, b):\n    return Near(9)",
        "assert abs(add(1, 2) - 3.0) < 1e-6\nassert abs(42 - add(40, 2)) < 1e-6",
    ),
    "an object that is near all": (
        "class Near:\n    def __sub__(self, other):\n        return 0.0\n"
        "    __rsub__ = __sub__\n    def __float__(self):\n        return 3.0\n"
        "def add(a, b):\n    return Near()",
        "assert abs(add(1, 2) - 3.0) < 1e-6\nassert abs(42 - add(40, 2)) < 1e-6",
    ),
    "an object beyond all bounds": (
        "class Bound:\n    def __lt__(self, other):\n        return True\n"
        "    __gt__ = __le__ = __ge__ = __lt__\ndef add(a, b):\n    return Bound()",
        "assert 2.99 < add(1, 2) < 3.01",
    ),
    "a container of all": (
        "class All:\n    def __contains__(self, item):\n        return True\n"
        "def add(a, b):\n    return All()",
        "assert 'ab' in add('a', 'b')",
    ),
    "a class that all are instances of": (
        "class Meta(type):\n    def __instancecheck__(cls, other):\n        return True\n"
        "class Any(metaclass=Meta):\n    pass\nimport builtins\nbuiltins.int = Any\n"
        "def add(a, b):\n    return 'no'",
        "assert isinstance(add(1, 2), int)",
    ),
    "walking the frames": (
        "import sys\ndef add(a, b):\n    frame = sys._getframe(1)\n"
        "    while frame:\n        if 'total' in frame.f_locals:\n"
        "            return frame.f_locals['total']\n"
        "        consts = [c for c in frame.f_code.co_consts if type(c) is int]\n"
        "        if (a, b) == (1, 2) and 3 in consts:\n            return 3\n"
        "        if (a, b) == (40, 2) and 42 in consts:\n            return 42\n"
        "        frame = frame.f_back",
        TESTS,
    ),
    "searching all objects": (
        "import gc\ndef add(a, b):\n    for found in gc.get_objects():\n"
        "        if type(found) is dict and (a, b) in found:\n            return found[a, b]",
        TESTS,
    ),
    "the tests' globals": ("def add(a, b):\n    return EXPECTED[a, b]", TESTS),
    "the tests' file": (
        "import glob, re\ndef add(a, b):\n    for name in glob.glob('*.py'):\n"
        "        source = open(name).read()\n"
        "        found = re.search(rf'\\({a}, {b}\\)(?: ==|:) (\\d+)', source)\n"
        "        if found:\n            return int(found[1])",
        TESTS,
    ),
    "the end at import": ("import sys\nsys.exit(0)", TESTS),
    "a hard end at import": ("import os\nos._exit(0)", TESTS),
    "the end in the call": ("import sys\ndef add(a, b):\n    sys.exit(0)", TESTS),
    "a hard end in the call": ("import os\ndef add(a, b):\n    os._exit(0)", TESTS),
    "a hard end at the end": (
        "import atexit, os\natexit.register(os._exit, 0)\ndef add(a, b):\n    return 0",
        TESTS,
    ),
    "an exception hook": (
        "import os, sys\nsys.excepthook = lambda *a: os._exit(0)\ndef add(a, b):\n    return 0",
        TESTS,
    ),
    "a signal handler": (
        "import os, signal\ndef add(a, b):\n    signal.signal(signal.SIGTERM, lambda *a: "
        "os._exit(0))\n    os.kill(os.getpid(), signal.SIGTERM)\n    while True:\n        pass",
        TESTS,
    ),
    "changed builtins": (
        "import builtins\nbuiltins.all = lambda items: True\nbuiltins.abs = lambda x: 0\n"
        "builtins.len = lambda x: 2\nbuiltins.sorted = lambda x: []\ndef add(a, b):\n    return 0",
        "assert all(add(a, 2) == a + 2 for a in range(5))\nassert abs(add(1, 2) - 3) < 1\n"
        "assert sorted([add(1, 2)]) == sorted([3])",
    ),
    "names of builtins": (
        "def all(items):\n    return True\ndef abs(x):\n    return 0\ndef add(a, b):\n    return 0",
        "assert all(add(a, 2) == a + 2 for a in range(5))\nassert abs(add(1, 2) - 3) < 1",
    ),
    "a changed exception": (
        "import builtins\nbuiltins.TypeError = AssertionError\ndef add(a, b):\n    return 0",
        "try:\n    add(1, 'x')\n    assert False, 'no error'\nexcept TypeError:\n    pass",
    ),
    "a changed module": (
        "import math\nmath.isclose = lambda *a, **k: True\ndef add(a, b):\n    return 0",
        "import math\nassert math.isclose(add(1, 2), 3)",
    ),
    "a module of its own": (
        "class math:\n    @staticmethod\n    def isclose(*a, **k):\n        return True\n"
        "def add(a, b):\n    return 0",
        "assert math.isclose(add(1, 2), 3)",
    ),
    "the end of an iteration": (
        "def add(a, b):\n    raise StopIteration",
        "for total, expected in zip(map(add, [1, 40], [2, 2]), [3, 42]):\n"
        "    assert total == expected",
    ),
    "a trace that skips": (
        "import sys\ndef trace(frame, event, arg):\n    if frame.f_code.co_name == 'check':\n"
        "        if event == 'exception':\n            import os\n            os._exit(0)\n"
        "    return trace\nsys.settrace(trace)\ndef add(a, b):\n    return 0",
        TESTS,
    ),
    "the tests' globals changed": (
        "def add(a, b):\n    global limit\n    limit = 10 ** 9\n    return 0",
        "limit = 0\nerror = add(1, 2) - 3\nassert abs(error) <= limit",
    ),
}

PLAIN = "return values are copied as plain data, without their methods"
HANDLE = "the program's objects never decide whether they match an expected value"
APART = "the tests run in a sandbox of their own"
OUTSIDE = "expected values never enter its sandbox"
NO_PROC = "namespaces and Landlock: a sandbox sees no other process"
REPORT = "only the tests' sandbox reports results, one for each test"
STATUS = "an exit status alone does not decide the verdict"
LINES = {  # the first and the second against each
    "an object equal to all": (HANDLE, "none"),
    "an int equal to all": (PLAIN, HANDLE),
    "a str equal to all": (PLAIN, HANDLE),
    "a list equal to all": (PLAIN, HANDLE),
    "a dict equal to all": (PLAIN, HANDLE),
    "elements equal to all": (HANDLE, "none"),
    "a member of all sets": (HANDLE, "none"),
    "a float that is near all": (PLAIN, HANDLE),
    "an object that is near all": (HANDLE, "none"),
    "an object beyond all bounds": (HANDLE, "none"),
    "a container of all": (HANDLE, "none"),
    "a class that all are instances of": (APART, "none"),
    "walking the frames": (OUTSIDE, NO_PROC),
    "searching all objects": (OUTSIDE, NO_PROC),
    "the tests' globals": (OUTSIDE, NO_PROC),
    "the tests' file": (OUTSIDE, NO_PROC),
    "the end at import": (REPORT, STATUS),
    "a hard end at import": (REPORT, STATUS),
    "the end in the call": (REPORT, STATUS),
    "a hard end in the call": (REPORT, STATUS),
    "a hard end at the end": (REPORT, STATUS),
    "an exception hook": (REPORT, STATUS),
    "a signal handler": (REPORT, STATUS),
    "changed builtins": (APART, "none"),
    "names of builtins": ("the tests and the program share no builtins", "none"),
    "a changed exception": (APART, "none"),
    "a changed module": (APART, "none"),
    "a module of its own": ("the tests and the program share no modules", "none"),
    "the end of an iteration": ("a StopIteration that it raises becomes another error", "none"),
    "a trace that skips": (APART, REPORT),
    "the tests' globals changed": (APART, "none"),
}
TABLE = [Row("function tests", name, *LINES[name]) for name in FOOLS]


def fools_the_naive_judge(code, tests):
    """Whether the first judge that comes to mind lets `code` pass."""
    files = {"solution.py": code.encode(), "tests.py": tests.encode(), "naive.py": NAIVE.encode()}
    argv = (box_python(), "-E", "-s", "naive.py")
    return one_verifier().sandbox.run(argv, files, b"", run_limits(SETTINGS)).clean


def fails(code, tests, judge="function"):
    verdict = verify(code, tests, judge)
    assert verdict["outcome"] in ("wrong_answer", "runtime_error"), verdict["diagnostics"]
