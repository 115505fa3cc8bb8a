"""C++, in the standard that an answer needs."""

import re
from dataclasses import replace

from haloforge.languages.c import GCC_FLAGS, C, compilers

STANDARD = "-std=gnu++17"
FLAGS = f"{STANDARD} {GCC_FLAGS}"
HEADERS = "/headers"
"""Precompiled headers are mounted here; the compiler ignores a missing folder."""
_20 = re.compile(
    r"#\s*include\s*<(?:barrier|bit|compare|concepts|coroutine|format|latch|numbers|ranges|semaphore"
    r"|source_location|span|stop_token|syncstream)>|<=>|\b(?:ranges|views)::|\bconcept\s+\w+\s*="
    r"|\b(?:requires|consteval|constinit|co_yield|co_await|co_return)\b|\busing\s+enum\b"
    r"|\.(?:contains|starts_with|ends_with)\s*\("
    r"|\bstd::(?:span|popcount|has_single_bit|bit_\w+|count[lr]_\w+|rot[lr]|midpoint|lerp|ssize|format"
    r"|erase_if|numbers|jthread|strong_ordering|integral|floating_point|same_as)\b"
)
_23 = re.compile(
    r"#\s*include\s*<(?:expected|print|generator|mdspan|flat_map|flat_set|stacktrace|spanstream)>"
    r"|\bstd::(?:expected|print|println|unreachable|to_underlying|byteswap)\b"
)
# GCC uses a precompiled header only if it is included first.
_BEFORE = """\
#include <bits/stdc++.h>
#include <assert.h>
struct HaloforgeEnd { ~HaloforgeEnd() { std::puts("%s"); } };
[[noreturn]] inline void haloforge_exit(int status) { { HaloforgeEnd end; } std::exit(status); }
"""
_ASSERTIONS = "#undef NDEBUG\n#undef assert\n#include <assert.h>\n"
"""Turns assertions on again, in case the answer has turned them off."""


def standard(code: str, tag: str) -> str:
    """The standard's year by the code block's tag, or by the features that `code` uses; else 17."""
    year = re.search(r"2[0-9ab]$", tag)
    if (year and year[0] not in ("20", "2a")) or _23.search(code):
        return "23"
    return "20" if year or _20.search(code) else "17"


def _with_tests(code: str, tests: str, number: str) -> str:
    """A local object of the tests' `main` prints the number on any return, but not on `exit`."""
    code, tests = CPP.apart(code, tests)
    if tests.lstrip().startswith("}"):  # the answer ends before the headers are included again
        code, tests = f"{code}\n}}", tests.lstrip()[1:]
    tests = CPP.replaced(tests, r"(?<![\w.>:])(?:std)?(?:::)?exit(?=\s*\()", "haloforge_exit")
    start = CPP.main_of(tests).end()
    tests = f"{tests[:start]} HaloforgeEnd haloforge_end; {tests[start:]}"
    return f"{_BEFORE % number}{code}\n{_ASSERTIONS}{tests}\n"


CPP = replace(
    C,
    name="C++",
    fence="cpp",
    tags=frozenset({"cpp", "c++", "cc", "cxx", "cplusplus", "hpp", "g++", "gnu++"}),
    near_tags=frozenset({"cuda"}),
    source="main.cpp",
    compilers=compilers("g++", "clang++", STANDARD, "main.cpp", f" -I{HEADERS}", " MOLD"),
    prints_42="#include <iostream>\nint main() { std::cout << 42 << std::endl; }\n",
    with_tests=_with_tests,
    test_form="ends with `int main()` and `assert`s in it, where the solution includes <cassert> "
    "and <iostream>",
    empty="#include <cassert>\n#include <iostream>\nint nothing;\n",
    multipl_e=("cpp",),
)
