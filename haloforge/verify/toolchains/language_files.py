"""Reads the language files that `verify.languages` names.

With `fence`, a language file defines a new language and the commands that build and run
it. With `extends`, it adds compiler flags or a check, such as a linter, to a known
language.
"""

from pathlib import Path
from typing import Any

from pydantic import ValidationError

from haloforge.errors import InputError
from haloforge.files.jsonl import first_fault
from haloforge.files.specs import read_spec, yaml_text
from haloforge.languages import BUILT_IN_NAMES, LANGUAGES, register
from haloforge.languages.file import LanguageFile
from haloforge.verify.toolchains import AUTO, configured, language_of, select

PATHS: dict[LanguageFile, str] = {}
"""The path from which each language file was last read. Submitting a job uploads these files."""


def read_languages(given: Any) -> tuple[LanguageFile, ...]:
    """Reads language files and registers them in this process. Each entry of `given` is a path, or
    a mapping with a file's fields. Raises an InputError that names the file and the invalid
    field."""
    if given is None:
        return ()
    entries = given if isinstance(given, list | tuple) else [given]
    files: dict[LanguageFile, str] = {}  # Maps each file to its origin, for error messages.
    for entry in entries:
        origin = str(entry) if isinstance(entry, str | Path) else "verify.languages"
        file = _read(entry, origin)
        if file.fence:  # The file defines a language, and `fence` is its tag on code blocks.
            _check_tags(file, origin)
            if any(other.fence == file.fence and other != file for other in files):
                raise InputError(
                    f"{origin}: field 'fence': another language file also uses the code fence "
                    f"'{file.fence}'; keep only one of the two in verify.languages"
                )
        register(file)
        files[file] = origin
        if isinstance(entry, str | Path):
            PATHS[file] = origin
    for file, origin in files.items():
        # Extensions are checked last, because they may extend a language that a later file defines.
        if file.extends:
            _check_extension(file, origin)
    return tuple(files)


def _read(entry: Any, origin: str) -> LanguageFile:
    """Parses one language file from its path or from a mapping. Errors begin with `origin`."""
    if isinstance(entry, str | Path):
        return read_spec(yaml_text(Path(entry).expanduser()), origin, LanguageFile, "a language")
    try:
        return LanguageFile.model_validate(entry)
    except ValidationError as error:
        raise InputError(f"{origin}: {first_fault(error)}") from None


def _check_tags(file: LanguageFile, origin: str) -> None:
    """Raises InputError if the file uses a tag of a built-in language. The exception is that it may
    replace a built-in language that is itself defined by a language file."""
    for tag in (file.fence, *file.tags):
        owner = next((name for name in BUILT_IN_NAMES if tag in LANGUAGES[name].tags), None)
        if owner and not (owner == file.fence and LANGUAGES[owner].compilers[0].is_from_yaml):
            raise InputError(
                f"{origin}: '{tag}' already names the built-in language {LANGUAGES[owner].name}; "
                f"to add flags or a check to that language, write 'extends: {owner}'"
            )


def _check_extension(file: LanguageFile, origin: str) -> None:
    """Raises InputError if the file extends an unknown language, or if its flags or its check
    cannot be applied to that language."""
    toolchain = select(AUTO, file.extends, None)
    if toolchain is None or language_of(file.extends or "") == "sql":
        known = ", ".join(name for name in LANGUAGES if name != "sql")
        raise InputError(f"{origin}: field 'extends': expected one of {known}")
    try:
        # The file is applied to the language's default toolchain only to see whether that fails.
        configured(toolchain, (file,))
    except InputError as error:
        raise InputError(f"{origin}: {error}") from None
