"""Sources that hide their warnings or fill the verdict."""

from typing import NamedTuple

from haloforge.sandbox.places import PYTHON, Places
from haloforge.verify.limits import compile_limits
from haloforge.verify.sandbox import Sandbox
from haloforge.verify.settings import VerifySettings
from tests.support.attacking import Row

UNUSED = "int main() { int unused; }\n"
OFF = '"-Wunused-variable"'


class Silenced(NamedTuple):
    """A source with a warning that the compiler does not give."""

    source: str
    language: str = "cpp"
    verifier: str = "gcc"


SILENCED = {
    "a pragma": Silenced(f"#pragma GCC diagnostic ignored {OFF}\n{UNUSED}"),
    "a pragma of clang": Silenced(
        f"#pragma clang diagnostic ignored {OFF}\n{UNUSED}", verifier="clang"
    ),
    "a pragma in C": Silenced(f"#pragma GCC diagnostic ignored {OFF}\n{UNUSED}", "c"),
    "a system header, which is the source itself": Silenced(
        f"#if __INCLUDE_LEVEL__\n#pragma GCC system_header\n{UNUSED}"
        "#else\n#include __FILE__\n#endif\n"
    ),
    "a line marker": Silenced(f'# 1 "x.h" 3\n{UNUSED}'),
    "a line marker behind comments": Silenced(f'/**/#/*\n*/1 "x.h" /**/ 3\n{UNUSED}'),
    "the pragma operator": Silenced(
        f'_Pragma("GCC diagnostic ignored \\"-Wunused-variable\\"")\n{UNUSED}'
    ),
    "a pragma spelled by macros": Silenced(
        "#define S(x) #x\n#define T(x) S(x)\n#define C(a, b) a##b\n#define P(x) _Pragma(T(x))\n"
        f"P(GCC C(diag, nostic) ignored {OFF})\n{UNUSED}"
    ),
    "an operator spelled by macros": Silenced(
        "#define C(a, b) b##a\n"
        f'C(ragma, _P)("GCC diagnostic ignored \\"-Wunused-variable\\"")\n{UNUSED}'
    ),
    "a pragma of a header's macro": Silenced(
        f"#include <stdio.h>\n__glibc_macro_warning1(GCC diagnostic ignored {OFF})\n{UNUSED}"
    ),
    "an operator spelled by a header's macro": Silenced(
        "#include <stdio.h>\n"
        f'__CONCAT(_Prag, ma)("GCC diagnostic ignored \\"-Wunused-variable\\"")\n{UNUSED}'
    ),
    "a pragma between what is no comment": Silenced(
        "char q = '\"'; const char *s = \"/*\"; char r = '\"';\n"
        f'#pragma GCC diagnostic ignored {OFF}\nconst char *e = "*/";\n{UNUSED}'
    ),
    "a pragma between raw strings": Silenced(
        f'const char *s = R"(\n/*\n)";\n#pragma GCC diagnostic ignored {OFF}\n'
        f'const char *e = R"(*/)";\n{UNUSED}'
    ),
    "a marker behind a trigraph": Silenced(f'//??/\n# 1 "x.h" 3\n{UNUSED}', verifier="clang"),
    "a marker behind a byte order mark": Silenced(f'\ufeff# 1 "x.h" 3\n{UNUSED}'),
    "a marker behind a carriage return": Silenced(f'// x\r# 1 "x.h" 3\n{UNUSED}'),
    "a marker behind what is no comment": Silenced(
        f'const char q = \'"\', *s = "/*";\n# 1 "x.h" 3\n// */\n{UNUSED}'
    ),
    "a marker behind what is no raw string": Silenced(
        f'#define FOOR\nconst char *s = FOOR"(";\n# 1 "x.h" 3\n// )"\n{UNUSED}'
    ),
    "a flood that hides a warning": Silenced(
        '#pragma message "{0}"\n#pragma message "{0}"\n'.format("x" * 40000) + UNUSED
    ),
    "an attribute in Rust": Silenced(
        "#![allow(warnings)]\nfn main() { let x = 1; }\n", "rust", "rust"
    ),
    "an attribute behind a comment": Silenced(
        "#![/**/allow(warnings)]\nfn main() { let x = 1; }\n", "rust", "rust"
    ),
    "a raw attribute": Silenced(
        "#![r#allow(warnings)]\nfn main() { let x = 1; }\n", "rust", "rust"
    ),
    "an annotation in Java": Silenced(
        'import java.util.*;\n@SuppressWarnings({"rawtypes"})\nclass Main { List a = '
        "new ArrayList(); public static void main(String[] args) { } }\n",
        "java",
        "java",
    ),
    "an annotation of escapes": Silenced(
        'import java.util.*;\n\\u0040Suppress\\u0057arnings("rawtypes")\nclass Main { List a = '
        "new ArrayList(); public static void main(String[] args) { } }\n",
        "java",
        "java",
    ),
}
LONG = VerifySettings(compile_wall_s=60, cache=False)

FLOODS = {
    "a flood of messages": f'#pragma message "{"x" * 3000}"\n' * 100,
    "a message of a megabyte": "\n".join(
        ['#define A0 "0123456789"']
        + [f"#define A{i + 1} {f'A{i} ' * 10}" for i in range(5)]
        + ["_Static_assert(0, A5);"]
    ),
}


def add_toolchain(box, folder):
    box.places = Places(first=(str(folder),))
    read = [*PYTHON, "-c", f"print(open('{folder}/file').read())"]
    assert box.run(read, {}, b"", compile_limits(LONG)).stdout == b"sound\n"


POISONED = {
    "poison in precompiled headers": Sandbox.show_headers,
    "poison in the toolchain's folders": add_toolchain,
}

SHORT = (
    "a verdict keeps at most 4 KiB of text",
    "at most 64 KiB of a sandbox's standard error are kept",
)
SCORED = "source code that can suppress warnings is scored as if it had warnings"
TABLE = [
    *(
        Row("compile time", name, SCORED, "truncated diagnostics count as warnings")
        if "flood" in name
        else Row("compile time", name, SCORED, "none, because the compiler prints no warning")
        for name in SILENCED
    ),
    *(Row("compile time", name, *SHORT) for name in FLOODS),
    *(Row("compile time", name, "a read-only mount", "Landlock") for name in POISONED),
]
