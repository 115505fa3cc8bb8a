"""The compilers and interpreters of all languages, and which one judges an answer."""

import functools
import os
import re
import shlex
import shutil
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from itertools import zip_longest
from pathlib import Path

from haloforge.errors import InputError, ResourceError
from haloforge.languages import LANGUAGES
from haloforge.languages.csharp import DOTNET, DOTNET_VARIABLES
from haloforge.languages.file import LanguageFile
from haloforge.languages.language import Compiler, Language
from haloforge.sandbox.box_files import TREE
from haloforge.sandbox.places import PYTHON as PYTHON
from haloforge.sandbox.places import Places, box_python, output_of
from haloforge.sandbox.process import STDERR_CAP, RunResult
from haloforge.schema import digest

AUTO = "auto"
# The fast linker mold, if installed: linking takes a third of the time to compile a short program.
# With one thread, since sandboxes limit them.
MOLD_FOLDER = Path("/usr/libexec/mold")
MOLD = f"-B{MOLD_FOLDER} -Wl,--thread-count=1" if (MOLD_FOLDER / "ld").exists() else ""


@dataclass(frozen=True, kw_only=True, eq=False)
class Toolchain(Compiler):
    """A compiler of one language, with the commands of this machine."""

    language: str
    tags: frozenset[str]
    source: str
    interpreted: bool
    linker: str
    """The linker's name, if it is not the compiler's own."""

    @property
    def program(self) -> str:
        """The program's file name in its sandbox."""
        if self.from_file:
            return TREE
        return self.source if self.interpreted else "program"

    @property
    def opens_descriptors(self) -> bool:
        """Whether its programs open pipes by their names in /dev/fd."""
        return self.from_file and Path(self.run[0]).name in ("bash", "zsh", "ksh")

    def warned(self, compilation: RunResult) -> bool:
        """Whether the compiler warned, or may have in diagnostics that were cut off."""
        return self.warning in compilation.stderr or len(compilation.stderr) >= STDERR_CAP

    def with_flags(self, flags: Sequence[str]) -> "Toolchain":
        """This toolchain with more options for its compiler. Raises InputError if it has none."""
        if not flags:
            return self
        if self.from_file and self.compile:
            return replace(self, compile=(*self.compile, *flags))
        if not self.flags_after:
            raise InputError(f"{self.language} has no compiler to take 'flags'; use 'check'")
        *shell, script = self.compile
        script = script.replace(self.flags_after, f"{self.flags_after} {shlex.join(flags)}", 1)
        return replace(self, compile=(*shell, script))


def _here(command: tuple[str, ...]) -> tuple[str, ...]:
    """`command` with its placeholders (see `Compiler`) replaced."""
    return tuple(
        box_python() if word == "PYTHON" else word.replace("MOLD", MOLD) for word in command
    )


HERE = Places()


@functools.cache
def _toolchain(language: Language, compiler: Compiler) -> Toolchain:
    commands = {name: _here(getattr(compiler, name)) for name in ("version", "compile", "run")}
    return Toolchain(
        **vars(compiler) | commands,
        language=language.fence,
        tags=language.tags,
        source=language.source,
        interpreted=language.interpreted,
        linker="mold" if MOLD and "MOLD" in "".join(compiler.compile) else "",
    )


@functools.cache
def as_installed(row: Toolchain, places: Places = HERE) -> Toolchain:
    """`row` with the commands for the compiler that this machine has."""

    def find(program: str) -> Path | None:
        with suppress(ResourceError):  # reported if the program is needed
            return places.find(program)
        return None

    return (
        replace(row, **vars(row.installed(row, find)) | {"installed": None})
        if row.installed
        else row
    )


def has_only_mono() -> bool:
    """Whether this machine compiles C# with Mono."""
    row = select(AUTO, "csharp", None)
    return bool(row and as_installed(row).lacks and shutil.which("mcs"))


@functools.lru_cache(maxsize=64)
def configured(row: Toolchain, files: tuple[LanguageFile, ...], places: Places = HERE) -> Toolchain:
    """`row` as the language `files` of the settings define and extend it. Raises InputError."""
    row = as_installed(row, places)
    for file in files:
        if file.fence == row.language:
            language = file.language()
            row = _toolchain(language, language.compilers[0])
    for file in files:
        if file.extends and language_of(file.extends) == row.language:
            if file.check and row.check:
                raise InputError(f"verify.languages: {row.language} has more than one 'check'")
            row = replace(
                row.with_flags(file.flags),
                check=file.check or row.check,
                tools=(*row.tools, *file.programs),
                files=(*row.files, *file.files.items()),
            )
    return row


def toolchains() -> Iterator[Toolchain]:
    """First those that `auto` uses, one for each language, then the others."""
    for compilers in zip_longest(*(each.compilers for each in LANGUAGES.values())):
        for language, compiler in zip(LANGUAGES.values(), compilers, strict=True):
            if compiler:
                yield _toolchain(language, compiler)


def toolchain_names() -> list[str]:
    """The toolchains that `--verifier` accepts, besides `auto`."""
    return list(dict.fromkeys(row.name for row in toolchains()))


def languages() -> list[str]:
    """The names of the supported languages."""
    return list(LANGUAGES)


def language_of(tag: str) -> str | None:
    """The language of a fence's tag or a problem's `language`, None if it is not supported.

    Ignores case, a trailing version and the syntax of attributes: `C++17`, `Python 3`, `{.cpp}`.
    """
    name = tag.strip().lower().strip("{}.").strip()
    for spelling in (name, re.sub(r"[\d.]+$", "", name).rstrip()):
        for language in LANGUAGES.values():
            if spelling in language.tags:
                return language.fence
    return None


def default_language(verifier: str, problem_language: str | None) -> str | None:
    """The language that answers must be in, None if the answer's fence decides."""
    row = select(verifier, problem_language, None)
    return row.language if row else None


def select(
    verifier: str, problem_language: str | None, extracted_language: str | None
) -> Toolchain | None:
    """The toolchain that judges an answer, by the problem's language or else the answer's.

    Only toolchains named `verifier`, if there are any: for other languages the first of them. None
    if neither language is supported. A custom verifier counts as `auto`.
    """
    rows = list(toolchains())
    named = [row for row in rows if row.name == verifier]
    for tag in filter(None, (problem_language, extracted_language)):
        language = language_of(tag)
        for row in named or rows:
            if row.language == language:
                return row
    return named[0] if named else None


@functools.cache
def version(row: Toolchain, places: Places = HERE) -> str:
    """Name and version, such as `gcc 12.2.0 mold`. Raises ResourceError if it is not installed."""
    row = as_installed(row, places)
    is_python = row.version[0] == box_python()
    program = places.python or box_python() if is_python else require(row, places)
    environment = {**os.environ, **DOTNET_VARIABLES, "PATH": places.path((row.version[0],))}
    try:
        text = output_of([program, *row.version[1:]], environment)
    except ResourceError as error:
        if not row.from_file:
            raise ResourceError(f"{error}: {_install(row)}") from error
        text = f"({digest(Path(program).read_bytes().hex())[:8]})"  # it knows no --version
    number = re.search(r"\d+\.[\w.]+", text)
    return f"{row.name} {number[0] if number else text.strip()} {row.linker}".rstrip()


def require(row: Toolchain, places: Places = HERE) -> str:
    """The compiler's path. Raises ResourceError, with a command to install it, if it is missing."""
    row, paths = as_installed(row, places), []
    for program in (row.version[0], *row.tools):
        try:
            paths.append(places.find(program))
        except ResourceError as error:
            raise ResourceError(f"{row.language}: {error}, or {_install(row)}") from None
        if paths[-1] is None:
            advice = "install it" if program in row.check[:1] else _install(row)
            raise ResourceError(f"{row.language} needs {program}: {advice}")
    return str(paths[0])


def programs() -> tuple[str, ...]:
    """The compilers and interpreters that sandboxes may run, besides Python."""
    names = (name for row in toolchains() for name in (row.version[0], *row.tools))
    return tuple(dict.fromkeys(name for name in (*names, DOTNET) if name != box_python()))


def _install(row: Toolchain) -> str:
    return f"apt-get install {row.package}" if row.package else "install it, or set verify.path"
