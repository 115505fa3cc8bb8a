"""The compilers and interpreters of all languages, and the choice of one for a program.

Start with `Toolchain` and `select` in this file. `environment.py` lets toolchains find the
libraries of a prepared environment, and `language_files.py` reads the YAML files that add or extend
a language. A parameter called `row` is a `Toolchain`: one row of the table of toolchains.

These YAML files are called language files. A parameter called `places` says where to look for tools
besides the system's folders. `verifier` is the value of the option `--verifier`: `auto`, the name
of a toolchain, or a user's own ("custom") verifier.
"""

import functools
import os
import re
import shlex
import shutil
from collections.abc import Callable, Iterator, Sequence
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
from haloforge.verify.storage.outputs import CachedOutputs

AUTO = "auto"
# The fast linker mold is used if it is installed, because linking takes a third of the time to
# build a short program. It runs with one thread, because sandboxes limit the number of threads.
MOLD_FOLDER = Path("/usr/libexec/mold")
MOLD = f"-B{MOLD_FOLDER} -Wl,--thread-count=1" if (MOLD_FOLDER / "ld").exists() else ""


@dataclass(frozen=True, kw_only=True, eq=False)
class Toolchain(Compiler):
    """A compiler or interpreter for one language, with commands that are adapted to this
    machine.

    From `Compiler`, it inherits the commands `version`, `compile` and `run`, and these fields:

    - `is_from_yaml` says whether a language file defines the toolchain.
    - `warning` is the text that marks a warning in the compiler's output.
    - `flags_after` is the text in the build script after which extra flags are inserted.
    - `check` is a further command that the source must pass, such as a linter.
    - `tools` are the other programs that must be installed, and `package` is the Debian package.
    - `files` are placed beside the source for `compile` and `check`.
    """

    language: str
    tags: frozenset[str]
    """The tags that name the language on a code fence."""
    source: str
    """The name of the source file in the sandbox."""
    interpreted: bool
    linker: str
    """The linker's name. It is empty if the compiler uses its default linker."""
    compiled_imports: Callable[[str], CachedOutputs] | None = None
    """A function that returns the cached build outputs of the libraries that a program imports."""

    @property
    def program(self) -> str:
        """The name under which the built program is placed in the sandbox that runs it."""
        # A language file's build gives a whole folder, for which the special name TREE stands.
        if self.is_from_yaml:
            return TREE
        return self.source if self.interpreted else "program"

    @property
    def opens_descriptors(self) -> bool:
        """Whether this toolchain's programs open pipes by their names in /dev/fd, as shells do."""
        return self.is_from_yaml and Path(self.run[0]).name in ("bash", "zsh", "ksh")

    def warned(self, compilation: RunResult) -> bool:
        """Returns whether the compiler gave a warning. Truncated diagnostics count as a warning,
        because the lost part may have had one."""
        return self.warning in compilation.stderr or len(compilation.stderr) >= STDERR_CAP

    def with_flags(self, flags: Sequence[str]) -> "Toolchain":
        """Returns this toolchain with extra compiler flags. Raises InputError if it has no compiler
        that takes flags."""
        if not flags:
            return self
        if self.is_from_yaml and self.compile:
            return replace(self, compile=(*self.compile, *flags))
        if not self.flags_after:
            raise InputError(
                f"field 'flags': {self.language} has no compiler that takes flags; to run a "
                "linter, use the field 'check' instead"
            )
        *shell, script = self.compile  # The build command has the form `sh -c SCRIPT`.
        script = script.replace(self.flags_after, f"{self.flags_after} {shlex.join(flags)}", 1)
        return replace(self, compile=(*shell, script))


def _without_placeholders(command: tuple[str, ...]) -> tuple[str, ...]:
    """Returns `command` with the placeholder PYTHON replaced by the sandboxes' interpreter, and
    MOLD by the options that select the mold linker."""
    return tuple(
        box_python() if word == "PYTHON" else word.replace("MOLD", MOLD) for word in command
    )


DEFAULT_PLACES = Places()
"""The default places in which tools are looked for: the system's folders and PATH."""


@functools.cache
def _toolchain(language: Language, compiler: Compiler) -> Toolchain:
    """Combines a compiler with the details of its language, and fills in the placeholders in its
    commands."""
    commands = {
        name: _without_placeholders(getattr(compiler, name))
        for name in ("version", "compile", "run")
    }
    return Toolchain(
        **vars(compiler) | commands,
        language=language.fence,
        tags=language.tags,
        source=language.source,
        interpreted=language.interpreted,
        linker="mold" if MOLD and "MOLD" in "".join(compiler.compile) else "",
    )


@functools.cache
def as_installed(row: Toolchain, places: Places = DEFAULT_PLACES) -> Toolchain:
    """Returns the toolchain with its commands adapted to the compiler that this machine has."""

    def find(program: str) -> Path | None:
        with suppress(ResourceError):  # The error is reported once the program is needed.
            return places.find(program)
        return None

    adapt_commands = row.installed
    if not adapt_commands:
        return row
    adapted = adapt_commands(row, find)
    # `installed` is cleared, so that the result is not adapted a second time.
    fields = vars(adapted) | {"installed": None}
    return replace(row, **fields)


@functools.lru_cache(maxsize=64)
def without_shortcut(row: Toolchain) -> Toolchain:
    return replace(row, shortcut=None)


def has_only_mono() -> bool:
    """Returns whether this machine compiles C# with Mono instead of .NET."""
    toolchain = select(AUTO, "csharp", None)
    return bool(toolchain and as_installed(toolchain).missing_component and shutil.which("mcs"))


@functools.lru_cache(maxsize=64)
def configured(
    row: Toolchain, files: tuple[LanguageFile, ...], places: Places = DEFAULT_PLACES
) -> Toolchain:
    """Returns the toolchain as the language files in `files` define or extend it. Raises InputError
    if their flags or checks cannot be applied."""
    row = as_installed(row, places)
    for file in files:  # A file that defines the language replaces its toolchain.
        if file.fence == row.language:
            language = file.language()
            row = _toolchain(language, language.compilers[0])
    for file in files:  # A file that extends the language adds flags or a check, such as a linter.
        if file.extends and language_of(file.extends) == row.language:
            if file.check and row.check:
                raise InputError(
                    f"verify.languages: two of the files in this setting give {row.language} a "
                    "'check' command; remove 'check' from one of them"
                )
            row = replace(
                row.with_flags(file.flags),
                check=file.check or row.check,
                tools=(*row.tools, *file.programs),
                files=(*row.files, *file.files.items()),
            )
    return row


def toolchains() -> Iterator[Toolchain]:
    """Yields all toolchains. The default toolchain of each language, which `auto` uses, comes
    before the alternatives."""
    # Take every language's first compiler, then every language's second one, and so on.
    for compilers in zip_longest(*(each.compilers for each in LANGUAGES.values())):
        for language, compiler in zip(LANGUAGES.values(), compilers, strict=True):
            if compiler:
                yield _toolchain(language, compiler)


def toolchain_names() -> list[str]:
    """Returns the toolchain names that `--verifier` accepts, apart from `auto`."""
    return list(dict.fromkeys(toolchain.name for toolchain in toolchains()))


def languages() -> list[str]:
    """Returns the names of the supported languages."""
    return list(LANGUAGES)


def language_of(tag: str) -> str | None:
    """Returns the language that a code fence's tag or a problem's `language` names, or None if it
    is not supported.

    Case, a trailing version and Markdown's attribute syntax are ignored, as in `C++17`, `Python 3`
    and `{.cpp}`.
    """
    name = tag.strip().lower().strip("{}.").strip()
    for spelling in (name, re.sub(r"[\d.]+$", "", name).rstrip()):
        for language in LANGUAGES.values():
            if spelling in language.tags:
                return language.fence
    return None


def default_language(verifier: str, problem_language: str | None) -> str | None:
    """Returns the language that programs must be in, or None if the tag of a completion's code
    block decides."""
    toolchain = select(verifier, problem_language, None)
    return toolchain.language if toolchain else None


def select(
    verifier: str, problem_language: str | None, extracted_language: str | None
) -> Toolchain | None:
    """Returns the toolchain for the problem's language, or else for the extracted code's language.

    If `verifier` names toolchains, only these are considered, and the first of them is returned if
    none fits either language. Otherwise the result is None if neither language is supported. A
    custom verifier is treated like `auto`.
    """
    all_toolchains = list(toolchains())
    named = [toolchain for toolchain in all_toolchains if toolchain.name == verifier]
    for tag in filter(None, (problem_language, extracted_language)):
        language = language_of(tag)
        for toolchain in named or all_toolchains:
            if toolchain.language == language:
                return toolchain
    return named[0] if named else None


@functools.cache
def version(row: Toolchain, places: Places = DEFAULT_PLACES) -> str:
    """Returns the toolchain's name and version, such as `gcc 12.2.0 mold`. Raises ResourceError if
    it is not installed."""
    row = as_installed(row, places)
    version_command = row.version
    is_python = version_command[0] == box_python()  # That is the default Python of sandboxes.
    program = (places.python or box_python()) if is_python else require(row, places)
    # DOTNET_VARIABLES configure the .NET tools, and other tools ignore them.
    environment = {**os.environ, **DOTNET_VARIABLES, "PATH": places.path((version_command[0],))}
    try:
        text = output_of([program, *version_command[1:]], environment)
    except ResourceError as error:
        if not row.is_from_yaml:
            raise ResourceError(error.reason, advice=_install_advice(row)) from error
        # The program has no --version option, so a digest of its file identifies it.
        text = f"({digest(Path(program).read_bytes().hex())[:8]})"
    number = re.search(r"\d+\.[\w.]+", text)
    return f"{row.name} {number[0] if number else text.strip()} {row.linker}".rstrip()


def require(row: Toolchain, places: Places = DEFAULT_PLACES) -> str:
    """Returns the compiler's path. If the compiler or one of its tools is missing, raises a
    ResourceError that says how to install it."""
    row = as_installed(row, places)
    compiler = row.version[0]  # The command that prints the version starts with the compiler.
    paths = []
    for program in (compiler, *row.tools):
        try:
            paths.append(places.find(program))
        except ResourceError as error:
            reason = f"{row.language}: {error}"
            raise ResourceError(reason, advice=f"or {_install_advice(row)}") from None
        if paths[-1] is None:
            # A user's linter is not part of the toolchain's Debian package.
            is_linter = program in row.check[:1]
            advice = "install it" if is_linter else _install_advice(row)
            raise ResourceError(f"{row.language} needs {program}", advice=advice)
    return str(paths[0])


def programs() -> tuple[str, ...]:
    """Returns the compilers and interpreters that sandboxes may run, apart from Python."""
    names = (
        name for toolchain in toolchains() for name in (toolchain.version[0], *toolchain.tools)
    )
    return tuple(dict.fromkeys(name for name in (*names, DOTNET) if name != box_python()))


def _install_advice(toolchain: Toolchain) -> str:
    if toolchain.package:
        return f"apt-get install {toolchain.package}"
    return "install it, or set verify.path"
