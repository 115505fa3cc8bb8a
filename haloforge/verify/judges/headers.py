"""Precompiled headers of the C++ standard library: made once a machine and mounted in sandboxes.

Parsing `iostream` takes most of the time to compile a short program. GCC reads `NAME.gch` instead
of `NAME` if that is the first include, and if compiler, flags and macros are those that it was made
with; else it reads the header as usual (GCC manual, "Using Precompiled Headers").
"""

import contextlib
import os
import re
import stat
import tempfile
import warnings
from dataclasses import replace
from pathlib import Path

from haloforge.errors import InfraError
from haloforge.languages.cpp import FLAGS
from haloforge.schema import digest
from haloforge.store.atomic import replacing
from haloforge.verify.limits import compile_limits
from haloforge.verify.sandbox import Sandbox
from haloforge.verify.settings import VerifySettings

NAMES = ("iostream", "bits/stdc++.h")
HEAD = re.compile(
    r"(?:\s|//[^\n]*\n|/\*(?:(?!\*/).)*+\*/|\#[ \t]*include[ \t]*<[\w./+]+>[ \t]*(?=[\n/]))*+", re.S
)
"""Comments and includes of the standard library at the beginning of a source."""
QUOTE = re.compile(r"^(main\.cpp:(\d+):.*\n *\2 \| ).*$", re.M)
"""A message of GCC with the line that it is about."""
NEXT = "#include_next <{}>\n"
"""The file beside a precompiled header, which GCC reads if the header is included again."""
PRECOMPILED_MB = 512  # above the largest one
LIBC = Path("/usr/include/features.h")  # the C library is updated separately from the compiler
MAKE_WALL_S, MAKE_MEMORY_MB = 120, 2048  # the settings' limits are for model-written code


def precompile(sandbox: Sandbox, settings: VerifySettings) -> None:
    """Make the precompiled headers if they are missing, and show them to `sandbox`. Warns if they
    cannot be made or stored safely: compilations are slower then."""
    try:
        if folder := show(sandbox):
            for name in NAMES:
                if not (folder / f"{name}.gch").is_file():
                    _make(sandbox, settings, folder, name)
    except (InfraError, OSError) as error:
        warnings.warn(f"C++ compiles slower: no precompiled headers ({error})", stacklevel=2)


def show(sandbox: Sandbox) -> Path | None:
    """Mount the folder for this compiler's headers, still empty or not, in new sandboxes. Raises
    OSError if it is not safe; returns None without a compiler."""
    compiler = sandbox.places.find("g++")
    if compiler is None:
        return None
    top = Path(tempfile.gettempdir()) / f"haloforge-headers-{os.geteuid()}"
    with contextlib.suppress(FileExistsError):
        top.mkdir(mode=0o755)
        top.chmod(0o755)
    status = top.lstat()
    # Another user could add declarations to every program that is judged.
    if not stat.S_ISDIR(status.st_mode) or status.st_uid != os.geteuid() or status.st_mode & 0o022:
        raise PermissionError(f"{top} is not a folder that only this user may write to")
    parts = [path.stat() for path in (compiler, LIBC) if path.exists()]
    folder = top / digest(FLAGS, NEXT, *((part.st_size, part.st_mtime_ns) for part in parts))
    folder.mkdir(exist_ok=True)
    folder.chmod(0o755)
    if os.geteuid() == 0 and not all(each.stat().st_mode & 0o001 for each in folder.parents):
        raise PermissionError(f"sandboxes run as another user, who cannot enter {folder}")
    sandbox.show_headers(folder)
    return folder


def with_header_first(code: str) -> str:
    """`code` with its precompiled header first, if only standard headers, whose order does not
    matter, come before that. Line numbers stay the same."""
    head = HEAD.match(code)
    names = [name for name in reversed(NAMES) if head and f"<{name}>" in head[0]]
    return f'#include <{names[0]}>\n#line 1 "main.cpp"\n{code}' if names else code


def with_own_lines(diagnostics: str, code: str) -> str:
    """The `diagnostics` of `with_header_first(code)`, with lines of `code` quoted: GCC takes them
    from the file, where they stand further down."""
    lines = code.replace("\t", " ").split("\n")  # GCC marks the column by bytes

    def quote(message: re.Match[str]) -> str:
        return message[1] + "".join(lines[int(message[2]) - 1 : int(message[2])])

    return QUOTE.sub(quote, diagnostics)


def _make(sandbox: Sandbox, settings: VerifySettings, folder: Path, name: str) -> None:
    limits = replace(
        compile_limits(settings),
        wall_s=MAKE_WALL_S,
        cpu_s=MAKE_WALL_S,
        memory_mb=MAKE_MEMORY_MB,
        file_mb=PRECOMPILED_MB,
        output_kb=PRECOMPILED_MB * 1024,
    )
    build = f"g++ {FLAGS} -x c++-header -o all.gch all.hpp >&2 && cat all.gch"
    source = f"#include <{name}>\n".encode()
    result = sandbox.run(("/bin/sh", "-c", build), {"all.hpp": source}, b"", limits)
    if not result.clean:
        reason = result.stderr.decode(errors="replace").strip().splitlines()
        raise InfraError(f"g++ does not precompile {name}: {reason[-1] if reason else 'no time'}")
    path = folder / f"{name}.gch"
    path.parent.mkdir(exist_ok=True)
    path.parent.chmod(0o755)
    # Several actors may do this at once: each replaces the files atomically.
    contents = {path.with_suffix(""): NEXT.format(name).encode(), path: result.stdout}
    for target, content in contents.items():
        with replacing(target) as file:
            file.write(content)
            os.fchmod(file.fileno(), 0o644)
