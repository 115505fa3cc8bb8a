"""Language files: short YAML files that define a new language or extend a built-in one.

`LanguageFile` validates such a file. Its method `language` converts it to a `Language`, which says
how to find code in a completion, with a `Compiler`, which says how to build and run that code.
"""

import re
from importlib import resources
from pathlib import PurePosixPath
from typing import Annotated, Any

import yaml
from pydantic import (
    AfterValidator,
    BaseModel,
    ConfigDict,
    Field,
    StringConstraints,
    model_validator,
)

from haloforge.languages.appending import Appender
from haloforge.languages.language import QUOTES, Compiler, Language, strings_and_comments

MAX_PROCESSES = 64


def _tag(text: str) -> str:
    if not re.fullmatch(r"[A-Za-z][A-Za-z0-9_+#.-]*", text):
        raise ValueError(f"expected one word, such as 'ruby', not '{text}'")
    return text.lower()


_Word = Annotated[str, AfterValidator(_tag)]
_FileName = Annotated[str, StringConstraints(pattern=r"^\w[\w.+-]*$")]
_Command = Annotated[tuple[str, ...], Field(min_length=1)]
_MATCHES_NOTHING = "(?!)"
_FIELDS_OF_EXTENSION = {"extends", "flags", "check", "files"}
# The build prints its whole folder as a tar archive for the run, because a language file does not
# say which files the compiler writes.
BUILD = ("/bin/sh", "-c", '"$@" >&2 && tar -cf - .', "compile")


class LanguageFile(BaseModel):
    """The content of a language file. Each command is a list of words, and runs in the folder of
    the source file.

    A new language needs `name`, `fence`, `source` and `run`. A file with `extends` changes a known
    language instead, and can set only `flags`, `check` and `files`.
    """

    model_config = ConfigDict(extra="forbid", frozen=True, coerce_numbers_to_str=True)

    name: str | None = None
    """The language's name in prompts."""
    fence: _Word | None = None
    """The language's tag on a Markdown code fence, which is also its name in problems and
    settings."""
    source: _FileName | None = None
    """The name of the source file in the sandbox."""
    compile: _Command | None = None
    """The command that builds the program or checks its syntax. All files that it writes are
    available to `run`."""
    run: _Command | None = None
    """The command that runs the program."""
    tags: tuple[_Word, ...] = ()
    """Other accepted spellings of the code fence's tag."""
    version: _Command | None = None
    """The command that prints the toolchain's version. By default, the first installed program in
    the other commands is called with `--version`."""
    package: str = ""
    """The Debian package that installs the toolchain. Error messages name it."""
    comment: str | None = Field(None, min_length=1)
    """The characters that start a line comment, such as `#`."""
    warning: str = Field("warning: ", min_length=1)
    """The text that marks a warning in the compiler's output."""
    processes: int = Field(0, ge=0, le=MAX_PROCESSES)
    """The maximum number of processes and threads of a program. With 0, a program may not start
    other processes."""
    reserve_mb: int = Field(0, ge=0)
    """Memory for the language's runtime in MiB, which is added to the program's memory limit."""
    example: str = ""
    """A program that prints 42. It must compile and run before any completion is judged."""
    extends: _Word | None = None
    """The known language that this file changes."""
    flags: tuple[str, ...] = ()
    """Extra options for the compiler of the extended language."""
    check: _Command | None = None
    """A command that also checks the source, such as a linter. If it fails, the program counts as
    not compiling."""
    files: dict[_FileName, str] = {}
    """The text of extra files, by name. They are placed beside the source while it is compiled and
    checked."""
    after_tests: str | None = Field(None, pattern="TOKEN")
    """A statement that prints the text TOKEN, to show that appended tests have reached their end.
    By default it is derived from `example`."""

    @model_validator(mode="before")
    @classmethod
    def _require_lists(cls, fields: Any) -> Any:
        for name in ("compile", "run", "version", "check", "flags"):
            if isinstance(fields, dict) and isinstance(text := fields.get(name), str):
                raise ValueError(f"field '{name}': expected a list, such as {text.split()}")
        return fields

    @model_validator(mode="after")
    def _check_required_fields(self) -> "LanguageFile":
        set_fields = self.model_dump(exclude_defaults=True)
        if self.extends:
            if others := sorted(set_fields.keys() - _FIELDS_OF_EXTENSION - {"name"}):
                raise ValueError(
                    f"field '{others[0]}': a file with 'extends' can change only 'flags', 'check' "
                    "and 'files'"
                )
            if not (self.flags or self.check):
                raise ValueError("a file with 'extends' must also set 'flags' or 'check'")
            return self
        examples = {"name": "Perl", "fence": "perl", "source": "main.pl", "run": "[perl, main.pl]"}
        for name, example in examples.items():
            if not set_fields.get(name):
                raise ValueError(f"field '{name}' is missing; add it, as in `{name}: {example}`")
        if self.flags:
            raise ValueError(
                "field 'flags' works only together with 'extends'; for a new language, put the "
                "flags in the 'compile' command"
            )
        if not self.programs:
            assert self.run
            raise ValueError(
                f"field 'run' executes '{self.run[0]}', but no compiler builds that file; add a "
                "'compile' command that calls an installed compiler, or make 'run' call an "
                "installed interpreter"
            )
        return self

    def __hash__(self) -> int:
        return hash(self.model_dump_json())

    @property
    def programs(self) -> tuple[str, ...]:
        """The installed programs that the file's commands start."""
        commands = (self.version, self.compile, self.run, self.check)
        first = (command[0] for command in commands if command)
        return tuple(dict.fromkeys(word for word in first if not _is_built(word)))

    def language(self, by_tag: bool = True) -> Language:
        """Returns the language that this file defines. With `by_tag`, its code blocks are also
        accepted for problems that name no language."""
        assert self.name and self.fence and self.source and self.run
        comment = f"{re.escape(self.comment)}[^\n]*" if self.comment else _MATCHES_NOTHING
        compiler = Compiler(
            name=self.fence,
            package=self.package,
            version=self.version or (self.programs[0], "--version"),
            compile=(*BUILD, *self.compile) if self.compile else (),
            run=self.run,
            warning=self.warning.encode(),
            reserve_mb=self.reserve_mb,
            # The sandbox links /proc/self/exe to this program, which some interpreters need.
            executable="" if _is_built(self.run[0]) else self.run[0],
            tools=self.programs,
            check=self.check or (),
            files=tuple(self.files.items()),
            processes=self.processes,
            is_from_yaml=True,
        )
        return Language(
            name=self.name,
            fence=self.fence,
            tags=frozenset({self.fence, *self.tags}),
            source=self.source,
            compilers=(compiler,),
            prints_42=self.example,
            # The appender joins a solution and its tests, and prints a proof that the tests ended.
            with_tests=Appender.of(self.fence, self.example, self.after_tests),
            **without_patterns(comment, by_tag),
        )


def load_builtin_language(name: str) -> Language:
    """Loads a built-in language from its YAML file.

    The language is used only for problems that name it. For example, a `bash` block in a completion
    for any other problem usually just shows how to run the program.
    """
    text = (resources.files(__package__) / f"{name}.yaml").read_text("utf-8")
    return LanguageFile.model_validate(yaml.safe_load(text)).language(by_tag=False)


def without_patterns(comment: str, by_tag: bool) -> dict[str, Any]:
    """Returns the fields of a `Language` that describe its syntax, for a language of which only the
    pattern of a `comment` is known. Two programs in such a language count as equal if they differ
    only in empty lines and comment lines."""
    return {
        # The patterns for a whole program, a fragment and a line of code never match, so the
        # language cannot be recognised in a completion without its code fence.
        "program": (re.compile(_MATCHES_NOTHING),),
        "part": re.compile(_MATCHES_NOTHING),
        "code_line": re.compile(_MATCHES_NOTHING),
        "braces": False,
        "strings_and_comments": strings_and_comments(_MATCHES_NOTHING, QUOTES, comment),
        # Comparisons of programs ignore the text of a gap: a run of line breaks, with the
        # indentation and the comment that follow each.
        "tokens": re.compile(rf"(?P<gap>(?:\n[ \t]*+(?:{comment})?)++)"),
        "has_code_patterns": False,
        "by_tag": by_tag,
    }


def _is_built(program: str) -> bool:
    """Returns whether a command's first word is a file in the sandbox's folder, such as
    `./main`."""
    return "/" in program and not PurePosixPath(program).is_absolute()
