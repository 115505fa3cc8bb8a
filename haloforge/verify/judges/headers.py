"""Precompiles headers of the C++ standard library once per machine, and mounts them in sandboxes.

Parsing `iostream` takes most of the time to compile a short program. GCC reads `NAME.gch` instead
of the header `NAME` if it is the first include, and if the compiler, flags and macros are the same
as when it was precompiled. Otherwise GCC reads the header as usual (GCC manual, "Using Precompiled
Headers").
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
from haloforge.verify.judges.judgement import describe_ending
from haloforge.verify.limits import compile_limits
from haloforge.verify.sandbox import Sandbox
from haloforge.verify.settings import VerifySettings

NAMES = ("iostream", "bits/stdc++.h")  # These C++ headers are precompiled.
_LINE_COMMENT = r"//[^\n]*\n"
_BLOCK_COMMENT = r"/\*(?:(?!\*/).)*+\*/"
# This matches a directive such as `#include <vector>`, if a line break or a comment follows it.
_INCLUDE = r"\#[ \t]*include[ \t]*<[\w./+]+>[ \t]*(?=[\n/])"
LEADING_INCLUDES = re.compile(rf"(?:\s|{_LINE_COMMENT}|{_BLOCK_COMMENT}|{_INCLUDE})*+", re.S)
"""Matches the comments and standard library includes at the beginning of a source file."""
QUOTED_SOURCE = re.compile(
    r"^(main\.cpp:(\d+):.*\n"  # A message, such as `main.cpp:7:5: error: ...`.
    r" *\2 \| )"  # The same line number on the next line, as in `    7 | `.
    r".*$",  # The quoted code.
    re.M,
)
"""Matches a message of GCC together with the source line that it quotes. Group 1 is the text
before the quoted code, and group 2 is the line number."""
FORWARDING_HEADER = "#include_next <{}>\n"
"""The content of the file `NAME` beside a precompiled header `NAME.gch`. GCC reads that file if the
header is included a second time, and the file forwards to the real header."""
PRECOMPILED_MB = 512  # This size limit is above the size of the largest precompiled header.
# `features.h` is used to notice updates of the C library, which is separate from the compiler.
LIBC = Path("/usr/include/features.h")
# Precompiling has separate limits, because the limits in the settings are meant for generated code.
MAKE_WALL_S = 120
MAKE_MEMORY_MB = 2048
_PLUGIN = Path(__file__).with_name("instantiate.cpp")
_COMPILE_HEADER = f"g++ {FLAGS} -x c++-header -o all.gch all.hpp"
# A compiler that cannot load the plugin ignores its pragma.
_BUILD = (
    f"{{ g++ -shared -fPIC -o plugin.so {_PLUGIN.name} && {_COMPILE_HEADER} -fplugin=./plugin.so"
    f" || {_COMPILE_HEADER}; }} >&2 && cat all.gch"
)


def precompile(sandbox: Sandbox, settings: VerifySettings) -> None:
    """Builds any missing precompiled headers, and makes them visible in `sandbox`. If they cannot
    be built or stored safely, it only warns, and compilations are slower."""
    try:
        if folder := mount_header_folder(sandbox):
            for name in NAMES:
                if not (folder / f"{name}.gch").is_file():
                    _precompile_header(sandbox, settings, folder, name)
    except (InfraError, OSError) as error:
        warnings.warn(
            f"C++ will compile more slowly without precompiled headers: {error}", stacklevel=2
        )


def mount_header_folder(sandbox: Sandbox) -> Path | None:
    """Mounts the folder of this compiler's precompiled headers in new sandboxes, and returns it.
    The folder may still be empty. Returns None if g++ is not installed, and raises OSError if the
    folder's permissions are unsafe."""
    compiler = sandbox.places.find("g++")
    if compiler is None:
        return None
    top = Path(tempfile.gettempdir()) / f"haloforge-headers-{os.geteuid()}"
    with contextlib.suppress(FileExistsError):
        top.mkdir(mode=0o755)
        top.chmod(0o755)
    status = top.lstat()
    # Another user who can write to this folder could add declarations to every judged program.
    is_own_folder = stat.S_ISDIR(status.st_mode) and status.st_uid == os.geteuid()
    others_may_write = status.st_mode & (stat.S_IWGRP | stat.S_IWOTH)
    if not is_own_folder or others_may_write:
        raise PermissionError(
            f"{top} must be a folder that only this user may write to; delete it, or change TMPDIR"
        )
    # The folder's name changes whenever the compiler, the C library or the flags change.
    file_stats = [path.stat() for path in (compiler, LIBC) if path.exists()]
    versions = [(each.st_size, each.st_mtime_ns) for each in file_stats]
    folder = top / digest(_BUILD, FORWARDING_HEADER, *versions)
    folder.mkdir(exist_ok=True)
    folder.chmod(0o755)
    # Under root, sandboxes run as another user, who needs search permission on each parent folder.
    if os.geteuid() == 0 and not all(each.stat().st_mode & stat.S_IXOTH for each in folder.parents):
        raise PermissionError(
            f"sandboxes run as another user, who cannot enter {folder}; set TMPDIR to a folder "
            "that all users may enter"
        )
    sandbox.show_headers(folder)
    return folder


def with_header_first(code: str) -> str:
    """Adds an include of a precompiled header at the top of `code`, so that GCC can use it.

    This is done only if `code` includes that header among its leading standard headers, whose order
    does not matter. Line numbers stay the same.
    """
    head = LEADING_INCLUDES.match(code)
    # If both headers are included, the larger `bits/stdc++.h` is preferred.
    for name in reversed(NAMES):
        if head and f"<{name}>" in head[0]:
            return f'#include <{name}>\n#line 1 "main.cpp"\n{code}'
    return code


def with_own_lines(diagnostics: str, code: str) -> str:
    """Corrects the source lines that GCC quotes in the diagnostics for `with_header_first(code)`.
    GCC reads these lines from the compiled file, in which they have moved down."""
    # Each tab becomes one space, because GCC counts columns in bytes.
    lines = code.replace("\t", " ").split("\n")

    def quote(message: re.Match[str]) -> str:
        number = int(message[2])
        source_line = "".join(lines[number - 1 : number])  # An unknown line gives "".
        return message[1] + source_line

    return QUOTED_SOURCE.sub(quote, diagnostics)


def _precompile_header(sandbox: Sandbox, settings: VerifySettings, folder: Path, name: str) -> None:
    """Compiles the header `name` in a sandbox, which prints the result, and stores it in `folder`.
    Raises InfraError if g++ fails."""
    limits = replace(
        compile_limits(settings),
        wall_s=MAKE_WALL_S,
        cpu_s=MAKE_WALL_S,
        memory_mb=MAKE_MEMORY_MB,
        file_mb=PRECOMPILED_MB,
        output_kb=PRECOMPILED_MB * 1024,
    )
    source = f"#include <{name}>\n#pragma haloforge instantiate\n"
    files = {"all.hpp": source.encode(), _PLUGIN.name: _PLUGIN.read_bytes()}
    result = sandbox.run(("/bin/sh", "-c", _BUILD), files, b"", limits)
    if not result.clean:
        raise InfraError(
            f"could not precompile {name} (g++ {describe_ending(result)}); check that g++ can "
            "compile a file that includes this header"
        )
    path = folder / f"{name}.gch"
    path.parent.mkdir(exist_ok=True)
    path.parent.chmod(0o755)
    # Several verifiers may build the same header at once, so the files are replaced atomically.
    contents = {path.with_suffix(""): FORWARDING_HEADER.format(name).encode(), path: result.stdout}
    for target, content in contents.items():
        with replacing(target) as file:
            file.write(content)
            os.fchmod(file.fileno(), 0o644)
