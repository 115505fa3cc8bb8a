"""The compilers and interpreters of all languages, and which one judges an answer."""

import functools
import os
import re
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import zip_longest
from pathlib import Path

from haloforge.errors import InputError, ResourceError
from haloforge.languages import LANGUAGES
from haloforge.languages.language import Compiler, Language
from haloforge.languages.python import STARTED
from haloforge.schema import CODE_JUDGES, Problem
from haloforge.verify.places import Places, box_python, output_of
from haloforge.verify.process import STDERR_CAP, RunResult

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
        return self.source if self.interpreted else "program"

    def warned(self, compilation: RunResult) -> bool:
        """Whether the compiler warned, or may have in diagnostics that were cut off."""
        return self.warning in compilation.stderr or len(compilation.stderr) >= STDERR_CAP


def _here(command: tuple[str, ...]) -> tuple[str, ...]:
    """`command` with its placeholders (see `Compiler`) replaced."""
    return tuple(
        box_python() if word == "PYTHON" else word.replace("MOLD", MOLD) for word in command
    )


HERE = Places()
PYTHON = _here(STARTED)
"""Starts the spawner, which then runs commands that begin with this in its own interpreter."""


@functools.cache
def _toolchain(language: Language, compiler: Compiler) -> Toolchain:
    commands = {name: _here(getattr(compiler, name)) for name in ("version", "compile", "run")}
    return Toolchain(
        **vars(compiler) | commands,
        language=language.fence,
        tags=language.tags,
        source=language.source,
        interpreted=language.interpreted,
        linker="mold" if MOLD and "MOLD" in compiler.compile[-1] else "",
    )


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


def needed(verifier: str, problem: Problem, places: Places = HERE) -> Toolchain | None:
    """The toolchain that a problem needs, None if its answers decide. Raises InputError if its
    language or judge has none, ResourceError if it is not installed."""
    name = f"problem {problem.problem_id}"
    if verifier == AUTO and problem.language and not language_of(problem.language):
        raise InputError(
            f"{name}: no toolchain for language '{problem.language}'; "
            f"known: {', '.join(languages())}"
        )
    row = select(verifier, problem.language, None)
    if row is not None:
        if problem.judge in CODE_JUDGES and row.language != "python":
            raise InputError(f"{name}: judge '{problem.judge}' is for Python, not {row.language}")
        if problem.judge == "program" and row.language != problem.language:
            raise InputError(
                f"{name}: its tests are in {problem.language}, but --verifier {verifier} judges "
                f"{row.language}"
            )
        require(row, places)
    return row


@functools.cache
def version(row: Toolchain, places: Places = HERE) -> str:
    """Name and version, such as `gcc 12.2.0 mold`. Raises ResourceError if it is not installed."""
    is_python = row.name == "python"
    program = places.python or box_python() if is_python else require(row, places)
    environment = {**os.environ, "PATH": places.path((row.version[0],))}
    try:
        text = output_of([program, *row.version[1:]], environment)
    except ResourceError as error:
        raise ResourceError(f"{error}: {_install(row)}") from error
    number = re.search(r"\d+\.[\w.]+", text)
    return f"{row.name} {number[0] if number else text.strip()} {row.linker}".rstrip()


def require(row: Toolchain, places: Places = HERE) -> str:
    """The compiler's path. Raises ResourceError, with a command to install it, if it is missing."""
    try:
        path = places.find(row.version[0])
    except ResourceError as error:
        raise ResourceError(f"{row.language}: {error}, or {_install(row)}") from None
    if path is None:
        raise ResourceError(f"{row.language} needs {row.version[0]}: {_install(row)}")
    return str(path)


def programs() -> tuple[str, ...]:
    """The compilers and interpreters that sandboxes may run, besides Python."""
    return tuple(dict.fromkeys(row.version[0] for row in toolchains() if row.name != "python"))


def _install(row: Toolchain) -> str:
    return f"apt-get install {row.package}"
