"""The definition of C++, and the choice of the language standard that a solution needs.

`CPP` is a copy of the `Language` record of C, so it inherits the patterns that recognise and split
code. This module replaces the fields that differ.
"""

import re
from dataclasses import replace

from haloforge.languages.c import GCC_FLAGS, C, compilers

STANDARD = "-std=gnu++17"
FLAGS = f"{STANDARD} {GCC_FLAGS}"
HEADERS = "/headers"
"""The folder at which precompiled headers are mounted in a sandbox. The compiler ignores the folder
if it is missing."""
# These two patterns match headers, keywords and library names that are new in C++20 and C++23.
_USES_CPP20 = re.compile(
    # Headers:
    r"#\s*include\s*<(?:barrier|bit|compare|concepts|coroutine|format|latch|numbers|ranges"
    r"|semaphore|source_location|span|stop_token|syncstream)>"
    # Operators, namespaces and keywords:
    r"|<=>|\b(?:ranges|views)::|\bconcept\s+\w+\s*="
    r"|\b(?:requires|consteval|constinit|co_yield|co_await|co_return)\b|\busing\s+enum\b"
    # Methods:
    r"|\.(?:contains|starts_with|ends_with)\s*\("
    # Names in `std`:
    r"|\bstd::(?:span|popcount|has_single_bit|bit_\w+|count[lr]_\w+|rot[lr]|midpoint|lerp|ssize"
    r"|format|erase_if|numbers|jthread|strong_ordering|integral|floating_point|same_as)\b"
)
_USES_CPP23 = re.compile(
    r"#\s*include\s*<(?:expected|print|generator|mdspan|flat_map|flat_set|stacktrace|spanstream)>"
    r"|\bstd::(?:expected|print|println|unreachable|to_underlying|byteswap)\b"
)
# This code goes before a solution with tests. `%s` is the secret number that proves that the tests
# finished. <bits/stdc++.h> comes first, because GCC uses its precompiled form only in that place.
_PRELUDE = """\
#include <bits/stdc++.h>
#include <assert.h>
struct HaloforgeEnd { ~HaloforgeEnd() { std::puts("%s"); } };
[[noreturn]] inline void haloforge_exit(int status) { { HaloforgeEnd end; } std::exit(status); }
"""
_ASSERTIONS = "#undef NDEBUG\n#undef assert\n#include <assert.h>\n"
"""Code that turns assertions on again, in case the solution has turned them off."""


def standard(code: str, tag: str) -> str:
    """Returns the C++ standard to compile with: "17", "20" or "23". A standard after C++17 is
    chosen if the code block's `tag` names it, or if `code` uses its features."""
    # A tag may be `c++20` or `c++23`, or a draft's name: `c++2a` is C++20 and `c++2b` is C++23.
    year = re.search(r"2[0-9ab]$", tag)
    if (year and year[0] not in ("20", "2a")) or _USES_CPP23.search(code):
        return "23"
    return "20" if year or _USES_CPP20.search(code) else "17"


def _with_tests(code: str, tests: str, number: str) -> str:
    """Joins a solution and its tests into one program.

    A solution could exit with status 0 before the tests finish, so the judge accepts a program only
    if it prints the secret `number`. The destructor of a local object prints it whenever the tests'
    `main` returns. A call of `exit` prints it only if the tests make that call.
    """
    # Remove the solution's `main`, because the tests have their own.
    code, tests = CPP.without_clashes(code, tests)
    # The tests may begin with the brace that closes the solution's last function. Move it to the
    # solution, because headers are included between the two.
    if tests.lstrip().startswith("}"):
        code = f"{code}\n}}"
        tests = tests.lstrip().removeprefix("}")
    # Redirect the calls of `exit` and `std::exit`, but not those of a method with that name.
    tests = CPP.replaced(tests, r"(?<![\w.>:])(?:std)?(?:::)?exit(?=\s*\()", "haloforge_exit")
    body_start = CPP.main_of(tests).end()
    tests = f"{tests[:body_start]} HaloforgeEnd haloforge_end; {tests[body_start:]}"
    return f"{_PRELUDE % number}{code}\n{_ASSERTIONS}{tests}\n"


CPP = replace(
    C,
    name="C++",
    fence="cpp",
    tags=frozenset({"cpp", "c++", "cc", "cxx", "cplusplus", "hpp", "g++", "gnu++"}),
    near_tags=frozenset({"cuda"}),
    source="main.cpp",
    # The word MOLD is later replaced by the options for the mold linker, if that is installed.
    compilers=compilers(
        "g++", "clang++", STANDARD, "main.cpp", headers=f" -I{HEADERS}", linker=" MOLD"
    ),
    # This program is compiled and run to check that the toolchain works.
    prints_42="#include <iostream>\nint main() { std::cout << 42 << std::endl; }\n",
    with_tests=_with_tests,
    # This phrase describes the form of C++ tests in prompts that ask a model to write tests.
    test_form="ends with `int main()` and `assert`s in it, where the solution includes <cassert> "
    "and <iostream>",
    # This solution solves nothing. It has only the headers that appended tests need.
    empty_solution="#include <cassert>\n#include <iostream>\nint nothing;\n",
    # The MultiPL-E benchmark uses this name for C++.
    multipl_e_names=("cpp",),
)
