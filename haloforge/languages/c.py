"""Defines how C is compiled, and the patterns that recognise C code in a model's completion.

The definition of C++ reuses the compilers and the patterns.
"""

import re

from haloforge.languages.language import LITERALS, Compiler, Language, build_and_print, lexer

GCC_FLAGS = "-DONLINE_JUDGE -O2 -Wall -Wextra -fmax-errors=5 -pthread"
_CLANG_FLAGS = "-DONLINE_JUDGE -O2 -Wall -Wextra -ferror-limit=5 -pthread"
# Matches a raw string of C++, such as `R"x(text)x"`.
_RAW_STRING = r'(?:u8|[uUL])?R"(?P<mark>[^()\\\s]{0,16})\(.*?\)(?P=mark)"'
# The quote in a number such as 1'000 does not start a character literal.
_NUMBER = r"\b\d[\w.]*(?:'[\w.]+)+"
# Matches a preprocessor directive, including the lines that a backslash or a comment continues.
_DIRECTIVE = rf"#(?:\\\n|{LITERALS}|//[^\n]*|/\*.*?\*/|[^\n])*\n?"

# Matches a line with `main(`, unless it is a function of Rust, Go or Java.
_C_MAIN_LINE = (
    r"^(?!\s*(?:pub\s+)?(?:async|fn|func|public)\b)"  # No keyword of those languages comes first.
    r"[^/\n]*\bmain\s*\("
)
# Matches a function's signature on at most two lines. It scans no line twice, because a long text
# without a signature would otherwise take minutes.
_SIGNATURE = (
    r"^(?:[\w:<>*&,]|[^\S\n])*+"  # The type and the name, on one line.
    r"(?:(?<=[^\n])|\n)"  # The parameters follow on the same line, or on the next.
    r"\([^)\n]*\)\s*\{"  # The parameters and the opening brace.
)
# Captures the name that a definition introduces.
_DEFINED_NAME = (
    r"^\s*\#\s*define\s+(\w+)"  # A macro.
    r"|\b(?:struct|class|enum|union|concept)\s+(\w+)"  # A type.
    r"|^\s*(?:typedef|using(?!\s+namespace))\b[^;=]*?\b(\w+)\s*(?:;|=)"  # A type alias.
    r"|^[\w:<>,*&\[\]\t ]*[\w>*&][*&\t ]+"  # The type of a function or a variable,
    r"(\w+)\s*(?:\(|\[|=|;|\{)"  # and then its name.
)
# Matches `int main(...) {`.
_MAIN_HEADER = (
    r"^[ \t]*(?:[\w:]+[ \t]+)*main\s*\([^{;]*\{"  # At the start of a line, with any type.
    r"|(?<=[;}])[ \t]*int[ \t]+main\s*\([^{;]*\{"  # After a semicolon or a brace.
)


def compilers(
    gcc: str, clang: str, standard: str, source: str, headers: str = "", linker: str = ""
) -> tuple[Compiler, ...]:
    """Returns the GCC, Clang and MinGW compilers for C or C++.

    `gcc` and `clang` are the commands, `standard` is the `-std` option, and `source` is the file
    to compile. `headers` holds GCC's options for precompiled headers, and `linker` holds linker
    options. In each result, `package` is the Debian package to install, `compile` builds the
    program and prints it to standard output, and extra compiler options are inserted into that
    command after the text `flags_after`.
    """
    mingw = f"x86_64-w64-mingw32-{gcc}-posix"
    return (
        Compiler(
            name="gcc",
            package=gcc,
            version=(gcc, "-dumpfullversion"),
            compile=build_and_print(
                f"{gcc} {standard} {GCC_FLAGS}{headers}{linker} -o program {source} -lm"
            ),
            flags_after=f"program {source}",
        ),
        Compiler(
            name="clang",
            package="clang",
            version=(clang, "--version"),
            compile=build_and_print(
                f"{clang} {standard} {_CLANG_FLAGS}{linker} -o program {source} -lm"
            ),
            flags_after=f"program {source}",
        ),
        Compiler(
            name="mingw",
            package=f"{gcc}-mingw-w64-x86-64",
            version=(mingw, "-dumpfullversion"),
            compile=build_and_print(
                f"{mingw} {standard} {GCC_FLAGS} -o program {source}", "program.exe"
            ),
            # MinGW builds Windows programs, which cannot be run here.
            run=(),
            flags_after=f"program {source}",
        ),
    )


def _with_tests(code: str, tests: str, number: str) -> str:
    """Joins the model's `code` and the problem's tests into one program.

    The code could exit with status 0 before the tests finish, so the judge accepts a program only
    if it prints the secret `number`. The number is printed when the tests' `main` returns, by the
    `cleanup` function of a local variable, or when the tests themselves call `exit`.
    """
    code, tests = C.without_clashes(code, tests)
    # MultiPL-E's tests begin with the brace that closes the model's function.
    if tests.lstrip().startswith("}"):
        code = f"{code}\n}}"
        tests = tests.lstrip().removeprefix("}")
    body_start = C.main_of(tests).end()
    return (
        f"{code}\n#undef NDEBUG\n#include <assert.h>\n#include <stdio.h>\n#include <stdlib.h>\n"
        f'static void haloforge_end(int *unused) {{ (void)unused; puts("{number}"); }}\n'
        "#define exit(status) ({ int ended = (status); haloforge_end(0); exit(ended); })\n"
        f"{tests[:body_start]} int haloforge __attribute__((cleanup(haloforge_end), unused)) = 0;"
        f"{tests[body_start:]}\n"
    )


C = Language(
    name="C",
    fence="c",
    tags=frozenset({"c", "h", "gcc", "ansi-c"}),
    source="main.c",
    # C is not linked with mold. Nested functions need an executable stack, which programs linked by
    # mold do not have.
    compilers=compilers("gcc", "clang", "-std=gnu17", "main.c"),
    # This program is run to check that a compiler works.
    prints_42='#include <stdio.h>\nint main(void) { printf("%d\\n", 42); }\n',
    # This tells a complete program from a fragment.
    program=(re.compile(_C_MAIN_LINE, re.M),),
    # This finds C or C++ code even in a fragment of a program.
    part=re.compile(
        r"^\s*#\s*include\b|^\s*using\s+namespace\b|^\s*template\s*<|" + _SIGNATURE, re.M
    ),
    # These two patterns find code that prints output and code that reads input.
    writes_output=re.compile(
        r"\b(?:w?cout|w?cerr|v?f?w?printf|f?puts|f?putc|putchar|fwrite|write)\b"
    ),
    reads_input=re.compile(
        r"\b(?:w?cin|f?scanf|sscanf|getline|f?getc|getchar|f?gets|fread|read|istream\w*|ifstream)\b"
    ),
    # This finds literals, directives and comments, so that programs can be compared regardless of
    # their formatting.
    tokens=lexer(rf"{_RAW_STRING}|{_NUMBER}|{LITERALS}", directives=_DIRECTIVE),
    defines=re.compile(_DEFINED_NAME, re.M),
    main=re.compile(_MAIN_HEADER, re.M),
    with_tests=_with_tests,
    # This code compiles but implements nothing.
    empty_solution="int nothing;\n",
)
