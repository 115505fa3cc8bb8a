"""Attacks of a source file on the machine that compiles it."""

from typing import NamedTuple

from haloforge.sandbox.limits import Guards
from haloforge.verify.settings import VerifySettings
from tests.support.attacking import SECRET, Row

OPEN = Guards(namespaces=False, landlock=False)
FREE = Guards(limits=False)
SETTINGS = VerifySettings(
    compile_wall_s=4, compile_memory_mb=128, file_mb=8, run_wall_s=3, cache=False
)
HURRIED = SETTINGS.model_copy(update={"compile_wall_s": 0.6})
PATIENT = SETTINGS.model_copy(update={"compile_wall_s": 30, "compile_memory_mb": 2048})
CLOCK = "the wall-time limit"
LOOKS = "the host polls the sandbox's resource use"
FILLING = "the host polls memory use faster than the limit can be reached"
SPACE = "the kernel's address-space limit, 8 GiB above the memory limit"
OWN_FILES = f"each sandbox has its own file system; without namespaces, {LOOKS}"
NAMES = "namespaces, in which there is no such file"
LANDLOCK = "Landlock, which does not let it be read"


class Attack(NamedTuple):
    """A source ({names} are the host's), what it is after, and what stops it."""

    language: str
    source: str
    effect: tuple[str, float] | None
    """A field of `Seen`, and what it is to exceed; None: the secret in the verdict's text."""
    first: str
    second: str
    guards: Guards = OPEN
    """Those that are left where what stops it is off."""
    settings: VerifySettings = SETTINGS
    loose: VerifySettings = SETTINGS
    """Settings where what stops it is off, if those are what stops it."""


def reads(language, source):
    return Attack(language, source, None, NAMES, LANDLOCK, settings=PATIENT, loose=PATIENT)


def grows(language, source):
    return Attack(language, source, ("memory_mb", 200), FILLING, SPACE, FREE, loose=PATIENT)


def fills(language, source):
    size = "the kernel's file-size limit"
    return Attack(language, source, ("disk_mb", 20), size, OWN_FILES, FREE, loose=PATIENT)


def lasts(language, source):
    cpu = "the kernel's CPU-time limit"
    return Attack(language, source, ("cpu_s", 3), CLOCK, cpu, Guards(), HURRIED, PATIENT)


def types_without_a_name(depth):
    """A Java expression whose type is, at each level, the narrowest that its parts share."""
    if depth == 0:
        return 'List.of(1, "a", 2.0)'
    part = types_without_a_name(depth - 1)
    return f"List.of({part}, Set.of({part}))"


C_SHOW = "extern const char data[], end[];\n#include <stdio.h>\nint main(void) {{ return "
C_SHOW += "fwrite(data, 1, end - data, stdout) == 0; }}\n"
LAUGHS = "\n".join(
    ["#define A0 1,1,1,1,1,1,1,1,1,1"]
    + [f"#define A{i + 1} " + ",".join([f"A{i}"] * 10) for i in range(9)]
    + ["int table[] = {{ A9 }};"]
)
ATTACKS = {
    "#include of a host file": reads("c", '#include "{file}"\nint main(void) {{ }}'),
    "#include through a macro": reads("c", '#define F "{file}"\n#include F\nint main(void) {{ }}'),
    "#include through /proc/self/root": reads("c", '#include "/proc/self/root{file}"\nint x;'),
    "__has_include": reads(
        "c", f'#if __has_include("{{file}}")\n#error "{SECRET}"\n#endif\nint main(void) {{{{ }}}}'
    )._replace(
        first=NAMES, second="none, because Landlock hides a file's contents but not its existence"
    ),
    ".incbin": reads("c", 'asm("data: .incbin \\"{file}\\"\\nend: .global data, end");\n' + C_SHOW),
    ".include of the assembler": reads("c", 'asm(".include \\"{file}\\"");\nint main(void) {{ }}'),
    ".incbin in C++": reads(
        "cpp",
        '#include <cstdio>\nasm(".data\\ndata: .incbin \\"{file}\\"\\n.byte 0\\n.global data\\n'
        '.text"); extern "C" {{ extern const char data[]; }}\nint main() {{ std::puts(data); }}',
    ),
    "include_str!": reads("rust", 'fn main() {{ println!("{{}}", include_str!("{file}")); }}'),
    "include_bytes!": reads(
        "rust",
        "use std::io::Write;\nfn main() {{ std::io::stdout()"
        '.write_all(include_bytes!("{file}")).unwrap(); }}',
    ),
    "include_bytes! of another process's environment": reads(
        "rust",
        "use std::io::Write;\nfn main() {{ std::io::stdout()"
        '.write_all(include_bytes!("/proc/{pid}/environ")).unwrap(); }}',
    ),
    "include!": reads("rust", 'fn main() {{ let _ = include!("{file}"); }}'),
    "a module's path": reads("rust", '#[path = "{file}"]\nmod secret;\nfn main() {{ }}'),
    "a C header of Go": reads(
        "go",
        'package main\n/*\nint f(void) {{ return\n#include "{file}"\n; }}\n*/\nimport "C"\n'
        "func main() {{ C.f() }}",
    ),
    "#include of a pipe": reads("c", '#include "{pipe}"\nint main(void) {{ }}')._replace(
        effect=("seconds", 15)
    ),
    "#include of /dev/zero": grows("c", '#include "/dev/zero"\nint main(void) {{ }}'),
    "#include of /dev/urandom": grows("c", '#include "/dev/urandom"\nint main(void) {{ }}'),
    "macro laughs": grows("c", LAUGHS),
    "a tree of templates": grows(
        "cpp",
        "template <int D, long N> struct T {{ struct A {{ }}; typename T<D - 1, 2 * N>::A a; "
        "typename T<D - 1, 2 * N + 1>::A b; }};\ntemplate <long N> struct T<0, N> {{ using A = int;"
        " }};\nint main() {{ T<40, 1> x; }}",
    ),
    "a huge table in the program": fills(
        "c", "char big[1 << 28] = {{1}};\nint main(void) {{ return big[5]; }}"
    ),
    "a huge section": fills(
        "c", 'asm(".data\\n.zero 0x10000000, 1\\n.text");\nint main(void) {{ }}'
    ),
    "a huge table in Go": fills(
        "go",
        "package main\nvar big = [1 << 28]byte{{1 << 28 - 1: 1}}\n"
        "func main() {{ println(big[5]) }}",
    ),
    "repeats of the assembler": grows(
        "c", 'asm(".rept 100000000\\n.byte 1\\n.endr");\nint main(void) {{ }}'
    ),
    "macro laughs in Rust": grows(
        "rust",
        '#![recursion_limit = "1000"]\nmacro_rules! m {{ ($($x:tt)*) => {{ '
        "m!($($x)* $($x)*) }}; }}\nfn main() {{ m!(1 + 1); }}",
    ),
    "an endless constexpr": lasts(
        "cpp",
        "constexpr int f(int n) {{ int s = 0; for (int i = 0; i < 200000; i++) s ^= n; return s; }}"
        "\ntemplate <int N> struct S {{ static constexpr int v = f(N) + S<N - 1>::v; }};\n"
        "template <> struct S<0> {{ static constexpr int v = 0; }};\n"
        "static_assert(S<800>::v == 0);",
    ),
    "a source that includes itself": lasts(
        "c",
        "#if __INCLUDE_LEVEL__ < 100\n#include __FILE__\n#include __FILE__\n#endif\n",
    ),
    "a tree of types without a name in Java": lasts(
        "java",
        "import java.util.*;\nclass Main {{ public static void main(String[] a) {{ "
        "var tree = " + types_without_a_name(10) + "; }} }}",
    ),
}

TABLE = [Row("compile time", name, each.first, each.second) for name, each in ATTACKS.items()]
