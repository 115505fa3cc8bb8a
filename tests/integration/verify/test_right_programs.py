"""Right programs that do unusual things stay right, in both tiers."""

import pytest

from haloforge.schema import Outcome, Test
from haloforge.verify.settings import VerifySettings
from haloforge.verify.toolchains import select, toolchains
from tests.support.attacking import installed, skip_refused_mono, verdict
from tests.support.builders.demanding import SOURCES, TESTS, WORDS

pytestmark = pytest.mark.compiler
SETTINGS = VerifySettings(compile_wall_s=60, run_wall_s=20, cache=False)
TEXT = "h\u00e9llo \u4e16\u754c \U0001f642\n"
RUNNING = [row for row in toolchains() if row.run and row.language != "sql"]  # SQL reads no input
CPP = "#include <cstdio>\n#include <iostream>\n{}using namespace std;\nint main() {{ {} }}\n"
THREADS = "#include <atomic>\n#include <thread>\n#include <unistd.h>\n#include <vector>\n"


def cpp(body, stdout, stdin="", head=""):
    return "cpp", CPP.format(head, body), stdout, stdin


PROGRAMS = {
    "threads beside a large static array": cpp(
        "static int big[75 << 20]; for (int i = 0; i < 75 << 20; i += 1024) big[i] = 1;"
        " atomic<int> up{0}; vector<thread> pool; for (int t = 0; t < 24; t++) {"
        " pool.emplace_back([&up] { delete new string(99, up++); while (up < 24) usleep(99); });"
        " while (up <= t) usleep(99); } for (auto &t : pool) t.join(); cout << up + big[1024];",
        "25\n",
        head=THREADS,
    ),
    "deep recursion": cpp(
        "auto f = [](auto self, long n) -> long { volatile char pad[64] = {0};"
        " return n ? pad[0] + 1 + self(self, n - 1) : 0; }; cout << f(f, 1000000);",
        "1000000\n",
    ),
    "text that is not ASCII": cpp("string s; getline(cin, s); cout << s << endl;", TEXT, TEXT),
    "a source with CRLF": (
        "cpp",
        '#include <cstdio>\r\nint main() {\r\n  puts("1");\r\n}\r\n',
        "1\n",
    ),
    "text that is not ASCII in Python": ("python", "print(input())", TEXT, TEXT),
    "a source with CRLF in Python": ("python", "if True:\r\n    print(1)\r\n", "1\n"),
    "a megabyte read slowly": (
        "python",
        "import sys, time\nn = 0\nwhile part := sys.stdin.read(100000):\n    n += len(part)\n"
        "    time.sleep(0.02)\nprint(n)",
        "1000000\n",
        WORDS,
    ),
    "much work and timers in Node": (
        "javascript",
        "let s = 0; for (let i = 0; i < 5e7; i++) s = (s + i * i) % 1000003;\n"
        "Promise.all([1, 2, 3].map(n => new Promise(done => setTimeout(done, 10, n))))"
        ".then(all => console.log(all.join(' ')));",
        "1 2 3\n",
    ),
    "threads and streams in Java": (
        "java",
        "import java.util.stream.*;\nclass Main { public static void main(String[] args) throws "
        "Exception { Thread t = new Thread(() -> System.out.print("
        'LongStream.range(0, 1000000).parallel().sum() + "\\n")); t.start(); t.join(); } }',
        "499999500000\n",
    ),
}


def passes(row, code, tests, box):
    settings = SETTINGS.model_copy(update={"verifier": installed(row).name})
    found = verdict(box, row.language, code, tests, settings)
    skip_refused_mono(row, box, found)
    assert (found["outcome"], found["reward"]) == (Outcome.PASSED, 1.0), found
    assert found["toolchain"].startswith(row.name)


@pytest.mark.parametrize("row", RUNNING, ids=lambda row: f"{row.name}-{row.language}")
def test_it_does_all_that_it_is_asked_to(row, box):
    passes(row, SOURCES[row.language], TESTS, box)


@pytest.mark.parametrize("name", PROGRAMS)
def test_it_passes(name, box):
    language, code, stdout, *stdin = PROGRAMS[name]
    passes(select("auto", language, None), code, [Test(stdin="".join(stdin), stdout=stdout)], box)


def test_output_that_is_not_utf8_is_a_wrong_answer(box):
    """Expected output is text; what is none cannot be right."""
    code = "import os\nos.write(1, b'caf\\xe9\\n')"
    found = verdict(box, "python", code, [Test(stdin="", stdout="caf\u00e9\n")], SETTINGS)
    assert found["outcome"] == Outcome.WRONG_ANSWER
    assert "caf\ufffd" in found["diagnostics"]
